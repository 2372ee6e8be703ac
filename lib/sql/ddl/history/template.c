/* CREATE DATABASE ... TEMPLATE: runs the copier on one snapshot. It takes no lock in the
 * template. */
#include "env/env.h"
#include "sql/access/historical_access.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/catalog/history/purge.h"
#include "sql/catalog/database_traits.h"
#include "sql/catalog/named/routine.h"
#include "sql/catalog/statistics.h"
#include "sql/copier/losses.h"
#include "sql/ddl/regions.h"
#include "sql/ddl/history/undo.h"
#include "sql/statement/system_time.h"
#include "sql/types/text/keywords.h"

enum {
    /* How long the pin outlives a node that crashes. */
    PIN_US = 5 * 60 * 1000 * 1000,
    PAIRS_PER_RENEWAL = 1 << 14,
};

struct copying {
    const struct ddl    *d;
    uint32_t             template_owner; /* the current one */
    struct txn          *reader;
    struct catalog_view *past;
    struct descriptor   *objects; /* the first is the database */
    size_t               count;
    bool                 affects_large_objects;
    struct history_pin   pin;
    struct copier_source snapshot;
    uint64_t             pairs;
};

status template_check_right(const struct ddl *d, const struct database_desc *template)
{
    return template->is_template || access_has_role(d->v, d->c->user_oid, template->owner_oid)
               ? STATUS_OK
               : status_new(ST_INSUFFICIENT_PRIVILEGE, "permission denied to copy database \"%s\"",
                            template->name);
}

/* ---- the source: the snapshot, under a pin ---- */

static status renew_pin(struct copying *k)
{
    k->pin.until_us = env_wall_us(k->d->c->env) + PIN_US;
    return history_pin(catalog_view_txns(k->d->v), &k->pin);
}

struct visit {
    struct copying *copying;
    copier_pair_fn *fn;
    void           *arg;
};

static status take_pair(void *visit, slice key, slice value)
{
    const struct visit *v = visit;

    if (++v->copying->pairs % PAIRS_PER_RENEWAL == 0)
        TRY_RETURN(renew_pin(v->copying));
    return v->fn(v->arg, key, value);
}

static status scan(void *arg, slice start, slice end, copier_pair_fn *fn, void *fn_arg)
{
    struct copying *k = arg;

    return k->snapshot.scan(k->snapshot.arg, start, end, take_pair, &(struct visit){k, fn, fn_arg});
}

static status position(void *arg, const struct table_desc *sequence, struct sequence_position *out)
{
    const struct copying *k = arg;

    return k->snapshot.position(k->snapshot.arg, sequence, out);
}

static status copy_pinned(struct copying *k, bool is_past)
{
    const struct ddl      *d = k->d;
    struct copier_snapshot snapshot = {d->v, k->reader};
    struct copier_source   source = {scan, position, k};
    uint32_t              *copies;
    status                 st = k->pin.storage_count > 0 ? renew_pin(k) : STATUS_OK;

    k->snapshot = copier_source_of(&snapshot);
    if (st_ok(st))
        st = copier_copy(d->c, d->a, &source, k->objects, k->count, &copies);
    if (st_ok(st) && k->affects_large_objects)
        st = rights_fix_large_objects(d, copies[0], false);
    if (k->pin.storage_count > 0 && st_ok(st)) {
        catalog_guard_copy(d->v, &k->pin, !is_past);
    } else if (k->pin.storage_count > 0) {
        bool was = env_set_cancellable(d->c->env, false);

        st_clear(history_unpin(catalog_view_txns(d->v), k->pin.holder)); /* else it expires */
        (void)env_set_cancellable(d->c->env, was);
    }
    return st;
}

/* ---- what is copied ---- */

static status list_storage(struct copying *k, bool is_past)
{
    uint64_t *ids = ARENA_ARRAY(k->d->a, uint64_t, k->count);

    k->pin.storage_ids = ids;
    for (const struct descriptor *x = k->objects; x < k->objects + k->count; x++) {
        if (x->kind != OBJECT_TABLE || x->table->kind != RELATION_TABLE)
            continue;
        ids[k->pin.storage_count++] = x->table->storage_id;
        if (!is_past)
            continue;
        status st = history_check(catalog_view_txns(k->d->v), x->table->storage_id, k->pin.ts);

        if (!st_ok(st))
            return status_wrap(st, "cannot copy table \"%s\"", x->table->name);
    }
    return STATUS_OK;
}

/* A historical view has no statistics for a table that has been dropped or rewritten since. */
static status add_old_statistics(struct copying *k)
{
    for (size_t i = 0, count = k->count; i < count; i++) {
        const struct descriptor *x = &k->objects[i];

        if (x->kind != OBJECT_TABLE || x->table->kind != RELATION_TABLE ||
            catalog_statistics(k->past, x->oid) != NULL)
            continue;
        TRY_RETURN(
            catalog_read(k->d->v, k->reader, OBJECT_STATISTICS, x->oid, &k->objects[k->count]));
        k->count += k->objects[k->count].any != NULL;
    }
    return STATUS_OK;
}

