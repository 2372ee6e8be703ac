/* The walk follows today's definitions, and compares each with its old version. */
#include "sql/ddl/drift.h"

#include "sql/catalog/operator.h"
#include "sql/catalog/types.h"
#include "sql/catalog/uses.h"
#include "sql/ddl/routine_body.h"
#include "sql/search/objects.h"

/* ---- comparing ---- */

/* Without what cannot change a result. */
static void encode_meaning(const struct named_desc *n, struct buf *out)
{
    struct named_desc bare = *n;

    bare.owner_oid = 0;
    bare.comment = NULL;
    bare.acl = NULL;
    object_encode(n->kind, n->oid, 1, &bare, out);
}

/* Labels are in order of key, and are never removed. */
static bool has_renamed_label(const struct type_desc *old, const struct type_desc *now)
{
    size_t kept = 0;

    for (size_t i = 0; i < now->label_count && kept < old->label_count; i++)
        kept += slice_eq(old->labels[kept].key, now->labels[i].key) &&
                ddl_equal(old->labels[kept].name, now->labels[i].name);
    return kept < old->label_count;
}

static bool has_other_fields(const struct table_desc *old, const struct table_desc *now)
{
    for (size_t i = 0; i < now->column_count; i++)
        if (i < old->column_count ? !ddl_equal(old->columns[i].name, now->columns[i].name)
                                  : !now->columns[i].dropped)
            return true;
    return false;
}

static bool differs(struct heap *heap, struct descriptor old, struct descriptor now)
{
    SCOPED(buf) struct buf x = {.heap = heap}, y = {.heap = heap};

    if (now.kind == OBJECT_TABLE) /* a copy of a table has no old version */
        return old.any != NULL && has_other_fields(old.table, now.table);
    if (old.any == NULL)
        return true;
    if (now.kind == OBJECT_TYPE)
        return has_renamed_label(&old.named->type, &now.named->type);
    encode_meaning(old.named, &x);
    encode_meaning(now.named, &y);
    return !slice_eq(buf_slice(&x), buf_slice(&y));
}

/* ---- walking ---- */

struct walk {
    struct drift_survey *s;
    struct arena        *a;
    struct umap          seen;
    uint32_t            *open;
    size_t               count, capacity;
    enum drift           drift;
};

/* A value of one of these two built-in types may name any text search object. */
static bool may_drift(uint32_t oid)
{
    return type_oid_is_user(oid) || oid == OID_REGCONFIG || oid == OID_REGDICTIONARY;
}

static void reach(struct walk *w, uint32_t oid)
{
    if (!may_drift(oid) || umap_put(&w->seen, oid % OID_ARRAY_OFFSET, w) != NULL)
        return;
    ARENA_GROW(w->a, w->open, w->count, w->capacity);
    w->open[w->count++] = oid % OID_ARRAY_OFFSET;
}

/* Whether `n` may serve the object `oid` without a recorded dependency. `routine` is NULL unless that
 * object is one. */
static bool serves(const struct named_desc *n, uint32_t oid, const struct routine_desc *routine)
{
    if (!type_oid_is_user(oid))
        return n->kind == OBJECT_SEARCH_CONFIG || n->kind == OBJECT_SEARCH_DICTIONARY;
    if (n->kind != OBJECT_CAST)
        return routine != NULL && routine_body_mentions(routine, n->name);
    if (routine != NULL)
        return !type_oid_is_user(n->cast->source_type) && !type_oid_is_user(n->cast->target_type);
    return n->cast->source_type % OID_ARRAY_OFFSET == oid ||
           n->cast->target_type % OID_ARRAY_OFFSET == oid;
}

static status reach_unrecorded(struct walk *w, uint32_t oid, const struct routine_desc *routine)
{
    struct drift_survey *s = w->s;

    if (s->named == NULL)
        TRY_RETURN(catalog_list_named(s->d->v, s->d->a, 0, &s->named, &s->named_count));
    for (size_t i = 0; i < s->named_count; i++) {
        TRY_RETURN(sql_turn(s->d->c));
        if (!serves(s->named[i], oid, routine))
            continue;
        reach(w, s->named[i]->oid);
        if (routine != NULL) /* the name may have meant another object */
            w->drift = MAX(w->drift, DRIFT_UNKNOWN);
    }
    return STATUS_OK;
}

