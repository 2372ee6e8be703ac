#!/usr/bin/env bats
# Logical replication between LineraDB and PostgreSQL, in both directions.
bats_require_minimum_version 1.5.0
load common
load replication

setup() {
    replicating_node --log-level debug
    replicating_postgres
}

both() { at "$LINERA" "$@" && at "$POSTGRES" "$@"; }
await_state() { await_answer "select concat_ws(' ', state, sqlstate) from linera_catalog.subscriptions" "$1"; }
one_table() {
    both 'create table t (k int primary key, v int)'
    at "$POSTGRES" 'insert into t values (1, 1)' 'create publication p for all tables'
}

# round_trip OPTIONS: PostgreSQL publishes to LineraDB, and that to another database of PostgreSQL.
round_trip() {
    local back="$POSTGRES dbname=back" server
    at "$POSTGRES" 'create database back'
    for server in "$POSTGRES" "$LINERA" "$back"; do at "$server" <"$ROOT/tests/programs/sql/replicated-types.sql"; done
    at "$POSTGRES" 'select add_samples(1)'
    subscribe "$LINERA" "$POSTGRES" s "$1"
    subscribe "$back" "$LINERA dbname=postgres" s "$1"
    at "$POSTGRES" 'select add_samples(2)' 'update kinds set n = 1' 'update kinds set k = 3 where k = 2'
    converges "$POSTGRES" "$back"
    answers "$back" 'select sum(length(large)) from kinds' 192000
}

@test "every type makes the round trip as text, and so do unchanged TOAST values" {
    round_trip 'binary = off'
    run -0 q "select typname from pg_type where typtype in ('b', 'r', 'm') and typarray <> 0 and oid not in (select type::regtype from samples)"
    echo "$output"
    [ -z "$output" ]
}

@test "every type makes the round trip in binary" {
    round_trip 'binary = on'
}

# hard_changes SOURCE TARGET
hard_changes() {
    local server
    for server in "$1" "$2"; do
        at "$server" "create function twice(n int) returns int immutable language plpgsql as 'begin return 2 * n; end';
            create table t (k int primary key, u int unique, name text, is_main bool, twice int generated always as (twice(k)) stored);
            create unique index on t (lower(name)); create unique index on t ((1)) where is_main;
            create table child (id int generated always as identity primary key, k int references t on delete cascade on update cascade);
            create table late (k int primary key, place int unique deferrable);
            create table keyless (a int, b text); alter table keyless replica identity full;
            create table coded (k int primary key, code int not null unique); alter table coded replica identity using index coded_code_key;
            create table r (k int primary key, v text) partition by range (k); create table nothing ();
            create table r1 (v text, k int not null); alter table r attach partition r1 default"
    done
    at "$2" 'create table r2 partition of r for values from (5) to (100)'
    at "$1" "insert into t select i, i, 'n' || i, i = 5 from generate_series(1, 9) i; insert into child (k) select k from t;
        insert into r select k, name from t; insert into late select i, i from generate_series(1, 1200) i; insert into nothing default values;
        insert into coded select k, k from t; create publication p for all tables with (publish_via_partition_root)"
    subscribe "$2" "$1"
    at "$1" 'update t set u = -u; update t set u = 1 - u' 'update t set k = -k; update t set k = 1 - k' \
        "update t set name = 'x' || k; update t set name = 'N' || 11 - k" 'update t set is_main = false; update t set is_main = true where k = 2' \
        'update late set place = place + 1' 'update coded set code = -code; update coded set code = 1 - code' 'delete from coded where k = 3' \
        "insert into keyless values (1, null), (1, null), (2, 'b')" 'update keyless set a = a + 1' 'delete from keyless where a = 3' \
        'update r set k = k + 10 where k < 3' "update r set v = 'w'" 'delete from r where k = 7' 'delete from t where k = 4' \
        'insert into nothing default values'
    converges "$1" "$2"
    at "$1" "update late set place = 0 where k = 1; truncate t, r, late cascade; insert into t values (1); insert into r select generate_series(1, 5000)"
    converges "$1" "$2"
    at "$2" 'drop subscription s'
    until_true 60 answers "$1" 'select count(*) from pg_replication_slots' 0
}

@test "shifted keys, partitions and TRUNCATE reach PostgreSQL" { hard_changes "$LINERA dbname=postgres" "$POSTGRES"; }

