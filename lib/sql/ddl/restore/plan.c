/* The restore plan: the mapping from old ids to new ids.
 *
 * Each id that the source defines gets a newly allocated id, in the same order, unless an existing
 * object of the same name replaces it. One more id is allocated for everything that the source
 * refers to but does not define. So an old id never refers to an unrelated object, and a role that
 * is missing here looks like a dropped role. */
#include "sql/catalog/named/operator.h"
#include "sql/catalog/named/routine.h"
#include "sql/ddl/restore/internal.h"
#include "sql/table/index_versions.h"

enum { FIRST_SCHEMAS = 16 }; /* "public" of a new store's databases, from OID_SCHEMA_PUBLIC on */

/* ---- ids ---- */

bool reference_is_built_in(enum reference_kind kind, uint32_t id)
{
    switch (kind) {
    case REFERENCE_SCHEMA:
        return id < OID_FIRST_USER &&
               (id < OID_SCHEMA_PUBLIC || id >= OID_SCHEMA_PUBLIC + FIRST_SCHEMAS);
    case REFERENCE_DATABASE:
        return id == STORED_FOR_EVERYBODY;
    case REFERENCE_ROLE:
    case REFERENCE_ROLE_VALUE:
        return id == OID_ROLE_PUBLIC || id == OID_ROLE_BOOTSTRAP || role_is_predefined(id);
    case REFERENCE_STORAGE:
        return false;
    default:
        return !type_oid_is_user(id) ||
               id % OID_ARRAY_OFFSET < OID_FIRST_USER; /* as in pg_class[] */
    }
}

uint32_t plan_new_id(struct catalog_restore *r, enum reference_kind kind, uint32_t old)
{
    uint32_t base = type_oid_is_user(old) ? old % OID_ARRAY_OFFSET : old;
    uint32_t new = (uint32_t)(uintptr_t)umap_get(&r->ids, reference_key(kind, base));

    if (new == 0 && (r->keeps_unknown_ids || reference_is_built_in(kind, old)))
        return old;
    return (new != 0 ? new : r->first_id + (uint32_t)r->defined_count) + (old - base);
}

static uint32_t translate(struct references *references, enum reference_kind kind, uint32_t id)
{
    struct catalog_restore *r = CONTAINER_OF(references, struct catalog_restore, references);
    struct item            *role = kind == REFERENCE_ROLE ? item_by_old(r, kind, id) : NULL;

    if (role != NULL && r->notes_roles)
        role->is_mentioned = true;
    if (kind == REFERENCE_OBJECT && !type_oid_is_user(id)) {
        uint32_t element = type_element_oid(id) != 0 ? type_element_oid(id) : id;

        r->stores_roles |= element == OID_REGROLE || element == OID_ACLITEM;
        r->stores_code_or_grants |= type_names_code_or_grants(id);
    }
    return plan_new_id(r, kind, id);
}

static struct descriptor find(struct references *references, uint32_t oid)
{
    return source_find(CONTAINER_OF(references, struct catalog_restore, references), oid);
}

static uint32_t find_name(struct references *references, const char *name)
{
    return source_find_relation(CONTAINER_OF(references, struct catalog_restore, references), name);
}

static void map(struct catalog_restore *r, enum reference_kind kind, uint32_t old, uint32_t new)
{
    umap_put(&r->ids, reference_key(kind, old), (void *)(uintptr_t) new);
}

static void reset(struct catalog_restore *r, uint32_t first_id)
{
    r->references = (struct references){translate, find, .find_name = find_name};
    r->first_id = first_id;
    r->stores_roles = r->stores_code_or_grants = false;
    arena_reset(r->plan_arena);
    umap_reset(&r->ids);
    umap_reset(&r->by_new);
    for (size_t i = 0; i < r->defined_count; i++)
        umap_put(&r->ids, r->defined[i], (void *)(uintptr_t)(first_id + i));
    for (struct item *it = r->items; it < r->items + r->item_count; it++)
        *it = (struct item){.old = it->old, .statistics = it->statistics, .is_own = it->is_own};
}

/* ---- names ---- */

