-- A statement that fails has taken the values of the rows up to the failing one, however far it has worked ahead.
create table parent (k int primary key);
insert into parent select generate_series(1, 5000);
create table t (id serial, k int primary key check (k <> 7 and k <> 1500), p int references parent, late bigint);
create sequence s;
create view ids as select sequencename, last_value from pg_sequences where sequencename <> '';

-- The first rows of a sequence, and constraints of each kind.
insert into t (k) select 1 / (g - 1) from generate_series(1, 100) g;
select last_value, is_called from t_id_seq;
insert into t (k) select generate_series(1, 10);
select currval('t_id_seq'), lastval(), last_value from t_id_seq;
insert into t (k) select g from generate_series(1, 3000) g;
select currval('t_id_seq'), last_value from t_id_seq;
insert into t (k) select g from generate_series(8, 3000) g;
select currval('t_id_seq'), last_value from t_id_seq;
insert into t (k) values (20), (21), (7), (22), (23);
insert into t (id, k) values (default, 20), (default, null), (default, 22);
insert into t (k) values (50) returning id;
insert into t (k) select g from generate_series(10, 200) g;
insert into t (k) values (48), (49), (50), (51);
insert into t (k) select g % 30 + 100 from generate_series(1, 200) g;
select currval('t_id_seq'), last_value from t_id_seq;
insert into t (k, p) select g, g * 40 from generate_series(100, 200) g;
select currval('t_id_seq'), last_value from t_id_seq;

-- Errors of the input, of RETURNING and of ON CONFLICT. The earlier row's error wins.
insert into t (k) select 1000 + g + 0 / (g - 90) from generate_series(1, 200) g;
insert into t (k) select g + 0 / (g - 90) from generate_series(1, 200) g;
insert into t (k) select g from generate_series(1000, 1200) g returning 1 / (k - 1100);
insert into t (k) select g from generate_series(1400, 1600) g on conflict do nothing;
insert into t (k) select 300 + g % 40 from generate_series(1, 200) g on conflict (k) do update set p = 1;
select currval('t_id_seq'), last_value from t_id_seq;

-- Two sequences, calls under a condition, a cache, steps downwards.
insert into t (k, late) select g, nextval('s') from generate_series(1400, 1600) g;
insert into t (k, late) select g, nextval('s') from generate_series(10, 200) g;
insert into t (id, k) select case when g % 3 = 0 then nextval('s') else 0 end, g from generate_series(1400, 1600) g;
insert into t (id, k) select case when g % 3 = 0 then nextval('s') else 0 end, g from generate_series(10, 200) g;
select * from ids;
create table down (id int generated always as identity (increment -3), k int check (k <> 70));
create table cached (id int generated always as identity (cache 10), k int check (k <> 75));
insert into down (k) select generate_series(1, 200);
insert into cached (k) select generate_series(1, 200);
insert into down (k) values (1) returning id;
insert into cached (k) values (1) returning id;
drop table cached;

-- Columns are computed in their order, but constants before all rows. The check of a domain is no constant.
create domain small as int check (value < 10);
create table typed (a small, id serial, b small, name varchar(3), n numeric(3, 1) check (n > 0));
insert into typed (a) values (10);
insert into typed (b) values (10);
select * from ids;
insert into typed (b) values (1), (2), (30), (4);
insert into typed (name) values ('long');
insert into typed (name) values ('a'), ('b'), ('long'), ('c');
insert into typed (n) values (1), (-1), (1000);
insert into typed (name, n) select 'long', g from generate_series(1, 5) g;
select * from ids;
insert into typed (name) select repeat('x', g) from generate_series(1, 5) g;
insert into typed (b) values (1) returning id;
drop table typed;

-- Queries, UPDATE and handlers.
select nextval('s'), 1 / (g - 80) from generate_series(1, 200) g;
insert into t (k) select generate_series(2000, 2200);
update t set late = nextval('s') + 0 / (k - 2100) where k >= 2000;
do $$ begin
    for i in 1..3 loop
        begin
            insert into t (k) select generate_series(1500 - 10 * i, 1600);
        exception when check_violation then
            insert into t (k) values (3000 + i);
        end;
    end loop;
end $$;
select id, k from t where k > 3000;
select * from ids;

-- Rows that no partition takes.
create table split (id serial, k int) partition by range (k);
create table split_low partition of split for values from (0) to (50);
create table split_high partition of split for values from (50) to (120);
insert into split (k) select generate_series(1, 300);
insert into split (k) values (1), (500), (2);
insert into split (k) values (1) returning id;

-- The inserts of triggers, which run in batches.
create table item (id serial, k int check (k <> 900));
create table early (id serial, k int check (k <> 20));
create table first (id serial, k int check (k <> 150), p int references parent);
create table second (id serial, k int unique check (k <> 130));
create function early() returns trigger language plpgsql as $$ begin insert into early (k) values (new.k); return new; end $$;
create function both_logs() returns trigger language plpgsql as $$
begin insert into first (k, p) values (new.k, new.k); insert into second (k) values (new.k); return null; end $$;
create trigger early before insert on item for each row execute function early();
create trigger both_logs after insert on item for each row execute function both_logs();
insert into item (k) select generate_series(1, 100);
select * from ids;
insert into item (k) select generate_series(100, 200);
select * from ids;
insert into item (k) select generate_series(140, 200);
insert into item (k) select generate_series(850, 950);
select * from ids;
insert into item (k) select generate_series(4980, 5020);
insert into item (k) select 300 + g % 25 from generate_series(1, 100) g;
select * from ids;

-- An effect that outlives the statement has shown its values, so none of them is given again.
create table held (k int primary key, n bigint);
insert into held values (1);
create sequence keys;
insert into held select g, case when pg_try_advisory_lock(n) then n end from (select g, nextval('keys') n from generate_series(1, 5) g offset 0) x;
select nextval('keys') > max(objid::int8) from pg_locks where locktype = 'advisory' and pid = pg_backend_pid();
select pg_advisory_unlock_all();

-- Values that were taken ahead span many rounds of a cycle.
create sequence ring maxvalue 7 cycle;
create sequence falling increment -3 minvalue -10 maxvalue 5 cycle;
create sequence cached maxvalue 13 cache 5 cycle;
create table ringed (k int primary key, a int default nextval('ring'));
insert into ringed select generate_series(1, 200);
insert into ringed select case i when 290 then 1 else i end from generate_series(201, 400) i;
select nextval('ring');
insert into ringed select i + 0 / (i - 255) from generate_series(201, 400) i;
select nextval('ring');
alter table ringed alter a set default nextval('falling');
insert into ringed select generate_series(201, 400);
insert into ringed select case i when 451 then 1 else i end from generate_series(401, 600) i;
select nextval('falling');
alter table ringed alter a set default nextval('cached');
insert into ringed select generate_series(401, 600);
select nextval('cached');
select * from ringed order by k;
