#!/usr/bin/env bats
# The types of the extension vector, which tests/diff cannot compare because its PostgreSQL lacks pgvector.
bats_require_minimum_version 1.5.0
load common

ROWS="select md5(string_agg(t::text, '' order by k)) from t"

load_vectors() {
    start_node
    q "create extension vector; create table t (k int primary key, v vector(3), h halfvec(3), s sparsevec(3), a vector(3)[]);
       insert into t select i, v, v, v, array[v, null] from generate_series(1, 100) i, cast(array[i / 7.0, i % 2, -1.0 / i] as vector) v"
}

@test "the types, functions and errors are those of pgvector" {
    start_node
    psql -X -q -e <"$ROOT/tests/programs/sql/vector-types.sql" >"$BATS_TEST_TMPDIR/out" 2>&1
    diff -u "$ROOT/tests/programs/sql/vector-types.out" "$BATS_TEST_TMPDIR/out"
}

@test "sums are exact, and a NaN distance has the same bits on every CPU" {
    start_node
    q 'create extension vector'
    [ "$(q "select sum(v), avg(v) from unnest('{[3e38],[3e38],[1e-30],[-3e38],[-3e38]}'::vector[]) v")" = '[1e-30]|[2e-31]' ]
    [ "$(q "select float8send('[0]'::vector <=> '[0]')")" = '\x7ff8000000000000' ]
}

@test "the sums of small groups need little memory, and agree with those of large ones" {
    start_node
    q 'create extension vector; create table w (k int primary key, v vector(1536));
       insert into w select k, array_fill(k::real, array[1536]) from generate_series(1, 999) k'
    q "create role small login; grant select on w to small; alter role small set linera.max_memory = '48MB'"
    [ "$(PGUSER=small q 'select count(a) from (select avg(v) a from w group by k) x')" = 999 ]
    [ "$(q "set force_parallel_mode = on; select bool_and(subvector(s, 1536, 1) = array[n::real]::vector)
            from (select sum(v) s, sum(k) n from w group by floor(sqrt(k))) x")" = t ]
}

@test "binary COPY restores vectors, and checks their dimensions" {
    load_vectors
    cd "$BATS_TEST_TMPDIR"
    local before column
    before=$(q "$ROWS")
    q 'copy t to stdout (format binary)' >rows
    q 'truncate t'
    q 'copy t from stdin (format binary)' <rows
    [ "$(q "$ROWS")" = "$before" ]
    q 'create table narrow (v vector(2), h halfvec(2), s sparsevec(2), a vector(2)[])'
    for column in v h s a; do
        q "copy t ($column) to stdout (format binary)" >rows
        run ! q "copy narrow ($column) from stdin (format binary)" <rows
        [[ $output == *'expected 2 dimensions, not 3'* ]]
    done
}

@test "a dump restores vectors with their type modifiers" {
    load_vectors
    q "create index on t (h); create view near as select k from t order by v <=> '[1,2,3]', s <-> array[1, 2, 3]::sparsevec(3) limit 3"
    q 'create database copy'
    linera-dump sql postgres | linera-dump restore --database copy
    local query
    for query in "$ROWS" 'table near' '\d t' '\sv near'; do
        [ "$(PGDATABASE=copy q "$query")" = "$(q "$query")" ]
    done
}
