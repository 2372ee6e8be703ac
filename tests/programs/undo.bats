#!/usr/bin/env bats
# TEMPLATE, UNDROP, RESTORE TABLE and the record of DDL.
bats_require_minimum_version 1.5.0
load common
load cluster
load dialogue
load as-of

setup() { export LINERA_CLUSTER; }

dump() { pg_dump "$@" | sed -E '/^\\(un)?restrict /d; /^-- Dumped (from|by) /d'; }
in_db() { PGDATABASE=$1 q "set client_min_messages = warning; $2"; }

# The database "every" has one of everything, and $BATS_TEST_TMPDIR/before is its dump.
every_object() {
    needs_psql_15
    start_node
    q 'create database every'
    for name in every-object text-objects every-id; do
        psql -X -q -v ON_ERROR_STOP=1 -d every -f "$ROOT/tests/programs/sql/$name.sql" >/dev/null 2>"$BATS_TEST_TMPDIR/err" ||
            { cat "$BATS_TEST_TMPDIR/err"; return 1; }
    done
    dump every >"$BATS_TEST_TMPDIR/before"
}

is_as_before() { dump "$1" | diff -u "$BATS_TEST_TMPDIR/before" -; }

# The objects of every-id.sql find each other, and their indexes have the keys that queries compute.
works() {
    [ "$(in_db "$1" "insert into ids.target (mood) values (null); insert into ids.holder (key, moods) values ('(3,sad,ids.log,)', '{fine}');
        set enable_seqscan = off; refresh materialized view ids.kept;
        select (select count(*) from ids.holder where key = '(2,glad,ids.holder,\"{{sad},{calm}}\")'::ids.pair and later_relation = 'ids.holder'::regclass),
            (select count(*) from ids.holder where relation = 'ids.target'::regclass and pairs[1].relation = relation and 'fine'::ids.mood <@ span),
            (select count(*) from ids.glad), (table ids.log),
            (select most_common_vals from pg_stats where tablename = 'holder' and attname = 'relation')")" = '1|2|6|calm|{ids.target}' ]
    linera-admin range check --http "127.0.0.1:$HTTP_PORT" >/dev/null
}

@test "a copy of a database needs nothing of its template, and neither does a historical copy" {
    every_object
    q 'create database copy template every'
    local time
    time=$(q 'select clock_timestamp()')
    in_db every 'drop schema ids cascade; truncate shop.customer cascade'
    q "create database past template every as of system time '$time'"
    q 'drop database every'
    is_as_before copy
    # Only the stored position of a dropped sequence is left, and it is ahead by the reserved values.
    [ "$(in_db past "select nextval('ids.target_id_seq') > 2, setval('ids.target_id_seq', 2)")" = 't|2' ]
    is_as_before past
    for db in copy past; do
        works "$db"
        in_db "$db" 'drop schema ids, words, shop, "Odd Name", public cascade'
    done
}

@test "a copy is one snapshot of a template that is in use, and waits for no lock there" {
    start_node
    q 'create database bank'
    in_db bank 'create table debit (id serial primary key); create table credit (id serial primary key); create table held as select 1 v'
    in_db bank 'lock table held; update held set v = 2; create table unborn (); select pg_advisory_lock(1), pg_sleep(600)' >/dev/null 2>&1 3>&- &
    is_held() { [ "$(q "select count(*) from pg_locks where locktype = 'advisory'")" = 1 ]; }
    until_true 30 is_held
    yes 'begin; insert into debit default values; insert into credit default values; commit;' | psql -X -q -d bank >/dev/null 2>&1 3>&- &
    has_grown() { [ "$(in_db bank "select count(*) > $1 from debit")" = t ]; }
    for i in 1 2 3; do
        until_true 30 has_grown $((20 * i))
        q "create database copy$i template bank"
        [ "$(in_db "copy$i" "insert into debit default values; select (select count(*) from debit) - (select count(*) from credit),
            (table held), to_regclass('unborn')")" = '1|1|' ]
    done
    q "select pg_terminate_backend(pid) from pg_stat_activity where datname = 'bank'"
}

