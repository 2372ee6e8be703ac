#!/usr/bin/env bats
# The models of tests/models, with their larger bounds.
load ../programs/common

@test "the larger models keep their invariants, and each planted bug breaks one" { "$ROOT/tests/models/check" --long; }
