/* Runs the sections of catalog.sql, and sorts objects topologically by their dependencies. */
#include "dump/schema/catalog.h"

#include <limits.h>
#include <stdlib.h>

#include "base/ascii.h"
#include "base/sort.h"
#include "client/connect.h"
#include "client/lexer.h"
#include "dump/schema/script.h"

#define SECTION "\n--@ "

extern const char schema_catalog_sql[];

/* PostgreSQL lists the constructors of a range type as functions, which CREATE TYPE creates. It also
 * lists the parts of an extension's operator families, without marking them as its members. */
static const char postgresql_catalog[] =
    "pg_proc AS (SELECT * FROM pg_proc WHERE oid NOT IN "
    "(SELECT objid FROM pg_depend WHERE classid = 'pg_proc'::regclass AND deptype = 'i')), "
    "pg_depend AS NOT MATERIALIZED (SELECT * FROM pg_depend "
    "WHERE classid NOT IN ('pg_amop'::regclass, 'pg_amproc'::regclass)), ";

/* These make the catalog of other versions look like that of 15. */
static const struct {
    int         from, until; /* major versions */
    const char *text;
} catalog_versions[] = {
    {0, 13, "pg_range AS (SELECT *, NULL::oid AS rngmultitypid FROM pg_range), "},
    {0, 14,
     "pg_collation AS (SELECT *, collcollate::text AS colliculocale FROM pg_collation), "
     "pg_publication_rel AS (SELECT *, NULL::int2[] AS prattrs, NULL::pg_node_tree AS prqual "
     "FROM pg_publication_rel), "
     "pg_publication_namespace AS (SELECT 0::oid AS pnpubid, 0::oid AS pnnspid WHERE false), "
     "pg_parameter_acl AS (SELECT 0::oid AS oid, '' AS parname, NULL::aclitem[] AS paracl "
     "WHERE false), "},
    /* NOT NULL constraints have rows. One that is NOT VALID stays, and so is refused. */
    {17, INT_MAX,
     "pg_collation AS (SELECT *, colllocale AS colliculocale FROM pg_collation), "
     "pg_constraint AS (SELECT * FROM pg_constraint WHERE contype <> 'n' OR NOT convalidated), "},
};

static const char roles_without_passwords[] =
    "pg_authid AS (SELECT oid, rolname, rolsuper, rolinherit, rolcreaterole, rolcreatedb, "
    "rolcanlogin, rolreplication, rolbypassrls, rolconnlimit, NULL::text AS rolpassword, "
    "rolvaliduntil FROM pg_roles), ";

struct need {
    struct node *node;
    bool         by_query; /* a view's stub does not have this dependency */
};

/* A type, table or view. A view's `stub` creates it with its columns but without its query. */
struct node {
    uint64_t     id;
    const char  *name, *sql, *stub;
    struct need *needs; /* a query's dependencies come last */
    size_t       need_count, need_capacity;
    size_t       rank; /* in the script, from 1; 0: not written yet */
    bool         is_visiting, is_late;
};

struct reading {
    const struct schema_request *request;
    struct arena                *arena;
    struct schema               *schema;
    struct node                 *nodes, **by_id;
    size_t                       node_count, rank;
    bool                         has_placement; /* the server has linera_catalog.placement */
};

/* Also returns NULL if the query has no such column. */
static const char *cell(const PGresult *result, int row, const char *name)
{
    int column = PQfnumber(result, name);

    return column < 0 || PQgetisnull(result, row, column) ? NULL : PQgetvalue(result, row, column);
}

static bool is_true(const char *value)
{
    return value != NULL && value[0] == 't';
}

/* Names may contain newlines and terminal escape sequences. */
static const char *printable(struct arena *a, const char *text)
{
    char *copy = arena_strdup(a, text);

    for (char *c = copy; *c != '\0'; c++)
        if ((uint8_t)*c < ' ' || *c == 0x7f)
            *c = '?';
    return copy;
}

static void note(struct reading *r, const char *text)
{
    buf_printf(&r->schema->notes, "%s\n", printable(r->arena, text));
}

