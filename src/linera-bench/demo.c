#include "demo.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/arena.h"
#include "client/connect.h"
#include "client/control.h"
#include "clock.h"
#include "load.h"

enum { ASK_US = 30000000, SPREAD_TRIES = 300, SCATTER_EVERY = 10, SPREAD_PAUSE_US = 100000 };

enum column { ID, START_KEY, SIZE, LEASEHOLDER, NODES, COLUMNS };

struct demo {
    struct bench   *bench;
    struct arena   *arena;
    PGconn         *conn;
    struct control *control;
    const char     *table; /* its OID, which needs no quoting */
    cJSON          *nodes; /* the response to GET /nodes */
};

static double seconds_since(uint64_t began_ns)
{
    return (double)(clock_now_ns() - began_ns) / 1e9;
}

static int number_of(const cJSON *object, const char *name)
{
    const cJSON *item = cJSON_GetObjectItem(object, name);

    return cJSON_IsNumber(item) ? item->valueint : 0;
}

static bool is_serving(const cJSON *node)
{
    const char *state = cJSON_GetStringValue(cJSON_GetObjectItem(node, "state"));

    return cJSON_IsTrue(cJSON_GetObjectItem(node, "live")) && state != NULL &&
           strcmp(state, "active") == 0;
}

/* The first key of range `i`. */
static uint64_t first_key(const struct demo *d, uint64_t i)
{
    const struct options *o = d->bench->options;

    return (uint64_t)((uint128_t)o->keys * i / o->ranges) + 1;
}

/* ---- ranges ---- */

/* POST /ranges/`verb` for the table; `key` may be NULL. */
static status change_ranges(struct demo *d, const char *verb, const char *key)
{
    cJSON *body = cJSON_CreateObject();
    status st;

    cJSON_AddStringToObject(body, "table", d->table);
    if (key != NULL)
        cJSON_AddItemToObject(body, "values", cJSON_CreateStringArray(&key, 1));
    st = control_call(d->control, "POST", arena_printf(d->arena, "/api/v1/ranges/%s", verb), body,
                      ASK_US, NULL);
    cJSON_Delete(body);
    return st;
}

static status list_ranges(struct demo *d, cJSON **out)
{
    return control_call(d->control, "GET",
                        arena_printf(d->arena, "/api/v1/ranges?limit=1000&table=%s", d->table),
                        NULL, ASK_US, out);
}

/* Whether every node holds a lease, as far as the number of ranges allows. */
static bool is_spread(const struct demo *d, const cJSON *ranges)
{
    const cJSON *node, *range;
    int          serving = 0, with_lease = 0;

    cJSON_ArrayForEach(node, cJSON_GetObjectItem(d->nodes, "nodes"))
    {
        bool has_lease = false;

        cJSON_ArrayForEach(range, ranges)
        {
            has_lease |= number_of(range, "leaseholder") == number_of(node, "id");
        }
        serving += is_serving(node);
        with_lease += has_lease;
    }
    return with_lease >= MIN(serving, cJSON_GetArraySize(ranges));
}

/* May need to be repeated: a scatter skips ranges that the cluster is already moving, and cannot
 * begin while another is running. */
static status scatter(struct demo *d)
{
    status st = change_ranges(d, "scatter", NULL);

    if (status_code(st) != ST_WRONG_STATE)
        return st;
    st_clear(st);
    return STATUS_OK;
}

/* While the table is empty, moving its ranges is free. If the cluster's settings keep the leases
 * together, the demo shows that. */
static status spread(struct demo *d)
{
    bool done = false;

    for (uint64_t i = 0; i < d->bench->options->ranges; i++)
        TRY_RETURN(change_ranges(
            d, "split", i == 0 ? NULL : arena_printf(d->arena, "%" PRIu64, first_key(d, i))));
    for (int tries = 0; !done && tries < SPREAD_TRIES; tries++) {
        cJSON *document;

        if (tries % SCATTER_EVERY == 0)
            TRY_RETURN(scatter(d));
        usleep(SPREAD_PAUSE_US);
        TRY_RETURN(list_ranges(d, &document));
        done = is_spread(d, cJSON_GetObjectItem(document, "ranges"));
        cJSON_Delete(document);
    }
    return STATUS_OK;
}

/* ---- results ---- */

