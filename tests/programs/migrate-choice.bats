#!/usr/bin/env bats
# linera-admin migrate leaves out what the operator names, and what belongs to a provider. The providers here are imitations.
bats_require_minimum_version 1.5.0
load common
load migrate

# managed SUPERUSER CUSTOMER SQL: a PostgreSQL whose bootstrap superuser has that name, and has run SQL in the customer's database.
managed() {
    replicating_postgres
    at "$POSTGRES" 'create user setup superuser'
    at "$POSTGRES user=setup" "alter role postgres rename to $1"
    PROVIDER="$POSTGRES user=$1 dbname=old"
    at "$PROVIDER dbname=postgres" 'drop role setup' "create user $2 createdb createrole replication password 'secret'" "create database old owner $2"
    at "$PROVIDER" "$3"
    SOURCE="$POSTGRES user=$2 password=secret dbname=old"
    at "$SOURCE" "create table t (k serial primary key, v text); insert into t (v) values ('a'), ('b')"
    export LINERA_MIGRATE_SOURCE=$SOURCE LINERA_MIGRATE_TARGET=$TARGET
}

# A row of the catalog imitates an extension that only the provider has.
extension() { echo "create schema if not exists $2; insert into pg_extension values (90000, '$1', 10, '$2'::regnamespace, false, '1')"; }

# The statements that check prints if the customer's role is named postgres.
replace_postgres() {
    run -5 linera-admin migrate check
    [[ $output == *"CREATE ROLE dba SUPERUSER LOGIN PASSWORD '...'"*'ALTER ROLE postgres RENAME TO postgres_old'* ]]
    q "create role dba superuser login password 'secret'"
    LINERA="$LINERA user=dba password=secret dbname=postgres"
    at "$LINERA" 'alter role postgres rename to postgres_old'
    export TARGET="$LINERA dbname=shop" LINERA_MIGRATE_TARGET="$LINERA dbname=shop"
}

source_schema() { dump -d "$PROVIDER" --schema-only --exclude-schema linera_migrate --no-publications | grep .; }

# moves_in [OPTION...]: with the commands of the guide. FINDINGS is the output of check.
moves_in() {
    local before
    before=$(source_schema)
    FINDINGS=$(linera-admin migrate check "$@") || { echo "$FINDINGS"; false; }
    echo "$FINDINGS"
    linera-admin migrate start "$@"
    diff <(echo "$before") <(source_schema)
    at "$SOURCE" "insert into t (v) values ('c')"
    reports error null
    linera-admin migrate verify
    linera-admin migrate cutover
    is_fenced "$SOURCE"
    answers "$TARGET user=$(at "$SOURCE" 'select user') password=secret" "insert into t (v) values ('d') returning k, current_setting('is_superuser')" '4|off'
    linera-admin migrate finish --yes
    diff <(echo "$before") <(source_schema)
}

# has_roles PATTERN NAMES: of the target's roles, with a star for those that can do anything.
has_roles() {
    diff <(echo "$2") <(at "$TARGET" "select string_agg(concat(rolname, case when rolsuper or rolcanlogin or rolcreaterole or rolcreatedb
        or rolreplication or rolbypassrls or oid in (select member from pg_auth_members) then '*' end), ' ' order by rolname)
        from pg_roles where rolname ~ '$1'")
}

@test "an imitation of RDS moves in, and its postgres does not become a superuser" {
    managed rdsadmin postgres "create role rds_superuser in role pg_monitor, pg_read_all_data role postgres; create user rdstopmgr;
        create role rds_replication role rds_superuser; alter role rdsadmin set log_statement = 'all'; $(extension aws_commons aws_commons)"
    at "$SOURCE" "create function f() returns int security definer return 1; create extension pgcrypto"
    replace_postgres
    moves_in
    [[ $FINDINGS == *'role rds_superuser'*'left out'*'members lose: postgres'* ]]
    has_roles ^rds ''
    answers "$TARGET" "select f(), length(digest('a', 'md5'))" '1|16'
}

