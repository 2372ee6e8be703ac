/* FOR VALUES: a new bound, and the sorted entries of the parent (catalog/partition.h). */
#include "sql/ddl/hierarchy/hierarchy.h"

#include "base/hmap.h"
#include "base/sort.h"
#include "sql/bind/expressions/collate.h"
#include "sql/bind/partition_bound.h"
#include "sql/eval/eval.h"

struct new_bound {
    const struct ddl        *d;
    const struct table_desc *parent;
    const char              *name; /* of the partition */
    struct partition_order   order;
    struct bound_value      *values;
    size_t                   count;
};

static const char *name_of(const struct new_bound *b, uint32_t oid)
{
    const struct table_desc *t =
        catalog_peek_table(b->d->v, oid != 0 ? oid : partition_pending(b->parent));

    return t != NULL ? t->name : "?";
}

static status overlaps(const struct new_bound *b, size_t entry)
{
    return status_new(ST_INVALID_OBJECT_DEFINITION,
                      "partition \"%s\" would overlap partition \"%s\"", b->name,
                      name_of(b, b->order.of->entry_oids[entry]));
}

/* ---- values ---- */

static status compute(const struct new_bound *b, const PgQuery__Node *node, size_t position,
                      struct bound_value *out)
{
    const struct ddl         *d = b->d;
    const struct index_part  *part = &b->order.of->parts[position];
    const struct column_desc *c = part->column != 0 ? &b->parent->columns[part->column - 1] : NULL;
    struct expr              *e;
    bool                      null;
    status                    st = bind_expression_node(d->c, d->a, node, d->text, NULL, part->type,
                                     c != NULL ? c->typmod : -1, "partition bound", &e);

    if (status_code(st) == ST_DATATYPE_MISMATCH) {
        st_clear(st);
        return status_new(
            ST_DATATYPE_MISMATCH, "specified value cannot be cast to type %s for column \"%s\"",
            ddl_type_name(d, part->type), c != NULL ? c->name : part->expression_text);
    }
    TRY_RETURN(st);
    TRY_RETURN(collate_expression(d->c, d->a, e));
    TRY_RETURN(eval_constant(d->c, d->a, e, &out->value, &null));
    out->kind = null ? BOUND_NULL : BOUND_VALUE;
    return sql_maybe_yield(d->c);
}

/* Sorts the values of a list by position. The sort is stable. */
struct sorting {
    const struct partition_order *order;
    const struct bound_value     *values;
    status                        st;
};

static int compare_positions(const void *a, const void *b, void *ctx)
{
    struct sorting *s = ctx;
    int             order = 0;

    if (st_ok(s->st))
        s->st = bound_compare(s->order, &s->values[*(const size_t *)a],
                              &s->values[*(const size_t *)b], 1, &order);
    return order;
}

static status sort_list(struct arena *a, const struct partition_order *order,
                        const struct bound_value *values, size_t count, size_t **out)
{
    struct sorting s = {order, values, STATUS_OK};

    *out = ARENA_ARRAY(a, size_t, count + 1);
    for (size_t i = 0; i < count; i++)
        (*out)[i] = i;
    status st = sort_yielding(a, *out, count, sizeof **out, compare_positions, &s);

    if (st_ok(st))
        return s.st;
    st_clear(s.st);
    return st;
}

/* ---- lists ---- */

static status drop_repeats(struct new_bound *b)
{
    bool   *repeats = ARENA_ARRAY(b->d->a, bool, b->count);
    size_t *sorted, kept = 0;

    TRY_RETURN(sort_list(b->d->a, &b->order, b->values, b->count, &sorted));
    for (size_t i = 1; i < b->count; i++) {
        int order;

        TRY_RETURN(
            bound_compare(&b->order, &b->values[sorted[i - 1]], &b->values[sorted[i]], 1, &order));
        repeats[sorted[i]] = order == 0;
    }
    for (size_t i = 0; i < b->count; i++)
        if (!repeats[i])
            b->values[kept++] = b->values[i];
    b->count = kept;
    return STATUS_OK;
}

