"""Random calls of the built-in functions, which the .def files list."""
import glob

from servers import ROOT

VALUES = {
    "bool": ["true", "false"], "text": ["a", "1", "t", "id", "UTC", "day", "YYYY", "english", "select 'a'::tsvector", "work_mem", "<a/>", "UTF8"],
    "name": ["postgres", "UTF8", "t"], "cstring": ["1", "now", "{1}", "(1)", "01/02/03"], "bytea": ["a", ""], "char": ["r"],
    "date": ["2024-02-29"], "time": ["12:34"], "timetz": ["12:34+02"], "timestamp": ["2024-02-29 12:34"], "timestamptz": ["2024-02-29 12:34+02"],
    "interval": ["1 ms", "-1 day"], "float8": ["0.001", "-1", "0", "NaN"], "uuid": ["0198c7a2-9c0b-7ef8-bb6d-6bb9bd380a11"], "regclass": ["t", "s", "t_pkey"],
    "json": ['{"id": 1, "at": "now"}', '[{"at": "today"}]'], "jsonb": ['{"id": 1, "at": "now"}', '["12:00", "2024-02-29"]'],
    "jsonpath": ["$", "$[*].datetime()", '$[*].datetime() < "2024-03-01 12:00+02".datetime()', '$[0].datetime() < "12:00+02".datetime()'],
    "regconfig": ["english"], "regdictionary": ["simple"], "regtype": ["int4"], "xml": ["<a/>"], "inet": ["10.0.0.1"], "cidr": ["10.0.0.0/8"],
    "macaddr": ["08:00:2b:01:02:03"], "macaddr8": ["08:00:2b:01:02:03"], "point": ["(1,2)"], "line": ["{1,2,3}"], "circle": ["<(1,2),3>"], "tid": ["(0,1)"],
    "pg_lsn": ["0/1"], "hstore": ["id=>1,at=>now"], "aclitem": ["=r/postgres"], "pg_snapshot": ["1:2:"], "txid_snapshot": ["1:2:"],
    "sparsevec": ["{1:2}/2", "{}/2"], **dict.fromkeys(["vector", "halfvec"], ["[1,2]", "[0,0]"]),
    **dict.fromkeys(["box", "lseg", "path", "polygon"], ["((0,0),(1,2))"]),
    **dict.fromkeys(["int2", "int4", "int8", "numeric", "float4", "oid"], ["1", "0", "-1", "23"]),
}
# The actual types of a polymorphic call: an element, and a value of a range over it.
ELEMENTS = [("int4", "1", "int4"), ("timestamptz", "2024-02-29 12:34+02", "tstz"), ("date", "2024-02-29", "date"),
            ("t", "(1,2024-02-29)", None), ("mood", "ok", None), ("checked", "1", None)]
CALLS_SCHEMA = """
    create table t (id int primary key, at timestamptz); create sequence s; select nextval('s'); create type mood as enum ('ok');
    create domain checked as int check (random() < 2); set statement_timeout = '2s'"""
DISTURBING = {"linera_crash", "linera_refuse_memory", "pg_terminate_backend", "pg_cancel_backend"}


def literal(text, type_name):
    return "'" + text.replace("'", "''") + f"'::\"{type_name}\""


def argument(r, type_name, element):
    name, value, ranged = element
    if type_name == "record":
        return literal("(1,2024-02-29)", "t")
    if "range" in type_name:
        prefix = (ranged or "int4") if type_name.startswith("any") else type_name.replace("multi", "").replace("range", "").lstrip("_")
        one = f"{prefix}range({literal(value, name) if ranged and type_name.startswith('any') else 'null'}, null)"
        return f"{prefix}multirange({one})" if "multi" in type_name else one
    if type_name in ("anyarray", "anycompatiblearray"):
        return f"array[{literal(value, name)}]"
    if type_name.startswith("any"):
        return literal("ok", "mood") if type_name == "anyenum" else literal(value, name)
    if type_name.startswith("_"):
        return f"array[{argument(r, type_name[1:], element)}]"
    return literal(r.choice(VALUES.get(type_name, ["1"])), type_name)


def built_in_functions():
    for path in sorted(glob.glob(ROOT + "/lib/sql/func/**/*.def", recursive=True)):
        with open(path, encoding="utf-8") as file:
            for words in map(str.split, file):
                if words and words[0] in ("fn", "set", "agg") and words[2] not in DISTURBING:
                    yield words[0], words[2], [] if words[3] == "-" else words[3].split(","), words[5]


def call_text(r, kind, name, types, flags, given=None):
    """`given` has the text of some arguments, by position."""
    element = r.choice(ELEMENTS) if not given else ("text", "a", None)
    arguments = [(given or {}).get(i) or argument(r, t, element) for i, t in enumerate(types)]
    if "v" in flags[1:] and types[-1] != "any":
        arguments[-1] = "variadic " + arguments[-1]
    if "o" in flags:
        return f'select "{name}"({", ".join(arguments[:-1])}) within group (order by {arguments[-1]})'
    call = f'"{name}"({", ".join(arguments) or "*" * (kind == "agg")})' + " over ()" * ("w" in flags)
    return f"select {call} limit 3"
