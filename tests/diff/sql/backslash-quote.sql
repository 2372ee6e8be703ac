-- backslash_quote = off refuses a quote that a backslash escapes, and nothing else.
select E'it\'s';
set backslash_quote = off;
select E'it\'s';
select 1, e'\\\'';
select E'it''s', E'\\', 'a\', $$\'$$, 1 as "\'" /* E'\'' */;
select E'one'
'\'two';
set standard_conforming_strings = off;
set escape_string_warning = off;
select 'it\'s';
select N'it\'s';
select 'a\\', 'b''';
set backslash_quote = on;
select 'it\'s';
set backslash_quote = no;
select 'it\'s';
reset backslash_quote;
select 'it\'s';
