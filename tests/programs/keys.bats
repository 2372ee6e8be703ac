#!/usr/bin/env bats
# linera-admin key and upgrade on real nodes. tests/unit/storage/test_rekey.c has the crashes during a rotation, compat.bats the older release.
bats_require_minimum_version 1.5.0
load common
load cluster
load named-nodes

keys() { admin a key list --format json | jq -c "[.keys[].$1]"; }
is_rewritten() { [ "$(keys state)" = '["current","current","plain"]' ]; }

@test "key rotate gives each encrypted store the key that its source has now, without a restart" {
    for name in a b; do openssl rand -hex 32 | tee $name.old >$name.key; done
    start a --store-key a.key
    join b a --store-key '|cat b.key'
    join c a
    eventually has_three_copies
    sql a 'create table t as select generate_series(1, 1000)'
    before=$(keys store_key)
    [ "$(admin a doctor --format json | jq -c '[.findings[] | select(.rule == "plain-store").node]')" = '[3]' ]

    openssl rand -hex 32 >a.key
    rm b.key
    fails '1 of 3 stores have new keys; node 2: the command that should print the store key' admin c key rotate
    openssl rand -hex 32 >b.key
    admin c key rotate --node 2
    [ "$(jq -c ". - $before | length" <<<"$(keys store_key)")" = 2 ]
    eventually is_rewritten
    fails 'no store is encrypted' admin a key rotate --node 3
    fails 'no node 4' admin a key rotate --node 4
    run -1 files_with -F -f a.key -f b.key a b c ./*.log

    stop b
    [ "$(keys state)" = '["current","unknown","plain"]' ]
    fails key timeout 30 linera-node --store b --store-key b.old --sql 127.0.0.1:0 --http 127.0.0.1:0 --rpc 127.0.0.1:0 3>&-
    start b --store-key b.key
    [ "$(sql b 'select count(*) from t')" = 1000 ]
}

@test "a new cluster is finalized; finalizing needs every node" {
    start a
    join b a
    eventually eval '[ "$(admin a upgrade status | cut -f 6 | xargs)" = "finalized finalized" ]'
    admin b upgrade finalize
    stop b
    fails 'node 2 has not confirmed' admin a upgrade finalize
}
