/* The catalog view of one transaction: its own changes, overlaid on the committed descriptors. */
#include "base/planted.h"
#include "base/search.h"
#include "base/sort.h"
#include "sql/catalog/database_traits.h"
#include "sql/catalog/draft_name.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/named/named.h"
#include "sql/catalog/cache/invalidation.h"
#include "sql/catalog/history/catalog_snapshot.h"
#include "sql/catalog/temporary.h"
#include "sql/catalog/tenant.h"
#include "txn/historical.h"
#include "sql/types/text/keywords.h"

enum { VIEWS_FREE_MAX = 64, PINS_KEPT_MAX = 1024, LOGIN_WAIT_MAX_US = 1000 * 1000 };

static const uint32_t bootstrap_role = OID_ROLE_BOOTSTRAP;

/* ---- opening and closing ---- */

static struct catalog_view *view_make(struct catalog *c)
{
    struct catalog_view *v;

    if (!list_empty(&c->views_free)) {
        c->views_free_count--;
        return CONTAINER_OF(list_pop_front(&c->views_free), struct catalog_view, link);
    }
    v = heap_zalloc(c->heap, sizeof *v);
    if (v == NULL)
        return NULL;
    list_init(&v->link);
    v->arena = arena_new(c->heap, NULL);
    umap_init(&v->locked, c->heap);
    umap_init(&v->pinned, c->heap);
    umap_init(&v->overlay, c->heap);
    mentions_init(&v->mentions, c->heap);
    return v;
}

static void view_destroy(struct catalog_view *v)
{
    umap_deinit(&v->locked);
    umap_deinit(&v->pinned);
    umap_deinit(&v->overlay);
    heap_free(v->pins);
    arena_free(v->arena);
    heap_free(v);
}

status catalog_view_open(struct catalog *c, struct txn *txn, uint32_t database_oid,
                         struct catalog_view **out)
{
    struct catalog_view *v;

    /* A cache that is known to be stale must not be used even to authenticate a role or confirm a
     * database. */
    if (UNLIKELY(catalog_of_node(c)->invalidations != c->invalidations_read) && txn != NULL) {
        uint64_t invalidations = catalog_of_node(c)->invalidations;

        TRY_RETURN(catalog_validate(c));
        c->invalidations_read = invalidations;
    }
    v = view_make(c);
    if (v == NULL)
        return STATUS_OOM;
    v->catalog = c;
    v->txn = txn;
    v->database_oid = database_oid;
    v->dialect = DIALECT_COUNT;
    v->quotes_all = false;
    v->heeds_standby = v->has_put_positions = false;
    v->changed_database = 0;
    v->role = &bootstrap_role;
    v->guards = NULL;
    v->tenant = NULL;
    v->temp = NULL;
    if (txn != NULL && UNLIKELY(txn_as_of(txn) != 0)) {
        status st = snapshot_attach(v);

        if (!st_ok(st)) {
            catalog_view_close(v);
            return st;
        }
    }
    *out = v;
    return STATUS_OK;
}

status catalog_view_open_cached(struct catalog *c, struct catalog_view **out)
{
    TRY_RETURN(catalog_view_open(c, NULL, 0, out));
    (*out)->validated = true;
    return STATUS_OK;
}

