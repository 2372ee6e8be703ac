/* tpch: the tables and the 22 queries of TPC-H, an analytical workload. An operation is one query,
 * and the queries run in turn. Their results are compared with those of another server that has the
 * same tables (--reference), or with PostgreSQL's recorded results if the scale matches. */
#include "workload.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "client/connect.h"
#include "load.h"
#include "tpch.h"

/* Order keys are 32 bits wide, and their range is four times the number of orders. */
#define SCALE_MIN 0.001
#define SCALE_MAX 300.0

struct tpch {
    struct tpch_data          data;
    struct statement          queries[TPCH_QUERIES];
    struct buf                q11;
    struct tpch_answer        reference[TPCH_QUERIES];
    const struct tpch_answer *expected; /* NULL: nothing to compare with */
    uint64_t                  next;
};

static bool tpch_accept(const struct options *o)
{
    if (o->scale_factor >= SCALE_MIN && o->scale_factor <= SCALE_MAX)
        return true;
    cli_usage_error(PROGRAM, "--scale must be from %g to %g", SCALE_MIN, SCALE_MAX);
    return false;
}

/* ---- init ---- */

static const char *const create_sql[] = {
    "create table region (r_regionkey integer primary key, r_name char(25) not null, "
    "r_comment varchar(152))",
    "create table nation (n_nationkey integer primary key, n_name char(25) not null, "
    "n_regionkey integer not null, n_comment varchar(152))",
    "create table supplier (s_suppkey integer primary key, s_name char(25) not null, "
    "s_address varchar(40) not null, s_nationkey integer not null, s_phone char(15) not null, "
    "s_acctbal decimal(15,2) not null, s_comment varchar(101) not null)",
    "create table part (p_partkey integer primary key, p_name varchar(55) not null, "
    "p_mfgr char(25) not null, p_brand char(10) not null, p_type varchar(25) not null, "
    "p_size integer not null, p_container char(10) not null, "
    "p_retailprice decimal(15,2) not null, p_comment varchar(23) not null)",
    "create table partsupp (ps_partkey integer, ps_suppkey integer, ps_availqty integer not null, "
    "ps_supplycost decimal(15,2) not null, ps_comment varchar(199) not null, "
    "primary key (ps_partkey, ps_suppkey))",
    "create table customer (c_custkey integer primary key, c_name varchar(25) not null, "
    "c_address varchar(40) not null, c_nationkey integer not null, c_phone char(15) not null, "
    "c_acctbal decimal(15,2) not null, c_mktsegment char(10) not null, "
    "c_comment varchar(117) not null)",
    "create table orders (o_orderkey integer primary key, o_custkey integer not null, "
    "o_orderstatus char(1) not null, o_totalprice decimal(15,2) not null, "
    "o_orderdate date not null, o_orderpriority char(15) not null, o_clerk char(15) not null, "
    "o_shippriority integer not null, o_comment varchar(79) not null)",
    "create table lineitem (l_orderkey integer, l_partkey integer not null, "
    "l_suppkey integer not null, l_linenumber integer, l_quantity decimal(15,2) not null, "
    "l_extendedprice decimal(15,2) not null, l_discount decimal(15,2) not null, "
    "l_tax decimal(15,2) not null, l_returnflag char(1) not null, l_linestatus char(1) not null, "
    "l_shipdate date not null, l_commitdate date not null, l_receiptdate date not null, "
    "l_shipinstruct char(25) not null, l_shipmode char(10) not null, l_comment varchar(44) not "
    "null, "
    "primary key (l_orderkey, l_linenumber))",
};

/* On the foreign keys, as the specification allows. */
static const char *const finish_sql[] = {
    "create index partsupp_suppkey on partsupp (ps_suppkey)",
    "create index orders_custkey on orders (o_custkey)",
    "create index lineitem_partkey on lineitem (l_partkey, l_suppkey)",
    "analyze region, nation, supplier, part, partsupp, customer, orders, lineitem",
};

