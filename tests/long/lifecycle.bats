#!/usr/bin/env bats
# Long-lived tables on three nodes, compared with PostgreSQL 15.
load ../programs/common

setup() {
    needs_postgres
    export LINERA_BIN=${LINERA_BIN:-bin}
}

@test "ten minutes of the lifecycle test find no difference" { "$ROOT/tests/diff/lifecycle" --seed 1001 --seconds 600 3>&-; }

@test "the lifecycle test finds no stale cached result" { "$ROOT/tests/diff/lifecycle" --result-cache --seed 2001 --seconds 120 3>&-; }

@test "tables, history and backups survive loss-of-quorum recovery" { "$ROOT/tests/diff/lifecycle" --recoveries 2 --seed 3001 --rounds 4 3>&-; }

@test "TPC-H equals PostgreSQL's copy in column blocks, without a node, and after a restore" {
    "$ROOT/tests/trials/sample-databases" --scale 0.01 3>&-
}

@test "loads by files survive kills, and reach slots and the archive" { "$ROOT/tests/diff/lifecycle" --loads 3 --operations 40 --seed 4001 3>&-; }

@test "tables in families and in row caches survive the other operations" {
    "$ROOT/tests/diff/lifecycle" --families 2 --operations 100 --seed 5001 3>&-
}

@test "jobs, expiry, undo by predicate and refreshes work while nodes stop" {
    "$ROOT/tests/diff/lifecycle" --upkeep 4 --operations 40 --seed 6001 3>&-
}
