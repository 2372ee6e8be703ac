/* Cardinality estimation: the fraction of a relation's rows that a condition keeps, and the number
 * of groups.
 *
 * Estimates use ANALYZE's statistics where they exist (catalog/statistics.h). Otherwise they use
 * defaults like PostgreSQL's, but treat equality as a little less selective. The methods are
 * PostgreSQL's too: most common values are looked up, and the histogram covers the rest. Conditions
 * are assumed to be independent, except for the two ends of one range. */
#include <math.h>
#include <string.h>

#include "base/search.h"
#include "sql/func/text/collated.h"
#include "sql/plan/cost/derived_values.h"
#include "sql/plan/cost/bulk.h"
#include "sql/plan/cost/column_source.h"
#include "sql/plan/cost/extended_stats.h"
#include "sql/plan/cost/relation_rows.h"
#include "sql/plan/index_match.h"
#include "sql/plan/join/joins_internal.h"
#include "sql/plan/cost/eval_selectivity.h"
#include "sql/plan/system_paths.h"
#include "sql/types/container/array.h"
#include "sql/types/datetime/calendar.h"

#define EQUAL_DEFAULT     0.005
#define RANGE_DEFAULT     (1.0 / 3)
#define BETWEEN_DEFAULT   0.005 /* both ends of a range are given, and not known yet */
#define UNMATCHED_DEFAULT 0.5
#define NARROW_RANGE      0.25   /* of the values of a key */
#define LARGE_GROUP       0.01   /* of the rows */
#define SERIAL_DISTINCT   (-0.9) /* column_statistics.distinct of a key, as a sample shows it */

enum { LIST_SAMPLE = 1000, ROWS_MATTER = 200, ELEMENTS_UNKNOWN = 10 };

/* A condition of the form `column op constant`. */
struct comparison {
    const struct column_statistics *stats;
    uint32_t                        table_oid;
    double                          rows, added; /* as in struct column_source */
    int64_t                         now_us;
    const struct type              *type;
    struct expr                    *column;
    char                            order; /* as seen from the column */
    const datum                    *value; /* NULL: not known yet */
    datum                           computed;
    bool                            is_null;
    const char                     *locale; /* of an ICU collation; NULL: the type's order */
    int64_t                         flags;  /* func/text/collated.h */
};

/* ---- columns ---- */

const struct column_statistics *statistics_of_column(const struct level *lv, struct expr *e)
{
    struct column_source s = source_of_column(lv, e);

    return s.is_grouped ? NULL : s.stats;
}

static struct comparison comparison_on(const struct sql_context *c, struct column_source s,
                                       uint32_t type, char order)
{
    return (struct comparison){.stats = s.is_grouped ? NULL : s.stats,
                               .table_oid = s.table_oid,
                               .rows = s.rows,
                               .added = s.added,
                               .now_us = c->statement_start_us,
                               .type = type_by_oid(type),
                               .order = order};
}

/* Its value is not set. */
static struct comparison comparison_of(const struct level *lv, struct expr *column, char order)
{
    struct comparison c =
        comparison_on(lv->p->c, source_of_column(lv, column), column->type, order);

    c.column = column;
    return c;
}

static double common_sum(const struct column_statistics *s)
{
    double sum = 0;

    for (size_t i = 0; i < s->common_count; i++)
        sum += s->common_fractions[i];
    return sum;
}

static double distinct_of(const struct column_statistics *s, double rows)
{
    return MAX(1, s->distinct < 0 ? -s->distinct * rows : s->distinct);
}

/* lower(x) and upper(x) have about as many values as x. */
static struct expr *without_case_folding(struct expr *e)
{
    e = expr_strip(e);
    if (e->kind != EXPR_CALL || e->call.fn->user != NULL || e->type != OID_TEXT)
        return e;
    return e->call.fn->oid == FN_COLLATED_CASE || strcmp(e->call.fn->name, "lower") == 0 ||
                   strcmp(e->call.fn->name, "upper") == 0
               ? expr_strip(e->call.args[0])
               : e;
}

double distinct_values(struct level *lv, struct expr *e)
{
    struct expr         *column = without_case_folding(e);
    struct column_source s = source_of_column(lv, column);
    const struct rel    *r = rel_of_column(lv, column);
    double               distinct, rows;

    if (r != NULL && rel_is_virtual(r))
        return system_distinct_values(r->ref->table, column->column.column);
    if (s.stats == NULL || s.stats->distinct == 0)
        return 0;
    distinct = distinct_of(s.stats, s.rows);
    rows = r->layout != NULL ? distinct : relation_rows(lv, r);
    return MAX(1, MIN(distinct, rows));
}

