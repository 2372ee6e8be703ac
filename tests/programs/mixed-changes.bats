#!/usr/bin/env bats
# Logical decoding of generated transactions.
load common

@test "a subscriber follows transactions that mix writes, schema changes and savepoints" {
    LINERA_BIN=${LINERA_BIN:-bin} "$ROOT/tests/diff/mixed-changes" --rounds "$(short_or_full 2 20)" 3>&-
}
