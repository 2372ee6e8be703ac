-- The SQL of a migration. Each line "--@ NAME:" begins a step. README.md explains the placeholders.
-- Unless its comment says otherwise, a step runs on both PostgreSQL and LineraDB, and is safe to repeat.

--@ is_user_schema: a condition on pg_namespace
nspname !~ '^(pg_|(information_schema|linera_catalog|linera_migrate)$)'

--@ moving_relations: the end of a query
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE {is_user_schema}
    AND c.oid NOT IN (SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND deptype = 'e')
    AND (cardinality({choice}) = 0 OR c.oid NOT IN {tables_left_out})

--@ all_relations: a subquery
(SELECT c.*, c.oid::regclass::text AS name {moving_relations})

--@ relations: a subquery; those that the commands create, publish and fence
{all_relations}

--@ is_streamed: a condition on pg_class
(relkind = 'r' AND relpersistence = 'p')

--@ schemas: a subquery; those that move
(SELECT * FROM pg_namespace WHERE {is_user_schema} AND ('schema ' || nspname <> ALL ({choice}) OR 'keep schema ' || nspname = ANY ({choice})))

--@ this_database: an expression
(SELECT oid FROM pg_database WHERE datname = current_database())

--@ is_linera: an expression
(to_regclass('linera_catalog.placement') IS NOT NULL)

--@ subscription: a subquery. Only a superuser can read all columns.
(SELECT oid, subenabled FROM pg_subscription WHERE subname = 'linera_migrate' AND subdbid = {this_database})

--@ process:
SELECT pg_catalog.pg_backend_pid()

--@ session: both servers must print values alike
SET search_path = ''; SET client_encoding = 'UTF8'; SET client_min_messages = error; SET standard_conforming_strings = on;
SET DateStyle = 'ISO, YMD'; SET IntervalStyle = postgres; SET TimeZone = 'UTC'; SET extra_float_digits = 3; SET bytea_output = hex;
SET lc_monetary = 'C'; SET quote_all_identifiers = off; SET statement_timeout = 0; SET lock_timeout = 0; SET synchronous_commit = on;
SET idle_in_transaction_session_timeout = 0; SET default_transaction_isolation = 'read committed'; SET default_transaction_read_only = off;
SET xmloption = content; SET row_security = off; SET array_nulls = on; SET transform_null_equals = off; SET default_transaction_deferrable = off;
SET tcp_keepalives_idle = 15; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 5;
SELECT set_config(name, '0', false) FROM pg_settings WHERE name IN ('idle_session_timeout', 'transaction_timeout');
{skip_events};
SELECT {is_linera}, current_setting('is_superuser')::boolean

--@ postgresql_session:
SET jit = off; SELECT set_config(name, '200ms', false) FROM pg_settings WHERE name = 'client_connection_check_interval'

--@ postgresql_superuser_session: autovacuum releases a table only after deadlock_timeout. Some statements contain a password.
SET deadlock_timeout = '50ms'; SET log_min_error_statement = panic; SET log_statement = none; SET log_min_duration_statement = -1;
SET log_min_duration_sample = -1; SET log_transaction_sample_rate = 0; SET track_activities = off; SET pg_stat_statements.track_utility = off

--@ lock: the key is "lineramg" in ASCII
SELECT pg_try_advisory_lock(7811896410355428711)

--@ is_installed:
SELECT to_regclass('linera_migrate.state') IS NOT NULL

--@ state:
SELECT id, side, epoch, is_finishing, is_fenced, to_jsonb(s) ->> 'is_one_way', to_jsonb(s) ->> 'choice', to_jsonb(s) ->> 'follows_schema'
FROM linera_migrate.state s

--@ install_state: given the id, side and epoch. The grants keep pg_dump working for ordinary roles.
CREATE SCHEMA linera_migrate;
CREATE TABLE linera_migrate.state (id text PRIMARY KEY, side text, epoch int, is_finishing boolean, is_fenced boolean);
INSERT INTO linera_migrate.state VALUES (coalesce(nullif({1}, ''), left(md5(gen_random_uuid()::text), 12)), {2}, {3}, false, false);
CREATE TABLE linera_migrate.marker (id int PRIMARY KEY, n bigint);
GRANT USAGE ON SCHEMA linera_migrate TO PUBLIC;
GRANT SELECT ON linera_migrate.state, linera_migrate.marker TO PUBLIC

--@ install: once, given the same
{install_state};
CREATE PUBLICATION linera_migrate FOR TABLE linera_migrate.marker;
{lift_fence}

--@ from_state: given a column that is missing until it is needed
SELECT to_jsonb(s) ->> {1} FROM linera_migrate.state s

--@ add_to_state: a generator, given such a column
SELECT format('ALTER TABLE linera_migrate.state ADD %I text', {1}) FROM linera_migrate.state s WHERE NOT to_jsonb(s) ? {1}

--@ record: given fingerprints of differences
UPDATE linera_migrate.state SET recorded = concat(recorded, {1})

--@ set_in_state: a generator, given such a column and its value
SELECT format('UPDATE linera_migrate.state SET %I = %L', {1}, {2})

