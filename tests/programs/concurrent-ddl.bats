#!/usr/bin/env bats
# ATTACH, DETACH CONCURRENTLY, DROP INDEX CONCURRENTLY and REINDEX CONCURRENTLY while other nodes use the table.
bats_require_minimum_version 1.5.0
load common
load cluster
load dialogue

setup_file() {
    export LINERA_CLUSTER
    three_nodes
}

teardown_file() { linera-cluster stop; }

# A statement that blocks makes the test fail, because `expect` gives up.
setup() {
    fresh_schema
    on 1 'create table p (k int primary key, v int) partition by list (k); create table p0 partition of p for values in (0, 10, 20);
        create table p1 (k int primary key, v int); insert into p values (0, 0); insert into p1 values (1, 0);
        drop table t; create table t (id int primary key, u int unique, v int); create index by_v on t (v);
        insert into t select i, i, i from generate_series(1, 100) i'
    connect a 1
    connect b 2
    connect c 3
}

ATTACH='alter table p attach partition p1 for values in (1, 11)'
DETACH='alter table p detach partition p1'
KEYS='select string_agg(k::text, $$ $$ order by k) from p'
PENDING="select count(*) from pg_inherits where inhdetachpending and inhparent = 'p'::regclass"
INVALID="select count(*) from pg_index where not indisvalid and indrelid = 't'::regclass"

returns() { [ "$(on 1 "$1")" = "$2" ]; }

@test "ATTACH neither waits for readers and writers nor blocks them" {
    say a "prepare keys as $KEYS; begin isolation level read committed; insert into p values (10); execute keys" '0 10'
    say b "begin; $ATTACH"
    say c "insert into p values (20); $KEYS" '0 20'
    say b commit
    say a 'insert into p values (11); execute keys' '0 1 10 11 20'
    say a commit
}

@test "a snapshot keeps its partitions until its transaction writes" {
    say a "begin isolation level repeatable read; $KEYS" 0
    say c "begin isolation level serializable; $KEYS" 0
    say b "$ATTACH"
    say c "$KEYS; commit" 0
    say a "$KEYS" 0
    say a "insert into p1 values (11); $KEYS; commit" '0 1 11'
}

@test "SERIALIZABLE notices write skew through a new partition, but a query by key does not conflict" {
    say a 'begin; select count(*) from p where k > 0' 0
    say c 'begin; select v from p where k = 0' 0
    say b "$ATTACH; select sum(v) from t" 5050
    say a 'update t set v = 0 where id = 1; commit' 40001
    say c 'update t set v = 0 where id = 2; commit'
}

@test "statements that waited for the default partition follow the new bounds" {
    on 1 'create table rest partition of p default; insert into p values (11)'
    say c 'begin isolation level repeatable read; select v from p where k = 0' 0
    say a 'begin isolation level read committed'
    say b "begin; with moved as (delete from rest returning *) insert into p1 table moved; delete from p1 where k = 1; $ATTACH"
    send a "$KEYS"
    until_true 30 returns 'select count(*) from pg_locks where not granted' 1
    say b commit
    expect a '0 11'
    say c 'insert into rest values (1)' 23514
    say a 'commit; create table p2 (like p); begin isolation level read committed'
    say b 'begin; alter table p attach partition p2 for values in (2)'
    send a 'insert into p values (2) returning tableoid::regclass'
    until_true 30 returns 'select count(*) from pg_locks where not granted' 1
    say b commit
    expect a p2
}

@test "on a single node, READ COMMITTED retries a statement that has missed a new partition" {
    start_node "$BATS_TEST_TMPDIR/store"
    q 'create table s (k int) partition by list (k); create table rest partition of s default; create table s1 (k int)'
    /usr/bin/python3 - <<'END'
import threading, time, psycopg2
ddl, user = psycopg2.connect(""), psycopg2.connect("")
user.set_session(isolation_level="read committed")
changes, inserts = ddl.cursor(), user.cursor()
changes.execute("alter table s attach partition s1 for values in (1)")
insert = threading.Thread(target=inserts.execute, args=["insert into s values (1) returning tableoid::regclass"])
insert.start()
while changes.execute("select from pg_locks where not granted") or changes.rowcount == 0:
    time.sleep(0.01)
ddl.commit()
insert.join()
assert inserts.fetchall() == [("s1",)]
END
}

@test "ATTACH waits for a transaction that deletes a referenced row" {
    on 1 'update p set v = 1; update p1 set v = 2; alter table p add foreign key (v) references t'
    say a 'begin; delete from t where id = 2'
    send b "$ATTACH"
    until_true 30 returns 'select count(*) from pg_locks where not granted' 1
    say a commit
    expect b 23503
}

