-- The rows inside the values of a running routine follow ALTER TYPE and ALTER TABLE.
create type part as (id int, label text, weight int);
create type box as (n int, top part, rest part[]);
create domain parts as part[];
create type part_range as range (subtype = part);
create table shelf (what text, l part[]);
create function nested(given part[]) returns text language plpgsql as $$
declare
    p part := (1, 'bolt', 5); grid part[] := array[[p, null], [p, p]]; b public.box := (2, p, array[p]); boxes public.box[] := array[b];
    d parts := array[p]; r record; deep record; many part[]; span part_range := part_range(p, null);
begin
    select p as one, array[p] as list into r;
    select row(1, array[row(p)]) as inside into deep;
    for i in 1..100 loop many[i] := (i, 'nut', i)::part; end loop;
    alter type part drop attribute id, add attribute color text;
    many[2].color := 'red';
    insert into shelf values ('grid', grid), ('box', b.rest || b.top), ('boxes', (boxes[1]).rest), ('domain', d), ('record', r.list || r.one),
        ('many', many[1:3]), ('argument', given), ('range', array[lower(span)]);
    return deep::text;
end $$;
select nested('{"(7,gear,8)"}');
select what, l, (l[1]).label, l::text::part[] from shelf;
truncate shelf;
-- The same types, but another attribute.
do $$ declare l part[] := '{"(pin,1,blue)"}';
begin
    alter type part drop attribute color, add attribute owner text;
    insert into shelf values ('replaced', l);
end $$;
-- The rows that a loop has not reached yet.
do $$ declare p part;
begin
    foreach p in array '{"(a,1,x)","(b,2,y)"}'::part[] loop
        alter type part drop attribute if exists weight;
        insert into shelf values ('foreach', array[p]);
    end loop;
end $$;
do $$ declare r record;
begin
    for r in select g, '{"(c,z)"}'::part[] l from generate_series(1, 3) g loop
        execute format('alter type part add attribute extra%s int', r.g);
        insert into shelf values ('for', r.l);
    end loop;
end $$;
select * from shelf;
truncate shelf;
-- Changes by a callee, and changes that are rolled back.
create procedure shrink() language sql as $$ alter type part drop attribute extra1, drop attribute extra2 $$;
do $$ declare l part[] := '{"(d,w,1,2,3)"}';
begin
    call shrink();
    begin
        alter type part add attribute brief int;
        raise 'undo';
    exception when others then
        insert into shelf values ('handler', l);
    end;
end $$;
create function in_sql(l part[]) returns void language sql as $$ alter type part drop attribute extra3; insert into shelf values ('sql', l) $$;
select in_sql('{"(e,v,4)"}');
select * from shelf;
-- The row type of a table.
create table tool (a int, b text);
insert into tool values (1, 'saw');
create function tools(out l tool[]) language plpgsql as $$
begin
    l := array(select t from tool t);
    alter table tool drop a, add c date;
end $$;
select tools();
do $$ declare l tool[] := array(select t from tool t); r record; begin select l into r; drop table tool cascade; end $$;
