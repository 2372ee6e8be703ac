/* UNDROP. Objects are recovered with their old OIDs and their old storage. So no row is copied, and
 * the ids in values and in other descriptors become valid again. */
#include "sql/ddl/history/undrop.h"

#include "retention/history.h"
#include "range/pb.h"
#include "sql/access/historical_access.h"
#include "sql/catalog/replication/statement_log.h"
#include "sql/catalog/statistics.h"
#include "sql/catalog/placement/storage_ids.h"
#include "sql/ddl/named/named.h"
#include "sql/ddl/history/rederive.h"
#include "sql/types/datetime/hlc_value.h"
#include "sql/ddl/hierarchy/hierarchy.h"

static uint64_t key_of(enum object_kind kind, uint32_t oid)
{
    return (uint64_t)kind << 32 | oid;
}

uint32_t descriptor_schema(struct descriptor x)
{
    return x.kind == OBJECT_TABLE         ? x.table->schema_oid
           : object_kind_is_named(x.kind) ? x.named->schema_oid
                                          : 0;
}

static uint32_t owner_of(struct descriptor x)
{
    return x.kind == OBJECT_TABLE      ? x.table->owner_oid
           : x.kind == OBJECT_SCHEMA   ? x.schema->owner_oid
           : x.kind == OBJECT_DATABASE ? x.database->owner_oid
                                       : x.named->owner_oid;
}

static status too_late(const char *label)
{
    return status_detail(status_new(ST_WRONG_STATE, "%s cannot come back", label),
                         "Its history has ended: the window has passed, the disk was full, or it "
                         "was purged. Or the transaction that dropped it had created it.");
}

/* ---- the DROP statements ---- */

static status read_deletion(struct undrop *u, struct deletion *x, hlc_ts committed)
{
    const struct ddl     *d = u->d;
    const journal_record *r = x->entry->record;
    struct descriptor     one;

    x->before = committed - 1;
    TRY_RETURN(as_of_open(d, x->before, &x->as_of));
    TRY_RETURN(history_protect(x->as_of.reader, HISTORY_CATALOG));
    for (size_t i = 0; i < r->n_images; i++) {
        TRY_RETURN(catalog_decode(d->v, pb_slice(r->images[i]), &one));
        as_of_override(d, &x->as_of, one);
    }
    x->removed = ARENA_ARRAY(d->a, struct descriptor, r->n_removed);
    for (size_t i = 0; i < r->n_removed; i++) {
        enum object_kind kind = journal_key_kind(r->removed[i]);
        uint32_t         oid = (uint32_t)r->removed[i];

        if (kind == OBJECT_ROLE || drops_find(&u->drops, kind, oid) != x->entry ||
            catalog_peek(d->v, kind, oid).any != NULL)
            continue;
        TRY_RETURN(as_of_get(d, &x->as_of, kind, oid, &one));
        if (one.any != NULL)
            x->removed[x->removed_count++] = one;
    }
    return STATUS_OK;
}

/* NO_DATA: its journal record has expired. */
static status open_deletion(struct undrop *u, const struct journal_entry *e, struct deletion **out)
{
    hlc_ts committed;

    *out = umap_get(&u->deletions, e->position);
    if (*out != NULL)
        return STATUS_OK;
    TRY_RETURN(journal_lock(u->d->v, e->position, &committed));
    *out = ARENA_NEW(u->d->a, struct deletion);
    (*out)->entry = e;
    umap_put(&u->deletions, e->position, *out);
    return read_deletion(u, *out, committed);
}

/* ---- choosing what to recover ---- */

struct revival *undrop_find(const struct undrop *u, enum object_kind kind, uint32_t oid)
{
    return umap_get(&u->by_key, key_of(kind, oid));
}

struct revival *undrop_find_object(const struct undrop *u, uint32_t oid)
{
    struct revival *r = undrop_find(u, OBJECT_TABLE, oid);

    for (enum object_kind kind = OBJECT_TYPE; r == NULL && kind < OBJECT_KIND_END; kind++)
        r = undrop_find(u, kind, oid);
    return r;
}

struct revival *undrop_add(struct undrop *u, struct deletion *from, struct descriptor was)
{
    struct revival *r = ARENA_NEW(u->d->a, struct revival);

    *r = (struct revival){.was = was, .deletion = from};
    ARENA_GROW(u->d->a, u->revivals, u->count, u->capacity);
    u->revivals[u->count++] = r;
    umap_put(&u->by_key, key_of(was.kind, was.oid), r);
    for (size_t i = 0; was.kind == OBJECT_TABLE && i < was.table->index_count; i++)
        umap_put(&u->indexes, was.table->indexes[i].oid, r);
    return r;
}

static bool belongs_to(struct descriptor x, struct descriptor whole)
{
    if (object_kind_is_global(x.kind)) /* undrop_dependents() checks the other members */
        return whole.kind == OBJECT_DATABASE && !named_kinds[x.kind].is_never_copied;
    if (whole.kind == OBJECT_DATABASE || whole.kind == OBJECT_SCHEMA)
        return whole.kind == OBJECT_DATABASE || descriptor_schema(x) == whole.oid;
    if (x.kind == OBJECT_TABLE)
        return x.table->sequence.owner_table_oid == whole.oid;
    for (size_t i = 0; object_kind_is_named(x.kind) && i < x.named->need_count; i++)
        if (x.named->needs[i].is_part && x.named->needs[i].oid == whole.oid)
            return true;
    return false;
}

