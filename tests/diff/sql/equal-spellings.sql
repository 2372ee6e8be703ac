-- Values that are equal in one type and distinct in another, in each form of query that groups, hashes or looks them up.
create extension citext;
create collation blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create table many (id int primary key, t text, v varchar, p char(8), c citext, b text collate blind, n numeric);
insert into many select i, s, s, s, s, s, round(i / 3, i % 3) from generate_series(0, 1499) i, concat(('{k,K,k}'::text[])[i % 3 + 1], i / 3, repeat(' ', i % 3 / 2)) s;
create table few as select * from many where id in (3, 4, 5, 7, 11);
create index on many (t); create index on many (v); create index on many (p); create index on many (c); create index on many (b); create index on many (n);
analyze many, few;
create function answer(s text) returns text language plpgsql as $$
begin
    execute s into s;
    return s;
exception when syntax_error_or_access_rule_violation or invalid_text_representation then
    return null;
end $$;
create function answers(form text) returns table (x text, y text, answer text) language sql as $$
    select x, y, answer(format(form, x, y, left(x, 1)))
    from unnest('{t,v,p,c,b,n,t::citext,c::text,t::bpchar,n::text}'::text[]) x, unnest('{t,v,p,c,b,n,t::citext,c::text,t::bpchar,n::text}'::text[]) y $$;

select * from answers('select sum(id) from many where %s in (select %s from few)');
select * from answers('select sum(id) from many m where exists (select from few f where m.%s = f.%s)');
select * from answers('select sum(id) from many where %s not in (select %s from few)');
select * from answers('select sum(id) from few f where not exists (select from many m where m.%s = f.%s and m.id <> f.id)');
select * from answers('select sum(m.id) from many m join few f on m.%s = f.%s');
select * from answers('select sum(m.id) from few f left join many m on m.%s = f.%s where f.%2$s = ''k1''');
select * from answers('select count(*) from few f left join (select distinct %3$s from many where id %% 3 <> 1) m on m.%1$s = f.%2$s');
select * from answers('select sum((select count(*) from few f where m.%s = f.%s)) from many m');
select * from answers('select sum(k) from few f join (select %3$s, count(*) over (partition by %3$s) k from many) m on m.%1$s = f.%2$s');
select * from answers('with w as (select *, count(*) over (partition by %3$s) k from few)
                       select sum(m.k + f.k) from w m, w f where m.%1$s = ''k1'' and f.%2$s = ''k1''');
select * from answers('select count(*) from (select from many group by %s, %s) g');
select * from answers('select array(select id from many where %s = ''k1'' order by %s collate "en-x-icu" desc, id)');
select * from answers('select count(*) from (select distinct on (%2$s collate "en-x-icu") id from many where %1$s = ''k1'' order by %2$s collate "en-x-icu") g');
select * from answers('select array(select count(*) from many group by %s, %s collate "en-x-icu" order by %2$s collate "en-x-icu", 1 limit 9)');

-- A parameter matches the constant of an index only if it is spelled the same.
create index on many ((date '2021-01-01' + id + interval '1 month')); create index on many (((id * 1.0)::text));
prepare due (interval) as select id from many where date '2021-01-01' + id + $1 = '2021-03-01';
execute due ('1 month');
execute due ('30 days');
select id from many where (id * 1.0)::text = '1.0';
select id from many where (id * 1.00)::text = '1.00';
