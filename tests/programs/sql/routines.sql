-- Routines of every form, and everything that can use one. For dumps, backups and copies.
create schema lib;
create type lib.mood as enum ('sad', 'glad');
create function lib.twice(n int) returns int immutable strict parallel safe language sql as 'select n * 2';
create function lib.twice(t text) returns text immutable language sql return t || t;
create function lib.twice(m lib.mood) returns lib.mood[] immutable language sql return array[m, m];
create function lib.label(m lib.mood default 'glad', variadic rest int[] default '{}', out word text, out size int) stable cost 7 language sql
    as $$select m::text, cardinality(rest)$$;
create domain lib.small as int check (lib.twice(value) < 100);
create table item (id int primary key default lib.twice(4), name text check (lib.twice(name) <> 'nono'), mood lib.mood, size lib.small,
    double int generated always as (lib.twice(id)) stored);
create index item_twice on item (lib.twice(name)) where lib.twice(id) > 0;
create index item_moods on item (lib.twice(mood));
create function items(above int) returns setof item stable rows 5 language sql as 'select * from public.item where id > above';
create function names() returns table (id int, name text) security definer set search_path = public, pg_temp set work_mem = '8MB' language sql
    as 'select id, name from item';
create procedure add_item(n int, inout made text default null) language sql
begin atomic
    insert into item (id, name, mood) values (n, 'item ' || n, 'sad');
    select name from item where id = n;
end;
create function lib.longer(a text, b text) returns text immutable strict language sql return case when length(b) > length(a) then b else a end;
create aggregate lib.longest(text) (sfunc = lib.longer, stype = text, finalfunc = lib.twice);
create view doubled as select lib.twice(id) as id, (select lib.longest(name) from item) as longest from items(0);
create materialized view kept as select lib.twice(name) from item;
create function lib.tidy() returns trigger language plpgsql as $$ begin new.name := trim(new.name); return new; end $$;
create trigger tidy before insert on item for each row when (lib.twice(new.id) > 0) execute function lib.tidy();
alter table item enable row level security;
create policy even on item using (lib.twice(id) % 4 = 0);
comment on function lib.twice(int) is 'Doubles a number.';
comment on procedure add_item is 'Adds one.';
comment on aggregate lib.longest(text) is 'The longest, twice.';
revoke execute on function names() from public;
grant execute on function names() to pg_monitor;
create function lib.fits(t text, m lib.mood) returns bool immutable language sql return length(t) > 0 or m = 'sad';
create operator lib.~~~ (function = lib.fits, leftarg = text, rightarg = lib.mood, restrict = eqsel);
create operator lib.## (function = lib.twice, rightarg = int);
create operator lib.=== (function = texteq, leftarg = text, rightarg = text, commutator = operator(lib.===), hashes);
create function lib.shout(m lib.mood) returns text immutable language sql as $$select upper(format('%s', m))$$;
create cast (lib.mood as text) with function lib.shout(lib.mood);
create cast (varchar as lib.mood) with inout as assignment;
alter table item add check (name operator(lib.~~~) mood);
create view a_loud as select mood::text as word, operator(lib.##) id as id from item;
comment on operator lib.## (none, int) is 'Doubles, too.';
comment on operator lib.=== (text, text) is 'As texteq.';
comment on cast (lib.mood as text) is 'In capitals.';
call add_item(1);
call add_item(20);
