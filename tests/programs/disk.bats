#!/usr/bin/env bats
# Stores on disks that cannot take them: read-only, or full. bad-disk.c plays the disk, so that no rights are needed.
bats_require_minimum_version 1.5.0
load common
load cluster

setup() {
    STORE=$BATS_TEST_TMPDIR/store
    export BAD_DISK_FULL=$BATS_TEST_TMPDIR/full
}

# The disk is full while the file $BAD_DISK_FULL is there.
start_on_bad_disk() {
    on_bad_disk start_node "$STORE"
}

@test "a disk without free space counts as full in the doctor and the metrics, although the log still has some" {
    BAD_DISK_LEFT=$BATS_TEST_TMPDIR/left start_on_bad_disk
    export LINERA_HTTP=http://127.0.0.1:$HTTP_PORT
    writable_is() { curl -s "http://127.0.0.1:$HTTP_PORT/metrics" | grep -qx "linera_store_writable $1"; }
    until_true 20 writable_is 1
    echo 0 >"$BATS_TEST_TMPDIR/left"
    until_true 20 writable_is 0
    run -5 linera-admin doctor --http "127.0.0.1:$HTTP_PORT"
    [[ $output == *store-read-only*'look for other files'* && $output != *disk-nearly-full* ]]
    rm "$BATS_TEST_TMPDIR/left"
    until_true 20 writable_is 1
    [ "$(linera-admin events -F json | jq -r '.events[] | select(.type == "node_state").text' | grep disk)" = \
        $'out of disk space\nwritable again: its disk has space' ]
    [ "$(grep -c 'error the disk has no space left' "$BATS_TEST_TMPDIR/node.err")" = 1 ]
    curl -s "$LINERA_HTTP/metrics" | grep -q '^linera_store_disk_bytes [1-9]'
}

# refused PATH: a node does not start there, and says why in one line.
# shellcheck disable=SC2154 # `run` sets them
refused() {
    run --separate-stderr timeout 120 linera-node --store "$1" --sql 127.0.0.1:0 --http 127.0.0.1:0 --rpc 127.0.0.1:0 --log-level error
    [ "$status" -eq 1 ]
    [ "${#stderr_lines[@]}" -eq 1 ]
    [[ "$stderr" == *"$1"* ]]
    [ -z "$output" ]
}

read_only_refused() { BAD_DISK_READ_ONLY=$STORE on_bad_disk refused "$STORE"; }

# Rows of 3 kB until one message of 1000 is refused; ACKNOWLEDGED counts those that were not.
fill() {
    local error
    ACKNOWLEDGED=0
    for batch in $(seq 20); do
        error=$(q "insert into t select $batch * 1000 + i, repeat(md5(i::text), 100) from generate_series(0, 999) i" 2>&1) ||
            break
        ACKNOWLEDGED=$((ACKNOWLEDGED + 1000))
    done
    [[ "$error" == *"No space left on device"* ]]
}

state_of() { psql -X -q -At -v VERBOSITY=sqlstate -c "$1" 2>&1; }

@test "a store below a file, in /proc, or on a read-only disk is refused in one line" {
    touch "$BATS_TEST_TMPDIR/file"
    refused "$BATS_TEST_TMPDIR/file"
    refused "$BATS_TEST_TMPDIR/file/store"
    refused /proc/linera-store
    read_only_refused
    [[ "$stderr" == *"Read-only file system"* ]]
    mkdir "$STORE"
    read_only_refused
}

@test "a store whose disk has become read-only is refused in one line, and is there afterwards" {
    start_node "$STORE"
    q 'create table t (a int primary key); insert into t values (1)'
    stop_node
    read_only_refused
    start_node "$STORE"
    [ "$(q 'select a from t')" = 1 ]
}

@test "on a full disk writes fail with 53100, reads and deletes continue, and writes resume when space is freed" {
    start_on_bad_disk
    q 'create table t (a int primary key, b text)'
    echo 0 >"$BAD_DISK_FULL"
    fill
    [ "$ACKNOWLEDGED" -gt 0 ]
    [[ "$(state_of "insert into t select i, repeat('x', 3000) from generate_series(0, 999) i")" == *53100* ]]
    [ "$(q 'select count(*) from t')" = "$ACKNOWLEDGED" ]
    [ "$(q 'delete from t where a < 1500 returning 1' | wc -l)" = 500 ]
    q 'begin; delete from t where a < 1700; commit'
    [ "$(q 'select count(*) from t')" = $((ACKNOWLEDGED - 700)) ]
    cat "$BATS_TEST_TMPDIR/node.err"
    # The watchdog reports a busy machine, and the table's automatic ANALYZE may meet the full disk.
    [ "$(grep -vcE 'kept the worker|a step of a job failed|could not collect statistics' "$BATS_TEST_TMPDIR/node.err")" = 1 ]
    grep -q 'error the disk is full, the store refuses writes' "$BATS_TEST_TMPDIR/node.err"
    rm "$BAD_DISK_FULL"
    q "insert into t select -i, repeat('x', 3000) from generate_series(1, 1000) i"
    stop_node KILL
    start_on_bad_disk
    [ "$(q 'select count(*) from t')" = $((ACKNOWLEDGED + 300)) ]
    [ "$(q 'select min(a) from t where a > 0')" = 1700 ]
}