void catalog_view_close(struct catalog_view *v)
{
    struct catalog *c;

    if (v == NULL)
        return;
    c = v->catalog;
    changes_count(v);
    if (UNLIKELY(v->past != NULL))
        snapshot_detach(v);
    for (size_t i = 0; i < v->pin_count; i++) {
        if (PLANTED(c->churns))
            umap_put(&c->unpinned, object_key(v->pins[i]->kind, v->pins[i]->oid), NULL);
        object_unref(v->pins[i]);
    }
    v->pin_count = 0;
    mentions_deinit(&v->mentions);
    /* Clearing the maps of a large view would slow down every later transaction that reuses it. */
    if (c->views_free_count == VIEWS_FREE_MAX || v->pin_capacity > PINS_KEPT_MAX) {
        view_destroy(v);
        return;
    }
    umap_reset(&v->locked);
    umap_reset(&v->pinned);
    umap_reset(&v->overlay);
    arena_reset(v->arena);
    v->path = NULL;
    v->path_count = 0;
    v->path_names_pg_catalog = false;
    v->changes = NULL;
    v->change_count = v->change_capacity = 0;
    v->undone = NULL;
    v->notes = NULL;
    v->log = NULL;
    v->inline_log = NULL;
    v->duties = NULL;
    v->log_position = 0;
    v->has_purged = false;
    v->watches = NULL;
    v->watch_count = v->watch_capacity = 0;
    v->replaced_size = v->freed_size = 0;
    v->hooked = v->sees_all = v->validated = v->is_first = v->lets_writers_in = v->has_fresh_zones =
        false;
    v->lets_maintainers_in = v->has_adopted = false;
    v->on_invalidation = NULL;
    v->job = 0;
    v->version = v->version_seen = 0;
    v->txn = NULL;
    list_push_front(&c->views_free, &v->link);
    c->views_free_count++;
}

void catalog_view_step(struct catalog_view *v)
{
    if (view_is_mixed(v) && v->version != 0)
        view_new_version(v);
    v->validated = false;
}

void catalog_view_on_invalidation(struct catalog_view *v, void (*fn)(void *ctx), void *ctx)
{
    v->on_invalidation = fn;
    v->invalidation_ctx = ctx;
}

status catalog_view_validate(struct catalog_view *v)
{
    if (v->validated)
        return STATUS_OK;
    if (UNLIKELY(v->past != NULL))
        return v->present != NULL ? catalog_view_validate(v->present) : STATUS_OK;
    TRY_RETURN(catalog_validate(v->catalog));
    /* Names would otherwise resolve to the permanent tables that the temporary ones shadowed. */
    if (UNLIKELY(v->temp != NULL && v->temp->is_lost))
        return status_new(ST_ADMIN_SHUTDOWN,
                          "terminating connection because its temporary schema was dropped");
    TRY_RETURN(view_confirm_locks(v));
    if (v->on_invalidation != NULL && v->version_validated != v->catalog->version)
        v->on_invalidation(v->invalidation_ctx);
    v->version_validated = v->catalog->version;
    v->validated = true;
    return STATUS_OK;
}

bool catalog_view_is_validated(const struct catalog_view *v)
{
    return v->validated || v->past != NULL;
}

void view_pin(struct catalog_view *v, struct object *o)
{
    HEAP_GROW(v->catalog->heap, v->pins, v->pin_count, v->pin_capacity);
    v->pins[v->pin_count++] = object_ref(o);
}

void view_pin_newest(struct catalog_view *v, struct object *o)
{
    if (!object_is_builtin(o) && umap_put(&v->pinned, object_key(o->kind, o->oid), o) != (void *)o)
        view_pin(v, o);
}

void catalog_view_set_search_path(struct catalog_view *v, const char *const *schemas, size_t count)
{
    v->path = schemas;
    v->path_count = count;
    v->path_names_pg_catalog = false;
    for (size_t i = 0; i < count; i++) {
        if (strcmp(schemas[i], "pg_catalog") == 0)
            v->path_names_pg_catalog = true;
    }
}

void catalog_view_set_role(struct catalog_view *v, const uint32_t *role,
                           const struct name_guards *guards)
{
    ASSERT(guards != NULL);
    v->role = role;
    v->guards = guards;
}

const char *const *catalog_view_search_path(const struct catalog_view *v, size_t *count)
{
    *count = v->path_count;
    return v->path;
}

struct catalog *catalog_view_catalog(const struct catalog_view *v)
{
    return v->catalog;
}

struct txn_system *catalog_view_txns(const struct catalog_view *v)
{
    return v->catalog->txns;
}

uint32_t catalog_view_database(const struct catalog_view *v)
{
    return v->database_oid;
}

/* ---- lookups without locks ---- */