@test "shifted keys, partitions and TRUNCATE arrive from PostgreSQL" { hard_changes "$POSTGRES" "$LINERA"; }

@test "shifted keys, partitions and TRUNCATE pass between two databases" {
    q 'create database copy'
    hard_changes "$LINERA" "$LINERA dbname=copy"
}

@test "a subscriber that has made a schema change first stays equal" {
    both "create type pair as (a int); create table t (k int primary key, v pair); create table n (k numeric primary key, v text);
        create table child (k int references n); create table keyless (k int, v char(3)); alter table keyless replica identity full"
    q "insert into t select i, row(i)::pair from generate_series(1, 3) i; insert into keyless values (1, 'a'), (1, 'a');
        insert into n values (1), (2); create publication p for all tables"
    subscribe "$POSTGRES" "$LINERA dbname=postgres"
    for sql in 'alter table t alter k type bigint using k + 100' 'alter table keyless alter v type text' \
        'alter type pair add attribute b int; alter type pair add attribute c int' 'alter table keyless alter k type int using k * 7' \
        'alter table keyless alter k type int using k * 7; delete from keyless where k = 0' \
        "alter table n alter k type bigint; update n set v = 'x' where k = 1" \
        'alter table t alter k type bigint using k + 2; delete from t where false' 'alter table t alter k type bigint using k - 2' \
        'create table u (like t including all); insert into u table t; drop table t; alter table u rename to t'; do
        [[ $sql == create* ]] || at "$POSTGRES" "$sql"
        at "$LINERA" "$sql" 'insert into child values (1)'
        converges "$LINERA" "$POSTGRES"
    done
    at "$POSTGRES" 'alter table t add cents int'
    replace='alter table t drop v; alter table t rename cents to v'
    q "alter table t add cents int; update t set cents = k * 100; $replace"
    until_true 30 answers "$POSTGRES" 'select count(cents) from t' 3
    at "$POSTGRES" "$replace"
    converges "$LINERA" "$POSTGRES"
    at "$POSTGRES" 'alter table t add z int default 5; alter table t rename v to w'
    q 'alter table t add z int default 5; alter table t rename v to w; update t set z = nullif(k, 103); alter table t alter z type bigint'
    converges "$LINERA" "$POSTGRES"
    at "$LINERA" 'delete from t where k = 101; alter table t alter k type int' 'delete from t where k = 102; alter table t replica identity nothing'
    converges "$LINERA" "$POSTGRES"
}

@test "writes before a schema change reach a subscriber that has not made it" {
    both 'create table t (k int primary key, u int unique); create table keyless (k int, v int); alter table keyless replica identity full'
    q 'insert into t values (1, 1), (2, 2); insert into keyless table t; create publication p for all tables'
    subscribe "$POSTGRES" "$LINERA dbname=postgres"
    at "$LINERA" 'update t set u = -u; update t set u = 3 + u; alter table t drop constraint t_u_key' \
        'insert into t values (3); alter table t rename to other' 'alter table other rename to t' 'alter table keyless replica identity default' \
        'alter table keyless replica identity full; update keyless set v = null; alter table keyless replica identity default' \
        'alter table keyless replica identity full' 'insert into keyless values (3, 3)' \
        'delete from keyless where k = 3; alter table keyless drop v' 'alter table keyless add v int'
    converges "$LINERA" "$POSTGRES"
}

@test "a restore that brings back columns or partitions leaves the subscriber equal" {
    both 'create table t (k int primary key, v int) partition by list (k);
        create table a partition of t for values in (1); create table b partition of t for values in (2);
        create table middle partition of t default partition by list (k)'
    at "$POSTGRES" 'create table rest partition of middle default'
    q 'insert into t values (1, null), (2, 2); create publication p for table t with (publish_via_partition_root)'
    subscribe "$POSTGRES" "$LINERA dbname=postgres"
    for sql in 'update t set v = 9; commit; alter table t drop v' 'create table c partition of middle default; update t set k = k + 20' \
        'alter table t detach partition a; commit; '{'truncate t','delete from a'} 'drop table a'; do
        before=$(q 'select linera_hlc()')
        at "$LINERA" "$sql" "restore table t to system time '$before'" 'update t set v = v + 1 where k = 2' 'drop table if exists c'
        converges "$LINERA" "$POSTGRES"
    done
    at "$LINERA" 'create table c partition of middle default; insert into t values (9)' "restore table middle to system time '$before'" \
        'update t set v = 0' 'drop table c'
    converges "$LINERA" "$POSTGRES"
}

