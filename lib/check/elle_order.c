/* Infers the order of versions, and the edges between transactions, from the reads.
 *
 * A read that is a prefix of the key's longest read reuses the results for that one. So the cost is
 * one comparison of each read's bytes, instead of a search per element. */
#include "base/assert.h"
#include "base/sort.h"
#include "check/elle_internal.h"

enum { UNSEEN_MAX = 64 };

/* ---- inside one transaction ---- */

/* The last read of the key before `read`, or NULL; *own: how many appends there were since. */
static const struct elle_op *read_before(const struct elle *e, size_t txn,
                                         const struct elle_op *read, size_t *own)
{
    const struct elle_op *base = NULL;

    *own = 0;
    for (const struct elle_op *op = e->txns[txn].first; op != read; op = op->next) {
        if (op->key != read->key)
            continue;
        *own = op->is_read ? 0 : *own + 1;
        base = op->is_read ? op : base;
    }
    return base;
}

/* Whether the read ends with what the transaction has appended since `base`. */
static bool ends_with_own(const struct elle *e, size_t txn, const struct elle_op *base,
                          const struct elle_op *read, size_t own)
{
    size_t at = read->count - own;

    for (const struct elle_op *op = base != NULL ? base->next : e->txns[txn].first; op != read;
         op = op->next) {
        if (op->key == read->key && !op->is_read && read->values[at++] != op->value)
            return false;
    }
    return true;
}

/* What the transaction must see of a key, from what it has read and appended before. */
static void check_internal_read(struct elle *e, size_t txn, const struct elle_op *read)
{
    size_t                own;
    const struct elle_op *base = read_before(e, txn, read, &own);

    if (read->count < own || !ends_with_own(e, txn, base, read, own) ||
        (base != NULL && (read->count < base->count + own || !elle_is_prefix(base, read))))
        elle_found(e, ELLE_INTERNAL, txn, ELLE_NONE,
                   "T%zu reads key %s not as it has read and appended before", txn,
                   elle_name(e, read->key));
    else if (base != NULL && read->count > base->count + own)
        elle_found(e, ELLE_UNREPEATABLE, txn, ELLE_NONE,
                   "T%zu reads key %s a second time, and sees what others have appended since", txn,
                   elle_name(e, read->key));
}

size_t elle_own_suffix(const struct elle *e, size_t txn, const struct elle_op *read)
{
    size_t own = 0;

    while (own < read->count) {
        const struct elle_write *w =
            elle_find_write(e, read->key, read->values[read->count - own - 1]);

        if (w == NULL || w->txn != txn)
            break;
        own++;
    }
    return own;
}

/* ---- elements ---- */

static bool is_aborted(const struct elle *e, const struct elle_write *w)
{
    return e->txns[w->txn].ended && e->txns[w->txn].outcome == ELLE_FAILED;
}

/* Whether the element at `at` also occurs earlier in the list. */
static bool is_twice(const struct elle_op *read, size_t at)
{
    for (size_t i = 0; i < at; i++) {
        if (read->values[i] == read->values[at])
            return true;
    }
    return false;
}

/* Report an element that `txn` has read, and that no transaction should be able to read. */
static void report_element(struct elle *e, size_t txn, const struct elle_op *read, size_t at)
{
    const struct elle_write *w = elle_find_write(e, read->key, read->values[at]);

    if (is_twice(read, at))
        elle_found(e, ELLE_DUPLICATE, txn, w != NULL ? w->txn : ELLE_NONE,
                   "T%zu reads %s twice in key %s", txn, elle_name(e, read->values[at]),
                   elle_name(e, read->key));
    if (w == NULL)
        elle_found(e, ELLE_GARBAGE, txn, ELLE_NONE,
                   "T%zu reads %s in key %s, which nobody has appended", txn,
                   elle_name(e, read->values[at]), elle_name(e, read->key));
    else if (is_aborted(e, w))
        elle_found(e, ELLE_G1A, txn, w->txn,
                   "T%zu reads %s in key %s, appended by T%u, which failed", txn,
                   elle_name(e, read->values[at]), elle_name(e, read->key), w->txn);
}

static void report_last(struct elle *e, size_t txn, const struct elle_op *read)
{
    const struct elle_write *w =
        read->count > 0 ? elle_find_write(e, read->key, read->values[read->count - 1]) : NULL;

    if (w != NULL && !w->final && w->txn != txn && !is_aborted(e, w))
        elle_found(e, ELLE_G1B, txn, w->txn,
                   "T%zu reads key %s up to %s, which is not the last that T%u appended", txn,
                   elle_name(e, read->key), elle_name(e, w->value), w->txn);
}

