-- Settings that tools read and set: kinds, units, ranges, and who may change them when.
select current_setting('max_connections')::int > 0, current_setting('block_size'), current_setting('ssl') in ('on', 'off');
set random_page_cost = 1.10;
set effective_cache_size = '1GB';
set vacuum_cost_delay = '300us';
set maintenance_work_mem = 131072;
set wal_sender_timeout = '1.5min';
set plan_cache_mode = FORCE_custom_plan;
select name, setting, unit, vartype, context, source, min_val, max_val, current_setting(name) from pg_settings
    where name in ('random_page_cost', 'effective_cache_size', 'vacuum_cost_delay', 'maintenance_work_mem', 'wal_sender_timeout', 'plan_cache_mode') order by 1;
set random_page_cost = -1;
set random_page_cost = 'NaN';
set random_page_cost = '1kB';
set effective_cache_size = '1min';
set max_connections = 5;
set fsync = off;
set log_connections = on;
set block_size = 1;
begin;
set local enable_seqscan = off;
set synchronous_commit = off;
commit;
select current_setting('enable_seqscan'), current_setting('synchronous_commit');
reset all;
select name, setting, source from pg_settings where name in ('random_page_cost', 'enable_seqscan') order by 1;
set client_encoding = '''utf-8''';
show client_encoding;
select name, enumvals, pending_restart, set_config(name, 'hex', false) from pg_show_all_settings() where name = 'xmlbinary';
-- File modes are octal.
show log_file_mode;
select setting, boot_val, reset_val, current_setting(name) from pg_settings where name in ('log_file_mode', 'unix_socket_permissions');
-- A parameter is neither a setting's value nor a password.
set search_path = public, $1;
set time zone interval $1;
set role $1;
alter role all set app.tenant = $1;
alter database postgres set app.tenant = $1;
create role stray password $1;
alter role postgres encrypted password $2;
create function stray() returns int language sql set search_path = $1 as 'select 1';
select length(set_config('application_name', repeat('a', 100), true));
-- Nor is it the text of an interval with fields.
prepare days as select interval $1 day;
prepare days as select $1::interval day, cast($2 as interval hour to minute);
