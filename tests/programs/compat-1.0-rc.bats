#!/usr/bin/env bats
# The stores and backups of 1.0-rc open in this build, with what cluster version 5 has added.
load common

opens() {
    unshare -rn true 2>/dev/null || skip "no network namespaces here"
    cd "$BATS_TEST_TMPDIR" || return
    zstd -dqc "$ROOT/tests/compat/1.0-rc/$1.tar.zst" | tar --warning=no-timestamp -xf -
    unshare -rn "$ROOT/tests/compat/1.0-rc/check" 3>&-
}

@test "a store of 1.0-rc opens, and its backup restores" { opens clean; }

@test "an encrypted store of 1.0-rc opens, and its backup restores" { opens encrypted; }

@test "three killed nodes of 1.0-rc open, and their backup restores" { opens three-nodes; }
