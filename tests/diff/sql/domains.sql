-- Domains: where their constraints are checked, ALTER DOMAIN, arrays of them and below them.
create domain positive as int check (value > 0);
create domain small_positive as positive constraint below_ten check (value < 10) default 5;
create domain code as varchar(3) not null default 'abc' check (value ~ '^[a-z]+$');
create domain price as numeric(6, 2);
create domain pair as int[] check (cardinality(value) = 2);
create domain bad as int check (value);
create domain bad as int check (other > 0);
create domain bad as int check ((select true));
create domain bad as int primary key;
create domain bad as int null not null;
create domain bad as anyelement;
select 3::positive, 3::small_positive + 1, pg_typeof(3::positive)::text, pg_typeof(3::positive + 1)::text, null::positive;
select 0::positive;
select 0::small_positive;
select 10::small_positive;
select null::code;
select 'abcdef'::code, 1.005::price;
select '{1,0}'::positive[];
select array[1, 0]::positive[];
select '{1,2}'::positive[], ('{1,2}'::pair)[2], pg_typeof(('{1,2}'::positive[])[1])::text;
select '{1}'::pair;
select pg_typeof(coalesce(1::positive, 2::positive))::text, pg_typeof(coalesce(1::positive, 2))::text;
create table goods (id positive primary key, n small_positive, c code, p price, two pair, many positive[]);
create index on goods (c, n);
insert into goods (id) values (1);
insert into goods values (2, 9, 'x', 12.345, '{1,2}', '{3,4}');
insert into goods (id) values (-1);
insert into goods (id, c) values (3, null);
insert into goods (id, c) values (3, 'abcd');
insert into goods (id, n) select 3, 20;
update goods set n = n + 1;
update goods set two[3] = 1 where id = 2;
update goods set many[1] = 0 where id = 2;
update goods set two[1] = 7, many[3] = 8 where id = 2;
insert into goods (id) values (1) on conflict (id) do update set n = 11;
select * from goods order by id;
select id from goods where c = 'x' and n > 3;
select sum(n), max(c), avg(p), array_agg(id order by id) from goods;
select g.id, h.c from goods g left join goods h on h.id = g.id + 1 order by 1;
select to_json(id), to_jsonb(p), row_to_json(goods) from goods order by id;
create domain required as int not null;
create table needs (a int, b required);
insert into needs (a) values (1);
alter table goods add column r required;
alter table goods add column r positive default 0;
alter table goods add column r small_positive;
select r from goods;
alter table goods alter p type positive using 0;

-- ALTER DOMAIN looks at the rows, also through domains above.
alter domain positive add constraint not_nine check (value <> 9);
alter domain positive add constraint not_eight check (value <> 8);
alter table goods drop column many;
alter domain positive add constraint not_nine check (value <> 9) not valid;
select 9::small_positive;
alter domain positive validate constraint not_nine;
update goods set n = 1;
alter domain positive validate constraint not_nine;
alter domain positive rename constraint not_nine to never_nine;
prepare nine as select $1::int::positive;
execute nine(9);
alter domain positive drop constraint never_nine;
execute nine(9);
alter domain positive drop constraint never_nine;
alter domain positive drop constraint if exists never_nine;
alter domain price set not null;
update goods set p = 0;
alter domain price set not null;
alter domain price set default 1.5;
insert into goods (id) values (4) returning p;
alter domain price drop default;
insert into goods (id) values (5);
alter domain price drop not null;
begin;
alter domain price add check (value < 100);
select 100::price;
rollback;
select 100::price;
alter domain goods set not null;
alter domain code rename to tag;
select domain_name, data_type, character_maximum_length, numeric_precision, numeric_scale, domain_default, udt_name
  from information_schema.domains where domain_schema = 'public' order by 1;
select column_name, data_type, domain_name, udt_name, is_nullable, character_maximum_length
  from information_schema.columns where table_name = 'goods' order by ordinal_position;