#define TPCH_LOAD(name)                                                                            \
    static void load_##name(struct bench *b, uint64_t row, struct buf *out)                        \
    {                                                                                              \
        tpch_##name(&((const struct tpch *)b->state)->data, row, out);                             \
    }
TPCH_LOAD(region)
TPCH_LOAD(nation)
TPCH_LOAD(supplier)
TPCH_LOAD(part)
TPCH_LOAD(partsupp)
TPCH_LOAD(customer)
TPCH_LOAD(order)
TPCH_LOAD(lineitem)

static status fill(struct bench *b, PGconn *conn)
{
    const struct tpch_data *d = &((const struct tpch *)b->state)->data;
    const struct {
        const char  *table;
        int64_t      rows;
        load_row_fn *row;
    } loads[] = {{"region", 5, load_region},
                 {"nation", 25, load_nation},
                 {"supplier", d->suppliers, load_supplier},
                 {"part", d->parts, load_part},
                 {"partsupp", d->parts, load_partsupp},
                 {"customer", d->customers, load_customer},
                 {"orders", d->orders, load_order},
                 {"lineitem", d->orders, load_lineitem}};

    for (size_t i = 0; i < ARRAY_LEN(loads); i++)
        TRY_RETURN(load_table(b, conn, loads[i].table, (uint64_t)loads[i].rows, loads[i].row));
    return STATUS_OK;
}

static status run_all(PGconn *conn, const char *const *sql, size_t count)
{
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(connect_query(conn, sql[i], NULL));
    return STATUS_OK;
}

static status tpch_create(struct bench *b, PGconn *conn)
{
    struct tpch *t = heap_must_alloc(NULL, 1, sizeof *t);

    b->state = t;
    tpch_data_init(&t->data, b->options->scale_factor, b->options->seed);
    TRY_RETURN(run_all(conn, create_sql, ARRAY_LEN(create_sql)));
    TRY_RETURN(fill(b, conn));
    return run_all(conn, finish_sql, ARRAY_LEN(finish_sql));
}

/* ---- results ---- */

static uint64_t hash_text(uint64_t h, const char *text)
{
    for (; *text != '\0'; text++)
        h = (h ^ (uint8_t)*text) * 0x100000001b3; /* FNV-1a */
    return (h ^ 0xff) * 0x100000001b3;            /* marks the end of a column */
}

struct tpch_answer tpch_answer_of(const PGresult *rows)
{
    struct tpch_answer a = {.rows = (uint64_t)PQntuples(rows)};

    for (int row = 0; row < PQntuples(rows); row++) {
        uint64_t h = 0xcbf29ce484222325;

        for (int i = 0; i < PQnfields(rows); i++)
            h = hash_text(h, PQgetisnull(rows, row, i) ? "\xff" : PQgetvalue(rows, row, i));
        a.sum += h; /* rows that tie in ORDER BY may come in any order */
    }
    return a;
}

static void compare(struct bench *b, unsigned query, const PGresult *rows)
{
    const struct tpch        *t = b->state;
    const struct tpch_answer *x;
    struct tpch_answer        found;

    if (t->expected == NULL || rows == NULL)
        return;
    x = &t->expected[query];
    found = tpch_answer_of(rows);
    if (found.rows != x->rows || found.sum != x->sum)
        bench_violation(b,
                        "%s returned %" PRIu64 " rows with checksum %016" PRIx64
                        ", expected %" PRIu64 " rows with checksum %016" PRIx64,
                        b->workload->kinds[query], found.rows, found.sum, x->rows, x->sum);
}