/* ---- privileges ---- */

static status refuse_past(const struct copying *k, struct descriptor x, const char *why)
{
    return status_detail(status_new(ST_INSUFFICIENT_PRIVILEGE,
                                    "permission denied to copy the history of database \"%s\"",
                                    catalog_own_database(k->past)->name),
                         "It has %s, %s.", descriptor_label(k->d, x), why);
}

static status check_past_session(const struct copying *k)
{
    catalog_view_follow(k->past, k->d->v);
    status st = access_check_past_session(k->past, k->d->c);

    catalog_view_follow(k->past, NULL);
    return st;
}

/* The statement's view would resolve pg_database_owner to the owner of the session's database. */
static status check_owner(const struct copying *k, struct descriptor x, uint32_t then,
                          uint32_t today)
{
    uint32_t user = k->d->c->user_oid;

    if (access_has_role(k->past, user, then) &&
        access_has_role(k->d->v, user,
                        today == OID_ROLE_DATABASE_OWNER ? k->template_owner : today))
        return STATUS_OK;
    return refuse_past(k, x, "which you must own both at that time and today");
}

/* The copy has old rows under old definitions and policies, so its creator must be able to read all
 * of them in the template. `last` is the current version of the relation, or its last version if it
 * was dropped. */
static status check_relation(const struct copying *k, struct descriptor x,
                             const struct table_desc *last)
{
    const struct ddl         *d = k->d;
    const struct schema_desc *then = catalog_peek_schema(k->past, x.table->schema_oid), *today;

    if (access_is_superuser(d->v, d->c->user_oid) || x.table->kind == RELATION_COMPOSITE)
        return STATUS_OK;
    if (x.table->is_internal)
        return status_detail(status_new(ST_INSUFFICIENT_PRIVILEGE,
                                        "permission denied to copy the history of database \"%s\"",
                                        catalog_own_database(k->past)->name),
                             "It has had large objects, whose history only a superuser may copy.");
    TRY_RETURN(
        check_owner(k, x, x.table->owner_oid, last != NULL ? last->owner_oid : OID_ROLE_BOOTSTRAP));
    if (last != NULL && last->forces_row_security && policies_apply(d->v, d->c->user_oid, last))
        return refuse_past(k, x, "whose row-level security policies apply to you");
    today = last != NULL ? catalog_peek_schema(d->v, last->schema_oid) : NULL;
    return check_owner(k, (struct descriptor){OBJECT_SCHEMA, then->oid, {then}}, then->owner_oid,
                       today != NULL ? today->owner_oid : then->owner_oid);
}

/* The copy has the old body and the old grants. With them its creator could act as the routine's
 * owner, even outside the copy, because roles are cluster-wide. */
static status check_routine(const struct copying *k, struct descriptor x)
{
    if (!x.named->routine->is_security_definer || access_is_superuser(k->d->v, k->d->c->user_oid) ||
        access_has_role(k->d->v, k->d->c->user_oid, x.named->owner_oid))
        return STATUS_OK;
    return refuse_past(k, x, "which is SECURITY DEFINER and belongs to another role");
}

/* A revoked grant must not become effective again when a historical copy is opened to other
 * roles. */
static status narrow(const struct copying *k, struct descriptor *x, size_t *narrowed)
{
    const struct ddl        *d = k->d;
    const struct table_desc *last = catalog_peek_table(d->v, x->oid);
    struct table_desc       *then = table_desc_copy(d->a, x->table, 0);

    if (last == NULL)
        TRY_RETURN(catalog_last_version(k->past, x->oid, &last));
    TRY_RETURN(check_relation(k, *x, last));
    /* REASSIGN OWNED accepted the relation as it was at that time, not its earlier indexes or
     * queries. */
    if (catalog_peek_role(d->v, then->owner_oid) == NULL)
        last = NULL;
    if (last == NULL)
        rights_reset(then, then->owner_oid);
    *narrowed += last == NULL || rights_narrow(d, then, last);
    x->table = then;
    return STATUS_OK;
}

/* Narrower grants are not enough: the copy still has old views, dropped columns, and the old rows
 * that policies look up. */
static const struct acl *closed_acl(const struct ddl *d, uint32_t owner)
{
    return acl_remove(d->a, acl_default(d->a, ACL_ON_DATABASE, owner),
                      (struct acl_item){OID_ROLE_PUBLIC, owner, ACL_CONNECT});
}

/* Built-in objects reach beyond the copy: pg_authid has the current passwords in every database. So
 * they keep their current grants, and only the default privileges are historical. */
static struct acl_entries past_entries(const struct ddl *d, struct acl_entries then,
                                       struct acl_entries today)
{
    struct acl_entry *items = ARENA_ARRAY(d->a, struct acl_entry, then.count + today.count + 1);
    size_t            count = 0;

    for (size_t i = 0; i < today.count; i++)
        if (today.items[i].target.creator == 0)
            items[count++] = today.items[i];
    for (size_t i = 0; i < then.count; i++)
        if (then.items[i].target.creator != 0)
            items[count++] = then.items[i];
    return (struct acl_entries){count, items};
}

