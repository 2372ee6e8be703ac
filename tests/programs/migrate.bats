#!/usr/bin/env bats
# linera-admin migrate. PGBIN selects another version of PostgreSQL.
bats_require_minimum_version 1.5.0
load common
load migrate

there_and_back() {
    migrate check "$@"
    migrate start "$@"
    is_fenced "$TARGET"
    answers "$TARGET" "select has_table_privilege('app', 't', 'insert'), relowner::regrole from pg_class where relname = 'log'" 't|app'
    at "$SOURCE" 'insert into t default values' "update word set n = 2; update word set k = 'd' where k = 'c'"
    migrate verify
    run -0 migrate cutover --switch "touch $BATS_TEST_TMPDIR/switched"
    [[ $output != *warning* ]]
    [ -e "$BATS_TEST_TMPDIR/switched" ]
    reports primary target
    is_fenced "$SOURCE"
    refuses read-only at "$SOURCE" 'truncate log1'
    answers "$TARGET" 'table a' 3
    answers "$TARGET" 'insert into t default values returning k' 4
    at "$TARGET" 'update word set n = 3' "update word set k = 'b' where k = 'B'" "delete from word where k = 'a'"
    migrate cutover
    migrate verify
    migrate rollback
    is_fenced "$TARGET"
    answers "$SOURCE" 'insert into t default values returning k' 5
    converges "$SOURCE" "$TARGET"
    run -2 migrate finish </dev/null
    migrate finish --yes
    migrate finish --yes
    for side in "$SOURCE" "$TARGET"; do
        answers "$side" "select slot_name from pg_replication_slots union select pubname from pg_publication union select tgname from pg_trigger
            union select subname from pg_subscription union select nspname from pg_namespace where nspname ~ 'migrate'" ''
    done
}

@test "a database moves from PostgreSQL and back, with its collation and isolation level" {
    postgres_shop "template template0 locale_provider icu icu_locale 'sv-SE'"
    there_and_back
    answers "$TARGET" "select current_setting('transaction_isolation'), 'a' < 'B', 'z' < 'ä'" 'read committed|t|t'
}

@test "an SQL_ASCII database moves and returns with its bytes and its non-ASCII names" {
    export PGCLIENTENCODING=SQL_ASCII
    postgres_shop "template template0 encoding 'SQL_ASCII' locale 'C'"
    at "$SOURCE" "alter table t add größe text default 'é'; update t set v = E'\\xff'; create table tä (k int primary key); insert into tä values (1)"
    there_and_back
    answers "$TARGET" 'select v::bytea, größe::bytea from t where k = 1' '\xff|\xc3a9'
}

@test "a database whose event trigger writes moves from PostgreSQL and back" {
    postgres_shop
    at "$SOURCE" "create table audit (k serial primary key, tag text);
        create function audit() returns event_trigger language plpgsql as 'begin insert into public.audit (tag) values (tg_tag); end';
        create event trigger audit on ddl_command_end execute function audit()"
    there_and_back
}

@test "verify compares a table that is truncated after its snapshot" {
    postgres_shop
    migrate start
    # The lock holds verify at the table t, which comes before word.
    open_transaction "$TARGET" 'lock t'
    migrate verify >"$BATS_TEST_TMPDIR/differences" 3>&- 8>&- &
    until_true 30 answers "$TARGET" "select count(*) from pg_locks where relation = 't'::regclass and not granted" 1
    at "$SOURCE" "truncate word; insert into word values ('new', 1)"
    end_transaction commit
    wait $!
    [ ! -s "$BATS_TEST_TMPDIR/differences" ]
}

@test "a database moves from LineraDB and back" {
    shop "$LINERA"
    there_and_back --separate-schema
}

