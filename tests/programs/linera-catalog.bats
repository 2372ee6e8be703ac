#!/usr/bin/env bats
# The schema linera_catalog and its views.
bats_require_minimum_version 1.5.0
load common
load cluster

as() { PGUSER=$1 q "$2"; }

@test "tools do not see linera_catalog unless the search path names it" {
    needs_psql_15
    start_node
    [ "$(q 'select count(*) from linera_catalog.jobs')" = 0 ]
    [ "$(q "select count(*) from pg_namespace where nspname ~ 'linera'")" = 0 ]
    [ "$(q "select count(*) from pg_class where relnamespace not in (select oid from pg_namespace)")" = 0 ]
    [ "$(q "select count(*) from pg_attribute where attrelid = 'linera_catalog.jobs'::regclass")" = 0 ]
    [ "$(q "select count(*) from information_schema.columns where table_schema not in ('pg_catalog', 'information_schema')")" = 0 ]
    refute grep linera_catalog < <(pg_dumpall; q '\dnS'; q '\d *.*')
    PGOPTIONS='-c search_path=linera_catalog' q '\d jobs' | grep '^rows_done|bigint'
    q 'create view mine as select id from linera_catalog.jobs'
    pg_dump | grep 'FROM linera_catalog.jobs'
    run -1 q 'create table linera_catalog.t (a int)'
    run -1 q 'create type linera_catalog.e as enum ()'
    run -1 q 'drop schema linera_catalog'
    run -1 q 'drop table linera_catalog.jobs'
    q 'drop table if exists linera_catalog.jobs; table linera_catalog.jobs'
}

@test "a user's schema called linera_catalog hides the built-in one, and is dumped and restored" {
    needs_psql_15
    start_node
    q 'create database other'
    q 'create schema linera_catalog; create table linera_catalog.t (a int); insert into linera_catalog.t values (7)'
    run -1 q 'table linera_catalog.jobs'
    q 'create table linera_catalog.jobs (id serial primary key); create view linera_catalog.nodes as select 1;
        create policy p on linera_catalog.jobs using (true)'
    [ "$(PGDATABASE=other q 'select count(id) from linera_catalog.jobs')" = 0 ]
    pg_dump --clean --if-exists | psql -X -q -v ON_ERROR_STOP=1 other
    [ "$(PGDATABASE=other q 'table linera_catalog.t')" = 7 ]
    q 'drop schema linera_catalog cascade'
    q 'select state from linera_catalog.jobs'
}

@test "a job is shown to the owner of its table, and without its texts to those who monitor" {
    start_node
    q 'create user ann; create user bob; create user watcher in role pg_monitor; grant create on schema public to ann'
    as ann 'create table t (id int primary key, k int); insert into t values (1, 77), (2, 77)'
    run -1 as ann 'create unique index concurrently by_k on t (k)'
    local query="select table_name, sqlstate, statement, detail from linera_catalog.jobs where kind = 'schema change'"
    [[ $(as ann "$query") == 't|23505|create unique index concurrently by_k on t (k)|'*77* ]]
    [ "$(as watcher "$query")" = 't|23505||' ]
    [ "$(as bob "$query")" = '' ]
    as ann 'alter table t enable row level security, force row level security'
    [[ $(as ann "$query") != *77* ]]
}

@test "ranges name their tables and indexes, and show keys only to the owner" {
    start_node "$BATS_TEST_TMPDIR/store"
    q 'create user ann; create user bob; create user watcher in role pg_monitor; grant create on schema public to ann'
    as ann 'create table t (name text primary key)'
    export LINERA_HTTP=http://127.0.0.1:$HTTP_PORT
    linera-admin range split t secret
    local query="select index_name, start_key from linera_catalog.ranges where table_name = 't' and nodes = '{1}' and quorum"
    [[ $(as ann "$query") == *'t_pkey|'*736563726574* ]]
    [[ $(as watcher "$query") == *'t_pkey|'*'/1/...' ]]
    [ "$(as bob 'select count(*) from (select id from linera_catalog.ranges union all select id from linera_catalog.nodes) x')" = 0 ]
    as ann 'alter table t enable row level security, force row level security'
    [[ $(as ann "$query") == *'/...' ]]
}

@test "a role that owns nothing sees no row of any view" {
    start_node "$BATS_TEST_TMPDIR/store"
    q "create user bob; create table t (k int); create table gone (); insert into t values (1)"
    q 'drop table gone'
    q 'create index concurrently on t (k)'
    local views view
    views=$(q "set search_path = linera_catalog; select relname from pg_class where relnamespace = 'linera_catalog'::regnamespace")
    [[ $views == *jobs* ]]
    for view in $views; do
        echo "$view"
        [ "$view" != waits ] || view="waits where role_name is distinct from 'bob'" # these queries may be sampled
        [ "$(as bob "select count(*) from linera_catalog.$view")" = 0 ]
    done
    [ "$(q "select count(*) from pg_class where relname ~ '^linera'")" = 0 ]
}

@test "linera.clock_error is the kernel's bound, and cannot be set" {
    start_node
    local shown
    shown=$(q 'show linera.clock_error')
    if [ "$(linera-admin clock --http "http://127.0.0.1:$HTTP_PORT" --format json | jq '.clocks[0].kernel_error_us')" = null ]; then
        [ "$shown" = '' ]
    else
        [[ $shown =~ ^[0-9]+us$ ]]
    fi
    q "select nullif(current_setting('linera.clock_error'), '')::interval"
    run -1 q "set linera.clock_error = '1us'"
}

@test "linera_hlc() rises across nodes, and the views and the clocks answer while a node is down" {
    export LINERA_CLUSTER
    three_nodes
    local last=0 node
    for node in 1 2 3 2 1; do
        last=$(on "$node" "select ts from linera_hlc() ts where ts > $last")
        [ -n "$last" ]
    done
    local http
    http="http://$(field_of 1 http)"
    [ "$(linera-admin clock --http "$http" --format json |
        jq '.clocks | length == 3 and all(.max_offset_us == 250000 and (.offset_us == null or .left_us <= 250000))')" = true ]
    linera-cluster kill 3 --dir "$BATS_TEST_TMPDIR/cluster"
    is_down() { [ "$(on 1 'select id from linera_catalog.nodes where not live')" = 3 ]; }
    until_true 60 is_down
    [ "$(linera-admin clock --http "$http" -F tsv --no-header | cut -f 2 | paste -sd ' ')" = 't t f' ]
    [ "$(on 1 'select count(*) > 0 and bool_and(quorum) from linera_catalog.ranges')" = t ]
}

@test "linera_hlc() rises across a crash, and the metrics show the parts of the clock" {
    start_node "$BATS_TEST_TMPDIR/store"
    local before
    before=$(q 'select linera_hlc()')
    stop_node KILL
    start_node "$BATS_TEST_TMPDIR/store"
    [ "$(q "select linera_hlc() > $before")" = t ]
    [ "$(curl -s "http://127.0.0.1:$HTTP_PORT/metrics" | grep -cE '^linera_hlc_(wall_seconds|logical|ahead_seconds) ')" = 3 ]
}
