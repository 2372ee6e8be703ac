#!/usr/bin/env bats
# Schedules: the jobs of pg_cron, row expiry, and refreshes. tests/diff/refreshes checks the results of incremental refreshes.
bats_require_minimum_version 1.5.0
load common
load cluster
load as-of

doctor() { linera-admin --http "127.0.0.1:$HTTP_PORT" doctor 2>&1; }
doctor_finds() { [[ $(doctor) == *$1* ]]; }
await_runs() { await_answer "select count(*) >= $2 from cron.job_run_details where jobid = $1 and status = '${3:-succeeded}'" t; }

@test "a job runs as its owner, once for each due time, and its failure reaches the doctor" {
    start_node
    q "create extension pg_cron with schema pg_catalog; create role ann login; create role bob login; grant usage on schema cron to ann, bob;
        create table ticks (due timestamptz primary key, who name default current_user); grant insert on ticks to ann;
        create procedure twice() language plpgsql as 'begin create table if not exists first (); commit; create table if not exists second (); end'"
    local tick="'1 second', 'insert into ticks values (current_setting(''cron.due_time'')::timestamptz)'"
    [ "$(session "set role ann ;; select cron.schedule('tick', $tick) ;; set role bob ;; select cron.schedule('tick', $tick)")" = '1 2' ]
    q "select cron.schedule('1 second', 'call twice()'), cron.schedule('1 second', 'vacuum'), cron.schedule('1 second', 'begin; select 1'),
        cron.schedule('once', '1 second', 'select cron.unschedule(''once'')')"
    await_runs 1 3
    await_runs 2 1 failed
    await_runs 3 1
    await_runs 4 1
    await_runs 5 1 failed
    await_runs 6 1
    until_true 60 doctor_finds 'upkeep-failing*job 2*42501'
    answers <<'END'
select distinct who from ticks ;; select max(due) - min(due) = (count(*) - 1) * interval '1 second' from ticks => ann t
select distinct return_message from cron.job_run_details where jobid in (1, 2, 6) and status <> 'running' order by 1 => 1 row permission denied for table ticks INSERT 0 1
select count(*) from second, cron.job ;; select count(*) from cron.job_run_details where jobid = 6 => 0 1
set role bob ;; select jobid from cron.job ;; select jobid, sqlstate from linera_catalog.schedules => 2 2|42501
set role bob ;; select cron.unschedule(1) ;; select cron.alter_job(2, active := false) ;; update cron.job set username = 'postgres' => 42704 42501 42501
do 'begin perform cron.alter_job(2, active := false); end' ;; select state from linera_catalog.schedules where jobid = 2 => inactive
select cron.schedule('CRON_TZ=Mars/Olympus * * * * *', '') ;; select cron.schedule('60 seconds', '') ;; select cron.alter_job(1) => 22023 22023 22023
alter extension pg_cron set schema public ;; select extnamespace::regnamespace from pg_extension where extname = 'pg_cron' => 0A000 pg_catalog
END
    # A role that takes the name of a job's owner does not run that job.
    q 'alter role ann rename to anna; create role ann login superuser'
    await_answer "select sqlstate from linera_catalog.schedules where jobid = 1" 28000
    answers <<<"drop extension pg_cron ;; select to_regnamespace('cron') is null, count(*) from linera_catalog.schedules => t|0"
}

@test "the owner of a database schedules jobs there, but only as itself" {
    start_node
    q 'create role ann login'
    q 'create database shop owner ann'
    export PGUSER=ann PGDATABASE=shop
    answers <<'END'
create extension pg_cron ;; select cron.schedule('1 second', 'create table if not exists t ()') => 1
select cron.schedule_in_database('x', '1 second', '', 'shop', 'postgres') ;; select cron.alter_job(1, username := 'postgres') => 42501 42501
alter table cron.job add x int ;; drop table cron.job ;; create table cron.x () ;; insert into cron.job (schedule, command) values ('', '') => 42501 42501 42501 42501
END
    await_runs 1 1
    q 'drop extension pg_cron'
}

@test "a copy runs no schedule until it is told to" {
    start_node
    q 'create database shop'
    PGDATABASE=shop q "create extension pg_cron; create table t (at timestamptz primary key) with (expire_column = at, expire_after = '1 hour');
        create materialized view v with (refresh_interval = '1 second') as table t; select cron.schedule('job', '1 second', 'select 1')"
    [ "$(PGDATABASE=shop q "select linera_stop_schedules()")" = 3 ]
    PGDATABASE=shop q "insert into t values ('2001-01-01')"
    PGDATABASE=shop await_answer "select count(*) from pg_stat_activity where datname = 'shop'" 1
    q 'create database copy template shop'
    q 'create database dumped'
    q 'create database loaded'
    pg_dump shop | psql -X -q -v ON_ERROR_STOP=1 dumped
    linera-dump sql shop | psql -X -q -v ON_ERROR_STOP=1 loaded
    doctor_finds upkeep-stopped
    for PGDATABASE in copy dumped loaded; do
        answers <<<"select distinct state from linera_catalog.schedules ;; select count(*) from t ;; set client_min_messages = error ;; select linera_start_schedules() => stopped 1 2"
        q "select cron.alter_job(1, database := current_database())"
        [ "$(q 'select linera_start_schedules()')" = 1 ]
        await_runs 1 1
        await_answer 'select count(*) from t' 0
        [ "$(q "select cron.schedule('@daily', '')")" = 2 ]
    done
}