@test "roles of the dialect 17 gain nothing when a database of the dialect 15 moves" {
    shop "$LINERA"
    start_node "$BATS_TEST_TMPDIR/second" --subscribe-from 127.0.0.1
    TARGET="host=127.0.0.1 port=$SQL_PORT user=postgres dbname=shop"
    at "$LINERA" 'create database newer dialect 17'
    at "$LINERA dbname=newer" 'create role boss superuser; create role manager createrole; grant boss to app with set false'
    run -0 migrate check
    [[ $output == *'membership of app in boss is omitted'* ]]
    migrate start
    answers "$TARGET" "select pg_has_role('app', 'boss', 'member')" f
    refuses 'must have admin option' at "$TARGET" 'set role manager; grant pg_read_all_data to manager'
}

@test "a database moves from PostgreSQL without its pg_dump" {
    postgres_shop
    # Newer releases of PostgreSQL keep an internal option in every column.
    at "$SOURCE" 'create view w as table t; create type pair as (a int, b int); alter table t alter v set (n_distinct = 7)'
    migrate start --pg-dump none
    converges "$SOURCE" "$TARGET"
    migrate cutover
    answers "$TARGET" "select attoptions from pg_attribute where attrelid = 't'::regclass and attoptions is not null" '{n_distinct=7}'
    answers "$TARGET" 'table a' 2
}

@test "a role that only owns the tables moves a database with its settings, and is told if there is no way back" {
    replicating_postgres
    at "$POSTGRES" "create role app login replication password 'secret'" 'create database old owner app' \
        "alter system set datestyle = 'SQL, DMY'" 'alter system set search_path = app, public' 'select pg_reload_conf()'
    SOURCE="$POSTGRES dbname=old user=app password=secret"
    until_true 30 answers "$SOURCE" 'show search_path' 'app, public'
    at "$SOURCE" "create schema app; create table t (k serial primary key, day date); insert into t (day) values ('1/2/2003')"
    for verb in check start cutover; do
        run -0 migrate "$verb"
        [[ $output == *'there will be no way back'* ]]
    done
    is_fenced "$SOURCE"
    answers "$TARGET" "insert into t (day) values ('1/2/2003') returning k, day = (select day from t where k = 1)" '2|t'
    refuses 'there is no way back' migrate rollback
    migrate finish --yes
}

@test "a replica with a separate schema reports a new partition, is not promoted without it, and adopts it" {
    linera_shop
    migrate start --separate-schema
    at "$SOURCE" 'create table log2 partition of log for values in (2); alter table log2 replica identity full; insert into log values (2)'
    reports 'schema_differences[0]' 'only the source has relation public.log2'
    differences() { curl -s "$LINERA_HTTP/metrics" | grep -q "^linera_subscription_schema_differences.* $1$"; }
    is_reported() { [[ $(linera-admin doctor 2>&1) == *subscription-differs*log2* ]]; }
    until_true 60 differences 1
    until_true 60 is_reported
    refuses 'only the source has relation public.log2' migrate promote target --yes
    migrate start
    converges "$SOURCE" "$TARGET"
    until_true 60 differences 0
    at "$SOURCE" 'create table lost ()'
    await_answer 'select differences from linera_catalog.subscriptions' 'only the publisher has table public.lost'
    kill -KILL "$NODE_PID"
    run -0 migrate promote target --yes --force
    [[ $output == *'is incomplete'*public.lost* ]]
}

@test "large objects that have not been copied are reported, and stop a promotion" {
    postgres_shop
    migrate start
    at "$SOURCE" 'select lo_create(7)'
    reports error 'the large objects have not been copied'
    stop_postgres
    refuses 'large objects have not been copied' migrate promote target --yes
}

@test "a replica with a separate schema reports a table that was replaced or attached at the primary, and is not promoted without it" {
    linera_shop
    at "$SOURCE" 'create table log2 (a int); alter table log2 replica identity full'
    migrate start --separate-schema
    at "$SOURCE" 'alter table log attach partition log2 for values in (2)' 'create table next (like word including all); drop table word' \
        'alter table next rename to word'
    reports 'schema_differences | join("; ")' \
        'only the source has public.log2 as a child of public.log FOR VALUES IN (2); table public.word is not streamed'
    refuses 'public.log2 as a child' migrate cutover
    await_answer 'select differences from linera_catalog.subscriptions' \
        $'table public.word is not published\nonly the publisher has child public.log2 of public.log'
    kill -KILL "$NODE_PID"
    refuses 'public.word is not published; only the primary has child public.log2' migrate promote target --yes
}

