#!/usr/bin/env bats
# The stores and backups of a pre-release of 1.0-beta open in this build. programs/compat-1.0-beta.bats has those of the release.
load ../programs/common

opens() {
    unshare -rn true 2>/dev/null || skip "no network namespaces here"
    cd "$BATS_TEST_TMPDIR" || return
    zstd -dqc "$ROOT/tests/compat/1.0-beta/$1.tar.zst" | tar --warning=no-timestamp -xf -
    unshare -rn "$ROOT/tests/compat/1.0-beta/check" 3>&-
}

@test "a store of a pre-release opens, and its backup restores" { opens clean; }

@test "an encrypted store of a pre-release opens, and its backup restores" { opens encrypted; }

@test "three killed nodes of a pre-release open, and their backup restores" { opens three-nodes; }
