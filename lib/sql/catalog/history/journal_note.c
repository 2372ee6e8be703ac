/* Builds the journal record of a statement from the changes that it has left in the view. */
#include "cluster/version.h"
#include "range/pb.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/history/journal.h"
#include "sql/catalog/history/purge.h"
#include "sql/catalog/replication/standby.h"
#include "sql/catalog/tenant.h"
#include "sql/func/datetime/datetime.h"

enum { NAMES_MAX = 16, RANK_CHANGED = 4 };

/* One descriptor before and after the statement; either may be NULL. */
struct difference {
    const struct object *before, *after;
    bool                 was_committed; /* `before` is what other transactions see */
};

struct noting {
    struct catalog_view *v;
    struct arena        *a; /* the view's */
    journal_record      *record;
    struct difference   *all;
    size_t               count;
    struct umap          schemas; /* removed schemas: OID -> struct schema_desc * */
};

/* ---- the differences ---- */

static const struct schema_desc *schema_of(const struct noting *n, const struct object *o)
{
    uint32_t oid = o->kind == OBJECT_TABLE         ? o->table->schema_oid
                   : object_kind_is_named(o->kind) ? o->named->schema_oid
                                                   : 0;

    return umap_has(&n->schemas, oid) ? umap_get(&n->schemas, oid) : catalog_peek_schema(n->v, oid);
}

static bool is_temporary(const struct noting *n, const struct object *o)
{
    const struct schema_desc *schema = o->kind == OBJECT_SCHEMA ? o->schema : schema_of(n, o);

    return schema != NULL && schema->is_temporary;
}

static const struct object *either(const struct difference *d)
{
    return d->after != NULL ? d->after : d->before;
}

/* A PURGE may change nothing in a table except its statistics. */
static struct difference purged_table(struct catalog_view *v, uint32_t oid, size_t mark)
{
    const struct change *c = umap_get(&v->overlay, object_key(OBJECT_TABLE, oid));
    const struct object *t =
        c == NULL || c->position < mark ? view_peek(v, OBJECT_TABLE, oid) : NULL;

    return (struct difference){t, t, c == NULL};
}

static void find_differences(struct noting *n, struct arena *a, size_t mark, bool purges)
{
    struct catalog_view *v = n->v;
    size_t               count = 0;

    n->all = ARENA_ARRAY(a, struct difference, v->change_count - mark + 1);
    for (size_t i = mark; i < v->change_count; i++) {
        const struct change *c = v->changes[i];
        struct object       *before = c->before != NULL
                                          ? c->before->object
                                          : umap_get(&v->catalog->objects, object_key(c->kind, c->oid));
        struct difference    d = {before, view_peek(v, c->kind, c->oid), c->before == NULL};

        if (c->kind == OBJECT_STATISTICS)
            d = purges ? purged_table(v, c->oid, mark) : (struct difference){0};
        if (either(&d) == NULL || (c->before != NULL && c->before->position >= mark))
            continue;
        if (before != NULL)
            view_pin(v, before);
        if (c->kind == OBJECT_SCHEMA && d.after == NULL)
            umap_put(&n->schemas, c->oid, (void *)(uintptr_t)before->schema);
        n->all[count++] = d;
    }
    for (size_t i = 0; i < count; i++)
        if (!is_temporary(n, either(&n->all[i])))
            n->all[n->count++] = n->all[i];
}

/* ---- names ---- */

static void add_name(const struct noting *n, const struct schema_desc *schema, const char *name)
{
    journal_record *r = n->record;

    if (r->object_count++ < NAMES_MAX)
        r->objects[r->n_objects++] = schema != NULL
                                         ? arena_printf(n->a, "%s.%s", schema->name, name)
                                         : arena_strdup(n->a, name);
}

/* DROP INDEX CONCURRENTLY first makes its index write-only. */
static bool has_lost(const struct table_desc *t, const struct index_desc *x)
{
    size_t at = table_index_position(t, x->oid);

    return at == t->index_count || (x->state == INDEX_PUBLIC && t->indexes[at].state != x->state);
}

