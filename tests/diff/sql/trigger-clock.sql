-- The INSERTs of row triggers run in batches, but each row gets the time of its call.
create table t (id int, early timestamptz, late timestamptz);
create table first_log (n serial, id int, at timestamptz default clock_timestamp() check (at <= clock_timestamp()));
create table second_log (id int, at timestamptz, again timestamptz default clock_timestamp());
create function audit() returns trigger language plpgsql as $$
begin
    new.early := clock_timestamp();
    insert into first_log (id) values (new.id);
    insert into second_log values (new.id, clock_timestamp());
    new.late := clock_timestamp();
    return new;
end $$;
create trigger audit before insert on t for each row execute function audit();
insert into t select generate_series(1, 1500);
select count(*) from t join first_log a using (id) join second_log b using (id)
    where early <= a.at and a.at <= b.at and b.at <= again and again <= late;
-- The trigger of a log reads the clock too.
truncate t, first_log, second_log;
create function stamp() returns trigger language plpgsql as $$ begin new.again := clock_timestamp(); return new; end $$;
create trigger stamp before insert on second_log for each row execute function stamp();
insert into t select generate_series(1, 50);
select count(*) from t join second_log using (id) where early <= at and at <= again and again <= late;