/* ---- statements ---- */

/* The size of the LineraDB-specific storage parameter at sql[at], or 0. The server prints "="
 * without spaces only in lists of storage parameters. */
static size_t own_parameter(const char *sql, size_t at)
{
    static const char *const names[] = {"shards='", "gc_window='"};

    for (size_t i = 0; i < ARRAY_LEN(names) && at > 0; i++) {
        size_t size = strlen(names[i]);

        if ((sql[at - 1] == '(' || sql[at - 1] == ' ') && strncmp(sql + at, names[i], size) == 0)
            return size + strcspn(sql + at + size, "'") + 1;
    }
    return 0;
}

static void put_statement(struct reading *r, const char *name, const char *sql, struct buf *out)
{
    slice        text = slice_cstr(sql);
    struct lexer scan = {0};
    size_t       done = 0;

    for (size_t at, size; (at = lexer_next(&scan, sql, text.size)) < text.size;) {
        if (sql[at] == ':' && sql[at + 1] == ':') {
            scan.at++;
        } else if (sql[at] == ':' && (sql[at + 1] == '"' || sql[at + 1] == '\'')) {
            /* In a[1:"USER"], psql would substitute a variable. */
            buf_append(out, sql + done, at + 1 - done);
            buf_put_u8(out, ' ');
            done = at + 1;
        } else if (r->request->for_postgresql && (size = own_parameter(sql, at)) > 0) {
            note(r, arena_printf(r->arena, "left out for PostgreSQL: %.*s of %s", (int)size,
                                 sql + at, name));
            buf_append(out, sql + done, at - done);
            done = at + size;
            if (sql[done] == ',') {
                done += strlen(", ");
            } else if (out->data[out->size - 1] == ' ') {
                out->size -= strlen(", ");
            } else {
                out->size -= strlen(" WITH (");
                done++;
            }
            scan.at = done;
        }
    }
    buf_append_cstr(out, sql + done);
    bool is_generator = text.size > strlen(SCRIPT_GEXEC) &&
                        strcmp(sql + text.size - strlen(SCRIPT_GEXEC), SCRIPT_GEXEC) == 0;
    buf_append_cstr(out, is_generator ? "\n\n" : ";\n\n");
}

static void put_row(struct reading *r, const PGresult *result, int row, struct buf *out)
{
    const char *name = cell(result, row, "name");

    if (r->request->for_postgresql && is_true(cell(result, row, "own")))
        note(r, arena_printf(r->arena, "left out for PostgreSQL: %s", name));
    else
        put_statement(r, name != NULL ? name : "a statement", cell(result, row, "sql"), out);
}

/* ---- the order of types, tables and views ---- */

static int compare_nodes(const void *a, const void *b, void *ctx)
{
    return sort_compare_u64(&(*(struct node *const *)a)->id, &(*(struct node *const *)b)->id, ctx);
}

/* Returns NULL if the object is not in the dump, or precedes all nodes. */
static struct node *find_node(const struct reading *r, const char *id)
{
    struct node wanted = {.id = id != NULL ? strtoull(id, NULL, 10) : 0}, *key = &wanted;
    size_t i = sort_lower_bound(r->by_id, r->node_count, sizeof key, &key, compare_nodes, NULL);

    return i < r->node_count && r->by_id[i]->id == wanted.id ? r->by_id[i] : NULL;
}

/* Write the node after its dependencies. Returns false if they form a cycle, which views can create
 * through CREATE OR REPLACE. The nearest view breaks the cycle: it is written as a stub, and gets
 * its query later. */
static bool visit(struct reading *r, struct node *n)
{
    bool is_blocked = false;

    if (n->rank > 0 || n->is_visiting)
        return n->rank > 0;
    n->is_visiting = true;
    for (size_t i = 0; i < n->need_count && !is_blocked; i++) {
        if (visit(r, n->needs[i].node))
            continue;
        is_blocked = !n->needs[i].by_query || n->stub == NULL;
        n->is_late |= !is_blocked;
    }
    n->is_visiting = false;
    if (is_blocked)
        return false;
    n->rank = ++r->rank;
    put_statement(r, n->name, n->is_late ? n->stub : n->sql, &r->schema->before);
    return true;
}

