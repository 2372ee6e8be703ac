#!/usr/bin/env bats
# Old rows come back under definitions that have changed since. Each test takes every route back.
bats_require_minimum_version 1.5.0
load common
load as-of
load restore

setup() {
    new_node
    export PGOPTIONS='-c enable_seqscan=off'
}

define() { echo "create or replace function $1(i int) returns int immutable language plpgsql as \$\$begin return $2; end\$\$"; }

# remember SQL: makes the tables t and dropped, for which @ stands. Takes a backup, notes $THEN, and drops the second.
remember() {
    q "${1//@/t}; ${1//@/dropped}"
    admin backup create "$BACKUPS/b"
    THEN=$(now)
    q 'drop table dropped'
}

# every_route_gives 'SQL => answer': for each table @ that has come back.
every_route_gives() {
    local table
    admin restore "$BACKUPS/b" --table t --into from_backup
    q "restore table t to system time $THEN as beside"
    q "restore table t to system time $THEN"
    q 'undrop table dropped'
    for table in from_backup beside t dropped; do echo "${1//@/$table}"; done | answers
    admin range check
}

every_route_fails() { # SQLSTATE
    run ! admin restore "$BACKUPS/b" --table t --into from_backup
    [[ $output == *"do not fit the current definitions"* ]]
    answers <<<"restore table t to system time $THEN as beside ;; restore table t to system time $THEN ;; undrop table dropped => $1 $1 $1"
}

