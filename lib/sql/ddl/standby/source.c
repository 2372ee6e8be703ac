/* The primary's catalog as of the applied position, and the map of its ids. Neither is stored: the
 * primary sends its catalog at each connection. */
#include "base/sort.h"
#include "range/pb.h"
#include "rpc/message.h"
#include "sql/catalog/history/foreign.h"
#include "sql/ddl/standby/internal.h"
#include "sql/types/user.h"

status standby_differs(const char *what)
{
    status st = status_new(ST_WRONG_STATE, "the standby differs from its primary: %s", what);

    return status_hint(status_context(st, "following the primary"),
                       "End the migration, and start another one with an empty database.");
}

/* ---- ids ---- */

uint32_t local_id(const struct standby *s, enum reference_kind kind, uint32_t source_id)
{
    return (uint32_t)(uintptr_t)umap_get(&s->ids, reference_key(kind, source_id));
}

void pair_id(struct standby *s, enum reference_kind kind, uint32_t source_id, uint32_t id)
{
    umap_put(&s->ids, reference_key(kind, source_id), (void *)(uintptr_t)id);
}

static uint32_t translate_id(struct references *r, enum reference_kind kind, uint32_t id)
{
    uint32_t base = type_oid_is_user(id) ? id % OID_ARRAY_OFFSET : id;
    uint32_t local = local_id(CONTAINER_OF(r, struct standby, r), kind, base);

    return local != 0 ? local + (id - base) : id;
}

struct id_search {
    struct references   r;
    struct arena       *a;
    enum reference_kind kind;
    struct id_list     *out;
};

static uint32_t note_id(struct references *r, enum reference_kind kind, uint32_t id)
{
    struct id_search *x = CONTAINER_OF(r, struct id_search, r);

    if (kind == x->kind) {
        ARENA_GROW(x->a, x->out->items, x->out->count, x->out->capacity);
        x->out->items[x->out->count++] = id;
    }
    return id;
}

static status explain_newer(status st)
{
    return status_code(st) == ST_FEATURE_NOT_SUPPORTED
               ? status_hint(st, "Upgrade this cluster to the primary's version.")
               : st;
}

status list_ids(struct arena *a, struct descriptor d, enum reference_kind kind, struct id_list *out)
{
    struct id_search x = {{.visit = note_id}, a, kind, out};

    return explain_newer(references_walk(&x.r, arena_heap(a), d, NULL));
}

/* ---- objects ---- */

struct descriptor source_lookup(const struct standby *s, enum object_kind kind, uint32_t oid)
{
    const struct source_object *o = umap_get(&s->objects, source_key(kind, oid));

    return o != NULL ? o->d : (struct descriptor){0};
}

static struct descriptor find_type(struct references *r, uint32_t oid)
{
    const struct standby *s = CONTAINER_OF(r, struct standby, r);
    struct descriptor     d = source_lookup(s, OBJECT_TABLE, oid);

    return d.any != NULL ? d : source_lookup(s, OBJECT_TYPE, oid);
}

static int compare_objects(const void *a, const void *b, UNUSED void *ctx)
{
    const struct descriptor *x = a, *y = b;

    return x->kind != y->kind ? (int)x->kind - (int)y->kind : (x->oid > y->oid) - (x->oid < y->oid);
}

struct descriptor *source_list(const struct standby *s, struct arena *a, size_t *count)
{
    struct descriptor *all = ARENA_ARRAY(a, struct descriptor, umap_count(&s->objects) + 1);
    uint64_t           key;
    void              *o;

    *count = 0;
    for (size_t at = 0; umap_next(&s->objects, &at, &key, &o);)
        all[(*count)++] = ((struct source_object *)o)->d;
    sort_stable(s->heap, all, *count, sizeof *all, compare_objects, NULL);
    return all;
}

struct descriptor source_finished(struct standby *s, struct arena *a, struct descriptor d)
{
    if (d.kind != OBJECT_TABLE)
        return d;
    struct table_desc *t = copier_finished_table(a, d.table);
    uint32_t          *children = ARENA_ARRAY(a, uint32_t, t->hierarchy.child_count + 1);

