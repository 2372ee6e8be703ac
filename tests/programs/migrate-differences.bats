#!/usr/bin/env bats
# linera-admin migrate changes the primary only if both databases mean the same.
bats_require_minimum_version 1.5.0
load common
load migrate

# A small database, and its migration. started SERVER [SQL...]
started() {
    at "$1" 'create database old' "create role clerk login password 'secret'" 'create role gone login in role pg_read_all_data'
    SOURCE="$1 dbname=old"
    at "$SOURCE" "create table t (k serial primary key, v text); insert into t (v) values ('a'); grant select on t to clerk;
        create function tax() returns int return 16" "${@:2}"
    migrate start --separate-schema
}

@test "each later change of the source stops a cutover, also after another start, until it is repeated or accepted" {
    replicating_postgres
    started "$POSTGRES"
    changes=('create unique index one on t (v); alter table t enable row level security; create policy own on t using (k = 1)'
        'revoke select on t from clerk; create or replace function tax() returns int return 19; drop role gone'
        'grant pg_monitor to clerk; alter role clerk set search_path = x; alter table t add check (k > 0); create view w as table t')
    at "$SOURCE" "${changes[@]}" "alter role clerk password 'other'" "alter system set timezone = 'Asia/Tokyo'" 'select pg_reload_conf()'
    until_true 30 answers "$SOURCE" 'show timezone' Asia/Tokyo
    migrate start
    run -1 migrate cutover
    for text in 'source: CREATE UNIQUE INDEX one ON public.t' 'source: ALTER TABLE public.t ENABLE ROW LEVEL SECURITY' 'source: CREATE POLICY own' \
        'target: GRANT ON TABLE public.t TO clerk' 'differs: CREATE FUNCTION public.tax' '+RETURN 19' 'target: CREATE ROLE gone' \
        'source: GRANT pg_monitor TO clerk' 'source: ALTER ROLE clerk SET search_path' 'CONSTRAINT t_k_check' 'source: CREATE VIEW public.w' \
        'differs: ALTER ROLE clerk PASSWORD' 'ALTER DATABASE SET "TimeZone"'; do
        [[ $output == *"$text"* ]] || { echo "$output lacks $text"; false; }
    done
    [[ $output != *SCRAM* && $output != *linera_migrate* ]]
    at "$TARGET" "${changes[@]}" "alter database shop set timezone = 'Asia/Tokyo'"
    reports error 'differs: ALTER ROLE clerk PASSWORD'
    migrate cutover --accept 'ALTER ROLE clerk PASSWORD'
    at "$TARGET" 'drop policy own on t'
    refuses 'only at the source: CREATE POLICY own' migrate rollback
    at "$SOURCE" 'drop policy own on t'
    migrate rollback
}

@test "an accepted difference counts again when either side changes" {
    started "$LINERA"
    at "$SOURCE" 'create or replace function tax() returns int return 19'
    migrate start --accept 'CREATE FUNCTION public.tax'
    reports error null
    at "$SOURCE" 'drop function tax'
    refuses 'only at the target: CREATE FUNCTION public.tax' migrate cutover
}

@test "a change that commits during the write pause stops the cutover" {
    replicating_postgres
    started "$POSTGRES"
    run -6 migrate cutover --max-pause 1us # installs the triggers
    open_transaction "$SOURCE" 'insert into t default values; revoke select on t from clerk'
    migrate cutover --no-compare --max-pause 5min 2>"$BATS_TEST_TMPDIR/errors" 3>&- 8>&- &
    cutover=$!
    until_true 60 answers "$SOURCE" 'select is_fenced from linera_migrate.state' t
    end_transaction commit
    refute wait "$cutover"
    grep 'GRANT ON TABLE public.t TO clerk.*the source accepts writes again' "$BATS_TEST_TMPDIR/errors"
}

@test "a cutover stops if an open transaction prevents the comparison of rows" {
    replicating_postgres
    started "$POSTGRES"
    open_transaction "$POSTGRES" 'select txid_current()'
    refuses 'could not get snapshots to compare the rows' migrate cutover
    migrate cutover --no-compare
    end_transaction commit
}