static void add_with_parts(struct undrop *u, struct deletion *from, struct descriptor whole)
{
    bool is_asked_for = u->count == 0;

    undrop_add(u, from, whole)->is_asked_for = is_asked_for;
    for (const struct descriptor *x = from->removed; x < from->removed + from->removed_count; x++)
        if (belongs_to(*x, whole) && undrop_find(u, x->kind, x->oid) == NULL)
            undrop_add(u, from, *x)->is_asked_for = is_asked_for;
}

static struct descriptor removed_by(const struct deletion *x, enum object_kind kind, uint32_t oid)
{
    for (size_t i = 0; i < x->removed_count; i++)
        if (x->removed[i].kind == kind && x->removed[i].oid == oid)
            return x->removed[i];
    return (struct descriptor){0};
}

/* Children that were dropped with their parent are recovered with it, each into its own schema. */
static void add_children(struct undrop *u, const struct revival *r)
{
    for (size_t i = 0; r->was.kind == OBJECT_TABLE && i < r->was.table->hierarchy.child_count;
         i++) {
        uint32_t oid = r->was.table->hierarchy.children[i];

        if (undrop_find(u, OBJECT_TABLE, oid) == NULL &&
            removed_by(r->deletion, OBJECT_TABLE, oid).any != NULL)
            add_with_parts(u, r->deletion, removed_by(r->deletion, OBJECT_TABLE, oid));
        struct revival *child = undrop_find(u, OBJECT_TABLE, oid);

        if (child != NULL)
            child->is_below_asked |= r->is_asked_for || r->is_below_asked;
    }
}

/* ---- a copy under another name ---- */

static bool has_new_name(const struct undrop *u)
{
    struct descriptor first = u->revivals[0]->was;

    if (first.kind != OBJECT_TABLE)
        return first.kind == OBJECT_SCHEMA && !ddl_equal(first.schema->name, u->name);
    return !ddl_equal(first.table->name, u->name) ||
           (u->schema != first.table->schema_oid &&
            catalog_peek_schema(u->d->v, first.table->schema_oid) != NULL);
}

bool undrop_is_in_copy(const struct undrop *u, uint32_t table)
{
    const struct revival *r = undrop_find(u, OBJECT_TABLE, table);

    return u->is_copy && r != NULL && (r->is_asked_for || r->is_below_asked);
}

/* A write to the copy must change no other table, and its old grants may have been revoked from the
 * table that has replaced it. undrop_dependents() omits the other links. */
static void isolate(const struct undrop *u, struct revival *r)
{
    if (r->was.kind != OBJECT_TABLE || !undrop_is_in_copy(u, r->was.oid))
        return;
    struct table_desc *t = table_desc_copy(u->d->a, r->was.table, 0);

    table_isolate(u->d->a, t);
    r->was.table = t;
}

/* ---- dependencies ---- */

/* The target's dependencies are recovered too. A schema that was dropped with it is recovered as a
 * whole. */
static status add_need(struct undrop *u, struct deletion *from, struct descriptor x)
{
    const struct ddl *d = u->d;
    struct descriptor schema = removed_by(from, OBJECT_SCHEMA, descriptor_schema(x));

    if (u->revivals[0]->was.kind == OBJECT_SCHEMA && from == u->revivals[0]->deletion &&
        schema.any != NULL)
        x = schema;
    if (!access_has_role(d->v, d->c->user_oid, owner_of(x)))
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "must be owner of dropped %s, which %s needs",
                          descriptor_label(d, x), descriptor_label(d, u->revivals[0]->was));
    ddl_notice(d, status_new(ST_SUCCESS, "undrop cascades to %s", descriptor_label(d, x)));
    add_with_parts(u, from, x);
    return STATUS_OK;
}

static status provide(void *arg, uint32_t oid, struct descriptor *out)
{
    struct undrop   *u = arg;
    struct deletion *from;

    *out = (struct descriptor){0};
    if (undrop_find_object(u, oid) == NULL)
        TRY_RETURN(provide_existing((void *)(uintptr_t)u->d, oid, out));
    for (enum object_kind kind = OBJECT_TABLE; kind < OBJECT_KIND_END; kind++) {
        const struct journal_entry *e = drops_find(&u->drops, kind, oid);

        if (undrop_find_object(u, oid) != NULL || out->any != NULL || e == NULL ||
            (kind != OBJECT_TABLE && !object_kind_is_named(kind)))
            continue;
        status st = open_deletion(u, e, &from);

        if (st == STATUS_NO_DATA)
            continue;
        TRY_RETURN(st);
        if (removed_by(from, kind, oid).any != NULL)
            TRY_RETURN(add_need(u, from, removed_by(from, kind, oid)));
    }
    if (undrop_find_object(u, oid) != NULL)
        *out = undrop_find_object(u, oid)->was;
    return STATUS_OK;
}

