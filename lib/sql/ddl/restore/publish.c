/* The last step of a restore: puts all descriptors in one transaction. */
#include "sql/catalog/database_traits.h"
#include "sql/catalog/history/journal.h"
#include "sql/catalog/placement/placement.h"
#include "sql/catalog/replication/standby.h"
#include "sql/catalog/statistics.h"
#include "sql/catalog/placement/storage_ids.h"
#include "sql/catalog/tenant.h"
#include "sql/copier/losses.h"
#include "sql/ddl/named/publication.h"
#include "sql/ddl/restore/internal.h"

enum { WARNINGS_MAX = 30, ORPHAN_WARNINGS_MAX = 20, ORPHAN_WARNING_SIZE_MAX = 32 << 10 };

/* ---- warnings ---- */

struct publishing {
    struct sql_context               c;
    struct arena                    *a;
    struct catalog_restore_warnings *warnings;
};

void catalog_restore_warn(struct catalog_restore_warnings *w, struct arena *a, const char *text)
{
    if (w->count > WARNINGS_MAX)
        return;
    char **texts = ARENA_ARRAY(a, char *, w->count + 1);

    for (size_t i = 0; i < w->count; i++)
        texts[i] = w->texts[i];
    texts[w->count] = arena_strdup(a, w->count < WARNINGS_MAX ? text : "there are more warnings");
    *w = (struct catalog_restore_warnings){texts, w->count + 1};
}

static void take_notice(struct sql_context *c, const char *severity, status st)
{
    struct publishing *p = CONTAINER_OF(c, struct publishing, c);

    (void)severity;
    if (c->frame == NULL) /* a function's messages may contain row values */
        catalog_restore_warn(p->warnings, p->a, status_message(st));
    st_clear(st);
}

/* One warning for each descriptor. The last one summarizes the rest, so that other warnings still
 * fit. */
static void warn_of_orphans(const struct catalog_restore *r, struct arena *a,
                            struct catalog_restore_warnings *w)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(a)};
    size_t                 unnamed = 0;

    for (size_t i = 0; i < r->salvage.finding_count; i++) {
        const struct salvage_finding *f = &r->salvage.findings[i];
        const struct item            *it = item_by_old(r, reference_to(f->kind), f->oid);

        if (r->scope == SCOPE_TABLE && (it == NULL || it->use != ITEM_BROUGHT))
            continue;
        if (text.size > 0 && f[-1].oid != f->oid && w->count + 1 < ORPHAN_WARNINGS_MAX) {
            catalog_restore_warn(w, a, buf_cstr(&text));
            buf_reset(&text);
        }
        if (text.size < ORPHAN_WARNING_SIZE_MAX)
            buf_printf(&text, "%s%s, and %s", text.size > 0 ? "; " : SALVAGE_WARNING_PREFIX,
                       salvage_describe(a, f), f->action);
        else
            unnamed++;
    }
    if (unnamed > 0)
        buf_printf(&text, "; there are %zu more changes", unnamed);
    if (text.size > 0)
        catalog_restore_warn(w, a, buf_cstr(&text));
}

/* ---- objects ---- */

struct sequence_position old_position(const struct catalog_restore *r, const struct table_desc *old)
{
    const struct sequence_position *p = umap_get(&r->positions, old->storage_id);

    return p != NULL ? *p : (struct sequence_position){.last = old->sequence.first};
}

status publish_object(struct catalog_restore *r, const struct ddl *d, const struct item *it,
                      struct descriptor x)
{
    struct umap locked;
    status      st;

    TRY_RETURN(rights_drop_gone_roles(d, &x, true));
    umap_init(&locked, arena_heap(d->a));
    st = references_lock_roles(d->v, &locked, x);
    umap_deinit(&locked);
    TRY_RETURN(st);
    TRY_RETURN(sql_maybe_yield(d->c));
    if (it->match != 0)
        return x.kind == OBJECT_SCHEMA ? catalog_put_schema(d->v, x.schema)
                                       : catalog_put_database(d->v, x.database);
    if (x.kind == OBJECT_TABLE && x.table->kind == RELATION_SEQUENCE)
        TRY_RETURN(sequence_put_position(d->v, x.table, old_position(r, it->old.table)));
    return catalog_adopt(d->v, x, has_rows(x) ? ADOPT_AGAIN : ADOPT_NEW); /* its rows are older */
}

