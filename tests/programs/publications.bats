#!/usr/bin/env bats
# Publications under UNDROP, RESTORE, copies, backups and dumps, and in the shells. tests/diff/sql/publications.sql has their SQL.
bats_require_minimum_version 1.5.0
load common
load cluster
load backup-verbs

ALL='p t {k,v} (k > 0),s u {k}'

publish() {
    new_node
    q 'create database shop'
    export PGDATABASE=shop LINERA_URL=postgresql://postgres@127.0.0.1:$SQL_PORT/shop
    q "create table t (k int primary key, v text, w text); create schema s; create table s.u (k int); insert into t values (1);
       create publication p for table t (k, v) where (k > 0); create publication s for tables in schema s with (publish = 'insert');
       comment on publication p is 'kept'"
}
# published [DATABASE]
published() { PGDATABASE=${1:-shop} q "select concat_ws(' ', pubname, tablename, attnames, rowfilter) from pg_publication_tables order by 1" | paste -sd,; }

@test "UNDROP returns tables and schemas to the publications that still exist" {
    publish
    q 'drop table t; drop schema s cascade'
    has '' published
    q 'undrop table t; undrop schema s'
    has "$ALL" published
    q 'drop table t; drop schema s cascade; drop publication s'
    run -0 q 'undrop table t as t2; undrop schema s'
    [[ $output == *'table t2 in publication p does not come back'*'publication of schema s does not come back'* ]]
    has '' published
    has '' linera-admin catalog check -F ndjson
}

@test "UNDROP adds no column list to a publication that has gained a schema" {
    publish
    q 'drop table t; alter publication p add tables in schema s'
    run -0 q 'undrop table t'
    [[ $output == *'cannot use column list'* ]]
}

@test "RESTORE TABLE keeps today's publications, and its copy has none" {
    publish
    time=$(q 'select linera_hlc()')
    q 'alter table t rename k to id; alter table t add x int; create publication x for table t (id, x)'
    run -1 q "restore table t to system time '$time'"
    [[ $output == *'publication of table t in publication x depends on column x'* ]]
    q 'drop publication x'
    q "restore table t to system time '$time'"
    q "restore table t to system time '$time' as t2"
    has "$ALL" published
}

@test "copies, backups and dumps of a database keep its publications" {
    publish
    q 'create database copy template shop'
    q 'drop database copy'
    q 'undrop database copy'
    create
    linera-admin restore "$URL" --database shop --into restored
    linera-admin restore "$URL" --database shop --table t --into t2
    has "$ALL" published
    q 'drop table t2'
    q 'create database dumped'
    q 'create database pg_dumped'
    linera-dump sql | linera-dump restore -d dumped
    pg_dump | psql -Xq -v ON_ERROR_STOP=1 pg_dumped
    for database in copy restored dumped pg_dumped; do
        has "$ALL" published "$database"
        linera-dump schema --diff shop "$database"
    done
    q 'alter publication p set table t'
    run ! linera-dump schema --diff shop copy
    [[ $output == *'ALTER PUBLICATION p ADD TABLE'* ]]
    has '' linera-admin catalog check -F ndjson
    new_node
    linera-admin restore "$URL"
    has "$ALL" published
}

@test "a table from a backup warns of the streams that do not continue" {
    publish
    create
    q "drop table t, s.u; create subscription inbound connection 'host=source' publication p with (connect = false)"
    run -0 linera-admin restore "$URL" --database shop --table t
    [[ $output == *'table "t" is not in publication "p", "s"'*'subscription "inbound" skips the changes of table "t"'* ]]
    run -0 linera-admin restore "$URL" --database shop --table s.u
    [[ $output == *'publication "s" sends all rows of table "u" as inserts'* ]]
}

@test "publication DDL neither waits for writers nor blocks them" {
    publish
    export PGOPTIONS='-c lock_timeout=5s'
    psql -Xq -c 'begin; insert into t values (2)' -c "\\! psql -Xq -c 'create publication a for table t; drop publication p'" \
        -c 'alter publication s add table t' -c "\\! psql -Xq -c 'insert into t values (3)'" -c commit
    has 3 q 'select count(*) from t'
    has 'a t {k,v,w},s t {k,v,w},s u {k}' published
}

@test "a publication of all tables omits unlogged tables" {
    publish
    q 'create publication everything for all tables; create unlogged table keyed (k int primary key)'
    q 'create unlogged table scratch (k int); update scratch set k = 1'
    unlogged="select string_agg(tablename, ' ' order by tablename) from pg_publication_tables where tablename in ('keyed', 'scratch')"
    has_answer "$unlogged" ''
    q 'alter table keyed set logged'
    has_answer "$unlogged" keyed
}

@test "a publication depends on its owner" {
    publish
    q 'create role ann; create role bob; alter publication p owner to ann'
    run -1 q 'drop role ann'
    [[ $output == *'owner of publication p'* ]]
    q 'reassign owned by ann to bob; drop role ann; drop owned by bob; drop role bob'
    has 's u {k}' published
}

@test "linera-sql describes publications as psql does" {
    publish
    q 'create publication a for all tables'
    for command in '\dRp' '\dRp+' '\d t' '\d s.u' '\dn+ s' '\dn'; do
        diff -bB <(psql -X -c "$command") <(linera-sql --format table -c "$command")
    done
}

@test "a publication applies at once at every node, also to cached plans" {
    three_nodes
    on 1 'alter table t replica identity nothing'
    on 2 'delete from t'
    on 1 'create publication p for table t'
    run -1 on 2 'delete from t'
    [[ $output == *'does not have a replica identity'* ]]
    on 3 'alter publication p drop table t'
    on 2 'delete from t'
}
