-- Statements for batches.bats, one a line. Most of them touch 2,000 rows or more, so one call a row would break the test's bound.
create table parent (id int primary key, code text unique, n int); create index on parent (n)
create table child (id serial primary key, p int references parent on delete cascade on update cascade, v int); create index on child (p)
create table coded (id int generated always as identity primary key, code text references parent (code) deferrable, u int unique)
create table heap (a int, b text unique); create table odd (k int primary key, v text); create unique index on odd (lower(v))
create table spread (k int primary key, v int); create index on spread (v) with (shards = 4)
insert into parent select i, 'c' || i, i % 100 from generate_series(1, 3000) i
insert into child (p, v) select i % 3000 + 1, i from generate_series(1, 6000) i
insert into coded (code, u) select 'c' || i, i from generate_series(1, 2500) i
insert into heap select i, i from generate_series(1, 3000) i
insert into odd select i, 'V' || i from generate_series(1, 2000) i; insert into spread select i, i from generate_series(1, 2000) i
insert into child values (default, 1, 0), (default, 2, 0), (default, 3, 0), (default, 4, 0), (default, 5, 0), (default, 6, 0) returning id
\copy child (p, v) from program 'seq 2500 | sed "s/$/,7/"' csv
select count(*), max(id), (select last_value from child_id_seq) from child
\copy odd from program 'seq 5001 7000 | sed "s/.*/&,w&/; 1500s/,.*/,v7/; 1600s/.*/x,y/"' csv
\copy odd from program 'seq 5001 7000 | sed "s/.*/&,w&/; 1700s/.*,/9,/"' csv
insert into parent select i, case i when 5000 then 'c9' else 'd' || i end, 1 / (5500 - i) from generate_series(4001, 5499) i
insert into parent select i % 2000 + 4000, null, 0 from generate_series(1, 2001) i
insert into coded (code, u) select 'c' || i, -i from generate_series(1001, 3001) i
update coded set u = u + 1
update coded set u = u + 10000
insert into parent select i, 'c' || i, 0 from generate_series(2001, 4000) i on conflict do nothing
insert into parent select i, 'c' || i, 1 from generate_series(3001, 5000) i on conflict (id) do update set n = parent.n + 5
insert into parent select i + 10000, 'c' || i, 2 from generate_series(4001, 6000) i on conflict (code) do update set n = parent.n + 7
insert into coded (u) select i from generate_series(11501, 13500) i on conflict do nothing
update parent set n = n + 1 where id <= 3000
begin isolation level read committed; update parent set n = n + 1 where id <= 3000; commit
begin isolation level read committed; insert into odd select i, i from generate_series(1001, 3000) i on conflict do nothing; commit
merge into odd using generate_series(1, 4000) i on k = i when matched and k % 3 = 0 then delete when matched and k % 3 = 1 then update set v = v || 'm' when not matched then insert values (i, 'n' || i)
select count(*) from (select * from parent where id <= 3000 for update) s
select sum(id) from (select id from parent order by id limit 200 for update skip locked) s
select sum(v) from child where id in (1, 50, 99, 148, 197, 246, 295, 344, 393, 442, 491, 540, 589, 638, 687, 736, 785, 834, 883, 932)
set enable_seqscan = off; select sum(v) from child where p in (1, 50, 99, 148, 197, 246, 295, 344, 393, 442, 491, 540, 589, 638, 687)
set enable_seqscan = off; select sum(v) from child where p < 1000
set enable_hashjoin = off; set enable_mergejoin = off; select sum(n) from generate_series(1, 2000) i join parent on id = i
set enable_hashjoin = off; set enable_mergejoin = off; select sum(v) from generate_series(1, 2000) i join child on p = i
set enable_seqscan = off; select sum(k) from (select k from spread where v > 10 order by v limit 100) s
select sum((select v from child where id = i)), count(*) filter (where exists (select from child where p = i)) from generate_series(1, 2000) i
create table tagged (k int primary key, tags int[]); create index on tagged using gin (tags)
insert into tagged select i, array[i % 2, i] from generate_series(1, 4000) i
select sum(tags[2]) from tagged where tags @> '{1}'
create materialized view seen as select id, n from parent; create unique index on seen (id)
update parent set n = -n where id % 2 = 0; refresh materialized view concurrently seen; select sum(n), count(*) from seen
begin; create table fresh (k int primary key); insert into fresh select i / 2 from generate_series(1, 4000) i on conflict do nothing; commit
alter table heap add foreign key (a) references odd
alter table heap add foreign key (a) references tagged
alter table heap drop constraint heap_a_fkey
update heap set a = nextval('child_id_seq'); select sum(a) from heap
create sequence numbers; create table invoice (no text primary key default 'I-' || lpad(nextval('numbers')::text, 6, '0'), n bigint)
insert into invoice (n) select generate_series(1, 2000); update invoice set n = 2 * nextval('numbers') - n; select max(no), min(n), max(n), nextval('numbers') from invoice
insert into invoice select i || '.', coalesce(nullif(i % 30, 0), nextval('numbers')) from generate_series(1, 300) i; select nextval('numbers')
begin; set constraints all deferred; insert into coded (code) select 'c' || i from generate_series(1, 2000) i; commit
begin; savepoint s; insert into odd select -i, -i from generate_series(1, 2000) i; rollback to s; insert into odd select -i, -i from generate_series(1, 2000) i; commit
create table ranked (k int primary key, at int unique deferrable, late int unique deferrable initially deferred)
insert into ranked select i, i, i from generate_series(1, 3000) i
update ranked set at = at + 1
update ranked set at = 4000 - at, late = 3001 - late
update ranked set at = 7 where k in (5, 2500) or k between 100 and 120
update ranked set at = case k when 2999 then 3990 else at end + 5000
begin; update ranked set late = late + 1500 where late <= 1500; update ranked set late = late + 9000 where k <= 1500; commit
insert into ranked select i, i + 10000, case i when 4800 then 2000 else i end from generate_series(3001, 5000) i
select count(distinct at), sum(at), count(distinct late), sum(late) from ranked
create table booked (k int primary key, at int4range); insert into booked select i, int4range(i, i + 1) from generate_series(1, 2000) i
alter table booked add exclude using gist (at with &&)
alter table booked add n serial unique, add m int generated always as identity (start 7)
select count(*) filter (where n = k and m = k + 6), nextval('booked_n_seq'), nextval('booked_m_seq') from booked
create table owner (k int primary key); create table pet (k int primary key, o int default -1 references owner on delete set default); create index on pet (o)
insert into owner select generate_series(1, 3000); insert into pet values (1, 2000)
delete from owner
begin isolation level repeatable read; delete from pet; insert into pet values (1, 1); delete from owner where k > 1; commit
select count(*), (select o from pet) from owner
delete from spread where v > 5
delete from parent where id <= 2000
delete from coded
update parent set id = -id where id <= 1000
delete from parent where id <= 3000
create index on heap (a)
select count(*), sum(n), (select count(*) from child), (select md5(string_agg(v, '' order by k)) from odd) from parent
