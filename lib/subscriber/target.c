#include "subscriber/target.h"

#include "sql/access/access.h"
#include "sql/bind/default.h"
#include "sql/bind/effects.h"
#include "sql/bind/expressions/collate.h"
#include "sql/catalog/counters.h"
#include "sql/catalog/named/publication.h"
#include "sql/catalog/statistics.h"
#include "sql/routine_calls.h"
#include "sql/table/large_values.h"
#include "sql/table/table_prefetch.h"
#include "sql/table/table_regions.h"
#include "sql/types/text/encoding.h"
#include "sql/types/text/string.h"
#include "sql/write/members.h"
#include "sql/write/trigger.h"

/* The table itself, or one of its partitions, for one group of changes. */
struct leaf_table {
    struct write_target       *write;
    struct table              *table;
    const struct table_layout *layout;
    size_t                    *named;  /* of a partition: each column's position in the target */
    const struct index_layout *index;  /* unique, on columns of the identity; NULL: none */
    bool                       is_key; /* that index's parts are the row's key */
    bool                       is_checked[PUBLISH_COUNT];
};

struct apply_target {
    struct sql_context      *c;
    struct arena            *arena;
    const struct table_desc *desc;
    const char              *owner;
    uint32_t                 owner_oid;
    const struct write_plan *plan;
    struct eval_context      eval;
    struct recoder           recoder;
    size_t                  *positions; /* of each column of the source */
    /* By position. */
    bool                    *is_identity;
    struct eval            **defaults; /* NULL: the source has the column */
    bool                     has_full_identity, checks_read_tables;
    uint64_t                 group; /* for which `own` is open */
    struct leaf_table        own;
};

/* Routines refuse to run in background work that has not named their role. */
static void become(struct sql_context *c, uint32_t role, const char *name)
{
    c->user_oid = c->session_user_oid = role;
    c->user = c->session_user = name;
    c->maintenance = (struct maintenance){MAINTENANCE_ROLE_ONLY, role};
}

void target_become(struct sql_context *c, struct arena *a, uint32_t role)
{
    const struct role_desc *r = catalog_peek_role(c->catalog, role);

    become(c, role, r != NULL ? arena_strdup(a, r->name) : "");
}

static bool has_privileges_of(const struct catalog_view *v, uint32_t role, uint32_t other)
{
    return access_is_superuser(v, other) ? access_is_superuser(v, role)
                                         : access_has_role(v, role, other);
}

static status lower_role(const struct catalog_view *v, const struct table_desc *t, uint32_t *role)
{
    if (t == NULL)
        return STATUS_OK;
    if (t->owner_oid != *role && !has_privileges_of(v, t->owner_oid, *role)) {
        if (!has_privileges_of(v, *role, t->owner_oid))
            return status_hint(
                status_new(ST_INSUFFICIENT_PRIVILEGE,
                           "partition \"%s\" has another owner than the rest of its table",
                           t->name),
                "Give them one owner, and run ALTER SUBSCRIPTION ... ENABLE.");
        *role = t->owner_oid;
    }
    for (size_t i = 0; table_is_partitioned(t) && i < t->hierarchy.child_count; i++)
        TRY_RETURN(lower_role(v, catalog_peek_table(v, t->hierarchy.children[i]), role));
    return STATUS_OK;
}

status target_become_owner(struct sql_context *c, struct arena *a, const struct table_desc *t)
{
    uint32_t role = t->owner_oid;

    TRY_RETURN(lower_role(c->catalog, t, &role));
    target_become(c, a, role);
    return STATUS_OK;
}

static void become_owner(const struct apply_target *t)
{
    become(t->c, t->owner_oid, t->owner);
}

status target_find_column(const struct table_desc *t, const char *name, size_t *position)
{
    const struct column_desc *c = table_column_by_name(t, name);

    if (c != NULL && !c->generated_stored) {
        *position = (size_t)c->number - 1;
        return STATUS_OK;
    }
    return status_hint(status_new(ST_UNDEFINED_COLUMN,
                                  "logical replication target relation \"%s\" is missing "
                                  "replicated column \"%s\"",
                                  t->name, name),
                       "Add the column, and run ALTER SUBSCRIPTION ... ENABLE.");
}

