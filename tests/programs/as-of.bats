#!/usr/bin/env bats
# Historical reads: every way to name a time, the schema of that time, and a session's own writes.
# shellcheck disable=SC2016 # parameters of SQL
bats_require_minimum_version 1.5.0
load common
load cluster
stable_leases
load dialogue
load as-of

HOLDS='select kind from linera_catalog.gc_holds where pid = pg_backend_pid()'

# The table t had three rows at $T, and has one other row today.
changed_table() {
    start_node
    q "create table t (k int primary key, v text); create index on t (v); insert into t values (1, 'a'), (2, 'b'), (3, 'c')"
    T=$(now)
    q "delete from t; insert into t values (9, 'z')"
}

# messages MESSAGE...: the answers to messages of the protocol, in the notation of tests/diff/wire.py.
messages() {
    PYTHONPATH=$ROOT/tests/diff python3 -B -c 'import os, sys, wire
print(*wire.Client("127.0.0.1", int(os.environ["PGPORT"])).ask(*sys.argv[1:]), sep="; ")' "$@"
}

@test "a transaction with an old snapshot commits after the change of schema that its rows need" {
    start_node
    q "create type mood as enum ('a'); create domain small as int constraint below check (value < 5); create table other (k int)"
    for change in "alter type mood add value 'b' => 'b', 1, 1" "alter domain small drop constraint below => 'a', 9, 1" \
        "alter table t alter n drop not null => 'a', 1, null"; do
        q 'drop table if exists t; create table t (m mood, s small, n int not null)'
        committed=$(session "begin ;; select from other ;; \\! psql -XqAt -c \"${change% =>*}\" -c 'show linera.last_commit_ts' ;; \
            insert into t values (${change#*=>}) ;; commit ;; show linera.last_commit_ts")
        [[ $committed =~ ^[0-9.]+\ [0-9.]+$ && ${committed% *} < ${committed#* } ]] || { echo "$change: $committed"; false; }
    done
}

@test "a time is an exact value, a timestamp, an interval or an expression" {
    changed_table
    local stamp
    stamp=$(q "select timestamptz 'epoch' + (trunc($T) || ' us')::interval")
    answers <<SQL
select count(*) from t as of system time $T                                            => 3
select count(*) from t as of system time '$T' where k > 1                              => 2
select count(*) from t where k > 1 as of system time '$stamp'                          => 2
select count(*) from t as of system time timestamptz '$stamp' + interval '0 s'         => 3
select count(*) from t as of system time '$stamp' - statement_timestamp()              => 3
select count(*) from t as of system time '-1us'                                        => 1
select count(*) from t as of system time now()                                         => 1
select count(*) from t as of system time with_max_staleness('0')                       => 1
select follower_read_timestamp() between now() - interval '1 s' and clock_timestamp()  => t
select from t as of system time '1s'                                                   => 22023
select from t as of system time 'infinity'                                             => 22023
select from t as of system time $T + 1e9                                               => 22023
select from t as of system time '-infinity'                                            => 22023
select from t as of system time 'some day'                                             => 22023
select from t as of system time null                                                   => 22023
select from t as of system time with_max_staleness('-1s')                              => 22023
begin as of system time '1s'                                                           => 22023
set linera.as_of = 'tomorrow'                                                          => 22023
alter role postgres set linera.as_of = 'some day'                                      => 22023
select (select k from t as of system time $T) from t                                   => 0A000
SQL
}

@test "a time before the window is refused with the oldest time, which can be read" {
    changed_table
    run -1 psql -X -v VERBOSITY=verbose -c "select from t as of system time '-1h'"
    [[ $output =~ 22023.*oldest[^0-9]*(20[-0-9T\ :.]*[0-9]) ]]
    q "select from pg_class as of system time '${BASH_REMATCH[1]}+00'"
}

@test "a table's own window limits only the queries that read it" {
    changed_table
    q "create table brief with (gc_window = '0') as table t"
    run -1 q "table brief as of system time '-1us'"
    [[ $output == *'oldest readable time'*'table "brief"'* ]]
    answers <<<"select count(*) from t as of system time $T => 3"
}

@test "with_max_staleness() reads current data if a table has no history" {
    changed_table
    local bounded="as of system time with_max_staleness('1h')"
    q "create table brief with (gc_window = '0') as table t; create view shown as table brief"
    answers <<SQL
insert into brief values (1) ;; select count(*) from brief $bounded ;; select count(*) from t, shown $bounded => 2 2
prepare p as select count(*) from brief $bounded where k > \$1 ;; execute p (0) ;; execute p (1)            => 2 1
copy (select min(k) from brief $bounded) to stdout                                                          => 1
begin ;; declare c cursor for select min(k) from brief $bounded ;; delete from brief ;; fetch c             => 1
SQL
    linera-admin --http "127.0.0.1:$HTTP_PORT" settings set history.gc_window_ms 0
    answers <<<"select count(*) from t $bounded ;; select count(*) from brief $bounded => 1 2"
}

@test "a store of febc419 has no history from before its first start" {
    zstd -dqc "$ROOT/tests/compat/febc419-clean.tar.zst" | tar -C "$BATS_TEST_TMPDIR" -xf -
    T=${EPOCHREALTIME/[.,]/}
    start_node "$BATS_TEST_TMPDIR/store"
    linera-admin --http "127.0.0.1:$HTTP_PORT" upgrade finalize
    answers <<SQL
table sales.orders as of system time $T                   => 22023
select count(*) from sales.orders as of system time now() => $(q 'select count(*) from sales.orders')
select count(*) from sales.best as of system time now()   => $(q 'select count(*) from sales.best')
SQL
}

@test "blocks and the setting read at one time and write nothing; a clause mixes historical and current reads" {
    changed_table
    answers <<SQL
begin as of system time $T ;; select count(*) from t ;; commit ;; select count(*) from t              => 3 1
begin ;; set transaction as of system time $T ;; table t limit 1 ;; commit and chain ;; table t limit 1 => 1|a 1|a
begin as of system time $T ;; savepoint s ;; select 1 / 0 ;; rollback to s ;; select max(k) from t    => 22012 3
begin ;; select 1 ;; set transaction as of system time $T                                             => 1 25001
begin as of system time $T ;; set transaction read write ;; delete from t                             => 25006
begin as of system time $T ;; select max(k) from t as of system time '-1us' ;; select max(k) from t   => 9 3
set linera.as_of = '$T' ;; select count(*) from t ;; reset linera.as_of ;; select count(*) from t     => 3 1
begin ;; set local linera.as_of = '$T' ;; select count(*) from t ;; commit ;; select count(*) from t  => 3 1
set linera.as_of = '$T' ;; delete from t ;; truncate t ;; create table u () ;; copy t from stdin      => 25006 25006 25006 25006
set linera.as_of = '$T' ;; table t for share ;; with d as (delete from t) select ;; analyze t         => 25006 25006 25006
set linera.as_of = '$T' ;; select * into u from t ;; explain analyze delete from t                    => 25006 25006
select set_config('linera.as_of', '$T', false) is null ;; select count(*) from t                      => f 3
set linera.as_of = '$T' ;; select set_config('linera.as_of', '', false), k from t ;; table t          => |1 |2 |3 9|z
begin ;; insert into t values (8) ;; select max(k) from t as of system time $T ;; select min(k) from t => 3 8
begin as of system time $T ;; select min(k) from t ;; savepoint s ;; $HOLDS                            => 1 reader
begin isolation level repeatable read ;; select min(k) from t as of system time $T ;; $HOLDS as of system time $T => 1 reader
create temp table x () ;; table x as of system time '-1us'                                            => 0A000
SQL
}

@test "a setting that comes too late for its transaction is refused, and DISCARD ALL forgets the last commit" {
    changed_table
    local later one='begin isolation level repeatable read' count='select count(*) from t'
    later=$(now)
    answers <<SQL
$one ;; set local linera.as_of = '$T' ;; $count ;; set linera.as_of = '$T' ;; $count ;; reset linera.as_of => 3 3 25001
$one ;; $count ;; set local linera.as_of = '$T'                                                        => 1 25001
set linera.as_of = '$T' ;; $one ;; $count ;; reset all ;; rollback ;; $count                           => 3 25001 3
$one ;; $count ;; reset all ;; $count                                                                  => 1 1
$one ;; savepoint s ;; set local linera.as_of = '$T' ;; rollback to s ;; $count                        => 25001 1
begin isolation level read committed ;; savepoint s ;; set linera.as_of = '$T' ;; $count ;; rollback to s ;; $count => 3 1
begin isolation level read committed ;; $count ;; set local linera.as_of = '$T' ;; $count              => 1 3
set linera.as_of = '$T' ;; $one ;; $count ;; set linera.read_after = '$later'                          => 3 25001
begin as of system time $T ;; set local linera.read_after = '$T' ;; $count ;; set local linera.read_after = '$later' => 3 25001
insert into t values (8) ;; discard all ;; select current_setting('linera.last_commit_ts') = ''        => t
SQL
    PGOPTIONS='-c linera.as_of=-1us' answers <<SQL
$one ;; $count ;; \! PGOPTIONS= psql -Xqc 'insert into t values (7)' ;; reset all ;; $count => 2 2
SQL
}

@test "cursors, COPY, EXPLAIN and prepared statements keep their time" {
    changed_table
    answers <<SQL
begin ;; declare c scroll cursor for table t as of system time $T ;; fetch c ;; table t ;; fetch c ;; fetch prior c => 1|a 9|z 2|b 1|a
declare c cursor with hold for select k from t as of system time $T ;; fetch 2 c ;; table t ;; fetch all c        => 1 2 9|z 3
begin ;; declare c cursor for table t as of system time $T ;; move c ;; delete from t where current of c          => 24000
begin ;; savepoint s ;; declare c cursor for table t as of system time $T ;; move c ;; rollback to s ;; table t   => 9|z
copy (select k from t as of system time $T) to stdout ;; set linera.as_of = '$T' ;; copy t (v) to stdout          => 1 2 3 a b c
prepare p as select max(k) from t ;; execute p ;; set linera.as_of = '$T' ;; execute p ;; discard all ;; table t  => 9 3 9|z
prepare p as select max(k) from t as of system time \$1 where k > \$2 ;; execute p('$T', 0) ;; execute p('-1us', 0) => 3 9
SQL
    [[ $(q "explain analyze select v from t as of system time $T where k = 2") == 'Index Scan using t_pkey'*'rows=1 loops'* ]]
    [ "$(messages 'P s - select k from t as of system time $1 where k > $2' 'D S s' "B a s - $T|1 -" 'B b s - -1us|1 -' 'E a 1' 'E b 0' 'E a 0' S)" = \
        '1; t 25 23; T k:23:0; 2; 2; D 2; s; D 9; C SELECT 1; D 3; C SELECT 1; Z I' ]
    q 'drop table t'
    [ "$(messages 'P "" - select v from t as of system time $1 where k = $2' "B \"\" \"\" - $T|2 -" 'D P ""' 'E "" 0' S)" = \
        '1; 2; T v:25:0; D b; C SELECT 1; Z I' ]
}

@test "each time has its own schema, across renames, type changes, TRUNCATE and DROP" {
    start_node
    local change times=() answers=() i
    local query="select *, pg_typeof(v) from shown ;; select string_agg(attname, ',') from pg_attribute where attrelid = 'shown'::regclass"
    for change in "create type mood as enum ('ok'); create table t (k serial primary key, v int, m mood); insert into t (v, m) values (1, 'ok');
                   create view shown as table t" \
        "alter table t rename to u; alter type mood rename value 'ok' to 'fine'; alter view shown rename m to n" \
        "drop view shown; alter table u alter v type text using v || 'x', drop m, add d int default 5; alter table u rename to shown" \
        "truncate shown; insert into shown (v) values ('new')" \
        'drop table shown; drop type mood' \
        'create materialized view shown as select 1.5 v'; do
        q "$change"
        times+=("$(now)")
        answers+=("$(session "$query")")
    done
    for i in "${!times[@]}"; do
        answers <<<"set linera.as_of = '${times[i]}' ;; $query => ${answers[i]}"
    done
    answers <<SQL
set linera.as_of = '${times[0]}' ;; prepare p as table shown ;; set linera.as_of = '${times[2]}' ;; execute p => 0A000
select last_value between 1 and 33, is_called from t_k_seq as of system time ${times[0]} => t|t
select nextval('t_k_seq') as of system time ${times[0]}                                  => 25006
table shown as of system time ${times[2]} ;; table shown as of system time ${times[5]}   => 1|1x|5 1.5
create database young ;; \c young ;; select from t as of system time ${times[0]}         => 42P01
SQL
}

@test "pg_dump under the setting gives the dump of that time, also with two jobs" {
    start_node
    dump() { pg_dump | sed -E '/^\\(un)?restrict /d'; }
    psql -X -q -v ON_ERROR_STOP=1 -f "$ROOT/tests/programs/sql/every-object.sql" >/dev/null
    dump >"$BATS_TEST_TMPDIR/then.sql"
    T=$(now)
    q "select 'drop schema ' || oid::regnamespace || ' cascade;' from pg_namespace where nspname !~ '^(pg_|information_schema|linera_)'" |
        psql -X -q -v ON_ERROR_STOP=1 2>/dev/null
    export PGOPTIONS="-c linera.as_of=$T"
    positions() { sed -E "s/(setval\('[^']*'), -?[0-9]+/\1/" "$@"; } # a sequence may be some values ahead
    diff -u <(positions "$BATS_TEST_TMPDIR/then.sql") <(dump | positions)
    pg_dump -j 2 -F d -f "$BATS_TEST_TMPDIR/folder"
    diff -u <(dump) <(pg_restore -f - "$BATS_TEST_TMPDIR/folder" | sed -E '/^\\(un)?restrict /d')
}

@test "linera.read_after gives a session its own write at another node, however old the time that it asks for" {
    three_nodes
    local mode token k=100 time
    for mode in off always; do
        k=$((k + 1))
        token=$(client_of 1 session "set linera.shipping = $mode ;; insert into t values ($k) ;; select where false ;; show linera.last_commit_ts")
        client_of 2 answers <<SQL
select max(k) from t as of system time $token ;; select max(k) from t as of system time trunc($token) - 1  => $k $((k - 1))
set linera.read_after = '$token' ;; set linera.as_of = 'follower_read_timestamp()' ;; select max(k) from t     => $k
SQL
        for time in "'-1h'" 'follower_read_timestamp()' "with_max_staleness('1h')"; do
            client_of 3 answers <<<"set linera.read_after = '$token' ;; select max(k) from t as of system time $time => $k"
        done
    done
    client_of 3 answers <<SQL
select from t limit 0 ;; select current_setting('linera.last_commit_ts') = ''  => t
set linera.read_after = 'soon' ;; set linera.read_after = '2${token:1}'       => 22023 22023
set linera.last_commit_ts = '$token'                                           => 55P02
SQL
}

@test "right after a crash, a read as of now() sees the commits before it" {
    end_node
    start_node "$BATS_TEST_TMPDIR/crashing"
    stop_node KILL
    start_node "$BATS_TEST_TMPDIR/crashing"
    q 'create table early as select 1'
    [ "$(q "table early as of system time '$(q 'select now()')'")" = 1 ]
}
