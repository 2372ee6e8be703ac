-- A group is of the last round of its repetition.
select p, s, regexp_match(s, p) from unnest(array['((a)|(b))+', '(?:(a)|(b))+', '(?:(a)|(b)|c){2,3}(c)?', '(?:x(?:(a)|(b))*)*y', '(?:(a)(b)?)+']) p, unnest('{ab,ba,aba,abc,xaxby,xabxy}'::text[]) s;
-- The longest match counts, also with back references and with many alternatives.
select substring('aabab' from '((a)\2|aabab)'), regexp_replace('xxyxxyz', '(x)\1(y|yxxy)', '-'), regexp_match('abab', '(a|ab)\1?');
select regexp_replace('w2991 w30', string_agg('w' || i, '|' order by i), '-', 'g') from generate_series(1, 3000) i;
-- Long texts.
select length(substring(repeat('ab', 500000) from '(.*)$')), length(substring(repeat('ab', 100000) || 'c.' from 'a.*c'));
select repeat('a', 200000) ~ 'a.*[bc]', repeat('a', 200000) || 'b' ~ '^(a|b)*$', repeat('word ', 2000) || '!' ~ '^(\w+\s?)*$';

-- Without regard to case, a character of the pattern matches its lower and its upper case, and no other that folds alike.
create table odd_letter (c text);
insert into odd_letter select regexp_split_to_table(U&'sS\017FkK\212Aσςυ\03A3iIİıßẞǄǅǆµμΜвВ\1C80é1', '');
select p.c, string_agg(t.c, '' order by ascii(t.c)) from odd_letter p, odd_letter t where t.c ~* p.c group by 1;
select p.c, string_agg(t.c, '' order by ascii(t.c)) from odd_letter p, odd_letter t where t.c !~* ('[^' || p.c || ']') group by 1;
select p, string_agg(c, '' order by ascii(c)) from odd_letter,
    unnest(array['[a-z]', '[J-T]', '[α-ω]', '[ς-ς]', '[Α-Ω]', '[^r-t]', '[ı-ǅ]', '[[:upper:]]', '[\u0100-\U00110100]']) p where c ~* p group by 1;
select 'σοφος' ~* 'σοφοσ', 'ΣΟΦΟΣ' ~* 'σοφος', 'σΣ' ~* '(.)\1', 'aA' ~ '(?i)(a)\1', regexp_replace('σςΣ', 'σ', '-', 'gi');
select repeat('Risk ', 1200) ~* ('^' || repeat('riSK ', 1200) || '$'), repeat('ſ', 3000) ~* repeat('s', 3000);
create extension pg_trgm;
create table odd_word (w text);
insert into odd_word values ('σοφος'), ('ΣΟΦΟΣ'), ('ILIK'), ('ılık'), ('ſtop'), ('STOP');
create index on odd_word using gin (w gin_trgm_ops);
select w from odd_word where w ~* 'σοφος|ılık|ſtop';
set enable_seqscan = off;
select w from odd_word where w ~* 'stop|\x61abab|\ud800';
reset enable_seqscan;

-- An escape may name what is no character.
select 'a' ~ '\x61abab', 'a' ~ 'a\x61abab*', 'a' ~ '\x0|\ud800|\U00110000', 'a' ~ '[^\x110000]', 'a' ~ '\x000000061';
select 'a' ~ '[\x0-\x7ffffffe]', 'a' ~ '[\ud800-\udfff]', U&'\E000' ~ '[\ud900-\ue000]', 'a' ~ '[a-\udc00]', 'a' ~ '[\x110000-\x120000]';
select 'a' ~ '\x7fffffff';
select 'a' ~ '[\x120000-\x110000]';

-- A long list of words fits also when case is ignored.
select 'ASKS77' ~* p, 'asks' ~* p, 'Asks900' ~ ('(?i)' || p) from (select string_agg('asks' || i, '|') p from generate_series(1, 1500) i) s;