@test "a new table is adopted although its rows violate a NOT VALID check, and PostgreSQL is promoted with a warning" {
    postgres_shop
    migrate start
    at "$SOURCE" 'create table u (k int primary key); insert into u values (-1); alter table u add check (k > 0) not valid'
    migrate start
    migrate cutover
    answers "$TARGET" 'table u' -1
    refuses u_k_check at "$TARGET" 'insert into u values (-2)'
    run -0 migrate promote source --yes
    [[ $output == *'PostgreSQL cannot tell whether the primary has created'* ]]
}

@test "adopted tables and schemas have the primary's privileges, whatever the default ones are" {
    postgres_shop
    at "$SOURCE" 'alter default privileges grant all on tables to app'
    migrate start
    at "$SOURCE" 'create schema n; grant usage on schema n to app; create table n.s (k int primary key, pay int); revoke all on n.s from app' \
        'grant select (k) on n.s to app; create publication own for table n.s'
    run -0 migrate start
    [[ $output == *'only at the source: ALTER PUBLICATION own ADD TABLE ONLY n.s'* ]]
    for side in "$SOURCE" "$TARGET"; do
        answers "$side" "select has_schema_privilege('app', 'n', 'usage'), has_table_privilege('app', 'n.s', 'select'),
            has_column_privilege('app', 'n.s', 'k', 'select'), has_table_privilege('app', 'linera_migrate.state', 'update')" 't|f|t|f'
        answers "$side" "select count(*) >= 7 from pg_default_acl, aclexplode(defaclacl) where grantee = 'app'::regrole" t
    done
}

@test "a materialized view gets the source's time zone, although the target's superuser has another" {
    postgres_shop
    at "$LINERA" "alter role postgres set timezone = 'America/Lima'"
    at "$SOURCE" "alter database old set timezone = 'Asia/Tokyo'; set timezone = 'Asia/Tokyo';
        create materialized view hour as select extract(hour from to_timestamp(0)); alter table hour owner to app"
    migrate start
    migrate cutover
    answers "$TARGET" 'table hour' 9
}

@test "check refuses a role with members that is a superuser only at the target" {
    postgres_shop
    at "$LINERA" 'create role app superuser'
    run -5 migrate check
    [[ $output == *'role app'*'a superuser only at the target'* ]]
    migrate check --accept 'role app'
    at "$SOURCE" 'create role web in role app'
    run -5 migrate check --accept 'role app'
    [[ $output == *'would gain privileges'* ]]
    at "$SOURCE" 'drop role web' "create function f() returns int security definer return 1; alter function f owner to app"
    run -5 migrate check
    [[ $output == *'would gain privileges'* ]]
}

@test "the target's roles keep their settings in other databases, and its defaults do not replace the source's" {
    postgres_shop
    at "$LINERA" "create role app login password 'other'; create role web; alter role all set datestyle = 'German'"
    at "$SOURCE" "create role web in role app; alter role app set timezone = 'Asia/Tokyo'"
    run -0 migrate start
    [[ $output == *'role web: it becomes a member of app'* ]]
    settings="select current_setting('timezone'), current_setting('datestyle')"
    answers "$TARGET user=app password=other" "$settings" 'Asia/Tokyo|ISO, MDY'
    answers "$LINERA user=app password=other dbname=postgres" "$settings" 'UTC|German, DMY'
    answers "$TARGET" 'table a' 2
}