@test "promote stops at the differences that the primary shows, or that status has last seen" {
    replicating_postgres
    started "$POSTGRES"
    at "$SOURCE" 'alter table t enable row level security'
    name='ALTER TABLE public.t ENABLE ROW LEVEL SECURITY'
    refuses "$name" migrate promote target --yes
    at "$SOURCE" 'revoke select on t from clerk'
    migrate status
    stop_postgres
    refuses 'GRANT ON TABLE public.t TO clerk' migrate promote target --yes --accept "$name"
    at "$TARGET" 'alter subscription linera_migrate disable'
    refuses 'the stream has stopped' migrate promote target --yes --accept "$name" --accept 'GRANT ON TABLE public.t TO clerk'
    at "$TARGET" 'alter subscription linera_migrate enable'
    migrate promote target --yes --accept "$name" --accept 'GRANT ON TABLE public.t TO clerk' --accept definitions
}

# sees_changes SERVER
sees_changes() {
    started "$1" 'create view w as table t; create policy own on t using (k = 1)'
    has_seen() { await_answer "select coalesce(differences ~ 'has not compared', false) from linera_catalog.subscriptions" "$1"; }
    for change in 'alter policy own on t using (k = 2)' 'create or replace function tax() returns int return 19'; do
        at "$SOURCE" "$change"
        has_seen t
        at "$TARGET" "$change"
        reports error null
        has_seen f
    done
    at "$SOURCE" 'revoke pg_read_all_data from gone'
    has_seen t
    SOURCE="$SOURCE dbname=lost" refuses 'only the primary has definitions or roles' migrate promote target --yes
}

@test "a standby sees by itself that PostgreSQL has changed since the last comparison, and is not promoted" {
    replicating_postgres
    sees_changes "$POSTGRES"
}

@test "so does a standby of LineraDB" {
    start_node "$BATS_TEST_TMPDIR/primary"
    main="host=127.0.0.1 port=$SQL_PORT user=postgres"
    q() { at "$LINERA" "$@"; }
    sees_changes "$main"
}

@test "rows that a schema change has computed on each side are reported until they are equal" {
    started "$LINERA"
    for side in "$TARGET" "$SOURCE"; do at "$side" 'alter table t add created timestamptz default now()'; done
    reports error 'the rows of table public.t have not been compared since its columns changed; run "migrate sync"'
    refuses 'the rows of table public.t differ after a change of its columns' migrate start
    at "$SOURCE" 'update t set created = created'
    migrate start
    reports error null
}

notices_conversion() {
    started "$1"
    at "$SOURCE" 'truncate t' "insert into t (v) values ('a')" 'vacuum full t'
    reports error null
    at "$SOURCE" 'alter table t alter v type text using upper(v)'
    reports error 'the rows of table public.t have not been compared since its columns changed; run "migrate sync"'
    refute migrate promote target --yes
}

@test "a conversion that keeps the column's type is reported, and stops a promotion" { notices_conversion "$LINERA"; }

@test "so does such a conversion in PostgreSQL" {
    replicating_postgres
    notices_conversion "$POSTGRES"
}

@test "start does not take a renamed table for a new one" {
    started "$LINERA"
    rename='alter table t rename to u; alter index t_pkey rename to u_pkey'
    at "$SOURCE" "$rename"
    refuses 'only the target has public.t' migrate start
    at "$SOURCE" 'insert into u default values'
    at "$TARGET" "$rename"
    migrate start
    converges "$SOURCE" "$TARGET"
}

@test "a database does not leave its tenant for an owner outside it" {
    replicating_postgres
    at "$POSTGRES" 'create role boss' 'create database old owner boss'
    SOURCE="$POSTGRES dbname=old"
    q 'create role boss'
    linera-admin tenant create shop
    run -5 migrate check
    [[ $output == *'role boss'*'not in the same tenant'* ]]
    refuses 'not in the same tenant' migrate start
}

# names_errors OBJECT...: check has errors for exactly these, start refuses, and both pass if they are accepted.
names_errors() {
    local accepted=("${@/#/--accept=}")
    run -5 --separate-stderr migrate check -F json
    diff <(jq -r '.findings[] | select(.severity == "error") | .object' <<<"$output" | sort -u) <(printf '%s\n' "$@" | sort)
    refuses 'the checks found errors' migrate start
    migrate start "${accepted[@]}"
}

