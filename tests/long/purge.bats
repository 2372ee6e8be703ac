#!/usr/bin/env bats
# What an erasure leaves on the disks of three nodes.
bats_require_minimum_version 1.5.0
load ../programs/common
load ../programs/cluster
load ../programs/purge

setup() { export LINERA_CLUSTER; }

sql() { on "$1" "set client_min_messages = warning; $2" 60s; }
is_true() { [ "$(sql "$1" "$2")" = t ]; }
hex() { mark "$1" | tr -d '\n' | od -An -tx1 | tr -d ' \n'; }
store_of() { echo "$LINERA_CLUSTER/n$1"; }
files_have() { files_with -F "$(mark "$2" | cut -c 9-)" "$(store_of "$1")"; }
refused() { run --separate-stderr sql "$1" "$2"; [ "$status" -ne 0 ] && [[ "$stderr" == *"$3"* ]]; }

@test "after PURGE no store has a marked value, also that of a node that was down" {
    local secrets=(row child column truncated dropped earlier later) secret before n
    three_nodes
    sql 1 "create table people (id int primary key, email text unique);
        create table posts (author int references people on delete cascade, body text);
        create table cards (id int primary key, number text);
        create table visits (page text); create table imports (line text); create role stranger;
        create table uploads as select '$(mark later)';
        insert into people values (1, '$(mark row)'), (2, '$(mark kept)'); insert into posts values (1, '$(mark child)');
        insert into cards values (1, '$(mark column)'); insert into visits values ('$(mark earlier)');
        insert into imports values ('$(mark dropped)'); grant all on people, posts to stranger"
    sql 1 "truncate visits; insert into visits values ('$(mark truncated)'); analyze people"
    before=$(sql 1 'select linera_hlc()')
    for secret in "${secrets[@]}"; do until_true 30 files_have 3 "$secret"; done
    linera-cluster kill 3 --dir "$LINERA_CLUSTER"

    refused 1 'set role stranger; delete from people where id = 1 purge' 'must be owner'
    sql 1 'begin; delete from people where id = 1 purge; rollback'
    [ "$(on 2 "select count(*) from people as of system time '$before'" 60s)" = 2 ]
    sql 1 "delete from people where email = '$(mark row)' purge"
    refused 2 "select count(*) from people as of system time '$before'" 'oldest readable time'
    sql 2 'alter table cards drop column number purge'
    sql 2 'truncate visits purge'
    sql 1 'drop table imports purge'
    sql 2 'drop table uploads'
    [ "$(sql 2 "select count(*) from uploads as of system time $before")" = 1 ]
    sql 1 'purge table uploads'
    refused 2 "table uploads as of system time $before" 'oldest readable time'
    until_true 90 is_true 1 "$(erasures "bool_and(phase = 'waiting for node 3, which does not answer') and count(*) = 5")"
    for secret in "${secrets[@]}"; do
        for n in 1 2; do run -1 files_have $n "$secret"; done
    done

    linera-cluster restart 3 --dir "$LINERA_CLUSTER" >/dev/null 3>&-
    until_true 120 is_true 1 "$(erasures "bool_and(state = 'succeeded')")"
    [ "$(sql 3 'select email from people, cards')" = "$(mark kept)" ]
    local stores=("$(store_of 1)" "$(store_of 2)" "$(store_of 3)")
    for secret in "${secrets[@]}"; do
        for n in 1 2 3; do run -1 files_have $n "$secret"; done
    done
    linera-cluster stop --dir "$LINERA_CLUSTER"
    for n in 0 1 2; do
        for file in "${stores[n]}"/*.sst; do linera-dump sst --values "$file"; done >"$BATS_TEST_TMPDIR/dump"
        linera-dump log --values "${stores[n]}" >>"$BATS_TEST_TMPDIR/dump"
        grep -qF "$(hex kept)" "$BATS_TEST_TMPDIR/dump"
        for secret in "${secrets[@]}"; do run ! grep -qF "$(hex "$secret")" "$BATS_TEST_TMPDIR/dump"; done
    done
}