struct object *view_peek_unconfined(const struct catalog_view *v, enum object_kind kind,
                                    uint32_t oid)
{
    const struct change *change = umap_get(&v->overlay, object_key(kind, oid));
    struct object       *o;

    if (change != NULL)
        return change->object;
    if (UNLIKELY(v->past != NULL) && umap_has(&v->past->objects, object_key(kind, oid)))
        return umap_get(&v->past->objects, object_key(kind, oid));
    o = umap_get(&v->catalog->objects, object_key(kind, oid));
    if (o != NULL) /* a pin does not change what the view sees */
        view_pin_newest((struct catalog_view *)(uintptr_t)v, o);
    return o;
}

struct object *view_peek(const struct catalog_view *v, enum object_kind kind, uint32_t oid)
{
    struct object *o = view_peek_unconfined(v, kind, oid);

    if (UNLIKELY(oid < OID_FIRST_USER) && kind == OBJECT_TABLE && o != NULL)
        return virtual_in_dialect(v, o, true);
    return catalog_has_limits(v) && o != NULL && view_hides(v, o) ? NULL : o;
}

const struct table_desc *catalog_peek_table(const struct catalog_view *v, uint32_t oid)
{
    const struct object *o = view_peek(v, OBJECT_TABLE, oid);

    return o != NULL ? o->table : NULL;
}

const struct schema_desc *catalog_peek_schema(const struct catalog_view *v, uint32_t oid)
{
    const struct object *o = view_peek(v, OBJECT_SCHEMA, oid);

    return o != NULL ? o->schema : NULL;
}

const struct schema_desc *catalog_peek_schema_named(const struct catalog_view *v, const char *name)
{
    return catalog_peek_schema(v, view_find_name(v, OBJECT_SCHEMA, v->database_oid, name));
}

const struct database_desc *catalog_peek_database(const struct catalog_view *v, uint32_t oid)
{
    const struct object *o = view_peek(v, OBJECT_DATABASE, oid);

    return o != NULL ? o->database : NULL;
}

const struct role_desc *catalog_peek_role(const struct catalog_view *v, uint32_t oid)
{
    const struct object *o = view_peek_unconfined(v, OBJECT_ROLE, oid);

    return o != NULL ? o->role : NULL;
}

uint32_t object_find_name(const struct object *o, uint32_t parent, const char *name)
{
    if (object_parent(o) != parent)
        return 0;
    if (strcmp(object_kind_is_named(o->kind) ? named_key(o->named) : object_name(o), name) == 0)
        return o->oid;
    if (o->kind != OBJECT_TABLE)
        return 0;
    for (size_t i = 0; i < o->table->index_count; i++) {
        const struct index_desc *x = &o->table->indexes[i];

        if (x->oid != 0 && strcmp(x->name, name) == 0)
            return x->oid;
    }
    return 0;
}

uint32_t view_table_of_index(const struct catalog_view *v, uint32_t index_oid)
{
    struct mention_cursor c = mentions_open(v, mention_term(MENTION_INDEX, index_oid));
    const struct object  *o = mentions_next(&c);

    return o != NULL ? o->oid : 0;
}

uint32_t view_find_name(const struct catalog_view *v, enum object_kind kind, uint32_t parent,
                        const char *name)
{
    struct mention_cursor c = mentions_open(v, mention_of_name(MENTION_NAME, parent, name));
    uint32_t              oid = 0;

    for (const struct object *o; oid == 0 && (o = mentions_next(&c)) != NULL;)
        oid = o->kind == kind ? object_find_name(o, parent, name) : 0;
    return oid;
}

static int compare_objects(const void *a, const void *b, void *ctx)
{
    const struct object *const *x = a, *const *y = b;

    (void)ctx;
    return ((*x)->oid > (*y)->oid) - ((*x)->oid < (*y)->oid);
}

void view_sort_and_pin(struct catalog_view *v, struct object **list, size_t count)
{
    for (size_t i = 0; i < count; i++)
        view_pin_newest(v, list[i]);
    if (count > 1)
        sort_stable(v->catalog->heap, list, count, sizeof(struct object *), compare_objects, NULL);
}

uint32_t object_database(const struct object *o)
{
    if (object_kind_is_named(o->kind))
        return o->named->database_oid;
    if (o->kind == OBJECT_TABLE)
        return o->table->database_oid;
    return o->kind == OBJECT_SCHEMA ? o->schema->database_oid : 0;
}

