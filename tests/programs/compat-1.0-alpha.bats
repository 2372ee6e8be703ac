#!/usr/bin/env bats
# The stores and backups of 1.0-alpha (ef58dbba) open in this build. compat.bats has the earlier releases.
bats_require_minimum_version 1.5.0
load common
load shifted-clock
load ../compat/ef58dbba/checks

unpack() {
    cd "$BATS_TEST_TMPDIR" || return
    zstd -dqc "$THIRD/$1.tar.zst" | tar --warning=no-timestamp -xf -
    store_key=() backup_key=()
    [ ! -e key ] || store_key=(--store-key key) backup_key=(--key backup.key)
}

# open_at AGE STORE [FLAG...]
open_at() {
    set_age "$1"
    shifted start_node "${@:2}" --backup-to "$PLACES"
    export LINERA_HTTP=127.0.0.1:$HTTP_PORT
}

# opens KIND CHECK: a minute after the store was made, and again twenty years later.
opens() {
    unpack "$1"
    first_backup=$(basename backups/books/backups/*)
    open_at 60 store "${store_key[@]}"
    check_present "$1"
    prints past.out past.sql
    "$2"
    end_node
    open_at $((20 * YEAR)) store "${store_key[@]}"
    check_written
    end_node
    linera-dump store store --verify "${store_key[@]}"
}

# restored PLACE [OPTION...]
restored() {
    local copy=books$((++copies))
    linera-admin restore "$PLACES/$1" "${@:2}" "${backup_key[@]}" --database books --into "$copy" >&2
    ask "$copy" 'select edition(), count(*), sum(v), pg_typeof(min(v)), count(distinct tableoid) from ledger'
}

is_archived() { [[ ! $(linera-admin backup status -F json | jq -r '[.places[].archived_commit_time] | max // 0') < $1 ]]; }

backups_continue() {
    local option moment place
    {
        linera-admin backup schedule list -F ndjson | jq -r '[.name, .url, .state == "paused"] | @tsv'
        while read -r option moment; do restored main "$option" "$moment"; done <moments
        restored books --backup "$first_backup"
        ask books 'insert into ledger values (1, 1000)'
        moment=$(q 'select linera_hlc()')
        until_true 60 is_archived "$moment"
        restored main --as-of "$moment"
        linera-admin backup create "$PLACES/books" --database books --incremental "${backup_key[@]}" -F json | jq -r .backup.kind
        restored books
    } >backups.out
    diff -u "$THIRD/backups.out" backups.out
    for place in main books ledger; do linera-admin backup verify "$PLACES/$place" "${backup_key[@]}"; done
}

all_jobs_succeeded() { [ "$(ask past "select count(*) from linera_catalog.jobs where state <> 'succeeded'")" = 0 ]; }

jobs_finish() {
    linera-admin job resume "$(linera-admin job list -F ndjson | jq 'select(.state == "paused").id')"
    until_true 60 all_jobs_succeeded
    [ "$(ask past 'table late.t')" = 1 ]
}

restores() {
    unpack "$1"
    open_at $((20 * YEAR)) new
    linera-admin restore "$PLACES/main" "${backup_key[@]}"
    check_present "$1"
    [ "$(ask books 'select sum(v) from ledger')" = 205 ]
    check_names
}

@test "a store that ef58dbba stopped in order opens with its history, and continues its backups" { opens clean backups_continue; }

@test "an encrypted store of ef58dbba opens, and continues its encrypted backups" { opens encrypted backups_continue; }

@test "a store whose ef58dbba was killed opens, and finishes its restore and its erasure" { opens killed jobs_finish; }

@test "a backup of ef58dbba restores into a new store" { restores clean; }

@test "an encrypted backup of ef58dbba restores into a new store" { restores encrypted; }

versions() { linera-admin upgrade status | cut -f 4- | xargs; }

@test "a store of ef58dbba has cluster version 5 after its first start" {
    unpack orphans
    date -r n1 +%s >made
    mkdir backups
    open_at 60 n1
    [ "$(versions)" = '6 5 moved' ]
    linera-admin upgrade finalize
    [ "$(versions)" = '6 6 finalized' ]
}

uses_early() { [[ $(q 'set enable_seqscan = off; explain select * from spelled where is_early(s) = true') == *spelled_early* ]]; }

@test "an index that passes a collation to a routine is trusted only if it was built when ef58dbba could no longer write" {
    unpack ../unfinalized/3
    mkdir backups
    open_at 60 store
    refute uses_early
    [[ $(linera-admin doctor) == *'after "upgrade finalize"'*'same versions, in database postgres: REINDEX INDEX public.spelled_early'* ]]
    stop_rebuilds
    linera-admin upgrade finalize
    q 'reindex index spelled_early'
    uses_early
    [[ $(linera-admin doctor) != *spelled_early* ]]
}

@test "a cluster of ef58dbba, killed during commits over three regions, keeps its rows and their placement" {
    unshare -rn true 2>/dev/null || skip "no network namespaces here"
    unpack three-nodes
    unshare -rn "$THIRD/three-nodes" 3>&-
}

@test "the doctor finds objects whose schema, database or owner is gone, and catalog repair recovers them" {
    local schema database role
    unpack orphans
    date -r n1 +%s >made
    mkdir backups
    open_at 60 n1
    run -5 linera-admin doctor
    [[ $output == *' lacks schema '* && $output == *'table "u" '*'lacks database '* && $output == *'table "owned" '*'lacks role '*'catalog repair'* ]]
    linera-admin catalog repair -F ndjson | jq -sc 'map({database} + (.action | capture("gets (?<kind>.*) \"(?<name>.*)\""))) | unique[]' >created
    schema=$(jq -r 'select(.kind == "schema" and .database == "postgres").name' created)
    database=$(jq -r 'select(.kind == "database").name' created)
    role=$(jq -r 'select(.kind == "role").name' created)
    [ "$(q "insert into $schema.t (m) select m from $schema.t returning m, $schema.f()")" = 'calm|7' ]
    [ "$(ask "$database" "table $(jq -r --arg d "$database" 'select(.kind == "schema" and .database == $d).name' created).u")" = 8 ]
    [ "$(q "select has_schema_privilege('public', '$schema', 'usage'), has_database_privilege('public', '$database', 'connect'), rolcanlogin
            from pg_roles where rolname = '$role'")" = 'f|f|f' ]
    end_node
    open_at 600 n1
    [ -z "$(linera-admin catalog repair -F ndjson)" ]
    linera-dump sql postgres >/dev/null
    linera-admin backup create "$PLACES/all"
    q "alter table $schema.t set schema public; drop schema $schema cascade; reassign owned by $role to postgres; drop role $role"
    q "drop database $database"
    [ "$(q 'select count(*) from t')" = 2 ]
    [[ $(linera-admin doctor) != *'catalog repair'* ]]
    linera-admin range check
}
