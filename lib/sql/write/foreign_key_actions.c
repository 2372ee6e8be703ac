/* Referential actions. When a referenced row is deleted or changes its key, its children are
 * visited. The statement fails, or the action changes them, which queues their own events. */
#include <string.h>

#include "sql/bind/default.h"
#include "sql/bind/expressions/collate.h"
#include "sql/catalog/named/publication.h"
#include "sql/catalog/rule.h"
#include "sql/facts.h"
#include "sql/routine_calls.h"
#include "sql/table/large_values.h"
#include "sql/table/table_prefetch.h"
#include "sql/types/user.h"
#include "sql/write/foreign_key_internal.h"
#include "sql/write/speculation.h"
#include "sql/write/trigger.h"
#include "txn/authors.h"

/* ---- actions ---- */

static bool sets_column(const struct constraint_desc *k, bool deletes, int16_t column)
{
    if (!deletes || k->on_delete_set_count == 0)
        return true;
    for (size_t i = 0; i < k->on_delete_set_count; i++) {
        if (k->on_delete_set[i] == column)
            return true;
    }
    return false;
}

/* A partition's row gets the default of the table that has the key. */
static status default_of(const struct write_target *t, int16_t column, struct arena *a,
                         datum *value, bool *null)
{
    const struct column_desc *d = &t->plan->layout->desc->columns[column - 1];
    struct expr              *e;

    if (t->named != NULL)
        d = table_column_by_name(t->named->plan->layout->desc, d->name);
    TRY_RETURN(bind_default_value(t->session->c, a, d, &e));
    TRY_RETURN(collate_expression(t->session->c, a, e));
    return eval_constant(t->session->c, a, e, value, null);
}

static status set_columns(struct write_session *s, const struct fk_event *e, enum fk_action action,
                          const struct write_target *child, struct arena *a, struct table_row *row)
{
    const struct constraint_desc *k = e->constraint;
    const struct key_match       *m;

    TRY_RETURN(fk_matches(s, e->child, e->target->plan->layout->desc, k, &m));
    for (size_t i = 0; i < k->column_count; i++) {
        size_t at = (size_t)k->columns[i] - 1;

        if (action == FK_CASCADE) {
            row->nulls[at] = e->new_nulls[i];
            if (!row->nulls[at])
                TRY_RETURN(key_match_assign(&m[i], a, e->new_values[i], &row->values[at]));
        } else if (sets_column(k, e->deletes, k->columns[i])) {
            row->nulls[at] = true;
            if (action == FK_SET_DEFAULT)
                TRY_RETURN(default_of(child, k->columns[i], a, &row->values[at], &row->nulls[at]));
        } else {
            continue;
        }
        /* A cast or a default has checked every other value. */
        if (row->nulls[at])
            TRY_RETURN(
                domain_check(s->c, type_by_oid(e->child->columns[at].type), (datum){0}, true));
    }
    return STATUS_OK;
}

/* Whether another row now has the old key. That satisfies NO ACTION, which checks at the end, but
 * not RESTRICT. */
static status key_is_back(const struct fk_event *e, bool *back)
{
    return fk_find_parent(e->target, e->constraint, e->old_values, back);
}

/* The default may be the very key that was removed. The row then does not change, so no check would
 * follow. */
static status refuse_gone_default(struct write_session *s, const struct fk_event *e,
                                  const struct key_match *m, const struct table_row *row,
                                  struct arena *a)
{
    bool points, back = true;

    TRY_RETURN(fk_row_points(m, e->constraint, row, e->old_values, a, &points));
    if (points)
        TRY_RETURN(key_is_back(e, &back));
    if (!back && round_reveal_actions(s))
        TRY_RETURN(key_is_back(e, &back));
    return back ? STATUS_OK : fk_parent_violation(s, e);
}

static status note_revised(struct write_target *child, const struct table_row *old,
                           const struct table_row *row, struct arena *a)
{
    const struct table_layout *l = child->plan->layout;

    for (size_t i = 0; i < l->desc->constraint_count; i++) {
        const struct constraint_desc *k = &l->desc->constraints[i];

        if (k->kind == CONSTRAINT_FOREIGN &&
            (!slice_eq(old->key, row->key) ||
             fk_key_changed(l, old, row, k->columns, k->column_count)))
            TRY_RETURN(fk_note_revised(child, k, row, a));
    }
    return STATUS_OK;
}