    copier_keep_inbound(&s->r, t);
    t->hierarchy.child_count = 0;
    for (size_t i = 0; i < d.table->hierarchy.child_count; i++) /* some may be temporary */
        if (source_lookup(s, OBJECT_TABLE, t->hierarchy.children[i]).any != NULL)
            children[t->hierarchy.child_count++] = t->hierarchy.children[i];
    t->hierarchy.children = children;
    d.table = t;
    return d;
}

status source_translate(struct standby *s, struct arena *a, struct descriptor d,
                        struct descriptor *out)
{
    SCOPED(arena) struct arena *scratch = arena_new(s->heap, s->account);
    SCOPED(buf) struct buf      stored = {.heap = s->heap};
    slice                       rewritten;

    d = source_finished(s, scratch, d);
    object_encode(d.kind, d.oid, 1, d.any, &stored);
    TRY_RETURN(explain_newer(references_rewrite(&s->r, scratch, buf_slice(&stored), &rewritten)));
    return foreign_decode(a, rewritten, out);
}

bool descriptors_are_alike(struct heap *heap, struct descriptor x, struct descriptor y)
{
    SCOPED(buf) struct buf left = {.heap = heap}, right = {.heap = heap};

    object_encode(x.kind, x.oid, 1, x.any, &left);
    object_encode(y.kind, y.oid, 1, y.any, &right);
    return slice_eq(buf_slice(&left), buf_slice(&right));
}

static void free_object(void *source_object)
{
    struct source_object *o = source_object;

    if (o != NULL)
        arena_free(o->arena);
}

/* *replaced belongs to the caller, and may be NULL. */
static status define_object(struct standby *s, const Linera__Replication__Definition *definition,
                            struct source_object **replaced)
{
    uint64_t key = source_key((enum object_kind)definition->kind, definition->oid);

    *replaced = NULL;
    if (definition->kind == 0 || definition->kind >= OBJECT_KIND_END ||
        definition->kind == OBJECT_STATISTICS || named_kinds[definition->kind].is_never_copied)
        return explain_newer(status_new(ST_FEATURE_NOT_SUPPORTED,
                                        "the primary has sent an object of an unknown kind"));
    if (definition->stored.len == 0) {
        *replaced = umap_remove(&s->objects, key);
        return STATUS_OK;
    }
    struct arena         *a = arena_new(s->heap, s->account);
    struct source_object *o = ARENA_NEW(a, struct source_object);
    status                st = foreign_decode(a, pb_slice(definition->stored), &o->d);

    o->arena = a;
    if (st_ok(st) && source_key(o->d.kind, o->d.oid) != key)
        st = status_new(ST_PROTOCOL_VIOLATION, "the primary has sent a mislabelled descriptor");
    if (!st_ok(st)) {
        arena_free(a);
        return explain_newer(st);
    }
    *replaced = umap_put(&s->objects, key, o);
    return mem_account_check(s->account);
}

void source_touch(struct standby_batch *b, enum object_kind kind, uint32_t oid)
{
    struct descriptor now = source_lookup(b->s, kind, oid);

    if (umap_has(&b->changed, source_key(kind, oid)))
        return;
    ARENA_GROW(b->d.a, b->changes, b->change_count, b->change_capacity);
    b->changes[b->change_count++] = (struct source_change){kind, oid, now, now};
    umap_put(&b->changed, source_key(kind, oid), (void *)(uintptr_t)b->change_count);
}

/* ---- the standby ---- */

struct standby *standby_new(struct heap *heap, struct mem_account *account, uint64_t cluster,
                            uint32_t operator_oid)
{
    struct arena   *a = arena_new(heap, account);
    struct standby *s = ARENA_NEW(a, struct standby);

    *s = (struct standby){{.visit = translate_id, .find = find_type},
                          a,
                          heap,
                          account,
                          .own_cluster = cluster,
                          .operator_oid = operator_oid};
    umap_init(&s->objects, heap);
    umap_init(&s->ids, heap);
    umap_init(&s->sources, heap);
    buf_init_in(&s->positions, a);
    return s;
}

void standby_free(struct standby *s)
{
    uint64_t key;
    void    *o;

    if (s == NULL)
        return;
    for (size_t at = 0; umap_next(&s->objects, &at, &key, &o);)
        free_object(o);
    umap_deinit(&s->objects);
    umap_deinit(&s->ids);
    umap_deinit(&s->sources);
    buf_deinit(&s->positions);
    arena_free(s->arena);
}