@test "check reports obstacles, shows no password, and leaves nothing behind" {
    postgres_shop
    at "$SOURCE" 'create table keyless (a int); create extension pageinspect'
    run -5 migrate check --advertise-source host=127.0.0.2
    echo "$output"
    [[ $output == *'keyless'*'no replica identity'*subscribe-from*pageinspect* && $output != *secret* ]]
    refuses 'no replica identity' migrate start
    answers "$SOURCE" "select to_regnamespace('linera_migrate')" ''
    answers "$LINERA" "select datname from pg_database where datname ~ 'shop|migrate' union select rolname from pg_roles where rolname = 'app'" ''
    SOURCE="$SOURCE user=app" run -4 migrate check
    [[ $output == *'ALTER ROLE app REPLICATION'*'ALTER TABLE public.t OWNER TO app'*'GRANT CREATE ON DATABASE old TO app'* ]]
    SOURCE="$SOURCE user=app" run -4 migrate start
    SOURCE="$SOURCE secret" run -2 migrate check
    [[ $output != *secret* ]]
}

@test "check names tables that cannot be streamed back, and rollback says why it waits" {
    postgres_shop
    at "$SOURCE" "create table j (v json); alter table j replica identity full; insert into j values ('1');
        create function f(int) returns int immutable language sql as 'select 1'; create index on t (f(k)); alter table t add check (k > 0) not valid;
        create table g (a int, k int generated always as (a) stored primary key)"
    run -5 migrate check
    [[ $output == *'generated column k'*'NOT VALID'*'find a row by column v'*'calls public.f(integer)'* ]]
    at "$SOURCE" 'drop table g'
    migrate start
    run -0 migrate cutover
    [[ $output == *'public.j: a rollback can fail'* ]]
    at "$TARGET" 'delete from j'
    until_true 30 reports stream retrying
    linera-admin migrate rollback --source "$SOURCE" --target "$TARGET" 2>"$BATS_TEST_TMPDIR/errors" 3>&- &
    until_true 30 grep -q 'waiting for the source: the worker has failed' "$BATS_TEST_TMPDIR/errors"
    kill $!
}

@test "verify names the rows that differ, in both directions" {
    postgres_shop
    migrate start
    refuses 'table of subscription' at "$TARGET" "restore table t to system time '$(at "$TARGET" 'select linera_hlc()')'"
    at "$TARGET" "set session_replication_role = replica; update t set v = null where k = 1; delete from t where k = 2; insert into log values (1)"
    refuses 'the rows of table public.log1 differ' migrate cutover
    for command in status 'cutover --no-compare'; do
        read -ra words <<<"$command"
        migrate "${words[@]}"
        run -5 --separate-stderr migrate verify
        [ "$output" = $'public.log1\t(1)\tonly-target\npublic.t\t(1)\tvalues\npublic.t\t(2)\tonly-source' ]
    done
}

@test "verify escapes the keys of an SQL_ASCII database" {
    postgres_shop "template template0 encoding 'SQL_ASCII' locale 'C'"
    at "$SOURCE" "create table b (k text primary key); insert into b values (E'\\xff'), ('a')"
    migrate start
    at "$TARGET" "set session_replication_role = replica; delete from b where k > 'a'"
    run -5 --separate-stderr migrate verify --format json
    [ "$(jq -r '.differences[].key' <<<"$output")" = '(\377)' ]
}

@test "cutover refuses new tables and columns until start has added them" {
    linera_shop
    migrate start --separate-schema
    change='create table u (k int primary key); alter table t add w int'
    at "$SOURCE" "$change" 'insert into u values (1); update t set w = 1'
    refuses 'only the source has column public.t.w' migrate cutover
    at "$TARGET" "$change"
    refuses 'public.u has not been copied' migrate cutover
    migrate start
    migrate cutover
    converges "$SOURCE" "$TARGET"
}

