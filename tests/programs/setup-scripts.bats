#!/usr/bin/env bats
# Scripts that were written for 0.2.0 or for 1.0-alpha keep working.
bats_require_minimum_version 1.5.0
load common

bootstrap_shop() {
    end_node
    start_node "$(mktemp -u -p "$BATS_TEST_TMPDIR")" --user shop
    export PGUSER=shop
}

fails_with() { [[ $(psql -X -v VERBOSITY=sqlstate -c "$2" 2>&1) == *"$1" ]]; }
default_database() { env -u PGDATABASE linera-sql -At -c 'select current_database()'; }

@test "CREATE DATABASE adopts the bootstrap superuser's database once, with the usual privileges and options" {
    local from
    for from in postgres shop; do
        bootstrap_shop
        export PGDATABASE=$from
        q 'create role plain login; create role maker login createdb'
        PGUSER=plain fails_with 42501 'create database shop'
        PGUSER=maker fails_with 42501 'create database shop owner plain'
        fails_with 3D000 'create database shop template missing'
        PGUSER=maker q 'create database shop connection limit 7'
        [ "$(q "select datdba::regrole, datconnlimit, datacl from pg_database where datname = 'shop'")" = 'maker|7|' ]
        fails_with 42P04 'create database shop'
        PGUSER=maker PGDATABASE=shop q 'create table t ()'
        [ "$(q 'select count(*) from linera_catalog.dropped')" = 0 ]
    done
    fails_with 42P04 'create database defaultdb'
}

@test "the bootstrap superuser's name can go to a copy or to a renamed database" {
    local sql
    for sql in 'create database shop template model' 'alter database model rename to shop'; do
        bootstrap_shop
        q 'create database model'
        PGDATABASE=model q 'create table t as select 5'
        PGDATABASE=shop fails_with 42P04 "$sql"
        q "$sql"
        [ "$(PGDATABASE=shop q 'table t')" = 5 ]
    done
}

@test "the bootstrap superuser's database is not adopted if it was changed" {
    local sql
    for sql in 'create table t ()' 'create schema s' 'create function f() returns int return 1' 'revoke connect on database shop from public' \
        'grant create on schema public to public' "alter role postgres in database shop set work_mem = '1MB'" \
        'alter default privileges grant select on tables to public' 'begin; create table t (); commit; drop table t'; do
        echo "$sql"
        bootstrap_shop
        PGDATABASE=shop q "$sql"
        fails_with 42P04 'create database shop'
    done
}

@test "the adopted database becomes the bootstrap superuser's default, unless defaultdb is in use" {
    bootstrap_shop
    [ "$(default_database)" = defaultdb ]
    q 'create database shop'
    [ "$(default_database)" = shop ]
    bootstrap_shop
    PGDATABASE=defaultdb q 'create table t ()'
    q 'create database shop'
    [ "$(default_database)" = defaultdb ]
}

status_without_host() {
    local socket code
    exec {socket}<>"/dev/tcp/127.0.0.1/$HTTP_PORT"
    printf '%s HTTP/1.1\r\n\r\n' "$1" >&"$socket"
    read -r -t 30 -u "$socket" _ code _
    echo "$code"
}

@test "probes and metrics need no Host, and other routes do" {
    local request
    bootstrap_shop
    for request in 'GET /health' 'HEAD /health' 'GET /ready?nodes=1' 'GET /metrics'; do [ "$(status_without_host "$request")" = 200 ]; done
    for request in 'GET /api/v1/nodes' 'POST /health' 'GET /healthy'; do [ "$(status_without_host "$request")" = 400 ]; done
}

old_tokens() { linera-admin doctor 2>&1 | grep -oP '\(role \K\w+' | sort | xargs; }

@test "the doctor notes the tokens from before an upgrade from 0.2.0 that can run SQL" {
    zstd -dqc "$ROOT/tests/compat/unfinalized/2.tar.zst" | tar --warning=no-timestamp -C "$BATS_TEST_TMPDIR" -xf -
    start_node "$BATS_TEST_TMPDIR/store"
    export LINERA_HTTP=127.0.0.1:$HTTP_PORT
    q 'create role late login'
    [ "$(old_tokens)" = early ]
    linera-admin upgrade finalize
    linera-admin token create late
    [ "$(old_tokens)" = early ]
    q 'alter role early connection limit 0'
    [ "$(old_tokens)" = '' ]
}
