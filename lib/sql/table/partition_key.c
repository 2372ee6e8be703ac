#include "sql/table/partition_key.h"

#include "sql/bind/expressions/collate.h"
#include "sql/bind/partition_bound.h"
#include "sql/catalog/named/collation.h"
#include "sql/catalog/partition_change.h"
#include "sql/eval/eval.h"
#include "sql/func/hash.h"
#include "sql/table/disclose.h"
#include "sql/table/table_build.h"
#include "sql/table/table_internal.h"
#include "txn/row_move.h"

struct key_part {
    const struct type *type;
    int16_t            column;     /* in the rows; 0: an expression */
    struct eval       *expression; /* NULL: a column */
};

struct partition_key {
    struct eval_context      eval;
    const struct table_desc *parent;
    struct partition_order   order;
    struct partitioning      with_pending; /* zero until a row is in no visible partition */
    size_t                   count;
    struct key_part         *parts;
    datum                   *values; /* of the last row */
    bool                    *nulls;
};

static status check_hashable(const struct partition_key *k, size_t part)
{
    uint32_t         oid = partition_collation(k->parent, part);
    struct collation c;

    if (!partition_can_hash(k->parts[part].type))
        return status_new(ST_FEATURE_NOT_SUPPORTED, "hash partitions by type %s are not supported",
                          k->parts[part].type->sql_name);
    if (collation_may_be_icu(oid) && collation_by_oid(k->eval.c->catalog, k->eval.arena, oid, &c) &&
        !c.is_deterministic)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "hash partitions with a nondeterministic collation are not supported");
    return STATUS_OK;
}

static status open_part(struct partition_key *k, size_t part, const struct table_desc *over)
{
    const struct index_part  *p = &k->order.of->parts[part];
    const struct column_desc *column =
        p->column != 0 ? table_column_by_name(over, k->parent->columns[p->column - 1].name) : NULL;
    struct expr *e;

    k->parts[part].type = type_by_oid(p->type);
    if (k->order.of->strategy == PARTITION_HASH)
        TRY_RETURN(check_hashable(k, part));
    if (column != NULL) {
        k->parts[part].column = column->number;
        return STATUS_OK;
    }
    TRY_RETURN(partition_key_expression(k->eval.c, k->eval.arena, k->parent, part, over, &e));
    TRY_RETURN(collate_expression(k->eval.c, k->eval.arena, e));
    expr_over_row(k->eval.arena, over, &e);
    return eval_compile(&k->eval, e, &k->parts[part].expression);
}

status partition_key_new(struct sql_context *c, struct arena *a, const struct table_desc *parent,
                         const struct table_desc *over, struct partition_key **out)
{
    struct partition_key *k = ARENA_NEW(a, struct partition_key);

    k->eval = (struct eval_context){.c = c, .arena = a, .batch_rows = 1};
    k->parent = parent;
    partition_order_init(c->catalog, a, parent, &k->order);
    k->count = k->order.of->part_count;
    k->parts = ARENA_ARRAY(a, struct key_part, k->count);
    k->values = ARENA_ARRAY(a, datum, k->count);
    k->nulls = ARENA_ARRAY(a, bool, k->count);
    for (size_t i = 0; i < k->count; i++)
        TRY_RETURN(open_part(k, i, over));
    *out = k;
    return STATUS_OK;
}

static status find_values(const struct partition_key *k, const struct partition_order *order,
                          uint32_t *oid)
{
    uint64_t hash = 0;

    TRY_RETURN(partition_check_icu(order));
    if (order->of->strategy != PARTITION_HASH)
        return partition_find(order, k->values, k->nulls, oid);
    for (size_t i = 0; i < k->count; i++)
        if (!k->nulls[i])
            hash = partition_hash_add(k->eval.c, hash, k->parts[i].type, k->values[i]);
    return partition_find_hash(order, hash, oid);
}

status partition_key_route(struct partition_key *k, const struct table_row *row,
                           struct arena *scratch, uint32_t *oid)
{
    const struct eval_row columns = {.values = row->values, .nulls = row->nulls};

