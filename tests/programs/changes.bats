#!/usr/bin/env bats
# linera_changes(): the changes of a table between two times.
bats_require_minimum_version 1.5.0
load common
load cluster
stable_leases

as() { PGUSER=$1 q "$2"; }
changes() { as "${3:-postgres}" "select operation, before, after from linera_changes($1, $2)"; }
state_of() { PGUSER=$1 psql -X -q -v VERBOSITY=sqlstate -c "$2" 2>&1 | awk '{ print $2 }'; }

@test "changes come in order of time, each with the columns of its time, across rewrites, TRUNCATE and DROP" {
    start_node
    q "create table t (id int primary key, a text); insert into t values (1, 'x')"
    local from oid
    from=$(q 'select linera_hlc()')
    oid=$(q "select 't'::regclass::oid")
    q "insert into t values (2, '5')"
    q "update t set a = '4' where id = 1"
    q "alter table t add b int default 7; update t set b = 8 where id = 2"
    q 'update t set id = 0 where id = 1'
    q 'alter table t alter a type int using a::int'
    q 'alter table t alter b type bigint'
    q 'alter table t drop b'
    q 'truncate t; insert into t values (9, 9)'
    q 'drop table t'
    diff - <(changes "$oid" "$from") <<'END'
insert||{"a": "5", "id": 2}
update|{"a": "x", "id": 1}|{"a": "4", "id": 1}
update|{"a": "5", "id": 2}|{"a": "5", "b": 8, "id": 2}
delete|{"a": "4", "b": 7, "id": 1}|
insert||{"a": "4", "b": 7, "id": 0}
update|{"a": "4", "b": 7, "id": 0}|{"a": 4, "b": 7, "id": 0}
update|{"a": "5", "b": 8, "id": 2}|{"a": 5, "b": 8, "id": 2}
delete|{"a": 4, "id": 0}|
delete|{"a": 5, "id": 2}|
insert||{"a": 9, "id": 9}
delete|{"a": 9, "id": 9}|
END
}

@test "a rewrite that gives the rows other keys lists only what it has changed" {
    start_node "$BATS_TEST_TMPDIR/store"
    q "create table t (id int primary key, v int); insert into t select i, i % 2 from generate_series(1, 2000) i;
       create table bag (v int); insert into bag values (1), (1), (1), (2)"
    local from change
    from=$(q 'select linera_hlc()')
    for change in 'alter id type bigint' 'set (shards = 2)' 'drop constraint t_pkey' 'alter v type bigint' 'add primary key (v, id)'; do
        q "alter table t $change"
    done
    [ "$(q "set work_mem = '64kB'; select count(*) from linera_changes('t', $from)")" = 0 ]
    q 'alter table t drop constraint t_pkey, add primary key (id)'
    q 'alter table t alter id type int using case id when 7 then 0 else id end, alter v type int using case id when 8 then 5 else v end'
    q 'alter table bag alter v type bigint'
    q 'truncate bag; insert into bag values (1), (2), (2)'
    diff - <(changes "'t'" "$from" && changes "'bag'" "$from") <<'END'
delete|{"v": 1, "id": 7}|
insert||{"v": 1, "id": 0}
update|{"v": 0, "id": 8}|{"v": 5, "id": 8}
delete|{"v": 1}|
delete|{"v": 1}|
insert||{"v": 2}
END
}

@test "a value that jsonb cannot hold is listed as its text, with a warning" {
    start_node
    local from
    from=$(q 'select linera_hlc()')
    q 'create table t (id int primary key, j json, a json[])'
    q "insert into t values (1, '\"\\u0000\"', '{1}'), (2, '[1]', array['1e999999'::json]), (3, '\"\\ud800\"', null)"
    diff - <(changes "'t'" "$from" 2>"$BATS_TEST_TMPDIR/err") <<'END'
insert||{"a": [1], "j": "\"\\u0000\"", "id": 1}
insert||{"a": "{1e999999}", "j": [1], "id": 2}
insert||{"a": null, "j": "\"\\ud800\"", "id": 3}
END
    [ "$(grep -c 'WARNING.*column "j"' "$BATS_TEST_TMPDIR/err")" = 1 ]
}

@test "a load has the time of its commit, many changes spill, and bad times are refused" {
    start_node "$BATS_TEST_TMPDIR/store"
    local from middle
    from=$(q 'select linera_hlc()')
    q 'create table t as select i, 0 as v from generate_series(1, 30000) i'
    middle=$(q 'select linera_hlc()')
    q 'update t set v = 1'
    [ "$(q "set work_mem = '64kB'; select operation, count(*), count(distinct commit_ts), min(ordinality)
        from linera_changes('t', $from) with ordinality group by 1 order by 1" | paste -sd ' ')" = 'insert|30000|1|1 update|30000|1|30001' ]
    [ "$(q "select count(*) from linera_changes('t', '$from', $middle)")" = 30000 ]
    [ "$(state_of postgres "select * from linera_changes('t', $middle, $from)")" = 22023 ]
    [ "$(state_of postgres "select * from linera_changes('t', '-1 year')")" = 22023 ]
    [ "$(state_of postgres "select * from linera_changes('t', $from, now() + '1 hour')")" = 22023 ]
}

