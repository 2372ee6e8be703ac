-- What moves, in the form of steps.sql. The placeholder "choice" is an array of texts, which both sides store:
--
--   KIND NAME        an object of the step "named" is left out, with all that belongs to it
--   keep KIND NAME   but this one moves nevertheless; such a role is *bare*: it has no attributes, settings or memberships of its own
--   column NAME      the target computes other values for this generated column, so comparisons ignore it
--   tenant NAME      new roles belong to this tenant of the target

--@ named: a subquery; the objects that can be left out, apart from relations
(SELECT 'pg_namespace'::regclass::oid AS classid, oid AS objid, 'schema ' || nspname AS name FROM pg_namespace
UNION ALL SELECT 'pg_extension'::regclass, oid, 'extension ' || extname FROM pg_extension WHERE oid >= 16384
UNION ALL SELECT 'pg_authid'::regclass, oid, 'role ' || rolname FROM pg_roles WHERE rolname !~ '^pg_'
UNION ALL SELECT 'pg_event_trigger'::regclass, oid, 'event trigger ' || evtname FROM pg_event_trigger
UNION ALL SELECT 'pg_foreign_data_wrapper'::regclass, oid, 'wrapper ' || fdwname FROM pg_foreign_data_wrapper
UNION ALL SELECT 'pg_largeobject'::regclass, 0, 'large objects' WHERE EXISTS (TABLE pg_largeobject_metadata)
UNION ALL SELECT 'pg_proc'::regclass, oid, 'function ' || oid::regprocedure FROM pg_proc WHERE oid >= 16384
UNION ALL SELECT classid, objid, concat(part, ' of ', name) FROM {table_names} t JOIN (
    SELECT 'pg_constraint'::regclass::oid, oid, conrelid, 'constraint ' || conname FROM pg_constraint WHERE contype IN ('c', 'f')
    UNION ALL SELECT 'pg_policy'::regclass, oid, polrelid, 'policy ' || polname FROM pg_policy
    UNION ALL SELECT 'pg_trigger'::regclass, oid, tgrelid, 'trigger ' || tgname FROM pg_trigger) p (classid, objid, oid, part) USING (oid))

--@ table_names: a subquery. Unlike the text of a regclass, these do not depend on the session.
(SELECT c.oid, nspname, nspname || '.' || relname AS name FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE c.oid >= 16384)

--@ tables_left_out: a subquery; with their partitions, children, indexes and sequences
(WITH RECURSIVE gone (oid) AS (
    SELECT oid FROM {table_names} t WHERE 'schema ' || nspname = ANY ({choice}) OR 'table ' || name = ANY ({choice})
    UNION SELECT part FROM gone JOIN (SELECT inhparent, inhrelid FROM pg_inherits UNION ALL SELECT indrelid, indexrelid FROM pg_index
        UNION ALL SELECT refobjid, objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND refclassid = classid AND deptype IN ('a', 'i')
    ) p (oid, part) USING (oid))
SELECT oid FROM gone)

--@ left_out: a subquery; all such objects
(WITH RECURSIVE named AS {named}, gone (classid, objid) AS (
    (SELECT classid, objid FROM named WHERE name = ANY ({choice}) UNION SELECT 'pg_class'::regclass, oid FROM {tables_left_out} t)
    UNION SELECT d.classid, d.objid FROM gone g JOIN pg_depend d ON refclassid = g.classid AND refobjid = g.objid
        WHERE deptype <> 'n' OR refclassid = 'pg_namespace'::regclass OR d.classid::regclass::text IN ('pg_foreign_server', 'pg_user_mapping'))
SELECT * FROM gone EXCEPT SELECT classid, objid FROM named WHERE 'keep ' || name = ANY ({choice}))

--@ bare_roles:
SELECT oid FROM pg_roles WHERE 'keep role ' || rolname = ANY ({choice})

--@ omissions: the parts of struct schema_omissions
SELECT coalesce(array_agg(classid), ARRAY[]::oid[]), coalesce(array_agg(objid), ARRAY[]::oid[]), ARRAY({bare_roles}) FROM {left_out} o

