#!/usr/bin/env bats
# Who may run historical reads: historical and current privileges, current policies, owners, secrets, and the audit log.
bats_require_minimum_version 1.5.0
load common
load cluster
stable_leases
load dialogue
load as-of

NOTES="create role boss; create role team; create role ann login in role team; grant create on schema public to boss; set role boss;
       create table members (who name, tenant int); insert into members values ('ann', 1);
       create table notes (id int primary key, tenant int, body text); insert into notes values (1, 1, 'a'), (2, 2, 'b'), (3, 1, 'c');
       grant select on notes, members to team"
POLICY="alter table notes enable row level security;
        create policy own on notes using (tenant in (select tenant from members where who = current_user))"

notes() {
    start_node
    q "$NOTES; ${1:-}"
    T=$(now)
    PAST="set linera.as_of = '$T'"
}

@test "historical reads answer as PostgreSQL 15 does for current ones, for every path to a row and every kind of grant and policy" {
    needs_postgres
    LINERA_BIN=${LINERA_BIN:-bin} "$ROOT/tests/diff/access-as-of" 3>&-
}

@test "a removed member sees no historical rows, at any node and from any cached plan" {
    three_nodes
    on 1 "$NOTES; $POLICY"
    T=$(client_of 1 now)
    connect a 2
    connect b 3
    say a "set role ann; prepare n as select count(*) from notes as of system time $T"
    say b "set role ann; begin as of system time $T"
    connect c 3
    say c "set role ann; begin isolation level repeatable read; select 1" 1
    holds() { # CHANGE ANSWER
        on 1 "$1"
        say a 'execute n' "$2"
        say a "select count(*) from notes as of system time $T" "$2"
        say b 'savepoint s; select count(*) from notes' "$2"
        say c "savepoint s; select count(*) from notes as of system time $T" "$2"
        say b 'rollback to s'
        say c 'rollback to s'
    }
    holds 'delete from notes' 2
    holds 'delete from members' 0
    holds "insert into members values ('ann', 2)" 1
    holds 'revoke team from ann' 42501
    holds 'grant team to ann; alter policy own on notes using (true)' 3
    holds 'drop role ann; create role ann in role team' 42501
}

@test "a privilege counts only if the role had it then and still has it" {
    notes 'reset role; create role ben; create role root superuser; create schema open; grant usage on schema open to team;
           create table open.t (); grant select on open.t to team'
    answers <<SQL
grant team to ben ;; set role ben ;; select count(*) from notes ;; $PAST ;; table notes          => 3 42501
alter role root nosuperuser ;; set role root ;; $PAST ;; table notes                             => 42501
create role young superuser ;; set role young ;; $PAST ;; select count(*) from notes             => 3
set role ann ;; $PAST ;; select count(*) from open.t                                             => 0
create schema closed ;; alter table open.t set schema closed ;; set role ann ;; $PAST ;; table open.t => 42501
revoke select on notes from team ;; grant select (id) on notes to team                           =>
set role ann ;; $PAST ;; select max(id) from notes ;; select body from notes ;; select notes from notes => 3 42501 42501
set role ann ;; begin as of system time $T ;; lock notes in access share mode                    => 42501
SQL
}

@test "dropped columns and tables are for their last owner" {
    notes
    answers <<SQL
alter table notes drop body ;; set role ann ;; $PAST ;; select max(id) from notes                      => 3
set role ann ;; $PAST ;; table notes ;; select notes from notes ;; select from notes where body = 'a' ;; copy notes to stdout => 42501 42501 42501 42501
set role boss ;; $PAST ;; select max(body) from notes                                                  => c
set role boss ;; begin ;; drop table notes ;; select max(body) from notes as of system time $T         => c
drop table notes ;; set role ann ;; $PAST ;; select id from notes                                      => 42501
set role boss ;; $PAST ;; select max(body) from notes                                                  => c
alter table members owner to ann ;; drop table members ;; $PAST ;; set role boss ;; table members      => 42501
set role ann ;; $PAST ;; table members                                                                 => ann|1
SQL
}

