#!/usr/bin/env bats
# The tests that look for whole classes of bugs, at their full size.
load ../programs/common

@test "140,000 random statements answer alike with and without indexes and rewrites, and as in PostgreSQL 15" {
    needs_postgres
    "$ROOT/tests/diff/queries" --seed 1001 --rounds 1400 3>&-
}

@test "no memory is used after a yield" {
    needs_postgres
    LINERA_BIN=build/san-address/bin "$ROOT/tests/diff/yields" --rounds 340 3>&-
}

@test "no construct grows faster than its bound, or blocks the worker" { LINERA_BIN=${LINERA_BIN:-bin} "$ROOT/tests/bench/sizes" 3>&-; }

@test "historical queries return their original results, for all scripts and every path to a row under every grant and policy" {
    needs_postgres
    "$ROOT/tests/diff/scripts-as-of" 3>&-
    "$ROOT/tests/diff/access-as-of" --all 3>&-
}

@test "what all scripts make, and every path to a row, come through TEMPLATE, RESTORE and UNDROP" {
    needs_postgres
    "$ROOT/tests/diff/scripts-undone" 3>&-
    "$ROOT/tests/diff/access-undone" --all 3>&-
}

@test "every path to a row, and conditions that fail for hidden rows, give the same results with distributed execution forced" {
    needs_postgres
    export LINERA_DISTRIBUTE=1 LINERA_BIN=${LINERA_BIN:-bin}
    "$ROOT/tests/diff/access" 3>&-
    "$ROOT/tests/diff/hidden-rows" --seed 1 --rounds 10 3>&-
}