/* ---- names ---- */

static status with_as_hint(status st)
{
    return st_ok(st)
               ? st
               : status_hint(
                     st, "Rename that one first. UNDROP ... AS new_name gives only a copy, without "
                         "triggers, rules, grants, or foreign keys to or from other tables.");
}

/* Its former schema, or else the schema that now has that name. *out is 0 if there is neither. */
static status find_old_schema(struct undrop *u, struct deletion *from, uint32_t oid, uint32_t *out,
                              const char **name)
{
    const struct schema_desc *now = catalog_peek_schema(u->d->v, oid);
    struct descriptor         then;

    *name = "";
    if (now == NULL && undrop_find(u, OBJECT_SCHEMA, oid) == NULL) {
        TRY_RETURN(as_of_get(u->d, &from->as_of, OBJECT_SCHEMA, oid, &then));
        *name = then.any != NULL ? then.schema->name : "";
        TRY_RETURN(catalog_schema_by_name(u->d->v, *name, &now));
        oid = now != NULL ? now->oid : 0;
    }
    *out = oid;
    return STATUS_OK;
}

static status lacks_schema(const struct ddl *d, struct descriptor x, const char *schema)
{
    return status_hint(status_new(ST_UNDEFINED_SCHEMA, "schema \"%s\" of dropped %s does not exist",
                                  schema, descriptor_label(d, x)),
                       "UNDROP or create the schema first.");
}

/* A part follows its table only if they shared a schema. *is_new: the schema is recovered too, so
 * all names are free. */
static status choose_schema(struct undrop *u, const struct revival *r, uint32_t *out, bool *is_new)
{
    const struct ddl *d = u->d;
    const char       *name = "";

    *out = u->schema;
    if (u->schema == 0 || !r->is_asked_for ||
        descriptor_schema(r->was) != descriptor_schema(u->revivals[0]->was))
        TRY_RETURN(find_old_schema(u, r->deletion, descriptor_schema(r->was), out, &name));
    if (*out == 0)
        *out = u->schema;
    if (*out == 0)
        return lacks_schema(d, r->was, name);
    *is_new = undrop_find(u, OBJECT_SCHEMA, *out) != NULL || *out == OID_SCHEMA_PG_CATALOG;
    if (*is_new)
        return STATUS_OK;
    TRY_RETURN(ddl_check(d, ACL_ON_SCHEMA, *out, ACL_CREATE));
    return ddl_lock_schema(d, *out, name);
}

static status place_relation(struct undrop *u, const struct revival *r, struct table_desc *t)
{
    const struct ddl *d = u->d;
    bool              is_new, is_first = r == u->revivals[0];
    status            st;

    TRY_RETURN(choose_schema(u, r, &t->schema_oid, &is_new));
    if (is_new)
        return STATUS_OK;
    if (t->kind == RELATION_SEQUENCE)
        return claim_free_name(d, OBJECT_TABLE, t->schema_oid, t->name, &t->name);
    t->name = is_first ? u->name : t->name;
    st = ddl_claim_relation(d, catalog_peek_schema(d->v, t->schema_oid), t->name, NULL);
    if (st_ok(st))
        st = type_claim_name(d, t->schema_oid, t->name);
    TRY_RETURN(is_first && strncmp(status_sqlstate(st), "42", 2) == 0 ? with_as_hint(st) : st);
    return claim_index_names(d, t, NULL);
}

static status place_named(struct undrop *u, const struct revival *r, struct named_desc *n)
{
    const struct ddl *d = u->d;
    uint32_t          taken = 0;
    bool              is_new;

    TRY_RETURN(choose_schema(u, r, &n->schema_oid, &is_new));
    if (u->revivals[0]->was.kind == OBJECT_DATABASE || (is_new && named_parent(n) == n->schema_oid))
        return STATUS_OK;
    if (n->kind == OBJECT_EXTENDED_STATISTICS)
        return claim_free_name(d, n->kind, n->schema_oid, n->name, &n->name);
    if (n->kind == OBJECT_TYPE)
        return type_claim_name(d, n->schema_oid, n->name);
    TRY_RETURN(catalog_claim_name(d->v, n->kind, named_parent(n), named_key(n), &taken));
    if (taken == 0)
        return STATUS_OK;
    return status_hint(
        status_new(ST_DUPLICATE_OBJECT, "%s already exists", descriptor_label(d, r->was)),
        "Drop the new one first, or recover the tables one by one with UNDROP TABLE.");
}

