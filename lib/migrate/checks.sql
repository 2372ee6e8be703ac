-- The steps that look for obstacles, in the form of steps.sql. Those that end with "findings" return a severity, an object and a message,
-- as finding_add() takes them.

--@ source_findings:
SELECT 'error', name::text, problem FROM ({unpublishable}) u
UNION ALL SELECT 'error', name, format('LineraDB has no foreign tables; leave it out with --exclude-table %L, and its wrapper with %s',
        (SELECT t.name FROM {table_names} t WHERE t.oid = r.oid), coalesce(
            (SELECT '--exclude-extension ' || extname FROM pg_depend JOIN pg_extension e ON e.oid = refobjid WHERE objid = w.oid AND deptype = 'e'),
            format('--exclude %L', 'wrapper ' || fdwname)))
    FROM {relations} r JOIN pg_foreign_table ON ftrelid = r.oid JOIN pg_foreign_server s ON s.oid = ftserver
        JOIN pg_foreign_data_wrapper w ON w.oid = srvfdw
UNION ALL SELECT 'warning', 'collation', format('%s of libc becomes an ICU collation, which sorts spaces and punctuation differently', locale)
    FROM {locale} l WHERE provider = 'c' AND NOT is_plain
UNION ALL SELECT 'change', 'collation', 'its ICU rules are left out, so the order of text changes; use a database without rules'
    FROM {locale} l WHERE rules IS NOT NULL
UNION ALL SELECT 'change', 'collation', 'PG_UNICODE_FAST becomes C.UTF-8, whose upper() and lower() map one character to one; use another locale'
    FROM {locale} l WHERE locale = 'PG_UNICODE_FAST'
UNION ALL SELECT 'warning', name, format('column %I has the libc collation %I, so its order may change', attname, collname)
    FROM {relations} r JOIN pg_attribute ON attrelid = r.oid JOIN pg_collation c ON c.oid = attcollation
    WHERE relkind = 'r' AND collprovider = 'c' AND collcollate !~ '^(C|POSIX)(\.|$)'
UNION ALL SELECT 'warning', 'encoding', format('%s becomes UTF8', getdatabaseencoding()) WHERE getdatabaseencoding() <> ({encoding})
UNION ALL SELECT 'warning', name, 'a materialized view is not streamed; cutover refreshes it' FROM {relations} r WHERE relkind = 'm'
UNION ALL SELECT 'change', format('trigger %I of %s', tgname, tgrelid::regclass),
        'it also fires for replicated rows, so the replica would repeat its effects; use ALTER TABLE ... ENABLE TRIGGER'
    FROM pg_trigger WHERE tgenabled IN ('A', 'R') AND tgparentid = 0 AND tgrelid IN (SELECT oid FROM {relations} r)
UNION ALL SELECT 'error', inhrelid::regclass::text, 'it would be attached again; run ALTER TABLE ... DETACH PARTITION ... FINALIZE'
    FROM pg_inherits i WHERE (to_jsonb(i) ->> 'inhdetachpending')::boolean
UNION ALL SELECT 'warning', 'event trigger ' || evtname, 'it fires for the migration''s own statements; if it writes, disable it until the finish'
    FROM {firing_events} e
UNION ALL SELECT 'warning', name, format('constraint %I is NOT VALID, so the target gets it after the copy', conname)
    FROM {relations} r JOIN pg_constraint ON conrelid = r.oid WHERE contype = 'c' AND NOT convalidated
UNION ALL SELECT DISTINCT 'change', 'setting ' || name,
        'a role or the database sets it to replica, so it could still write at the old primary, and those writes would be lost; reset it'
    FROM {stored_settings} s WHERE name = 'session_replication_role' AND lower(value) = 'replica'
UNION ALL {replication_findings}

--@ replication_findings: the end of that query
SELECT 'warning', 'publication ' || pubname, 'it will include the tables of the schema linera_migrate, which its subscribers may lack'
    FROM pg_publication WHERE puballtables
UNION ALL SELECT 'warning', 'subscription ' || subname, 'it is neither moved nor stopped; a cutover is refused while it is enabled'
    FROM pg_subscription WHERE subdbid = {this_database}
