-- The steps of sync, in the form of steps.sql.

--@ role_names: as an array
SELECT array_agg(rolname) FROM pg_roles

--@ created_roles: given the earlier role_names, and the roles that the migration had created before; arrays of the new ones, and of all.
-- One that somebody else has dropped stays in the list, so that it is not created again.
SELECT ARRAY(SELECT rolname FROM pg_roles WHERE rolname <> ALL ({1}::text[])),
    ARRAY(SELECT rolname::text FROM pg_roles WHERE rolname <> ALL ({1}::text[]) OR rolname = ANY (nullif({2}, '')::text[])
        UNION SELECT name FROM unnest(nullif({2}, '')::text[]) name WHERE name <> ALL ({1}::text[]) ORDER BY 1)

--@ unshared_roles: given all created_roles; those that no other database uses. If some are used there, only those that this database uses.
WITH RECURSIVE used (oid, is_here) AS (
    SELECT refobjid, coalesce(nullif(dbid, 0), objid) = {this_database} FROM pg_shdepend
        WHERE refclassid = 'pg_authid'::regclass AND (dbid <> 0 OR classid = 'pg_database'::regclass)
    UNION SELECT member, is_here FROM used JOIN pg_auth_members ON roleid = used.oid),
listed AS (SELECT rolname, bool_and(is_here) AS is_only_here FROM pg_roles LEFT JOIN used USING (oid)
    WHERE rolname = ANY (nullif({1}, '')::text[]) GROUP BY rolname)
SELECT quote_ident(rolname) FROM listed WHERE coalesce(is_only_here, NOT EXISTS (SELECT FROM listed WHERE NOT is_only_here))

--@ new_roles: given the replica's role_names, and all created_roles
SELECT quote_ident(rolname) FROM pg_roles WHERE rolname <> ALL ({1}::text[] || nullif({2}, '')::text[]) AND rolname !~ '^pg_' AND {arrives}
    AND (NOT rolsuper OR oid IN ({bare_roles}))

--@ copy_passwords: a generator for a superuser, given new roles, and a JSON array of the names of differences
SELECT format('ALTER ROLE %I PASSWORD %L', rolname, CASE WHEN rolname IN {untrusted_roles} THEN {no_password} ELSE rolpassword END) FROM pg_authid
WHERE oid NOT IN ({neighbours}) AND (rolname = ANY ({1}::text[]) OR {2}::jsonb ? format('ALTER ROLE %I PASSWORD', rolname))

--@ lock_new_roles: the same for another role
SELECT format('ALTER ROLE %I PASSWORD %L', rolname, {no_password}) FROM pg_roles WHERE rolcanlogin AND rolname = ANY ({1}::text[])

--@ confine_roles: a generator, given new roles and the source's connecting_roles
SELECT concat(format('ALTER ROLE %I SET linera.tenant TO %L', role, name),
    CASE WHEN {2}::jsonb ? role THEN format('; GRANT CONNECT ON DATABASE %I TO %I', current_database(), role) END)
FROM ({chosen_tenant}) t (name), unnest({1}::text[]) role

--@ left_out_names: an array
SELECT ARRAY(SELECT coalesce(name, format('the object %s of %s', objid, classid::regclass)) FROM {left_out} o
    LEFT JOIN ({named} UNION ALL SELECT 'pg_class'::regclass, oid, 'relation ' || name FROM {table_names} t) n USING (classid, objid)
    WHERE classid::regclass::text <> 'pg_trigger'
    UNION ALL SELECT format('column %s.%I', attrelid::regclass, attname) FROM pg_attribute
        WHERE attrelid IN {tables_left_out} AND attnum > 0 AND NOT attisdropped)

--@ dropped_left_out: given the earlier left_out_names; one that no longer exists
SELECT unnest({1}::text[]) EXCEPT SELECT unnest(({left_out_names})) ORDER BY 1 LIMIT 1

--@ find_unmoved: given the primary's relation_names; for each other table that no command has fenced, a query that names it if it has rows
SELECT format('SELECT %L FROM ONLY %s LIMIT 1', t.name, r.name) FROM {relations} r JOIN {table_names} t USING (oid)
WHERE relkind = 'r' AND oid NOT IN (SELECT tgrelid FROM pg_trigger WHERE tgname = 'linera_migrate') AND r.name <> ALL ({1}::text[])