static status move_row(struct write_target *child, const struct table_row *old,
                       const struct table_row *row, struct arena *a)
{
    struct row_move move;
    struct txn_row  lock;

    TRY_RETURN(table_get_for(child->table, old->key, LOCK_UPDATE, LOCK_WAIT, a, NULL, &lock));
    TRY_RETURN(write_move_out(child, old, row, a, &move));
    return write_move_in(&move, a);
}

static status revise_row(struct write_session *s, struct write_target *child,
                         const struct fk_event *e, const struct key_match *m,
                         const struct table_row *old, struct arena *a)
{
    const struct table_layout *l = child->plan->layout;
    struct table_row           row;
    bool                       proceeds;
    status                     st;

    table_row_init(l, a, &row);
    memcpy(row.values, old->values, l->column_count * sizeof *row.values);
    memcpy(row.nulls, old->nulls, l->column_count);
    row.large = old->large;
    TRY_RETURN(set_columns(s, e, fk_action_of(e), child, a, &row));
    if (fk_action_of(e) == FK_SET_DEFAULT)
        TRY_RETURN(refuse_gone_default(s, e, m, &row, a));
    TRY_RETURN(triggers_before_row(child, old, &row, a, &proceeds));
    if (!proceeds)
        return STATUS_OK;
    TRY_RETURN(write_generate(child, a, &row));
    TRY_RETURN(write_row_fits(child, &row, a, &proceeds));
    if (!proceeds)
        return move_row(child, old, &row, a);
    TRY_RETURN(write_check_row(child, a, &row, NULL));
    TRY_RETURN(table_get_written(child->table, old->key, a, NULL, &s->moves_own_row));
    st = write_update(child, old, &row);
    child->acted.updated++;
    s->moves_own_row = false;
    return st_ok(st) && e->next != NULL ? note_revised(child, old, &row, a) : st;
}

static status remove_row(struct write_target *child, const struct table_row *old, struct arena *a)
{
    bool proceeds;

    TRY_RETURN(triggers_before_row(child, old, NULL, a, &proceeds));
    child->acted.deleted += proceeds;
    return proceeds ? write_delete(child, old) : STATUS_OK;
}

enum lock_strength fk_child_strength(const struct write_target *child, const struct fk_event *e)
{
    bool changes_key = (fk_action_of(e) == FK_CASCADE && e->deletes) ||
                       child->plan->generated_count > 0 ||
                       write_fires(child, TRIGGER_BEFORE | TRIGGER_ROW | TRIGGER_UPDATE);

    if (!fk_changes_children(e))
        return LOCK_KEY_SHARE;
    for (size_t i = 0; i < e->constraint->column_count; i++)
        changes_key |= table_is_key_column(child->plan->layout, e->constraint->columns[i]);
    return changes_key ? LOCK_UPDATE : LOCK_NO_KEY_UPDATE;
}

/* Lock a row that may reference the parent. If it does, change it or fail. */
static status visit_row(struct write_session *s, struct write_target *child,
                        const struct fk_event *e, slice key, struct arena *a)
{
    enum lock_strength      strength = fk_child_strength(child, e);
    const struct key_match *m;
    struct table_row        row;
    struct txn_row          lock;
    bool                    points = false;

    table_row_init(child->plan->layout, a, &row);
    TRY_RETURN(table_get_for(child->table, key, strength, LOCK_WAIT, a, &row, &lock));
    if (lock.is_unseen)
        return txn_locked_row_conflict(s->c->txn, false);
    if (lock.found && row.large != NULL)
        TRY_RETURN(table_fetch(child->table, a, write_used_columns(child), &row));
    TRY_RETURN(fk_matches(s, e->child, e->target->plan->layout->desc, e->constraint, &m));
    if (lock.found)
        TRY_RETURN(fk_row_points(m, e->constraint, &row, e->old_values, a, &points));
    round_note_lock(s, &lock, points);
    if (!points)
        return STATUS_OK;
    if (!fk_changes_children(e))
        return fk_parent_violation(s, e);
    TRY_RETURN(fk_action_of(e) == FK_CASCADE && e->deletes ? remove_row(child, &row, a)
                                                           : revise_row(s, child, e, m, &row, a));
    s->has_acted = true;
    return STATUS_OK;
}