@test "what is dropped comes back for as long as its window lasts, and records of DDL go with theirs" {
    start_node
    q "create schema s; create table s.brief with (gc_window = '1s') as select 1; create table s.lasting as select 2"
    q 'drop schema s cascade'
    is_listed() { [ "$(q "select string_agg(name, ' ' order by name) from linera_catalog.dropped")" = "$1" ]; }
    until_true 30 is_listed 'lasting s'
    [[ $(q 'undrop table s.brief as public.brief' 2>&1) == *'cannot come back'* ]]
    [[ $(q 'undrop schema s' 2>&1) == *'table "brief" cannot come back with its rows'*'ALLOW EMPTY'* ]]
    [[ $(q 'undrop schema s allow empty' 2>&1) == *'table "brief" comes back without its rows'* ]]
    [ "$(q 'select (select count(*) from s.brief), (table s.lasting)')" = '0|2' ]
    q 'drop table s.lasting'
    linera-admin --http "127.0.0.1:$HTTP_PORT" settings set history.gc_window_ms 1000
    until_true 30 is_listed ''
    [ "$(q 'select count(*) from linera_catalog.ddl_log')" = 0 ]
    linera-admin --http "127.0.0.1:$HTTP_PORT" settings reset history.gc_window_ms
    [ "$(q 'select count(*) from linera_catalog.ddl_log')" = 0 ]
}

@test "a window that is longer than the cluster's keeps what was dropped" {
    start_node
    for name in shop gone; do q "create database $name"; done
    q "alter database shop set gc_window = '3 days'; alter database gone set gc_window = '2 days'"
    in_db gone 'create table t as select 1'
    in_db shop 'create table t as select 2; create schema empty'
    in_db shop 'drop table t; drop schema empty'
    q "create table own with (gc_window = '7 days') as select 3; create table plain as select 4; create schema empty"
    q 'drop table own, plain; drop schema empty'
    q 'drop database gone'
    kept() { in_db "$1" "select string_agg(name || ' ' || date_trunc('hour', kept_until - dropped_at), ', ' order by name) from linera_catalog.dropped"; }
    [ "$(kept postgres)" = 'empty 04:00:00, gone 2 days, own 7 days, plain 04:00:00' ]
    linera-admin --http "127.0.0.1:$HTTP_PORT" settings set history.gc_window_ms 1
    only_long_ones() { [ "$(kept postgres)" = 'gone 2 days, own 7 days' ]; }
    until_true 30 only_long_ones
    [ "$(kept shop)" = 'empty 3 days, gone 2 days, t 3 days' ]
    q 'undrop table own; undrop database gone'
    in_db shop 'undrop table t; undrop schema empty'
    [ "$(in_db gone 'table t') $(in_db shop 'table t') $(q 'table own')" = '1 2 3' ]
}

@test "after UNDROP of a table, a schema or a database the dump is the same" {
    every_object
    for table in shop.customer shop.orders plain '"Odd Name"."Mixed Case"' ids.simple ids.holder ids.log words.page; do
        in_db every "drop table $table cascade"
        in_db every "undrop table $table"
    done
    for schema in shop ids words public; do
        in_db every "drop schema $schema cascade"
        in_db every "undrop schema $schema"
    done
    is_as_before every
    q "alter role postgres in database every set work_mem = '5MB'"
    q 'drop database every'
    q 'undrop database every as back'
    is_as_before back
    [ "$(in_db back 'show work_mem')" = 5MB ]
    works back
}

@test "UNDROP warns of a foreign key whose table was dropped later" {
    start_node
    q 'create table p (id int primary key); create table c (p int references p)'
    q 'drop table p cascade'
    q 'drop table c'
    [[ $(q 'undrop table p' 2>&1) == *'"c_p_fkey" on table "c" does not come back'* ]]
}

@test "UNDROP and RESTORE handle a catalog that has changed since" {
    needs_psql_15
    start_node
    psql -X -q <"$ROOT/tests/programs/sql/undo.sql" 2>&1 | sed -E "s/TIME '[0-9.]+'/TIME 'then'/; s/lost_owner_[0-9]+/lost_owner_N/" |
        diff -u "$ROOT/tests/programs/sql/undo.out" -
}

@test "the guide to history undoes a DELETE without WHERE and a DROP TABLE" {
    needs_psql_15
    "$ROOT/tests/trials/undo-later" 0
}

@test "privileges and policies answer as before after TEMPLATE, UNDROP and RESTORE" {
    needs_postgres
    "$ROOT/tests/diff/access-undone"
}

@test "a snapshot from before a restore never sees the table half filled" {
    start_node
    q 'create table t as select 1; create table other as select 2'
    for into in 't|' 'beside|as beside'; do
        run psql -X -q -At -v VERBOSITY=sqlstate -c 'begin isolation level repeatable read; table other' \
            -c "\\! psql -X -q -c \"restore table t to system time '0s' ${into#*|}\"" -c "select count(*) from ${into%|*}"
        [ "$output" = $'2\n1' ]
    done
}