--@ chosen_tenant:
SELECT substr(item, length('tenant ') + 1) FROM unnest({choice}) item WHERE item LIKE 'tenant %'

--@ tenant_literal:
SELECT quote_literal(name) FROM ({chosen_tenant}) t (name)

--@ new_tenant: at the target, given the source's tenant
SELECT 'tenant ' || split_part(name, '=', 2) FROM ({tenant}) t (name) WHERE name IS NOT NULL AND {1} = ''

--@ connecting_roles: those that may connect to this database
SELECT coalesce(json_object_agg(rolname, has_database_privilege(oid, current_database(), 'TEMP')), json_build_object()) FROM pg_roles
WHERE rolname !~ '^pg_' AND oid NOT IN ({neighbours}) AND has_database_privilege(oid, current_database(), 'CONNECT')

--@ admit_to_tenant: a generator, given the source's connecting_roles. PUBLIC cannot connect to a tenant's database.
SELECT format('GRANT CONNECT%s ON DATABASE %I TO %I', CASE WHEN value::boolean THEN ', TEMPORARY' END, current_database(), key)
    FROM json_each_text({1}) WHERE EXISTS ({chosen_tenant})
UNION ALL SELECT format('GRANT ALL ON DATABASE %I TO %I', current_database(), name) FROM ({chosen_tenant}) t (name)

--@ is_shared: at the target; whether the database moves into a tenant, and whether another database has tables
SELECT EXISTS ({chosen_tenant}), EXISTS (SELECT FROM linera_catalog.gc_windows WHERE database_name <> current_database())

--@ tenant_findings: at the target, after the schema is created
SELECT 'error', 'target', format('database %I would leave the tenant %I, because its owner at the source exists outside that tenant; '
    'give it another owner there', current_database(), name) FROM ({chosen_tenant}) t (name)
WHERE 'linera.tenant=' || name IS DISTINCT FROM ({tenant})

--@ provider_roles: a subquery. A provider is known by its superuser. A customer who is one can own everything.
(SELECT oid FROM pg_roles r WHERE rolname <> current_user AND NOT current_setting('is_superuser')::boolean AND EXISTS (
    SELECT FROM pg_roles a JOIN (VALUES
        ('rdsadmin', '^rds(_|(topmgr|repladmin|proxyadmin)$)'), ('cloudsqladmin', '^cloudsql'), ('azuresu', '^(azure_|replication$)'),
        ('supabase_admin', '^(supabase_|pgsodium_|(authenticator|dashboard_user|pgbouncer)$)'), ('cloud_admin', '^neon_')
    ) p (rolname, pattern) USING (rolname) WHERE a.rolsuper AND (r.rolsuper OR r.rolname ~ pattern)))

--@ provider_extensions: a subquery
(SELECT oid FROM pg_extension WHERE extname ~ '^((aws|azure|google|neon|rds|supabase)(_|$)|(pg_graphql|pgaadauth|pgsodium)$)')

--@ provider_schemas: a subquery; those that the customer cannot own, unless they have the customer's tables or extensions
(SELECT oid FROM pg_namespace n WHERE oid >= 16384 AND nspname !~ '^(pg_|public$)' AND nspowner IN {provider_roles}
    AND NOT pg_has_role(nspowner, 'USAGE')
    AND oid NOT IN (SELECT relnamespace FROM pg_class WHERE relkind IN ('r', 'p') AND (relowner NOT IN {provider_roles} OR pg_has_role(relowner, 'USAGE')))
    AND oid NOT IN (SELECT extnamespace FROM pg_extension WHERE oid NOT IN {provider_extensions} AND 'extension ' || extname <> ALL ({choice})))

--@ withheld_roles: a subquery; those that move only if they are used, and then bare. Superusers and other tenants' roles cannot join a tenant.
({provider_roles} UNION SELECT oid FROM pg_roles WHERE (rolsuper OR {role_tenant} IS NOT NULL) AND EXISTS ({chosen_tenant}))