static status bind_defaults(struct apply_target *x, const struct table_layout *layout,
                            const bool *is_sent, bool is_ahead)
{
    for (size_t i = 0; i < x->desc->column_count; i++) {
        const struct column_desc *column = &x->desc->columns[i];
        struct expr              *e;

        if (is_sent[i] || column->dropped || column->generated_stored)
            continue;
        if (is_ahead && (column->missing_text != NULL || !column->not_null))
            e = layout->missing_null[i]
                    ? expr_null(x->arena, column->type, -1)
                    : expr_const(x->arena, column->type, layout->missing[i], -1);
        else
            TRY_RETURN(bind_omitted_value(x->c, x->arena, x->desc, column, &e));
        TRY_RETURN(collate_expression(x->c, x->arena, e));
        TRY_RETURN(eval_compile(&x->eval, e, &x->defaults[i]));
    }
    return STATUS_OK;
}

status target_new(struct sql_context *c, struct arena *a, const struct table_desc *t,
                  const struct stream_relation *r, bool is_ahead, struct apply_target **out)
{
    struct apply_target       *x = *out = ARENA_NEW(a, struct apply_target);
    bool                      *is_sent = ARENA_ARRAY(a, bool, t->column_count);
    const struct table_layout *layout;

    TRY_RETURN(target_become_owner(c, a, t));
    *x = (struct apply_target){c,
                               a,
                               t,
                               .owner = c->user,
                               .owner_oid = c->user_oid,
                               .eval = {.c = c, .arena = a, .batch_rows = 1},
                               .positions = ARENA_ARRAY(a, size_t, r->column_count),
                               .is_identity = ARENA_ARRAY(a, bool, t->column_count),
                               .defaults = ARENA_ARRAY(a, struct eval *, t->column_count),
                               .has_full_identity = r->identity == 'f'};
    if (c->settings.database.is_sql_ascii)
        recoder_keep_bytes(&x->recoder, encoding_by_number(ENCODING_SQL_ASCII));
    for (size_t i = 0; i < r->column_count; i++) {
        if (r->columns[i].is_generated)
            x->positions[i] = (size_t)table_column_by_name(t, r->columns[i].name)->number - 1;
        else
            TRY_RETURN(target_find_column(t, r->columns[i].name, &x->positions[i]));
        is_sent[x->positions[i]] = true;
        x->is_identity[x->positions[i]] = r->columns[i].is_key;
    }
    TRY_RETURN(table_layout_new(c, a, t, &layout));
    TRY_RETURN(bind_defaults(x, layout, is_sent, is_ahead));
    TRY_RETURN(write_plan_new(c, a, layout, &x->plan));
    for (size_t i = 0; i < x->plan->check_count; i++) {
        const struct expr *e = x->plan->checks[i].condition;

        x->checks_read_tables |= expr_effects(e, EFFECT_ROUTINE) != 0 &&
                                 expr_effects(e, EFFECT_STABLE | EFFECT_VOLATILE) != 0;
    }
    return STATUS_OK;
}

const char *target_table_name(const struct apply_target *t)
{
    return t->desc->name;
}

bool target_checks_read_tables(const struct apply_target *t)
{
    return t->checks_read_tables;
}

/* ---- leaves ---- */

/* SIZE_MAX for a dropped column. */
static size_t named_position(const struct leaf_table *l, size_t position)
{
    if (l->layout->desc->columns[position].dropped)
        return SIZE_MAX;
    return l->named != NULL ? l->named[position] : position;
}

static bool finds_identity(const struct apply_target *t, const struct leaf_table *l,
                           const struct index_layout *ix)
{
    bool finds = ix->desc->unique && ix->desc->state == INDEX_PUBLIC && ix->part_count > 0 &&
                 ix->predicate == NULL && !ix->is_outdated && !ix->may_be_stale;

    for (size_t i = 0; finds && i < ix->part_count; i++) {
        size_t position = (size_t)ix->parts[i].column - 1;

        finds = ix->parts[i].column > 0 && l->layout->desc->columns[position].not_null &&
                t->is_identity[named_position(l, position)];
    }
    return finds;
}

static void leaf_init(const struct apply_target *t, struct arena *a, struct write_target *write,
                      struct leaf_table *l)
{
    const struct table_layout *layout = table_layout_of(write_target_table(write));
    const struct table_desc   *desc = layout->desc;

    *l = (struct leaf_table){write, write_target_table(write), .layout = layout};
    if (l != &t->own)
        l->named = ARENA_ARRAY(a, size_t, desc->column_count);
    for (size_t i = 0; l->named != NULL && i < desc->column_count; i++)
        if (!desc->columns[i].dropped)
            l->named[i] = (size_t)table_column_by_name(t->desc, desc->columns[i].name)->number - 1;
    for (size_t i = 0; i < layout->index_count && l->index == NULL; i++)
        if (finds_identity(t, l, &layout->indexes[i]))
            l->index = &layout->indexes[i];
    l->is_key = l->index == &layout->indexes[0] && !table_has_regions(layout);
    for (size_t i = 0; write_fires_any(write) && i < desc->column_count; i++)
        if (!desc->columns[i].dropped && t->defaults[named_position(l, i)] == NULL)
            triggers_note_assigned(write, desc->columns[i].number);
}

