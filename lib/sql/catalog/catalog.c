#include "cluster/loss.h"
#include "cluster/setting_read.h"
#include "sql/catalog/counters.h"
#include "sql/catalog/database_traits.h"
#include "sql/catalog/internal.h"

#include "env/store_thread.h"
#include "kv/catalog_lease.h"
#include "kv/global.h"
#include "range/keys.h"
#include "sql/catalog/history/adopt.h"
#include "sql/catalog/temporary.h"
#include "sql/catalog/history/catalog_snapshot.h"
#include "sql/catalog/cache/workers.h"
#include "sql/types/user.h"

/* Subspaces of /system that belong to the catalog. Formats: docs/reference/formats.md. */
enum {
    SYSTEM_DESCRIPTOR = LEASED_DESCRIPTORS, /* <kind> <oid>: a descriptor */
    SYSTEM_NAME = 0x11,                     /* <kind> <parent> <name>: the OID that has the name */
    SYSTEM_OIDS = 0x12,     /* counter: the last OID reserved, less OID_FIRST_USER - 1 */
    SYSTEM_SEQUENCE = 0x13, /* <storage id>: state of a sequence */
};

enum { OIDS_PER_RESERVATION = 64 };

static void key_begin(struct buf *b, uint8_t subspace)
{
    key_append_system(b);
    buf_put_u8(b, subspace);
}

void catalog_key_all_descriptors(struct buf *b)
{
    key_begin(b, SYSTEM_DESCRIPTOR);
}

void catalog_see_write(struct catalog *c, slice key)
{
    enum object_kind kind;
    uint32_t         oid;

    if (key.size > 0 && catalog_key_is_descriptor(key, &kind, &oid))
        c->invalidations++;
}

void catalog_key_descriptor(struct buf *b, enum object_kind kind, uint32_t oid)
{
    key_begin(b, SYSTEM_DESCRIPTOR);
    buf_put_u8(b, (uint8_t)kind);
    buf_put_ordered_u64(b, oid);
}

bool catalog_key_is_descriptor(slice key, enum object_kind *kind, uint32_t *oid)
{
    SCOPED(buf) struct buf prefix = {0};
    uint64_t               number;
    bool                   found;

    buf_init(&prefix, NULL);
    catalog_key_all_descriptors(&prefix);
    found = slice_starts_with(key, buf_slice(&prefix)) && key.size > prefix.size;
    if (found) {
        key = slice_from(key, prefix.size);
        *kind = (enum object_kind)(uint8_t)key.data[0];
        key = slice_from(key, 1);
        found = key_take_ordered_u64(&key, &number) && key.size == 0;
        *oid = found ? (uint32_t)number : 0;
    }
    return found;
}

void catalog_key_name(struct buf *b, enum object_kind kind, uint32_t parent, const char *name)
{
    key_begin(b, SYSTEM_NAME);
    buf_put_u8(b, (uint8_t)kind);
    buf_put_ordered_u64(b, parent);
    buf_append_cstr(b, name);
}

slice catalog_key_head(void)
{
    return leased_head();
}

void catalog_key_oids(struct buf *b)
{
    key_begin(b, SYSTEM_OIDS);
}

void catalog_key_sequence(struct buf *b, uint64_t storage_id)
{
    key_begin(b, SYSTEM_SEQUENCE);
    buf_put_ordered_u64(b, storage_id);
}

/* ---- the cache ---- */

void catalog_install(struct catalog *c, enum object_kind kind, uint32_t oid, struct object *o)
{
    uint64_t       key = object_key(kind, oid);
    struct object *before =
        o != NULL ? umap_put(&c->objects, key, o) : umap_remove(&c->objects, key);

    if (o != NULL || before != NULL)
        temp_note_change(c, o != NULL ? o : before, o == NULL);
    else if (kind == OBJECT_STATISTICS) /* catalog_announce_purge() */
        c->version_permanent = ++c->version_last;
    if (kind == OBJECT_TABLE && before != NULL && o == NULL)
        changes_forget(c, before, NULL);
    if (kind == OBJECT_TABLE && before != NULL && before->table->locality == LOCALITY_GLOBAL &&
        (o == NULL || o->table->locality != LOCALITY_GLOBAL ||
         o->table->storage_id != before->table->storage_id))
        kv_forget_global(txn_system_kv(c->txns), before->table->storage_id);
    if (kind == OBJECT_STATISTICS && (before != NULL || o != NULL))
        changes_forget(c, before, o);
    if (before != NULL)
        sequence_state_forget(c, before, o);
    /* catalog_put_role() tells the nodes sooner, but earlier releases did not. */
    if (kind == OBJECT_ROLE && o != NULL && o->role->superuser && o->role->verifier != NULL &&
        c->cluster != NULL)
        cluster_note_superuser_password(c->cluster);
    snapshots_keep(c, key, before);
    mentions_set(&c->mentions, key, o);
    object_unref(before);
}

/* ---- opening ---- */

