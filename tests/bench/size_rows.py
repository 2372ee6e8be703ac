"""The table of tests/bench/sizes: each thing that a user can have many of. A new construct is one row.

    Row(name, n, work, setup="", refusal="", stored="")

`work` is measured, `setup` runs before it, and FIXTURE before both. Each line is one query. A line that begins with "!" is messages as in
tests/diff/wire.py, with " ! " between them. In all of them
    %n                  is the size: n in one run, 10 n in the other
    <<SEPARATOR~TEXT>>  is TEXT that many times, in which %i counts from 1 and %p from 0
`refusal` is the SQLSTATE of a limit in docs/reference/limits.md that may refuse the row. `stored` is a query that counts what `work` had to store, where a
stored format makes that more than n.

Choose n so that 10 n is large for a user, and a healthy node needs some tenths of a second at most.
"""
from typing import NamedTuple


class Row(NamedTuple):
    name: str
    n: int
    work: str
    setup: str = ""
    refusal: str = ""
    stored: str = ""


FIXTURE = """create table t (id int primary key, a int, b text); create index on t (a)
insert into t select i, i, i from generate_series(1, 20) i
"""
WIDE = "create table w (<<,~c%i int>>); insert into w values (<<,~%i>>)"
TABLES = "<<\n~create table t%i (id int primary key, a int)>>"
ROLES = "begin\n<<\n~create role r%i>>\ncommit\n"
ROWS_OF = "create table r (id int primary key, a int, b text); insert into r select i, i, i from generate_series(1, %n) i; analyze r"
MARK = "\ncreate table mark as select clock_timestamp() as at\n"
SINCE_MARK = "(select at from mark), now()"
CHILDREN = ROWS_OF + "\ncreate table c (id int primary key, r int references r on delete cascade); create index on c (r)\n"


def of(source, name, n, *expressions, setup=""):
    """A row whose expressions each read the value `v` of `source`. The client gets no large value."""
    return Row(name, n, "\n".join(f"select ({e}) is null from (select {source} as v offset 0) s" for e in expressions), setup)


def text(name, *expressions, n=1_000_000, setup=""):
    return of("repeat('aé ', %n)", "long text: " + name, n, *expressions, setup=setup)


def binary(name, *expressions):
    return of("repeat('abc', %n)::bytea", "long bytea: " + name, 1_000_000, *expressions)


def array(name, *expressions, n=50_000):
    return of("array(select generate_series(1, %n))", "array: " + name, n, *expressions)


def texts(name, *expressions, n=20_000):
    return of("array(select generate_series(1, %n)::text)", "array of text: " + name, n, *expressions)


def elements(name, *expressions):
    return of("(select jsonb_agg(i) from generate_series(1, %n) i)", "JSON elements: " + name, 20_000, *expressions)


def keys(name, *expressions):
    return of("(select jsonb_object_agg(i, i) from generate_series(1, %n) i)", "JSON keys: " + name, 10_000, *expressions)


def ordered(name, value, n, setup=""):
    """Two huge values, which are alike up to their last part `a`."""
    return Row("huge values in order: " + name, n, """select count(*) from (select from h order by v offset 0) s
select count(*) from (select from h group by v) s
select count(distinct v) from h
select count(*) from (select rank() over (order by v) from h) s
select count(*) from h join h g using (v)
select h.v < g.v, greatest(h.v, g.v) is null from h, h g where h.a < g.a""",
               f"{setup}create table h as select a, {value} v from t where id < 3")


def digits(name, *expressions, n=1_000):
    return of("repeat('7', %n)::numeric", "digits: " + name, n, *expressions)


