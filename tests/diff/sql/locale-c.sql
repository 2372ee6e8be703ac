-- In the locale C only the letters of ASCII have a case and a class.
create collation plain from "C";
create table word (id int primary key, c text collate "C", own text, n name, pad char(9) collate "POSIX");
insert into word select i, w, w, w, w from unnest('{über,Über,ÜBER,aÄb,é1 x,Ab_z,ſK,K}'::text[]) with ordinality u (w, i);
select initcap('über' collate "C"), initcap('über'), upper('aä' collate "POSIX"), lower('AÄ' collate ucs_basic), lower('AÄ' collate plain);
select upper('ä' collate "C.utf8"), upper('ä' collate "C" || 'ö'), upper(upper('ä' collate "C") collate "default");
select id, lower(c), upper(c), initcap(c), lower(own), upper(n), initcap(pad), upper(c || own), upper(c collate "default") from word;
select id, c ilike 'üB%', c not ilike '_B%', own ilike 'üB%', own ilike 'üB%' collate "C", n ilike 'über', pad ilike 'üBER%' from word;
select id from word where not c ilike 'übe_';
select id, c ilike any ('{üBer,AäB}'), c ~* all ('{ü,B}') from word;
select id, c ~* 'üB', c ~* '^[à-ÿ]', c ~* '[B-D][^A-D]R$', c ~* '[Y-a]$', c ~* 'sk|^k', c ~* '\x41', c ~* '***=aB', c ~ '(?i)ab', c !~* '[[:upper:]]{4}' from word;
select id, c ~ '^\w+$', c ~ '\mber', c ~ '^[[:alpha:]]', n ~ '\W', c similar to '\w+', own ~ '^\w+$', 'aA' collate "C" ~* '(a)\1' from word;
select id, regexp_replace(c, '\w', '.', 'g'), regexp_match(c, '[[:lower:]]+', 'i'), substring(c from '\w+'), regexp_count(c, 'ü', 1, 'i'),
    regexp_split_to_array(c, '\W') from word;
select id, m from word, regexp_matches(c, '\w+', 'g') m;
select id, regexp_split_to_table(c, '\W') from word;
select lower(c), count(*) from word group by lower(c);
select id, (select upper(c) from word w where w.id = word.id) from (select * from word) word;
with w as (select lower(c) l from word) select * from w union select upper(n) from word;

-- Indexes, checks and generated columns agree with queries.
create table folded (c text collate "C" check (upper(c) <> 'Ö'), up text generated always as (upper(c)) stored);
create unique index on folded (lower(c));
insert into folded values ('ä'), ('Ä'), ('ö'), ('a');
insert into folded values ('A');
set enable_seqscan = off;
select * from folded where lower(c) = 'Ä';
delete from folded where lower(c) = 'ä' returning *;
select * from folded;
select name, s, s ~ format('[[:%s:]]', name), s ~ format('[^[:%s:]]', name), s collate "C" ~ format('[^[:%s:]\d]', name)
from unnest('{alnum,alpha,ascii,blank,cntrl,digit,graph,lower,print,punct,space,upper,word,xdigit}'::text[]) name,
    unnest('{a,Z,1," ",.,é,Ж}'::text[]) s;
