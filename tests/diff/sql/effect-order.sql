-- Side effects happen row by row, in PostgreSQL's order, and only for rows that are asked for.
create sequence s;
create function tick() returns bigint language plpgsql as $$ begin return nextval('s'); end $$;
create function last_tick() returns bigint language plpgsql as $$ begin return currval('s'); end $$;
create table t (id int primary key, k int);
insert into t select i, i % 3 from generate_series(1, 6) i;
-- Aggregates.
select array_agg(nextval('s')), array_agg(currval('s')) from t;
select k, array_agg(tick()), sum(last_tick()) from t group by k;
select k, sum(tick() - last_tick()) from t group by rollup (k);
set enable_sort = off;
select tick() % 2, array_agg(last_tick()) from t group by 1;
reset enable_sort;
select count(*) filter (where tick() % 2 = 0), array_agg(last_tick() order by id desc), count(distinct last_tick()) from t;
select sum(tick() - last_tick()) from generate_series(1, 3000);
select distinct tick() - last_tick() from t;
select sum(tick()), sum(tick()) from t;
select k, tick() - last_tick() from t group by k having tick() = last_tick();
-- The inner side of a join.
select n - last_tick() from t, lateral (select tick() + id - id n) x;
select n - last_tick() from t left join lateral (select tick() n where k > 0) x on true;
select n - last_tick() from t, lateral (values (tick(), id), (tick(), k)) x (n);
select n - last_tick() from t, lateral (select max(tick()) n from generate_series(0, k)) x;
select n - last_tick() from t, lateral (select tick() + id - id n order by 1 limit 1) x;
select count(distinct r) from t, lateral (select random() r, id) x;
select n - last_tick() from t, lateral (with w as (select tick() n, id) select n from w) x;
select n - last_tick() from t, lateral (select tick() n, id union all select tick(), k) x;
select n - last_tick() from t, unnest(array[tick() + id - id]) n;
create function ticks(int) returns setof bigint language plpgsql as $$ begin return next tick(); end $$;
select n - last_tick() from t, ticks(id) n;
select n from t, ticks(id) n limit 2;
select last_tick();
-- Other sources.
with w as (select tick() n from t) select n - last_tick() from w;
with recursive r (i, n) as (select 1, tick() union all select i + 1, tick() from r where i < 4) select n - last_tick() from r;
select n - last_tick() from (select tick() n, generate_series(1, 2) from t) x;
select n - last_tick() from (values (tick()), (tick())) x (n);
select (select tick() + id - id) - last_tick() from t;
-- Windows and sorts.
select setval('s', 1);
select id, tick(), row_number() over (order by id desc) from t;
select id, tick() + row_number() over (order by id desc), last_tick() from t;
select id, max(tick()) over (order by id rows unbounded preceding) - last_tick() from t;
select id, tick(), rank() over (order by tick()) from t;
select id, tick(), count(*) over () from t order by id desc limit 2;
select k, tick() + count(*) from t group by k order by k desc limit 2;
select k + 1, tick() + (k + 1) from t group by rollup (k + 1) order by 1 desc;
select distinct on (k) k, tick() from t order by k desc, id;
select tick() from t order by random() limit 1;
select tick() n, id from t order by n desc limit 1;
select generate_series(1, 2) g, id, tick() from t order by g, id desc limit 3;
select id, tick() from t order by k, id limit 2 for update;
select last_tick();
-- Writes.
create table pair (a bigint, b bigint);
insert into pair select tick(), last_tick() from t returning a, b, last_tick();
update pair set a = tick(), b = last_tick() where tick() > 0 returning a, b, last_tick();
insert into pair select n, last_tick() from t, ticks(id) n returning *;
create function add_tick(total bigint, n int) returns bigint language plpgsql as $$ begin return total + tick(); end $$;
create aggregate tick_sum(int) (sfunc = add_tick, stype = bigint, initcond = 0);
select tick_sum(id), tick_sum(k) from t;
-- Settings that change between rows.
select set_config('app.row', '0', false);
select current_setting('app.row'), set_config('app.row', id::text, false) from t;
create function remember(n int) returns int language plpgsql as $$ begin perform set_config('app.row', n::text, false); return n; end $$;
select current_setting('app.row'), remember(id) from t;
select sum(n::int) from (select set_config('app.row', g::text, false), (select current_setting('app.row') where k = 0) n
    from (select g, 0 * g k from generate_series(1, 100) g offset 0) x) y;