struct object **view_list(struct catalog_view *v, struct arena *a, enum object_kind kind,
                          uint32_t database_oid, size_t *count)
{
    struct mention_cursor c = mentions_open(v, mention_term(MENTION_KIND, kind));
    struct object       **list = NULL;
    size_t                capacity = 0;

    *count = 0;
    for (struct object *o; (o = mentions_next(&c)) != NULL;) {
        ARENA_GROW(a, list, *count, capacity);
        if ((database_oid == 0 || object_database(o) == 0 || object_database(o) == database_oid) &&
            view_lists(v, o))
            list[(*count)++] = o;
    }
    view_sort_and_pin(v, list, *count);
    return list;
}

/* ---- names along the search path ---- */

static uint32_t schema_oid_by_name(const struct catalog_view *v, const char *name)
{
    if (strcmp(name, TEMP_SCHEMA_ALIAS) == 0)
        return catalog_temp_schema(v);
    uint32_t oid = view_find_name(v, OBJECT_SCHEMA, v->database_oid, name);

    return oid != 0 ? oid : view_find_name(v, OBJECT_SCHEMA, 0, name);
}

bool view_lists(const struct catalog_view *v, const struct object *o)
{
    if (v->hides_internal &&
        (o->kind == OBJECT_SCHEMA ? schema_is_internal(o->schema)
                                  : o->kind == OBJECT_TABLE && o->table->is_internal))
        return false;
    if ((o->kind == OBJECT_SCHEMA ? o->oid : object_parent(o)) != OID_SCHEMA_LINERA)
        return true;
    for (size_t i = 0; i < v->path_count; i++)
        if (schema_oid_by_name(v, v->path[i]) == OID_SCHEMA_LINERA)
            return true;
    return false;
}

status catalog_check_usage(struct catalog_view *v, const char *schema)
{
    TRY_RETURN(catalog_view_validate(v));
    uint32_t oid = schema != NULL ? schema_oid_by_name(v, schema) : 0;

    return oid == 0 || v->guards == NULL ? STATUS_OK : v->guards->check_schema(v, *v->role, oid);
}

/* 0: the schema does not exist, or the role may not use it. */
static uint32_t path_schema(const struct catalog_view *v, size_t position)
{
    uint32_t oid = schema_oid_by_name(v, v->path[position]);

    return oid == 0 || v->guards == NULL || v->guards->may_use_schema(v, *v->role, oid) ? oid : 0;
}

static bool path_names_temp(const struct catalog_view *v)
{
    return cstrs_contain(v->path, v->path_count, TEMP_SCHEMA_ALIAS);
}

bool catalog_path_is_temporary(const struct catalog_view *v)
{
    for (size_t i = 0; i < v->path_count; i++) {
        if (strcmp(v->path[i], TEMP_SCHEMA_ALIAS) == 0)
            return true;
        if (path_schema(v, i) != 0)
            break;
    }
    return false;
}

/* The schemas in search order, with 0 for names that do not resolve. The implicit ones come first,
 * so `oids` has capacity for path_count + 2. */
static size_t path_oids(const struct catalog_view *v, uint32_t *oids)
{
    size_t count = 0;

    if (catalog_temp_schema(v) != 0 && !path_names_temp(v))
        oids[count++] = catalog_temp_schema(v);
    if (!v->path_names_pg_catalog)
        oids[count++] = OID_SCHEMA_PG_CATALOG;
    for (size_t i = 0; i < v->path_count; i++)
        oids[count++] = path_schema(v, i);
    return count;
}

enum { PATH_MAX_ON_STACK = 64 };

static uint32_t relation_in_schema(struct catalog_view *v, const struct table_desc *draft,
                                   uint32_t schema_oid, const char *name)
{
    if (draft != NULL && draft->schema_oid == schema_oid && strcmp(draft->name, name) == 0)
        return draft->oid;
    return view_find_name(v, OBJECT_TABLE, schema_oid, name);
}

