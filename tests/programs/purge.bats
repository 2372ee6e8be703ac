#!/usr/bin/env bats
# PURGE: what it ends at once, and what its job leaves on the disks.
bats_require_minimum_version 1.5.0
load common
load cluster
load as-of
load purge

all_succeed() { [ "$(q "$(erasures "bool_and(state = 'succeeded')")")" = t ]; }
phase_is() { [[ $(q "$(erasures phase) order by id desc limit 1") == "$1"* ]]; }

@test "every form of PURGE truncates history at its commit, for the owner only" {
    start_node
    local table t
    q 'create user guest; create schema s; create schema gone; grant create on schema public to guest'
    for table in a b c d e f g kept s.a s.b gone.a gone.b gone.c; do
        q "create table $table (k int primary key, v int); insert into $table values (1, 1), (2, 2); grant all on $table to guest"
    done
    q 'create index by_v on d (v); create materialized view m as select 1; analyze a'
    t=$(now)
    q 'drop table f, s.b, gone.b; drop schema gone cascade; create table f (); drop table f; delete from e'
    answers <<END
set role guest ;; delete from a where k = 1 purge ;; truncate a purge ;; alter table a purge ;; drop table a purge => 42501 42501 42501 42501
set role guest ;; purge table f ;; purge schema gone ;; purge table a ;; purge schema s ;; purge database none => 42501 42501 42P01 3F000 3D000
begin read only ;; delete from a where true purge ;; rollback ;; begin read only ;; purge table f => 25006 25006
begin ;; savepoint p ;; truncate a purge ;; purge table f ;; rollback to p ;; commit ;; select count(*) from a as of system time $t => 2
delete from g purge ;; delete from g purge where k = 1 ;; delete from g returning k purge ;; delete from g using kept purge => 42P09 42P09 42P09 42P09
create view w as table g ;; create function nothing() returns trigger language plpgsql as 'begin return old; end' ;; select 1 => 1
create trigger t instead of delete on w for each row execute function nothing() ;; delete from w where true purge ;; drop view w => 0A000
delete from g using kept cross join (select) purge ;; select count(*) from g => 42P09 2
$(erasures 'count(*)') => 0
delete from a where k = 1 purge ;; table a as of system time $t ;; table a ;; select count(*) from pg_stats where tablename = 'a' and n_distinct = 2 => 22023 2|2 0
truncate b purge ;; table b as of system time $t => 22023
alter table c drop v purge ;; table c as of system time $t ;; table c => 22023 1 2
drop index by_v purge ;; table d as of system time $t => 22023
truncate e purge ;; table e as of system time $t => 22023
alter table g purge ;; table g as of system time $t ;; alter table if exists none purge => 22023
drop materialized view m purge ;; table m as of system time $t => 22023
purge table f ;; table f as of system time $t ;; undrop table f => 22023 55000
drop schema s cascade purge ;; table s.a as of system time $t ;; table s.b as of system time $t ;; undrop schema s => 22023 22023 3F000
create schema gone ;; undrop table gone.c ;; purge schema gone ;; table gone.a as of system time $t ;; table gone.b as of system time $t => 22023 22023
select count(*) from gone.c as of system time $t ;; select count(*) from kept as of system time $t => 2 2
create temporary table brief as select 1 ;; delete from brief where true purge ;; drop table brief purge =>
create database x ;; create database y ;; \c x ;; create table a as select 1 ;; drop table a ;; \c y ;; create table a as select 1 =>
drop database x purge ;; drop database y ;; purge database y ;; undrop database x ;; undrop database y => 3D000 55000
$(erasures 'count(*)') => 14
END
    until_true 60 all_succeed
}

