-- Sorting by prefixes, in memory and in runs; quotients of small numerics.
create table k as select i, nullif(i * 7919 % 211 - 100, 5) as n, (i * 31 % 97 - 48) * 1e17::float8 / nullif(i % 13, 0) as f,
    repeat('ab', i % 6) || nullif(i * 17 % 23, 0) as t, (i * 53 % 101 - 50) * 10::numeric ^ (i % 9 * 3 - 12) as x from generate_series(1, 3000) i;
insert into k values (-1, -2147483648, 'nan', '', 'nan'), (-2, 2147483647, '-0', 'é', 1e400), (-3, 0, '-inf', 'ababababab', -1e400), (-4, 0, 0, 'a', 1e-400),
    (-5, 0, 'inf', 'a', '-inf'), (-6, 0, 0, 'a', 9007199254740993), (-7, 0, 0, 'a', 9007199254740992.5);
create view orders as select array(select i from k order by n, i desc) as a, array(select i from k order by f desc nulls last, n nulls first, i) as b,
    array(select i from k order by t desc, n, i) as c, array(select i from k order by x, i) as d, array(select i from k order by i % 2 = 0, n desc, i) as e;
select md5(a::text), md5(b::text), md5(c::text), md5(d::text), md5(e::text) from orders;
set work_mem = '64kB';
select md5(a::text), md5(b::text), md5(c::text), md5(d::text), md5(e::text) from orders;
with v (x) as (select (s * m::numeric * ('1e' || e)::numeric) from unnest('{1,5,7,99,9999,10000,123456789,18446744073709551615}'::numeric[]) m,
    unnest('{-21,-5,-4,-3,-2,-1,0,3}'::int[]) e, unnest('{1,-1}'::int[]) s)
    select md5(string_agg((a.x / b.x)::text, ',' order by a.x::text, b.x::text)), md5(string_agg(a.x::float8::text, ',' order by a.x::text)) from v a, v b;