ORDER BY 1, 2, 3

--@ postgresql_findings:
SELECT 'error', object, message FROM (VALUES
    (current_setting('wal_level') <> 'logical', 'wal_level', 'set it to logical, and restart PostgreSQL'),
    (pg_is_in_recovery(), 'source', 'it is a standby server; connect to the primary'),
    (current_setting('max_replication_slots')::int < (SELECT count(*) + 2 FROM pg_replication_slots), 'max_replication_slots', '2 must be free'),
    (current_setting('max_wal_senders')::int < (SELECT count(*) + 3 FROM pg_stat_replication), 'max_wal_senders', '3 must be free'),
    (current_setting('max_logical_replication_workers') = '0', 'max_logical_replication_workers', 'the reverse stream needs a worker')
) f (applies, object, message) WHERE applies
UNION ALL SELECT 'warning', name, format('virtual column %I becomes a stored one', attname)
    FROM {relations} r JOIN pg_attribute ON attrelid = r.oid WHERE attgenerated = 'v' AND attislocal
UNION ALL SELECT 'error', name, format('LineraDB has no NOT NULL that is NOT VALID or NO INHERIT; replace constraint %I by a CHECK', conname)
    FROM {relations} r JOIN pg_constraint ON conrelid = r.oid WHERE contype = 'n' AND conislocal AND (connoinherit OR NOT convalidated)
UNION ALL SELECT 'warning', 'custom settings', 'only a superuser can list those of the configuration files, such as app.region; '
        'if the application reads one, set it for the target database'
    WHERE NOT current_setting('is_superuser')::boolean

--@ traits: of the target database; its dialect, and has_c_ctype
SELECT current_setting('server_version_num')::int / 10000, {has_c_ctype}

--@ dialect_findings: given the target's traits
SELECT 'change', 'collation',
        'the locale C becomes C.UTF-8, so upper(), lower() and ILIKE also know letters beyond ASCII; let start create the target database'
    FROM {locale} l WHERE provider <> 'i' AND ctype IN ('C', 'POSIX') AND getdatabaseencoding() <> 'SQL_ASCII' AND NOT {2}::boolean
UNION ALL SELECT 'warning', 'dialect', 'the target database has the dialect 15, so it lacks the newer SQL that the application may use'
    WHERE current_setting('server_version_num')::int >= 160000 AND {1}::int < 17
UNION ALL SELECT 'error', 'role ' || rolname,
        'in the dialect 15, its CREATEROLE could grant any role; give the target database the dialect 17, or the role NOCREATEROLE'
    FROM pg_roles WHERE rolcreaterole AND NOT rolsuper AND current_setting('server_version_num')::int >= 160000 AND {1}::int < 17
        AND NOT {is_linera}
UNION ALL SELECT 'error', 'role ' || m.rolname,
        format('its membership in %s has an INHERIT or SET option, which the dialect 15 lacks, so it would %s; grant that role without the option',
            roleid::regrole, CASE WHEN m.rolinherit THEN 'gain privileges' ELSE 'have other privileges' END)
    FROM (SELECT roleid, member, bool_or((j ->> 'inherit_option')::boolean) AS inherits,
            bool_or((j ->> 'set_option')::boolean) AS sets
        FROM pg_auth_members a, to_jsonb(a) j GROUP BY 1, 2) a JOIN pg_roles m ON m.oid = member
    WHERE m.rolname !~ '^pg_' AND NOT m.rolsuper AND (inherits <> m.rolinherit OR NOT sets) AND {1}::int < 17

