/* Connections and catalog queries for the verbs that use a server. */
#include "transfer.h"

#include <stdlib.h>

#include "base/ascii.h"
#include "dump/tabular/text.h"

status server_connect(const struct transfer_options *o, PGconn **out)
{
    bool                  differs_from_psql = false;
    bool                  is_url = o->database != NULL && connect_is_url(o->database);
    struct connect_target target = {.program = PROGRAM,
                                    .url = is_url ? o->database : o->url,
                                    .database = is_url ? NULL : o->database,
                                    .host = o->host,
                                    .port = o->port,
                                    .user = o->user,
                                    .replication = o->slot != NULL,
                                    .differs_from_psql = &differs_from_psql};

    *out = connect_attempt(&target);
    if (*out == NULL)
        return STATUS_OOM;
    if (PQstatus(*out) != CONNECTION_OK)
        return connect_failure(*out);
    if (differs_from_psql)
        return status_hint(status_new(ST_INVALID_PARAMETER_VALUE,
                                      "the database is ambiguous: the default is \"%s\", but psql "
                                      "and pg_dump default to \"%s\", which contains tables",
                                      PQdb(*out), PQuser(*out)),
                           "use -d to select a database");
    /* With YMD, the server rejects 01/02/2024 within a range or an array instead of guessing. */
    return connect_query(
        *out,
        "SET client_encoding = 'UTF8'; SET DateStyle = 'ISO, YMD'; "
        "SET IntervalStyle = 'postgres'; SET extra_float_digits = 3; "
        "SET bytea_output = 'hex'; SET array_nulls = on; SET statement_timeout = 0; "
        "SET idle_in_transaction_session_timeout = 0; "
        "SELECT pg_catalog.set_config(name, '0', false) FROM pg_catalog.pg_settings "
        "WHERE name = 'transaction_timeout'", /* which not every server has */
        NULL);
}

status server_query(PGconn *conn, const char *sql, const char *parameter, PGresult **out)
{
    PGresult *result = PQexecParams(conn, sql, parameter != NULL, NULL, &parameter, NULL, NULL, 0);
    status    st = connect_result(conn, result);

    if (st_ok(st) && out != NULL)
        *out = result;
    else
        PQclear(result);
    return st;
}

status server_end_copy(PGconn *conn)
{
    PGresult *result = PQgetResult(conn);
    status    st = connect_result(conn, result);

    for (; result != NULL; result = st_ok(st) ? PQgetResult(conn) : NULL)
        PQclear(result);
    return st;
}

static bool is_true(const PGresult *result, int row, int column)
{
    return PQgetvalue(result, row, column)[0] == 't';
}

/* ---- tables ---- */

const char *quote_name(struct arena *a, const char *name)
{
    SCOPED(buf) struct buf text = {0};

    for (; *name != '\0'; name++)
        buf_append(&text, *name == '"' ? "\"\"" : name, *name == '"' ? 2 : 1);
    return arena_printf(a, "\"%s\"", buf_cstr(&text));
}

const char *relation_sql(struct arena *a, const struct relation *r)
{
    const char *name = quote_name(a, r->name);

    return r->schema != NULL ? arena_printf(a, "%s.%s", quote_name(a, r->schema), name) : name;
}

#define RELATIONS                                                                                  \
    "SELECT n.nspname, c.relname, c.oid, pg_catalog.pg_table_is_visible(c.oid), "                  \
    "c.oid IN (SELECT conrelid FROM pg_catalog.pg_constraint WHERE confrelid = conrelid), "        \
    "c.relkind IN ('r', 'p', 'v') AND c.oid >= 16384 "                                             \
    "FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace "

static struct relation relation_at(struct arena *a, const PGresult *result, int row)
{
    return (struct relation){.schema = arena_strdup(a, PQgetvalue(result, row, 0)),
                             .name = arena_strdup(a, PQgetvalue(result, row, 1)),
                             .oid = arena_strdup(a, PQgetvalue(result, row, 2)),
                             .is_visible = is_true(result, row, 3),
                             .references_itself = is_true(result, row, 4),
                             .can_be_locked = is_true(result, row, 5)};
}

