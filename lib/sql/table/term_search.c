/* A query is compiled into a tree of streams. A stream returns row keys in order, and can seek
 * forward.
 *
 * The entries of one term already form such a stream. Those of a span of terms are collected and
 * sorted first. A group advances its children to the first key that enough of them have.
 *
 * A row is excluded only because a stream has read the position where its entry would be. So a row
 * that starts to match changes a span that was read, and a serializable transaction detects
 * that. */
#include "sql/table/term_search.h"

#include "base/sort.h"
#include "sql/knobs.h"
#include "sql/table/entry_batch.h"
#include "sql/table/table_internal.h"
#include "sql/table/table_shards.h"

enum {
    STEPS_MAX = 16,      /* entries to skip before a seek is cheaper */
    SPAN_BATCH_ROWS = 4, /* most spans of an interval's query are empty */
    STREAMS_MAX = 256,   /* that read from cursors, in one search */
    ALL_OF_MAX = 16,     /* how many of a row's required terms are worth checking */
    CONFIRMED_MAX = 2,   /* seeks that a stream may waste */
    ROW_COST = 10,       /* entries that cost as much as reading and testing a row */
    ASKED_MIN = 6,       /* seeks of a stream before its cost is assessed */
    OFFLOAD_FROM = 8192, /* spans that are sorted on another thread */
    GATHERED_SIZE_MAX = 64 << 20,
};

struct stream {
    const struct term_query *query;
    enum { STREAM_TERM, STREAM_GATHERED, STREAM_GROUP } kind;
    slice  at; /* empty: nothing has been read */
    bool   is_done;
    /* As a child of an intersection: how often it was moved, and how many entries that took. */
    size_t asked, work;
    bool   has_intersection; /* it, or a stream below it */

    const slice       *label;
    struct txn_cursor *cursor;
    struct stream     *next_reader;
    unsigned           seeks, confirmed; /* how many seeks have found just the key they sought */

    struct entry_batch keys;
    size_t             position;

    struct stream **children;
    size_t          count, need;
};

struct term_search {
    struct table              *table;
    const struct index_layout *index;
    struct arena              *arena;
    bool                       is_current;
    const slice               *label; /* of the region partition being opened */
    struct stream             *root, *readers;
    size_t                     reader_count;
    size_t                     budget;         /* bytes that may still be gathered */
    size_t                     work;           /* entries that were read */
    bool                       has_cheap_rows; /* rechecking a row computes no index expression */
    bool                       is_exact;
    struct buf                 from, text;
};

static status open_cursor(const struct term_search *s, const slice *label, slice start, slice end,
                          uint64_t rows, struct txn_cursor **cursor)
{
    struct table_scan scan = {.index = s->index,
                              .start = start,
                              .end = end,
                              .limit_hint = rows,
                              .is_current = s->is_current};

    txn_cursor_close(*cursor);
    *cursor = NULL;
    return subspan_scan_open(s->table, &scan, (struct subspans){{label, 1}, 0}, 0, cursor);
}

/* ---- seeking ---- */

static status seek(struct term_search *s, struct stream *m, slice target);

static status step(struct term_search *s, struct stream *m)
{
    slice  key, value;
    status st = txn_cursor_next(m->cursor, &key, &value);

    m->is_done = st == STATUS_NO_DATA;
    s->work++;
    if (!st_ok(st))
        return m->is_done ? STATUS_OK : st;
    return term_entry_row_key(s->index, key, value, &m->at);
}

static status seek_term(struct term_search *s, struct stream *m, slice target)
{
    for (int i = 0; m->cursor != NULL && i < STEPS_MAX; i++) {
        TRY_RETURN(step(s, m));
        if (m->is_done || slice_cmp(m->at, target) >= 0)
            return STATUS_OK;
    }
    buf_reset(&s->text);
    buf_append_slice(&s->text, m->query->start);
    buf_append_slice(&s->text, target);
    TRY_RETURN(
        open_cursor(s, m->label, buf_slice(&s->text), m->query->end, STEPS_MAX + 1, &m->cursor));
    TRY_RETURN(step(s, m));
    m->seeks++;
    m->confirmed += !m->is_done && slice_eq(m->at, target);
    return STATUS_OK;
}

