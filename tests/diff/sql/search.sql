-- Text search: the two types, the parser, queries, ranks and headlines.
select 'b:3,1A,3B a ''it''''s'' x\ y:20000'::tsvector, ''::tsvector, length('a b a'::tsvector);
select 'a:0'::tsvector;
select 'a:1x'::tsvector;
select '''open'::tsvector;
select 'a:1 b:2A'::tsvector || 'b:1 c:3C d', strip('a:1 b:2A'), setweight('a:1 b:2A c', 'b'), setweight('a:1 b:2', 'a', '{b,x}');
select ts_delete('a:1 b c', 'b'), ts_delete('a:1 b c', '{a,c}'::text[]), ts_filter('a:1A,2 b:3 c', '{a}'), array_to_tsvector('{z,a,z}');
select * from unnest('a:1A,2 b'::tsvector);
select v from unnest('{b,"a:1","a:2","a:1A",a,"a b",""}'::tsvector[]) v order by v;
select q, numnode(q), querytree(q) from unnest('{a,"a & !b","!a | b","a <2> (b <-> c)","(a | b:*AB) & c","!(a <-> b)"}'::tsquery[]) q order by q;
select 'a &'::tsquery;
select 'a b'::tsquery;
select 'a <20000> b'::tsquery;
select 'a'::tsquery && 'b | c', 'a'::tsquery || '', !!'a & b'::tsquery, tsquery_phrase('a', 'b', 4), 'a & b'::tsquery @> 'b';
select v, q, v @@ q, ts_rank(v, q), ts_rank(v, q, 63), ts_rank_cd(v, q), ts_rank_cd('{0.1,0.3,0.5,0.9}', v, q, 63)
from unnest('{"a:1 b:2 c:3","a:1A,4 b:3B,5 cd:2,9","a b:2","c:1 b:2 a:7"}'::tsvector[]) v,
     unnest('{a:A,"a & b","a | c:*","a <-> b","!a <-> b","a <-> !b","!a <-> !b","(a | c) <-> b","(a <-> b | c:*) <-> (b | c)","a <2> (b & !c)",!x}'::tsquery[]) q;
select ts_rewrite('a & b & c & d', 'c & a'::tsquery, 'x | y'), ts_rewrite('a | !b', 'b'::tsquery, ''), ts_rewrite('a <-> b', 'select ''b''::tsquery, ''c & d''::tsquery');
create table keyed (v tsvector primary key, q tsquery unique);
insert into keyed values ('a:1A b', 'a:* <3> !b'), ('', 'c:B');
insert into keyed values ('b a:1A', 'x');
select * from keyed where q > 'a' or v = '' order by v;

-- All texts of four pieces, and longer ones in strides, through the parser.
create table piece (n int, p text);
insert into piece select n - 1, p from unnest(array['ab', 'x', '1', 'e', 'é', '.', '-', '/', '@', '_', ':', ' ', '~', '+', '<', '>', '&', ';', '..', '.com'])
    with ordinality u (p, n);
create table sample as select a.p || b.p || c.p t from piece a, piece b, piece c where (a.n + 3 * b.n + 7 * c.n) % 4 = 0;
insert into sample select string_agg(p, '' order by k) from generate_series(1, 1500) i, generate_series(1, 9) k, piece
    where n = ascii(substr(md5(i::text), 2 * k, 1)) * ascii(substr(md5(i::text), 2 * k + 1, 1)) % 23 % 20 group by i;
select t, (select string_agg(tokid || '=' || token, '|') from ts_parse('default', t)) from sample;
select alias, token, dictionary, lexemes from ts_debug('english',
    'Mail joe.b@mail.example.org:25 at https://ex-1.org:80/a?b=1 re well-known/naïve-1st v1.2.3 -4.5e-3 <a href="x">&amp;</a><style>p</style> ../x.c');

select c, to_tsvector(c, 'The running Häuser des chevaux и книги') from unnest('{simple,english,german,french,russian}'::regconfig[]) c;
select 'nosuch'::regconfig;
select t, to_tsquery('english', t) from unnest(array['cats & the', 'x <-> (the | a) <-> y', 'x <-> (the <-> a | a <2> the) <-> y', 'x <-> (the <-> y & a)',
    'x <-> !(the <-> y)', '''the fat of rats'':*B', 'well-known']) t;
select t, websearch_to_tsquery('english', t), plainto_tsquery('english', t), phraseto_tsquery('english', t)
from unnest(array['fat rats', '"the fat of rats" or -dogs', 'a or', 'x or or y', 'x - ', 'x:y & (z) or (w)', '"x', '--x"y z"or w']) t;
set default_text_search_config = 'simple';
select to_tsvector('The Cats'), 'the cats' @@ 'CATS'::text, get_current_ts_config();
reset default_text_search_config;

create table post (id int primary key, body text, words tsvector generated always as (to_tsvector('english', body)) stored);
insert into post values (1, 'A node keeps its ranges in a store. When the store is full, the node moves a range to another node, and 3 of the replicas vote. '
    'The leader of a range writes <b>every</b> entry to the log before it answers, so a crash loses nothing that a well-behaved client was told.'), (2, '');
select id, o, q, ts_headline('english', body, q, o)
from post, unnest('{"node & store",crash,"leader <3> rang",nothing,"vote & client","behav | rang:*"}'::tsquery[]) q,
     unnest(array['', 'MaxWords=6, MinWords=3', 'MaxWords=4,MinWords=2,ShortWord=0,MaxFragments=3', 'MaxFragments=2, StartSel=[, StopSel="]"', 'HighlightAll=on']) o;
select ts_headline('a', 'a', 'MinWords=50');
select * from ts_stat('select words from post') order by nentry desc, word limit 4;
select * from ts_stat('select id from post');
select pg_get_expr(adbin, adrelid) from pg_attrdef where adrelid = 'post'::regclass;

select to_tsvector('english', '{"a": "fat cats", "b": ["the", "rats", 5]}'::jsonb), json_to_tsvector('english', '{"k": [true, 5, "x y"]}', '"all"');
select jsonb_to_tsvector('english', '{"k": 1}', '["key", "nope"]');
select ts_headline('english', '{"a": ["fat cats", 1], "b": {}}'::json, 'cat')::text, ts_headline('english', '{"a": "cats"}'::jsonb, 'cat');

-- Fragments that meet at a word which several terms match.
select ts_headline('simple', 'yy foo delta the foo-bar delta of alpha of of delta longword delta yy foo-bar x foo of x the foo-bar of of',
    'foo | bar | bar', format('MinWords=1, MaxWords=%s, MaxFragments=%s, ShortWord=1', words, fragments))
from generate_series(3, 7) words, generate_series(2, 4) fragments;
