#!/usr/bin/env bats
# A short, fixed run of tests/diff/lifecycle. tests/long/lifecycle.bats has more seeds.
# A slow machine stops early, and verifies what it has run.
load common

@test "tables on three nodes equal PostgreSQL's through a fixed sequence of random operations" {
    needs_postgres
    LINERA_BIN=${LINERA_BIN:-bin} "$ROOT/tests/diff/lifecycle" --seed 3 --rounds 1 --operations 150 --shrink 0 3>&-
}

@test "tables equal PostgreSQL's after a recovery from a lagging replica" {
    needs_postgres
    LINERA_BIN=${LINERA_BIN:-bin} "$ROOT/tests/diff/lifecycle" --seed 1 --rounds 1 --operations 15 --rows 30 --recoveries 1 --shrink 0 3>&-
}