/* The indexes that only `o` has. */
static void name_indexes(const struct noting *n, const struct object *o, const struct object *other)
{
    for (size_t i = 0; i < o->table->index_count; i++) {
        const struct index_desc *x = &o->table->indexes[i];

        if (x->oid != 0 && has_lost(other->table, x))
            add_name(n, schema_of(n, o), x->name);
    }
}

static const struct stored_setting *next_for_everybody(const struct role_desc *r, size_t *at)
{
    while (*at < r->settings.count && r->settings.items[*at].database_oid != STORED_FOR_EVERYBODY)
        ++*at;
    return *at < r->settings.count ? &r->settings.items[(*at)++] : NULL;
}

/* The settings of ALTER ROLE ALL are stored with one role. */
static bool changes_all_roles(const struct difference *d)
{
    if (d->before == NULL || d->after == NULL || d->after->kind != OBJECT_ROLE)
        return false;
    for (size_t i = 0, k = 0;;) {
        const struct stored_setting *x = next_for_everybody(d->before->role, &i);
        const struct stored_setting *y = next_for_everybody(d->after->role, &k);

        if (x == NULL || y == NULL)
            return x != y;
        if (strcmp(x->name, y->name) != 0 || strcmp(x->value, y->value) != 0)
            return true;
    }
}

/* Other kinds are stored under a schema that is not part of their name. */
static const struct schema_desc *qualifier_of(const struct noting *n, const struct object *o)
{
    return object_kind_is_in_schema(o->kind) ? schema_of(n, o) : NULL;
}

static void name_difference(const struct noting *n, const struct difference *d)
{
    const struct object *o = either(d);

    if (d->before != NULL && strcmp(object_name(d->before), object_name(o)) != 0)
        add_name(n, qualifier_of(n, d->before), object_name(d->before));
    add_name(n, qualifier_of(n, o), changes_all_roles(d) ? "ALL" : object_name(o));
    if (o->kind == OBJECT_TABLE && d->before != NULL && d->after != NULL) {
        name_indexes(n, d->before, d->after);
        name_indexes(n, d->after, d->before);
    }
}

/* Larger objects first, and created or dropped objects before changed ones. */
static unsigned rank_of(const struct difference *d)
{
    const struct object *o = either(d);

    if (d->before != NULL && d->after != NULL)
        return RANK_CHANGED;
    return o->kind == OBJECT_DATABASE                                    ? 0
           : o->kind == OBJECT_SCHEMA                                    ? 1
           : o->kind == OBJECT_TABLE && o->table->kind == RELATION_TABLE ? 2
                                                                         : 3;
}

static void name_rank(const struct noting *n, unsigned rank)
{
    for (size_t i = 0; i < n->count; i++)
        if (rank_of(&n->all[i]) == rank)
            name_difference(n, &n->all[i]);
}

/* A created or dropped database is listed without its contents. CREATE TABLE and DROP name only
 * what they have created or dropped. For a part of a table other than an index, such as a trigger,
 * DROP names the table. */
static void name_all(const struct noting *n, const char *command)
{
    bool is_drop = slice_starts_with(slice_cstr(command), SLICE_LIT("DROP "));
    bool names_changed = !is_drop && strcmp(command, "CREATE TABLE") != 0;

    n->record->objects = ARENA_ARRAY(n->a, char *, NAMES_MAX);
    name_rank(n, 0);
    if (n->record->n_objects > 0)
        return;
    for (unsigned rank = 1; rank < RANK_CHANGED; rank++)
        name_rank(n, rank);
    for (const struct difference *d = n->all; is_drop && d < n->all + n->count; d++)
        if (rank_of(d) == RANK_CHANGED && d->after->kind == OBJECT_TABLE)
            name_indexes(n, d->before, d->after);
    if (names_changed || n->record->n_objects == 0)
        name_rank(n, RANK_CHANGED);
}

/* ---- what UNDROP needs ---- */

static bool has_removed(const struct difference *d, enum object_kind kind)
{
    return d->after == NULL && d->before->kind == kind;
}

static bool has_removed_table(const struct difference *d)
{
    return has_removed(d, OBJECT_TABLE) && d->before->table->kind == RELATION_TABLE;
}

