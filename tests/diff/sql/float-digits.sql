-- The shortest text of floats: every power of two with its neighbours, powers of ten, ties, and scattered values.
select e, string_agg((2::float8 ^ e * (1 + k * 2::float8 ^ -53))::text, ' ' order by k) from generate_series(-1000, 1000) e, unnest('{-1,0,2}'::int[]) k
 group by e;
select e, string_agg((2::float8 ^ e * (1 + k * 2::float8 ^ -24))::float4::text, ' ' order by k) from generate_series(-140, 126) e,
       unnest('{-1,0,2}'::int[]) k group by e;
select e, ('1e' || e)::float8::text, ('-9.5e' || e)::float8::text, ('1e' || e)::float4::text from generate_series(-37, 37) e;
select i, (2::float8 ^ 50 + i / 4::float8)::text, (2::float8 ^ 54 + i * 4)::text, (2 ^ 21 + i / 4::float8)::float4::text,
       (2 ^ 25 + i * 4)::float4::text from generate_series(1, 100) i;
select e, md5(string_agg(v::text || ' ' || v::float4::text, ' ' order by i))
  from generate_series(-120, 10) e, generate_series(1, 100) i,
       lateral (select (('x' || left(md5(e || ' ' || i), 16))::bit(64)::int8 >> i % 50)::float8 * 2::float8 ^ e) x (v) group by e;