/* Omits the samples of columns whose values contain ids. The next ANALYZE collects new ones. */
static status publish_statistics(struct catalog_restore *r, const struct ddl *d,
                                 const struct item *it)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(d->a), NULL);
    const struct table_desc    *t = it->new.table;
    struct table_statistics     s;
    struct descriptor           x;
    slice                       rewritten;
    size_t                      kept = 0;

    TRY_RETURN(references_rewrite(&r->references, a, it->statistics, &rewritten));
    TRY_RETURN(foreign_decode(a, rewritten, &x));
    if (x.kind != OBJECT_STATISTICS || x.oid != t->oid)
        return backup_damaged(it->old, "has the statistics of another table");
    s = *(const struct table_statistics *)x.any;
    for (size_t i = 0; i < s.column_count; i++) {
        const struct column_statistics *c = &s.columns[i];

        if (c->column >= 1 && (size_t)c->column <= t->column_count &&
            c->type == t->columns[c->column - 1].type && !type_holds_ids(type_by_oid(c->type)))
            s.columns[kept++] = *c;
    }
    s.column_count = kept;
    s.index_count = table_holds_ids(t) ? 0 : s.index_count;
    return catalog_adopt(d->v, (struct descriptor){OBJECT_STATISTICS, t->oid, {&s}}, ADOPT_NEW);
}

/* ---- databases ---- */

/* Sessions may be connected to it, so it keeps its OID. */
static status refuse_contents(const struct ddl *d, uint32_t database, const char *name,
                              uint32_t *schema)
{
    uint32_t           before = catalog_view_enter(d->v, database);
    size_t             count;
    struct descriptor *contents = catalog_list_contents(d->v, d->a, &count);

    (void)catalog_view_enter(d->v, before);
    *schema = 0;
    for (const struct descriptor *x = contents; count > 0; x++, count--) {
        if (x->kind != OBJECT_SCHEMA || !ddl_equal(x->schema->name, "public"))
            return status_hint(status_new(ST_DUPLICATE_DATABASE,
                                          "database \"%s\" already exists, and has %s", name,
                                          descriptor_label(d, *x)),
                               "Drop the database, or restore it under another name.");
        *schema = x->oid;
    }
    return STATUS_OK;
}

static status refuse_taken(const struct ddl *d, const struct item *it, const char *name)
{
    uint32_t taken;

    TRY_RETURN(catalog_claim_name(d->v, it->new.kind, descriptor_parent(it->new), name, &taken));
    return taken == it->match /* else the next attempt makes another plan */
               ? STATUS_OK
               : status_new(ST_SERIALIZATION,
                            "could not serialize access due to a concurrent change of \"%s\"",
                            name);
}

/* Its sessions would stay connected. */
static status refuse_other_tenant(const struct ddl *d, const struct item *it)
{
    const struct database_desc *now = catalog_peek_database(d->v, it->match);
    uint32_t                    tenant = catalog_tenant_of_database(d->v, now);

    if (tenant == 0 || tenant == catalog_tenant_of_role(d->v, it->new.database->owner_oid))
        return STATUS_OK;
    return status_hint(status_new(ST_DUPLICATE_DATABASE,
                                  "database \"%s\" already exists, and belongs to tenant \"%s\"",
                                  now->name, role_tenant(catalog_peek_role(d->v, now->owner_oid))),
                       "Drop the database, or restore it under another name.");
}

