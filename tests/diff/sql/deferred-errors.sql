-- A duplicate key may be found while a later row calls a routine. The error belongs to the statement that wrote the key.
create table u (k int primary key, v int);
insert into u values (3, 0);
create table side (k int primary key);
create table days (day date primary key, v int);
insert into days values ('2001-02-03', 0);
create function failure(statement text) returns text language plpgsql as $$
declare place text; detail text;
begin
    execute statement;
    raise 'none';
exception when others then
    get stacked diagnostics place = pg_exception_context, detail = pg_exception_detail;
    return concat_ws(' | ', sqlstate, sqlerrm, detail, place);
end $$;
create function reads() returns int language plpgsql as $$ begin return (select count(*) from side); end $$;
create function catches() returns int stable language plpgsql as $$ begin return 1; exception when others then return 2; end $$;
create function in_sql() returns int language sql as 'select 1; select 2';
create function writes(n int) returns int language plpgsql as $$ begin insert into side values (n); return n; end $$;
create function nests() returns int language plpgsql as $$ begin insert into u select g, reads() from generate_series(2, 5) g; return 0; end $$;
create function german() returns int language plpgsql set datestyle = german as $$ begin return (select count(*) from side); end $$;
select failure('insert into u select g, reads() from generate_series(1, 9) g');
select failure('insert into u select g, catches() from generate_series(1, 9) g');
select failure('insert into u select g, in_sql() from generate_series(1, 9) g');
select failure('insert into u select g, writes(g) from generate_series(1, 9) g');
select failure('insert into u select g, 0 from generate_series(1, 9) g returning reads()');
select failure('with w as (insert into u select g, reads() from generate_series(1, 9) g returning k) insert into side table w');
select failure('insert into days select date ''2001-02-01'' + g, german() from generate_series(1, 9) g');

-- That of a routine's own write keeps the routine's context.
select failure('insert into u select g, writes(g / 12) from generate_series(11, 19) g');
select failure('insert into side select nests() + g from generate_series(1, 9) g');

-- Triggers.
create function looks() returns trigger language plpgsql as $$ begin perform from side; return new; end $$;
create trigger looks after insert on u for each row execute function looks();
select failure('insert into u select generate_series(1, 9)');
create or replace trigger looks before insert on u for each row execute function looks();
select failure('insert into u select generate_series(1, 9)');