    for (size_t i = 0; i < k->count; i++) {
        const struct key_part *p = &k->parts[i];

        if (p->expression != NULL) {
            TRY_RETURN(eval_one(p->expression, &columns, scratch, &k->values[i], &k->nulls[i]));
        } else {
            k->values[i] = row->values[p->column - 1];
            k->nulls[i] = row->nulls[p->column - 1];
        }
    }
    return find_values(k, &k->order, oid);
}

status partition_key_find(struct partition_key *k, const struct table_row *row,
                          struct arena *scratch, uint32_t *oid)
{
    TRY_RETURN(partition_key_route(k, row, scratch, oid));
    if (*oid != 0)
        return STATUS_OK;
    struct partition_order order = k->order;

    if (k->with_pending.strategy == PARTITION_NONE) {
        k->with_pending = *order.of;
        partition_entries_relabel(k->eval.arena, &k->with_pending, 0, partition_pending(k->parent));
    }
    order.of = &k->with_pending;
    return find_values(k, &order, oid);
}

status partition_key_missing(const struct partition_key *k)
{
    SCOPED(buf) struct buf   names = {0}, values = {0};
    struct sql_context      *c = k->eval.c;
    const struct table_desc *t = k->parent;
    int16_t                  columns[INDEX_KEY_PARTS_MAX] = {0};
    status                   st = status_new(ST_CHECK_VIOLATION,
                                             "no partition of relation " QUOTED_NAME_FMT " found for row", t->name);

    for (size_t i = 0; i < k->count; i++) {
        const struct index_part *p = &k->order.of->parts[i];

        columns[i] = p->column;
        buf_printf(&names, "%s%s", i > 0 ? ", " : "",
                   p->column != 0 ? t->columns[p->column - 1].name : p->expression_text);
        buf_append_cstr(&values, i > 0 ? ", " : "");
        table_describe_value(c, k->parts[i].type, k->values[i], k->nulls[i], 64, &values);
    }
    if (may_disclose(c, t, columns, k->count))
        st = status_detail(st, "Partition key of the failing row contains (%s) = (%s).",
                           buf_cstr(&names), buf_cstr(&values));
    return status_object_names(st, table_schema_name(c, t), t->name, NULL, NULL, NULL);
}

/* ---- bounds ---- */

/* A row is within the bound of a partition if the parent would route it there. */
struct partition_bounds {
    uint32_t                 oid;
    struct partition_key    *key; /* of its parent */
    struct partition_bounds *above;
};

status partition_bounds_new(struct sql_context *c, struct arena *a, const struct table_desc *t,
                            struct partition_bounds **out)
{
    *out = NULL;
    for (const struct table_desc *at = t; at->hierarchy.is_partition; out = &(*out)->above) {
        *out = ARENA_NEW(a, struct partition_bounds);
        (*out)->oid = at->oid;
        TRY_RETURN(partition_lock_parent(c->catalog, at, &at));
        TRY_RETURN(partition_key_new(c, a, at, t, &(*out)->key));
    }
    return STATUS_OK;
}

status partition_bounds_admit(struct partition_bounds *f, const struct table_row *row,
                              struct arena *scratch, bool *out)
{
    for (*out = true; *out && f != NULL; f = f->above) {
        uint32_t oid;

        TRY_RETURN(partition_key_find(f->key, row, scratch, &oid));
        *out = oid == f->oid;
    }
    return STATUS_OK;
}

/* ---- verifying ---- */

static status misplaced(const struct catalog_view *v, const struct table_desc *parent,
                        uint32_t child, const char *what)
{
    const struct table_desc *t =
        catalog_peek_table(v, child != 0 ? child : partition_pending(parent));

    return status_hint(status_new(ST_CHECK_VIOLATION, "partition \"%s\" of relation \"%s\" has %s",
                                  t != NULL ? t->name : "", parent->name, what),
                       "Detach the partition, run REINDEX TABLE again, and insert the partition's "
                       "rows into the partitioned table.");
}

