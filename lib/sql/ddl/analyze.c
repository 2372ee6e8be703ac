/* ANALYZE: computes the statistics of a table from a sample of its rows.
 *
 * All rows are counted, and a sample is kept (reservoir sampling: Vitter's algorithm R). For each
 * column, the sorted sample yields the null fraction, the most common values, a histogram of the
 * rest, and the number of distinct values. That number is exact if the sample is the whole table.
 * Otherwise it comes from the estimator that PostgreSQL uses: Haas and Stokes, "Sampling-based
 * estimation of the number of distinct values" (1995). */
#include "sql/catalog/counters.h"
#include "sql/ddl/internal.h"

#include "base/hmap.h"
#include "base/sort.h"
#include "env/env.h"
#include "sql/catalog/history/purge.h"
#include "sql/catalog/placement/placement.h"
#include "sql/system/statistics_object.h"
#include "sql/table/large_values.h"
#include "sql/table/term_sample.h"
#include "txn/block_slices.h"
#include "txn/exempt.h"

enum {
    SAMPLE_ROWS = 10000,
    WIDTH_MAX = 1024, /* longer values are counted, not kept */
    ROWS_PER_YIELD = 1024,
};

struct sample {
    bool                is_pinned; /* statistics go to every node, so omit values and terms */
    struct sql_context *c;
    struct arena       *a;
    const struct table_layout *layout;
    struct table_row           rows[SAMPLE_ROWS];
    uint64_t                   seen;
    size_t                     count;
};

/* ---- sampling ---- */

static bool is_too_long(slice value)
{
    return value.size > WIDTH_MAX || is_unfetched(value);
}

static void keep_row(struct sample *s, struct table_row *to, const struct table_row *from)
{
    if (s->layout->has_inverted)
        to->key = arena_copy(s->a, from->key);
    for (size_t i = 0; i < s->layout->column_count; i++) {
        const struct type *t = s->layout->types[i];

        to->nulls[i] = from->nulls[i] || s->layout->desc->columns[i].dropped;
        to->values[i] = from->values[i];
        if (to->nulls[i] || t->datum_kind != DATUM_SLICE)
            continue;
        if (is_too_long(from->values[i].s)) /* only its width is needed */
            to->values[i].s = slice_make(NULL, from->values[i].s.size);
        else
            to->values[i] = datum_copy(s->a, t, from->values[i]);
    }
}

/* The slot in the sample for the next row; NULL if the row is skipped. */
static struct table_row *choose_place(struct sample *s)
{
    struct table_row *place;
    uint64_t          at = s->seen++;

    if (s->count == SAMPLE_ROWS) {
        at = env_rand_below(s->c->env, s->seen);
        return at < SAMPLE_ROWS ? &s->rows[at] : NULL;
    }
    place = &s->rows[s->count++];
    table_row_init(s->layout, s->a, place);
    return place;
}

/* Throttling state of a background scan. */
struct pace {
    uint64_t from_us, begun; /* the time, and the node's transactions, after the last pause */
};

/* Leave three quarters of the time to other transactions, if there are any. */
static status throttle(struct sample *s, struct pace *p)
{
    enum { WORK_US = 1000, PAUSE_US = 3 * WORK_US };
    struct env      *env = s->c->env;
    struct txn_stats stats;

    if (txn_blocks_others(s->c->txn))
        return status_new(ST_LOCK_NOT_AVAILABLE, "a schema change waits for the table");
    if (env_mono_us(env) - p->from_us < WORK_US)
        return STATUS_OK;
    txn_system_stats(catalog_view_txns(s->c->catalog), &stats);
    if (stats.begun != p->begun)
        TRY_RETURN(env_sleep_us(env, PAUSE_US));
    *p = (struct pace){env_mono_us(env), stats.begun};
    return STATUS_OK;
}

struct sampling {
    struct sample   *sample;
    struct arena    *scratch;
    struct table_row row;
};

static status keep_entry(struct sampling *g, struct table_row *place, slice key, slice value)
{
    const struct table_layout *l = g->sample->layout;

    TRY_RETURN(table_decode_entry(l, &l->indexes[0], g->scratch, key, value, NULL, &g->row));
    keep_row(g->sample, place, &g->row);
    return STATUS_OK;
}

