/* Checkpoints: the state of a call just after a COMMIT or ROLLBACK. If the next transaction loses a
 * conflict, the call returns to that state. It runs its body again, but skips all statements before
 * the checkpoint, and gives the enclosing loops their saved state. */
#include "base/assert.h"
#include "sql/plpgsql/run.h"

enum { BYTES_MAX = 1 << 20 }; /* every COMMIT copies them */

struct pl_checkpoint {
    struct arena              *arena; /* contains this struct */
    const struct pl_statement *statement;
    uint64_t                   transaction, row_count, layout_version;
    struct value              *values;
    struct pl_loop            *loops; /* each has a reference to its rows */
    size_t                     bytes;
};

void pl_checkpoint_free(struct pl_run *r)
{
    if (r->checkpoint == NULL)
        return;
    for (const struct pl_loop *l = r->checkpoint->loops; l != NULL; l = l->outer)
        nested_loop_close(l->rows);
    arena_free(r->checkpoint->arena);
    r->checkpoint = NULL;
}

/* ---- saving ---- */

static status copy_value(struct pl_run *r, struct value *v)
{
    struct pl_checkpoint *k = r->checkpoint;

    k->bytes += v->datum.s.size;
    r->is_too_large |= k->bytes > BYTES_MAX;
    return r->is_too_large ? STATUS_OK : arena_try_copy(k->arena, v->datum.s, &v->datum.s);
}

static status save_variables(struct pl_run *r)
{
    struct pl_checkpoint *k = r->checkpoint;

    k->values = ARENA_ARRAY(k->arena, struct value, r->program->variable_count);
    for (int i = 0; (size_t)i < r->program->variable_count; i++) {
        TRY_RETURN(pl_pack(r, i));
        k->values[i] = r->cells[i].value;
        if (pl_has_slice(r, i))
            TRY_RETURN(copy_value(r, &k->values[i]));
    }
    return STATUS_OK;
}

static status save_loops(struct pl_run *r)
{
    struct pl_checkpoint *k = r->checkpoint;

    for (const struct pl_loop *l = r->loop; l != NULL; l = l->outer) {
        struct pl_loop *saved = ARENA_NEW(k->arena, struct pl_loop);

        *saved = *l;
        saved->outer = k->loops;
        saved->unread = 0;
        k->loops = saved;
        if (l->rows != NULL)
            saved->position = nested_loop_tell(nested_loop_ref(l->rows), l->unread);
        if (l->statement->kind == PL_FOREACH)
            TRY_RETURN(copy_value(r, &saved->array));
    }
    return STATUS_OK;
}

static bool can_resume(const struct pl_run *r)
{
    for (const struct pl_loop *l = r->loop; l != NULL; l = l->outer)
        if (l->is_fixed)
            return false;
    return !r->is_too_large;
}

status pl_checkpoint_save(struct pl_run *r)
{
    struct arena *a;
    status        st;

    pl_checkpoint_free(r);
    if (!can_resume(r))
        return STATUS_OK;
    if (r->layout_version != 0)
        TRY_RETURN(pl_follow_types(r));
    a = arena_new(arena_heap(r->scratch), arena_account(r->scratch));
    r->checkpoint = ARENA_NEW(a, struct pl_checkpoint);
    *r->checkpoint = (struct pl_checkpoint){.arena = a,
                                            .statement = r->statement,
                                            .transaction = nested_transaction_number(r->f),
                                            .row_count = r->row_count,
                                            .layout_version = r->layout_version};
    st = save_variables(r);
    if (st_ok(st))
        st = save_loops(r);
    if (!st_ok(st) || r->is_too_large)
        pl_checkpoint_free(r);
    return st;
}

/* ---- resuming ---- */

static bool contains_checkpoint(const struct pl_run *r, const struct pl_statement *s)
{
    if (s->kind == PL_IF || s->kind == PL_CASE)
        for (const struct pl_branch *b = s->choice.branches; b != NULL; b = b->next)
            if (pl_checkpoint_find(r, b->body) != NULL)
                return true;
    return s == r->checkpoint->statement ||
           (s->kind != PL_FOR_CURSOR && pl_checkpoint_find(r, s->body) != NULL);
}

const struct pl_statement *pl_checkpoint_find(const struct pl_run       *r,
                                              const struct pl_statement *list)
{
    while (list != NULL && !contains_checkpoint(r, list))
        list = list->next;
    return list;
}

const struct pl_statement *pl_checkpoint_skip(struct pl_run *r, const struct pl_statement *list)
{
    const struct pl_statement *s = pl_checkpoint_find(r, list);

    ASSERT(s != NULL);
    r->is_resuming = s != r->checkpoint->statement;
    return r->is_resuming ? s : s->next;
}

void pl_loop_enter(struct pl_run *r, const struct pl_statement *s, struct pl_loop *l)
{
    const struct pl_loop *saved = r->is_resuming ? r->checkpoint->loops : NULL;

    while (saved != NULL && saved->statement != s)
        saved = saved->outer;
    ASSERT((saved != NULL) == r->is_resuming);
    *l = saved != NULL ? *saved : (struct pl_loop){.statement = s};
    l->outer = r->loop;
    r->loop = l;
}

/* A checkpoint inside an exception handler or a loop over a cursor is not found. Saved rows would
 * not fit a type that has changed since. */
static bool is_usable(const struct pl_run *r)
{
    const struct pl_checkpoint *k = r->checkpoint;

    return k != NULL && (k->layout_version == 0 || k->layout_version == r->layout_version) &&
           pl_checkpoint_find(r, r->program->block) != NULL;
}

status pl_checkpoint_restore(struct pl_run *r, status st)
{
    const struct pl_checkpoint *k = r->checkpoint;

    if (!is_usable(r))
        return st;
    TRY_RETURN(nested_restart(r->f, k->transaction, st));
    for (int i = 0; (size_t)i < r->program->variable_count; i++)
        TRY_RETURN(pl_restore(r, i, k->values[i]));
    r->row_count = k->row_count;
    r->flow = FLOW_NEXT;
    r->left = NULL;
    r->declaring = NULL;
    r->is_resuming = true;
    return r->layout_version != 0 ? pl_follow_types(r) : STATUS_OK;
}
