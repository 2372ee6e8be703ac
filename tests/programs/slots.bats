#!/usr/bin/env bats
# Replication slots: their functions, plugins, limits and protocol. subscriptions.bats has whole pairs of servers.
bats_require_minimum_version 1.5.0
load common
load shifted-clock
load cluster
load purge
load replication

slot() { q "select slot_name from pg_create_logical_replication_slot('$1', '${2:-test_decoding}')"; }
changes() { q "select data from pg_logical_slot_get_changes('s', null, null, 'include-xids', 'off')" | grep -vE '^(BEGIN|COMMIT)$' || true; }
# yields SQL LINE...: the changes of one transaction.
yields() {
    q "$1"
    diff <(changes | sed -E 's/^table public\.//; s/\[[a-z ]*\]//g') <([ $# = 1 ] || printf '%s\n' "${@:2}")
}
command_at() { at "$LINERA dbname=postgres replication=database" "$@"; }
doctor_says() { [[ $(linera-admin doctor 2>&1) == *"$1"* ]]; }

@test "test_decoding and pgoutput send the rows that PostgreSQL sends" {
    replicating_node
    replicating_postgres
    for server in LINERA POSTGRES; do
        at "${!server}" >"$BATS_TEST_TMPDIR/$server" <<'SQL'
create table t (k int primary key, "a b" text, n numeric, b bool, bits varbit, list int[]);
create table f (k int, v text); alter table f replica identity full;
create table u (k int primary key, code text not null unique, v int); alter table u replica identity using index u_code_key;
create table r (k int, v int, hidden int, primary key (k)) partition by range (k);
create table r1 (hidden int, v int, k int not null); alter table r attach partition r1 default;
create publication p for table t, f where (k > 1), u, r (k, v) where (k < 10) with (publish_via_partition_root);
select slot_name from pg_create_logical_replication_slot('text', 'test_decoding');
select slot_name from pg_create_logical_replication_slot('binary', 'pgoutput');
insert into t values (1, 'it''s', 1.50, true, '101', '{1,null}'), (2, null, 'NaN', false, '', '{}');
update t set n = 2 where k = 1; delete from t where k = 2;
insert into f values (1, null); update f set k = 2; update f set v = 'x'; update f set k = 0; delete from f;
insert into u values (1, 'a', 1); update u set v = 2; update u set code = 'b'; delete from u;
insert into r values (1, 2, 3), (11, 2, 3); update r set v = 5 where k = 1; delete from r where k = 1;
truncate t, u restart identity cascade;
select data from pg_logical_slot_get_changes('text', null, null, 'include-xids', '0', 'skip-empty-xacts', '1');
select chr(get_byte(data, 0)), substr(data, 6) from unnest('{on,off}'::text[]) mode,
    pg_logical_slot_peek_binary_changes('binary', null, null, 'proto_version', '1', 'publication_names', 'p', 'binary', mode)
    where chr(get_byte(data, 0)) in ('I', 'U', 'D');
SQL
    done
    diff "$BATS_TEST_TMPDIR"/{POSTGRES,LINERA}
}

@test "a stream is repeatable, in parts and after a restart" {
    replicating_node
    q 'create table t (k int primary key, v int unique)'
    slot s
    for i in 1 2 3 4 5; do
        q "insert into t select $i * 100 + i, $i * 100 + i from generate_series(1, 20) i; update t set v = -v where k % 7 = $i"
        q "alter table t add c$i int"
    done
    whole=$(q "select * from pg_logical_slot_peek_changes('s', null, null)")
    [ "$(q "select bool_and(lsn <= pg_current_wal_lsn() and lsn >= restart_lsn) from pg_logical_slot_peek_changes('s', null, null), pg_replication_slots")" = t ]
    parts=$(q "select * from pg_logical_slot_get_changes('s', null, 1)")
    stop_node KILL
    replicating_node
    for _ in 1 2 3 4; do parts+=$'\n'$(q "select * from pg_logical_slot_get_changes('s', null, 1)"); done
    [ "$parts" = "$whole" ]
    [ -z "$(changes)" ]
    [ "$(q 'select pg_current_wal_lsn() - confirmed_flush_lsn from pg_replication_slots')" = 0 ]
}

@test "an older transaction that commits after a slot was created or advanced is streamed" {
    replicating_node
    q 'create table t (k int); create table other ()'
    for call in "create_logical_replication_slot('s', 'test_decoding')" "replication_slot_advance('s', pg_current_wal_lsn())"; do
        at "$LINERA" begin 'table t' "\\! psql -X -c 'insert into other default values' -c \"select pg_$call\"" 'insert into t values (1)' commit
        [ "$(changes)" = 'table public.t: INSERT: k[integer]:1' ]
    done
}

@test "each change of a row is sent, and an update stays one" {
    replicating_node
    q "create table t (k int primary key, v int unique); insert into t values (1, 1), (2, 2)"
    slot s
    yields 'update t set v = v + 10' 't: UPDATE: k:1 v:11' 't: UPDATE: k:2 v:12'
    yields 'update t set v = 13 where k = 2; update t set v = 12 where k = 1' 't: UPDATE: k:2 v:13' 't: UPDATE: k:1 v:12'
    yields 'update t set k = 4 where k = 2' 't: UPDATE: old-key: k:2 new-tuple: k:4 v:13'
    yields 'insert into t values (3, 3); delete from t where k = 3' 't: INSERT: k:3 v:3' 't: DELETE: k:3'
    yields 'delete from t where k = 4; insert into t values (4, 4)' 't: DELETE: k:4' 't: INSERT: k:4 v:4'
    yields 'begin; insert into t values (5); savepoint s; delete from t where k = 5; rollback to s; commit' 't: INSERT: k:5 v:null'
    printf '5\t6\n' | at "$LINERA" 'delete from t where k = 5; copy t from stdin'
    yields select 't: DELETE: k:5' 't: INSERT: k:5 v:6'
}

@test "messages keep their place, and one that is not transactional survives a rollback" {
    replicating_node
    q 'create table t (k int primary key); create publication p for table t'
    q "select pg_logical_emit_message(true, 'unread', '')"
    slot s
    slot b pgoutput
    yields "insert into t values (1); select pg_logical_emit_message(true, 'p', 'text'); insert into t values (2)" \
        't: INSERT: k:1' 'message: transactional: 1 prefix: p, sz: 4 content:text' 't: INSERT: k:2'
    yields "begin; select pg_logical_emit_message(true, 'p', 'lost'), pg_logical_emit_message(false, 'p', 'kept'); rollback" \
        'message: transactional: 0 prefix: p, sz: 4 content:kept'
    has_answer "select string_agg(chr(get_byte(data, 0)), '') from unnest('{on,off}'::text[]) mode,
        pg_logical_slot_peek_binary_changes('b', null, null, 'proto_version', '1', 'publication_names', 'p', 'messages', mode)" BRIMICMBRIIC
}

@test "linera_json sends each change, in order" {
    replicating_node
    q "create table t (k int primary key, v int unique); insert into t values (1, 1), (2, 2)"
    slot s linera_json
    q "insert into t values (9), (8); update t set v = 3 where k = 2; update t set v = 2 where k = 1; insert into t values (3); delete from t where k = 3"
    [ "$(linera-dump changes --url "$LINERA_URL" --slot s --peek | jq -j '.op[:1], .key.k')" = i9i8u2u1i3d3 ]
}

@test "the LSNs of a row's changes ascend, also in a large transaction" {
    replicating_node
    q 'create table t (k int primary key, v int); insert into t values (0, 0)'
    slot s
    at "$LINERA" begin 'insert into t select generate_series(1, 50000)' "\\! psql -X -c 'update t set v = 1'" 'update t set v = 2 where k = 0' commit
    has_answer "select string_agg(right(data, 1), '' order by lsn) from pg_logical_slot_get_changes('s', null, null) where data ~ 'UPDATE'" 12
}

@test "loads, TRUNCATE, rewrites, RESTORE TABLE and UNDROP are streamed" {
    replicating_node
    slot s
    yields 'create table t (k int primary key, v int); insert into t values (1, 1), (2, 2)' 't: INSERT: k:1 v:1' 't: INSERT: k:2 v:2'
    yields 'alter table t alter k type bigint'
    before=$(q 'select now()')
    yields 'alter table t alter v type bigint; update t set v = 5 where k = 2' 't: UPDATE: k:2 v:5'
    yields 'begin; alter table t alter v type int; savepoint s; delete from t; rollback to s; commit'
    yields 'insert into t values (7, 7); truncate t; insert into t values (3, 3)' 't: INSERT: k:7 v:7' 't: TRUNCATE: (no-flags)' 't: INSERT: k:3 v:3'
    yields "restore table t to system time '$before'" 't: DELETE: k:3' 't: INSERT: k:1 v:1' 't: INSERT: k:2 v:2'
    yields 'delete from t where k = 1; drop table t' 't: DELETE: k:1'
    yields 'undrop table t'
    yields 'update t set v = 9' 't: UPDATE: k:2 v:9'
    yields 'truncate t; insert into t values (4, 4); drop table t' 't: TRUNCATE: (no-flags)' 't: INSERT: k:4 v:4'
    yields 'undrop table t allow empty' 't: TRUNCATE: (no-flags)'
    yields 'create table keyless as select 1 as v' 'keyless: INSERT: v:1'
    yields "create type e as enum ('a'); create table brief (w e); insert into brief values ('a'); drop type e cascade; drop table brief" \
        "brief: INSERT: w[public.e]:'a'"
}

@test "after a schema change, rows are sent in statement order, with the names that they had" {
    replicating_node
    q 'create table t (k int primary key, price numeric); insert into t values (1, 1.5), (2, 2), (3, 3)'
    slot s
    yields 'alter table t add cents int; update t set cents = price * 100 where k = 1; alter table t drop price; alter table t rename cents to price' \
        't: UPDATE: k:1 price:1.5 cents:150'
    yields 'update t set price = 7 where k = 2; delete from t where k = 3; insert into t values (4, 4); alter table t rename price to v;
            update t set k = 3 where k = 2; delete from t where k = 4; insert into t values (5); delete from t where k = 5' \
        't: UPDATE: k:2 price:7' 't: DELETE: k:3' 't: INSERT: k:4 price:4' \
        't: UPDATE: old-key: k:2 new-tuple: k:3 v:7' 't: DELETE: k:4' 't: INSERT: k:5 v:null' 't: DELETE: k:5'
    yields 'begin; savepoint s; alter table t add w int; insert into t values (6); rollback to s; insert into t values (7); commit' \
        't: INSERT: k:7 v:null'
    q "alter table t replica identity full;
       create function late(k int) returns bool language plpgsql as 'begin create table if not exists side (); return k = 1; end'"
    yields 'delete from t where late(k)' 't: DELETE: k:1 v:150'
}

@test "a logged row may be as large as any other" {
    replicating_node
    q "create table t (k int primary key, v text); insert into t values (1, repeat('a', 34000000))"
    slot s
    q "alter table t replica identity full; update t set k = 2"
    has_answer "select max(length(data)) / 1000000 from pg_logical_slot_get_changes('s', null, null)" 68
}

@test "logged rows and messages are deleted, also after a restart, and a slot still reads them" {
    replicating_node
    q 'create table t (k int primary key)'
    slot s
    q "insert into t values (1); delete from t; select pg_logical_emit_message(true, 'p', '')"
    stop_node KILL
    replicating_node
    q "select from pg_logical_slot_peek_changes('s', null, null)"
    operations() { for file in "$BATS_TEST_TMPDIR"/store/*.log; do linera-dump log "$file" -s operations; done; }
    is_swept() { [ "$(operations | grep -oP 'delete\t/table/\d+/0/\w+' | sort -u | wc -l)" = 2 ]; }
    until_true 60 is_swept
    yields select 't: INSERT: k:1' 't: DELETE: k:1' 'message: transactional: 1 prefix: p, sz: 0 content:'
}

@test "a new slot waits for a transaction that has not logged its writes" {
    replicating_node
    q 'create table t (k int)'
    at "$LINERA" begin 'alter table t add v int' 'insert into t values (1, 1)' "\\! psql -X \
        -c 'set lock_timeout = 100' -c \"select pg_create_logical_replication_slot('s', 'test_decoding')\" 2>$BATS_TEST_TMPDIR/error || true" commit
    grep 'lock timeout' "$BATS_TEST_TMPDIR/error"
    slot s
    at "$LINERA" begin 'alter table t drop v' 'insert into t values (2)' \
        "\\! psql -X -c \"select pg_create_logical_replication_slot('second', 'test_decoding')\"" 'alter table t rename k to id' commit
    has_answer "select data from pg_logical_slot_get_changes('second', null, null) where data like 'table%'" 'table public.t: INSERT: k[integer]:2'
}

@test "PURGE erases the logged rows, also those of its own transaction" {
    replicating_node
    q 'create table t (k int primary key, v text)'
    slot s
    q "insert into t values (0, '$(mark brief)'); delete from t"
    q "alter table t add w int; insert into t values (1, '$(mark first)')"
    q "alter table t drop w; insert into t values (2, '$(mark second)'); delete from t where true purge"
    for secret in brief first second; do files_with -F "$(mark $secret | cut -c 9-)" "$BATS_TEST_TMPDIR/store"; done
    [ "$(changes | grep -c INSERT)" = 3 ]
    await_answer "select count(*) from pg_logical_slot_get_changes('s', null, null);
                  select count(*) from linera_catalog.jobs where state = 'running'" $'0\n0'
    for secret in brief first second; do run -1 files_with -F "$(mark $secret | cut -c 9-)" "$BATS_TEST_TMPDIR/store"; done
}

published_root() {
    replicating_node
    q 'create table t (k int primary key) partition by list (k); create table a partition of t for values in (1, 2);
       create table b partition of t for values in (3); insert into t values (1), (3);
       create publication p for table t with (publish_via_partition_root)'
    slot s pgoutput
}
sends() { # SQL MESSAGE_TYPES
    q "$1"
    has_answer "select translate(string_agg(chr(get_byte(data, 0)), ''), 'BRC', '')
                from pg_logical_slot_get_binary_changes('s', null, null, 'proto_version', '1', 'publication_names', 'p')" "$2"
}

@test "each write follows the publication of its time" {
    published_root
    sends 'delete from a; alter table t detach partition a; insert into a values (2); insert into t values (3) on conflict (k) do update set k = 3' DU
    sends 'alter table t attach partition a for values in (1, 2); alter table t add w int; delete from a; drop table a' D
    sends 'truncate t; alter publication p drop table t; insert into t values (3); alter publication p add table t; delete from t' TD
    sends "insert into t values (3); alter publication p set (publish = 'delete'); truncate t; insert into t values (3); delete from t" ID
}

@test "a logged write is sent if another session publishes its table before the commit" {
    published_root
    q 'create table other (k int)'
    at "$LINERA" begin 'create table side ()' 'insert into other values (1)' "\\! psql -X -c 'alter publication p add table other'" commit
    sends 'select' I
}

@test "the TRUNCATE of a root is sent whatever becomes of its partitions" {
    published_root
    sends 'insert into t values (2); truncate t; alter table t detach partition a' IT
    sends 'insert into t values (3); truncate b; drop table t' I
    sends 'undrop table t allow empty' T
    sends 'truncate t; drop table b' T
    q 'drop table t'
    sends 'undrop table t; truncate t' T
}

@test "commits of cluster version 4 are inferred from their descriptors, also after the upgrade" {
    zstd -dqc "$ROOT/tests/compat/unfinalized/4.tar.zst" | tar --warning=no-timestamp -C "$BATS_TEST_TMPDIR" -xf -
    cd "$BATS_TEST_TMPDIR"
    shift_clock $(($(<made) + 60 - EPOCHSECONDS))
    shifted replicating_node
    linera-admin upgrade finalize
    yields 'undrop table undone; truncate old; alter publication old drop table old' 'old: TRUNCATE: (no-flags)' 'old: INSERT: k:1 v:1' \
        'old: INSERT: k:2 v:2' 'old: UPDATE: k:1 v:1' 'old: UPDATE: k:2 v:5' 'undone: UPDATE: k:1' 'old: TRUNCATE: (no-flags)' \
        'undone: TRUNCATE: (no-flags)' 'undone: INSERT: k:1 v:2'
    slot new
    yields "insert into old values (3, 3); delete from old; select pg_logical_emit_message(true, 'p', '')" 'old: INSERT: k:3 v:3' \
        'old: DELETE: k:3' 'message: transactional: 1 prefix: p, sz: 0 content:'
    has_answer "select count(*) from pg_logical_slot_get_changes('new', null, null)" 5
}

@test "a restore deletes the rows that a subscriber may have kept, and keeps REPLICA IDENTITY FULL" {
    published_root
    before=$(q 'select clock_timestamp()')
    q 'truncate a; alter table b replica identity full'
    sends "restore table t to system time '$before'" DI
    has_answer "select relreplident from pg_class where relname = 'b'" f
}

@test "a restore that the publication cannot express stops the slot, and can be skipped" {
    replicating_node
    q "create table t (v int); create publication p for table t with (publish = 'insert')"
    slot b pgoutput
    before=$(q 'select linera_hlc()')
    at "$LINERA" 'insert into t values (1)' "restore table t to system time '$before'" 'insert into t values (2)'
    get="select count(*) from pg_logical_slot_get_binary_changes('b', null, 1, 'proto_version', '1', 'publication_names', 'p')"
    has_answer "$get" 4
    refuses 'cannot stream the rewrite or restore of table "t"' q "$get"
    [[ $output =~ \(slot,\ (\'.*\')\) ]]
    q "select pg_replication_slot_advance('b', ${BASH_REMATCH[1]})"
    has_answer "$get" 4
}

@test "a slot keeps its history without a retention window, and PURGE names it" {
    replicating_node
    linera-admin settings set history.gc_window_ms 0
    q 'create table t (k int primary key)'
    slot s
    at "$LINERA" 'insert into t values (1)' 'drop table t purge'
    await_answer "select count(*) from linera_catalog.jobs where phase like '%replication slot \"s\"%'" 1
    [ "$(changes)" = 'table public.t: INSERT: k[integer]:1' ]
    await_answer "select count(*) from pg_logical_slot_get_changes('s', null, null); select state from linera_catalog.jobs order by id desc limit 1" $'0\nsucceeded'
}

@test "an abandoned slot is reported and then invalidated" {
    replicating_node
    slot s
    has_lag() { curl -s "$LINERA_HTTP/metrics" | grep -q '^linera_replication_slot_lag_seconds .*[1-9]'; }
    until_true 60 has_lag
    linera-admin settings set replication.slot_max_age_ms 10000
    until_true 60 doctor_says 'replication slot s '
    await_answer 'select wal_status from pg_replication_slots' lost
    doctor_says slot-lost
    linera-admin settings set replication.slot_max_age_ms 100000000
    refuses 'has been invalidated' q "select * from pg_logical_slot_peek_changes('s', null, null)"
    q "select pg_drop_replication_slot('s')"
    refute doctor_says slot-
}

@test "privileges, names and databases are checked" {
    replicating_node
    at "$LINERA" 'create role ann login' 'create role rep login replication' 'create database other'
    PGUSER=ann refuses 'must be superuser or replication role to use replication slots' slot s
    refuses 'to start walsender' at "$LINERA user=ann replication=database" IDENTIFY_SYSTEM
    refuses 'physical replication' at "$LINERA replication=true" IDENTIFY_SYSTEM
    PGUSER=rep PGDATABASE=other slot s
    PGUSER=ann refuses 'must be superuser' q "select pg_drop_replication_slot('s')"
    refuses 'already exists' slot s
    refuses 'invalid character' slot S
    refuses 'plugin "wal2json" is not supported' slot w wal2json
    refuses 'not created in this database' command_at 'START_REPLICATION SLOT s LOGICAL 0/0'
    q 'drop database other'
    refuses 'does not exist' command_at 'DROP_REPLICATION_SLOT s WAIT'
    slot s pgoutput
    refuses 'publication "p" does not exist' command_at "START_REPLICATION SLOT s LOGICAL 0/0 (proto_version '1', publication_names 'p')"
    refuses 'ahead of this cluster' command_at 'START_REPLICATION SLOT s LOGICAL FFFFFFFF/0'
}

@test "a temporary slot exports the snapshot of its position, and ends with its session" {
    replicating_node
    q 'create table t (k int); insert into t values (1)'
    run -0 command_at <<'SQL'
CREATE_REPLICATION_SLOT s TEMPORARY LOGICAL test_decoding \gset
\setenv SNAPSHOT :snapshot_name
\! psql -XqAt -c 'insert into t values (2)' -c "begin isolation level repeatable read; set transaction snapshot '$SNAPSHOT'" -c 'table t'
select data from pg_logical_slot_get_changes('s', null, null) where data like 'table%';
select temporary, active from pg_replication_slots;
SQL
    [ "$output" = $'1\ntable public.t: INSERT: k[integer]:2\nt|t' ]
    await_answer 'select count(*) from pg_replication_slots' 0
}

@test "an imported snapshot does not advance to a table's new storage" {
    replicating_node
    q 'create table t (k int)'
    for level in 'repeatable read' 'serializable read only'; do
        LEVEL=$level run command_at <<'SQL'
begin isolation level repeatable read;
select pg_export_snapshot() \gset
\setenv SNAPSHOT :pg_export_snapshot
\! psql -XqAt -c 'truncate t; insert into t values (1)' -c "begin isolation level $LEVEL; set transaction snapshot '$SNAPSHOT'" -c 'table t'
table t;
SQL
        [ "$(grep -c 'could not serialize' <<<"$output")" = 2 ]
    done
}

@test "any node serves a slot, but only one at a time, even if a node freezes" {
    three_nodes
    PGPORT=$(port_of 1)
    export PGHOST=127.0.0.1 PGPORT PGUSER=postgres PGDATABASE=postgres
    out=$BATS_TEST_TMPDIR/out
    receive() { client_of "$1" pg_recvlogical -d defaultdb -S s --start -n -F 1 -s 1 "${@:2}" 3>&-; }
    on 1 'truncate t'
    client_of 1 pg_recvlogical -d defaultdb -S s --create-slot
    receive 3 -f "$out" 2>"$out.err" 3>&- &
    receiver=$!
    on 2 'insert into t values (1)'
    until_true 60 grep -q ':1$' "$out"
    await_answer 'select confirmed_flush_lsn = pg_current_wal_lsn() from pg_replication_slots' t
    has_answer 'select backend_type from pg_stat_replication join pg_stat_activity using (pid)' walsender
    refuses 'is active for PID' receive 2 -f -
    frozen=$(field_of 3 pid)
    kill -STOP "$frozen"
    on 1 'insert into t values (2)'
    run -0 receive 2 -f - -E "$(on 1 'select pg_current_wal_lsn()')"
    kill -CONT "$frozen"
    [[ $output == *']:2'* && $output != *']:1'* ]]
    refute wait "$receiver"
    grep 'taken by another session' "$out.err"
    refute grep ':2$' "$out"
}

@test "a primary key that needs ICU sort keys identifies its rows" {
    replicating_node
    q "create collation blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
       create table t (k text collate blind primary key, v int); insert into t values ('a', 1), ('b', 1); create publication p for table t"
    [ "$(q "select pg_get_replica_identity_index('t')")" = t_pkey ]
    slot s
    yields "delete from t where k = 'a'" "t: DELETE: k:'a'"
    yields "update t set k = 'c'" "t: UPDATE: old-key: k:'b' new-tuple: k:'c' v:1"
    before=$(q 'select linera_hlc()')
    yields 'update t set v = 2' "t: UPDATE: k:'c' v:2"
    yields "restore table t to system time '$before'" "t: UPDATE: k:'c' v:1"
    q 'alter table t alter v type text'
    [ "$(q "select operation, count(*) from linera_changes('t', '$before') group by 1")" = 'update|3' ]
}

@test "textual plugins send the bytes of an SQL_ASCII database" {
    replicating_node
    q "create database bytes encoding 'SQL_ASCII'"
    bytes="$LINERA dbname=bytes"
    at "$bytes" 'create table t (k text primary key)' "select from pg_create_logical_replication_slot('s', 'linera_json')"
    at "$bytes" "insert into t values ('é')"
    [[ $(at "$bytes" "select data from pg_logical_slot_peek_changes('s', null, null)") == *'"k":"é"'* ]]
    [[ $(at "$bytes" "select data from pg_logical_slot_peek_binary_changes('s', null, null)") == *22c3a922* ]]
    [[ $(linera-dump changes --url "${LINERA_URL%/*}/bytes" --slot s --peek) == *'"k":"é"'* ]]
}