/* Only the chosen rows of a column block are assembled. */
static status sample_block_slice(struct sampling *g, const struct block_slice *rows)
{
    const struct column_block *b = rows->block;
    char                      *value = arena_alloc(g->scratch, b->value_buffer_size);
    SCOPED(buf) struct buf     key = {.heap = arena_heap(g->scratch)};

    for (size_t pos = rows->from; pos < rows->to; pos++) {
        struct table_row *place = choose_place(g->sample);

        if (place == NULL)
            continue;
        buf_set(&key, block_slice_prefix(b));
        buf_append_slice(&key, column_string(b, &b->keys, pos));
        TRY_RETURN(keep_entry(g, place, buf_slice(&key), column_block_value(b, pos, value)));
    }
    return STATUS_OK;
}

static status sample_found(struct sampling *g, const struct txn_found *found)
{
    struct table_row *place;

    if (block_slice_count(&found->block_slice) > 0)
        return sample_block_slice(g, &found->block_slice);
    place = choose_place(g->sample);
    return place != NULL ? keep_entry(g, place, found->key, found->value) : STATUS_OK;
}

static status take_sample(struct sample *s, struct txn_cursor *cursor, struct arena *scratch)
{
    struct sampling  g = {.sample = s, .scratch = scratch};
    struct pace      pace = {.from_us = env_mono_us(s->c->env)};
    struct txn_found found;
    uint64_t         yielded_at = 0;
    status           st;

    table_row_init(s->layout, s->a, &g.row);
    while (st_ok(st = txn_cursor_next_block_slice(cursor, NULL, false, &found))) {
        TRY_RETURN(sample_found(&g, &found));
        if (s->seen - yielded_at < ROWS_PER_YIELD)
            continue;
        yielded_at = s->seen;
        arena_reset(scratch);
        env_yield(s->c->env);
        TRY_RETURN(sql_check_interrupts(s->c));
        if (s->c->session == NULL)
            TRY_RETURN(throttle(s, &pace));
    }
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status read_sample(struct sample *s, const struct table_desc *t)
{
    SCOPED(arena) struct arena *scratch = arena_new(arena_heap(s->a), NULL);
    struct table               *table = NULL;
    struct txn_cursor          *cursor = NULL;
    status                      st;

    TRY_RETURN(table_layout_new(s->c, s->a, t, &s->layout));
    TRY_RETURN(table_open(s->c, s->a, s->layout, &table));
    st = table_scan_open(table, &(struct table_scan){.index = &s->layout->indexes[0]}, &cursor);
    if (st_ok(st))
        st = take_sample(s, cursor, scratch);
    txn_cursor_close(cursor);
    table_close(table);
    return st;
}

/* ---- one column ---- */

struct value_run { /* equal values of the sorted sample */
    size_t first, count;
};

struct column_sample {
    const struct type *type;
    datum             *values; /* sorted; no nulls, none that are too long */
    size_t             count, too_long;
    struct value_run  *runs;
    size_t             run_count, once; /* runs; runs of length one */
};

static int compare_values(const void *x, const void *y, void *ctx)
{
    return ((const struct type *)ctx)->compare(*(const datum *)x, *(const datum *)y);
}

/* Most common first; ties are ordered by value. */
static int compare_runs(const void *x, const void *y, void *ctx)
{
    const struct value_run *a = x, *b = y;

    (void)ctx;
    if (a->count != b->count)
        return a->count > b->count ? -1 : 1;
    return a->first < b->first ? -1 : a->first > b->first;
}

static void find_runs(struct column_sample *c, struct arena *a)
{
    sort_stable(arena_heap(a), c->values, c->count, sizeof *c->values, compare_values,
                (void *)(uintptr_t)c->type);
    c->runs = ARENA_ARRAY(a, struct value_run, c->count);
    for (size_t i = 0; i < c->count; i++) {
        if (i > 0 && c->type->compare(c->values[i - 1], c->values[i]) == 0) {
            c->runs[c->run_count - 1].count++;
            continue;
        }
        c->runs[c->run_count++] = (struct value_run){.first = i, .count = 1};
    }
    for (size_t i = 0; i < c->run_count; i++)
        c->once += c->runs[i].count == 1;
}

/* Estimate the number of distinct values among the table's `rows` non-null rows. */
static double estimate_distinct(const struct column_sample *c, double rows)
{
    double n = (double)(c->count + c->too_long), d = (double)(c->run_count + c->too_long);
    double f1 = (double)(c->once + c->too_long);

    if (n >= rows || f1 == 0)
        return d; /* all rows were seen, or no value only once */
    if (d == n)
        return rows;
    d = n * d / (n - f1 + f1 * n / rows);
    return MIN(MAX(d, (double)(c->run_count + c->too_long)), rows);
}

/* Values that are clearly more common than the others, or all when they are few. */
static size_t count_common(const struct column_sample *c, double distinct)
{
    double least, bucket = (double)c->count / STATISTICS_TARGET;
    size_t n = 0;

    if (c->too_long == 0 && c->run_count <= STATISTICS_TARGET && distinct <= (double)c->run_count &&
        c->once < c->run_count)
        return c->run_count;
    least = MAX(1.25 * (double)c->count / MAX(distinct, 1), 2);
    least = MIN(least, MAX(bucket, 2)); /* a value that fills a bucket always qualifies */
    while (n < c->run_count && n < STATISTICS_TARGET && (double)c->runs[n].count >= least)
        n++;
    return n;
}

static void set_common(struct column_statistics *s, const struct column_sample *c, struct arena *a,
                       size_t sample_rows)
{
    s->common = ARENA_ARRAY(a, datum, s->common_count);
    s->common_fractions = ARENA_ARRAY(a, double, s->common_count);
    for (size_t i = 0; i < s->common_count; i++) {
        s->common[i] = c->values[c->runs[i].first];
        s->common_fractions[i] = (double)c->runs[i].count / (double)sample_rows;
    }
}

/* The bounds of an equi-depth histogram over the values that are not among the most common. */
static void set_bounds(struct column_statistics *s, struct column_sample *c, struct arena *a)
{
    size_t left = 0;

    for (size_t i = s->common_count; i < c->run_count; i++)
        left += c->runs[i].count;
    s->bound_count = MIN(c->run_count - s->common_count, (size_t)STATISTICS_TARGET + 1);
    if (s->bound_count < 2) {
        s->bound_count = 0;
        return;
    }
    datum *rest = ARENA_ARRAY(a, datum, left);
    bool  *is_common = ARENA_ARRAY(a, bool, c->count);
    size_t n = 0;

    for (size_t i = 0; i < s->common_count; i++)
        memset(is_common + c->runs[i].first, 1, c->runs[i].count);
    for (size_t i = 0; i < c->count; i++)
        if (!is_common[i])
            rest[n++] = c->values[i];
    s->bounds = ARENA_ARRAY(a, datum, s->bound_count);
    for (size_t i = 0; i < s->bound_count; i++)
        s->bounds[i] = rest[i * (n - 1) / (s->bound_count - 1)];
}

static void collect_column(const struct sample *s, size_t column, struct column_sample *c,
                           struct column_statistics *out)
{
    size_t nulls = 0;
    double width = 0;

    c->type = s->layout->types[column];
    c->values = ARENA_ARRAY(s->a, datum, s->count);
    for (size_t i = 0; i < s->count; i++) {
        datum v = s->rows[i].values[column];

        if (s->rows[i].nulls[column]) {
            nulls++;
            continue;
        }
        width += c->type->datum_kind == DATUM_SLICE ? (double)v.s.size : c->type->size;
        if (c->type->datum_kind == DATUM_SLICE && is_too_long(v.s))
            c->too_long++;
        else
            c->values[c->count++] = v;
    }
    out->column = (int16_t)(column + 1);
    out->type = c->type->oid;
    out->null_fraction = s->count > 0 ? (double)nulls / (double)s->count : 0;
    out->width = nulls < s->count ? width / (double)(s->count - nulls) : 0;
}

static void analyze_column(const struct sample *s, size_t column, struct column_statistics *out)
{
    struct column_sample c = {0};
    double               rows, distinct;

    collect_column(s, column, &c, out);
    if (c.type->compare == NULL || c.count + c.too_long == 0)
        return;
    rows = (double)s->seen * (1 - out->null_fraction);
    find_runs(&c, s->a);
    distinct = estimate_distinct(&c, rows);
    /* A count that grows with the table is stored as a fraction of its rows. */
    out->distinct = distinct > 0.1 * (double)s->seen ? -distinct / (double)s->seen : distinct;
    if (s->is_pinned && column + 1 != (size_t)s->layout->desc->region_column)
        return;
    sort_stable(arena_heap(s->a), c.runs, c.run_count, sizeof *c.runs, compare_runs, NULL);
    out->common_count = count_common(&c, distinct);
    set_common(out, &c, s->a, s->count);
    set_bounds(out, &c, s->a);
}

/* ---- several columns ---- */

static uint64_t hash_of(const struct sample *s, const struct table_row *row, size_t column)
{
    const struct type *t = s->layout->types[column];

    if (row->nulls[column] || t->hash == NULL ||
        (t->datum_kind == DATUM_SLICE && is_too_long(row->values[column].s)))
        return 0;
    return t->hash(row->values[column]);
}

/* Distinct combinations of the columns in the table, counted by their hashes. */
static double count_combinations(const struct sample *s, const int32_t *columns, size_t count)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(s->a), NULL);
    struct column_sample        c = {.type = type_by_oid(OID_INT8), .count = s->count};

    c.values = ARENA_ARRAY(a, datum, s->count);
    for (size_t i = 0; i < s->count; i++)
        for (size_t k = 0; k < count; k++)
            c.values[i].i = (int64_t)hash_u64((uint64_t)c.values[i].i +
                                              hash_of(s, &s->rows[i], (size_t)columns[k] - 1));
    find_runs(&c, a);
    return estimate_distinct(&c, (double)s->seen);
}