@test "rows expire by ordinary deletes, past a row that cannot, and never early" {
    start_node
    q "create role ann; create table t (k int primary key, made timestamp); create table child (k int references t on delete cascade);
        create table keeper (k int references t); alter table t owner to ann, enable row level security, force row level security;
        insert into t select k, now() - interval '2 days' + k * interval '1 second' from generate_series(1, 3000) k;
        insert into t values (0, now() - interval '23 hours'), (-1, null), (-2, 'infinity'), (-3, '-infinity');
        insert into child select k from t; create index on child (k); insert into keeper values (2)"
    answers <<'END'
alter table t set (expire_after = '1 day') ;; alter table t set (expire_column = k, expire_after = '0') ;; alter table t set (expire_column = nope, expire_after = '0') => 22023 42804 42703
alter table t set (expire_column = made, expire_after = '30') ;; alter table t set (expire_column = made, expire_after = '-1 day') => 22023 22023
alter table t set (refresh_interval = '1 day') ;; create temp table x (a date) with (expire_column = a, expire_after = '0') => 22023 0A000
alter table t set (expire_column = made, expire_after = '1 day') ;; alter table t rename made to created =>
END
    await_answer 'select sqlstate from linera_catalog.schedules' 55000
    q "create index on t (created); alter table t set (expire_after = '24 hours')"
    await_answer 'select sqlstate from linera_catalog.schedules' 23503
    answers <<'END'
select k from t order by 1 ;; select count(*) from child => -2 -1 0 2 4
alter table t drop created ;; select reloptions is null from pg_class where oid = 't'::regclass ;; table linera_catalog.schedules => t
END
    q "create table parts (day date, v text) partition by range (day); create table part partition of parts default; create index on parts (day);
        insert into parts values (current_date - 2, 'old'), (current_date + 2, 'new'); alter table parts set (expire_column = day, expire_after = '0')"
    await_answer 'select v from parts' new
    q "set timezone = 'America/Los_Angeles'; create table here (at timestamp primary key, v text) with (expire_column = at, expire_after = '0');
        insert into here values (localtimestamp - interval '1 hour', 'old'), (localtimestamp + interval '2 hours', 'new')"
    await_answer 'select v from here' new
    answers <<<"alter table here set (expire_time_zone = 'Mars') ;; alter table here reset (expire_after) => 22023 22023"
    answers <<<"alter table here reset (expire_column, expire_after) ;; select reloptions is null from pg_class where relname = 'here' => t"
}

@test "a view is refreshed from the changes, at an interval, or in full with a reason" {
    start_node
    q "create table t (k int primary key, g int, v int); insert into t select k, k % 10, k from generate_series(1, 1000) k"
    q "create materialized view sums as select g, sum(v) from t group by g; create materialized view top as select * from t order by v desc limit 1;
        create materialized view sorted as select k from t order by v; create unique index on sorted (k)"
    how() { echo "refresh materialized view ${2:-} $1 ;; select method, reason, rows_written from linera_catalog.refreshes where view_name = '$1'"; }
    answers <<END
update t set v = 0 where k = 1 ;; $(how sums) ;; select sum from sums where g = 1 => incremental||2 49599
$(how sums) => incremental||0
$(how top) => full|the query has LIMIT or OFFSET|1
$(how sorted) => full|the query has ORDER BY, and CONCURRENTLY was not given|1000
delete from t where k = 2 ;; $(how sorted concurrently) => incremental||1
begin ;; delete from t where k = 3 ;; $(how sums) ;; commit => full|the transaction has written to a table of the query|10
$(how sums) => full|the last refresh is no starting point|10
begin ;; $(how sums) ;; delete from t where k = 4 ;; commit ;; $(how sums) => incremental||0 incremental||2
alter table t add w int ;; $(how sums) => full|a table of the query was altered, truncated or replaced|10
insert into t select k, 0, 0 from generate_series(1001, 5000) k ;; $(how sums) => full|too many rows have changed|10
delete from t where k = 5 purge ;; $(how sums) => full|the history since the last refresh has expired|10
set extra_float_digits = 0 ;; $(how sums) => full|a setting, a library or the owner has changed|10
alter materialized view sums set (refresh_interval = '1 second') ;; delete from t where g > 0 =>
END
    await_answer 'select count(*) from sums' 1
}

@test "a job stays with its database, and a copy that recovers rows has no expiry" {
    start_node
    q 'create role ann login createdb'
    q 'create database shop owner ann'
    PGDATABASE=shop PGUSER=ann q "create extension pg_cron; create table ticks (); select cron.schedule('1 second', 'insert into ticks default values');
        create table t (at timestamptz primary key) with (expire_column = at, expire_after = '0'); select linera_stop_schedules()"
    linera-dump sql shop | linera-dump restore -d postgres
    answers <<'END'
select 'cron.unschedule(bigint)'::regprocedure, 'cron.alter_job'::regproc ;; set search_path = cron ;; select 'cron.alter_job'::regproc => cron.unschedule(bigint)|cron.alter_job alter_job
restore table t to system time '-1ms' as t2 ;; drop table t ;; undrop table t as t3 ;; select count(reloptions) from pg_class where relname in ('t2', 't3') => 0
END
    PGDATABASE=shop q "select linera_start_schedules(); select cron.alter_job(1, '0 0 30 2 *')"
    until_true 60 q 'alter database shop rename to old'
    q 'create database shop owner ann'
    export PGDATABASE=old
    q "select cron.alter_job(1, '1 second')"
    await_runs 1 1
}