static status route(struct apply_target *t, struct arena *a, const struct table_row *row,
                    struct leaf_table **out)
{
    struct write_member *m;

    *out = &t->own;
    if (!table_is_partitioned(t->desc))
        return STATUS_OK;
    TRY_RETURN(write_route(t->own.write, row, NULL, a, &m));
    if (m->state == NULL)
        leaf_init(t, a, m->target, m->state = ARENA_NEW(a, struct leaf_table));
    *out = m->state;
    return STATUS_OK;
}

/* A row of the leaf with the given values of `row`, and otherwise those of `old`, if any. */
static struct table_row leaf_row(const struct target_change *c, struct arena *a,
                                 const struct table_row *old)
{
    struct table_row out;

    table_row_init(c->leaf->layout, a, &out);
    for (size_t i = 0; i < c->leaf->layout->column_count; i++) {
        size_t at = named_position(c->leaf, i);

        if (at == SIZE_MAX)
            continue;
        if (old != NULL && !c->is_given[at]) { /* also for a move to another partition */
            c->row.values[at] = old->values[i];
            c->row.nulls[at] = old->nulls[i];
        }
        out.values[i] = c->row.values[at];
        out.nulls[i] = c->row.nulls[at];
    }
    return out;
}

/* ---- parsing ---- */

static status parse_value(const struct apply_target *t, struct arena *a, size_t position,
                          struct tuple_value v, datum *out)
{
    const struct type     *type = t->plan->layout->types[position];
    int32_t                typmod = t->desc->columns[position].typmod;
    SCOPED(buf) struct buf wide = {.heap = arena_heap(a)};

    if (recoder_is_on(&t->recoder)) {
        TRY_RETURN(v.form == TUPLE_TEXT
                       ? recode(&t->recoder, RECODE_IN, v.data, &wide)
                       : recode_binary(&t->recoder, RECODE_IN, type->oid, v.data, &wide));
        TRY_RETURN(arena_try_copy(a, buf_slice(&wide), &v.data));
    }
    if (v.form == TUPLE_TEXT) {
        TRY_RETURN(string_check(v.data));
        return type->input(t->c, a, type, v.data, typmod, out);
    }
    if (type->receive == NULL)
        return status_new(ST_UNDEFINED_FUNCTION, "no binary input function available for type %s",
                          type->name);
    return type->receive(t->c, a, type, v.data, typmod, out);
}

static status parse_tuple(const struct apply_target *t, struct arena *a, slice tuple,
                          struct table_row *row, bool *is_given)
{
    struct tuple_value v;

    TRY_RETURN(arena_try_copy(a, tuple, &tuple));
    table_row_init(t->plan->layout, a, row);
    for (const size_t *at = t->positions; tuple_take(&tuple, &v); at++) {
        is_given[*at] = v.form != TUPLE_UNCHANGED;
        row->nulls[*at] = v.form == TUPLE_NULL || v.form == TUPLE_UNCHANGED;
        if (!row->nulls[*at])
            TRY_RETURN(parse_value(t, a, *at, v, &row->values[*at]));
    }
    return STATUS_OK;
}

static status fill_defaults(const struct apply_target *t, struct arena *a, struct table_row *row)
{
    for (size_t i = 0; i < t->desc->column_count; i++)
        if (t->defaults[i] != NULL)
            TRY_RETURN(eval_one(t->defaults[i], &(struct eval_row){0}, a, &row->values[i],
                                &row->nulls[i]));
    return STATUS_OK;
}

/* False: one of the values is null, so no row has them. */
static bool index_values(const struct target_change *c, datum *out)
{
    for (size_t i = 0; i < c->leaf->index->part_count; i++) {
        size_t at = named_position(c->leaf, (size_t)c->leaf->index->parts[i].column - 1);

        if (c->identity.nulls[at])
            return false;
        out[i] = c->identity.values[at];
    }
    return true;
}

static const bool no_nulls[INDEX_KEY_PARTS_MAX];

