-- Something for each part of \dp, \ddp, \drds, \du and the policies of \d to show.
create role staff noinherit createdb connection limit 0;
create role ann login createrole bypassrls connection limit 3 valid until '2100-01-01' in role staff;
create role bob login connection limit 1;
alter role ann set work_mem = '8MB';
alter role ann in database postgres set statement_timeout = '5s';
alter database postgres set lock_timeout = '1s';

create table notes (id int primary key, author text, body text);
create table locked (id int);
create table unused (id int);
create sequence counter;
create view bodies as select body from notes;
grant select, insert on notes to ann with grant option;
grant update (body), select (id, body) on notes to bob, staff;
grant usage on counter to public;
alter default privileges for role ann in schema public grant select on tables to bob;
alter default privileges grant usage on sequences to ann, bob;

alter table notes enable row level security, force row level security;
create policy a_own on notes to ann, bob using (author = current_user) with check (id > 0);
create policy b_short on notes as restrictive for insert with check (length(body) < 100);
alter table locked enable row level security;
create policy everybody on unused for select using (true);