static status look_up(PGconn *conn, struct arena *a, struct relation *r)
{
    PGresult *result;

    TRY_RETURN(server_query(conn, RELATIONS "WHERE c.oid = pg_catalog.to_regclass($1)",
                            relation_sql(a, r), &result));
    if (PQntuples(result) == 1)
        *r = relation_at(a, result, 0);
    PQclear(result);
    return STATUS_OK;
}

/* Consume one SQL identifier from the start of *text; returns NULL if there is none. */
static const char *take_identifier(struct arena *a, const char **text)
{
    const char *p = *text;
    char       *name = arena_alloc(a, strlen(p) + 1), *to = name;

    if (*p == '"') {
        for (p++; *p != '"' || *++p == '"'; *to++ = *p++)
            if (*p == '\0')
                return NULL;
    } else {
        for (; ascii_is_letter(*p) || ascii_is_digit(*p) || *p == '_' || *p == '$' ||
               (uint8_t)*p >= 0x80;
             p++)
            *to++ = ascii_to_lower(*p);
    }
    *to = '\0';
    *text = p;
    return to > name ? name : NULL;
}

static bool parse_name(struct arena *a, const char *text, struct relation *out)
{
    *out = (struct relation){.name = take_identifier(a, &text)};
    if (out->name != NULL && *text == '.') {
        text++;
        out->schema = out->name;
        out->name = take_identifier(a, &text);
    }
    return out->name != NULL && *text == '\0';
}

status relation_find(PGconn *conn, struct arena *a, const char *text, struct relation *out)
{
    const char     *dot = strchr(text, '.');
    struct relation readings[3] = {{.name = text}};
    size_t          count = 1;

    if (dot != NULL && dot > text && dot[1] != '\0')
        readings[count++] = (struct relation){arena_cstr(a, slice_make(text, (size_t)(dot - text))),
                                              .name = dot + 1};
    bool is_sql = parse_name(a, text, &readings[count]);
    count += is_sql;
    for (size_t i = 0; i < count; i++) {
        TRY_RETURN(look_up(conn, a, &readings[i]));
        *out = readings[i];
        if (out->oid != NULL)
            return STATUS_OK;
    }
    *out = readings[is_sql ? count - 1 : 0];
    out->name = arena_cstr(a, text_cut(slice_cstr(out->name), NAME_SIZE_MAX));
    return STATUS_OK;
}

status relation_list(PGconn *conn, struct arena *a, struct relation **out, size_t *count)
{
    PGresult *result;

    TRY_RETURN(server_query(
        conn,
        RELATIONS "WHERE c.relkind = 'r' AND c.relpersistence <> 't' AND n.nspname NOT IN "
                  "('pg_catalog', 'information_schema', 'linera_catalog') "
                  "ORDER BY c.reltuples DESC, 1, 2",
        NULL, &result));
    *count = (size_t)PQntuples(result);
    *out = ARENA_ARRAY(a, struct relation, *count);
    for (size_t i = 0; i < *count; i++)
        (*out)[i] = relation_at(a, result, (int)i);
    PQclear(result);
    return STATUS_OK;
}

/* ---- types ---- */

/* For each row (position, name, type, modifier, generated, sequence) of `seed`, finds the base type
 * under any domains, its element type if it is an array, and the date or time type within it. */