static status prepare_lookup(struct target_change *c, struct arena *a)
{
    enum publish_action    action = c->kind == CHANGE_UPDATE ? PUBLISH_UPDATE : PUBLISH_DELETE;
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};
    struct leaf_table     *l = c->leaf;
    datum                  parts[INDEX_KEY_PARTS_MAX];

    ASSERT(c->kind != CHANGE_INSERT);
    if (l->index == NULL && !c->target->has_full_identity)
        return status_hint(
            status_new(ST_INVALID_TABLE_DEFINITION,
                       "logical replication target relation \"%s\" has no unique index on NOT NULL "
                       "columns of the publisher's replica identity",
                       l->layout->desc->name),
            "Add such an index, and run ALTER SUBSCRIPTION ... ENABLE.");
    if (!l->is_checked[action])
        TRY_RETURN(publications_check(c->target->c->catalog, l->layout->desc, action));
    l->is_checked[action] = true;
    if (l->is_key && index_values(c, parts))
        table_encode_parts(l->index, parts, no_nulls, l->index->part_count, &key, NULL);
    c->identity.key = arena_copy(a, buf_slice(&key));
    return STATUS_OK;
}

status target_prepare(struct apply_target *t, const struct change_group *g,
                      const struct stream_change *c, struct target_change *out)
{
    struct arena        *a = g->arena;
    struct write_target *write;

    ASSERT(g->number != 0 && g->writes != NULL);
    ASSERT(c->kind == CHANGE_INSERT || c->kind == CHANGE_UPDATE || c->kind == CHANGE_DELETE);
    become_owner(t);
    if (t->group != g->number) {
        TRY_RETURN(write_target_open(g->writes, t->plan, &write));
        leaf_init(t, a, write, &t->own);
        t->group = g->number;
    }
    *out =
        (struct target_change){t, c->kind, .is_given = ARENA_ARRAY(a, bool, t->desc->column_count)};
    if (c->before.size > 0)
        TRY_RETURN(parse_tuple(t, a, c->before, &out->identity, out->is_given));
    TRY_RETURN(parse_tuple(t, a, c->after, &out->row, out->is_given));
    if (c->before.size == 0)
        out->identity = out->row;
    if (c->kind == CHANGE_INSERT)
        TRY_RETURN(fill_defaults(t, a, &out->row));
    TRY_RETURN(route(t, a, &out->identity, &out->leaf));
    return c->kind != CHANGE_INSERT ? prepare_lookup(out, a) : STATUS_OK;
}

bool target_ends_group(const struct target_change *c)
{
    return c->target->checks_read_tables || write_fires_any(c->leaf->write);
}

/* ---- finding the old row ---- */

void target_expect(const struct target_change *c)
{
    struct txn_expected_lock how;

    if (c->identity.key.size == 0 || !table_is_remote(c->leaf->table))
        return;
    how = table_row_lock(c->leaf->table, LOCK_UPDATE);
    table_expect_lock(c->leaf->table, c->leaf->index, c->identity.key, &how);
}

/* Such as 1.5 and 1.50. */
static bool are_equal(const struct type *t, datum a, datum b)
{
    return table_same_image(t, a, b) || (t->compare != NULL && t->compare(a, b) == 0);
}

static bool has_identity(const struct target_change *c, const struct table_row *row,
                         bool (*match)(const struct type *t, datum a, datum b))
{
    for (size_t i = 0; i < c->leaf->layout->column_count; i++) {
        size_t at = named_position(c->leaf, i);

        if (at != SIZE_MAX && c->target->is_identity[at] &&
            (row->nulls[i] != c->identity.nulls[at] ||
             (!row->nulls[i] &&
              !match(c->leaf->layout->types[i], row->values[i], c->identity.values[at]))))
            return false;
    }
    return true;
}

/* An identical row is preferred to an equal one. */
static status scan_rows(struct target_change *c, struct arena *a, struct txn_cursor *cursor)
{
    SCOPED(arena) struct arena *scratch = arena_new(arena_heap(a), arena_account(a));
    const struct table_layout  *l = c->leaf->layout;
    struct table_row            row;
    slice                       key, value;

    do {
        TRY_RETURN(sql_maybe_yield(c->target->c));
        TRY_RETURN(txn_cursor_next(cursor, &key, &value));
        arena_reset(scratch);
        table_row_init(l, scratch, &row);
        TRY_RETURN(
            table_decode_at(c->leaf->table, cursor, l->indexes, scratch, key, value, NULL, &row));
        if (c->identity.key.size == 0 && has_identity(c, &row, are_equal))
            c->identity.key = arena_copy(a, row.key);
    } while (!has_identity(c, &row, table_same_image));
    c->identity.key = arena_copy(a, row.key);
    return STATUS_OK;
}

