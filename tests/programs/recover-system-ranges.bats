#!/usr/bin/env bats
# Some ranges are recovered from a lagging replica, while the others have lost nothing.
bats_require_minimum_version 1.5.0
load common
load cluster

# The range at /system/14 has the catalog head, the jobs and the retention rules. It, or the one at $LAGGING, is on nodes 1, 4 and 5. All else is
# on nodes 1, 2 and 3.
place_ranges() {
    local moves id from to
    moves=$(linera-admin range list --format ndjson | jq -r --arg at "${LAGGING:-/system/14}" '
        (if (.start_key // "first") == $at then [1, 4, 5] else [1, 2, 3] end) as $wanted
        | select(.nodes | sort != $wanted) | "\(.id) \((.nodes - $wanted)[0]) \(($wanted - .nodes)[0])"') || return
    [ -n "$moves" ] || return 0
    while read -r id from to; do linera-admin range move "$id" --from "$from" --to "$to"; done <<<"$moves"
    return 1
}

answers() { [ "$(on "$1" "$2")" = "$3" ]; }
await_waiters() { until_true 30 answers 2 'select count(*) from pg_locks where not granted' "$1"; }
find_holder() { holder=$(on 2 "select pid from pg_locks where locktype = 'advisory' and objid = $1") && [ -n "$holder" ]; }
end_holder() { answers 2 "select pg_terminate_backend($holder)" t; }
in_background() { on 2 "$1" 600s 3>&- & SESSIONS+=($!); }
recovers() { linera-admin recover 4 5 --yes && [ "$(linera-admin node list | cut -f 2 | grep -cE 'lost|decommissioned')" = 2 ]; }
# The same transaction would clear the other dropped tables.
is_last_cleared() { [[ $(linera-admin range check "$range_of_last" 2>&1) == *' '?' key'* ]]; }
open_jobs() { answers 2 "select count(*) from linera_catalog.jobs where state in ('running', 'reverting') and kind <> 'statistics'" "$1"; }

lose_quorum() {
    linera-cluster kill 4
    linera-cluster kill 5
    for node in 1 2 3; do curl -fsS -X DELETE "http://$(field_of "$node" http)/api/v1/faults"; done
    until_true 90 recovers
}

five_nodes() {
    export LINERA_CLUSTER=$BATS_TEST_TMPDIR/cluster LINERA_HTTP
    linera-cluster start --nodes 5 -- --chaos --user postgres --log-level warn >/dev/null 3>&-
    LINERA_HTTP=http://$(field_of 2 http)
    linera-admin settings set range.balance 0
    linera-admin settings set range.follow_clients 0
}

@test "outdated jobs, retired storage and catalog heads destroy no rows" {
    five_nodes
    for table in undone rewound indexed; do on 2 "create table $table as select generate_series(1, 100) k"; done
    on 2 'create table parent (k int primary key); insert into parent table undone'
    on 2 'create table restored (k int references parent); insert into restored table undone'
    on 2 'create table last as table undone; create table beyond ()'
    until_true 30 linera-admin range split /system/14
    until_true 30 linera-admin range split undone
    until_true 30 linera-admin range split last
    until_true 30 linera-admin range split beyond
    range_of_last=$(linera-admin range list --no-header | grep -F public.last | cut -f 1)
    until_true 120 place_ranges
    linera-admin backup create "$LINERA_CLUSTER/backups/a"
    on 2 'drop table undone, restored, last'
    time=$(on 2 'select linera_hlc()')

    # A transaction keeps three jobs from ending until node 1 is isolated. It queues behind the dry run of RESTORE TABLE.
    in_background 'delete from rewound; select pg_advisory_xact_lock(1); select pg_sleep(600)'
    until_true 30 find_holder 1
    in_background "restore table rewound to system time '$time'"
    await_waiters 1
    in_background 'delete from rewound; delete from indexed; insert into parent values (0); select pg_advisory_xact_lock(2); select pg_sleep(600)'
    await_waiters 2
    end_holder
    until_true 30 find_holder 2
    in_background 'create unique index concurrently on indexed (k)'
    linera-admin restore "$LINERA_CLUSTER/backups/a" --database defaultdb --table restored --detach
    until_true 30 open_jobs 3
    answers 1 'select count(*) from indexed' 100
    linera-chaos inject isolate 1
    end_holder
    until_true 60 open_jobs 0
    on 2 'undrop table undone'
    for table in undone rewound restored; do on 2 "update $table set k = 1"; done

    place_ranges # nothing has moved
    lose_quorum
    until_true 60 open_jobs 0
    until_true 60 answers 1 "select count(*) from pg_index where indisvalid and indrelid = 'indexed'::regclass" 1
    refute is_last_cleared
    linera-admin settings set history.gc_window_ms 0
    until_true 90 is_last_cleared
    for table in undone rewound restored; do answers 1 "select sum(k) from $table" 100; done
}

is_archived() { [[ ! $(linera-admin backup status -F json | jq -r '[.places[].archived_commit_time] | max // 0') < $1 ]]; }

@test "backups, archives, slots, subscriptions and cached results do not continue across a recovery" {
    five_nodes
    cd "$LINERA_CLUSTER"
    on 2 "create table t as select 'old' v"
    cached='set linera.result_cache = on; select min(v) from t, generate_series(1, 9000)'
    on 2 "select from pg_create_logical_replication_slot('s', 'test_decoding')"
    on 2 "create subscription inbound connection 'host=127.0.0.1 port=1' publication p with (connect = false)"
    until_true 30 linera-admin range split t
    LAGGING=$(linera-admin range list -F json | jq -r '.ranges[-1].start_key') until_true 120 place_ranges
    linera-admin backup archive "$PWD/backups/archive"
    linera-chaos inject isolate 1
    until_true 60 on 2 "update t set v = 'lost'"
    for _ in {1..8}; do answers 2 "$cached" lost; done
    linera-admin backup create "$PWD/backups/chain"
    until_true 60 is_archived "$(on 2 'select linera_hlc()')"
    lose_quorum
    until_true 60 answers 2 'table t' old
    for _ in {1..8}; do answers 2 "$cached" old; done
    answers 2 'select wal_status from pg_replication_slots' lost
    on 2 'alter subscription inbound enable'
    until_true 60 answers 2 "select state from linera_catalog.subscriptions where error like '%recover may have discarded%'" paused
    linera-admin backup create "$PWD/backups/chain" --incremental
    until_true 120 is_archived "$(on 2 'select linera_hlc()')"
    for place in chain archive; do
        linera-admin restore "$PWD/backups/$place" --database defaultdb --table t --into "$place"
        answers 2 "table $place" old
    done
}

@test "what lost schema changes have stored does not reappear" {
    five_nodes
    on 2 'create table t (k int primary key); insert into t values (1)'
    until_true 30 linera-admin range split t
    LAGGING=first until_true 120 place_ranges
    linera-chaos inject isolate 1
    until_true 60 on 3 "create table secret as select 1 k; alter table t add s text; update t set s = 'lost'; create index on t ((-k))"
    until_true 60 linera-admin range split secret
    start_node "$(mktemp -d -p "$BATS_TEST_TMPDIR")" --join "$(field_of 2 rpc)"
    lose_quorum
    until_true 60 answers 1 'table t' 1
    on 1 'create table mine (k int); create index on t ((k + 1))'
    for node in 1 2 3; do answers "$node" 'select count(*) from mine' 0; done
    until_true 60 linera-admin range split mine
    [ "$(linera-admin range list -F json | jq '[.ranges[].id] | unique | length')" = 4 ]
    until_true 60 linera-admin range check
    on 1 "restore table t to system time '$(on 1 'select linera_hlc()')' as copy"
    for table in t copy; do
        on 1 "alter table $table add n int"
        answers 3 "table $table" '1|'
    done
    start_node "$(mktemp -d -p "$BATS_TEST_TMPDIR")" --join "$(field_of 2 rpc)"
}

STORAGE_OF_T="select storage_id from linera_catalog.gc_windows where table_name = 't'"
is_repaired() { answers 2 "select state from linera_catalog.jobs where kind = 'recovery' order by id desc limit 1" succeeded; }

@test "the recovery job undoes a schema change whose job was lost, and spares sound tables a rewrite" {
    five_nodes
    on 2 'create table t as select generate_series(1, 100) k'
    PGTZ=Asia/Tokyo on 2 "create function hour(timestamptz) returns int immutable return extract(hour from \$1);
        create table zoned as select timestamptz 'epoch' as at; create index on zoned (hour(at))"
    until_true 30 linera-admin range split /system/14
    until_true 30 linera-admin range split t
    until_true 120 place_ranges
    storage=$(on 2 "$STORAGE_OF_T")
    linera-chaos inject isolate 1
    until_true 60 on 2 'create table later ()'
    in_background 'delete from t; select pg_advisory_xact_lock(1); select pg_sleep(600)'
    until_true 30 find_holder 1
    in_background 'create index concurrently on t (k)'
    until_true 30 open_jobs 1
    linera-admin job pause "$(on 2 "select id from linera_catalog.jobs where kind = 'schema change' and state = 'running'")"
    end_holder
    lose_quorum
    until_true 60 is_repaired
    answers 2 "select count(*) from pg_index where indrelid = 't'::regclass" 0
    on 2 'alter table t add n int; create index on t (k)'
    answers 3 "select ($STORAGE_OF_T), sum(k) from t" "$storage|5050"
    PGTZ=Asia/Tokyo PGOPTIONS='-c enable_seqscan=off' answers 3 'select count(*) from zoned where hour(at) = 9' 1
}

@test "the recovery job closes the tables whose rewrite was lost, and names the time that restores them" {
    five_nodes
    on 2 'create table first ()'
    for table in kept emptied accepted once twice; do on 2 "create table $table as select generate_series(1, 100) k"; done
    on 2 'alter table kept alter k type bigint'
    on 2 'delete from kept where k > 50'
    on 2 'truncate emptied'
    until_true 30 linera-admin range split first
    LAGGING=$(linera-admin range list --format ndjson | jq -rs 'last.start_key')
    until_true 120 place_ranges
    linera-chaos inject isolate 1
    until_true 60 on 2 'alter table once alter k type bigint'
    on 2 'alter table accepted alter k type bigint'
    on 2 'alter table twice add r float default random()'
    on 2 'alter table twice alter k type bigint'
    lose_quorum
    try_until_repaired() {
        for node in 1 2 3; do on $node 'select count(*) from twice' >>"$BATS_TEST_TMPDIR/answers"; done
        is_repaired
    }
    until_true 60 try_until_repaired
    [ ! -s "$BATS_TEST_TMPDIR/answers" ]
    warnings=$(linera-admin job show "$(on 2 "select max(id) from linera_catalog.jobs where kind = 'recovery'")" 2>&1)
    [[ $warnings != *'"kept"'* ]]
    answers 2 'select count(*) from emptied' 0
    on 2 "restore table accepted to system time '-1ms'"
    answers 2 'select count(*) from accepted' 0
    for table in once twice; do
        for statement in "select count(*) from $table" "insert into $table values (1)" "copy $table from stdin"; do
            [[ $(on 3 "$statement" 2>&1 <<<1) == *'may have lost rows in a recovery'* ]]
        done
        on 2 "restore table $table $(grep -F "\"$table\"" <<<"$warnings" | grep -oE "TO SYSTEM TIME '[0-9.]+'")"
        answers 3 "select sum(k) from $table" 5050
    done
}

@test "an index whose DROP was lost is not cleared" {
    five_nodes
    on 2 'create table t as select generate_series(1, 100) k; create index kept on t (k)'
    on 2 'create table last as table t; create table beyond ()'
    for at in /system/14 last beyond; do until_true 30 linera-admin range split "$at"; done
    range_of_last=$(linera-admin range list --no-header | grep -F public.last | cut -f 1)
    LAGGING=first until_true 120 place_ranges
    linera-chaos inject isolate 1
    until_true 60 on 3 'drop index kept'
    lose_quorum
    until_true 60 is_repaired
    on 2 'drop table last'
    linera-admin settings set history.gc_window_ms 0
    until_true 90 is_last_cleared
    answers 2 "select count(*) from pg_class where relname = 'kept'" 1
    until_true 60 linera-admin range check
}

range_with() { linera-admin range list -F json | jq ".ranges[$1].id"; }
is_sound() { linera-admin range check && answers "$1" "select string_agg(v, ' ' order by k) from t" 'old new old new'; }

@test "a replica that has missed splits gives up the keys that survive elsewhere, and recovers the others" {
    five_nodes
    on 2 "create table t (k int primary key, v text); insert into t select generate_series(1, 4), 'old'"
    LAGGING=first until_true 120 place_ranges
    linera-chaos inject isolate 1
    for key in 2 3 4; do until_true 60 linera-admin range split t "$key"; done
    for position in 1 3; do
        until_true 60 linera-admin range move "$(range_with "$position")" --from 1 --to 2
        until_true 60 linera-admin range move "$(range_with "$position")" --from 4 --to 3
    done
    on 2 "update t set v = 'new' where k in (2, 4)"
    lose_quorum
    for node in 1 2 3; do until_true 60 is_sound "$node"; done
    linera-cluster kill 1
    linera-cluster restart 1 3>&-
    until_true 60 on 1 'update t set v = v'
    until_true 60 is_sound 1
}

has_removed() { curl -fsS "http://$(field_of "$1" http)/metrics" | grep -E '^linera_raft_ranges(\{.*\})? 0$'; }
has_voters() { [ "$(linera-admin range list -F json | jq -c '[.ranges[].replicas | map(select(.type == "voter").node) | sort] | unique')" = "$1" ]; }

@test "a replica that has missed moves does not wait for the nodes that have deleted theirs" {
    five_nodes
    on 2 'create table t as select 1 k'
    until_true 120 place_ranges
    linera-chaos inject isolate 1
    until_true 60 linera-admin range move 1 --from 2 --to 4
    until_true 60 linera-admin range move 1 --from 3 --to 5
    for node in 2 3; do until_true 60 has_removed "$node"; done
    lose_quorum
    until_true 60 answers 3 'table t' 1
    until_true 60 has_voters '[[1,2,3]]'
    linera-cluster kill 1
    until_true 60 answers 2 'update t set k = 2 returning k' 2
}
