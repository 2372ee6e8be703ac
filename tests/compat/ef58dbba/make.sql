-- What ef58dbba stores and 1f179565 did not, as far as PostgreSQL 15 has it too. Run once, by that version.
\set ON_ERROR_STOP on
create role author; create role guest;
create database coded;
\connect coded
create extension ltree; create extension cube; create extension earthdistance; create extension tablefunc;
create extension moddatetime; create extension intarray; create extension fuzzystrmatch;

-- Routines of each form, and what depends on them
create schema lib;
grant usage on schema lib to public;
create type level as enum ('low', 'high');
create type pair as (a int, b text);
create function lib.gross(net numeric, rate numeric default 0.19) returns numeric immutable strict parallel safe cost 7 return round(net * (1 + rate), 2);
create function lib.folded(t text) returns text immutable language plpgsql as $$ begin return lower(btrim(t)); end $$;
create function lib.folded(n int) returns text immutable language sql as 'select to_hex(n)';
create function lib.is_even(n int) returns bool immutable return n % 2 = 0;
create domain even as int check (lib.is_even(value));
create table goods (id int primary key, name text not null default lib.folded(255), net numeric check (lib.gross(net) < 1000), lot even, l level default 'low',
    gross numeric generated always as (lib.gross(net)) stored);
create unique index goods_name on goods (lib.folded(name));
create index goods_even on goods (net) where lib.is_even(id);
insert into goods (id, name, net, lot) select i, ' Item ' || i, i * 1.5, i * 2 from generate_series(1, 100) i;
create function cheaper(most numeric) returns setof goods stable rows 10 begin atomic select * from goods where gross < most and l = 'low' order by id; end;
create procedure add_item(inout id int, name text, net numeric default 1) begin atomic insert into goods (id, name, net) values (id, name, net) returning id + 1; end;
create function firsts(variadic a anyarray, out head anyelement, out n int) language sql as 'select a[1], cardinality(a)';
create function pairs(n int) returns table (p pair, l level) language plpgsql as $$
declare g record;
begin
    for g in execute 'select * from generate_series(1, $1) i' using n loop
        begin p := row(6 / (g.i - 2), 'ü' || g.i); l := 'low'; exception when division_by_zero then p := null; l := 'high'; end;
        return next;
    end loop;
end $$;
create function shout(text) returns text immutable strict language internal as 'upper';
create table steps (n int);
create procedure in_steps() language plpgsql as $$ begin for i in 1..4 loop insert into steps values (i); if i % 2 = 0 then commit; else rollback; end if; end loop; end $$;
create function lib.product_step(s numeric, n numeric) returns numeric immutable strict return s * n;
create function lib.product_end(s numeric) returns text immutable return 'x' || s;
create aggregate product(numeric) (sfunc = lib.product_step, stype = numeric, initcond = '1', finalfunc = lib.product_end);
create table vault (id int primary key, v text);
insert into vault values (1, 'one'), (2, 'two');
create function peek() returns text security definer set search_path = public, pg_temp language sql as $$ select current_user || count(*) from vault $$;
alter table vault owner to author; alter function peek owner to author;
revoke execute on function peek, pairs from public; grant execute on function peek to guest;
alter table vault enable row level security; grant select on vault to guest;
create policy evens on vault using (lib.is_even(id));
comment on function lib.gross is 'with tax';

-- Operators and casts
create function lib.alike(a text, b text) returns bool immutable return lib.folded(a) = lib.folded(b);
create operator === (function = lib.alike, leftarg = text, rightarg = text, commutator = ===);
create operator lib.!! (function = lib.is_even, rightarg = int);
create function lib.rank(l level) returns int immutable return case l when 'low' then 1 else 9 end;
create cast (level as int) with function lib.rank as assignment;
create cast (varchar as level) with inout as implicit;
create view offers as select id, l::int as rank, operator(lib.!!) id as is_even, (select product(net) from cheaper(6)) from goods where name === 'ITEM 7';
create materialized view totals as select product(net) from goods where id < 4;
alter table goods rename to item; alter function lib.is_even rename to halves; alter type level rename value 'high' to 'top'; alter type level add value 'high';

-- Triggers
create table note (id int primary key, gone int, body text, words tsvector, changed timestamp default '2001-01-01');
alter table note drop gone;
create table trail (n int generated always as identity primary key, what text);
create function tell() returns trigger language plpgsql as $$
begin insert into trail (what) values (concat_ws(' ', tg_name, tg_when, tg_level, tg_op, tg_table_name, tg_argv[0])); return coalesce(new, old); end $$;
create function tally() returns trigger language plpgsql as $$
begin insert into trail (what) select 'tally ' || (select sum(length(body)) from was) || ' ' || sum(length(body)) from now; return null; end $$;
create function no_gaps() returns trigger language plpgsql as $$
begin if (select max(id) <> count(*) from note) then raise 'a gap' using errcode = 'LN001'; end if; return null; end $$;
create trigger a_same before update on note for each row execute function suppress_redundant_updates_trigger();
create trigger b_words before insert or update on note for each row execute function tsvector_update_trigger(words, 'pg_catalog.english', body);
create trigger c_time before update on note for each row execute function moddatetime(changed);
create trigger d_body after update of body on note for each row when (old.body is distinct from new.body and lib.halves(new.id)) execute function tell('it''s');
create trigger e_tally after update on note referencing old table as was new table as now execute function tally();
create constraint trigger f_gaps after insert or delete on note deferrable initially deferred for each row execute function no_gaps();
create trigger g_off before insert on note for each row execute function tell();
create trigger h_replica before delete on note for each row execute function tell();
create trigger i_empty before truncate on note execute function tell();
alter table note disable trigger g_off, enable replica trigger h_replica, enable always trigger i_empty;
create view notes as select id, body from note;
create trigger instead instead of insert on notes for each row execute function tell();
insert into note (id, body) values (1, 'running dogs'), (2, 'sleeping cats'), (3, 'birds');

