#!/usr/bin/env bats
# The sample database, and two public ones: LINERA_SAMPLES names a folder with chinook.sql and northwind.sql, the scripts for PostgreSQL that
# those projects publish.
bats_require_minimum_version 1.5.0
load common
load dumps

setup() { cd "$BATS_TEST_TMPDIR" || return; }

needs_public_sample() { [ -r "${LINERA_SAMPLES:-/nonexistent}/$1.sql" ] || skip "LINERA_SAMPLES names no folder with $1.sql"; }

# answers_like_postgres DATABASE: to the queries of sql/DATABASE.sql.
answers_like_postgres() {
    ask() { PGOPTIONS='-c timezone=UTC' psql -X -q -e -v ON_ERROR_STOP=1 -d "$1" -f "$ROOT/tests/programs/sql/$1.sql"; }
    in_postgres ask "$1" >theirs
    ask "$1" >ours
    diff -u theirs ours
}

# survives_dumps DATABASE: what pg_dump.bats and long/dump-sql.bats check with the project's own databases.
survives_dumps() {
    restores_from_plain_dumps "$1"
    for copy in "${1}2" "${1}3"; do q "drop database $copy"; done
    restores_from_custom_dump "$1"
    for copy in "${1}2" "${1}3"; do q "drop database $copy"; done
    in_postgres q "drop database $1"
    returns_from_postgres "$1"
    q "drop database ${1}2"
    in_postgres q "drop database $1"
    moves_to_postgres "$1"
    comes_back "$1"
}

@test "the sample loads unmodified and answers as PostgreSQL 15 does" {
    start_postgres
    start_node
    restore_plain bikes "$ROOT/examples/bikes.sql"
    in_postgres load_bikes
    answers_like_postgres bikes
}

@test "the statements that the sample suggests undo their damage" {
    start_node
    linera-sql -f "$ROOT/examples/bikes.sql"
    before=$(q 'table takings order by 1; select count(*) from repairs')
    sed -n '/what PostgreSQL cannot do/,/^$/s/^--     //p' "$ROOT/examples/bikes.sql" | linera-sql >said
    [ "$(head -1 said)" = 2000 ]
    grep -q 'Shards: 4' said
    [ "$(q 'table takings order by 1; select count(*) from repairs')" = "$before" ]
}

@test "the text search example finds misspelled words, filters, and merges two rankings" {
    start_node
    run -0 linera-sql -F tsv --no-header -f "$ROOT/examples/search.sql"
    [ "$(cut -f 1 <<<"$output" | paste -sd ,)" = 'Subscriptions,Refunds,Empty battery,Late fees' ]
    [[ $(q "set enable_seqscan = off; explain select from articles order by embedding <=> embed('tire') limit 1") == *'Vector Index Scan'* ]]
}

@test "Chinook loads unmodified, answers as PostgreSQL 15 does, and survives dumps" {
    needs_public_sample chinook
    start_postgres
    start_node
    run_sql -f "$LINERA_SAMPLES/chinook.sql"
    in_postgres run_sql -f "$LINERA_SAMPLES/chinook.sql"
    answers_like_postgres chinook
    survives_dumps chinook
}

@test "Northwind loads unmodified, answers as PostgreSQL 15 does, and survives dumps" {
    needs_public_sample northwind
    start_postgres
    start_node
    restore_plain northwind "$LINERA_SAMPLES/northwind.sql"
    in_postgres restore_plain northwind "$LINERA_SAMPLES/northwind.sql"
    answers_like_postgres northwind
    survives_dumps northwind
}