@test "every PURGE is in the record of DDL, and a prepared one is audited" {
    local t
    start_node
    q 'create table a (k int primary key); create table b (k int references a on delete cascade); insert into a values (1), (2), (3)'
    q 'create schema s; create table c ()'
    t=$(now)
    linera-admin --http "127.0.0.1:$HTTP_PORT" settings set audit.classes history
    answers <<END
prepare p as delete from a where k = \$1 purge ;; \o /dev/null ;; explain execute p (1) ;; explain delete from a where true purge =>
$(erasures 'count(*)') => 0
prepare p as delete from a where k = \$1 purge ;; execute p (1) ;; execute p (2) ;; table a ;; $(erasures 'count(*)') => 3 2
\o /dev/null ;; explain analyze delete from b where true purge ;; begin ;; alter table a purge ;; rollback =>
alter table b purge ;; truncate b purge ;; drop table c ;; purge table c ;; drop schema s ;; purge schema s =>
END
    run -0 linera-admin --http "127.0.0.1:$HTTP_PORT" audit tail --format ndjson
    [ "$(jq -r 'select(.class == "history") | .action' <<<"$output" | grep -ci 'prepare p.*purge')" -ge 2 ]
    answers <<<"table a as of system time $t => 22023"
    diff -u - <(q "select command, objects from linera_catalog.ddl_log where command like '%PURGE%' order by position") <<END
DELETE PURGE|public.a, public.b
DELETE PURGE|public.a, public.b
DELETE PURGE|public.b
ALTER TABLE PURGE|public.b
TRUNCATE TABLE PURGE|public.b
PURGE TABLE|public.c
PURGE SCHEMA|s
END
}

@test "a window of 0 starts an erasure, which waits for a reader's pin and spares other windows" {
    local store=$BATS_TEST_TMPDIR/store secret t
    start_node "$store"
    for secret in own plain kept; do q "create table $secret as select '$(mark $secret)'"; done
    q "alter table kept set (gc_window = '1h')"
    t=$(now)
    q 'delete from own; truncate plain; delete from kept'
    for secret in own plain; do files_with -F "$(mark $secret | cut -c 9-)" "$store"; done
    coproc READER { psql -X -q -At 3>&-; }
    echo "begin as of system time $t; select count(*) from own;" >&"${READER[1]}"
    read -r -u "${READER[0]}"
    q 'alter table own set (gc_window = 0)'
    until_true 30 phase_is 'waiting for the pin of '
    [[ $(linera-admin --http "127.0.0.1:$HTTP_PORT" doctor) == *erasure-waiting*'waiting for the pin of '* ]]
    echo '\q' >&"${READER[1]}"
    linera-admin --http "127.0.0.1:$HTTP_PORT" settings set history.gc_window_ms 0
    [ "$(q "$(erasures 'count(*)')")" = 2 ]
    until_true 60 all_succeed
    for secret in own plain; do run -1 files_with -F "$(mark $secret | cut -c 9-)" "$store"; done
    [ "$(q "table kept as of system time $t")" = "$(mark kept)" ]
}

@test "a cancelled erasure is an event, and a finding until the table is purged again" {
    start_node
    admin() { linera-admin --http "127.0.0.1:$HTTP_PORT" "$@"; }
    is_reported() { [[ $(admin doctor) == *erasure-cancelled* ]]; }
    q 'create table a as select 1'
    coproc READER { psql -X -q -At 3>&-; }
    echo 'begin; select 1 from pg_class limit 1;' >&"${READER[1]}" # so that the job cannot end
    read -r -u "${READER[0]}"
    q 'delete from a where true purge'
    admin job cancel "$(q "$(erasures id)")"
    until_true 30 is_reported
    admin events | grep 'an operator has cancelled job [0-9]* (erasure)'
    echo '\q' >&"${READER[1]}"
    q 'alter table a purge'
    refute is_reported
}

is_restoring() { [ "$(q "select phase from linera_catalog.jobs where kind = 'restore'")" = 'waiting for the table' ]; }

@test "a restore that a PURGE overtakes publishes nothing" {
    local t restore
    start_node
    q 'create table a as select 1 k'
    t=$(now)
    coproc PURGER { psql -X -q -At 3>&-; }
    echo 'begin; delete from a where k = 1 purge; select 1;' >&"${PURGER[1]}"
    read -r -u "${PURGER[0]}"
    session "restore table a to system time $t as b ;; table b" >"$BATS_TEST_TMPDIR/out" 3>&- &
    restore=$!
    until_true 30 is_restoring
    echo 'commit; \q' >&"${PURGER[1]}"
    wait "$restore"
    [ "$(cat "$BATS_TEST_TMPDIR/out")" = '22023 42P01' ]
}

is_waiting() { [ "$(q 'select count(*) from pg_locks where not granted')" = "$1" ]; }

