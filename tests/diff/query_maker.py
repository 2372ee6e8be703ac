"""Random schemas and statements for `queries`. Each statement has one right answer, whatever the plan and the order of rows."""
import contextlib

TYPES = ["int", "bigint", "numeric", "text", "bool", "date", "int", "text", "pair"]
NUMBERS = ["int", "bigint", "numeric"]
CONSTANTS = {
    "int": ["0", "1", "2", "3", "-1", "7", "100", "null::int"],
    "bigint": ["0::bigint", "5::bigint", "-3::bigint", "4000000000", "null::bigint"],
    "numeric": ["0.0", "1.5", "2.50", "-0.5", "1e3", "null::numeric"],
    "text": ["''", "'a'", "'b'", "'ab'", "'A'", "'B'", "'a%'", "' x'", "null::text"],
    "bool": ["true", "false", "null::bool"],
    "date": ["date '2024-01-01'", "date '2024-02-29'", "date '1999-12-31'", "null::date"],
    "pair": ["row(1, 'a')::pair", "row(1, 'B')::pair", "row(2, null)::pair", "row(null, null)::pair", "null::pair"],
}
DECLARED = {"int": ["int", "int", "amount"], "text": ["text", "text", "label", 'text collate "en-x-icu"']}


class Part:
    """A part of a query with its type; `pieces` are texts and further parts, so that a query can be made shorter."""

    def __init__(self, kind, *pieces):
        self.kind, self.pieces = kind, list(pieces)

    def __str__(self):
        return "".join(map(str, self.pieces))

    def parts(self):
        """Each part below this one, as (owner, position)."""
        for i, piece in enumerate(self.pieces):
            if isinstance(piece, Part):
                yield self, i
                yield from piece.parts()


def joined(separator, items):
    pieces = []
    for item in items:
        pieces += [separator, item]
    return pieces[1:]


def numbered(kinds):
    return [(f"c{i}", kind) for i, kind in enumerate(kinds)]


def listed(kinds):
    return ", ".join(name for name, _ in numbered(kinds))