@test "a source whose SQL would change its meaning is refused, until each change is accepted" {
    replicating_postgres
    at "$POSTGRES" "create database old template template0 locale 'C'" 'create user loader' 'alter role loader set session_replication_role = replica' \
        "alter role postgres set datestyle = 'ISO, DMY'" 'alter system set quote_all_identifiers = on' \
        "alter system set timezone_abbreviations = 'India'" 'select pg_reload_conf()'
    SOURCE="$POSTGRES dbname=old"
    at "$SOURCE" "create table t (k int primary key); create function f() returns trigger language plpgsql as 'begin return new; end';
        create trigger g before insert on t for each row execute function f(); alter table t enable always trigger g"
    at "$LINERA" "create database shop locale_provider icu icu_locale 'sv'"
    names_errors collation 'setting DateStyle' 'setting session_replication_role' 'setting timezone_abbreviations' 'trigger g of public.t'
    answers "$TARGET" "select quote_ident('a')" '"a"'
    at "$SOURCE" 'alter system set array_nulls = off' 'select pg_reload_conf()'
    until_true 30 reports error 'only at the source: setting array_nulls'
}

@test "the first comparison of both sides reports what the copy has lost" {
    replicating_postgres
    run -0 started "$POSTGRES" 'create table c (k int primary key references t); alter table c disable trigger all'
    [[ $output == *'warning: schema: only at the source: the disabling of foreign keys is omitted: c_k_fkey of public.c'* ]]
}

@test "a role that would gain access at the target is refused" {
    replicating_postgres
    at "$POSTGRES" 'create database old' "create role bypasses; create role team; create user open password 'secret'; create role same" \
        'create role reads in role pg_read_all_data'
    SOURCE="$POSTGRES dbname=old"
    q 'create role bypasses bypassrls; create role team; create role stranger in role team; create user open; create role same; create table own ()'
    names_errors 'role '{bypasses,stranger,open,reads}
}

@test "a role whose password cannot be read does not log in at the target, and stops a cutover until it gets one" {
    replicating_postgres
    at "$POSTGRES" "create user mover replication; create user app password 'secret'" 'create database old owner mover'
    SOURCE="$POSTGRES dbname=old user=mover"
    migrate start
    for password in '' secret; do refute at "$TARGET user=app password='$password'" select </dev/null; done
    refuses 'differs: ALTER ROLE app PASSWORD' migrate cutover
    at "$TARGET" "alter role app password 'secret'"
    migrate cutover
}

@test "a role without a password logs in at the target without credentials only if the source trusts it" {
    replicating_postgres
    at "$POSTGRES" 'create user by_peer; create user trusted' 'create database old'
    printf '%s\n' 'host all postgres,trusted all trust' 'local all postgres trust' 'local all all peer' >"$(at "$POSTGRES" 'show hba_file')"
    at "$POSTGRES" 'select pg_reload_conf()'
    SOURCE="$POSTGRES dbname=old"
    migrate start 2>&1 | grep 'by_peer.*no password'
    refute at "$TARGET user=by_peer" select </dev/null
    answers "$TARGET user=trusted" 'select 1' 1
    migrate cutover
}

@test "settings for all roles stay in the moved database, and a subscription of the primary stops a cutover" {
    q "alter role all set timezone = 'Asia/Tokyo'"
    first=$LINERA
    start_node "$BATS_TEST_TMPDIR/second" --subscribe-from 127.0.0.1
    TARGET="host=127.0.0.1 port=$SQL_PORT user=postgres dbname=shop"
    started "$first" "create subscription feed connection '$first dbname=postgres' publication p with (connect = false)"
    answers "$TARGET" 'show timezone' Asia/Tokyo
    answers "$TARGET dbname=postgres" 'show timezone' UTC
    at "$SOURCE" 'alter subscription feed enable'
    refuses 'subscription "feed" would keep writing to the source' migrate cutover
}

@test "CREATEROLE of PostgreSQL 16 or later is refused for the dialect 15" {
    replicating_postgres
    SOURCE="$POSTGRES dbname=postgres"
    at "$SOURCE" 'create role manager createrole'
    at "$LINERA" 'create database shop dialect 15'
    if (($(at "$SOURCE" 'show server_version_num') < 160000)); then
        migrate check
    else
        refuses 'its CREATEROLE could grant any role' migrate start --accept 'role manager'
    fi
}