#define BASE_TYPES(seed)                                                                           \
    "WITH RECURSIVE c(n, name, type, mod, generated, counted) AS (" seed " UNION ALL "             \
    "SELECT n, name, typbasetype, typtypmod, generated, counted "                                  \
    "FROM c JOIN pg_catalog.pg_type t ON t.oid = c.type WHERE typtype = 'd'), "                    \
    "inside(n, type, mod) AS (SELECT n, type, mod FROM c "                                         \
    "JOIN pg_catalog.pg_type t ON t.oid = c.type WHERE typtype <> 'd' UNION ALL "                  \
    "SELECT n, CASE typtype WHEN 'd' THEN typbasetype ELSE coalesce(rngsubtype, typelem) END, "    \
    "CASE typtype WHEN 'd' THEN typtypmod ELSE mod END "                                           \
    "FROM inside i JOIN pg_catalog.pg_type t ON t.oid = i.type "                                   \
    "LEFT JOIN pg_catalog.pg_range ON t.oid IN (rngtypid, rngmultitypid) "                         \
    "WHERE typtype IN ('d', 'm', 'r') OR typcategory = 'A') "                                      \
    "SELECT name, generated, counted, pg_catalog.format_type(t.oid, mod), t.typcategory, "         \
    "CASE WHEN t.oid < 16384 THEN t.typname END, e.typdelim = ',', "                               \
    "CASE WHEN e.oid < 16384 THEN e.typname END, inner_name, inner_mod "                           \
    "FROM c JOIN pg_catalog.pg_type t ON t.oid = c.type "                                          \
    "LEFT JOIN (SELECT n AS inner_n, typname AS inner_name, mod AS inner_mod FROM inside i "       \
    "JOIN pg_catalog.pg_type t ON t.oid = i.type WHERE t.oid < 16384 AND typcategory = 'D') d "    \
    "ON inner_n = n "                                                                              \
    "LEFT JOIN pg_catalog.pg_type e ON e.oid = t.typelem AND e.typarray = t.oid "                  \
    "WHERE t.typtype <> 'd' ORDER BY n"

enum {
    AT_NAME,
    AT_GENERATED,
    AT_SEQUENCE,
    AT_TYPE,
    AT_CATEGORY,
    AT_BUILT_IN,
    AT_IS_ARRAY,
    AT_ELEMENT,
    AT_INNER,
    AT_INNER_MODIFIER
};

static const struct known_type {
    const char     *name;
    enum type_class type_class;
    int             digits;
    enum written_as kind;
} known_types[] = {
    {"int2", TYPE_CLASS_INTEGER, DIGITS_ANY, AS_NUMBER},
    {"int4", TYPE_CLASS_INTEGER, DIGITS_ANY, AS_NUMBER},
    {"int8", TYPE_CLASS_INTEGER, DIGITS_ANY, AS_NUMBER},
    {"numeric", TYPE_CLASS_NUMERIC, DIGITS_ANY, AS_NUMBER},
    {"float4", TYPE_CLASS_FLOAT, 6, AS_NUMBER},
    {"float8", TYPE_CLASS_FLOAT, 15, AS_NUMBER},
    {"money", TYPE_CLASS_MONEY, 2, AS_STRING},
    {"bool", TYPE_CLASS_OTHER, DIGITS_ANY, AS_BOOLEAN},
    {"date", TYPE_CLASS_DATE, DIGITS_ANY, AS_STRING},
    {"timestamp", TYPE_CLASS_TIMESTAMP, 6, AS_TIMESTAMP},
    {"timestamptz", TYPE_CLASS_TIMESTAMPTZ, 6, AS_TIMESTAMP},
    {"time", TYPE_CLASS_TIME, 6, AS_STRING},
    {"timetz", TYPE_CLASS_TIMETZ, 6, AS_STRING},
    {"json", TYPE_CLASS_JSON, DIGITS_ANY, AS_JSON},
    {"jsonb", TYPE_CLASS_JSON, DIGITS_ANY, AS_JSON},
    {"uuid", TYPE_CLASS_OTHER, DIGITS_ANY, AS_STRING},
};

static struct known_type known_type(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(known_types); i++)
        if (strcmp(known_types[i].name, name) == 0)
            return known_types[i];
    return (struct known_type){name, TYPE_CLASS_TEXT, DIGITS_ANY, AS_STRING};
}