static void add_table_storage(const struct noting *n, const struct table_desc *t,
                              journal_dropped *x, size_t *capacity)
{
    uint64_t ids[] = {t->storage_id, catalog_committed_storage(n->v, t->oid)};

    for (size_t i = 0; i < (ids[1] != 0 && ids[1] != ids[0] ? 2 : 1); i++) {
        ARENA_GROW(n->a, x->storage_ids, x->n_storage_ids, *capacity);
        x->storage_ids[x->n_storage_ids++] = ids[i];
    }
}

static void add_storage_ids(const struct noting *n, const struct object *o, journal_dropped *x)
{
    size_t capacity = 0;

    for (const struct difference *d = n->all; d < n->all + n->count; d++) {
        if (!has_removed_table(d) ||
            (o->kind == OBJECT_SCHEMA && d->before->table->schema_oid != o->oid))
            continue;
        add_table_storage(n, d->before->table, x, &capacity);
    }
}

static void add_dropped(const struct noting *n, const struct object *o)
{
    journal_dropped *x = ARENA_NEW(n->a, journal_dropped);

    linera__journal__dropped__init(x);
    x->kind = o->kind;
    x->oid = o->oid;
    x->name = arena_strdup(n->a, object_name(o));
    if (o->kind == OBJECT_TABLE) {
        x->schema = arena_strdup(n->a, schema_of(n, o)->name);
        x->schema_oid = o->table->schema_oid;
        x->is_materialized = relation_is_materialized(o->table);
        x->owner_oid = o->table->owner_oid;
        x->parents = ARENA_ARRAY(n->a, uint32_t, o->table->hierarchy.parent_count + 1);
        for (; x->n_parents < o->table->hierarchy.parent_count; x->n_parents++)
            x->parents[x->n_parents] = o->table->hierarchy.parents[x->n_parents];
        add_table_storage(n, o->table, x, &(size_t){0});
    } else {
        x->owner_oid = o->kind == OBJECT_SCHEMA ? o->schema->owner_oid : o->database->owner_oid;
        x->tenant_oid = o->kind == OBJECT_DATABASE ? o->database->tenant_oid : 0;
        add_storage_ids(n, o, x);
    }
    n->record->dropped[n->record->n_dropped++] = x;
}

static void list_dropped(const struct noting *n)
{
    n->record->dropped = ARENA_ARRAY(n->a, journal_dropped *, n->count);
    for (const struct difference *d = n->all; d < n->all + n->count; d++) {
        if (has_removed(d, OBJECT_DATABASE)) {
            /* If it was replaced, it was the default database, which had nothing to recover. */
            if (view_find_name(n->v, OBJECT_DATABASE, 0, object_name(d->before)) == 0)
                add_dropped(n, d->before);
            return;
        }
    }
    for (const struct difference *d = n->all; d < n->all + n->count; d++)
        if (has_removed(d, OBJECT_SCHEMA) || has_removed_table(d))
            add_dropped(n, d->before);
}

static status add_position(const struct noting *n, const struct table_desc *sequence)
{
    Linera__Journal__Position *m = ARENA_NEW(n->a, Linera__Journal__Position);
    struct sequence_position   p;

    TRY_RETURN(n->v->has_put_positions ? standby_read_position(n->v, sequence, &p)
                                       : sequence_ask_position(n->v->catalog, sequence, &p));
    linera__journal__position__init(m);
    m->oid = sequence->oid;
    m->last = p.last;
    m->is_called = p.is_called;
    n->record->positions[n->record->n_positions++] = m;
    return STATUS_OK;
}

static void add_image(const struct noting *n, const struct object *o)
{
    SCOPED(buf) struct buf stored = {.heap = n->v->catalog->heap};

    object_encode(o->kind, o->oid, o->version, o->any, &stored);
    n->record->images[n->record->n_images++] = pb_bytes(arena_copy(n->a, buf_slice(&stored)));
}

