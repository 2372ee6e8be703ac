-- A search of a trigram index reports an invalid regular expression, also when it finds no row.
create extension pg_trgm;
create table words (w text);
insert into words select 'word' || i from generate_series(1, 400) i;
create index on words using gin (w gin_trgm_ops);
set enable_seqscan = off;
select count(*) from words where w ~ 'wor(d' and w ~ 'absent';
select count(*) from words where w ~* '[z-a]' and w like '%absent%';
analyze words;
select count(*) from words where w ~ 'wor(d' and w ~ 'absent';
select count(*) from words where w ~ 'wor(d)' and w ~ 'd399';
select count(*) from words where w ~ '***=wor(d' and w ~ 'd399';