static status place_schema(const struct undrop *u, const struct revival *r, struct schema_desc *s)
{
    const struct ddl *d = u->d;
    uint32_t          taken, builtin;

    if (u->revivals[0]->was.kind == OBJECT_DATABASE)
        return STATUS_OK;
    TRY_RETURN(ddl_check(d, ACL_ON_DATABASE, s->database_oid, ACL_CREATE));
    if (r == u->revivals[0] && !ddl_equal(s->name, u->name)) {
        TRY_RETURN(schema_refuse_reserved(u->name));
        s->name = u->name;
        s->acl = acl_default(d->a, ACL_ON_SCHEMA, s->owner_oid);
    }
    TRY_RETURN(catalog_claim_name(d->v, OBJECT_SCHEMA, 0, s->name, &builtin));
    TRY_RETURN(catalog_claim_name(d->v, OBJECT_SCHEMA, s->database_oid, s->name, &taken));
    return taken == 0 && builtin == 0
               ? STATUS_OK
               : with_as_hint(
                     status_new(ST_DUPLICATE_SCHEMA, "schema \"%s\" already exists", s->name));
}

static status place_database(const struct undrop *u, struct database_desc *b)
{
    uint32_t taken;

    b->name = u->name;
    TRY_RETURN(database_need_create(u->d, "undrop"));
    TRY_RETURN(catalog_claim_name(u->d->v, OBJECT_DATABASE, 0, b->name, &taken));
    return taken == 0 ? STATUS_OK
                      : status_hint(status_new(ST_DUPLICATE_DATABASE,
                                               "database \"%s\" already exists", b->name),
                                    "Rename that one first, or use UNDROP ... AS new_name.");
}

/* ---- data ---- */

/* The storage that the table had before the transaction that dropped it. */
static uint64_t committed_storage(const struct deletion *from, const struct table_desc *t)
{
    const journal_record *record = from->entry->record;

    for (size_t i = 0; i < record->n_dropped; i++) {
        const journal_dropped *x = record->dropped[i];

        if (x->kind == OBJECT_TABLE && x->oid == t->oid)
            return x->storage_ids[x->n_storage_ids - 1];
    }
    return t->storage_id;
}

static bool was_readable(const struct ddl *d, const struct deletion *from,
                         const struct table_desc *t)
{
    status st = history_check(catalog_view_txns(d->v), committed_storage(from, t), from->before);
    bool   is_kept = st_ok(st);

    st_clear(st);
    return is_kept;
}

status undrop_hint_at_history(const struct ddl *d, const struct deletion *from,
                              const struct table_desc *t, status warning)
{
    if (t->kind != RELATION_TABLE || !access_has_role(d->v, d->c->user_oid, t->owner_oid) ||
        !was_readable(d, from, t))
        return warning;
    return status_hint(
        warning, "AS OF SYSTEM TIME '%s' reads the rows from before the transaction of the DROP.",
        hlc_to_text(d->a, from->before));
}

static status refuse_empty(const struct undrop *u, const struct revival *r, bool was_replaced)
{
    const struct ddl *d = u->d;
    status            st = status_new(
                   ST_WRONG_STATE, "%s cannot come back with its rows: %s", descriptor_label(d, r->was),
        was_replaced ? "the transaction that dropped it had truncated or rewritten it"
                                : "their history has ended");

    if (!was_replaced)
        return status_hint(st, "Add ALLOW EMPTY to recover it without them.");
    return status_hint(st,
                       "Add ALLOW EMPTY, and then run RESTORE TABLE ... TO SYSTEM TIME '%s' to get "
                       "the rows from before that transaction.",
                       hlc_to_text(d->a, r->deletion->before));
}

/* Storage that a transaction both creates and drops is never retained. So a table that the
 * transaction had truncated or rewritten has no rows, and its earlier rows are in its history. A
 * materialized view without rows refuses queries until it is refreshed. */
static status take_rows_back(const struct undrop *u, struct revival *r)
{
    const struct ddl        *d = u->d;
    const struct table_desc *t = r->was.table;
    bool                     was_replaced;
    status                   st;

    if (r->was.kind != OBJECT_TABLE || t->kind != RELATION_TABLE)
        return STATUS_OK;
    st = history_unretire(d->c->txn, t->storage_id);
    if (st != STATUS_NO_DATA)
        return st;
    r->has_lost_rows = true;
    was_replaced =
        committed_storage(r->deletion, t) != t->storage_id && was_readable(d, r->deletion, t);
    if (!was_replaced && r == u->revivals[0])
        return too_late(descriptor_label(d, r->was));
    if (table_is_partitioned(t))
        return STATUS_OK;
    if (!u->allows_empty && !relation_is_materialized(t))
        return refuse_empty(u, r, was_replaced);
    st = status_new(ST_SUCCESS, "%s comes back without its rows", descriptor_label(d, r->was));
    ddl_warning(d, undrop_hint_at_history(d, r->deletion, t, st));
    return STATUS_OK;
}

static status new_storage(const struct ddl *d, struct table_desc *t)
{
    uint32_t storage;

    TRY_RETURN(catalog_new_oid(d->v, &storage));
    t->storage_id = storage;
    return storage_id_settle(d->v, t);
}

/* The old storage of a sequence may be ahead by up to one reserve, so it is not reused. */
static status place_sequence(const struct ddl *d, const struct revival *r, struct table_desc *t)
{
    const journal_record *record = r->deletion->entry->record;

    for (size_t i = 0; i < record->n_positions; i++) {
        const Linera__Journal__Position *p = record->positions[i];

        if (p->oid != t->oid)
            continue;
        TRY_RETURN(new_storage(d, t));
        return sequence_put_position(d->v, t, (struct sequence_position){p->last, p->is_called});
    }
    return STATUS_OK;
}