@test "indexes follow a function that they call directly, through another, or through an operator" {
    q "$(define f i); $(define g 'F(i)'); create function h(int) returns int immutable return f(\$1); create operator ### (function = f, rightarg = int)"
    remember 'create table @ as select generate_series(1, 9) a; create unique index on @ (f(a)); create index on @ (g(a));
        create index on @ ((### (a + 1))); create index on @ (a) where h(a) < 0'
    q "$(define f -i); reindex table t; select * from t where g(a) = 2"
    every_route_gives 'select a from @ where g(a) = -2 ;; select a from @ where ### (a + 1) = -4 ;; select a from @ where h(a) < 0 and a = 4 ;; insert into @ values (5) => 2 3 4 23505'
    # These three bring the old function too.
    admin restore "$BACKUPS/b" --database postgres --into whole
    answers <<END
select a, g(a) from t where g(a) = -2 ;; select a, g(a) from t as of system time $THEN where g(a) = 2 => 2|-2 2|2
create database past template postgres as of system time $THEN ;; \c past ;; select a, g(a) from t where g(a) = 2 => 2|2
\c whole ;; select a, g(a) from t where g(a) = 2 => 2|2
END
}

@test "indexes follow casts, and tables that a function reads" {
    q "create type size as enum ('s'); create function weight(size) returns int immutable return 1; create cast (size as int) with function weight;
        create table factor as select 1 n; $(define scaled '(select i * n from factor)')"
    remember "create table @ as select 1 a, 's'::size s; create index on @ ((s::int)); create index on @ (scaled(a))"
    q 'update factor set n = 5; create or replace function weight(size) returns int immutable return 2'
    every_route_gives 'select a from @ where s::int = 2 ;; select a from @ where scaled(a) = 5 => 1 1'
}

@test "indexes follow dictionaries and labels, or the restore is refused" {
    local one='select a from @ where' queries
    q "create text search dictionary words (template = simple); create text search configuration conf (copy = simple);
        alter text search configuration conf alter mapping for asciiword with words;
        create type mood as enum ('sad'); create function label(mood) returns text immutable return \$1::text"
    remember "create table @ as select 1 a, 'the' w, 'conf'::regconfig c, 'sad'::mood m; create index on @ (length(to_tsvector('conf', w)));
        create index on @ (length(to_tsvector(c, w))); create index on @ (label(m))"
    q "alter text search dictionary words (stopwords = english); alter type mood rename value 'sad' to 'blue'"
    refused 'lacks a label' "$BACKUPS/b" --table t --into from_backup
    queries="$one length(to_tsvector('conf', w)) = 0 ;; $one length(to_tsvector(c, w)) = 0 ;; $one label(m) = 'blue' => 1 1 1"
    answers <<END
restore table t to system time $THEN ;; ${queries//@/t}
undrop table dropped ;; ${queries//@/dropped}
END
    admin range check
}

@test "derived values follow whatever a function finds by name" {
    local bodies=('overloaded(i)' 'sqrt(i)' '(row(i, 2)::pair).x' '(select n from direct)' 'through_view()' 'a.helper(i)'
        'cardinality(enum_range(null::size))' '(row(i, 2)::template).x') n columns='' indexes='' queries='' expected=''
    q "$(define overloaded 1); create function overloaded(bigint) returns int return 2; $(define sqrt 7); create type pair as (x int, y int);
        create view direct as select 1 n; $(define behind 1); create view indirect as select behind(0) n;
        create function through_view() returns int return (table indirect); create schema a; create schema b; $(define a.helper 1);
        $(define b.helper 2); create type size as enum ('s'); create table template (x int, y int)"
    for n in "${!bodies[@]}"; do
        q "$(define "f$n" "${bodies[n]}")"
        columns+=", g$n int generated always as (f$n(k)) stored" indexes+="; create index on indexed (f$n(k))"
        queries+="select k from indexed where f$n(k) = 2 ;; " expected+=' 4'
    done
    q "create table indexed as select 4 k$indexes"
    remember "create table @ (k int$columns); insert into @ values (4)"
    q "drop table indexed; drop function overloaded(int); alter function sqrt(int) rename to seven; drop type pair; create type pair as (y int, x int);
        create or replace view direct as select 2 n; $(define behind 2); alter schema a rename to c; alter schema b rename to a;
        alter type size add value 'm'; alter table template rename x to z; alter table template rename y to x"
    answers <<<"undrop table indexed ;; ${queries% ;; } =>$expected"
    every_route_gives 'table @ => 4|2|2|2|2|2|2|2|2'
}

# The configuration "conf" drops stop words once this has run.
STOP_WORDS='alter text search dictionary words (stopwords = english)'
search_objects() {
    q 'create text search dictionary words (template = simple); create text search configuration conf (copy = simple);
        alter text search configuration conf alter mapping for asciiword with words'
}

@test "derived values follow text search objects whose names a function computes" {
    search_objects
    q "create function by_config(l text, w text) returns int immutable language sql as 'select length(to_tsvector(l::regconfig, w))';
        create function by_dictionary(d text, w text) returns int immutable return cardinality(ts_lexize(d::regdictionary, w))"
    remember "create table @ (l text, d text, w text, x int generated always as (by_config(l, w)) stored,
        y int generated always as (by_dictionary(d, w)) stored); insert into @ values ('conf', 'words', 'the')"
    q "create table indexed as select 'conf' l, 'the' w; create index on indexed (by_config(l, w))"
    q 'drop table indexed'
    q "$STOP_WORDS"
    answers <<<'undrop table indexed ;; select w from indexed where by_config(l, w) = 0 => the'
    every_route_gives 'select x, y from @ => 0|0'
}

@test "a function that uses the default text search configuration counts as one that reads a setting" {
    search_objects
    q "alter database postgres set default_text_search_config = 'public.conf';
        create function f(w text) returns int immutable language sql as 'select length(to_tsvector(w))'"
    remember "create table @ (w text, x int generated always as (f(w)) stored); create index on @ (f(w)); insert into @ values ('the')"
    q 'create text search configuration unrelated (copy = simple)'
    q "restore table t to system time $THEN as early"
    answers <<<'select w from early where f(w) = 1 ;; drop table early => the'
    q "$STOP_WORDS"
    [[ $(q 'begin; undrop table dropped; rollback' 2>&1) == *'column "x"'*'keeps its old generated values'*'not immutable'* ]]
    every_route_gives 'select x from @ where f(w) = 0 => 1'
}

@test "derived values follow the names that reg values print, and the names that exist" {
    q "create table o (); create schema s; create role r; create domain relation as regclass;
        create function f(regclass) returns text immutable language sql as 'select \$1::text';
        create function anything(anyelement) returns text immutable language sql as 'select \$1::text';
        create function has(n text) returns bool immutable return to_regtype(n) is not null"
    remember "create table @ (a regclass, b regnamespace, c regrole[], d relation, v text generated always as (f(a)) stored,
        w text generated always as (anything(b)) stored, x text generated always as (anything(c)) stored,
        y text generated always as (anything(d)) stored); insert into @ values ('o', 's', '{r}', 'o')"
    q "create table probing (n text, z bool generated always as (has(n)) stored); insert into probing values ('later')"
    q 'drop table probing'
    answers <<<"create type later as enum () ;; undrop table probing ;; select z from probing => WARNING:  01000 t"
    [[ $(q 'begin; undrop table dropped; rollback' 2>&1) != *recomputing* ]]
    q 'alter table o rename to o2; alter schema s rename to s2; alter role r rename to r2'
    every_route_gives 'select v = a::text, w = b::text, x = c::text, y = d::text from @ => t|t|t|t'
}

@test "they follow a cast that has been dropped" {
    q "create type size as enum ('s'); create function long_name(size) returns text return 'small'; create cast (size as text) with function long_name;
        $(define f "length('s'::size::text)")"
    remember 'create table @ (a int, b int generated always as (f(a)) stored); insert into @ values (1)'
    q 'drop cast (size as text)'
    every_route_gives 'select b from @ => 1'
}

@test "UNDROP SCHEMA follows a function that the transaction of the DROP has replaced" {
    q "create schema s; $(define s.f i); create table s.t as select 1 a; create index on s.t (s.f(a))"
    q "$(define s.f -i); drop schema s cascade"
    answers <<<'undrop schema s ;; select a from s.t where s.f(a) = -1 => 1'
}

@test "unrelated changes keep the values and checks that were computed from older rows of another table" {
    q "create table factor as select 1 n; $(define f '(select i * factor.n from factor)')"
    remember 'create table @ (a int check (f(a) = 1), b int generated always as (f(a)) stored); insert into @ values (1)'
    q "update factor set n = 2; alter table factor add m int; alter function f cost 1; $(define g i)"
    every_route_gives 'select b from @ => 1'
}

@test "so does a change that may or may not matter, with a warning" {
    q "create extension citext; create view i as select; create table factor as select 1 n; $(define f '(select i * n from factor)')"
    remember 'create table @ (a int check (f(a) = 1), b int generated always as (f(a)) stored); insert into @ values (1); create index on @ (f(a))'
    q 'update factor set n = 2; drop extension citext; drop view i'
    [[ $(q 'begin; undrop table dropped; rollback' 2>&1) == *'column "b"'*'keeps its old generated values'*'not immutable'* ]]
    every_route_gives 'select b from @ where f(a) = 2 => 1'
}

@test "derived values follow names that are computed, quoted or truncated" {
    local long
    long=$(printf 'n%.0s' {1..70})
    callees() { echo "$(define step_1 "$1"); $(define '"a""b"' "$1"); $(define "$long" "$1")"; }
    q "$(callees 1); $(define quoted '"a""b"(i)'); $(define truncated "$long(i)");
        create function computed(inout i int) immutable language plpgsql as \$\$begin execute format('select step_%s(0)', i) into i; end\$\$"
    remember 'create table @ (k int, x int generated always as (quoted(k)) stored, y int generated always as (truncated(k)) stored,
        z int generated always as (computed(k)) stored); insert into @ values (1)'
    q "$(callees 2)"
    every_route_gives 'table @ => 1|2|2|2'
}

@test "they follow the search path of the database" {
    q "create schema app; $(define app.helper 2); $(define helper 1); $(define f 'helper(i)')"
    remember 'create table @ (a int, b int generated always as (f(a)) stored); insert into @ values (1)'
    q 'alter database postgres set search_path = app, public'
    every_route_gives 'select b from @ => 2'
}

@test "a renamed label enforces no constraint that is NOT VALID, and reads no value from its text" {
    q "create type size as enum ('s', 'm'); create domain large as size; create type entry as (s large, p regproc)"
    remember "create table @ (a large, b entry); insert into @ values ('s', ('m', 'abs(int)'::regprocedure))"
    q "alter domain large add check (value <> 's') not valid; alter type size rename value 'm' to 'l'"
    answers <<<"undrop table dropped ;; restore table t to system time $THEN ;; select a, (b).s from t union all select a, (b).s from dropped => s|l s|l"
}

@test "functions run with the stored search path, and with their own time zone" {
    local zoned="alter function public.f set timezone = 'Asia/Tokyo'" body="helper(i) + extract(hour from timestamptz 'epoch')"
    q 'create schema app; alter database postgres set search_path = app, public'
    q "$(define public.helper -i); $(define app.helper i); $(define public.f "$body"); $zoned"
    remember 'create table public.@ (a int, b int generated always as (f(a)) stored); insert into @ values (1); create index on @ (f(a))'
    q "$(define app.helper '2 * i')"
    every_route_gives 'select b from @ where f(a) = 11 => 11'
}

@test "the owner of a database cannot choose the functions that run as a stronger role" {
    q "create role weak; alter database postgres owner to weak; create schema s; create schema other; $(define s.helper i); $(define other.helper '1 / 0');
        $(define s.f 'helper(i)'); create table s.t as select 1 a; alter database postgres set search_path = other, s"
    answers <<<'create index on s.t (s.f(a)) ;; alter database postgres owner to postgres ;; reindex table s.t => 22012'
}

@test "a function that only its callers can resolve gives a warning, and the rows come back" {
    q "create schema app; $(define app.helper i); $(define f 'helper(i)')"
    remember 'set search_path = public, app; create table @ (a int check (f(a) > 0), b int generated always as (f(a)) stored); insert into @ values (1)'
    q "create schema tenant; $(define tenant.helper i)"
    [[ $(q 'begin; undrop table dropped; rollback' 2>&1) == *'old generated values'*'not validated'* ]]
    every_route_gives 'table @ => 1|1'
}

@test "a restore to a time between a change and its REINDEX keeps the index right" {
    q "$(define f i); create table t as select 1 a; create index on t (f(a)); $(define f -i)"
    answers <<<"reindex table t ;; restore table t to system time $(now) ;; select a from t where f(a) = -1 => 1"
}

@test "generated columns are recomputed, and history keeps the old values" {
    q "$(define f i)"
    remember 'create table @ (a int, b int generated always as (f(a)) stored primary key); create index on @ (a) include (b); insert into @ values (1), (2)'
    q "$(define f '10 * i')"
    every_route_gives 'select a from @ where b = 20 ;; select b from @ where a = 1 => 2 10'
    answers <<<"select sum(b) from dropped as of system time $THEN => 3"
}

@test "a generated column that would break a foreign key is refused" {
    q "$(define f i)"
    remember 'create table @ (a int primary key, b int generated always as (f(a)) stored references @); insert into @ values (1)'
    q "$(define f -i)"
    answers <<<"restore table t to system time $THEN ;; undrop table dropped => 23503 WARNING:  01000 23503"
}

# refused_until_defined_again SQLSTATE SQL: the rows 1 and 2 fit only while f is the identity.
refused_until_defined_again() {
    q "$(define f i); create domain positive as int check (f(value) > 0); create type box_of as (p positive)"
    remember "$2; insert into @ values (1), (2)"
    q "delete from t; $(define f 0)"
    every_route_fails "$1"
    q "$(define f 'i + 0')"
    every_route_gives 'select count(*) from @ => 2'
}

@test "rows that have become duplicates are refused" {
    refused_until_defined_again 23505 'create table @ (a int); create unique index on @ (f(a))'
}

@test "rows that have come to exclude each other are refused" {
    refused_until_defined_again 23P01 'create table @ (a int, exclude (f(a) with =))'
}

@test "checks are validated" { refused_until_defined_again 23514 'create table @ (a int check (f(a) > 0))'; }

@test "domains are validated" { refused_until_defined_again 23514 'create table @ (a positive)'; }

@test "domains inside arrays and records are validated" {
    refused_until_defined_again 23514 "create table @ (a int, \"B b\" box_of[] default array[row(1)::box_of])"
}

@test "partition bounds are validated" {
    refused_until_defined_again 23514 'create table @ (a int) partition by list (f(a));
        create table @_a partition of @ for values in (1, 2) partition by hash (a); create table @_b partition of @_a for values with (modulus 1, remainder 0)'
}

@test "without a change, functions that cannot run keep no rows from coming back" {
    q "create table factor as select 1 n; $(define f '(select i * n from factor)'); create table t (a int check (f(a) > 0));
        create index on t (f(a)); insert into t values (1)"
    q 'drop table t, factor'
    [[ $(q 'undrop table t' 2>&1) == *'keeps its old entries'* ]]
    [[ $(q "restore table t to system time $(now)" 2>&1) == *'keeps its old entries'* ]]
    admin job show "$(q "select id from linera_catalog.jobs where kind = 'restore'")" --format json | grep -F 'keeps its old entries'
    answers <<<'undrop table factor ;; select a from t where f(a) = 1 => 1'
}

@test "the notices of an index's function reach neither a job nor its record" {
    in_db postgres "create function f(regclass) returns int immutable language plpgsql as \$\$begin raise notice 'chatter'; return 1; end\$\$;
        create table t as select 'pg_class'::regclass r; create index on t (f(r))"
    q 'create unique index concurrently on t (r) where f(r) = 1'
    admin backup create "$BACKUPS/b"
    run -0 admin restore "$BACKUPS/b" --table t --into copy
    [[ $output != *chatter* ]]
}

@test "a function that a job cannot run is named as the cause, and its old definition is a way out" {
    with_cursor() {
        q "create or replace function f(i int) returns int immutable language plpgsql as
            \$\$declare c cursor for select $1; y int; begin open c; fetch c into y; close c; return y; end\$\$"
    }
    with_cursor i
    remember 'create table @ (a int, b int generated always as (f(a)) stored); insert into @ values (1)'
    with_cursor '2 * i'
    run ! q "restore table t to system time $THEN"
    echo "$output"
    [[ $output == *'cannot evaluate a function'*'only queries and writes'*'old definition'* && $output != *'do not fit'* ]]
    with_cursor i
    every_route_gives 'table @ => 1|1'
}

@test "a copy is consistent if its indexes, checks or generated columns name the table itself" {
    remember "create table @ (id serial primary key, r regclass default '@' check (r = '@'::regclass), s regclass default '@_id_seq',
            g oid generated always as ('@'::regclass::oid) stored, o oid generated always as (tableoid) stored, v int);
        create index on @ (v) where r <> '@'::regclass; create index on @ ((s = '@_id_seq'::regclass));
        insert into @ (v) select generate_series(1, 200)"
    every_route_gives "select count(*) from @ where r <> '@'::regclass and v = 7 ;; select count(*) from @ where (s = '@_id_seq'::regclass) = true ;; with u as (update @ set v = v returning 1) select count(*) from u => 0 200 200"
    q "restore table t to system time $THEN as again"
    answers <<<'select count(*) from again where r = tableoid and g = tableoid and o = tableoid => 200'
    q 'drop table t'
}