@test "current policies follow renames, and give 42501 if the historical table lacks their columns" {
    notes
    q "$POLICY; alter table notes rename tenant to client; alter table members rename to people"
    local ask="set role ann ;; $PAST ;; select id from notes"
    answers <<SQL
$ask                                                                                                   => 1 3
set role ann ;; begin ;; declare c cursor with hold for select id from notes as of system time $T ;; fetch c ;; commit ;; fetch c => 1 3
alter policy own on notes using (exists (select from people p where p.tenant = client)) ;; update people set tenant = 2 ;; $ask => 2
alter table notes add shown bool default true ;; alter policy own on notes using (shown) ;; $ask       => 42501
alter policy own on notes using (true) ;; alter table notes alter body type varchar(9) ;; $ask         => 1 2 3
alter policy own on notes using (body = 'a') ;; $ask                                                   => 42501
alter table notes force row level security ;; drop table notes ;; set role boss ;; $PAST ;; table notes => 42501
SQL
}

@test "a policy sees current labels, names and domains in old rows, or gives 42501" {
    start_node
    q "create role ann; create role eve; create extension hstore; create type vis as enum ('pub', 'priv'); create type pair as (h bool, v vis);
       create type grown as (a int); create text search configuration words (copy = simple); create table cellar ();
       create table t (id int primary key, s vis, h bool, p pair, g grown, who regrole, place regclass, word text, n numeric(3, 0), v varchar(3));
       insert into t values (1, 'pub', false, '(f,pub)', '(1)', 'ann', 'pg_class', 'walk', 1, 'a'), (2, 'priv', true, '(t,priv)', '(2)', 'eve', 'cellar', 'cats', 2, 'b');
       create table w as select id, h from t; grant select on t, w to ann"
    T=$(now)
    q "alter type vis rename value 'priv' to 'secret'; alter type vis add value 'new'; alter type pair rename attribute h to hidden;
       alter type grown add attribute b bool; alter role eve rename to mallory; alter table cellar rename to vault; alter table w rename h to hidden;
       alter text search configuration words alter mapping for asciiword with english_stem; create domain small as int check (value < 9);
       create collation blind (provider = icu, locale = 'und-u-ks-level1', deterministic = false);
       alter table t alter n type numeric(3, 1), alter v type varchar(9);
       create table banned as select s, p from t where id = 2; grant select on banned to ann;
       alter table t enable row level security; create policy p on t using (true);
       alter table w enable row level security; create policy p on w using (not to_jsonb(w) @> '{\"hidden\": true}')"
    local condition ask="set role ann ;; select id from t ;; select id from t as of system time $T"
    while read -r condition; do
        answers <<<"alter policy p on t using (${condition% => *}) ;; $ask => 1 ${condition##* => }"
    done <<'SQL'
s <> 'secret' => 1
s::text <> 'secret' => 1
concat(s) <> 'secret' => 1
array[s]::text[] <> '{secret}' => 1
row(s)::text <> '(secret)' => 1
s = 'pub' or enum_last(s)::text <> 'new' => 1
not to_jsonb(p) @> '{"hidden": true}' => 1
hstore(p) -> 'hidden' is distinct from 't' => 1
(select json_agg(x)::text from unnest(array[s]) x) <> '["secret"]' => 1
(select jsonb_agg(x) over () from unnest(array[s]) x) <> '["secret"]' => 1
not exists (select from json_populate_recordset(null::pair, '[{"hidden": true}]') x where x.hidden = t.h) => 1
id not in (select 2 from banned b group by b.s::text having b.s::text = 'secret') => 1
who::text <> 'mallory' => 1
pg_get_userbyid(who) <> 'mallory' => 1
place::text <> 'vault' => 1
not to_tsvector('words', word) @@ 'cat' => 1
id::small = 1 => 1
v <> 'b' => 1
word collate blind <> 'CATS' => 42501
n::text <> '2.0' => 42501
(g).b is null and id = 1 => 42501
SQL
    answers <<SQL
set role ann ;; select id from w as of system time $T ;; select row_security_active('w') as of system time $T => 1 t
alter table t owner to ann, force row level security ;; set role ann ;; select from linera_changes('t', $T)    => 42501
alter policy p on t using (s::text <> 'secret') ;; set role ann ;; select distinct after -> 'id' from linera_changes('t', $T) => 1
SQL
    [[ $(q "set role ann; explain select id from t as of system time $T") == *"(s)::text <> 'secret'"* ]]
}

