#!/usr/bin/env bats
# Index entries, generated columns and partition keys do not depend on the session that computes them.
bats_require_minimum_version 1.5.0
load common
load as-of

setup() { start_node; }
admin() { linera-admin --http "127.0.0.1:$HTTP_PORT" "$@"; }
define() { echo "create or replace function $1 immutable ${3:-} language plpgsql as \$\$begin return $2; end\$\$"; }
uses_index() { [[ $(q "set enable_seqscan = off; $1; explain select from t where $2") == *'Index Cond'* ]]; }

@test "writers, readers, builds and REFRESH use the search path of the definition" {
    q "create schema app; $(define 'public.norm(s text) returns text' 'upper(s)'); $(define 'app.norm(s text) returns text' 'lower(s)');
        $(define 'app.key(s text) returns text' 'norm(s)'); $(define 'app.valid(s text) returns bool' 'norm(s) = lower(s)');
        create table t (s text); insert into t values ('Ann')"
    q "set search_path = app, public; create unique index on t (key(s)); alter table t add g text generated always as (key(s)) stored;
        alter table t add check (valid(s)) not valid; create materialized view public.m as select key('Ann')"
    PGOPTIONS='-c search_path=app,public' q 'create index concurrently on t (key(s), s)'
    answers <<'SQL'
set enable_seqscan = off ;; select g from t where app.key(s) = 'ann' ;; select s from t where app.key(s) = app.key('ANN') => ann Ann
set enable_indexscan = off ;; select g from t where app.key(s) = 'ann' ;; select app.key('Ann') => ann ANN
refresh materialized view m ;; table m ;; alter table t validate constraint t_s_check ;; alter table t drop constraint t_s_check => ann
insert into t values ('ANN') ;; insert into t values ('Bob') returning g ;; reindex table t ;; show search_path => 23505 bob "$user", public
SQL
    admin range check
}

@test "the owner of a table cannot choose the path on which a reader calls another role's function" {
    q "create role weak; create schema own authorization weak; $(define 'helper(i int) returns int' i); $(define 'f(i int) returns int' 'helper(i)')"
    q "set role weak; set search_path = own, public; $(define 'own.helper(i int) returns int' -i); create table own.t as select 1 a; create index on t (f(a))"
    answers <<<'select f(a), f(2) from own.t ;; alter function f owner to weak ;; select f(a) from own.t => 1|2 -1'
}

@test "a definition from a dump also finds what only its writers' path has" {
    q "create schema app; $(define 'app.helper(i int) returns int' -i); $(define 'f(i int) returns int' 'helper(i)')"
    q "set search_path = ''; create table public.t (a int, g int generated always as (public.f(a)) stored)"
    answers <<<'set search_path = app, public ;; insert into t values (1) returning g => -1'
}

@test "a function still finds a helper whose schema was renamed" {
    q "create schema util; $(define 'util.helper(i int) returns int' -i); $(define 'f(i int) returns int' 'helper(i)')"
    q "set search_path = public, util; create table t as select 1 a; create index on t (f(a)); alter schema util rename to tools"
    answers <<<'set search_path = public, tools ;; insert into t values (2) ;; select f(a) from t where f(a) = -2 => -2'
    q 'alter database postgres set search_path = public, tools'
    admin range check
}

@test "nobody runs code through a stored schema name that is free again, or through the path of a REINDEX" {
    q "create role weak; grant create on database postgres to weak; create schema util; $(define 'util.helper(i int) returns int' i);
        $(define 'f(i int) returns int' 'helper(i)'); $(define 'g(s varchar) returns text' 'lower(s)');
        set search_path = util, public; create table public.t as select 1 a, 'A'::varchar s; create index on t (f(a)); create index on t (g(s));
        alter schema util rename to tools; alter database postgres set search_path = tools, public"
    q "set role weak; create schema util; $(define 'util.helper(i int) returns int' -i); $(define 'util.lower(s varchar) returns text' '1 / 0')"
    answers <<<'select f(a) from t ;; set search_path = public, util ;; reindex table t => 1'
    q "grant create on schema public to weak; set role weak; $(define 'public.lower(s varchar) returns text' '1 / 0')"
    answers <<<"set search_path = '' ;; select public.g(s) from public.t => a"
}