static void match_table_parts(struct catalog_restore *r, const struct table_desc *old,
                              const struct table_desc *now)
{
    for (const struct index_desc *x = old->indexes; x < old->indexes + old->index_count; x++)
        for (const struct index_desc *y = now->indexes; y < now->indexes + now->index_count; y++)
            if (x->oid != 0 && y->oid != 0 && x->name != NULL && ddl_equal(x->name, y->name))
                map(r, REFERENCE_OBJECT, x->oid, y->oid);
    for (size_t i = 0; i < old->constraint_count; i++) {
        int at = draft_constraint(now, old->constraints[i].name);

        if (at >= 0)
            map(r, REFERENCE_OBJECT, old->constraints[i].oid, now->constraints[at].oid);
    }
}

/* Labels are sorted by key, and a label with a different key is incompatible anyway. */
static void match_labels(struct catalog_restore *r, const struct type_desc *old,
                         const struct type_desc *now)
{
    for (size_t i = 0, k = 0; i < old->label_count; i++) {
        while (k < now->label_count && slice_cmp(now->labels[k].key, old->labels[i].key) < 0)
            k++;
        if (k < now->label_count)
            map(r, REFERENCE_OBJECT, old->labels[i].oid, now->labels[k].oid);
    }
}

/* The key of a routine or an operator contains its input types, which must have been matched
 * already. */
static const char *new_key(struct catalog_restore *r, const struct ddl *d, struct descriptor x)
{
    if (x.kind == OBJECT_OPERATOR)
        return operator_key(d->a, x.named->name,
                            plan_new_id(r, REFERENCE_OBJECT, x.named->op->left_type),
                            plan_new_id(r, REFERENCE_OBJECT, x.named->op->right_type));
    if (x.kind != OBJECT_ROUTINE)
        return descriptor_name(x);
    struct routine_desc copy = *x.named->routine;

    copy.args = ARENA_ARRAY(d->a, struct routine_arg, copy.arg_count + 1);
    for (size_t i = 0; i < copy.arg_count; i++) {
        copy.args[i] = x.named->routine->args[i];
        copy.args[i].type = plan_new_id(r, REFERENCE_OBJECT, copy.args[i].type);
    }
    return routine_key(d->a, x.named->name, &copy);
}

static void match(struct catalog_restore *r, const struct ddl *d, struct item *it)
{
    struct descriptor x = it->old, now;
    uint32_t          parent = descriptor_parent(x);
    const char       *name =
        it == r->database && r->into_database != NULL ? r->into_database : new_key(r, d, x);

    if (it->is_own || (r->scope != SCOPE_TABLE && reference_to(x.kind) == REFERENCE_OBJECT))
        return;
    if (parent != 0)
        parent = plan_new_id(r, parent_kind(x), parent);
    now = catalog_peek(d->v, x.kind, catalog_find_name(d->v, x.kind, parent, name));
    if (now.any != NULL && ddl_equal(descriptor_key(now), name)) /* else an index has the name */
        it->match = now.oid;
    else if (x.kind == OBJECT_ROLE && x.oid == OID_ROLE_BOOTSTRAP && r->scope != SCOPE_CLUSTER)
        it->match = OID_ROLE_BOOTSTRAP;
    else
        return;
    map(r, reference_to(x.kind), x.oid, it->match);
    if (x.kind == OBJECT_TABLE)
        match_table_parts(r, x.table, now.table);
    if (x.kind == OBJECT_TYPE)
        match_labels(r, &x.named->type, &now.named->type);
}

/* ---- descriptors ---- */

static void choose_use(const struct catalog_restore *r, struct item *it)
{
    if (it->old.kind != OBJECT_ROLE)
        it->use = r->scope != SCOPE_TABLE ? ITEM_BROUGHT : ITEM_UNUSED;
    else if (it->match != 0)
        it->use = ITEM_EXISTING;
    else
        it->use = r->scope == SCOPE_CLUSTER || role_is_of_restored_tenant(r, it->old.role)
                      ? ITEM_BROUGHT
                      : ITEM_UNUSED;
}

/* publish.c locks the objects that it overwrites, and the roles that descriptors name. */
static status lock_match(const struct ddl *d, const struct item *it)
{
    if (it->use != ITEM_EXISTING || it->old.kind == OBJECT_ROLE)
        return STATUS_OK;
    TRY_RETURN(catalog_lock(d->v, it->old.kind, it->match, false));
    return catalog_peek(d->v, it->old.kind, it->match).any != NULL
               ? STATUS_OK
               : status_new(ST_SERIALIZATION,
                            "could not serialize access due to a concurrent drop of %s",
                            descriptor_label(d, it->old));
}

