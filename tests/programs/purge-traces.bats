#!/usr/bin/env bats
# Values that PURGE has erased, or that PLACEMENT RESTRICTED confines, survive in no range boundary, statistic or large object.
bats_require_minimum_version 1.5.0
load common
load cluster
load purge
load as-of

all_succeed() { [ "$(q "$(erasures "bool_and(state = 'succeeded')")")" = t ]; }
hex() { printf %s "$1" | od -An -v -tx1 | tr -d ' \n'; }
ranges() { linera-admin range list -F json; }
range_count() { q 'select count(*) from linera_catalog.ranges'; }

@test "PURGE moves the range boundaries that have erased values, and keeps the others" {
    start_node "$BATS_TEST_TMPDIR/store"
    export LINERA_HTTP=http://127.0.0.1:$HTTP_PORT
    q "create table person (mail text primary key); create table gone (mail text primary key);
       insert into person values ('a'), ('b$(mark 1)'), ('c'), ('d kept'), ('e$(mark 2)'); insert into gone values ('a'), ('$(mark 3)')"
    for key in "b$(mark 1)" 'd kept' "e$(mark 2)"; do linera-admin range split person "$key"; done
    linera-admin range split gone "$(mark 3)"
    q "delete from person where length(mail) > 10 purge"
    q 'drop table gone purge'
    until_true 120 all_succeed
    for i in 1 2 3; do
        [[ $(ranges) != *"$(mark $i)"* && $(ranges) != *"$(hex "$(mark $i)")"* ]]
        run -1 files_with -F "$(mark $i | cut -c 9-)" "$BATS_TEST_TMPDIR/store"
    done
    [[ $(ranges) == *'d kept'* || $(ranges) == *"$(hex 'd kept')"* ]]
    [ "$(range_count)" -ge 3 ]
    [ "$(q 'table person' | paste -sd,)" = 'a,c,d kept' ]
}

@test "PURGE of a parent erases the children that were dropped earlier, or fails" {
    start_node "$BATS_TEST_TMPDIR/store"
    q 'create role boss; create role ann; grant create on schema public to boss'
    local i=0 statement
    for statement in 'alter table @ purge' 'delete from @ where true purge' 'truncate @ purge' 'drop table @ purge' 'drop table @; purge table @'; do
        i=$((i + 1))
        q "create table p$i (k int, v text) partition by list (k); create table p${i}_mid partition of p$i default partition by list (k);
           create table p${i}_leaf partition of p${i}_mid default; insert into p$i values (1, '$(mark $i)')"
        q "drop table p${i}_leaf"
        q "drop table p${i}_mid"
        session "$(sed "s/@/p$i/g; s/;/ ;;/" <<<"$statement")"
    done
    answers <<SQL
create table base (v text) ;; create table heir () inherits (base) ;; insert into heir values ('$(mark 6)') ;; drop table heir =>
alter table only base purge ;; truncate only base purge ;; delete from only base where true purge ;; undrop table heir ;; alter table heir inherit base => WARNING:  01000
begin ;; drop table heir ;; delete from base where true purge ;; commit =>
create table heir () inherits (base) ;; alter table heir owner to ann ;; alter table base owner to boss ;; drop table heir =>
set role boss ;; alter table base purge => 42501
SQL
    until_true 120 all_succeed
    for i in 1 2 3 4 5 6; do run -1 files_with -F "$(mark $i | cut -c 9-)" "$BATS_TEST_TMPDIR/store"; done
}

@test "PURGE erases the rows that triggers delete, and children that were detached and dropped" {
    start_node "$BATS_TEST_TMPDIR/store"
    q "create role boss; grant create on schema public to boss; create table person (k int); create table counts (n int);
       create table note (k int, v text); create table line (k int, v text);
       insert into person values (1), (2), (3), (4), (5); insert into note values (1, '$(mark 1)'), (2, '$(mark 1)'); insert into line values (1, '$(mark 2)');
       create function notes() returns trigger language plpgsql security definer as \$\$begin
           begin delete from note where k = old.k; raise 'undone'; exception when raise_exception then end;
           delete from note where k = old.k; insert into counts values (1); return old; end\$\$;
       create function lines() returns trigger language plpgsql as \$\$begin
           merge into line using (select) s on k = old.k when matched then delete; return old; end\$\$;
       create trigger notes before delete on person for each row execute function notes();
       create trigger lines after delete on note for each row execute function lines(); alter table person owner to boss"
    q "create table p (k int, v text) partition by list (k); create table p3 partition of p for values in (3); create table p4 partition of p for values in (4);
       create table p5 partition of p for values in (5); create table stays partition of p for values in (6);
       insert into p values (3, '$(mark 3)'), (4, '$(mark 4)'), (5, '$(mark 5)'), (6, 'kept')"
    local t
    t=$(now)
    answers <<SQL
set role boss ;; delete from person where k = 1 purge => 42501
delete from person where k < 3 purge ;; $(erasures 'count(*)') ;; table note as of system time $t ;; table counts as of system time $t => 3 22023
begin ;; delete from person where k = 3 purge ;; delete from person where k = 4 ;; commit ;; $(erasures 'count(*)') => 5
alter table p detach partition p3 ;; alter table p detach partition p4 concurrently ;; alter table p detach partition stays ;; drop table p3, p4 =>
begin ;; alter table p detach partition p5 ;; drop table p5 ;; alter table p purge ;; commit ;; table stays as of system time $t => 6|kept
SQL
    until_true 120 all_succeed
    for i in 1 2 3 4 5; do run -1 files_with -F "$(mark $i | cut -c 9-)" "$BATS_TEST_TMPDIR/store"; done
}