/* The job that adds the foreign key may fail, and could not undo an action. The transaction cannot
 * wait here, because the job needs the row that the transaction has locked. */
static status abort_for_job(struct sql_context *c, const struct fk_event *e)
{
    status st = status_new(ST_SERIALIZATION,
                           "could not serialize access while foreign key \"%s\" is being added",
                           e->constraint->name);

    c->busy_table = e->child->oid;
    return status_hint(st, "Try again when the job has ended: linera-admin job show %llu.",
                       (unsigned long long)e->child->job);
}

/* An action changes rows directly, so it would skip the rules of the table that has the key. */
static status refuse_rules(const struct sql_context *c, const struct fk_event *e)
{
    const struct fk_event *whole = e->whole != NULL ? e->whole : e;
    enum rule_event        event =
        fk_action_of(e) == FK_CASCADE && e->deletes ? RULE_ON_DELETE : RULE_ON_UPDATE;

    for (size_t i = 0; i < whole->child->rule_count; i++)
        if (rule_fires(c, &whole->child->rules[i], event))
            return status_hint(
                status_new(
                    ST_FEATURE_NOT_SUPPORTED,
                    "the action of foreign key \"%s\" cannot fire rule \"%s\" of table \"%s\"",
                    whole->constraint->name, whole->child->rules[i].name, whole->child->name),
                "Replace the rule with a trigger, or change the referencing rows first.");
    return STATUS_OK;
}

static void expect_rows(struct write_session *s, struct write_target *child,
                        const struct fk_event *e, const slice *keys, size_t count)
{
    if (count < 2 || !table_is_remote(child->table))
        return;
    txn_expect_list(s->c->txn);
    fk_expect_rows(child, e, keys, MIN(count, (size_t)EXPECTED_ROWS_MAX));
}

struct visits {
    struct speculative_work work;
    struct write_target    *child;
    const struct fk_event  *event;
    const slice            *keys; /* the next ones */
    struct arena           *a;
};

static status visit_at(struct speculative_work *work, size_t position)
{
    const struct visits *v = CONTAINER_OF(work, struct visits, work);

    arena_reset(v->a);
    return visit_row(v->child->session, v->child, v->event, v->keys[position], v->a);
}

static status visit_rows(struct write_session *s, struct write_target *child,
                         const struct fk_event *e, const struct found_rows *rows)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(s->a), NULL);
    struct visits v = {{.run = visit_at, .is_in_command = true}, child, e, rows->keys, a};

    if (fk_changes_children(e) && e->constraint->is_unfinished)
        return abort_for_job(s->c, e);
    if (fk_changes_children(e)) {
        TRY_RETURN(refuse_rules(s->c, e));
        facts_note_relation(s->c, e->child->oid, true);
    }
    for (size_t at = 0, expected = 0, done; at < rows->count; at += done, v.keys += done) {
        size_t           window = fk_changes_children(e) ? speculation_window(s) : 0;
        struct item_cost cost = speculation_before_item(s);

        if (MIN(window, rows->count - at) >= SPECULATED_ITEMS_MIN) {
            TRY_RETURN(speculation_run(s, &v.work, MIN(window, rows->count - at), &done));
            continue;
        }
        if (at >= expected && fk_changes_children(e)) {
            expect_rows(s, child, e, v.keys, rows->count - at);
            expected = at + EXPECTED_ROWS_MAX;
        }
        TRY_RETURN(speculation_after_item(s, cost, visit_at(&v.work, 0)));
        done = 1;
    }
    return STATUS_OK;
}

/* A check examines one row, and all rows only if that one no longer references the parent. */
static status visit_table(struct write_session *s, struct write_target *child, struct fk_event *e)
{
    int searches = 0;

    if (child->plan->is_restricted && fk_changes_children(e))
        TRY_RETURN(publications_check(
            s->c->catalog, e->child,
            fk_action_of(e) == FK_CASCADE && e->deletes ? PUBLISH_DELETE : PUBLISH_UPDATE));
    for (bool all = fk_changes_children(e);; all = true) {
        struct found_rows rows = {0};

        TRY_RETURN(round_count_search(e, &searches));
        TRY_RETURN(fk_find_children(s, child, e, all, &rows));
        if (rows.count == 0)
            return STATUS_OK;
        TRY_RETURN(visit_rows(s, child, e, &rows));
        if (!round_reveal_vanished(s) && all)
            return STATUS_OK;
    }
}