static uint32_t relation_or_draft_oid(struct catalog_view *v, const struct table_desc *draft,
                                      const char *schema, const char *name)
{
    uint32_t oids[PATH_MAX_ON_STACK + 1], oid = 0;
    size_t   count;

    if (schema != NULL) {
        oid = schema_oid_by_name(v, schema);
        return oid == 0 ? 0 : relation_in_schema(v, draft, oid, name);
    }
    if (v->path_count >= PATH_MAX_ON_STACK)
        return 0;
    count = path_oids(v, oids);
    for (size_t i = 0; i < count && oid == 0; i++)
        if (oids[i] != 0)
            oid = relation_in_schema(v, draft, oids[i], name);
    return oid;
}

static uint32_t relation_oid(struct catalog_view *v, const char *schema, const char *name)
{
    return relation_or_draft_oid(v, NULL, schema, name);
}

status catalog_guard_owner(const struct catalog_view *v, uint32_t role, const struct table_desc *t,
                           const char *index)
{
    return v->guards == NULL || (v->lets_maintainers_in && v->guards->may_maintain(v, role, t))
               ? STATUS_OK
               : v->guards->check_owner(v, role, t, index);
}

void catalog_let_maintainers_in(struct catalog_view *v, bool lets)
{
    v->lets_maintainers_in = lets;
}

struct wanted_relation {
    const char          *schema, *name;
    enum table_lock_mode lock_mode;
    table_lock_guard    *guard;
};

static status ask_guard(const struct catalog_view *v, const struct wanted_relation *w,
                        uint32_t table, uint32_t found)
{
    return w->guard == NULL ? STATUS_OK
                            : w->guard(v, *v->role, catalog_peek_table(v, table),
                                       table != found ? w->name : NULL);
}

/* Find a relation, or the table of an index, by name and lock it. During the wait, the relation or
 * its schema may be dropped, renamed or shadowed, so resolve the whole name again afterwards. */
static status find_relation(struct catalog_view *v, const struct wanted_relation *w,
                            struct object **out, uint32_t *found)
{
    if (w->schema == NULL && v->path_count >= PATH_MAX_ON_STACK)
        return status_new(ST_LIMIT_EXCEEDED, "search_path names more than %d schemas",
                          PATH_MAX_ON_STACK - 1);
    TRY_RETURN(catalog_check_usage(v, w->schema));
    while ((*found = relation_oid(v, w->schema, w->name)) != 0) {
        uint32_t indexed = view_table_of_index(v, *found), table = indexed != 0 ? indexed : *found;

        TRY_RETURN(ask_guard(v, w, table, *found));
        TRY_RETURN(view_lock(v, table, w->lock_mode, out));
        if (*out != NULL && relation_oid(v, w->schema, w->name) == *found)
            return ask_guard(v, w, table, *found);
    }
    *out = NULL;
    return STATUS_OK;
}

/* A node that is cut off from the cluster still admits the users that it knows, so that they can
 * inspect it. Their statements validate the catalog before they access any table. */
static status validate_for_login(struct catalog_view *v)
{
    status st =
        catalog_validate_until(v->catalog, env_deadline(v->catalog->env, LOGIN_WAIT_MAX_US));

    if (status_code(st) == ST_CANCELLED)
        return st;
    st_clear(st);
    v->validated = true;
    return STATUS_OK;
}

/* Find an object that is not in a schema. */
static status find_name(struct catalog_view *v, enum object_kind kind, uint32_t parent,
                        const char *name, uint32_t *oid)
{
    if (!v->validated)
        TRY_RETURN(v->database_oid == 0 ? validate_for_login(v) : catalog_view_validate(v));
    *oid = view_find_name(v, kind, parent, name);
    if (*oid != 0 || v->database_oid != 0)
        return STATUS_OK;
    TRY_RETURN(catalog_validate(v->catalog));
    *oid = view_find_name(v, kind, parent, name);
    return STATUS_OK;
}

status catalog_search_path(struct catalog_view *v, struct arena *a, bool implicit,
                           const struct schema_desc ***out, size_t *count)
{
    TRY_RETURN(catalog_view_validate(v));
    uint32_t *oids = ARENA_ARRAY(a, uint32_t, v->path_count + 2);
    size_t    n = path_oids(v, oids);

    *out = ARENA_ARRAY(a, const struct schema_desc *, n + 1);
    *count = 0;
    for (size_t i = 0; i < n; i++) {
        const struct object *o;

        if (oids[i] == 0 || (i < n - v->path_count && !implicit))
            continue;
        o = view_peek(v, OBJECT_SCHEMA, oids[i]);
        if (o != NULL)
            (*out)[(*count)++] = o->schema;
    }
    return STATUS_OK;
}

