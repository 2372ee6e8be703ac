#!/usr/bin/env bats
# JSON paths and the functions of SQL/JSON in the dialect 17, which tests/diff cannot compare with PostgreSQL 15.
load common

@test "JSON paths read times, report unknown variables, compute defaults and match indexes as in PostgreSQL 17" {
    start_node mem: --default-dialect 17
    psql -X -q -e -At -v VERBOSITY=sqlstate <"$ROOT/tests/programs/sql/json-paths.sql" >"$BATS_TEST_TMPDIR/out" 2>&1
    diff -u "$ROOT/tests/programs/sql/json-paths.out" "$BATS_TEST_TMPDIR/out"
}

@test "an index on .datetime() from the dialect 15 serves no query in the dialect 17 until REINDEX" {
    local condition="doc @? '\$.at.datetime()'"
    local query="select count(*) from t where $condition and id = 1"
    start_node
    stop_rebuilds
    q "create table t (id int, doc jsonb); insert into t values (1, '{\"at\": \"2024-06-03T12:00:00Z\"}');
       create index timed on t (id) where $condition; create index other on t (id) where doc @? '\$.datetime'"
    export PGOPTIONS='-c enable_seqscan=off'
    [ "$(q "$query")" = 0 ]
    [[ $(q "explain $query") == *timed* ]]
    q "alter database postgres set linera.dialect = 17"
    [ "$(q "$query")" = 1 ]
    [ "$(linera-admin --http "127.0.0.1:$HTTP_PORT" doctor | grep -oP 'REINDEX INDEX public\.\K\w+')" = timed ]
    q 'reindex index timed'
    [[ $(q "explain $query") == *timed* ]]
    [ "$(q "$query")" = 1 ]
}
