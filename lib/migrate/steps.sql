-- The SQL of a migration. Each line "--@ NAME:" begins a step. README.md explains the placeholders.
-- Unless its comment says otherwise, a step runs on both PostgreSQL and LineraDB, and is safe to repeat.

--@ relations: a subquery
(SELECT c.*, c.oid::regclass::text AS name FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
WHERE nspname !~ '^(pg_|(information_schema|linera_catalog|linera_migrate)$)'
    AND c.oid NOT IN (SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND deptype = 'e'))

--@ subscription: a subquery
(SELECT s.* FROM pg_subscription s JOIN pg_database d ON d.oid = subdbid WHERE subname = 'linera_migrate' AND datname = current_database())

--@ session: both servers must print values alike
SET search_path = ''; SET client_encoding = 'UTF8'; SET client_min_messages = error; SET standard_conforming_strings = on;
SET DateStyle = 'ISO, YMD'; SET IntervalStyle = postgres; SET TimeZone = 'UTC'; SET extra_float_digits = 3; SET bytea_output = hex;
SET lc_monetary = 'C'; SET quote_all_identifiers = off; SET statement_timeout = 0; SET lock_timeout = 0; SET synchronous_commit = on;
SET idle_in_transaction_session_timeout = 0; SET default_transaction_isolation = 'read committed'; SET default_transaction_read_only = off;
SET tcp_keepalives_idle = 15; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 5;
SELECT to_regclass('linera_catalog.placement') IS NOT NULL, current_setting('is_superuser')::boolean

--@ postgresql_session: autovacuum releases a table only after deadlock_timeout. Some statements contain a password.
SET jit = off; SET deadlock_timeout = '50ms'; SET client_connection_check_interval = '200ms';
SET log_min_error_statement = panic; SET log_statement = none; SET log_min_duration_statement = -1; SET log_min_duration_sample = -1;
SET log_transaction_sample_rate = 0; SET track_activities = off; SET pg_stat_statements.track_utility = off

--@ lock: the key is "lineramg" in ASCII
SELECT pg_try_advisory_lock(7811896410355428711)

--@ is_installed:
SELECT to_regclass('linera_migrate.state') IS NOT NULL

--@ state:
SELECT id, side, epoch, is_finishing, is_fenced FROM linera_migrate.state

--@ install: once, with the id, side and epoch. The grants keep pg_dump working for ordinary roles.
CREATE SCHEMA linera_migrate;
CREATE TABLE linera_migrate.state (id text PRIMARY KEY, side text, epoch int, is_finishing boolean, is_fenced boolean);
INSERT INTO linera_migrate.state VALUES (coalesce(nullif({1}, ''), left(md5(gen_random_uuid()::text), 12)), {2}, {3}, false, false);
CREATE TABLE linera_migrate.marker (id int PRIMARY KEY, n bigint);
GRANT USAGE ON SCHEMA linera_migrate TO PUBLIC;
GRANT SELECT ON linera_migrate.state, linera_migrate.marker TO PUBLIC;
CREATE PUBLICATION linera_migrate FOR TABLE linera_migrate.marker;
{lift_fence}

--@ begin_finish:
UPDATE linera_migrate.state SET is_finishing = true

--@ uninstall:
DROP PUBLICATION IF EXISTS linera_migrate;
DROP SCHEMA IF EXISTS linera_migrate CASCADE

--@ unpublishable: tables, and why
SELECT name, CASE WHEN relpersistence = 'u' THEN 'an unlogged table is not streamed; use ALTER TABLE ... SET LOGGED'
    ELSE 'no replica identity, so UPDATE and DELETE would fail once it is published; add a primary key, or set REPLICA IDENTITY FULL' END AS problem
FROM {relations} r WHERE relkind = 'r' AND (relpersistence = 'u' OR (relreplident <> 'f' AND (oid, relreplident::text) NOT IN (
    SELECT indrelid, 'd' FROM pg_index WHERE indisprimary AND indimmediate UNION ALL SELECT indrelid, 'i' FROM pg_index WHERE indisreplident)))
UNION ALL SELECT name, format('generated column %I is not streamed, but is in the replica identity; choose another unique index', attname)
FROM {relations} r JOIN pg_index ON indrelid = r.oid JOIN pg_attribute ON attrelid = r.oid AND attnum = ANY (indkey)
WHERE relkind = 'r' AND attgenerated <> '' AND CASE relreplident WHEN 'i' THEN indisreplident ELSE indisprimary END