/* ---- comparisons ---- */

static double comparison_fraction(const struct comparison *c);

/* Whether the estimate depends on the value. It does not for unique and evenly distributed columns,
 * and in a small table no plan is bad. */
static bool value_matters(const struct comparison *c)
{
    if (c->rows < ROWS_MATTER)
        return false;
    return c->order == '=' ? c->stats->common_count > 0 && c->stats->distinct != -1
                           : c->stats->bound_count > 1 || c->stats->common_count > 0;
}

static void note_rows(struct level *lv, const struct comparison *c, char order, struct expr *value,
                      double fraction)
{
    note_param_estimate(lv, &(struct param_estimate){.table_oid = c->table_oid,
                                                     .type = c->column->type,
                                                     .column = c->stats->column,
                                                     .order = order,
                                                     .value = value,
                                                     .rows = fraction * c->rows});
}

static void note_comparison(struct level *lv, const struct comparison *c, struct expr *value)
{
    note_rows(lv, c, c->order, value, comparison_fraction(c));
}

/* The text whose sort key `e` computes; `e` itself if it is something else. */
static struct expr *without_sort_key(struct expr *e)
{
    e = expr_strip(e);
    return e->kind == EXPR_CALL && e->call.fn->oid == FN_COLLATED &&
                   (e->call.args[2]->constant.value.i & ~COLLATED_PADDED) == COLLATED_DETERMINISTIC
               ? e->call.args[0]
               : e;
}

/* `key` computes the sort key of the column. Whether the plan suits another value of a parameter
 * is decided by bytes, which is cheaper. */
static void take_collated_value(struct level *lv, const struct expr *key, struct expr *value,
                                struct comparison *out)
{
    bool varies;

    if (known_value(lv, value, &out->computed, &out->is_null, &varies) && !out->is_null) {
        out->computed.s = collated_text_of(out->computed);
        out->value = &out->computed;
    }
    if (varies && value_matters(out) && without_sort_key(value) != value)
        note_comparison(lv, out, without_sort_key(value));
    out->locale = arena_cstr(lv->p->a, key->call.args[1]->constant.value.s);
    out->flags = key->call.args[2]->constant.value.i;
}

static bool as_comparison(struct level *lv, struct expr *e, struct comparison *out)
{
    struct expr       *key, *value;
    const struct type *t;
    bool               varies;

    if (e->kind != EXPR_CALL || e->call.op == NULL || e->call.op->order == 0 ||
        e->call.arg_count != 2)
        return false;
    out->order = e->call.op->order;
    out->column = without_sort_key(key = e->call.args[0]);
    value = e->call.args[1];
    if (rel_of_column(lv, out->column) == NULL || expr_rels(lv, value) != 0) {
        out->column = without_sort_key(key = value);
        value = e->call.args[0];
        out->order = order_mirrored(out->order);
    }
    if (rel_of_column(lv, out->column) == NULL || expr_rels(lv, value) != 0)
        return false;
    *out = comparison_of(lv, out->column, out->order);
    if (out->stats == NULL)
        return false;
    value = expr_strip(value);
    if (expr_strip(key) != out->column) {
        take_collated_value(lv, expr_strip(key), value, out);
        return true;
    }
    t = type_by_oid(value->type);
    if (t == NULL || out->type == NULL || t->compare == NULL || t->compare != out->type->compare)
        return true;
    if (known_value(lv, value, &out->computed, &out->is_null, &varies))
        out->value = &out->computed;
    if (varies && value_matters(out))
        note_comparison(lv, out, value);
    return true;
}

static double equal_fraction(const struct comparison *c)
{
    const struct column_statistics *s = c->stats;
    double                          distinct = distinct_of(s, c->rows), rest, others;

    if (c->value == NULL)
        return (1 - s->null_fraction) / distinct;
    for (size_t i = 0; i < s->common_count; i++) {
        if (c->type->compare(s->common[i], *c->value) == 0)
            return s->common_fractions[i];
    }
    rest = MAX(0, 1 - s->null_fraction - common_sum(s));
    others = distinct - (double)s->common_count;
    if (others < 1) /* all old values are known, and this is none of them */
        return MIN(rest, 1 / MAX(1, c->rows)) + c->added * EQUAL_DEFAULT;
    rest /= others;
    if (s->common_count > 0)
        rest = MIN(rest, s->common_fractions[s->common_count - 1]);
    return rest;
}

