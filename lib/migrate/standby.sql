-- A migration that follows the schema (standby.c), in the form of steps.sql. There, a step "standby NAME" replaces the step NAME.

--@ try_standby: a generator
SELECT format('ALTER DATABASE %I STANDBY false', current_database())

--@ exact_traits: the encoding, and the other options of a database that could be this one's standby
SELECT getdatabaseencoding(), concat(format(' DIALECT %s LC_COLLATE %L LC_CTYPE %L EXACT_LOCALE true', current_setting('server_version_num')::int / 10000,
    datcollate, datctype), ' LOCALE_PROVIDER icu ICU_LOCALE ' || quote_literal(locale))
FROM pg_database d, coalesce(to_jsonb(d) ->> 'datlocale', to_jsonb(d) ->> 'daticulocale') locale WHERE datname = current_database()

--@ trust_rules: an array of those that admit a role without credentials
SELECT ARRAY(SELECT concat_ws(' ', type, database, user_name, address, netmask, auth_method) FROM pg_hba_file_rules WHERE auth_method LIKE 'trust%')

--@ trust_findings: given the source's trust_rules
SELECT 'change', 'setting auth.rules', 'a new role without a password would need credentials at the source, but not at the target; give both the same rules'
WHERE NOT ({trust_rules}) <@ {1}::text[]

--@ copy_again:
ALTER SUBSCRIPTION linera_migrate REFRESH PUBLICATION

--@ is_near: given the primary's position; whether the stream is less than ten seconds behind
SELECT state = 'streaming' AND tables_copied = tables AND {1}::pg_lsn - applied_lsn < 4e7 {progress}

--@ standby other_password_severity: a former primary would bring back an old password
'change'

--@ standby other_passwords: a role that the stream has created without a password is not locked
SELECT format('ALTER ROLE %I PASSWORD', key) FROM json_each_text({1}) JOIN pg_authid ON rolname = key
WHERE rolname <> current_user AND coalesce(md5(nullif(rolpassword, {no_password})), '') <> replace(value, md5({no_password}), '')

--@ standby relations: the stream has them all, so the commands look after none
(SELECT * FROM {all_relations} r WHERE false)

--@ standby large_objects: likewise
(SELECT * FROM pg_largeobject_metadata WHERE false)

--@ standby shape:
SELECT WHERE false

--@ standby source_findings:
{replication_findings}

--@ standby install:
{install_state};
ALTER TABLE linera_migrate.state ADD follows_schema boolean DEFAULT true

--@ standby subscribe:
CREATE SUBSCRIPTION linera_migrate CONNECTION {1} PUBLICATION ignored
    WITH (slot_name = {2}, copy_data = {3}, create_slot = false, enabled = false, follow_schema)

--@ standby compare_schemas:
SELECT

--@ standby refresh:
SELECT

--@ standby tables_left: the objects count as one until they exist
SELECT greatest(tables - tables_copied, (applied_lsn IS NULL OR applied_lsn = '0/0')::int), greatest(tables, 1) {progress}

--@ standby copies_left:
{tables_left}

--@ standby mark:
SELECT pg_current_wal_lsn()

--@ standby has_mark:
SELECT applied_lsn >= {1} AND tables_copied = tables {progress}

--@ standby losses:
SELECT 'the first copy has not ended', NULL FROM ({tables_left}) t (rest) WHERE rest > 0
UNION ALL {stopped_stream}

--@ standby fence:
DO $$ BEGIN EXECUTE format('ALTER DATABASE %I STANDBY true', current_database()); END $$;
UPDATE linera_migrate.state SET is_fenced = true

--@ standby lift_fence:
DO $$ BEGIN EXECUTE format('ALTER DATABASE %I STANDBY false', current_database()); END $$;
UPDATE linera_migrate.state SET is_fenced = false

--@ standby await_writers: it then stores the exact position of each sequence, which the stream carries instead of the reserved one
SELECT string_agg(CASE relkind WHEN 'S' THEN format('SELECT setval(%L, last_value, is_called) FROM %1$s', name)
    ELSE 'BEGIN; ' || {impatient} || format('LOCK ONLY %s IN SHARE MODE; COMMIT', name) END, '; ' ORDER BY relkind = 'S')
FROM (SELECT name, relkind FROM {all_relations} r WHERE relkind IN ('r', 'p', 'm', 'S')
    UNION ALL SELECT name, 'r' FROM (VALUES ('pg_large_objects.objects')) l (name) WHERE to_regclass(name) IS NOT NULL) r

--@ standby become_primary:
{disable};
{lift_fence};
UPDATE linera_migrate.state SET epoch = {1}
