/* jsonb: a table of documents with a GIN index. A run changes single documents, finds some by
 * containment, or extracts a path from all. */
#include "workload.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/connect.h"
#include "load.h"

enum { UPDATE, CONTAINS, EXTRACT };
enum { DOCUMENT_SIZE = 1024, ITEMS = 6, ZIP_CODES = 1000, PER_CUSTOMER = 10 };

struct documents {
    unsigned    action;
    uint64_t    count;
    uint64_t    wrong_answers;
    struct prng prng;       /* for init */
    char        filter[48]; /* of the batch that is about to be sent */
};

/* In the order of the actions. */
static const struct statement statements[] = {
    {"jsonb_update",
     "update bench_jsonb set doc = jsonb_set(doc, '{visits}', to_jsonb($2::int)) where id = $1"},
    {"jsonb_contains", "select id, doc ->> 'status' from bench_jsonb where doc @> $1::jsonb"},
    {"jsonb_extract", "select sum((doc #>> '{address,zip}')::int) from bench_jsonb"},
};

static bool documents_accept(const struct options *o)
{
    if (o->documents == 0)
        cli_usage_error(PROGRAM, "--documents must be at least 1");
    return o->documents > 0;
}

static struct documents *documents_new(struct bench *b)
{
    struct documents *d = heap_must_alloc(NULL, 1, sizeof *d);

    *d = (struct documents){0};
    prng_init(&d->prng, b->options->seed);
    b->state = d;
    return d;
}

static void documents_close(struct bench *b)
{
    heap_free(b->state);
    b->state = NULL;
}

/* ---- init ---- */

static unsigned below(struct documents *d, uint64_t limit)
{
    return (unsigned)prng_below(&d->prng, limit);
}

/* Each document is an order, padded to its size with random letters. IDs count from 0. */
static void document_row(struct bench *b, uint64_t id, struct buf *out)
{
    static const char *const states[] = {"new", "paid", "shipped", "returned"};
    struct documents        *d = b->state;
    size_t                   end;

    buf_printf(out, "%" PRIu64 "\t", id);
    end = out->size + DOCUMENT_SIZE - strlen("\"}");
    buf_printf(out, "{\"customer\": %" PRIu64 ", \"status\": \"%s\", \"visits\": 0, ",
               id / PER_CUSTOMER, states[below(d, ARRAY_LEN(states))]);
    buf_printf(out, "\"address\": {\"city\": \"city %u\", \"zip\": %" PRIu64 "}, \"items\": [",
               below(d, 500), id % ZIP_CODES);
    for (int i = 0; i < ITEMS; i++) {
        unsigned sku = below(d, 10000), quantity = 1 + below(d, 9), price = below(d, 500);

        buf_printf(out, "%s{\"sku\": \"A%u\", \"quantity\": %u, \"price\": %u.95}",
                   i > 0 ? ", " : "", sku, quantity, price);
    }
    buf_append_cstr(out, "], \"note\": \"");
    while (out->size < end)
        buf_put_u8(out, (uint8_t)('a' + below(d, 26)));
    buf_append_cstr(out, "\"}\n");
}

static status documents_create(struct bench *b, PGconn *conn)
{
    documents_new(b);
    TRY_RETURN(connect_query(
        conn, "create table bench_jsonb (id bigint primary key, doc jsonb not null)", NULL));
    TRY_RETURN(load_table(b, conn, "bench_jsonb", b->options->documents, document_row));
    TRY_RETURN(
        connect_query(conn, "create index on bench_jsonb using gin (doc jsonb_path_ops)", NULL));
    return connect_query(conn, "vacuum analyze bench_jsonb", NULL);
}

/* ---- run ---- */

static status documents_open(struct bench *b, PGconn *conn)
{
    struct documents *d;
    int64_t           count;

    TRY_RETURN(query_numbers(conn, "select max(id) + 1 from bench_jsonb", &count, 1));
    if (count < 1)
        return status_hint(status_new(ST_WRONG_STATE, "the table bench_jsonb is empty"),
                           "fill it with \"linera-bench init jsonb --drop\"");
    d = documents_new(b);
    d->count = (uint64_t)count;
    while (strcmp(b->workload->kinds[d->action], b->options->action) != 0)
        d->action++;
    return STATUS_OK;
}

static void documents_choose(struct bench *b, struct prng *prng, struct operation *op)
{
    const struct documents *d = b->state;

    op->kind = d->action;
    op->arguments[0] = (int64_t)prng_below(prng, MIN(d->count, b->options->documents));
    op->arguments[1] = (int64_t)prng_below(prng, 1000);
}

static uint64_t sum_below(uint64_t n)
{
    return n > 0 ? n * (n - 1) / 2 : 0;
}

static bool is_right(const struct documents *d, const struct operation *op, const PGresult *rows)
{
    uint64_t first = (uint64_t)op->arguments[0] / PER_CUSTOMER * PER_CUSTOMER;
    uint64_t sum = d->count / ZIP_CODES * sum_below(ZIP_CODES) + sum_below(d->count % ZIP_CODES);

    if (op->kind == UPDATE)
        return true;
    if (op->kind == CONTAINS)
        return (uint64_t)PQntuples(rows) == MIN(d->count - first, (uint64_t)PER_CUSTOMER);
    return PQntuples(rows) == 1 && strtoull(PQgetvalue(rows, 0, 0), NULL, 10) == sum;
}

static bool documents_next(struct bench *b, struct operation *op, const PGresult *rows,
                           struct batch *out)
{
    struct documents *d = b->state;
    struct call      *c;

    if (op->step > 0) {
        d->wrong_answers += !is_right(d, op, rows);
        return false;
    }
    c = batch_add_call(out, &statements[op->kind]);
    if (op->kind == CONTAINS) {
        snprintf(d->filter, sizeof d->filter, "{\"customer\": %" PRId64 "}",
                 op->arguments[0] / PER_CUSTOMER);
        call_add_literal(c, d->filter);
    }
    if (op->kind == UPDATE) {
        call_add_number(c, op->arguments[0]);
        call_add_number(c, op->arguments[1]);
    }
    return true;
}

static status documents_check(struct bench *b, PGconn *conn)
{
    const struct documents *d = b->state;

    (void)conn;
    if (d->wrong_answers > 0)
        bench_violation(b, "%" PRIu64 " results do not match the documents that init created",
                        d->wrong_answers);
    return STATUS_OK;
}

const struct workload jsonb_workload = {
    .name = "jsonb",
    .kinds = {"update", "contains", "extract"},
    .tables = {"bench_jsonb"},
    .statements = statements,
    .statement_count = ARRAY_LEN(statements),
    .accept = documents_accept,
    .create = documents_create,
    .open = documents_open,
    .close = documents_close,
    .choose = documents_choose,
    .next = documents_next,
    .check = documents_check,
};
