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

@test "indexes follow whatever a function finds by name" {
    local bodies=('overloaded(i)' 'sqrt(i)' '(row(i, 2)::pair).x' '(select n from direct)' 'through_view()' 'a.helper(i)'
        'cardinality(enum_range(null::size))' '(row(i, 2)::template).x') n indexes='' queries='' expected=''
    q "$(define overloaded 1); create function overloaded(bigint) returns int return 2; $(define sqrt 7); create type pair as (x int, y int);
        create view direct as select 1 n; $(define behind 1); create view indirect as select behind(0) n;
        create function through_view() returns int return (table indirect); create schema a; create schema b; $(define a.helper 1);
        $(define b.helper 2); create type size as enum ('s'); create table template (x int, y int)"
    for n in "${!bodies[@]}"; do
        q "$(define "f$n" "${bodies[n]}")"
        indexes+="; create index on @ (f$n(k))" queries+="select k from @ where f$n(k) = 2 ;; " expected+=' 4'
    done
    remember "create table @ as select 4 k$indexes"
    q "drop function overloaded(int); alter function sqrt(int) rename to seven; drop type pair; create type pair as (y int, x int);
        create or replace view direct as select 2 n; $(define behind 2); alter schema a rename to c; alter schema b rename to a;
        alter type size add value 'm'; alter table template rename x to z; alter table template rename y to x"
    every_route_gives "${queries% ;; } =>$expected"
}

# The configuration "conf" drops stop words once this has run.
STOP_WORDS='alter text search dictionary words (stopwords = english)'
search_objects() {
    q 'create text search dictionary words (template = simple); create text search configuration conf (copy = simple);
        alter text search configuration conf alter mapping for asciiword with words'
}

@test "indexes follow text search objects whose names a function computes" {
    search_objects
    q "create function by_config(l text, w text) returns int immutable language sql as 'select length(to_tsvector(l::regconfig, w))';
        create function by_dictionary(d text, w text) returns int immutable return cardinality(ts_lexize(d::regdictionary, w))"
    remember "create table @ as select 'conf' l, 'words' d, 'the' w; create index on @ (by_config(l, w)); create index on @ (by_dictionary(d, w))"
    q "$STOP_WORDS; reindex table t"
    every_route_gives 'select w from @ where by_config(l, w) = 0 ;; select w from @ where by_dictionary(d, w) = 0 => the the'
}

@test "an index follows the default text search configuration" {
    search_objects
    q "alter database postgres set default_text_search_config = 'public.conf';
        create function f(w text) returns int immutable language sql as 'select length(to_tsvector(w))'"
    remember "create table @ (w text, x int generated always as (f(w)) stored); create index on @ (f(w)); insert into @ values ('the')"
    q 'create text search configuration unrelated (copy = simple)'
    q "restore table t to system time $THEN as early"
    answers <<<'select w from early where f(w) = 1 ;; drop table early => the'
    q "$STOP_WORDS"
    every_route_gives 'select x from @ where f(w) = 0 => 1'
}

@test "indexes follow the names that reg values print" {
    q "create table o (); create function f(regclass) returns text immutable language sql as 'select \$1::text'"
    remember "create table @ as select 'o'::regclass a; create index on @ (f(a))"
    q 'alter table o rename to o2'
    answers <<<"undrop table dropped ;; restore table t to system time $THEN ;; select a from dropped where f(a) = 'o2' ;; select a from t where f(a) = 'o2' => o2 o2"
}

@test "UNDROP SCHEMA follows a function that the transaction of the DROP has replaced" {
    q "create schema s; $(define s.f i); create table s.t as select 1 a; create index on s.t (s.f(a))"
    q "$(define s.f -i); drop schema s cascade"
    answers <<<'undrop schema s ;; select a from s.t where s.f(a) = -1 => 1'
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
    every_route_gives 'select b from @ where f(a) = 11 => 10'
}

