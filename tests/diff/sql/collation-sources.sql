-- Which operands give an expression its collation. By bytes 'B' is less than 'a'; under ICU it is greater.
create extension hstore;
create collation ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create domain label as text;
create type pair as (n int, word text collate "en-x-icu");
create table t (id int primary key, plain text, l label, icu text collate "en-x-icu", c text collate "C", blind text collate ci, h hstore);
insert into t values (1, 'a', 'a', 'a', 'a', 'a', 'a=>a,B=>B'), (2, 'B', 'B', 'B', 'B', 'B', 'a=>a,B=>B'), (3, 'A', 'A', 'A', 'A', 'A', 'A=>A');
-- The results of CASE do, and its operand does not.
select id from t order by case icu when icu then plain else 'B' end;
select id from t order by case c when c then icu end;
select id from t order by case plain collate "en-x-icu" when plain then plain end;
select id from t order by case plain collate "C" when plain then icu end;
select id from t order by case when icu = icu then plain end;
select id from t order by case icu when icu then array[plain] end;
select id from t order by row(case icu when icu then plain end);
select id, case icu when icu then plain end < 'a', greatest(case icu when icu then l end, 'B'), case blind when blind then plain end = 'a' from t;
select min(case icu when icu then plain end), max(case c when c then icu end), count(distinct case blind when blind then plain end) from t;
select string_agg(plain, '' order by case icu when icu then plain end) from t;
select id, rank() over (order by case icu when icu then plain end), max(case icu when icu then plain end) over () from t;
select case blind when blind then plain end, count(*) from t group by 1;
select distinct case blind when blind then plain end from t;
select id from t where case blind when 'A' then plain end like 'a%';
select upper(case c when c then 'é' end), pg_collation_for(case icu when icu then plain end), pg_collation_for(case c when c then icu end) from t;
select max(min(case s.w when s.w then t.l else 'B' end)) over (order by t.id)
    from t full join (select unnest(array['', (row(1, 'a')::pair).word])) s (w) on t.l = s.w group by t.id;
select id from t order by case (case when id > 0 then icu end) when icu then plain end;
-- The operand keeps its collation for the comparisons.
select id, case blind when 'A' then 1 end, case (case when id > 0 then blind end) when 'A' then 1 end from t;
select id, case blind || left(random()::text, 0) when 'A' then 1 end from t;
select id, case lower(case when id > 0 then blind end) when 'A' then 1 end from t;
-- The key of a subscript does not.
select id from t order by h[icu];
select id from t order by h[plain collate "en-x-icu"];
select x from (select h[icu] from t) s (x) order by x;
select id, h[blind] = 'a', h[icu] < c, h[plain collate "C"] < 'a' collate "en-x-icu", pg_collation_for(h[icu]) from t;
update t set h[icu] = c where id = 3 returning h;
select id from t order by (array[icu])[1];
select id from t order by (array[plain collate "en-x-icu"])[1] || c;
-- Nor do the filter and the keys of an aggregate or a window.
select string_agg(plain, '' order by icu, id) filter (where icu <> 'A') < 'B' from t;
select id, first_value(plain) over (partition by icu order by icu) < 'B' from t;
select id, first_value(plain collate "en-x-icu") over (partition by id) < upper(c) from t;
select id, first_value(plain collate "C") over (partition by id) < upper(icu) from t;
select id, lag(c, 0, plain collate "en-x-icu") over (partition by id) < 'B' from t;
-- Indexes
create unique index on t ((case blind when blind then plain end));
create index on t (id) where case icu when icu then plain end < 'a';
set enable_seqscan = off;
select id from t where case blind when blind then plain end = 'a';
select id from t where case icu when icu then plain end < 'a';
reset enable_seqscan;
-- The collation of a domain replaces that of the value.
create domain sorted as text collate "en-x-icu";
create domain bytes as text collate "C";
select id, c::sorted < 'B', icu::bytes < 'B', icu::label < 'B', (plain collate "C")::sorted < 'B' from t;
select id, c::sorted < icu, icu::bytes < c, pg_collation_for(icu::bytes), upper(('é' || c)::sorted), (c::sorted collate "C") < 'B' from t;
select id, (plain::char(3) collate "C")::sorted < 'B', ((plain collate "C") || '')::sorted < 'B' from t;
select x from (select c::sorted from t) s (x) order by x;
select x from (select icu::bytes from t) s (x) order by x;