/* Set identity.key, or return NO_DATA. */
static status find_key(struct target_change *c, struct arena *a)
{
    const struct leaf_table *l = c->leaf;
    datum                    parts[INDEX_KEY_PARTS_MAX];
    struct txn_cursor       *cursor;
    bool                     found = false;
    status                   st;

    TRY_RETURN(txn_flush_locks(c->target->c->txn));
    txn_step_within_statement(c->target->c->txn); /* to see the group's earlier writes */
    if (l->index != NULL) {
        if (index_values(c, parts))
            TRY_RETURN(table_find_unique(l->table, l->index, parts, no_nulls, a, &c->identity.key,
                                         &found));
        return found ? STATUS_OK : STATUS_NO_DATA;
    }
    TRY_RETURN(
        table_scan_open(l->table, &(struct table_scan){.index = l->layout->indexes}, &cursor));
    st = scan_rows(c, a, cursor);
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA && c->identity.key.size > 0 ? STATUS_OK : st;
}

static status lock_old(struct target_change *c, struct arena *a, struct table_row *old)
{
    bool           was_found = c->identity.key.size == 0;
    struct txn_row lock;

    if (was_found)
        TRY_RETURN(find_key(c, a));
    table_row_init(c->leaf->layout, a, old);
    TRY_RETURN(
        table_get_for(c->leaf->table, c->identity.key, LOCK_UPDATE, LOCK_WAIT, a, old, &lock));
    if (was_found && lock.changed)
        return txn_concurrent_update(!lock.found);
    return lock.found ? table_fetch(c->leaf->table, a, NULL, old) : STATUS_NO_DATA;
}

/* ---- writing ---- */

static status counted(const struct target_change *c, enum counter which, status st)
{
    struct catalog_view *v = c->target->c->catalog;
    struct counted       table = counted_relation(v, c->leaf->layout->desc, 0);

    counters_of(&table)[which]++;
    catalog_note_changes(v, table.oid, 1, (which == COUNT_INSERTED) - (which == COUNT_DELETED));
    return st;
}

static void keep_generated(const struct target_change *c, struct table_row *row)
{
    for (size_t i = 0; c->kind == CHANGE_INSERT && i < c->leaf->layout->column_count; i++) {
        size_t at = named_position(c->leaf, i);

        if (at != SIZE_MAX && c->leaf->layout->desc->columns[i].generated_stored &&
            c->is_given[at]) {
            row->values[i] = c->row.values[at];
            row->nulls[i] = c->row.nulls[at];
        }
    }
}

/* Insert the row, or replace `old`. */
static status put_row(const struct target_change *c, struct arena *a, const struct table_row *old,
                      struct table_row row)
{
    struct write_target *w = c->leaf->write;
    bool                 proceeds = true;

    TRY_RETURN(triggers_before_row(w, old, &row, a, &proceeds));
    if (!proceeds)
        return STATUS_OK;
    TRY_RETURN(write_generate(w, a, &row));
    keep_generated(c, &row);
    TRY_RETURN(write_check_row(w, a, &row, NULL));
    TRY_RETURN(write_row_fits(w, &row, a, &proceeds));
    if (!proceeds)
        return write_row_misfits(w, &row, NULL);
    return old != NULL ? counted(c, COUNT_UPDATED, write_update(w, old, &row))
                       : counted(c, COUNT_INSERTED, write_insert(w, &row));
}

static status delete_row(const struct target_change *c, struct arena *a,
                         const struct table_row *old)
{
    bool proceeds = true;

    TRY_RETURN(triggers_before_row(c->leaf->write, old, NULL, a, &proceeds));
    return proceeds ? counted(c, COUNT_DELETED, write_delete(c->leaf->write, old)) : STATUS_OK;
}

status target_write(const struct change_group *g, struct target_change *c)
{
    struct arena      *a = g->scratch;
    struct table_row   old, row;
    struct leaf_table *to;

    ASSERT(c->target->group == g->number); /* its leaf is open only in that group */
    arena_reset(a);
    become_owner(c->target);
    if (c->kind == CHANGE_INSERT)
        return put_row(c, a, NULL,
                       c->leaf->named != NULL || c->target->plan->generated_count > 0
                           ? leaf_row(c, a, NULL)
                           : c->row);
    TRY_RETURN(lock_old(c, a, &old));
    if (c->kind == CHANGE_DELETE)
        return delete_row(c, a, &old);
    row = leaf_row(c, a, &old);
    TRY_RETURN(route(c->target, g->arena, &c->row, &to));
    if (to == c->leaf)
        return put_row(c, a, &old, row);
    TRY_RETURN(delete_row(c, a, &old));
    c->leaf = to;
    return put_row(c, a, NULL, leaf_row(c, a, NULL));
}
