#!/usr/bin/env bats
# The models of tests/models, with their small bounds.
load common

setup() { command -v spin >/dev/null || skip 'spin is not installed'; }

@test "the models of commits keep their invariants, and each planted bug breaks one" { "$ROOT/tests/models/check" parallel_commit two_phase_commit; }

@test "the models of leases and follower read leases keep their invariants, and each planted bug breaks one" { "$ROOT/tests/models/check" lease read_lease row_cache; }

@test "the models of locks keep their invariants, and each planted bug breaks one" { "$ROOT/tests/models/check" late_claim latched_lock; }

@test "the model of closed timestamps keeps its invariants, and each planted bug breaks one" { "$ROOT/tests/models/check" closed; }
@test "the model of merges keeps its invariants, and each planted bug breaks one" { "$ROOT/tests/models/check" merge; }
