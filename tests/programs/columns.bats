#!/usr/bin/env bats
# Column blocks as an operator meets them. tests/sim/test_columns.c has the answers of scans.
bats_require_minimum_version 1.5.0
load common
load cluster

SMALL=--sql-memory=32MiB

setup() { STORE=$BATS_TEST_TMPDIR/store; }

column_rows() { curl -s "http://127.0.0.1:$HTTP_PORT/metrics" | awk '$1 == "linera_storage_column_rows_total" { print $2 }'; }
# With $SMALL the transaction is larger than memory, and writes its own tables.
load_table() { q "create table $1 (k int primary key, v numeric(9, 2), w text);
    insert into $1 select i, i % 1000 / 4.0, repeat('w', 200) || i % 3 from generate_series(1, 100000) i"; }
sums() { [ "$(q "select count(*), sum(v), sum(k), count(distinct w) from $1 where v < 100")" = '40000|1995000.00|1988080000|3' ]; }

@test "a large load is scanned by columns at once, also encrypted, by workers and after a restart" {
    openssl rand -hex 32 >"$BATS_TEST_TMPDIR/key"
    start_node "$STORE" --store-key "$BATS_TEST_TMPDIR/key" "$SMALL"
    load_table t
    sums t
    [ "$(column_rows)" -gt 90000 ]
    stop_node
    linera-dump store "$STORE" --verify --store-key "$BATS_TEST_TMPDIR/key"
    start_node "$STORE" --store-key "$BATS_TEST_TMPDIR/key" --workers 2
    sums t
    [ "$(column_rows)" -gt 90000 ]
    [ "$(q 'select v, right(w, 2) from t where k = 77777')" = '194.25|w2' ]
}

@test "rows that large updates have replaced are scanned by columns, with the versions of the snapshot" {
    start_node "$STORE" "$SMALL"
    load_table t
    q 'update t set v = v + 1000'
    between=$(q 'select clock_timestamp()')
    q 'update t set v = v - 1000 where k % 20000 > 0; update t set v = v - 1000 where k % 20000 = 0'
    before=$(column_rows)
    sums t
    [ "$(column_rows)" -gt $((before + 90000)) ]
    [ "$(q "select count(*), min(v) from t as of system time '$between'")" = '100000|1000.00' ]
}

@test "an automatic ANALYZE converts no table to columns" {
    start_node "$STORE"
    q "create table t (k int primary key, w text); insert into t select i, 'row ' || i from generate_series(1, 3000) i"
    q "delete from t where k % 3 = 0" # one scan by a client is not enough either
    until [ "$(q "select count(last_autoanalyze) from pg_stat_user_tables")" = 1 ]; do sleep 0.1; done
    sleep 1.5 # an idle store would convert it by then
    [ -z "$(find "$STORE" -name '*.sst')" ]
}

@test "linera-dump shows the version of a table and its column blocks, and doctor reports a damaged one" {
    local table block
    start_node "$STORE" "$SMALL"
    load_table t
    stop_node
    table=$(find "$STORE" -name '*.sst' -printf '%s %p\n' | sort -n | tail -1 | cut -d' ' -f2-)
    block=$(linera-dump sst "$table" --show blocks --format ndjson | jq -s 'map(select(.layout == "columns")) | .[length / 2 | floor].offset')
    ((block > 0))
    [ "$(linera-dump sst "$table" --show properties --format ndjson | jq -r 'select(.property == "version") | .value')" = 5 ]
    printf damaged | dd of="$table" bs=1 seek=$((block + 9)) conv=notrunc status=none
    start_node "$STORE" "$SMALL"
    run -1 q 'select sum(v) from t'
    [[ $output == *'checksum mismatch'* ]]
    run -5 linera-admin doctor --http "http://127.0.0.1:$HTTP_PORT"
    [[ $output == *table-damaged*'node 1 has found a corrupt block'* ]]
}

@test "node.column_blocks = 0 keeps new tables in rows, and scans convert them when it is 1 again" {
    stays_in_rows() { q 'drop table if exists t' && load_table t && before=$(column_rows) && sums t && [ "$(column_rows)" = "$before" ]; }
    is_converted() { sums t && [ "$(column_rows)" -gt $((before + 90000)) ]; }
    start_node "$STORE" "$SMALL"
    linera-admin settings set node.column_blocks 0 --http "http://127.0.0.1:$HTTP_PORT"
    until_true 60 stays_in_rows
    linera-admin settings set node.column_blocks 1 --http "http://127.0.0.1:$HTTP_PORT"
    until_true 60 is_converted
}

@test "scans of wide rows cause row groups, and a damaged column chunk is rebuilt without a failed query" {
    local table block
    chunks_in() { linera-dump sst "$1" --show blocks --format ndjson | jq -s 'map(select(.kind == "column"))'; }
    is_right() { [ "$(q 'select sum(v), sum(length(w)) from t')" = '14985000|12000000' ]; }
    is_grouped() { before=$(column_rows) && q 'select sum(v) from t' >/dev/null && [ "$(column_rows)" -gt $((before + 29000)) ]; }
    start_node "$STORE"
    q "create table t (k int primary key, v int, w text); insert into t select i, i % 1000, rpad(md5(i::text), 400) from generate_series(1, 30000) i"
    until_true 120 is_grouped
    is_right
    stop_node
    linera-dump store "$STORE" --verify
    table=$(find "$STORE" -name '*.sst' -printf '%s %p\n' | sort -n | tail -1 | cut -d' ' -f2-)
    block=$(chunks_in "$table" | jq '.[length / 2 | floor:][:3] | max_by(.size).offset')
    printf damaged | dd of="$table" bs=1 seek=$((block + 9)) conv=notrunc status=none
    start_node "$STORE"
    is_right
    until_true 120 test ! -e "$table"
    is_right
    is_grouped
    stop_node
    linera-dump store "$STORE" --verify
}