--@ install_digest: a hash of the definitions and roles. A subscription calls it, to see that the primary has changed since the last comparison.
CREATE OR REPLACE FUNCTION linera_migrate.digest() RETURNS text LANGUAGE sql SET search_path = '' SET TimeZone = 'UTC' SET DateStyle = 'ISO'
SET IntervalStyle = postgres SET extra_float_digits = 3 SET quote_all_identifiers = off SET bytea_output = hex SET lc_monetary = 'C' AS $$
WITH r AS {relations}, s AS {schemas}
SELECT sum(hashtext(line)::bigint)::text FROM (
    SELECT ROW(name, relowner, relacl, relrowsecurity, relforcerowsecurity, reloptions,
        CASE WHEN relkind IN ('v', 'm') THEN pg_get_viewdef(oid) END)::text FROM r
    UNION ALL SELECT ROW(attrelid, attnum, a.xmin)::text FROM pg_attribute a JOIN r ON r.oid = attrelid WHERE attnum > 0
    UNION ALL SELECT ROW(adrelid, adnum, pg_get_expr(adbin, adrelid))::text FROM pg_attrdef JOIN r ON r.oid = adrelid
    UNION ALL SELECT ROW(polrelid, polname, polcmd, polpermissive, polroles, pg_get_expr(polqual, polrelid), pg_get_expr(polwithcheck, polrelid))::text
        FROM pg_policy JOIN r ON r.oid = polrelid
    UNION ALL SELECT ROW(oid, conname, convalidated)::text FROM pg_constraint WHERE connamespace IN (SELECT oid FROM s)
        AND (conrelid = 0 OR conrelid IN (SELECT oid FROM r))
    UNION ALL SELECT ROW(g.oid, tgname, tgfoid, tgenabled)::text FROM pg_trigger g JOIN r ON r.oid = tgrelid WHERE tgname <> 'linera_migrate'
    UNION ALL SELECT ROW(w.oid, ev_enabled)::text FROM pg_rewrite w JOIN r ON r.oid = ev_class
    UNION ALL SELECT ROW(proowner, proacl, CASE prokind WHEN 'a' THEN proname::text ELSE pg_get_functiondef(oid) END)::text FROM pg_proc
        WHERE pronamespace IN (SELECT oid FROM s)
    UNION ALL SELECT ROW(oid, typname, typowner, typacl, typnotnull)::text FROM pg_type WHERE typnamespace IN (SELECT oid FROM s)
        AND typelem = 0 AND (typrelid = 0 OR typrelid IN (SELECT oid FROM r))
    UNION ALL SELECT ROW(enumtypid, enumlabel)::text FROM pg_enum
    UNION ALL SELECT 'large objects' WHERE EXISTS {large_objects}
    UNION ALL SELECT ROW(nspname, nspowner, nspacl)::text FROM s
    UNION ALL SELECT ROW(datdba, datacl)::text FROM pg_database WHERE datname = current_database()
    UNION ALL SELECT ROW(defaclrole, defaclnamespace, defaclobjtype, defaclacl)::text FROM pg_default_acl
    UNION ALL SELECT x::text FROM pg_roles x WHERE oid NOT IN ({neighbours})
    UNION ALL SELECT x::text FROM pg_auth_members x WHERE member NOT IN ({neighbours})
    UNION ALL SELECT x::text FROM {stored_settings} x WHERE setdatabase <> 0) d (line) $$

--@ has_digest: the migration may be older than the function
SELECT to_regprocedure('linera_migrate.digest()') IS NOT NULL

--@ digest:
SELECT linera_migrate.digest()

--@ begin_finish:
UPDATE linera_migrate.state SET is_finishing = true

--@ uninstall:
DROP PUBLICATION IF EXISTS linera_migrate;
DROP SCHEMA IF EXISTS linera_migrate CASCADE

--@ unpublishable: tables, and why
SELECT name, 'no replica identity, so UPDATE and DELETE would fail once it is published; add a primary key, or set REPLICA IDENTITY FULL' AS problem
FROM {relations} r WHERE {is_streamed} AND relreplident <> 'f' AND (oid, relreplident::text) NOT IN (
    SELECT indrelid, 'd' FROM pg_index WHERE indisprimary AND indimmediate UNION ALL SELECT indrelid, 'i' FROM pg_index WHERE indisreplident)
UNION ALL SELECT name, format('generated column %I is not streamed, but is in the replica identity; choose another unique index', attname)
FROM {relations} r JOIN pg_index ON indrelid = r.oid JOIN pg_attribute ON attrelid = r.oid AND attnum = ANY (indkey)
WHERE {is_streamed} AND attgenerated <> '' AND CASE relreplident WHEN 'i' THEN indisreplident WHEN 'd' THEN indisprimary END
UNION ALL SELECT name, format('with REPLICA IDENTITY FULL and generated column %I, UPDATE would fail once it is published; use a unique index', attname)
FROM {relations} r JOIN pg_attribute ON attrelid = r.oid
WHERE {is_streamed} AND attgenerated <> '' AND relreplident = 'f' AND current_setting('server_version_num')::int >= 180000

--@ locale: a subquery. Its columns differ between versions.
(SELECT *, locale ~* '^(C|POSIX|PG_UNICODE_FAST)(\.|$)' AS is_plain FROM (
    SELECT CASE j ->> 'datlocprovider' WHEN 'b' THEN j ->> 'datlocale' ELSE datctype END AS ctype, j ->> 'daticurules' AS rules,
        coalesce(j ->> 'datlocprovider', 'c') AS provider, coalesce(j ->> 'datlocale', j ->> 'daticulocale', datcollate) AS locale
    FROM pg_database d, to_jsonb(d) j WHERE datname = current_database()) d)

--@ collation: the subtag keeps libc's character classes (lib/sql/func/text/libc_locale.h)
SELECT CASE WHEN is_plain THEN 'C' ELSE replace(CASE provider WHEN 'c' THEN substring(locale FROM '^[^.@]*') || '-x-libc' ELSE locale END, '_', '-') END
FROM {locale} l

--@ encoding: of a new target. SQL_ASCII excludes ICU.
SELECT CASE WHEN is_plain AND getdatabaseencoding() = 'SQL_ASCII' THEN 'SQL_ASCII' ELSE 'UTF8' END FROM {locale} l

--@ neighbours: the roles that stay behind or are bare, and those of other tenants
SELECT setrole FROM pg_db_role_setting, unnest(setconfig) o WHERE o LIKE 'linera.tenant=%' AND o <> (
    SELECT own FROM pg_db_role_setting JOIN pg_database ON datdba = setrole, unnest(setconfig) own
    WHERE datname = current_database() AND own LIKE 'linera.tenant=%' LIMIT 1)
UNION ALL SELECT oid FROM pg_roles WHERE 'role ' || rolname = ANY ({choice})

--@ untrusted_roles: a subquery, for a superuser; those without a password that no rule admits without credentials. The target's default rules would.
(SELECT rolname FROM pg_authid WHERE rolcanlogin AND rolpassword IS NULL AND NOT rolsuper AND oid NOT IN ({neighbours})
    AND NOT EXISTS (SELECT FROM pg_hba_file_rules WHERE auth_method LIKE 'trust%' AND user_name && ARRAY['all', rolname::text]
        AND database && ARRAY['all', current_database()::text]))

--@ passwords: for a superuser
SELECT coalesce(json_object_agg(rolname, coalesce(md5(CASE WHEN rolname IN {untrusted_roles} THEN {no_password} ELSE rolpassword END), '')),
    json_build_object()) FROM pg_authid WHERE oid NOT IN ({neighbours})

