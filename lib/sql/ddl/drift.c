/* The walk follows today's definitions, and compares each with its old version. */
#include "sql/ddl/drift.h"

#include "sql/catalog/operator.h"
#include "sql/catalog/types.h"
#include "sql/catalog/uses.h"
#include "sql/ddl/routine_body.h"
#include "sql/search/objects.h"

const char *drift_name(struct descriptor x)
{
    return x.kind == OBJECT_TABLE         ? x.table->name
           : object_kind_is_named(x.kind) ? x.named->name
                                          : NULL;
}

static bool is_table_or_sequence(struct descriptor x)
{
    return x.kind == OBJECT_TABLE &&
           (x.table->kind == RELATION_TABLE || x.table->kind == RELATION_SEQUENCE);
}

/* ---- comparing ---- */

/* Without what cannot change a result. */
static void encode_meaning(const struct named_desc *n, struct buf *out)
{
    struct named_desc   bare = *n;
    struct routine_desc routine;

    bare.owner_oid = 0;
    bare.comment = NULL;
    bare.acl = NULL;
    if (n->kind == OBJECT_ROUTINE) {
        routine = *n->routine;
        routine.cost = routine.rows = 0;
        routine.parallel = 'u';
        routine.is_leakproof = false;
        bare.routine = &routine;
    }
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

static bool is_same_field(const struct column_desc *x, const struct column_desc *y)
{
    return ddl_equal(x->name, y->name) && x->type == y->type && x->typmod == y->typmod &&
           x->collation == y->collation;
}

static bool has_other_fields(const struct table_desc *old, const struct table_desc *now)
{
    for (size_t i = 0; i < now->column_count; i++)
        if (i < old->column_count ? !is_same_field(&old->columns[i], &now->columns[i])
                                  : !now->columns[i].dropped)
            return true;
    return false;
}

static bool has_other_query(const struct table_desc *old, const struct table_desc *now)
{
    if (old->kind != now->kind || old->depends_count != now->depends_count)
        return true;
    for (size_t i = 0; i < now->depends_count; i++)
        if (old->depends[i].table_oid != now->depends[i].table_oid)
            return true;
    return !ddl_equal(old->view_text, now->view_text);
}

/* A routine can observe all of a type. An expression sees only the names of its labels. */
static bool differs(struct heap *heap, struct descriptor old, struct descriptor now,
                    bool is_for_routine)
{
    SCOPED(buf) struct buf x = {.heap = heap}, y = {.heap = heap};

    if (old.any == NULL) /* a copy of a table has no old version */
        return !is_table_or_sequence(now);
    if (now.kind == OBJECT_TABLE)
        return has_other_fields(old.table, now.table) ||
               (now.table->kind == RELATION_VIEW && has_other_query(old.table, now.table));
    if (now.kind == OBJECT_TYPE && !is_for_routine)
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
    bool                 has_met_routine;
    bool                 is_strict; /* only sure uses and replaced definitions count */
    bool                 is_impure; /* a result may depend on rows, the clock or the session */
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

/* Of a relation that is only read, the rows matter. They are no definition, unless it is a view. */
static void reach_views(struct walk *w, const struct relation_dependency *reads, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct table_desc *t = catalog_peek_table(w->s->d->v, reads[i].table_oid);

        if (t != NULL && t->kind == RELATION_VIEW)
            reach(w, t->oid);
        else
            w->is_impure = true;
        w->drift = MAX(w->drift, DRIFT_UNKNOWN);
    }
}

static bool may_read_relations(const struct routine_desc *r)
{
    return routine_body_mentions(r, "execute") || routine_body_mentions(r, "table") ||
           (routine_body_mentions(r, "from") &&
            (routine_body_mentions(r, "select") || routine_body_mentions(r, "perform")));
}

static bool may_read_session(const struct routine_desc *r)
{
    static const char *const names[] = {"clock_timestamp",
                                        "current_date",
                                        "current_setting",
                                        "current_timestamp",
                                        "current_user",
                                        "gen_random_uuid",
                                        "localtimestamp",
                                        "nextval",
                                        "now",
                                        "random",
                                        "session_user",
                                        "statement_timestamp",
                                        "transaction_timestamp",
                                        "uuidv7"};

    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (routine_text_mentions(r, names[i]))
            return true;
    return false;
}

/* Whether the body may use the definition of the object. For a table that means its row type. */
static bool may_use(const struct routine_desc *r, const char *name, bool is_table)
{
    return is_table ? routine_body_mentions_type(r, name)
                    : routine_body_mentions(r, name) || routine_body_hides_names(r);
}

static bool surely_uses(const struct routine_desc *r, struct descriptor x)
{
    if (x.kind == OBJECT_TABLE)
        return x.table->kind == RELATION_VIEW && routine_body_mentions(r, x.table->name) &&
               !routine_body_mentions_type(r, x.table->name);
    return x.kind == OBJECT_ROUTINE && routine_body_calls(r, x.named->name);
}

/* Whether `x` may serve the object `oid` without a recorded dependency. `routine` is NULL unless that
 * object is one. */
static bool serves(struct descriptor x, uint32_t oid, const struct routine_desc *routine)
{
    if (!type_oid_is_user(oid))
        return x.kind == OBJECT_SEARCH_CONFIG || x.kind == OBJECT_SEARCH_DICTIONARY;
    if (x.kind != OBJECT_CAST)
        return routine != NULL && drift_name(x) != NULL &&
               may_use(routine, drift_name(x), is_table_or_sequence(x));
    const struct cast_desc *cast = x.named->cast;

    if (routine != NULL)
        return !type_oid_is_user(cast->source_type) && !type_oid_is_user(cast->target_type);
    return cast->source_type % OID_ARRAY_OFFSET == oid ||
           cast->target_type % OID_ARRAY_OFFSET == oid;
}

static status reach_unrecorded(struct walk *w, uint32_t oid, const struct routine_desc *routine)
{
    struct drift_survey *s = w->s;

    if (!s->has_objects)
        s->objects = catalog_list_contents(s->d->v, s->d->a, &s->object_count);
    s->has_objects = true;
    for (size_t i = 0; i < s->object_count; i++) {
        struct descriptor x = s->objects[i];

        TRY_RETURN(sql_turn(s->d->c));
        if (w->is_strict ? routine != NULL && surely_uses(routine, x) : serves(x, oid, routine))
            reach(w, x.oid);
        if (routine == NULL || x.kind != OBJECT_TABLE ||
            !routine_body_mentions(routine, x.table->name) ||
            !(routine_body_mentions(routine, "from") || routine_body_mentions(routine, "table")))
            continue;
        w->drift = MAX(w->drift, DRIFT_UNKNOWN);
        w->is_impure |= is_table_or_sequence(x);
    }
    return STATUS_OK;
}

struct lost_name {
    const char *name; /* NULL: a cast or an extension, which a body uses without naming it */
    bool        is_table;
};

static void add_lost_name(void *survey, struct descriptor old)
{
    struct drift_survey *s = survey;
    bool                 is_unnamed = old.kind == OBJECT_CAST || old.kind == OBJECT_EXTENSION;

    ARENA_GROW(s->d->a, s->lost_names, s->lost_count, s->lost_capacity);
    s->lost_names[s->lost_count++] = (struct lost_name){
        is_unnamed ? NULL : arena_strdup(s->d->a, drift_name(old)), is_table_or_sequence(old)};
}

/* A name in the body may have meant an object that the walk through today's catalog cannot reach. */
static status search_lost_names(struct walk *w, const struct routine_desc *r)
{
    struct drift_survey *s = w->s;

    if (!s->has_lost_names)
        TRY_RETURN(s->old.list_lost_names(s->d, s->old.arg, add_lost_name, s));
    s->has_lost_names = true;
    for (size_t i = 0; i < s->lost_count; i++) {
        const struct lost_name *lost = &s->lost_names[i];

        TRY_RETURN(sql_turn(s->d->c));
        if (lost->name == NULL || may_use(r, lost->name, lost->is_table))
            w->drift = DRIFT_FOUND;
    }
    return STATUS_OK;
}

/* All stored search paths of a database or a role, which may be absent. */
static const char *search_paths(struct arena *a, struct descriptor x)
{
    const char *all = "";

    if (x.any == NULL)
        return all;
    const struct stored_settings *settings =
        x.kind == OBJECT_ROLE ? &x.role->settings : &x.database->settings;

    for (size_t i = 0; i < settings->count; i++)
        if (ddl_equal(settings->items[i].name, "search_path"))
            all = arena_printf(a, "%s%s;", all, settings->items[i].value);
    return all;
}

static status compare_search_paths(struct walk *w, enum object_kind kind, uint32_t oid)
{
    const struct drift_survey *s = w->s;
    struct descriptor          old = {0}, now = catalog_peek(s->d->v, kind, oid);

    if (now.any != NULL)
        TRY_RETURN(s->old.find(s->d, s->old.arg, now, &old));
    if (!ddl_equal(search_paths(w->a, old), search_paths(w->a, now)))
        w->drift = DRIFT_FOUND;
    return STATUS_OK;
}

static status follow_routine(struct walk *w, const struct routine_desc *r)
{
    w->has_met_routine = true;
    w->is_impure |=
        may_read_session(r) || (routine_body_hides_names(r) && routine_body_mentions(r, "from"));
    for (size_t i = 0; i < r->statement_count; i++)
        reach_views(w, r->statements[i].depends, r->statements[i].depends_count);
    if (may_read_relations(r))
        w->drift = MAX(w->drift, DRIFT_UNKNOWN);
    if (w->is_strict || !given(r->body))
        return STATUS_OK;
    TRY_RETURN(compare_search_paths(w, OBJECT_DATABASE, catalog_view_database(w->s->d->v)));
    TRY_RETURN(compare_search_paths(w, OBJECT_ROLE, w->s->d->c->upkeep.owner));
    return search_lost_names(w, r);
}

static void follow_relation(struct walk *w, const struct table_desc *t)
{
    uint32_t oid;

    for (size_t i = 0; i < t->column_count; i++)
        reach(w, t->columns[i].type);
    if (t->kind != RELATION_VIEW)
        return;
    for (const char *at = t->view_text; (oid = stored_text_next_object(&at)) != 0;)
        reach(w, oid);
    reach_views(w, t->depends, t->depends_count);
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
    if ((old.any != NULL || !w->is_strict) &&
        differs(arena_heap(w->a), old, now, w->has_met_routine && !w->is_strict))
        w->drift = DRIFT_FOUND;
    if (n != NULL)
        follow_named(w, n);
    else
        follow_relation(w, now.table);
    if (n != NULL && n->kind == OBJECT_ROUTINE)
        TRY_RETURN(follow_routine(w, n->routine));
    return reach_unrecorded(w, oid, n != NULL ? n->routine : NULL);
}

static status walk_from(struct walk *w, uint32_t oid)
{
    status st = STATUS_OK;

    umap_init(&w->seen, arena_heap(w->a));
    reach(w, oid);
    while (st_ok(st) && w->count > 0)
        st = visit(w, w->open[--w->count]);
    umap_deinit(&w->seen);
    return st;
}

/* Recomputing a pure function needlessly costs only time. An impure one would change stored values. */
static status judge(struct drift_survey *s, uint32_t oid)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(s->d->a), NULL);
    struct walk                 w = {.s = s, .a = a}, strict = {.s = s, .a = a, .is_strict = true};

    TRY_RETURN(walk_from(&w, oid));
    if (w.drift == DRIFT_FOUND && w.is_impure) {
        TRY_RETURN(walk_from(&strict, oid));
        w.drift = MAX(strict.drift, DRIFT_SUSPECTED);
    }
    umap_put(&s->verdicts, oid, (void *)((uintptr_t)w.drift + 1));
    return STATUS_OK;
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
