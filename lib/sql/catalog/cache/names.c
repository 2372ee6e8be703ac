/* The namespace table. The key of a row is the name, which makes names unique. The value is the OID
 * of the descriptor that has the name; for an index, that is its table. */
#include "range/keys.h"
#include "sql/catalog/cache/head.h"
#include "sql/catalog/named/named.h"
#include "sql/catalog/temporary.h"

/* The next stored name of `o`, which may be NULL; *position starts at 0. NULL after the last. */
static const char *next_name(const struct object *o, size_t *position)
{
    if (o == NULL || o->kind == OBJECT_STATISTICS || object_is_builtin(o))
        return NULL;
    if (*position == 0) {
        ++*position;
        return object_kind_is_named(o->kind) ? named_key(o->named) : object_name(o);
    }
    while (o->kind == OBJECT_TABLE && *position <= o->table->index_count) {
        const struct index_desc *x = &o->table->indexes[(*position)++ - 1];

        if (x->oid != 0)
            return x->name;
    }
    return NULL;
}

/* Lock a name. *owner is the descriptor that has it; 0 if the name is free, or if this transaction
 * has changed that descriptor. */
static status lock_name(struct catalog_view *v, enum object_kind kind, uint32_t parent,
                        const char *name, uint32_t *owner)
{
    SCOPED(buf) struct buf key = {0};
    struct txn_stored      stored;
    uint64_t               oid = 0;

    buf_init(&key, v->catalog->heap);
    catalog_key_name(&key, kind, parent, name);
    TRY_RETURN(txn_lock_read(v->txn, buf_slice(&key), LOCK_UPDATE, LOCK_WAIT, v->arena, &stored));
    if (stored.found && (!key_take_ordered_u64(&stored.value, &oid) || oid > UINT32_MAX))
        return status_new(ST_CORRUPT, "the catalog's row of the name \"%s\" is damaged", name);
    *owner = umap_has(&v->overlay, object_key(kind, (uint32_t)oid)) ? 0 : (uint32_t)oid;
    return STATUS_OK;
}

static status write_name(const struct catalog_view *v, struct txn *t, const struct object *o,
                         const char *name, bool is_taken)
{
    SCOPED(buf) struct buf key = {0};
    char                   value[KEY_ORDERED_U64_SIZE_MAX];
    size_t                 size = is_taken ? key_put_ordered_u64(value, o->oid) : 0;

    buf_init(&key, arena_heap(o->arena));
    catalog_key_name(&key, o->kind, object_parent(o), name);
    if (t == v->txn)
        TRY_RETURN(temp_mark_entry(v, o, buf_slice(&key)));
    return txn_overwrite(t, buf_slice(&key), slice_make(value, size));
}

status catalog_claim_name(struct catalog_view *v, enum object_kind kind, uint32_t parent,
                          const char *name, uint32_t *oid)
{
    /* IF NOT EXISTS of something that exists locks nothing, as in PostgreSQL. */
    TRY_RETURN(catalog_validate(v->catalog));
    TRY_RETURN(view_confirm_locks(v));
    *oid = view_find_name(v, kind, parent, name);
    if (*oid != 0)
        return STATUS_OK;
    TRY_RETURN(lock_name(v, kind, parent, name, oid));
    TRY_RETURN(catalog_validate(v->catalog));
    TRY_RETURN(view_confirm_locks(v));
    if (*oid == 0) /* a name lacks its row until a migration has stored it */
        *oid = view_find_name(v, kind, parent, name);
    return STATUS_OK;
}

/* Add or remove the names that `o` has and `other` lacks. */
static status store_difference(struct catalog_view *v, const struct object *o,
                               const struct object *other, bool is_taken)
{
    const char *name;

    for (size_t position = 0; (name = next_name(o, &position)) != NULL;) {
        uint32_t owner;

        if (other != NULL && object_find_name(other, object_parent(o), name) != 0)
            continue;
        TRY_RETURN(lock_name(v, o->kind, object_parent(o), name, &owner));
        if (owner == 0)
            TRY_RETURN(write_name(v, v->txn, o, name, is_taken));
        else if (is_taken)
            return status_new(
                ST_SERIALIZATION,
                "could not serialize access: a concurrent transaction has taken the name \"%s\"",
                name);
    }
    return STATUS_OK;
}

static status store_changes(struct catalog_view *v, bool is_taken)
{
    size_t   pos = 0;
    uint64_t key;
    void    *value;

    while (umap_next(&v->overlay, &pos, &key, &value)) {
        const struct object *after = ((const struct change *)value)->object;
        struct object       *before = umap_get(&v->catalog->objects, key);

        if (before != NULL)
            view_pin(v, before);
        TRY_RETURN(
            store_difference(v, is_taken ? after : before, is_taken ? before : after, is_taken));
        if (env_yield_due(v->catalog->env))
            env_yield(v->catalog->env);
    }
    return STATUS_OK;
}

status names_store_changes(struct catalog_view *v)
{
    TRY_RETURN(store_changes(v, false)); /* removals first: a name may move to another descriptor */
    return store_changes(v, true);
}

static status store_kind(struct catalog_view *v, struct txn *t, enum object_kind kind)
{
    size_t          count;
    struct object **all = view_list(v, v->arena, kind, 0, &count);
    const char     *name;

    for (size_t i = 0; i < count; i++) {
        for (size_t position = 0; (name = next_name(all[i], &position)) != NULL;)
            TRY_RETURN(write_name(v, t, all[i], name, true));
    }
    return STATUS_OK;
}

status names_store_all(struct catalog *c, struct txn *t)
{
    struct catalog_view *v;
    status               st = STATUS_OK;

    TRY_RETURN(catalog_view_open_cached(c, &v));
    for (enum object_kind kind = OBJECT_TABLE; kind <= OBJECT_ROLE && st_ok(st); kind++)
        st = store_kind(v, t, kind);
    catalog_view_close(v);
    return st;
}