--@ unknown_passwords: the same for another role. Each other role that logs in may have one. A locked superuser could lock out the target's own.
SELECT coalesce(json_object_agg(rolname, NULL::text), json_build_object()) FROM pg_roles
WHERE rolcanlogin AND NOT rolsuper AND rolname <> current_user AND oid NOT IN ({neighbours})

--@ no_password: a literal; a verifier that no password matches
'SCRAM-SHA-256$4096:AAAAAAAAAAAAAAAAAAAAAA==$AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA='

--@ lock_roles: a generator, given the source's passwords and superusers, for the roles that are yet to be created. Without a password, they may need none.
SELECT format('ALTER ROLE %I PASSWORD %L', key, {no_password}) FROM json_each_text({1})
WHERE coalesce(value = md5({no_password}), true) AND key NOT IN (SELECT rolname FROM pg_roles)
UNION ALL SELECT format('ALTER ROLE %I NOLOGIN', name) FROM unnest({2}::text[]) name WHERE name NOT IN (SELECT rolname FROM pg_roles)

--@ superusers: those whose passwords cannot be read
SELECT ARRAY(SELECT rolname FROM pg_roles WHERE rolsuper AND rolcanlogin AND oid NOT IN ({neighbours}) AND NOT current_setting('is_superuser')::boolean)

--@ other_passwords: for a superuser, given the source's passwords; the names of those that differ, or have not been set.
SELECT format('ALTER ROLE %I PASSWORD', key) FROM json_each_text({1}) JOIN pg_authid ON rolname = key
WHERE rolname <> current_user AND coalesce(coalesce(md5(rolpassword), '') <> value, rolpassword = {no_password})

--@ role_settings:
SELECT json_agg(r) FROM (SELECT oid, rolname, rolconfig::text FROM pg_roles WHERE rolconfig IS NOT NULL) r

--@ shared_roles: given the source's role_settings; its OIDs of the roles that exist here with other settings, and 0 for all roles
SELECT array_agg(s.oid) || 0::oid FROM json_to_recordset(nullif({1}, '')::json) s (oid oid, rolname text, rolconfig text) JOIN pg_roles r USING (rolname)
WHERE s.rolconfig IS DISTINCT FROM r.rolconfig::text

--@ has_role:
SELECT EXISTS (SELECT FROM pg_roles WHERE rolname = {1})

--@ set_password: a generator
SELECT format('ALTER ROLE %I PASSWORD %L', rolname, {2}) FROM pg_roles WHERE rolname = {1}

--@ has_database:
SELECT EXISTS (SELECT FROM pg_database WHERE datname = {1})

--@ has_c_ctype: an expression; whether only ASCII has letters, although the encoding has others
(SELECT provider <> 'i' AND is_plain AND ctype IN ('C', 'POSIX') AND getdatabaseencoding() <> 'SQL_ASCII' FROM {locale} l)

--@ database_options: those of a new database that is like this one. An older cluster lacks them.
SELECT concat(' DIALECT ', CASE WHEN current_setting('server_version_num')::int >= 160000 THEN 17 ELSE 15 END,
    CASE WHEN {has_c_ctype} THEN ' LOCALE ''C'' EXACT_LOCALE true' END)

--@ create_database: a generator, given the name, the collation, the encoding and further options
SELECT concat(format('CREATE DATABASE %I ENCODING %L', {1}, {3}), ' LOCALE_PROVIDER icu ICU_LOCALE ' || quote_literal(nullif({2}, 'C')), {4})

--@ of_values: an array of the settings on which the value of an expression may depend
ARRAY['TimeZone', 'DateStyle', 'IntervalStyle', 'search_path', 'default_text_search_config', 'extra_float_digits', 'bytea_output',
    'standard_conforming_strings', 'xmlbinary', 'xmloption', 'row_security', 'quote_all_identifiers']

--@ meaningful: an array of the settings that change what SQL means
{of_values} || ARRAY['default_transaction_isolation', 'default_transaction_deferrable', 'backslash_quote', 'escape_string_warning',
    'check_function_bodies', 'client_min_messages', 'statement_timeout', 'lock_timeout', 'transaction_timeout',
    'idle_in_transaction_session_timeout', 'idle_session_timeout']

--@ stored_settings: a subquery; those of the roles, and of this database
(SELECT setdatabase, setrole, split_part(o, '=', 1) AS name, substr(o, strpos(o, '=') + 1) AS value FROM pg_db_role_setting, unnest(setconfig) o
WHERE setdatabase IN (0, {this_database}))

--@ as_owner: an expression over relowner; statements that replace the step session, until the transaction ends, by that role's own settings.
-- It is exact at LineraDB, where all settings are stored ones. At PostgreSQL, DEFAULT may be a setting of the connection.
(SELECT string_agg(CASE WHEN value IS NULL THEN format('SET LOCAL %s TO DEFAULT; ', name)
    ELSE format($$SELECT pg_catalog.set_config(%L, %L, true) WHERE pg_catalog.current_setting('is_superuser')::boolean
        OR %1$L NOT IN (SELECT name FROM pg_catalog.pg_settings WHERE context <> 'user'); $$, name, value) END, '' ORDER BY rank) FROM (
    SELECT 0 AS rank, name, CASE WHEN {is_linera} AND name <> 'lc_monetary' THEN boot_val END AS value FROM pg_settings
        WHERE name = ANY ({of_values}) OR name = 'lc_monetary'
    UNION ALL SELECT 1 + (setdatabase <> 0)::int + 2 * (setrole <> 0)::int, name, value FROM {stored_settings} s WHERE setrole IN (0, relowner)
        AND (name = ANY ({of_values}) OR name LIKE '%.%' AND name NOT LIKE 'linera.%')) x)

--@ configured_names: PostgreSQL only, for a superuser
SELECT string_agg(name, ',') FROM pg_file_settings WHERE name LIKE '%.%'

--@ custom_names: given configured_names. pg_settings omits custom settings, so this also finds those that definitions read.
SELECT string_agg(DISTINCT name, ',') FROM (
    SELECT m[1] FROM (
        SELECT prosrc FROM pg_proc WHERE oid >= 16384
        UNION ALL SELECT concat(pg_get_expr(polqual, polrelid), pg_get_expr(polwithcheck, polrelid)) FROM pg_policy
        UNION ALL SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef
        UNION ALL SELECT pg_get_viewdef(oid) FROM {all_relations} r WHERE relkind IN ('v', 'm')
    ) d (definition), regexp_matches(definition, 'current_setting\s*\(\s*''(\w+\.[\w.]+)''', 'gi') m
    UNION ALL SELECT unnest(string_to_array({1}, ','))
    UNION ALL SELECT 'pg_trgm.' || unnest(ARRAY['', 'word_', 'strict_word_']) || 'similarity_threshold'
    UNION ALL VALUES ('plpgsql.variable_conflict'), ('plpgsql.check_asserts')) n (name)
