-- Database later, as the newest moment has it: the values that hold OIDs, and the objects that name each other.
\connect later
\pset format unaligned
\set VERBOSITY sqlstate
set enable_seqscan = off;
select count(*), sum(k), sum(v), pg_typeof(min(v)), to_regclass('gone') from ledger;
select k from ledger where note = 'last';
select reloptions from pg_class where relname = 'ledger';
select * from ids.holder order by (key).count;
select (key).count from ids.holder where key = '(2,glad,ids.holder,"{{sad},{calm}}")'::ids.pair;
select (key).count from ids.holder where moods && '{calm}';
select count(*) from ids.holder where relation = 'ids.target'::regclass;
select * from ids.glad order by 1, 2;
select * from ids.kept order by 1;
select policyname, roles, qual from pg_policies;
insert into ids.target (mood) values (null) returning id > 2;
table ids.log;
insert into ids.booking values ('[2,3)');
insert into ids.simple values ('fine', 'new', 99);
