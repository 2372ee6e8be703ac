/* ycsb-a to ycsb-f: the core workloads of Cooper et al., "Benchmarking Cloud Serving Systems with
 * YCSB" (2010), on one table of records with ten fields.
 *
 * Records are numbered in insertion order, and a key is a hash of the number. So neither popular
 * nor new records are adjacent. */
#include "workload.h"

#include <inttypes.h>
#include <string.h>

#include "client/connect.h"
#include "client/distribution.h"
#include "load.h"
#include "values.h"

enum { FIELDS = 10, SCAN_LENGTH_MAX = 100, KEY_SIZE = 25 };

enum action { READ, SCAN, UPDATE, INSERT, READ_MODIFY_WRITE };

/* Each workload has one or two kinds of operation. */
static const struct mix {
    unsigned    first_percent;
    enum action actions[2];
    bool        prefers_latest;
} mixes[] = {
    {50, {READ, UPDATE}, false}, {95, {READ, UPDATE}, false},
    {100, {READ, READ}, false},  {95, {READ, INSERT}, true},
    {95, {SCAN, INSERT}, false}, {50, {READ, READ_MODIFY_WRITE}, false},
};

struct ycsb {
    const struct mix *mix;
    uint64_t          loaded;  /* records from init that the run uses; all must exist */
    uint64_t          records; /* up to the newest that was acknowledged */
    uint64_t          number_next;
    uint64_t          misses;
    struct zipf       zipf;
    char              key[KEY_SIZE]; /* of the batch being built */
    struct values     values;
};

#define UPDATE_FIELD(n)                                                                            \
    {                                                                                              \
        "ycsb_update" #n, "update bench_ycsb set field" #n " = $2 where key = $1"                  \
    }

static const struct statement statements[] = {
    {"ycsb_read", "select * from bench_ycsb where key = $1"},
    {"ycsb_scan", "select * from bench_ycsb where key >= $1 order by key limit $2"},
    /* After a failed insert, or with a concurrent run, a number may already be taken. */
    {"ycsb_insert", "insert into bench_ycsb values ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11) "
                    "on conflict (key) do nothing"},
    UPDATE_FIELD(0),
    UPDATE_FIELD(1),
    UPDATE_FIELD(2),
    UPDATE_FIELD(3),
    UPDATE_FIELD(4),
    UPDATE_FIELD(5),
    UPDATE_FIELD(6),
    UPDATE_FIELD(7),
    UPDATE_FIELD(8),
    UPDATE_FIELD(9),
};
enum { YCSB_READ, YCSB_SCAN, YCSB_INSERT, YCSB_UPDATE };

/* Splitmix is a bijection, so no two numbers share a key. */
static const char *key_of(struct ycsb *y, uint64_t number)
{
    snprintf(y->key, sizeof y->key, "user%020" PRIu64, prng_splitmix(&number));
    return y->key;
}

static struct ycsb *ycsb_new(struct bench *b)
{
    struct ycsb *y = heap_must_alloc(NULL, 1, sizeof *y);

    y->mix = &mixes[b->workload - workloads_ycsb];
    values_init(&y->values, b->options);
    b->state = y;
    return y;
}

/* ---- init ---- */

static void record_row(struct bench *b, uint64_t row, struct buf *out)
{
    struct ycsb *y = b->state;

    buf_append_cstr(out, key_of(y, row));
    for (int i = 0; i < FIELDS; i++) {
        buf_put_u8(out, '\t');
        buf_append_slice(out, values_next(&y->values));
    }
    buf_put_u8(out, '\n');
}

static status ycsb_create(struct bench *b, PGconn *conn)
{
    SCOPED(buf) struct buf sql = {0};

    ycsb_new(b);
    buf_append_cstr(&sql, "create table bench_ycsb (key text primary key");
    for (int i = 0; i < FIELDS; i++)
        buf_printf(&sql, ", field%d text not null", i);
    buf_append_cstr(&sql, "); create table bench_ycsb_loaded (records bigint)");
    TRY_RETURN(connect_query(conn, buf_cstr(&sql), NULL));
    TRY_RETURN(load_table(b, conn, "bench_ycsb", b->options->keys, record_row));
    buf_reset(&sql);
    buf_printf(&sql, "insert into bench_ycsb_loaded values (%" PRIu64 ")", b->options->keys);
    TRY_RETURN(connect_query(conn, buf_cstr(&sql), NULL));
    return load_analyze(b, conn);
}

/* ---- run ---- */

