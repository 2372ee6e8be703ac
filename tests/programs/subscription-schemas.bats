#!/usr/bin/env bats
# A subscription pauses before a schema change would send writes to the wrong table or column.
bats_require_minimum_version 1.5.0
load common
load replication

# following SERVER OPTIONS: the subscriber is the node's database postgres.
following() {
    replicating_node
    [ "$1" = LINERA ] || replicating_postgres
    at "${!1}" 'create database main'
    MAIN="${!1} dbname=main"
    both 'create table t (k int primary key, n int, m int); create table u (k int primary key); create table u2 (k int primary key)'
    at "$MAIN" 'create publication p for all tables'
    subscribe "$LINERA" "$MAIN" s "$2"
    at "$MAIN" 'insert into t values (1, 1, 10)'
    converges "$MAIN" "$LINERA"
}
both() { at "$LINERA" "$@" && at "$MAIN" "$@"; }
pauses() { await_answer "select state, error ~ '$1' from linera_catalog.subscriptions" 'paused|t'; }

# follows CHANGE WRITE CAUSE: it pauses at the write, until the change is repeated.
follows() {
    at "$MAIN" "$1" "$2"
    pauses "$3"
    q 'alter subscription s enable'
    pauses "$3"
    at "$LINERA" "$1" 'alter subscription s enable'
    converges "$MAIN" "$LINERA"
}

renamings() {
    follows 'alter table t rename n to x; alter table t rename m to n; alter table t rename x to m' 'update t set n = 2' 'column.*"[mn]"'
    follows 'alter table t drop m; alter table t rename n to m' 'update t set m = 3' 'column.*"[mn]"'
    follows 'alter table u rename to old; alter table u2 rename to u' 'insert into u values (1)' 'have gone to "u2"'
    q 'alter table t add cents int'
    at "$MAIN" 'alter table t add cents int; update t set cents = m * 100; alter table t drop m; alter table t rename cents to m' 'update t set m = m + 1'
    pauses 'column.*"(m|cents)"'
    q 'alter table t drop m; alter table t rename cents to m; alter subscription s enable'
    converges "$MAIN" "$LINERA"
    q 'drop table u; create table u (k int primary key)'
    at "$MAIN" 'insert into u values (2)'
    pauses 'created again here'
    at "$LINERA" 'alter subscription s refresh publication' 'alter subscription s enable'
    converges "$MAIN" "$LINERA"
}

@test "a subscription to PostgreSQL pauses when a name passes to another column or table" {
    following POSTGRES ''
    renamings
}

@test "a standby of LineraDB pauses when a name passes to another column or table" {
    following LINERA 'compare_schemas, copy_data = false'
    renamings
}

@test "a subscriber keeps a column that its publisher drops, and can accept a table that was replaced" {
    following POSTGRES ''
    at "$MAIN" 'alter table t drop m, alter n type bigint' 'update t set n = 2'
    await_answer 'table t' '1|2|10'
    at "$MAIN" 'drop table u; create table u (k int primary key)' 'insert into u values (1)'
    pauses 'another table has taken its name'
    q "alter subscription s set (slot_name = 's'); alter subscription s enable"
    await_answer 'table u' 1
}

@test "a standby pauses at a converted column, also after a restart, and at a table or row that it lacks" {
    following POSTGRES compare_schemas
    both 'alter table t add later int'
    at "$MAIN" 'update t set later = 1'
    converges "$MAIN" "$LINERA"
    stop_node KILL
    replicating_node
    follows 'alter table t alter later type bigint using later * 100' 'update t set n = 2' '"later" has another type'
    both 'create table fresh (k int primary key)'
    at "$MAIN" 'insert into fresh values (1)'
    pauses 'fresh.*not subscribed'
    at "$LINERA" 'alter subscription s refresh publication' 'alter subscription s enable'
    converges "$MAIN" "$LINERA"
    q 'delete from fresh'
    at "$MAIN" 'update fresh set k = 2'
    pauses 'lacks a row'
}