/* Each set of two or more of the object's columns. */
static status analyze_groups(const struct sample *s, const struct named_desc *object,
                             struct table_statistics *out, size_t *capacity)
{
    int32_t columns[STATISTICS_PARTS_MAX];
    double  distinct[STATISTICS_PARTS_MAX];
    size_t  count = statistics_columns(object, columns);

    for (size_t k = 0; k < count; k++) {
        if (columns[k] < 1 || (size_t)columns[k] > s->layout->column_count)
            return status_new(ST_CORRUPT, "statistics object \"%s\" cannot be read", object->name);
        distinct[k] = count_combinations(s, &columns[k], 1);
    }
    for (unsigned set = 1; set < 1u << count; set++) {
        struct group_statistics g = {.dependence = 1};

        for (size_t k = 0; k < count; k++) {
            if ((set & 1u << k) == 0)
                continue;
            g.columns[g.column_count++] = columns[k];
            g.dependence *= distinct[k];
        }
        if (g.column_count < 2)
            continue;
        g.dependence /= count_combinations(s, g.columns, g.column_count);
        ARENA_GROW(s->a, out->groups, out->group_count, *capacity);
        out->groups[out->group_count++] = g;
        TRY_RETURN(sql_maybe_yield(s->c));
    }
    return STATUS_OK;
}