/* ---- sections ---- */

static status take_refuse(struct reading *r, const PGresult *result)
{
    for (int i = 0; r->request->lists_refusals && i < PQntuples(result); i++)
        buf_printf(&r->schema->refusals, "%s\n", printable(r->arena, cell(result, i, "sql")));
    if (PQntuples(result) == 0 || r->request->lists_refusals)
        return STATUS_OK;
    return status_new(ST_FEATURE_NOT_SUPPORTED, "cannot dump: %s",
                      printable(r->arena, cell(result, 0, "sql")));
}

static status take_note(struct reading *r, const PGresult *result)
{
    for (int i = 0; i < PQntuples(result); i++)
        note(r, cell(result, i, "sql"));
    return STATUS_OK;
}

static status take_memberships(struct reading *r, const PGresult *result)
{
    if (PQntuples(result) > 0 && r->request->needs_all_memberships)
        return status_hint(status_new(ST_FEATURE_NOT_SUPPORTED,
                                      "cannot dump: %s has an INHERIT or SET option",
                                      printable(r->arena, cell(result, 0, "sql"))),
                           "Dump the roles with a database of the dialect 17.");
    for (int i = 0; i < PQntuples(result); i++)
        note(r, arena_printf(r->arena,
                             "%s is omitted: only the dialect 17 can grant it with its options",
                             cell(result, i, "sql")));
    return STATUS_OK;
}

static status take_before(struct reading *r, const PGresult *result)
{
    for (int i = 0; i < PQntuples(result); i++)
        put_row(r, result, i, &r->schema->before);
    return STATUS_OK;
}

static status take_after(struct reading *r, const PGresult *result)
{
    for (int i = 0; i < PQntuples(result); i++)
        put_row(r, result, i, &r->schema->after);
    return STATUS_OK;
}

static status take_sorted(struct reading *r, const PGresult *result)
{
    r->node_count = (size_t)PQntuples(result);
    r->nodes = ARENA_ARRAY(r->arena, struct node, r->node_count);
    r->by_id = ARENA_ARRAY(r->arena, struct node *, r->node_count);
    for (int i = 0; i < PQntuples(result); i++) {
        const char *stub = cell(result, i, "stub");

        r->nodes[i] = (struct node){.id = strtoull(cell(result, i, "id"), NULL, 10),
                                    .name = arena_strdup(r->arena, cell(result, i, "name")),
                                    .sql = arena_strdup(r->arena, cell(result, i, "sql")),
                                    .stub = arena_strdup(r->arena, stub),
                                    .is_late = stub != NULL && is_true(cell(result, i, "late"))};
        r->by_id[i] = &r->nodes[i];
    }
    sort_stable(NULL, r->by_id, r->node_count, sizeof *r->by_id, compare_nodes, NULL);
    return STATUS_OK;
}

static status take_needs(struct reading *r, const PGresult *result)
{
    for (int i = 0; i < PQntuples(result); i++) {
        struct node *n = find_node(r, cell(result, i, "id"));
        struct need  need = {find_node(r, cell(result, i, "needed")),
                             is_true(cell(result, i, "by_query"))};

        if (n == NULL || need.node == NULL)
            continue;
        ARENA_GROW(r->arena, n->needs, n->need_count, n->need_capacity);
        n->needs[n->need_count++] = need;
    }
    for (size_t i = 0; i < r->node_count; i++)
        if (!visit(r, &r->nodes[i]))
            return status_new(ST_FEATURE_NOT_SUPPORTED,
                              "cannot dump: %s depends on objects with circular dependencies",
                              printable(r->arena, r->nodes[i].name));
    return STATUS_OK;
}

static status take_views(struct reading *r, const PGresult *result)
{
    (void)result;
    for (const struct node *n = r->nodes; n < r->nodes + r->node_count; n++)
        if (n->is_late)
            put_statement(r, n->name,
                          arena_printf(r->arena, "CREATE OR REPLACE%s", n->sql + strlen("CREATE")),
                          &r->schema->after);
    return STATUS_OK;
}

