#!/usr/bin/env bats
# The stores and backups of pre-releases open in this build. programs/compat-*.bats have those of the releases.
load ../programs/common

opens() {
    unshare -rn true 2>/dev/null || skip "no network namespaces here"
    cd "$BATS_TEST_TMPDIR" || return
    zstd -dqc "$ROOT/tests/compat/$1/$2.tar.zst" | tar --warning=no-timestamp -xf -
    unshare -rn "$ROOT/tests/compat/$1/check" 3>&-
}

@test "a store of a pre-release of 1.0-beta opens, and its backup restores" { opens 1.0-beta clean; }

@test "an encrypted store of a pre-release of 1.0-beta opens, and its backup restores" { opens 1.0-beta encrypted; }

@test "three killed nodes of a pre-release of 1.0-beta open, and their backup restores" { opens 1.0-beta three-nodes; }

@test "a store of a pre-release of 1.0-rc opens, and its backup restores" { opens 1.0-rc clean; }

@test "an encrypted store of a pre-release of 1.0-rc opens, and its backup restores" { opens 1.0-rc encrypted; }

@test "three killed nodes of a pre-release of 1.0-rc open, and their backup restores" { opens 1.0-rc three-nodes; }