--@ locale: a subquery. The column with the ICU locale has another name in PostgreSQL 17.
(SELECT *, locale ~* '^(C|POSIX|PG_UNICODE_FAST)(\.|$)' AS is_plain FROM (
    SELECT *, coalesce(to_jsonb(d) ->> 'datlocale', to_jsonb(d) ->> 'daticulocale', datcollate) AS locale
    FROM pg_database d WHERE datname = current_database()) d)

--@ collation:
SELECT CASE WHEN is_plain THEN 'C' ELSE replace(split_part(locale, '.', 1), '_', '-') END FROM {locale} l

--@ encoding: of a new target. SQL_ASCII excludes ICU.
SELECT CASE WHEN is_plain AND getdatabaseencoding() = 'SQL_ASCII' THEN 'SQL_ASCII' ELSE 'UTF8' END FROM {locale} l

--@ source_findings: severity, object, message
SELECT 'error', name::text, problem FROM ({unpublishable}) u
UNION ALL SELECT 'error', 'large objects', 'they are not supported; store them as bytea' WHERE EXISTS (SELECT FROM pg_largeobject_metadata)
UNION ALL SELECT 'warning', 'collation', format('%s of libc becomes an ICU collation, which sorts spaces and punctuation differently', locale)
    FROM {locale} l WHERE datlocprovider = 'c' AND NOT is_plain
UNION ALL SELECT 'warning', name, format('column %I has the libc collation %I, so its order may change', attname, collname)
    FROM {relations} r JOIN pg_attribute ON attrelid = r.oid JOIN pg_collation c ON c.oid = attcollation
    WHERE relkind = 'r' AND collprovider = 'c' AND collcollate !~ '^(C|POSIX)(\.|$)'
UNION ALL SELECT 'warning', 'encoding', format('%s becomes UTF8', getdatabaseencoding()) WHERE getdatabaseencoding() <> ({encoding})
UNION ALL SELECT 'warning', name, 'a materialized view is not streamed; cutover refreshes it' FROM {relations} r WHERE relkind = 'm'
UNION ALL SELECT 'warning', tgrelid::regclass::text, format('trigger %I also fires for replicated rows', tgname)
    FROM pg_trigger WHERE tgenabled IN ('A', 'R')
UNION ALL SELECT 'warning', name, format('constraint %I is NOT VALID, and old rows that violate it will pause the copy', conname)
    FROM {relations} r JOIN pg_constraint ON conrelid = r.oid WHERE contype = 'c' AND NOT convalidated
UNION ALL SELECT 'warning', 'publication ' || pubname, 'it will include the tables of the schema linera_migrate, which its subscribers may lack'
    FROM pg_publication WHERE puballtables
UNION ALL SELECT 'warning', 'subscription ' || subname, 'it is neither moved nor stopped; disable it before the cutover'
    FROM pg_subscription JOIN pg_database d ON d.oid = subdbid WHERE datname = current_database()
ORDER BY 1, 2, 3

--@ postgresql_findings:
SELECT 'error', object, message FROM (VALUES
    (current_setting('wal_level') <> 'logical', 'wal_level', 'set it to logical, and restart PostgreSQL'),
    (pg_is_in_recovery(), 'source', 'it is a standby server; connect to the primary'),
    (current_setting('max_replication_slots')::int < (SELECT count(*) + 2 FROM pg_replication_slots), 'max_replication_slots', '2 must be free'),
    (current_setting('max_wal_senders')::int < (SELECT count(*) + 3 FROM pg_stat_replication), 'max_wal_senders', '3 must be free'),
    (current_setting('max_logical_replication_workers') = '0', 'max_logical_replication_workers', 'the reverse stream needs a worker')
) f (applies, object, message) WHERE applies
UNION ALL SELECT 'warning', * FROM {reverse_obstacles} o