/* The lock on "public" waits for all objects that are being created in it. */
static status remove_conflicting(const struct catalog_restore *r, const struct ddl *d,
                                 const struct item *it, const char *name)
{
    uint32_t schema, again;

    TRY_RETURN(refuse_contents(d, it->match, name, &schema));
    TRY_RETURN(catalog_lock_for_update(d->v, OBJECT_DATABASE, it->match));
    if (schema != 0)
        TRY_RETURN(catalog_lock(d->v, OBJECT_SCHEMA, schema, true));
    TRY_RETURN(refuse_contents(d, it->match, name, &again));
    TRY_RETURN(refuse_other_tenant(d, it));
    if (again != schema)
        return status_new(ST_SERIALIZATION,
                          "could not serialize access due to a concurrent change of \"%s\"", name);
    if (schema == 0 || umap_has(&r->by_new, reference_key(REFERENCE_SCHEMA, schema)))
        return STATUS_OK;
    return catalog_remove(d->v, OBJECT_SCHEMA, schema);
}

status publish_database(struct catalog_restore *r, const struct ddl *d, const struct item *it)
{
    struct database_desc *b = ARENA_NEW(d->a, struct database_desc);

    *b = *it->new.database;
    b->name = r->into_database != NULL ? r->into_database : b->name;
    b->entries = roles_fix_entries(r, d, b->entries);
    if (it->match != 0)
        TRY_RETURN(remove_conflicting(r, d, it, b->name));
    TRY_RETURN(refuse_taken(d, it, b->name));
    return publish_object(r, d, it, (struct descriptor){OBJECT_DATABASE, b->oid, {b}});
}

static status publish_databases(struct catalog_restore *r, const struct ddl *d)
{
    for (const struct item *it = r->items; it < r->items + r->item_count; it++) {
        struct descriptor x = it->new;

        if (it->old.kind == OBJECT_ROLE)
            continue;
        if (x.kind == OBJECT_SCHEMA || x.kind == OBJECT_EXTENSION)
            TRY_RETURN(refuse_taken(d, it, descriptor_name(x)));
        TRY_RETURN(x.kind == OBJECT_DATABASE ? publish_database(r, d, it)
                                             : publish_object(r, d, it, x));
    }
    return STATUS_OK;
}

/* ---- the whole step ---- */

static status check_placement(const struct ddl *d, const struct table_desc *t)
{
    status st = placement_check(d->v, catalog_peek_database(d->v, t->database_oid), t);

    return st_ok(st) ? st
                     : status_hint(status_wrap(st, "cannot place table \"%s\"", t->name),
                                   "Add a node there, or restore with --without-placement.");
}

/* The table's definition and rows may need a dialect that its new database has never had. */
static status admit_dialect_of_table(const struct catalog_restore *r, const struct ddl *d)
{
    enum dialect         needed = r->database->old.database->newest_dialect;
    struct database_desc copy;

    if (needed <= catalog_traits(d->v).newest_dialect)
        return STATUS_OK;
    TRY_RETURN(catalog_lock_for_update(d->v, OBJECT_DATABASE, d->c->database_oid));
    if (catalog_own_database(d->v) == NULL)
        return status_new(ST_UNDEFINED_DATABASE, "database \"%s\" does not exist", d->c->database);
    copy = *catalog_own_database(d->v);
    copy.newest_dialect = needed;
    return catalog_put_database(d->v, &copy);
}

/* A refusal would leave no way to get the rows out of the backup. */
static void warn_of_old_ids(const struct ddl *d, const struct table_desc *t)
{
    status st = copier_check_old_ids(d->c, t);

    if (!st_ok(st))
        ddl_warning(d, status_new(ST_SUCCESS, "%s", status_message(st)));
    st_clear(st);
}

