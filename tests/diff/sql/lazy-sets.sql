-- In a select list, a set-returning SQL function computes only the rows that are asked for.
set statement_timeout = '30s';
create function endless(step int) returns setof int language sql as $$
    with recursive up (n) as (values (0) union all select n + step from up) table up $$;
select endless(2), endless(3) limit 3 offset 1;
select g, (select endless(g) offset 2 limit 1), exists (select endless(g)) from generate_series(1, 3) g;
create function pairs() returns table (n int, word text) stable language sql as $$ select endless(1), 'x' $$;
select pairs(), (pairs()).n limit 2;
create function first_two() returns setof int language sql as $$ select n from (select endless(1) n) x where n < 2 $$;
select first_two() limit 2;
begin;
declare c cursor for select endless(5);
savepoint before;
fetch 2 from c;
rollback to before;
create table unrelated ();
move 2 from c;
rollback;
do $$ declare n int; begin for n in select endless(1) loop exit when n = 5; end loop; end $$;
-- Effects and errors.
create table t (id int primary key);
insert into t select generate_series(1, 100);
create table calls (n serial);
create sequence s;
create function numbered() returns setof bigint language sql as $$ insert into calls default values; select nextval('s') from t $$;
select numbered(), currval('s') limit 3;
select currval('s'), count(*) from calls;
select * from numbered() limit 1;
select currval('s'), count(*) from calls;
create function ratios() returns setof int language sql as $$ select 6 / (3 - id) from t $$;
select ratios() limit 2;
select ratios() limit 3;
-- A write runs to its end.
create function added() returns setof int language sql as $$ with i as (insert into calls select from t returning n) table i $$;
select added() limit 1;
select count(*) from calls;
-- The query keeps its snapshot, and its settings stay inside.
create function ids() returns setof int language sql as $$ select id from t order by id $$;
insert into t select ids() + 100;
create function remove(n int) returns int language sql as $$ delete from t where id = 201 - n returning id $$;
begin isolation level read committed;
select count(r) from (select remove(ids()) r) x;
rollback;
create function zones() returns setof text set timezone = 'Asia/Tokyo' language sql as $$
    select current_setting('timezone') from t where nextval('s') > 0 $$;
select zones(), current_setting('timezone') = 'Asia/Tokyo' limit 3;
create function empty(int) returns void language sql as $$ truncate t $$;
select empty(ids());
create function records() returns setof record language sql as $$ select id, 'x' as word from t $$;
select max(to_json(r)::text), count(*) from (select records() r) x;
do $$ declare n int; begin for n in select ids() limit 3 loop commit; end loop; end $$;