static void seek_gathered(struct stream *m, slice target)
{
    slice value;

    for (; m->position < m->keys.count; m->position++) {
        (void)entry_batch_get(&m->keys, m->position, &m->at, &value);
        if (slice_cmp(m->at, target) >= 0)
            return;
    }
    m->is_done = true;
}

/* A seek costs as much as reading the row. So a term that most candidates have is better left to
 * the recheck of the row. The same goes for a term with many entries between two candidates. */
static bool is_idle(const struct term_search *s, const struct stream *m)
{
    return (m->confirmed >= CONFIRMED_MAX && 2 * m->confirmed > m->seeks) ||
           (s->has_cheap_rows && !m->has_intersection && m->asked >= ASKED_MIN &&
            m->work > ROW_COST * m->asked);
}

static void drop_idle_child(const struct term_search *s, struct stream *m)
{
    size_t at = m->count;

    while (at > 0 && !is_idle(s, m->children[at - 1]))
        at--;
    if (at == 0 || m->count == 1)
        return;
    m->children[at - 1] = m->children[--m->count];
    m->need--;
    for (size_t i = 0; i < m->count; i++) /* there will be more candidates */
        m->children[i]->asked = m->children[i]->work = 0;
}

/* A child is probed only for keys that all previous children have. The target is always the key of
 * a child that does not move, so it needs no copy. */
static status seek_all(struct term_search *s, struct stream *m, slice target)
{
    for (size_t i = 0; i < m->count;) {
        struct stream *child;
        size_t         work = s->work;

        if (i == 0 && !s->is_exact)
            drop_idle_child(s, m);
        child = m->children[i];
        TRY_RETURN(seek(s, child, target));
        child->asked += s->work > work;
        child->work += s->work - work;
        m->is_done = child->is_done;
        if (m->is_done)
            return STATUS_OK;
        i = i == 0 || slice_eq(child->at, target) ? i + 1 : 0;
        target = child->at;
    }
    m->at = target;
    return STATUS_OK;
}

/* Move the children to the target. Keep those that have more rows, in the order of their keys. */
static status line_up(struct term_search *s, struct stream *m, slice target)
{
    size_t live = 0;

    for (size_t i = 0; i < m->count; i++) {
        struct stream *child = m->children[i];
        size_t         place = live;

        TRY_RETURN(seek(s, child, target));
        if (child->is_done)
            continue;
        for (; place > 0 && slice_cmp(m->children[place - 1]->at, child->at) > 0; place--)
            m->children[place] = m->children[place - 1];
        m->children[place] = child;
        live++;
    }
    m->count = live;
    return STATUS_OK;
}

static status seek_some(struct term_search *s, struct stream *m, slice target)
{
    do {
        TRY_RETURN(line_up(s, m, target));
        m->is_done = m->count < m->need;
        if (m->is_done)
            return STATUS_OK;
        target = m->children[m->need - 1]->at;
    } while (!slice_eq(m->children[0]->at, target));
    m->at = target;
    return STATUS_OK;
}

/* Move to the first key at or after `target`. */
static status seek(struct term_search *s, struct stream *m, slice target)
{
    if (m->is_done || (m->at.size > 0 && slice_cmp(m->at, target) >= 0))
        return STATUS_OK;
    TRY_RETURN(sql_maybe_yield(s->table->c));
    if (m->kind == STREAM_TERM)
        return seek_term(s, m, target);
    if (m->kind == STREAM_GROUP) {
        TRY_RETURN(sql_check_stack(s->table->c));
        return m->need == m->count ? seek_all(s, m, target) : seek_some(s, m, target);
    }
    seek_gathered(m, target);
    return STATUS_OK;
}

/* ---- gathering ---- */