--@ reverse_obstacles: a subquery, PostgreSQL only; tables whose changes it may fail to apply
(SELECT name, 'a rollback can fail: ' || problem AS message FROM {relations} r JOIN (
    SELECT attrelid, format('PostgreSQL cannot find a row by column %I; add a primary key', attname)
        FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
        WHERE ARRAY[t.oid, typelem, typbasetype] && ARRAY(SELECT oid FROM pg_type WHERE typcategory = 'G' OR typname ~ '^(json|jsonpath|xml)$')
            AND attrelid NOT IN (SELECT indrelid FROM pg_index WHERE indisprimary OR indisreplident)
    UNION SELECT c.oid, 'PostgreSQL does not apply changes under FORCE ROW LEVEL SECURITY' FROM pg_class c JOIN pg_roles o ON o.oid = relowner
        WHERE relrowsecurity AND relforcerowsecurity AND NOT (rolsuper OR rolbypassrls) AND current_setting('server_version_num')::int >= 160000
    UNION SELECT relid, format('PostgreSQL calls %s with an empty search_path; set one for it if it needs one', p.oid::regprocedure)
        FROM (SELECT indexrelid, indrelid FROM pg_index UNION ALL SELECT oid, conrelid FROM pg_constraint
            UNION ALL SELECT k.oid, attrelid FROM pg_constraint k JOIN pg_attribute ON atttypid = contypid AND contypid <> 0
            UNION ALL SELECT oid, adrelid FROM pg_attrdef JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum) WHERE attgenerated <> ''
        ) u (objid, relid) JOIN pg_depend USING (objid) JOIN pg_proc p ON refclassid = 'pg_proc'::regclass AND p.oid = refobjid
        WHERE probin IS NULL AND prosqlbody IS NULL AND concat(proconfig) !~ 'search_path='
) p (oid, problem) USING (oid) WHERE relkind = 'r' ORDER BY 1, 2)

--@ reverse_warnings: PostgreSQL only
SELECT name || ': ' || message FROM {reverse_obstacles} o

--@ neighbours: the roles of other tenants, which stay behind
SELECT setrole FROM pg_db_role_setting, unnest(setconfig) o WHERE o LIKE 'linera.tenant=%' AND o <> (
    SELECT own FROM pg_db_role_setting JOIN pg_database ON datdba = setrole, unnest(setconfig) own
    WHERE datname = current_database() AND own LIKE 'linera.tenant=%' LIMIT 1)

--@ role_tenant: an expression over pg_roles
(SELECT o FROM unnest(rolconfig) o WHERE o LIKE 'linera.tenant=%')

--@ roles:
SELECT json_object_agg(rolname, {role_tenant}) FROM pg_roles WHERE rolname !~ '^pg_' AND oid NOT IN ({neighbours})

--@ role_findings: given the source's roles
SELECT CASE WHEN is_other THEN 'error' ELSE 'warning' END, 'role ' || rolname, 'it exists at the target, '
    || CASE WHEN is_other THEN 'but not in the same tenant; rename one of the two' ELSE 'and keeps its attributes and password there' END
FROM pg_roles JOIN json_each_text({1}) ON key = rolname, LATERAL (SELECT value <> coalesce({role_tenant}, '')) t (is_other)
WHERE rolname <> current_user ORDER BY 2

--@ role_state: an expression over pg_authid
ROW(rolsuper, rolcanlogin, rolcreaterole, rolbypassrls, rolvaliduntil, md5(rolpassword), ARRAY(
    SELECT o FROM pg_db_role_setting, unnest(setconfig) o WHERE setrole = pg_authid.oid AND setdatabase = 0 AND o LIKE 'linera.%'
    ORDER BY o COLLATE "C"))::text

--@ role_states:
SELECT coalesce(json_object_agg(rolname, {role_state}), json_build_object()) FROM pg_authid WHERE rolname !~ '^pg_' AND oid <> 10
    AND oid NOT IN ({neighbours})

--@ role_warnings: given the primary's role_states
SELECT format('role %I is missing at the replica, or has other attributes, other limits or another password', key) FROM json_each_text({1})
WHERE NOT EXISTS (SELECT FROM pg_authid WHERE rolname = key AND (rolname = current_user OR {role_state} = value)) ORDER BY 1

--@ target_findings: for a database that exists, given the source's collation
SELECT 'error', 'target', format('database %I is not empty', current_database()) WHERE EXISTS {relations}
UNION ALL SELECT 'warning', 'collation', format('the target database has %s, and the source has %s', name, {1})
    FROM ({collation}) c (name) WHERE name <> {1}

--@ scratch_name:
SELECT 'linera_migrate_check_' || md5({1})

--@ has_database:
SELECT EXISTS (SELECT FROM pg_database WHERE datname = {1})

--@ create_database: a generator, given the name, the collation and the encoding
SELECT concat(format('CREATE DATABASE %I ENCODING %L', {1}, {3}), ' LOCALE_PROVIDER icu ICU_LOCALE ' || quote_literal(nullif({2}, 'C')))