/* Where between two bounds a value lies, 0 to 1. */
static double within_bucket(const struct type *t, datum low, datum high, datum v)
{
    double l, h, x;

    if (t->datum_kind == DATUM_INT) {
        l = (double)low.i;
        h = (double)high.i;
        x = (double)v.i;
    } else if (t->datum_kind == DATUM_FLOAT) {
        l = low.f;
        h = high.f;
        x = v.f;
    } else {
        return 0.5;
    }
    return h > l && x >= l && x <= h ? (x - l) / (h - l) : 0.5;
}

/* An estimate needs no more, and ICU needs little memory for it. */
static slice head_of(slice text)
{
    enum { HEAD_SIZE = 1024 };

    return slice_make(text.data, MIN(text.size, (size_t)HEAD_SIZE));
}

static int compare_with_value(const struct comparison *c, datum v)
{
    int order = 0;

    if (c->locale == NULL)
        return c->type->compare(v, *c->value);
    st_clear(
        collator_compare(NULL, c->locale, c->flags, head_of(v.s), head_of(c->value->s), &order));
    return order;
}

/* The bounds are in byte order. For another order, they serve as a sample of the rows. */
static double sample_below(const struct comparison *c)
{
    size_t below = 0;

    for (size_t i = 0; i < c->stats->bound_count; i++)
        below += compare_with_value(c, c->stats->bounds[i]) < 0;
    return (double)below / (double)c->stats->bound_count;
}

/* The fraction of the histogram's rows below the value. */
static double histogram_below(const struct comparison *c)
{
    const struct column_statistics *s = c->stats;
    size_t                          at;

    if (s->bound_count < 2)
        return RANGE_DEFAULT;
    if (c->locale != NULL)
        return sample_below(c);
    LOWER_BOUND(at, s->bound_count, c->type->compare(s->bounds[at], *c->value) < 0);
    if (at == 0)
        return 0;
    if (at == s->bound_count)
        return 1;
    return ((double)(at - 1) +
            within_bucket(c->type, s->bounds[at - 1], s->bounds[at], *c->value)) /
           (double)(s->bound_count - 1);
}

/* Times of creation and serial keys grow with the table. For such a column, this is the value that
 * the newest row probably has. For other columns it is not above the histogram. */
static double newest_value(const struct comparison *c)
{
    const struct column_statistics *s = c->stats;
    double                          top;

    switch (c->type->oid) {
    case OID_DATE:
        return (double)c->now_us / (double)US_PER_DAY;
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ:
        return (double)c->now_us;
    case OID_INT4:
    case OID_INT8:
        top = (double)s->bounds[s->bound_count - 1].i;
        if (s->distinct <= SERIAL_DISTINCT)
            return top + (top - (double)s->bounds[0].i) * c->added / (1 - c->added);
        return top;
    default:
        return -HUGE_VAL;
    }
}

/* The fraction of all rows below the value, given that fraction of the analyzed ones. Newer rows
 * are spread evenly between the histogram and the newest value, or else like the analyzed ones. */
static double with_new_rows(const struct comparison *c, double below)
{
    double newest, top, part;

    if (c->added == 0 || c->stats->bound_count < 2 || c->type->datum_kind != DATUM_INT)
        return below;
    newest = newest_value(c);
    top = (double)c->stats->bounds[c->stats->bound_count - 1].i;
    if (newest <= top)
        return below;
    part = ((double)c->value->i - top) / (newest - top);
    return (1 - c->added) * below + c->added * MAX(0, MIN(part, 1));
}

static double range_fraction(const struct comparison *c)
{
    const struct column_statistics *s = c->stats;
    bool below = c->order == '<' || c->order == 'l', inclusive = c->order == 'l' || c->order == 'g';
    double common = 0, rest = MAX(0, 1 - s->null_fraction - common_sum(s)), part;

    if (c->value == NULL)
        return RANGE_DEFAULT * (1 - s->null_fraction);
    for (size_t i = 0; i < s->common_count; i++) {
        int d = compare_with_value(c, s->common[i]);

        if ((below && d < 0) || (!below && d > 0) || (inclusive && d == 0))
            common += s->common_fractions[i];
    }
    part = with_new_rows(c, histogram_below(c));
    /* Never exactly zero: rows added since ANALYZE may be there. */
    return common + MAX(rest * (below ? part : 1 - part), 0.0001);
}

static double comparison_fraction(const struct comparison *c)
{
    if (c->is_null)
        return 0;
    return c->order == '=' ? equal_fraction(c) : range_fraction(c);
}

