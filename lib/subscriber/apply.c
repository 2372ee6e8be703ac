#include "subscriber/apply.h"

#include "sql/catalog/named/publication.h"
#include "sql/catalog/partition.h"
#include "sql/catalog/replication/subscription.h"
#include "sql/catalog/trigger.h"
#include "sql/ddl/ddl.h"
#include "sql/knobs.h"
#include "sql/parse/parse.h"
#include "sql/statement/background.h"
#include "subscriber/subscriber_internal.h"
#include "txn/batch.h"

struct mapping {
    const struct table_desc *desc;
    const subscribed_table  *state;      /* NULL: not subscribed */
    struct apply_target     *target;     /* NULL before its first change */
    bool                     is_checked; /* against its pairing */
};

void applier_init(struct applier *x, struct sql_context *c, struct arena *a,
                  const struct umap *tables)
{
    *x = (struct applier){c, a, tables,
                          .group = {.arena = arena_new(arena_heap(a), c->account),
                                    .scratch = arena_new(arena_heap(a), c->account)},
                          .pending = arena_alloc(a, KNOB(APPLY_BATCH_ROWS) * sizeof *x->pending)};
    umap_init(&x->mappings, arena_heap(a));
}

void applier_scoped_end(struct applier *x)
{
    write_session_close(x->group.writes);
    arena_free(x->group.scratch);
    arena_free(x->group.arena);
    umap_deinit(&x->mappings);
}

/* ---- tables ---- */

status applier_find_table(struct catalog_view *v, const char *schema, const char *name,
                          const struct table_desc **out)
{
    TRY_RETURN(catalog_table_by_name(v, schema, name, out));
    if (*out == NULL)
        return status_hint(
            status_new(ST_UNDEFINED_TABLE,
                       "logical replication target relation \"%s.%s\" does not exist", schema,
                       name),
            "Create the table. An existing subscription then needs REFRESH PUBLICATION and "
            "ENABLE.");
    if (!table_is_publishable(*out))
        return status_new(ST_WRONG_OBJECT_TYPE,
                          "cannot use relation \"%s.%s\" as logical replication target", schema,
                          name);
    return STATUS_OK;
}

const char *applier_table_text(struct sql_context *c, struct arena *a, const struct table_desc *t)
{
    return arena_printf(a, "%s.%s", source_quote(a, '"', table_schema_name(c, t)),
                        source_quote(a, '"', t->name));
}

/* *out is NULL if the change is to be ignored. */
static status map(struct applier *x, const struct stream_change *c, const struct stream_relation *r,
                  struct mapping **out)
{
    struct mapping *m = umap_get(&x->mappings, r->serial);

    if (m == NULL) {
        m = ARENA_NEW(x->arena, struct mapping);
        x->c->user_oid = OID_ROLE_BOOTSTRAP;
        TRY_RETURN(applier_find_table(x->c->catalog, r->schema, r->name, &m->desc));
        if (x->follower != NULL)
            TRY_RETURN(pairing_check_table(x->follower, x->c, x->arena, c, r, m->desc));
        m->state = umap_get(x->tables, m->desc->oid);
        umap_put(&x->mappings, r->serial, m);
    }
    *out = m->state != NULL && c->commit_lsn >= m->state->lsn ? m : NULL;
    if (*out == NULL || m->is_checked || x->follower == NULL)
        return STATUS_OK;
    m->is_checked = true;
    return pairing_check_columns(x->follower, x->arena, c, r, m->desc);
}

/* ---- rows ---- */

static status about_table(status st, const char *name)
{
    return st_ok(st) ? st : status_wrap(st, "could not apply a change of table \"%s\"", name);
}

/* A skipped update would be a lost write in a database that must equal its source. */
static status check_missing_row(const struct applier *x, const struct target_change *c)
{
    if (c->kind != CHANGE_UPDATE || x->follower == NULL || !x->follower->record->compares_schemas)
        return STATUS_OK;
    status st =
        status_new(ST_WRONG_STATE, "table \"%s\" lacks a row that the publisher has updated",
                   target_table_name(c->target));

    return status_hint(status_context(st, "applying an UPDATE"),
                       "Insert the row here, and enable the subscription.");
}

static status write_pending(struct applier *x)
{
    for (size_t i = 0; i < x->pending_count; i++) {
        status st = target_write(&x->group, &x->pending[i]);

        ++*(st == STATUS_NO_DATA ? &x->missing_rows : &x->rows);
        TRY_RETURN(st != STATUS_NO_DATA ? st : check_missing_row(x, &x->pending[i]));
        if (st == STATUS_NO_DATA && x->lacks_rows == NULL)
            x->lacks_rows = arena_strdup(x->arena, target_table_name(x->pending[i].target));
        TRY_RETURN(sql_maybe_yield(x->c));
    }
    return STATUS_OK;
}

