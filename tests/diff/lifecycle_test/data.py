"""The types of the columns, and the objects that exist from the start."""

# Each type has an expression that makes a value from the integer `#`, which is not negative.
ORDERED = {                                      # with min() and max()
    "smallint": "# % 30000", "integer": "# - 5", "bigint": "# * 10000000019", "numeric": "# * 0.125", "numeric(12,2)": "# * 4.99",
    "real": "# % 1000 / 4.0", "double precision": "# / 8.0", "money": "# * 1.25",
    "text": "repeat('é' || #, # % 9) || repeat('-', (# % 997 = 45)::int * 2100)", "character varying(40)": "md5(#::text)",
    "character(8)": "'c' || #", "date": "date '1999-12-01' + #", "time without time zone": "time '00:00' + # * interval '1.5 s'",
    "timestamp without time zone": "timestamp '1999-12-31' + # * interval '61 min'", "interval": "# * interval '1 day 1 s'",
    "timestamp with time zone": "to_timestamp(# * 9999.0)", "time with time zone": "timetz '00:00+02' + # * interval '1 s'",
    "inet": "inet '10.0.0.0' + #", "integer[]": "array[#, # % 3]", "text[]": "array['a' || #, null]", "oid": "#", "pg_lsn": "'0/' || #",
    "mood": "(array['sad', 'calm', 'glad'])[# % 3 + 1]", "amount": "# * 0.5",
}
COMPARABLE = ORDERED | {                         # with a btree operator class
    "boolean": "# % 2 = 0", "bytea": "decode(left(md5(#::text), # % 9 * 2), 'hex')", "uuid": "md5(#::text)", "name": "'n' || #",
    "jsonb": "jsonb_build_object('a', #, 'b', array[# % 3])", "bit(12)": "#", "bit varying": "#::bit(20)", "cidr": "inet '10.0.0.0' + #",
    "macaddr": "left(md5(#::text), 12)", "int4range": "int4range(#, # + # % 5)", "int4multirange": "int4multirange(int4range(#, # + 2))",
    "tsvector": "'w' || # || ' v' || # % 3", "pair": "row(#, 'p' || # % 4)",
}
TYPES = COMPARABLE | {"json": "json_build_array(#, repeat('x', 1 + (# % 7 = 3)::int * 5000))",       # some are stored apart from their rows
                      "xml": "'<a>' || # || repeat('y', (# % 11 = 4)::int * 9000) || '</a>'", "point": "point(#, 1)", "box": "box(point(#, 2))"}
COMMON = ["integer", "bigint", "numeric", "numeric(12,2)", "text", "character varying(40)", "jsonb"]
CONTAINERS = {"integer[]": "gin", "jsonb": "gin", "int4range": "gist"}       # the index method for @>
FUNCTIONS = "f1", "f2"
KINDS = 50                                       # the column k of each table is below this

PRELUDE = f"""
    create type mood as enum ('sad', 'calm', 'glad');
    create type pair as (a int, b text);
    create domain amount as numeric(12, 1) check (value >= 0);
    create table kinds (k int primary key);
    insert into kinds select generate_series(0, {KINDS - 1});
    create table audit (name text, operation text, n bigint);
    create function f1(int) returns int immutable language plpgsql as 'begin return $1; end';
    create function f2(int) returns int immutable language sql as 'select $1';
    create function adjust() returns trigger language plpgsql as 'begin return new; end';
    create function audit_row() returns trigger language plpgsql as
        'begin insert into audit values (tg_table_name, tg_op, coalesce(new.id, old.id)); return null; end';
    create function audit_statement() returns trigger language plpgsql as
        'begin insert into audit select tg_table_name, tg_op, sum(id) from changed; return null; end';
    create function audit_ddl() returns event_trigger language plpgsql as $$ begin
        if tg_event = 'sql_drop' then
            insert into audit select object_identity, tg_tag from pg_event_trigger_dropped_objects() where original;
        else
            insert into audit select object_identity, command_tag from pg_event_trigger_ddl_commands();
        end if;
    end $$
"""


def value(kind, number):
    """An expression of this type, made from an integer expression."""
    return f"({TYPES[kind].replace('#', f'({number})')})::{kind}"
