-- With another ICU than Debian 12's, one index refuses writes until it is rebuilt.
begin;
select 'alter collation blind refresh version', 'reindex table labels' from pg_collation
where collname = 'blind' and collversion <> pg_collation_actual_version(oid) \gexec
commit;