--@ drop_database: a generator
SELECT format('DROP DATABASE IF EXISTS %I WITH (FORCE)', {1})

--@ isolation:
RESET default_transaction_isolation; SHOW default_transaction_isolation

--@ set_isolation: a generator
SELECT format('ALTER DATABASE %I SET default_transaction_isolation = %L', current_database(), {1})

--@ objects: a subquery; what must be equal on both sides
(SELECT 'relation ' || name AS object FROM {relations} r WHERE relkind IN ('r', 'p', 'S', 'm')
UNION ALL SELECT format('column %s.%I %s', name, attname, format_type(atttypid, atttypmod))
    FROM {relations} r JOIN pg_attribute ON attrelid = r.oid WHERE relkind = 'r' AND attnum > 0 AND NOT attisdropped
UNION ALL SELECT format('value %L of %s', enumlabel, enumtypid::regtype) FROM pg_enum
UNION ALL SELECT 'large objects' WHERE EXISTS (SELECT FROM pg_largeobject_metadata))

--@ shape:
SELECT object FROM {objects} o ORDER BY convert_to(object, 'UTF8')

--@ unpublished:
SELECT name FROM {relations} r WHERE relkind = 'r'
    AND oid NOT IN (SELECT prrelid FROM pg_publication_rel JOIN pg_publication p ON p.oid = prpubid WHERE pubname = 'linera_migrate')

--@ uncopied:
SELECT name FROM {relations} r WHERE relkind = 'r'
    AND oid NOT IN (SELECT srrelid FROM pg_subscription_rel JOIN {subscription} s ON s.oid = srsubid WHERE srsubstate = 'r')

--@ find_rows: for each table that the subscription lacks, a query that names it if it has rows
SELECT format('SELECT %L FROM ONLY %1$s LIMIT 1', name) FROM {relations} r WHERE relkind = 'r'
    AND oid NOT IN (SELECT srrelid FROM pg_subscription_rel JOIN {subscription} s ON s.oid = srsubid)

--@ publish: a generator
SELECT {impatient} || 'ALTER PUBLICATION linera_migrate ADD TABLE ' || string_agg('ONLY ' || name, ', ') FROM ({unpublished}) u

--@ create_slot:
SELECT pg_create_logical_replication_slot({1}, 'pgoutput') WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = {1})

--@ has_slot:
SELECT wal_status <> 'lost' FROM pg_replication_slots WHERE slot_name = {1}

--@ drop_slot:
SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = {1}

--@ is_subscribed:
SELECT EXISTS {subscription}

--@ subscribe: once, given the connection string, the slot, and whether to copy
CREATE SUBSCRIPTION linera_migrate CONNECTION {1} PUBLICATION linera_migrate
    WITH (slot_name = {2}, copy_data = {3}, create_slot = false, enabled = false, streaming = off)

--@ unsubscribe: a generator. It works without the other server.
SELECT unnest(ARRAY['ALTER SUBSCRIPTION linera_migrate DISABLE', 'ALTER SUBSCRIPTION linera_migrate SET (slot_name = NONE)',
    'DROP SUBSCRIPTION linera_migrate']) FROM {subscription} s

--@ set_connection:
ALTER SUBSCRIPTION linera_migrate CONNECTION {1}

--@ refresh:
ALTER SUBSCRIPTION linera_migrate REFRESH PUBLICATION

--@ enable:
ALTER SUBSCRIPTION linera_migrate ENABLE

--@ disable:
ALTER SUBSCRIPTION linera_migrate DISABLE

--@ enable_until: LineraDB only
ALTER SUBSCRIPTION linera_migrate SET (stop_lsn = {1}); {enable}

--@ stream: LineraDB only; the state, the error and the rows so far
SELECT state, error, rows_written FROM linera_catalog.subscriptions WHERE name = 'linera_migrate' AND database_name = current_database()

--@ postgresql_stream: a worker that fails repeatedly is always young
SELECT CASE WHEN NOT subenabled THEN 'disabled' WHEN is_failing THEN 'retrying' WHEN began IS NOT NULL THEN 'streaming' ELSE 'starting' END,
    CASE WHEN is_failing THEN 'the worker has failed; see the log of PostgreSQL' END, NULL
