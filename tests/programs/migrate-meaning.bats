#!/usr/bin/env bats
# linera-admin migrate check compares what both sides compute. PGBIN selects another version of PostgreSQL.
bats_require_minimum_version 1.5.0
load common
load migrate

# source_with VERSION SQL [DATABASE_OPTIONS]: skips the test if PostgreSQL is older.
source_with() {
    replicating_postgres
    (($(at "$POSTGRES" 'show server_version_num') >= $1 * 10000)) || skip "PGBIN must name PostgreSQL $1 or later"
    at "$POSTGRES" "create database old ${3:-}"
    SOURCE="$POSTGRES dbname=old"
    at "$SOURCE" "$2"
}

# has_errors OBJECT...: check has errors for exactly these. Leaves all findings in $output.
has_errors() {
    run --separate-stderr migrate check
    echo "$output$stderr"
    diff <(awk -F '\t' '$1 == "error" { print $2 }' <<<"$output" | sort -u) <(printf '%s\n' "$@" | sort)
}

@test "check names the generated columns, indexes and checks that get other results, even in one extreme row" {
    # In UTF8, the last row's word has more bytes.
    source_with 13 "create table t (k int primary key, word text, size int generated always as (octet_length(word)) stored,
            same int generated always as (length(word)) stored);
        create index by_hash on t (md5(word)); create index by_length on t (length(word)) where k > 0;
        create index short on t (k) where octet_length(word) < 3; create table u (like t, primary key (k), check (octet_length(word) < 3));
        insert into t select g, case g when 500 then 'x' || chr(233) else 'a' end from generate_series(1, 999) g; insert into u table t" \
        "template template0 encoding 'LATIN1' locale 'C'"
    has_errors 'column public.t.size' 'index public.by_hash' 'index public.short' 'constraint u_word_check of public.u'
    [[ $output == *'the source has "2" where the target computes "3"'*'DROP EXPRESSION'* ]]
    at "$SOURCE" 'drop table u'
    accepted=(--accept 'column public.t.size' --accept 'index public.by_hash' --accept 'index public.short')
    migrate check "${accepted[@]}"
    migrate start "${accepted[@]}"
    migrate verify
    migrate cutover
    answers "$TARGET" 'select size from t where k = 500' 3
}

@test "check finds a long key of any kind of index, and passes values that it only has to print" {
    source_with 13 "create table t (k int primary key, j jsonb); create index on t (j); create sequence s;
        insert into t select g, to_jsonb(repeat('a', case g when 500 then 9000 else 1 end)) from generate_series(1, 999) g;
        create function twice(int) returns int immutable language plpgsql as 'begin return 2 * \$1; end';
        create table fine (k int primary key check (twice(k) > 0), r regclass, p point, d float8, root float8 generated always as (sqrt(d)) stored);
        insert into fine values (1, 's', '(1,2)', 2), (2, null, null, 'infinity'), (3, null, null, 'nan')"
    has_errors public.t
    [[ $output == *'8 KiB'* ]]
}

@test "check names the routines that call a function which the target lacks" {
    source_with 13 "create table t (k int primary key); create function pair(a int, b int = 0) returns int language sql as 'select a + b';
        create function fine() returns void language plpgsql as \$\$ declare n numeric(5, 2); begin -- pg_ls_logdir()
            insert into t (k) select pair((array[1, 2])[1]) + count(*) + extract(day from now()) where 1 in (1, 2) and 'pg_ls_dir(1)' <> '';
            perform missing_everywhere(), substring('a' from 1), concat(1, 2, 3), pg_catalog.\"lower\"('A'); end \$\$;
        create function lost() returns void language plpgsql as 'begin if false then perform PG_CATALOG.pg_ls_logdir(); end if; end'"
    has_errors 'public.lost()'
    [[ $output == *'it calls PG_CATALOG.pg_ls_logdir(0 arguments)'* ]]
    migrate check --accept 'public.lost()'
}

@test "check names the other stems and the RETURNING of PostgreSQL 18" {
    source_with 18 "create table t (k int primary key, body text, kept tsvector, plain tsvector generated always as (to_tsvector('simple', body)) stored);
        create trigger fill before insert on t for each row execute function tsvector_update_trigger(kept, 'pg_catalog.german', body);
        insert into t values (1, 'Haus');
        create function take() returns int language plpgsql as 'declare n int; begin delete from t returning OLD.k into n; return n; end';
        create function log() returns trigger language plpgsql as 'begin update t set k = 1 returning k + new.k into new.k; return new; end'"
    has_errors 'column public.t.kept' 'public.take()'
    [[ $output == *'searches would miss rows'* ]]
}

@test "check warns if the stream back cannot act as a table's owner" {
    source_with 16 "create role app; create user mover replication in role pg_create_subscription; grant app to mover with set false;
        alter database old owner to app; create table t (k int primary key); alter table t owner to app"
    SOURCE="$SOURCE user=mover" run migrate check
    [[ $output == *'a rollback can fail'*'GRANT app TO mover WITH SET TRUE'* ]]
}

@test "an event trigger that writes, and that the role cannot suspend, stops a cutover before the pause" {
    source_with 13 "create user mover replication; alter database old owner to mover; create table t (k serial primary key); alter table t owner to mover;
        create function audit() returns event_trigger language plpgsql as 'begin insert into public.t default values; end';
        create event trigger audit on ddl_command_end execute function audit()"
    SOURCE="$SOURCE user=mover"
    migrate start
    refuses 'an event trigger would write at the source while it is read-only: audit' migrate cutover
    at "$SOURCE user=postgres" 'alter event trigger audit disable'
    migrate cutover --accept 'ALTER EVENT TRIGGER audit ENABLE'
}
