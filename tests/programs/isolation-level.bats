#!/usr/bin/env bats
# A database keeps its default isolation level when it is copied or restored.
bats_require_minimum_version 1.5.0
load common
load replication

setup() { replicating_node; }
has_level() { answers "$LINERA dbname=$1" 'show default_transaction_isolation' "$2"; }

@test "a copy has the isolation level of its template, also that of a role, and no other setting" {
    at "$LINERA" 'create database shop' "alter database shop set default_transaction_isolation = 'read committed'" \
        "alter database shop set timezone = 'Asia/Tokyo'" 'create user app' \
        "alter role app in database shop set default_transaction_isolation = 'repeatable read'"
    at "$LINERA" 'create database copy template shop' "create database past template shop as of system time '$(q 'select linera_hlc()')'" \
        'create database other'
    has_level copy 'read committed'
    has_level past 'read committed'
    has_level 'copy user=app' 'repeatable read'
    has_level other serializable
    answers "$LINERA dbname=copy" 'show timezone' UTC
}

@test "a dump of PostgreSQL makes an empty database READ COMMITTED, and one of LineraDB does not" {
    replicating_postgres
    cd "$BATS_TEST_TMPDIR"
    for server in POSTGRES LINERA; do
        at "${!server}" 'create table t (k int)'
        pg_dump -d "${!server} dbname=postgres" --no-owner >"$server.sql"
    done
    at "$LINERA" 'create database '{empty,own,used,chosen,failed,others} 'create user guest' 'grant create on database others to guest' \
        "alter database chosen set default_transaction_isolation = 'serializable'"
    at "$LINERA dbname=used" 'create table u ()'
    for database in empty used chosen; do linera-dump restore -d "$database" POSTGRES.sql; done
    linera-dump restore -d own LINERA.sql
    sed 's/^CREATE TABLE/CREATE NOTHING/' POSTGRES.sql | refute linera-dump restore -d failed
    has_level empty 'read committed'
    for database in own used chosen failed; do has_level "$database" serializable; done
    LINERA_URL=${LINERA_URL/postgres@/guest@} refuses "could not keep PostgreSQL's isolation level" linera-dump restore -d others POSTGRES.sql
}

@test "a serialization failure says how to get READ COMMITTED, unless the level was chosen" {
    q 'create table t (k int primary key, v int); insert into t values (1, 0)'
    conflict() { at "$LINERA" "$@" 'table t' "\\! psql -Xq -d '$LINERA' -c 'update t set v = v + 1'" 'update t set v = v + 1' commit; }
    refuses "ALTER DATABASE postgres SET default_transaction_isolation = 'read committed'" conflict begin
    refuses 'could not serialize' conflict 'begin isolation level repeatable read'
    [[ $output != *'ALTER DATABASE'* ]]
}
