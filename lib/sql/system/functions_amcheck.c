/* The extension amcheck, on top of the check that "linera-admin range check" runs. That check always
 * compares every row with every entry, so the options for more thorough checks change nothing. */
#include "sql/catalog/builtin/index_class.h"
#include "sql/func/implement.h"
#include "sql/table/table_check.h"
#include "txn/nest.h"

/* Expressions run as the table's owner. */
static status run_check(struct sql_context *c, struct arena *a, const struct table_desc *t,
                        struct table_check *check)
{
    struct maintenance before = c->maintenance;
    struct txn_nest    nest;

    TRY_RETURN(txn_nest_begin(c->txn, false, &nest));
    txn_step(c->txn);
    c->maintenance = (struct maintenance){t->oid, t->owner_oid};
    status st = table_check_in(c, a, t, check);

    c->maintenance = before;
    txn_nest_end(c->txn, &nest);
    return st;
}

static status lock_relation(struct sql_context *c, uint32_t oid, const struct table_desc **out,
                            const struct index_desc **index)
{
    if (c->catalog == NULL || c->txn == NULL)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "amcheck cannot be used here");
    TRY_RETURN(catalog_view_validate(c->catalog));
    bool is_index = catalog_peek_index(c->catalog, oid, out, index);

    TRY_RETURN(catalog_lock_by_oid(c->catalog, is_index ? (*out)->oid : oid, TABLE_LOCK_READ, out));
    size_t at = *out != NULL && is_index ? table_index_position(*out, oid) : 0;

    if (*out == NULL || (is_index && at == (*out)->index_count))
        return status_new(ST_UNDEFINED_TABLE, "relation with OID %u does not exist", oid);
    *index = is_index ? &(*out)->indexes[at] : NULL;
    return STATUS_OK;
}

FN(bt_index_check)
{
    static const char *const problems[] = {
        [INDEX_ENTRY_MISSING] = "lacks the entry of a row",
        [INDEX_ENTRY_SURPLUS] = "has an entry that belongs to no row",
        [INDEX_ENTRY_WRONG] = "has an entry that differs from its row",
        [INDEX_ROW_DAMAGED] = "belongs to a table with a row that cannot be decoded"};
    SCOPED(arena) struct arena *a = arena_new(arena_heap(call->arena), call->context->account);
    struct table_check         *check = ARENA_NEW(a, struct table_check);
    const struct table_desc    *t;
    const struct index_desc    *x;

    TRY_RETURN(lock_relation(call->context, (uint32_t)args[0].i, &t, &x));
    if (x == NULL)
        return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is not an index", t->name);
    if (x->method != METHOD_BTREE || table_is_partitioned(t))
        return status_detail(
            status_new(ST_FEATURE_NOT_SUPPORTED,
                       "only B-Tree indexes are supported as targets for verification"),
            "Relation \"%s\" is not a B-Tree index.", x->name);
    if (x->state != INDEX_PUBLIC)
        return status_detail(
            status_new(ST_FEATURE_NOT_SUPPORTED, "cannot check index \"%s\"", x->name),
            "Index is not valid.");
    check->index_oid = x->oid;
    TRY_RETURN(run_check(call->context, a, t, check));
    out->s = SLICE_EMPTY;
    if (check->difference_count == 0)
        return STATUS_OK;
    status st = status_new(ST_INDEX_CORRUPT, "index \"%s\" %s", x->name,
                           problems[check->differences[0].problem]);

    if (check->reads_settings || check->lacks_context)
        st = status_detail(st, "The index's expressions may depend on settings that differ from "
                               "those of its writers.");
    return status_hint(st,
                       "\"linera-admin range check\" lists the rows. REINDEX rebuilds the index.");
}

struct damage {
    struct table_check check;
    size_t             next;
};

/* A table has no blocks, so a damaged row is reported as block 0. */
FN_SET(verify_heapam)
{
    enum { BLOCK, OFFSET, COLUMN, MESSAGE };
    struct damage *found = *cursor;

    if (found == NULL) {
        const struct table_desc *t;
        const struct index_desc *x;

        if (nulls[0])
            return status_new(ST_INVALID_PARAMETER_VALUE, "relation cannot be null");
        TRY_RETURN(lock_relation(call->context, (uint32_t)args[0].i, &t, &x));
        if (x != NULL || table_is_partitioned(t) ||
            (t->kind != RELATION_TABLE && t->kind != RELATION_SEQUENCE))
            return status_new(ST_WRONG_OBJECT_TYPE, "cannot check relation \"%s\"",
                              x != NULL ? x->name : t->name);
        found = *cursor = ARENA_NEW(call->call_arena, struct damage);
        found->check.index_oid = UINT32_MAX; /* none */
        if (t->virtual_table == NULL)
            TRY_RETURN(run_check(call->context, call->call_arena, t, &found->check));
    }
    if (found->next == found->check.difference_count)
        return STATUS_NO_DATA;
    found->next++;
    out[BLOCK].i = 0;
    out[MESSAGE].s =
        SLICE_LIT("a row cannot be decoded; \"linera-admin range check\" shows its key");
    out_nulls[BLOCK] = out_nulls[MESSAGE] = false;
    out_nulls[OFFSET] = out_nulls[COLUMN] = true;
    return STATUS_OK;
}