@test "an imitation of Cloud SQL moves in without its extension" {
    managed cloudsqladmin postgres "create user cloudsqlsuperuser createdb createrole in role pg_monitor role postgres;
        create user cloudsqlagent in role cloudsqlsuperuser; create user cloudsqlreplica replication;
        alter database old owner to cloudsqlsuperuser; $(extension google_vacuum_mgmt google_vacuum_mgmt)"
    replace_postgres
    moves_in
    [[ $FINDINGS == *'extension google_vacuum_mgmt'*'left out'* ]]
    has_roles ^cloudsql cloudsqlsuperuser
    at "$TARGET user=postgres" 'create schema mine'
}

@test "an imitation of Azure moves in without the provider's grants on the catalog" {
    managed azuresu boss "create role azure_pg_admin in role pg_monitor role boss; alter schema public owner to azure_pg_admin;
        grant execute on function pg_stat_reset() to azure_pg_admin; grant select (rolname, rolpassword) on pg_authid to azure_pg_admin;
        $(extension azure public)"
    moves_in
    has_roles ^azure azure_pg_admin
    refuses 'permission denied' at "$TARGET user=boss password=secret" 'select rolpassword from pg_authid'
}

@test "an imitation of Neon moves in" {
    managed cloud_admin boss "create role neon_superuser createdb createrole replication bypassrls in role pg_read_all_data role boss;
        alter default privileges in schema public grant all on tables to neon_superuser with grant option"
    moves_in
    has_roles '^(neon|cloud)' ''
}

@test "an imitation of Supabase moves in with the functions that its policies call, and without its foreign key to auth.users" {
    managed supabase_admin postgres "alter role postgres bypassrls; create role anon role postgres; create role authenticated role postgres;
        create user authenticator noinherit in role anon, authenticated; create user supabase_auth_admin createrole; create user supabase_storage_admin;
        create schema auth; create type auth.level as enum ('one'); create table auth.users (id uuid primary key, level auth.level);
        create function auth.jwt() returns jsonb language sql stable as 'select current_setting(''request.jwt.claims'', true)::jsonb';
        create function auth.uid() returns uuid language sql stable as 'select (auth.jwt() ->> ''sub'')::uuid';
        create function auth.everyone() returns setof auth.users language sql as 'table auth.users';
        alter table auth.users owner to supabase_auth_admin; alter function auth.uid owner to supabase_auth_admin;
        grant usage on schema auth to postgres, authenticated, supabase_auth_admin; grant all on auth.users to postgres;
        create schema storage authorization supabase_storage_admin create table objects (name text);
        create schema realtime; create table realtime.messages (day date) partition by range (day); grant usage on schema storage, realtime to postgres;
        create schema extensions authorization postgres; create extension pgcrypto schema extensions;
        create function extensions.watch() returns event_trigger language plpgsql as 'begin notify pgrst; end';
        create event trigger pgrst_ddl_watch on ddl_command_end execute function extensions.watch();
        alter default privileges in schema public grant all on tables to anon; $(extension supabase_vault vault)"
    user=00000000-0000-0000-0000-000000000001
    at "$SOURCE" "create table profiles (id uuid primary key references auth.users); alter table profiles enable row level security;
        create policy own on profiles to authenticated using (id = auth.uid()); grant select on profiles to authenticated;
        create function welcome() returns trigger language plpgsql security definer as 'begin insert into public.profiles values (new.id); return new; end';
        create trigger welcome after insert on auth.users for each row execute function welcome();
        insert into auth.users values ('$user'), (gen_random_uuid())"
    replace_postgres
    run -5 linera-admin migrate check
    echo "$output"
    key='constraint profiles_id_fkey of public.profiles'
    [[ $output == *"it needs table auth.users"*"--exclude '$key'"* && $output != *'OWNER TO'* && $output != *'GRANT supabase'* ]]
    moves_in --exclude "$key"
    [[ $FINDINGS == *'trigger welcome of auth.users'* && $FINDINGS == *'event trigger pgrst_ddl_watch'* ]]
    has_roles '^(supabase|authenticator)' 'supabase_admin supabase_auth_admin'
    answers "$TARGET" "set role authenticated; set request.jwt.claims = '{\"sub\": \"$user\"}'; table profiles" "$user"
    answers "$TARGET" "select to_regclass('auth.users'), to_regproc('auth.everyone'), to_regnamespace('storage')" '||'
}