static status publish(struct catalog_restore *r, const struct ddl *d,
                      const struct catalog_restore_plan *plan, bool is_dry_run)
{
    TRY_RETURN(plan_follow(r, d, plan));
    warn_of_orphans(r, d->a, CONTAINER_OF(d->c, struct publishing, c)->warnings);
    TRY_RETURN(roles_publish(r, d));
    if (r->scope == SCOPE_TABLE) {
        d->c->database_oid = r->database->new.oid;
        d->c->database =
            r->into_database != NULL ? r->into_database : r->database->old.database->name;
        (void)catalog_view_enter(d->v, d->c->database_oid);
        TRY_RETURN(admit_dialect_of_table(r, d));
        d->c->settings.database = catalog_traits(d->v);
    }
    TRY_RETURN(r->scope == SCOPE_TABLE ? table_publish(r, d) : publish_databases(r, d));
    for (const struct item *it = r->items; it < r->items + r->item_count; it++) {
        if (it->use != ITEM_BROUGHT)
            continue;
        TRY_RETURN(check_types(it->new));
        if (is_dry_run && has_rows(it->new))
            TRY_RETURN(check_placement(d, it->new.table));
        if (has_rows(it->new))
            warn_of_old_ids(d, it->new.table);
        if (it->statistics.size > 0)
            TRY_RETURN(publish_statistics(r, d, it));
        if (!is_dry_run && rights_affect_large_objects(d, it->new))
            TRY_RETURN(rights_fix_large_objects(d, it->new.schema->database_oid, true));
        TRY_RETURN(sql_maybe_yield(d->c));
    }
    for (size_t i = 0; r->scope != SCOPE_TABLE && i < r->omitted_count; i++)
        if (r->scope == SCOPE_CLUSTER || r->omitted[i].named->database_oid == r->database->old.oid)
            losses_warn_of_object(d->c, r->omitted[i].named);
    if (r->scope != SCOPE_TABLE)
        return roles_publish_settings(r, d);
    TRY_RETURN(table_settle(r, d, is_dry_run));
    return replication_warn_of_restored(d, catalog_pin_table(d->v, r->table->new.oid));
}

/* `role` is NULL in a dry run. */
static status publish_as(struct catalog_restore *r, struct sql_context *c, struct arena *a,
                         const struct catalog_restore_plan *plan, const char *role,
                         struct catalog_restore_warnings *warnings)
{
    struct publishing p = {*c, a, warnings};
    struct ddl        d = {.c = &p.c, .a = a, .v = c->catalog, .text = ""};
    size_t            mark = catalog_change_mark(d.v);
    status            st;

    p.c.notice = take_notice;
    TRY_RETURN(catalog_view_validate(d.v));
    (void)ddl_act_as(&d, OID_ROLE_BOOTSTRAP);
    (void)standby_heed(d.v, true);
    st = publish(r, &d, plan, role == NULL);
    if (st_ok(st) && role != NULL) {
        p.c.user = role[0] != '\0' ? role : p.c.user;
        p.c.user_oid = catalog_find_name(d.v, OBJECT_ROLE, 0, p.c.user);
        st = journal_note(&p.c, mark, "RESTORE FROM BACKUP", false);
    }
    (void)catalog_view_enter(d.v, 0);
    return st;
}

status catalog_restore_publish(struct catalog_restore *r, struct sql_context *c, struct arena *a,
                               const struct catalog_restore_plan *plan, const char *role,
                               struct catalog_restore_warnings *warnings)
{
    txn_step(c->txn); /* make the rows of earlier steps visible */
    return publish_as(r, c, a, plan, role != NULL ? role : "", warnings);
}

status catalog_restore_begin(struct catalog_restore *r, struct sql_context *c, struct arena *a,
                             struct catalog_restore_plan *plan)
{
    txn_savepoint_id start;

    *plan = (struct catalog_restore_plan){.id_count = (uint32_t)r->defined_count + 1};
    TRY_RETURN(storage_ids_for_copies(c->catalog, plan->id_count, &plan->first_id));
    TRY_RETURN(txn_savepoint(c->txn, &start));
    TRY_RETURN(publish_as(r, c, a, plan, NULL, &(struct catalog_restore_warnings){0}));
    plan->fingerprint = r->fingerprint;
    TRY_RETURN(txn_rollback_to(c->txn, start));
    return txn_release(c->txn, start);
}