static status count_through(struct demo *d, const cJSON *node)
{
    const struct options *o = d->bench->options;
    const char           *address = cJSON_GetStringValue(cJSON_GetObjectItem(node, "sql"));
    const char           *colon = address != NULL ? strrchr(address, ':') : NULL;
    struct connect_target target = {.program = PROGRAM, .url = o->url, .database = PQdb(d->conn)};
    uint64_t              began_ns = clock_now_ns();
    size_t                bracket;
    PGconn               *conn;
    int64_t               rows = 0;
    status                st;

    if (colon == NULL)
        return STATUS_OK;
    bracket = address[0] == '['; /* around an IPv6 address */
    target.host = arena_cstr(
        d->arena, slice_make(address + bracket, (size_t)(colon - address) - 2 * bracket));
    target.port = colon + 1;
    conn = connect_attempt(&target);
    st = PQstatus(conn) == CONNECTION_OK
             ? query_numbers(conn, "select count(*) from bench_scan", &rows, 1)
             : connect_failure(conn);
    PQfinish(conn);
    TRY_RETURN(st);
    fprintf(stderr, "node %d counts %" PRId64 " rows in %.2f s\n", number_of(node, "id"), rows,
            seconds_since(began_ns));
    if ((uint64_t)rows != o->keys)
        bench_violation(d->bench, "the table has %" PRId64 " rows, expected %" PRIu64, rows,
                        o->keys);
    return STATUS_OK;
}

static const char *column_name(const void *source, int column)
{
    static const char *const names[COLUMNS] = {"id", "start_key", "size_bytes", "leaseholder",
                                               "nodes"};

    (void)source;
    return names[column];
}

static const char *cell(const void *source, int row, int column)
{
    return ((const char *const *)source)[row * COLUMNS + column];
}

static enum table_kind column_kind(const void *source, int column)
{
    (void)source;
    return column == START_KEY || column == NODES ? TABLE_TEXT : TABLE_NUMBER;
}

/* Format a string, a number, or a list of numbers; NULL for null. */
static const char *text_of(struct arena *arena, const cJSON *value)
{
    SCOPED(buf) struct buf list = {0};
    const cJSON           *item;

    if (cJSON_IsString(value))
        return value->valuestring;
    if (cJSON_IsNumber(value))
        return arena_printf(arena, "%.0f", value->valuedouble);
    cJSON_ArrayForEach(item, value)
    {
        buf_printf(&list, "%s%d", list.size > 0 ? "," : "", item->valueint);
    }
    return list.size > 0 ? arena_strdup(arena, buf_cstr(&list)) : NULL;
}

static status print_ranges(struct demo *d)
{
    const struct options    *o = d->bench->options;
    const struct table_style style = {.format = o->format, .header = o->header, .out = stdout};
    struct table t = {.columns = COLUMNS, .name = column_name, .cell = cell, .kind = column_kind};
    const cJSON *ranges, *range;
    cJSON       *document;
    const char **cells;

    TRY_RETURN(list_ranges(d, &document));
    ranges = cJSON_GetObjectItem(document, "ranges");
    t.rows = cJSON_GetArraySize(ranges);
    t.source = cells = ARENA_ARRAY(d->arena, const char *, (size_t)t.rows *COLUMNS + 1);
    cJSON_ArrayForEach(range, ranges)
    {
        for (int column = 0; column < COLUMNS; column++)
            *cells++ = text_of(d->arena, cJSON_GetObjectItem(range, column_name(NULL, column)));
    }
    table_print(&t, &style);
    cJSON_Delete(document);
    return STATUS_OK;
}

static status perform(struct demo *d)
{
    const struct options *o = d->bench->options;
    const cJSON          *node;
    int64_t               oid;
    uint64_t              began_ns;

    TRY_RETURN(connect_nearest(o->url, PROGRAM, &d->conn));
    TRY_RETURN(control_open(NULL, &d->control));
    TRY_RETURN(control_call(d->control, "GET", "/api/v1/nodes", NULL, ASK_US, &d->nodes));
    TRY_RETURN(load_drop_existing(d->bench, d->conn));
    TRY_RETURN(scan_create_table(d->conn));
    TRY_RETURN(query_numbers(d->conn, "select 'bench_scan'::regclass::oid", &oid, 1));
    d->table = arena_printf(d->arena, "%" PRId64, oid);
    TRY_RETURN(spread(d));
    began_ns = clock_now_ns();
    TRY_RETURN(scan_fill(d->bench, d->conn));
    fprintf(stderr, "one INSERT ... SELECT from generate_series wrote %" PRIu64 " rows in %.2f s\n",
            o->keys, seconds_since(began_ns));
    cJSON_ArrayForEach(node, cJSON_GetObjectItem(d->nodes, "nodes"))
    {
        if (is_serving(node))
            TRY_RETURN(count_through(d, node));
    }
    TRY_RETURN(load_analyze(d->bench, d->conn));
    return print_ranges(d);
}

int demo_run(struct bench *b)
{
    struct demo d = {.bench = b, .arena = arena_new(NULL, NULL)};
    status      st = perform(&d);

    cJSON_Delete(d.nodes);
    control_close(d.control);
    PQfinish(d.conn);
    arena_free(d.arena);
    if (!st_ok(st))
        return cli_fail(PROGRAM, st);
    return b->violations > 0 ? CLI_VIOLATION : CLI_DONE;
}
