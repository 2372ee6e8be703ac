#include "sql/catalog/payer.h"

#include "range/keys.h"
#include "sql/catalog/history/adopt.h"
#include "sql/catalog/internal.h"

/* ---- payers ---- */

/* These look up the last version of a schema or database, which the view may have dropped. */

static const struct role_desc *limited_group(const struct catalog_view *v, uint32_t role)
{
    const struct role_desc *r = catalog_group_of_role(v, role);

    return role_is_limited(r) ? r : NULL;
}

static const struct object *last_version(const struct catalog_view *v, enum object_kind kind,
                                         uint32_t oid)
{
    const struct object *o = view_peek_unconfined(v, kind, oid);

    return o != NULL ? o : view_last_version(v, kind, oid);
}

const struct role_desc *catalog_payer(const struct catalog_view *v, uint32_t database,
                                      uint32_t owner)
{
    const struct object *o = last_version(v, OBJECT_DATABASE, database);

    if (o != NULL &&
        (owner == OID_ROLE_DATABASE_OWNER || catalog_tenant_of_database(v, o->database) != 0))
        owner = o->database->owner_oid;
    return limited_group(v, owner);
}

const struct role_desc *catalog_payer_of_table(const struct catalog_view *v,
                                               const struct table_desc   *t)
{
    const struct object *o = last_version(v, OBJECT_SCHEMA, t->schema_oid);

    return o != NULL ? catalog_payer(v, t->database_oid,
                                     o->schema->is_temporary ? t->owner_oid : o->schema->owner_oid)
                     : NULL;
}

static const struct role_desc *payer_of(const struct catalog_view *v, const struct object *o)
{
    const struct object *schema;

    switch (o->kind) {
    case OBJECT_ROLE:
        return limited_group(v, o->oid);
    case OBJECT_DATABASE:
        return limited_group(v, o->database->owner_oid);
    case OBJECT_SCHEMA:
        return catalog_payer(v, o->schema->database_oid, o->schema->owner_oid);
    case OBJECT_TABLE:
        return catalog_payer_of_table(v, o->table);
    default:
        schema = last_version(v, OBJECT_SCHEMA, object_parent(o));
        return catalog_payer(v, object_database(o),
                             schema != NULL ? schema->schema->owner_oid : OID_ROLE_DATABASE_OWNER);
    }
}

static const struct table_desc *stored_table(const struct object *o)
{
    return o->kind == OBJECT_TABLE && o->table->kind == RELATION_TABLE ? o->table : NULL;
}

/* ---- what a group pays for ---- */

struct tally {
    struct catalog_view  *v;
    struct arena         *a;
    uint32_t              group;
    struct group_contents found;
    size_t                capacity;
};

static bool pays(const struct tally *t, const struct object *o)
{
    const struct role_desc *payer = payer_of(t->v, o);

    return payer != NULL && payer->oid == t->group;
}

/* Count a schema or database with its direct contents; or else only the group's temporary tables in it. */
static void tally_contents(struct tally *t, const struct object *parent, bool is_own)
{
    struct mention_cursor c = mentions_open(t->v, mention_term(MENTION_PARENT, parent->oid));

    t->found.definition_size += is_own ? arena_size(parent->arena) : 0;
    for (struct object *o; (o = mentions_next(&c)) != NULL;) {
        if (o->kind == OBJECT_SCHEMA || !(is_own || (o->kind == OBJECT_TABLE && pays(t, o))))
            continue;
        t->found.definition_size += arena_size(o->arena);
        if (stored_table(o) == NULL)
            continue;
        view_pin_newest(t->v, o);
        ARENA_GROW(t->a, t->found.tables, t->found.table_count, t->capacity);
        t->found.tables[t->found.table_count++] = o->table;
    }
}

