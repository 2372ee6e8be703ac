-- A stored aclitem follows its role.
create table note (id int);
create role acl_ann;
grant select on note to acl_ann;
create table saved as select relacl, relacl[2] as item from pg_class where oid = 'note'::regclass;
create view fixed as select 'acl_ann=r/acl_ann'::aclitem as item;
alter role acl_ann rename to "acl=anne";
insert into saved select relacl, relacl[2] from pg_class where oid = 'note'::regclass;
select split_part(item::text, '/', 1), count(*) from saved group by item;
select count(*) from saved s join pg_class c on c.relacl = s.relacl where c.oid = 'note'::regclass;
select count(*) from saved s, saved o where s.item = o.item and s.relacl @> o.item;
select grantee::regrole::text, privilege_type from saved, aclexplode(array[item]);
select * from fixed;
drop owned by "acl=anne";
drop view fixed;
drop role "acl=anne";
