#include "sql/write/footprint.h"

#include "sql/bind/walk.h"
#include "sql/catalog/partition.h"

static uint32_t topmost(const struct catalog_view *v, uint32_t oid)
{
    const struct table_desc *t;

    while ((t = catalog_peek_table(v, oid)) != NULL && t->hierarchy.is_partition)
        oid = t->hierarchy.parents[0];
    return oid;
}

static void add(struct arena *a, struct footprint *f, enum footprint_use use, uint32_t oid)
{
    for (size_t i = 0; i < f->count; i++)
        if (f->items[i].use == use && f->items[i].oid == oid)
            return;
    ARENA_GROW(a, f->items, f->count, f->capacity);
    f->items[f->count++] = (struct footprint_item){use, oid};
}

void footprint_add_all(struct arena *a, struct footprint *f, const struct footprint *more)
{
    for (size_t i = 0; i < more->count; i++)
        add(a, f, more->items[i].use, more->items[i].oid);
}

/* ---- statements ---- */

struct search {
    struct arena     *a;
    struct footprint *f;
};

static enum walk_step note_sequence(struct expr **place, UNUSED int depth, void *ctx)
{
    const struct search *s = ctx;
    const struct expr   *e = *place;

    if (e->kind == EXPR_CALL && (e->call.fn->effects & (EFFECT_NEXTVAL | EFFECT_SEQUENCE))) {
        const struct expr *name = e->call.arg_count > 0 ? e->call.args[0] : e;

        add(s->a, s->f, FOOTPRINT_SEQUENCE,
            name->kind == EXPR_CONST && !name->constant.is_null ? (uint32_t)name->constant.value.i
                                                                : 0);
    }
    return WALK_INTO;
}

void footprint_add_statement(const struct catalog_view *v, struct arena *a, struct footprint *f,
                             const struct table_desc *target, struct query *q)
{
    add(a, f, FOOTPRINT_WRITE, topmost(v, target->oid));
    (void)walk_query(q, 0, &(struct walker){.expr = note_sequence, .ctx = &(struct search){a, f}});
}

static bool add_keys(const struct catalog_view *v, const struct search *s,
                     const struct table_desc *t, bool is_below)
{
    if (t == NULL || t->trigger_count > 0)
        return false;
    for (size_t i = 0; i < t->constraint_count; i++) {
        const struct constraint_desc *k = &t->constraints[i];

        if (k->kind == CONSTRAINT_CHECK && is_below && k->inherit_count == 0)
            return false;
        if (k->kind != CONSTRAINT_FOREIGN)
            continue;
        if (topmost(v, k->ref_table_oid) == topmost(v, t->oid))
            return false;
        add(s->a, s->f, FOOTPRINT_READ, topmost(v, k->ref_table_oid));
    }
    for (size_t i = 0; table_is_partitioned(t) && i < t->hierarchy.child_count; i++)
        if (!add_keys(v, s, catalog_peek_table(v, t->hierarchy.children[i]), true))
            return false;
    return true;
}

bool footprint_add_keys(const struct catalog_view *v, struct arena *a, struct footprint *f,
                        const struct table_desc *target)
{
    return add_keys(v, &(struct search){a, f}, target, false);
}

/* ---- comparing ---- */

static bool items_meet(struct footprint_item x, struct footprint_item y)
{
    if (x.use == FOOTPRINT_SEQUENCE && y.use == FOOTPRINT_SEQUENCE)
        return x.oid == y.oid || x.oid == 0 || y.oid == 0;
    return x.oid == y.oid && (x.use == FOOTPRINT_WRITE || y.use == FOOTPRINT_WRITE);
}

static bool meets_item(const struct footprint *f, struct footprint_item item)
{
    for (size_t i = 0; i < f->count; i++)
        if (items_meet(f->items[i], item))
            return true;
    return false;
}

bool footprints_conflict(const struct footprint *x, const struct footprint *y)
{
    for (size_t i = 0; i < y->count; i++)
        if (meets_item(x, y->items[i]))
            return true;
    return false;
}

bool footprint_conflicts_with_table(const struct catalog_view *v, const struct footprint *f,
                                    uint32_t oid, enum footprint_use use)
{
    return meets_item(f, (struct footprint_item){use, topmost(v, oid)});
}