@test "they are audited, also when they are refused" {
    start_node
    q 'create role app login; create table t (v int); create table u (v int)'
    q 'drop table u'
    linera-admin --http "127.0.0.1:$HTTP_PORT" settings set audit.classes history
    for user in app postgres; do
        psql -X -q -U "$user" -c 'undrop table u' -c "restore table t to system time '-1ms' as before" \
            -c "create database past template $PGDATABASE as of system time '-1ms'" || true
    done
    run -0 linera-admin --http "127.0.0.1:$HTTP_PORT" audit tail --format ndjson
    [ "$(jq -r 'select(.class == "history") | "\(.outcome) \(.objects | split(", ") | sort | join(" "))"' <<<"$output" | xargs)" = \
        'refused u refused before t refused past allowed u allowed before t allowed past' ]
}

@test "what a store of either release holds is copied and undropped" {
    needs_psql_15
    for archive in febc419-clean 1f179565/clean; do
        rm -rf "$BATS_TEST_TMPDIR/store"
        zstd -dqc "$ROOT/tests/compat/$archive.tar.zst" | tar -C "$BATS_TEST_TMPDIR" -xf -
        start_node "$BATS_TEST_TMPDIR/store"
        linera-admin --http "127.0.0.1:$HTTP_PORT" upgrade finalize
        dump >"$BATS_TEST_TMPDIR/before"
        q "create database copy template $PGDATABASE"
        is_as_before copy
        in_db "$PGDATABASE" 'drop schema public cascade'
        q 'undrop schema public'
        is_as_before "$PGDATABASE"
        end_node
    done
}

@test "a restore does not drop a key that a view needs" {
    local t
    start_node
    q 'create table g (id int, x int)'
    t=$(now)
    q 'alter table g add primary key (id); create view v as select id, x from g group by id'
    answers <<END
restore table g to system time $t ;; table v ;; drop view v ;; restore table g to system time $t => 2BP01
END
}

@test "a rule keeps the constraint that its ON CONFLICT names" {
    local without with
    start_node
    q 'create table t (a int); create table s (a int)'
    without=$(now)
    q 'alter table t add constraint k unique (a), add constraint spare unique (a)'
    q 'create rule r as on insert to s do also insert into t values (new.a) on conflict on constraint k do nothing'
    with=$(now)
    answers <<END
alter table t drop constraint k ;; restore table t to system time $without ;; alter table t drop constraint spare => 2BP01 2BP01
select conname from pg_depend join pg_constraint c on c.oid = refobjid where classid = 'pg_rewrite'::regclass => k
alter table t rename constraint k to k2 ;; alter index k2 rename to k3 ;; insert into s values (1), (1) ;; table t => 1
select substring(definition from 'ON CONSTRAINT \\w+') from pg_rules where rulename = 'r' => ON CONSTRAINT k3
create database x template $PGDATABASE ;; \c x ;; insert into s values (1) ;; table t ;; alter table t drop constraint k3 => 1 2BP01
restore table t to system time $with ;; insert into s values (2), (2) ;; table t => 2
drop table t cascade ;; create table k () ;; undrop table t ;; insert into s values (3), (3) ;; table t => 2 3
begin ;; alter table t drop constraint k_1 cascade ;; select count(*) from pg_rules where rulename = 'r' ;; rollback => 0
drop table s ;; alter table t drop constraint k_1 ;; undrop table s => 55000
END
}

@test "a restore drops the sequences of later identities, unless others use them" {
    local before after sequences="select string_agg(sequencename, ',' order by sequencename) from pg_sequences"
    start_node
    q 'create table t (a int generated always as identity, b int not null); insert into t (b) values (1)'
    before=$(now)
    q 'alter table t alter a drop identity'
    q 'alter table t alter a add generated always as identity (start 100), alter b add generated always as identity'
    after=$(now)
    answers <<END
create table u (x int default nextval('t_b_seq')) ;; restore table t to system time $before ;; alter table t alter b drop identity => 2BP01 2BP01
drop table u ;; restore table t to system time $before ;; $sequences ;; insert into t (b) values (2) returning a between 2 and 99 => t_a_seq t
restore table t to system time $after ;; $sequences ;; insert into t default values returning a >= 100 => t_a_seq,t_b_seq t
alter table t alter a type int2 ;; restore table t to system time $after ;; select setval('t_a_seq', 40000) => 40000
END
}

