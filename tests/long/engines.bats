#!/usr/bin/env bats
# Separate from seeds.bats, because both together would exceed the time limit of one file.
load ../programs/common

@test "every engine agrees with its model for 300 more seeds" {
    LINERA_SEEDS=1001..1300 "$ROOT/build/test/tests/unit/storage/test_engine_random"
}