struct term_span {
    slice start, end;
};

struct spans {
    struct term_span *items;
    size_t            count, capacity;
};

static int compare_starts(const void *x, const void *y, UNUSED void *ctx)
{
    return slice_cmp(((const struct term_span *)x)->start, ((const struct term_span *)y)->start);
}

static void sort_spans(void *arg)
{
    struct spans *spans = arg;

    sort_stable(NULL, spans->items, spans->count, sizeof *spans->items, compare_starts, NULL);
}

/* One cursor reads all spans, and seeks wherever it would have to read through a gap. So a run of
 * empty spans costs one seek. It stops when the memory budget is exhausted. */
static status read_spans(struct term_search *s, const struct spans *spans,
                         struct txn_cursor **cursor, struct entry_batch *out)
{
    slice  end = SLICE_EMPTY, key, value, row_key;
    size_t at = 0;

    for (size_t i = 0; i < spans->count; i++)
        if (slice_cmp(spans->items[i].end, end) > 0)
            end = spans->items[i].end;
    TRY_RETURN(open_cursor(s, s->label, spans->items[0].start, end, SPAN_BATCH_ROWS, cursor));
    while (s->budget > 0) {
        TRY_RETURN(sql_maybe_yield(s->table->c));
        TRY_RETURN(txn_cursor_next(*cursor, &key, &value));
        TRY_RETURN(term_entry_row_key(s->index, key, value, &row_key));
        key = slice_from(key, s->index->prefix.size + s->label->size);
        while (slice_cmp(key, spans->items[at].end) >= 0)
            at++;
        if (slice_cmp(key, spans->items[at].start) < 0) {
            TRY_RETURN(
                open_cursor(s, s->label, spans->items[at].start, end, SPAN_BATCH_ROWS, cursor));
            continue;
        }
        size_t size = entry_batch_add(out, row_key, SLICE_LIT(""), false);

        s->budget -= MIN(s->budget, size);
    }
    return STATUS_NO_DATA;
}

static status gather(struct term_search *s, struct spans *spans, struct stream **out)
{
    struct stream     *m = ARENA_NEW(s->arena, struct stream);
    struct txn_cursor *cursor = NULL;
    status             st;

    m->kind = STREAM_GATHERED;
    m->keys.arena = s->arena;
    if (spans->count < OFFLOAD_FROM)
        sort_spans(spans);
    else
        env_offload(s->table->c->env, ENV_POOL_CPU, sort_spans, spans);
    st = read_spans(s, spans, &cursor, &m->keys);
    txn_cursor_close(cursor);
    if (st != STATUS_NO_DATA)
        return st;
    *out = s->budget > 0 ? m : NULL;
    if (*out != NULL)
        entry_batch_sort(&m->keys, s->table->c->env);
    return STATUS_OK;
}

/* ---- from queries to streams; NULL means all rows ---- */

static status open_stream(struct term_search *s, const struct term_query *q, struct stream **out);

/* Extract the terms and spans of a union that are cheaper to collect and sort than to merge. */
static struct spans spans_of_union(struct term_search *s, const struct term_query *q)
{
    struct spans spans = {0};
    bool         has_span = false;

    for (size_t i = 0; q->need == 1 && i < q->count; i++) {
        if (q->children[i]->kind == QUERY_GROUP)
            continue;
        has_span |= q->children[i]->kind == QUERY_SPAN;
        ARENA_GROW(s->arena, spans.items, spans.count, spans.capacity);
        spans.items[spans.count++] = (struct term_span){q->children[i]->start, q->children[i]->end};
    }
    return has_span || KNOB_REACHED(spans.count, TERM_UNION_MIN) ? spans : (struct spans){0};
}

static void add_child(struct term_search *s, struct stream *m, struct stream *child)
{
    s->is_exact &= child != NULL;
    if (child != NULL)
        m->children[m->count++] = child;
    else
        m->need--;
}

