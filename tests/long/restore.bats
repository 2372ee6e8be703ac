#!/usr/bin/env bats
# The stores of released versions go through a backup into a new cluster, and pass their checks there.
bats_require_minimum_version 1.5.0
load ../programs/common
load ../programs/cluster
load ../programs/restore

COMPAT=$ROOT/tests/compat

has_no_open_job() { [ "$(q "select count(*) from linera_catalog.jobs where state in ('running', 'paused', 'reverting')")" = 0 ]; }
prints() { psql -X -f - <"$COMPAT/$2" 2>&1 | diff -u "$COMPAT/$1" -; }

# open_old ARCHIVE [FLAG...]
open_old() {
    mkdir "$BATS_TEST_TMPDIR/old" "$BACKUPS"
    zstd -dqc "$COMPAT/$1.tar.zst" | tar -C "$BATS_TEST_TMPDIR/old" -xf -
    start_node "$BATS_TEST_TMPDIR/old/store" --backup-to "$BACKUPS" "${@:2}"
    admin upgrade finalize
}

# move ARCHIVE [FLAG...]
move() {
    open_old "$@"
    admin job list -F ndjson | jq 'select(.state == "paused").id' | while read -r job; do admin job resume "$job" >/dev/null; done
    until_true 120 has_no_open_job
    head -c 32 /dev/urandom | od -An -tx1 | tr -d ' \n' >"$BATS_TEST_TMPDIR/key"
    chmod 600 "$BATS_TEST_TMPDIR/key"
    pg_dumpall | comparable >"$BATS_TEST_TMPDIR/before"
    admin backup create "$BACKUPS/all" --key "$BATS_TEST_TMPDIR/key"
    new_node
    rm -r "$BATS_TEST_TMPDIR/old"
    q 'alter database template1 is_template false' && q 'drop database template1' # these releases had none
    admin restore "$BACKUPS/all" --key "$BATS_TEST_TMPDIR/key"
    pg_dumpall | comparable | diff -u "$BATS_TEST_TMPDIR/before" -
}

first_release() {
    move "$@"
    prints one-node.out check.sql
    admin range check >/dev/null
}

second_release() {
    move "$@"
    prints 1f179565/jobs.out 1f179565/jobs.sql
    prints 1f179565/first.out check.sql
    prints 1f179565/check.out 1f179565/check.sql
    admin range check >/dev/null
}

@test "a store of febc419 that was stopped in order" { first_release febc419-clean; }
@test "a store of febc419 that was killed" { first_release febc419-killed; }
@test "an encrypted store of febc419" { first_release febc419-encrypted --store-key "$BATS_TEST_TMPDIR/old/key"; }
@test "a store of 1f179565 that was stopped in order" { second_release 1f179565/clean; }
@test "a store of 1f179565 that was killed" { second_release 1f179565/killed; }
@test "an encrypted store of 1f179565" { second_release 1f179565/encrypted --store-key "$BATS_TEST_TMPDIR/old/key"; }

@test "indexes on corrected functions stay outdated" {
    move 1f179565/corrected
    [ "$(admin doctor | grep -c 'was built with other versions, and no query')" = "$(grep -o 'changed_[a-z]*' "$COMPAT/1f179565/corrected.sql" | wc -l)" ]
}

@test "tables in the middle of a schema change come back as they were before it" {
    open_old 1f179565/clean
    dump modern >"$BATS_TEST_TMPDIR/before"
    admin backup create "$BACKUPS/all"
    admin restore "$BACKUPS/all" --database modern --into copy
    dump copy | diff -u "$BATS_TEST_TMPDIR/before" -
    in_db copy 'create index on indexed (v); alter table retyped add more int'
}

@test "a table of febc419, whose default names its sequence, gets a sequence of its own" {
    open_old febc419-clean
    admin backup create "$BACKUPS/all"
    admin restore "$BACKUPS/all" --table numbered --into copy
    q "drop table numbered; insert into copy (v) values ('new')"
}
