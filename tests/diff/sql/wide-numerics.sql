-- Numerics on both sides of 63, 64, 120 and 127 bits, where the arithmetic changes between machine words and GMP.
create table w (id serial primary key, v numeric);
insert into w (v) select sign * (2::numeric ^ bits + step)::numeric(60) * unit
    from unnest(array[0, 32, 63, 64, 72, 120, 127]) bits, unnest(array[-1, 0]) step, unnest(array[1, -1]) sign, unnest(array[1, 0.01, 1e-20]) unit
    order by bits, step, sign, unit;
select a.id, md5(string_agg(concat_ws(' ', a.v + b.v, a.v - b.v, a.v * b.v, a.v / nullif(b.v, 0), a.v < b.v, a.v = b.v), ',' order by b.id))
    from w a, w b group by a.id order by a.id;
select id % 7, sum(v), avg(v), min(v), max(v), count(distinct v), sum(v / 7), var_pop(v) from w group by 1 order by 1;
select sum(abs(v)), sum(v * v), avg(1 / nullif(v, 0)) from w;
select id from w order by v desc, id limit 9;
select upper(t), lower(t), t ilike '%Z[a%', t not ilike 'é%' from unnest(array['az[A', 'AZ[aé', 'Éa', '', '@`{ and more']) t;
-- A batch of nulls behind one of mixed scales has an empty dictionary.
select count(*), sum(e) from generate_series(1, 30000) b left join
    (select case when g > 1024 then g end k, case when g <= 1024 then trim_scale(g / 10.0) end e from generate_series(1, 4000) g) s on s.k = b;
