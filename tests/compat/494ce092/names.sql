-- The contents of names.tar.zst: names that PostgreSQL 17 reserves, in every kind of stored SQL.
\set ON_ERROR_STOP on
create database app;
\connect app
create function json_value(doc jsonb, path text) returns text immutable language sql as 'select doc ->> path';
create function json_array(n int) returns text immutable return 'own ' || n;
create table logins (
    id int primary key, system_user text check (system_user <> ''), doc jsonb, note text default json_array(7),
    shout text generated always as (upper(system_user) || json_value(doc, 'k')) stored);
create index by_value on logins (json_value(doc, 'k')) where system_user is not null;
create view who as select id, system_user, json_value(doc, 'k') from logins;
create materialized view counted as select count(system_user), max(json_value(doc, 'k')) from logins;
create function by_sql(int) returns text language sql as $$ select system_user || json_value(doc, 'k') from logins where id = $1 $$;
create function by_atomic(int) returns text begin atomic select system_user || json_value(doc, 'k') from logins where id = $1; end;
create function by_plpgsql(n int) returns text language plpgsql as $$
declare found_user text;
begin
    select system_user || json_value(doc, 'k') into found_user from logins where id = n;
    return found_user || (select system_user from who where id = n);
end $$;
create function mark() returns trigger language plpgsql as $$ begin new.note := new.note || json_value(new.doc, 'k'); return new; end $$;
create trigger mark before insert on logins for each row when (new.system_user <> 'nobody') execute function mark();
create table seen (name text);
create rule noted as on delete to logins do also insert into seen values (old.system_user || json_value(old.doc, 'k'));
create domain keyed as jsonb check (json_value(value, 'k') is not null);
create role reader;
grant select on logins to reader;
alter table logins enable row level security;
create policy own on logins using (system_user = 'ann' and json_value(doc, 'k') = 'a');
insert into logins (id, system_user, doc) values (1, 'ann', '{"k": "a"}'), (2, 'bob', '{"k": "b"}');