/* ---- children in a partitioned table ---- */

struct partition_walk {
    struct write_target *named;
    struct fk_event     *event;
    const enum fk_pass  *pass; /* NULL: run the event; else only prefetch */
    struct table_row probe;    /* of the named table: the values that its rows must have, or null */
    struct arena    *a;
};

static status fill_probe(struct write_session *s, struct partition_walk *w)
{
    const struct fk_event  *e = w->event;
    const struct key_match *m;

    table_row_init(w->named->plan->layout, w->a, &w->probe);
    TRY_RETURN(fk_matches(s, e->child, e->target->plan->layout->desc, e->constraint, &m));
    for (size_t i = 0; i < e->constraint->column_count; i++) {
        size_t at = (size_t)e->constraint->columns[i] - 1;
        bool   exists = false;

        if (!m[i].one_to_many)
            TRY_RETURN(
                key_match_find_child(&m[i], w->a, e->old_values[i], &w->probe.values[at], &exists));
        w->probe.nulls[at] = !exists;
    }
    return STATUS_OK;
}

static bool probe_routes(const struct partition_walk *w, const struct table_desc *t)
{
    const struct partitioning *p = &t->hierarchy.partitioning;

    for (size_t i = 0; i < p->part_count; i++) {
        const struct column_desc *column =
            p->parts[i].column != 0 ? table_column_by_name(w->named->plan->layout->desc,
                                                           t->columns[p->parts[i].column - 1].name)
                                    : NULL;

        if (column == NULL || w->probe.nulls[column->number - 1])
            return false;
    }
    return true;
}

static status visit_below(struct partition_walk *w, const struct table_desc *t,
                          struct partition_key *key, const struct constraint_desc *k);

/* The event as it would be for the partition's copy of the constraint `above`. */
static status visit_partition(struct partition_walk *w, uint32_t oid,
                              const struct constraint_desc *above)
{
    struct fk_event      e = *w->event;
    struct write_member *m;

    TRY_RETURN(write_member_of(w->named, oid, &m));
    e.child = m->layout->desc;
    e.children = NULL;
    e.whole = w->event;
    for (size_t i = 0; i < e.child->constraint_count; i++) {
        e.constraint = &e.child->constraints[i];
        if (e.constraint->parent_oid != above->oid)
            continue;
        if (m->key != NULL)
            return visit_below(w, e.child, m->key, e.constraint);
        return w->pass != NULL ? fk_expect_children(w->named->session, m->target, &e, *w->pass)
                               : visit_table(w->named->session, m->target, &e);
    }
    return status_new(ST_INTERNAL, "partition \"%s\" lacks foreign key \"%s\"", e.child->name,
                      above->name);
}

static status visit_below(struct partition_walk *w, const struct table_desc *t,
                          struct partition_key *key, const struct constraint_desc *k)
{
    if (probe_routes(w, t)) {
        uint32_t oid;

        TRY_RETURN(partition_key_find(key, &w->probe, w->a, &oid));
        return oid != 0 ? visit_partition(w, oid, k) : STATUS_OK;
    }
    for (size_t i = 0; i < t->hierarchy.child_count; i++) {
        TRY_RETURN(visit_partition(w, t->hierarchy.children[i], k));
        TRY_RETURN(sql_maybe_yield(w->named->session->c));
    }
    return STATUS_OK;
}

/* The error of a check names the table that has the key, not its partition. */
static status as_violation_of(struct write_session *s, const struct fk_event *e, status st)
{
    if (status_code(st) != ST_FOREIGN_KEY_VIOLATION || fk_changes_children(e))
        return st;
    st_clear(st);
    return fk_parent_violation(s, e);
}