static status analyze_objects(const struct sample *s, struct table_statistics *out)
{
    const struct named_desc **list;
    size_t                    count, capacity = 0;

    TRY_RETURN(statistics_objects_of(s->c->catalog, s->a, s->layout->desc->oid, &list, &count));
    for (size_t i = 0; i < count && s->count > 0; i++)
        TRY_RETURN(analyze_groups(s, list[i], out, &capacity));
    return STATUS_OK;
}

/* ---- inverted indexes ---- */

/* The sample lacks long values, so some of its rows are read again. */
static status analyze_terms(struct sample *s, struct table_statistics *out)
{
    const struct table_layout *l = s->layout;
    slice                     *keys = ARENA_ARRAY(s->a, slice, s->count + 1);
    struct table              *table = NULL;
    status                     st = table_open(s->c, s->a, l, &table);

    for (size_t i = 0; i < s->count; i++) {
        size_t place = env_rand_below(s->c->env, i + 1);

        keys[i] = keys[place];
        keys[place] = s->rows[i].key;
    }
    out->indexes = ARENA_ARRAY(s->a, struct term_statistics, l->index_count);
    for (size_t i = 1; st_ok(st) && i < l->index_count; i++)
        if (index_has_terms(l->indexes[i].desc))
            st = term_sample_take(table, i, keys, MIN(s->count, (size_t)TERM_SAMPLE_ROWS), s->a,
                                  &out->indexes[out->index_count++]);
    table_close(table);
    return st;
}

