-- Catalog queries that generate the DDL for a database's objects. README.md explains the sections and their columns.
-- Each query gets those WITH queries of this first part that it names. Only their first lines may lack indentation.
-- The search path is empty, so the server schema-qualifies all user object names.
WITH wanted AS (SELECT tables, tables IS NULL AS everything, roles, with_large_objects, confined,
    -- The target's name is known only when the dump is loaded.
    E'SELECT %L || pg_catalog.quote_ident(pg_catalog.current_database()) || %L\n\\gexec' AS on_database,
    -- An expression that matches may name a type, relation or function that comes later, so it is added after all of them.
    '::(reg|"|\w+\.)|\.(\w+|"([^"]|"")*")\(|OPERATOR\(' AS looks_ahead,
    'default_to_database_primary_region(gateway_region())' AS default_region FROM request),
omitted AS (SELECT classid, objid FROM request, unnest(classes, objects) o (classid, objid)),
bare_roles AS (SELECT unnest(bare) AS oid FROM request),
absent_roles AS (SELECT objid AS oid FROM omitted WHERE classid = 'pg_authid'::regclass),
-- What no section creates: the members of extensions, and what the request leaves out.
members AS (SELECT classid, objid FROM pg_depend WHERE deptype = 'e' UNION ALL TABLE omitted),
extensions AS (SELECT e.* FROM pg_extension e, wanted
    WHERE everything AND oid >= 16384 AND oid NOT IN (SELECT objid FROM omitted WHERE classid = 'pg_extension'::regclass)),
-- The relations of extensions whose contents are the user's.
configurations AS (SELECT c.oid, c.oid::regclass::text AS name, relkind FROM extensions JOIN pg_class c ON c.oid = ANY (extconfig)),
user_schemas AS (SELECT * FROM pg_namespace WHERE nspname !~ '^(pg_|(information_schema|linera_catalog|linera_restore)$)'
    AND oid NOT IN (SELECT objid FROM omitted WHERE classid = 'pg_namespace'::regclass)),
schemas AS (SELECT s.* FROM user_schemas s, wanted WHERE everything AND oid NOT IN (SELECT objid FROM members WHERE classid = 'pg_namespace'::regclass)),
this_database AS (SELECT d.* FROM pg_database d, wanted WHERE coalesce(cardinality(tables), 0) = 0 AND datname = current_database()),
-- A tenant's database is dumped without the roles of other tenants.
neighbours AS (
    SELECT setrole FROM pg_db_role_setting, unnest(setconfig) o WHERE o LIKE 'linera.tenant=%' AND o <> (
        SELECT own FROM pg_db_role_setting JOIN pg_database ON datdba = setrole, unnest(setconfig) own
        WHERE datname = current_database() AND own LIKE 'linera.tenant=%' LIMIT 1)
    UNION ALL TABLE absent_roles UNION ALL TABLE bare_roles),
owned AS (
    SELECT objid AS sequence, refobjid AS relation, refobjsubid AS attnum, deptype = 'i' AS is_identity
    FROM pg_depend JOIN pg_sequence ON seqrelid = objid
    WHERE classid = 'pg_class'::regclass AND refclassid = classid AND deptype IN ('a', 'i')),
classes AS (
    SELECT c.*, c.oid::regclass::text AS name,
        -- For a change that must not reach the children.
        concat(CASE WHEN relkind = 'p' OR relhassubclass THEN 'ONLY ' END, c.oid::regclass) AS only_name,
        CASE relkind WHEN 'r' THEN 'TABLE' WHEN 'p' THEN 'TABLE' WHEN 'v' THEN 'VIEW' WHEN 'm' THEN 'MATERIALIZED VIEW' WHEN 'S' THEN 'SEQUENCE'
            WHEN 'c' THEN 'TYPE' WHEN 'i' THEN 'INDEX' WHEN 'I' THEN 'INDEX' END AS kind, CASE relpersistence WHEN 'u' THEN 'UNLOGGED ' END AS unlogged,
        (SELECT ' WITH (' || string_agg(format('%s=%L', split_part(o, '=', 1), substr(o, strpos(o, '=') + 1)), ', ') || ')' FROM unnest(reloptions) o)
            AS options
    FROM pg_class c
    WHERE relnamespace IN (SELECT oid FROM user_schemas) AND c.oid NOT IN (SELECT objid FROM members WHERE classid = 'pg_class'::regclass)),
relations AS (
    SELECT c.* FROM classes c LEFT JOIN owned o ON o.sequence = c.oid, wanted
    WHERE relkind NOT IN ('i', 'I') AND (everything OR (relkind <> 'c' AND (c.oid = ANY (tables) OR o.relation = ANY (tables))))),
-- A table dumped without all its parents is created standalone. So is a partition, which is attached before its rows are loaded.
children AS (
    SELECT inhrelid AS oid, bool_or(c.relispartition) AS is_partition, string_agg(p.name, ', ' ORDER BY inhseqno) AS parents
    FROM pg_inherits JOIN relations c ON c.oid = inhrelid LEFT JOIN relations p ON p.oid = inhparent GROUP BY 1 HAVING count(p.oid) = count(*)),
inherited AS (
    SELECT inhrelid AS relation, attname AS column_name, bool_or(attnotnull) AS gets_not_null, bool_or(atthasdef) AS gets_default,
        bool_or(attgenerated <> '') AS gets_expression
    FROM children c JOIN pg_inherits ON inhrelid = c.oid JOIN pg_attribute ON attrelid = inhparent WHERE NOT is_partition GROUP BY 1, 2),
-- The index of a partitioned table is invalid while a partition lacks it. It is created ON ONLY that table, to preserve that state.
indexes AS (
    SELECT i.*, indisprimary AND indisvalid AS is_inline, c.name, c.relname, c.options, r.name AS table_name, r.relreplident
    FROM pg_index i JOIN classes c ON c.oid = indexrelid JOIN relations r ON r.oid = indrelid WHERE indisvalid OR c.relkind = 'I'),
types AS (
    SELECT t.*, format_type(t.oid, NULL) AS name, CASE typtype WHEN 'd' THEN 'DOMAIN' ELSE 'TYPE' END AS kind
    FROM pg_type t
    WHERE typnamespace IN (SELECT oid FROM schemas) AND t.oid NOT IN (SELECT objid FROM members WHERE classid = 'pg_type'::regclass)),
routines AS (
    SELECT p.*, CASE prokind WHEN 'p' THEN 'PROCEDURE' WHEN 'a' THEN 'AGGREGATE' ELSE 'FUNCTION' END AS kind,
        format('%I.%I(%s)', nspname, proname, CASE WHEN prokind = 'a' AND pronargs = 0 THEN '*' ELSE pg_get_function_identity_arguments(p.oid) END)
            AS name
    FROM pg_proc p JOIN schemas s ON s.oid = pronamespace
    WHERE p.oid NOT IN (SELECT objid FROM members WHERE classid = 'pg_proc'::regclass)),
operators AS (
    SELECT o.*, format('%I.%s (%s, %s)', nspname, oprname, coalesce(nullif(oprleft, 0)::regtype::text, 'NONE'), oprright::regtype) AS name
    FROM pg_operator o JOIN schemas s ON s.oid = oprnamespace
    WHERE oprcode::oid <> 0 AND o.oid NOT IN (SELECT objid FROM members WHERE classid = 'pg_operator'::regclass)),
casts AS (
    SELECT c.*, format('(%s AS %s)', castsource::regtype, casttarget::regtype) AS name FROM pg_cast c, wanted
    WHERE everything AND c.oid >= 16384 AND c.oid NOT IN (SELECT objid FROM pg_depend WHERE classid = 'pg_cast'::regclass AND deptype IN ('e', 'i'))),
sequences AS (
    SELECT r.oid, r.name, r.unlogged, seqtypid, o.relation, o.attnum, coalesce(o.is_identity, false) AS is_identity,
        format('START WITH %s INCREMENT BY %s MINVALUE %s MAXVALUE %s CACHE %s%s', seqstart, seqincrement, seqmin, seqmax, seqcache,
            CASE WHEN seqcycle THEN ' CYCLE' END) AS options
    FROM pg_sequence JOIN relations r ON r.oid = seqrelid LEFT JOIN owned o ON o.sequence = r.oid),