--@ reverse_obstacles: a subquery, PostgreSQL only; why it may fail to apply changes
(SELECT name, 'a rollback can fail: ' || problem AS message FROM {relations} r JOIN (
    SELECT attrelid, format('PostgreSQL cannot find a row by column %I; add a primary key', attname)
        FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
        WHERE ARRAY[t.oid, typelem, typbasetype] && ARRAY(SELECT oid FROM pg_type WHERE typcategory = 'G' OR typname ~ '^(json|jsonpath|xml)$')
            AND attrelid NOT IN (SELECT indrelid FROM pg_index WHERE indisprimary OR indisreplident)
    UNION SELECT c.oid, 'PostgreSQL does not apply changes under FORCE ROW LEVEL SECURITY' FROM pg_class c JOIN pg_roles o ON o.oid = relowner
        WHERE relrowsecurity AND relforcerowsecurity AND NOT (rolsuper OR rolbypassrls) AND current_setting('server_version_num')::int >= 160000
    UNION SELECT c.oid, format('PostgreSQL applies changes as the owner, who lacks %s', privilege)
        FROM pg_class c, unnest(ARRAY['INSERT', 'UPDATE', 'DELETE', 'TRUNCATE']) privilege
        WHERE relacl IS NOT NULL AND NOT has_table_privilege(relowner, c.oid, privilege) AND current_setting('server_version_num')::int >= 160000
    UNION SELECT oid, format('PostgreSQL applies changes as the owner; run GRANT %s TO %I WITH SET TRUE', relowner::regrole, current_user) FROM pg_class
        WHERE CASE WHEN current_setting('server_version_num')::int >= 160000 THEN NOT pg_has_role(relowner, 'SET') END
    UNION SELECT relid, format('PostgreSQL calls %s with an empty search_path; set one for it if it needs one', p.oid::regprocedure)
        FROM (SELECT indexrelid, indrelid FROM pg_index UNION ALL SELECT oid, conrelid FROM pg_constraint
            UNION ALL SELECT k.oid, attrelid FROM pg_constraint k JOIN pg_attribute ON atttypid = contypid AND contypid <> 0
            UNION ALL SELECT oid, adrelid FROM pg_attrdef JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum) WHERE attgenerated <> ''
        ) u (objid, relid) JOIN pg_depend USING (objid) JOIN pg_proc p ON refclassid = 'pg_proc'::regclass AND p.oid = refobjid
        WHERE probin IS NULL AND prosrc <> '' AND concat(proconfig) !~ 'search_path='
) p (oid, problem) USING (oid) WHERE {is_streamed}
UNION ALL SELECT name, 'a rollback can fail: to fill an unlogged table, this role must be allowed to set session_replication_role' FROM {relations} r
    WHERE relkind = 'r' AND relpersistence = 'u' AND NOT current_setting('is_superuser')::boolean
UNION ALL SELECT 'encoding', format('a rollback can fail: the target accepts characters that %s lacks', getdatabaseencoding())
    WHERE getdatabaseencoding() NOT IN ('UTF8', 'SQL_ASCII')
UNION ALL SELECT 'setting xmloption', 'a rollback can fail: PostgreSQL will refuse XML values that are not documents'
    FROM pg_settings WHERE name = 'xmloption' AND reset_val = 'document' AND 'xml' IN {used_types}
ORDER BY 1, 2)

--@ reverse_warnings: PostgreSQL only
SELECT name || ': ' || message FROM {reverse_obstacles} o

--@ role_tenant: an expression over pg_roles
(SELECT o FROM unnest(rolconfig) o WHERE o LIKE 'linera.tenant=%')

--@ role_powers: an expression over pg_roles; an array of the attributes that allow something. SUPERUSER has its own finding.
array_remove(ARRAY[CASE WHEN rolcanlogin THEN 'LOGIN' END, CASE WHEN rolbypassrls OR rolsuper THEN 'BYPASSRLS' END,
    CASE WHEN rolcreaterole OR rolsuper THEN 'CREATEROLE' END, CASE WHEN rolcreatedb OR rolsuper THEN 'CREATEDB' END,
    CASE WHEN rolreplication OR rolsuper THEN 'REPLICATION' END, CASE WHEN rolinherit THEN 'INHERIT' END], NULL)

--@ roles:
SELECT json_agg(r) FROM (SELECT rolname AS name, coalesce({role_tenant}, 'linera.tenant=' || ({chosen_tenant})) AS tenant,
        CASE WHEN oid IN ({bare_roles}) THEN ARRAY['INHERIT'] ELSE {role_powers} END::text AS powers
    FROM pg_roles WHERE rolname !~ '^pg_' AND {arrives}) r

