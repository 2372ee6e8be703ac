-- A group is of the last round of its repetition.
select p, s, regexp_match(s, p) from unnest(array['((a)|(b))+', '(?:(a)|(b))+', '(?:(a)|(b)|c){2,3}(c)?', '(?:x(?:(a)|(b))*)*y', '(?:(a)(b)?)+']) p, unnest('{ab,ba,aba,abc,xaxby,xabxy}'::text[]) s;
-- The longest match counts, also with back references and with many alternatives.
select substring('aabab' from '((a)\2|aabab)'), regexp_replace('xxyxxyz', '(x)\1(y|yxxy)', '-'), regexp_match('abab', '(a|ab)\1?');
select regexp_replace('w2991 w30', string_agg('w' || i, '|' order by i), '-', 'g') from generate_series(1, 3000) i;
-- Long texts.
select length(substring(repeat('ab', 500000) from '(.*)$')), length(substring(repeat('ab', 100000) || 'c.' from 'a.*c'));
select repeat('a', 200000) ~ 'a.*[bc]', repeat('a', 200000) || 'b' ~ '^(a|b)*$', repeat('word ', 2000) || '!' ~ '^(\w+\s?)*$';
