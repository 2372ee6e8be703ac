/* Reads the catalog of the backup, and selects the requested objects. */
#include "base/sort.h"
#include "env/env.h"
#include "range/keys.h"
#include "sql/catalog/partition.h"
#include "sql/catalog/regtypes.h"
#include "sql/ddl/restore/internal.h"
#include "sql/types/text/string.h"

/* ---- descriptors ---- */

const char *descriptor_name(struct descriptor x)
{
    return object_name(&(struct object){.kind = x.kind, .any = x.any});
}

const char *descriptor_key(struct descriptor x)
{
    return object_kind_is_named(x.kind) ? named_key(x.named) : descriptor_name(x);
}

uint32_t descriptor_parent(struct descriptor x)
{
    return object_parent(&(struct object){.kind = x.kind, .any = x.any});
}

uint32_t descriptor_database(struct descriptor x)
{
    return x.kind == OBJECT_TABLE      ? x.table->database_oid
           : x.kind == OBJECT_SCHEMA   ? x.schema->database_oid
           : x.kind == OBJECT_DATABASE ? x.oid
           : x.kind == OBJECT_ROLE     ? 0
                                       : x.named->database_oid;
}

struct item *item_by_old(const struct catalog_restore *r, enum reference_kind kind, uint32_t id)
{
    return umap_get(&r->by_old,
                    reference_key(kind, type_oid_is_user(id) ? id % OID_ARRAY_OFFSET : id));
}

static void put_name_key(struct buf *key, enum object_kind kind, uint32_t parent, const char *name)
{
    buf_put_u8(key, (uint8_t)kind);
    buf_put_u32le(key, parent);
    buf_append_cstr(key, name);
}

struct item *item_by_name(const struct catalog_restore *r, enum object_kind kind, uint32_t parent,
                          const char *name)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(r->a)};

    put_name_key(&key, kind, parent, name);
    return hmap_get(&r->by_name, buf_slice(&key));
}

struct descriptor source_find(const struct catalog_restore *r, uint32_t oid)
{
    const struct item *it = item_by_old(r, REFERENCE_OBJECT, oid);

    return it != NULL && (it->old.kind == OBJECT_TABLE || it->old.kind == OBJECT_TYPE)
               ? it->old
               : (struct descriptor){0};
}

static struct item *find_relation(const struct catalog_restore *r, const struct item *database,
                                  const char *schema_name, const char *name)
{
    const struct item *schema = item_by_name(r, OBJECT_SCHEMA, database->old.oid, schema_name);

    return schema != NULL ? item_by_name(r, OBJECT_TABLE, schema->old.oid, name) : NULL;
}

/* A whole database keeps its names, so its stored SQL may keep them too. */
uint32_t source_find_relation(const struct catalog_restore *r, const char *name)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(r->a), NULL);
    const struct item          *it = NULL;
    struct reg_name             n;
    status                      st = reg_name_parse(a, slice_cstr(name), &n);

    if (st_ok(st) && r->scope == SCOPE_TABLE)
        it = find_relation(r, r->database, n.count > 1 ? n.parts[n.count - 2] : "public",
                           n.parts[n.count - 1]);
    st_clear(st);
    return it != NULL ? it->old.oid : 0;
}

struct listing {
    struct references             references;
    const struct catalog_restore *r;
    id_fn                        *fn;
    void                         *arg;
};

static uint32_t list_id(struct references *references, enum reference_kind kind, uint32_t id)
{
    const struct listing *l = CONTAINER_OF(references, struct listing, references);

    l->fn(l->arg, kind, id);
    return id;
}

static struct descriptor list_find(struct references *references, uint32_t oid)
{
    return source_find(CONTAINER_OF(references, struct listing, references)->r, oid);
}

static uint32_t list_find_name(struct references *references, const char *name)
{
    return source_find_relation(CONTAINER_OF(references, struct listing, references)->r, name);
}

status source_list_ids(const struct catalog_restore *r, struct descriptor x, bool is_old, id_fn *fn,
                       void *arg)
{
    struct listing l = {
        {list_id, is_old ? list_find : NULL, .find_name = is_old ? list_find_name : NULL},
        r,
        fn,
        arg};

    return references_walk(&l.references, arena_heap(r->a), x, NULL);
}

/* ---- reading ---- */

struct reading {
    struct catalog_restore *r;
    size_t                  capacity;
    struct umap             statistics; /* OID -> slice * */
};

static void yield_if_due(const struct catalog_restore *r)
{
    if (env_yield_due(r->env))
        env_yield(r->env);
}