/* `type` has the modifier: numeric(10,2), numeric(10), timestamp(3) with time zone. */
static struct target target_at(const PGresult *result, int row, const char *type)
{
    /* Categories of types that have no empty value: composite, date and time, geometric, network,
     * numeric, range, interval. */
    static const char never_empty[] = "CDGINRT";
    struct known_type known = known_type(PQgetvalue(result, row, AT_BUILT_IN));
    struct target     t = {.type = type, .type_class = known.type_class, .digits = known.digits};
    const char       *modifier = strchr(type, '('), *scale = strchr(type, ',');

    if (!PQgetisnull(result, row, AT_IS_ARRAY))
        t.type_class = TYPE_CLASS_ARRAY;
    else if (t.type_class == TYPE_CLASS_TEXT &&
             strchr(never_empty, PQgetvalue(result, row, AT_CATEGORY)[0]) != NULL)
        t.type_class = TYPE_CLASS_OTHER;
    if (modifier != NULL && t.type_class == TYPE_CLASS_NUMERIC)
        t.digits = scale != NULL ? (int)strtol(scale + 1, NULL, 10) : 0;
    if ((t.type_class == TYPE_CLASS_ARRAY || t.type_class == TYPE_CLASS_OTHER) &&
        !PQgetisnull(result, row, AT_INNER)) {
        int digits = (int)strtol(PQgetvalue(result, row, AT_INNER_MODIFIER), NULL, 10);

        known = known_type(PQgetvalue(result, row, AT_INNER));
        t.inner = known.type_class;
        t.digits = digits >= 0 ? digits : known.digits;
    }
    if (modifier != NULL && known.type_class >= TYPE_CLASS_TIMESTAMP &&
        known.type_class <= TYPE_CLASS_TIMETZ)
        t.digits = (int)strtol(modifier + 1, NULL, 10);
    return t;
}

status relation_columns(PGconn *conn, struct arena *a, const struct relation *r,
                        struct table_columns *out)
{
    PGresult *result;

    TRY_RETURN(server_query(
        conn,
        BASE_TYPES(
            "SELECT attnum, attname, atttypid, atttypmod, attgenerated <> '', attidentity <> '' OR "
            "pg_catalog.pg_get_expr(adbin, adrelid) LIKE 'nextval(%' FROM pg_catalog.pg_attribute "
            "LEFT JOIN pg_catalog.pg_attrdef ON adrelid = attrelid AND adnum = attnum "
            "WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped"),
        r->oid, &result));
    out->count = (size_t)PQntuples(result);
    out->targets = ARENA_ARRAY(a, struct target, out->count);
    out->written = ARENA_ARRAY(a, struct written_column, out->count);
    for (int i = 0; i < PQntuples(result); i++) {
        struct target *t = &out->targets[i];
        bool           is_array = is_true(result, i, AT_IS_ARRAY);

        *t = target_at(result, i, arena_strdup(a, PQgetvalue(result, i, AT_TYPE)));
        t->name = arena_strdup(a, PQgetvalue(result, i, AT_NAME));
        t->is_generated = is_true(result, i, AT_GENERATED);
        t->has_sequence = is_true(result, i, AT_SEQUENCE);
        out->written[i] = (struct written_column){
            t->name, known_type(PQgetvalue(result, i, is_array ? AT_ELEMENT : AT_BUILT_IN)).kind,
            is_array, t->type_class == TYPE_CLASS_TEXT};
    }
    PQclear(result);
    return STATUS_OK;
}

status type_describe(PGconn *conn, const char *type, struct target *out)
{
    PGresult *result;

    /* The cast also verifies that the text is only a type name. */
    TRY_RETURN(server_query(
        conn, BASE_TYPES("SELECT 1, '', $1::pg_catalog.regtype::pg_catalog.oid, -1, false, false"),
        type, &result));
    bool is_found = PQntuples(result) == 1;
    if (is_found)
        *out = target_at(result, 0, type);
    PQclear(result);
    return is_found ? STATUS_OK
                    : status_new(ST_UNDEFINED_OBJECT, "type \"%s\" does not exist", type);
}
