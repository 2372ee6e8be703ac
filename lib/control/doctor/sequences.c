/* The doctor's rule on sequences that are near their end, and the reading of their positions. */
#include <inttypes.h>

#include "base/checked.h"
#include "base/hmap.h"
#include "base/sort.h"
#include "control/doctor/rules.h"
#include "control/timeout.h"
#include "kv/util/fan_out.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/sequences/sequence_internal.h"
#include "sql/types/type.h"

enum { NEAR_END_PERCENT = 80, READERS = 16 };

/* A column that stores the values of a sequence. */
struct holder {
    const struct table_desc  *table;
    const struct column_desc *column;
};

struct sequence_state {
    const struct table_desc  *sequence;
    int64_t                   end;     /* its last usable value */
    const struct table_desc  *table;   /* NULL: the sequence's own bound sets `end` */
    const struct column_desc *column;  /* whose type sets it */
    struct holder            *holders; /* a referenced column precedes its foreign keys */
    size_t                    holder_count, holder_capacity;
    double                    used; /* the fraction of its values; 0: not known */
    bool                      is_exhausted, is_read;
};

/* ---- facts ---- */

static bool ascends(const struct sequence_state *x)
{
    return x->sequence->sequence.increment > 0;
}

static int64_t max_of(const struct column_desc *column)
{
    uint32_t type = type_base_oid(column->type);

    return type == OID_INT2 ? INT16_MAX : type == OID_INT4 ? INT32_MAX : INT64_MAX;
}

static void narrow_by_column(struct sequence_state *x, const struct table_desc *t,
                             const struct column_desc *column)
{
    int64_t max = max_of(column), end = ascends(x) ? max : -max - 1;

    if (max == INT64_MAX || (ascends(x) ? end > x->end : end < x->end))
        return;
    if (end == x->end && x->column != NULL && x->column->inherit_count == 0)
        return;
    x->end = end;
    x->table = t;
    x->column = column;
}

static void add_holder(struct arena *a, struct sequence_state *x, const struct table_desc *t,
                       const struct column_desc *column)
{
    narrow_by_column(x, t, column);
    if (column->inherit_count > 0 && t->inbound_count == 0) /* it is widened with its parent */
        return;
    for (size_t i = 0; i < x->holder_count; i++)
        if (x->holders[i].column == column)
            return;
    ARENA_GROW(a, x->holders, x->holder_count, x->holder_capacity);
    x->holders[x->holder_count++] = (struct holder){t, column};
}

static void add_fed_columns(struct arena *a, const struct umap *by_oid, const struct table_desc *t)
{
    for (size_t i = 0; i < t->column_count; i++) {
        const struct column_desc *c = &t->columns[i];
        struct sequence_state    *x = umap_get(
               by_oid, c->default_sequence_oid != 0 ? c->default_sequence_oid : c->sequence_oid);

        if (x != NULL && !c->dropped)
            add_holder(a, x, t, c);
    }
}

static void add_referencing_columns(const struct facts *s, struct sequence_state *x,
                                    struct holder h)
{
    for (size_t i = 0; i < h.table->inbound_count; i++) {
        const struct inbound_fk      *in = &h.table->inbound[i];
        const struct table_desc      *t = tables_with_oid(s->tables, in->table_oid);
        const struct constraint_desc *key =
            t != NULL ? table_constraint_by_oid(t, in->constraint_oid) : NULL;

        for (size_t k = 0;
             key != NULL && key->ref_table_oid == h.table->oid && k < key->column_count; k++)
            if (key->ref_columns[k] == h.column->number)
                add_holder(s->a, x, t, &t->columns[key->columns[k] - 1]);
    }
}

/* Values on the other side of zero do not count, unless the sequence started there. */
static double origin_of(const struct sequence_state *x)
{
    const struct sequence_desc *q = &x->sequence->sequence;

    return (double)(ascends(x) ? MAX(q->min, MIN(q->start, 0)) : MIN(q->max, MAX(q->start, 0)));
}

static double capacity_of(const struct sequence_state *x)
{
    return ((double)x->end - origin_of(x)) / (double)x->sequence->sequence.increment;
}

static int compare_capacities(const void *a, const void *b, void *ctx)
{
    (void)ctx;
    return (capacity_of(a) > capacity_of(b)) - (capacity_of(a) < capacity_of(b));
}

static void list_sequences(struct facts *s)
{
    size_t                          count;
    const struct table_desc *const *all = tables_relations(s->tables, &count);
    struct umap                     by_oid;

    s->sequences = ARENA_ARRAY(s->a, struct sequence_state, count + 1);
    umap_init(&by_oid, arena_heap(s->a));
    for (size_t i = 0; i < count; i++) {
        const struct sequence_desc *q = &all[i]->sequence;

        if (all[i]->kind != RELATION_SEQUENCE || all[i]->is_temporary)
            continue;
        s->sequences[s->sequence_count] =
            (struct sequence_state){all[i], .end = q->increment > 0 ? q->max : q->min};
        umap_put(&by_oid, all[i]->oid, &s->sequences[s->sequence_count++]);
    }
    for (size_t i = 0; i < count; i++)
        add_fed_columns(s->a, &by_oid, all[i]);
    umap_deinit(&by_oid);
    for (struct sequence_state *x = s->sequences; x < s->sequences + s->sequence_count; x++)
        for (size_t i = 0; i < x->holder_count; i++) /* the list grows */
            add_referencing_columns(s, x, x->holders[i]);
    sort_stable(arena_heap(s->a), s->sequences, s->sequence_count, sizeof *s->sequences,
                compare_capacities, NULL);
}