/* The usual default needs a primary region. New rows get the table's first region instead. */
static void fix_default_region(struct arena *a, struct table_desc *t)
{
    struct column_desc *c = &t->columns[t->region_column - 1];

    if (stored_text_has_words(c->default_text, "default_to_database_primary_region"))
        c->default_text = arena_printf(a, "'%.*s'", (int)strcspn(t->regions, ","), t->regions);
}

static void drop_placement(struct arena *a, struct descriptor *x)
{
    if (x->kind == OBJECT_DATABASE) {
        struct database_desc *d = ARENA_NEW(a, struct database_desc);

        *d = *x->database;
        d->primary_region = d->regions = d->zone = NULL;
        d->survives_region = d->is_restricted = false;
        x->database = d;
    } else if (x->kind == OBJECT_TABLE) {
        struct table_desc *t = table_desc_copy(a, x->table, 0);

        t->home_region = t->zone = NULL;
        /* A REGIONAL BY ROW table has the regions in its keys. */
        t->locality = t->locality == LOCALITY_BY_ROW ? LOCALITY_BY_ROW : LOCALITY_BY_TABLE;
        if (t->region_column != 0)
            fix_default_region(a, t);
        for (size_t i = 0; i < t->index_count; i++)
            t->indexes[i].zone = NULL;
        x->table = t;
    }
}

static status read_descriptor(void *arg, slice key, slice value)
{
    struct reading         *x = arg;
    struct catalog_restore *r = x->r;
    struct descriptor       d;
    enum object_kind        kind;
    uint32_t                oid;

    yield_if_due(r);
    if (!foreign_parse_key(key, &kind, &oid))
        return status_new(ST_CORRUPT, "the catalog of the backup has a damaged key");
    if (kind == OBJECT_STATISTICS) {
        slice *stored = ARENA_NEW(r->a, slice);

        *stored = arena_copy(r->a, value);
        umap_put(&x->statistics, oid, stored);
        return STATUS_OK;
    }
    TRY_RETURN(foreign_decode(r->a, value, &d));
    if (d.kind != kind || d.oid != oid || oid == 0 || oid >= OID_ARRAY_OFFSET)
        return status_new(ST_CORRUPT, "descriptor %u of the backup does not fit its key", oid);
    if (named_kinds[kind].is_never_copied) {
        ARENA_GROW(r->a, r->omitted, r->omitted_count, r->omitted_capacity);
        r->omitted[r->omitted_count++] = d;
        return STATUS_OK;
    }
    if (r->without_placement)
        drop_placement(r->a, &d);
    ARENA_GROW(r->a, r->items, r->item_count, x->capacity);
    r->items[r->item_count++] = (struct item){.old = d};
    return STATUS_OK;
}

static status read_position(void *arg, slice key, slice value)
{
    struct catalog_restore   *r = arg;
    struct sequence_position *p = ARENA_NEW(r->a, struct sequence_position);
    uint64_t                  storage_id;

    yield_if_due(r);
    key = slice_from(key, 2);
    if (!key_take_ordered_u64(&key, &storage_id))
        return status_new(ST_CORRUPT, "the position of a sequence has a damaged key");
    umap_put(&r->positions, storage_id, p);
    return foreign_decode_position(value, p);
}

static status scan_prefix(struct catalog_restore *r, slice prefix, copier_pair_fn *fn, void *arg)
{
    return r->source.scan(r->source.arg, prefix, key_prefix_end(r->a, prefix), fn, arg);
}

static int rank_of(enum object_kind kind)
{
    return kind == OBJECT_ROLE ? 0 : kind == OBJECT_DATABASE ? 1 : kind == OBJECT_SCHEMA ? 2 : 3;
}

static int by_rank(const void *x, const void *y, void *ctx)
{
    (void)ctx;
    return rank_of(((const struct item *)x)->old.kind) -
           rank_of(((const struct item *)y)->old.kind);
}

static status read_catalog(struct catalog_restore *r)
{
    struct reading x = {.r = r};
    status         st;

    umap_init(&x.statistics, arena_heap(r->a));
    st = scan_prefix(r, foreign_descriptors_prefix(r->a), read_descriptor, &x);
    for (size_t i = 0; i < r->item_count; i++) {
        const slice *stored = umap_get(&x.statistics, r->items[i].old.oid);

        if (stored != NULL && has_rows(r->items[i].old))
            r->items[i].statistics = *stored;
    }
    umap_deinit(&x.statistics);
    TRY_RETURN(st);
    sort_stable(arena_heap(r->a), r->items, r->item_count, sizeof *r->items, by_rank, NULL);
    return scan_prefix(r, foreign_positions_prefix(r->a), read_position, r);
}

