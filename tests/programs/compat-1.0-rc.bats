#!/usr/bin/env bats
# The stores and backups of 1.0-rc (a5d2b620) open in this build, with what cluster version 5 has added.
load common

opens() {
    unshare -rn true 2>/dev/null || skip "no network namespaces here"
    cd "$BATS_TEST_TMPDIR" || return
    zstd -dqc "$ROOT/tests/compat/a5d2b620/$1.tar.zst" | tar --warning=no-timestamp -xf -
    unshare -rn "$ROOT/tests/compat/a5d2b620/check" "$1" 3>&-
}

@test "a store that a5d2b620 stopped in order opens, and its backups and archive continue and restore" { opens clean; }

@test "an encrypted store of a5d2b620 opens, and its backups continue and restore" { opens encrypted; }

@test "a store whose a5d2b620 was killed opens, finishes its work on indexes, and is finalized" { opens killed; }

@test "a cluster of a5d2b620, killed while it applied files, opens" { opens three-nodes; }

@test "a store that a5d2b620 has recovered from a lost quorum opens" { opens recovered; }