WHERE (name ~ '^(pg_trgm|plpgsql)\.' OR name NOT IN (SELECT name FROM pg_settings)) AND name !~ '^(linera|pg_stat_statements)\.'

--@ use_defaults: until a rollback, the settings of a new session, apart from these
RESET ALL; SET client_encoding = 'UTF8'; SET client_min_messages = error; SET standard_conforming_strings = on

--@ server_values: a subquery, given whether the client's settings are a pooler's; those that neither the database nor all roles override
(SELECT name, boot_val, CASE name WHEN 'standard_conforming_strings' THEN reset_val WHEN 'client_min_messages' THEN reset_val ELSE setting END AS value,
    source IN ('user', 'database user') OR source = 'client' AND NOT {1} OR name IN (
        SELECT name FROM {stored_settings} s WHERE setrole = (SELECT oid FROM pg_roles WHERE rolname = session_user)) AS is_hidden
FROM pg_settings WHERE name = ANY ({meaningful}) AND name NOT IN (SELECT name FROM {stored_settings} s WHERE setrole = 0))

--@ hidden_settings: after use_defaults, given as for server_values
SELECT CASE WHEN name = ANY ({of_values}) OR name = 'default_transaction_isolation' THEN 'change' ELSE 'warning' END, 'setting ' || name,
    'this role or its connection overrides the value of the source''s server, which therefore stays behind; '
    'set it for the source database, use another role'
FROM {server_values} v WHERE is_hidden AND NOT {is_linera} ORDER BY 2

--@ server_settings: the same, and given custom_names. A client that names no encoding gets the database's.
SELECT pg_catalog.json_object_agg(name, value) FROM (
    SELECT name, CASE WHEN is_hidden THEN boot_val ELSE value END AS value FROM {server_values} v
        WHERE NOT is_hidden OR name = 'default_transaction_isolation'
    UNION ALL SELECT name, pg_catalog.current_setting(name, true) FROM pg_catalog.unnest(pg_catalog.string_to_array({2}, ',')) name
        WHERE pg_catalog.current_setting(name, true) <> '' AND name NOT IN (
            SELECT name FROM pg_settings WHERE source = 'default'
            UNION ALL SELECT name FROM {stored_settings} s WHERE setrole IN (0, (SELECT oid FROM pg_roles WHERE rolname = session_user)))
        AND (name, pg_catalog.current_setting(name, true)) NOT IN (VALUES -- defaults that LineraDB does not list
            ('pg_trgm.similarity_threshold', '0.3'), ('pg_trgm.word_similarity_threshold', '0.6'), ('pg_trgm.strict_word_similarity_threshold', '0.5'))
    UNION ALL SELECT 'client_encoding', getdatabaseencoding() WHERE getdatabaseencoding() NOT IN ('UTF8', 'SQL_ASCII')) s

--@ carry_settings: a generator, given the source's server_settings. A literal would make one schema of a search path.
SELECT format('ALTER DATABASE %I %s', current_database(), clause), clause FROM json_each_text({1}) LEFT JOIN pg_settings ON name = key, concat('SET ', CASE key
    WHEN 'search_path' THEN 'search_path TO ' || coalesce((
        SELECT string_agg(quote_literal(coalesce(replace(m[1], '""', '"'), lower(m[2]))), ', ' ORDER BY n)
        FROM regexp_matches(value, '"((?:[^"]|"")*)"|([^,\s"]+)', 'g') WITH ORDINALITY e (m, n)), '''''')
    ELSE format('%I TO %L', key, value) END) clause
WHERE value IS DISTINCT FROM boot_val OR key = 'default_transaction_isolation'
    OR key IN (SELECT name FROM {stored_settings} s WHERE setdatabase = 0 AND setrole = 0) ORDER BY 1

--@ grantee: an expression over aclexplode()
coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC')

--@ grant_option: likewise
CASE WHEN is_grantable THEN ' WITH GRANT OPTION' ELSE '' END

--@ schema_privileges: an expression over pg_namespace; statements that give a new schema this one's owner and privileges
format('ALTER SCHEMA %I OWNER TO %s; REVOKE ALL ON SCHEMA %1$I FROM PUBLIC, %2$s; %3$s', nspname, nspowner::regrole, (
    SELECT string_agg(format('GRANT %s ON SCHEMA %I TO %s%s; ', privilege_type, nspname, {grantee}, {grant_option}), '')
    FROM aclexplode(coalesce(nspacl, acldefault('n', nspowner)))))

--@ public_schema: a generator. pg_dump assumes the defaults of its own version.
SELECT {schema_privileges} FROM pg_namespace WHERE nspname = 'public'

--@ own_defaults: statements that suspend this role's default privileges, and statements that restore them
SELECT string_agg(format('%s REVOKE %s FROM %s; ', head, privilege, {grantee}), ''),
    string_agg(format('%s GRANT %s TO %s%s; ', head, privilege, {grantee}, {grant_option}), '')
FROM pg_default_acl JOIN pg_roles o ON o.oid = defaclrole, aclexplode(defaclacl),
    concat('ALTER DEFAULT PRIVILEGES', ' IN SCHEMA ' || nullif(defaclnamespace, 0)::regnamespace) head,
    concat(privilege_type, ' ON ', CASE defaclobjtype WHEN 'r' THEN 'TABLES' WHEN 'S' THEN 'SEQUENCES' ELSE 'SCHEMAS' END) privilege
WHERE rolname = current_user AND grantee <> defaclrole AND defaclobjtype IN ('r', 'S', 'n')

--@ unvalidated: a subquery, given the replica's earlier relation_names; the checks that the rows of a copy may violate
(SELECT oid, conname, coninhcount, CASE conrelid WHEN 0 THEN 'DOMAIN ' || contypid::regtype ELSE 'TABLE ' || conrelid::regclass END AS owner
FROM pg_constraint WHERE contype = 'c' AND NOT convalidated AND conislocal
    AND CASE conrelid WHEN 0 THEN cardinality({1}::text[]) = 0 ELSE conrelid IN (SELECT oid FROM {relations} r WHERE name <> ALL ({1}::text[])) END)

