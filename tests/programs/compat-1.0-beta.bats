#!/usr/bin/env bats
# The stores and backups of 1.0-beta (494ce092) open in this build, with their tenants, unread slots and subscriptions.
load common

opens() {
    unshare -rn true 2>/dev/null || skip "no network namespaces here"
    cd "$BATS_TEST_TMPDIR" || return
    zstd -dqc "$ROOT/tests/compat/494ce092/$1.tar.zst" | tar --warning=no-timestamp -xf -
    unshare -rn "$ROOT/tests/compat/494ce092/check" "$1" 3>&-
}

@test "a store that 494ce092 stopped in order opens, and its backups continue and restore" { opens clean; }

@test "an encrypted store of 494ce092 opens, and its backups continue and restore" { opens encrypted; }

@test "a store whose 494ce092 was killed opens, finishes its detach, and is finalized" { opens killed; }

@test "a cluster of 494ce092, killed while a subscription followed its commits, opens" { opens three-nodes; }