static status ask_reference(struct tpch *t, const char *url)
{
    PGconn *conn;
    status  st;

    TRY_RETURN(connect_nearest(url, PROGRAM, &conn));
    for (size_t i = 0; i < TPCH_QUERIES; i++) {
        PGresult *rows;

        TRY(st, connect_query(conn, t->queries[i].sql, &rows), fail);
        t->reference[i] = tpch_answer_of(rows);
        PQclear(rows);
    }
    PQfinish(conn);
    t->expected = t->reference;
    return STATUS_OK;

fail:
    PQfinish(conn);
    return status_wrap(st, "could not query the reference server");
}

/* The recorded results are valid only for exactly the data that they were recorded with. */
static status know_recorded(struct bench *b, PGconn *conn)
{
    struct tpch *t = b->state;
    int64_t      sums[2];

    TRY_RETURN(query_numbers(conn,
                             "select (select count(*) from lineitem), "
                             "(select sum(o_totalprice) * 100 from orders)::bigint",
                             sums, ARRAY_LEN(sums)));
    if (sums[0] == TPCH_RECORDED_LINES && sums[1] == TPCH_RECORDED_CENTS)
        t->expected = tpch_recorded;
    else
        fprintf(stderr,
                "%s: results are not checked: they are recorded only for --scale %g and --seed 1; "
                "use --reference to compare with another server\n",
                PROGRAM, TPCH_RECORDED_SCALE);
    return STATUS_OK;
}

/* ---- run ---- */

static void make_queries(struct tpch *t, double scale)
{
    static const char mark[] = "{fraction}";
    const char       *sql = tpch_queries[10], *at = strstr(sql, mark);

    for (size_t i = 0; i < TPCH_QUERIES; i++)
        t->queries[i].sql = tpch_queries[i];
    buf_init(&t->q11, NULL);
    buf_printf(&t->q11, "%.*s%.10f%s", (int)(at - sql), sql, 0.0001 / scale, at + sizeof mark - 1);
    t->queries[10].sql = buf_cstr(&t->q11);
}

static status tpch_open(struct bench *b, PGconn *conn)
{
    struct tpch *t;
    int64_t      orders;

    TRY_RETURN(query_numbers(conn, "select count(*) from orders", &orders, 1));
    if (orders < 1)
        return status_hint(status_new(ST_WRONG_STATE, "the table orders is empty"),
                           "fill it with \"linera-bench init tpch --drop\"");
    t = heap_must_alloc(NULL, 1, sizeof *t);
    b->state = t;
    make_queries(t, (double)orders / 1500000);
    return b->options->reference != NULL ? ask_reference(t, b->options->reference)
                                         : know_recorded(b, conn);
}

static void tpch_close(struct bench *b)
{
    struct tpch *t = b->state;

    if (t == NULL)
        return;
    tpch_data_deinit(&t->data);
    buf_deinit(&t->q11);
    heap_free(t);
    b->state = NULL;
}

static void tpch_choose(struct bench *b, struct prng *prng, struct operation *op)
{
    struct tpch *t = b->state;

    (void)prng;
    op->kind = (unsigned)(t->next++ % TPCH_QUERIES);
}

static bool tpch_next(struct bench *b, struct operation *op, const PGresult *rows,
                      struct batch *out)
{
    const struct tpch *t = b->state;

    if (op->step > 0) {
        compare(b, op->kind, rows);
        return false;
    }
    batch_add_call(out, &t->queries[op->kind]);
    return true;
}

const struct workload tpch_workload = {
    .name = "tpch",
    .kinds = {"Q1",  "Q2",  "Q3",  "Q4",  "Q5",  "Q6",  "Q7",  "Q8",  "Q9",  "Q10", "Q11",
              "Q12", "Q13", "Q14", "Q15", "Q16", "Q17", "Q18", "Q19", "Q20", "Q21", "Q22"},
    .tables = {"region", "nation", "supplier", "part", "partsupp", "customer", "orders",
               "lineitem"},
    .accept = tpch_accept,
    .create = tpch_create,
    .open = tpch_open,
    .close = tpch_close,
    .choose = tpch_choose,
    .next = tpch_next,
};
