-- Conditions and routines do not fail for rows that PostgreSQL never passes to them.
create table reading (id int primary key, unit text, value text);
insert into reading select i, case when i % 5 > 0 then 'kg' end, case when i % 5 > 0 then i::text else '?' end from generate_series(1, 200) i;
-- A condition that is null drops its row.
select count(*) from reading where unit = 'kg' and value::int > 9;
select id from reading where id = 5 and unit = 'kg' and value::int > 9;
select count(*) from reading where nullif(value, '?') <> '' and value::int > 9;
select count(*) from (select from reading group by id having max(unit) = 'kg' and max(value)::int > 9) x;
select count(b.id) from reading a left join reading b on a.id = b.id and a.unit >= b.unit and a.value::int >= b.id;
set enable_hashjoin = off;
set enable_nestloop = off;
select count(b.id) from reading a full join reading b on a.id = b.id and a.unit >= b.unit and a.value::int >= b.id;
reset all;
select count(*) from reading a join reading b on a.unit >= b.unit and a.value::int > b.id;
select count(*) from reading where exists (select where unit = 'kg' and value::int > 9);
delete from reading where unit = 'kg' and value::int > 198;
insert into reading values (5) on conflict (id) do update set unit = 'g' where reading.unit = 'kg' and reading.value::int > 0;
merge into reading using (values (4), (5)) v (n) on id = n when matched and unit = 'kg' and value::int > 0 then update set unit = 'kg';
create index on reading (id) where unit = 'kg' and value::int > 9;
-- As a value, AND needs its second operand.
select unit = 'kg' and value::int > 9 from reading where id = 5;
select case when unit = 'kg' and value::int > 9 then 1 end from reading where id = 5;
-- Each way in which a routine can fail.
create function fails(n int, how text) returns bool stable language plpgsql as $$
begin
    if n < 4 then return true; end if;
    case how
    when 'raise' then raise 'no';
    when 'code' then raise sqlstate 'ZZ123';
    when 'assert' then assert false;
    when 'strict' then select 1 into strict n where false;
    when 'return' then null;
    end case;
end $$;
select how, array(select g from generate_series(1, 9) g where fails(g, how) limit 3),
    exists (select from generate_series(1, 9) g where fails(g, how)) from unnest('{raise,code,assert,strict,return,case}'::text[]) how;
select g from generate_series(1, 9) g where fails(g, 'code') limit 4;
begin;
declare c cursor for select fails(g, 'raise') from generate_series(1, 9) g;
fetch 3 from c;
fetch c;
rollback;
select sum((select count(fails(id - 190, 'raise')) from reading where length(value) + id = g)) from generate_series(1, 150) g;
create function descend(depth int) returns int stable language plpgsql as $$
begin
    if depth >= 30 then raise 'too deep'; end if;
    return (array(select descend(depth + g) from generate_series(1, 2) g))[1];
end $$;
select descend(0);
-- COST orders conditions.
select count(*) from reading where fails(id, 'raise') and id + 1 + 1 < 6;
select count(*) from reading a join reading b on fails(a.id + b.id, 'raise') and a.id + b.id < 4;
select id from reading group by id having fails(max(id), 'raise') and max(id) + 0 < 3;
create function is_few(n int) returns bool cost 5 language plpgsql as $$ begin return n < 4; end $$;
select count(*) from reading where fails(id, 'raise') and is_few(id);
alter function is_few cost 500;
select count(*) from reading where is_few(id) and fails(id, 'raise');
create function matches(x text, pattern text) returns bool language sql as $$ select x ~ pattern $$;
create function is_number(x text) returns bool language sql as $$ select matches(x, '^\d+$') $$;
select count(*) from reading where is_number(value) and value::int > 9;
-- An expensive routine follows ORDER BY and LIMIT.
select id, fails(id, 'raise') from reading order by -id desc limit 2 offset 1;
select fails(min(id), 'raise') from reading group by value order by min(id) limit 3;
select fails((row_number() over (order by id))::int, 'raise') from reading order by -id desc limit 3;
select * from (select id, fails(id, 'raise') from reading) x order by -id desc limit 3;
select fails(id, 'raise') from reading order by 1 limit 1;