status applier_flush(struct applier *x)
{
    struct txn *t = x->c->txn;

    if (x->group.writes == NULL)
        return STATUS_OK;
    ASSERT(x->pending_count > 0);
    txn_expect_list(t);
    for (size_t i = 0; i < x->pending_count; i++)
        target_expect(&x->pending[i]);
    if (target_ends_group(&x->pending[x->pending_count - 1])) {
        TRY_RETURN(write_pending(x));
    } else {
        txn_defer_begin(t);
        TRY_RETURN(txn_defer_end(t, write_pending(x)));
    }
    TRY_RETURN(write_session_finish(x->group.writes));
    write_session_close(x->group.writes);
    x->group.writes = NULL;
    x->pending_count = 0;
    arena_reset(x->group.arena);
    return STATUS_OK;
}

static status add_row(struct applier *x, const struct stream_change *c)
{
    struct target_change *change;
    struct mapping       *m;

    ASSERT(c->relation_count == 1);
    TRY_RETURN(map(x, c, c->relations[0], &m));
    if (m == NULL)
        return STATUS_OK;
    if (m->target == NULL)
        TRY_RETURN(target_new(x->c, x->arena, m->desc, c->relations[0],
                              x->follower != NULL && x->follower->record->compares_schemas,
                              &m->target));
    if (target_checks_read_tables(m->target))
        TRY_RETURN(applier_flush(x));
    ASSERT(x->pending_count < KNOB(APPLY_BATCH_ROWS));
    ASSERT((x->pending_count == 0) == (x->group.writes == NULL));
    change = &x->pending[x->pending_count];
    if (x->group.writes == NULL) {
        background_step(x->c);
        x->group.writes = write_session_new(x->c, x->group.arena);
        x->group.number++;
    }
    TRY_RETURN(about_table(target_prepare(m->target, &x->group, c, change), m->desc->name));
    x->pending_count++;
    if (KNOB_REACHED(x->pending_count, APPLY_BATCH_ROWS) || target_ends_group(change) ||
        KNOB_REACHED(arena_size(x->group.arena), APPLY_GROUP_SIZE))
        return applier_flush(x);
    return STATUS_OK;
}

/* ---- TRUNCATE ---- */

/* The statement runs as the owner of the tables whose triggers it fires. */
static status note_trigger_owner(struct applier *x, const struct table_desc *root, uint32_t *owner)
{
    struct table_list all;

    TRY_RETURN(hierarchy_lock_all(x->c->catalog, x->arena, root, TABLE_LOCK_WRITE, &all));
    for (size_t i = 0; i < all.count; i++) {
        const struct table_desc *t = all.items[i];

        for (size_t k = 0; k < t->trigger_count; k++) {
            if (!(t->triggers[k].type & TRIGGER_TRUNCATE) ||
                !trigger_is_enabled(x->c, &t->triggers[k]))
                continue;
            if (*owner != 0 && *owner != t->owner_oid)
                return status_new(ST_FEATURE_NOT_SUPPORTED,
                                  "cannot apply a TRUNCATE that fires triggers of several owners");
            *owner = t->owner_oid;
        }
    }
    return STATUS_OK;
}

static status truncate_tables(struct applier *x, const struct stream_change *c)
{
    SCOPED(buf) struct buf sql = {.heap = arena_heap(x->arena)};
    struct parse_result    parsed;
    struct ddl_result      result;
    uint32_t               owner = 0;
    const char            *text;

    TRY_RETURN(applier_flush(x));
    for (size_t i = 0; i < c->relation_count; i++) {
        struct mapping *m;

        TRY_RETURN(map(x, c, c->relations[i], &m));
        if (m == NULL)
            continue;
        TRY_RETURN(note_trigger_owner(x, m->desc, &owner));
        buf_printf(&sql, "%s %s %s", sql.size == 0 ? "TRUNCATE" : ",",
                   table_is_partitioned(m->desc) ? "" : "ONLY",
                   applier_table_text(x->c, x->arena, m->desc));
    }
    if (sql.size == 0)
        return STATUS_OK;
    text =
        arena_printf(x->arena, "%s%s", buf_cstr(&sql),
                     c->truncate_options & TRUNCATED_RESTART_IDENTITY ? " RESTART IDENTITY" : "");
    ASSERT(x->pending_count == 0); /* they point into the old descriptors */
    umap_reset(&x->mappings);      /* the tables get new descriptors */
    TRY_RETURN(applier_check_deferred(x->c));
    target_become(x->c, x->arena, owner != 0 ? owner : OID_ROLE_BOOTSTRAP);
    TRY_RETURN(parse_statements_as(x->c, GRAMMAR_15, x->arena, slice_cstr(text), &parsed));
    return ddl_execute(x->c, x->arena, parsed.statements[0].node, text, &(struct ddl_hooks){0},
                       &result);
}

status applier_check_deferred(struct sql_context *c)
{
    background_step(c);
    TRY_RETURN(deferred_checks_run(c, c->deferred));
    return deferred_checks_set(c, NULL, 0, true);
}

status applier_add(struct applier *x, const struct stream_change *c)
{
    return c->kind == CHANGE_TRUNCATE ? truncate_tables(x, c) : add_row(x, c);
}
