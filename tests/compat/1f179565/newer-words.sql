create table visits (system_user text check (system_user <> ''), json_value int, json int generated always as (json_value * 2) stored);
create index on visits (lower(system_user)) where json_value > 0;
create view seen as select system_user, json_value, json, upper(system_user) as merge_action from visits;
insert into visits values ('ann', 1);
