/* scan: range scans of consecutive rows. The server generates the rows itself, with
 * generate_series. */
#include "workload.h"

#include <inttypes.h>
#include <stdlib.h>

#include "client/connect.h"
#include "demo.h"
#include "load.h"

struct scan {
    uint64_t keys, length;
};

static const struct statement statements[] = {
    {"scan_rows", "select key, value from bench_scan where key between $1 and $2 order by key"},
};

static bool scan_accept(const struct options *o)
{
    if (o->keys > 0 && o->scan_length > 0)
        return true;
    cli_usage_error(PROGRAM, "--%s must be at least 1", o->keys == 0 ? "keys" : "scan-length");
    return false;
}

status scan_create_table(PGconn *conn)
{
    return connect_query(
        conn, "create table bench_scan (key bigint primary key, value text not null)", NULL);
}

status scan_fill(struct bench *b, PGconn *conn)
{
    SCOPED(buf) struct buf sql = {0};

    buf_printf(&sql,
               "insert into bench_scan select n, md5(n::text) "
               "from generate_series(1, %" PRIu64 ") n",
               b->options->keys);
    return connect_query(conn, buf_cstr(&sql), NULL);
}

static status scan_create(struct bench *b, PGconn *conn)
{
    TRY_RETURN(scan_create_table(conn));
    TRY_RETURN(scan_fill(b, conn));
    return load_analyze(b, conn);
}

static status scan_open(struct bench *b, PGconn *conn)
{
    struct scan *s;
    int64_t      last;

    TRY_RETURN(query_numbers(conn, "select max(key) from bench_scan", &last, 1));
    if (last < 1)
        return status_hint(status_new(ST_WRONG_STATE, "the table bench_scan is empty"),
                           "fill it with \"linera-bench init scan --drop\"");
    s = heap_must_alloc(NULL, 1, sizeof *s);
    b->state = s;
    s->keys = MIN((uint64_t)last, b->options->keys);
    s->length = MIN(s->keys, b->options->scan_length);
    return STATUS_OK;
}

/* Arguments: the first key and the last. */
static void scan_choose(struct bench *b, struct prng *prng, struct operation *op)
{
    const struct scan *s = b->state;

    op->arguments[0] = (int64_t)prng_below(prng, s->keys - s->length + 1) + 1;
    op->arguments[1] = op->arguments[0] + (int64_t)s->length - 1;
}

static bool is_consecutive(const PGresult *rows, int64_t first, int64_t last)
{
    if (PQntuples(rows) != last - first + 1)
        return false;
    for (int i = 0; i < PQntuples(rows); i++) {
        if (strtoll(PQgetvalue(rows, i, 0), NULL, 10) != first + i)
            return false;
    }
    return true;
}

static bool scan_next(struct bench *b, struct operation *op, const PGresult *rows,
                      struct batch *out)
{
    int64_t      first = op->arguments[0], last = op->arguments[1];
    struct call *c;

    if (op->step > 0) {
        if (!is_consecutive(rows, first, last))
            bench_violation(b, "a scan did not return the keys %" PRId64 " to %" PRId64 " in order",
                            first, last);
        return false;
    }
    c = batch_add_call(out, &statements[0]);
    call_add_number(c, first);
    call_add_number(c, last);
    return true;
}

const struct workload scan_workload = {
    .name = "scan",
    .kinds = {"scan"},
    .tables = {"bench_scan"},
    .statements = statements,
    .statement_count = ARRAY_LEN(statements),
    .accept = scan_accept,
    .create = scan_create,
    .open = scan_open,
    .close = workload_free_state,
    .choose = scan_choose,
    .next = scan_next,
};
