/* What the runs of one statement can share when their parameters are known in advance. */
#include "base/assert.h"
#include "sql/exec/ahead.h"
#include "txn/adaptive.h"

static bool is_set(const struct on_conflict *k, int16_t column)
{
    for (size_t i = 0; i < k->set_count; i++) {
        if (k->sets[i].column == column)
            return true;
    }
    return false;
}

/* Whether DO UPDATE may change a key that other tables point at. */
static bool may_change_parent(const struct table_desc *d, const struct on_conflict *k)
{
    for (size_t i = 0; d->inbound_count > 0 && k->set_count > 0 && i < d->index_count; i++) {
        for (size_t p = 0; d->indexes[i].unique && p < d->indexes[i].part_count; p++) {
            int16_t column = d->indexes[i].parts[p].column;

            if (column > 0 && (is_set(k, column) || d->columns[column - 1].generated_stored))
                return true;
        }
    }
    return false;
}

/* The rows of a feed are checked behind the last one. So no row must be able to mend an earlier one's fault. */
static bool may_mend(const struct table_desc *d, const struct on_conflict *k)
{
    for (size_t i = 0; i < d->constraint_count; i++) {
        if (d->constraints[i].kind == CONSTRAINT_FOREIGN &&
            d->constraints[i].ref_table_oid == d->oid)
            return true;
    }
    for (size_t i = 0; k != NULL && i < d->index_count; i++) {
        if (d->indexes[i].enforces != 0)
            return true;
    }
    return k != NULL && may_change_parent(d, k);
}

static bool is_one_row(const struct plan_node *n)
{
    return n->kind == PLAN_RESULT && n->left == NULL && n->filter == NULL && n->result.gate == NULL;
}

enum series_kind execution_series_kind(struct execution *x)
{
    const struct plan_node  *root = x->plan->root;
    const struct table_desc *d;

    if (root->kind != PLAN_MODIFY || x->plan->subplan_count > 0 ||
        x->plan->query->companion_count > 0 || x->eval.needs_own_turn || !modify_is_far(x->root))
        return SERIES_NONE;
    d = root->modify->layout->desc;
    if (txn_note_locked_row(x->c->txn, d->oid).level != GUARD_NONE) /* its writers must queue */
        return SERIES_NONE;
    /* A value of a sequence that is taken under a row's lock could not be used again without it. */
    if (root->modify->kind == QUERY_INSERT ? modify_has_effects(x->root) : x->eval.effects > 0)
        return SERIES_NONE;
    if (root->modify->kind == QUERY_INSERT)
        return is_one_row(root->left) && !may_mend(d, root->modify->on_conflict) ? SERIES_INSERTS
                                                                                 : SERIES_NONE;
    return root->modify->kind != QUERY_MERGE && root->left->kind == PLAN_SCAN &&
                   root->left->scan.unique_point && scan_can_expect(x->root->left)
               ? SERIES_CHANGES
               : SERIES_NONE;
}

/* ---- locks ---- */

static status expect_named(struct execution *x, size_t count, const struct txn_expected_lock *how)
{
    txn_expect_list(x->c->txn);
    for (size_t i = 0; i < count; i++) {
        x->feed->recall(x->feed, i);
        TRY_RETURN(scan_expect_row(x->root->left, how));
    }
    return STATUS_OK;
}

static status expect_reads(struct execution *x, size_t count, bool rows)
{
    txn_expect_list(x->c->txn);
    for (size_t i = 0; i < count; i++) {
        x->feed->recall(x->feed, i);
        TRY_RETURN(scan_expect(x->root->left, rows));
    }
    return STATUS_OK;
}

/* NO_DATA: the run would change several rows. *key stays empty if it would change none. */
static status find_row(struct execution *x, size_t run, slice *key)
{
    const struct batch *b;
    status              st;

    x->feed->recall(x->feed, run);
    TRY_RETURN(op_rewind(x->root->left));
    st = op_next(x->root->left, &b);
    if (!st_ok(st))
        return st == STATUS_NO_DATA ? STATUS_OK : st;
    if (batch_live_count(b) > 1)
        return STATUS_NO_DATA;
    *key = arena_copy(
        x->arena, b->columns[x->plan->root->modify->key_position].values[batch_live_row(b, 0)].s);
    return STATUS_OK;
}

/* The scan has a filter or another index, so each row is read before it is locked. */
static status expect_found(struct execution *x, size_t count, const struct txn_expected_lock *how)
{
    slice *keys = ARENA_ARRAY(x->arena, slice, count);
    status st = STATUS_OK;

    TRY_RETURN(list_has_ended(expect_reads(x, count, false)));
    TRY_RETURN(list_has_ended(expect_reads(x, count, true)));
    for (size_t i = 0; st_ok(st) && i < count; i++)
        st = find_row(x, i, &keys[i]);
    txn_expect_list(x->c->txn);
    for (size_t i = 0; i < count; i++) {
        if (keys[i].size > 0)
            modify_expect_lock(x->root, keys[i], how);
    }
    return st;
}

status execution_lock_series(struct execution *x, size_t count)
{
    struct txn_expected_lock how = modify_row_lock(x->root);

    ASSERT(x->feed != NULL && x->root->left->node->kind == PLAN_SCAN);
    TRY_RETURN(list_has_ended(scan_names_rows(x->root->left) ? expect_named(x, count, &how)
                                                             : expect_found(x, count, &how)));
    return txn_fetch_list(x->c->txn);
}