--@ default_choice:
SELECT name FROM {named} n WHERE name <> ALL ({choice}) AND CASE classid::regclass::text
    WHEN 'pg_namespace' THEN objid IN {provider_schemas}
    WHEN 'pg_extension' THEN objid IN {provider_extensions}
    WHEN 'pg_authid' THEN objid IN {withheld_roles}
    WHEN 'pg_event_trigger' THEN objid IN (SELECT oid FROM pg_event_trigger WHERE evtowner IN {provider_roles} AND oid NOT IN {members}
        AND evtfoid IN (SELECT oid FROM pg_proc WHERE proowner IN {provider_roles}))
    WHEN 'pg_proc' THEN objid IN (SELECT oid FROM pg_proc WHERE proowner IN {provider_roles} AND prorettype = 'event_trigger'::regtype
        AND oid NOT IN {members} AND pronamespace NOT IN {provider_schemas}) END
ORDER BY 1

--@ members: a subquery; of extensions
(SELECT objid FROM pg_depend WHERE deptype = 'e')

--@ used_functions: those in a provider's schema that are the customer's, or that something which moves calls, such as auth.uid() of Supabase
WITH RECURSIVE theirs AS (
    SELECT p.oid, proowner, nspname, nspname || '.' || proname || '(' AS call FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace
    WHERE 'schema ' || nspname = ANY ({choice}) AND n.oid IN {provider_schemas} AND p.oid NOT IN {members}
        AND 'function ' || p.oid::regprocedure <> ALL ({choice})),
uses (classid, objid, used) AS (
    SELECT classid, objid, refobjid FROM pg_depend WHERE refclassid = 'pg_proc'::regclass AND refobjid IN (SELECT oid FROM theirs)
    UNION SELECT 'pg_proc'::regclass, p.oid, t.oid FROM pg_proc p JOIN theirs t ON strpos(translate(lower(prosrc), '" ', ''), lower(call)) > 0
        WHERE p.oid >= 16384),
kept (oid) AS (
    (SELECT used FROM uses WHERE (classid, objid) NOT IN {left_out} UNION SELECT oid FROM theirs WHERE proowner NOT IN {provider_roles})
    UNION SELECT used FROM uses JOIN kept ON classid = 'pg_proc'::regclass AND objid = kept.oid)
SELECT DISTINCT name FROM kept JOIN theirs USING (oid), unnest(ARRAY['keep schema ' || nspname, 'keep function ' || oid::regprocedure]) name
WHERE name <> ALL ({choice}) ORDER BY 1

--@ role_uses: a subquery; the roles that moving objects name. pg_shdepend omits the bootstrap superuser.
(SELECT * FROM (
    SELECT refobjid AS role, classid, objid, deptype = 'a' AS is_grant FROM pg_shdepend
        WHERE (dbid = {this_database} AND (objid >= 16384 OR objid = to_regnamespace('public'))
                OR classid = 'pg_database'::regclass AND objid = {this_database})
            AND deptype IN ('a', 'o', 'r') AND classid::regclass::text NOT IN ('pg_default_acl', 'pg_extension', 'pg_largeobject', 'pg_subscription')
    UNION SELECT lomowner, 'pg_largeobject'::regclass, 0, false FROM {large_objects} l
    UNION SELECT nspowner, 'pg_namespace'::regclass, oid, false FROM {schemas} s
    UNION SELECT relowner, 'pg_class'::regclass, oid, false FROM {relations} r WHERE relkind NOT IN ('i', 'I', 'c')
    UNION SELECT proowner, 'pg_proc'::regclass, oid, false FROM pg_proc WHERE pronamespace IN (SELECT oid FROM {schemas} s)
    UNION SELECT typowner, 'pg_type'::regclass, oid, false FROM pg_type WHERE typnamespace IN (SELECT oid FROM {schemas} s)
        AND (typtype IN ('d', 'e', 'r') OR typrelid IN (SELECT oid FROM {relations} r WHERE relkind = 'c'))
    UNION SELECT evtowner, 'pg_event_trigger'::regclass, oid, false FROM pg_event_trigger) u
WHERE (classid, objid) NOT IN {left_out} AND objid NOT IN {members})