--@ arrives: a condition on pg_roles
(oid NOT IN ({neighbours}) OR oid IN ({bare_roles}))

--@ role_findings: given the source's roles
SELECT CASE WHEN is_other THEN 'error' WHEN gains IS NOT NULL THEN 'change' ELSE 'warning' END, 'role ' || rolname, 'it exists at the target, '
    || CASE WHEN is_other THEN 'but not in the same tenant; rename one of the two'
        WHEN gains IS NOT NULL THEN format('and has %s only there; remove that, rename one of the two', gains)
        ELSE 'and keeps its attributes and password there' END
FROM pg_roles JOIN json_to_recordset({1}::json) s (name text, tenant text, powers text) ON name = rolname,
    LATERAL (SELECT tenant <> coalesce({role_tenant}, '') AS is_other,
        (SELECT string_agg(p, ', ') FROM unnest({role_powers}) p WHERE p <> ALL (powers::text[]) AND NOT rolsuper) AS gains) t
WHERE rolname <> current_user ORDER BY 2

--@ other_password_severity:
'warning'

--@ password_findings: given the source's passwords
SELECT 'change', 'role ' || rolname, 'it exists at the target without a password; set one there'
FROM json_each_text({1}) JOIN pg_authid ON rolname = key
WHERE rolname <> current_user AND rolcanlogin AND rolpassword IS NULL AND value IS DISTINCT FROM ''
UNION ALL SELECT {other_password_severity}, 'role ' || rolname, 'it has another password at the target, or the same with another salt; copy it from pg_authid'
FROM json_each_text({1}) JOIN pg_authid ON rolname = key
WHERE rolcanlogin AND NOT rolsuper AND value NOT IN ('', md5({no_password}), md5(rolpassword)) ORDER BY 2

--@ plain_roles: those that are not superusers, and whether others would gain privileges if they became one
SELECT coalesce(json_object_agg(rolname, oid IN (
        SELECT roleid FROM pg_auth_members JOIN pg_roles m ON m.oid = member WHERE NOT m.rolsuper
        UNION SELECT proowner FROM pg_proc WHERE prosecdef
        UNION SELECT v.relowner FROM pg_class t, {all_relations} v
            WHERE t.relrowsecurity AND v.relkind IN ('v', 'm') AND (t.relforcerowsecurity OR t.relowner <> v.relowner)
        UNION SELECT relowner FROM pg_class WHERE relrowsecurity AND relforcerowsecurity)), json_build_object())
FROM pg_roles WHERE NOT rolsuper AND oid NOT IN ({neighbours}) OR oid IN ({bare_roles})

--@ superuser_findings: given the source's plain_roles
SELECT CASE WHEN value::boolean THEN 'error' ELSE 'change' END, 'role ' || rolname, concat('it is a superuser only at the target',
    CASE WHEN value::boolean THEN ', so its members, views or functions would gain privileges' END, '; at the target, ',
    CASE WHEN rolname = current_user THEN 'run CREATE ROLE dba SUPERUSER LOGIN PASSWORD ''...'', name that role in --target, and as that role ' END,
    format('run ALTER ROLE %I RENAME TO %I', rolname, rolname || '_old'))
FROM pg_roles JOIN json_each_text({1}) ON key = rolname WHERE rolsuper ORDER BY 2

--@ memberships: a subquery
(SELECT DISTINCT m.rolname::text AS member, r.rolname::text AS role FROM pg_auth_members JOIN pg_roles r ON r.oid = roleid JOIN pg_roles m ON m.oid = member
WHERE m.rolname !~ '^pg_' AND m.oid NOT IN ({neighbours}) AND ('role ' || r.rolname <> ALL ({choice}) OR r.oid IN ({bare_roles})))

--@ all_memberships: with a row without a role for each role
SELECT json_agg(m) FROM ({memberships} UNION ALL SELECT rolname, NULL FROM pg_roles WHERE rolname !~ '^pg_' AND {arrives}) m