@test "a restore keeps no replica identity or foreign key that the old columns forbid" {
    local before
    start_node
    q 'create table n (a int unique); create table t (a int, g int generated always as (a) stored)'
    before=$(now)
    q 'alter table n alter a set not null; alter table n replica identity using index n_a_key;
        alter table t alter g drop expression; alter table t add foreign key (g) references n (a) on delete set null'
    answers <<END
restore table n to system time $before ;; select relreplident from pg_class where relname = 'n' => d
restore table t to system time $before => 42601
END
}

@test "a partition that is restored alone follows its parent's identity, and refuses its renamed columns" {
    local before
    start_node
    q 'create table t (k int generated always as identity, v int not null default 0) partition by range (k); create table a partition of t default;
        insert into t default values'
    before=$(now)
    answers <<END
truncate t restart identity ;; restore table a to system time $before ;; insert into t default values returning k > 1 => t
alter table t rename k to x ;; alter table t rename v to k ;; alter table t rename x to v ;; restore table a to system time $before => 55000
END
}

@test "a restore fails if a type of its columns goes while it runs" {
    local t restore
    start_node
    q "create type mood as enum ('sad'); create table a (k int, m mood)"
    t=$(now)
    q 'alter table a drop m'
    coproc WRITER { psql -X -q -At 3>&-; }
    echo 'begin; insert into a values (1); select 1;' >&"${WRITER[1]}"
    read -r -u "${WRITER[0]}"
    session "set statement_timeout = '30s' ;; restore table a to system time $t as b" >"$BATS_TEST_TMPDIR/out" 3>&- &
    restore=$!
    is_restoring() { [ "$(q "select phase from linera_catalog.jobs where kind = 'restore'")" = 'waiting for the table' ]; }
    until_true 30 is_restoring
    echo 'drop type mood; commit; \q' >&"${WRITER[1]}"
    wait "$restore"
    [ "$(cat "$BATS_TEST_TMPDIR/out")" = 55000 ]
}

is_true() { [ "$(on 1 "select $1" 60s)" = t ]; }

@test "a restore survives its node, and every node shows the DDL without its literals" {
    three_nodes
    lead_from 2 # a waiter loses its place in the queue when the lease moves
    on 2 "alter table t add v text default 'marked'; create index by_v on t (v)" 60s
    local time
    time=$(on 2 'select clock_timestamp()')
    on 2 'delete from t' 60s
    connect first 1
    connect asker 2
    connect second 3
    # The statement waits for one reader, and another reader gets the table before the job does.
    say first 'begin; select count(*) from t' 0
    send asker "restore table t to system time '$time'"
    until_true 60 is_true 'count(*) = 1 from pg_locks where not granted'
    send second 'begin isolation level read committed; lock table t in access share mode'
    until_true 60 is_true 'count(*) = 2 from pg_locks where not granted'
    say first commit
    expect second ''
    until_true 60 is_true "phase = 'waiting for the table' from linera_catalog.jobs where kind = 'restore'"
    is_true "substring(statement from '/[*] (.*) [*]/')::timestamptz = '$time' from linera_catalog.jobs where kind = 'restore'"
    linera-chaos inject kill 2
    say second rollback
    until_true 120 is_true "state = 'succeeded' and node <> 2 from linera_catalog.jobs where kind = 'restore'"
    is_true "count(*) = 100 from t where v = 'marked'"
    for node in 1 3; do
        linera-admin events --http "http://$(field_of "$node" http)" >"$BATS_TEST_TMPDIR/events"
        grep -A1 -F 'ALTER TABLE public.t by' "$BATS_TEST_TMPDIR/events" | grep -F 'CREATE INDEX public.t, public.by_v by postgres in defaultdb'
        grep -F 'RESTORE TABLE public.t by' "$BATS_TEST_TMPDIR/events"
        refute grep marked "$BATS_TEST_TMPDIR/events"
    done
    # Without a quorum a node still tells what it knows.
    linera-chaos inject kill 3
    linera-admin events --http "http://$(field_of 1 http)" | grep -F 'RESTORE TABLE public.t by'
}

@test "the copy of a sequence is behind a row that has committed before its nextval() wrote" {
    local time
    start_node
    q 'create table other (a int); create table late (id serial primary key)'
    time=$(psql -X -q -At -c begin -c 'table other' -c 'insert into late default values' -c commit -c 'show linera.last_commit_ts')
    q "restore table late to system time $time as copy"
    q "create database twin template postgres as of system time $time"
    [ "$(q 'insert into copy default values; select count(*) from copy')" = 2 ]
    [ "$(PGDATABASE=twin q 'insert into late default values; select count(*) from late')" = 2 ]
}
