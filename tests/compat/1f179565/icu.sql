-- With another ICU than Debian 12's, one index refuses writes until it is rebuilt.
begin;
select format('alter collation %I refresh version', collname) from pg_collation
where collnamespace = 'public'::regnamespace and collversion <> pg_collation_actual_version(oid) \gexec
select 'reindex table names' where pg_collation_actual_version('any_case'::regcollation) <> '153.120' \gexec
commit;
