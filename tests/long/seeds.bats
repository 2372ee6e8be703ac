#!/usr/bin/env bats
# The simulations and the random tests of `make check`, with more seeds.
load ../programs/common

seeds() { LINERA_SEEDS=$1 "$ROOT/build/test/tests/$2"; }

@test "simulated clusters keep their guarantees for 300 more seeds" {
    local program
    for program in "$ROOT"/tests/sim/test_*.c; do seeds 1001..1300 "sim/$(basename "$program" .c)"; done
}

@test "erasures end in 200 more simulated clusters" { LINERA_ERASING=1 seeds 2001..12000 sim/test_schema; }

@test "more random schema changes, messages, foreign keys and routines get the answers of PostgreSQL 15" {
    needs_postgres
    export LINERA_BIN=${LINERA_BIN:-bin}
    "$ROOT/tests/diff/schema" --seed 1001 --rounds 200 3>&-
    "$ROOT/tests/diff/messages" --seed 1001 --rounds 4000 3>&-
    "$ROOT/tests/diff/streams" --seed 1001 --rounds 100 3>&-
    "$ROOT/tests/diff/streams" --icu-locale en --seed 2001 --rounds 50 3>&-
    "$ROOT/tests/diff/streams" --statements 3 --seed 3001 --rounds 100 3>&-
    "$ROOT/tests/diff/foreign-keys" --seed 1001 --rounds 200 3>&-
    "$ROOT/tests/diff/queries" --routines --seed 1001 --rounds 60 3>&-
}
