/* A copy has three passes: allocate a new id for each id that the objects define, put the
 * descriptors with the new ids, and copy the data. */
#include "base/assert.h"
#include "base/sort.h"
#include "range/keys.h"
#include "sql/catalog/placement/placement.h"
#include "sql/catalog/statistics.h"
#include "sql/catalog/placement/storage_ids.h"
#include "sql/copier/internal.h"
#include "sql/table/table.h"
#include "sql/types/user.h"
#include "txn/fresh.h"

struct copier {
    struct references           r;
    struct sql_context         *c;
    struct arena               *a;
    const struct copier_source *source;
    struct descriptor          *objects;
    size_t                      count;
    struct copier_filled        filled;
    bool                        refills; /* the rows of the filled tables need the new ids */
    struct umap                 by_oid;  /* relations and types -> struct descriptor * */
    struct umap                 ids;     /* reference_key() -> the new id */
    struct umap                 roles;   /* that are locked */
    uint64_t                   *defined; /* reference_key() of each id that the objects define */
    size_t                      defined_count, defined_capacity;
    uint32_t                    first; /* of the new ids */
};

/* ---- ids ---- */

static void define(struct copier *k, enum reference_kind kind, uint32_t id)
{
    ARENA_GROW(k->a, k->defined, k->defined_count, k->defined_capacity);
    k->defined[k->defined_count++] = reference_key(kind, id);
}

static uint32_t note_defined(struct references *r, enum reference_kind kind, uint32_t id)
{
    if (kind == REFERENCE_OWN || kind == REFERENCE_STORAGE)
        define(CONTAINER_OF(r, struct copier, r), kind, id);
    return id;
}

static uint32_t translate(struct references *r, enum reference_kind kind, uint32_t id)
{
    const struct copier *k = CONTAINER_OF(r, struct copier, r);
    uint32_t             base = type_oid_is_user(id) ? id % OID_ARRAY_OFFSET : id;
    uint32_t new = (uint32_t)(uintptr_t)umap_get(&k->ids, reference_key(kind, base));

    return new != 0 ? new + (id - base) : id;
}

static struct descriptor find(struct references *r, uint32_t oid)
{
    const struct descriptor *d = umap_get(&CONTAINER_OF(r, struct copier, r)->by_oid, oid);

    return d != NULL ? *d : (struct descriptor){0};
}

static status draw_ids(struct copier *k)
{
    k->r.visit = note_defined;
    for (const struct descriptor *d = k->objects; d < k->objects + k->count; d++) {
        if (d->kind == OBJECT_SCHEMA || d->kind == OBJECT_DATABASE)
            define(k, reference_to(d->kind), d->oid);
        else if (d->kind != OBJECT_STATISTICS)
            TRY_RETURN(references_walk(&k->r, arena_heap(k->a), *d, NULL));
        DASSERT((d->kind != OBJECT_TABLE && !object_kind_is_named(d->kind)) ||
                references_are_edges(arena_heap(k->a), *d));
        TRY_RETURN(sql_maybe_yield(k->c));
    }
    sort_stable(arena_heap(k->a), k->defined, k->defined_count, sizeof *k->defined,
                sort_compare_u64, NULL);
    TRY_RETURN(storage_ids_for_copies(k->c->catalog, k->defined_count, &k->first));
    for (size_t i = 0; i < k->defined_count; i++)
        umap_put(&k->ids, k->defined[i], (void *)(uintptr_t)(k->first + i));
    for (size_t i = 0; i < k->filled.count; i++)
        umap_put(&k->ids,
                 reference_key(REFERENCE_STORAGE, (uint32_t)k->objects[i].table->storage_id),
                 (void *)(uintptr_t)(k->filled.first_id + i));
    k->r.visit = translate;
    return STATUS_OK;
}

static uint32_t new_oid(struct copier *k, const struct descriptor *d)
{
    return translate(&k->r, reference_to(d->kind), d->oid);
}

/* ---- descriptors ---- */

struct table_desc *copier_finished_table(struct arena *a, const struct table_desc *t)
{
    struct table_desc *copy = table_desc_copy(a, t, 0);