double leading_common_fraction(struct level *lv, const struct path_key *key, double values)
{
    struct comparison               c = comparison_of(lv, key->expr, '<');
    const struct column_statistics *s = c.stats;

    if (s == NULL || c.rows < ROWS_MATTER || key->expr->kind != EXPR_COLUMN)
        return 0;
    double others = MAX(0, distinct_of(s, c.rows) - (double)s->common_count);
    double fraction = key->nulls_first ? s->null_fraction : 0;

    for (size_t i = 0; i < s->common_count && s->common_fractions[i] >= LARGE_GROUP; i++) {
        c.value = &s->common[i];
        double below = histogram_below(&c), before = others * (key->descending ? 1 - below : below);

        for (size_t j = 0; j < s->common_count && before < values; j++)
            before += j != i && (compare_with_value(&c, s->common[j]) > 0) == key->descending;
        if (before < values)
            fraction += s->common_fractions[i];
    }
    return fraction;
}

double param_estimate_rows(struct sql_context *c, const struct param_estimate *g,
                           const datum *value)
{
    struct comparison x = comparison_on(
        c, source_in_table(c->catalog, g->table_oid, g->column, g->type), g->type, g->order);
    struct array_view view;
    double            elements = 1;

    if (x.stats == NULL)
        return g->rows; /* no statistics: keep the planned estimate */
    x.value = value;
    x.is_null = value == NULL;
    if (g->order == 'a' && value != NULL) {
        status st = array_open(value->s, &view);

        if (!st_ok(st)) {
            st_clear(st);
            return g->rows;
        }
        elements = (double)view.count;
        x.value = NULL;
        x.order = '=';
    }
    return MIN(1, elements * comparison_fraction(&x)) * x.rows;
}

/* ---- conditions ---- */

static bool are_one_range(const struct comparison *x, const struct comparison *y)
{
    bool x_below = x->order == '<' || x->order == 'l', y_below = y->order == '<' || y->order == 'l';

    return x->order != '=' && y->order != '=' && x_below != y_below &&
           (x->value != NULL) == (y->value != NULL) && expr_equal(x->column, y->column);
}

double list_selectivity(struct level *lv, struct expr *const *list, size_t count)
{
    double all = 1;

    for (size_t i = 0; i < count; i++) {
        struct comparison x, y;
        double            s = selectivity(lv, list[i]);

        if (as_comparison(lv, list[i], &x)) {
            size_t k = 0;

            /* Find the other end of the same range. The two are not independent. */
            while (k < i && !(as_comparison(lv, list[k], &y) && are_one_range(&x, &y)))
                k++;
            if (k < i) {
                double other = comparison_fraction(&y);

                s = x.value != NULL ? s + other - (1 - x.stats->null_fraction) : BETWEEN_DEFAULT;
                s = MAX(s, 0.0001) / MAX(other, 0.0001);
            }
        }
        all *= MIN(s, 1);
    }
    return dependent_selectivity(lv, list, count, all);
}

/* Elements of an array that is known when the statement is planned. */
static double array_elements(struct level *lv, struct expr *array, bool *varies)
{
    struct array_view view;
    datum             v;
    bool              null;
    status            st;

    if (!known_value(lv, array, &v, &null, varies))
        return ELEMENTS_UNKNOWN;
    if (null)
        return 0;
    st = array_open(v.s, &view);
    if (st_ok(st))
        return (double)view.count;
    st_clear(st);
    return ELEMENTS_UNKNOWN;
}

static double packed_selectivity(struct level *lv, struct expr *e, const struct comparison *c)
{
    bool   varies;
    double count = array_elements(lv, e->binary.right, &varies), part;

    if (c->stats == NULL)
        return MIN(0.5, EQUAL_DEFAULT * count);
    part = MIN(1, count * equal_fraction(c));
    if (varies && c->rows >= ROWS_MATTER)
        note_rows(lv, c, 'a', e->binary.right, part);
    return part;
}

static double list_fraction(struct level *lv, struct expr *list, struct comparison *c)
{
    size_t count = MIN(list->list.count, LIST_SAMPLE);
    double sum = 0;

    for (size_t i = 0; i < count; i++) {
        struct expr       *v = expr_strip(list->list.args[i]);
        const struct type *t = type_by_oid(v->type);
        bool               varies = false;

        c->value = NULL;
        c->is_null = false;
        if (t->compare == c->type->compare &&
            known_value(lv, v, &c->computed, &c->is_null, &varies))
            c->value = &c->computed;
        if (varies && value_matters(c))
            note_comparison(lv, c, v);
        if (!c->is_null)
            sum += equal_fraction(c);
    }
    /* For a very long list, extrapolate from the first elements. */
    return count < list->list.count ? sum * (double)list->list.count / (double)count : sum;
}