/* ---- filtering ---- */

static status index_items(struct catalog_restore *r)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(r->a)};

    umap_reset(&r->by_old);
    hmap_reset(&r->by_name);
    for (struct item *it = r->items; it < r->items + r->item_count; it++) {
        buf_reset(&key);
        put_name_key(&key, it->old.kind, descriptor_parent(it->old), descriptor_key(it->old));
        if (umap_put(&r->by_old, reference_key(reference_to(it->old.kind), it->old.oid), it) !=
                NULL ||
            hmap_put(&r->by_name, arena_copy(r->a, buf_slice(&key)), it) != NULL)
            return backup_damaged(it->old, "shares its OID or its name with another");
        yield_if_due(r);
    }
    return STATUS_OK;
}

/* A statistics object may be in a permanent schema although its table is temporary or was
 * omitted. */
static bool is_temporary(const struct catalog_restore *r, struct descriptor x)
{
    const struct item *other;

    if (x.kind == OBJECT_SCHEMA || x.kind == OBJECT_TABLE)
        return x.kind == OBJECT_SCHEMA ? x.schema->is_temporary : x.table->is_temporary;
    if (!object_kind_is_named(x.kind))
        return false;
    for (size_t i = 0; x.kind == OBJECT_EXTENDED_STATISTICS && i < x.named->need_count; i++) {
        other = item_by_old(r, REFERENCE_OBJECT, x.named->needs[i].oid);
        if (x.named->needs[i].kind == OBJECT_TABLE &&
            (other == NULL || other->old.kind != OBJECT_TABLE || other->old.table->is_temporary))
            return true;
    }
    other = item_by_old(r, REFERENCE_SCHEMA, x.named->schema_oid);
    return other != NULL && other->old.schema->is_temporary;
}

/* `database` 0: all. */
static status keep_permanent(struct catalog_restore *r, uint32_t database)
{
    struct item *kept = ARENA_ARRAY(r->a, struct item, r->item_count + 1);
    size_t       count = 0;

    for (const struct item *it = r->items; it < r->items + r->item_count; it++)
        if (it->old.kind == OBJECT_ROLE
                ? !role_is_predefined(it->old.oid)
                : !is_temporary(r, it->old) &&
                      (database == 0 || descriptor_database(it->old) == database))
            kept[count++] = *it;
    r->items = kept;
    r->item_count = count;
    return index_items(r);
}

static bool is_linked(const struct catalog_restore *r, const struct table_desc *t,
                      struct inbound_fk x)
{
    struct descriptor             from = source_find(r, x.table_oid);
    const struct constraint_desc *key =
        from.kind == OBJECT_TABLE ? table_constraint_by_oid(from.table, x.constraint_oid) : NULL;

    return key != NULL && key->kind == CONSTRAINT_FOREIGN && !key->is_unfinished &&
           key->ref_table_oid == t->oid;
}

static void finish_table(struct catalog_restore *r, struct item *it)
{
    struct table_desc *t = copier_finished_table(r->a, it->old.table);

    t->inbound_count = 0;
    for (size_t i = 0; i < it->old.table->inbound_count; i++)
        if (is_linked(r, t, it->old.table->inbound[i]))
            t->inbound[t->inbound_count++] = it->old.table->inbound[i];
    it->old.table = t;
}

/* ---- the request ---- */

static status parse_name(struct catalog_restore *r, const char *text, struct reg_name *out)
{
    TRY_RETURN(string_check(slice_cstr(text)));
    return reg_name_parse(r->a, slice_cstr(text), out);
}

static status choose_database(struct catalog_restore *r, const char *name, uint32_t only_oid)
{
    if (name == NULL) {
        r->database = item_by_old(r, REFERENCE_DATABASE, only_oid);
        return r->database != NULL || only_oid == 0
                   ? STATUS_OK
                   : status_new(ST_CORRUPT, "the backup lacks the descriptor of its database");
    }
    r->database = item_by_name(r, OBJECT_DATABASE, 0, name);
    return r->database != NULL && (only_oid == 0 || only_oid == r->database->old.oid)
               ? STATUS_OK
               : status_new(ST_UNDEFINED_DATABASE, "the backup has no database \"%s\"", name);
}

