#!/usr/bin/env bats
# Who may run historical reads: the privileges, policies and views of then and of now, owners, secrets, and the audit log.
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

@test "after random histories, each way of reading the past returns the rows that the role could read then and may read now" {
    LINERA_BIN=${LINERA_BIN:-bin} "$ROOT/tests/diff/past-rights" --seed 1 --rounds "$(short_or_full 3 12)" 3>&-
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
    holds "insert into members values ('ann', 2), ('ann', 1)" 2
    holds 'revoke team from ann' 42501
    holds 'grant team to ann; alter policy own on notes using (true)' 2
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

@test "a row that was hidden until it was removed stays hidden, whatever is opened afterwards" {
    notes "$POLICY"
    local ask="set role ann ;; $PAST ;; select id from notes ;; copy notes (id) to stdout"
    answers <<SQL
delete from notes where id = 2 ;; insert into members values ('ann', 2) ;; $ask                          => 1 3 1 3
alter policy own on notes using (case when id = 2 then body::int > 0 else true end) ;; $ask              => 1 3 1 3
alter table notes disable row level security ;; $ask ;; select row_security_active('notes')              => 1 3 1 3 t
set role ann ;; set row_security = off ;; $PAST ;; table notes                                           => 42501
alter role ann bypassrls ;; alter table notes owner to ann ;; $ask                                       => 1 3 1 3
set role ann ;; select before -> 'id' from linera_changes('notes', $T)                                   =>
grant create on schema public to ann ;; set role ann ;; restore table notes to system time $T as copied  => 42501
set role ann ;; restore table notes to system time $T                                                    => 42501
restore table notes to system time $T as copied ;; select count(*) from copied                           => 3
SQL
}

@test "a policy of the past has the clock of its time" {
    notes "alter table notes add due timestamptz default now(); alter table notes enable row level security;
           create policy p on notes using (due <= now() or due <= clock_timestamp() or due <= statement_timestamp())"
    q "update notes set due = now() + '1s' where id = 2"
    T=$(q "select extract(epoch from due - interval '1 ms') * 1e6 from notes where id = 2")
    q "select pg_sleep_until(due) from notes"
    answers <<<"set role ann ;; select count(*) from notes ;; select id from notes as of system time ${T%.*} => 3 1 3"
}

@test "a new owner, member, role or login gets no earlier history" {
    notes 'reset role; create user ben createdb; create user cy; grant select on members to public; grant create on schema public to ben;
           revoke connect on database postgres from public; grant connect on database postgres to ben; alter database postgres owner to boss;
           set role boss; create table gone as select 1 k; create table given as select 1 k'
    q 'alter role boss createdb; drop table gone; delete from given; grant boss, team to ben; create user young; alter table given owner to ben;
       grant connect on database postgres to public'
    local since
    since=$(now)
    q 'insert into given values (2)'
    PGUSER=young answers <<<"table members ;; $PAST ;; table members ;; select count(*) > 0 from pg_class => ann|1 42501 t"
    PGUSER=cy answers <<<"table members ;; $PAST ;; table members => ann|1 42501"
    PGUSER=ben answers <<SQL
$PAST ;; table members ;; table notes ;; set role team ;; table notes                                    => ann|1 42501 42501
select from linera_changes('given', $T) ;; select after from linera_changes('given', $since)             => 42501 {"k": 2}
restore table given to system time $T ;; restore table given to system time $since ;; table given        => 42501
select from linera_changes('notes', $T) ;; undrop table gone                                             => 42501 42501
set role boss ;; select from linera_changes('notes', $T) ;; undrop table gone                            => 42501 42501
set role boss ;; restore table notes to system time $T as copied                                         => 42501
set role boss ;; create database copied template postgres as of system time $T                           => 42501
SQL
    run -1 psql -X -U ben -c "select from linera_changes('given', $T)"
    [[ $output =~ Start\ at\ \'([0-9.]+)\' ]]
    PGUSER=ben q "select from linera_changes('given', ${BASH_REMATCH[1]})"
}

@test "an old row must pass the WHERE clause of a view, as it was and as it is" {
    notes "revoke all on notes from team; create view safe with (security_barrier) as select id from notes;
           create view mine as select id from notes where tenant in (select tenant from members where who = current_user);
           create view staff as select id from notes where pg_has_role('pg_monitor', 'member'); grant select on safe, mine, staff to team"
    answers <<SQL
alter table notes rename id to k ;; set role ann ;; $PAST ;; table safe ;; table mine                     => 1 2 3 1 3
create or replace view safe with (security_barrier) as select k id from notes where k = 1                 =>
set role ann ;; table safe ;; $PAST ;; table safe ;; set role boss ;; table safe                          => 1 1 1 2 3
update members set tenant = 2 ;; grant pg_monitor to ann ;; set role ann ;; table mine ;; $PAST ;; table mine ;; table staff => 2
grant select on notes to ann ;; set role ann ;; $PAST ;; table safe                                       => 1
SQL
}

@test "the history of a view that may hide data outside its WHERE clause is for roles that can read its tables" {
    notes "revoke all on notes from team; reset role; create role ben in role team; grant select on notes to ben; set role boss;
           create view joined as select id from notes join members using (tenant) where who = current_user;
           create view masked as select case when pg_has_role('pg_monitor', 'member') then body end from notes where id = 1;
           create view changed as select body from notes where id = 1; create view total as select count(*) from notes, members;
           create view access as select id, who from notes join members using (tenant); create view layered as select id from access where who = current_user;
           create view inline as select id from (select id, (select min(who) from members m where m.tenant = n.tenant) who from notes n) s where who = current_user;
           create view by_role as select id from access join information_schema.enabled_roles on who = role_name;
           create table seen (id int, who text); alter table seen enable row level security, force row level security;
           create view by_policy as select id from notes join seen using (id);
           grant select on joined, masked, changed, total, layered, inline, by_role, by_policy to team"
    q "create or replace view changed as select 'hidden' body from notes where id = 1"
    answers <<SQL
set role ann ;; $PAST ;; table joined ;; table masked ;; table changed ;; table total    => 42501 42501 42501 3
set role ann ;; $PAST ;; table layered ;; table inline ;; table by_role ;; table by_policy => 42501 42501 42501 42501
set role ben ;; $PAST ;; table joined ;; select count(*) from masked ;; table changed    => 1 a
SQL
}

@test "the history of a view is refused unless all that varies in it can be evaluated for both times" {
    local mine='tenant in (select tenant from members where who = current_user)' listed='tenant in (select tenant from members)' view i=0 shapes
    mapfile -t shapes <<SQL
with n as (table notes) select id from n where $listed => 42501
with n as (select id from notes where $listed) table n => 42501
select id from notes where $listed union select 0 => 42501
select id from (select id from notes where $listed) n => 42501
select id from notes join members using (tenant) where who in (select current_user) => 42501
select id from notes join members using (tenant) where who in (select who from self) => 42501
select n.id from notes n join notes m on m.id = n.id and n.$listed => 42501
select case when $listed then id end from notes => 42501
select case when now() > '2000-01-01' then id end from notes => 42501
select id from notes where $mine order by id limit 1 => 42501
select sum(id) from notes where $mine => 42501
select id from replaced order by id limit 1 => 42501
select id from guarded order by id limit 1 => 42501
with n as (table notes) select id from n where tenant = 1 => 1 3
select id from notes where tenant = 2 union all select 0 => 2 0
select to_char(sum(id), 'FM9') from notes join members using (tenant) => 4
select n.id from notes n join notes m using (id) where n.$listed and n.id > 1 => 3
select distinct unnest(array[id]) from replaced where $mine => 3
SQL
    notes "revoke all on notes from team; create view replaced as table notes; create view self as select current_user who;
           create table guarded as table notes;
           $(for view in "${shapes[@]}"; do echo "create view v$((i++)) as ${view% => *};"; done) grant select on $(seq -s, -f v%g 0 $((${#shapes[@]} - 1))) to team"
    q 'create or replace view replaced as select * from notes where id > 1;
       alter table guarded enable row level security, force row level security; create policy p on guarded using (id > 1)'
    for i in "${!shapes[@]}"; do echo "set role ann ;; $PAST ;; table v$i => ${shapes[i]##* => }"; done | answers
}

@test "a child that has left its parent is read through it only by roles that may read it now" {
    notes "create table p (k int, secret text) partition by list (k); create table p1 partition of p for values in (1);
           create table p2 (secret text, k int) partition by list (k); create table p22 partition of p2 default;
           alter table p attach partition p2 for values in (2); insert into p values (1, 'a'), (2, 'b'); create view v as table p;
           create table base (k int); create table heir () inherits (base); insert into heir values (1); grant select on p, v, base to team"
    local ask="set role ann ;; $PAST ;; select sum(k) from p ;; select max(secret) from p ;; select sum(k) from v"
    answers <<SQL
$ask                                                                                          => 3 b 3
alter table p detach partition p2 ;; $ask                                                     => 42501 42501 42501
grant select (k) on p2, p22 to ann ;; $ask                                                    => 3 42501 42501
grant select on p2, p22 to ann ;; $ask                                                        => 3 b 3
alter table p22 enable row level security ;; $ask                                             => 42501 42501 42501
alter table p attach partition p2 for values in (2) ;; $ask                                   => 3 b 3
drop table p1 ;; $ask ;; set role boss ;; select sum(k) from p                                => 42501 42501 42501 3
alter table heir no inherit base ;; set role ann ;; $PAST ;; table base ;; select count(*) from only base => 42501 0
alter table heir owner to ann ;; set role boss ;; restore table base to system time $T as copied => 42501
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