--@ membership_findings: given the source's all_memberships. Roles belong to the cluster, so each side's memberships apply to the other's data.
WITH theirs AS (SELECT * FROM json_to_recordset({1}::json) s (member text, role text))
SELECT CASE WHEN EXISTS (TABLE linera_catalog.gc_windows) OR EXISTS ({chosen_tenant}) THEN 'change' ELSE 'warning' END, 'role ' || member,
    format('it becomes a member of %I, and so gets that role''s privileges in all databases of the target; revoke that at the source', role)
FROM (TABLE theirs EXCEPT {memberships}) m WHERE role IN (SELECT rolname FROM pg_roles)
UNION ALL SELECT 'change', 'role ' || member, format('it is a member of %I only at the target; revoke that there', role)
FROM ({memberships} EXCEPT TABLE theirs) m JOIN pg_roles ON rolname = member
WHERE NOT rolsuper AND (member IN (SELECT member FROM theirs) OR role IN (SELECT member FROM theirs)) ORDER BY 2, 3

--@ tenant: of this database
SELECT {role_tenant} FROM pg_roles JOIN pg_database ON datdba = pg_roles.oid WHERE datname = current_database()

--@ target_findings: for a database that exists, given the source's collation and tenant
SELECT 'error', 'target', format('database %I is not empty', current_database()) WHERE EXISTS {all_relations}
UNION ALL SELECT 'error', 'target', format('database %I would leave the tenant %I, because the source belongs to another; '
        'let start create it', current_database(), split_part(name, '=', 2))
    FROM ({tenant}) t (name) WHERE name <> nullif({2}, '')
UNION ALL SELECT 'change', 'collation', format('the target database has %s, and the source has %s; let start create it', name, {1})
    FROM ({collation}) c (name) WHERE name <> {1}

--@ scratch_name:
SELECT 'linera_migrate_check_' || md5({1})

--@ drop_database: a generator
SELECT format('DROP DATABASE IF EXISTS %I WITH (FORCE)', {1})

--@ login_findings: for a superuser
SELECT 'warning', 'role ' || rolname, 'it has no password, and the source does not trust it; at the target it needs a certificate, or a password that you set'
FROM {untrusted_roles} r ORDER BY 2

--@ missing_privileges: findings for a role that is not a superuser
SELECT 'error', 'privileges', 'run ' || needed FROM (
    SELECT format('ALTER ROLE %I REPLICATION', rolname) FROM pg_roles
        WHERE rolname = current_user AND NOT rolreplication AND NOT coalesce(pg_has_role(to_regrole('rds_replication'), 'USAGE'), false)
    UNION SELECT format('GRANT CREATE ON DATABASE %I TO %I', current_database(), current_user)
        WHERE NOT has_database_privilege(current_database(), 'CREATE')
    UNION SELECT format('GRANT USAGE ON LANGUAGE plpgsql TO %I', current_user) WHERE NOT has_language_privilege('plpgsql', 'USAGE')
    UNION SELECT format('GRANT USAGE ON SCHEMA %s TO %I', relnamespace::regnamespace, current_user) FROM {relations} r
        WHERE NOT has_schema_privilege(relnamespace, 'USAGE')
    UNION SELECT CASE WHEN rolsuper THEN format('ALTER TABLE %s OWNER TO %I', name, current_user) ELSE format('GRANT %I TO %I', rolname, current_user) END
        FROM {relations} r JOIN pg_roles o ON o.oid = relowner WHERE relkind IN ('r', 'p', 'm') AND NOT pg_has_role(relowner, 'USAGE')
            AND relowner NOT IN {provider_roles}
    UNION SELECT format('GRANT %s ON %s TO %I', privilege, name, current_user) FROM {relations} r, unnest(ARRAY['SELECT', 'TRIGGER']) privilege
        WHERE relkind IN ('r', 'p') AND pg_has_role(relowner, 'USAGE') AND NOT has_table_privilege(oid, privilege)
    UNION SELECT CASE WHEN rolsuper THEN format('ALTER LARGE OBJECT %s OWNER TO %I', l.oid, current_user)
            ELSE format('GRANT %I TO %I', rolname, current_user) END
        FROM {large_objects} l JOIN pg_roles o ON o.oid = lomowner WHERE NOT pg_has_role(lomowner, 'USAGE')
    UNION SELECT format('GRANT SELECT, UPDATE ON SEQUENCE %s TO %I', name, current_user) FROM {relations} r
        WHERE relkind = 'S' AND NOT (has_table_privilege(oid, 'SELECT') AND has_table_privilege(oid, 'UPDATE'))
    UNION SELECT format('ALTER ROLE %I BYPASSRLS', rolname) FROM {relations} r, pg_roles
        WHERE relrowsecurity AND relforcerowsecurity AND rolname = current_user AND NOT rolbypassrls) p (needed)