static double array_selectivity(struct level *lv, struct expr *e)
{
    struct expr      *list = e->binary.right;
    struct comparison c = comparison_of(lv, expr_strip(e->binary.left), '=');
    double            tried;

    if (c.stats == NULL && evaluated_selectivity(lv, e, &tried))
        return tried;
    if (e->binary.op->order != '=' || e->binary.all)
        return 0.5;
    if (list->kind != EXPR_ARRAY)
        return packed_selectivity(lv, e, &c);
    if (c.stats == NULL)
        return MIN(0.5, EQUAL_DEFAULT * (double)list->list.count);
    return MIN(1, list_fraction(lv, list, &c));
}

static bool null_extends(const struct from_node *f, int table)
{
    bool is_left;

    if (f == NULL || f->kind == FROM_TABLE)
        return false;
    is_left = from_has_table(f->left, table);
    if (f->join == JOIN_FULL || f->join == (is_left ? JOIN_RIGHT : JOIN_LEFT))
        return is_left || from_has_table(f->right, table);
    return null_extends(is_left ? f->left : f->right, table);
}

/* Above an outer join, IS NULL selects the unmatched rows, about which the column's statistics say
 * nothing. */
static bool tests_for_unmatched(const struct level *lv, struct expr *e)
{
    const struct rel *r = rel_of_column(lv, expr_strip(e->unary.arg));

    return r != NULL && !e->unary.negated && null_extends(lv->q->from, r->table) &&
           !exprs_have(&r->quals, e);
}

static double null_selectivity(struct level *lv, struct expr *e)
{
    const struct column_statistics *s = statistics_of_column(lv, e->unary.arg);
    double                          part = s != NULL ? s->null_fraction : EQUAL_DEFAULT;

    if (tests_for_unmatched(lv, e))
        return MAX(part, UNMATCHED_DEFAULT);
    return e->unary.negated ? 1 - part : part;
}

static double bool_selectivity(struct level *lv, struct expr *e)
{
    struct comparison c = comparison_of(lv, e, '=');
    const datum       yes = {.b = true};

    if (c.stats == NULL || e->type != OID_BOOL)
        return 0.5;
    c.value = &yes;
    return equal_fraction(&c);
}

/* x <> y keeps the rows that x = y does not, except for the nulls. */
static bool unequal_selectivity(struct level *lv, const struct expr *e, double *out)
{
    const struct column_statistics *s;
    struct expr                     equality = *e;

    if (e->call.op == NULL || e->call.op->negator == 0 || e->call.arg_count != 2)
        return false;
    equality.call.op = operator_by_oid(e->call.op->negator);
    s = statistics_of_column(lv, e->call.args[expr_rels(lv, e->call.args[0]) == 0]);
    if (s == NULL || equality.call.op == NULL || equality.call.op->order != '=')
        return false;
    *out = MAX(1 - s->null_fraction - condition_selectivity(lv, &equality, EQUAL_DEFAULT), 0.0001);
    return true;
}

/* x = x remains of x = COALESCE($1, x) if $1 is null. It keeps all rows but the nulls. */
static bool reflexive_selectivity(struct level *lv, const struct expr *e, double *out)
{
    char                            order = e->call.op != NULL ? e->call.op->order : '\0';
    const struct column_statistics *s;

    if ((order != '=' && order != 'l' && order != 'g') ||
        !expr_equal(e->call.args[0], e->call.args[1]))
        return false;
    s = statistics_of_column(lv, e->call.args[0]);
    *out = 1 - (s != NULL ? s->null_fraction : EQUAL_DEFAULT);
    return true;
}

/* An equality without frequencies. A group key of a subquery still has the number of values of its
 * column, and is assumed to have each equally often. */
static double even_selectivity(struct level *lv, const struct expr *e)
{
    for (size_t i = 0; i < 2 && e->call.arg_count == 2; i++) {
        struct column_source s = source_of_column(lv, e->call.args[i]);

        if (s.stats != NULL && s.stats->distinct != 0 && s.is_grouped &&
            expr_rels(lv, e->call.args[1 - i]) == 0)
            return MAX(EQUAL_DEFAULT, 1 / distinct_of(s.stats, s.rows));
    }
    return EQUAL_DEFAULT;
}