static void tell_closed(const struct ddl *d, const char *database)
{
    SCOPED(buf) struct buf name = {.heap = arena_heap(d->a)};
    status                 st = status_new(
                        ST_SUCCESS, "only its owner and superusers can connect to database \"%s\"", database);

    reg_quote_identifier(slice_cstr(database), &name);
    st = status_detail(st,
                       "A historical copy can show other roles data that is now hidden from them.");
    ddl_notice(d, status_hint(st, "To open it, use GRANT CONNECT ON DATABASE %s TO a role.",
                              buf_cstr(&name)));
}

static status fix_rights(struct copying *k, bool is_past)
{
    const struct ddl *d = k->d;
    size_t            narrowed = 0;

    for (struct descriptor *x = k->objects; x < k->objects + k->count; x++) {
        if (is_past && x->kind == OBJECT_TABLE)
            TRY_RETURN(narrow(k, x, &narrowed));
        if (is_past && x->kind == OBJECT_ROUTINE)
            TRY_RETURN(check_routine(k, *x));
        k->affects_large_objects |= rights_affect_large_objects(d, *x);
        TRY_RETURN(rights_drop_gone_roles(d, x, false));
        TRY_RETURN(sql_maybe_yield(d->c));
    }
    if (narrowed > 0)
        ddl_notice(d,
                   status_detail(status_new(ST_SUCCESS, "the copy lacks some historical grants"),
                                 "Relations with fewer grants or another owner: %zu.", narrowed));
    return STATUS_OK;
}

/* As in PostgreSQL, the template's own grants, settings and comment are not copied. Its default
 * privileges and the grants on built-in objects count as contents, and are copied. */
static status copy_past(struct copying *k, const struct database_desc *template, bool is_past,
                        struct database_desc database)
{
    const struct ddl           *d = k->d;
    const struct database_desc *then = catalog_own_database(k->past);
    size_t                      count;
    struct descriptor          *contents = catalog_list_contents(k->past, d->a, &count);

    if (then == NULL)
        return status_new(ST_UNDEFINED_DATABASE, "template database \"%s\" did not exist at %s",
                          template->name, system_time_text(d->c, d->a, k->pin.ts));
    TRY_RETURN(template_check_right(d, then));
    if (is_past)
        TRY_RETURN(check_past_session(k));
    if (!database_same_text(then, template)) /* a restore has replaced it */
        database_copy_text(&database, then);
    database.newest_dialect = MAX(database.newest_dialect, then->newest_dialect);
    database.oid = template->oid;
    database.entries = is_past ? past_entries(d, then->entries, template->entries) : then->entries;
    regions_inherit(&database, template);
    if (is_past)
        database.acl = closed_acl(d, database.owner_oid);
    k->objects = ARENA_ARRAY(d->a, struct descriptor, 2 * count + 1);
    k->objects[0] = (struct descriptor){OBJECT_DATABASE, database.oid, {&database}};
    k->count = 1;
    for (size_t i = 0; i < count; i++)
        if (named_kinds[contents[i].kind].is_never_copied)
            losses_warn_of_object(d->c, contents[i].named);
        else
            k->objects[k->count++] = contents[i];
    TRY_RETURN(list_storage(k, is_past));
    TRY_RETURN(fix_rights(k, is_past));
    if (is_past)
        TRY_RETURN(add_old_statistics(k));
    TRY_RETURN(copy_pinned(k, is_past));
    if (is_past)
        tell_closed(d, database.name);
    return STATUS_OK;
}

/* ---- the timestamp ---- */

/* A timestamp above every commit that any node has acknowledged. */
static status present_time(struct txn_system *txns, hlc_ts *out)
{
    struct txn *t;
    status      st;

    TRY_RETURN(txn_begin(txns, &(struct txn_options){.read_only = true}, &t));
    txn_set_certainty(t, TXN_ASK_OR_WAIT);
    st = txn_begin_queries(t);
    if (st_ok(st))
        *out = txn_read_ts(t);
    txn_free(t);
    return st;
}

status template_copy(const struct ddl    *d, const struct database_desc *template,
                     const PgQuery__Node *time, const struct database_desc *database)
{
    struct txn_system *txns = catalog_view_txns(d->v);
    struct copying     k = {.d = d, .template_owner = template->owner_oid};
    status             st;

    k.pin.holder = arena_printf(d->a, "CREATE DATABASE of transaction %llu",
                                (unsigned long long)txn_id(d->c->txn));
    TRY_RETURN(time != NULL ? ddl_historical_time(d, time, &k.pin.ts)
                            : present_time(txns, &k.pin.ts));
    TRY_RETURN(txn_begin(txns, &(struct txn_options){.as_of = k.pin.ts}, &k.reader));
    st = catalog_view_open(catalog_view_catalog(d->v), k.reader, template->oid, &k.past);
    if (st_ok(st))
        st = copy_past(&k, template, time != NULL, *database);
    catalog_view_close(k.past);
    txn_free(k.reader);
    return st;
}