static const struct acl_item template_items[] = {
    {OID_ROLE_PUBLIC, OID_ROLE_BOOTSTRAP, ACL_CONNECT},
    {OID_ROLE_BOOTSTRAP, OID_ROLE_BOOTSTRAP, ACL_CREATE | ACL_TEMPORARY | ACL_CONNECT}};
static const struct acl template_acl = {ARRAY_LEN(template_items), template_items};

/* The initial contents of a new store. They have PostgreSQL's OIDs where PostgreSQL defines one. */
static status put_first_descriptors(struct catalog_view *v, const struct first_choices *first)
{
    const char                 *superuser = first->superuser;
    const struct stored_setting isolation = {STORED_FOR_EVERYBODY, "default_transaction_isolation",
                                             first->isolation};
    const struct database_desc  databases[] = {
         {.oid = 5,
          .name = "postgres",
          .owner_oid = OID_ROLE_BOOTSTRAP,
          .comment = "default administrative connection database"},
         {.oid = 6, .name = "defaultdb", .owner_oid = OID_ROLE_BOOTSTRAP},
         {.oid = OID_DATABASE_TEMPLATE1,
          .name = "template1",
          .owner_oid = OID_ROLE_BOOTSTRAP,
          .comment = "default template for new databases",
          .acl = &template_acl,
          .is_template = true},
         {.oid = OID_DATABASE_BOOTSTRAP, .name = superuser, .owner_oid = OID_ROLE_BOOTSTRAP},
    };
    struct role_desc role = {.oid = OID_ROLE_BOOTSTRAP,
                             .name = superuser,
                             .superuser = true,
                             .can_login = true,
                             .create_db = true,
                             .create_role = true,
                             .inherit = true,
                             .replication = true,
                             .bypass_rls = true,
                             .connection_limit = -1};

    if (first->isolation != NULL)
        role.settings = (struct stored_settings){.count = 1, .items = &isolation};
    TRY_RETURN(catalog_put_role(v, &role));
    role.settings = (struct stored_settings){0};
    role.oid = OID_ROLE_POSTGRES; /* dumps and scripts assume this role exists */
    role.name = "postgres";
    if (strcmp(superuser, role.name) != 0)
        TRY_RETURN(catalog_put_role(v, &role));
    for (size_t i = 0; i < ARRAY_LEN(databases); i++) {
        struct schema_desc schema = {.oid = OID_SCHEMA_PUBLIC + (uint32_t)i,
                                     .database_oid = databases[i].oid,
                                     .name = "public",
                                     .owner_oid = OID_ROLE_DATABASE_OWNER,
                                     .comment = "standard public schema"};

        struct database_desc database = databases[i];

        if (view_find_name(v, OBJECT_DATABASE, 0, database.name) != 0)
            continue;
        database.dialect = database.newest_dialect = first->dialect;
        TRY_RETURN(catalog_put_database(v, &database));
        TRY_RETURN(catalog_put_schema(v, &schema));
    }
    return STATUS_OK;
}

static bool is_new_store(const struct catalog *c)
{
    return c->head_version == 0 && c->version == 1; /* no descriptor has been installed */
}

static status open_contents(struct catalog *c, const struct first_choices *first)
{
    struct txn          *t = NULL;
    struct catalog_view *v = NULL;
    status               st;

    c->noted++;
    TRY_RETURN(catalog_refresh(c));
    if (!is_new_store(c) || c->node_catalog != NULL)
        return STATUS_OK;
    TRY_RETURN(txn_begin(c->txns, NULL, &t));
    /* Two new nodes may both have found the catalog empty. */
    TRY(st, txn_lock(t, catalog_key_head(), LOCK_UPDATE, LOCK_WAIT, NULL), done);
    TRY(st, catalog_refresh(c), done);
    if (is_new_store(c)) {
        TRY(st, catalog_view_open(c, t, 0, &v), done);
        v->is_first = true;
        TRY(st, put_first_descriptors(v, first), done);
    }
    st = txn_commit(t);
done:
    txn_rollback(t);
    catalog_view_close(v);
    txn_free(t);
    return st;
}

static status open_cache(struct env *env, struct txn_system *txns, struct cluster *cluster,
                         const struct first_choices *first, struct catalog *node_catalog,
                         struct catalog **out)
{
    struct catalog *c = heap_zalloc(env_heap(env), sizeof *c);
    status          st;

    if (c == NULL)
        return STATUS_OOM;
    c->env = env;
    c->heap = env_heap(env);
    c->txns = txns;
    c->cluster = cluster;
    c->node_catalog = node_catalog;
    c->version = c->version_last = 1;
    umap_init(&c->objects, c->heap);
    mentions_init(&c->mentions, c->heap);
    umap_init(&c->changes, c->heap);
    log_sweeper_init(&c->log_sweeper, c->heap);
    umap_init(&c->counters, c->heap);
    user_types_open(c->heap);
    umap_init(&c->temp_spaces, c->heap);
    umap_init(&c->workers_temp, c->heap);
    sequences_open(c);
    env_mutex_init(&c->oid_mutex);
    env_mutex_init(&c->refresh_mutex);
    list_init(&c->views_free);
    list_init(&c->snapshots);
    virtual_install(c);
    catalog_churn_start(c);
    while (status_code(st = open_contents(c, first)) == ST_SERIALIZATION)
        st_clear(st);
    if (!st_ok(st))
        goto fail;
    *out = c;
    return STATUS_OK;

fail:
    catalog_close(c);
    return status_wrap(st, "could not open the catalog");
}

