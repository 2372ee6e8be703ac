-- The extension ltree.
SELECT 'a.b'::ltree;
CREATE EXTENSION ltree;
SELECT ''::ltree, 'Top.a_1.9'::ltree, '{a.b,c}'::ltree[], text2ltree('a.b'), ltree2text('a.b'), nlevel(''), nlevel('a.b.c');
SELECT 'a..b'::ltree;
SELECT 'a.'::ltree;
SELECT 'a b'::ltree;
SELECT repeat('a', 256)::ltree;
SELECT nlevel((repeat('a.', 65535) || 'a')::ltree);
SELECT subltree('a.b.c.d', 1, 3), subpath('a.b.c.d', 1), subpath('a.b.c.d', -2), subpath('a.b.c.d', 0, -1), subpath('a.b.c.d', 1, 9), subpath('a.b', 0, 0);
SELECT subltree('a.b', 2, 3);
SELECT subpath('a.b', 1, -3);
SELECT index('a.b.c.b.c', 'b.c'), index('a.b.c.b.c', 'b.c', 2), index('a.b.c.b.c', 'b.c', -2), index('a.b', 'c'), index('a', '');
SELECT 'a.b'::ltree || 'c.d'::ltree, 'a'::ltree || 'b'::text, 'a'::text || 'b'::ltree, ''::ltree || 'a'::ltree;
SELECT lca('a.b.c', 'a.b.d'), lca('a.b', 'a.b'), lca('a', 'b'), lca('', 'a'), lca('{a.b.c,a.b.c.d,a.x}'::ltree[]), lca('{}'::ltree[]);
SELECT 'a.*{1,}.!b|c@*.d%{,2}.*{3}'::lquery, '*'::lquery, 'a & !(b* | c@%)'::ltxtquery;
SELECT 'a.*{2,1}'::lquery;
SELECT 'a.|b'::lquery;
SELECT 'a &'::ltxtquery;

CREATE TABLE tree (path ltree PRIMARY KEY, n int);
INSERT INTO tree SELECT p::ltree, n FROM unnest('{"",Top,Top.a,Top.a.b,Top.a.b.c,Top.a_b,Top.ab,Top.ab.c,Top.B,Top.x_y_z.c,Topp,other.a.b}'::text[]) WITH ORDINALITY u(p, n);
INSERT INTO tree VALUES ('Top.a');
SELECT * FROM tree ORDER BY path;
SELECT q::text, array_agg(n ORDER BY n) FROM tree, unnest('{*,Top.*,*.a.*,"Top.*{1}",top@.a*,*.!a.c,*.z_x%.*,"*{,1}.a|ab.*{1,}","Top.!B{2,}"}'::lquery[]) q WHERE path ~ q GROUP BY 1;
SELECT n FROM tree WHERE path @ 'a* & !c | b@ & Top' OR path ? '{Topp,other.*}';
SELECT a @> 'Top.a.b'::ltree, a <@ 'Top'::ltree, a ~ '*.c'::lquery, a ?@> 'Top.a.b', a ?<@ 'x', a ?~ '*.c', a ?@ 'a' FROM (SELECT '{x.c,Top.a}'::ltree[] a) s;
SELECT '{a,NULL}'::ltree[] @> 'b'::ltree;

-- An index gives the same rows.
CREATE INDEX ON tree USING gist (path gist_ltree_ops (siglen = 16));
SET enable_seqscan = off;
SELECT n FROM tree WHERE path <@ 'Top.a';
SELECT n FROM tree WHERE path <@ '';
SELECT n FROM tree WHERE path @> 'Top.a.b.z';
SELECT n FROM tree WHERE 'Top.ab' @> path;
SELECT n FROM tree WHERE path ~ 'Top.a*.*';
SELECT n FROM tree WHERE path ~ 'Top.a.*{1}';
SELECT a.n, count(*) FROM tree a JOIN tree b ON b.path <@ a.path GROUP BY 1;
UPDATE tree SET path = 'other.moved' || subpath(path, 1) WHERE path <@ 'Top.a';
SELECT * FROM tree WHERE path <@ 'other' ORDER BY path DESC;
DROP EXTENSION ltree;
DROP EXTENSION ltree CASCADE;
SELECT * FROM tree;