    copy->index_count = copy->constraint_count = 0;
    for (size_t i = 0; i < t->index_count; i++)
        if (t->indexes[i].state == INDEX_PUBLIC)
            copy->indexes[copy->index_count++] = t->indexes[i];
    for (size_t i = 0; i < t->constraint_count; i++) {
        const struct constraint_desc *c = &t->constraints[i];

        if (!c->is_unfinished && (!constraint_owns_index(c->kind) ||
                                  table_index_position(copy, c->index_oid) < copy->index_count))
            copy->constraints[copy->constraint_count++] = *c;
    }
    for (size_t i = 0; i < t->column_count; i++)
        copy->columns[i].refuses_null = false;
    copy->job = copy->log_key_id = 0;
    copy->is_being_copied = false;
    copy->converted_from = copy->converted_to = 0;
    copy->undropped_storage_id = copy->truncate_count = copy->truncate_options = 0;
    return copy;
}

void copier_keep_inbound(struct references *r, struct table_desc *t)
{
    size_t kept = 0;

    for (size_t i = 0; i < t->inbound_count; i++) {
        struct descriptor             from = r->find(r, t->inbound[i].table_oid);
        const struct constraint_desc *key =
            from.any != NULL ? table_constraint_by_oid(from.table, t->inbound[i].constraint_oid)
                             : NULL;

        if (key != NULL && !key->is_unfinished)
            t->inbound[kept++] = t->inbound[i];
    }
    t->inbound_count = kept;
}

static status finish_tables(struct copier *k)
{
    for (struct descriptor *d = k->objects; d < k->objects + k->count; d++)
        if (d->kind == OBJECT_TABLE || d->kind == OBJECT_TYPE)
            umap_put(&k->by_oid, d->oid, d);
    for (struct descriptor *d = k->objects; d < k->objects + k->count; d++) {
        if (d->kind != OBJECT_TABLE)
            continue;
        struct table_desc *t = copier_finished_table(k->a, d->table);

        copier_keep_inbound(&k->r, t);
        d->table = t;
        TRY_RETURN(sql_maybe_yield(k->c));
    }
    return STATUS_OK;
}

static status put_copy(struct copier *k, struct descriptor d)
{
    struct object *copy;
    status         st;

    TRY_RETURN(references_walk(&k->r, arena_heap(k->a), d, &copy));
    d = descriptor_of(copy);
    st = references_lock_roles(k->c->catalog, &k->roles, d);
    if (st_ok(st)) /* a job has written its rows at many timestamps */
        st = catalog_adopt(k->c->catalog, d, k->filled.count > 0 ? ADOPT_AGAIN : ADOPT_NEW);
    object_unref(copy);
    return st;
}

/* ---- data ---- */

static status copy_values(struct copier *k, struct arena *a, const struct type *t, size_t count,
                          datum **values)
{
    const datum *old = *values;

    *values = ARENA_ARRAY(a, datum, count + 1);
    for (size_t i = 0; i < count; i++) {
        (*values)[i] = old[i];
        TRY_RETURN(value_walk(k->c, &k->r, a, t, &(*values)[i]));
    }
    return STATUS_OK;
}

static status copy_statistics(struct copier *k, const struct descriptor *d)
{
    SCOPED(arena) struct arena    *a = arena_new(arena_heap(k->a), k->c->account);
    const struct table_statistics *old = d->any;
    const struct table_desc       *t = catalog_peek_table(k->c->catalog, new_oid(k, d));
    struct table_statistics        s = *old;

    s.columns = ARENA_ARRAY(a, struct column_statistics, old->column_count + 1);
    s.column_count = 0;
    for (size_t i = 0; i < old->column_count; i++) {
        struct column_statistics x = old->columns[i];

        x.type = translate(&k->r, REFERENCE_OBJECT, x.type);
        if ((size_t)x.column > t->column_count || t->columns[x.column - 1].dropped ||
            t->columns[x.column - 1].type != x.type)
            continue;
        TRY_RETURN(copy_values(k, a, type_by_oid(x.type), x.common_count, &x.common));
        TRY_RETURN(copy_values(k, a, type_by_oid(x.type), x.bound_count, &x.bounds));
        s.columns[s.column_count++] = x;
    }
    if (table_holds_ids(t)) /* its terms may have changed */
        s.index_count = 0;
    s.indexes = ARENA_ARRAY(a, struct term_statistics, s.index_count + 1);
    for (size_t i = 0; i < s.index_count; i++) {
        s.indexes[i] = old->indexes[i];
        s.indexes[i].index_oid = translate(&k->r, REFERENCE_LINK, s.indexes[i].index_oid);
    }
    return catalog_adopt(k->c->catalog, (struct descriptor){OBJECT_STATISTICS, t->oid, {&s}},
                         ADOPT_NEW);
}

