-- The types of the extension vector. vector-types.out has the answers of pgvector 0.8.1 on PostgreSQL 18.
\pset format unaligned
\pset tuples_only on
\pset null NULL
\set SHOW_CONTEXT never
create extension vector;
select extversion, obj_description(oid) from pg_extension where extname = 'vector';
select typname, typstorage, typinput, typoutput, typreceive, typsend, typarray::regtype from pg_type where typname ~ '^(vector|halfvec|sparsevec)$' order by 1;
-- The result of an expression as text, or its error.
create function try(expression text) returns text language plpgsql as $$
declare result text; detail text;
begin
    execute format('select (%s)::text', expression) into result;
    return result;
exception when others then
    get stacked diagnostics detail = pg_exception_detail;
    return rtrim(format('%s %s %s', sqlstate, sqlerrm, detail));
end $$;
create view dense (type) as values ('vector'), ('halfvec');
create view every (type) as values ('vector'), ('halfvec'), ('sparsevec');

-- Text.
select type, t, try(format('%L::%s', t, type)) from dense, unnest(array['[7]', ' [ -0 , +.5,6. , 2E2,0x10 ] ', '[0.1,16777217,1e-7]', '[0.1,2049,2051,1e-7]',
    '[65519.9]', '[65520]', '[1e-60]', '[7,1e39]', '[nan]', '[-inf]', '', '7', '[]', '[', '[7', '[7,]', '[7 8]', '[7e]', '[-]', '[7]]']) t order by 1 desc, t collate "C";
select t, try(format('%L::sparsevec', t)) from unnest(array['{}/1', ' { 9 : -2.5 , +4:1e3,6:0 } / 9 ', '{1000000000:1}/1000000000', '{}/1000000001', '{}/0',
    '{0:1}/4', '{5:1}/4', '{99999999999999999999:1}/4', '{2:1,2:3}/4', '{2:1e-60}/4', '{2:1e39}/4', '{2:nan}/4', '{2:inf}/4', '[1]', '{2}/4', '{2:1,}/4',
    '{2:1}', '{2:1}/', '{2:1}/4x']) t;
select n, try(format($$vector_dims(('[' || repeat('1,', %s) || '1]')::vector)$$, n - 1)),
    try(format($$l2_norm((select '{' || string_agg(i || ':4', ',') || '}/20000' from generate_series(1, %s) i)::sparsevec)$$, n)) from generate_series(16000, 16001) n;
set extra_float_digits = -3;
select '[0.12345678]'::vector, '[0.12345678]'::halfvec, '{1:0.12345678}/1'::sparsevec;
reset extra_float_digits;

-- Binary.
select vector_send('[1,-2.5]'), halfvec_send('[1,-2.5]'), sparsevec_send('{2:1,5:-2.5}/7');

-- Type modifiers.
select type, m, try(format('array[4, 0]::%s(%s)', type, m)) from every, unnest(array['2', '''2''', '3', '0', '2, 2', '1000000001']) m order by 1, m collate "C";
create domain pair as vector(2);
create table t (k int primary key, v vector(2), h halfvec(2), s sparsevec(2), a vector(2)[], d pair);
select format_type(atttypid, atttypmod), atttypmod from pg_attribute where attrelid = 't'::regclass and attnum > 1 order by attnum;
insert into t values (1, '[1,2]', '[1,2]', '{2:1}/2', '{"[1,2]",NULL}', '[3,4]'), (2, array[5, 6], '[5,6]'::vector, '[5,0]'::halfvec, array['[7,8]'::vector], array[0.5, 1]);
select *, d <-> '[0,0]', vector_send(d) from t order by k;
insert into t (k, v) values (3, '[1]');
insert into t (k, h) select 3, v || v from t;
insert into t (k, s) values (3, '{}/3');
insert into t (k, a) values (3, '{"[1,2]","[1]"}');
insert into t (k, d) values (3, '[1]');
copy t (k, v) from stdin;
3	[1,2,3]
\.
copy t (k, a) from stdin;
3	{[1]}
\.
prepare put (vector) as insert into t (k, v) values (3, $1);
execute put ('[1]');
create view narrowed as select v::vector(1), array[h]::halfvec(2)[] as hs, '{}/2'::sparsevec(2) from t;
select pg_get_viewdef('narrowed') ~ 'v::vector\(1\).*::halfvec\(2\)\[\].*::sparsevec\(2\)';
select v from narrowed;
alter table t alter s type sparsevec(3);
select vector_typmod_in('{5}'), vector_in('[1]', 0, 1);

