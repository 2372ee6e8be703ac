/* Any bytes as what nodes exchange for a distributed query: a fragment, a table, a list of buckets,
 * rows in both formats, and a join's key filter. The first byte gives the number of joins, and
 * whether they probe buckets. It also picks the type of a column.
 *
 * No fragment is run. A node trusts another to send expressions whose types fit. */
#include "base/assert.h"
#include "sql/exec/distributed/repartition.h"
#include "sql/exec/distributed/fragment.h"
#include "sql/exec/distributed/packed_columns.h"
#include "sql/exec/join/key_filter.h"
#include "sql/types/datetime/timezone.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

const unsigned fuzz_seeds = 500;

enum { JOINS_MASK = 7, PROBES_BUCKETS = 8 };

/* An output that is a column of the step's input lies within that input. */
static void check_step(const struct plan_node *n)
{
    if (n == NULL)
        return;
    ASSERT(n->id <= ID_OF_PARTITION);
    ASSERT(!n->identity || n->output_count == n->raw_count);
    for (size_t i = 0; i < n->output_count; i++)
        ASSERT(n->outputs[i]->kind != EXPR_SLOT ||
               (size_t)n->outputs[i]->slot.position < n->raw_count);
    check_step(n->left);
    check_step(n->right);
}

/* As rows of the table's columns. Those that are read are packed as the same number of bytes or
 * fewer. */
static void read_rows(struct arena *a, const struct fragment_table *t, slice in)
{
    struct row_shape shape = {.count = t->column_count,
                              .types = ARENA_ARRAY(a, const struct type *, t->column_count)};
    struct column   *columns = ARENA_ARRAY(a, struct column, shape.count);
    status           st = STATUS_OK;

    for (size_t i = 0; i < shape.count; i++) {
        shape.types[i] = type_by_oid(t->types[i]);
        columns[i] = (struct column){.values = ARENA_NEW(a, datum), .nulls = ARENA_NEW(a, bool)};
    }
    while (shape.count > 0 && st_ok(st)) {
        SCOPED(buf) struct buf packed = {0};
        size_t                 before = in.size;

        st = row_unpack(&in, &shape, columns, 0);
        if (st_ok(st))
            row_pack(&shape, columns, 0, &packed);
        ASSERT(packed.size <= before - in.size);
    }
    st_clear(st);
}

static void read_fragment(struct arena *a, uint8_t kind, slice bytes)
{
    struct row_source      *rows = packed_source(a, (struct packed_rows){0});
    struct right_side       joins[JOINS_MASK];
    struct fragment_sources givers = {
        .scan = rows, .joins = joins, .join_count = kind & JOINS_MASK};
    struct sql_context c = {.time_zones = time_zones_new(arena_heap(a))};
    struct fragment    f;
    status             st;

    for (size_t i = 0; i < ARRAY_LEN(joins); i++)
        joins[i] = (struct right_side){rows, kind & PROBES_BUCKETS ? bytes : SLICE_EMPTY};
    st = fragment_decode(&c, a, bytes, &givers, &f);
    if (st_ok(st)) {
        check_step(f.plan.root);
        ASSERT(st_ok(fragment_decode_table(a, f.table.bytes, &f.table)));
        read_rows(a, &f.table, bytes);
    }
    st_clear(st);
    time_zones_free(c.time_zones);
}

/* As batches of one column. Each value can be read, and is valid for its type. */
static void read_columns(struct arena *a, uint8_t kind, slice bytes)
{
    static const uint32_t      oids[] = {OID_BOOL, OID_INT2,    OID_INT4,   OID_INT8,
                                         OID_DATE, OID_NUMERIC, OID_FLOAT8, OID_TEXT};
    const struct type         *t = type_by_oid(oids[kind % ARRAY_LEN(oids)]);
    struct row_shape           shape = {.count = 1, .types = &t};
    struct packed_rows         rows = {bytes, BATCH_ROWS_MAX};
    const struct vector_batch *b;
    status                     st;

    while (st_ok(st = columns_unpack(&rows, &shape, BATCH_ROWS_MAX, a, &b)))
        for (size_t i = 0; i < b->live.count; i++)
            ASSERT(vector_is_null(b->columns, i) ||
                   type_value_is_sound(t, vector_value(b->columns, i, a)));
    st_clear(st);
}

/* A filter is applied to the extreme keys and to some near zero. */
static void read_key_filter(struct arena *a, slice bytes)
{
    static const int64_t     keys[] = {INT64_MIN, -1, 0, 1, 63, 64, 1000, INT64_MAX};
    const struct key_filter *f = key_filter_decode(a, &bytes);
    struct vector            v = {.type = OID_INT8, .form = VECTOR_INTS, .ints = keys};
    struct live_rows         passed;

    if (f == NULL)
        return;
    passed = key_filter_select(f, &v, all_rows(ARRAY_LEN(keys)), a);
    for (size_t i = 0; i < passed.count; i++)
        ASSERT(key_filter_may_have(f, keys[live_row(passed, i)], INT64_MAX));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    slice              bytes = slice_from(slice_make(data, size), 1);
    struct heap       *heap = heap_new();
    struct arena      *a = arena_new(heap, NULL);
    struct bucket_list buckets;

    read_fragment(a, size > 0 ? data[0] : 0, bytes);
    read_columns(a, size > 0 ? data[0] : 0, bytes);
    read_key_filter(a, bytes);
    st_clear(fragment_decode_table(a, bytes, ARENA_NEW(a, struct fragment_table)));
    if (bucket_list_decode(bytes, &buckets))
        ASSERT(buckets.count > 0 && buckets.count <= BUCKETS_MAX);
    arena_free(a);
    heap_destroy(heap);
    return 0;
}
