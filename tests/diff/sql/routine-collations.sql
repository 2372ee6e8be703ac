-- A routine compares strings by the collation of its arguments, whatever it returns.
create collation blind (provider = icu, locale = 'und-u-ks-level1', deterministic = false);
create table city (id int primary key, name text collate blind, de text collate "de-x-icu", sv text collate "sv-x-icu", c text collate "C");
insert into city values (1, 'Köln', 'ä', 'z', 'é'), (2, 'Bonn', 'Z', 'ä', 'e');
create function eq(x text, y text) returns bool immutable language sql as $$ select x = y $$;
create function lt(x text, y text) returns bool immutable language plpgsql as $$ begin return x < y; end $$;
create function capital(x text) returns int immutable language sql as $$ select ascii(upper(x)) $$;
select id, eq(name, 'KOLN'), eq('KOLN', name), eq(name, 'KOLN' collate "C"), eq(name || '', 'bonn') from city;
select id, lt(de, 'b'), lt(sv, 'b'), lt(de, sv), lt(de, sv collate "de-x-icu"), lt(de collate "sv-x-icu", 'b') from city;
select id, capital(c), capital(coalesce(c, '')), capital(case when id > 0 then c end), capital(c::name), capital(c collate "default") from city;
select bool_and(lt('a' collate "de-x-icu", 'B')), bool_and(lt('a' collate "C", 'B')) from city;
select id, (select eq(name, 'koln')), eq((select name), 'koln') from (select * from city) c;
select id, e from city, eq(name, 'koln') e;
-- The collation of the result is not that of the arguments.
create domain german as text collate "de-x-icu";
create function first_of(x text, y text) returns german language plpgsql as $$ begin return least(x, y); end $$;
select first_of('a', 'B'), first_of('a' collate "sv-x-icu", 'B');
-- Standard bodies have their collations from the start.
create function fixed_lt(x text, y text) returns bool return x < y;
create function fixed_least(x text, y text) returns text return least(x, y);
select id, fixed_lt(de, 'b'), fixed_least(de, 'b') from city;
-- Other kinds of calls.
create function ranks(x text) returns setof int stable language sql as $$ select 1 where x < 'b' $$;
select id, ranks(de) from city;
select id, r from city, ranks(de) r;
create function both_ways(x text, out below bool, out low text) language sql as $$ select x < 'b', least(x, 'b') $$;
select id, b.*, both_ways(de) from city, both_ways(de) b;
create function ascends(variadic l text[]) returns bool language plpgsql as $$ begin return l[1] < l[2]; end $$;
create function any_lt(x anyelement, y anyelement) returns bool language sql as $$ select x < y $$;
create function through(x text) returns bool language plpgsql as $$ begin return lt(x, 'b'); end $$;
select id, ascends(de, 'b'), ascends(variadic array[de, 'b']), any_lt(de, 'b'), any_lt(array[de], '{b}'),
    through(de), lt(y => 'b', x => de) from city;
create operator <<< (leftarg = text, rightarg = text, function = lt);
select id, de <<< 'b', de <<< any (array['b']), de <<< all (select 'b'), 'b' <<< any (select de) from city;
create function count_low(n int, x text) returns int language sql as $$ select n + (x < 'B')::int $$;
create aggregate lows(text) (sfunc = count_low, stype = int, initcond = 0);
select lows(de), lows(de collate "C"), lows('a' order by de) from city;
select id, lows(de) over (order by sv), lows('a') over (order by sv) from city;
create procedure check_low(x text, inout r bool) language sql as $$ select x < 'B' $$;
call check_low('a' collate "de-x-icu", null);
call check_low('a', null);
-- Stored expressions.
create table word (w text collate "de-x-icu" check (lt(w, 'X')), low bool generated always as (lt(w, 'M')) stored);
create unique index on word (lt(w, 'M'));
insert into word values ('a'), ('n') returning *;
insert into word values ('B');
insert into word values ('y');
set enable_seqscan = off;
select w from word where lt(w, 'M') = true;
select w from word where lt(w collate "C", 'M') = true;
reset enable_seqscan;
create domain early as text collate "de-x-icu" check (lt(value, 'M'));
select 'a'::early;
-- Each kind of variable.
create function variables(x text) returns bool[] language plpgsql as $$
declare
    plain text := 'a'; list text[] := '{a}'; own text collate "C" := 'a'; typed city.name%type := 'a'; called bool;
    with_argument cursor (y text) for select y < 'B'; fetched bool; chosen bool;
begin
    call check_low(plain, called);
    open with_argument('a'); fetch with_argument into fetched; close with_argument;
    case plain when 'A' then chosen := true; else chosen := false; end case;
    return array[plain < 'B', list[1] < 'B', own < 'B', typed = 'A', called, fetched, chosen];
end $$;
select variables(''), variables('' collate blind);
create function fields() returns setof bool[] language plpgsql as $$
declare
    r record; other record; whole city; c cursor for select name from city where id = 1;
begin
    for r in select name, de from city order by id loop
        other := r;
        return next array[r.name = 'KOLN', r.de < 'b', eq(r.name, 'koln'), other.name = 'koln'];
    end loop;
    select * into whole from city where id = 1;
    select name into r from city where id = 1;
    r.name := 'Ulm';
    return next array[whole.name = 'koln', r.name = 'ULM'];
    execute 'select name collate "C" as name from city where id = 1' into r;
    update city set id = id where id = 1 returning name into other;
    return next array[r.name = 'koln', other.name = 'koln'];
    for fetched in c loop return next array[fetched.name = 'koln']; end loop;
