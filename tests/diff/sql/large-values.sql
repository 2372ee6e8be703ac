-- Values of 100 KB to 2 MB on each path that copies a row. tests/diff/yields plays this file with a flush during every yield.
create table wide (k int primary key, n int, u int unique, v text, b bytea, j jsonb, a text[]);
create index on wide (n);
insert into wide select i, 0, i, repeat(md5(i::text), 4000 * i), convert_to(repeat('b', 100000), 'utf8'),
    jsonb_build_object('s', repeat('j', 100000), 'i', i), array[repeat('a', 100000), i::text] from generate_series(1, 5) i;
insert into wide (k, n, u, v) values (9, 0, 9, repeat('0123456789', 220000));

-- By key, by a unique index, by a plain index and by a scan.
select md5(v) from wide where k = 9;
select md5(v), md5(b), md5(j::text), md5(a[1]) from wide where u = 2;
select k, md5(v) from wide where n = 0;
select k, md5(v) from wide order by k desc;
select k, md5(v) from wide where k in (1, 3, 9);

-- Under a lock.
update wide set n = n + 1 where k = 9 returning md5(v);
update wide set n = n + 1 where k = 9 returning md5(v);
update wide set v = v || 'x' where n = 0 returning k, md5(v);
select k, md5(v) from wide where k = 3 for update;
select k, md5(v) from wide order by k limit 2 for share skip locked;
insert into wide (k, v) values (1, repeat('c', 200000)) on conflict (k) do update set v = wide.v || excluded.v returning md5(v);
insert into wide (k, u) values (20, 2) on conflict (u) do update set n = length(wide.v) returning n;
insert into wide (k) values (9);
merge into wide w using (values (2), (30)) s(k) on w.k = s.k
    when matched and length(w.v) > 0 then update set v = reverse(w.v) when not matched then insert (k, v) values (s.k, repeat('m', 150000));
update wide set k = k + 100 where k = 4 returning md5(v);
delete from wide where k = 5 returning md5(v), md5(j ->> 's');

-- As parents and as children.
create table part (id int primary key, k int references wide on update cascade on delete set null, v text);
insert into part select k, k, v from wide;
update wide set k = 200 where k = 9;
delete from wide where k = 3;
select id, k, md5(v) from part;

-- Own writes, savepoints and cursors.
begin;
update wide set v = upper(v) where k = 2;
savepoint s;
update wide set v = v || v where k = 2 returning md5(v);
declare c scroll cursor for select k, md5(v), length(b) from wide order by k;
fetch 2 from c;
update wide set n = 5 returning k, md5(v);
fetch all from c;
fetch backward 2 from c;
rollback to s;
select md5(v) from wide where k = 2;
commit;

-- Operators that keep rows.
select md5(v) from wide order by v collate "C";
select md5(v), count(*) from (select v from wide union all select v from part) x group by v;
select w.k, p.id from wide w join part p on p.v = w.v;
select md5(string_agg(v, ',' order by k)), md5(max(v collate "C")), md5(array_agg(v order by k)::text) from wide;
select k, md5(lag(v) over (order by k)), md5(first_value(v) over (order by k desc)) from wide;
with x as materialized (select k, v from wide) select a.k, md5(a.v || b.v) from x a join x b on b.k = 1;
select k, md5((select v from part where id = wide.k)) from wide;
select md5(v) from (select v from wide except select v from part) x;
select md5(to_jsonb(w)::text), md5(w::text) from wide w where k = 2;

-- Schema changes read and rewrite them.
create index on wide (md5(v));
alter table wide alter n type bigint, add check (length(v) > 0);
create table copied as select * from wide;
create materialized view viewed as select k, v from wide;
refresh materialized view viewed;
analyze wide;
select k, md5(c.v), md5(m.v) from copied c join viewed m using (k);
