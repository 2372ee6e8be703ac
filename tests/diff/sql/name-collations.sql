-- A value of type name has the collation C, in which only A to Z have a case, unless it comes from a string with another one.
create table n (x name, t text, l name[]);
insert into n values ('É', 'É', '{É}');
select lower(x), lower(t::name), lower(x::text), lower('É'::name), lower(t || 'É'::name), lower(l[1]), lower(('{É}'::name[])[1]),
    lower('É'::text::name), lower(format('%s', x)), lower(1::name || t), lower('É'::name collate "default"), lower((select 'É'::name)) from n;
select 'É'::name ilike 'é', 'É'::name ~* 'é', t ilike 'é'::name, t::name ilike 'é' from n;
select pg_collation_for(t::name), pg_collation_for(current_user), pg_collation_for(current_database()), pg_collation_for(pg_get_userbyid(10)),
    pg_collation_for(current_schemas(true)), pg_collation_for(x::text), pg_collation_for(1::name), pg_collation_for(null::name) from n;
prepare p(name) as select lower($1);
execute p('É');
-- So have the columns that are computed from it.
select lower(v) from (values ('É'::name), ('Ä')) s (v);
select lower(v) from (select 'É'::name union select 'Ä'::name) s (v);
select lower(a), lower(b), lower(c) from (select t::name, x::text, 'É'::name from n) s (a, b, c);
with s (v) as (select 'É'::name) select lower(v) from s;
with recursive s (v, i) as (select 'É'::name, 1 union all select v, i + 1 from s where i < 2) select lower(v) from s;
select lower(v) from unnest('{É}'::name[]) s (v);
create table m as select 'É'::name a, current_user u, x, t::name tn, x::text xt, 'É'::name::text ct from n;
create view v as select 'É'::name a, t::name tn, x::text xt from n;
create or replace view v as select 'É'::name a, t::name tn, x::text xt from n;
select lower(a), lower(tn), lower(xt) from v;
select attrelid::regclass, attname, attcollation from pg_attribute where attrelid in ('m'::regclass, 'v'::regclass) and attnum > 0;
create index on n (lower(t || ''::name));
set enable_seqscan = off;
select t from n where lower(t || ''::name) = 'É';
reset enable_seqscan;
-- Routines.
create function pl_low(x name) returns text language plpgsql as 'begin return lower(x); end';
create function sql_low(x name) returns text language sql as 'select lower(x)';
create function standard_low(x name) returns text return lower(x);
create function local_low() returns text language plpgsql as $$ declare x name := 'É'; begin return lower(x); end $$;
create function local_low(y text) returns text language plpgsql as $$ declare x name := 'É'; begin return lower(x); end $$;
select pl_low('É'), pl_low(x), pl_low(t), sql_low('É'), sql_low(x), sql_low(t), standard_low('É'), standard_low(t), local_low(), local_low(t) from n;
-- The collation of a default value does not count.
create function pl_below(y text default 'a' collate "en-x-icu") returns bool language plpgsql as $$ begin return y < 'B'; end $$;
create function sql_below(x text, y text default 'a' collate "en-x-icu") returns bool language sql as $$ select y < x $$;
create function echo(y text default 'a' collate "en-x-icu") returns text language plpgsql as $$ begin return y; end $$;
select pl_below(), sql_below('B'), sql_below('B' collate "de-x-icu"), sql_below(x => 'B' collate "C"), echo() < 'B', pg_collation_for(echo());