/* ---- lookups: catalog.h ---- */

static void find_index(const struct object *o, uint32_t oid, const struct table_desc **table,
                       size_t *position)
{
    for (size_t i = 0; o != NULL && i < o->table->index_count; i++) {
        if (o->table->indexes[i].oid == oid && oid != 0) {
            *table = o->table;
            *position = i;
            return;
        }
    }
}

status catalog_lock_guarded(struct catalog_view *v, const char *schema, const char *name,
                            enum table_lock_mode lock_mode, table_lock_guard *guard,
                            const struct table_desc **out, size_t *index)
{
    struct object *o;
    uint32_t       found = 0;

    *out = NULL;
    *index = SIZE_MAX;
    TRY_RETURN(
        find_relation(v, &(struct wanted_relation){schema, name, lock_mode, guard}, &o, &found));
    if (o != NULL && o->oid == found)
        *out = o->table;
    else
        find_index(o, found, out, index);
    return STATUS_OK;
}

static table_lock_guard *guard_of(enum table_lock_mode lock_mode)
{
    return lock_mode >= TABLE_LOCK_EXTEND ? catalog_guard_owner : NULL;
}

status catalog_lock_by_name(struct catalog_view *v, const char *schema, const char *name,
                            enum table_lock_mode lock_mode, const struct table_desc **out)
{
    size_t index;

    TRY_RETURN(catalog_lock_guarded(v, schema, name, lock_mode, guard_of(lock_mode), out, &index));
    if (index != SIZE_MAX)
        *out = NULL;
    if (*out != NULL && (*out)->kind == RELATION_COMPOSITE)
        return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is a composite type", name);
    return STATUS_OK;
}

status catalog_table_by_name(struct catalog_view *v, const char *schema, const char *name,
                             const struct table_desc **out)
{
    return catalog_lock_by_name(v, schema, name, TABLE_LOCK_WRITE, out);
}

status catalog_table_by_name_for_change(struct catalog_view *v, const char *schema,
                                        const char *name, const struct table_desc **out)
{
    return catalog_lock_by_name(v, schema, name, TABLE_LOCK_CHANGE, out);
}

status catalog_lock_by_oid(struct catalog_view *v, uint32_t oid, enum table_lock_mode lock_mode,
                           const struct table_desc **out)
{
    struct object *o;

    *out = NULL;
    TRY_RETURN(view_lock(v, oid, lock_mode, &o));
    if (o != NULL)
        *out = o->table;
    return STATUS_OK;
}

status catalog_table_by_oid(struct catalog_view *v, uint32_t oid, const struct table_desc **out)
{
    return catalog_lock_by_oid(v, oid, TABLE_LOCK_WRITE, out);
}

status catalog_table_by_oid_for_change(struct catalog_view *v, uint32_t oid,
                                       const struct table_desc **out)
{
    return catalog_lock_by_oid(v, oid, TABLE_LOCK_CHANGE, out);
}

static status index_by_name(struct catalog_view *v, const char *schema, const char *name,
                            enum table_lock_mode lock_mode, const struct table_desc **table,
                            size_t *position)
{
    TRY_RETURN(
        catalog_lock_guarded(v, schema, name, lock_mode, guard_of(lock_mode), table, position));
    if (*position == SIZE_MAX)
        *table = NULL;
    return STATUS_OK;
}

status catalog_index_by_name(struct catalog_view *v, const char *schema, const char *name,
                             const struct table_desc **table, size_t *position)
{
    return index_by_name(v, schema, name, TABLE_LOCK_WRITE, table, position);
}

status catalog_index_by_name_for_change(struct catalog_view *v, const char *schema,
                                        const char *name, const struct table_desc **table,
                                        size_t *position)
{
    return index_by_name(v, schema, name, TABLE_LOCK_CHANGE, table, position);
}

