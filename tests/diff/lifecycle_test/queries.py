"""Random queries. Their answers do not depend on the plan, and stay small for large tables."""
from .data import COMPARABLE, FUNCTIONS, ORDERED, TYPES

SUMMABLE = "smallint", "integer", "bigint", "numeric", "numeric(12,2)", "amount", "money", "interval"
AGGREGATES = {"count({})": TYPES, "sum(hashtext({}::text))": TYPES, "count(distinct {})": COMPARABLE, "min({})": ORDERED, "max({})": ORDERED,
              "sum({})": SUMMABLE, "avg({})": ("integer", "bigint", "numeric", "numeric(12,2)")}


def aggregate(g, table, alias="", column=None):
    column = column or g.column(table)
    return g.pick("count(*)", *(call.format(alias + column) for call, types in AGGREGATES.items() if table.columns[column] in types))


def summary(g, table):
    return f"select {', '.join(aggregate(g, table, column=column) for column in table.columns)} from {table}"


def random_query(g, a, b):
    of_a, of_b, key = aggregate(g, a, "a."), aggregate(g, b, "b."), g.column(a, COMPARABLE)
    where, few = g.pick("true", g.condition(a, "a.")), g.id_range(a, "a.")
    link = g.pick("b.k = a.k", "b.k = a.id % 5", "b.id = a.id", "b.k < a.k", f"b.k = a.k and {g.condition(b, 'b.')}")
    query = g.pick(
        f"select {of_a}, {aggregate(g, a, 'a.')} from {a} a where {where}",
        f"select a.{key}, {of_a} from {a} a where {where} group by {g.pick('1', f'rollup (a.{key})')}",
        f"select a.k, a.{key}, {of_a} from {a} a where {where} group by {g.pick('rollup', 'cube')} (a.k, a.{key})",
        f"select * from {a} where {g.condition(a)}",
        f"select id, k from {a} where " + " or ".join(f"{g.pick('id', 'id', 'k')} = {g.randrange(99)}" for _ in range(g.pick(4, 40))),
        f"select {key} from {a} where {g.condition(a)}",
        f"select a.id, a.{key} from {a} a where {where} order by 2 {g.pick('asc', 'desc')}, 1 limit {g.pick(1, 20, 500)} offset {g.pick(0, 9)}",
        f"select a.k, {of_a}, {of_b} from {a} a {g.pick('', 'left', 'right', 'full')} join {b} b on b.id = a.{g.pick('id', 'k')} "
        f"where {where} group by 1",
        f"select {of_b} from {a} a join {b} b on {link} join kinds on kinds.k = b.k where {few}",
        f"select a.id, (select {of_b} from {b} b where {link}) from {a} a where {few}",
        f"select a.id, l.* from {a} a, lateral (select {of_b} from {b} b where {link}) l where {few}",
        f"select a.id, l.* from {a} a left join lateral (select b.id, b.k from {b} b where {link} order by 1 desc, 2 limit 3) l on true "
        f"where {few}",
        f"select a.id from {a} a where {few} and ({g.pick('false', 'a.k = 1')} or {g.pick('', 'not')} exists (select from {b} b where {link}))",
        f"select {of_a} from {a} a where a.id {g.pick('in', 'not in')} (select id from {b} where {g.condition(b)})",
        f"select a.id, rank() over w, sum(a.id) over w from {a} a where {where} window w as (partition by a.k order by a.{key})",
        f"select id, k from {a} {g.pick('union', 'intersect', 'except all')} select id, k from {b}",
        f"with w as materialized (select * from {a} a where {where}) select {of_a} from w a join w b on b.id = a.id + 1",
        f"with w as (select a.k, {of_a} n from {a} a group by 1) select * from w x join w y on y.k = x.k + 1 where x.k < 9 and y.k in (2, 5, 30)",
    )
    return query if a.last_id + b.last_id < 500 else f"select count(*), sum(hashtext(q::text)) from ({query}) q"


def parameterized_query(g, table):
    """It takes one integer. Its result is text, so that a schema change does not change the result's type."""
    condition = g.pick("id = $1", "k = $1", "id > $1", "k between $1 and $1 + 2", f"{g.choice(FUNCTIONS)}(k) = $1")
    return f"select count(*)::text, sum(hashtext({g.pick('a', g.column(table))}::text))::text from {table} a where {condition}"