/* Whether a foreign key between the two cannot have been violated. */
static bool come_back_together(const struct undrop *u, const struct revival *r, uint32_t table)
{
    const struct revival *other = undrop_find(u, OBJECT_TABLE, table);

    return other != NULL && other->deletion == r->deletion &&
           undrop_is_in_copy(u, r->was.oid) == undrop_is_in_copy(u, table) && !r->has_lost_rows &&
           !other->has_lost_rows && !table_is_in_hierarchy(r->was.table) &&
           !table_is_in_hierarchy(other->was.table);
}

struct reunion {
    const struct undrop  *u;
    const struct revival *r;
};

static const struct table_desc *find_relative(const void *arg, uint32_t oid)
{
    const struct reunion *x = arg;
    const struct revival *other = undrop_find(x->u, OBJECT_TABLE, oid);

    return other != NULL && other->deletion == x->r->deletion ? other->was.table : NULL;
}

/* A parent that was not dropped may have changed in any way, so the user must reattach the
 * table. */
static status keep_relatives(const struct undrop *u, const struct revival *r, struct table_desc *t)
{
    TRY_RETURN(hierarchy_keep(u->d, t, find_relative, &(struct reunion){u, r}));
    if (!u->is_for_restore && t->hierarchy.parent_count < r->was.table->hierarchy.parent_count)
        ddl_warning(u->d, status_hint(status_new(ST_SUCCESS, "%s comes back without its parent",
                                                 descriptor_label(u->d, r->was)),
                                      "Use ALTER TABLE ... %s.",
                                      r->was.table->hierarchy.is_partition ? "ATTACH PARTITION"
                                                                           : "INHERIT"));
    return STATUS_OK;
}

static void keep_sure_links(const struct undrop *u, const struct revival *r, struct table_desc *t)
{
    for (size_t i = t->constraint_count; i-- > 0;)
        if (t->constraints[i].kind == CONSTRAINT_FOREIGN &&
            !come_back_together(u, r, t->constraints[i].ref_table_oid))
            draft_remove_constraint(t, i);
    for (size_t i = t->inbound_count; i-- > 0;)
        if (!come_back_together(u, r, t->inbound[i].table_oid))
            draft_remove_inbound(t, t->inbound[i].constraint_oid);
    /* A sequence that another table needs may be recovered without its owning table. */
    if (undrop_find(u, OBJECT_TABLE, t->sequence.owner_table_oid) == NULL)
        t->sequence.owner_table_oid = (uint32_t)(t->sequence.owner_column = 0);
}

/* ---- putting ---- */

static status mark_undropped(const struct ddl *d, const struct revival *r, struct table_desc *t)
{
    struct descriptor committed;

    if (t->kind != RELATION_TABLE)
        return STATUS_OK;
    TRY_RETURN(catalog_read(d->v, r->deletion->as_of.reader, OBJECT_TABLE, t->oid, &committed));
    return statement_log_note_undrop(d->v, t, r->has_lost_rows, r->deletion->as_of.reader,
                                     committed.table);
}

static status draft_relation(struct undrop *u, const struct revival *r, struct descriptor *x)
{
    struct table_desc *t = table_desc_copy(u->d->a, x->table, 0);

    x->table = t;
    TRY_RETURN(mark_undropped(u->d, r, t));
    keep_sure_links(u, r, t);
    TRY_RETURN(keep_relatives(u, r, t));
    TRY_RETURN(place_relation(u, r, t));
    if (t->kind == RELATION_SEQUENCE)
        return place_sequence(u->d, r, t);
    t->is_unpopulated |= r->has_lost_rows && relation_is_materialized(t);
    return r->has_lost_rows ? new_storage(u->d, t) : STATUS_OK;
}

static status put_statistics(const struct ddl *d, const struct revival *r)
{
    struct descriptor statistics;

    if (r->was.kind != OBJECT_TABLE || r->was.table->kind != RELATION_TABLE || r->has_lost_rows)
        return STATUS_OK;
    TRY_RETURN(as_of_get(d, &r->deletion->as_of, OBJECT_STATISTICS, r->was.oid, &statistics));
    return statistics.any != NULL ? catalog_adopt(d->v, statistics, ADOPT_AGAIN) : STATUS_OK;
}

static status put(struct undrop *u, const struct revival *r)
{
    const struct ddl    *d = u->d;
    struct descriptor    x = r->was;
    struct schema_desc   schema;
    struct database_desc database;
    struct named_desc    named;

    TRY_RETURN(rights_drop_gone_roles(d, &x, false));
    if (x.kind == OBJECT_TABLE) {
        TRY_RETURN(draft_relation(u, r, &x));
    } else if (x.kind == OBJECT_SCHEMA) {
        schema = *x.schema;
        x.schema = &schema;
        TRY_RETURN(place_schema(u, r, &schema));
    } else if (x.kind == OBJECT_DATABASE) {
        database = *x.database;
        x.database = &database;
        TRY_RETURN(place_database(u, &database));
    } else {
        named = *x.named;
        x.named = &named;
        TRY_RETURN(place_named(u, r, &named));
    }
    TRY_RETURN(references_lock_roles(d->v, &u->roles, x));
    TRY_RETURN(catalog_adopt(d->v, x, ADOPT_AGAIN));
    return sql_maybe_yield(d->c);
}