@test "a superuser whose password cannot be read arrives without LOGIN" {
    managed landlord boss 'select'
    migrate start
    answers "$TARGET" "select rolcanlogin from pg_roles where rolname = 'landlord'" f
}

# leaves_out SERVER: the schema scratch, a table, a partition, an extension and a role, in both directions.
leaves_out() {
    shop "$1"
    at "$SOURCE" "create schema scratch create table keyless (a int); create type scratch.mood as enum ('sad'); create role intern;
        create table \"cache\$\$\" (k serial, t int references t); alter table \"cache\$\$\" add check (k < 0) not valid; grant select on t to intern;
        create view cached as select k from \"cache\$\$\"; create table log0 partition of log for values in (0); alter table log0 owner to intern"
    options=(--exclude-schema scratch --exclude-table 'cache$$' --exclude-role intern --exclude-extension pg_trgm)
    refuses 'cannot leave out table public.typo' migrate check --exclude-table typo
    run -5 migrate check "${options[@]}"
    echo "$output"
    [[ $output == *"--exclude 'table public.cached'"* && $output == *'table public.log0'*'it needs role intern'* ]]
    migrate start "${options[@]}" --exclude 'table public.cached' --exclude-table public.log0
    moving="select string_agg(relname, ' ' order by relname) from linera_migrate.relations join pg_class using (oid) where relkind in ('r', 'v')"
    for side in "$SOURCE" "$TARGET"; do answers "$side" "$moving" "log1 o'dd t word"; done
    answers "$TARGET" "select to_regnamespace('scratch'), to_regrole('intern'), to_regclass('log0'), count(*)
        from pg_extension where extname = 'pg_trgm'" '|||0'
    at "$SOURCE" 'create table scratch.later (); drop table scratch.keyless; create table late (a int)'
    await_answer 'select differences from linera_catalog.subscriptions' 'only the publisher has table public.late'
    refuses 'cannot leave out table public.t: the target has it' migrate start --exclude-table t
    migrate start --exclude-table late
    reports error null
    await_answer 'select differences is null from linera_catalog.subscriptions' t
    migrate cutover
    at "$SOURCE" 'insert into late values (1)'
    at "$TARGET" 'create table u (k int primary key)'
}

@test "what the operator leaves out of PostgreSQL stays behind, and later commands need no options" {
    replicating_postgres
    leaves_out "$POSTGRES"
    migrate start
    migrate rollback
    answers "$SOURCE" "select count(*) from pg_constraint where not convalidated" 1
}

@test "so does what is left out of LineraDB, and the stream back does not miss it" {
    q() { at "$LINERA" "$@"; }
    start_node "$BATS_TEST_TMPDIR/primary" --subscribe-from 127.0.0.1
    leaves_out "host=127.0.0.1 port=$SQL_PORT user=postgres"
    until_true 30 answers "$SOURCE" 'select differences from linera_catalog.subscriptions' 'only the publisher has table public.u'
}

@test "a foreign table is left out with the options that check prints" {
    postgres_shop
    at "$SOURCE" "create extension postgres_fdw; create server far foreign data wrapper postgres_fdw; create user mapping for app server far;
        create foreign table remote (a int) server far"
    run -5 migrate check
    [[ $output == *"--exclude-table 'public.remote', and its wrapper with --exclude-extension postgres_fdw"* ]]
    migrate start --exclude-table public.remote --exclude-extension postgres_fdw
    migrate cutover
    converges "$SOURCE" "$TARGET"
}