FROM {subscription} s JOIN pg_stat_subscription_stats ON subid = oid,
    LATERAL (SELECT min(backend_start) AS began FROM pg_stat_subscription w JOIN pg_stat_activity USING (pid) WHERE w.subid = s.oid) w,
    LATERAL (SELECT apply_error_count > 0 AND (began < now() - interval '5 s') IS NOT TRUE AS is_failing) f

--@ has_stopped: LineraDB only
SELECT state = 'disabled' FROM ({stream}) s

--@ tables_left:
SELECT (SELECT count(*) FROM ({uncopied}) u), count(*) FROM {relations} r WHERE relkind = 'r'

--@ lag:
SELECT greatest(pg_current_wal_lsn() - confirmed_flush_lsn, 0) FROM pg_replication_slots WHERE slot_name = {1}

--@ mark:
INSERT INTO linera_migrate.marker AS m VALUES (1, 1) ON CONFLICT (id) DO UPDATE SET n = m.n + 1 RETURNING n

--@ has_mark:
SELECT n >= {1} FROM linera_migrate.marker

--@ is_consistent: the first marker is written after the copy
SELECT EXISTS (TABLE linera_migrate.marker) AND NOT EXISTS ({uncopied})

--@ impatient: a prefix for statements that lock tables. Applications queue behind them, so they give up soon and are retried.
'SET LOCAL lock_timeout = 250; '

--@ add_triggers: a generator. Locking one table at a time cannot deadlock with an application.
SELECT {impatient} || format('CREATE OR REPLACE TRIGGER linera_migrate BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON %s '
    'EXECUTE FUNCTION linera_migrate.fence()', name)
FROM {relations} r WHERE relkind IN ('r', 'p') AND oid NOT IN (SELECT tgrelid FROM pg_trigger WHERE tgname = 'linera_migrate' AND tgenabled = 'O')

--@ drop_triggers: a generator
SELECT {impatient} || format('DROP TRIGGER linera_migrate ON %s', tgrelid::regclass) FROM pg_trigger WHERE tgname = 'linera_migrate'

--@ fence:
CREATE OR REPLACE FUNCTION linera_migrate.fence() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    RAISE read_only_sql_transaction USING MESSAGE = 'this database is read-only during a migration',
        HINT = 'Connect to the primary, which "linera-admin migrate status" shows.';
END $$;
UPDATE linera_migrate.state SET is_fenced = true

--@ lift_fence:
CREATE OR REPLACE FUNCTION linera_migrate.fence() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
UPDATE linera_migrate.state SET is_fenced = false

--@ await_writers: a generator. A transaction that wrote before the fence holds a lock on the table.
SELECT string_agg('BEGIN; ' || {impatient} || format('LOCK ONLY %s IN SHARE MODE; COMMIT', name), '; ') FROM {relations} r WHERE relkind IN ('r', 'p')

--@ become_primary: given the epoch
{lift_fence};
UPDATE linera_migrate.state SET epoch = {1}

--@ read_sequences: generates generators, whose statements set the sequences of the other side
SELECT 'SELECT concat(' || string_agg(format('(SELECT format(%L, %L, last_value, is_called) FROM %2$s)',
    'SELECT setval(%L, %L, %L) FROM %1$s WHERE last_value <> %2$L OR is_called <> %3$L;', name), ', ') || ')'
FROM (SELECT name, row_number() OVER () / 50 AS batch FROM {relations} r WHERE relkind = 'S') s GROUP BY batch

--@ advance_sequences: a generator. Without the source, a sequence continues after the values in the columns that use it.
SELECT format('SELECT setval(%L, n) FROM (SELECT %s(%I)::bigint AS n FROM %s) t, %1$s WHERE n %5$s last_value AND n BETWEEN %s AND %s',
    seqrelid::regclass, CASE WHEN seqincrement > 0 THEN 'max' ELSE 'min' END, attname, name, CASE WHEN seqincrement > 0 THEN '>=' ELSE '<=' END,
    seqmin, seqmax)
FROM {sequence_columns}

--@ sequence_columns: the end of a query
(SELECT objid, refobjid, refobjsubid FROM pg_depend WHERE classid = 'pg_class'::regclass AND refclassid = classid
    UNION SELECT refobjid, adrelid, adnum FROM pg_depend JOIN pg_attrdef d ON classid = 'pg_attrdef'::regclass AND d.oid = objid
) u (seqrelid, attrelid, attnum) JOIN pg_sequence USING (seqrelid) JOIN pg_attribute USING (attrelid, attnum) JOIN {relations} r ON r.oid = attrelid
    JOIN pg_type t ON t.oid = atttypid
