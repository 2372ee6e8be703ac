-- Scans that omit a condition because their index guarantees it, and IN over a subquery that locks rows.
create table job (id int primary key, queue int, state varchar(9), at int, gone int);
insert into job select i, i % 3, case when i % 4 = 0 then 'new' when i % 7 > 0 then 'done' end, -i, nullif(i % 5, 0) from generate_series(1, 600) i;
create index on job (at) where state = 'new';
create index on job (queue, at) where gone is null and state <> 'new';
create index on job ((at % 10), queue);
analyze job;
set enable_seqscan = off;
select count(*), min(at) from job where state = 'new';
select count(*), min(at) from job where state = 'done';
select id, state from job where state = 'new' order by at offset 100 limit 3;
select id from job where state = 'new' and queue = 1 order by at offset 10 limit 3;
select count(*) from job where gone is null and queue = 2 and state <> 'new';
select count(*) from job where gone is null and queue = 2 and state <> 'new' and state <> 'done';
select queue, count(*) from job where at % 10 = -3 group by 1;
select count(*), count(j.at) from generate_series(1, 700) g left join job j on j.at = -g and j.state = 'new';
prepare by_state (text) as select count(*) from job where state = $1;
execute by_state ('new');
execute by_state ('done');
execute by_state (null);
execute by_state ('new');
begin;
update job set state = case state when 'new' then 'done' else 'new' end where id <= 40;
select count(*), max(at) from job where state = 'new';
rollback;
create table part (id int, at int, state text) partition by range (id);
create table part_1 partition of part for values from (0) to (300);
create table part_2 partition of part default;
insert into part select id, at, state from job;
create index on part_1 (at) where state = 'new';
create index on part_2 (at);
select count(*) from part where state = 'new' and at < -100;
select at from part where state = 'new' order by at offset 70 limit 9;

update job set state = 'running' where id in (select id from job where state = 'new' order by at limit 5 for update skip locked) returning id;
update job set state = 'running' where id in (select id from job where state = 'new' order by at limit 5 for update skip locked) returning id;
delete from job where (queue, id) in (select queue, id from job where state = 'new' order by at limit 3 for update) returning id;
update job set state = 'running' where queue in (select gone from job where id < 6 for share) and id < 20 returning id;
update job set state = 'running' where id in (select id from job where state = 'none' limit 5 for update skip locked) returning id;
select count(*) from job where id not in (select id from job where state = 'new' order by at limit 7 for update);
select g, (select count(*) from job where queue = g and id in (select id from job order by id limit 10 for update)) from generate_series(0, 2) g;
set enable_hashjoin = off;
set enable_mergejoin = off;
set enable_material = off;
update job set state = 'running' where id + 0 in (select id from job where state = 'new' order by at limit 2 for update skip locked) returning id;
reset enable_hashjoin;
reset enable_mergejoin;
reset enable_material;

create table doc (id int primary key, title text, body text);
insert into doc select i, 'word' || i % 7, concat_ws(' ', 'common', 'word' || i % 5, 'word' || i % 11, case when i % 3 = 0 then 'running dogs' end)
  from generate_series(1, 500) i;
insert into doc values (501, null, null), (502, '', ''), (503, 'many', (select string_agg('t' || i, ' ') from generate_series(1, 20) i)),
  (504, 'many', (select string_agg('t' || i, ' ') from generate_series(1, 19) i));
create index on doc using gin (to_tsvector('english', body));
create index on doc using gin ((setweight(to_tsvector('english', title), 'A') || to_tsvector('english', body)));
update doc set body = 'common cats' where id % 30 = 0;
delete from doc where id % 41 = 0;
create table search (n serial, q tsquery);
insert into search (q) values ('dog'), ('dog <-> run'), ('run <-> dog'), ('common & word3'), ('word1:*'), ('word1:A'), ('!dog'), ('word2 & !dog'),
  ('cat | word10'), (''), (null), ('(cat | word4) & common & (dog | word1)'), ('cat | !common'), ('none'), ('dog');
insert into search (q) select string_agg('t' || i, ' & ')::tsquery from generate_series(1, 20) i;
select n, (select sum(id) from doc where to_tsvector('english', body) @@ q) from search order by n;
select n, (select sum(id) from doc where q @@ to_tsvector('english', body) and id % 2 = n % 2) from search order by n;
select n, (select sum(id) from doc where (setweight(to_tsvector('english', title), 'A') || to_tsvector('english', body)) @@ q) from search order by n;
select n, sum(id) from search join doc on to_tsvector('english', body) @@ q and to_tsvector('english', title) @@ q group by n;
select n, sum(id) from search join doc on to_tsvector('english', body) @@ q and to_tsvector('english', body) @@ 'word3' group by n;
select count(*) from doc where to_tsvector('english', body) @@ 'cat' or to_tsvector('english', body) @@ 'word3 <-> word4';
set work_mem = '64kB';
select count(*) from doc where to_tsvector('english', body) @@ 'c:* & w:*';

select proname, pronargs, proargtypes::text from pg_proc where proname = 'pg_backend_pid';
create function named_once(a int, out b int) language sql as 'select a';
select proname, proargnames from pg_proc where proname = 'named_once';
select n, (select count(*) from pg_proc where proname = n) from unnest('{named_once,md5,none,NULL,md5,md5,md5,md5,named_once}'::text[]) n;

create index on job (gone);
create function long_or(arms int) returns bigint language plpgsql as $$
declare n bigint;
begin
  execute 'select sum(id) from job where at = -9 and state = ''new'' or gone = null or '
          || (select string_agg(format('id = %s or gone = %s', g * 3, g + 3), ' or ') from generate_series(1, arms) g) into n;
  return n;
end $$;
select long_or(5), long_or(9), long_or(150);