-- Casts.
select type, a, try(format('%s::%s', a, type)) from every, unnest(array['array[0, -3]', 'array[0, 0.1]', 'array[0, 0.1]::real[]', 'array[1e-60, 1e5]::float8[]',
    'array[1e300::float8]', 'array[1e300]', 'array[''nan''::real]', 'array[1, null]', 'array[[1]]', 'array[]::int[]', '''[0,1e-9,3]''::vector', '''[7e4]''::vector',
    '''[0,0.1]''::halfvec', '''{2:0.1}/3''::sparsevec', '''{}/16001''::sparsevec']) a order by 1, a collate "C";
select '[0.1,2]'::vector::real[], '[0.1,2]'::halfvec::real[];

-- Distances, at sizes that reach each part of the kernels. The sums are small integers, so their order does not matter.
create view operands as select n, array_agg(i * 7 % 11 - 5 order by i) a, array_agg(i * 5 % 7 - 2 order by i) b
    from unnest(array[1, 3, 4, 31, 32, 39, 100, 1536]) n, generate_series(1, n) i group by n;
select n, a::vector <-> b::vector, a::vector <#> b::vector, a::vector <=> b::vector, a::vector <+> b::vector, vector_norm(a::vector) from operands order by n;
select n, l2_distance(a::halfvec, b::halfvec), inner_product(a::halfvec, b::halfvec), cosine_distance(a::halfvec, b::halfvec), l1_distance(a::halfvec, b::halfvec),
    l2_norm(a::halfvec) from operands order by n;
select n, a::sparsevec <-> b::sparsevec, a::sparsevec <#> b::sparsevec, a::sparsevec <=> b::sparsevec, a::sparsevec <+> b::sparsevec, l2_norm(a::sparsevec)
    from operands order by n;
select n, binary_quantize(a::vector) <~> binary_quantize(b::halfvec), binary_quantize(a::vector) <%> binary_quantize(b::halfvec) from operands order by n;
select type, try(format('array[1, 2]::%s <-> array[1]::%1$s', type)), try(format('array[0, 0]::%s <=> array[1, 1]::%1$s', type)) from every;
select '[2e38]'::vector <-> '[-2e38]', '[2e38]'::vector <#> '[2e38]', vector_norm('[2e38,2e38]')::real, vector_spherical_distance('[1,0]', '[0,1]');
select b'' <~> b'', b'000' <%> b'000', b'0110'::varbit <%> b'0011', try($$b'01' <~> b'011'$$);

-- Other functions.
select type, e, try(replace(e, '@', type)) from dense, unnest(array[$$'[1,5]'::@ + '[2,-5]'$$, $$'[1,5]'::@ - '[2,-5]'$$, $$'[0,5]'::@ * '[2,-5]'$$,
    $$'[1]'::@ + '[1,2]'$$, $$'[6e4]'::@ + '[6e4]'$$, $$'[1e-5]'::@ * '[1e-5]'$$, $$'[1]'::@ || '[2,3]'$$, $$array_fill(1, '{16000}')::@ || '[1]'$$,
    $$l2_normalize('[5,-12]'::@)$$, $$l2_normalize('[0,0]'::@)$$, $$binary_quantize('[1,0,-1,2,2,2,0,0,3]'::@)$$, $$subvector('[4,5,6]'::@, 2, 2147483647)$$,
    $$subvector('[4,5,6]'::@, 0, 2)$$, $$subvector('[4,5,6]'::@, 4, 1)$$, $$subvector('[4,5,6]'::@, -2147483647, -5)$$]) e order by 1, e collate "C";
select try($$'[2e38]'::vector * '[2]'$$), try($$'[1e-30]'::vector * '[1e-30]'$$), l2_normalize('{1:1e-30,3:1e30}/4'::sparsevec), l2_normalize('{}/4'::sparsevec);

-- Order, grouping and keys.
create table o (v vector, h halfvec, s sparsevec);
insert into o select v, v, v from unnest('{[1],[0],[-1],"[0,0]","[0,-1]","[0,1]","[-1,5]","[1,-5]","[0,0,-2]","[0,0,2]",[1],[-0.5],NULL}'::vector[]) v;
select array_agg(v order by v), array_agg(h order by h), array_agg(s order by s) from o;
select count(distinct v), count(distinct h), count(distinct s), vector_cmp('[-0]', '[0]'), sparsevec_cmp('{}/2', '{2:-1}/2') from o;
select s, count(*) from o group by s having count(*) > 1;
select count(*) from o a join o b using (v, h, s);
create index on o (v desc);
create index on o (h);
create index on o (s);
set enable_seqscan = off;
select v from o where v < '[0,0]' order by v desc;
select h from o where h >= '[0,0]' order by h;
select s from o where s between '{}/1' and '{2:1}/2' order by s;
reset enable_seqscan;
create table keyed (v vector primary key);
insert into keyed values ('[-0,1]');
insert into keyed values ('[0,1]');
table keyed;

-- Aggregates.
select vector_dims(v), sum(v), avg(v), sum(h), avg(h) from o group by 1 order by 1;
select k, sum(v), avg(h) from t group by rollup (k) order by k;
select sum(v) over (order by k), avg(d) over (order by k rows between current row and 1 following) from t;
select sum(v) from unnest('{[0],"[0,0]"}'::vector[]) v;
select avg(h) from unnest('{[0],"[0,0]"}'::halfvec[]) h;
select try('select sum(''[6e4]''::halfvec) from t'), try('select avg(''[2e38,-1e-45]''::vector) from t');
create aggregate mean (vector) (sfunc = vector_accum, stype = float8[], finalfunc = vector_avg, combinefunc = vector_combine, initcond = '{0}');
select mean(v), mean(v) filter (where false), vector_combine('{1,2}', '{3,4}'), vector_combine('{0}', '{3,4}'), try($$vector_avg('{}')$$) from t;