static const char *schema_name(const struct catalog_restore *r, const struct table_desc *t)
{
    const struct item *schema = item_by_old(r, REFERENCE_SCHEMA, t->schema_oid);

    return schema != NULL ? schema->old.schema->name : "";
}

static status choose_table(struct catalog_restore *r, const struct catalog_restore_request *q,
                           const struct reg_name *n)
{
    size_t found = 0;

    if (n->count == 1 && r->database != NULL && q->only_table_oid == 0)
        r->table = find_relation(r, r->database, "public", n->parts[0]);
    if (r->table != NULL && has_rows(r->table->old))
        return STATUS_OK;
    for (struct item *it = r->items; it < r->items + r->item_count; it++) {
        const struct table_desc *t = it->old.table;

        if (!has_rows(it->old) || (q->only_table_oid != 0 && t->oid != q->only_table_oid) ||
            (r->database != NULL && t->database_oid != r->database->old.oid) ||
            (n->count > 0 && !ddl_equal(t->name, n->parts[n->count - 1])) ||
            (n->count > 1 && !ddl_equal(schema_name(r, t), n->parts[n->count - 2])))
            continue;
        r->table = it;
        found++;
    }
    if (found == 0)
        return q->table != NULL
                   ? status_new(ST_UNDEFINED_TABLE, "the backup has no table %s", q->table)
                   : status_new(ST_UNDEFINED_TABLE, "the table of the backup had been dropped");
    return found == 1
               ? STATUS_OK
               : status_hint(status_new(ST_INVALID_PARAMETER_VALUE,
                                        "the backup has %zu tables named %s", found, q->table),
                             "Name the database and the schema.");
}

static status choose_scope(struct catalog_restore *r, const struct catalog_restore_request *q)
{
    struct reg_name n = {0};
    uint32_t        database_oid, table_oid = 0;

    if (q->table != NULL)
        TRY_RETURN(parse_name(r, q->table, &n));
    if (n.count == 3 && q->database != NULL && !ddl_equal(q->database, n.parts[0]))
        return status_new(ST_INVALID_PARAMETER_VALUE, "table %s is not in database \"%s\"",
                          q->table, q->database);
    TRY_RETURN(choose_database(r, n.count == 3 ? n.parts[0] : q->database, q->only_database_oid));
    if (q->table != NULL || q->only_table_oid != 0) {
        TRY_RETURN(choose_table(r, q, &n));
        table_oid = r->table->old.oid;
        r->database = item_by_old(r, REFERENCE_DATABASE, r->table->old.table->database_oid);
        if (r->database == NULL)
            return backup_damaged(r->table->old, "has no database");
    }
    r->scope = table_oid != 0 ? SCOPE_TABLE : r->database != NULL ? SCOPE_DATABASE : SCOPE_CLUSTER;
    if (r->database == NULL)
        return STATUS_OK;
    database_oid = r->database->old.oid;
    TRY_RETURN(keep_permanent(r, database_oid));
    r->database = item_by_old(r, REFERENCE_DATABASE, database_oid);
    r->table = item_by_old(r, REFERENCE_OBJECT, table_oid);
    return STATUS_OK;
}

static status choose_new_name(struct catalog_restore *r, const char *into)
{
    struct reg_name n;

    if (r->scope == SCOPE_CLUSTER)
        return status_hint(
            status_new(ST_INVALID_PARAMETER_VALUE, "a cluster cannot get a new name"),
            "Name the database or the table to restore.");
    if (r->scope == SCOPE_DATABASE) {
        r->into_database = arena_strdup(r->a, into);
        if (into[0] == '\0' || strlen(into) > NAME_SIZE_MAX)
            return status_new(ST_INVALID_PARAMETER_VALUE,
                              "the name of a database has 1 to %d bytes, not %zu", NAME_SIZE_MAX,
                              strlen(into));
        return string_check(slice_cstr(into));
    }
    TRY_RETURN(parse_name(r, into, &n));
    r->into_table = n.parts[n.count - 1];
    r->into_schema = n.count > 1 ? n.parts[n.count - 2] : NULL;
    r->into_database = n.count > 2 ? n.parts[0] : NULL;
    return STATUS_OK;
}

static const char *describe(const struct catalog_restore *r, const char *into)
{
    if (r->scope == SCOPE_CLUSTER)
        return "cluster";
    const char *name = r->database->old.database->name;
    const char *what =
        r->scope == SCOPE_DATABASE
            ? arena_printf(r->a, "database %s", name)
            : arena_printf(r->a, "table %s.%s.%s", name, schema_name(r, r->table->old.table),
                           r->table->old.table->name);

    return into != NULL ? arena_printf(r->a, "%s into %s", what, into) : what;
}