static status define_list(struct new_bound *b, const PgQuery__PartitionBoundSpec *s)
{
    b->values = ARENA_ARRAY(b->d->a, struct bound_value, s->n_listdatums);
    for (; b->count < s->n_listdatums; b->count++)
        TRY_RETURN(compute(b, s->listdatums[b->count], 0, &b->values[b->count]));
    for (size_t i = 0; i < b->count; i++) {
        size_t first, end;

        TRY_RETURN(partition_search(&b->order, &b->values[i], 1, false, &first));
        TRY_RETURN(partition_search(&b->order, &b->values[i], 1, true, &end));
        if (first < end)
            return overlaps(b, first);
        TRY_RETURN(sql_maybe_yield(b->d->c));
    }
    return drop_repeats(b);
}

/* ---- ranges ---- */

/* The parser represents MINVALUE and MAXVALUE as column references. */
static enum bound_kind written_kind(const PgQuery__Node *n)
{
    const char *name =
        n->node_case == PG_QUERY__NODE__NODE_COLUMN_REF && n->column_ref->n_fields == 1
            ? ddl_node_string(n->column_ref->fields[0])
            : NULL;

    if (name != NULL && ddl_equal(name, "minvalue"))
        return BOUND_MIN;
    return name != NULL && ddl_equal(name, "maxvalue") ? BOUND_MAX : BOUND_VALUE;
}

static status define_end(struct new_bound *b, PgQuery__Node *const *nodes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct bound_value *v = &b->values[b->count++];

        v->kind = written_kind(nodes[i]);
        if (v->kind == BOUND_VALUE)
            TRY_RETURN(compute(b, nodes[i], i, v));
        if (v->kind == BOUND_NULL)
            return status_new(ST_INVALID_OBJECT_DEFINITION, "cannot specify NULL in range bound");
        if (i == 0 || v[-1].kind == BOUND_VALUE || v[-1].kind == v->kind)
            continue;
        const char *word = v[-1].kind == BOUND_MIN ? "MINVALUE" : "MAXVALUE";
        return status_new(ST_DATATYPE_MISMATCH, "every bound following %s must also be %s", word,
                          word);
    }
    return STATUS_OK;
}

static status empty_range(const struct new_bound *b)
{
    SCOPED(buf) struct buf lower = {0}, upper = {0};
    size_t                 n = b->order.count;

    TRY_RETURN(partition_values_print(b->d->c, &b->order, b->values, n, &lower));
    TRY_RETURN(partition_values_print(b->d->c, &b->order, b->values + n, n, &upper));
    return status_detail(status_new(ST_INVALID_OBJECT_DEFINITION,
                                    "empty range bound specified for partition \"%s\"", b->name),
                         "Specified lower bound %s is greater than or equal to upper bound %s.",
                         buf_cstr(&lower), buf_cstr(&upper));
}

/* Only its two neighbours in sort order can overlap it. */
static status define_range(struct new_bound *b, const PgQuery__PartitionBoundSpec *s)
{
    struct bound_value other[BOUND_ENTRY_VALUES_MAX];
    size_t             n = b->order.count, at;
    int                order;

    b->values = ARENA_ARRAY(b->d->a, struct bound_value, 2 * n);
    if (s->n_lowerdatums != n || s->n_upperdatums != n)
        return status_new(ST_INVALID_TABLE_DEFINITION,
                          "%s must specify exactly one value per partitioning column",
                          s->n_lowerdatums != n ? "FROM" : "TO");
    TRY_RETURN(define_end(b, s->lowerdatums, n));
    TRY_RETURN(define_end(b, s->upperdatums, n));
    TRY_RETURN(bound_compare(&b->order, b->values, b->values + n, n, &order));
    if (order >= 0)
        return empty_range(b);
    TRY_RETURN(partition_search(&b->order, b->values, n, true, &at));
    for (size_t i = at > 0 ? at - 1 : 0; i <= at && i < b->order.of->entry_count; i++) {
        TRY_RETURN(partition_entry(&b->order, i, other));
        TRY_RETURN(i < at ? bound_compare(&b->order, b->values, other + n, n, &order)
                          : bound_compare(&b->order, other, b->values + n, n, &order));
        if (order < 0)
            return overlaps(b, i);
    }
    return STATUS_OK;
}

