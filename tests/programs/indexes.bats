#!/usr/bin/env bats
# Inverted indexes, and the constraints that search an index.
bats_require_minimum_version 1.5.0
load common
load cluster
stable_leases
load dialogue

setup() { export LINERA_CLUSTER LINERA_BIN=${LINERA_BIN:-bin}; }

admin() { linera-admin "$@" --http "http://$(field_of 1 http)"; }
job_waits() { admin job list --format json | jq -e 'any(.jobs[]; .phase | startswith("waiting for writers"))' >/dev/null; }

@test "queries find the same rows with and without each kind of index" { "$ROOT/tests/diff/indexes" --seed 1 3>&-; }

@test "exclusion constraints and deferrable keys make sessions wait as in PostgreSQL 15" {
    needs_postgres
    "$ROOT/tests/diff/sessions" "$ROOT/tests/diff/exclusion.txt" 3>&-
}

@test "in a cluster an inverted index is built with concurrent writers and stays serializable, and no bookings overlap" {
    three_nodes
    on 1 'create table tagged (id int primary key, tags int[]); insert into tagged select i, array[i % 10, i] from generate_series(1, 300) i'
    connect a 3
    connect b 2
    say a "begin; update tagged set tags = '{777,1}' where id = 1"
    send b 'create index concurrently by_tags on tagged using gin (tags)'
    until_true 60 job_waits
    on 1 "update tagged set tags = tags || 777, id = -id where id = 2; delete from tagged where id = 3; insert into tagged values (0, '{777}')"
    say a commit
    expect b ''
    admin range split by_tags
    admin range scatter tagged
    say a "set enable_seqscan = off; select string_agg(id::text, ' ' order by id) from tagged where tags @> '{777}'" '-2 0 1'

    say a "begin; select count(*) from tagged where tags @> '{888,8}'" 0
    say b "set enable_seqscan = off; begin; select count(*) from tagged where tags @> '{888,8}'" 0
    say a 'update tagged set tags = tags || 888 where id = 8; commit'
    say b 'update tagged set tags = tags || 888 where id = 18; commit' 40001

    "$ROOT/tests/diff/indexes" --bookings-only --ports "$(port_of 1)" "$(port_of 2)" "$(port_of 3)" 3>&-
    admin range check
}

@test "below row security an inverted index serves the policy, and no condition that may leak" {
    start_node
    q "create table notes (readers text[], tags int[]); create index by_readers on notes using gin (readers);
       create index by_tags on notes using gin (tags); create role reader; grant select on notes to reader;
       alter table notes enable row level security; create policy own on notes using (readers @> '{reader}')"
    local plan="set enable_seqscan = off; explain select * from notes where tags @> '{1}' and tags && '{1,2}'"
    [[ $(q "$plan") == *by_tags* ]]
    [[ $(q "set role reader; $plan") == *by_readers* ]]
    q 'alter policy own on notes using (readers is not null)'
    [[ $(q "set role reader; $plan") != *by_tags* ]]
}

@test "a dropped type does not take a table's primary key while a deferred check waits" {
    start_node
    q 'create domain id as int; create table t (i id primary key, k int unique deferrable initially deferred); insert into t values (1, 1)'
    run psql -XAtq -v VERBOSITY=sqlstate -c 'begin; insert into t values (2, 1); drop domain id cascade; commit'
    [[ $output == *55006* ]]
    [ "$(q 'select count(*) from t')" = 1 ]
}

@test "dropping an attribute of a type cannot make the rows of a deferrable key equal" {
    start_node
    q "create type pair as (a int, b int); create table t (p pair unique deferrable); insert into t values ('(1,1)'), ('(1,2)')"
    run psql -XAtq -v VERBOSITY=sqlstate -c 'alter type pair drop attribute b'
    [[ $output == *23505* ]]
}