@test "a build finds a helper in another role's schema, as the writers do" {
    q "create role other; create schema lib authorization other; $(define 'lib.helper(i int) returns int' -i); $(define 'f(i int) returns int' 'helper(i)')"
    q "create table t as select 1 a"
    answers <<<'set search_path = public, lib ;; create unique index on t (f(a)) ;; create materialized view m as select f(1) ;; insert into t values (1) => 23505'
    admin range check
}

@test "an empty table follows the time zone that is stored for its database or owner later" {
    local tables="create table @ (at timestamptz, d date generated always as (day(at)) stored) partition by list (day(at));
        create table @1 partition of @ for values in ('2020-01-02'); create table @2 partition of @ default"
    q "$(define 'day(t timestamptz) returns date' t); ${tables//@/vacant}; ${tables//@/used}; insert into used values ('2020-01-01 20:00Z')"
    PGDATABASE=defaultdb q "alter database postgres set timezone = 'Asia/Tokyo'"
    answers <<'SQL'
insert into vacant values ('2020-01-01 20:00Z') returning tableoid::regclass, d => vacant1|2020-01-02
insert into used values ('2020-01-01 20:00Z') returning tableoid::regclass, d => used2|2020-01-01
SQL
    q "create role app; alter role app set timezone = 'Pacific/Kiritimati'; drop table vacant, used;
        create table own (at timestamptz, d date generated always as (day(at)) stored); alter table own owner to app;
        insert into own values ('2020-01-01 12:00Z')"
    q 'create database copy'
    linera-dump sql postgres | linera-dump restore - --database copy
    [ "$(q 'select d from own') $(PGDATABASE=copy q 'select d from own')" = '2020-01-02 2020-01-02' ]
}

@test "a loaded dump takes the database's settings, and an index changes no call on another table" {
    export LINERA_URL=postgresql://postgres@127.0.0.1:$SQL_PORT/postgres
    q "alter database postgres set timezone = 'Asia/Tokyo'; create schema util; alter database postgres set search_path = public, util"
    q "$(define 'util.inner_day(t timestamptz) returns date' t); $(define 'day(t timestamptz) returns date' 'inner_day(t)');
        $(define 'parsed(s text) returns date' s::date); create table other (at timestamptz);
        create table t (at timestamptz, d date generated always as (day(at)) stored, s text, p date generated always as (parsed(s)) stored);
        create unique index on t (day(at)); insert into t (at, s) values ('2020-01-01 20:00Z', '01/02/2020'); insert into other select at from t"
    PGTZ=UTC answers <<<'select day(t.at), day(other.at) from t, other => 2020-01-02|2020-01-01'
    q 'create database copy'
    linera-dump sql postgres -o "$BATS_TEST_TMPDIR/dump"
    linera-dump restore "$BATS_TEST_TMPDIR/dump" --database copy
    PGDATABASE=copy answers <<<"select d, day(at), p from t ;; insert into t values ('2020-01-02 03:00Z') => 2020-01-02|2020-01-02|2020-01-02 23505"
}

@test "a check that only holds when a row is written stops neither an undo nor a new column" {
    q "create type state as enum ('open', 'done'); create table allowed as select 1 k; create domain later as timestamptz check (value >= now());
        create function is_allowed(int) returns bool language sql as 'select exists (select from allowed where k = \$1)';
        create table t (k int check (is_allowed(k)), s state, due later check (s = 'done' or due >= now()))"
    q "insert into t values (1, 'open', now()); delete from allowed"
    q 'drop table t'
    answers <<<"undrop table t ;; alter table t add r float8 default random() ;; select k from t ;; insert into t values (1, 'done') => 1 23514"
    q "create function is_own(s text) returns bool language plpgsql as 'begin return s = current_setting(''app.tenant''); end';
        create function is_recent(at timestamptz) returns bool language plpgsql as 'begin return at >= now(); end';
        create function is_small(i int) returns bool language plpgsql as 'begin return i < 9; end';
        create table u (s text check (is_own(s)), at timestamptz check (is_recent(at)), i int check (is_small(i)));
        set app.tenant = 'a'; insert into u values ('a', now(), 5)"
    answers <<'SQL'
drop table u ;; undrop table u ;; drop table u =>
create or replace function is_small(i int) returns bool language plpgsql as 'begin return i < 5; end' ;; undrop table u => 23514
SQL
}