@test "a recreated table is not copied onto its old rows, and other late changes are reported" {
    postgres_shop
    create='create table u (k int); alter table u replica identity full; insert into u values (1)'
    at "$SOURCE" "$create" 'create sequence s'
    migrate start
    at "$SOURCE" "drop table u; $create" 'alter role app nologin'
    refuses 'table public.u must be copied, but has rows' migrate start
    at "$TARGET" 'set session_replication_role = replica; delete from u'
    migrate start
    migrate verify
    refuses 'differs: CREATE ROLE app' migrate cutover
    refuses SSL migrate cutover --accept 'CREATE ROLE app' --advertise-target 'sslmode=require password=hidden'
    refute grep hidden "$PG_DIR/log"
    at "$TARGET" 'alter subscription linera_migrate disable'
    until_true 30 at "$SOURCE" 'select pg_drop_replication_slot(slot_name) from pg_replication_slots'
    refuses 'has lost replication slot' migrate cutover
    run -0 migrate promote target --yes --force
    [[ $output == *'warning: the copy is incomplete'* ]]
    [[ $output == *'sequence public.s is not'* && $output != *t_k_seq* ]]
}

open_writer() {
    migrate start
    run -6 migrate cutover --max-pause 1us # installs the triggers
    open_transaction "$SOURCE" "insert into t (v) values ('late')"
    run -6 migrate cutover --no-compare --max-pause 500ms
    at "$SOURCE" 'insert into t default values'
    linera-admin migrate cutover --no-compare --max-pause 5min --source "$SOURCE" --target "$TARGET" 3>&- &
    until_true 30 reports accepts_writes false
    kill -KILL $!
    end_transaction commit
    migrate cutover
    answers "$TARGET" "select count(*) from t where v = 'late'" 1
}

@test "a cutover that waits for a writer of PostgreSQL times out, or resumes after a kill" {
    postgres_shop
    open_writer
}

@test "a cutover that waits for a writer of LineraDB times out, or resumes after a kill" {
    shop "$LINERA"
    open_writer
}

old_snapshot() {
    migrate start
    run -6 migrate cutover --max-pause 1us
    open_transaction "$SOURCE" 'insert into t default values; commit and chain; table t'
    migrate cutover
    end_transaction 'insert into t default values; commit' || true
    grep read-only "$BATS_TEST_TMPDIR/out"
}

@test "the fence stops an older transaction of PostgreSQL" {
    postgres_shop
    old_snapshot
}

@test "the fence stops an older transaction of LineraDB" {
    shop "$LINERA"
    old_snapshot
}

@test "promote opens the standby without its source, and advances the sequences" {
    postgres_shop
    at "$SOURCE" "create sequence shifted; create table s (k int primary key default nextval('shifted') - 1000)" \
        "create sequence small as int; create table big (k bigint primary key default nextval('small'))"
    migrate start
    at "$SOURCE" 'insert into t default values' "insert into \"o'dd\" values (1)" 'insert into big values (default), (9999999999)'
    converges "$SOURCE" "$TARGET"
    stop_postgres
    run -3 migrate cutover
    refuses 'sequence public.shifted is used by an expression' migrate promote target --yes
    [[ $output != *t_k_seq* ]]
    at "$TARGET" "select setval('shifted', 2000)"
    migrate promote target --yes --accept public.shifted
    answers "$TARGET" 'insert into t default values returning k' 4
    answers "$TARGET" "insert into \"o'dd\" values (1) returning k" 2
    answers "$TARGET" 'insert into big default values returning k' 2
}

@test "URLs come from the environment and passwords from a file" {
    postgres_shop
    at "$SOURCE" "alter role postgres password 'it''s secret'"
    echo 'host all all 127.0.0.1/32 scram-sha-256' >"$PG_DIR/data/pg_hba.conf"
    at "$SOURCE" 'select pg_reload_conf()'
    export PGPASSFILE=$BATS_TEST_TMPDIR/pgpass LINERA_MIGRATE_SOURCE="$POSTGRES dbname=old" LINERA_MIGRATE_TARGET=$TARGET
    (umask 077 && echo "*:$PG_PORT:*:postgres:it's secret" >"$PGPASSFILE")
    for verb in check start verify cutover status; do
        run -0 linera-admin migrate "$verb" -F json
        [[ $output != *secret* ]]
    done
}