UNION ALL SELECT 'error', r.name, format('it belongs to the provider''s role %s, so it cannot be published; leave it out with --exclude-table %L',
        relowner::regrole, t.name)
    FROM {relations} r JOIN {table_names} t USING (oid)
    WHERE relkind IN ('r', 'p', 'm') AND NOT pg_has_role(relowner, 'USAGE') AND relowner IN {provider_roles}

--@ privilege_findings: the same before the start
{missing_privileges}
UNION ALL SELECT 'warning', 'role ' || rolname, 'only a superuser can read its password; it cannot log in at the target until you set one'
        || CASE WHEN rolsuper THEN ', and give it LOGIN' ELSE '' END
    FROM pg_roles WHERE rolcanlogin AND rolname <> current_user AND oid NOT IN ({neighbours})
ORDER BY 1, 2, 3

--@ setting_findings: PostgreSQL only; the settings that LineraDB accepts, but ignores
SELECT DISTINCT severity, 'setting ' || name, format('it is %s, which has no effect in LineraDB: %s', value, effect)
FROM (SELECT name, reset_val AS value FROM pg_settings UNION SELECT name, value FROM {stored_settings} s) s JOIN (VALUES
    ('array_nulls', '^(on|t|y|1)', 'error', 'NULL in an array''s text is a null; turn it on at the source, and test the application'),
    ('transform_null_equals', '^(of|f|n|0)', 'error', '"= NULL" is never true; turn it off at the source, and test the application'),
    ('timezone_abbreviations', '^Default$', 'change', 'abbreviations have their default meanings; reset it at the source'),
    ('lc_monetary', '^(C|POSIX|en_US)(\.|$)', 'change', 'money is written and read as $1,234.56; set it to C at the source'),
    ('lc_numeric', '^(C|POSIX|en_US)(\.|$)', 'change', 'to_char() and to_number() use English separators; set it to C at the source'),
    ('lc_time', '^(C|POSIX|en_US)(\.|$)', 'change', 'to_char() writes English names; set it to C at the source')
) f (name, usual, severity, effect) USING (name)
WHERE value !~* usual ORDER BY 1, 2, 3

--@ used_types: a subquery; the names of the types that columns may have, also as elements or through domains
(SELECT ltrim(typname, '_') FROM pg_type WHERE oid IN (
    SELECT atttypid FROM pg_attribute JOIN {relations} r ON r.oid = attrelid WHERE attnum > 0 AND relkind IN ('r', 'c')
    UNION SELECT typbasetype FROM pg_type WHERE oid >= 16384 UNION SELECT rngsubtype FROM pg_range WHERE rngtypid >= 16384))

--@ money: PostgreSQL only; whether its amounts have another text, whether they have another scale, and whether any value holds an OID
SET LOCAL lc_monetary TO DEFAULT;
SELECT is_used AND (-1234.56)::money::text <> '-$1,234.56', is_used AND scale(1::money::numeric) <> 2,
    EXISTS (SELECT FROM {used_types} t (name) WHERE name ~ '^(reg(class|collation|config|dictionary|namespace|oper|proc|role|type)|aclitem$)')
FROM (SELECT 'money' IN {used_types}) u (is_used)

--@ subscribe_nowhere: a role that is not a superuser must name a password
CREATE SUBSCRIPTION linera_migrate CONNECTION 'password=none' PUBLICATION linera_migrate WITH (connect = false)

--@ reverse_findings: PostgreSQL only
SELECT 'warning', * FROM {reverse_obstacles} o