@test "only the owner may list changes, and the current forced policies filter them" {
    start_node
    q 'create user ann; create user bob; grant create on schema public to ann'
    local from
    from=$(q 'select linera_hlc()')
    as ann "create table seen (k int); insert into seen values (1); create table t (id int primary key, k int); grant all on t to bob"
    as ann 'insert into t values (1, 1), (2, 2)'
    as ann 'update t set k = 2 where id = 1'
    [ "$(state_of bob "select * from linera_changes('t', $from)")" = 42501 ]
    as ann 'create policy p on t using (exists (select from seen where seen.k = t.k));
        alter table t enable row level security, force row level security'
    [ "$(changes "'t'" "$from" ann | paste -sd ' ')" = 'insert||{"k": 1, "id": 1} delete|{"k": 1, "id": 1}|' ]
    [ "$(state_of ann "set row_security = off; select * from linera_changes('t', $from)")" = 42501 ]
    as ann 'delete from seen'
    [ "$(changes "'t'" "$from" ann)" = '' ]
    as ann 'alter table t add c int; alter policy p on t using (c is null)'
    [ "$(state_of ann "select * from linera_changes('t', $from)")" = 42501 ]
}

@test "changes are complete at every node, over several ranges" {
    export LINERA_CLUSTER
    three_nodes
    local from node
    linera-admin range split t 50 --http "http://$(field_of 1 http)"
    from=$(on 1 'select linera_hlc()')
    on 2 'delete from t where k in (1, 100)'
    on 3 'insert into t values (0), (101)'
    for node in 1 2 3; do
        [ "$(on "$node" "select string_agg(coalesce(before, after) ->> 'k', ' ') from linera_changes('t', $from)")" = '1 100 0 101' ]
    done
}

@test "a list of changes is audited as history, also when it is refused or copied" {
    start_node "$BATS_TEST_TMPDIR/store"
    local from http="http://127.0.0.1:$HTTP_PORT"
    q 'create user bob; create table t (id int primary key)'
    from=$(q 'select linera_hlc()')
    linera-admin settings set audit.classes history --http "$http"
    q 'table t'
    q "select * from linera_changes('t', $from)"
    q "create table copied as select * from linera_changes('t', $from)"
    [ "$(state_of bob "select * from linera_changes('t', $from)")" = 42501 ]
    [ "$(linera-admin audit tail --class history --format ndjson --http "$http" |
        jq -r 'select(.objects | index("public.t")) | .outcome' | paste -sd ' ')" = 'allowed allowed refused' ]
}

@test "changes can be joined and listed again, and odd arguments are errors" {
    start_node
    local from
    from=$(q 'select linera_hlc()')
    q 'create table a (id int primary key); create table b (v int); create view w as table a; create sequence s'
    q 'insert into a values (1), (2); insert into b values (3)'
    [ "$(q "select t, count(*) from unnest('{a,b,a}'::regclass[]) t, linera_changes(t, $from) group by 1 order by 2" | paste -sd ' ')" = 'b|1 a|4' ]
    [ "$(q "select (jsonb_populate_record(null::b, after)).* from linera_changes('b', $from) limit 1")" = 3 ]
    for arguments in "'a', null" "'a', $from, null" "null, $from"; do
        [ "$(state_of postgres "select * from linera_changes($arguments)")" = 22023 ]
    done
    [ "$(q "begin; delete from a; select count(*) from linera_changes('a', $from); drop table b; rollback")" = 2 ]
    [ "$(q "prepare p as select count(*) from linera_changes(\$1, \$2); execute p('a', '$from')")" = 2 ]
    for relation in w s pg_class; do
        [ "$(state_of postgres "select * from linera_changes('$relation', $from)")" = 42809 ]
    done
    [ "$(state_of postgres "select * from linera_changes(99999, $from)")" = 42P01 ]
    [ "$(state_of postgres "select * from linera_changes('a', true)")" = 42804 ]
    [ "$(state_of postgres "select * from linera_changes('a', 'soon')")" = 22023 ]
    [ "$(state_of postgres "select linera_changes('a', $from)")" = 0A000 ]
    [ "$(state_of postgres "select * from linera_changes('a', $from) as of system time linera_hlc()")" = 0A000 ]
}