static status verify_bounds(struct sql_context *c, struct arena *a, const struct table_desc *parent)
{
    struct bound_value     entry[BOUND_ENTRY_VALUES_MAX], last[INDEX_KEY_PARTS_MAX] = {0};
    struct partition_order o;

    partition_order_init(c->catalog, a, parent, &o);
    bool is_range = o.of->strategy == PARTITION_RANGE;

    for (size_t i = 0; o.of->strategy != PARTITION_HASH && i < o.of->entry_count; i++) {
        const struct bound_value *end = is_range ? entry + o.count : entry;
        int                       to_last = 1, to_start = 1;

        TRY_RETURN(partition_entry(&o, i, entry));
        if (i > 0)
            TRY_RETURN(bound_compare(&o, entry, last, o.count, &to_last));
        if (is_range)
            TRY_RETURN(bound_compare(&o, end, entry, o.count, &to_start));
        if (to_last < (is_range ? 0 : 1) || to_start <= 0)
            return misplaced(c->catalog, parent, o.of->entry_oids[i],
                             "a bound that is out of order");
        memcpy(last, end, o.count * sizeof *last);
        TRY_RETURN(sql_maybe_yield(c));
    }
    return STATUS_OK;
}

static status verify_row(void *partition_bounds, const struct table_row *row, struct arena *a)
{
    struct partition_bounds *f = partition_bounds;
    bool                     is_admitted;

    TRY_RETURN(partition_bounds_admit(f, row, a, &is_admitted));
    return is_admitted ? STATUS_OK
                       : misplaced(f->key->eval.c->catalog, f->key->parent, f->oid,
                                   "a row that belongs elsewhere");
}

/* `leaf` is `child`, or one of its descendants. */
static status verify_rows(struct sql_context *c, struct arena *outer,
                          const struct table_desc *parent, uint32_t child,
                          const struct table_desc *leaf)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(outer), arena_account(outer));
    struct partition_bounds     bounds = {.oid = child};
    struct maintenance          before = c->maintenance;
    const struct table_layout  *layout;
    struct table               *t = NULL;
    status                      st;

    c->maintenance = (struct maintenance){parent->oid, parent->owner_oid};
    TRY(st, partition_key_new(c, a, parent, leaf, &bounds.key), done);
    TRY(st, table_layout_new(c, a, leaf, &layout), done);
    TRY(st, table_open(c, a, layout, &t), done);
    TRY(st, table_catch_up(t), done);
    st = table_read_chunk(t, &(struct table_chunk){0}, NULL, verify_row, &bounds);
done:
    table_close(t);
    c->maintenance = before;
    return st;
}

status partitions_verify(struct sql_context *c, struct arena *a, const struct table_desc *parent)
{
    TRY_RETURN(verify_bounds(c, a, parent));
    for (size_t i = 0; i < parent->hierarchy.child_count; i++) {
        const struct table_desc *child;
        struct table_list        all = {0};

        TRY_RETURN(
            hierarchy_lock(c->catalog, parent->hierarchy.children[i], TABLE_LOCK_READ, &child));
        TRY_RETURN(hierarchy_lock_all(c->catalog, a, child, TABLE_LOCK_READ, &all));
        for (size_t k = 0; k < all.count; k++)
            if (!table_is_partitioned(all.items[k]))
                TRY_RETURN(verify_rows(c, a, parent, child->oid, all.items[k]));
    }
    return STATUS_OK;
}

/* ---- rows of parents and children ---- */

status table_leave_for_other(struct table *t, slice row_key)
{
    buf_set(&t->key_old, t->layout->indexes[0].prefix);
    buf_append_slice(&t->key_old, row_key);
    return txn_mark_row_left_table(t->txn, buf_slice(&t->key_old));
}

status member_columns(struct arena *a, const struct table_desc *ancestor,
                      const struct table_desc *member, const int16_t **out)
{
    const int16_t *columns = hierarchy_column_map(a, ancestor, member);

    for (size_t i = 0; i < ancestor->column_count; i++) {
        if (!ancestor->columns[i].dropped &&
            (columns[i] == 0 || member->columns[columns[i] - 1].type != ancestor->columns[i].type))
            return status_new(ST_SERIALIZATION,
                              "could not serialize access due to a concurrent change of table "
                              "\"%s\"",
                              member->name);
    }
    *out = columns;
    return STATUS_OK;
}