@test "a database moves into a tenant, which gains no superuser" {
    replicating_postgres
    at "$POSTGRES" "create user app password 'secret'; create user web password 'secret'; create user boss superuser" 'create database old owner app'
    SOURCE="$POSTGRES dbname=old"
    at "$SOURCE user=app" 'create table t (k serial primary key); insert into t default values; grant select on t to web;
        create materialized view seen as select datname from pg_database'
    at "$SOURCE" 'grant select on pg_shadow to web; grant set on parameter session_replication_role to web' \
        "create user stray; alter user stray set linera.tenant = 'other'"
    linera-admin tenant create shop
    linera-admin tenant create other
    at "$SOURCE" 'grant pg_read_all_data to web'
    refuses 'it becomes a member of pg_read_all_data' migrate check
    at "$SOURCE" 'revoke pg_read_all_data from web'
    run -0 migrate check
    [[ $output == *'pg_shadow TO web'*'beyond the tenant'* ]]
    migrate start
    at "$SOURCE" "create user later password 'secret' in role web"
    migrate sync
    migrate cutover
    for role in app web later; do
        answers "$TARGET user=$role password=secret" "select k, current_setting('linera.tenant'), (select count(*) from pg_database) from t" '1|shop|1'
    done
    answers "$TARGET user=shop" "select to_regrole('boss')" ''
    answers "$TARGET" 'table seen' shop
    answers "$TARGET" "select has_table_privilege('web', 'pg_shadow', 'select'), (select count(*) from pg_parameter_acl), to_regrole('stray')" 'f|0|'
    migrate finish --yes
    linera-admin tenant drop shop --yes
    answers "$LINERA" "select to_regrole('app'), count(*) from pg_database where datname = 'shop'" '|0'
}

@test "a privilege on the server is a change of access if the target has other data, and sync grants none" {
    postgres_shop
    at "$SOURCE" 'grant select on pg_shadow to app'
    q 'create table other ()'
    refuses "would reach the target's other databases" migrate check
    migrate start --accept 'GRANT SELECT ON TABLE pg_catalog.pg_shadow TO app'
    at "$SOURCE" 'grant select on pg_authid to app'
    refuses 'sync cannot apply this' migrate sync
}

@test "a sequence that a table behind also uses never goes back" {
    postgres_shop
    at "$SOURCE" 'create table stays (like t including all)'
    run -0 migrate start --exclude-table public.stays
    [[ $output == *'public.stays stays behind and draws from it too'* ]]
    migrate cutover
    at "$TARGET" 'insert into t default values'
    at "$SOURCE" 'insert into stays select from generate_series(1, 5)'
    migrate rollback
    answers "$SOURCE" 'insert into stays default values returning k' 8
}

@test "a table that moves into a schema that is left out leaves the migration" {
    postgres_shop
    at "$SOURCE" 'create schema archive'
    migrate start --exclude-schema archive
    at "$SOURCE" 'alter table log detach partition log1; alter table log1 set schema archive'
    until_true 60 answers "$TARGET" "select to_regclass('log1')" ''
    until_true 60 reports error null
    at "$SOURCE" 'insert into archive.log1 values (2)' "alter table word set schema archive; insert into archive.word values ('z')"
    migrate sync
    answers "$TARGET" "select to_regnamespace('archive'), to_regclass('word')" '|'
    migrate cutover
    migrate rollback
    migrate verify
}

@test "a large object whose owner one side lacks is named by check, and costs no other object" {
    postgres_shop
    at "$SOURCE" "create role outsider; select lo_from_bytea(1, 'old'), lo_create(2); alter large object 2 owner to outsider"
    refuses 'it needs role outsider' migrate check --exclude-role outsider
    migrate start
    migrate cutover
    at "$TARGET" "create role newcomer; select lo_put(1, 0, 'new'), lo_unlink(2)"
    refuses 'only at the target' migrate rollback
    at "$TARGET" 'alter large object 1 owner to newcomer'
    refuses 'create that role at the source' migrate rollback --accept 'CREATE ROLE newcomer'
    answers "$SOURCE" "select encode(lo_get(1), 'escape'), length(lo_get(2))" 'old|0'
}

