-- A record keeps the types of its fields: their precision, and whether they can be compared.
create table item (n int, price numeric(5, 2), code varchar(3), doc json);
insert into item values (1, 1, 'a', '{"a": 1}'), (1, 1, 'a', '{"a": 2}');
select distinct case when n > 0 then row(n, doc) end from item;
select distinct coalesce(null, row(n, doc)) from item;
select r from (select case when n < 0 then null else row(row(n, doc)) end r from item) s group by r;
select distinct r from (select null::record r union all select row(n, doc) from item) s;
select distinct a from (select array[row(n, doc)] a from item) s;
select distinct a from (select array_agg(row(n, doc)) a from item group by doc::text) s;
select distinct case when doc is not null then row(n, doc::text) end from item;
-- PostgreSQL fails if a routine's record hides such a field. It must never merge the rows.
create function hidden(doc json) returns record language plpgsql as 'begin return row(1, doc); end';
create function hidden_array(doc json) returns record language plpgsql as 'begin return row(1, array[doc]); end';
create function keeps_both(query text) returns bool language plpgsql as $$
declare
    n int;
begin
    execute format('select count(*) from (%s) s', query) into n;
    return n = 2;
exception when undefined_function then
    return true;
end $$;
select keeps_both(format(query, f)) from unnest('{hidden,hidden_array}'::text[]) f, unnest(array[
    'select distinct %s(doc) from item',
    'select distinct %s(doc) from item order by 1',
    'select from item group by %s(doc)',
    'select %1$s(doc) from item union select %1$s(doc) from item',
    'select distinct rank() over (order by %s(doc)) from item',
    'select generate_series(1, count(distinct %s(doc))) from item']) query;
create function priced(code text) returns text language plpgsql as $$
declare
    r record;
    result text := '';
begin
    for r in select i.price, i.code from item i loop
        r.price := 1.005;
        r.code := code;
        r.price := r.price + 0.333;
        result := result || r::text;
    end loop;
    select 1::numeric as price, 'x'::text as code into r;
    r.price := 1.005;
    return result || r::text;
end $$;
select priced('abc');
select priced('abcd');
