/* The operand is turned into the query that the scan would run, and that query runs on ANALYZE's
 * sample, in which each frequent term lists its rows. So correlated terms, like the trigrams of one
 * word, are estimated correctly. Only what the sample does not show is computed from
 * frequencies. */
#include "sql/plan/cost/inverted_search.h"

#include <math.h>

#include "base/sort.h"
#include "sql/plan/cost/relation_rows.h"
#include "sql/table/terms.h"

enum {
    SAMPLE_ROWS_MIN = 32,
    OPERAND_SIZE_MAX = 16 << 10, /* estimates do not yield */
    ESTIMATES_MAX = 256,         /* of one statement */
};

/* Without statistics, assume that a search finds few rows, however large the table is. */
#define SEARCH_ROWS  50.0
#define SEARCH_SHARE 0.005
/* A sample cannot tell none from a few. */
#define ROWS_LEAST 10.0
/* The selectivity of a condition without any term, such as LIKE '%e%'. */
#define OPEN_SHARE 0.5

/* What a query finds. */
struct finding {
    double         share, entries;
    bool           is_seen; /* the sample shows it, in `rows` */
    struct row_set rows;
};

/* ---- terms ---- */

static int compare_term(const void *x, const void *key, UNUSED void *ctx)
{
    return slice_cmp(((const struct sampled_term *)x)->term, *(const slice *)key);
}

static size_t position_of(const struct term_statistics *s, slice term)
{
    return sort_lower_bound(s->terms, s->count, sizeof *s->terms, &term, compare_term, NULL);
}

/* f->rows are known to match, and `unseen` is the fraction of further rows. */
static void conclude(const struct term_statistics *s, struct finding *f, double unseen)
{
    unsigned count = row_set_count(&f->rows);
    double   seen = count >= TERM_FREQUENT_ROWS ? (double)count / s->sample_rows : 0;

    f->is_seen = seen > unseen;
    f->share = MIN(1, seen + unseen);
}

/* A term is a span too. */
static struct finding find_span(const struct term_statistics *s, const struct term_query *q)
{
    struct finding f = {0};
    size_t         first = position_of(s, q->start), end = position_of(s, q->end);
    double         between = 0;

    for (size_t i = first; i < end; i++) {
        row_set_unite(&f.rows, &s->terms[i].rows);
        between += i > first ? s->terms[i].before : 0;
    }
    conclude(s, &f, between / s->sample_rows);
    f.entries = f.share = f.share > 0 ? f.share : s->rare_share;
    return f;
}

/* ---- groups ---- */

static int compare_shares(const void *x, const void *y, UNUSED void *ctx)
{
    double a = *(const double *)x, b = *(const double *)y;

    return (a > b) - (a < b);
}

/* Terms that are searched together tend to occur together, so each further one counts half as
 * much. */
static double share_of_all(double *shares, size_t count)
{
    double all = 1, weight = 1;

    sort_stable(NULL, shares, count, sizeof *shares, compare_shares, NULL);
    for (size_t i = 0; i < count && weight > 0.1; i++, weight /= 2)
        all *= pow(shares[i], weight);
    return all;
}

static struct finding find(const struct term_statistics *s, const struct term_query *q,
                           struct arena *a);

static struct finding find_all(const struct term_statistics *s, const struct term_query *q,
                               struct arena *a)
{
    double        *seen = ARENA_ARRAY(a, double, q->count);
    double        *unseen = ARENA_ARRAY(a, double, q->count + 1), least = 1;
    size_t         seen_count = 0, unseen_count = 0;
    struct finding f = {0};

    for (size_t i = 0; i < q->count; i++) {
        struct finding child = find(s, q->children[i], a);

        f.entries += child.entries;
        least = MIN(least, child.entries);
        if (!child.is_seen) {
            unseen[unseen_count++] = child.share;
            continue;
        }
        if (seen_count == 0)
            f.rows = child.rows;
        row_set_intersect(&f.rows, &child.rows);
        seen[seen_count++] = child.share;
    }
    conclude(s, &f, 0);
    if (seen_count > 0) {
        double few = share_of_all(seen, seen_count);

        unseen[unseen_count++] = f.is_seen ? f.share : MIN(few, 1.0 / s->sample_rows);
    }
    f.is_seen &= seen_count == q->count;
    f.share = share_of_all(unseen, unseen_count);
    f.entries = MIN(f.entries, least * (double)q->count); /* the others skip ahead */
    return f;
}

static struct finding find_some(const struct term_statistics *s, const struct term_query *q,
                                struct arena *a)
{
    uint32_t      *votes = ARENA_ARRAY(a, uint32_t, s->sample_rows);
    struct finding f = {0};
    double         unseen = 0;

    for (size_t i = 0; i < q->count; i++) {
        struct finding child = find(s, q->children[i], a);

        f.entries += child.entries;
        unseen += child.is_seen ? 0 : child.share;
        for (unsigned row = 0; child.is_seen && row < s->sample_rows; row++)
            if (row_set_has(&child.rows, row) && ++votes[row] == q->need)
                row_set_add(&f.rows, row);
    }
    conclude(s, &f, unseen / pow((double)q->need, 3));
    return f;
}