/* ---- what the chosen objects define ---- */

/* Mark the table and all its descendants. The parent-child links have not been validated yet. */
static void mark_descendants(struct catalog_restore *r, struct item *it, int depth)
{
    if (it == NULL || it->is_own || !has_rows(it->old) || depth == HIERARCHY_DEPTH_MAX)
        return;
    it->is_own = true;
    yield_if_due(r);
    for (size_t i = 0; i < it->old.table->hierarchy.child_count; i++)
        mark_descendants(r, item_by_old(r, REFERENCE_OBJECT, it->old.table->hierarchy.children[i]),
                         depth + 1);
}

static bool is_own_table(const struct catalog_restore *r, uint32_t oid)
{
    const struct item *it = item_by_old(r, REFERENCE_OBJECT, oid);

    return it != NULL && it->is_own && has_rows(it->old);
}

static bool is_own(const struct catalog_restore *r, struct descriptor x)
{
    for (size_t i = 0; x.kind == OBJECT_EXTENDED_STATISTICS && i < x.named->need_count; i++)
        if (is_own_table(r, x.named->needs[i].oid))
            return true;
    return x.kind == OBJECT_TABLE &&
           is_own_table(r, x.table->kind == RELATION_SEQUENCE ? x.table->sequence.owner_table_oid
                                                              : x.oid);
}

struct defining {
    struct catalog_restore *r;
    size_t                  capacity;
};

static void define(struct defining *x, enum reference_kind kind, uint32_t id)
{
    ARENA_GROW(x->r->a, x->r->defined, x->r->defined_count, x->capacity);
    x->r->defined[x->r->defined_count++] = reference_key(kind, id);
}

static void note_defined(void *arg, enum reference_kind kind, uint32_t id)
{
    if (kind == REFERENCE_OWN || kind == REFERENCE_STORAGE)
        define(arg, kind, id);
}

static int by_storage(const void *x, const void *y, void *ctx)
{
    return sort_compare_u64(&(*(struct item *const *)x)->old.table->storage_id,
                            &(*(struct item *const *)y)->old.table->storage_id, ctx);
}

static void isolate(struct catalog_restore *r, struct item *it)
{
    struct table_desc *t = table_desc_copy(r->a, it->old.table, 0);

    table_isolate(r->a, t);
    it->old.table = t;
}

static status survey(struct catalog_restore *r)
{
    struct defining x = {.r = r};

    r->tables = ARENA_ARRAY(r->a, struct item *, r->item_count + 1);
    mark_descendants(r, r->table, 0);
    for (struct item *it = r->items; it < r->items + r->item_count; it++) {
        if (it->old.kind == OBJECT_TABLE)
            finish_table(r, it);
        it->is_own = r->table != NULL && is_own(r, it->old);
        if (r->is_isolated && it->is_own && it->old.kind == OBJECT_TABLE)
            isolate(r, it);
        if (has_rows(it->old) && !it->is_unreadable && (r->table == NULL || it->is_own))
            r->tables[r->table_count++] = it;
        if (reference_to(it->old.kind) != REFERENCE_OBJECT)
            define(&x, reference_to(it->old.kind), it->old.oid);
        else
            TRY_RETURN(source_list_ids(r, it->old, false, note_defined, &x));
        yield_if_due(r);
    }
    sort_stable(arena_heap(r->a), r->tables, r->table_count, sizeof *r->tables, by_storage, NULL);
    sort_stable(arena_heap(r->a), r->defined, r->defined_count, sizeof *r->defined,
                sort_compare_u64, NULL);
    for (size_t i = 1; i < r->defined_count; i++)
        if (r->defined[i] == r->defined[i - 1])
            return status_new(ST_CORRUPT, "two objects of the backup have the id %llu",
                              (unsigned long long)(r->defined[i] >> 8));
    return STATUS_OK;
}

/* Why the table cannot be restored. The backup has only the id of the missing object. */
static const char *describe_loss(const struct catalog_restore *r, uint32_t oid)
{
    static const char loss[] = "needs an object that is missing";

    for (size_t i = r->salvage.finding_count; i-- > 0;) {
        const struct salvage_finding *f = &r->salvage.findings[i];

        if (f->kind == OBJECT_TABLE && f->oid == oid)
            return arena_printf(r->a, "%s: %s", loss, salvage_describe(r->a, f));
    }
    return loss;
}