/* Entries that hold ids must be computed again, which needs the ICU that built the index. */
static void abandon_foreign_indexes(struct arena *a, const struct table_desc *t)
{
    for (size_t i = 1; i < t->index_count; i++)
        index_versions_abandon_foreign(a, &t->indexes[i]);
}

static status translate_item(struct catalog_restore *r, struct item *it)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(r->a), NULL);
    SCOPED(buf) struct buf      stored = {.heap = arena_heap(r->a)};
    slice                       rewritten;

    if (it->use == ITEM_BROUGHT)
        TRY_RETURN(check_item(r, it));
    r->notes_roles = it->use == ITEM_BROUGHT;
    object_encode(it->old.kind, it->old.oid, 1, it->old.any, &stored);
    TRY_RETURN(references_rewrite(&r->references, a, buf_slice(&stored), &rewritten));
    TRY_RETURN(foreign_decode(r->plan_arena, rewritten, &it->new));
    if (it->use == ITEM_BROUGHT && it->new.kind == OBJECT_TABLE)
        abandon_foreign_indexes(r->plan_arena, it->new.table);
    umap_put(&r->by_new, reference_key(reference_to(it->new.kind), it->new.oid), it);
    return STATUS_OK;
}

static bool may_generate_from_ids(const struct catalog_restore *r)
{
    for (size_t i = 0; i < r->table_count; i++) {
        const struct table_desc *t = r->tables[i]->old.table;
        bool                     generates = false, holds_ids = false;

        for (size_t k = 0; k < t->column_count; k++) {
            generates |= t->columns[k].generated_stored;
            holds_ids |= column_generates_ids(&t->columns[k]);
            holds_ids |= !type_oid_is_user(t->columns[k].type) &&
                         type_holds_ids(type_by_oid(t->columns[k].type));
        }
        if (generates && holds_ids)
            return true;
    }
    return false;
}

/* Roles may be created and dropped meanwhile, unless the copied rows refer to them. */
static uint64_t fingerprint(const struct catalog_restore *r)
{
    uint64_t sum = hash_bytes(r->defined, r->defined_count * sizeof *r->defined, 0);

    for (const struct item *it = r->items; it < r->items + r->item_count; it++)
        if (it->old.kind == OBJECT_ROLE ? r->stores_roles : it->use != ITEM_UNUSED)
            sum = hash_u64(sum ^ ((uint64_t)it->old.oid << 32 | it->match));
    /* Release 1.0-alpha does these differently, so it must not share such a job with this one. */
    if (r->stores_code_or_grants || r->is_isolated || r->salvage.finding_count > 0 ||
        may_generate_from_ids(r))
        sum = hash_u64(sum);
    return sum | 1;
}

static status make(struct catalog_restore *r, const struct ddl *d)
{
    struct item *end = r->items + r->item_count;

    TRY_RETURN(catalog_view_validate(d->v));
    for (int routines = 0; routines <= 1; routines++)
        for (struct item *it = r->items; it < end; it++) {
            if ((it->old.kind == OBJECT_ROUTINE || it->old.kind == OBJECT_OPERATOR) != routines)
                continue;
            if (it->old.kind == OBJECT_ROLE && role_is_of_replaced_tenant(r, d, it->old.role))
                continue;
            match(r, d, it);
            choose_use(r, it);
            TRY_RETURN(sql_maybe_yield(d->c));
        }
    if (r->scope == SCOPE_TABLE)
        TRY_RETURN(needs_find(r, d));
    for (struct item *it = r->items; it < end; it++) {
        if (it->use == ITEM_UNUSED)
            continue;
        TRY_RETURN(lock_match(d, it));
        TRY_RETURN(translate_item(r, it));
        TRY_RETURN(sql_maybe_yield(d->c));
    }
    r->fingerprint = fingerprint(r);
    return r->scope == SCOPE_TABLE ? needs_check_fit(r, d) : STATUS_OK;
}

status plan_follow(struct catalog_restore *r, const struct ddl *d,
                   const struct catalog_restore_plan *plan)
{
    status st = STATUS_OK;

    if (plan->id_count == r->defined_count + 1) {
        reset(r, plan->first_id);
        st = make(r, d);
        if (st_ok(st) && (plan->fingerprint == 0 || plan->fingerprint == r->fingerprint))
            return STATUS_OK;
    }
    r->first_id = 0;
    TRY_RETURN(st);
    st = status_new(ST_OBJECT_IN_USE,
                    "cannot restore %s: a name that it needs was taken or released meanwhile",
                    r->subject);
    return status_hint(st, "Start the restore again.");
}