/* A row that has vanished from one partition may have moved to one that was already searched. */
static status visit_partitions(struct write_session *s, struct write_target *child,
                               struct fk_event *e)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(s->a), NULL);
    struct partition_walk       w = {.named = child, .event = e, .a = a};
    struct partition_key       *key = NULL;
    uint64_t                    view;
    int                         searches = 0;

    TRY_RETURN(inherit_key(child, &key));
    TRY_RETURN(fill_probe(s, &w));
    do {
        view = s->view;
        TRY_RETURN(round_count_search(e, &searches));
        TRY_RETURN(as_violation_of(s, e, visit_below(&w, e->child, key, e->constraint)));
    } while (view != s->view);
    if (s->has_moved_rows)
        round_renew_view(s);
    return STATUS_OK;
}

static status expect_partitions(struct write_session *s, struct write_target *child,
                                struct fk_event *e, enum fk_pass pass)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(s->a), NULL);
    struct partition_walk       w = {.named = child, .event = e, .pass = &pass, .a = a};
    struct partition_key       *key = NULL;

    TRY_RETURN(inherit_key(child, &key));
    TRY_RETURN(fill_probe(s, &w));
    return visit_below(&w, e->child, key, e->constraint);
}

size_t fk_count_searched(const struct fk_event *e)
{
    if (e->kind != FK_PARENT || !table_is_partitioned(e->child))
        return 1;
    const struct hierarchy *h = &e->child->hierarchy;
    size_t                  known = 0;

    for (size_t i = 0; i < h->partitioning.part_count; i++)
        for (size_t k = 0; k < e->constraint->column_count; k++)
            known += e->constraint->columns[k] == h->partitioning.parts[i].column;
    return known == h->partitioning.part_count ? 1 : MAX(h->child_count, (size_t)1);
}

/* ---- one event ---- */

static status visit_children(struct write_session *s, struct write_target *child,
                             struct fk_event *e)
{
    return table_is_partitioned(e->child) ? visit_partitions(s, child, e)
                                          : visit_table(s, child, e);
}

/* For the triggers of its table, an action is a statement. */
static status act_between_triggers(struct write_session *s, struct write_target *child,
                                   struct fk_event *e)
{
    const struct constraint_desc *k = e->constraint;
    unsigned event = fk_action_of(e) == FK_CASCADE && e->deletes ? TRIGGER_DELETE : TRIGGER_UPDATE;

    triggers_note_assigned(child, 0);
    for (size_t i = 0; i < k->column_count; i++)
        if (sets_column(k, e->deletes, k->columns[i]))
            triggers_note_assigned(child, k->columns[i]);
    TRY_RETURN(triggers_begin(child, event));
    if (s->has_fired)
        round_renew_view(s);
    TRY_RETURN(visit_children(s, child, e));
    return triggers_end(child, event);
}

/* The user need not trust the child table, so its checks, defaults and BEFORE triggers run as its
 * owner. */
static status visit_as_owner(struct write_session *s, struct write_target *child,
                             struct fk_event *e)
{
    struct maintenance before = s->c->maintenance;
    uint32_t           owner = table_layout_of(write_target_table(child))->desc->owner_oid;
    status             st;

    if (owner != s->c->user_oid)
        s->c->maintenance = (struct maintenance){MAINTENANCE_ROLE_ONLY, owner};
    st = fk_changes_children(e) && (write_fires_any(child) || table_is_partitioned(e->child))
             ? act_between_triggers(s, child, e)
             : visit_children(s, child, e);
    s->c->maintenance = before;
    return st;
}

status fk_run_parent(struct write_session *s, struct fk_event *e)
{
    struct write_target *child;
    bool                 back = false;

    TRY_RETURN(write_target_for(s, e->child, &child));
    if (fk_changes_children(e) && e->depth >= CASCADE_DEPTH_MAX)
        return status_new(ST_STATEMENT_TOO_COMPLEX,
                          "foreign key actions go more than %d levels deep", CASCADE_DEPTH_MAX);
    if (fk_action_of(e) == FK_NO_ACTION)
        TRY_RETURN(key_is_back(e, &back));
    return back ? STATUS_OK : visit_as_owner(s, child, e);
}

status fk_expect_action(struct write_session *s, struct fk_event *e, enum fk_pass pass)
{
    struct write_target *child;

    if (pass == FK_PASS_ROWS && (!fk_changes_children(e) || e->constraint->is_unfinished))
        return STATUS_OK;
    TRY_RETURN(write_target_for(s, e->child, &child));
    return table_is_partitioned(e->child) ? expect_partitions(s, child, e, pass)
                                          : fk_expect_children(s, child, e, pass);
}