columns AS (
    SELECT a.*, gets_not_null, gets_default, gets_expression, attislocal OR h.relation IS NULL AS is_written,
        r.name AS table_name, r.only_name, r.relkind, r.reloftype, format_type(atttypid, atttypmod) AS type, e.expression, t.typstorage,
        CASE WHEN attcollation NOT IN (0, t.typcollation) THEN ' COLLATE ' || attcollation::regcollation END AS collation,
        attgenerated = '' AND (relkind NOT IN ('r', 'p') OR (h.relation IS NOT NULL AND NOT attislocal) OR e.expression = default_region
            OR (e.expression ~ looks_ahead
            AND regexp_replace(e.expression, '^''([^'']|'''')*''::', '') IS DISTINCT FROM CASE WHEN t.typtype = 'e' THEN t.oid::regtype::text END
            AND NOT (e.expression ~ '^nextval\(''[^'']*''::regclass\)$' AND e.oid IN (
                SELECT objid FROM pg_depend JOIN sequences s ON s.oid = refobjid WHERE classid = 'pg_attrdef'::regclass AND NOT is_identity))))
            AS has_late_default
    FROM pg_attribute a JOIN relations r ON r.oid = attrelid JOIN pg_type t ON t.oid = atttypid
        LEFT JOIN inherited h ON h.relation = attrelid AND h.column_name = attname
        LEFT JOIN (SELECT oid, adrelid, adnum, pg_get_expr(adbin, adrelid) AS expression FROM pg_attrdef) e
            ON e.adrelid = attrelid AND e.adnum = attnum, wanted
    WHERE attnum > 0 AND NOT attisdropped AND relkind <> 'S'),
-- The definition of a key constraint omits the storage parameters of its index.
constraints AS (
    SELECT c.oid, conname, contype, conrelid, contypid, conindid, coalesce(r.name, t.name) AS owner_name, r.only_name,
        (contype = 'p' AND conindid IN (SELECT indexrelid FROM indexes WHERE is_inline))
            OR (contype = 'c' AND convalidated AND definition !~ looks_ahead) AS is_inline,
        format('CONSTRAINT %I ', conname) || CASE WHEN contype IN ('p', 'u')
            THEN concat(regexp_replace(definition, '( WITH \(\w+=''[^"]*\))?( DEFERRABLE)?( INITIALLY DEFERRED)?$', ''), i.options,
                CASE WHEN condeferrable THEN ' DEFERRABLE' END, CASE WHEN condeferred THEN ' INITIALLY DEFERRED' END)
            ELSE definition END AS definition
    FROM (SELECT *, pg_get_constraintdef(oid) AS definition FROM pg_constraint) c LEFT JOIN relations r ON r.oid = conrelid
        LEFT JOIN types t ON t.oid = contypid LEFT JOIN classes i ON i.oid = conindid, wanted
    WHERE contype <> 't' AND (r.oid IS NOT NULL OR t.oid IS NOT NULL) AND c.oid NOT IN (SELECT objid FROM omitted WHERE classid = 'pg_constraint'::regclass)
        -- These come from their parent. A partition needs the parent's first checks to be attached.
        AND (conislocal OR contype NOT IN ('c', 'f') OR (
            (conparentid, conrelid) NOT IN (SELECT oid, conrelid FROM pg_constraint) AND conrelid NOT IN (
                SELECT oid FROM children WHERE NOT (is_partition AND contype = 'c' AND convalidated AND definition !~ looks_ahead))))),
triggers AS (SELECT g.*, r.name AS table_name, r.only_name FROM pg_trigger g JOIN relations r ON r.oid = tgrelid
    WHERE NOT tgisinternal AND g.oid NOT IN (SELECT objid FROM omitted WHERE classid = 'pg_trigger'::regclass)),
policies AS (SELECT p.*, r.name FROM pg_policy p JOIN relations r ON r.oid = polrelid
    WHERE p.oid NOT IN (SELECT objid FROM omitted WHERE classid = 'pg_policy'::regclass)),
view_uses AS (
    SELECT DISTINCT ev_class AS id, refclassid, refobjid FROM pg_rewrite w JOIN pg_depend ON classid = 'pg_rewrite'::regclass AND objid = w.oid
    WHERE rulename = '_RETURN' AND refobjid <> ev_class),
restricted_memberships AS (SELECT roleid, member FROM pg_auth_members JOIN pg_roles m ON m.oid = member
    WHERE CASE WHEN current_setting('linera.dialect', true) = '15' AND NOT rolsuper
        THEN NOT pg_has_role(member, roleid, 'SET') OR rolinherit AND NOT pg_has_role(member, roleid, 'USAGE') END),
large_objects AS (SELECT m.* FROM pg_largeobject_metadata m, wanted WHERE everything AND with_large_objects),
-- Objects that are neither relations nor types, and have an owner.
others AS (
    SELECT classid, o.oid, kind, format('%I.%I', nspname, name) AS name, owner
    FROM (SELECT 'pg_collation'::regclass::oid AS classid, oid, 'COLLATION' AS kind, collname AS name, collnamespace AS schema, collowner AS owner
            FROM pg_collation
        UNION ALL SELECT 'pg_ts_dict'::regclass, oid, 'TEXT SEARCH DICTIONARY', dictname, dictnamespace, dictowner FROM pg_ts_dict
        UNION ALL SELECT 'pg_ts_config'::regclass, oid, 'TEXT SEARCH CONFIGURATION', cfgname, cfgnamespace, cfgowner FROM pg_ts_config
        UNION ALL SELECT 'pg_statistic_ext'::regclass, oid, 'STATISTICS', stxname, stxnamespace, stxowner FROM pg_statistic_ext
            WHERE stxrelid IN (SELECT oid FROM relations)) o
        JOIN user_schemas s ON s.oid = o.schema, wanted
    WHERE (everything OR kind = 'STATISTICS') AND (classid, o.oid) NOT IN (SELECT classid, objid FROM members)
    UNION ALL SELECT 'pg_proc'::regclass, oid, kind, name, proowner FROM routines
    UNION ALL SELECT 'pg_publication'::regclass, oid, 'PUBLICATION', quote_ident(pubname), pubowner FROM pg_publication, wanted WHERE everything
    UNION ALL SELECT 'pg_largeobject'::regclass, oid, 'LARGE OBJECT', oid::text, lomowner FROM large_objects
    UNION ALL SELECT 'pg_operator'::regclass, oid, 'OPERATOR', name, oprowner FROM operators),
-- The elements of a list are quoted one by one.
settings AS (
    SELECT setdatabase, setrole, n, option_name, format(' SET %I TO %s', option_name, CASE
        WHEN option_name ~ '^(search_path|temp_tablespaces|\w+_preload_libraries)$' THEN (
            SELECT coalesce(string_agg(quote_literal(coalesce(replace(m[1], '""', '"'), m[2])), ', ' ORDER BY k), '''''')
            FROM regexp_matches(option_value, '"((?:[^"]|"")*)"|([^,\s"]+)', 'g') WITH ORDINALITY e (m, k))
        ELSE quote_literal(option_value) END) AS clause
    FROM (SELECT setdatabase, setrole, n, split_part(o, '=', 1) AS option_name, substr(o, strpos(o, '=') + 1) AS option_value
        FROM pg_db_role_setting, unnest(setconfig) WITH ORDINALITY u (o, n)
        WHERE o NOT LIKE 'linera.tenant=%' AND (setrole <> 0 OR o !~ '^linera\.(dialect|locale)=')
            AND setrole NOT IN (TABLE absent_roles UNION ALL TABLE bare_roles)) s, wanted
    WHERE setdatabase IN (SELECT oid FROM this_database) OR (setdatabase = 0 AND roles AND setrole NOT IN (TABLE neighbours)
        AND NOT (setrole = ANY (confined) AND (setrole, option_name) IN (
            SELECT setrole, split_part(o, '=', 1) FROM pg_db_role_setting JOIN this_database d ON d.oid = setdatabase, unnest(setconfig) o)))),
set_statements AS (
    SELECT n, lower(option_name) ~ '^(search_path|timezone|datestyle|intervalstyle|extra_float_digits|bytea_output)$' AS is_early,
        option_name = 'gc_window' OR option_name LIKE 'linera.%' AS own,
        concat(option_name, ' of ', CASE WHEN setrole <> 0 THEN 'role ' || setrole::regrole WHEN setdatabase = 0 THEN 'all roles'
            ELSE 'the database' END) AS name, concat(setdatabase = 0, nullif(setrole, 0)::regrole) AS owner, CASE
            WHEN setdatabase = 0 AND setrole <> ALL (confined) THEN concat('ALTER ROLE ', coalesce(nullif(setrole, 0)::regrole::text, 'ALL'), clause)
            WHEN setrole = 0 THEN format(on_database, 'ALTER DATABASE ', clause)
            ELSE format(on_database, format('ALTER ROLE %s IN DATABASE ', setrole::regrole), clause) END AS sql
    FROM settings, wanted),

--@ refuse: objects that no section below can dump
SELECT format('%s is not a user table, view or sequence', t::regclass) AS sql FROM wanted, unnest(tables) t
    WHERE t NOT IN (SELECT oid FROM relations)
UNION ALL SELECT format('%s is of a kind that this program does not support', what) FROM (
    SELECT 'relation ' || name AS what FROM relations WHERE kind IS NULL OR relpersistence = 't'
    UNION ALL SELECT 'type ' || name FROM types WHERE typtype NOT IN ('c', 'd', 'e', 'm', 'r') AND oid NOT IN (SELECT typarray FROM pg_type)
    UNION ALL SELECT format('constraint %I of %s', conname, owner_name) FROM constraints WHERE contype NOT IN ('c', 'f', 'p', 'u', 'x')
    UNION ALL SELECT format('column %I of %s', attname, table_name) FROM columns
        WHERE attgenerated NOT IN ('', 's', 'v') OR (attidentity <> '' AND NOT is_written)
    UNION ALL SELECT format('object %s of %s', objid, classid::regclass) FROM wanted, (
            SELECT classid, objid FROM pg_depend
            UNION SELECT classid, objid FROM pg_shdepend WHERE dbid IN (SELECT oid FROM this_database)
            UNION SELECT classoid, objoid FROM pg_description
            UNION SELECT 'pg_foreign_data_wrapper'::regclass, oid FROM pg_foreign_data_wrapper
            EXCEPT SELECT classid, objid FROM pg_depend WHERE deptype IN ('e', 'i') EXCEPT TABLE omitted) o
        WHERE everything AND objid >= 16384 AND classid::regclass::text NOT IN ('pg_attrdef', 'pg_class', 'pg_collation', 'pg_constraint',
            'pg_default_acl', 'pg_extension', 'pg_namespace', 'pg_policy', 'pg_proc', 'pg_rewrite', 'pg_statistic_ext', 'pg_ts_config', 'pg_ts_dict',
            'pg_trigger', 'pg_type', 'pg_operator', 'pg_cast', 'pg_publication', 'pg_publication_rel', 'pg_publication_namespace', 'pg_subscription',
            'pg_largeobject', 'pg_event_trigger')
    UNION ALL SELECT 'function ' || name FROM routines WHERE prokind <> 'a' AND prolang NOT IN (SELECT oid FROM pg_language WHERE lanpltrusted)
    UNION ALL SELECT 'aggregate ' || name FROM routines r JOIN pg_aggregate ON aggfnoid = r.oid WHERE aggkind <> 'n'
    UNION ALL SELECT 'a security label' FROM pg_seclabel WHERE (classoid, objoid) NOT IN (TABLE omitted)) unknown
ORDER BY 1

--@ memberships: those that the dialect 15 cannot express
SELECT format('the membership of %s in %s', member::regrole, roleid::regrole) AS sql FROM restricted_memberships, wanted
    WHERE roles AND member NOT IN (TABLE neighbours) AND roleid NOT IN (TABLE neighbours) GROUP BY 1 ORDER BY 1

--@ note: objects that are omitted or changed
SELECT format('index %s is omitted: its build has not finished', indexrelid::regclass) AS sql FROM pg_index
    WHERE indexrelid NOT IN (SELECT indexrelid FROM indexes) AND indrelid IN (SELECT oid FROM relations)
UNION SELECT format('partition %s is pending detach, and is dumped as attached: run ALTER TABLE %s DETACH PARTITION %1$s FINALIZE first',
        inhrelid::regclass, inhparent::regclass)
    FROM pg_inherits JOIN children ON oid = inhrelid WHERE (to_jsonb(pg_inherits) ->> 'inhdetachpending')::boolean
UNION SELECT format('virtual column %I of %s is dumped as a stored one', attname, table_name) FROM columns WHERE attgenerated = 'v'
UNION SELECT format('subscription %I is omitted: it may contain a password; pg_dump can dump it', subname) FROM pg_subscription
    WHERE subdbid IN (SELECT oid FROM this_database)
UNION SELECT format('the disabling of foreign keys is omitted: %I of %s', conname, conrelid::regclass) FROM pg_constraint
    WHERE contype = 'f' AND conrelid IN (SELECT oid FROM relations) AND (oid IN (SELECT tgconstraint FROM pg_trigger WHERE tgenabled = 'D')
        OR (conname::text, conrelid) IN (SELECT constraint_name::text, to_regclass(format('%I.%I', table_schema, table_name))::oid
            FROM information_schema.table_constraints WHERE enforced = 'NO'))
UNION SELECT 'the database has an unfinished restore; its schema linera_restore is omitted' FROM pg_namespace WHERE nspname = 'linera_restore'
UNION SELECT 'privileges on linera_catalog are omitted: the server does not expose them' FROM pg_shdepend
    WHERE dbid IN (SELECT oid FROM this_database) AND classid = 'pg_class'::regclass AND objid < 16384 AND objid NOT IN (SELECT oid FROM pg_class)
ORDER BY 1

--@ before placed: a target with an older dialect may lack what the database has
SELECT 'the dialect of the database' AS name, true AS own, format($d$DO $$ BEGIN
    IF pg_catalog.current_setting('server_version_num')::integer < %s0000 THEN
        RAISE 'the dump needs the dialect %1$s' USING ERRCODE = '55000', HINT = 'Run ALTER DATABASE ... DIALECT %1$s, and restore again.';
    END IF;
END $$$d$, current_setting('server_version_num')::int / 10000) AS sql
FROM this_database WHERE current_setting('server_version_num')::int >= 170000

--@ roles: a role that exists in the target keeps its attributes and its password
SELECT format(E'SELECT %L\nWHERE NOT EXISTS (SELECT FROM pg_catalog.pg_roles WHERE rolname = %L)\n\\gexec',
    concat('CREATE ROLE ', quote_ident(rolname), ' ' || nullif(attributes, ''),
        format('; ALTER ROLE %I SET linera.tenant TO ', rolname) || quote_literal(tenant)), rolname) AS sql
FROM request, (
    SELECT rolname, concat_ws(' ', CASE WHEN rolsuper THEN 'SUPERUSER' END, CASE WHEN NOT rolinherit THEN 'NOINHERIT' END,
            CASE WHEN rolcreaterole THEN 'CREATEROLE' END, CASE WHEN rolcreatedb THEN 'CREATEDB' END, CASE WHEN rolcanlogin THEN 'LOGIN' END,
            CASE WHEN rolreplication THEN 'REPLICATION' END, CASE WHEN rolbypassrls THEN 'BYPASSRLS' END,
            'CONNECTION LIMIT ' || nullif(rolconnlimit, -1), 'PASSWORD ' || quote_literal(rolpassword),
            'VALID UNTIL ' || quote_literal(rolvaliduntil::text)) AS attributes
        FROM pg_authid WHERE rolname !~ '^pg_' AND oid NOT IN (TABLE neighbours)
    UNION ALL SELECT rolname, '' FROM pg_authid JOIN bare_roles USING (oid)) r
ORDER BY rolname

--@ roles: memberships. Each comes after the one that gives its grantor ADMIN OPTION.
, depths AS (
    WITH RECURSIVE d (roleid, member, is_admin, depth) AS (
        SELECT roleid, member, admin_option, 1 FROM pg_auth_members
            WHERE (roleid, grantor) NOT IN (SELECT roleid, member FROM pg_auth_members WHERE admin_option) OR grantor = 10
        UNION SELECT a.roleid, a.member, a.admin_option, depth + 1 FROM d JOIN pg_auth_members a ON (a.roleid, a.grantor) = (d.roleid, d.member)
            WHERE is_admin AND depth < 100)
    SELECT roleid, member AS grantor, min(depth) AS depth FROM d WHERE is_admin AND member <> 10 GROUP BY 1, 2)
SELECT concat(format('GRANT %I TO %I', r.rolname, m.rolname), ' WITH ' || nullif(concat_ws(', ', CASE WHEN admin_option THEN 'ADMIN OPTION' END,
        'INHERIT ' || nullif(inherits, m.rolinherit), 'SET ' || nullif(sets, true)), ''),
    ' GRANTED BY ' || quote_ident(g.rolname)) AS sql
FROM (SELECT roleid, member, CASE WHEN without_grantors THEN 10 ELSE grantor END AS grantor, bool_or(admin_option) AS admin_option,
        -- Since version 16.
        bool_or((to_jsonb(a) ->> 'inherit_option')::boolean) AS inherits, bool_or((to_jsonb(a) ->> 'set_option')::boolean) AS sets
    FROM pg_auth_members a, request GROUP BY 1, 2, 3) a LEFT JOIN depths USING (roleid, grantor)
    JOIN pg_roles r ON r.oid = roleid JOIN pg_roles m ON m.oid = member
    LEFT JOIN pg_roles g ON g.oid = grantor AND grantor <> 10 -- the target may have another bootstrap superuser
        AND grantor NOT IN (TABLE absent_roles UNION ALL TABLE bare_roles)
WHERE m.rolname !~ '^pg_' AND m.oid NOT IN (TABLE neighbours) AND r.oid NOT IN (TABLE neighbours EXCEPT TABLE bare_roles)
    AND (roleid, member) NOT IN (TABLE restricted_memberships) ORDER BY depth NULLS FIRST, 1

--@ roles: a tenant's roles are confined before any query runs as them
SELECT 'linera.tenant of role ' || setrole::regrole AS name, true AS own,
    format('ALTER ROLE %s SET linera.tenant TO %L', setrole::regrole, substr(o, strpos(o, '=') + 1)) AS sql
FROM pg_db_role_setting, unnest(setconfig) o WHERE o LIKE 'linera.tenant=%' AND setrole NOT IN (TABLE neighbours) ORDER BY 1

--@ before placed: the regions and the zone rule of the database, which its tables need
SELECT concat(what, ' of the database') AS name, true AS own, format(on_database, 'ALTER DATABASE ', ' ' || clause) AS sql
FROM linera_catalog.placement p, wanted, LATERAL (
    SELECT 1 AS step, 'the regions' AS what, format('PRIMARY REGION %I', primary_region) AS clause WHERE primary_region IS NOT NULL
    -- A table that was brought back may have a region that its database lacks.
    UNION ALL SELECT DISTINCT 2, 'region ' || r, format('ADD REGION IF NOT EXISTS %I', r)
        FROM linera_catalog.placement o, unnest(string_to_array(o.regions, ',')) r WHERE o.database_name = p.database_name AND r <> p.primary_region
    UNION ALL SELECT 3, 'the survival goal', 'SURVIVE REGION FAILURE' WHERE survival_goal = 'region'
    UNION ALL SELECT 4, 'PLACEMENT RESTRICTED', 'PLACEMENT RESTRICTED' WHERE is_restricted
    UNION ALL SELECT 5, 'the zone rule', format('CONFIGURE ZONE USING %L', zone) WHERE zone IS NOT NULL) c
WHERE p.kind = 'database' AND p.oid IN (SELECT oid FROM this_database) ORDER BY step, clause

--@ before: the settings that indexes and generated columns keep
SELECT name, own, sql FROM set_statements WHERE is_early ORDER BY owner, n

--@ before: schemas, extensions, collations, text search, sequences
SELECT sql FROM (
    SELECT 1 AS step, format('CREATE SCHEMA %I', nspname) AS sql FROM schemas WHERE nspname <> 'public'
    UNION ALL SELECT 2, format('CREATE EXTENSION IF NOT EXISTS %I WITH SCHEMA %s', extname, extnamespace::regnamespace) FROM extensions
    UNION ALL SELECT 3, format('CREATE COLLATION %s (%s%s)', name, CASE collprovider
            WHEN 'i' THEN format('provider = icu, locale = %L', colliculocale)
            ELSE format('provider = libc, lc_collate = %L, lc_ctype = %L', collcollate, collctype) END,
            CASE WHEN NOT collisdeterministic THEN ', deterministic = false' END)
        FROM pg_collation JOIN others USING (oid) WHERE kind = 'COLLATION'
    UNION ALL SELECT 4, format('CREATE %s %s (TEMPLATE = %s.%I%s)', kind, name, tmplnamespace::regnamespace, tmplname, ', ' || dictinitoption)
        FROM pg_ts_dict JOIN others USING (oid) JOIN pg_ts_template t ON t.oid = dicttemplate WHERE kind = 'TEXT SEARCH DICTIONARY'
    UNION ALL SELECT 5, format('CREATE %s %s (PARSER = %s.%I)', kind, name, prsnamespace::regnamespace, prsname)
        FROM pg_ts_config JOIN others USING (oid) JOIN pg_ts_parser p ON p.oid = cfgparser WHERE kind = 'TEXT SEARCH CONFIGURATION'
    UNION ALL SELECT 6, format('ALTER TEXT SEARCH CONFIGURATION %s ADD MAPPING FOR %s WITH %s', name,
            string_agg(quote_ident(alias), ', ' ORDER BY tokid), dictionaries)
        FROM (SELECT name, cfgparser, maptokentype, string_agg(mapdict::regdictionary::text, ', ' ORDER BY mapseqno) AS dictionaries
            FROM pg_ts_config c JOIN others USING (oid) JOIN pg_ts_config_map ON mapcfg = c.oid
            WHERE kind = 'TEXT SEARCH CONFIGURATION' GROUP BY 1, 2, 3) m, ts_token_type(cfgparser)
        WHERE tokid = maptokentype GROUP BY name, dictionaries
    UNION ALL SELECT 7, format('CREATE %sSEQUENCE %s AS %s %s', unlogged, name, seqtypid::regtype, options) FROM sequences WHERE NOT is_identity) s
ORDER BY step, sql

--@ before: a function body may refer to objects that are created later. The setting also keeps schedules from starting.
SELECT 'SET check_function_bodies = false' AS sql WHERE EXISTS (SELECT FROM routines)
    OR EXISTS (SELECT FROM relations, unnest(reloptions) o WHERE o ~ '^(expire_column|refresh_interval)=')

--@ sorted: types, tables, views, functions, operators and casts. Dependencies on casts are not recorded, so casts come first.
SELECT * FROM (
    SELECT oid AS id, name, NULL AS stub, false AS late, format(E'CREATE TYPE %s AS ENUM (%s\n)', name, labels) AS sql
        FROM types LEFT JOIN (SELECT enumtypid, string_agg(E'\n    ' || quote_literal(enumlabel), ',' ORDER BY enumsortorder) AS labels
            FROM pg_enum GROUP BY 1) e ON enumtypid = oid
        WHERE typtype = 'e'
    UNION ALL SELECT t.oid, name, NULL, false, format('CREATE TYPE %s AS RANGE (%s)', name, concat_ws(', ', 'subtype = ' || rngsubtype::regtype,
            'multirange_type_name = ' || rngmultitypid::regtype, 'subtype_diff = ' || nullif(rngsubdiff::oid, 0)::regproc,
            'collation = ' || nullif(nullif(rngcollation, 0), s.typcollation)::regcollation))
        FROM types t JOIN pg_range ON rngtypid = t.oid JOIN pg_type s ON s.oid = rngsubtype
    UNION ALL SELECT t.oid, name, NULL, false, concat('CREATE DOMAIN ', name, ' AS ', format_type(t.typbasetype, t.typtypmod),
            ' COLLATE ' || nullif(nullif(t.typcollation, 0), b.typcollation)::regcollation, CASE WHEN t.typnotnull THEN ' NOT NULL' END,
            CASE WHEN pg_get_expr(t.typdefaultbin, 0) !~ looks_ahead THEN ' DEFAULT ' || pg_get_expr(t.typdefaultbin, 0) END, checks)
        FROM types t JOIN pg_type b ON b.oid = t.typbasetype
            LEFT JOIN (SELECT contypid, string_agg(E'\n    ' || definition, '' ORDER BY conname) AS checks
                FROM constraints WHERE is_inline GROUP BY 1) c ON contypid = t.oid, wanted
    -- The primary key belongs to the table: LineraDB stores rows under it, and would write them all again to add it.
    UNION ALL SELECT oid, name, NULL, false, concat('CREATE ', unlogged, kind, ' ', name, CASE WHEN relkind = 'c' THEN ' AS' END,
            ' OF ' || nullif(reloftype, 0)::regtype, CASE WHEN reloftype = 0 OR parts IS NOT NULL THEN concat(' (', parts, E'\n)') END,
            CASE WHEN NOT is_partition THEN ' INHERITS (' || parents || ')' END, ' PARTITION BY ' || pg_get_partkeydef(oid), options)
        FROM relations LEFT JOIN children USING (oid) LEFT JOIN (
            SELECT relation, string_agg(E'\n    ' || part, ',' ORDER BY attnum, conname) AS parts FROM (
                SELECT attrelid AS relation, attnum, NULL AS conname,
                    concat(quote_ident(attname), CASE WHEN reloftype = 0 THEN concat(' ', type, c.collation) END, clauses) AS part
                FROM (SELECT c.*, concat(CASE WHEN gets_expression THEN NULL
                            WHEN attgenerated <> '' THEN ' GENERATED ALWAYS AS (' || expression || ') STORED'
                            WHEN NOT has_late_default THEN ' DEFAULT ' || expression END, CASE WHEN attnotnull THEN ' NOT NULL' END,
                        ' GENERATED ' || CASE attidentity WHEN 'a' THEN 'ALWAYS' WHEN 'd' THEN 'BY DEFAULT' END
                            || ' AS IDENTITY (SEQUENCE NAME ' || s.name || ' ' || s.options || ')') AS clauses
                    FROM columns c LEFT JOIN sequences s ON is_identity AND s.relation = attrelid AND s.attnum = c.attnum) c
                WHERE is_written AND (reloftype = 0 OR clauses <> '')
                UNION ALL SELECT conrelid, NULL, conname, definition FROM constraints WHERE is_inline) p
            GROUP BY 1) p ON relation = oid
        WHERE relkind IN ('r', 'p', 'c')
    UNION ALL SELECT oid, name, CASE WHEN relkind = 'v' THEN format('CREATE VIEW %s AS SELECT %s', name, nulls) END,
            oid IN (SELECT id FROM view_uses JOIN pg_index ON indexrelid = refobjid),
            concat('CREATE ', kind, ' ', name, options, E' AS\n', rtrim(pg_get_viewdef(oid), ';'),
                CASE WHEN relkind = 'm' THEN E'\n  WITH NO DATA' END)
        FROM relations LEFT JOIN (SELECT attrelid, string_agg(format('NULL::%s%s AS %I', type, c.collation, attname), ', ' ORDER BY attnum) AS nulls
            FROM columns c GROUP BY 1) c ON attrelid = oid
        WHERE relkind IN ('v', 'm')
    -- A routine that names an index gets its constants after the indexes, unless something uses it before.
    UNION ALL SELECT oid, name, CASE WHEN late THEN regexp_replace(sql, '(''[^'']*'')+::regclass', 'NULL::regclass', 'g') END, late, sql
        FROM (SELECT oid, name, rtrim(regexp_replace(pg_get_functiondef(oid), '^CREATE OR REPLACE', 'CREATE'), E'\n') AS sql,
                oid IN (SELECT objid FROM pg_depend JOIN indexes ON indexrelid = refobjid WHERE classid = 'pg_proc'::regclass AND NOT is_inline
                    EXCEPT SELECT refobjid FROM pg_depend WHERE refclassid = 'pg_proc'::regclass) AS late
            FROM routines WHERE prokind <> 'a') r
    UNION ALL SELECT r.oid, name, NULL, false, format('CREATE AGGREGATE %s (%s)', name, concat_ws(', ', 'SFUNC = ' || aggtransfn::text,
            'STYPE = ' || aggtranstype::regtype, 'FINALFUNC = ' || nullif(aggfinalfn::oid, 0)::regproc, CASE WHEN aggfinalextra THEN 'FINALFUNC_EXTRA' END,
            'INITCOND = ' || quote_literal(agginitval), 'PARALLEL = ' || CASE proparallel WHEN 's' THEN 'safe' WHEN 'r' THEN 'restricted' END))
        FROM routines r JOIN pg_aggregate ON aggfnoid = r.oid
    UNION ALL SELECT oid, name, NULL, false, format('CREATE OPERATOR %s.%s (%s)', oprnamespace::regnamespace, oprname, concat_ws(', ',
            'FUNCTION = ' || oprcode::text, 'LEFTARG = ' || nullif(oprleft, 0)::regtype, 'RIGHTARG = ' || oprright::regtype,
            (SELECT format('COMMUTATOR = OPERATOR(%s.%s)', p.oprnamespace::regnamespace, p.oprname) FROM pg_operator p WHERE p.oid = o.oprcom),
            (SELECT format('NEGATOR = OPERATOR(%s.%s)', p.oprnamespace::regnamespace, p.oprname) FROM pg_operator p WHERE p.oid = o.oprnegate),
            'RESTRICT = ' || nullif(oprrest::oid, 0)::regproc, 'JOIN = ' || nullif(oprjoin::oid, 0)::regproc,
            CASE WHEN oprcanhash THEN 'HASHES' END, CASE WHEN oprcanmerge THEN 'MERGES' END))
        FROM operators o
    UNION ALL SELECT oid, name, NULL, false, concat('CREATE CAST ', name,
            CASE castmethod WHEN 'f' THEN ' WITH FUNCTION ' || castfunc::regprocedure WHEN 'i' THEN ' WITH INOUT' ELSE ' WITHOUT FUNCTION' END,
            CASE castcontext WHEN 'a' THEN ' AS ASSIGNMENT' WHEN 'i' THEN ' AS IMPLICIT' END)
        FROM casts) s
ORDER BY id NOT IN (SELECT oid FROM casts), name

--@ needs: an array stands for its element, a row type for its relation, a multirange for its range, an identity's sequence for its table
, computed AS (SELECT attrelid, attnum FROM columns WHERE attgenerated <> '' UNION ALL SELECT partrelid, 0::int2 FROM pg_partitioned_table),
-- PostgreSQL 15 and later record these for the expression, and others for the column.
generated_uses AS (
    SELECT adrelid AS id, refclassid, refobjid FROM pg_attrdef d JOIN pg_depend ON classid = 'pg_attrdef'::regclass AND objid = d.oid
    WHERE (adrelid, adnum) IN (SELECT * FROM computed)),
type_uses AS (
    SELECT attrelid AS id, atttypid AS type, false AS by_query FROM columns
    UNION SELECT oid, reloftype, false FROM relations
    UNION SELECT oid, typbasetype, false FROM types
    UNION SELECT rngtypid, rngsubtype, false FROM pg_range
    UNION SELECT objid, refobjid, false FROM pg_depend
        WHERE classid IN ('pg_proc'::regclass, 'pg_operator'::regclass, 'pg_cast'::regclass) AND refclassid = 'pg_type'::regclass
    UNION SELECT id, refobjid, true FROM view_uses WHERE refclassid = 'pg_type'::regclass
    UNION SELECT id, refobjid, false FROM generated_uses WHERE refclassid = 'pg_type'::regclass
    UNION SELECT objid, refobjid, false FROM pg_depend JOIN columns ON attrelid = objid AND attgenerated <> ''
        WHERE classid = 'pg_class'::regclass AND refclassid = 'pg_type'::regclass AND objsubid IN (0, attnum))
SELECT * FROM (
    SELECT id, coalesce(nullif(t.typrelid, 0), rngtypid, t.oid) AS needed, by_query, t.typname::text AS name
        FROM type_uses LEFT JOIN pg_type e ON e.typarray = type JOIN pg_type t ON t.oid = coalesce(e.oid, type)
            LEFT JOIN pg_range ON rngmultitypid = t.oid
        WHERE type >= 16384
    UNION SELECT id, coalesce(relation, refobjid), true, refobjid::regclass::text
        FROM view_uses LEFT JOIN owned ON sequence = refobjid AND is_identity WHERE refclassid = 'pg_class'::regclass
    UNION SELECT id, refobjid, true, refobjid::regprocedure::text FROM view_uses WHERE refclassid = 'pg_proc'::regclass
    UNION SELECT objid, refobjid, false, refobjid::regprocedure::text FROM pg_depend
        WHERE refclassid = 'pg_proc'::regclass AND (classid IN (refclassid, 'pg_operator'::regclass, 'pg_cast'::regclass)
            OR (classid = 'pg_class'::regclass AND (objid, objsubid) IN (SELECT * FROM computed)))
    UNION SELECT id, refobjid, false, refobjid::regprocedure::text FROM generated_uses WHERE refclassid = 'pg_proc'::regclass
    UNION SELECT id, o.oid, false, o.name FROM generated_uses JOIN operators o ON o.oid = refobjid WHERE refclassid = 'pg_operator'::regclass
    UNION SELECT rngtypid, rngsubdiff::oid, false, rngsubdiff::regprocedure::text FROM pg_range WHERE rngsubdiff::oid >= 16384
    UNION SELECT id, o.oid, true, o.name FROM view_uses JOIN operators o ON o.oid = refobjid WHERE refclassid = 'pg_operator'::regclass
    UNION SELECT objid, o.oid, false, o.name FROM pg_depend JOIN operators o ON o.oid = refobjid
        WHERE refclassid = 'pg_operator'::regclass AND (classid = 'pg_proc'::regclass
            OR (classid = 'pg_class'::regclass AND (objid, objsubid) IN (SELECT * FROM computed)))
    UNION SELECT inhrelid, inhparent, false, inhparent::regclass::text FROM pg_inherits JOIN children ON oid = inhrelid WHERE NOT is_partition
    UNION SELECT objid, c.oid, false, c.name FROM pg_depend JOIN casts c ON castfunc = refobjid
        WHERE classid = 'pg_proc'::regclass AND refclassid = classid
    UNION SELECT id, coalesce(relation, indrelid, refobjid), false, refobjid::regclass::text
        FROM (SELECT objid AS id, refobjid FROM pg_depend WHERE refclassid = 'pg_class'::regclass AND (classid = 'pg_proc'::regclass
                OR (classid = refclassid AND deptype = 'n' AND (objid, objsubid) IN (SELECT * FROM computed)
                    AND (objid, refobjid) NOT IN (SELECT inhrelid, inhparent FROM pg_inherits)))
            UNION ALL SELECT id, refobjid FROM generated_uses WHERE refclassid = 'pg_class'::regclass) u
            LEFT JOIN owned ON sequence = refobjid AND is_identity LEFT JOIN pg_index ON indexrelid = refobjid) n
WHERE id <> needed ORDER BY id, by_query, name, needed

--@ before: partitions, and how inherited columns differ from their parents'
SELECT sql FROM (
    SELECT format('ALTER TABLE %s ATTACH PARTITION %s %s', parents, name, pg_get_expr(relpartbound, oid)) AS sql
        FROM children JOIN relations USING (oid) WHERE is_partition
    UNION ALL SELECT format('ALTER TABLE %s ALTER COLUMN %I %s NOT NULL', only_name, attname, CASE WHEN attnotnull THEN 'SET' ELSE 'DROP' END)
        FROM columns WHERE attnotnull <> gets_not_null AND (gets_not_null OR NOT is_written)
    UNION ALL SELECT format('ALTER TABLE %s ALTER COLUMN %I DROP DEFAULT', only_name, attname)
        FROM columns WHERE gets_default AND expression IS NULL AND attidentity = ''
    -- Since version 16, a child may have its own generation expression. Its descendants were then created with the wrong one too.
    UNION ALL SELECT format('ALTER TABLE %s ALTER COLUMN %I SET EXPRESSION AS (%s)', only_name, attname, expression)
        FROM columns WHERE gets_expression AND attname IN (
            SELECT c.attname FROM columns c JOIN pg_inherits ON inhrelid = c.attrelid JOIN columns p ON (p.attrelid, p.attname) = (inhparent, c.attname)
            WHERE c.gets_expression AND c.expression <> p.expression)) s
ORDER BY sql

--@ before placed: table placement, before the rows are loaded. Partitions follow their parents, so these come first.
, placed AS (SELECT oid, name, kind FROM relations UNION ALL SELECT indexrelid, name, 'INDEX' FROM indexes WHERE is_inline)
, own AS (SELECT oid, locality, zone FROM linera_catalog.placement WHERE kind <> 'database')
, places AS (TABLE own UNION ALL SELECT inhrelid, 'REGIONAL BY TABLE IN PRIMARY REGION', NULL
    FROM pg_inherits JOIN children c ON c.oid = inhrelid JOIN own ON own.oid = inhparent
    WHERE is_partition AND locality IS NOT NULL AND inhrelid NOT IN (SELECT oid FROM own WHERE locality IS NOT NULL))
SELECT concat(what, ' of ', r.name) AS name, true AS own, format('ALTER %s %s %s', r.kind, r.name, clause) AS sql
FROM places p JOIN placed r USING (oid), LATERAL (
    SELECT 'the locality' AS what, 'SET LOCALITY ' || locality AS clause
        WHERE locality IS NOT NULL
            AND EXISTS (SELECT FROM linera_catalog.placement WHERE database_name = current_database() AND primary_region IS NOT NULL)
    UNION ALL SELECT 'the zone rule', format('CONFIGURE ZONE USING %L', zone) WHERE zone IS NOT NULL) c
ORDER BY (SELECT greatest(count(*), 1) FROM pg_partition_ancestors(r.oid)), r.name, what

--@ before: owners with such settings, before their tables have rows
, early AS (SELECT setrole FROM pg_db_role_setting, unnest(setconfig) o WHERE o ~* '^(timezone|datestyle|intervalstyle|extra_float_digits|bytea_output)='
    AND setdatabase IN (SELECT 0 UNION SELECT oid FROM pg_database WHERE datname = current_database()))
SELECT sql FROM (
    SELECT 1 AS step, format('ALTER SCHEMA %I OWNER TO %s', nspname, nspowner::regrole) AS sql FROM schemas WHERE nspowner IN (TABLE early)
    UNION ALL SELECT 2, format('ALTER TABLE %s OWNER TO %s', name, relowner::regrole) FROM relations
        WHERE relkind IN ('r', 'p') AND relowner IN (TABLE early)) s
ORDER BY step, sql

--@ before: large objects, empty
SELECT format('SELECT pg_catalog.lo_create(%L)', oid) AS sql FROM large_objects ORDER BY oid

--@ large_objects
SELECT oid AS id FROM large_objects ORDER BY oid

--@ tables: with the columns that COPY takes
SELECT oid AS id, name, coalesce(sql, '') AS sql FROM relations
    LEFT JOIN (SELECT attrelid, string_agg(quote_ident(attname), ', ' ORDER BY attnum) AS sql FROM columns WHERE attgenerated = '' GROUP BY 1) c
        ON attrelid = oid
WHERE relkind = 'r'
UNION ALL SELECT oid, name, string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM configurations JOIN pg_attribute ON attrelid = oid
    WHERE relkind = 'r' AND attnum > 0 AND NOT attisdropped AND attgenerated = '' GROUP BY 1, 2
ORDER BY name

--@ sequences
SELECT oid AS id, name, quote_literal(name) AS sql FROM sequences
UNION ALL SELECT oid, name, quote_literal(name) FROM configurations WHERE relkind = 'S' ORDER BY name

--@ after: indexes. An index that refers to other indexes comes after them, because they are older.
SELECT name, pg_get_indexdef(indexrelid) AS sql FROM indexes
WHERE indexrelid NOT IN (SELECT conindid FROM pg_constraint WHERE contype IN ('p', 'u', 'x'))
ORDER BY CASE WHEN indexrelid IN (SELECT objid FROM pg_depend JOIN pg_index i ON i.indexrelid = refobjid
    WHERE classid = 'pg_class'::regclass AND refclassid = classid AND deptype = 'n') THEN indexrelid END NULLS FIRST, name

--@ after: constraints that have an index
SELECT format('%s.%I', owner_name, conname) AS name, format('ALTER TABLE %s ADD %s', only_name, definition) AS sql FROM constraints
WHERE contype IN ('p', 'u', 'x') AND NOT is_inline ORDER BY 1

--@ after: the partitions of indexes. Those of a complete primary key were attached with their tables.
SELECT format('ALTER INDEX %s ATTACH PARTITION %s', p.name, c.name) AS sql
FROM pg_inherits JOIN indexes p ON p.indexrelid = inhparent JOIN indexes c ON c.indexrelid = inhrelid WHERE NOT p.is_inline ORDER BY 1

--@ after placed: the zone rules of the other indexes
SELECT 'the zone rule of ' || i.name AS name, true AS own, format('ALTER INDEX %s CONFIGURE ZONE USING %L', i.name, zone) AS sql
FROM linera_catalog.placement p JOIN indexes i ON indexrelid = p.oid WHERE p.kind = 'index' AND NOT is_inline
ORDER BY (SELECT greatest(count(*), 1) FROM pg_partition_ancestors(p.oid)), 1

--@ views: those that have only a stub so far

--@ after: the defaults of region columns
SELECT format('the default of %s.%I', table_name, attname) AS name, true AS own,
    format('ALTER TABLE %s ALTER COLUMN %I SET DEFAULT %s', table_name, attname, expression) AS sql
FROM columns, wanted WHERE has_late_default AND expression = default_region ORDER BY 1

--@ after placed: SET LOCALITY has given a default to a region column that had none
SELECT format('the default of %s.%I', table_name, attname) AS name, true AS own,
    format('ALTER TABLE %s ALTER COLUMN %I DROP DEFAULT', table_name, attname) AS sql
FROM columns JOIN linera_catalog.placement p ON p.oid = attrelid AND p.kind = 'table'
WHERE locality = 'REGIONAL BY ROW AS ' || quote_ident(attname) AND expression IS NULL ORDER BY 1

--@ after: everything else that belongs to a table or domain
SELECT sql FROM (
    SELECT 1 AS step, format('ALTER TABLE %s ALTER COLUMN %I SET DEFAULT %s', only_name, attname, expression) AS sql FROM columns
        WHERE has_late_default AND expression <> (SELECT default_region FROM wanted)
    UNION ALL SELECT 1, format('ALTER DOMAIN %s SET DEFAULT %s', name, pg_get_expr(typdefaultbin, 0)) FROM types, wanted
        WHERE pg_get_expr(typdefaultbin, 0) ~ looks_ahead
    UNION ALL SELECT 2, format('ALTER %s %s ADD %s', CASE conrelid WHEN 0 THEN 'DOMAIN' ELSE 'TABLE' END, owner_name, definition) FROM constraints
        WHERE contype IN ('c', 'f') AND NOT is_inline
    UNION ALL SELECT 3, format('ALTER SEQUENCE %s OWNED BY %s.%I', name, table_name, attname)
        FROM sequences s JOIN columns c ON attrelid = relation AND c.attnum = s.attnum WHERE NOT is_identity
    -- PostgreSQL keeps the internal option pg_attver here.
    UNION ALL SELECT 4, format('ALTER TABLE %s ALTER COLUMN %I SET (%s)', table_name, attname,
            string_agg(format('%s=%L', split_part(o, '=', 1), substr(o, strpos(o, '=') + 1)), ', ' ORDER BY n))
        FROM columns, unnest(attoptions) WITH ORDINALITY u (o, n) WHERE o !~ '^pg_attver=' GROUP BY table_name, attname
    UNION ALL SELECT 4, format('ALTER TABLE %s ALTER COLUMN %I SET STORAGE %s', only_name, attname,
            CASE attstorage WHEN 'p' THEN 'PLAIN' WHEN 'm' THEN 'MAIN' WHEN 'e' THEN 'EXTERNAL' ELSE 'EXTENDED' END)
        FROM columns WHERE attstorage <> typstorage AND relkind IN ('r', 'p', 'm')
    UNION ALL SELECT 4, format('ALTER TABLE %s CLUSTER ON %I', table_name, relname) FROM indexes WHERE indisclustered
    UNION ALL SELECT 4, format('ALTER TABLE %s REPLICA IDENTITY USING INDEX %I', table_name, relname) FROM indexes WHERE indisreplident
    UNION ALL SELECT 4, format('ALTER TABLE %s REPLICA IDENTITY %s', name, CASE relreplident WHEN 'f' THEN 'FULL' ELSE 'NOTHING' END) FROM relations
        WHERE relkind IN ('r', 'p', 'm') AND relreplident IN ('f', 'n')
    UNION ALL SELECT 5, pg_get_statisticsobjdef(oid) FROM others WHERE kind = 'STATISTICS'
    UNION ALL SELECT 6, format('ALTER STATISTICS %s SET STATISTICS %s', name, stxstattarget) FROM pg_statistic_ext JOIN others USING (oid)
        WHERE kind = 'STATISTICS' AND stxstattarget >= 0
    UNION ALL SELECT 7, rtrim(pg_get_ruledef(oid), ';') FROM pg_rewrite WHERE rulename <> '_RETURN' AND ev_class IN (SELECT oid FROM relations)
    UNION ALL SELECT 7, pg_get_triggerdef(oid) FROM triggers WHERE tgparentid = 0 OR tgrelid NOT IN (SELECT oid FROM children)
    UNION ALL SELECT 8, format('ALTER TABLE %s %s TRIGGER %I', only_name,
            CASE tgenabled WHEN 'D' THEN 'DISABLE' WHEN 'A' THEN 'ENABLE ALWAYS' WHEN 'R' THEN 'ENABLE REPLICA' END, tgname)
        FROM triggers WHERE tgenabled <> 'O'
    UNION ALL SELECT 8, format('ALTER TABLE %s %s RULE %I', name,
            CASE ev_enabled WHEN 'D' THEN 'DISABLE' WHEN 'A' THEN 'ENABLE ALWAYS' WHEN 'R' THEN 'ENABLE REPLICA' END, rulename)
        FROM pg_rewrite JOIN relations r ON r.oid = ev_class WHERE ev_enabled <> 'O'
    UNION ALL SELECT 9, concat(format('CREATE POLICY %I ON %s', polname, name), CASE WHEN NOT polpermissive THEN ' AS RESTRICTIVE' END,
            ' FOR ' || CASE polcmd WHEN 'r' THEN 'SELECT' WHEN 'a' THEN 'INSERT' WHEN 'w' THEN 'UPDATE' WHEN 'd' THEN 'DELETE' END,
            (SELECT ' TO ' || string_agg(o::regrole::text, ', ' ORDER BY n) FROM unnest(polroles) WITH ORDINALITY u (o, n) WHERE o <> 0),
            ' USING (' || pg_get_expr(polqual, polrelid) || ')', ' WITH CHECK (' || pg_get_expr(polwithcheck, polrelid) || ')')
        FROM policies
    UNION ALL SELECT 10, format('ALTER TABLE %s ENABLE ROW LEVEL SECURITY', name) FROM relations WHERE relrowsecurity
    UNION ALL SELECT 10, format('ALTER TABLE %s FORCE ROW LEVEL SECURITY', name) FROM relations WHERE relforcerowsecurity) s
ORDER BY step, sql

--@ after: publications
SELECT sql FROM wanted, (
    SELECT 1 AS step, format('CREATE PUBLICATION %I%s WITH (publish = %L%s)', pubname, CASE WHEN puballtables THEN ' FOR ALL TABLES' END,
            concat_ws(', ', CASE WHEN pubinsert THEN 'insert' END, CASE WHEN pubupdate THEN 'update' END, CASE WHEN pubdelete THEN 'delete' END,
                CASE WHEN pubtruncate THEN 'truncate' END), CASE WHEN pubviaroot THEN ', publish_via_partition_root = true' END) AS sql
        FROM pg_publication
    UNION ALL SELECT 2, format('ALTER PUBLICATION %I ADD TABLES IN SCHEMA %I', pubname, nspname)
        FROM pg_publication_namespace JOIN pg_publication p ON p.oid = pnpubid JOIN schemas s ON s.oid = pnnspid
    UNION ALL SELECT 2, concat(format('ALTER PUBLICATION %I ADD TABLE ONLY %s', pubname, name),
            (SELECT ' (' || string_agg(quote_ident(attname), ', ' ORDER BY attnum) || ')' FROM pg_attribute
                WHERE attrelid = prrelid AND attnum = ANY (prattrs)), ' WHERE (' || pg_get_expr(prqual, prrelid) || ')')
        FROM pg_publication_rel JOIN pg_publication p ON p.oid = prpubid JOIN relations r ON r.oid = prrelid) s
WHERE everything ORDER BY step, sql

--@ after: comments
SELECT format('COMMENT ON %s IS %L', what, description) AS sql FROM (
    SELECT 'pg_class'::regclass::oid AS classoid, oid AS objoid, 0 AS objsubid, kind || ' ' || name AS what FROM relations WHERE relkind <> 'c'
    UNION ALL SELECT 'pg_class'::regclass, indexrelid, 0, 'INDEX ' || name FROM indexes
    UNION ALL SELECT 'pg_class'::regclass, attrelid, attnum, format('COLUMN %s.%I', table_name, attname) FROM columns
    UNION ALL SELECT 'pg_type'::regclass, oid, 0, kind || ' ' || name FROM types
    UNION ALL SELECT 'pg_namespace'::regclass, oid, 0, format('SCHEMA %I', nspname) FROM schemas
    UNION ALL SELECT 'pg_extension'::regclass, oid, 0, format('EXTENSION %I', extname) FROM extensions
    UNION ALL SELECT 'pg_constraint'::regclass, oid, 0, format('CONSTRAINT %I ON %s%s', conname, CASE conrelid WHEN 0 THEN 'DOMAIN ' END, owner_name)
        FROM constraints
    UNION ALL SELECT 'pg_policy'::regclass, oid, 0, format('POLICY %I ON %s', polname, name) FROM policies
    UNION ALL SELECT 'pg_rewrite'::regclass, w.oid, 0, format('RULE %I ON %s', rulename, name) FROM pg_rewrite w JOIN relations r ON r.oid = ev_class
    UNION ALL SELECT 'pg_trigger'::regclass, oid, 0, format('TRIGGER %I ON %s', tgname, table_name) FROM triggers
    UNION ALL SELECT 'pg_constraint'::regclass, tgconstraint, 0, format('CONSTRAINT %I ON %s', tgname, table_name) FROM triggers
    UNION ALL SELECT 'pg_cast'::regclass, oid, 0, 'CAST ' || name FROM casts
    UNION ALL SELECT classid, oid, 0, kind || ' ' || name FROM others) o JOIN pg_description USING (classoid, objoid, objsubid)
    WHERE (what, description) <> ('SCHEMA public', 'standard public schema')
UNION ALL SELECT format(on_database, 'COMMENT ON DATABASE ', format(' IS %L', description))
    FROM this_database d JOIN pg_shdescription ON classoid = 'pg_database'::regclass AND objoid = d.oid, wanted WHERE d.oid >= 16384
UNION ALL SELECT format('COMMENT ON ROLE %I IS %L', rolname, description)
    FROM pg_roles r JOIN pg_shdescription ON classoid = 'pg_authid'::regclass AND objoid = r.oid, wanted
    WHERE roles AND r.oid NOT IN (TABLE neighbours)
ORDER BY 1

--@ after: owners. A sequence follows the table that owns it.
SELECT sql FROM (
    SELECT 1 AS step, format(on_database, 'ALTER DATABASE ', ' OWNER TO ' || datdba::regrole) AS sql FROM this_database, wanted WHERE datdba <> 10
    UNION ALL SELECT 2, format('ALTER SCHEMA %I OWNER TO %s', nspname, nspowner::regrole) FROM schemas
        WHERE (nspname, nspowner::regrole::text) <> ('public', 'pg_database_owner')
    UNION ALL SELECT 2, format('ALTER LANGUAGE %I OWNER TO %s', lanname, lanowner::regrole) FROM pg_language, wanted
        WHERE everything AND lanowner <> 10
    UNION ALL SELECT 3, format('ALTER %s %s OWNER TO %s', kind, name, relowner::regrole) FROM relations
        WHERE oid NOT IN (SELECT s.oid FROM sequences s WHERE is_identity OR relation IN (SELECT oid FROM relations))
    UNION ALL SELECT 3, format('ALTER %s %s OWNER TO %s', kind, name, typowner::regrole) FROM types WHERE typtype IN ('d', 'e', 'r')
    UNION ALL SELECT 3, format('ALTER %s %s OWNER TO %s', kind, name, owner::regrole) FROM others) s
ORDER BY step, sql

--@ after: privileges, as the difference from a new object's defaults. A grantor needs the schema and its own grant first.
, lasting AS (SELECT oid FROM pg_namespace, wanted WHERE everything AND nspname !~ '^(pg_temp_|linera_restore$)'
    AND oid NOT IN (SELECT objid FROM omitted WHERE classid = 'pg_namespace'::regclass)),
granted AS (
    SELECT oid, oid::regclass::text AS name, relkind, relowner, relacl FROM pg_class
    WHERE relnamespace IN (SELECT oid FROM lasting) OR oid IN (SELECT oid FROM relations)),
objects AS (
    SELECT 1 AS step, 'pg_database'::regclass::oid AS classoid, oid AS objoid, 0 AS objsubid, 'd' AS type, 'DATABASE ' AS what, NULL AS attname,
        datdba AS owner, datacl AS acl FROM this_database
    UNION ALL SELECT 2, 'pg_namespace'::regclass, oid, 0, 'n', format('SCHEMA %I', nspname), NULL, nspowner,
        coalesce(nspacl, acldefault('n', nspowner)) FROM pg_namespace WHERE oid IN (SELECT oid FROM lasting)
    UNION ALL SELECT 3, 'pg_class'::regclass, oid, 0, CASE relkind WHEN 'S' THEN 's' ELSE 'r' END,
        CASE relkind WHEN 'S' THEN 'SEQUENCE ' ELSE 'TABLE ' END || name, NULL, relowner, relacl FROM granted
    UNION ALL SELECT 4, 'pg_class'::regclass, oid, attnum, 'c', 'TABLE ' || name, attname::text, relowner, attacl
        FROM granted JOIN pg_attribute ON attrelid = oid WHERE attacl IS NOT NULL AND NOT attisdropped
    UNION ALL SELECT 5, 'pg_type'::regclass, oid, 0, 'T', format('TYPE %s.%I', typnamespace::regnamespace, typname), NULL, typowner, typacl
        FROM pg_type WHERE typacl IS NOT NULL AND typnamespace IN (SELECT oid FROM lasting)
    UNION ALL SELECT 5, 'pg_proc'::regclass, oid, 0, 'f', CASE prokind WHEN 'p' THEN 'PROCEDURE ' ELSE 'FUNCTION ' END || oid::regprocedure, NULL,
        proowner, proacl FROM pg_proc, wanted WHERE proacl IS NOT NULL AND pronamespace IN (SELECT oid FROM lasting)
    UNION ALL SELECT 5, 0, oid, 0, 'L', 'LARGE OBJECT ' || oid, NULL, lomowner, lomacl FROM large_objects
    UNION ALL SELECT 5, 0, oid, 0, 'l', format('LANGUAGE %I', lanname), NULL, lanowner, lanacl FROM pg_language, wanted WHERE everything
    UNION ALL SELECT 5, 0, oid, 0, 't', format('TABLESPACE %I', spcname), NULL, spcowner, spcacl FROM pg_tablespace, wanted WHERE roles
    UNION ALL SELECT 5, 0, oid, 0, 'p', format('PARAMETER %I', parname), NULL, 10, paracl FROM pg_parameter_acl, wanted WHERE roles),
lists AS (
    SELECT step, '' AS prefix, what, attname, owner, acl, type = 'p' OR objoid < 16384 AND step > 1 AND what <> 'SCHEMA public' AS is_builtin, CASE
            WHEN what = 'SCHEMA public' THEN acldefault('n', owner) || makeaclitem(0, owner, 'USAGE', false)
            -- The server does not tell what an extension begins with. No list has this item, so PUBLIC gets a REVOKE and all get their GRANT.
            WHEN initprivs IS NULL AND objsubid = 0 AND type <> 'n' AND (classoid, objoid) IN (SELECT classid, objid FROM members)
                THEN ARRAY[makeaclitem(0, owner, 'CREATE', false)]
            ELSE coalesce(initprivs, acldefault(type::"char", owner)) END AS initial
        FROM objects LEFT JOIN pg_init_privs USING (classoid, objoid, objsubid) WHERE acl IS NOT NULL AND (classoid, objoid) NOT IN (TABLE omitted)
    UNION ALL SELECT 6, concat('ALTER DEFAULT PRIVILEGES FOR ROLE ', defaclrole::regrole,
                ' IN SCHEMA ' || nullif(defaclnamespace, 0)::regnamespace, ' '),
            CASE defaclobjtype WHEN 'r' THEN 'TABLES' WHEN 'S' THEN 'SEQUENCES' WHEN 'f' THEN 'FUNCTIONS' WHEN 'T' THEN 'TYPES'
                WHEN 'n' THEN 'SCHEMAS' END, NULL, defaclrole, defaclacl, false,
            CASE defaclnamespace WHEN 0 THEN acldefault(replace(defaclobjtype::text, 'S', 's')::"char", defaclrole) ELSE '{}' END
        FROM pg_default_acl, wanted WHERE everything AND defaclrole NOT IN (TABLE absent_roles UNION ALL TABLE bare_roles)
            AND (defaclnamespace = 0 OR defaclnamespace IN (SELECT oid FROM lasting))),
changes AS (
    SELECT step, prefix, what, attname, owner, false AS is_grant, n, grantor, grantee, false AS is_grantable, is_builtin, 'ALL' AS privileges
        FROM lists, unnest(initial) WITH ORDINALITY u (item, n), aclexplode(ARRAY[item]) WHERE NOT item = ANY (acl)
    UNION SELECT step, prefix, what, attname, owner, true, n, grantor, grantee, is_grantable, is_builtin,
            string_agg(concat(privilege_type, ' (' || quote_ident(attname) || ')'), ', ' ORDER BY privilege_type)
        FROM lists, unnest(acl) WITH ORDINALITY u (item, n), aclexplode(ARRAY[item]) WHERE NOT item = ANY (initial)
        GROUP BY 1, 2, 3, 4, 5, 7, 8, 9, 10, 11)
SELECT 'a privilege on ' || what AS name, what ~ '^(FUNCTION linera_|PARAMETER "linera\.)' AS own,
    concat(CASE WHEN grantor <> owner THEN format(E'SET ROLE %s;\n', grantor::regrole) END,
    CASE step WHEN 1 THEN format(on_database, head, tail) ELSE head || tail END,
    CASE WHEN grantor <> owner THEN CASE step WHEN 1 THEN '' ELSE ';' END || E'\nRESET ROLE' END) AS sql
FROM (SELECT *, concat(prefix, CASE WHEN is_grant THEN 'GRANT ' ELSE 'REVOKE ' END, privileges, ' ON ', what) AS head,
    concat(CASE WHEN is_grant THEN ' TO ' ELSE ' FROM ' END, CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END,
        CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END) AS tail FROM changes) c, wanted
WHERE grantee NOT IN (TABLE absent_roles) AND NOT (is_builtin AND grantee IN (TABLE bare_roles))
ORDER BY step, prefix, what, attname, is_grant, n, is_grantable

--@ refresh: an unpopulated view is populated temporarily if a populated one reads it
, filled AS (
    WITH RECURSIVE f (oid) AS (
        SELECT oid FROM relations WHERE relkind = 'm' AND relispopulated
        UNION SELECT refobjid FROM f JOIN view_uses ON id = f.oid WHERE refclassid = 'pg_class'::regclass)
    SELECT r.* FROM relations r JOIN f USING (oid) WHERE relkind = 'm')
SELECT oid AS id, 'REFRESH MATERIALIZED VIEW ' || name AS sql FROM filled
UNION ALL SELECT NULL, format('REFRESH MATERIALIZED VIEW %s WITH NO DATA', name) FROM filled WHERE NOT relispopulated
ORDER BY 2

--@ after: event triggers. They come last among the objects, and stay disabled until all are complete, so that the dump fires none.
, events AS (
    SELECT e.* FROM pg_event_trigger e, wanted
    WHERE everything AND oid NOT IN (SELECT objid FROM members WHERE classid = 'pg_event_trigger'::regclass))
SELECT sql FROM (
    SELECT 1 AS step, evtname, concat(format('CREATE EVENT TRIGGER %I ON %I', evtname, evtevent),
        (SELECT ' WHEN TAG IN (' || string_agg(quote_literal(t), ', ') || ')' FROM unnest(evttags) t), ' EXECUTE FUNCTION ', evtfoid::regprocedure,
        format(E';\nALTER EVENT TRIGGER %I DISABLE', evtname)) AS sql FROM events
    UNION ALL SELECT 2, evtname, format('ALTER EVENT TRIGGER %I OWNER TO %s', evtname, evtowner::regrole) FROM events
    UNION ALL SELECT 3, evtname, format('COMMENT ON EVENT TRIGGER %I IS %L', evtname, description)
        FROM events JOIN pg_description ON classoid = 'pg_event_trigger'::regclass AND objoid = oid
    UNION ALL SELECT 4, evtname, format('ALTER EVENT TRIGGER %I ENABLE%s', evtname, CASE evtenabled WHEN 'R' THEN ' REPLICA' WHEN 'A' THEN ' ALWAYS' END)
        FROM events WHERE evtenabled <> 'D') s
ORDER BY step, evtname

--@ after: the other settings, last, because they affect new sessions
SELECT name, own, sql FROM (
    SELECT n, own, name, owner, sql FROM set_statements WHERE NOT is_early
    UNION ALL SELECT 1, false, NULL, '', format(on_database, 'ALTER DATABASE ', ' CONNECTION LIMIT ' || datconnlimit) FROM this_database, wanted
        WHERE datconnlimit <> -1
    UNION ALL SELECT 2, false, NULL, '', format(on_database, 'ALTER DATABASE ', ' IS_TEMPLATE true') FROM this_database, wanted WHERE datistemplate) s
ORDER BY owner, n
