-- Whole rows of functions that return one field, and of joins with an alias. With PGBIN of PostgreSQL 17, this also tests that dialect's rule
-- for a join that an outer join has null-extended.
create type single as (n int);
create table lone (n int);
insert into lone values (4), (null);
create function singles() returns setof single language sql as 'select n from lone';
create function stable_singles() returns setof single stable language sql as 'select n from lone';
create function first_lone() returns lone language sql as 'select 4';
create function with_output(out n int) language sql as 'select 4';
create function untyped() returns setof record language sql as 'select 4';
select s, s::text, (s).n, s is null, pg_typeof(s)::text from singles() s;
select s, row_to_json(s), (s).n from stable_singles() s;
select count(s), count(s.n), count(s.*) from stable_singles() s;
select f, pg_typeof(f)::text, to_jsonb(f) from first_lone() f;
select f, pg_typeof(f)::text from with_output() f;
select u, to_json(u) from untyped() u (k int);
select to_json(u) from rows from (untyped() as (k int)) u;
select to_json(u) from unnest(array[row(1)::single]) u;
select to_json(u) from unnest(array[row(1)::single]) u (renamed);
select to_json(u) from unnest(array[row(1)::single]) with ordinality u;
select to_json(u) from unnest(array[1]) u (k);
select to_json(e) from json_array_elements('[1]') e;
select to_json(p) from json_populate_record(null::single, '{"n": 2}') p;
select to_json(x) from xmltable('/a' passing '<a>1</a>' columns v int path '.') x;
select l.n, to_json(s) from lone l left join singles() s on s.n = l.n;
create view of_singles as select json_agg(s) as all_rows from singles() s;
table of_singles;
create function report() returns trigger language plpgsql as $$
begin
    raise exception '%', (select json_agg(added) from added) using errcode = case when (select json_agg(added)::text from added) = '[{"n":9}]' then 'U0001' else 'U0002' end;
end $$;
create trigger report after insert on lone referencing new table as added execute function report();
insert into lone values (9);

create table keys as select generate_series(1, 3) k;
create table l (x int);
create table r (y text);
insert into l values (1), (null);
insert into r values ('r');
create type pair as (x int, y text);
select k, j, to_json(j), j is null, (j).y from keys left join (l cross join r) j on j.x = k;
select k, j::pair from keys left join (l cross join r) j on j.x = k;
select k, j from (l full join r on false) j full join keys on j.x = k;
select k, j from (l right join r on false) j right join keys on k = 1;
select k, (select to_json(j)) from keys left join (l cross join r) j on j.x = k;
select (s.j).y, s.j from (select j from keys left join (l cross join r) j on j.x = k) s;
select k, to_json(u) from keys left join (l a join l b using (x) as u) on u.x = k;
select k, j from keys left join ((select 1 x) a cross join generate_series(5, 5) y) j on j.x = k;
create view joined as select k, to_json(j) as direct, (select to_json(j.*)) as nested from keys left join (l cross join r) j on j.x = k;
table joined;
create view converted as select k, j::pair from keys left join (l cross join r) j on j.x = k;
table converted;
create view merged as select to_json(u) from l a join l b using (x) as u;
table merged;
create function of_join() returns json begin atomic select to_json(j) from (l cross join r) j where x = 1; end;
select of_join();