@test "DROP TABLE on a full disk spares a current slot, and frees the space once the slot has passed it" {
    metric_is() { curl -s "http://127.0.0.1:$HTTP_PORT/metrics" | grep -qx "linera_$1"; }
    is_cleared() { q "select from pg_replication_slot_advance('s', 'FFFFFFF/0')" && metric_is 'history_early_clears_total 1'; }
    BAD_DISK_LEFT=$BATS_TEST_TMPDIR/left start_on_bad_disk
    q "create table t as select sha512(int4send(i)) from generate_series(1, 50000) i"
    q "select from pg_create_logical_replication_slot('s', 'pgoutput')"
    echo 0 >"$BATS_TEST_TMPDIR/left"
    until_true 20 metric_is 'store_writable 0'
    q 'drop table t'
    until_true 30 is_cleared
    [ "$(q 'select wal_status from pg_replication_slots')" = reserved ]
}

@test "TRUNCATE on a full disk frees space" {
    export BAD_DISK_SIZE=$BATS_TEST_TMPDIR/size
    start_on_bad_disk
    q 'create table t (a int primary key, b text)'
    q "insert into t select -i, repeat(md5(i::text), 100) from generate_series(1, 5000) i on conflict do nothing" # no bulk load: into a second segment
    du -sb "$STORE" | cut -f 1 >"$BAD_DISK_SIZE"
    fill
    q 'truncate t'
    [ "$(q 'select count(*) from t')" = 0 ]
    until q "insert into t select i, repeat('x', 3000) from generate_series(0, 999) i" 2>"$BATS_TEST_TMPDIR/error"; do
        [ "$SECONDS" -lt 60 ] || { tail "$BATS_TEST_TMPDIR"/{error,node.err} && ls -l "$STORE" && false; }
        sleep 0.02
    done
    stop_node KILL
    rm "$BAD_DISK_SIZE"
    start_on_bad_disk
    [ "$(q 'select count(*) from t')" = 1000 ]
}

@test "a node starts on a full disk, again and again, and serves reads, deletes and TRUNCATE" {
    start_on_bad_disk
    q 'create table t (a int primary key); insert into t select generate_series(1, 10); create table u (a int); insert into u values (1)'
    echo 0 >"$BAD_DISK_FULL"
    for start in 1 2 3; do
        stop_node KILL
        start_on_bad_disk
        [ "$(q 'select count(*) from t')" = $((11 - start)) ]
        [[ "$(state_of 'insert into t select generate_series(100, 100000)')" == *53100* ]]
        q "delete from t where a = $start"
        echo 200000 >"$BAD_DISK_FULL" # half of what was held for the first start is free again
    done
    q 'truncate u'
    [ "$(q 'select count(*) from u')" = 0 ]
    rm "$BAD_DISK_FULL"
    stop_node KILL
    start_on_bad_disk
    q 'insert into t select generate_series(100, 100000)'
    [ "$(q 'select count(*) from t')" = 99908 ]
}

@test "a log that lost its end after the store was closed is damage, and the error names its file" {
    start_node "$STORE"
    q 'create table t (a int primary key, b text)'
    for k in 1 2 3; do q "insert into t select i, repeat('x', 100) from generate_series($k * 100, $k * 100 + 99) i"; done
    stop_node
    log=$(printf '%s\n' "$STORE"/*.log | tail -1)
    cp "$log" "$BATS_TEST_TMPDIR/whole"
    for bytes in 1 4096 20000; do
        truncate -s "-$bytes" "$log"
        refused "$STORE"
        [[ "$stderr" == *"log segment $(basename "$log" .log)"*damaged* ]]
        run linera-dump store "$STORE" --verify
        [ "$status" -eq 5 ]
        cp "$BATS_TEST_TMPDIR/whole" "$log"
    done
    rm "$log"
    refused "$STORE"
    cp "$BATS_TEST_TMPDIR/whole" "$log"
    start_node "$STORE"
    [ "$(q 'select count(*) from t')" = 300 ]
    refute grep 'segment is short' "$BATS_TEST_TMPDIR/node.err"
}

@test "a manifest that was cut is damage, and no table is deleted" {
    start_node "$STORE"
    q 'create table t (k int primary key, v text)'
    stop_node
    start_node "$STORE"
    q 'insert into t select g, md5(g::text) from generate_series(1, 300000) g'
    stop_node
    truncate -s 142 "$STORE"/*.manifest # the header and the initial state take 112 bytes
    refused "$STORE"
    [[ $stderr == *'ends inside a record'* ]]
    truncate -s 112 "$STORE"/*.manifest
    refused "$STORE"
    [[ $stderr == *'its end is missing'* ]]
    run -5 linera-dump store "$STORE" --verify
    ls "$STORE"/*.sst
}

@test "a log that was cut inside a record is damage after a crash, too" {
    start_node "$STORE"
    q 'create table t (b text)'
    q "insert into t select 'cut here' || string_agg(md5(i::text), '') from generate_series(1, 20) i"
    stop_node KILL
    log=$STORE/000000000001.log
    truncate -s "$(grep -abo -m1 'cut here' "$log" | head -1 | cut -d : -f 1)" "$log"
    refused "$STORE"
    [[ "$stderr" == *"its end is missing"*"$log"* ]]
    run -5 linera-dump store "$STORE" --verify
}

@test "a node ends when the directory of its store is removed" {
    start_node "$BATS_TEST_TMPDIR/store"
    mv "$BATS_TEST_TMPDIR/store" "$BATS_TEST_TMPDIR/elsewhere" # rm -r would race with new files
    timeout 60 tail -s 0.1 --pid "$NODE_PID" -f /dev/null
    stop_node
    [ "$NODE_EXIT" -eq 1 ]
    grep -q 'the directory of the store is gone' "$BATS_TEST_TMPDIR/node.err"
    [ ! -e "$BATS_TEST_TMPDIR/store" ]
}