--@ used_roles:
SELECT 'keep role ' || rolname FROM pg_roles WHERE 'role ' || rolname = ANY ({choice}) AND oid NOT IN ({bare_roles})
    AND oid IN {withheld_roles} AND oid IN (SELECT role FROM {role_uses} u) ORDER BY 1

--@ accepted_columns: given a JSON array of the names that the operator accepts
SELECT item FROM {relations} r JOIN pg_attribute ON attrelid = r.oid, format('column %s.%I', name, attname) item
WHERE attgenerated <> '' AND {1}::jsonb ? item AND item <> ALL ({choice})

--@ needs_own_reader: pg_dump can neither leave out roles and parts of tables, nor confine roles
SELECT EXISTS (SELECT FROM unnest({choice}) item WHERE item NOT LIKE 'column %')

--@ is_chosen: given a name; whether it is, and whether such an object exists
SELECT {1} = ANY ({choice}), {1} IN (SELECT name FROM {named} n UNION ALL SELECT 'table ' || name FROM {table_names} t)

--@ choice_findings: given the earlier choice; what has been added to it
SELECT 'warning', regexp_replace(item, '^keep ', ''), CASE
    WHEN item LIKE 'tenant %' THEN 'the database moves into it, and its new roles become roles of this tenant'
    WHEN item LIKE 'column %' THEN 'the target computes its own values, which verify and cutover do not compare'
    WHEN item LIKE 'keep role %' THEN 'it owns something that moves, or has privileges on it, so it arrives without LOGIN, SUPERUSER or other rights'
    WHEN item LIKE 'keep schema %' THEN 'it belongs to the provider, so only those of its functions move that the database uses'
    WHEN item LIKE 'keep %' THEN 'it is in a schema of the provider, but the database uses it, so it moves'
    WHEN item LIKE 'role %' THEN concat('it is left out, with its privileges', ', which these members lose: ' || (
        SELECT string_agg(DISTINCT member::regrole::text, ', ') FROM pg_auth_members JOIN pg_roles r ON r.oid = roleid
        WHERE 'role ' || rolname = item AND member NOT IN ({neighbours})))
    ELSE 'it is left out' END
FROM unnest({choice}) item WHERE item <> ALL ({1}::text[]) AND 'keep ' || item <> ALL ({choice}) ORDER BY 2

--@ dependent_findings: what moves, but needs something that is left out. A view's rule stands for the view, and a default for its table.
WITH gone AS {left_out}, named AS ({named} UNION ALL SELECT 'pg_class'::regclass, oid, 'table ' || name FROM {table_names} t),
needs AS (
    SELECT CASE WHEN relation IS NULL THEN classid ELSE 'pg_class'::regclass END AS classid, coalesce(relation, objid) AS objid,
        pg_describe_object(refclassid, refobjid, 0) AS needed
    FROM pg_depend LEFT JOIN (SELECT 'pg_rewrite'::regclass::oid, oid, ev_class FROM pg_rewrite
            UNION ALL SELECT 'pg_attrdef'::regclass, oid, adrelid FROM pg_attrdef) p (classid, objid, relation) USING (classid, objid)
        WHERE (refclassid, refobjid) IN (TABLE gone) AND (classid, objid) NOT IN (TABLE gone) AND refobjid NOT IN (SELECT conindid FROM pg_constraint)
            AND (classid, objid) NOT IN (SELECT 'pg_constraint'::regclass::oid, oid FROM pg_constraint WHERE conparentid <> 0
                UNION ALL SELECT 'pg_trigger'::regclass, oid FROM pg_trigger WHERE tgparentid <> 0)
    UNION SELECT classid, objid, 'role ' || role::regrole FROM {role_uses} u WHERE NOT is_grant AND ('pg_authid'::regclass::oid, role) IN (TABLE gone))