-- A stable function that sends notices.
create function loud(n int) returns bool stable language plpgsql as $$ begin raise notice 'row %', n; assert n < 4; return true; end $$;
select id from t where loud(id) limit 2;
select id from t where loud(id);
create sequence remarks;
create function remarked(n int) returns bool stable language plpgsql as $$ begin raise /* a level: */ notice '%', nextval('remarks'); return true; end $$;
select id from t where remarked(id) limit 2;
select last_value from remarks;
-- The COST of a function that PostgreSQL inlines does not count, whatever words it contains.
create function digits() returns text stable language sql as $$ select '^[0-9]+$'::text $$;
create function is_digits(from_user text) returns bool stable language sql as $$ select from_user ~ digits() -- from the start
    and substring(from_user from 1 for 1) is distinct from '0' and from_user <> 'returning' $$;
create table typed (s text);
insert into typed values ('x'), ('7');
select s from typed where is_digits(s) and s::int + 1 + 1 + 1 + 1 + 1 + 1 > 0;
-- The clock.
select bool_and(ended <= next) from (select ended, lead(began) over (order by g) as next
    from (select g, clock_timestamp() began, clock_timestamp() ended from generate_series(1, 500) g) x) y;
create table item (id int, made timestamptz default clock_timestamp(), done timestamptz);
create table trail (id int, at timestamptz);
create function trace() returns trigger language plpgsql as $$
begin insert into trail values (new.id, clock_timestamp()); new.done := clock_timestamp(); return new; end $$;
create trigger trace before insert on item for each row execute function trace();
insert into item (id) select generate_series(1, 50);
select count(*) from item join trail using (id) where at between made and done;
select count(*) from item a join item b on b.id = a.id + 1 where a.done <= b.made;
-- A function that fails after a write fails its statement.
create function write_and_fail(n int) returns int language plpgsql as $$
begin insert into trail values (-n); if n = 5 then raise 'five'; end if; return n; end $$;
select 1 in (select write_and_fail(id) from t);
select count(*) from trail where id < 0;
-- A target that is the key of a window is not computed again after ORDER BY.
create sequence window_key;
select i, nextval('window_key'), rank() over (order by nextval('window_key')) from generate_series(1, 3) i order by i desc;
select nextval('window_key'), count(*) over (partition by nextval('window_key')) from generate_series(1, 3) i order by -i limit 2;
select currval('window_key');
-- A volatile function in a domain's constraint or in an aggregate sees the rows that the statement has written.
create table chain (id int primary key, n int);
create function has_row(n int) returns bool language plpgsql as 'begin return exists (select from chain where id = n); end';
create domain successor as int check (value = 1 or has_row(value - 1));
create domain unused as int check (not has_row(value));
create type link as (n successor);
insert into chain select i, i::successor from generate_series(1, 3000) i;
insert into chain select i, (array[i]::successor[])[1] from generate_series(3001, 6000) i;
insert into chain select i, (json_populate_record(null::link, json_build_object('n', i))).n from generate_series(6001, 9000) i;
create domain wrapped as int check (value::successor > 0);
begin;
insert into chain select i, i::wrapped from generate_series(9001, 9100) i;
insert into chain select i, (select n from json_to_record(json_build_object('n', i)) x (n successor)) from generate_series(9101, 9200) i;
rollback;
insert into chain select -i, (i % 5 - 5)::unused from generate_series(1, 10) i;
create function follows_row(state int, n int) returns int language plpgsql as 'begin return has_row(n - 1)::int; end';
create aggregate follows(int) (sfunc = follows_row, stype = int);
insert into chain select i, follows(i) over (rows current row) from generate_series(9001, 9010) i;
insert into chain select i, (select follows(i + z) from (values (0)) v (z)) from generate_series(9011, 9020) i;
select count(*), sum(n) from chain where id > 9000;