double selectivity(struct level *lv, struct expr *e)
{
    struct comparison c;
    double            s;

    switch (e->kind) {
    case EXPR_AND:
        return list_selectivity(lv, e->list.args, e->list.count);
    case EXPR_OR:
        s = 1;
        for (size_t i = 0; i < e->list.count; i++)
            s *= 1 - selectivity(lv, e->list.args[i]);
        return 1 - s;
    case EXPR_NOT:
        return 1 - selectivity(lv, e->unary.arg);
    case EXPR_CALL:
        if (as_comparison(lv, e, &c))
            return comparison_fraction(&c);
        if (reflexive_selectivity(lv, e, &s) || search_selectivity(lv, e, &s) ||
            unequal_selectivity(lv, e, &s) || evaluated_selectivity(lv, e, &s))
            return s;
        return e->call.op != NULL && e->call.op->order == '=' ? even_selectivity(lv, e)
                                                              : RANGE_DEFAULT;
    case EXPR_ARRAY_OP:
        return array_selectivity(lv, e);
    case EXPR_NULL_TEST:
        return null_selectivity(lv, e);
    case EXPR_CONST:
        return !e->constant.is_null && e->constant.value.b ? 1 : 0;
    case EXPR_COLUMN:
        return bool_selectivity(lv, e);
    default:
        return 0.5;
    }
}

static double guess_factor_of(const struct level *lv, struct expr *e)
{
    const struct rel *r = rel_of_column(lv, expr_strip(e));

    return r != NULL ? guess_factor(r) : 1;
}

double condition_selectivity(struct level *lv, struct expr *e, double fallback)
{
    struct comparison c;
    struct expr      *x, *y;
    double            distinct;

    if (as_comparison(lv, e, &c) ||
        (e->kind == EXPR_ARRAY_OP && statistics_of_column(lv, e->binary.left)) ||
        (e->kind == EXPR_NULL_TEST && statistics_of_column(lv, e->unary.arg) != NULL))
        return selectivity(lv, e);
    if (e->kind == EXPR_OR) { /* of equalities on one column, which exclude each other */
        double sum = 0;

        for (size_t i = 0; i < e->list.count; i++)
            sum += condition_selectivity(lv, e->list.args[i], fallback / (double)e->list.count);
        return MIN(1, sum);
    }
    if (is_equality(e, &x, &y)) { /* of two relations: a lookup for each outer row */
        double other = distinct_values(lv, y);

        distinct = distinct_values(lv, x);
        distinct = MAX(distinct, other);
        if (distinct > 0)
            return 1 / distinct;
        if (fallback > 0 && expr_rels(lv, x) != 0 && expr_rels(lv, y) != 0)
            return fallback * MIN(guess_factor_of(lv, x), guess_factor_of(lv, y));
    }
    return fallback;
}

/* ---- joins ---- */

/* Without statistics of the column: as many values as the table has rows. */
static double distinct_or_rows(struct level *lv, struct expr *e, double *not_null)
{
    const struct column_statistics *s = statistics_of_column(lv, e);
    const struct rel               *r = rel_of_column(lv, expr_strip(e));
    double                          distinct = distinct_values(lv, e), rows;

    if (distinct > 0 || r == NULL) {
        *not_null *= s != NULL ? 1 - s->null_fraction : 1;
        return distinct;
    }
    rows = relation_rows(lv, r);
    return r->layout != NULL || in_bulk(lv, rows) > 0 ? rows : 0;
}

/* The share of the rows of the integer column `key` that lie between the least and the greatest
 * value of `other`; 1: not known. */
static double share_in_range(struct level *lv, struct expr *key, struct expr *other)
{
    const struct column_statistics *s = source_of_column(lv, other).stats;
    struct comparison               c = comparison_of(lv, expr_strip(key), '<');
    datum                           low, high;
    double                          below;

    if (s == NULL || c.stats == NULL || s->bound_count < 2 || c.stats->bound_count < 2 ||
        c.type->datum_kind != DATUM_INT || type_by_oid(s->type)->compare != c.type->compare)
        return 1;
    low = s->bounds[0];
    high = s->bounds[s->bound_count - 1];
    for (size_t i = 0; i < s->common_count; i++) {
        low.i = MIN(low.i, s->common[i].i);
        high.i = MAX(high.i, s->common[i].i);
    }
    c.value = &low;
    below = histogram_below(&c);
    c.value = &high;
    return histogram_below(&c) - below;
}