-- Partitions and inheritance. A row must stay in the partition that its hash has chosen.
create table reading (taken date, sensor int references item, value int check (value >= 0), primary key (taken, sensor)) partition by range (taken);
create table reading_old partition of reading for values from (minvalue) to ('2020-01-01');
create table reading_2020 partition of reading for values from ('2020-01-01') to ('2021-01-01') partition by hash (sensor);
create table reading_2020_0 partition of reading_2020 for values with (modulus 2, remainder 0);
create table reading_2020_1 partition of reading_2020 for values with (modulus 4, remainder 1);
create table reading_2020_3 partition of reading_2020 for values with (modulus 4, remainder 3);
create table reading_2021 (value int constraint reading_value_check check (value >= 0), gone text, sensor int not null, taken date not null);
alter table reading_2021 drop gone;
alter table reading attach partition reading_2021 for values from ('2021-01-01') to ('2022-01-01');
create table reading_2022 partition of reading for values from ('2022-01-01') to ('2023-01-01');
create table reading_rest partition of reading default;
create index reading_value on reading (value);
insert into reading select date '2019-06-01' + i * 5, i % 50 + 1, i from generate_series(1, 300) i;
alter table reading detach partition reading_2022;
create trigger told after insert on reading for each row execute function tell();
create table alarm (taken date, sensor int, foreign key (taken, sensor) references reading on delete cascade);
insert into alarm select taken, sensor from reading where value in (1, 60, 130);
create table tagged (l level, name text) partition by list (l);
create table tagged_low partition of tagged for values in ('low', null);
create table tagged_top partition of tagged for values in ('top') partition by range (lib.folded(name), length(name));
create table tagged_a partition of tagged_top for values from ('a', 0) to ('m', maxvalue);
insert into tagged values ('low', 'x'), (null, 'y'), ('top', 'Bee');
create table hashed (t text, b bigint, u uuid, n numeric, at timestamptz) partition by hash (t, b, u, n, at);
do $$ begin for i in 0..2 loop execute format('create table hashed_%s partition of hashed for values with (modulus 3, remainder %1$s)', i); end loop; end $$;
insert into hashed select 't' || i, i * 5000000000, md5(i::text)::uuid, i * 0.25, timestamptz '2020-01-01 00:00+00' + i * interval '1 hour' from generate_series(1, 30) i;
create table town (name text primary key, people int default 1 check (people > 0), constraint small check (people < 1000) no inherit);
create table port (depth int);
create table capital (country text, check (people >= 1000)) inherits (town, port);
insert into town values ('Aa', 10); insert into capital values ('Bb', 5000, 12, 'B');
alter table town add founded int default 1200;

-- New types, as values and as keys
create table shapes (path ltree primary key, q lquery, words ltxtquery, c cube unique, e earth, x xml, t tid, ints int[], acl aclitem, f regprocedure, o regoperator,
    name information_schema.sql_identifier);
insert into shapes select ('top.b' || i % 4 || '.n' || i)::ltree, '*.b1.*{1}', 'b2 & !n2', cube(array[i - 20, 0], array[i, i % 3]), ll_to_earth(i, -i),
    xmlelement(name n, xmlattributes(i as id), 'a < ' || i), format('(%s,7)', i)::tid, array[i, i % 5], 'guest=r/author', 'lib.folded(int)', '===(text,text)', 'Robert' || i
    from generate_series(1, 40) i;
create index on shapes using gist (path); create index on shapes using gist (c); create index on shapes using gin (ints gin__int_ops);
create index on shapes (t); create index on shapes (soundex(name));
create view parsed as select path, x.* from shapes, xmltable('/n' passing x columns id int path '@id', body text path '.') x;
create collation blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create type label as (t text collate blind);
create table labels (l label); create unique index on labels (l); insert into labels values (row('Abc'));

-- Rows for column blocks: each encoding and width, nulls, and a column that was added
create table wide (id int primary key, same int, tiny smallint, mid int, big bigint, price numeric(12, 2), loose numeric, f float8, r real, yes bool, day date, at timestamp,
    span interval, u uuid, kind text, fixed char(4), free text, seldom int);
insert into wide select i, 7, i % 100 - 50, i * 1000, (i % 9 - 4) * 2000000000000000000, (i % 500 - 250) * 1.25, round(i % 10 / 7.0, i % 5), i % 64 / 8.0, i % 4, i % 3 = 0,
    date '2000-01-01' + i, timestamp '1999-12-31' + i * interval '1 min', i % 7 * interval '1 mon 1 day 1 s', md5((i % 5)::text)::uuid, (array['a', 'bb', '', 'ü'])[i % 5],
    lpad(i::text, 4, '0'), 'v' || i, case when i % 97 = 0 then i end from generate_series(1, 3000) i;
create index wide_kind on wide (kind, day) include (price);
alter table wide add added int default 5;
update wide set price = 0, added = 6 where id % 500 = 0; delete from wide where id between 1400 and 1410;
analyze;