@test "the owner of a database cannot choose the functions that run as a stronger role" {
    q "create role weak; alter database postgres owner to weak; create schema s; create schema other; $(define s.helper i); $(define other.helper '1 / 0');
        $(define s.f 'helper(i)'); create table s.t as select 1 a; alter database postgres set search_path = other, s"
    answers <<<'create index on s.t (s.f(a)) ;; alter database postgres owner to postgres ;; create index on s.t (s.f(a)) => 22012'
}

@test "a restore to a time between a change and its REINDEX keeps the index right" {
    q "$(define f i); create table t as select 1 a; create index on t (f(a)); $(define f -i)"
    answers <<<"reindex table t ;; restore table t to system time $(now) ;; select a from t where f(a) = -1 => 1"
}

@test "generated columns keep their values, and so their keys" {
    q "$(define f i)"
    remember 'create table @ (a int primary key, b int generated always as (f(a)) stored unique references @); insert into @ values (1), (2)'
    q "$(define f '10 * i')"
    every_route_gives 'select a from @ where b = 2 ;; select b from @ where a = 1 => 2 1'
}

@test "a refusal names the rows that violate a check, a domain or a bound" {
    q "$(define f i); create domain positive as int check (f(value) > 0)"
    remember 'create table @ (a int constraint above check (f(a) > 0)); insert into @ select generate_series(1, 9)'
    q 'create table d (a positive); create table p (a int) partition by range (f(a)); create table p1 partition of p for values from (1) to (10);
        insert into d values (1), (8); insert into p values (1), (8)'
    q "drop table d, p; $(define f 'i - 7')"
    [[ $(q 'undrop table dropped' 2>&1) == *'"above"'*'contains (1).'*'contains (5). Number of failing rows: 7.'* ]]
    [[ $(q "restore table t to system time $THEN" 2>&1) == *'"above"'*'contains (1).'* ]]
    [[ $(q 'undrop table d' 2>&1) == *'"positive_check"'*'contains (1). Number of failing rows: 1.'* ]]
    [[ $(q 'undrop table p' 2>&1) == *'partition constraint'*'"p1"'*'contains (1). Number of failing rows: 1.'* ]]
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

@test "a function that cannot run leaves its index outdated, and refuses a check" {
    q "create table factor as select 1 n; $(define f '(select i * n from factor)'); create table t as select 1 a; create unique index on t (f(a));
        create table checked (a int check (f(a) > 0)); insert into checked values (1)"
    stop_rebuilds
    q 'drop table t, checked, factor'
    [[ $(q 'undrop table t' 2>&1) == *'is outdated until you run REINDEX'* ]]
    [[ $(q "restore table t to system time $(now)" 2>&1) == *'is outdated'* ]]
    admin job show "$(q "select id from linera_catalog.jobs where kind = 'restore'")" --format json | grep -F 'is outdated'
    answers <<'SQL'
undrop table checked ;; undrop table factor ;; undrop table checked => 42P01
select a from t where f(a) = 1 ;; insert into t values (2) ;; reindex table t ;; insert into t values (1) => 1 55000 23505
SQL
}

@test "the notices of an index's function reach neither a job nor its record" {
    in_db postgres "create function f(regclass) returns int immutable language plpgsql as \$\$begin raise notice 'chatter'; return 1; end\$\$;
        create table t as select 'pg_class'::regclass r; create index on t (f(r))"
    q 'create unique index concurrently on t (r) where f(r) = 1'
    admin backup create "$BACKUPS/b"
    run -0 admin restore "$BACKUPS/b" --table t --into copy
    [[ $output != *chatter* ]]
}

@test "a check that a job cannot run is named as the cause, and another definition is a way out" {
    q "create function f(i int) returns int immutable language plpgsql as
        \$\$declare c cursor for select i; y int; begin open c; fetch c into y; close c; return y; end\$\$"
    remember 'create table @ (a int check (f(a) > 0)); insert into @ values (1)'
    run ! q "restore table t to system time $THEN"
    [[ $output == *'cannot evaluate a function'*'only queries and writes'*'Replace the function'* && $output != *'do not fit'* ]]
    q "$(define f i)"
    every_route_gives 'table @ => 1'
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

@test "a copy of partitions follows their OIDs, and is refused for a check of plain numbers" {
    q "create table p (k int, r regclass, n oid, o oid generated always as (tableoid) stored) partition by list (k);
        create table p_1 partition of p for values in (1); alter table p add constraint plain check (n = 'p'::regclass::oid);
        create index on p (k) where r = 'p_1'::regclass; insert into p values (1, 'p_1', 'p'::regclass)"
    [[ $(q "restore table p to system time $(now) as c" 2>&1) == ERROR*'"plain" is violated by rows of relation "c_1"'* ]]
    q 'alter table p drop constraint plain'
    q "restore table p to system time $(now) as c"
    answers <<<"select o = tableoid from c where k = 1 and r = 'c_1'::regclass => t"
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
    q "create function f(int) $body"
    remember 'create table @ (k int, u uuid generated always as (f(k)) stored); insert into @ values (1)'
    values=$(q "(select u from t union all select u from dropped) as of system time $THEN" | sort)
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

@test "a check on the clock is not evaluated, even if it calls a function" {
    q "create type state as enum ('open'); $(define f i)"
    remember "create table @ (a int, at timestamptz check (at >= now())); insert into @ values (1, now())"
    q "create table calls (at timestamptz check (at >= now() and f(1) = 1)); insert into calls values (now())"
    q "drop table calls; alter type state add value 'done'; alter function f rename to renamed"
    answers <<<'undrop table calls ;; select count(*) from calls => 1'
    every_route_gives 'select a from @ => 1'
}

@test "a check follows the function of a cast that to_json() finds" {
    local cast='create or replace function as_json(size) returns json immutable language sql as'
    q "create type size as enum ('s'); $cast 'select to_json(1)'; create cast (size as json) with function as_json"
    remember "create table @ (s size check (to_json(s)::text = '1')); insert into @ values ('s')"
    q "$cast 'select to_json(2)'"
    every_route_fails 23514
}

@test "derived data keeps the time zone of its definition" {
    q "create function day(timestamptz) returns date immutable language sql as 'select \$1::date';
        create function text_of(timestamptz) returns text immutable language plpgsql as 'begin return to_json(\$1); end';
        create function xml_of(timestamptz) returns text immutable language plpgsql as 'begin return xmlelement(name a, \$1); end'"
    PGTZ=Asia/Tokyo remember "create table @ (at timestamptz, j text generated always as (text_of(at)) stored, x text generated always as (xml_of(at)) stored);
        create unique index on @ (day(at)); insert into @ values ('2020-01-01 12:00'), ('2020-01-02 05:00')"
    q 'create view unrelated as select 1; alter function text_of immutable strict; alter function xml_of strict'
    admin restore "$BACKUPS/b" --table t --into from_backup
    q "restore table t to system time $THEN"
    [ -z "$(q 'undrop table dropped' 2>&1)" ]
    for table in from_backup t dropped; do
        answers <<<"select j like '%+09:00%', x like '%+09:00%' from $table where day(at) = '2020-01-02' => t|t"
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
    q 'create table checked (a int check (g(a) < 5)); insert into checked values (1)'
    q 'drop table checked'
    q "$(define zoned "i + 1 + extract(hour from to_timestamp(0))"); $(define nested 'i + 5')"
    [[ $(q 'undrop table checked' 2>&1) == *ERROR*'"checked_a_check"'* ]]
    every_route_gives 'select a from @ where f(a) = 2 ;; select a from @ where f(b) = 2 => 1 1'
}

@test "an index keeps the search path of its definition" {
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

@test "a string that looks like a stored reference is no dependency" {
    local oid
    q "create type mood as enum ('ok')"
    oid=$(q "select 'mood'::regtype::oid")
    q "create table t (s text default '........object.$oid' check (s <> '''$oid''::regtype'));
        create view v as select '\"........object.$oid\"' as s; create index on t ((s || '/*........object.$oid*/'))"
    answers <<<"select count(*) from pg_depend where refobjid = $oid and deptype = 'n' ;; drop type mood ;; table v ;; insert into t default values returning s => 0 \"........object.$oid\" ........object.$oid"
}