static void check_elements(struct elle *e, size_t txn, const struct elle_op *read)
{
    const struct elle_key *k = elle_find_key(e, read->key);

    if (elle_is_prefix(read, k->longest)) {
        for (size_t s = 0; s < k->suspect_count && k->suspect[s] < read->count; s++)
            report_element(e, txn, read, k->suspect[s]);
    } else {
        elle_found(e, ELLE_ORDER, txn, ELLE_NONE, "T%zu reads key %s in another order than others",
                   txn, elle_name(e, read->key));
        for (size_t i = 0; i < read->count; i++)
            report_element(e, txn, read, i);
    }
    report_last(e, txn, read);
}

/* ---- orders ---- */

struct element {
    uint64_t value;
    uint32_t at;
};

static int compare_elements(const void *a, const void *b, void *ctx)
{
    const struct element *x = a, *y = b;

    (void)ctx;
    return (x->value > y->value) - (x->value < y->value);
}

/* Find the writers of the longest list's elements, and the elements that should not have been
 * readable. */
static void judge_longest(struct elle *e, struct elle_key *k)
{
    size_t          count = k->longest != NULL ? k->longest->count : 0;
    struct element *sorted = ARENA_ARRAY(e->scratch, struct element, count + 1);

    k->writes = ARENA_ARRAY(e->scratch, const struct elle_write *, count + 1);
    k->suspect = ARENA_ARRAY(e->scratch, uint32_t, 2 * count + 1);
    for (size_t i = 0; i < count; i++) {
        k->writes[i] = elle_find_write(e, k->key, k->longest->values[i]);
        sorted[i] = (struct element){k->longest->values[i], (uint32_t)i};
        if (k->writes[i] == NULL || is_aborted(e, k->writes[i]))
            k->suspect[k->suspect_count++] = (uint32_t)i;
    }
    sort_stable(e->heap, sorted, count, sizeof *sorted, compare_elements, NULL);
    for (size_t i = 1; i < count; i++) {
        const struct elle_write *w = k->writes[sorted[i].at];

        if (sorted[i].value == sorted[i - 1].value && w != NULL && !is_aborted(e, w))
            k->suspect[k->suspect_count++] = sorted[i].at;
    }
    sort_stable(e->heap, k->suspect, k->suspect_count, sizeof *k->suspect, sort_compare_u32, NULL);
}

static int compare_ends(const void *a, const void *b, void *ctx)
{
    const struct elle              *e = ctx;
    const struct elle_write *const *x = a, *const *y = b;
    uint64_t                        p = e->txns[(*x)->txn].completed;
    uint64_t                        q = e->txns[(*y)->txn].completed;

    return (p > q) - (p < q);
}

/* Among `count` writes of the key, find those that no list shows. */
static void find_unseen(struct elle *e, struct elle_key *k, const struct elle_write *writes,
                        size_t count)
{
    size_t                    longest = k->longest != NULL ? k->longest->count : 0;
    const struct elle_write **shown = ARENA_ARRAY(e->scratch, const struct elle_write *, count + 1);

    for (size_t i = 0; i < longest; i++) {
        if (k->writes[i] != NULL)
            shown[k->writes[i] - writes] = k->writes[i];
    }
    k->unseen = ARENA_ARRAY(e->scratch, const struct elle_write *, count + 1);
    for (size_t i = 0; i < count; i++) {
        if (shown[i] == NULL && e->txns[writes[i].txn].committed)
            k->unseen[k->unseen_count++] = &writes[i];
    }
    sort_stable(e->heap, k->unseen, k->unseen_count, sizeof *k->unseen, compare_ends, e);
}

static void find_orders(struct elle *e)
{
    size_t from = 0, to;

    for (size_t i = 0; i < e->key_count; i++) {
        struct elle_key *k = &e->keys[i];

        judge_longest(e, k);
        for (to = from; to < e->write_count && e->writes[to].key == k->key; to++)
            ;
        find_unseen(e, k, e->writes + from, to - from);
        from = to;
    }
}

/* ---- edges ---- */

static void add_edge(struct elle *e, uint32_t from, enum graph_kind kind,
                     const struct elle_write *to)
{
    graph_add(e->graph, (struct graph_edge){from, to->txn, kind, to->key, to->value});
}

static void add_ww(struct elle *e, const struct elle_key *k)
{
    for (size_t v = 1; k->longest != NULL && v < k->longest->count; v++) {
        if (k->writes[v - 1] != NULL && k->writes[v] != NULL)
            add_edge(e, k->writes[v - 1]->txn, GRAPH_WW, k->writes[v]);
    }
}