--@ enum_values: a JSON object with an array for each type
SELECT coalesce(json_object_agg(name, labels), json_build_object())
FROM (SELECT enumtypid::regtype::text AS name, json_agg(enumlabel) AS labels FROM pg_enum GROUP BY 1) e

--@ add_enum_values: a generator, given the replica's enum_values. A type that has lost a value must be recreated instead.
WITH e AS (SELECT enumtypid::regtype::text AS name, enumlabel::text AS label, enumsortorder AS place, {1}::jsonb -> enumtypid::regtype::text AS known
    FROM pg_enum WHERE ('pg_type'::regclass::oid, enumtypid) NOT IN {left_out})
SELECT concat(format('ALTER TYPE %s ADD VALUE %L', name, label), (SELECT ' BEFORE ' || quote_literal(n.label) FROM e n
    WHERE n.name = e.name AND n.place > e.place AND n.known ? n.label ORDER BY n.place LIMIT 1)), 'CREATE TYPE ' || name
FROM e WHERE NOT known ? label AND known <@ (SELECT jsonb_agg(a.label) FROM e a WHERE a.name = e.name) ORDER BY name, place

--@ inherit_checks: a generator, given a table and its future partition. A dump gives the parent some checks only after its partitions are attached.
SELECT format('ALTER TABLE %s ADD CONSTRAINT %I %s', {2}, conname, pg_get_constraintdef(oid)) FROM pg_constraint
WHERE contype = 'c' AND conrelid = to_regclass({1}) AND conname NOT IN (SELECT conname FROM pg_constraint WHERE conrelid = to_regclass({2}))

--@ give_sequence: a generator, given a sequence and its future table
SELECT format('ALTER SEQUENCE %s OWNER TO %s', {1}, relowner::regrole) FROM pg_class WHERE oid = to_regclass({2})

--@ followed_names: as an array, of the tables that need no copy
SELECT ARRAY(SELECT name FROM {relations} r WHERE relkind IN ('r', 'p') AND name NOT IN (SELECT name FROM {unfollowed} u))

--@ drop_from_publication: the beginning of a generator
SELECT {impatient} || format('ALTER PUBLICATION linera_migrate DROP TABLE ONLY %s', name) FROM {relations} r
WHERE {is_streamed} AND name NOT IN ({unpublished})

--@ unpublish: a generator, given a table
{drop_from_publication} AND name = {1}

--@ unpublish_others: a generator, given the replica's followed_names. A refresh would copy them before they are empty.
{drop_from_publication} AND name <> ALL ({1}::text[])

--@ empty_table: a generator, given a command and a table
SELECT format('SET LOCAL session_replication_role = replica; %s ONLY %s', {1}, {2})

--@ create_stub: a generator for LineraDB, given the error of a paused stream. Without compare_schemas, it skips a table that is not subscribed.
-- The second column drops a stub that no comparison would show.
SELECT format('CREATE SCHEMA IF NOT EXISTS %I; CREATE TABLE %1$I.%I (); ALTER SUBSCRIPTION linera_migrate SET (compare_schemas = false)', m[1], m[2]),
    CASE WHEN 'schema ' || m[1] = ANY ({choice}) OR format('table %s.%s', m[1], m[2]) = ANY ({choice})
        THEN concat(format('DROP TABLE %I.%I; ', m[1], m[2]),
            CASE WHEN to_regnamespace(quote_ident(m[1])) IS NULL THEN format('DROP SCHEMA %I; ', m[1]) END) END
FROM regexp_match({1}, 'target relation "([^.]*)\.(.*)" does not exist') m WHERE m IS NOT NULL

--@ tables_in_error: given the same; those that it may name
SELECT r.name FROM {relations} r JOIN {table_names} t USING (oid)
WHERE {is_streamed} AND (strpos({1}, '"' || t.name || '"') > 0 OR strpos({1}, 'table "' || relname || '"') > 0
    OR strpos({1}, 'relation "' || relname || '"') > 0)
