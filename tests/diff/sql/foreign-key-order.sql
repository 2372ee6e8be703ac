-- A row's foreign key is checked after the triggers of earlier rows and before its own, also when a large statement batches and spools them.
create table parent (id int primary key);
insert into parent values (0);
create table child (id int primary key, parent int references parent);
create function add_parent() returns trigger language plpgsql as $$ begin insert into parent values (new.id); return null; end $$;
create trigger add_parent after insert on child for each row execute function add_parent();
insert into child select i, case i when 1400 then i else 0 end from generate_series(1, 1500) i;
insert into child select i, case i when 5800 then i - 1 when 5900 then i else 0 end from generate_series(1, 6000) i;
insert into child select i, case when i % 100 < 2 then i - 1 else 0 end from generate_series(1, 6000) i;
select count(*), sum(id) from parent;