/* ---- hashes ---- */

static status not_a_factor(const struct new_bound *b, size_t entry, int64_t modulus, int64_t other)
{
    return status_detail(
        status_new(ST_INVALID_OBJECT_DEFINITION,
                   "every hash partition modulus must be a factor of the next larger modulus"),
        "The new modulus %d is not %s %d, the modulus of existing partition \"%s\".", (int)modulus,
        other < modulus ? "divisible by" : "a factor of", (int)other,
        name_of(b, b->order.of->entry_oids[entry]));
}

static status define_hash(struct new_bound *b, const PgQuery__PartitionBoundSpec *s)
{
    size_t overlap = SIZE_MAX;

    if (s->modulus <= 0)
        return ddl_invalid_table(
            "modulus for hash partition must be an integer value greater than zero");
    if (s->remainder < 0 || s->remainder >= s->modulus)
        return ddl_invalid_table("remainder for hash partition must be less than modulus");
    for (size_t i = 0; i < b->order.of->entry_count; i++) {
        struct bound_value other[BOUND_ENTRY_VALUES_MAX];

        TRY_RETURN(partition_entry(&b->order, i, other));
        int64_t less = MIN(other[0].value.i, (int64_t)s->modulus);

        if (MAX(other[0].value.i, (int64_t)s->modulus) % less != 0)
            return not_a_factor(b, i, s->modulus, other[0].value.i);
        if (other[1].value.i % less == s->remainder % less)
            overlap = MIN(overlap, i);
    }
    b->count = 2;
    b->values = ARENA_ARRAY(b->d->a, struct bound_value, b->count);
    b->values[0] = (struct bound_value){BOUND_VALUE, {.i = s->modulus}};
    b->values[1] = (struct bound_value){BOUND_VALUE, {.i = s->remainder}};
    return overlap != SIZE_MAX ? overlaps(b, overlap) : STATUS_OK;
}

/* ---- any bound ---- */

static status define_values(struct new_bound *b, const PgQuery__PartitionBoundSpec *s)
{
    const struct partitioning *p = b->order.of;

    if (s->is_default && p->strategy == PARTITION_HASH)
        return ddl_invalid_table("a hash-partitioned table may not have a default partition");
    if (s->is_default && p->default_oid != 0)
        return status_new(ST_INVALID_OBJECT_DEFINITION,
                          "partition \"%s\" conflicts with existing default partition \"%s\"",
                          b->name, name_of(b, p->default_oid));
    if (s->is_default)
        return STATUS_OK;
    if (s->strategy[0] != (char)p->strategy)
        return status_new(ST_INVALID_TABLE_DEFINITION,
                          "invalid bound specification for a %s partition",
                          p->strategy == PARTITION_HASH   ? "hash"
                          : p->strategy == PARTITION_LIST ? "list"
                                                          : "range");
    return p->strategy == PARTITION_HASH   ? define_hash(b, s)
           : p->strategy == PARTITION_LIST ? define_list(b, s)
                                           : define_range(b, s);
}

status partition_bound_define(const struct ddl *d, const struct table_desc *parent,
                              const char *name, const PgQuery__PartitionBoundSpec *s, slice *out)
{
    struct new_bound       b = {.d = d, .parent = parent, .name = name};
    SCOPED(buf) struct buf stored = {0};

    partition_order_init(d->v, d->a, parent, &b.order);
    TRY_RETURN(define_values(&b, s));
    for (size_t i = 0; i < b.count; i++)
        bound_put(&b.order, i, &b.values[i], &stored);
    *out = arena_copy(d->a, buf_slice(&stored));
    return STATUS_OK;
}

/* ---- the parent's entries ---- */

/* New entries under construction. */
struct entries {
    struct buf bytes;
    uint32_t  *oids, *ends;
    size_t     count;
};