/* Two statements may want the same object, under two names. */
static status reserve(const struct undrop *u, struct revival *r)
{
    const struct ddl *d = u->d;

    if (r == u->revivals[0] || u->revivals[0]->was.kind != OBJECT_DATABASE)
        TRY_RETURN(catalog_lock(d->v, r->was.kind, r->was.oid, true));
    if (catalog_peek(d->v, r->was.kind, r->was.oid).any != NULL)
        return status_new(ST_SERIALIZATION,
                          "could not serialize access due to a concurrent undrop of %s",
                          descriptor_label(d, r->was));
    return take_rows_back(u, r);
}

status undrop_put(struct undrop *u, struct revival *r)
{
    TRY_RETURN(reserve(u, r));
    TRY_RETURN(put(u, r));
    return put_statistics(u->d, r);
}

/* A table's own stored SQL contains its name only in whole-row references. */
static status follow_new_name(const struct undrop *u)
{
    const struct ddl *d = u->d;
    struct descriptor was = u->revivals[0]->was;

    if (was.kind != OBJECT_TABLE || ddl_equal(was.table->name, u->name))
        return STATUS_OK;
    struct table_desc *t = table_desc_copy(d->a, catalog_peek_table(d->v, was.oid), 0);
    struct table_desc  before = *table_desc_copy(d->a, t, 0);

    before.name = was.table->name;
    TRY_RETURN(rename_texts(d, &before, t));
    return catalog_put_table(d->v, t);
}

/* Between the read of the journal and the locks, another statement may have undropped an object,
 * changed it and dropped it again. Its storage would then no longer match its descriptor. */
static status confirm_journal(const struct undrop *u)
{
    struct drops now;
    status       st = drops_read(u->d->v, u->d->a, &now);

    for (size_t i = 0; st_ok(st) && i < u->count; i++) {
        const struct revival       *r = u->revivals[i];
        const struct journal_entry *e = drops_find(&now, r->was.kind, r->was.oid);

        if (e == NULL || e->position != r->deletion->entry->position)
            st = status_new(ST_SERIALIZATION,
                            "could not serialize access due to a concurrent drop of %s",
                            descriptor_label(u->d, r->was));
    }
    drops_deinit(&now);
    return st;
}

/* The tables of each DROP have the definitions of that time. A restore replaces the rows of the
 * first table. */
static status rederive_revivals(const struct undrop *u)
{
    uint32_t *oids = ARENA_ARRAY(u->d->a, uint32_t, u->count);
    uint64_t  position;
    void     *value;

    for (size_t at = 0; umap_next(&u->deletions, &at, &position, &value);) {
        struct deletion *from = value;
        size_t           count = 0;

        for (size_t i = u->is_for_restore ? 1 : 0; i < u->count; i++)
            if (u->revivals[i]->deletion == from && u->revivals[i]->was.kind == OBJECT_TABLE)
                oids[count++] = u->revivals[i]->was.oid;
        TRY_RETURN(rederive_tables(u->d, oids, count, 0));
        TRY_RETURN(large_objects_bring_back(u->d, &from->as_of, oids, count));
    }
    return STATUS_OK;
}

/* A role that has joined the owner's role since the DROP gets no earlier data. */
static status check_past_owner(const struct undrop *u, const struct revival *r)
{
    const struct ddl *d = u->d;
    struct descriptor first = u->revivals[0]->was;
    struct deletion  *from = r->deletion;

    if (access_is_superuser(d->v, d->c->user_oid) ||
        (r != u->revivals[0] &&
         (r->was.kind != OBJECT_TABLE || !access_has_role(d->v, d->c->user_oid, owner_of(r->was)))))
        return STATUS_OK;
    if (from->view == NULL) {
        TRY_RETURN(as_of_open_view(
            d, &from->as_of,
            first.kind == OBJECT_DATABASE ? first.oid : catalog_view_database(d->v), &from->view));
        TRY_RETURN(access_check_past_session(from->view, d->c));
    }
    if (access_had_role(from->view, d->c->user_oid, owner_of(r->was)))
        return STATUS_OK;
    return status_new(ST_INSUFFICIENT_PRIVILEGE, "must have been owner of %s when it was dropped",
                      descriptor_label(d, r->was));
}