static status open_group(struct term_search *s, const struct term_query *q, struct stream **out)
{
    struct stream *m = ARENA_NEW(s->arena, struct stream), *child = NULL;
    struct spans   spans = spans_of_union(s, q);

    m->kind = STREAM_GROUP;
    m->need = q->need;
    m->is_done = q->need > q->count;
    m->children = ARENA_ARRAY(s->arena, struct stream *, q->count + 1);
    if (spans.count > 0) {
        TRY_RETURN(gather(s, &spans, &child));
        add_child(s, m, child);
    }
    for (size_t i = 0; !m->is_done && m->need > 0 && i < q->count; i++) {
        if (spans.count > 0 && q->children[i]->kind != QUERY_GROUP)
            continue;
        child = NULL;
        if (q->need < q->count || m->count < ALL_OF_MAX)
            TRY_RETURN(open_stream(s, q->children[i], &child));
        add_child(s, m, child);
    }
    m->has_intersection = m->need > 1;
    for (size_t i = 0; i < m->count; i++)
        m->has_intersection |= m->children[i]->has_intersection;
    *out = m->need > 0 ? m : NULL;
    return STATUS_OK;
}

static status open_stream(struct term_search *s, const struct term_query *q, struct stream **out)
{
    *out = NULL;
    TRY_RETURN(sql_check_stack(s->table->c));
    if (q->kind == QUERY_GROUP)
        return open_group(s, q, out);
    if (q->kind == QUERY_SPAN)
        return gather(
            s, &(struct spans){.items = &(struct term_span){q->start, q->end}, .count = 1}, out);
    if (s->reader_count == STREAMS_MAX)
        return STATUS_OK;
    *out = ARENA_NEW(s->arena, struct stream);
    **out = (struct stream){
        .kind = STREAM_TERM, .query = q, .label = s->label, .next_reader = s->readers};
    s->readers = *out;
    s->reader_count++;
    return STATUS_OK;
}

/* The union over the region partitions. Their rows have distinct keys. */
static status open_regions(struct term_search *s, const struct term_query *q,
                           struct region_partitions where, struct stream **out)
{
    struct stream *m;

    s->label = where.labels;
    if (where.count == 1)
        return open_stream(s, q, out);
    m = ARENA_NEW(s->arena, struct stream);
    *m = (struct stream){.kind = STREAM_GROUP, .need = 1, .is_done = where.count == 0};
    m->children = ARENA_ARRAY(s->arena, struct stream *, where.count + 1);
    for (; m->need > 0 && s->label < where.labels + where.count; s->label++) {
        TRY_RETURN(open_stream(s, q, out));
        add_child(s, m, *out);
    }
    *out = m->need > 0 ? m : NULL;
    return STATUS_OK;
}

/* ---- from conditions to a query ---- */

/* The prefix of the grouped terms, if the conditions fix all grouping parts and constrain the
 * grouped one. Otherwise empty. */
static slice head_of_request(struct term_search *s, const struct term_request *r)
{
    size_t grouped = grouped_part(r->index);
    datum  values[INDEX_KEY_PARTS_MAX];
    bool   is_known[INDEX_KEY_PARTS_MAX] = {false};

    if (grouped == SIZE_MAX)
        return SLICE_EMPTY;
    for (size_t i = 0; i < r->condition_count; i++) {
        const struct term_condition *k = &r->conditions[i];

        if (k->part == grouped) {
            is_known[grouped] = true;
        } else if (k->operand_count == 1 && operand_is(k->operands, "=")) {
            is_known[k->part] = true;
            values[k->part] = k->operands->value;
        }
    }
    for (size_t i = 0; i < r->index->part_count; i++)
        if (!is_known[i] && (i == grouped || part_is_grouping(r->index, i)))
            return SLICE_EMPTY;
    return group_head(r->index, values, &s->text, s->arena);
}

static status query_of_condition(const struct term_maker *m, const struct term_condition *k,
                                 struct term_query **out)
{
    struct term_query *any = query_group(m);