static void entries_init(struct entries *e, struct arena *a, size_t capacity)
{
    *e = (struct entries){.oids = ARENA_ARRAY(a, uint32_t, capacity + 1),
                          .ends = ARENA_ARRAY(a, uint32_t, capacity + 1)};
}

static void end_entry(struct entries *e, uint32_t oid)
{
    e->oids[e->count] = oid;
    e->ends[e->count++] = (uint32_t)e->bytes.size;
}

static void copy_entry(struct entries *e, const struct partitioning *p, size_t position)
{
    size_t start = position > 0 ? p->entry_ends[position - 1] : 0;

    buf_append(&e->bytes, p->entries.data + start, p->entry_ends[position] - start);
    end_entry(e, p->entry_oids[position]);
}

/* Give the parent these entries, and order its children accordingly. `pending` is the child of
 * the entries with OID 0. */
static void entries_finish(struct entries *e, struct arena *a, uint32_t pending,
                           struct hierarchy *h)
{
    struct partitioning *p = &h->partitioning;
    uint32_t            *children = ARENA_ARRAY(a, uint32_t, h->child_count + 2);
    struct umap          seen;

    p->entries = arena_copy(a, buf_slice(&e->bytes));
    p->entry_oids = e->oids;
    p->entry_ends = e->ends;
    p->entry_count = e->count;
    h->children = children;
    h->child_count = 0;
    umap_init(&seen, arena_heap(a));
    for (size_t i = 0; i < e->count; i++)
        if (p->strategy != PARTITION_LIST || umap_put(&seen, e->oids[i], e) == NULL)
            children[h->child_count++] = e->oids[i] != 0 ? e->oids[i] : pending;
    if (p->default_oid != 0)
        children[h->child_count++] = p->default_oid;
    umap_deinit(&seen);
}

static status merge_entries(const struct ddl *d, const struct partition_order *o, uint32_t child,
                            slice bound, struct entries *e)
{
    bool                is_list = o->of->strategy == PARTITION_LIST;
    struct bound_value *values;
    size_t              count, copied = 0, *sorted;

    TRY_RETURN(bound_read(o, d->a, bound, &values, &count));
    size_t added = is_list ? count : count > 0;

    TRY_RETURN(sort_list(d->a, o, values, added, &sorted));
    entries_init(e, d->a, o->of->entry_count + added);
    for (size_t i = 0; i < added; i++) {
        size_t at;

        TRY_RETURN(partition_search(o, &values[sorted[i]], o->count, false, &at));
        while (copied < at)
            copy_entry(e, o->of, copied++);
        if (is_list)
            bound_put(o, 0, &values[sorted[i]], &e->bytes);
        else
            buf_append_slice(&e->bytes, bound);
        end_entry(e, child);
    }
    while (copied < o->of->entry_count)
        copy_entry(e, o->of, copied++);
    return STATUS_OK;
}

status partition_entries_add(const struct ddl *d, struct table_desc *parent, uint32_t child,
                             slice bound)
{
    struct partition_order order;
    struct entries         e = {0};

    partition_order_init(d->v, d->a, parent, &order);
    status st = merge_entries(d, &order, child, bound, &e);

    if (bound.size == 0)
        parent->hierarchy.partitioning.default_oid = child;
    if (st_ok(st))
        entries_finish(&e, d->a, partition_pending(parent), &parent->hierarchy);
    buf_deinit(&e.bytes);
    return st;
}

status partition_entries_remove(const struct ddl *d, struct table_desc *parent, uint32_t child)
{
    struct partitioning *p = &parent->hierarchy.partitioning;
    uint32_t             pending = partition_pending(parent);
    struct entries       e;

    entries_init(&e, d->a, p->entry_count);
    for (size_t i = 0; i < p->entry_count; i++)
        if (p->entry_oids[i] != (child == pending ? 0 : child))
            copy_entry(&e, p, i);
    if (p->default_oid == child)
        p->default_oid = 0;
    entries_finish(&e, d->a, pending, &parent->hierarchy);
    buf_deinit(&e.bytes);
    return sql_maybe_yield(d->c);
}