@test "an index of a copy follows a constant although no column holds OIDs" {
    remember "create table @ (v int); create index on @ ((v + '@'::regclass::oid::bigint)); insert into @ values (1), (2)"
    every_route_gives "select v from @ where v + '@'::regclass::oid::bigint = 2 + '@'::regclass::oid::bigint => 2"
}

@test "a copy of partitions follows their OIDs, and a check of plain numbers becomes NOT VALID" {
    q "create table p (k int, r regclass, n oid, o oid generated always as (tableoid) stored) partition by list (k);
        create table p_1 partition of p for values in (1); alter table p add constraint plain check (n = 'p'::regclass::oid);
        create index on p (k) where r = 'p_1'::regclass; insert into p values (1, 'p_1', 'p'::regclass)"
    [[ $(q "restore table p to system time $(now) as c" 2>&1) == *'"plain" of table "c_1" is marked NOT VALID'* ]]
    answers <<'SQL'
select o = tableoid from c where k = 1 and r = 'c_1'::regclass => t
select string_agg(conrelid::regclass::text, ',' order by conrelid) from pg_constraint where not convalidated => c,c_1
SQL
    admin range check
}

@test "a restored table warns of the columns that name objects which the target lacks" {
    q "create text search configuration mine (copy = english); create table other ();
        create table t (\"Cf\" regconfig, types regtype[], own regclass, builtin regconfig, empty regclass);
        insert into t values ('mine', '{int4,other}', 't', 'english', null)"
    admin backup create "$BACKUPS/b"
    new_node
    run -0 admin restore "$BACKUPS/b" --table t
    [[ $output == *'column "Cf" of table "t" names objects'*'column "types"'* ]]
    [ "$(grep -c 'names objects' <<<"$output")" = 2 ]
}

@test "a check that fails with 55000 does not stall a restore" {
    q "create function ready(i int) returns bool language plpgsql as \$\$ begin return true; end \$\$"
    remember "create table @ (id serial primary key check (ready(id)));
              alter table @ add check (id <= currval('@_id_seq'));
              insert into @ default values"
    admin restore "$BACKUPS/b" --table t --into from_backup
    q "restore table t to system time $THEN as beside"
    [ "$(q 'table from_backup union all table beside')" = $'1\n1' ]

    q "create or replace function ready(i int) returns bool language plpgsql as \$\$ declare r record; begin return r.x; end \$\$"
    answers <<<"restore table t to system time $THEN => 55000"
}

# field_changes_to TYPE: the field of a type that the lost tables stored.
field_changes_to() {
    q "create collation blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false); create type code as (s varchar(10))"
    remember "create table @ (k int primary key, v code unique); insert into @ values (1, row('abcdefghij'))"
    q "alter table t drop column v; alter type code alter attribute s type $1"
}

every_route_refuses_the_type() {
    refused 'has other columns' "$BACKUPS/b" --table t --into from_backup
    answers <<<"restore table t to system time $THEN as beside ;; restore table t to system time $THEN ;; undrop table dropped => 55000 55000 55000"
}

@test "values are refused if a field has another collation" {
    field_changes_to 'varchar(10) collate blind'
    every_route_refuses_the_type
}

@test "values are refused if a field has become shorter" {
    field_changes_to 'varchar(2)'
    every_route_refuses_the_type
}

@test "values come back if a field has become longer" {
    field_changes_to 'varchar(20)'
    every_route_gives "select k from @ where v = row('abcdefghij')::code => 1"
}

@test "the values of an impure function are kept, even if it was replaced" {
    local body="returns uuid immutable language plpgsql as 'begin return uuidv4(); end'" values
    q "create extension hstore; create function f(int) $body"
    remember 'create table @ (k int, u uuid generated always as (f(k)) stored); insert into @ values (1)'
    values=$(q "(select u from t union all select u from dropped) as of system time $THEN" | sort)
    q 'drop extension hstore'
    [[ $(q 'begin; undrop table dropped; rollback' 2>&1) == *'keeps its old generated values'* ]]
    q "create or replace function f(int) ${body/uuidv4/uuidv7}"
    every_route_gives 'select count(u) from @ => 1'
    [ "$(q 'select u from t union select u from beside union select u from from_backup union select u from dropped' | sort)" = "$values" ]
}

@test "a copy keeps the values of an impure function of an OID" {
    q "create function f(regclass) returns int immutable language plpgsql as \$\$begin return (random() * 1e9)::int; end\$\$; create table o ();
        create table t (k int, n int generated always as (f('o')) stored); insert into t values (1), (2)"
    [[ $(q 'create database copy template postgres' 2>&1) == *'column "n" of table "t" keeps values'* ]]
    [ "$(in_db copy 'table t')" = "$(q 'table t')" ]
}

@test "a copy is refused for a check that compares a translated OID with an oid column" {
    q "create table o (); create table t (o oid constraint same check (o = 'o'::regclass::oid)); insert into t values ('o'::regclass)"
    [[ $(q 'create database copy template postgres' 2>&1) == ERROR*'check "same" of table "t" may not hold'* ]]
}

@test "an expired check on the clock refuses no table after a new label, a new name or a recomputed column" {
    q "create type state as enum ('open'); $(define f i); $(define g i); create table clock as select 0 as hour;
        create function hour() returns int language sql as 'select hour from clock'"
    remember "create table @ (a int, s state, b int generated always as (g(a)) stored, check (s = 'open' and f(a) > hour()), check (b < 100));
        insert into @ values (1, 'open')"
    q "update clock set hour = 5; alter type state add value 'done'; alter function f rename to renamed; $(define g 'i * 100')"
    [[ $(q 'undrop table dropped' 2>&1) == *ERROR*'"dropped_b_check"'* ]]
    q "$(define g 'i * 10')"
    [[ $(q 'begin; undrop table dropped; rollback' 2>&1) == *'not validated against constraint'* ]]
    every_route_gives 'select b from @ => 10'
}

@test "each generated column that cannot be rewritten gets a warning" {
    q "create table gone (); $(define f i); $(define reads '(select i from gone limit 1)')"
    remember 'create table @ (a int, b int generated always as (f(a)) stored, c int generated always as (f(a)) stored); insert into @ values (1);
        create index on @ (reads(a))'
    q "drop table gone; $(define f -i)"
    [[ $(q 'undrop table dropped' 2>&1) == *'column "b"'*'keeps its old'*'column "c"'*'keeps its old'* ]]
}

@test "a check follows the function of a cast that to_json() finds" {
    local cast='create or replace function as_json(size) returns json immutable language sql as'
    q "create type size as enum ('s'); $cast 'select to_json(1)'; create cast (size as json) with function as_json"
    remember "create table @ (s size check (to_json(s)::text = '1')); insert into @ values ('s')"
    q "$cast 'select to_json(2)'"
    every_route_fails 23514
}

@test "unrelated changes leave the values of a function that was replaced before the rows were lost" {
    q "$(define f i); $(define g "f(i) * (length(to_tsvector('english', 'cat')) = 1)::int"); create table other (); create role r"
    q 'create table t (a int check (g(a) > 0), b int generated always as (g(a)) stored); insert into t values (1)'
    q "$(define f -i)"
    THEN=$(now)
    q "drop table t"
    q "alter table other add c int; $(define unrelated 1); create type mood as enum (); grant create on schema public to public; alter role r set search_path = s;
        create cast (point as mood) with inout; create function g(text, text) returns int return 1; create extension citext"
    [[ $(q 'undrop table t' 2>&1) == *'may have been replaced before'* ]]
    q "restore table t to system time $THEN as beside"
    answers <<<'table t ;; table beside => 1|1 1|1'
}

@test "derived data that depends on the time zone of its writers is kept" {
    q "create function day(timestamptz) returns date immutable language sql as 'select \$1::date';
        create function text_of(timestamptz) returns text immutable language plpgsql as 'begin return to_json(\$1); end';
        create function xml_of(timestamptz) returns text immutable language plpgsql as 'begin return xmlelement(name a, \$1); end'"
    PGTZ=Asia/Tokyo remember "create table @ (at timestamptz, j text generated always as (text_of(at)) stored, x text generated always as (xml_of(at)) stored);
        create unique index on @ (day(at)); insert into @ values ('2020-01-01 12:00'), ('2020-01-02 05:00')"
    q 'create view unrelated as select 1; alter function text_of immutable strict; alter function xml_of strict'
    admin restore "$BACKUPS/b" --table t --into from_backup
    q "restore table t to system time $THEN"
    [[ $(q 'undrop table dropped' 2>&1) == *'keeps its old entries'* ]]
    for table in from_backup t dropped; do
        PGTZ=Asia/Tokyo answers <<<"select j like '%+09:00%', x like '%+09:00%' from $table where day(at) = '2020-01-02' => t|t"
    done
}

@test "an index is verified if only late rows make a nested function read a table" {
    q "create table factor as select 1 n; $(define reads 'i * n from factor'); $(define f 'case when i > 500 then reads(i) else i end')"
    remember 'create table @ as select generate_series(1, 501) a; create index on @ (f(a))'
    q 'update factor set n = 2'
    every_route_gives 'select a from @ where f(a) = 1002 => 501'
}

@test "a nested function is followed in each step, also after one that has written" {
    q "$(define zoned "i + extract(hour from to_timestamp(0))"); $(define f 'zoned(i)'); $(define nested i); $(define g 'nested(i)')"
    remember 'create table @ (a int, b int); insert into @ values (1, 1); create index on @ (f(a)); create index on @ (f(b))'
    q 'create table checked (a int check (g(a) < 5), b int generated always as (g(a)) stored); insert into checked values (1)'
    q 'drop table checked'
    q "$(define zoned "i + 1 + extract(hour from to_timestamp(0))"); $(define nested 'i + 5')"
    [[ $(q 'undrop table checked' 2>&1) == *ERROR*'"checked_a_check"'* ]]
    [[ $(q 'begin; undrop table dropped; rollback' 2>&1) == *'depends on settings'* ]]
    every_route_gives 'select a from @ where f(a) = 2 ;; select a from @ where f(b) = 2 => 1 1'
}

@test "a restore rebuilds only those indexes on the time zone that were rebuilt or replaced since" {
    local hour='extract(hour from to_timestamp(0))'
    PGTZ=Asia/Tokyo q "$(define f "i + 0 * $hour"); $(define g "i + $hour"); create table t as select 1 a, 1 b;
        create index by_a on t (f(a)); create index by_b on t (f(b)); create index on t (g(a))"
    q "$(define f "i + 1 + 0 * $hour")"
    THEN=$(now)
    q 'reindex index by_a; drop index by_b; create index by_b on t (f(b))'
    q "restore table t to system time $THEN"
    PGTZ=Asia/Tokyo answers <<<'select a from t where f(a) = 2 ;; select a from t where f(b) = 2 ;; select a from t where g(a) = 10 => 1 1 1'
}

@test "an index that its writers compute with another search path keeps its entries" {
    export PGOPTIONS="$PGOPTIONS -c search_path=app,public"
    q "create schema app; $(define app.helper 2); $(define public.helper 1); $(define public.f 'helper(i)');
        create table public.t (a int); create index on t (f(a)); insert into t values (1)"
    THEN=$(now)
    q 'create view unrelated as select 1'
    q "restore table t to system time $THEN"
    answers <<<'select a from t where f(a) = 2 => 1'
}

@test "the output settings of the session that undrops a table change no generated text" {
    q "create domain ratio as float8; create table t (r ratio, s text generated always as (r::text) stored); insert into t values (1 / 3.0)"
    q 'drop table t'
    q 'alter domain ratio add check (value > 0) not valid'
    q 'set extra_float_digits = 0; undrop table t'
    answers <<<'select s from t => 0.3333333333333333'
}

@test "an online index build has the time zone of its session" {
    q "alter database postgres set timezone = 'Asia/Tokyo'; $(define f 'extract(hour from to_timestamp(i))'); create table t as select 0 a"
    PGTZ=America/Lima q 'create index concurrently on t (f(a))'
    PGTZ=America/Lima answers <<<'select a from t where f(a) = 19 => 0'
}

@test "a partition key follows a nested function that reads a setting" {
    q "$(define zoned "extract(hour from to_timestamp(i))"); $(define f 'zoned(i)')"
    q 'create table p (a int) partition by list (f(a)); create table p0 partition of p for values in (0); insert into p values (1)'
    q "drop table p"
    q "$(define zoned "extract(hour from to_timestamp(i)) + 1")"
    answers <<<'undrop table p => 23514'
    q "$(define zoned "extract(hour from to_timestamp(i))"); $(define next "extract(hour from to_timestamp(i)) + 1");
        alter function zoned rename to old; alter function next rename to zoned"
    answers <<<'undrop table p => 23514'
}

@test "a domain below a multirange is validated" {
    q "$(define f i); create domain positive as int check (f(value) > 0); create type span as range (subtype = positive)"
    remember "create table @ (s span_multirange); insert into @ values ('{[1,2]}')"
    q "$(define f -i)"
    every_route_fails 23514
}

@test "a warning counts the generated values that are replaced" {
    q "$(define f i)"
    remember 'create table @ (a int, b int generated always as (f(a)) stored); insert into @ values (0), (1), (2)'
    q "$(define f -i)"
    [[ $(q 'undrop table dropped' 2>&1) == *WARNING*'has changed 2 of its values'* ]]
    [[ $(q "restore table t to system time $THEN" 2>&1) == *WARNING*'has changed 2 of its values'* ]]
}

@test "a string that looks like a stored reference is no dependency" {
    local oid
    q "create type mood as enum ('ok')"
    oid=$(q "select 'mood'::regtype::oid")
    q "create table t (s text default '........object.$oid' check (s <> '''$oid''::regtype'));
        create view v as select '\"........object.$oid\"' as s; create index on t ((s || '/*........object.$oid*/'))"
    answers <<<"select count(*) from pg_depend where refobjid = $oid and deptype = 'n' ;; drop type mood ;; table v ;; insert into t default values returning s => 0 \"........object.$oid\" ........object.$oid"
}
