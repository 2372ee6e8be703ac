#!/usr/bin/env bats
# Requests for memory are refused at random. A file of its own, because `make check-release` also runs it under AddressSanitizer.
load common

@test "built-in functions give their answer or 53200 when memory is refused" {
    ! is_release_build || skip "only a test build can refuse memory"
    "$ROOT/tests/diff/short-of-memory" --seed 1 --share "$(short_or_full 0.1 1)" 3>&-
}