static void add_read(struct elle *e, uint32_t txn, const struct elle_op *read)
{
    const struct elle_key   *k = elle_find_key(e, read->key);
    size_t                   seen = read->count - elle_own_suffix(e, txn, read);
    const struct elle_write *w;

    if (seen > 0 && (w = elle_find_write(e, read->key, read->values[seen - 1])) != NULL)
        graph_add(e->graph, (struct graph_edge){w->txn, txn, GRAPH_WR, w->key, w->value});
    if (e->txns[txn].weak)
        return;
    if (read->count < k->longest->count) {
        if (k->writes[read->count] != NULL)
            add_edge(e, txn, GRAPH_RW, k->writes[read->count]);
        return;
    }
    /* Lists only grow, so a transaction that read the longest list without seeing an append
     * precedes that append. The earliest such appends are enough to detect a stale read. */
    for (size_t u = 0; u < k->unseen_count && u < UNSEEN_MAX; u++)
        add_edge(e, txn, GRAPH_RW, k->unseen[u]);
}

/* ---- time ---- */

static struct realtime_span *collect_spans(struct elle *e)
{
    struct realtime_span *spans = ARENA_ARRAY(e->scratch, struct realtime_span, e->count + 1);

    for (size_t i = 0; i < e->count; i++) {
        const struct elle_txn *t = &e->txns[i];

        /* It is not known when a transaction with an unknown outcome took effect. */
        spans[i].begin = t->committed ? t->invoked : REALTIME_NEVER;
        spans[i].end = t->ended && t->outcome == ELLE_OK ? t->completed : REALTIME_NEVER;
    }
    return spans;
}

static size_t touch_writes(struct elle *e, struct realtime_touch *out)
{
    size_t count = 0;

    for (size_t i = 0; i < e->key_count; i++) {
        const struct elle_key *k = &e->keys[i];
        size_t                 longest = k->longest != NULL ? k->longest->count : 0;

        for (size_t v = 0; v < longest; v++) {
            if (k->writes[v] != NULL && e->txns[k->writes[v]->txn].committed)
                out[count++] =
                    (struct realtime_touch){k->key, v + 1, k->writes[v]->txn, REALTIME_WRITE};
        }
        for (size_t u = 0; u < k->unseen_count; u++)
            out[count++] =
                (struct realtime_touch){k->key, longest + 1, k->unseen[u]->txn, REALTIME_UNSEEN};
    }
    return count;
}

static void report_stale(void *ctx, const struct realtime_touch *old,
                         const struct realtime_touch *late)
{
    bool write = late->kind == REALTIME_WRITE;

    elle_found(ctx, ELLE_STALE, late->node, old->node,
               "T%u began when T%u was over, but %s key %s when it had %llu elements, and not %llu",
               late->node, old->node, write ? "appends to" : "reads", elle_name(ctx, late->key),
               (unsigned long long)late->version - write, (unsigned long long)old->version);
}

/* A list's version is its length, without the elements that the reading transaction appended
 * itself. */
static void check_keys(struct elle *e, const struct realtime_span *spans)
{
    size_t                 longest = 0, reads = 0, count;
    struct realtime_touch *touches;

    for (size_t k = 0; k < e->key_count; k++)
        longest += e->keys[k].longest != NULL ? e->keys[k].longest->count : 0;
    ELLE_FOR_EACH_READ(e, i, op)
    {
        reads++;
    }
    touches = ARENA_ARRAY(e->scratch, struct realtime_touch, longest + e->write_count + reads + 1);
    count = touch_writes(e, touches);
    ELLE_FOR_EACH_READ(e, i, op)
    {
        touches[count++] = (struct realtime_touch){op->key, op->count - elle_own_suffix(e, i, op),
                                                   (uint32_t)i, REALTIME_READ};
    }
    realtime_check_keys(e->scratch, spans, touches, count, report_stale, e);
}

void elle_infer(struct elle *e)
{
    find_orders(e);
    ELLE_FOR_EACH_READ(e, i, op)
    {
        check_internal_read(e, i, op);
        check_elements(e, i, op);
    }
    for (size_t k = 0; k < e->key_count; k++)
        add_ww(e, &e->keys[k]);
    ELLE_FOR_EACH_READ(e, i, op)
    {
        add_read(e, (uint32_t)i, op);
    }
    if (e->time == ELLE_STRICT)
        realtime_add_edges(e->graph, e->scratch, collect_spans(e), (uint32_t)e->count);
    else if (e->time == ELLE_PER_KEY)
        check_keys(e, collect_spans(e));
}