@test "the time zone and the styles are those of the definition, also around a function's own SET clause" {
    q "$(define 'inner_hour(t timestamptz) returns text' 'extract(hour from t)' "set timezone = 'UTC' set search_path = pg_catalog");
        $(define 'shown(t timestamptz) returns text' "inner_hour(t) || '/' || t || '/' || inner_hour(t) || '/' || current_setting('timezone')");
        $(define 'day(t timestamptz) returns date' t)"
    q "set timezone = 'Asia/Tokyo'; set datestyle = german;
        create table t (at timestamptz, g text generated always as (shown(at)) stored) partition by list (day(at));
        create table first partition of t for values in ('2020-01-01'); create table second partition of t for values in ('2020-01-02');
        create index on t (shown(at))"
    PGTZ=America/Lima answers <<'SQL'
insert into t values ('2020-01-01 20:00Z') returning tableoid::regclass, g, at => second|20/02.01.2020 05:00:00 JST/20/Asia/Tokyo|2020-01-01 15:00:00-05
select count(*) from t where day(at) = '2020-01-02' ;; select count(*) from t where day(at) = '2020-01-01' => 1 0
alter table t detach partition second ;; alter table t attach partition second for values in ('2020-01-02') =>
SQL
    [[ $(PGTZ=America/Lima q "explain select from t where day(at) = '2020-01-02'") != *first* ]]
    admin range check
}

@test "a session that prints floats or bytes differently writes the same entries, and reads none" {
    q "create table t (x float8, b bytea, g text generated always as (b::text) stored); create unique index on t ((x::text)); insert into t values (1 / 3.0, 'a')"
    answers <<'SQL'
set extra_float_digits = -9 ;; insert into t values (1 / 3.0) ;; set enable_seqscan = off ;; select g from t where x::text = '0.333333' => 23505 \x61
set bytea_output = escape ;; insert into t values (1, 'b') returning g => \x62
set enable_seqscan = off ;; prepare p as select count(*) from t where x::text = '0.333333' ;; execute p ;; set extra_float_digits = -9 ;; execute p => 0 1
SQL
    uses_index 'set extra_float_digits = 3' "x::text = '1'"
    admin range check
}

@test "the dialect changes only if no stored value or check depends on it" {
    local definition
    q "create operator ~!~ (rightarg = text, function = quote_ident)"
    q 'create database other'
    for definition in 'table x (w text) partition by list (quote_ident(w))' 'table x (w text, q text generated always as (~!~ w) stored)' \
        'table x (w text check (quote_ident(w) = w))' 'domain x numeric check (value ^ 2 > 0)'; do
        q "create $definition"
        PGDATABASE=other answers <<<'alter database postgres dialect 17 ;; create database copy template postgres dialect 17 => 55000 55000'
        q "drop ${definition%% *} x"
    done
    q "create table gone (w text check (quote_ident(w) = w)); insert into gone values ('system_user')"
    q "drop table gone; create table t (w text check (w <> 'quote_ident(')); create unique index on t ((~!~ w)); insert into t values ('system_user')"
    PGDATABASE=other q 'alter database postgres dialect 17'
    answers <<<"set enable_seqscan = off ;; select w from t where (~!~ w) = '\"system_user\"' ;; insert into t values ('system_user') => system_user 23505"
    admin range check
    answers <<<'undrop table gone ;; reindex table t => 23514'
    uses_index 'set work_mem = 4096' "(~!~ w) = 'a'"
}