/* Schemas, databases and roles are pinned but not locked. Statements only use them to find
 * relations, and lock those. */
static struct object *pinned(struct catalog_view *v, enum object_kind kind, uint32_t oid)
{
    struct object *o = oid == 0 ? NULL : view_peek(v, kind, oid);

    if (o != NULL)
        view_pin_newest(v, o);
    return o;
}

status catalog_schema_by_oid(struct catalog_view *v, uint32_t oid, const struct schema_desc **out)
{
    TRY_RETURN(catalog_view_validate(v));
    const struct object *o = pinned(v, OBJECT_SCHEMA, oid);

    *out = o != NULL ? o->schema : NULL;
    return STATUS_OK;
}

status catalog_schema_by_name(struct catalog_view *v, const char *name,
                              const struct schema_desc **out)
{
    TRY_RETURN(catalog_view_validate(v));
    uint32_t oid = schema_oid_by_name(v, name);

    if (oid == 0)
        TRY_RETURN(find_name(v, OBJECT_SCHEMA, v->database_oid, name, &oid));
    return catalog_schema_by_oid(v, oid, out);
}

status catalog_database_by_oid(struct catalog_view *v, uint32_t oid,
                               const struct database_desc **out)
{
    TRY_RETURN(catalog_view_validate(v));
    const struct object *o = pinned(v, OBJECT_DATABASE, oid);

    *out = o != NULL ? o->database : NULL;
    return STATUS_OK;
}

status catalog_database_by_name(struct catalog_view *v, const char *name,
                                const struct database_desc **out)
{
    uint32_t oid;

    TRY_RETURN(find_name(v, OBJECT_DATABASE, 0, name, &oid));
    return catalog_database_by_oid(v, oid, out);
}

const struct database_desc *catalog_own_database(const struct catalog_view *v)
{
    return catalog_peek_database(v, v->database_oid);
}

enum dialect catalog_view_dialect(const struct catalog_view *v)
{
    if (v != NULL && v->dialect != DIALECT_COUNT)
        return v->dialect;
    return catalog_traits(v).dialect;
}

void catalog_view_set_quoting(struct catalog_view *v, bool quotes_all)
{
    v->quotes_all = quotes_all;
}

void catalog_quote(const struct catalog_view *v, const char *name, struct buf *out)
{
    if (v != NULL && v->quotes_all)
        quote_identifier_always(slice_cstr(name), out);
    else
        quote_identifier_in(catalog_view_dialect(v), slice_cstr(name), out);
}

void catalog_view_set_dialect(struct catalog_view *v, enum dialect dialect)
{
    v->dialect = dialect;
}

status catalog_role_by_oid(struct catalog_view *v, uint32_t oid, const struct role_desc **out)
{
    TRY_RETURN(catalog_view_validate(v));
    const struct object *o = pinned(v, OBJECT_ROLE, oid);

    if (o == NULL && v->present != NULL)
        return catalog_role_by_oid(v->present, oid, out);
    *out = o != NULL ? o->role : NULL;
    return STATUS_OK;
}

/* Even in a historical view, a name resolves to the current role if there is one, because the
 * session has current roles. */
status catalog_role_by_name(struct catalog_view *v, const char *name, const struct role_desc **out)
{
    uint32_t oid;

    if (v->present != NULL && !v->ignores_present) {
        TRY_RETURN(catalog_role_by_name(v->present, name, out));
        if (*out != NULL)
            return STATUS_OK;
    }
    TRY_RETURN(find_name(v, OBJECT_ROLE, 0, name, &oid));
    return catalog_role_by_oid(v, oid, out);
}

status catalog_creation_schema(struct catalog_view *v, const struct schema_desc **out)
{
    TRY_RETURN(catalog_view_validate(v));
    for (size_t i = 0; i < v->path_count; i++) {
        uint32_t oid = path_schema(v, i);

        if (oid != 0)
            return catalog_schema_by_oid(v, oid, out);
    }
    return status_new(ST_UNDEFINED_SCHEMA, "no schema has been selected to create in");
}