class Maker:
    """Makes tables, expressions and queries out of one source of randomness."""

    def __init__(self, r, large=False, routines=False):
        self.r, self.large, self.has_routines, self.names = r, large, routines, 0
        self.functions = []                      # (name, types of the arguments, type of the result)
        self.set_functions = []                  # (name, type of the argument, types of the columns)
        self.relations = []                      # (name, columns) of tables, views and the WITH queries in sight
        self.targets = []                        # (name, columns, whether id is a key) of what can be written

    def new_name(self):
        self.names += 1
        return f"x{self.names}"

    # ---- tables ----

    def table(self, name):
        r = self.r
        columns = [("id", "int")] + [(f"{t[0]}{i}", t) for i, t in enumerate(r.choices(TYPES, k=r.randint(2, 5)))]
        key = r.choice([" primary key", "", " unique"])
        declared = [f"id int{key}"] + [f"{c} {r.choice(DECLARED.get(t, [t]))}" for c, t in columns[1:]]
        yield f"create table {name} ({', '.join(declared)})"
        count = r.choice([2, 5] if self.large else [0, 3, 8, 8, 20])
        rows = [", ".join([str(i)] + [r.choice(CONSTANTS[t]) for _, t in columns[1:]]) for i in range(count)]
        if rows:
            yield f"insert into {name} values " + ", ".join(f"({row})" for row in rows)
        for _ in range(r.randint(0, 3)):
            yield f"create index on {name} ({', '.join(c for c, _ in r.sample(columns, r.randint(1, 2)))})"
        if self.large:
            columns.append(("wide", "text"))
            yield f"alter table {name} add wide text"
            yield f"update {name} set wide = repeat(md5((id % 3)::text), {r.choice([300, 3000, 10000])}) where id <> 1"
        if r.random() < 0.5:
            yield f"analyze {name}"
        self.relations.append((name, columns))
        self.targets.append((name, columns, key != ""))

    def schema(self):
        """t1 has a policy for the role `reader`, t2 has rules, and w0 is a view of t0 that can be written."""
        r = self.r
        yield "create domain amount as int default 4 check (value <> -987654)"
        yield "create domain label as text check (value <> 'never')"
        yield f"create type pair as (n int, word {r.choice(DECLARED['text'])})"
        yield "create table log (n int, word text)"
        yield from self.table("t0")
        _, columns, has_key = self.targets[0]
        condition = self.value("bool", [(f"t0.{c}", t) for c, t in columns], 2)
        yield f"create view w0 with (security_barrier = {r.random() < 0.3}) as select * from t0 where ({condition}) is not false"
        self.targets.append(("w0", columns, has_key))
        yield from self.table("t1")
        own = self.relations.pop()
        condition = self.value("bool", [(f"t1.{c}", t) for c, t in own[1]], 2)
        yield "alter table t1 enable row level security"
        yield f"create policy p on t1 using (({condition}) is not false) with check (true)"
        self.relations += [own, ("w0", columns)]
        yield from self.table("t2")
        own = self.relations.pop()
        for event, rows in (("insert", ["new"]), ("update", ["old", "new"]), ("delete", ["old"])):
            scope = [(f"{row}.{c}", t) for row in rows for c, t in own[1]]
            yield (f"create rule on_{event} as on {event} to t2 where {self.value('bool', scope, 1)} do also "
                   f"insert into log values ({self.value('int', scope, 2)}, {self.value('text', scope, 2)})")
        self.relations.append(own)
        if self.has_routines:
            yield from self.routines()
            yield from self.triggers()
        for name in ("v0", "v1"):
            query, kinds = self.select([], 1)
            yield f"create view {name} ({listed(kinds)}) as {query}"
            self.relations.append((name, numbered(kinds)))
        yield "grant all on all tables in schema public to reader"

    def routines(self):
        """Stable functions: in SQL those that are inlined and others, and in PL/pgSQL with loops, arrays and handlers."""
        r = self.r
        for i, kind in enumerate(r.sample(TYPES, 5)):
            kinds = [kind, r.choice(TYPES)]
            scope = [("p", kinds[0]), ("q", kinds[1])]
            value = lambda names, depth=2, of=kind: self.value(of, names, depth)  # noqa: E731
            own = scope + [("v", kind), ("k", "int"), ("(list[k])", kind)]
            body = r.choice([f"sql as $$ select {value(scope)} $$", f"sql return {value(scope)}",
                             f"plpgsql as $$ declare v {kind} := {value(scope)}; list {kind}[]; begin for k in 1..3 loop list[k] := v; "
                             f"if {value(own, of='bool')} then v := {value(own)}; else list[k] := {value(own, 1)}; end if; end loop; "
                             f"return coalesce(list[2], v); exception when raise_exception then return p; end $$"])
            yield f"create function f{i}(p {kinds[0]}, q {kinds[1]}) returns {kind} stable {r.choice(['', '', 'strict '])}language {body}"
            self.functions.append((f"f{i}", kinds, kind))
        for i, kind in enumerate(r.sample(TYPES, 3)):
            query, kinds = self.select([("$1", kind)], 1)
            body = r.choice([f"sql as $$ {query} $$", f"sql as $$ {query} $$", f"sql begin atomic {query}; end"])
            yield f"create function s{i}({kind}) returns table ({', '.join(f'out_{c} {t}' for c, t in numbered(kinds))}) stable language {body}"
            self.set_functions.append((f"s{i}", kind, kinds))

    def triggers(self):
        """On t0. They read no table that the statement changes, so the order of its rows does not count."""
        r, known = self.r, (self.relations, self.functions, self.set_functions)
        columns = self.targets[0][1]
        self.relations, self.functions, self.set_functions = [relation for relation in known[0] if relation[0] == "t2"], [], []
        new, rows = ([(f"{row}.{c}", t) for c, t in columns] for row in ("new", "changed"))
        column, kind = r.choice(columns[1:])
        bodies = {
            "before insert or update on t0 for each row":
                f"if {self.value('bool', new, 1)} then new.{column} := {self.value(kind, new, 2)}; end if; "
                f"if new.id % 7 = 5 then return null; end if; return new",
            "after insert or update or delete on t0 for each row":
                f"if tg_op = 'DELETE' then new := old; end if; "
                f"insert into log values ({self.value('int', new, 1)}, tg_op || {self.value('text', new, 1)}); return null",
            "after update on t0 referencing new table changed":
                f"insert into log select count(*), {self.aggregate('text', rows)} from changed; return null"}
        self.relations, self.functions, self.set_functions = known
        for i, (firing, body) in enumerate(bodies.items()):
            yield f"create function g{i}() returns trigger language plpgsql as $$ begin {body}; end $$"
            yield f"create trigger g{i} {firing} execute function g{i}()"

    # ---- expressions; a scope is a list of (text, type) ----

    def value(self, kind, scope, depth):
        r = self.r
        known = [text for text, t in scope if t == kind]
        if depth <= 0 or r.random() < 0.35:
            return Part(kind, r.choice(known) if known and r.random() < 0.8 else r.choice(CONSTANTS[kind]))
        callable_here = [f for f in self.functions if f[2] == kind]
        if callable_here and r.random() < 0.15:
            name, kinds, _ = r.choice(callable_here)
            return Part(kind, f"{name}(", *joined(", ", [self.argument(k, scope, depth - 1) for k in kinds]), ")")
        choice = r.random()
        if choice < 0.04:
            other = r.choice(TYPES)
            return Part(kind, "case ", self.value(other, scope, depth - 1), " when ", self.value(other, scope, depth - 1), " then ",
                        self.value(kind, scope, depth - 1), " else ", self.value(kind, scope, 0), " end")
        if choice < 0.12:
            return Part(kind, "case when ", self.value("bool", scope, depth - 1), " then ", self.value(kind, scope, depth - 1),
                        " else ", self.value(kind, scope, depth - 1), " end")
        if choice < 0.22:
            return Part(kind, r.choice(["coalesce", "nullif", "greatest", "least"]), "(", self.value(kind, scope, depth - 1), ", ",
                        self.value(kind, scope, depth - 1), ")")
        if choice < 0.29 and depth > 1:
            return self.scalar_subquery(kind, scope, depth - 1)
        if choice < 0.33:
            return Part(kind, "case when random() < 2 then ", self.value(kind, scope, depth - 1), " end")
        return getattr(self, "make_" + kind)(scope, depth - 1)

    def argument(self, kind, scope, depth):
        return Part("argument", "(", self.value(kind, scope, depth), f")::{kind}")

    def scalar_subquery(self, kind, scope, depth):
        r = self.r
        if r.random() < 0.2:
            return Part(kind, "(select ", self.value(kind, scope, depth), ")")
        with self.maybe_with(scope, depth) as head:
            source, inner = self.source(scope, depth)
            where = [" where ", self.value("bool", inner + scope, depth)] if r.random() < 0.5 else []
            if r.random() < 0.5:
                return Part(kind, "(", *head, "select ", self.aggregate(kind, inner), " from ", source, *where, ")")
            rows = ["select ", self.value(kind, inner + scope, depth), " from ", source, *where, " order by 1", r.choice(["", " desc"])]
            return Part(kind, "(", *head, *rows, " limit 1)") if r.random() < 0.7 else Part(kind, "(array(", *head, *rows, "))[2]")

    def aggregate(self, kind, scope):
        """A call that belongs to the level of `scope`: it names no column of another one."""
        r = self.r
        value, (column, _) = self.value(kind, scope, r.choice([0, 1, 1, 2])), r.choice(scope)
        keep = [" filter (where ", self.value("bool", scope, 1), ")"] if r.random() < 0.2 else []
        if kind == "bigint" and r.random() < 0.7:
            return Part(kind, r.choice(["count(", "count(distinct "]), r.choice([column, self.value(r.choice(TYPES), scope, 1)]), ")", *keep)
        if kind == "pair" or r.random() < 0.15:
            return Part(kind, f"(array_agg({value} order by {value}{r.choice(['', ' desc'])})", *keep, ")[1]")
        return Part(kind, r.choice(["bool_and(", "bool_or("] if kind == "bool" else ["min(", "max("]), value, ")", *keep)

    def make_pair(self, scope, depth):
        return Part("pair", "row(", self.value("int", scope, depth), ", ", self.value("text", scope, depth), ")::pair")

    def arithmetic(self, kind, scope, depth):
        a, b = self.value(kind, scope, depth), self.value(kind, scope, depth)
        if self.r.random() < 0.3:
            return Part(kind, "(", a, self.r.choice([" / ", " % "]), "nullif(", b, ", 0))")
        return Part(kind, "(", a, self.r.choice([" + ", " - ", " * "]), b, ")")

    make_numeric = lambda self, scope, depth: self.arithmetic("numeric", scope, depth)  # noqa: E731
    make_bigint = lambda self, scope, depth: self.arithmetic("bigint", scope, depth)  # noqa: E731

    def make_int(self, scope, depth):
        if self.r.random() < 0.25:
            return Part("int", "length(", self.value("text", scope, depth), ")")
        if self.r.random() < 0.2:
            return self.r.choice([Part("int", "(", self.value("pair", scope, depth), ").n"), Part("int", "(", self.value("int", scope, depth), ")::amount")])
        return self.arithmetic("int", scope, depth)

    def make_text(self, scope, depth):
        a = self.value("text", scope, depth)
        return self.r.choice([lambda: Part("text", "(", a, " || ", self.value("text", scope, depth), ")"), lambda: Part("text", "upper(", a, ")"),
                              lambda: Part("text", "substr(", a, ", 1, 2)"), lambda: Part("text", "(", self.value("int", scope, depth), ")::text"),
                              lambda: Part("text", "trim(", a, ")"), lambda: Part("text", "(", a, ' collate "en-x-icu")'),
                              lambda: Part("text", "(", a, ")::label"), lambda: Part("text", "(", self.value("pair", scope, depth), ").word")])()

    def make_date(self, scope, depth):
        return Part("date", "(", self.value("date", scope, depth), self.r.choice([" + ", " - "]), str(self.r.randint(0, 40)), ")")

    def make_bool(self, scope, depth):
        r, kind = self.r, self.r.choice(TYPES)
        a = lambda: self.value(kind, scope, depth)  # noqa: E731
        b = lambda: self.value("bool", scope, depth)  # noqa: E731
        choice = r.random()
        if choice < 0.03:
            return Part("bool", "(", a(), " between ", a(), " and ", a(), ")")
        if choice < 0.06:
            return Part("bool", "((", a(), ", ", b(), r.choice([") < (", ") = (", ") >= ("]), a(), ", ", b(), "))")
        if choice < 0.1:
            return Part("bool", r.choice(["(", "(not "]), self.value("int", scope, depth), r.choice([" = any", " <> all"]),
                        r.choice(["('{}'))", "('{1,null}'))", "('{0,2}'))"]))
        if choice < 0.3:
            return Part("bool", "(", a(), r.choice([" = ", " <> ", " < ", " >= ", " is distinct from "]), a(), ")")
        if choice < 0.5:
            return Part("bool", "(", b(), r.choice([" and ", " or "]), b(), ")")
        if choice < 0.57:
            return Part("bool", "(not ", b(), ")")
        if choice < 0.65:
            return Part("bool", "(", a(), r.choice([" is null", " is not null"]), ")")
        # Before IN (SELECT ...), PostgreSQL takes a bare row(...)::pair for a list of columns.
        left = "(coalesce(" if kind == "pair" else "(("
        if choice < 0.7:
            return Part("bool", left, a(), ")", r.choice([" in (", " not in ("]), *joined(", ", [a() for _ in range(r.choice([1, 2, 3, 12]))]), "))")
        if choice < 0.73:
            return Part("bool", "(", self.value("text", scope, depth), " like ", self.value("text", scope, depth), ")")
        with self.maybe_with(scope, depth) as head:
            source, inner = self.source(scope, depth)
            if choice < 0.87:
                return Part("bool", r.choice(["exists (", "not exists ("]), *head, "select from ", source, " where ", self.tie(inner, scope, depth), ")")
            where = [" where ", self.tie(inner, scope, depth)] if r.random() < 0.4 else []
            rows = [*head, "select ", self.value(kind, inner + scope, depth - 1), " from ", source, *where]
        return Part("bool", left, a(), ")", r.choice([" in (", " in (", " not in (", " > any (", " <= all ("]), *rows, "))")

    def tie(self, left, right, depth):
        """A condition between two scopes; often an equality, with which joins and indexes can work."""
        same = [(x, y) for x, s in left for y, t in right if s == t]
        if not same or self.r.random() < 0.35:
            return self.value("bool", left + right, depth)
        equality = Part("bool", "(%s = %s)" % self.r.choice(same))
        return equality if self.r.random() < 0.6 else Part("bool", "(", equality, " and ", self.value("bool", left + right, depth), ")")

    # ---- what rows come from ----

    @contextlib.contextmanager
    def maybe_with(self, outer, depth, chance=0.12):
        """The pieces of a WITH clause, or none. Within the block its queries are in sight."""
        r, before, queries, recursive = self.r, len(self.relations), [], ""
        while depth > 0 and r.random() < chance and len(queries) < 3:
            name = self.new_name()
            if r.random() < 0.15:
                kinds, recursive = ["int", "int"], "recursive "
                first, step = self.value("int", outer, 1), self.value("int", [(f"{name}.c0", "int")] + outer, 2)
                query = Part("term", "select 0, (", first, ")::int union ", r.choice(["", "all "]), "select c0 + 1, (", step, f")::int from {name} where c0 < 3")
            else:
                query, kinds = self.select(outer, depth - 1)
            queries.append(Part("with", f"{name} ({listed(kinds)}) as {r.choice(['', '', '', 'materialized ', 'not materialized '])}(", query, ")"))
            self.relations.append((name, numbered(kinds)))
        yield ["with " + recursive, *joined(", ", queries), " "] if queries else []
        del self.relations[before:]

    def derived(self, outer, depth):
        """A subquery, VALUES or a function in FROM."""
        r, name, choice = self.r, self.new_name(), self.r.random()
        kinds = r.choices(TYPES, k=r.randint(1, 2))
        if self.set_functions and r.random() < 0.3:
            function, kind, kinds = r.choice(self.set_functions)
            item = [f"{function}(", self.argument(kind, outer, 1), ")"]
        elif choice < 0.1:
            rows = [Part("row", "(", *joined(", ", [self.value(k, outer, 2) for k in kinds]), ")") for _ in range(r.randint(1, 3))]
            item = ["(values ", *joined(", ", rows), ")"]
        elif choice < 0.2:
            kinds = [r.choice(["int", "text"])]
            item = ["unnest(array[", self.value(kinds[0], outer, 2), ", ", self.value(kinds[0], outer, 1), "])"]
        else:
            query, kinds = self.select(outer, depth)
            item = ["(", query, ")"]
        scope = [(f"{name}.{c}", k) for c, k in numbered(kinds)]
        if choice > 0.88:                        # each use of the column must see the same value
            item = ["(select *, random() as noise from ", *item, " as rows)"]
            scope += [(f"({name}.noise = {name}.noise)", "bool"), (f"((({name}.noise - {name}.noise) * 1e6)::int)", "int")]
        return Part("from", "lateral " if outer else "", *item, f" as {name} ({listed(kinds)})"), scope

    def merged(self, depth):
        """A join with USING."""
        kinds, name = self.r.choices(TYPES, k=2), self.new_name()
        left, right = (self.select([], depth, kinds)[0] for _ in range(2))
        how = self.r.choice(["join", "left join", "right join", "full join"])
        return (Part("from", "((", left, f") as l (k, a) {how} (", right, f") as r (k, b) using (k)) as {name}"),
                [(f"{name}.k", kinds[0]), (f"{name}.a", kinds[1]), (f"{name}.b", kinds[1])])

    def source(self, outer, depth):
        """(part, scope) of FROM."""
        r = self.r
        if depth > 0 and r.random() < 0.35:
            return self.derived(outer if r.random() < 0.5 else [], depth - 1)
        if depth > 0 and r.random() < 0.45:
            how = r.choice([" join ", " left join ", " right join ", " full join ", " join ", " left join "])
            left, a = self.source(outer, depth - 1)
            sideways = how in (" join ", " left join ") and r.random() < 0.25
            right, b = self.derived(a + outer, depth - 1) if sideways else self.source([], depth - 1)
            same = [(x, y) for x, s in a for y, t in b if s == t]
            on = self.tie(a, b, 2) if how != " full join " else Part("on", "(%s = %s)" % r.choice(same) if same else "(true)")
            return Part("from", "(", left, how, right, " on ", on, ")"), a + b
        if depth > 0 and r.random() < 0.1:
            return self.merged(depth - 1)
        in_with = [relation for relation in self.relations if relation[0].startswith("x")]
        relation, columns = r.choice(in_with if in_with and r.random() < 0.6 else self.relations)
        name = self.new_name()
        whole = [(f"({name} is null)", "bool")] if r.random() < 0.15 else []
        return Part("from", f"{relation} as {name}"), [(f"{name}.{c}", t) for c, t in columns] + whole

    def select(self, outer, depth, kinds=None):
        """(part, types of its columns)"""
        r = self.r
        kinds = kinds or r.choices(TYPES, k=r.randint(1, 3))
        with self.maybe_with(outer, depth, 0.3) as head:
            query = r.choices([self.grouped, self.windowed, self.plain], [3, 1, 6])[0](outer, depth, kinds)
            if depth > 0 and r.random() < 0.15:
                other, _ = self.select(outer, depth - 1, kinds)
                query = Part("query", "(", query, ")", r.choice([" union ", " union all ", " except ", " intersect ", " except all "]), "(", other, ")",
                             self.tail(kinds))
        return Part("query", *head, query) if head else query, kinds

    def tail(self, kinds):
        order = ", ".join(f"{i + 1}{self.r.choice(['', '', ' desc'])}" for i in range(len(kinds)))
        return f" order by {order} limit {self.r.randint(0, 9)} offset {self.r.randint(0, 2)}" if self.r.random() < 0.2 else ""

    def plain(self, outer, depth, kinds):
        r = self.r
        source, scope = self.source(outer, depth)
        targets = joined(", ", [self.value(k, scope + outer, r.choice([0, 1, 2])) for k in kinds])
        where = [" where ", self.tie(scope, outer, min(depth + 2, 3))] if r.random() < 0.6 else []
        if r.random() < 0.08:
            targets[0] = Part("set", "unnest(array[", targets[0], ", ", self.value(kinds[0], scope, 1), "])")
        if r.random() < 0.08:
            order = ", ".join(str(i + 1) for i in range(len(kinds)))
            return Part("query", "select distinct on (1) ", *targets, " from ", source, *where, f" order by {order}")
        return Part("query", "select ", r.choice(["", "", "", "distinct "]), *targets, " from ", source, *where, self.tail(kinds))

    def frame(self, key_kind):
        """(text, whether it counts single rows); `key_kind` is the type of the only ORDER BY key, or None."""
        r = self.r
        unit = r.choice(["rows", "range", "groups"])
        offsets = ["0", "1", "2", "7", "30"] if unit != "range" or key_kind in NUMBERS else ["'1 day'", "'2 months'"] if key_kind == "date" else []
        edges = ["unbounded preceding", *[f"{r.choice(offsets)} preceding" for _ in offsets[:2]], "current row",
                 *[f"{r.choice(offsets)} following" for _ in offsets[:2]], "unbounded following"]
        start = r.randrange(len(edges) - 1)
        exclusion = r.choice(["", "", " exclude current row", " exclude group", " exclude ties"])
        return f" {unit} between {edges[start]} and {edges[r.randrange(max(start, 1), len(edges))]}{exclusion}", unit == "rows"

    def window_call(self, kind, scope, columns):
        """A call that has one right answer. Where the order among peers matters, all `columns` are keys."""
        r = self.r
        key, key_kind = r.choice(columns)
        frame, by_position = self.frame(key_kind) if r.random() < 0.7 else ("", False)
        value = self.value(kind, scope, r.choice([1, 1, 2]))
        if kind == "pair" or r.random() < 0.35:
            offset = r.choice(["1", "2", "5", "-1"])
            call = r.choice([["lag(", value, f", {offset})"], ["lead(", value, f", {offset}, ", self.value(kind, scope, 1), ")"],
                             ["first_value(", value, ")"], ["last_value(", value, ")"], ["nth_value(", value, ", 3)"]])
            frame, by_position = self.frame(None)[0], True
        elif kind == "bigint" and r.random() < 0.4:
            call = [r.choice(["rank()", "dense_rank()", "count(*)"])]
        else:
            names = {"bool": ["bool_and", "bool_or"], "numeric": ["sum", "min", "max"]}.get(kind, ["min", "max"])
            call = [r.choice(["count(", "sum("]), self.value("int", scope, 1), ")"] if kind == "bigint" else [r.choice(names), "(", value, ")"]
            call += [" filter (where ", self.value("bool", scope, 1), ")"] if r.random() < 0.25 else []
        partition = f"partition by {r.choice(columns)[0]} " if r.random() < 0.5 else ""
        order = key + r.choice(["", " desc", " nulls first", " desc nulls last"]) + ("".join(f", {c}" for c, _ in columns) if by_position else "")
        return Part(kind, *call, f" over ({partition}order by {order}{frame})")

    def windowed(self, outer, depth, kinds):
        """The rows are made distinct first, so that all their columns order them fully."""
        source, scope = self.source(outer, depth)
        chosen, name = self.r.sample(scope, min(len(scope), 4)), self.new_name()
        columns = [(f"{name}.c{i}", kind) for i, (_, kind) in enumerate(chosen)]
        rows = ", ".join(f"trim_scale({text}) as c{i}" if kind == "numeric" else f"{text} as c{i}" for i, (text, kind) in enumerate(chosen))
        targets = [self.window_call(kind, columns + outer, columns) for kind in kinds]
        return Part("query", "select ", *joined(", ", targets), f" from (select distinct {rows} from ", source, f") as {name}", self.tail(kinds))

    def group_by(self, keys):
        r = self.r
        some = lambda: "(" + ", ".join(r.sample(keys, r.randint(0, len(keys)))) + ")"  # noqa: E731
        every = ", ".join(keys)
        return r.choice([every] * 5 + [f"rollup({every})", f"cube({every})", f"grouping sets (({every}), {some()}, {some()})",
                                       f"{r.choice(['', 'distinct '])}{r.choice(keys)}, cube({every})"])

    def grouped(self, outer, depth, kinds):
        r = self.r
        source, scope = self.source(outer, depth)
        columns = [column for column in scope if not column[0].startswith("(")]
        keys = r.sample(columns, min(len(columns), r.randint(0, 3)))
        if keys and r.random() < 0.25:           # subqueries cannot read a key that is an expression
            return self.grouped_by_expression(source, scope, kinds)
        targets = []
        for kind in kinds:
            if keys and r.random() < 0.5:
                targets.append(self.value(kind, keys + outer, r.choice([0, 0, 2])))
            elif kind == "int" and keys and r.random() < 0.3:
                targets.append("grouping(" + ", ".join(text for text, _ in keys) + ")")
            elif keys and kind not in ("bool", "pair") and r.random() < 0.15:
                targets.append(Part(kind, "max(", self.aggregate(kind, scope), f") over (order by {r.choice(keys)[0]})"))
            elif r.random() < 0.1:               # an aggregate of this level in a subquery
                targets.append(Part(kind, "(select ", self.aggregate(kind, scope), ")"))
            else:
                targets.append(self.aggregate(kind, scope))
        where = [" where ", self.tie(scope, outer, 2)] if r.random() < 0.5 else []
        group = " group by " + (self.group_by([text for text, _ in keys]) if keys else "()")
        having = [" having ", self.value("bool", keys, 2) if r.random() < 0.5 else f"count(*) > {r.randint(0, 2)}"] if r.random() < 0.3 else []
        return Part("query", "select ", *joined(", ", targets), " from ", source, *where, group, *having, self.tail(kinds))

    def grouped_by_expression(self, source, scope, kinds):
        targets = [self.value(kinds[0], scope, 2)] + [self.aggregate(kind, scope) for kind in kinds[1:]]
        return Part("query", "select ", *joined(", ", targets), " from ", source, " group by 1", self.tail(kinds))

    # ---- statements that write ----

    def keyed(self, columns):
        """(part, scope) of a subquery with these columns and one row for each id."""
        source, scope = self.source([], 1)
        name, values = self.new_name(), [self.aggregate(kind, scope) for _, kind in columns[1:]]
        return (Part("keyed", "(select coalesce(", self.value("int", scope, 1), ", 50)::int, ", *joined(", ", values), " from ", source,
                     f" group by 1) as {name} ({', '.join(c for c, _ in columns)})"), [(f"{name}.{c}", kind) for c, kind in columns])

    def assignments(self, columns, scope):
        chosen = self.r.sample(columns[1:], 2)
        if self.r.random() < 0.7:
            return joined(", ", [Part("set", f"{c} = ", "default" if self.r.random() < 0.1 else self.value(kind, scope, 2)) for c, kind in chosen])
        source, inner = self.source(scope, 1)
        return [f"({chosen[0][0]}, {chosen[1][0]}) = (select ", *joined(", ", [self.value(kind, inner + scope, 1) for _, kind in chosen]),
                " from ", source, " order by 1, 2 limit 1)"]

    def change(self, may_merge):
        """(part, types of what it returns)"""
        r = self.r
        table, columns, has_key = r.choice(self.targets)
        own, kinds = [(f"{table}.{c}", kind) for c, kind in columns], r.choices(TYPES, k=2)
        rows, theirs = self.keyed(columns)
        on = f"{table}.id = {theirs[0][0]}"
        verb = r.choice(["insert", "update", "delete"] + ["merge"] * 2 * (may_merge and table in ("t0", "t1")))
        if verb == "merge":
            return Part("change", f"merge into {table} using ", rows, f" on {on} when matched and ", self.value("bool", own + theirs, 2),
                        " then delete when matched then update set ", *self.assignments(columns, own + theirs), " when not matched and ",
                        self.value("bool", theirs, 1), f" then insert values ({', '.join(text for text, _ in theirs)})"), []
        if verb == "insert":
            pieces = [f"insert into {table} select * from ", rows]
            if has_key and table in ("t0", "t1"):  # through a view, PostgreSQL's minor versions differ on rows that it hides
                excluded = [(f"excluded.{c}", kind) for c, kind in columns]
                pieces += r.choice([[" on conflict do nothing"], [" on conflict (id) do update set ", *self.assignments(columns, own + excluded)]])
        else:
            joins = r.random() < 0.4
            scope = own + theirs if joins else own
            pieces = [f"update {table} set ", *self.assignments(columns, scope)] if verb == "update" else [f"delete from {table}"]
            pieces += [" from " if verb == "update" else " using ", rows, f" where {on} and "] if joins else [" where "]
            pieces.append(self.value("bool", scope, 3))
        return Part("change", *pieces, " returning ", *joined(", ", [self.value(kind, own, 2) for kind in kinds])), kinds

    def statement(self):
        """(part, whether it writes)"""
        choice = self.r.random()
        if choice < 0.8:
            return self.select([], self.r.choice([1, 2, 2, 3]))[0], False
        if choice < 0.96:
            with self.maybe_with([], 1, 0.25) as head:
                return Part("statement", *head, self.change(True)[0]), True
        (change, kinds), name = self.change(False), self.new_name()
        self.relations.append((name, numbered(kinds)))
        query = self.plain([], 1, kinds)
        self.relations.pop()
        return Part("statement", f"with {name} ({listed(kinds)}) as (", change, ") ", query), True