static status bring_back(struct undrop *u)
{
    const struct ddl *d = u->d;
    bool              is_whole = u->revivals[0]->was.kind == OBJECT_DATABASE;

    for (size_t i = 0; i < u->count && !is_whole; i++) {
        add_children(u, u->revivals[i]);
        isolate(u, u->revivals[i]);
        TRY_RETURN(as_of_check_needs(d, &u->revivals[i]->deletion->as_of, u->revivals[i]->was,
                                     provide, u));
    }
    for (size_t i = 0; i < u->count; i++) {
        TRY_RETURN(check_past_owner(u, u->revivals[i]));
        TRY_RETURN(reserve(u, u->revivals[i]));
    }
    for (size_t i = 0; i < u->count; i++)
        TRY_RETURN(put(u, u->revivals[i]));
    for (size_t i = 0; i < u->count; i++) {
        TRY_RETURN(put_statistics(d, u->revivals[i]));
        if (!is_whole)
            TRY_RETURN(as_of_confirm_extensions(d, u->revivals[i]->was));
    }
    for (size_t i = 0; i < u->count; i++)
        if (rights_affect_large_objects(d, u->revivals[i]->was))
            TRY_RETURN(
                rights_fix_large_objects(d, u->revivals[i]->was.schema->database_oid, false));
    TRY_RETURN(follow_new_name(u));
    TRY_RETURN(undrop_dependents(u));
    TRY_RETURN(confirm_journal(u));
    return is_whole ? STATUS_OK : rederive_revivals(u);
}

/* ---- the statement ---- */

static enum object_kind kind_of(PgQuery__ObjectType type)
{
    return type == PG_QUERY__OBJECT_TYPE__OBJECT_TABLE    ? OBJECT_TABLE
           : type == PG_QUERY__OBJECT_TYPE__OBJECT_SCHEMA ? OBJECT_SCHEMA
                                                          : OBJECT_DATABASE;
}

/* Ranks candidates: objects that the user may recover, then expired ones, then those of other
 * roles. */
static int merit_of(const struct ddl *d, const struct dropped *x)
{
    return !access_has_role(d->v, d->c->user_oid, x->object->owner_oid) ? 1
           : x->until_us == 0                                           ? 2
                                                                        : 3;
}

static bool has_name(const journal_dropped *x, enum object_kind kind, const char *schema,
                     const char *name)
{
    return x->kind == kind && !x->is_materialized && ddl_equal(x->name, name) &&
           (schema == NULL || ddl_equal(x->schema, schema));
}

/* Only committed drops can be undone. An older object of that name is not what the user means. */
static status refuse_own_drop(const struct ddl *d, enum object_kind kind, const char *schema,
                              const char *name)
{
    for (const struct journal_note *n = journal_own_notes(d->v); n != NULL; n = n->before)
        for (size_t i = 0; i < n->record->n_dropped; i++)
            if (has_name(n->record->dropped[i], kind, schema, name))
                return status_hint(
                    status_new(kind == OBJECT_TABLE ? ST_UNDEFINED_TABLE : ST_UNDEFINED_SCHEMA,
                               "the DROP of \"%s\" is not committed: use ROLLBACK to undo it",
                               name),
                    "To recover an older object of this name, rename the newer one instead of "
                    "dropping it.");
    return STATUS_OK;
}

/* On a tie, *best stays; otherwise the newest wins. `schema` is NULL for objects outside
 * schemas. */
static status search(const struct undrop *u, enum object_kind kind, const char *schema,
                     const char *name, const struct dropped **best)
{
    for (size_t i = 0; i < u->drops.count; i++) {
        const struct dropped *x = &u->drops.items[i];

        if (has_name(x->object, kind, schema, name) &&
            (kind == OBJECT_DATABASE ||
             x->entry->record->database_oid == catalog_view_database(u->d->v)) &&
            (*best == NULL || merit_of(u->d, x) > merit_of(u->d, *best)))
            *best = x;
    }
    return refuse_own_drop(u->d, kind, schema, name);
}

static status find_dropped(const struct undrop *u, const struct own_syntax *s,
                           const struct dropped **out)
{
    const struct ddl *d = u->d;
    enum object_kind  kind = kind_of(s->object);
    const char       *noun = kind == OBJECT_TABLE    ? "table"
                             : kind == OBJECT_SCHEMA ? "schema"
                                                     : "database";
    const char *label = arena_printf(d->a, "%s \"%s\"", noun, s->name->relname), *schema = NULL;
    size_t      count;
    const char *const *path = catalog_view_search_path(d->v, &count);

    *out = NULL;
    if (kind == OBJECT_TABLE)
        TRY_RETURN(ddl_schema_name(d, s->name, &schema));
    if (kind != OBJECT_TABLE || schema != NULL)
        TRY_RETURN(search(u, kind, schema, s->name->relname, out));
    for (size_t i = 0; kind == OBJECT_TABLE && schema == NULL && i < count; i++)
        TRY_RETURN(search(u, kind, ddl_equal(path[i], "$user") ? d->c->user : path[i],
                          s->name->relname, out));
    if (*out == NULL)
        return status_hint(status_new(kind == OBJECT_TABLE    ? ST_UNDEFINED_TABLE
                                      : kind == OBJECT_SCHEMA ? ST_UNDEFINED_SCHEMA
                                                              : ST_UNDEFINED_DATABASE,
                                      "there is no dropped %s", label),
                           "linera_catalog.dropped lists what can come back.");
    if (merit_of(d, *out) == 1)
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "must be owner of dropped %s", label);
    return (*out)->until_us != 0 ? STATUS_OK : too_late(label);
}

