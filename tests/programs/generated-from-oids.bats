#!/usr/bin/env bats
# Generated columns over regclass and similar types, in copies that give objects new OIDs.
bats_require_minimum_version 1.5.0
load common

@test "TEMPLATE and restore recompute the generated columns that depend on OIDs, and their indexes" {
    cd "$BATS_TEST_TMPDIR"
    mkdir backups
    start_node store --backup-to "$PWD/backups"
    export LINERA_HTTP=127.0.0.1:$HTTP_PORT
    q 'create database original'
    psql -X -q -v ON_ERROR_STOP=1 -d original -c "
        create table target (); create type box as (r regclass); create text search configuration words (copy = english);
        create function number(r regclass) returns bigint immutable language plpgsql as 'begin return r::oid; end';
        create table t (r regclass, l regclass[], b public.box, c regconfig,
            o oid generated always as (r::oid) stored unique, i oid generated always as (r) stored,
            s text generated always as (r::oid::text) stored, n bigint generated always as (number((b).r)) stored,
            a oid[] generated always as (l::oid[]) stored, v tsvector generated always as (to_tsvector(c, 'cats')) stored);
        create index on t ((n + 1)); insert into t values ('target', '{target}', row('target'), 'words');
        create table keyed (r regtype, o oid generated always as (r::oid) stored primary key); insert into keyed values ('target');
        create table child (o oid references keyed);
        create table constant (own oid generated always as (tableoid) stored, other oid generated always as ('target'::regclass::oid) stored);
        insert into constant default values"
    [[ $(q 'create database copied template original' 2>&1) == ERROR*'"child_o_fkey" of table "child" may not hold'* ]]
    linera-admin backup create "$PWD/backups/b" --database original
    run -0 linera-admin restore "$PWD/backups/b" --into restored
    [[ $output == *'may not hold'* ]]
    PGDATABASE=original q 'drop table child'
    q 'create database copied template original'
    for database in copied restored; do
        run -0 psql -X -At -d $database -c "select r, o::regclass, i::regclass, s::regclass, n::regclass, a::regclass[], v,
                                            (select o::regtype from keyed) from t"
        echo "$output"
        [ "$output" = "target|target|target|target|target|{target}|'cat':1|target" ]
        [ "$(PGDATABASE=$database q 'select own::regclass, other::regclass from constant')" = 'constant|target' ]
    done
    linera-admin range check
}