static struct finding find(const struct term_statistics *s, const struct term_query *q,
                           struct arena *a)
{
    if (q->kind != QUERY_GROUP)
        return find_span(s, q);
    if (q->need > q->count)
        return (struct finding){0};
    return q->need == q->count ? find_all(s, q, a) : find_some(s, q, a);
}

/* ---- operands ---- */

/* The plan may be shared, so its user must not yield. The context has no env during the call. */
static status query_of(struct sql_context *c, struct arena *a, const struct param_estimate *g,
                       datum value, struct term_query **out)
{
    SCOPED(buf) struct buf text = {0};
    char                   number = (char)g->column;
    struct term_maker      m = {.c = c,
                                .arena = a,
                                .part = &g->index->parts[g->column],
                                .head = slice_make(&number, 1),
                                .text = &text};
    struct term_operand    operand = {g->operator_name, type_by_oid(g->type), value};
    struct env            *env = c->env;
    status                 st;

    if (operand.type->datum_kind == DATUM_SLICE && value.s.size > OPERAND_SIZE_MAX)
        return STATUS_NO_DATA;
    c->env = NULL;
    st = terms_query(&m, &operand, out);
    c->env = env;
    return st;
}

static const struct term_statistics *statistics_of(const struct table_statistics *t,
                                                   const struct index_layout     *ix)
{
    const struct term_statistics *s = term_statistics_of(t, ix->desc->oid);

    return s != NULL && s->sample_rows >= SAMPLE_ROWS_MIN ? s : NULL;
}

static struct search_estimate estimate_blindly(double rows)
{
    double share = MIN(SEARCH_SHARE, SEARCH_ROWS / rows);

    return (struct search_estimate){.found = share, .kept = share};
}

/* `value` NULL: it is null. An operand that fails here fails again when the statement runs. */
static struct search_estimate estimate_value(struct sql_context            *c,
                                             const struct table_statistics *t,
                                             const struct param_estimate *g, const datum *value)
{
    SCOPED(arena) struct arena *a = arena_new(heap_current(), NULL);
    struct term_query          *q = NULL;
    struct finding              f = {0};
    double                      rows = MAX(1, t->rows);
    status                      st = value != NULL ? query_of(c, a, g, *value, &q) : STATUS_OK;

    if (!st_ok(st)) {
        st_clear(st);
        return estimate_blindly(rows);
    }
    if (value != NULL && q == NULL)
        return (struct search_estimate){.found = 1, .kept = OPEN_SHARE};
    if (q != NULL)
        f = find(statistics_of(t, g->index), q, a);
    f.share = MAX(f.share, MIN(SEARCH_SHARE, ROWS_LEAST / rows));
    return (struct search_estimate){.found = f.share, .kept = f.share, .entries = f.entries};
}

double param_estimate_search_rows(struct sql_context *c, const struct param_estimate *g,
                                  const datum *value)
{
    const struct table_statistics *t = catalog_statistics(c->catalog, g->table_oid);

    if (statistics_of(t, g->index) == NULL)
        return g->rows;
    return estimate_value(c, t, g, value).found * table_rows(c->catalog, g->table_oid);
}

/* ---- while planning ---- */

/* A cached estimate, because each scan and join path requests it again. */
struct known_search {
    struct known_search   *next;
    struct param_estimate  what;
    struct search_estimate estimate;
};

struct search_estimate estimate_search(struct level *lv, const struct rel *r,
                                       const struct index_layout *ix, const struct part_bound *b)
{
    struct param_estimate g = {.table_oid = r->ref->table->oid,
                               .type = b->values[0]->type,
                               .column = (int16_t)b->part,
                               .order = 't',
                               .value = b->values[0],
                               .index = ix,
                               .operator_name = b->operator_name};
    struct known_search  *k;
    size_t                count = 0;
    datum                 value;
    bool                  null, varies;

    if (lv->p->c->settings.no_term_statistics || statistics_of(r->stats, ix) == NULL ||
        expr_rels(lv, g.value) != 0)
        return estimate_blindly(r->raw_rows);
    for (k = lv->p->searches; k != NULL; k = k->next, count++)
        if (k->what.index == ix && k->what.column == g.column &&
            k->what.operator_name == g.operator_name && expr_equal(k->what.value, g.value))
            return k->estimate;
    if (count == ESTIMATES_MAX)
        return estimate_blindly(r->raw_rows);
    k = ARENA_NEW(lv->p->a, struct known_search);
    *k = (struct known_search){lv->p->searches, g, estimate_blindly(r->raw_rows)};
    lv->p->searches = k;
    if (known_value(lv, g.value, &value, &null, &varies))
        k->estimate = estimate_value(lv->p->c, r->stats, &g, null ? NULL : &value);
    g.rows = k->estimate.found * r->raw_rows;
    if (varies)
        note_param_estimate(lv, &g);
    return k->estimate;
}
