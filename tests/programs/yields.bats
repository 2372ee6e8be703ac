#!/usr/bin/env bats
# No borrowed pointer outlives a yield. tests/diff/yields is the long form, with AddressSanitizer.

load common

@test "large values stay whole when the store flushes and evicts during every yield" {
    needs_postgres
    LINERA_BIN=${LINERA_BIN:-build/test/bin} run "$ROOT/tests/diff/yields" --rounds 0 large-values borrowed-names 3>&-
    echo "$output"
    [ "$status" -eq 0 ]
}
