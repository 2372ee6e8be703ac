-- Roles: attributes, members, settings, and who may change them. The answers are PostgreSQL 15's.
create role r_boss createrole;
create role r_plain login password 'x';
create role r_super superuser;
create role r_twice login nologin;
create role pg_mine;
create role r_late valid until 'never ever';
create role r_late valid until '2040-02-03 04:05:06+02' connection limit 3;
create role r_low connection limit -2;
select rolvaliduntil, rolconnlimit from pg_roles where rolname = 'r_late';

-- A plain role changes its own password and nothing else.
set session authorization r_plain;
create role r_x;
alter role r_plain password 'y';
alter role r_plain password 'y' createdb;
alter role r_plain valid until 'infinity';
alter role r_late password 'y';
alter role r_late rename to r_x;
drop role r_late;
comment on role r_late is 'no';
grant r_late to r_plain;
grant pg_read_all_data to r_plain;
create database r_db;
select rolname from pg_authid;
select usename from pg_shadow;
select starelid from pg_statistic;
select distinct rolpassword from pg_roles;
select distinct passwd from pg_user;

-- CREATEROLE stops at superusers, replication and row security.
set session authorization r_boss;
create role r_x superuser;
create role r_x replication;
create role r_x bypassrls;
create role r_x in role r_super;
alter role r_super nologin;
alter role r_super set work_mem = '1MB';
alter role r_super rename to r_x;
alter role r_plain superuser;
alter role r_plain bypassrls;
alter role r_plain replication;
alter role r_boss rename to r_x;
drop role r_super;
drop role r_boss;
drop role current_user;
grant r_super to r_boss;
grant r_late to r_plain granted by r_plain;
alter role pg_monitor login;
drop role pg_monitor;
create role r_group;
create role r_team in role r_group role r_plain admin r_late;
comment on role r_team is 'people';

-- Members
reset session authorization;
create role r_cold noinherit in role r_team;
grant r_plain to r_group;
grant r_group to r_group;
grant r_team to r_plain;
grant r_team to public;
grant r_team (a) to r_plain;
revoke r_group from r_plain;
select m, r, pg_has_role(m, r, 'usage') usage, pg_has_role(m, r, 'MEMBER') member, pg_has_role(m, r, 'member with admin option') admin
    from unnest(array['r_plain', 'r_late', 'r_cold', 'r_super']::name[]) m, unnest(array['r_team', 'r_group']::name[]) r order by 1, 2;
select pg_has_role('r_plain', 'r_team', 'select');
select pg_has_role('public', 'r_team', 'usage');
set session authorization r_late;
grant r_team to r_boss with admin option;
revoke admin option for r_team from r_boss;
grant r_group to r_boss;
select * from information_schema.applicable_roles order by 1, 2;
select * from information_schema.administrable_role_authorizations;
select * from information_schema.enabled_roles order by 1;
reset session authorization;
alter group r_team drop user r_plain;
alter group r_group add user r_plain;
select roleid::regrole::text, member::regrole::text, grantor::regrole, admin_option from pg_auth_members order by 1, 2;
select groname, cardinality(grolist) from pg_group where groname like 'r\_%' order by 1;
\du+ r_*
drop role r_team;
select count(*) from pg_auth_members where roleid not in (select oid from pg_roles);

-- Stored settings
create database r_db owner r_plain connection limit 5;
alter role r_plain set work_mem = '8MB';
alter role r_plain set search_path = a, "B c";
alter role r_plain set WORK_MEM = '9MB';
alter role r_plain in database r_db set statement_timeout = '1min';
alter role all set lock_timeout = '5s';
alter role r_plain set no_such_setting = 1;
set session authorization r_plain;
alter database r_db set app.mode = 'test';
alter database roles set app.mode = 'test';
alter role r_late set work_mem = '1MB';
alter role all reset all;
alter role r_plain set datestyle = 'German';
alter role r_plain reset datestyle;
alter database r_db rename to r_other;
alter database r_db owner to r_group;
alter database r_db connection limit 7;
alter database roles connection limit 7;
comment on database roles is 'no';
drop database postgres;
reset session authorization;
\drds
select rolconfig from pg_roles where rolname = 'r_plain';
select datconnlimit from pg_database where datname = 'r_db';
drop role r_plain;
drop database r_db;
alter role all reset all;
\drds
drop role r_boss, r_plain, r_super, r_late, r_group, r_cold;
\drds