static status ycsb_open(struct bench *b, PGconn *conn)
{
    struct ycsb *y = ycsb_new(b);
    int64_t      loaded, records = 0;

    TRY_RETURN(query_numbers(conn, "select max(records) from bench_ycsb_loaded", &loaded, 1));
    if (loaded < 1)
        return status_hint(status_new(ST_WRONG_STATE, "the table bench_ycsb is incomplete"),
                           "fill it with \"linera-bench init %s --drop\"", b->workload->name);
    if (y->mix->actions[1] == INSERT)
        TRY_RETURN(query_numbers(conn, "select count(*) from bench_ycsb", &records, 1));
    y->loaded = MIN((uint64_t)loaded, b->options->keys);
    y->records = y->number_next = (uint64_t)MAX(records, loaded);
    return STATUS_OK;
}

static uint64_t choose_record(struct ycsb *y, struct prng *prng)
{
    uint64_t count = y->mix->prefers_latest ? y->records : y->loaded, rank;

    if (y->zipf.n != count)
        zipf_init(&y->zipf, count);
    rank = zipf_next(&y->zipf, prng);
    return y->mix->prefers_latest ? count - rank : scatter(rank - 1, count);
}

/* Arguments: the record's number, and the length of a scan or the field of an update. */
static void ycsb_choose(struct bench *b, struct prng *prng, struct operation *op)
{
    struct ycsb *y = b->state;
    enum action  action;

    op->kind = prng_below(prng, 100) >= y->mix->first_percent;
    action = y->mix->actions[op->kind];
    op->arguments[0] = (int64_t)(action == INSERT ? y->number_next++ : choose_record(y, prng));
    op->arguments[1] = (int64_t)(action == SCAN ? prng_below(prng, SCAN_LENGTH_MAX) + 1
                                                : prng_below(prng, FIELDS));
}

static void put_action(struct ycsb *y, const struct operation *op, enum action action,
                       struct batch *out)
{
    size_t       statement = action == UPDATE   ? YCSB_UPDATE + (size_t)op->arguments[1]
                             : action == INSERT ? YCSB_INSERT
                             : action == SCAN   ? YCSB_SCAN
                                                : YCSB_READ;
    int          values = action == INSERT ? FIELDS : action == UPDATE;
    struct call *c = batch_add_call(out, &statements[statement]);

    call_add_literal(c, key_of(y, (uint64_t)op->arguments[0]));
    if (action == SCAN)
        call_add_number(c, op->arguments[1]);
    for (int i = 0; i < values; i++)
        call_add_text(c, values_next(&y->values));
}

/* A read-modify-write is two transactions, as in YCSB. */
static bool ycsb_next(struct bench *b, struct operation *op, const PGresult *rows,
                      struct batch *out)
{
    struct ycsb *y = b->state;
    enum action  action = y->mix->actions[op->kind];
    uint64_t     number = (uint64_t)op->arguments[0];

    if (rows != NULL && number < y->loaded &&
        (PQntuples(rows) == 0 || strcmp(PQgetvalue(rows, 0, 0), key_of(y, number)) != 0))
        y->misses++;
    if (op->step == 0)
        put_action(y, op, action, out);
    else if (op->step == 1 && action == READ_MODIFY_WRITE)
        put_action(y, op, UPDATE, out);
    else if (action == INSERT)
        y->records = MAX(y->records, number + 1);
    return out->count > 0;
}

static status ycsb_check(struct bench *b, PGconn *conn)
{
    const struct ycsb *y = b->state;

    (void)conn;
    if (y->misses > 0)
        bench_violation(b, "%" PRIu64 " reads did not find a record that init created", y->misses);
    return STATUS_OK;
}

#define YCSB(letter, ...)                                                                          \
    {                                                                                              \
        .name = "ycsb-" letter, .kinds = {__VA_ARGS__},                                            \
        .tables = {"bench_ycsb", "bench_ycsb_loaded"}, .statements = statements,                   \
        .statement_count = ARRAY_LEN(statements), .accept = values_accept, .create = ycsb_create,  \
        .open = ycsb_open, .close = workload_free_state, .choose = ycsb_choose, .next = ycsb_next, \
        .check = ycsb_check,                                                                       \
    }

const struct workload workloads_ycsb[YCSB_WORKLOADS] = {
    YCSB("a", "read", "update"), YCSB("b", "read", "update"),
    YCSB("c", "read"),           YCSB("d", "read", "insert"),
    YCSB("e", "scan", "insert"), YCSB("f", "read", "read_modify_write"),
};
_Static_assert(ARRAY_LEN(mixes) == YCSB_WORKLOADS, "a mix for each workload");
