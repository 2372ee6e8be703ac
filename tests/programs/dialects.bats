#!/usr/bin/env bats
# The dialects 15 and 17: choosing one, what changes with it, and what must not.
bats_require_minimum_version 1.5.0
load common
load as-of
load cluster
load dumps

setup() { cd "$BATS_TEST_TMPDIR" || return; }

@test "the dialect 17 answers as PostgreSQL 17 does" {
    start_node mem: --default-dialect 17
    PGOPTIONS='-c timezone=UTC' psql -X -q -e <"$ROOT/tests/programs/sql/dialect-17.sql" >out 2>&1
    diff -u "$ROOT/tests/programs/sql/dialect-17.out" out
}

@test "a database has the dialect of its template, until its owner changes it for new sessions" {
    start_node
    answers <<'SQL'
show server_version_num ;; show linera.dialect ;; set linera.dialect = 17                            => 150000 15 55P02
create role dev login createdb ;; create database new dialect 17 ;; create database old owner dev    =>
create database copy template new ;; \c copy ;; show server_version_num ;; select 1 is not null, 0x10 => 170000 t|16
\c old dev ;; alter database new dialect 15 ;; alter database old dialect 16                         => 42501 22023
\c old dev ;; alter database old dialect 17 ;; show linera.dialect ;; \c ;; show linera.dialect      => 15 17
SQL
    run ! q "select '1' is json"
    [[ $output == *"DIALECT 17"* ]]
}

@test "LOCALE 'C' means C in the dialect 15 too" {
    start_node
    q "create database released locale 'C'"
    answers <<'SQL'
\c released ;; select upper('é'), datctype from pg_database where datname = 'released'               => é|C
create database exact locale 'C' exact_locale true ;; \c exact ;; select upper('é'), 'é' ilike 'É'   => é|f
SQL
}

@test "pg_dump --create keeps a database's locale and dialect" {
    start_node
    q "create database exact locale 'C' exact_locale true"
    PGDATABASE=exact q "create table t (s text, u text generated always as (upper(s)) stored); insert into t values ('é')"
    pg_dump --create exact >dump.sql
    q 'drop database exact'
    psql -X -q -v ON_ERROR_STOP=1 -f dump.sql
    answers <<'SQL'
\c exact ;; select u, datctype from t, pg_database where datname = 'exact'                                => é|C
create table t () ;; alter database postgres set linera.locale = 'C'                                      => 55000
drop table t ;; alter database postgres set linera.locale = 'C' ;; alter database exact set linera.locale = 'en' => 55000 22023
alter database exact set "linera.dialect" to '17' ;; select setconfig from pg_db_role_setting ;; \c exact ;; show linera.dialect => {linera.dialect=17,linera.locale=C} 17
SQL
    linera-dump schema exact | refute grep 'linera\.locale'
}

names_work() {
    answers <<'SQL'
select * from who order by 1 ;; refresh materialized view counted ;; table counted       => 1|ann|a 2|bob|b 2|b
select by_sql(1), by_atomic(1), by_plpgsql(2)                                            => anna|anna|bobbbob
insert into logins (id, "system_user", doc) values (3, 'cy', '{"k": "c"}') returning note, shout => own 7c|CYc
set enable_seqscan = off ;; select id from logins where "json_value"(doc, 'k') = 'c' and "system_user" is not null => 3
delete from logins where id = 3 ;; delete from seen returning *                          => cyc
insert into logins (id, "system_user") values (4, '') ;; select '{}'::keyed              => 23514 23514
set role reader ;; select id from logins                                                 => 1
SQL
}

@test "names that PostgreSQL 17 reserves keep their meaning in a store of 1.0-beta, in either dialect" {
    zstd -dqc "$ROOT/tests/compat/494ce092/names.tar.zst" | tar --warning=no-timestamp -xf -
    mkdir backups
    start_node store --backup-to "$PWD/backups"
    export PGDATABASE=app LINERA_HTTP=127.0.0.1:$HTTP_PORT
    names_work
    answers <<<'select system_user from who where id = 1 => ann'
    linera-admin upgrade finalize
    linera-admin backup create "$PWD/backups/old" --database app
    local before
    before=$(now)
    q 'alter database app dialect 17'
    names_work
    answers <<SQL
select system_user is null, json_value('{"k": 1}', '\$.k') from who where id = 1            => t|1
begin as of system time '$before' ;; select *, by_plpgsql(1) from who where id = 1          => 1|ann|a|annaann
restore table logins to system time '$before' ;; alter table logins rename doc to d ;; alter table logins rename d to doc =>
SQL
    names_work

    linera-admin restore "$PWD/backups/old" --database app --into restored
    q 'alter database restored dialect 17'
    PGDATABASE=restored names_work
    q 'create database dumped dialect 17'
    linera-dump sql app | linera-dump restore --database dumped
    PGDATABASE=dumped names_work
    q 'alter database app dialect 15'
    names_work
}

@test "what the dialect 17 has stored still works after a return to 15" {
    start_node mem: --default-dialect 17
    q "create table t (id int primary key, i interval check (i < 'infinity' or id > 0x0), d jsonb check (d is json object));
       create index on t (json_value(d, '\$.n' returning int)); insert into t values (1, 'infinity', '{\"n\": 2}');
       create view v as select i, n from t, json_table(d, '\$' columns (n int));
       create function f() returns text language plpgsql as 'begin return json_object(''a'': 1_0); end';
       create view me as select system_user; alter database postgres dialect 15"
    answers <<SQL
show linera.dialect ;; select *, f() from v ;; insert into t values (2, '1 day', '[]')     => 15 infinity|2|{"a" : 10} 23514
table me                                                                                   => $(PGDATABASE=template1 q 'select system_user')
drop table t cascade ;; undrop table t ;; update t set d = '{"n": 3}' returning i          => infinity
SQL
}