static bool may_read_relations(const struct routine_desc *r)
{
    for (size_t i = 0; i < r->statement_count; i++)
        if (r->statements[i].depends_count > 0)
            return true;
    return routine_body_mentions(r, "execute") || routine_body_mentions(r, "table") ||
           (routine_body_mentions(r, "select") && routine_body_mentions(r, "from"));
}

static void follow_named(struct walk *w, const struct named_desc *n)
{
    struct uses       uses = named_uses(w->s->d->v, w->a, n);
    struct ts_mapping mapping;

    for (size_t i = 0; i < uses.count; i++)
        reach(w, uses.items[i].used);
    for (slice rest = n->data; n->kind == OBJECT_SEARCH_CONFIG && ts_mapping_next(&rest, &mapping);)
        reach(w, mapping.dictionary);
    if (n->kind != OBJECT_TYPE && n->kind != OBJECT_COLLATION)
        w->drift = MAX(w->drift, DRIFT_NONE);
    if (n->kind == OBJECT_ROUTINE && may_read_relations(n->routine))
        w->drift = MAX(w->drift, DRIFT_UNKNOWN);
}

static status visit(struct walk *w, uint32_t oid)
{
    const struct drift_survey *s = w->s;
    const struct named_desc   *n = catalog_pin_named(s->d->v, oid);
    struct descriptor old, now = catalog_peek(s->d->v, n != NULL ? n->kind : OBJECT_TABLE, oid);

    if (!type_oid_is_user(oid))
        return reach_unrecorded(w, oid, NULL);
    if (now.any == NULL || now.kind == OBJECT_EXTENSION)
        return STATUS_OK;
    TRY_RETURN(s->old.find(s->d, s->old.arg, now, &old));
    if (differs(arena_heap(w->a), old, now))
        w->drift = DRIFT_FOUND;
    if (n != NULL)
        follow_named(w, n);
    for (size_t i = 0; n == NULL && i < now.table->column_count; i++)
        reach(w, now.table->columns[i].type);
    return reach_unrecorded(w, oid, n != NULL ? n->routine : NULL);
}

static status judge(struct drift_survey *s, uint32_t oid)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(s->d->a), NULL);
    struct walk                 w = {.s = s, .a = a};
    status                      st = STATUS_OK;

    umap_init(&w.seen, arena_heap(a));
    reach(&w, oid);
    while (st_ok(st) && w.count > 0 && w.drift != DRIFT_FOUND)
        st = visit(&w, w.open[--w.count]);
    umap_deinit(&w.seen);
    umap_put(&s->verdicts, oid, (void *)((uintptr_t)w.drift + 1));
    return st;
}

status drift_of_object(struct drift_survey *s, uint32_t oid, enum drift *drift)
{
    if (!may_drift(oid))
        return STATUS_OK;
    if (!umap_has(&s->verdicts, oid))
        TRY_RETURN(judge(s, oid));
    *drift = MAX(*drift, (enum drift)((uintptr_t)umap_get(&s->verdicts, oid) - 1));
    return STATUS_OK;
}

status drift_of_text(struct drift_survey *s, const struct table_desc *t, const char *text,
                     enum drift *drift)
{
    bool    *is_read = NULL;
    uint32_t oid;

    for (const char *at = text; (oid = stored_text_next_object(&at)) != 0;)
        TRY_RETURN(drift_of_object(s, oid, drift));
    for (size_t i = 0; text != NULL && i < t->column_count; i++) {
        enum drift with_column = *drift;

        TRY_RETURN(drift_of_object(s, t->columns[i].type, &with_column));
        if (with_column == *drift)
            continue;
        if (is_read == NULL) {
            is_read = ARENA_ARRAY(s->d->a, bool, COLUMNS_MAX);
            TRY_RETURN(text_columns(s->d, t, text, is_read));
        }
        if (is_read[i])
            *drift = with_column;
    }
    return STATUS_OK;
}