static status refuse_own_row_type(const struct table_desc *from, const struct table_desc *to)
{
    for (size_t i = 0; i < from->index_count; i++)
        for (size_t j = 0; j < from->indexes[i].part_count; j++)
            if (from->indexes[i].parts[j].type != to->indexes[i].parts[j].type)
                return status_new(ST_FEATURE_NOT_SUPPORTED,
                                  "copying index \"%s\", which holds rows of its own table, is not "
                                  "supported",
                                  from->indexes[i].name);
    return STATUS_OK;
}

/* Whether the copy changes a constant in the stored expression. */
static bool changes_constant(struct copier *k, const char *text)
{
    if (text == NULL)
        return false;
    SCOPED(arena) struct arena *a = arena_new(arena_heap(k->a), k->c->account);

    k->r.skips_constants = true;
    const char *with_old_constants = text_walk(&k->r, a, text);

    k->r.skips_constants = false;
    return strcmp(with_old_constants, text_walk(&k->r, a, text)) != 0;
}

/* Whether its index entries, generated values or checks depend on an id that the copy changes. */
static bool derives_from_ids(struct copier *k, const struct table_desc *t)
{
    bool derives = false;

    for (const struct column_desc *c = t->columns; c < t->columns + t->column_count; c++)
        if (c->generated_stored && !c->dropped)
            derives |= stored_text_has_words(c->default_text, "tableoid") ||
                       changes_constant(k, c->default_text);
    for (size_t i = 0; i < t->constraint_count; i++)
        derives |= changes_constant(k, t->constraints[i].check_text);
    for (const struct index_desc *x = t->indexes; x < t->indexes + t->index_count; x++) {
        derives |= changes_constant(k, x->predicate_text);
        for (size_t i = 0; i < x->part_count; i++)
            derives |= changes_constant(k, x->parts[i].expression_text);
    }
    return derives;
}

/* The job copied the rows before the new ids were allocated. Replace them with translated rows. */
static status refill(struct copier *k, const struct table_desc *from,
                     const struct table_desc *filled)
{
    SCOPED(buf) struct buf   start = {.heap = arena_heap(k->a)}, end = {.heap = arena_heap(k->a)};
    const struct table_desc *before = table_desc_copy(k->a, filled, 0);
    struct table_desc       *to = table_desc_copy(k->a, filled, 0);
    uint32_t                 storage;

    TRY_RETURN(catalog_new_oid(k->c->catalog, &storage));
    to->storage_id = storage;
    TRY_RETURN(storage_id_settle(k->c->catalog, to));
    TRY_RETURN(catalog_put_table(k->c->catalog, to));
    TRY_RETURN(catalog_place(k->c->catalog, &(const struct table_desc *){to}, 1));
    key_append_table(&start, to->storage_id);
    key_append_table(&end, to->storage_id + 1);
    TRY_RETURN(txn_mark_fresh(k->c->txn, buf_slice(&start), buf_slice(&end)));
    TRY_RETURN(copier_copy_rows(k->c, k->a, &k->r, k->source, from, to, &(struct copier_chunk){0}));
    return table_wipe(k->c, before, SIZE_MAX);
}

