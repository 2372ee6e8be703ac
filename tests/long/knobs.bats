#!/usr/bin/env bats
# The differential tests under randomized internal constants (docs/design/18-testing.md).
load ../programs/common

@test "five seeds of knobs change no answer" {
    needs_postgres
    LINERA_BIN=$ROOT/build/test/bin "$ROOT/tests/diff/knobs" 1 5 3>&-
}