status catalog_open(struct env *env, struct txn_system *txns, const char *superuser,
                    struct catalog **out)
{
    return open_cache(env, txns, NULL, &(struct first_choices){.superuser = superuser}, NULL, out);
}

status catalog_open_in_cluster(struct env *env, struct txn_system *txns, struct cluster *cluster,
                               const struct first_choices *first, struct catalog **out)
{
    return open_cache(env, txns, cluster, first, NULL, out);
}

status catalog_open_for_worker(struct env *env, struct txn_system *txns,
                               struct catalog *node_catalog, struct catalog **out)
{
    ASSERT(node_catalog->shared);
    node_catalog->has_workers = true;
    TRY_RETURN(open_cache(env, txns, node_catalog->cluster, NULL, node_catalog, out));
    (*out)->shared = true;
    (*out)->ranges = node_catalog->ranges;
    return STATUS_OK;
}

uint64_t catalog_invalidations(struct catalog *c)
{
    return catalog_of_node(c)->invalidations;
}

bool catalog_has_invalidations(struct catalog *c)
{
    return catalog_of_node(c)->has_workers && catalog_invalidations(c) != c->invalidations_read;
}

status catalog_follow_workers(struct catalog *c)
{
    uint64_t invalidations = catalog_invalidations(c);

    if (!catalog_has_invalidations(c))
        return STATUS_OK;
    TRY_RETURN(catalog_validate(c));
    c->invalidations_read = invalidations;
    return STATUS_OK;
}

void catalog_close(struct catalog *c)
{
    size_t   pos = 0;
    uint64_t key;
    void    *o;

    if (c == NULL)
        return;
    catalog_churn_stop(c);
    if (c->node_catalog == NULL) {
        hot_keys_close(c);
        lease_close(c);
    }
    sequences_close(c);
    log_sweeper_deinit(&c->log_sweeper);
    snapshots_forget(c);
    LIST_FOR_EACH (it, &c->views_free) {
        struct catalog_view *v = CONTAINER_OF(it, struct catalog_view, link);

        arena_free(v->arena);
        umap_deinit(&v->locked);
        umap_deinit(&v->pinned);
        umap_deinit(&v->overlay);
        heap_free(v->pins);
        heap_free(v);
    }
    while (umap_next(&c->objects, &pos, &key, &o))
        object_unref(o);
    arena_free(c->builtins);
    changes_free(c);
    counters_free(c);
    umap_deinit(&c->objects);
    mentions_deinit(&c->mentions);
    user_types_close(c->heap);
    umap_deinit(&c->temp_spaces);
    umap_deinit(&c->workers_temp);
    env_mutex_deinit(&c->oid_mutex);
    env_mutex_deinit(&c->refresh_mutex);
    heap_free(c);
}

/* ---- OIDs ---- */

static status reserve_oids(struct catalog *c, size_t count)
{
    SCOPED(buf) struct buf key = {0};
    int64_t                last;

    buf_init(&key, c->heap);
    catalog_key_oids(&key);
    TRY_RETURN(cluster_new_ids(c->txns, buf_slice(&key), (int64_t)count, &last));
    if (last > (int64_t)OID_ARRAY_OFFSET - OID_FIRST_USER)
        return status_new(ST_LIMIT_EXCEEDED, "all object identifiers have been used");
    c->oid_end = OID_FIRST_USER + (uint32_t)last;
    c->oid_next = c->oid_end - (uint32_t)count;
    return STATUS_OK;
}

static status take_oids(struct catalog *c, size_t count, uint32_t *first)
{
    status st = STATUS_OK;

    /* Reserving yields, so without the mutex two fibers could both find the reservation
     * exhausted. */
    TRY_RETURN(env_mutex_lock(c->env, &c->oid_mutex, 0));
    if (c->oid_end - c->oid_next < count)
        st = reserve_oids(c, MAX(count, (size_t)OIDS_PER_RESERVATION));
    if (st_ok(st)) {
        *first = c->oid_next;
        c->oid_next += (uint32_t)count;
    }
    env_mutex_unlock(c->env, &c->oid_mutex);
    return st;
}

STORE_THREAD_CALL(status, take_oids, (struct catalog *, c), (size_t, count), (uint32_t *, first));

/* All OIDs come from the store thread, so that the objects of one node have ascending OIDs. */
status catalog_new_oids(struct catalog_view *v, size_t count, uint32_t *first)
{
    return VIA_STORE_THREAD(take_oids)(catalog_of_node(v->catalog), count, first);
}

status catalog_new_oid(struct catalog_view *v, uint32_t *out)
{
    return catalog_new_oids(v, 1, out);
}