@test "a restore warns if its stream may truncate a table that a foreign key references" {
    q 'create table t (k int primary key, u int unique); create table child (u int references t (u)); create publication p for table t'
    before=$(q 'select linera_hlc()')
    run -0 at "$LINERA" 'insert into t values (1, 1)' "restore table t to system time '$before'"
    [[ $output != *TRUNCATE* ]]
    run -0 at "$LINERA" 'alter table t alter k type text' "restore table t to system time '$before'"
    [[ $output == *'may send TRUNCATE'* ]]
}

@test "random writes and restores leave the subscriber equal, with each replica identity" {
    local round table
    both 'create table by_key (k int primary key, u int not null unique, v int); create table by_index (like by_key including all);
        create table by_row (like by_key including all); alter table by_row replica identity full;
        alter table by_index replica identity using index by_index_u_key'
    q "create publication p for all tables with (publish = 'insert, update, delete')"
    subscribe "$POSTGRES" "$LINERA dbname=postgres"
    for round in {1..6}; do
        before=$(q 'select linera_hlc()')
        for table in by_key by_index by_row; do
            q "select setseed(0.$round); delete from $table;
                insert into $table select random() * 20, random() * 20, random() from generate_series(1, 30) on conflict do nothing"
            [ "$round $table" != "4 by_index" ] || q "alter table $table alter k type bigint"
            ((round % 2)) || q "restore table $table to system time '$before'"
        done
        converges "$LINERA" "$POSTGRES"
    done
}

@test "partitions with their own keys are truncated and replaced under a published root" {
    both "create table t (k int not null, v text) partition by list (v); create table t1 partition of t (primary key (k)) for values in ('a');
        create table t2 partition of t (primary key (k)) default"
    q "insert into t values (1, 'a'), (2, 'a'), (1, 'x'); create publication p for table t with (publish_via_partition_root)"
    subscribe "$POSTGRES" "$LINERA dbname=postgres"
    at "$LINERA" 'delete from t1 where k = 1' "delete from t1; truncate t1; insert into t values (2, 'a')" \
        "create table u (like t1 including all); insert into u table t1; drop table t1; alter table t attach partition u for values in ('a')" \
        'create table w (k smallint primary key, v text)' \
        "alter table w alter k type int; alter table t attach partition w for values in ('w'); insert into t values (9, 'w')"
    converges "$LINERA" "$POSTGRES"
}

@test "a row without a key is found by equal values, and preferably by identical ones" {
    both 'create table t (v numeric, j json[]); alter table t replica identity full'
    at "$POSTGRES" "insert into t values (1.5, '{1}'), (2.0, '{1}'), (2.00, '{2}'), (2.00, '{1}')" 'create publication p for table t'
    subscribe "$LINERA" "$POSTGRES"
    q 'update t set v = 1.50 where v < 2'
    at "$POSTGRES" "delete from t where v::text <> '2.0'"
    converges "$POSTGRES" "$LINERA"
}

@test "deferred triggers and those of partitions gain no privileges" {
    both 'create table t (k int); create table r (k int) partition by list (k); create table r1 partition of r default; create table last ()'
    at "$POSTGRES" 'insert into r values (1)' 'create publication p for all tables with (publish_via_partition_root)'
    q "create role u; create table seen (role text); grant all on seen to u; alter table t owner to u; alter table r1 owner to u;
        create function f() returns trigger language plpgsql as 'begin insert into public.seen values (current_user || session_user); return new; end';
        create constraint trigger g after insert on t initially deferred for each row execute function f(); alter table t enable always trigger g;
        create trigger g before insert on r1 for each row execute function f(); alter table r1 enable always trigger g"
    subscribe "$LINERA" "$POSTGRES"
    at "$POSTGRES" 'insert into t values (1); insert into r values (2); insert into last default values'
    await_answer 'select array_agg(role) from seen' '{uu,uu,uu}'
    q 'create role v; alter table r owner to v'
    at "$POSTGRES" 'insert into r values (3)'
    await_state 'paused 42501'
}