end $$;
select * from fields() with ordinality;
create function renumber() returns trigger language plpgsql as $$ begin if new.name = 'ULM' then new.id := 99; end if; return new; end $$;
create trigger renumber before insert on city for each row when (eq(new.name, 'ulm')) execute function renumber();
insert into city values (3, 'Ulm') returning id;
-- A record keeps the collations of its fields wherever it is passed as one value.
create function first_is_koln(r record) returns bool language plpgsql as $$ begin return r.f1 = 'KOLN'; end $$;
create function name_is_koln(r record) returns bool language plpgsql as $$ begin return r.name = 'KOLN'; end $$;
create function sql_pair(n int) returns record language sql as $$ select name, de from city where id = n $$;
create function pl_pair(n int) returns record language plpgsql as $$
declare r record;
begin select name, de into r from city where id = n; return r; end $$;
select id, first_is_koln(row(name, id)), first_is_koln(row(name || '', id)), name_is_koln(city) from city;
select id, name_is_koln(s), name_is_koln(sql_pair(id)), name_is_koln(pl_pair(id)) from (select id, name from city offset 0) s;
create function whole_records(x text) returns setof bool[] language plpgsql as $$
declare
    r record; other record; inner_row record;
begin
    r := row(x, 'ä'::text collate "sv-x-icu", 1);
    return next array[r.f1 = 'KOLN', r.f2 < 'b', first_is_koln(r)];
    r.f3 := 2;
    other := coalesce(r, r);
    return next array[r.f1 = 'KOLN', other.f1 = 'KOLN'];
    r := (select s from (select name, de from city where id = 1) s);
    return next array[r.name = 'KOLN', r.de < 'b'];
    r := sql_pair(1);
    other := pl_pair(1);
    return next array[r.name = 'KOLN', other.name = 'KOLN', other.de < 'b'];
    select row(name) as nested into r from city where id = 1;
    inner_row := r.nested;
    return next array[inner_row.f1 = 'KOLN'];
    r := row(x);
    other := row('KOLN'::text collate blind);
    return next array[r = other, r <> other, r is distinct from other];
end $$;
select * from whole_records('Köln' collate blind) with ordinality;
select id, row(name, de), to_json(row(name, de)), row(de) = row('ä'::text), row(de)::record *= row(de collate "C")::record from city;
-- So it does when the caller compares it.
insert into city values (4, 'KOLN', 'a', 'a', 'a'), (5, 'koln', 'A', 'a', 'a'), (6, null, null, null, null);
create function german_of(n int) returns record language sql as $$ select de from city where id = n $$;
create function name_of(n int) returns record language plpgsql as $$
declare r record;
begin select name, 1 as one into r from city where id = n; return r; end $$;
create function names() returns setof record language sql as $$ select name, 1 from city $$;
create function plain_of(n int) returns record language sql as $$ select n % 2, 'x'::text $$;
select german_of(1) < german_of(2), name_of(1) = name_of(4), row(german_of(1)) < row(german_of(2)), array[german_of(1)] < array[german_of(2)];
select german_of(id) from city where de is not null order by 1;
select id, rank() over (order by german_of(id)), count(*) over (partition by name_of(id)) from city;
select count(distinct name_of(id)), array_agg(id order by german_of(id), id) from city;
select count(*) from city group by name_of(id);
select count(*) from (select distinct name_of(id) from city) s;
select count(*) from (select distinct n from (select names() n) a) s;
select count(*) from (select name_of(1) union select name_of(4)) s;
select count(*) from city a join city b on name_of(a.id) = name_of(b.id);
select name_of(4) in (select name_of(1)), name_of(4) = any (array[name_of(1)]), greatest(german_of(1), german_of(2)), name_of(1) is distinct from name_of(5);
select distinct plain_of(id), to_json(plain_of(id))::text, plain_of(id) = row(1, 'x'::text) from city order by 1;
do $$ declare a record; b record; begin
    select row(name) as n into a from city where id = 1;
    select row(name) as n into b from city where id = 4;
    assert a = b and a.n = b.n;
end $$;
-- A volatile key of GROUP BY is computed once for each row.
create sequence calls;
create function counted(x text) returns text language plpgsql as $$ begin perform nextval('calls'); return x; end $$;
select length(counted(name)), count(*) from city group by counted(name) having counted(name) is not null order by counted(name);
select currval('calls');
-- So is the key of a window.
create function counted_row(n int) returns record language plpgsql as $$ begin perform nextval('calls'); return german_of(n); end $$;
select counted(de), rank() over (order by counted(de)) from city;
select counted_row(id), rank() over (order by counted_row(id)) from city order by id;
select currval('calls');
-- The limits of ICU do not apply to output parameters.
create function parts(x int, out a int, out b int) language plpgsql as $$ begin a := x % 2; b := 1; end $$;
select array_agg(parts(id) order by parts(id)), array_agg(distinct parts(id)), mode() within group (order by parts(id)) from city;
select x, (select x) from (select parts(id) x from city) s group by x;
