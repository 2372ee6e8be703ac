-- A cursor returns rows with the fields that their types have at the FETCH.
create type pair as (a int, b text);
declare held scroll cursor with hold for select p, array[p], row(g, p) from (select g, (g, 'x')::pair p from generate_series(1, 5) g offset 0) s;
fetch held;
begin;
alter type pair drop attribute a;
fetch 2 from held;
rollback;
fetch prior from held;
alter type pair drop attribute b, add attribute c text;
fetch all from held;
close held;
create table fetched (l pair[]);
do $$ declare k cursor for select array[(g, 'y')::pair] from generate_series(1, 3) g; l pair[];
begin
    open k;
    fetch k into l;
    alter type pair drop attribute c, add attribute d text;
    fetch k into l;
    insert into fetched values (l);
end $$;
select l, l[1].d from fetched;