static status take_refresh(struct reading *r, const PGresult *result)
{
    const char **ranked = ARENA_ARRAY(r->arena, const char *, r->rank + 1);

    for (int i = 0; i < PQntuples(result); i++) {
        const struct node *n = find_node(r, cell(result, i, "id"));

        if (n != NULL)
            ranked[n->rank] = cell(result, i, "sql");
    }
    for (size_t i = 0; i <= r->rank; i++)
        if (ranked[i] != NULL)
            put_statement(r, "a view", ranked[i], &r->schema->after);
    for (int i = 0; i < PQntuples(result); i++)
        if (cell(result, i, "id") == NULL)
            put_row(r, result, i, &r->schema->after);
    return STATUS_OK;
}

static struct schema_relations relations_of(struct arena *a, const PGresult *result)
{
    struct schema_relations list = {.count = (size_t)PQntuples(result)};

    list.items = ARENA_ARRAY(a, struct schema_relation, list.count);
    for (int i = 0; i < PQntuples(result); i++)
        list.items[i] = (struct schema_relation){arena_strdup(a, cell(result, i, "id")),
                                                 arena_strdup(a, cell(result, i, "name")),
                                                 arena_strdup(a, cell(result, i, "sql"))};
    return list;
}

static status take_tables(struct reading *r, const PGresult *result)
{
    r->schema->tables = relations_of(r->arena, result);
    return STATUS_OK;
}

static status take_sequences(struct reading *r, const PGresult *result)
{
    r->schema->sequences = relations_of(r->arena, result);
    return STATUS_OK;
}

static status take_large_objects(struct reading *r, const PGresult *result)
{
    r->schema->large_objects = relations_of(r->arena, result);
    return STATUS_OK;
}

static const struct section_kind {
    const char *name;
    status (*take)(struct reading *r, const PGresult *result);
} section_kinds[] = {
    {"refuse", take_refuse},
    {"note", take_note},
    {"roles", take_before},
    {"before", take_before},
    {"sorted", take_sorted},
    {"needs", take_needs},
    {"tables", take_tables},
    {"sequences", take_sequences},
    {"after", take_after},
    {"views", take_views},
    {"refresh", take_refresh},
    {"large_objects", take_large_objects},
    {"memberships", take_memberships},
};

static const char *or_empty(const char *array)
{
    return array != NULL ? array : "{}";
}

/* The request is not in parameters, because a replication connection takes only simple queries. */
static void put_first_tables(const struct reading *r, int version, struct buf *query)
{
    const struct schema_request *request = r->request;

    buf_printf(
        query,
        "WITH request AS (SELECT %s::oid[] AS tables, %s AS roles, %s AS with_large_objects, "
        "'%s'::oid[] AS confined, '%s'::oid[] AS classes, '%s'::oid[] AS objects, "
        "'%s'::oid[] AS bare, %s::text AS tenant, %s AS without_grantors), %s%s",
        request->tables != NULL ? arena_printf(r->arena, "'%s'", request->tables) : "NULL",
        request->with_roles ? "true" : "false", request->with_large_objects ? "true" : "false",
        or_empty(request->confined_roles), or_empty(request->omissions.classes),
        or_empty(request->omissions.objects), or_empty(request->omissions.bare_roles),
        request->tenant != NULL ? request->tenant : "NULL",
        request->without_grantors ? "true" : "false", r->has_placement ? "" : postgresql_catalog,
        request->without_passwords ? roles_without_passwords : "");
    for (size_t i = 0; i < ARRAY_LEN(catalog_versions); i++)
        if (version >= catalog_versions[i].from && version <= catalog_versions[i].until)
            buf_append_cstr(query, catalog_versions[i].text);
}

static status run_query(const struct reading *r, PGconn *conn, const char *sql, PGresult **out)
{
    if (r->request->run != NULL)
        return r->request->run(r->request->context, sql, out);
    *out = PQexec(conn, sql);
    return connect_result(conn, *out);
}