--@ postpone_unvalidated: a generator, given as for unvalidated
SELECT 'CREATE TABLE IF NOT EXISTS linera_migrate.postponed (statements text); '
    || format('INSERT INTO linera_migrate.postponed VALUES (%L)', string_agg(concat(
    format('ALTER %s ADD CONSTRAINT %I %s; ', owner, conname, pg_get_constraintdef(oid)),
    format('COMMENT ON CONSTRAINT %I ON %s IS ', conname, regexp_replace(owner, '^TABLE ', ''))
        || quote_literal(obj_description(oid, 'pg_constraint')) || '; '), '' ORDER BY coninhcount DESC))
FROM {unvalidated} u HAVING count(*) > 0

--@ drop_unvalidated: likewise
SELECT format('ALTER %s DROP CONSTRAINT %I', owner, conname) FROM {unvalidated} u ORDER BY coninhcount

--@ has_postponed:
SELECT to_regclass('linera_migrate.postponed') IS NOT NULL

--@ add_postponed: a generator
SELECT string_agg(statements, '') || 'DROP TABLE linera_migrate.postponed' FROM linera_migrate.postponed

--@ relation_names: of those that both sides must have, as an array
SELECT coalesce(array_agg(name), ARRAY[]::text[]) FROM {relations} r WHERE relkind IN ('r', 'p', 'S', 'm')

--@ shape: what must be equal on both sides, given the other's relation_names
SELECT object FROM (
    SELECT concat(CASE WHEN relkind = 'r' AND relpersistence = 'u' THEN 'unlogged ' END, 'relation ', name) AS object
        FROM {relations} r WHERE relkind IN ('r', 'p', 'S', 'm')
    UNION ALL SELECT format('column %s.%I %s', name, attname, format_type(atttypid, atttypmod))
        FROM {relations} r JOIN pg_attribute ON attrelid = r.oid
        WHERE relkind = 'r' AND attnum > 0 AND NOT attisdropped AND name IN (SELECT unnest({1}::text[]))
    UNION ALL SELECT concat(name, ' as a child of ', inhparent::regclass, ' ' || pg_get_expr(relpartbound, oid))
        FROM {relations} r JOIN pg_inherits ON inhrelid = oid WHERE relkind IN ('r', 'p') AND name IN (SELECT unnest({1}::text[]))
    UNION ALL SELECT format('value %L of %s', enumlabel, enumtypid::regtype) FROM pg_enum
        WHERE cardinality({choice}) = 0 OR ('pg_type'::regclass::oid, enumtypid) NOT IN {left_out}) o
ORDER BY convert_to(object, 'UTF8')

--@ column_versions: given names to omit, and a prefix; for each table, a text that changes with any column, even if a conversion keeps its type,
-- and if the table leaves the publication for a while
SELECT name, concat({2}, r.oid, ' ' || min(member::bigint), string_agg(concat_ws(' ', '', attnum, a.xmin), '' ORDER BY attnum))
FROM {relations} r LEFT JOIN {published} p ON prrelid = r.oid LEFT JOIN pg_attribute a ON attrelid = r.oid AND attnum > 0 AND NOT attisdropped
WHERE {is_streamed} AND name NOT IN (SELECT unnest({1}::text[])) GROUP BY name, r.oid

--@ known_columns: PostgreSQL only, given tables. A word says that a range of columns has the right values, until the table is rewritten or unpublished.
SELECT string_agg(format(' %s.%s.1.%s', member, relfilenode, relnatts), '') FROM {relations} r JOIN {published} p ON prrelid = r.oid
WHERE name = ANY ({1}::text[])

--@ add_known_columns: given such words. The subscription adds some too.
UPDATE linera_migrate.state SET known_columns = concat(known_columns, {1})

--@ with_known_columns: PostgreSQL only, given all words; the tables that have no other columns
WITH known AS (SELECT w[1] AS id, w[2] AS file, generate_series(w[3], w[4]) AS number
    FROM unnest(string_to_array(ltrim({1}), ' ')) word, CAST(string_to_array(word, '.') AS bigint[]) w)
SELECT name FROM {relations} r JOIN pg_attribute ON attrelid = r.oid AND attnum > 0 AND NOT attisdropped
    JOIN {published} p ON prrelid = r.oid LEFT JOIN known ON id = member::bigint AND file = relfilenode::bigint AND number = attnum
WHERE {is_streamed} GROUP BY name HAVING count(number) = count(*)

--@ new_relations: their OIDs and names, given the replica's relation_names. A sequence that a column owns comes with that column.
SELECT array_agg(oid), string_agg(name, ', ' ORDER BY name) FROM {relations} r
WHERE relkind IN ('r', 'p', 'S', 'm') AND name NOT IN (SELECT unnest({1}::text[])) AND NOT (relkind = 'S' AND oid IN (
    SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND refclassid = classid AND deptype IN ('a', 'i')))

--@ create_schemas: a generator, given new_relations
SELECT format('DO %L', format('BEGIN CREATE SCHEMA %I; %s EXCEPTION WHEN duplicate_schema THEN END', nspname, {schema_privileges}))
FROM pg_namespace WHERE oid IN (SELECT relnamespace FROM pg_class WHERE oid = ANY ({1}::oid[])) AND nspname <> 'public'

--@ attach_children: a generator, given new_relations. A partition gets the triggers of its parent again.
SELECT concat((SELECT string_agg(format('DROP TRIGGER IF EXISTS %I ON %s; ', tgname, name), '') FROM pg_trigger WHERE tgrelid = r.oid AND tgparentid <> 0),
    CASE WHEN relispartition THEN format('ALTER TABLE %s ATTACH PARTITION %s %s', inhparent::regclass, name, pg_get_expr(relpartbound, oid))
        ELSE format('ALTER TABLE %s INHERIT %s', name, inhparent::regclass) END)
FROM {relations} r JOIN pg_inherits ON inhrelid = oid
WHERE oid = ANY ({1}::oid[]) AND oid IN (SELECT inhrelid FROM pg_inherits WHERE inhparent <> ALL ({1}::oid[])) ORDER BY name, inhseqno

--@ published: a subquery
(SELECT m.oid AS member, prrelid FROM pg_publication_rel m JOIN pg_publication p ON p.oid = prpubid WHERE pubname = 'linera_migrate')

--@ unpublished:
SELECT name FROM {relations} r WHERE {is_streamed} AND oid NOT IN (SELECT prrelid FROM {published} p)

