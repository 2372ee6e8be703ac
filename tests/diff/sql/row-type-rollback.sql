-- When ALTER TYPE or ALTER TABLE is rolled back, the variables of running routines get their fields back.
create type item as (id int, label text, price numeric);
create type crate as (n int, top item, rest item[]);
create domain items as item[];
create domain one_item as item;
create type item_range as range (subtype = item);
create table seen (what text, value text);
create function undone(change text, given item[] default '{"(7,gear,1.5)"}') returns text language plpgsql as $$
declare
    p item := (1, 'bolt', 2.25); grid item[] := array[[p, null], [p, p]]; c crate := (2, p, array[p]); d items := array[p]; o one_item := p;
    r record; span item_range := item_range(p, (2, 'bolt', 2.25)::item); many item[];
begin
    select p as one, array[p] as list into r;
    for i in 1..100 loop many[i] := (i, 'nut', i)::item; end loop;
    for i in 1..2 loop
        begin
            execute change;
            raise 'undo';
        exception when others then null;
        end;
    end loop;
    return concat_ws(' ', p, grid, c, d, o, r, span, many[99:], given);
end $$;
select undone('alter type item drop attribute id');
select undone('alter type item drop attribute price, add attribute weight numeric');
select undone('alter type crate drop attribute top');
select undone('create type brief as enum (); alter type item add attribute b brief');
-- A cast that rounds, and one that fails for the second variable.
create type amount as (n numeric, t text);
do $$ declare a amount[] := '{"(1.5,01)"}'; b amount[] := '{"(2.5,x)"}';
begin
    begin alter type amount alter attribute n type int; raise 'undo'; exception when others then null; end;
    begin alter type amount alter attribute t type int; raise 'undo'; exception when others then null; end;
    insert into seen values ('casts', concat(a, b));
end $$;
-- Assignments stay, and do not cost the other fields.
do $$ declare l item[] := '{"(1,a,1)","(2,b,2)"}'; edited item[] := l; replaced item[] := l; longer item[] := l; shifted item[] := l;
    fresh item[] := l; copied item[]; p item := l[1]; c crate := (1, p, l); r record;
begin
    select 1 as n, l as list into r;
    begin
        alter type item drop attribute id;
        edited[1].label := 'e';
        replaced[1] := ('r', 0)::item;
        longer := longer || ('b', 2)::item;
        shifted := ('s', 0)::item || shifted;
        fresh := '{"(a,1)","(b,2)"}';
        copied := l;
        p.label := 'p';
        c.n := 5;
        r.n := 6;
        raise 'undo';
    exception when others then
        insert into seen values ('edited', edited), ('replaced', replaced), ('longer', longer), ('shifted', shifted), ('fresh', fresh),
            ('copied', copied), ('field', p), ('outer', c), ('record', r);
    end;
end $$;
table seen;
truncate seen;
-- Nested blocks, callees, loops and ROLLBACK.
create procedure narrow(inout l item[]) language plpgsql as $$ begin alter type item drop attribute id; end $$;
create procedure undo_all() language plpgsql as $$ begin rollback; end $$;
do $$ declare l item[] := '{"(1,a,1)","(2,b,2)"}'; inside text; p item; r record;
begin
    alter type item drop attribute label;
    rollback;
    alter type item drop attribute price;
    call undo_all();
    begin
        call narrow(l);
        begin alter type item drop attribute label; raise 'undo'; exception when others then inside := l; end;
        alter type item drop attribute price;
        raise 'undo';
    exception when others then null;
    end;
    insert into seen values ('inside', inside), ('nested', l);
    foreach p in array l loop
        begin alter type item drop attribute id; raise 'undo'; exception when others then insert into seen values ('foreach', p); end;
    end loop;
    for r in select unnest(l) e loop
        begin alter type item drop attribute id; raise 'undo'; exception when others then insert into seen values ('for', r); end;
    end loop;
end $$;
create table tool (a int, b text);
insert into tool values (1, 'saw');
do $$ declare t tool; r record; l tool[] := array(select x from tool x);
begin
    t := l[1];
    r := t;
    begin alter table tool drop a; raise 'undo'; exception when others then null; end;
    begin alter table tool drop b; drop table tool; raise 'undo'; exception when others then null; end;
    insert into seen values ('table', concat(t, t.a, r, l));
end $$;
table seen;