@test "filters and column lists apply to the copy, and other columns get their defaults" {
    at "$POSTGRES" 'create table t (k int primary key, v int, secret int); insert into t values (1, 1, 1), (2, 2, 2)' \
        'create publication p for table t (k, v) where (k > 1)'
    q "create table t (note text default 'd', v bigint, n serial, k int primary key)"
    subscribe "$LINERA" "$POSTGRES"
    q "update t set note = 'kept'"
    at "$POSTGRES" 'insert into t values (0, 0, 0), (3, 3, 3)' 'update t set v = 9'
    await_answer 'table t order by k' $'kept|9|1|2\nd|9|2|3'
}

@test "a conflict or a missing column pauses a subscription, which resumes without a new copy" {
    one_table
    subscribe "$LINERA" "$POSTGRES"
    q 'alter subscription s disable; insert into t values (3, 0), (5, 0)'
    for k in 2 3 4 5 6; do at "$POSTGRES" "insert into t values ($k, 1)"; done
    q 'alter subscription s enable'
    await_state 'paused 23505'
    has_answer 'select array_agg(k order by k) from t where v = 1' '{1,2}'
    [[ $(linera-admin doctor 2>&1) == *subscription-stopped* ]]
    q 'delete from t where k = 3; alter subscription s enable'
    await_answer 'select detail from linera_catalog.subscriptions' 'Key (k)=(5) already exists.'
    q "alter subscription s skip (lsn = '$(q 'select error_lsn from linera_catalog.subscriptions')'); alter subscription s enable"
    at "$POSTGRES" 'alter table t add w int' 'update t set w = 1' 'create table u as select 1 as k'
    await_state 'paused 42703'
    q 'alter table t add w int'
    linera-admin job resume "$(q 'select job from linera_catalog.subscriptions')"
    await_state 'paused 42P01'
    at "$LINERA" 'create table u (k int)' 'alter subscription s refresh publication' 'alter subscription s enable'
    converges "$POSTGRES" "$LINERA"
}

@test "each transaction is applied once, although the node is killed and the job cancelled" {
    both 'create table t (k int)'
    at "$POSTGRES" 'create publication p for table t'
    subscribe "$LINERA" "$POSTGRES"
    for round in 1 2 3; do
        at "$POSTGRES" 'do $$ begin for i in 1..2000 loop insert into t values (i); commit; end loop; end $$'
        await_answer "select count(*) > ($round - 1) * 2000 from t" t
        stop_node KILL
        replicating_node
    done
    linera-admin job cancel "$(q 'select job from linera_catalog.subscriptions')"
    await_answer "select state from linera_catalog.jobs where kind = 'subscription'" paused
    q 'alter subscription s enable'
    at "$POSTGRES" 'insert into t values (0)'
    converges "$POSTGRES" "$LINERA"
}

@test "a subscription pauses if its slot has passed changes that it lacks" {
    one_table
    subscribe "$LINERA" "$POSTGRES"
    at "$POSTGRES" 'insert into t values (2)'
    converges "$POSTGRES" "$LINERA"
    q 'alter subscription s disable'
    until_true 30 at "$POSTGRES" 'insert into t values (3) on conflict do nothing' "select pg_replication_slot_advance('s', pg_current_wal_lsn())"
    at "$POSTGRES" 'insert into t values (4)'
    for _ in 1 2; do
        q 'alter subscription s enable'
        await_state 'paused 55000'
    done
    [[ $(q 'select error from linera_catalog.subscriptions') == *'will not send the changes from'* ]]
    q "alter subscription s set (slot_name = 's'); alter subscription s enable"
    await_answer 'select array_agg(k order by k) from t' '{1,2,4}'
    q 'alter subscription s disable'
    run -0 q "restore table t to system time '-1ms'"
    [[ $output == *'subscription "s" will not apply the undone changes again'* ]]
}

@test "stop_lsn disables a subscription at a position" {
    one_table
    subscribe "$LINERA" "$POSTGRES"
    q 'alter subscription s disable'
    lsn=$(at "$POSTGRES" 'insert into t values (2)' 'select pg_current_wal_lsn()' 'insert into t values (3)')
    q "alter subscription s set (stop_lsn = '$lsn'); alter subscription s enable"
    await_state disabled
    has_answer 'select max(k) from t' 2
    q 'alter subscription s enable'
    converges "$POSTGRES" "$LINERA"
}