static status copy_data(struct copier *k, const struct descriptor *d)
{
    const struct table_desc *from = d->table,
                            *to = catalog_peek_table(k->c->catalog, new_oid(k, d));
    struct sequence_position position;

    if (from->kind == RELATION_SEQUENCE) {
        TRY_RETURN(k->source->position(k->source->arg, from, &position));
        return sequence_put_position(k->c->catalog, to, position);
    }
    if (from->kind != RELATION_TABLE)
        return STATUS_OK;
    if (d < k->objects + k->filled.count) {
        TRY_RETURN(refuse_own_row_type(from, to));
        return k->refills && table_holds_ids(to) ? refill(k, from, to) : STATUS_OK;
    }
    status st = copier_check_old_ids(k->c, to);

    if (!st_ok(st))
        return status_hint(st, "Copy the database with a dump, which has names instead of OIDs.");
    return copier_copy_rows(k->c, k->a, &k->r, k->source, from, to, &(struct copier_chunk){0});
}

/* The new ids are consecutive, so one span covers all new storage. */
static status mark_storage(struct copier *k)
{
    SCOPED(buf) struct buf start = {.heap = arena_heap(k->a)}, end = {.heap = arena_heap(k->a)};

    key_append_table(&start, k->first);
    key_append_table(&end, k->first + k->defined_count);
    return txn_mark_fresh(k->c->txn, buf_slice(&start), buf_slice(&end));
}

static status place_storage(struct copier *k)
{
    const struct table_desc **tables = ARENA_ARRAY(k->a, const struct table_desc *, k->count);
    size_t                    count = 0;

    for (const struct descriptor *d = k->objects; d < k->objects + k->count; d++)
        if (d->kind == OBJECT_TABLE)
            tables[count++] = catalog_peek_table(k->c->catalog, new_oid(k, d));
    return catalog_place(k->c->catalog, tables, count);
}

static status run(struct copier *k)
{
    const struct descriptor *end = k->objects + k->count;

    TRY_RETURN(finish_tables(k));
    TRY_RETURN(draw_ids(k));
    for (const struct descriptor *d = k->objects; d < end; d++) {
        if (d->kind != OBJECT_STATISTICS)
            TRY_RETURN(put_copy(k, *d));
        TRY_RETURN(sql_maybe_yield(k->c));
    }
    TRY_RETURN(place_storage(k));
    TRY_RETURN(mark_storage(k));
    for (size_t i = 0; i < k->filled.count && !k->refills; i++) {
        k->refills = derives_from_ids(k, k->objects[i].table);
        TRY_RETURN(sql_maybe_yield(k->c));
    }
    for (const struct descriptor *d = k->objects; d < end; d++) {
        if (d->kind == OBJECT_TABLE)
            TRY_RETURN(copy_data(k, d));
        if (d->kind == OBJECT_STATISTICS)
            TRY_RETURN(copy_statistics(k, d));
        TRY_RETURN(sql_maybe_yield(k->c));
    }
    return STATUS_OK;
}

status copier_copy_around(struct sql_context *c, struct arena *a,
                          const struct copier_source *source, const struct descriptor *objects,
                          size_t count, struct copier_filled filled, uint32_t **copies)
{
    struct copier k = {.r.find = find,
                       .c = c,
                       .a = a,
                       .source = source,
                       .objects = ARENA_ARRAY(a, struct descriptor, count),
                       .count = count,
                       .filled = filled};
    status        st;

    ASSERT(count > 0);
    memcpy(k.objects, objects, count * sizeof *objects);
    umap_init(&k.by_oid, arena_heap(a));
    umap_init(&k.ids, arena_heap(a));
    umap_init(&k.roles, arena_heap(a));
    st = run(&k);
    if (st_ok(st) && copies != NULL) {
        *copies = ARENA_ARRAY(a, uint32_t, count);
        for (size_t i = 0; i < count; i++)
            (*copies)[i] = new_oid(&k, &objects[i]);
    }
    umap_deinit(&k.by_oid);
    umap_deinit(&k.ids);
    umap_deinit(&k.roles);
    return st;
}

status copier_copy(struct sql_context *c, struct arena *a, const struct copier_source *source,
                   const struct descriptor *objects, size_t count, uint32_t **copies)
{
    return copier_copy_around(c, a, source, objects, count, (struct copier_filled){0}, copies);
}