SELECT 'error', coalesce(name, pg_describe_object(classid, objid, 0)), format('it needs %s, which is left out; %s', string_agg(DISTINCT needed, ' and '),
    CASE WHEN name IS NULL OR name LIKE 'schema %' OR bool_and(needed LIKE 'role %') THEN 'change it at the source, or let that move'
        WHEN name LIKE 'constraint %' THEN format('move the table without this constraint: --exclude %L', name)
        WHEN name LIKE 'policy %' THEN format('move the table without this policy, and write another at the target: --exclude %L', name)
        ELSE format('leave it out too: --exclude %L', name) END)
    FROM needs LEFT JOIN named USING (classid, objid) WHERE (classid, objid) NOT IN (TABLE gone) GROUP BY classid, objid, name
UNION ALL SELECT 'warning', name, format('it is left out with its table, so it does not call %s at the target; '
        'if that writes a table that moves, writes to %s fail at the source after the cutover', tgfoid::regprocedure, tgrelid::regclass)
    FROM pg_trigger JOIN named ON classid = 'pg_trigger'::regclass AND objid = oid
    WHERE tgrelid IN {tables_left_out} AND tgfoid >= 16384 AND tgparentid = 0 AND ('pg_proc'::regclass::oid, tgfoid) NOT IN (TABLE gone)
UNION ALL SELECT 'warning', 'table ' || inhparent::regclass, format('it lacks the rows of %s, which is left out', inhrelid::regclass)
    FROM pg_inherits JOIN {relations} r ON r.oid = inhparent WHERE relkind IN ('r', 'p') AND inhrelid IN {tables_left_out}
UNION ALL SELECT 'warning', name, format('the source keeps it, but does not check the rows that flow back, and its actions make changes of %s fail '
        'after the cutover; drop it there then', confrelid::regclass)
    FROM pg_constraint JOIN named ON classid = 'pg_constraint'::regclass AND objid = oid
    WHERE name = ANY ({choice}) AND contype = 'f' AND confrelid IN {tables_left_out}
UNION ALL SELECT 'warning', 'sequence ' || name,
        format('%s stays behind and draws from it too, so after the cutover each side gives out the same numbers', shared_with) FROM {shared_sequences} s
UNION ALL SELECT 'warning', 'function ' || p.oid::regprocedure, format('its text names %s, which is left out; it would fail at the target', name)
    FROM pg_proc p, {table_names} t JOIN pg_class c USING (oid)
    WHERE p.pronamespace IN (SELECT oid FROM {schemas} s) AND ('pg_proc'::regclass::oid, p.oid) NOT IN (TABLE gone) AND p.oid NOT IN {members}
        AND relkind IN ('r', 'p', 'v', 'm', 'f') AND NOT relispartition AND c.oid IN {tables_left_out}
        AND replace(prosrc, '"', '') ~* ('\m' || regexp_replace(regexp_replace(name, '^public\.', ''), '\W', '\\\&', 'g') || '\M')
ORDER BY 1, 2, 3

--@ install_relations: for the subscription. It depends on no table of the application.
ALTER TABLE linera_migrate.state ADD IF NOT EXISTS known_columns text;
CREATE OR REPLACE VIEW linera_migrate.relations AS SELECT c.oid {moving_relations};
GRANT SELECT ON linera_migrate.relations TO PUBLIC

-- Which event triggers fire for the migration's own statements.

--@ can_skip_events: an expression. An event trigger that writes would fail at a fenced side, or make the two sides differ.
EXISTS (SELECT FROM pg_settings WHERE name = 'event_triggers')

--@ skip_events: for the session
SELECT CASE WHEN {can_skip_events} THEN set_config('event_triggers', 'off', false)
    WHEN EXISTS (TABLE pg_event_trigger) THEN set_config('session_replication_role', 'replica', false) END
WHERE current_setting('is_superuser')::boolean

--@ firing_events: a subquery; the application's event triggers that this session cannot suspend
(SELECT * FROM pg_event_trigger WHERE CASE WHEN NOT current_setting('is_superuser')::boolean THEN evtenabled IN ('O', 'A')
    ELSE evtenabled IN ('A', 'R') AND NOT {can_skip_events} END AND evtfoid NOT IN (SELECT oid FROM pg_proc WHERE proowner IN {provider_roles}))

--@ own_events: their names
SELECT string_agg(quote_ident(evtname), ', ' ORDER BY evtname) FROM {firing_events} e
