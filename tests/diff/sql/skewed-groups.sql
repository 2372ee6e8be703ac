-- The first groups hold a fifth of the rows, so SKEWED_ROWS_PERCENT decides whether they may be streamed.
create table e (id int primary key, g int, at int);
insert into e select i, case when i % 5 = 0 then i % 3 else 10 + i / 5 end, i % 97 from generate_series(1, 5000) i;
create index on e (g);
analyze e;
select g, sum(at) from e group by g order by g limit 5;
select distinct on (g) * from e order by g, at, id limit 5;
select * from (select g, id, rank() over (partition by g order by at, id) from e) s where rank = 1 order by g limit 5;