uint32_t standby_source_table(const struct standby *s, uint32_t oid)
{
    return (uint32_t)(uintptr_t)umap_get(&s->sources, oid);
}

static status unpack_event(struct arena *a, slice packed, standby_event **out)
{
    ProtobufCMessage *m;

    TRY_RETURN(message_from_row(&linera__replication__standby_event__descriptor, packed,
                                "a message of the primary", a, &m));
    *out = (standby_event *)m;
    return STATUS_OK;
}

static status unknown_event(void)
{
    return explain_newer(
        status_new(ST_FEATURE_NOT_SUPPORTED, "the primary has sent an unexpected message"));
}

status standby_learn(struct standby *s, slice event, uint64_t *lsn)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, s->account);
    standby_event              *e;
    struct source_object       *replaced;
    status                      st;

    *lsn = 0;
    TRY_RETURN(unpack_event(a, event, &e));
    if (e->definition != NULL) {
        st = define_object(s, e->definition, &replaced);
        free_object(replaced);
        return st;
    }
    if (e->position != NULL) {
        buf_put_sized(&s->positions, event);
        return mem_account_check(s->account);
    }
    if (e->start == NULL || e->start->lsn == 0 ||
        source_lookup(s, OBJECT_DATABASE, e->start->database_oid).any == NULL)
        return unknown_event();
    s->cluster = e->start->cluster;
    s->database_oid = e->start->database_oid;
    *lsn = s->lsn = e->start->lsn;
    return STATUS_OK;
}

/* ---- batches ---- */

static void batch_deinit(void *batch)
{
    struct standby_batch *b = batch;

    umap_deinit(&b->changed);
    umap_deinit(&b->lineages);
}

status standby_batch_new(struct standby *s, struct sql_context *c, struct arena *a,
                         struct standby_batch **out)
{
    struct standby_batch *b = *out = ARENA_NEW(a, struct standby_batch);

    *b = (struct standby_batch){s, .d = {.c = c, .a = a, .v = c->catalog, .text = ""}};
    umap_init(&b->changed, s->heap);
    umap_init(&b->lineages, s->heap);
    arena_on_end(a, batch_deinit, b);
    rows_begin(b);
    TRY_RETURN(catalog_view_validate(c->catalog));
    if (catalog_own_database(c->catalog) != NULL && catalog_own_database(c->catalog)->is_standby)
        return STATUS_OK;
    status st = status_new(ST_WRONG_STATE, "the database is not a standby");

    return status_hint(status_context(st, "following the primary"),
                       "A subscription with follow_schema needs ALTER DATABASE ... STANDBY true.");
}

static status take_definition(struct standby_batch *b, const Linera__Replication__Definition *d)
{
    enum object_kind      kind = (enum object_kind)d->kind;
    struct source_object *replaced;
    status                st;

    if (b->change_count == 0) /* the rows so far belong to the old definitions */
        TRY_RETURN(rows_complete(b));
    source_touch(b, kind, d->oid);
    st = define_object(b->s, d, &replaced);
    arena_on_end(b->d.a, free_object, replaced);
    b->changes[(uintptr_t)umap_get(&b->changed, source_key(kind, d->oid)) - 1].after =
        source_lookup(b->s, kind, d->oid);
    return st;
}

static status take_position(struct standby_batch *b, const Linera__Replication__Position *p)
{
    const struct table_desc *t;

    TRY_RETURN(schema_apply(b));
    t = catalog_peek_table(b->d.v, local_id(b->s, REFERENCE_OBJECT, p->sequence_oid));
    if (t == NULL || t->kind != RELATION_SEQUENCE)
        return standby_differs("it lacks a sequence");
    return standby_put_position(b->d.v, t, pb_slice(p->stored));
}

status standby_take_event(struct standby_batch *b, uint64_t lsn, slice event)
{
    SCOPED(arena) struct arena *a = arena_new(b->s->heap, b->s->account);
    standby_event              *e;

    b->s->lsn = lsn;
    TRY_RETURN(unpack_event(a, event, &e));
    return e->definition != NULL ? take_definition(b, e->definition)
           : e->position != NULL ? take_position(b, e->position)
                                 : unknown_event();
}

status standby_end_transaction(struct standby_batch *b, bool *has_changed_schema)
{
    TRY_RETURN(schema_apply(b));
    *has_changed_schema = b->has_changed_schema;
    return STATUS_OK;
}