@test "a historical copy requires a role that owns all of it, and starts closed to other roles" {
    start_node
    q 'create user boss createdb; create user ann; create user old'
    q 'create database shop owner boss'
    PGDATABASE=shop q 'create table theirs (); create schema s authorization boss; set role boss; create table s.t (); create table mine (); grant select on mine to ann'
    local with_theirs owned
    with_theirs=$(now)
    PGDATABASE=shop q 'alter table theirs owner to boss'
    owned=$(now)
    copy() { PGUSER=boss session "create database $1 template shop as of system time $2" | grep -o '^42501' || true; }
    [ "$(copy early "$with_theirs")" = 42501 ]
    [ "$(copy past "$owned")" = '' ]
    PGUSER=boss PGDATABASE=past q 'table mine'
    run -2 psql -X -U ann -d past -c 'table mine'
    [[ $output == *'permission denied for database'* ]]
    PGUSER=boss q 'grant connect on database past to ann'
    PGUSER=ann PGDATABASE=past q 'table mine'
    local change
    for change in 'alter schema s owner to old' \
        'alter schema s owner to boss; alter table mine enable row level security, force row level security' \
        'alter table mine no force row level security; alter table theirs owner to old' 'drop table theirs'; do
        PGDATABASE=shop q "$change"
        [ "$(copy late "$owned")" = 42501 ]
    done
    PGUSER=boss q 'create database present template shop'
    PGUSER=ann PGDATABASE=present q 'table mine'
}

@test "the old definition of a view that is a security barrier is for its owner" {
    notes 'revoke all on notes from team; create view safe with (security_barrier) as select id from notes; grant select on safe to team'
    answers <<SQL
alter table notes rename id to k ;; set role ann ;; $PAST ;; table safe                                   => 1 2 3
create or replace view safe with (security_barrier) as select k id from notes where k = 1                 =>
set role ann ;; table safe ;; $PAST ;; table safe ;; set role boss ;; table safe                          => 1 42501 1 2 3
SQL
}

@test "nobody may read the history of passwords and login rules" {
    notes "reset role; alter role ann password 'old'; create view leak as select rolpassword from pg_authid; analyze notes"
    answers <<SQL
$PAST ;; table pg_authid ;; table pg_shadow ;; table leak ;; copy pg_authid to stdout   => 42501 42501 42501 42501
$PAST ;; table pg_hba_file_rules ;; table pg_ident_file_mappings                        => 42501 42501
$PAST ;; select passwd from pg_user where usename = 'ann' ;; select count(*) from pg_stats => ******** 0
SQL
}

@test "the audit log has historical reads with their time, and their refusals" {
    notes 'revoke all on members from team'
    linera-admin --http "127.0.0.1:$HTTP_PORT" settings set audit.classes history
    PGUSER=ann answers <<<"select max(id) from notes ;; select min(id) from notes as of system time $T ;; $PAST ;; table members => 3 1 42501"
    run -0 linera-admin --http "127.0.0.1:$HTTP_PORT" audit tail --by ann --format ndjson
    [ "$(jq -r '[.class, .outcome, .objects] | join("|")' <<<"$output")" = "history|allowed|public.notes, as of $T
history|refused|public.members, as of $T" ]
}
