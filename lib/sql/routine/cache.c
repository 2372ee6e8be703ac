/* A context's cache of compiled routines. Any catalog change empties it, because a body may depend
 * on the type of any column. Running calls keep their own references. */
#include "env/env.h"
#include "sql/knobs.h"
#include "sql/routine/internal.h"

void routine_unref(struct routine *r)
{
    if (r != NULL && --r->private->references == 0)
        arena_free(r->arena);
}

void cache_empty(struct routine_cache *cache)
{
    uint64_t key;
    void    *value;

    for (size_t at = 0; umap_next(&cache->routines, &at, &key, &value);) {
        for (struct routine *r = value, *next; r != NULL; r = next) {
            next = r->private->next;
            routine_unref(r);
        }
    }
    for (size_t at = 0; umap_next(&cache->conversions, &at, &key, &value);)
        simple_expr_unref(value);
    umap_reset(&cache->routines);
    umap_reset(&cache->conversions);
    cache->count = 0;
    cache->epoch++;
}

struct routine_cache *cache_of(struct sql_context *c)
{
    struct routine_cache *cache = c->routine_state->cache;
    uint64_t              version = catalog_version(c->catalog);

    if (UNLIKELY(cache == NULL)) {
        cache = c->routine_state->cache = heap_must_alloc(env_heap(c->env), 1, sizeof *cache);
        umap_init(&cache->routines, env_heap(c->env));
        umap_init(&cache->conversions, env_heap(c->env));
    }
    if (UNLIKELY(cache->version != version || KNOB_EXCEEDED(cache->count, ROUTINE_CACHE_MAX)))
        cache_empty(cache);
    cache->version = version;
    return cache;
}

void routines_forget(struct sql_context *c)
{
    struct routine_cache *cache = c->routine_state->cache;

    ASSERT(c->frame == NULL);
    if (cache == NULL)
        return;
    cache_empty(cache);
    umap_deinit(&cache->routines);
    umap_deinit(&cache->conversions);
    heap_free(cache);
    c->routine_state->cache = NULL;
}

/* ---- compiling ---- */

static const struct record_shape *shape_of_outputs(struct routine *r)
{
    const struct routine_desc *d = r->desc;
    struct record_shape       *shape = ARENA_NEW(r->arena, struct record_shape);

    *shape = (struct record_shape){.type = OID_RECORD,
                                   .names = ARENA_ARRAY(r->arena, const char *, d->arg_count),
                                   .types = ARENA_ARRAY(r->arena, uint32_t, d->arg_count),
                                   .typmods = ARENA_ARRAY(r->arena, int32_t, d->arg_count)};
    for (size_t i = 0; i < d->arg_count; i++) {
        if (!arg_is_output(&d->args[i]))
            continue;
        shape->names[shape->count] = d->args[i].name != NULL
                                         ? d->args[i].name
                                         : arena_printf(r->arena, "column%zu", shape->count + 1);
        shape->types[shape->count] = r->arg_types[i];
        shape->typmods[shape->count++] = -1;
    }
    return shape;
}

static status find_shape(struct sql_context *c, struct routine *r)
{
    const struct record_shape **shape = &r->private->shape;

    if (routine_output_count(r->desc) > (r->desc->kind == ROUTINE_PROCEDURE ? 0 : 1)) {
        *shape = shape_of_outputs(r);
        return STATUS_OK;
    }
    TRY_RETURN(record_shape_of(c, r->arena, r->result_type, shape));
    for (size_t i = 0; *shape != NULL && i < (*shape)->count; i++) /* it outlives the descriptor */
        (*shape)->names[i] = arena_strdup(r->arena, (*shape)->names[i]);
    return STATUS_OK;
}

static status describe(struct sql_context *c, const struct named_desc *n,
                       const struct routine_use *use, struct routine *r)
{
    struct arena *a = r->arena;
    uint32_t     *actual = ARENA_ARRAY(a, uint32_t, use->type_count + 1);
    uint32_t     *types = ARENA_ARRAY(a, uint32_t, n->routine->arg_count + 1);

    for (size_t i = 0; i < use->type_count; i++)
        actual[i] = use->types[i];
    r->private->actual = actual;
    r->private->actual_count = use->type_count;
    r->private->context = use->context;
    r->private->owner = n->owner_oid;
    r->private->language = c->routines->language(n->routine->language);
    r->name = arena_strdup(a, n->name);
    r->desc = routine_desc_copy(a, n->routine);
    r->arg_types = types;
    r->signature = n->oid != 0 ? routine_signature(c->catalog, a, n) : r->name;
    if (r->private->language == NULL)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "language \"%s\" is not supported",
                          routine_language_name(r->desc->language));
    TRY_RETURN(resolve_routine_types(c, a, r->desc, actual, types, &r->result_type));
    TRY_RETURN(find_shape(c, r));
    return arena_check(a);
}

status routine_compile(struct sql_context *c, struct routine *r)
{
    status st = r->private->language->compile(c, r);

    if (st_ok(st))
        st = arena_check(r->arena);
    r->private->is_compiled = st_ok(st);
    return status_in_query(st, r->desc->body, strlen(r->desc->body));
}

status routine_new(struct sql_context *c, const struct named_desc *n, const struct routine_use *use,
                   bool is_validating, struct routine **out)
{
    struct arena   *a = arena_new(env_heap(c->env), c->account);
    struct routine *r = ARENA_NEW(a, struct routine);
    status          st;

    *r = (struct routine){.arena = a,
                          .oid = n->oid,
                          .collation = use->collation,
                          .table_oid = use->table_oid,
                          .is_validating = is_validating,
                          .private = ARENA_NEW(a, struct routine_private)};
    r->private->references = 1;
    st = describe(c, n, use, r);
    if (st_ok(st)) {
        *out = r;
        return st;
    }
    routine_unref(r);
    return st;
}

static bool serves(const struct routine *r, const struct routine_use *use)
{
    return r->collation == use->collation && r->table_oid == use->table_oid &&
           r->private->context == use->context && r->private->actual_count == use->type_count &&
           (use->type_count == 0 ||
            memcmp(r->private->actual, use->types, use->type_count * sizeof *use->types) == 0);
}

static size_t taken_count(const struct routine_desc *d)
{
    size_t count = 0;

    for (size_t i = 0; i < d->arg_count; i++)
        count += routine_takes(d, &d->args[i]);
    return count;
}

status cache_routine(struct sql_context *c, const struct routine_use *use, struct routine **out)
{
    for (;;) {
        struct routine_cache    *cache = cache_of(c);
        uint64_t                 version = catalog_routine_version(c->catalog, use->oid);
        const struct named_desc *n;

        for (*out = umap_get(&cache->routines, use->oid); *out != NULL;
             *out = (*out)->private->next)
            if (serves(*out, use))
                return STATUS_OK;
        n = catalog_pin_routine(c->catalog, use->oid);
        if (n == NULL || taken_count(n->routine) != use->type_count)
            return status_new(ST_UNDEFINED_FUNCTION, "function with OID %u does not exist",
                              use->oid);
        TRY_RETURN(routine_new(c, n, use, false, out));
        if (version == catalog_routine_version(c->catalog, use->oid)) { /* that may have yielded */
            cache = cache_of(c);
            (*out)->private->next = umap_put(&cache->routines, use->oid, *out);
            cache->count++;
            return STATUS_OK;
        }
        routine_unref(*out);
    }
}