static double filtered_rows(struct level *lv, const struct rel *of_level)
{
    struct rel *r = &lv->rels[of_level - lv->rels];

    if (r->rows == 0)
        r->rows = r->raw_rows * list_selectivity(lv, r->quals.items, r->quals.count);
    return r->rows;
}

/* The share of the rows of `r` that remains after its filter, or after a join with a filtered table
 * on a column other than `key`. */
static double share_left(struct level *lv, const struct rel *r, const struct expr *key)
{
    const struct exprs *joined = &lv->merge_exprs;
    double              share = filtered_rows(lv, r) / r->raw_rows;

    for (size_t i = 0; i < joined->count; i++) {
        struct expr *own = joined->items[i];

        if (rel_of_column(lv, own) != r || expr_equal(own, key))
            continue;
        for (size_t k = 0; k < joined->count; k++) {
            const struct rel *other = rel_of_column(lv, joined->items[k]);
            double            left;

            if (other == NULL || other == r || other->stats == NULL || other->quals.count == 0 ||
                !exprs_equal_in(lv, own, joined->items[k]))
                continue;
            left = distinct_values(lv, own);
            left = filtered_rows(lv, other) / MAX(left, 1);
            share = MIN(share, left);
        }
    }
    return share;
}

/* A calendar table may cover centuries, and the table that refers to it a few years. A filter on
 * the calendar then selects days of these years, because queries ask for data that exist. So only
 * the values of `key` in that range count, or all that remain if they are more. */
static double distinct_in_use(struct level *lv, struct expr *key, double distinct,
                              struct expr *other, double other_distinct)
{
    const struct rel *r = rel_of_column(lv, expr_strip(key));
    double            in_range, left;

    if (r == NULL || r->stats == NULL || other_distinct > distinct * NARROW_RANGE)
        return distinct;
    in_range = share_in_range(lv, key, other);
    if (in_range <= 0 || in_range > NARROW_RANGE)
        return distinct;
    left = share_left(lv, r, expr_strip(key));
    return MAX(distinct * MAX(in_range, left), other_distinct);
}

double clause_selectivity(struct level *lv, struct expr *e)
{
    struct expr *x, *y;
    double       distinct, other, not_null = 1;

    if (e->kind == EXPR_OR && lv->implied_count > 0)
        return MIN(1, selectivity(lv, e) / MAX(implied_selectivity(lv, e), 1e-9));
    if (!is_equality(e, &x, &y) || expr_rels(lv, x) == 0 || expr_rels(lv, y) == 0)
        return selectivity(lv, e);
    if (exprs_have(&lv->bound, x) && exprs_equal_in(lv, x, y))
        return 1; /* both equal one constant, which is already counted */
    distinct = distinct_or_rows(lv, x, &not_null);
    other = distinct_or_rows(lv, y, &not_null);
    distinct = distinct >= other ? distinct_in_use(lv, x, distinct, y, other)
                                 : distinct_in_use(lv, y, other, x, distinct);
    return distinct > 0 ? not_null / distinct : EQUAL_DEFAULT;
}

/* The fraction of left rows with a match, from the first equality that has statistics. The distinct
 * values of the side with fewer are assumed to be contained in those of the other. */
double match_fraction(struct level *lv, const struct join_args *j)
{
    for (size_t i = 0; i < j->clauses.count; i++) {
        struct expr *x, *y;
        double       left, right;

        if (!join_key_sides(lv, j, j->clauses.items[i], &x, &y))
            continue;
        left = distinct_values(lv, x);
        right = distinct_values(lv, y);
        if (left > 0 && right > 0)
            return MIN(1, MIN(right, MAX(1, j->right->rows)) / left);
        if (left > 0 && j->right->rows < left / 2)
            return j->right->rows / left;
    }
    return 0.5;
}

/* The product of the selectivities of the clauses on the whole primary key of `r`; 1 if they do not
 * cover all of it. */
static double key_selectivity(struct level *lv, const struct join_args *j, const struct rel *r,
                              bool is_left)
{
    const struct index_layout *key = &r->layout->indexes[0];
    double                     product = 1;

    for (size_t part = 0; part < key->part_count; part++) {
        struct expr *column, *sides[2];
        size_t       i = 0;

        if (key->parts[part].column <= 0)
            return 1;
        column = expr_column(lv->p->a, r->ref, r->table, key->parts[part].column);
        while (i < j->clauses.count &&
               !(join_key_sides(lv, j, j->clauses.items[i], &sides[1], &sides[0]) &&
                 exprs_equal_in(lv, sides[is_left], column)))
            i++;
        if (i == j->clauses.count)
            return 1;
        product *= clause_selectivity(lv, j->clauses.items[i]);
    }
    return product;
}

