#!/usr/bin/env bats
# The detail of a serialization failure or a deadlock: the table, the key and the other statement.
bats_require_minimum_version 1.5.0
load common
load cluster

TABLES='create table left_side (id int primary key, n int); insert into left_side select generate_series(1, 60), 0'

admin() { linera-admin "$@" --http "http://$(field_of 1 http)"; }
play() { /usr/bin/python3 "$BATS_TEST_DIRNAME/conflict_cases.py" "$1" "$(port_of 1)" "$(port_of 2)" "$(port_of 3)"; }

setup_file() {
    local range
    stable_leases
    LINERA_WORKERS=${LINERA_WORKERS:-2} three_nodes
    export LINERA_CLUSTER
    on 1 "$TABLES"
    on 1 'create table right_side (id int primary key, n int, name text unique); insert into right_side values (1, 0), (2, 0)'
    lead_from 1
    range=$(admin range split right_side -F tsv --no-header | cut -f 1)
    admin settings set range.pin_leases 0
    until_true 30 admin range lease "$range" --to 2
}

teardown() { [[ $LINERA_CLUSTER != "$BATS_TEST_TMPDIR"/* ]] || linera-cluster stop; }
teardown_file() { linera-cluster stop; }

@test "a lost update names its row and the statement that wrote it, on any node and when forwarded" { play updates; }
@test "a failed commit names the key that invalidated a read, in one range or several" { play commits; }
@test "the writer is named if it wrote many rows, or was replayed" { play large_and_replayed; }
@test "a foreign key check names the deleted parent" { play foreign_keys; }
@test "a deadlock names its locks and the other statement, on one node or several" { play deadlocks; }
@test "keys and statements are shown only to roles that may see them" { play privileges; }

@test "the values of a table under PLACEMENT RESTRICTED are not shown" {
    three_regions
    q 'create database d primary region eu regions us, ap placement restricted'
    PGDATABASE=d q "$TABLES"
    play residency
}