@test "a large object has no history outside the retention window, even if a slot keeps its versions" {
    start_node
    q "select from pg_create_logical_replication_slot('idle', 'test_decoding')"
    q 'create database d'
    export PGDATABASE=d
    q "select lo_from_bytea(7, 'secret')"
    local time
    time=$(q 'select linera_hlc()')
    q 'select lo_unlink(7)'
    [ "$(q "select length(lo_get(7)) as of system time '$time'")" = 6 ]
    q 'alter database d set gc_window = 0'
    for read in 'lo_get(7)' 'data from pg_largeobject'; do
        run ! q "select $read as of system time '$time'"
        [[ $output == *'data of that time is no longer kept'* ]]
    done
}

has_more_ranges() { (($(range_count) > $1)); }

@test "neither statistics nor automatic splits copy the values of a restricted table" {
    local values="select count(*) from pg_stats where tablename = 'patient' and coalesce(most_common_vals, histogram_bounds) is not null" before
    three_regions
    export LINERA_HTTP=http://127.0.0.1:$HTTP_PORT
    q 'create database clinic primary region eu'
    export PGDATABASE=clinic
    q "create table patient (id text primary key, born date, notes text);
       insert into patient select md5(i::text) || '$(mark id)', date '2000-01-01' + i, (select string_agg(md5(i || ' ' || k), '') from generate_series(1, 20) k)
       from generate_series(1, 3000) i; analyze patient"
    [ "$(q "$values")" -gt 0 ]
    q 'alter database clinic placement restricted'
    [ "$(q "$values")" = 0 ]
    q 'analyze patient'
    [ "$(q "$values")" = 0 ]
    before=$(range_count)
    linera-admin settings set range.split_kib 512
    until_true 120 has_more_ranges $((before + 2))
    [[ $(ranges) != *"$(mark id)"* && $(ranges) != *"$(hex "$(mark id)")"* ]]
}

is_unsplittable() { linera-admin range why "$(q "select min(id) from linera_catalog.ranges where table_name = '$1'")" | grep -q 'would reveal a whole value'; }
has_boundary() { [ "$(q "select count(*) from linera_catalog.ranges where table_name = '$1'")" -gt 2 ]; }

@test "an automatic boundary of a restricted table has no whole value, or there is none" {
    three_regions
    export LINERA_HTTP=http://127.0.0.1:$HTTP_PORT
    q 'create database clinic primary region eu placement restricted'
    export PGDATABASE=clinic
    q "create table visit (diagnosis text, id int, notes text, primary key (diagnosis, id)); create table single (like visit including all);
       insert into visit select chr(65 + i % 8) || '$(mark id)', i, (select string_agg(md5(i || ' ' || k), '') from generate_series(1, 20) k)
       from generate_series(1, 4000) i; insert into single select '$(mark id)', id, notes from visit;
       create table sharded (tenant int, id int, notes text, primary key (tenant, id)); insert into sharded select 7, id, notes from visit"
    linera-admin settings set range.split_kib 512
    until_true 120 has_boundary visit
    until_true 120 has_boundary sharded
    until_true 120 is_unsplittable single
    [[ $(ranges) != *"$(mark id)"* && $(ranges) != *"$(hex "$(mark id)")"* ]]
}

@test "an ANALYZE that began before the placement was restricted stores no values" {
    three_regions
    q 'create database clinic primary region eu'
    export PGDATABASE=clinic
    q 'create table patient as select i % 3 k from generate_series(1, 9) i'
    psql -Xq -v ON_ERROR_STOP=1 <<'SQL'
begin;
analyze patient;
\! psql -Xq -c "set lock_timeout = '200ms'" -c 'alter database clinic placement restricted' && touch "$BATS_TEST_TMPDIR/done"
commit;
SQL
    [ -e "$BATS_TEST_TMPDIR/done" ] || q 'alter database clinic placement restricted'
    [ "$(q "select count(*) from pg_stats where tablename = 'patient' and most_common_vals is not null")" = 0 ]
}