@test "DDL that follows ATTACH in its transaction still waits for readers" {
    say a "begin; $KEYS" 0
    say b "begin; $ATTACH; set local lock_timeout = 50; lock table only p" 55P03
}

@test "DETACH CONCURRENTLY waits for earlier transactions without blocking later ones" {
    on 1 "$ATTACH"
    before=$(on 1 'select clock_timestamp()')
    say a "begin isolation level repeatable read; $KEYS" '0 1'
    send b "$DETACH concurrently"
    until_true 30 returns "$PENDING" 1
    say c "insert into p values (10); $KEYS" '0 10'
    say c 'insert into p values (11)' 23514
    say c 'insert into p1 values (5)' 23514
    say c 'update p1 set v = 1'
    say a "insert into p values (11); $KEYS; commit" '0 1 11'
    expect b ''
    say c "$PENDING" 0
    say c 'insert into p1 values (5)' 23514
    say c "select count(*) from p as of system time '$before'" 2
}

@test "a cancelled DETACH CONCURRENTLY stays pending until FINALIZE" {
    on 1 "$ATTACH"
    say a "begin; $KEYS" '0 1'
    say b "set lock_timeout = 50; $DETACH concurrently" 55P03
    say b "$DETACH finalize" 55P03
    say a commit
    say b "reset lock_timeout; $PENDING" 1
    say b "$DETACH" 55000
    say b 'alter table p detach partition p0 concurrently' 55000
    say b 'alter table p detach partition p0 finalize' 55000
    say b 'create table p2 partition of p for values in (11)' 42P17
    say b "create table p2 partition of p for values in (-1, 2); alter table p add w int; truncate p; drop table p0; $PENDING" 1
    say b "select count(*) from pg_partition_tree('p')" 2
    [[ $(client_of 1 linera-dump sql 2>&1 >/dev/null) == *'p1 is pending detach, and is dumped as attached'* ]]
    say b "$DETACH finalize; select k, v, w from p1" '1|0|'
    say b "$ATTACH; $KEYS" 1
}

@test "foreign keys hold on both sides of a pending detach" {
    on 1 "$ATTACH; create table uses (k int references p); insert into uses values (1); insert into t values (0, 0, 0);
        alter table p add foreign key (k) references t"
    say b "$DETACH concurrently" 23503
    say b "delete from uses; $PENDING" 0
    say a "begin isolation level repeatable read; insert into p values (10); $KEYS" '0 1 10'
    say b "set lock_timeout = 50; $DETACH concurrently" 55P03
    say a 'insert into uses values (1)' 23503
    say a 'rollback; delete from t where id = 1' 23503
    say a 'truncate t cascade' 55000
    say a "$DETACH finalize; delete from t where id = 1" 23503
}

# Session a reads by_v with a cached plan, in a transaction that stays open.
read_by_index() {
    say a 'set enable_seqscan = off; prepare high as select count(*) from t where v > 98; begin isolation level read committed; execute high' 2
}

@test "DROP INDEX CONCURRENTLY keeps the index up to date for earlier readers" {
    read_by_index
    before=$(on 1 'select clock_timestamp()')
    send b 'drop index concurrently by_v'
    until_true 30 returns "$INVALID" 1
    say c 'insert into t values (101, 101, 101); select count(*) from t where v > 98' 3
    say a 'execute high' 3
    say a commit
    expect b ''
    say c "select to_regclass('by_v') is null" t
    say c "set enable_seqscan = off; select count(*) from t as of system time '$before' where v > 98" 2
    say c 'drop index concurrently t_u_key' 2BP01
}

@test "a cancelled DROP INDEX CONCURRENTLY leaves a complete index" {
    read_by_index
    say b "set application_name = 'dropper'"
    send b 'drop index concurrently by_v'
    until_true 30 returns "$INVALID" 1
    say c 'update t set v = 200 where id = 1'
    say c "select pg_cancel_backend(pid) from pg_stat_activity where application_name = 'dropper'" t
    expect b 57014
    say c "$INVALID" 0
    say c 'set enable_seqscan = off; select count(*) from t where v > 98' 3
}