select conname, contypid::regtype::text, pg_get_constraintdef(oid) from pg_constraint
  where contypid <> 0 and connamespace = 'public'::regnamespace order by 1;
select typname, typbasetype::regtype::text, typtypmod, typnotnull, typdefault, typcategory, typlen, typndims
  from pg_type where typtype = 'd' and typnamespace = 'public'::regnamespace order by 1;

-- Over an enum, and below a range.
create type size as enum ('s', 'm', 'l');
create domain large as size check (value > 's');
select 'm'::large, 'm'::large::size = 'm';
select 's'::large;
create type span as range (subtype = positive);
select span(1, 5), '[2,3]'::span @> 2::positive, span_multirange(span(1, 2), span(2, 4));
select '[0,3]'::span;
select rngsubtype::regtype::text, rngmultitypid::regtype::text from pg_range where rngtypid = 'span'::regtype;
create type words as range (subtype = text, multirange_type_name = many_words, collation = "C");
create table shelves (w words primary key, all_of many_words);
insert into shelves values ('[a,f)', '{[a,b), [b,c)}'), (words('f', null), null);
select w, all_of, w @> 'b'::text, upper(w) from shelves order by w;
drop type many_words;
drop type words cascade;
drop domain positive;
drop type size;
drop domain positive cascade;
select to_regtype('small_positive'), to_regtype('span'), to_regtype('span_multirange');
select * from goods order by c, p;

-- Actions of foreign keys obey the domain of the column.
create domain needed as int not null;
create domain checked as int check (value is not null and value < 10);
create table owners (id int unique);
insert into owners values (1), (2), (3), (4), (5);
create table owned (a needed default 5 references owners (id) on delete set null on update cascade,
                    b checked references owners (id) on delete set default on update cascade);
insert into owned values (1, 2);
delete from owners where id = 1;
update owners set id = null where id = 1;
delete from owners where id = 2;
update owners set id = null where id = 2;
update owners set id = 20 where id = 2;
update owners set id = 9 where id = 2;
create table owned_too (a checked references owners (id) on update set null, b needed references owners (id) on update set default);
insert into owned_too values (3, 4);
update owners set id = 7 where id = 3;
update owners set id = 7 where id = 4;
select * from owned, owned_too;

-- A value becomes text by the cast of the base type.
create domain flag as bool;
create domain address as inet;
create domain code as char(4);
select 'a' || true::flag, false::flag || 'a', quote_literal(true::flag), quote_nullable(true::flag), quote_literal(true), true::flag::text;
select 'a' || '10.0.0.1'::address, quote_literal('10.0.0.1'::address), quote_nullable('10.0.0.1'::inet), quote_literal('x'::code);
select concat(true::flag, '10.0.0.1'::address), format('%s %L', true::flag, true::flag), quote_nullable(null::flag);

create domain numbers as int[];
select '{1}'::numbers in ('{1}'::numbers, '{2}'::numbers), '{1}'::numbers not in ('{3}'::numbers, '{2}'::numbers), '{1}'::numbers in ('{1}', '{2}');

-- A new check compares the stored values under its collation.
create domain initial as text;
create table initials as select 'a'::initial i;
alter domain initial add check (value collate "en-x-icu" > 'B');
alter domain initial add check (value collate "en-x-icu" < 'B');

-- A cached plan does not keep the result of a literal's mutable check.
create domain capped as int check (value < current_setting('app.cap')::int);
create type capped_row as (x capped);
set app.cap = 10;
select '{5}'::capped[]::text;
select '{5}'::capped[]::text;
select '(5)'::capped_row::text;
select '(5)'::capped_row::text;
set app.cap = 1;
select '{5}'::capped[]::text;
select '(5)'::capped_row::text;

create domain lap_time as interval minute to second(3);
select interval_type::text from information_schema.domains where domain_name = 'lap_time';
