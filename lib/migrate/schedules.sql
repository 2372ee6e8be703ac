-- The jobs of pg_cron, and where schedules run, in the form of steps.sql.

--@ job_database: this one's name, and that of the database with the server's jobs. At PostgreSQL, only one has the extension.
SELECT current_database(), CASE WHEN 'extension pg_cron' = ANY ({choice}) OR 'schema cron' = ANY ({choice}) THEN NULL
    WHEN EXISTS (SELECT FROM pg_extension WHERE extname = 'pg_cron') THEN current_database()
    ELSE (SELECT datname FROM pg_settings JOIN pg_database ON datname = setting WHERE name = 'cron.database_name' AND datname <> current_database()) END

--@ job_access: whether the jobs exist, and whether this role can read them
SELECT count(*) > 0, bool_or(has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT'))
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE nspname = 'cron' AND relname = 'job'

--@ jobs: given the database that moves, whose name is left out. Each gets the time zone of its server.
BEGIN; SET LOCAL row_security = on;
SELECT coalesce(jsonb_agg(to_jsonb(j) || jsonb_build_object('database', nullif(database, {1}), 'schedule', concat(CASE WHEN schedule !~* 'second|reboot' THEN
    (SELECT 'CRON_TZ=' || setting || ' ' FROM pg_settings WHERE name = 'cron.timezone' AND setting NOT IN ('GMT', 'UTC')) END, schedule),
    'last_id', (SELECT last_value FROM cron.jobid_seq), 'is_superuser', (SELECT rolsuper FROM pg_roles WHERE rolname = username))), '[]'), row_security_active('cron.job')
FROM cron.job j WHERE database = {1} OR {is_linera}

--@ job_findings: given jobs, and whether they may be only some
SELECT 'change', 'extension pg_cron', 'this role cannot read all jobs, and the others stay behind; migrate as a superuser, or give it USAGE on schema cron and BYPASSRLS'
    WHERE {2}::boolean
UNION ALL SELECT 'warning', 'extension pg_cron', format('%s jobs move, and start at the cutover; PostgreSQL goes on trying them until you unschedule them there', count(*))
    FROM jsonb_array_elements({1}) WHERE NOT {is_linera} HAVING count(*) > 0

--@ put_jobs: given jobs, at a replica, where none is started. One that would gain a superuser's rights, or leave its tenant, becomes inactive.
DO $$ BEGIN IF to_regclass('cron.job') IS NULL THEN CREATE EXTENSION pg_cron; END IF; END $$;
DELETE FROM cron.job;
INSERT INTO cron.job (jobid, schedule, command, nodename, database, username, active, jobname)
SELECT jobid, schedule, command, nodename, coalesce(database, current_database()), username, active AND NOT EXISTS (
    SELECT FROM pg_roles WHERE rolname = username AND rolsuper AND (j.is_superuser IS NOT TRUE OR EXISTS ({chosen_tenant}))), jobname
FROM jsonb_to_recordset({1}) j (jobid bigint, schedule text, command text, nodename text, database text, username text, active boolean, jobname text,
    is_superuser boolean);
SELECT setval('cron.jobid_seq', max(greatest(jobid, last_id))) FROM jsonb_to_recordset({1}) j (jobid bigint, last_id bigint) HAVING count(*) > 0

--@ has_jobs:
SELECT to_regclass('cron.job') IS NOT NULL

--@ rename_in_jobs: given the former primary's database. A standby has the primary's rows.
UPDATE cron.job SET database = current_database() WHERE database = {1} AND database <> current_database()

--@ has_schedules: older versions have none
SELECT to_regproc('linera_stop_schedules') IS NOT NULL

--@ stopped_schedules: statements that stop the same ones at the other side
SELECT string_agg(format('SELECT linera_stop_schedules(to_regclass(%L), %L) WHERE to_regclass(%1$L) IS NOT NULL; ',
    coalesce(table_oid::regclass::text, 'cron.job'), jobid), '')
FROM linera_catalog.schedules WHERE state = 'stopped'

--@ stop_schedules:
SELECT linera_stop_schedules()

--@ start_schedules: a generator, given when the former primary was fenced, and its stopped_schedules
SELECT format('SELECT linera_start_schedules(true, %L); %s', nullif({1}, ''), {2})

--@ start_own_schedules:
SELECT linera_start_schedules()

--@ current_time:
SELECT clock_timestamp()

--@ stopped_jobs: warnings
SELECT format('job %s is not started, because it runs in database %I; if this database replaces that one, change the job with cron.alter_job(), '
    'and then call linera_start_schedules(true)', jobid, database) FROM cron.job WHERE database <> current_database() ORDER BY jobid
