-- With another ICU than Debian 12's, indexes on text refuse writes until they are rebuilt.
select pg_collation_actual_version('"und-x-icu"'::regcollation) <> '153.120' as is_other \gset
\if :is_other
select format('alter collation %I refresh version', collname) from pg_collation where collnamespace = 'public'::regnamespace \gexec
reindex database :"DBNAME";
alter database :"DBNAME" refresh collation version;
\endif