@test "a copy of a database that a PURGE overtakes has no purged row" {
    local t past present
    start_node
    answers <<<'create user keeper ;; create table a as select 1 k union select 2 ;; create table b () ;; grant all on b to keeper =>'
    t=$(now)
    # Both copies choose their time, and then wait for a role.
    coproc HOLDER { psql -X -q -At 3>&-; }
    echo 'begin; revoke all on b from keeper; drop user keeper; select 1;' >&"${HOLDER[1]}"
    read -r -u "${HOLDER[0]}"
    session "create database x template $PGDATABASE as of system time $t" >"$BATS_TEST_TMPDIR/past" 3>&- &
    past=$!
    session "create database y template $PGDATABASE ;; \c y ;; table a" >"$BATS_TEST_TMPDIR/present" 3>&- &
    present=$!
    until_true 30 is_waiting 2
    q 'delete from a where k = 1 purge'
    echo 'rollback; \q' >&"${HOLDER[1]}"
    wait "$past" "$present"
    [ "$(cat "$BATS_TEST_TMPDIR/past" "$BATS_TEST_TMPDIR/present" | xargs)" = '22023 2' ]
    answers <<<"select count(*) from linera_catalog.gc_holds where kind = 'pin' => 0"
}

@test "UNDROP and a PURGE of the dropped table wait for each other" {
    local first other expected holder second race
    start_node
    q 'create table a as select 1; create table b as select 2'
    q 'drop table a, b'
    for race in 'undrop table a|purge table a|40001 1' 'purge table b|undrop table b|55000 42P01'; do
        IFS='|' read -r first other expected <<<"$race"
        coproc FIRST { psql -X -q -At 3>&-; }
        holder=$!
        echo "begin; $first; select 1;" >&"${FIRST[1]}"
        read -r -u "${FIRST[0]}"
        session "begin ;; $other ;; rollback ;; table ${other##* }" >"$BATS_TEST_TMPDIR/out" 3>&- &
        second=$!
        until_true 30 is_waiting 1
        echo 'commit; \q' >&"${FIRST[1]}"
        wait "$second" "$holder"
        [ "$(cat "$BATS_TEST_TMPDIR/out")" = "$expected" ]
    done
}

@test "a table that was truncated or rewritten and dropped at once comes back, and its rows are where UNDROP says" {
    local t table
    start_node
    q 'create schema s; create table a as select 1 k; create table b as select 1 k; create table s.c as select 1 k; create table d as select 1 k'
    q 'begin; truncate a, s.c, d; alter table b alter k type text; drop table a, b, d; drop schema s cascade; commit'
    for table in a b s.c; do
        t=$(q "undrop $([ $table = s.c ] && echo schema s || echo table $table) allow empty" 2>&1 | sed -n "s/^HINT: *AS OF SYSTEM TIME \('.*'\) .*/\1/p")
        answers <<<"table $table ;; table $table as of system time $t ;; restore table $table to system time $t ;; table $table => 1 1"
    done
    answers <<<"purge table d ;; undrop table d ;; table d as of system time $t => 55000 22023"
}

# The definition of a view is not erased, so it must not have the value.
computed() { echo "reverse('$(mark "$1" | rev)')"; }

@test "PURGE reaches what was dropped earlier, whatever its kind, its owner and the name of its schema" {
    local store=$BATS_TEST_TMPDIR/store secrets=(alone in_database in_schema of_guest) secret
    start_node "$store"
    answers <<END
create database x ;; create user guest ;; create user boss ;; create schema s authorization boss ;; grant all on schema s to guest =>
create materialized view m as select $(computed alone) ;; create materialized view kept as select $(computed kept) ;; drop materialized view m, kept =>
\c x ;; create materialized view m with (gc_window = '1h') as select $(computed in_database) ;; drop materialized view m =>
create view v as select 1 ;; create materialized view s.m as select $(computed in_schema) from v ;; drop view v cascade =>
set role guest ;; create table s.t as select '$(mark of_guest)' ;; drop table s.t ;; purge table m => 42501
undrop table m ;; select name from linera_catalog.dropped => 42P01 t
END
    for secret in "${secrets[@]}"; do files_with -F "$(mark "$secret" | cut -c 9-)" "$store"; done
    answers <<<'purge table m ;; drop database x purge ;; alter schema s rename to r ;; set role boss ;; drop schema r purge =>'
    until_true 60 all_succeed
    for secret in "${secrets[@]}"; do run -1 files_with -F "$(mark "$secret" | cut -c 9-)" "$store"; done
    files_with -F "$(mark kept | cut -c 9-)" "$store"
}