--@ unpublished_names: as an array, or null
SELECT array_agg(name) FROM ({unpublished}) u

--@ unstreamed: given the replica's relation_names. The primary may have replaced such a table by another of the same name.
SELECT format('table %s is not streamed', name) FROM ({unpublished}) u WHERE name IN (SELECT unnest({1}::text[])) ORDER BY 1

--@ uncopied:
SELECT name FROM {relations} r WHERE {is_streamed}
    AND oid NOT IN (SELECT srrelid FROM pg_subscription_rel JOIN {subscription} s ON s.oid = srsubid WHERE srsubstate = 'r')

--@ unfollowed: a subquery; the tables that the subscription lacks
(SELECT name FROM {relations} r WHERE {is_streamed} AND oid NOT IN (SELECT srrelid FROM pg_subscription_rel JOIN {subscription} s ON s.oid = srsubid))

--@ unsubscribed:
SELECT format('table %s is not subscribed', name) FROM {unfollowed} u ORDER BY 1

--@ find_rows: for each of those tables, a query that names it if it has rows
SELECT format('SELECT %L FROM ONLY %1$s LIMIT 1', name) FROM {unfollowed} u

--@ publish: a generator
SELECT {impatient} || 'ALTER PUBLICATION linera_migrate ADD TABLE ' || string_agg('ONLY ' || name, ', ') FROM ({unpublished}) u

--@ unpublish_left_out: a generator. A table may have moved into a schema that is left out.
SELECT {impatient} || format('ALTER PUBLICATION linera_migrate DROP TABLE ONLY %s', prrelid::regclass) FROM {published} p
WHERE prrelid IN {tables_left_out}

--@ create_slot:
SELECT pg_create_logical_replication_slot({1}, 'pgoutput') WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = {1})

--@ slot: a subquery, given its name. A copy of a database has the same migration, but not its slot.
(SELECT * FROM pg_replication_slots WHERE slot_name = {1} AND database = current_database())

--@ has_slot:
SELECT wal_status <> 'lost' FROM {slot} s

--@ drop_slot:
SELECT pg_drop_replication_slot(slot_name) FROM {slot} s

--@ is_subscribed: PostgreSQL 13 may hide a subscription's OID
SELECT EXISTS (SELECT FROM pg_subscription WHERE subname = 'linera_migrate' AND subdbid = {this_database})

--@ other_subscriptions: those that are enabled. The fence does not stop them.
SELECT subname FROM pg_subscription WHERE subdbid = {this_database} AND subenabled AND subname <> 'linera_migrate'

--@ subscribe: once, given the connection string, the slot, and whether to copy
CREATE SUBSCRIPTION linera_migrate CONNECTION {1} PUBLICATION linera_migrate
    WITH (slot_name = {2}, copy_data = {3}, create_slot = false, enabled = false)

--@ set_format: given whether it is binary
ALTER SUBSCRIPTION linera_migrate SET (streaming = off, binary = {1})

--@ compare_schemas: LineraDB only
ALTER SUBSCRIPTION linera_migrate SET (compare_schemas = true)

--@ unsubscribe: a generator. It works without the other server.
SELECT unnest(ARRAY['ALTER SUBSCRIPTION linera_migrate DISABLE', 'ALTER SUBSCRIPTION linera_migrate SET (slot_name = NONE)',
    'DROP SUBSCRIPTION linera_migrate']) WHERE ({is_subscribed})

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

--@ progress: the end of a query, LineraDB only
FROM linera_catalog.subscriptions s WHERE name = 'linera_migrate' AND database_name = current_database()

--@ stream: LineraDB only; the state, the error and the rows so far
SELECT state, error, rows_written {progress}

--@ postgresql_stream: a worker that fails repeatedly is always young
SELECT CASE WHEN NOT subenabled THEN 'disabled' WHEN is_failing THEN 'retrying' WHEN began IS NOT NULL THEN 'streaming' ELSE 'starting' END,
    CASE WHEN is_failing THEN 'the worker has failed; see the log of PostgreSQL' END, NULL
FROM {subscription} s JOIN pg_stat_subscription_stats ON subid = oid,
    LATERAL (SELECT min(backend_start) AS began FROM pg_stat_subscription w JOIN pg_stat_activity USING (pid) WHERE w.subid = s.oid) w,
    LATERAL (SELECT apply_error_count > 0 AND (began < now() - interval '5 s') IS NOT TRUE AS is_failing) f

--@ old_postgresql_stream: before version 15
SELECT CASE WHEN NOT subenabled THEN 'disabled' WHEN pid IS NOT NULL THEN 'streaming' ELSE 'retrying' END,
    CASE WHEN subenabled AND pid IS NULL THEN 'the worker is not running; see the log of PostgreSQL' END, NULL
FROM {subscription} s LEFT JOIN pg_stat_subscription ON subid = oid AND relid IS NULL

--@ differences: LineraDB only; those that the subscription has last seen
SELECT to_jsonb(s) ->> 'differences' {progress}

--@ losses: given the differences and the stream's state; a text and a name. The first marker is written after the copy.
SELECT format('table %s has not been copied', name), NULL FROM ({uncopied}) u
UNION ALL SELECT regexp_replace(line, '^only the publisher', 'only the primary'), substring(line FROM '^only the publisher has (definitions) ')
    FROM regexp_split_to_table({1}, '\n') line WHERE line ~ '^(only the publisher has |table .* is not published$)'
UNION ALL SELECT 'its large objects are as old as the last start or sync', 'large objects' WHERE EXISTS {large_objects}
UNION ALL SELECT 'the first copy has not caught up', NULL WHERE NOT EXISTS (TABLE linera_migrate.marker)
UNION ALL {stopped_stream}
UNION ALL SELECT line, substring(line FROM '^(?:differs|only at the \w+): (.*)')
    FROM linera_migrate.state s, regexp_split_to_table(to_jsonb(s) ->> 'differences', '\n') line WHERE line <> ''

--@ stopped_stream: one of those
SELECT 'the stream has stopped, so many transactions may be missing', NULL WHERE {2} IN ('paused', 'disabled')

--@ has_stopped: LineraDB only
SELECT state = 'disabled' FROM ({stream}) s

--@ tables_left:
SELECT (SELECT count(*) FROM ({uncopied}) u), count(*) FROM {relations} r WHERE {is_streamed}