WHERE typcategory = 'N'

--@ promote_warnings: given the stream's state
SELECT format('sequence %s is not the default of a numeric column; advance it with setval()', name) FROM {relations} s
    WHERE relkind = 'S' AND s.oid NOT IN (SELECT seqrelid FROM {sequence_columns})
UNION ALL SELECT format('sequence %s is used by an expression or a domain; check it, and advance it with setval()', name) FROM {relations} s
    WHERE s.oid IN (SELECT seqrelid FROM {sequence_columns}) AND s.oid IN (
        SELECT refobjid FROM pg_depend LEFT JOIN pg_attrdef d ON classid = 'pg_attrdef'::regclass AND d.oid = objid
        WHERE classid = 'pg_type'::regclass AND deptype = 'n' OR pg_get_expr(adbin, adrelid) !~ '^nextval[(].*::regclass[)]$')
UNION ALL SELECT 'the primary still seemed reachable, and stays writable' WHERE {1} = 'streaming'
UNION ALL SELECT 'the stream had stopped, so this database may lack many transactions' WHERE {1} IN ('paused', 'disabled')

--@ refresh_views: a generator. A view comes after those that it reads. Its functions may need the usual search path.
WITH RECURSIVE used (oid, depth) AS (
    SELECT oid, 0 FROM pg_class WHERE relkind = 'm'
    UNION SELECT refobjid, depth + 1 FROM used JOIN pg_rewrite w ON ev_class = used.oid
        JOIN pg_depend ON classid = 'pg_rewrite'::regclass AND objid = w.oid
    WHERE refclassid = 'pg_class'::regclass AND refobjid <> ev_class AND depth < 100)
SELECT 'SET LOCAL search_path TO DEFAULT; REFRESH MATERIALIZED VIEW ' || name FROM used JOIN {relations} r USING (oid)
WHERE relkind = 'm' AND relispopulated GROUP BY name ORDER BY max(depth) DESC

--@ snapshot:
BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT FROM pg_catalog.pg_namespace LIMIT 1

--@ replica_snapshot:
{snapshot}; TABLE linera_migrate.marker

--@ import_snapshot:
BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET TRANSACTION SNAPSHOT {1}

--@ historical_snapshot: LineraDB only
BEGIN; SET TRANSACTION AS OF SYSTEM TIME {1}

--@ block_marker: PostgreSQL only
BEGIN; LOCK linera_migrate.marker IN SHARE MODE

--@ is_blocked: PostgreSQL only
SELECT true FROM pg_locks JOIN pg_stat_subscription USING (pid) JOIN {subscription} s ON s.oid = subid
WHERE relation = 'linera_migrate.marker'::regclass AND NOT granted

--@ applied_time: PostgreSQL only; lsn_covers() of lib/sql/catalog/replication/lsn.h
SELECT timestamptz '2000-01-01 UTC' + (div(remote_lsn - '0/1'::pg_lsn, 4) || ' microseconds')::interval
FROM pg_replication_origin_status JOIN {subscription} s ON external_id = 'pg_' || s.oid

--@ row_queries: for each table, a query for the key and the hash of its rows. Without a key, the start of the row identifies it.
SELECT name, format('SELECT left(%s, 500) AS key, md5(convert_to(ROW(%s)::text, %L)) AS hash FROM ONLY %s',
    format(CASE ({encoding}) WHEN 'UTF8' THEN 'ROW(%s)::text' ELSE $$encode(convert_to(ROW(%s)::text, 'SQL_ASCII'), 'escape')$$ END,
        coalesce(key, columns)),
    columns, ({encoding}), name)
FROM (SELECT name, string_agg(quote_ident(attname), ', ' ORDER BY attnum) AS columns,
        string_agg(quote_ident(attname), ', ' ORDER BY attnum) FILTER (WHERE attnum = ANY (indkey)) AS key
    FROM {relations} r LEFT JOIN pg_attribute ON attrelid = r.oid AND attnum > 0 AND NOT attisdropped
        LEFT JOIN pg_index ON indrelid = r.oid AND CASE relreplident WHEN 'i' THEN indisreplident ELSE indisprimary END
    WHERE relkind = 'r' GROUP BY name) t
ORDER BY name
