#!/usr/bin/env bats
# History is discarded under disk pressure. tests/trials/disk-pressure is the long form, on a disk that really fills.
bats_require_minimum_version 1.5.0
load common
load cluster
load dialogue
load as-of

setup() {
    export BAD_DISK_FULL=$BATS_TEST_TMPDIR/full BAD_DISK_LEFT=$BATS_TEST_TMPDIR/left
}

start_on_bad_disk() { on_bad_disk start_node "$BATS_TEST_TMPDIR/store"; }

# 1 kB that does not compress, for the row with this id.
NOISE="(select string_agg(sha512((id + i * random())::text::bytea), '') from generate_series(1, 16) i)"

# A table of 2 MB, a quiet one and a dropped one. BEFORE is a time at which all had their first rows.
create_tables() {
    q "create table busy as select id, $NOISE as body from generate_series(1, 2000) id;
       create table quiet as select 1 as n; create table dropped as select * from busy"
    BEFORE=$(now)
    q 'update quiet set n = 2; drop table dropped'
}

metric() { curl -s "http://127.0.0.1:$HTTP_PORT/metrics" | awk -v name="linera_$1" '$1 == name { print $2 }'; }
events() { curl -s "http://127.0.0.1:$HTTP_PORT/api/v1/events?limit=1000" | jq -r '.events[] | select(.type == "history_shrunk") | .text'; }
has_event() { events | grep -q "$1" || { sleep 0.1; false; }; }
is_refused() { [ "$(session "$1")" = 22023 ] || { sleep 0.1; false; }; }
holds() { [ "$(q "$1")" = t ] || { sleep 0.1; false; }; }

# The session `reader`, at a node that is alone.
connect_reader() {
    # shellcheck disable=SC2317 # connect calls it
    field_of() { echo "127.0.0.1:$SQL_PORT"; }
    connect reader 1
    say reader '\connect postgres'
}

only_busy_has_shrunk() {
    local id
    id=$(q "select storage_id from linera_catalog.gc_windows where table_name = 'busy'")
    until_true 60 has_event "the window of storage $id has shrunk to [0-9]* s$"
    [ "$(metric history_cuts_total)" -gt 0 ]
    until_true 60 is_refused "select count(*) from busy as of system time '$BEFORE'" # the first cut may be small
    answers <<END
select string_agg(table_name, ',') from linera_catalog.gc_windows where has_shrunk => busy
select count(*) from busy as of system time '$BEFORE' => 22023
select n from quiet as of system time '$BEFORE' => 1
select count(*) from dropped as of system time '$BEFORE' => 2000
END
}

@test "under disk pressure the table with the most history loses it first, then pins are broken, then dropped tables are cleared" {
    start_on_bad_disk
    create_tables
    for _ in 1 2 3; do q "update busy set body = $NOISE"; done
    q "create table pinned with (gc_window = '8s') as select * from busy"
    connect_reader
    pinned=$(now)
    q "update pinned set body = $NOISE"
    say reader "begin as of system time '$pinned'; select count(*) from pinned" 2000
    until_true 60 holds "select count(*) = 1 from linera_catalog.gc_holds where kind = 'pin'"
    echo 10000000 >"$BAD_DISK_LEFT"
    only_busy_has_shrunk
    say reader 'select count(*) from pinned' 2000
    echo 0 >"$BAD_DISK_LEFT"
    until_true 60 has_event 'the pin of session .* was broken'
    until_true 60 has_event 'is cleared before the end of its window'
    [ "$(session "select count(*) from dropped as of system time '$BEFORE'")" = 22023 ]
    [ "$(q "select count(*), count(distinct pid), count(pid), count(role_name), bool_and(is_broken)
            from linera_catalog.gc_holds where kind in ('pin', 'reader')")" = '2|1|2|2|t' ]
    [[ $(linera-admin --http "127.0.0.1:$HTTP_PORT" doctor) == *history-shrunk* ]]
    say reader 'select count(*) from pinned' 22023
    [ "$(session "select n from quiet as of system time '$BEFORE'")" = 1 ]
}

@test "a running reader loses its pin only under severe disk pressure, and an event reports it" {
    start_on_bad_disk
    create_tables
    q 'create table held as select * from busy'
    before=$(now)
    for table in held held busy busy; do q "update $table set body = $NOISE"; done
    connect_reader
    say reader "begin as of system time '$before'; select count(*) from held" 2000
    echo 10000000 >"$BAD_DISK_LEFT"
    only_busy_has_shrunk
    say reader 'select count(*) from held' 2000
    echo 0 >"$BAD_DISK_LEFT"
    until_true 60 has_event 'the history that session .* was discarded'
    say reader 'select count(*) from held' 22023
}

@test "a reader is pinned while another node is short of disk space" {
    on_bad_disk three_nodes
    connect reader 2
    say reader "begin as of system time '$(on 2 'select linera_hlc()')'; select count(*) from t" 100
    echo 10000000 >"$BAD_DISK_LEFT"
    until_true 60 client_of 1 holds "select count(*) = 1 from linera_catalog.gc_holds where kind = 'pin'"
}

@test "a store whose log is full discards the history of deleted rows" {
    start_on_bad_disk
    create_tables
    q 'create table filler (body text)'
    echo 0 >"$BAD_DISK_FULL"
    while q "insert into filler select repeat('x', 3000) from generate_series(1, 100)" 2>/dev/null; do :; done
    q 'delete from busy'
    until_true 60 has_event 'the window of storage [0-9]* has shrunk'
    [ "$(session "select count(*) from busy as of system time '$BEFORE'")" = 22023 ]
}

@test "history gets a sixteenth of the memory of a store in memory, and sizes do not count it" {
    [[ ${LINERA_BIN:-} != */san-* ]] || skip "a sanitizer needs more address space"
    # shellcheck disable=SC2317 # start_node calls it
    linera-node() { ulimit -v $((1 << 20)) && exec linera-node "$@"; }
    start_node
    unset -f linera-node
    create_tables
    q "update busy set body = repeat('x', 10000)::bytea"
    size=$(q "select pg_table_size('busy')")
    for i in 1 2 3 4; do q "update busy set body = repeat('$i', 10000)::bytea"; done
    [ "$(q "select pg_table_size('busy') between $size * 0.8 and $size * 1.2")" = t ]
    [ "$(q "select pg_database_size('postgres') < $size * 1.3 and pg_tablespace_size('pg_default') < $size * 1.3")" = t ]
    [ "$(q 'select pg_tablespace_size(0::oid) is null')" = t ]
    only_busy_has_shrunk
}