--@ copies_left: the same for the subscription's tables. It may add others by itself.
SELECT count(*) FILTER (WHERE srsubstate <> 'r'), count(*) FILTER (WHERE srrelid IN (SELECT oid FROM {relations} r))
FROM pg_subscription_rel JOIN {subscription} s ON s.oid = srsubid

--@ lag:
SELECT greatest(pg_current_wal_lsn() - confirmed_flush_lsn, 0) FROM {slot} s

--@ mark:
INSERT INTO linera_migrate.marker AS m VALUES (1, 1) ON CONFLICT (id) DO UPDATE SET n = m.n + 1 RETURNING n

--@ has_mark:
SELECT n >= {1} FROM linera_migrate.marker

--@ impatient: a prefix for statements that lock tables. Applications queue behind them, so they give up soon and are retried.
format('SET LOCAL lock_timeout = %s; ', CASE WHEN current_setting('is_superuser')::boolean THEN 250
    ELSE (SELECT setting::int + 200 FROM pg_settings WHERE name = 'deadlock_timeout') END)

--@ add_triggers: a generator. Locking one table at a time cannot deadlock with an application.
SELECT {impatient} || format(CASE WHEN tgname IS NOT NULL THEN 'ALTER TABLE ONLY %s ENABLE TRIGGER linera_migrate'
    ELSE 'CREATE TRIGGER linera_migrate BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON %s EXECUTE FUNCTION linera_migrate.fence()' END, name)
FROM {relations} r LEFT JOIN pg_trigger ON tgrelid = r.oid AND tgname = 'linera_migrate'
WHERE relkind IN ('r', 'p') AND tgenabled IS DISTINCT FROM 'O'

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

--@ await_writers: a generator for LineraDB. A transaction that wrote before the fence holds a lock on the table.
SELECT string_agg('BEGIN; ' || {impatient} || format('LOCK ONLY %s IN SHARE MODE; COMMIT', name), '; ') FROM {relations} r WHERE relkind IN ('r', 'p')

--@ write_locks: the end of a query, for PostgreSQL
FROM pg_locks WHERE locktype = 'relation' AND database = {this_database} AND granted
    AND mode NOT IN ('AccessShareLock', 'RowShareLock', 'ShareUpdateExclusiveLock', 'ShareLock')
    AND relation IN (SELECT oid FROM {relations} r WHERE relkind IN ('r', 'p'))

--@ writers: PostgreSQL only
SELECT coalesce(array_agg(DISTINCT virtualtransaction), ARRAY[]::text[]) {write_locks}

--@ have_ended: PostgreSQL only, given the writers. PREPARE TRANSACTION gives one another id, and no process.
SELECT NOT EXISTS (SELECT {write_locks} AND (virtualtransaction = ANY ({1}::text[]) OR pid IS NULL))

--@ allow_one_way: the column is missing until it is needed
ALTER TABLE linera_migrate.state ADD IF NOT EXISTS is_one_way boolean

--@ become_primary: given the epoch
{lift_fence};
UPDATE linera_migrate.state SET epoch = {1}

--@ become_last_primary: the same without a way back
{become_primary}, is_one_way = true

--@ shared_sequences: a subquery; those that move, although a table that is left out draws from them
(SELECT r.name, adrelid::regclass AS shared_with FROM {relations} r JOIN pg_depend ON refclassid = 'pg_class'::regclass AND refobjid = r.oid
    JOIN pg_attrdef d ON classid = 'pg_attrdef'::regclass AND d.oid = objid WHERE relkind = 'S' AND adrelid IN {tables_left_out})

--@ shared_names: as an array
SELECT ARRAY(SELECT name FROM {shared_sequences} s WHERE cardinality({choice}) > 0)

--@ read_sequences: given the other side's shared_names, which only advance; generates generators, whose statements set its sequences
SELECT 'SELECT concat(' || string_agg(format('(SELECT format(%L, %L, last_value, is_called) FROM %2$s)',
    'SELECT setval(%L, %L, %L) FROM %1$s WHERE ' || CASE WHEN name <> ALL ({1}::text[]) THEN 'last_value <> %2$L OR is_called <> %3$L;'
        ELSE concat('last_value ', CASE WHEN seqincrement > 0 THEN '<' ELSE '>' END, ' %2$L OR last_value = %2$L AND NOT is_called;') END,
    name), ', ') || ')'
FROM (SELECT name, seqincrement, row_number() OVER () / 50 AS batch FROM {relations} r JOIN pg_sequence ON seqrelid = r.oid) s GROUP BY batch

--@ advance_sequences: a generator. Without the source, a sequence continues after the values within its range in the columns that use it.
SELECT format('SELECT setval(%L, n) FROM (SELECT %s(%I)::bigint AS n FROM %s WHERE %3$I BETWEEN %6$s AND %7$s) t, %1$s WHERE n %5$s last_value',
    seqrelid::regclass, CASE WHEN seqincrement > 0 THEN 'max' ELSE 'min' END, attname, name, CASE WHEN seqincrement > 0 THEN '>=' ELSE '<=' END,
    seqmin, seqmax)
FROM {sequence_columns}

--@ sequence_columns: the end of a query
(SELECT objid, refobjid, refobjsubid FROM pg_depend WHERE classid = 'pg_class'::regclass AND refclassid = classid
    UNION SELECT refobjid, adrelid, adnum FROM pg_depend JOIN pg_attrdef d ON classid = 'pg_attrdef'::regclass AND d.oid = objid
) u (seqrelid, attrelid, attnum) JOIN pg_sequence USING (seqrelid) JOIN pg_attribute USING (attrelid, attnum) JOIN {relations} r ON r.oid = attrelid
    JOIN pg_type t ON t.oid = atttypid
WHERE typcategory = 'N'

--@ unknown_sequences: those that advance_sequences cannot advance; a text and a name
SELECT format('sequence %s is not the default of a numeric column, so it needs setval()', name), name FROM {relations} s
    WHERE relkind = 'S' AND s.oid NOT IN (SELECT seqrelid FROM {sequence_columns})
UNION ALL SELECT format('sequence %s is used by an expression or a domain, so it needs setval()', name), name FROM {relations} s
    WHERE s.oid IN (SELECT seqrelid FROM {sequence_columns}) AND s.oid IN (
        SELECT refobjid FROM pg_depend LEFT JOIN pg_attrdef d ON classid = 'pg_attrdef'::regclass AND d.oid = objid
        WHERE classid = 'pg_type'::regclass AND deptype = 'n' OR pg_get_expr(adbin, adrelid) !~ '^nextval[(].*::regclass[)]$')

