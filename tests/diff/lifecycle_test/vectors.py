"""Vector indexes exist only in LineraDB. They index an expression over id and k, so PostgreSQL can compute the distances without pgvector."""
import collections

from . import Finding

PRELUDE = "create schema pgvector; create extension vector schema pgvector"
COORDINATES = "id % 101", "k", "id / 101"
POINT = f"array[{', '.join(COORDINATES)}]::pgvector.vector(3)"
IS_VECTOR_INDEX = "relam in (select oid from pg_am where amname in ('hnsw', 'ivfflat'))"
THOROUGH = "set local enable_seqscan = off; set local hnsw.ef_search = 1000; set local ivfflat.probes = 1000"


def create_index(name, table, method, how=""):
    return f"create index {how} {name} on {table} using {method} (({POINT}) pgvector.vector_l2_ops)"


def search(table, target, condition, limit):
    return f"select id, k from {table} where {condition} order by {POINT} operator(pgvector.<->) '{list(target)}' limit {limit}"


def distances(table, target, condition):
    """For PostgreSQL: all rows, with their squared distances."""
    squares = " + ".join(f"({coordinate} - {at})::int8 * ({coordinate} - {at})" for coordinate, at in zip(COORDINATES, target))
    return f"select id, k, {squares} from {table} where {condition}"


def check_search(sql, found, rows, limit):
    """An approximate search may skip a near row, but not one that equals the target."""
    distance = {(key, kind): int(square) for key, kind, square in rows}
    if extra := collections.Counter(found) - collections.Counter((key, kind) for key, kind, _ in rows):
        raise Finding("a search returns wrong rows", f"{sql}\n  {str(list(extra))[:600]}")
    if len(found) != min(limit, len(rows)):
        raise Finding("a search returns too few rows", f"{sql}\n  {len(found)} of {len(rows)}")
    order = [distance[row] for row in found]
    if order != sorted(order) or (0 in distance.values() and order[0] != 0):
        raise Finding("a search returns a wrong order", f"{sql}\n  squared distances: {str(order)[:600]}")