@test "a table that was left out neither moves nor is dropped by itself when it gets another name" {
    postgres_shop
    at "$SOURCE" "create domain email as text; create table cards (k int primary key, e email); insert into cards values (1, 'a');
        create table audit (k int primary key) partition by list (k)"
    migrate start --exclude-table cards --exclude-table audit
    follows() { at "$SOURCE" "create table $1 (k int primary key)" && until_true 60 answers "$TARGET" "select to_regclass('$1')" "$1"; }
    at "$SOURCE" 'create table audit1 partition of audit default; insert into audit values (1)'
    follows first
    at "$SOURCE" 'alter table cards rename to old_cards; alter table audit detach partition audit1'
    follows second
    answers "$TARGET" "select to_regclass('old_cards'), to_regclass('audit1')" '|'
    migrate sync --exclude-table old_cards --exclude-table audit1
    migrate cutover
    at "$SOURCE" 'alter table old_cards rename to older_cards'
    refuses 'public.older_cards, whose rows have never moved' migrate sync
    migrate sync --exclude-table older_cards
    at "$TARGET" "alter domain email add check (value <> '')"
    refuses 'left out: column public.older_cards.e' migrate sync
    answers "$SOURCE" 'table older_cards' '1|a'
}

# cron_postgres DATABASE: a PostgreSQL whose pg_cron is in that database.
cron_postgres() {
    [ -e "$PG_BIN/../lib/pg_cron.so" ] || skip 'pg_cron is missing'
    replicating_postgres "-c shared_preload_libraries=pg_cron -c cron.database_name=$1"
    shop "$POSTGRES"
    at "$POSTGRES dbname=$1" 'create extension pg_cron' 'grant usage on schema cron to app' \
        "select cron.schedule_in_database('tick', '* * * * *', 'select 1', 'old', 'app'), cron.schedule_in_database('other', '@daily', '', 'postgres')"
}

jobs_move() {
    migrate check | grep '1 jobs move'
    migrate start
    answers "$TARGET" 'select jobname, database, username from cron.job' 'tick|shop|app'
    answers "$TARGET" 'select state from linera_catalog.schedules' stopped
    at "$POSTGRES dbname=$1" "select cron.alter_job(1, schedule := '0 0 1 1 *')"
    migrate cutover
    answers "$TARGET" 'select schedule, state from cron.job, linera_catalog.schedules' '0 0 1 1 *|waiting'
    migrate rollback
    answers "$TARGET" 'select state from linera_catalog.schedules' stopped
    migrate cutover
    migrate finish --yes
    answers "$TARGET" "select cron.schedule('@daily', '')" 3
}

@test "the jobs of pg_cron move, and run only while the target is the primary" {
    cron_postgres old
    jobs_move old
}

@test "the jobs of pg_cron move from another database of the server" {
    cron_postgres postgres
    jobs_move postgres
}

@test "a standby has its primary's jobs and expiry, and runs them after a cutover" {
    linera_shop
    at "$SOURCE" "create extension pg_cron; select cron.schedule('@yearly', 'select 1'); create table e (at date primary key) with (expire_column = at, expire_after = '0')"
    migrate start
    at "$SOURCE" "select cron.schedule('1 second', 'insert into log values (2)'); create table f (at date primary key) with (expire_column = at, expire_after = '0')"
    until_true 60 answers "$TARGET" 'select count(*) > 2 from log' t
    answers "$TARGET" 'select count(*), min(state), max(state) from linera_catalog.schedules' '4|stopped|stopped'
    at "$SOURCE" "select linera_stop_schedules('e'), linera_stop_schedules('cron.job', 1)"
    migrate cutover
    answers "$SOURCE" 'select distinct state from linera_catalog.schedules' stopped
    answers "$TARGET" "select string_agg(coalesce(jobid::text, name), ' ' order by jobid) from linera_catalog.schedules where state = 'stopped'" '1 e'
    until_true 60 answers "$SOURCE" "select count(*) > 0 from cron.job_run_details where database = 'shop' and status = 'succeeded'" t
    migrate verify
}
