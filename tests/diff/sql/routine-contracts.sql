-- A row that a function returns has the lengths and precisions of its columns. PostgreSQL refuses the row (42804), and LineraDB converts it.
create table short (word varchar(2), n numeric(3, 1));
create function too_long() returns setof short language plpgsql as $$ begin return query select 'long'::varchar, 1.0; end $$;
create function too_exact() returns setof record language plpgsql as $$ begin return query select 'ok'::varchar(2), 1.25; end $$;
create function replace_row() returns trigger language plpgsql as $$ begin return row('long'::varchar, 1.0); end $$;
do $$ begin insert into short select * from too_long(); exception when datatype_mismatch or string_data_right_truncation then end $$;
do $$ begin insert into short select * from too_exact() r (word varchar(2), n numeric(3, 1)); exception when datatype_mismatch then end $$;
create trigger replaced before insert on short for each row execute function replace_row();
do $$ begin insert into short values ('ok', 2); exception when datatype_mismatch or string_data_right_truncation then end $$;
select count(*) from short where length(word) > 2 or scale(n) > 1;

-- A temporary type is no function, unless its schema is named.
create type span as range (subtype = float8);
create domain word as text;
create type pg_temp.span as range (subtype = int4);
create domain pg_temp.word as text check (false);
create domain pg_temp.lonely as text;
select span(1, 2.5)::text, word('a')::text, pg_temp.span(1, 2)::text;
select lonely('a');
select pg_temp.lonely('a')::text;

-- XPath's namespace nodes, and a text node beyond 10 MB.
/* since 15.20 */ select xpath('/a/namespace::x', '<a xmlns:x="u"/>'), cardinality(xpath('//namespace::*', '<a xmlns:x="u"/>'));
/* since 15.20 */ select * from xmltable('/a' passing '<a xmlns:x="u"/>' columns plain text path 'namespace::x', marked xml path 'namespace::x');
select xpath('string-length(/a)', xmlparse(document '<a>' || repeat('xxxxxxxxxx', 1000100) || '</a>'));
select xpath('/a/text() | /a/@b | /', '<?xml version="1.0" encoding="ISO-8859-1"?><a b="é">é</a>');

-- A body that groups by a primary key depends on it. A default depends on its function by itself, so pg_dump can break a circle there.
create table keyed (id int primary key, v text);
create function by_key(least_id int) returns text begin atomic select v from keyed where id >= least_id group by id; end;
alter table keyed alter v set default by_key(1);
select classid::regclass, refclassid::regclass from pg_depend
    where (objid = 'by_key'::regproc and refclassid = 'pg_constraint'::regclass) or refobjid = 'by_key'::regproc;
alter table keyed drop constraint keyed_pkey;
alter table keyed drop constraint keyed_pkey cascade;
select count(*) from pg_proc where proname = 'by_key';