@test "REINDEX CONCURRENTLY keeps the index's OID, and serves readers and writers meanwhile" {
    read_by_index
    oid=$(on 1 "select 't_u_key'::regclass::oid")
    before=$(on 1 'select clock_timestamp()')
    send b 'reindex table concurrently t'
    until_true 30 returns "select phase from pg_stat_progress_create_index where command = 'REINDEX CONCURRENTLY'" \
        'waiting for readers before marking dead'
    say c 'insert into t values (101, 101, 101); insert into t values (102, 101, 0)' 23505
    say a 'execute high' 3
    say a 'select id from t where u = 101; commit' 101
    expect b ''
    say c "select 't_u_key'::regclass::oid, count(*), bool_and(indisvalid) from pg_index where indrelid = 't'::regclass" "$oid|3|t"
    say c 'set enable_seqscan = off; select count(*) from t where v > 98' 3
    say c "select count(*) from t as of system time '$before' where v > 98" 2
    say c "$ATTACH; create index on p (v); reindex schema concurrently public"
    say c 'reindex index concurrently p_v_idx; select count(*) from p where v = 0' 2
    say c "select count(*) from linera_catalog.ddl_log where objects like '%p1_v_idx_ccnew'" 2
}

# Session a writes before the new index replaces the old one, and session c afterwards.
conflict_across_swap() { # CONSTRAINT SQLSTATE
    on 1 "create table x (r int4range, constraint x_r $1); insert into x values ('[1,2)')"
    connect d 1
    phase() { returns 'select phase from pg_stat_progress_create_index' "$1"; }
    say a "begin; insert into x values ('[2,3)')"
    send b 'reindex index concurrently x_r'
    until_true 30 phase 'waiting for writers before build'
    say d "begin; insert into x values ('[3,4)')"
    say a commit
    until_true 30 phase 'waiting for writers before validation'
    say a "begin; insert into x values ('[4,5)')"
    say d commit
    until_true 30 phase 'waiting for readers before marking dead'
    say c "insert into x values ('[5,6)')"
    say c "set lock_timeout = 50; insert into x values ('[4,5)')" 55P03
    say a commit
    expect b ''
    for n in 1 2 3 4 5; do say c "insert into x values (int4range($n, $n + 1))" "$2"; done
    say c "select count(*) from pg_index where indrelid = 'x'::regclass" 1
}

@test "writers find their conflicts while a deferrable key's index is rebuilt" { conflict_across_swap 'unique (r) deferrable' 23505; }

@test "REINDEX CONCURRENTLY rebuilds an exclusion constraint's index only if it is named" {
    conflict_across_swap 'exclude using gist (r with =)' 23P01
    say a 'begin; select count(*) from x' 5
    [[ $(on 2 'reindex table concurrently x' 2>&1) == *'WARNING:  cannot reindex exclusion constraint index'*'.x_r" concurrently, skipping'* ]]
}

@test "events name only what a DROP has dropped, and include manual splits and moves" {
    on 1 'create table child (id int references t)'
    say a 'drop table child; drop index by_v'
    say a "select string_agg(objects, ' ' order by position) from (select * from linera_catalog.ddl_log order by position desc limit 2) l" \
        'public.child public.by_v'
    admin() { linera-admin --http "$(field_of 1 http)" "$@"; }
    has_event() { admin events | grep -q "$1.*by request"; }
    admin range split public.t 50
    until_true 30 has_event 'was split off'
    until_true 30 admin range lease 1 --to 2
    until_true 30 admin range lease 1 --to 3
    until_true 30 has_event 'lease from node . to node 3'
}

@test "DETACH CONCURRENTLY waits for a job on the partition, and adds its check only once" {
    on 1 "$ATTACH; create index p1_v on p1 (v)"
    say a 'begin isolation level read committed; select count(*) from p1' 1
    send b 'reindex index concurrently p1_v'
    until_true 30 returns "select count(*) from pg_class where relname like 'p1%ccnew'" 1
    send c "$DETACH concurrently"
    until_true 30 returns "$PENDING" 1
    say a commit
    expect b ''
    expect c ''
    say c "$ATTACH"
    say c "$DETACH concurrently"
    say c "select count(*) from pg_constraint where conrelid = 'p1'::regclass and contype = 'c'" 1
}

@test "a schema change that begins its transaction waits for a job, whichever way it finds the table" {
    say a 'begin isolation level read committed; select count(*) from t' 100
    send b 'reindex index concurrently by_v'
    until_true 30 returns "select count(*) from pg_class where relname like 'by_v%ccnew'" 1
    say c 'set statement_timeout = 200'
    for change in 'reindex table t' 'reindex table concurrently t' 'reindex index t_u_key' 'cluster t using t_pkey' 'truncate t' \
        'create index on t (u, v)' 'create index concurrently on t (u, v)' 'drop index by_v' 'drop index concurrently by_v' \
        'alter index t_u_key rename to other' 'alter table t add foreign key (v) references t' 'alter table t alter v type bigint' \
        'alter table t add w int' 'alter table t rename to other' 'create policy mine on t using (true)' 'drop table t'; do
        say c "$change" 57014
    done
    say a commit
    expect b ''
}