/* A table stays in its schema unless the new name is qualified. */
static status choose_table_schema(struct undrop *u, const PgQuery__RangeVar *new_name)
{
    const struct revival     *r = u->revivals[0];
    const struct schema_desc *schema;
    const char               *name;

    if (new_name == NULL || !given(new_name->schemaname)) {
        TRY_RETURN(find_old_schema(u, r->deletion, r->was.table->schema_oid, &u->schema, &name));
        return u->schema != 0 ? STATUS_OK : lacks_schema(u->d, r->was, name);
    }
    TRY_RETURN(permanent_target_schema(u->d, new_name, &schema));
    u->schema = schema->oid;
    return STATUS_OK;
}

/* Make the object and its parts the first to be recovered. */
static status begin_with(struct undrop *u, const struct journal_entry *e, enum object_kind kind,
                         uint32_t oid, const char *name)
{
    struct deletion  *from = NULL;
    struct descriptor was = {0};
    status            st = e != NULL ? open_deletion(u, e, &from) : STATUS_NO_DATA;

    if (st_ok(st))
        was = removed_by(from, kind, oid);
    if (st != STATUS_NO_DATA)
        TRY_RETURN(st);
    if (was.any == NULL)
        return too_late(arena_printf(u->d->a, "\"%s\"", name));
    add_with_parts(u, from, was);
    return STATUS_OK;
}

static status run(struct undrop *u, const struct own_syntax *s)
{
    const struct dropped *x;

    TRY_RETURN(drops_read(u->d->v, u->d->a, &u->drops));
    TRY_RETURN(find_dropped(u, s, &x));
    TRY_RETURN(begin_with(u, x->entry, x->object->kind, x->object->oid, x->object->name));
    u->name = (s->new_name != NULL ? s->new_name : s->name)->relname;
    if (x->object->kind == OBJECT_TABLE)
        TRY_RETURN(choose_table_schema(u, s->new_name));
    u->allows_empty = s->allows_empty;
    u->is_copy = has_new_name(u);
    TRY_RETURN(bring_back(u));
    if (u->is_copy)
        ddl_notice(u->d, status_hint(status_new(ST_SUCCESS,
                                                "\"%s\" has no triggers, rules or grants, and no "
                                                "foreign keys to or from other tables",
                                                u->name),
                                     "Only an UNDROP under the old name recovers those."));
    return STATUS_OK;
}

static void undrop_init(struct undrop *u, const struct ddl *d)
{
    *u = (struct undrop){.d = d};
    umap_init(&u->deletions, arena_heap(d->a));
    umap_init(&u->by_key, arena_heap(d->a));
    umap_init(&u->indexes, arena_heap(d->a));
    umap_init(&u->lost, arena_heap(d->a));
    umap_init(&u->roles, arena_heap(d->a));
}

static void undrop_deinit(struct undrop *u)
{
    uint64_t position;
    void    *deletion;

    for (size_t at = 0; umap_next(&u->deletions, &at, &position, &deletion);) {
        catalog_view_close(((struct deletion *)deletion)->view);
        as_of_close(&((struct deletion *)deletion)->as_of);
    }
    drops_deinit(&u->drops);
    umap_deinit(&u->deletions);
    umap_deinit(&u->by_key);
    umap_deinit(&u->indexes);
    umap_deinit(&u->lost);
    umap_deinit(&u->roles);
}

status ddl_undrop(const struct ddl *d, const struct own_syntax *s)
{
    enum object_kind kind = kind_of(s->object);
    struct undrop    u;
    status           st;

    d->result->tag = kind == OBJECT_TABLE    ? "UNDROP TABLE"
                     : kind == OBJECT_SCHEMA ? "UNDROP SCHEMA"
                                             : "UNDROP DATABASE";
    undrop_init(&u, d);
    st = run(&u, s);
    undrop_deinit(&u);
    return st;
}

static status run_for_restore(struct undrop *u, const struct table_desc *then)
{
    const struct ddl        *d = u->d;
    const struct table_desc *was;

    TRY_RETURN(drops_read(d->v, d->a, &u->drops));
    TRY_RETURN(begin_with(u, drops_find(&u->drops, OBJECT_TABLE, then->oid), OBJECT_TABLE,
                          then->oid, then->name));
    was = u->revivals[0]->was.table;
    if (!access_has_role(d->v, d->c->user_oid, was->owner_oid))
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "must be owner of dropped table \"%s\"",
                          then->name);
    TRY_RETURN(choose_table_schema(u, NULL));
    TRY_RETURN(claim_free_name(d, OBJECT_TABLE, u->schema, was->name, &u->name));
    return bring_back(u);
}

status undrop_member(const struct ddl *d, const struct table_desc *then)
{
    struct undrop u;
    status        st;

    undrop_init(&u, d);
    u.is_for_restore = u.allows_empty = true; /* the restore brings the rows */
    st = run_for_restore(&u, then);
    undrop_deinit(&u);
    return st;
}