/* Replace the items by the result of the salvage. */
static status take_salvaged(struct catalog_restore *r)
{
    struct item *kept = ARENA_ARRAY(r->a, struct item, r->salvage.object_count);
    size_t       count = 0;

    for (size_t i = 0; i < r->salvage.object_count; i++) {
        const struct salvage_object *o = r->salvage.objects[i];

        if (!o->is_removed)
            kept[count++] = (struct item){
                .old = o->now,
                .is_unreadable = o->is_unreadable,
                .statistics = o->now.any == o->was.any ? r->items[i].statistics : SLICE_EMPTY};
    }
    sort_stable(arena_heap(r->a), kept, count, sizeof *kept, by_rank, NULL);
    r->items = kept;
    r->item_count = count;
    TRY_RETURN(index_items(r));
    if (r->database != NULL)
        r->database = item_by_old(r, REFERENCE_DATABASE, r->database->old.oid);
    if (r->table == NULL)
        return STATUS_OK;
    struct descriptor wanted = r->table->old;

    r->table = item_by_old(r, REFERENCE_OBJECT, wanted.oid);
    return r->table != NULL && !r->table->is_unreadable
               ? STATUS_OK
               : status_hint(backup_damaged(wanted, describe_loss(r, wanted.oid)),
                             "Restore its database under another name instead.");
}

static status salvage_orphans(struct catalog_restore *r)
{
    r->salvage = (struct salvage){r->env, r->a, &r->source, .is_for_restore = true};
    mark_descendants(r, r->table, 0);
    for (const struct item *it = r->items; it < r->items + r->item_count; it++)
        salvage_add(&r->salvage, it->old)->lacks_rows = r->table != NULL && !it->is_own;
    TRY_RETURN(salvage_plan(&r->salvage));
    return r->salvage.finding_count > 0 ? take_salvaged(r) : STATUS_OK;
}

static status read_source(struct catalog_restore *r, const struct catalog_restore_request *q)
{
    TRY_RETURN(read_catalog(r));
    TRY_RETURN(index_items(r));
    TRY_RETURN(keep_permanent(r, 0));
    TRY_RETURN(choose_scope(r, q));
    if (r->is_isolated && r->scope != SCOPE_TABLE)
        return status_hint(
            status_new(ST_INVALID_PARAMETER_VALUE, "only a table can be restored with --isolated"),
            "Name the table with --table.");
    if (q->into != NULL)
        TRY_RETURN(choose_new_name(r, q->into));
    r->is_isolated |= r->scope == SCOPE_TABLE && q->into != NULL && !q->is_linked;
    TRY_RETURN(salvage_orphans(r));
    r->subject = describe(r, q->into);
    return survey(r);
}

status catalog_restore_open(struct env *env, const struct copier_source *source,
                            const struct catalog_restore_request *request,
                            struct catalog_restore              **out)
{
    struct heap            *heap = env_heap(env);
    struct arena           *a = arena_new(heap, NULL);
    struct catalog_restore *r = ARENA_NEW(a, struct catalog_restore);
    status                  st;

    *r = (struct catalog_restore){.env = env,
                                  .a = a,
                                  .source = *source,
                                  .is_isolated = request->is_isolated,
                                  .is_from_here = request->is_from_here,
                                  .without_placement = request->without_placement,
                                  .plan_arena = arena_new(heap, NULL)};
    umap_init(&r->by_old, heap);
    hmap_init(&r->by_name, heap);
    umap_init(&r->positions, heap);
    umap_init(&r->ids, heap);
    umap_init(&r->by_new, heap);
    st = read_source(r, request);
    if (st_ok(st))
        *out = r;
    else
        catalog_restore_close(r);
    return st;
}

void catalog_restore_close(struct catalog_restore *r)
{
    if (r == NULL)
        return;
    umap_deinit(&r->by_old);
    hmap_deinit(&r->by_name);
    umap_deinit(&r->positions);
    umap_deinit(&r->ids);
    umap_deinit(&r->by_new);
    arena_free(r->plan_arena);
    arena_free(r->a);
}

bool catalog_restore_is_cluster(const struct catalog_restore *r)
{
    return r->scope == SCOPE_CLUSTER;
}

const char *catalog_restore_subject(const struct catalog_restore *r)
{
    return r->subject;
}

const struct table_desc *catalog_restore_table(const struct catalog_restore *r, size_t position)
{
    return position < r->table_count ? r->tables[position]->old.table : NULL;
}