static status take_statistics(struct sql_context *c, struct arena *a, const struct table_desc *t,
                              bool is_pinned, struct table_statistics *out)
{
    struct sample *s = ARENA_NEW(a, struct sample);

    s->c = c;
    s->a = a;
    s->is_pinned = is_pinned;
    TRY_RETURN(read_sample(s, t));
    out->rows = (double)s->seen;
    out->columns = ARENA_ARRAY(a, struct column_statistics, t->column_count);
    for (size_t i = 0; i < t->column_count; i++) {
        if (t->columns[i].dropped)
            continue;
        analyze_column(s, i, &out->columns[out->column_count++]);
        TRY_RETURN(sql_maybe_yield(c));
    }
    TRY_RETURN(analyze_objects(s, out));
    return s->layout->has_inverted && !s->is_pinned ? analyze_terms(s, out) : STATUS_OK;
}

/* Statistics are estimates, so concurrent writers must not make ANALYZE fail. Its snapshot need not
 * advance, and the commit does not validate its reads. */
static void count_analysis(struct sql_context *c, const struct table_desc *t)
{
    struct counted table = counted_relation(c->catalog, t, 0);
    int64_t       *n = counters_of(&table);

    n[c->session != NULL ? COUNT_ANALYZES : COUNT_AUTO_ANALYZES]++;
    n[c->session != NULL ? COUNT_ANALYZED_US : COUNT_AUTO_ANALYZED_US] = sql_now_us(c->env);
}

/* The answer holds until the transaction ends. */
static status lock_placement(struct sql_context *c, const struct table_desc *t, bool *is_pinned)
{
    const struct database_desc *database;

    TRY_RETURN(catalog_lock(c->catalog, OBJECT_DATABASE, t->database_oid, false));
    TRY_RETURN(catalog_database_by_oid(c->catalog, t->database_oid, &database));
    *is_pinned = placement_pins(database, t);
    return STATUS_OK;
}

status ddl_analyze(struct sql_context *c, struct arena *a, const struct table_desc *t)
{
    struct table_statistics out = {0};
    struct txn_cursor      *loose;
    bool                    was_loose, is_purged, was_pinned, is_pinned = false;
    hlc_ts                  since;
    struct maintenance      maintenance = c->maintenance;
    status                  st;

    if (table_is_partitioned(t)) /* its statistics are those of its partitions */
        count_analysis(c, t);
    if (t->kind != RELATION_TABLE || t->virtual_table != NULL || table_is_partitioned(t))
        return STATUS_OK;
    TRY_RETURN(txn_take_lasting_snapshot(c->txn));
    TRY_RETURN(txn_take_certain_snapshot(c->txn));
    since = txn_read_ts(c->txn);
    TRY_RETURN(txn_open_loose(c->txn, &loose));
    was_loose = txn_set_loose(c->txn, true);
    c->maintenance = (struct maintenance){t->oid, t->owner_oid};
    was_pinned = placement_pins(catalog_peek_database(c->catalog, t->database_oid), t);
    st = take_statistics(c, a, t, was_pinned, &out);
    c->maintenance = maintenance;
    txn_set_loose(c->txn, was_loose);
    txn_cursor_close(loose);
    TRY_RETURN(st);
    count_analysis(c, t);
    if (!was_pinned && !t->is_temporary)
        TRY_RETURN(lock_placement(c, t, &is_pinned));
    if (is_pinned) /* the placement was restricted during sampling */
        out = (struct table_statistics){.rows = out.rows};
    /* The sample may have rows that a PURGE has deleted since. */
    TRY_RETURN(catalog_statistics_were_purged(c->catalog, a, t->oid, since, &is_purged));
    return is_purged ? STATUS_OK : catalog_put_statistics(c->catalog, t->oid, &out);
}
