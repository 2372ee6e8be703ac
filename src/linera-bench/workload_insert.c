/* insert: single rows into a table with a serial key. All of them go to the end of the table, and
 * so to one range, unless the key is hash-sharded. */
#include "workload.h"

#include <inttypes.h>

#include "client/connect.h"
#include "values.h"

struct insert {
    int64_t       rows_before, acknowledged;
    struct values values;
};

static const struct statement statements[] = {
    {"insert_row", "insert into bench_insert (client, value) values ($1, $2)"},
};

static status insert_create(struct bench *b, PGconn *conn)
{
    SCOPED(buf) struct buf sql = {0};

    buf_append_cstr(&sql, "create table bench_insert (id bigserial, client integer not null, "
                          "value text not null, primary key (id)");
    if (b->options->shards != NOT_GIVEN)
        buf_printf(&sql, " with (shards = %" PRIu64 ")", b->options->shards);
    buf_put_u8(&sql, ')');
    return connect_query(conn, buf_cstr(&sql), NULL);
}

static status count_rows(PGconn *conn, int64_t *out)
{
    return query_numbers(conn, "select count(*) from bench_insert", out, 1);
}

static status insert_open(struct bench *b, PGconn *conn)
{
    struct insert *in = heap_must_alloc(NULL, 1, sizeof *in);

    b->state = in;
    values_init(&in->values, b->options);
    return count_rows(conn, &in->rows_before);
}

static void insert_choose(struct bench *b, struct prng *prng, struct operation *op)
{
    (void)b;
    (void)prng;
    op->arguments[0] = op->client;
}

static bool insert_next(struct bench *b, struct operation *op, const PGresult *rows,
                        struct batch *out)
{
    struct insert *in = b->state;
    struct call   *c;

    (void)rows;
    if (op->step > 0) {
        in->acknowledged++;
        return false;
    }
    c = batch_add_call(out, &statements[0]);
    call_add_number(c, op->arguments[0]);
    call_add_text(c, values_next(&in->values));
    return true;
}

/* There may be more rows: from other programs, and from inserts whose acknowledgment was lost. */
static status insert_check(struct bench *b, PGconn *conn)
{
    const struct insert *in = b->state;
    int64_t              rows;

    TRY_RETURN(count_rows(conn, &rows));
    if (rows - in->rows_before < in->acknowledged)
        bench_violation(b, "%" PRId64 " inserts were acknowledged, but the table grew by %" PRId64,
                        in->acknowledged, rows - in->rows_before);
    return STATUS_OK;
}

const struct workload insert_workload = {
    .name = "insert",
    .kinds = {"insert"},
    .tables = {"bench_insert"},
    .statements = statements,
    .statement_count = ARRAY_LEN(statements),
    .accept = values_accept,
    .create = insert_create,
    .open = insert_open,
    .close = workload_free_state,
    .choose = insert_choose,
    .next = insert_next,
    .check = insert_check,
};