    for (size_t i = 0; i < k->operand_count; i++) {
        TRY_RETURN(sql_maybe_yield(m->c));
        TRY_RETURN(terms_query(m, &k->operands[i], out));
        query_add(m, any, *out);
    }
    *out = query_any_of(any);
    return STATUS_OK;
}

/* The conditions a > x and a < y are one span. */
static bool narrow_span(struct term_query *span, const struct term_query *q)
{
    if (span == NULL || q == NULL || q->kind != QUERY_SPAN)
        return false;
    if (slice_cmp(q->start, span->start) > 0)
        span->start = q->start;
    if (slice_cmp(q->end, span->end) < 0)
        span->end = q->end;
    return true;
}

static status query_of_request(struct term_search *s, const struct term_request *r,
                               struct term_query **out)
{
    struct term_maker  m = {.c = s->table->c, .arena = s->arena, .text = &s->text};
    slice              head = head_of_request(s, r);
    struct term_query *all = query_group(&m), *spans[INDEX_KEY_PARTS_MAX] = {NULL}, *q;

    for (size_t i = 0; i < r->condition_count; i++) {
        size_t part = r->conditions[i].part;
        char   number = (char)part;

        if (head.size > 0 && part_is_grouping(r->index, part))
            continue;
        m.part = &r->index->parts[part];
        m.head = head.size > 0 && part == grouped_part(r->index) ? head : slice_make(&number, 1);
        TRY_RETURN(query_of_condition(&m, &r->conditions[i], &q));
        for (size_t k = 0;
             m.part->terms == TERMS_TSVECTOR && s->is_exact && k < r->conditions[i].operand_count;
             k++)
            TRY_RETURN(
                tsvector_query_is_exact(s->arena, &r->conditions[i].operands[k], &s->is_exact));
        if (narrow_span(spans[part], q))
            continue;
        if (m.part->terms == TERMS_SCALAR && q != NULL && q->kind == QUERY_SPAN)
            spans[part] = q;
        query_add(&m, all, q);
    }
    *out = query_all_of(all);
    return STATUS_OK;
}

/* ---- searches ---- */

status term_search_open(struct table *t, const struct term_request *request, struct arena *a,
                        struct term_search **out)
{
    struct term_search *s = ARENA_NEW(a, struct term_search);
    size_t              work_mem = t->c->settings.work_mem;
    struct term_query  *q;
    status              st;

    *s = (struct term_search){.table = t,
                              .index = request->index,
                              .arena = a,
                              .is_current = request->is_current,
                              .is_exact = request->wants_exact,
                              .budget = work_mem != 0 ? work_mem : GATHERED_SIZE_MAX};
    s->has_cheap_rows = true;
    for (size_t i = 0; i < s->index->part_count; i++)
        s->has_cheap_rows &= s->index->parts[i].expression == NULL;
    buf_init(&s->from, arena_heap(a));
    buf_init(&s->text, arena_heap(a));
    st = query_of_request(s, request, &q);
    if (st_ok(st) && q != NULL)
        st = open_regions(s, q, request->region_partitions, &s->root);
    *out = st_ok(st) && s->root != NULL ? s : NULL;
    if (*out == NULL)
        term_search_close(s);
    return st;
}

status term_search_next(struct term_search *s, slice *row_key)
{
    TRY_RETURN(seek(s, s->root, buf_slice(&s->from)));
    if (s->root->is_done)
        return STATUS_NO_DATA;
    buf_reset(&s->from);
    buf_append_slice(&s->from, s->root->at);
    buf_put_u8(&s->from, 0);
    *row_key = slice_make(s->from.data, s->from.size - 1);
    return STATUS_OK;
}

bool term_search_is_exact(const struct term_search *s)
{
    return s->is_exact;
}

void term_search_close(struct term_search *s)
{
    if (s == NULL)
        return;
    for (const struct stream *m = s->readers; m != NULL; m = m->next_reader)
        txn_cursor_close(m->cursor);
    buf_deinit(&s->text);
    buf_deinit(&s->from);
}