@test "only replica triggers fire, and they and the defaults run as the table's owner" {
    one_table
    q "create role ann; alter table t owner to ann, add who text default current_user, enable row level security, force row level security;
       create table log (entry text); grant insert on log to ann;
       create function note() returns trigger language plpgsql as \$\$ begin insert into log values (concat_ws(' ', tg_name, tg_op, current_user)); return new; end \$\$;
       create trigger plain after insert on t for each row execute function note();
       create trigger replica after insert or update of v on t for each row execute function note(); alter table t enable replica trigger replica"
    subscribe "$LINERA" "$POSTGRES"
    at "$POSTGRES" 'update t set v = 2'
    await_answer 'table t' '1|2|ann'
    has_answer 'table log order by 1' $'replica INSERT ann\nreplica UPDATE ann'
}

@test "a replica trigger can notify" {
    one_table
    q "create function ring() returns trigger language plpgsql as \$\$ begin notify bell; perform pg_notify('bell', new.v::text); return new; end \$\$;
       create trigger ring after update on t for each row execute function ring(); alter table t enable replica trigger ring"
    subscribe "$LINERA" "$POSTGRES"
    has_rung() { [[ $(at "$LINERA" 'listen bell' "\\! psql -X -d '$POSTGRES' -c 'update t set v = 7'" 'select pg_sleep(0.5)' select) == *'payload "7"'* ]]; }
    until_true 30 has_rung
}

@test "the function of a check sees the earlier rows of the same transaction" {
    one_table
    q "create function has(n int) returns boolean stable language sql as 'select exists (select from public.t where k = n)';
       alter table t add check (k < 1001 or has(k - 1))"
    subscribe "$LINERA" "$POSTGRES"
    at "$POSTGRES" 'insert into t (k) select generate_series(1000, 1005)'
    converges "$POSTGRES" "$LINERA"
}

@test "an error that no retry cures pauses, and connection options choose the server" {
    one_table
    q "create subscription s connection '$POSTGRES target_session_attrs=read-write' publication p"
    await_answer 'table t' '1|1'
    at "$POSTGRES" 'drop publication p' 'insert into t values (2)'
    await_answer 'select state, error from linera_catalog.subscriptions' 'paused|the publisher reports: publication "p" does not exist'
    refuses target_session_attrs q "create subscription r connection '$POSTGRES target_session_attrs=standby' publication p"
    refuses 'channel binding is required' q "create subscription r connection '$POSTGRES channel_binding=require' publication p"
}

@test "a node connects only to allowed sources, with TLS and passwords that it does not show" {
    one_table
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=source -addext subjectAltName=DNS:source.test -keyout "$PG_DIR/data/server.key" \
        -out "$PG_DIR/data/server.crt" 2>/dev/null
    chown --reference "$PG_DIR" "$PG_DIR"/data/server.*
    sed -i '1i hostssl all scram,md5 all md5\nhost all scram,md5 all reject' "$PG_DIR/data/pg_hba.conf"
    at "$POSTGRES" "create user scram superuser password 'hunter2'" "set password_encryption = md5; create user md5 superuser password 'hunter2'" \
        'alter system set ssl = on' 'select pg_reload_conf()'
    until_true 60 answers "$POSTGRES" 'show ssl' on
    at "$LINERA" 'create role ann login in role pg_monitor' "alter role postgres set log_statement = 'all'"
    create() { q "create subscription s connection '$POSTGRES dbname=postgres $1' publication p"; }
    verified="user=scram password=hunter2 sslmode=verify-full sslrootcert=$PG_DIR/data/server.crt"
    PGUSER=ann refuses 'must be superuser' create ''
    refuses --subscribe-from create host=localhost
    refuses 'password authentication failed' create 'user=scram password=wrong'
    refuses 'not valid for' create "$verified"
    create "$verified host=source.test hostaddr=127.0.0.1 channel_binding=require"
    converges "$POSTGRES" "$LINERA"
    run -0 at "$LINERA" "alter subscription s connection 'postgresql://md5:hunter2@127.0.0.1:$PG_PORT/postgres'" \
        "\\! psql -U ann -c 'table pg_stat_activity' -c 'table pg_subscription' -c 'table linera_catalog.subscriptions' -c 'table linera_catalog.jobs'"
    [[ $output == *'alter subscription s connection'* && $output != *hunter2* ]]
    until_true 60 answers "$POSTGRES" 'select usename from pg_stat_replication' md5
    refute grep hunter2 "$BATS_TEST_TMPDIR/node.err" <(linera-admin statement list -F json; linera-admin job list -F json; linera-admin events)
}