@test "a change to the dialect 17 leaves indexes right, and the database can be dumped" {
    start_node
    q "create function to_int(t text) returns int immutable language plpgsql as
           'begin return t::int; exception when invalid_text_representation then return null; end';
       create table n (s text); create unique index by_int on n (to_int(s)); insert into n values ('1_000'), ('7');
       create table p (a int, b int); create table c (a int, b int generated always as (a + 1) stored); alter table c inherit p;
       create extension amcheck"
    answers <<'SQL'
select isfinite(v), v - '1 us' < v from (select interval '2147483647 mons 2147483647 days 9223372036854775807 us') x (v) => t|t
select has_table_privilege('n', 'maintain') ;; alter database postgres dialect 17                    => 22023
select to_int('1_000') is null, '1_000'::int ;; insert into n values ('1000') ;; select 1, bt_index_check('by_int', true) => t|1000 1|
delete from n where s = '1_000' ;; create database copy dialect 17                                   =>
SQL
    linera-dump sql postgres | linera-dump restore --database copy
}

@test "a dump of the dialect 17 keeps its privileges and memberships, and refuses a database with the dialect 15" {
    start_node mem: --default-dialect 17
    q "create role a; create role b; grant a to b with inherit false, set false; create table t (n int); grant maintain on t to b;
       create view v as select json_array(n) from t"
    linera-dump sql postgres --roles >dump.sql
    q 'create database old dialect 15'
    linera-dump schema old --roles 2>&1 >/dev/null | grep -q 'membership of b in a'
    end_node
    start_node
    fails 1 'needs the dialect 17' restore dump.sql
    q 'alter database postgres dialect 17'
    linera-dump restore dump.sql
    answers <<<"select pg_has_role('b', 'a', 'usage'), pg_has_role('b', 'a', 'set'), has_table_privilege('b', 't', 'maintain') ;; table v => f|f|t"
}

@test "an index on quote_ident() stays right across a change of the dialect" {
    start_node
    q "create function quoted(text) returns text immutable language plpgsql as 'begin return quote_ident(\$1); end';
       create table t (s text); insert into t values ('system_user'); create index on t (quoted(s)); create index direct on t (quote_ident(s))"
    answers <<<'alter database postgres dialect 17 =>'
    answers <<<"select quoted(s), quote_ident(s) from t where quoted(s) = 'system_user' => system_user|\"system_user\""
}

@test "a dump of roles loads although its bootstrap superuser has another name" {
    start_node mem: --default-dialect 17
    answers <<'SQL'
create role boss superuser ;; create role a ;; create role b ;; grant a to b with inherit true granted by boss ;; grant b to boss granted by a => 42501
select grantor, json_array(select 1) from pg_auth_members where member = 'b'::regrole ;; select json_array from (select json_array(select 1)) => 10|[1] [1]
SQL
}

@test "a dump keeps chains of grantors, and the generation expressions of children" {
    start_node mem: --default-dialect 17
    q "create role z createrole; set role z; create role team; create role y; grant team to y with admin option;
       reset role; create role a; grant team to a granted by y;
       create table p (a int, g int generated always as (a * 2) stored);
       create table c (g int generated always as (a * 3) stored) inherits (p); create table d () inherits (c);
       insert into c values (1); insert into d values (2)"
    linera-dump sql postgres --roles >dump.sql
    end_node
    start_node mem: --default-dialect 17
    linera-dump restore --database postgres dump.sql
    answers <<<"select * from p order by 1 ;; select grantor::regrole from pg_auth_members where member = 'a'::regrole => 1|3 2|6 y"
}

@test "a role of the dialect 17 gains no power in a database of the dialect 15" {
    start_node
    q 'create role old; create role boss createrole login'
    q 'create database new dialect 17'
    PGDATABASE=new q 'create role manager createrole login'
    PGUSER=manager answers <<'SQL'
grant pg_read_all_data to manager ;; grant old to manager ;; alter role old login ;; drop role old   => 42501 42501 42501 42501
create role helper createrole login ;; \c - helper ;; grant pg_read_all_data to helper               => 42501
create role maker createdb ;; alter role helper nologin ;; drop role helper                          => 42501
SQL
    PGUSER=boss answers <<<'grant pg_read_all_data, old to boss ;; alter role old login ;; alter role manager nologin => 42501'
}

@test "linera-sql's lists work in the dialect 17" {
    start_node mem: --default-dialect 17
    run_sql -f "$ROOT/tests/programs/sql/every-object.sql"
    linera-sql -c '\?' | grep -oE '^  \\(d\w*|l) ' | tr -d ' ' | sed 's/$/S+/' >lists.sql
    grep -q drg lists.sql
    linera-sql -v ON_ERROR_STOP=1 -f lists.sql >/dev/null
}

@test "all nodes of a new cluster have its default dialect, also for forwarded transactions" {
    export LINERA_CLUSTER=$BATS_TEST_TMPDIR/cluster
    linera-cluster start --nodes 2 --default-dialect 17 -- --user postgres 3>&-
    on 2 "create table t (d jsonb); insert into t values ('[1]')"
    [ "$(on 2 "set linera.shipping = always; select current_setting('server_version_num'), json_value(d, '\$[0]') from t")" = '170000|1' ]
    linera-cluster start --default-dialect 15 2>&1 3>&- | grep -q 'ignored for an existing cluster'
}