/* A cycling sequence ends only if it outgrows its column. */
static bool can_end(const struct sequence_state *x)
{
    const struct sequence_desc *q = &x->sequence->sequence;

    return !q->cycle || x->end != (ascends(x) ? q->max : q->min);
}

static status read_position(const struct facts *s, struct sequence_state *x)
{
    struct sequence_position p;
    int64_t                  next;
    double                   span = (double)x->end - origin_of(x);

    TRY_RETURN(sequence_ask_position(s->plane->catalog, x->sequence, &p));
    x->is_read = true;
    x->is_exhausted =
        !checked_add(p.last, p.is_called ? x->sequence->sequence.increment : 0, &next) ||
        (ascends(x) ? next > x->end : next < x->end);
    x->used = x->is_exhausted ? 1 : span != 0 ? ((double)p.last - origin_of(x)) / span : 0;
    return STATUS_OK;
}

struct reader {
    struct facts *facts;
    size_t        first;
};

static void reader_main(struct env *env, void *arg)
{
    const struct reader *r = arg;

    for (size_t i = r->first; i < r->facts->sequence_count && !env_cancelled(env); i += READERS) {
        if (can_end(&r->facts->sequences[i]))
            st_clear(read_position(r->facts, &r->facts->sequences[i])); /* it may be dropped */
        env_yield(env);
    }
}

static status read_positions(void *facts)
{
    struct facts *s = facts;
    struct reader readers[READERS];

    for (size_t i = 0; i < READERS; i++)
        readers[i] = (struct reader){s, i};
    fan_out(s->plane->env, "doctor", reader_main, readers, MIN(s->sequence_count, (size_t)READERS),
            sizeof *readers);
    return STATUS_OK;
}

static int compare_use(const void *a, const void *b, void *ctx)
{
    const struct sequence_state *x = a, *y = b;

    (void)ctx;
    return (x->used < y->used) - (x->used > y->used);
}

/* Those with the fewest values are read first, in case the time does not suffice for all. */
void facts_read_sequences(struct facts *s)
{
    list_sequences(s);
    if (s->sequence_count > 0)
        (void)timeout_run(s->plane->env, read_positions, s);
    sort_stable(arena_heap(s->a), s->sequences, s->sequence_count, sizeof *s->sequences,
                compare_use, NULL);
    for (size_t i = 0;
         i < MIN(s->sequence_count, (size_t)WORKLOAD_SHOWN) && s->sequences[i].used > 0; i++)
        facts_add_budget(
            s, (struct budget){BUDGET_SEQUENCE,
                               tables_full_name(s->tables, s->a, s->sequences[i].sequence),
                               100 * s->sequences[i].used, .limit = 100});
}

/* ---- the rules ---- */

static const char *advise(const struct facts *s, const struct sequence_state *x)
{
    const struct sequence_desc *q = &x->sequence->sequence;
    const char                 *name = tables_sql_name(s->tables, s->a, x->sequence);
    int64_t                     widest = ascends(x) ? INT64_MAX : INT64_MIN;
    const char                 *steps = "";

    for (const struct holder *h = x->holders; h < x->holders + x->holder_count; h++)
        if (max_of(h->column) != INT64_MAX && h->column->inherit_count == 0)
            steps = arena_printf(s->a, "%s ALTER TABLE %s ALTER %s TYPE bigint;", steps,
                                 tables_sql_name(s->tables, s->a, h->table),
                                 doctor_quote(s, h->column->name));
    if ((ascends(x) ? q->max : q->min) != widest)
        steps = arena_printf(s->a, "%s ALTER SEQUENCE %s AS bigint %s %" PRId64 ";", steps, name,
                             ascends(x) ? "MAXVALUE" : "MINVALUE", widest);
    if (steps[0] == '\0' && x->column != NULL)
        return "change that column to bigint, in the table that it is inherited from";
    if (steps[0] == '\0')
        return "no wider type exists: restart the sequence in a range of unused values";
    return arena_printf(s->a, "in that database, run: " COMMAND("%s"), steps + 1);
}

/* The position is not shown, because a monitoring role may not read it. */
static const char *describe(const struct facts *s, const struct sequence_state *x)
{
    const char *name = tables_full_name(s->tables, s->a, x->sequence);
    const char *state = x->is_exhausted ? "has run out of values"
                                        : arena_printf(s->a, "has used %d%% of its values",
                                                       MIN((int)(x->used * 100), 99));

    if (x->column == NULL)
        return arena_printf(s->a, "sequence %s %s: it ends at %" PRId64, name, state, x->end);
    return arena_printf(s->a, "sequence %s %s: column %s of %s ends at %" PRId64, name, state,
                        x->column->name, tables_full_name(s->tables, s->a, x->table), x->end);
}

bool doctor_has_unread_sequences(const struct facts *s, struct finding *out)
{
    size_t unread = 0;

    for (size_t i = 0; i < s->sequence_count; i++)
        unread += can_end(&s->sequences[i]) && !s->sequences[i].is_read;
    out->what = arena_printf(
        s->a, "%zu of %zu sequences were not checked: they could not be read within a second",
        unread, s->sequence_count);
    out->advice = "run doctor again, or compare last_value with max_value in pg_sequences";
    return unread > 0;
}

size_t doctor_finds_ending_sequences(const struct facts *s, struct finding *out)
{
    size_t count = 0;

    for (; count < MIN(s->sequence_count, (size_t)WORKLOAD_SHOWN) &&
           s->sequences[count].used * 100 >= NEAR_END_PERCENT;
         count++)
        out[count] = (struct finding){.what = describe(s, &s->sequences[count]),
                                      .advice = advise(s, &s->sequences[count])};
    return count;
}