/* The rows of the larger of two relations; 0: either number is only a guess. */
static double larger_rows(const struct level *lv, uint64_t rels)
{
    double most = 0;

    for (; rels != 0; rels &= rels - 1) {
        const struct rel *r = &lv->rels[__builtin_ctzll(rels)];
        double            rows = relation_rows(lv, r);

        if (r->ref->kind == TABLE_REF_RELATION && r->stats == NULL)
            return 0;
        most = MAX(most, rows);
    }
    return most;
}

/* The equalities between two relations. */
struct equalities {
    uint64_t rels;
    double   product, least; /* of their selectivities */
};

/* By how much the product of the selectivities is too low. The columns that join two relations have
 * no more combinations than the larger relation has rows. */
static double combination_factor(struct level *lv, const struct join_args *j)
{
    struct equalities pairs[RELS_MAX];
    size_t            count = 0;
    double            factor = 1;

    for (size_t i = 0; i < j->clauses.count && count < ARRAY_LEN(pairs); i++) {
        struct expr *e = j->clauses.items[i], *x, *y;
        uint64_t     rels = expr_rels(lv, e);
        size_t       at = 0;
        double       s;

        if (__builtin_popcountll(rels) != 2 || !join_key_sides(lv, j, e, &x, &y))
            continue;
        while (at < count && pairs[at].rels != rels)
            at++;
        if (at == count)
            pairs[count++] = (struct equalities){rels, 1, 1};
        s = clause_selectivity(lv, e);
        pairs[at].product *= s;
        pairs[at].least = MIN(pairs[at].least, s);
    }
    for (const struct equalities *p = pairs; p < pairs + count; p++) {
        double rows = larger_rows(lv, p->rels);

        if (rows > 0 && p->product > 0)
            factor *= MAX(1, MIN(p->least, 1 / rows) / p->product);
    }
    return isfinite(factor) ? factor : 1;
}

/* The columns of a key are not independent: it has no more combinations than its table has rows. */
double pair_selectivity(struct level *lv, const struct join_args *j)
{
    double product = 1, factor = j->clauses.count > 1 ? combination_factor(lv, j) : 1;
    double of_keys = 1, last = 1;

    for (size_t i = 0; i < j->clauses.count; i++)
        product *= clause_selectivity(lv, j->clauses.items[i]);
    for (uint64_t rest = j->left->rels | j->right->rels; rest != 0 && j->clauses.count > 1;
         rest &= rest - 1) {
        const struct rel *r = &lv->rels[__builtin_ctzll(rest)];
        double            of_key;

        if (r->stats == NULL || r->layout == NULL || r->layout->indexes[0].part_count < 2 ||
            r->layout->indexes[0].part_count > j->clauses.count)
            continue;
        of_key = key_selectivity(lv, j, r, (j->left->rels & rest & -rest) != 0);
        if (of_key == 0 || of_key == 1)
            continue;
        /* The same clauses may cover a key on each side. The larger table then decides. */
        if (fabs(of_key / last - 1) < 1e-9)
            of_keys = MIN(of_keys, 1 / (of_key * r->raw_rows));
        else
            of_keys = MAX(of_keys, 1 / (of_key * r->raw_rows));
        last = of_key;
    }
    return product * MAX(factor, of_keys);
}

/* The keys of one relation have no more combinations than it has rows. */
double group_estimate(struct level *lv, struct expr *const *groups, size_t count, double rows,
                      double fallback)
{
    double product = 1, bound = 1, of_rel[RELS_MAX] = {0};
    bool   has_unknown = count == 0;

    for (size_t i = 0; i < count; i++) {
        double distinct = derived_values(lv, groups[i]), *own;

        has_unknown |= distinct == 0;
        if (distinct == 0)
            continue;
        own = &of_rel[__builtin_ctzll(expr_rels(lv, groups[i]))];
        *own = MAX(*own, 1) * distinct;
        product *= distinct;
    }
    for (size_t i = 0; i < lv->rel_count; i++) {
        double most = of_rel[i] > 0 ? relation_rows(lv, &lv->rels[i]) : 1;

        bound *= MAX(1, MIN(of_rel[i], most));
    }
    product /= dependence_of(lv, groups, count);
    product = MIN(MIN(product, bound), rows);
    return MAX(1, has_unknown ? MAX(product, rows * fallback) : product);
}
