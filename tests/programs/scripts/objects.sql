-- Kinds of objects that sql/every-object.sql lacks, for comparing the descriptions of linera-sql and psql.
create extension pg_trgm;
create type mood as enum ('sad', 'glad');
create type pair as (x int, y text collate "C");
create type span as range (subtype = int);
comment on type mood is 'how one feels';
create domain positive as int not null default 1 constraint above_zero check (value > 0);
comment on constraint above_zero on domain positive is 'no zero';
create collation german (provider = icu, locale = 'de');
create role clerk in role pg_monitor connection limit 2;
alter role clerk set work_mem = '8MB';

create function touch() returns trigger language plpgsql as $$
begin
    return new;
end $$;
create function twice(a int) returns int language sql immutable parallel safe return a * 2;
create function twice(a text, b bigint[]) returns text language sql security definer as 'select a || a';
create function near(mood, mood) returns bool language sql as 'select true';
create function rank_of(mood) returns int language sql as 'select 1';
create procedure tidy(inout n int) language sql as 'select 1';
comment on function twice(int) is 'doubles';
revoke execute on function twice(int) from public;
create aggregate total(int) (sfunc = int4pl, stype = int);
create operator <+> (leftarg = mood, rightarg = mood, function = near);
create operator <+> (rightarg = mood, function = rank_of);
create cast (mood as int) with function rank_of as assignment;
create cast (pair as text) with inout;
create text search dictionary plain_words (template = simple, stopwords = english);
create text search configuration mine (copy = english);

create table owner (id int primary key, name text collate german, m mood, p positive) with (fillfactor = 70);
create table sale (id int, day int, owner int references owner, check (id > 0), primary key (id, day)) partition by range (day);
create table sale_1 partition of sale for values from (0) to (9);
create table sale_2 partition of sale for values from (9) to (99) partition by hash (id);
create table sale_2a partition of sale_2 for values with (modulus 1, remainder 0);
create table sale_rest partition of sale default;
create table bare (a int) partition by list (a);
create table receipt (id int, day int, foreign key (id, day) references sale);
create index sale_by_owner on sale (owner);
create trigger on_sale before insert on sale for each row execute function touch();
create trigger sleeping after update of name on owner for each row when (new.id > 1) execute function touch();
create trigger waking before delete on owner execute function touch();
create trigger always after insert on owner execute function touch();
alter table owner disable trigger sleeping, enable always trigger always, replica identity full, alter name set statistics 50;
comment on trigger waking on owner is 'wakes';
create statistics owner_some (ndistinct) on id, name from owner;
create statistics owner_all on id, m from owner;
create table booking (room int, during int4range, code int unique deferrable, exclude using gist (during with &&), unique nulls not distinct (room));
cluster booking using booking_room_key;
create unlogged table scratch (a int);
create table heir (b int) inherits (scratch);
create rule keep as on delete to scratch do instead nothing;
create view guarded with (security_barrier) as select id, name from owner where id > 0 with local check option;
create rule quiet as on delete to guarded do instead nothing;
create trigger instead instead of update on guarded for each row execute function touch();
create materialized view counted as select m, count(*) from owner group by m;
create unique index on counted (m);
