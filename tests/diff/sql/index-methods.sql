-- What each index method takes and refuses, and how the catalogs show it. The program `indexes` compares rows.
create table t (id int primary key, a int[], j jsonb, v tsvector, s varchar(50), r int4range, n inet, p point, x json);
insert into t values (1, '{1,2}', '{"a": [1, {"b": 2.0}]}', 'cat dog', 'Hello world', '[1,5)', '10.0.0.0/8', '(1,1)'),
    (2, '{}', '["a"]', '', '', 'empty', '::1', '(5,5)');
insert into t (id) values (3);
create index on t using gin (a, j, v) with (fastupdate = off);
create index on t using gin ((j -> 'a') jsonb_path_ops) where id > 0;
create index on t using gin (s);
create index on t using gin (s gin_trgm_ops);
create index on t using gin (x);
create index on t using gin (a jsonb_ops);
create index on t using gist (n);
create unique index on t using gin (a);
create index on t using gin (a desc);
create index on t using gin (a) include (id);
create index on t using gin (a) with (fillfactor = 50);
create index on t using hash (id, s);
create index on t using nothing (id);
create extension pg_trgm;
create extension btree_gin;
create index on t using gin (id, s public.gin_trgm_ops);
create index on t using gin (s gin_trgm_ops (siglen = 32));
create index on t using gist (s gist_trgm_ops (siglen = 32), r, n inet_ops, p, v tsvector_ops (siglen = 0));
create index on t using gist (s gist_trgm_ops (siglen = 32), r, n inet_ops, p) include (id);
create index on t using spgist (s);
create index on t using spgist (p kd_point_ops);
create index on t using hash (s) with (fillfactor = 60);
create index on t using brin (id) with (pages_per_range = 4);
create index on t using brin (id int4_minmax_multi_ops (values_per_range = 16), r);
select pg_get_indexdef(indexrelid), amname, reloptions, (select array_agg(opcname::text order by opcname) from pg_opclass where oid = any (indclass))
    from pg_index join pg_class c on c.oid = indexrelid join pg_am am on am.oid = relam where indrelid = 't'::regclass;
select pg_get_indexdef(indexrelid), pg_index_column_has_property(indexrelid, 1, 'orderable'), pg_index_has_property(indexrelid, 'clusterable')
    from pg_index where indrelid = 't'::regclass;
select amname, pg_indexam_has_property(oid, 'can_order'), pg_indexam_has_property(oid, 'can_exclude') from pg_am;
select gin_clean_pending_list('t_a_j_v_idx'), brin_summarize_new_values('t_id_idx') >= 0;
select gin_clean_pending_list('t_pkey');
set search_path = '';
select indexdef from pg_indexes where indexname = 't_id_s_idx';
reset search_path;
set enable_seqscan = off;
select id from t where a <@ '{1,2,3}';
select id from t where a @> '{}' and j ? 'a';
select id from t where j @> '{"a": [{"b": 2}]}' or v @@ 'do:*';
select id from t where j @? '$.a[*].b ? (@ == 2)';
select id from t where j -> 'a' @> '1' and id > 0;
select id from t where s ilike '%WORL%' and id < 3;
select id from t where r @> 4 and n >> '10.1.1.1' and p <@ box '(0,0),(2,2)';
select t.id, u.id from t, t u where u.a && array[t.id];
update t set a = a || 3, id = id + 10 where a && '{1}' or a = '{}';
select id from t where a @> '{3}';
alter table t alter a type bigint[];
alter table t alter j type text;
reindex table t;
select id from t where a @> '{3}';
drop extension pg_trgm;
drop extension pg_trgm cascade;
select indexname from pg_indexes where tablename = 't';

-- Types that users define.
create type mood as enum ('low', 'high');
create domain labels as text[];
create type floats as range (subtype = float8);
create table u (m mood, ms mood[], l labels, f floats, mr int4multirange, exclude using gist (f with &&));
create index on u using gin (m, ms, l);
create index on u using hash (m);
create index on u using gist (mr);
insert into u values ('low', '{low,high}', '{a}', '[-0.5,0)', '{[1,3),[7,9)}'), ('high', '{}', '{b}', '[0,Infinity]', '{}');
alter type mood add value 'middle' before 'high';
insert into u values ('middle', '{middle}', '{a,b}', '(,-1)', '{[4,5)}');
insert into u (f) values ('[-0,-0]');
select m from u where m > 'low';
select m from u where m in ('low', 'middle') and ms && '{middle,high}' and l @> '{a}';
select m from u where f @> -0.25::float8 or mr && int4range(3, 7) or mr <@ '{}'::int4multirange;

-- A search of an inverted index, and an aggregate that holds rows, run again for each outer row.
create table tagged (id int primary key, tags int[]);
insert into tagged select i, array[i % 500, i % 7 + 1000] from generate_series(1, 3000) i;
create index on tagged using gin (tags);
analyze tagged;
select i, (select md5(string_agg(repeat(id::text, 2000), '' order by id)) from tagged where tags @> array[i]) from generate_series(1, 20) i order by i;