static status describe_drop(const struct noting *n, bool purges)
{
    journal_record *r = n->record;

    r->removed = ARENA_ARRAY(n->a, uint64_t, n->count);
    r->changed = ARENA_ARRAY(n->a, uint64_t, n->count);
    r->images = ARENA_ARRAY(n->a, ProtobufCBinaryData, n->count);
    r->positions = ARENA_ARRAY(n->a, Linera__Journal__Position *, n->count);
    for (const struct difference *d = n->all; d < n->all + n->count; d++) {
        const struct object *o = d->before;

        if (o == NULL)
            continue;
        if (d->after == NULL)
            r->removed[r->n_removed++] = object_key(o->kind, o->oid);
        else
            r->changed[r->n_changed++] = object_key(o->kind, o->oid);
        if (!d->was_committed && !purges && o->kind != OBJECT_ROLE) /* no password */
            add_image(n, o);
        if (has_removed(d, OBJECT_TABLE) && o->table->kind == RELATION_SEQUENCE && !purges)
            TRY_RETURN(add_position(n, o->table));
    }
    if (!purges)
        list_dropped(n);
    return STATUS_OK;
}

/* ---- the record ---- */

/* For a PURGE of the parent, whose history has the child's rows. */
static void list_detached(const struct noting *n, const struct difference *d, size_t *capacity)
{
    if (d->before == NULL || d->after == NULL || d->after->kind != OBJECT_TABLE ||
        !gate_is_open(n->v->catalog->txns, GATE_ERASED_BOUNDS))
        return;
    const struct hierarchy *old = &d->before->table->hierarchy;

    for (size_t i = 0; i < old->parent_count; i++) {
        if (table_has_parent(d->after->table, old->parents[i]))
            continue;
        ARENA_GROW(n->a, n->record->detached, n->record->n_detached, *capacity);
        n->record->detached[n->record->n_detached++] =
            (uint64_t)old->parents[i] << 32 | d->after->oid;
    }
}

static status describe(struct noting *n, const struct sql_context *c, const char *command,
                       bool purges)
{
    journal_record *r = n->record = ARENA_NEW(n->a, journal_record);

    linera__journal__record__init(r);
    r->began_us = (uint64_t)(c->statement_start_us + UNIX_EPOCH_US);
    r->role = arena_strdup(n->a, c->user != NULL ? c->user : "");
    r->role_oid = c->user_oid;
    r->tenant_oid = catalog_view_tenant(n->v);
    r->database_oid = n->v->database_oid;
    r->database = arena_strdup(n->a, c->database != NULL ? c->database : "");
    r->command = arena_printf(n->a, purges ? "%s PURGE" : "%s", command);
    name_all(n, command);
    for (size_t i = 0, capacity = 0; i < n->count; i++)
        list_detached(n, &n->all[i], &capacity);
    for (size_t i = 0; i < n->count; i++)
        if (n->all[i].after == NULL)
            return describe_drop(n, purges);
    return STATUS_OK;
}

static status keep(const struct noting *n)
{
    struct catalog_view *v = n->v;
    struct journal_note *note = ARENA_NEW(v->arena, struct journal_note);

    *note = (struct journal_note){n->record, v->changes[v->change_count - 1]->at, v->notes};
    v->notes = note;
    return journal_sweep(v->catalog);
}

const struct journal_note *journal_own_notes(const struct catalog_view *v)
{
    return v->notes;
}

status journal_note_name(struct sql_context *c, const char *command, const char *name)
{
    struct noting n = {.v = c->catalog, .a = c->catalog->arena};

    TRY_RETURN(describe(&n, c, command, false));
    add_name(&n, NULL, name);
    return keep(&n);
}

status journal_note(struct sql_context *c, size_t mark, const char *command, bool purges)
{
    struct catalog_view *v = c->catalog;
    struct noting        n = {.v = v, .a = v->arena};
    status               st = STATUS_OK;

    if (v->change_count <= mark)
        return STATUS_OK;
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);

    umap_init(&n.schemas, v->catalog->heap);
    find_differences(&n, a, mark, purges);
    if (n.count > 0)
        st = describe(&n, c, command, purges);
    umap_deinit(&n.schemas);
    return st_ok(st) && n.count > 0 ? keep(&n) : st;
}