/* The last line of `text` that begins with a name, and all after it. */
static slice last_definition(slice text)
{
    size_t at = text.size - 1;

    while (at > 0 && !(text.data[at - 1] == '\n' && ascii_is_letter(text.data[at])))
        at--;
    return slice_from(text, at);
}

/* Prepend the prelude's WITH queries that `text` refers to. Parsing the whole prelude for each
 * section would take most of the time of a small dump. */
static const char *with_definitions(struct arena *a, slice prelude, const char *text)
{
    while (prelude.size > 0) {
        slice last = last_definition(prelude);

        prelude.size -= last.size;
        if (memmem(text, strlen(text), last.data, strcspn(last.data, " ")) != NULL)
            text = arena_printf(a, "%.*s%s", SLICE_FMT(last), text);
    }
    return text;
}

/* `section` begins with the name of its kind. */
static status run_section(struct reading *r, PGconn *conn, slice prelude, slice section)
{
    const struct section_kind  *kind = section_kinds;
    SCOPED(buf) struct buf      query = {0};
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);

    while (!slice_starts_with(section, slice_cstr(kind->name))) {
        kind++;
        ASSERT(kind < section_kinds + ARRAY_LEN(section_kinds));
    }
    if (kind->take == take_views)
        return take_views(r, NULL);
    if (strcmp(kind->name, "roles") == 0 && !r->request->with_roles)
        return STATUS_OK;
    if (slice_starts_with(slice_from(section, strlen(kind->name)), slice_cstr(" placed")) &&
        !r->has_placement)
        return STATUS_OK;
    put_first_tables(r, PQserverVersion(conn) / 10000, &query);
    /* Each definition ends with a comma, so the list needs a last one that does not. */
    buf_append_cstr(&query, with_definitions(a, prelude,
                                             arena_printf(a, "nothing AS (SELECT)\n-- %.*s",
                                                          SLICE_FMT(section))));
    PGresult *result;
    status st = status_wrap(run_query(r, conn, buf_cstr(&query), &result), "could not read the %s",
                            strcmp(kind->name, "roles") == 0 ? "roles" : "catalog");

    /* The server has no definition for what has just been dropped. */
    for (int i = 0; st_ok(st) && PQfnumber(result, "sql") >= 0 && i < PQntuples(result); i++)
        if (cell(result, i, "sql") == NULL)
            st = status_new(ST_UNDEFINED_OBJECT, "an object was dropped while it was being read");
    if (st_ok(st))
        st = kind->take(r, result);
    PQclear(result);
    return st;
}

static status look_for_placement(struct reading *r, PGconn *conn)
{
    static const char sql[] =
        "SELECT pg_catalog.to_regclass('linera_catalog.placement')::oid < 16384 AS is_ours";
    PGresult *result;
    status    st = status_wrap(run_query(r, conn, sql, &result), "could not read the catalog");

    r->has_placement = st_ok(st) && is_true(cell(result, 0, "is_ours"));
    PQclear(result);
    return st;
}

status schema_read(PGconn *conn, struct arena *a, const struct schema_request *request,
                   struct schema *out)
{
    struct reading r = {.request = request, .arena = a, .schema = out};
    const char    *at = strstr(schema_catalog_sql, SECTION);
    const char    *first = strstr(schema_catalog_sql, "\nWITH ") + strlen("\nWITH ");
    slice          prelude = slice_make(first, (size_t)(at - first));

    *out = (struct schema){0};
    TRY_RETURN(look_for_placement(&r, conn));
    while (at != NULL) {
        const char *start = at + strlen(SECTION);

        at = strstr(start, SECTION);
        TRY_RETURN(
            run_section(&r, conn, prelude,
                        slice_make(start, at != NULL ? (size_t)(at - start) : strlen(start))));
    }
    return STATUS_OK;
}

void schema_deinit(struct schema *s)
{
    buf_deinit(&s->before);
    buf_deinit(&s->after);
    buf_deinit(&s->notes);
    buf_deinit(&s->refusals);
}