ROWS = [
    # ---- lists in an expression
    Row("list: IN of numbers", 5000, "select * from t where id + 0 in (<<,~%i>>)"),
    Row("list: IN on a key", 5000, "select * from t where id in (<<,~%i>>)"),
    Row("list: IN of texts", 5000, "select * from t where b in (<<,~'%i'>>)"),
    Row("list: NOT IN", 5000, "select * from t where a not in (<<,~%i>>)"),
    Row("list: IN of expressions", 1000, "select * from t where id in (<<,~a + %i>>)"),
    Row("list: IN of rows", 300, "select * from t where (id, a) in (<<,~(%i, %i)>>)"),
    Row("list: IN for many rows", 2000, "select count(*) from r where a in (<<,~%i>>)", ROWS_OF),
    Row("list: ANY of a subquery's array", 2000, "select count(*) from r where a = any (array(select id from r))", ROWS_OF),
    Row("list: two IN lists on one key", 300, "select * from k where a in (<<,~%i>>) and b in (<<,~%i>>)",
        "create table k (a int, b int, primary key (a, b)); insert into k select id, a from t"),
    Row("list: two IN lists on one column", 2000, "select * from t where id in (<<,~%i>>) and id in (<<,~%i0>>)"),
    Row("list: OR on a key", 2000, "select * from t where << or ~id = %i>>"),
    Row("list: OR of ranges", 1000, "select * from t where << or ~id between %i0 and %i5>>"),
    Row("list: OR of pairs", 1000, "select * from t where << or ~(id = %i and a = %i)>>"),
    Row("list: OR with a common part", 1000, "select * from t, t u where << or ~(t.id = u.id and t.a = %i)>>"),
    Row("list: OR of LIKE", 1000, "select * from t where << or ~b like 'x%i%'>>"),
    Row("list: OR of regular expressions", 300, "select * from t where << or ~b ~ 'x%i+'>>"),
    Row("list: AND", 2000, "select * from t where << and ~a <> -%i>>"),
    Row("list: AND of bounds", 2000, "select * from t where << and ~id > -%i>>"),
    Row("list: AND of ORs", 1000, "select * from t where << and ~(id > -%i or a = %i)>>"),
    Row("list: AND in a join", 1000, "select * from t join t u on << and ~t.a + %i = u.a + %i>>"),
    Row("list: AND above a subquery", 1000, "select * from (select a, count(*) from t group by a) s where << and ~a <> -%i>>"),
    Row("list: AND in HAVING", 1000, "select a from t group by a having << and ~sum(id) <> -%i>>"),
    Row("list: CASE arms", 2000, "select case << ~when a = -%i then %i>> end from t"),
    Row("list: simple CASE arms", 2000, "select case a << ~when -%i then 'x%i'>> end from t"),
    Row("list: COALESCE", 2000, "select coalesce(<<,~a + %i>>) from t"),
    Row("list: GREATEST", 2000, "select greatest(<<,~a + %i>>) from t"),
    Row("list: ARRAY[]", 5000, "select cardinality(array[<<,~a + %i>>]) from t"),
    Row("list: ROW()", 160, "select row(<<,~a + %i>>) < row(<<,~id + %i>>) from t"),
    Row("list: arguments", 1000, "select concat(<<,~a + %i>>) from t", refusal="54023"),
    Row("list: scalar subqueries", 150, "select <<,~(select max(a) from t u where u.id = t.id + %i)>> from t"),
    Row("list: EXISTS", 100, "select * from t where << and ~exists (select from t u where u.id = t.id + 0 * %i)>>"),
    Row("list: EXISTS below OR", 200, "select * from t where << or ~exists (select from t u where u.id = t.id + %i)>>"),
    Row("list: parameters", 6000, "!P \"\" - select * from t where id in (<<,~$%i>>) ! B \"\" \"\" - <<|~%i>> - ! E \"\" 0"),
    Row("list: parameters of INSERT", 6000, "!P \"\" - insert into t (id) values <<,~(-$%i::int)>> ! B \"\" \"\" - <<|~%i>> - ! E \"\" 0"),
    # ---- parts of a query
    Row("query: VALUES rows", 5000, "select count(*) from (values <<,~(%i, 'x%i')>>) v"),
    Row("query: VALUES rows of INSERT", 5000, "insert into t values <<,~(-%i, %i, 'x%i')>>"),
    Row("query: VALUES rows with ON CONFLICT", 2000, "insert into t values <<,~(%i, %i)>> on conflict (id) do update set a = excluded.a"),
    Row("query: VALUES rows with subqueries", 200, "insert into t values <<,~(-%i, (select a from t where id = %i))>>"),
    Row("query: UNION ALL arms", 200, "<< union all ~select a from t where id = %i>>"),
    Row("query: UNION arms", 200, "<< union ~select %i>>"),
    Row("query: EXCEPT arms", 100, "select a from t except << except ~select %i>>", refusal="54001"),
    Row("query: WITH queries", 500, "with <<,~w%i as (select %i)>> select * from w1"),
    Row("query: WITH queries that are read", 150, "with <<,~w%i as materialized (select %i)>> select <<,~(table w%i)>>"),
    Row("query: WITH queries in a chain", 30, "with w0 as (select 1 x), <<,~w%i as (select x + 1 x from w%p)>> table w%n", refusal="54001"),
    Row("query: WITH queries that write", 100, "with <<,~w%i as (insert into t values (-%i))>> select 1"),
    Row("query: WITH RECURSIVE queries", 300, "with recursive <<,~w%i as (select %i)>> select * from w1"),
    Row("query: rounds of WITH RECURSIVE", 5000, "with recursive w (i) as (select 1 union select i + 1 from w where i < %n) select count(*) from w"),
    Row("query: output columns", 160, "select <<,~a + %i>> from t"),
    Row("query: too many output columns", 3000, "select <<,~a + %i>> from t", refusal="54011"),
    Row("query: aggregates", 160, "select <<,~sum(a + %i)>> from t group by b"),
    Row("query: aggregates in one expression", 1000, "select greatest(<<,~sum(a + %i)>>) from t"),
    Row("query: aggregates with DISTINCT", 160, "select <<,~count(distinct a + %i)>> from t"),
    Row("query: GROUP BY keys", 160, "select <<,~a + %i>> from t group by <<,~a + %i>>"),
    Row("query: too many GROUP BY keys", 2000, "select 1 from t group by <<,~a + %i>>", refusal="54011"),
    Row("query: grouping sets", 400, "select count(*) from t group by grouping sets (<<,~(a, b)>>)"),
    # n keys make n + 1 grouping sets of n columns, so this row is measured against the values of its result.
    Row("query: ROLLUP keys", 30, "select count(*), <<,~a + %i>> from t group by rollup (<<,~a + %i>>)"),
    Row("query: EXPLAIN of grouping sets", 15, "explain select count(*) from t group by <<,~a + %i>>, cube (a, a, a, a, a, a, b, b, b, b)"),
    Row("query: ORDER BY keys", 160, "select a from t order by <<,~a + %i>>"),
    Row("query: too many ORDER BY keys", 2000, "select a from t order by <<,~a + %i>>", refusal="54011"),
    Row("query: DISTINCT ON keys", 160, "select distinct on (<<,~a + %i>>) a from t order by <<,~a + %i>>"),
    Row("query: windows", 166, "select <<,~sum(a) over (order by a + %i)>> from t"),
    Row("query: different windows in one expression", 166, "select greatest(<<,~sum(a) over (order by a + %i)>>) from t"),
    Row("query: functions of one window", 160, "select <<,~sum(a + %i) over w>> from t window w as (order by a)"),
    Row("query: named windows", 160, "select a from t window <<,~w%i as (order by a)>>"),
    Row("query: joins in a chain", 6, "select count(*) from t t0 << ~join t t%i on t%i.id = t%p.a>>"),
    Row("query: joins in a star", 6, "select count(*) from t t0 << ~left join t t%i on t%i.a = t0.a>>"),
    Row("query: too many joins", 300, "select count(*) from t t0 << ~join t t%i on t%i.id = t%p.a>>", refusal="54001"),
    Row("query: too many FROM items", 2000, "select 1 from <<,~t t%i>>", refusal="54001"),
    Row("query: set-returning functions", 160, "select <<,~generate_series(%i, %i + 2)>>"),
    Row("query: MERGE arms", 200, "merge into t using t u on t.id = u.id << ~when matched and u.a = %i then update set b = 'x%i'>>"),
    Row("query: EXPLAIN of conditions", 2000, "explain select * from t where << and ~a <> -%i>>"),
    Row("query: EXPLAIN of arms", 200, "explain (analyze, verbose) << union all ~select a from t where id = %i>>"),
    Row("query: statements in one text", 2000, "<<;~select %i>>"),
    Row("query: a long comment", 300_000, "select /* <<~comment   >> */ 1"),
    Row("query: a long literal", 300_000, "select length('<<~a literal >>')"),
    Row("query: WITH queries in one expression", 300, "with <<,~w%i as (select %i x)>> select greatest(<<,~(select x from w%i)>>)"),
    Row("query: VALUES columns", 160, "select * from (values (<<,~%i>>), (<<,~%i.5>>)) v (<<,~c%i>>) order by <<,~c%i>>"),
    Row("query: columns of UNION", 160, "select <<,~%i>> union select <<,~a>> from t intersect select <<,~id>> from t"),
    Row("query: windows in one expression", 500, "select greatest(<<,~sum(a + %i) over ()>>) from t"),
    Row("query: keys of a window", 160, "select rank() over (partition by <<,~a + %i>> order by <<,~id + %i>>) from t"),
    Row("query: keys of an aggregate", 160, "select array_agg(a order by <<,~id + %i>>) from t"),
    Row("query: correlated conditions", 500, "select (select count(*) from t u where << or ~u.a = t.a + %i>>) from t"),
    Row("query: conditions of an outer join", 1000,
        "select * from t left join t u on t.id = u.id and << and ~u.a <> -%i>> where << and ~t.a <> -%i>>"),
    Row("query: equalities in a chain", 160, "select * from w where c1 = 1 and << and ~c%i = c1>>", WIDE),
    Row("query: conditions above UNION ALL", 30, "select * from (<< union all ~select a from t>>) s where a in (1, 2) and a <> %n"),
    Row("query: ROWS FROM", 6, "select * from rows from (<<,~generate_series(1, %i)>>)"),
    Row("query: subscripts", 200, "select ('{}'::jsonb)<<~['k%i']>>"),
    Row("query: columns of ON CONFLICT", 160,
        "create unique index on w (c1); insert into w table w on conflict (c1) do update set <<,~c%i = excluded.c%i>>", WIDE),
    Row("query: assignments to elements", 100, "update w set <<,~v[%i] = %i>>", "create table w as select '{}'::int[] v"),
    Row("query: row comparisons on a key", 300, "select * from t where << or ~(id, a) > (%i, %i)>>"),
    Row("query: ANY for a partial index", 500, "select * from t where b = '1' and id in (<<,~%i>>)", "create index on t (b) where id in (<<,~%i>>)"),
    Row("query: ANY for an inverted index", 1000, "set enable_seqscan = off; select count(*) from t where array[a] && array[<<,~%i>>]",
        "create index on t using gin ((array[a]))"),
    Row("query: columns of IN", 20, "select (<<,~c%i>>) in (table w) from w", WIDE, refusal="54011"),
    Row("query: columns of EXISTS", 20, "select * from w where c1 = 0 or exists (select from w v where << and ~v.c%i = w.c%i>>)", WIDE),
    Row("query: keys of a merge join", 20, "set enable_hashjoin = off; set enable_nestloop = off; select 1 from w natural full join w v", WIDE),
    Row("query: keys of a lateral scan", 20, "select (select 1 from w v where << and ~v.c%i = w.c%i>>) from w, t", WIDE),
    Row("query: keys of ON CONFLICT", 20, "insert into w values (1) on conflict (<<,~c%i>>) do nothing", WIDE, refusal="42P10"),
    Row("query: keys of a hypothetical rank", 20, "select rank(<<,~%i>>) within group (order by <<,~c%i>>) from w", WIDE, refusal="54023"),
    Row("query: arguments of GROUPING", 20, "select grouping(<<,~c%i>>) from w group by rollup (<<,~c%i>>)", WIDE, refusal="54023"),
    # ---- nested levels
    Row("nested: operators", 250, "select a <<~+ %i>> from t"),
    Row("nested: too many operators", 5000, "select a <<~+ %i>> from t", refusal="54001"),
    Row("nested: too many operators between keywords", 20_000, "select 1 <<~+ t.and>> from (select 1 as and) t", refusal="54001"),
    Row("nested: too many operators between CASEs", 200, "select 1 <<~" + "+ 1" * 200 + " + case when true or true then 1 end>>", refusal="54001"),
    Row("nested: too many UNION arms", 20_000, "<< union ~select 1, 2>>", refusal="54001"),
    Row("nested: concatenation", 250, "select b <<~|| b>> from t", refusal="54001"),
    Row("nested: functions", 100, "select <<~abs(>>a<<~)>> from t"),
    Row("nested: casts", 100, "select a<<~::text::int>> from t", refusal="54001"),
    Row("nested: CASE", 50, "select <<~case when a = %i then 0 else >>a<<~ end>> from t"),
    Row("nested: BETWEEN", 4, "select <<~(>>(a > 0)<<~ between false and true)>> from t", refusal="54001"),
    Row("nested: NULLIF", 30, "select <<~nullif(>>a<<~, %i)>> from t"),
    Row("nested: IN", 4, "select <<~(>>(a > 0)<<~ in (id > 1, id > 2))>> from t", refusal="54001"),
    Row("nested: AND and OR", 50, "select * from t where <<~(a = %i or (id > %i and >>true<<~))>>"),
    Row("nested: subqueries in FROM", 30, "select * from <<~(select a + 1 a from >>t<<~) s>>"),
    Row("nested: subqueries that read a column twice", 10, "select * from <<~(select a + a - a a from >>t<<~) s>>"),
    Row("nested: scalar subqueries", 20, "select <<~(select >>a<<~)>> from t"),
    Row("nested: IN subqueries", 10, "<<~select a from t where a in (>>1<<~)>>"),
    Row("nested: views", 20, "select * from v%n", "create view v0 as table t\n<<\n~create view v%i as select * from v%p where a <> -%i>>",
        refusal="54001"),
    Row("nested: domains", 9, "select a::d%n from t", "create domain d0 int\n<<\n~create domain d%i d%p check (value > -%i and value <> 0)>>"),
    Row("nested: composite types", 9, "create table n (c c%n); insert into n values (null); select * from n order by c",
        "create type c0 as (a int)\n<<\n~create type c%i as (a c%p, b c%p)>>"),
    Row("nested: JSON levels", 300, "select length((repeat('[', %n) || repeat(']', %n))::jsonb::text)"),
    Row("nested: memberships", 100, "set role r%n; select count(*) from t",
        ROLES + "create role r0; grant select on t to r0\n<<\n~grant r%p to r%i>>"),
    # ---- objects
    Row("objects: columns", 160, WIDE + "\nselect * from w\nupdate w set <<,~c%i = c%i + 1>> returning *"),
    Row("objects: columns in joins", 80, "select * from w natural join w v\nselect distinct * from w union table w", WIDE),
    Row("objects: columns in ANALYZE", 160, "analyze w", WIDE),
    Row("objects: columns of the catalog", 160, "select count(*) from information_schema.columns where table_name = 'w'", WIDE),
    Row("objects: columns added in one statement", 150, "alter table t <<,~add c%i int default %i>>"),
    Row("objects: too many columns", 3000, "create table w (<<,~c%i int>>)", refusal="54011"),
    # Each statement stores the table's whole descriptor, so this row is measured against the columns of all these versions.
    Row("objects: columns added one by one", 100, "begin\n<<\n~alter table t add c%i int>>\ncommit",
        stored="select sum(attnum) from pg_attribute where attrelid = 't'::regclass and attname ~ '^c[0-9]'"),
    Row("objects: changes of one table", 200, "begin\n<<\n~alter table t alter a set default %i>>\ncommit"),
    Row("objects: tables", 150, TABLES),
    Row("objects: tables in one transaction", 150, "begin\n" + TABLES + "\ncommit"),
    Row("objects: tables in one DROP", 100, "drop table <<,~t%i>>", TABLES),
    Row("objects: tables in one TRUNCATE", 100, "truncate <<,~t%i>>", TABLES),
    Row("objects: tables in a dropped schema", 100, "drop schema public cascade", TABLES),
    Row("objects: tables of the catalog", 100,
        "select count(*), max(pg_get_indexdef(indexrelid)) from pg_class c join pg_attribute on attrelid = c.oid join pg_index on indrelid = c.oid",
        TABLES),
    Row("objects: temporary tables", 50, "<<\n~create temp table t%i (a int)>>\ndiscard temp"),
    Row("objects: indexes of a table", 50, "insert into t values (0, 0)\nupdate t set a = a + 1 where a = 3 and b = '3'",
        "<<\n~create index on t (a, (id + %i))>>"),
    Row("objects: checks", 300, "create table c (a int, <<,~check (a > -%i)>>)\ninsert into c values (1)"),
    Row("objects: unique constraints", 50, "create table c (<<,~c%i int unique>>)\ninsert into c values (<<,~%i>>)"),
    Row("objects: foreign keys of a table", 50, "create table c (<<,~c%i int references t>>)\ninsert into c values (<<,~1>>)"),
    Row("objects: foreign keys to a table", 30, "delete from t", "<<\n~create table c%i (a int references t)>>"),
    Row("objects: generated columns", 150, "create table c (a int, <<,~c%i int generated always as (a + %i) stored>>)\ninsert into c values (1)"),
    Row("objects: policies", 50, "set role r; select * from t; update t set a = 1",
        "create role r; grant all on t to r; alter table t enable row level security\n<<\n~create policy p%i on t using (a = %i)>>"),
    Row("objects: rules", 30, "insert into t values (0)",
        "create table l (a int)\n<<\n~create rule r%i as on insert to t do also insert into l values (new.id + %i)>>"),
    Row("objects: views of a table", 50, "<<\n~create view v%i as select a + %i from t>>\ndrop table t cascade"),
    Row("objects: conditions of a view", 1000, "create view v as select * from t where << and ~a <> -%i>>\ntable v\nselect pg_get_viewdef('v')"),
    Row("objects: sequences", 100, "<<\n~create sequence s%i; select nextval('s%i')>>"),
    Row("objects: schemas in the search path", 6, "set search_path = public, <<,~s%i>>\nselect abs(a) from t", "<<\n~create schema s%i>>"),
    Row("objects: databases", 30, "<<\n~create database d%i>>"),
    Row("objects: types", 100, "<<\n~create type c%i as (a int)>>"),
    Row("objects: enum labels", 1000, "create type e as enum (<<,~'l%i'>>)\nselect max(l::text::e) from unnest(enum_range(null::e)) l"),
    Row("objects: checks of a domain", 200, "create domain d int << ~check (value > -%i)>>\nselect a::d from t"),
    Row("objects: comments", 100, "<<\n~comment on table t%i is 'x'>>", TABLES),
    Row("objects: roles", 200, "<<\n~create role r%i>>"),
    Row("objects: roles in one DROP", 100, "drop role <<,~r%i>>", ROLES),
    Row("objects: members of a role", 200, "create role g; grant g to <<,~r%i>>", ROLES),
    Row("objects: roles of a member", 200, "create role m; grant <<,~r%i>> to m\nset role m; select has_table_privilege('t', 'select')", ROLES),
    Row("objects: grants on a table", 200, "grant select on t to <<,~r%i>>\nrevoke all on t from <<,~r%i>>", ROLES),
    Row("objects: grants on all tables", 100, "create role r; grant select on all tables in schema public to r\ndrop owned by r", TABLES),
    Row("objects: columns of an index", 20, "create index on w (<<,~c%i>>)", WIDE, refusal="54011"),
    Row("objects: included columns", 20, "create index on w (c1) include (<<,~c%i>>)", WIDE, refusal="54011"),
    Row("objects: columns of a foreign key", 20, "alter table w add unique (<<,~c%i>>), add foreign key (<<,~c%i>>) references w (<<,~c%i>>)",
        WIDE, refusal="54011"),
    Row("objects: columns of an exclusion", 20, "alter table w add exclude (<<,~c%i with =>>)", WIDE, refusal="54011"),
    Row("objects: enum labels added", 100, "<<\n~alter type e add value 'l%i'>>", "create type e as enum ()"),
    Row("objects: attributes of a type", 160, "create type c as (<<,~a%i int>>)\nselect (r).* from (select row(<<,~%i>>)::c r) s"),
    Row("objects: grants on columns", 160, "create role r; grant select (<<,~c%i>>) on w to r\nset role r; table w", WIDE),
    Row("objects: columns of a view", 160, "create view v as table w; update v set <<,~c%i = 1>>; select pg_get_viewdef('v')", WIDE),
    Row("objects: tables with foreign keys in one DROP", 50, "drop table <<,~t%i>>",
        "create table t0 (id int primary key)\n<<\n~create table t%i (id int primary key references t%p)>>"),
    Row("objects: constraints of the catalog", 50, "select count(pg_get_constraintdef(oid)) from pg_constraint\n"
        "select count(*) from information_schema.table_constraints natural join information_schema.key_column_usage", TABLES),
    Row("objects: roles of the catalog", 200, "select count(*) from pg_roles where pg_has_role(oid, 'pg_monitor', 'member')", ROLES),
    # ---- what a session holds
    Row("session: savepoints", 1000, "begin\n<<\n~savepoint s%i; insert into t values (-%i)>>\nrollback to s1\ncommit"),
    Row("session: released savepoints", 1000, "begin\n<<\n~savepoint s; insert into t values (-%i); release s>>\ncommit"),
    Row("session: rollbacks to a savepoint", 500,
        "begin\n<<\n~insert into t values (-%i); savepoint s; update t set a = 0 where id = 1; rollback to s>>"),
    Row("session: savepoints with settings", 500, "begin\n<<\n~savepoint s; set local work_mem = '%i00kB'>>\ncommit"),
    Row("session: cursors", 500, "begin\n<<\n~declare c%i cursor for select %i>>\n<<\n~fetch c%i>>\ncommit"),
    Row("session: held cursors", 300, "<<\n~declare c%i cursor with hold for select %i>>\nclose all"),
    Row("session: fetches", 1000, "begin; declare c scroll cursor for table r\n<<\n~fetch c>>\n<<\n~fetch prior c>>", ROWS_OF),
    Row("session: prepared statements", 1000, "<<\n~prepare p%i as select a + %i from t where id = $1>>\n<<\n~execute p%i (1)>>\ndeallocate all"),
    Row("session: portals", 500, "begin\n!P p - select 1\n<<\n~!B c%i p - - ->>\ncommit"),
    Row("session: messages before a Sync", 1000, "!P p - insert into t values (-$1::int) ! << ! ~B \"\" p - %i - ! E \"\" 0>>"),
    Row("session: settings", 100, "<<\n~set my.s%i = %i>>\nreset all"),
    Row("session: advisory locks", 2000, "select count(pg_advisory_lock(i)) from generate_series(1, %n) i\nselect pg_advisory_unlock_all()"),
    Row("session: advisory locks of a transaction", 2000, "select count(pg_advisory_xact_lock(i)) from generate_series(1, %n) i"),
    Row("session: table locks", 100, "begin; lock <<,~t%i>>; select count(*) from pg_locks; commit", TABLES),
    Row("session: row locks", 10_000, "begin; select count(*) from (select from r for update) s; commit", ROWS_OF),
    Row("session: channels", 1000, "<<\n~listen c%i>>\nunlisten *"),
    Row("session: notifications", 3000, "listen c\nselect count(pg_notify('c', i::text)) from generate_series(1, %n) i"),
    Row("session: reads of a transaction", 1000, "begin\n<<\n~select * from t where a = %i0>>\nupdate t set a = 0; commit"),
    Row("session: changes of one row", 1000, "begin\n<<\n~update t set a = %i where id = 1>>\ncommit"),
    Row("session: statements with SKIP LOCKED", 200,
        "begin\n<<\n~select from r where id = %i; select from r where id = %i for update skip locked>>\ncommit", ROWS_OF),
    # ---- rows
    Row("rows: INSERT, UPDATE and DELETE", 10_000, ROWS_OF + "\nupdate r set a = a + 1\ndelete from r"),
    Row("rows: index builds", 10_000, "create index on r (b); create index on r using gin ((array[a]))", ROWS_OF),
    Row("rows: sorts and groups", 10_000,
        "select count(distinct b), percentile_disc(0.5) within group (order by b), mode() within group (order by a) from r",
        ROWS_OF),
    Row("rows: joins", 10_000, "select count(*) from r full join r s using (b) where r.a not in (select -a from r)", ROWS_OF),
    Row("rows: window frames", 5000, "select max(m) from (select min(a) over (order by id rows between %n / 2 preceding and current row) m from r) s",
        ROWS_OF),
    Row("rows: cascades", 3000, "insert into c select id, id from r\ndelete from r", CHILDREN),
    Row("rows: deferred checks", 3000, "begin; insert into c select id, id from r; commit",
        ROWS_OF + "\ncreate table c (id int unique initially deferred, r int references r initially deferred)"),
    Row("rows: exclusion constraint", 500, "insert into x select int4range(i, i + 1) from generate_series(1, %n) i",
        "create table x (r int4range, exclude using gist (r with &&))"),
    Row("rows: aggregates that collect", 20_000,
        "select length(string_agg(b, ',' order by a)), jsonb_agg(r) is null, array_agg(distinct b) is null from r",
        ROWS_OF),
    Row("rows: grouping sets", 10_000, "select count(*) from (select from r group by cube (a, b)) s", ROWS_OF),
    Row("rows: COPY", 10_000, "copy r to stdout", ROWS_OF),
    Row("rows: MERGE", 5000, "merge into r using r s on r.a = s.id when matched then update set b = 'x'", ROWS_OF),
    Row("rows: one key in an index", 5000, "update r set a = 0; delete from r where a = 0", ROWS_OF + "; create index on r (a)"),
    Row("rows: materialized view", 5000, "refresh materialized view concurrently m",
        ROWS_OF + "; create materialized view m as table r; create unique index on m (id)"),
    # ---- long values
    Row("long value: stored", 3_000_000, "insert into t values (0, 0, repeat('x', %n))\nupdate t set a = 1 where id = 0\nselect length(b) from t"),
    Row("long value: sorted and grouped", 1_000_000, "select count(*) from (select distinct repeat('x', %n) || a from t where id < 4 order by 1) s"),
    Row("long value: too long", 100_000_000, "select octet_length(bpchar('a', %n, true))", refusal="53200"),
    text("length and parts", "length(v)", "substr(v, %n, %n)", "right(v, 5)", "left(v, -5)", "overlay(v placing 'x' from %n)"),
    text("case", "upper(v)", "initcap(v)"),
    text("padding", "lpad('x', %n * 3, v)", "btrim(v, 'aé ')", "v::varchar(10000000)", "reverse(v)"),
    text("search", "strpos(v, left(v, %n) || 'x')", "replace(v, 'a', 'bb')", "split_part(v, ' ', -2)", "translate(v, 'a', 'b')"),
    text("LIKE", "v like '%x%'", "v ilike '%x'"),
    text("regular expressions", "v ~ 'a.[xy]'", "regexp_replace(v, 'x', 'y', 'g')", "substring(v from '(.*)$')"),
    text("regular expressions that fail late", "v ~ 'a.*[xy]'", r"v || '!' ~ '^(\w+\s?)*$'", n=20_000),
    text("matches", "regexp_replace(v, 'a', 'y', 'g')", "regexp_count(v, 'a')", "regexp_split_to_array(v, ' ')", n=30_000),
    # At the default size, only the larger run gets new pages for every copy, and page faults take two thirds of its time.
    text("quoting", "quote_literal(v)", "quote_ident(v)", "format('%L', v)", "array[v]::text", "row(v)::text", n=300_000),
    text("JSON", "to_json(v)::jsonb::text"),
    text("digests", "md5(v)", "hashtext(v)"),
    text("encodings", "convert_from(convert_to(v, 'LATIN1'), 'LATIN1')", "normalize(v, nfd)"),
    text("ICU", "v < v || 'x' collate \"en-x-icu\"", "upper(v collate \"en-x-icu\")", n=300_000),
    text("words", "to_tsvector('english', v)", "ts_headline(v, 'x')", "string_to_array(v, ' ')", n=20_000),
    text("trigrams", "similarity(v, v)", n=50_000, setup="create extension pg_trgm"),
    binary("digests", "sha256(v)", "sha512(v)"),
    binary("as text", "decode(encode(v, 'hex'), 'hex')", "decode(encode(v, 'base64'), 'base64')", "v::text::bytea"),
    of("repeat('10', %n)::varbit", "long bit string", 1_000_000, "v || v", "v << 3", "v::text", "position(b'11' in v)"),
    array("text form", "v::text::int[]", "array_to_string(v, ',')", "v::bigint[]", "to_jsonb(v)"),
    array("edits", "v || v", "array_remove(v, 1)", "array_positions(v, 1)", "v[2:%n]", "array_fill(1, array[%n])"),
    array("containment", "v @> v", "v && array(select -unnest(v))", n=5000),
    array("subscripts", "select sum(v[i]) from generate_series(1, %n) i", n=5000),
    texts("subscripts", "select max(v[i]) from generate_subscripts(v, 1) i", n=5000),
    Row("array of text: subscripts in a join", 5000, "select max(v[i]) from s, generate_subscripts(v, 1) i",
        "create table s as select array(select generate_series(1, %n)::text) v"),
    texts("containment", "v @> v", "v = v", n=5000),
    elements("text form", "v::text::jsonb", "jsonb_pretty(v)", "v::json"),
    elements("edits", "v || v", "v - 1", "jsonb_set(v, '{1}', '0')", "jsonb_strip_nulls(v)", "select count(*) from jsonb_array_elements(v)"),
    elements("subscripts", "select count(v -> i) from generate_series(1, %n) i"),
    elements("containment", "v @> v"),
    elements("paths", "jsonb_path_query_array(v, '$[*] ? (@ > 5)')"),
    keys("text form", "v::text::jsonb", "select count(*) from json_each(v::json)"),
    keys("edits", "v || v", "v @> v", "v - array(select jsonb_object_keys(v))", "v ?& array(select jsonb_object_keys(v))"),
    of("(select hstore(array_agg(i::text), array_agg(i::text)) from generate_series(1, %n) i)", "hstore keys", 5000,
       "v::text::hstore", "v || v", "v @> v", "v - akeys(v)", "v -> akeys(v)", setup="create extension hstore"),
    of("(select range_agg(int4range(2 * i, 2 * i + 1)) from generate_series(1, %n) i)", "ranges of a multirange", 5000,
       "v::text::int4multirange", "v + v", "v * v", "v - v", "v @> v"),
    of("array_to_tsvector(array(select generate_series(1, %n)::text))", "lexemes", 5000,
       "v::text::tsvector", "v || v", "ts_delete(v, tsvector_to_array(v))", "ts_rank(v, '1 & 2')"),
    ordered("array", "array_fill(1, array[%n]) || a", 200_000),
    ordered("citext", "(repeat('É', %n) || a)::citext", 300_000, "create extension citext; "),
    ordered("jsonb", "('[' || repeat('1,', %n) || a || ']')::jsonb", 100_000),
    ordered("record", "row(0, array[(repeat('É', %n) || a)::citext])::r", 300_000,
            "create extension citext; create type r as (i int, c citext[]); "),
    Row("many long values in order", 100, "select count(*) from (select (repeat('É', 1000) || i * 7 % 1009)::citext "
        "from generate_series(1, %n) i order by 1 offset 0) s", "create extension citext"),
    Row("terms of a tsquery", 300, "select ts_rank(to_tsvector('<< ~w%i>>'), q), to_tsvector('<< ~w%i>>') @@ q from to_tsquery('<<|~w%i>>') q"),
    Row("arms of a regular expression", 300, "select b ~ '<<|~w%i>>' from t"),
    of("polygon(%n, circle '((0,0),1)')", "points of a polygon", 10_000, "v::text::polygon", "v @> point '(0,0)'", "area(path(v))"),
    digits("arithmetic", "v * v", "v * v / (v + 1)", "v % 97", "gcd(v, v + 7)", "sqrt(v)", n=6000),
    digits("logarithms", "ln(v)", "log(v, v + 1)", "log(2, v)", "power(1 + 1 / v, 0.5)"),
    Row("digits: a logarithm's base near 1", 1638, "select log(('1.' || repeat('0', %n) || '1')::numeric, 2) is null"),
    Row("digits: a long number's logarithm to a base near 1", 1638,
        "select log(('1.' || repeat('0', %n) || '1')::numeric, repeat('7', %n)::numeric) is null"),
    digits("factorial", "factorial(%n)", n=3000),
    Row("history: rows of the past", 20_000, "select count(*) from r as of system time current_setting('my.at')::timestamptz",
        ROWS_OF + "\nselect set_config('my.at', clock_timestamp()::text, false)\nupdate r set a = 0"),
    Row("history: changed rows", 5000, f"select count(*) from linera_changes('r', {SINCE_MARK})", ROWS_OF + MARK + "update r set a = 0"),
    Row("history: versions of a row", 500, f"select count(*) from linera_changes('t', {SINCE_MARK})",
        MARK + "<<\n~update t set b = '%i' where id = 1>>"),
    Row("history: schemas among the changes", 30, f"select count(*) from linera_changes('t', {SINCE_MARK})",
        MARK + "<<\n~alter table t rename b to c\nupdate t set a = -%i where id = 1\nalter table t rename c to b>>"),
    Row("history: tables with windows", 200, "<<\n~create table t%i (a int) with (gc_window = '%i hours')>>"),
    Row("history: dropped tables", 200, "select count(*) from linera_catalog.dropped\nundrop table t1", TABLES + "\n<<\n~drop table t%i>>"),
    Row("history: tables of a dropped schema", 100, "undrop schema s",
        "create schema s\n<<\n~create table s.t%i (id int primary key)>>\ndrop schema s cascade"),
    Row("history: tables of a template", 100, "create database copy template postgres", TABLES),
]