--@ promote_warnings: given the stream's state
SELECT 'PostgreSQL cannot tell whether the primary has created or replaced tables since the last "migrate status"; their rows are lost'
    WHERE NOT {is_linera}
UNION ALL SELECT 'unlogged tables are as old as the last start or sync' WHERE EXISTS (SELECT FROM {relations} r WHERE relpersistence = 'u')
UNION ALL SELECT 'the primary still seemed reachable, and stays writable' WHERE {1} = 'streaming'

--@ populated_views: an array of names. A view comes after those that it names, and otherwise after older ones, which its functions may read.
WITH RECURSIVE used (oid, depth) AS (
    SELECT oid, 0 FROM pg_class WHERE relkind = 'm'
    UNION SELECT refobjid, depth + 1 FROM used JOIN pg_rewrite w ON ev_class = used.oid
        JOIN pg_depend ON classid = 'pg_rewrite'::regclass AND objid = w.oid
    WHERE refclassid = 'pg_class'::regclass AND refobjid <> ev_class AND depth < 100)
SELECT coalesce(array_agg(name ORDER BY depth DESC, oid), ARRAY[]::text[])
FROM (SELECT oid, max(depth) AS depth FROM used GROUP BY 1) u JOIN {relations} r USING (oid) WHERE relkind = 'm' AND relispopulated

--@ refresh_views: a generator, given populated_views
SELECT {as_owner} || 'REFRESH MATERIALIZED VIEW ' || r.name FROM {relations} r JOIN unnest({1}::text[]) WITH ORDINALITY v (name, place) USING (name)
ORDER BY place

--@ snapshot:
BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT FROM pg_catalog.pg_namespace LIMIT 1

--@ replica_snapshot: the export keeps LineraDB from repeating the transaction with a later one
{snapshot}; SELECT pg_catalog.pg_export_snapshot() FROM (SELECT count(*) FROM linera_migrate.marker) m

--@ import_snapshot:
BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET TRANSACTION SNAPSHOT {1}

--@ historical_snapshot: LineraDB only
BEGIN; SET TRANSACTION AS OF SYSTEM TIME {1}

--@ block_marker: PostgreSQL only
BEGIN; LOCK linera_migrate.marker IN SHARE MODE

--@ is_blocked: PostgreSQL only
SELECT true FROM pg_locks JOIN pg_stat_subscription USING (pid) JOIN {subscription} s ON s.oid = subid
WHERE relation = 'linera_migrate.marker'::regclass AND NOT granted

--@ limit_slot_wait: without it, PostgreSQL keeps the slot of a client that has given up
SET lock_timeout = '1s'

--@ before_last_commit: LineraDB only; the end of the previous microsecond, since all commits of one form a transaction of the stream
SELECT timestamptz 'epoch' + (split_part(current_setting('linera.last_commit_ts'), '.', 1)::bigint - 1 || ' microseconds')::interval

--@ function_path: a search path under which PostgreSQL can plan a query, although the functions of indexes have unqualified names
SELECT string_agg(quote_ident(nspname), ', ' ORDER BY rank, nspname) FROM (
    SELECT nspname, CASE nspname WHEN 'pg_catalog' THEN 0 WHEN 'public' THEN 1 ELSE 2 END AS rank FROM pg_namespace
    WHERE nspname = 'public' OR oid IN (SELECT pronamespace FROM pg_proc) AND nspname !~ '^(pg_t|information_schema$|linera_)'
    ORDER BY 2, 1 LIMIT 60) s

--@ set_path: given function_path
SELECT pg_catalog.set_config('search_path', {1}, true)

--@ is_replaced: PostgreSQL only, given a table. If it was truncated or rewritten after the snapshot, it may appear empty.
SELECT relfilenode <> pg_catalog.pg_relation_filenode(oid) FROM pg_catalog.pg_class WHERE oid = {1}::pg_catalog.regclass

--@ begin_sample:
SAVEPOINT sample; SET LOCAL statement_timeout = '1s'

--@ row_queries: given values of relpersistence; for each such table, a query for the key and the hash of its rows; the key; and a query for the keys at both ends of the table
SELECT name, format('SELECT pg_catalog.left(%s, 500) AS key, pg_catalog.md5(pg_catalog.convert_to(ROW(%s)::text, %L)) AS hash FROM ONLY %s',
        format(CASE ({encoding}) WHEN 'UTF8' THEN 'ROW(%s)::text'
            ELSE $$pg_catalog.encode(pg_catalog.convert_to(ROW(%s)::text, 'SQL_ASCII'), 'escape')$$ END, coalesce(key, columns)),
        columns, ({encoding}), name),
    key, format($$SELECT pg_catalog.string_agg(pg_catalog.format(%L, %s), ', ') FROM ((SELECT %2$s FROM ONLY %s ORDER BY %4$s LIMIT 100)
        UNION ALL (SELECT %2$s FROM ONLY %3$s ORDER BY %5$s LIMIT 100)) e$$, '(' || literals || ')', key, name, ascending, descending)
FROM (SELECT name, string_agg(quote_ident(attname), ', ' ORDER BY attnum) AS columns,
        string_agg(quote_ident(attname), ', ' ORDER BY attnum) FILTER (WHERE place IS NOT NULL) AS key,
        string_agg('%L', ', ') FILTER (WHERE place IS NOT NULL) AS literals,
        string_agg(quote_ident(attname), ', ' ORDER BY place) FILTER (WHERE place IS NOT NULL) AS ascending,
        string_agg(quote_ident(attname) || ' DESC', ', ' ORDER BY place) FILTER (WHERE place IS NOT NULL) AS descending
    FROM {all_relations} r LEFT JOIN pg_attribute ON attrelid = r.oid AND attnum > 0 AND NOT attisdropped
            AND (attgenerated = '' OR format('column %s.%I', name, attname) <> ALL ({choice}))
        LEFT JOIN (SELECT indrelid, indisprimary, indisreplident, k, place FROM pg_index, unnest(indkey) WITH ORDINALITY u (k, place)
            WHERE place <= indnkeyatts) i ON indrelid = r.oid AND k = attnum AND CASE relreplident WHEN 'i' THEN indisreplident ELSE indisprimary END
    WHERE relkind = 'r' AND strpos({1}, relpersistence::text) > 0 GROUP BY name) t
ORDER BY name