struct group_contents catalog_group_contents(struct catalog_view *v, struct arena *a,
                                             uint32_t group)
{
    struct mention_cursor schemas = mentions_open(v, mention_term(MENTION_KIND, OBJECT_SCHEMA)),
                          databases = mentions_open(v, mention_term(MENTION_KIND, OBJECT_DATABASE)),
                          roles = mentions_open(v, mention_term(MENTION_KIND, OBJECT_ROLE));
    struct tally         t = {.v = v, .a = a, .group = group};
    const struct object *o;

    while ((o = mentions_next(&schemas)) != NULL) {
        bool is_own = pays(&t, o);

        if (is_own || o->schema->is_temporary)
            tally_contents(&t, o, is_own);
    }
    while ((o = mentions_next(&databases)) != NULL)
        if (pays(&t, o))
            tally_contents(&t, o, true);
    while ((o = mentions_next(&roles)) != NULL)
        if (pays(&t, o))
            t.found.definition_size += arena_size(o->arena);
    return t.found;
}

/* `key_id` 0: the whole storage. */
static status add_span_size(const struct catalog_view *v, uint64_t storage_id, uint32_t key_id,
                            uint64_t *size)
{
    SCOPED(buf) struct buf start = {.heap = v->catalog->heap}, end = {.heap = v->catalog->heap};
    uint64_t               part;

    if (key_id == 0)
        key_append_table(&start, storage_id);
    else
        key_append_index(&start, storage_id, key_id);
    key_append_prefix_end(&end, buf_slice(&start));
    TRY_RETURN(txn_system_span_size(v->catalog->txns, buf_slice(&start), buf_slice(&end), &part));
    *size += part;
    return STATUS_OK;
}

status catalog_add_table_size(const struct catalog_view *v, const struct table_desc *t,
                              uint64_t *size)
{
    if (t->next_key_id == t->index_count + 1) /* it has never lost an index */
        return add_span_size(v, t->storage_id, 0, size);
    for (size_t i = 0; i < t->index_count; i++)
        TRY_RETURN(add_span_size(v, t->storage_id, t->indexes[i].key_id, size));
    TRY_RETURN(add_span_size(v, t->storage_id, KEY_ID_LARGE_VALUES, size));
    return t->log_key_id != 0 ? add_span_size(v, t->storage_id, t->log_key_id, size) : STATUS_OK;
}

bool catalog_table_is_committed(const struct catalog_view *v, uint32_t oid)
{
    return view_committed(v, OBJECT_TABLE, oid) != NULL;
}

/* ---- changes ---- */

static struct paid_version paid_version_of(struct catalog_view *v, const struct object *o)
{
    return o != NULL ? (struct paid_version){payer_of(v, o), arena_size(o->arena), o->stored_size,
                                             stored_table(o)}
                     : (struct paid_version){0};
}

static struct paid_change compare(struct catalog_view *v, const struct object *before,
                                  const struct object *after)
{
    struct paid_change x = {.before = paid_version_of(v, before),
                            .after = paid_version_of(v, after)};

    if (x.after.payer == NULL)
        return x;
    bool is_moved =
        before != NULL && (x.before.payer == NULL || x.before.payer->oid != x.after.payer->oid);

    x.brings_contents =
        is_moved && (after->kind == OBJECT_SCHEMA || after->kind == OBJECT_DATABASE);
    if (x.after.table != NULL)
        x.brings_rows = x.before.table == NULL
                            ? object_was_adopted_again(after)
                            : is_moved || x.before.table->storage_id != x.after.table->storage_id;
    return x;
}

struct paid_change *catalog_paid_changes(struct catalog_view *v, struct arena *a, size_t mark,
                                         size_t *count)
{
    struct paid_change *list = ARENA_ARRAY(a, struct paid_change, v->change_count - mark + 1);

    *count = 0;
    for (size_t i = mark; i < v->change_count; i++) {
        const struct change *c = v->changes[i];
        struct object       *before = c->before != NULL
                                          ? c->before->object
                                          : umap_get(&v->catalog->objects, object_key(c->kind, c->oid));

        if (c->kind == OBJECT_STATISTICS || (c->before != NULL && c->before->position >= mark))
            continue;
        if (before != NULL)
            view_pin(v, before);
        list[(*count)++] = compare(v, before, view_peek_unconfined(v, c->kind, c->oid));
    }
    return list;
}