bool catalog_table_is_visible(struct catalog_view *v, const struct table_desc *t)
{
    return catalog_relation_is_visible(v, t->schema_oid, t->name);
}

bool catalog_relation_is_visible(struct catalog_view *v, uint32_t schema_oid, const char *name)
{
    st_clear(catalog_view_validate(v));
    uint32_t oids[PATH_MAX_ON_STACK + 1];
    size_t   count;

    if (v->path_count >= PATH_MAX_ON_STACK)
        return false;
    count = path_oids(v, oids);
    for (size_t i = 0; i < count; i++) {
        if (oids[i] == schema_oid)
            return true;
        if (oids[i] != 0 && view_find_name(v, OBJECT_TABLE, oids[i], name) != 0)
            return false;
    }
    return false;
}

uint32_t catalog_relation_oid(struct catalog_view *v, const char *schema, const char *name)
{
    st_clear(catalog_view_validate(v));
    return relation_oid(v, schema, name);
}

const struct table_desc *catalog_set_draft(struct catalog_view *v, const struct table_desc *t)
{
    const struct table_desc *previous = v->draft;

    v->draft = t;
    return previous;
}

uint32_t catalog_regclass_oid(struct catalog_view *v, const char *schema, const char *name)
{
    if (v->draft != NULL && relation_or_draft_oid(v, v->draft, schema, name) == v->draft->oid)
        return v->draft->oid;
    return catalog_relation_oid(v, schema, name);
}

status catalog_relation_missing(struct catalog_view *v, const char *schema, const char *name)
{
    const struct schema_desc *found = NULL;

    TRY_RETURN(catalog_check_usage(v, schema));
    if (catalog_relation_oid(v, schema, name) != 0)
        return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is an index", name);
    if (schema == NULL)
        return status_new(ST_UNDEFINED_TABLE, "relation \"%s\" does not exist", name);
    TRY_RETURN(catalog_schema_by_name(v, schema, &found));
    if (found == NULL)
        return status_new(ST_UNDEFINED_SCHEMA, "schema \"%s\" does not exist", schema);
    return status_new(ST_UNDEFINED_TABLE, "relation \"%s.%s\" does not exist", schema, name);
}

bool catalog_relation_name(struct catalog_view *v, uint32_t oid, uint32_t *schema_oid,
                           const char **name)
{
    st_clear(catalog_view_validate(v));
    uint32_t             owner = view_table_of_index(v, oid);
    const struct object *o = view_peek(v, OBJECT_TABLE, owner != 0 ? owner : oid);

    if (o == NULL)
        return false;
    *schema_oid = o->table->schema_oid;
    *name = o->table->name;
    for (size_t i = 0; owner != 0 && i < o->table->index_count; i++)
        if (o->table->indexes[i].oid == oid)
            *name = o->table->indexes[i].name;
    return true;
}

/* ---- lists ---- */

#define LIST_FUNCTION(fn, kind_, type, member, database)                                           \
    status fn(struct catalog_view *v, struct arena *a, const struct type ***out, size_t *count)    \
    {                                                                                              \
        TRY_RETURN(catalog_view_validate(v));                                                      \
        struct object **list = view_list(v, a, (kind_), (database), count);                        \
                                                                                                   \
        *out = ARENA_ARRAY(a, const struct type *, *count + 1);                                    \
        for (size_t i = 0; i < *count; i++)                                                        \
            (*out)[i] = list[i]->member;                                                           \
        return STATUS_OK;                                                                          \
    }

LIST_FUNCTION(catalog_list_tables, OBJECT_TABLE, table_desc, table, v->database_oid)
LIST_FUNCTION(catalog_list_all_tables, OBJECT_TABLE, table_desc, table, 0)
LIST_FUNCTION(catalog_list_schemas, OBJECT_SCHEMA, schema_desc, schema, v->database_oid)
LIST_FUNCTION(catalog_list_all_schemas, OBJECT_SCHEMA, schema_desc, schema, 0)
LIST_FUNCTION(catalog_list_databases, OBJECT_DATABASE, database_desc, database, 0)
LIST_FUNCTION(catalog_list_roles, OBJECT_ROLE, role_desc, role, 0)
