/* The walk follows the current definitions, and compares each with its old version. */
#include "sql/ddl/history/drift.h"

#include "sql/catalog/named/operator.h"
#include "sql/catalog/uses.h"
#include "sql/ddl/named/routine_body.h"
#include "sql/search/objects.h"

const char *drift_name(struct descriptor x)
{
    if (object_kind_is_replication(x.kind)) /* no expression can use it */
        return NULL;
    return x.kind == OBJECT_TABLE         ? x.table->name
           : object_kind_is_named(x.kind) ? x.named->name
           : x.kind == OBJECT_SCHEMA      ? x.schema->name
           : x.kind == OBJECT_ROLE        ? x.role->name
                                          : NULL;
}

struct descriptor *drift_list_with_roles(struct catalog_view *v, struct arena *a, size_t *count)
{
    size_t                   stored_count, content_count;
    const struct descriptor *stored = catalog_list_stored(v, a, &stored_count);
    const struct descriptor *contents = catalog_list_contents(v, a, &content_count);
    struct descriptor *all = ARENA_ARRAY(a, struct descriptor, stored_count + content_count + 1);

    for (*count = 0; *count < content_count; ++*count)
        all[*count] = contents[*count];
    for (size_t i = 0; i < stored_count; i++)
        if (stored[i].kind == OBJECT_ROLE)
            all[(*count)++] = stored[i];
    return all;
}

/* A routine body names a schema or a role only as a qualifier or as a value. */
static bool is_scope(enum object_kind kind)
{
    return kind == OBJECT_SCHEMA || kind == OBJECT_ROLE;
}

static bool is_table_or_sequence(struct descriptor x)
{
    return x.kind == OBJECT_TABLE &&
           (x.table->kind == RELATION_TABLE || x.table->kind == RELATION_SEQUENCE);
}

/* ---- comparing ---- */

/* Encode only the fields that can affect a result. */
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

/* Labels are sorted by key, and are never removed. */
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

/* A routine can observe everything about a type. An expression sees only the names of its
 * labels. */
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

/* ---- values that name objects ---- */

/* A set of reg types has one bit for each entry. */
static const struct reg_type {
    uint32_t         oid;
    enum object_kind kind;
    const char      *name, *lookup; /* lookup: the function that tests whether a name exists */
} reg_types[] = {
    {OID_REGCLASS, OBJECT_TABLE, "regclass", "to_regclass"},
    {OID_REGCOLLATION, OBJECT_COLLATION, "regcollation", "to_regcollation"},
    {OID_REGCONFIG, OBJECT_SEARCH_CONFIG, "regconfig", NULL},
    {OID_REGDICTIONARY, OBJECT_SEARCH_DICTIONARY, "regdictionary", NULL},
    {OID_REGNAMESPACE, OBJECT_SCHEMA, "regnamespace", "to_regnamespace"},
    {OID_REGOPER, OBJECT_OPERATOR, "regoper", "to_regoper"},
    {OID_REGOPERATOR, OBJECT_OPERATOR, "regoperator", "to_regoperator"},
    {OID_REGPROC, OBJECT_ROUTINE, "regproc", "to_regproc"},
    {OID_REGPROCEDURE, OBJECT_ROUTINE, "regprocedure", "to_regprocedure"},
    {OID_REGROLE, OBJECT_ROLE, "regrole", "to_regrole"},
    {OID_REGTYPE, OBJECT_TYPE, "regtype", "to_regtype"},
};

/* A call with at most `default_arity` arguments may use default_text_search_config. */
static const struct search_function {
    const char *name;
    size_t      default_arity;
} search_functions[] = {
    {"get_current_ts_config", 1},
    {"json_to_tsvector", 2},
    {"jsonb_to_tsvector", 2},
    {"phraseto_tsquery", 1},
    {"plainto_tsquery", 1},
    {"to_tsquery", 1},
    {"to_tsvector", 1},
    {"ts_debug", 1},
    {"ts_headline", 2},
    {"ts_lexize", 0},
    {"unaccent", 0},
    {"websearch_to_tsquery", 1},
    {"@@", 0},
};

/* The position of a reg type, or of the element of an array; ARRAY_LEN(reg_types) for other
 * types. */
static size_t find_reg_type(uint32_t oid)
{
    const struct type *t = type_oid_is_user(oid) ? NULL : type_by_oid(oid);
    size_t             i = 0;

    if (t != NULL && t->element_oid != 0)
        oid = t->element_oid;
    while (i < ARRAY_LEN(reg_types) && reg_types[i].oid != oid)
        i++;
    return i;
}

/* Whether a value of a type in the set may name such an object. A printed name may include a row
 * type, or the types of arguments. */
static bool may_name(unsigned set, enum object_kind kind)
{
    for (size_t i = 0; i < ARRAY_LEN(reg_types); i++) {
        uint32_t oid = reg_types[i].oid;
        bool has_types = oid == OID_REGTYPE || oid == OID_REGPROCEDURE || oid == OID_REGOPERATOR;

        if ((set >> i & 1) != 0 && (reg_types[i].kind == kind ||
                                    (has_types && (kind == OBJECT_TYPE || kind == OBJECT_TABLE))))
            return true;
    }
    return false;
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
    bool                 is_strict;  /* only certain uses and replaced definitions count */
    bool                 is_impure;  /* a result may depend on rows, the clock or the session */
    unsigned             reg_values; /* the reg types whose values a routine may print or look up */
    unsigned             reg_lookups; /* those for which it may test whether a name exists */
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

static void reach_type(struct walk *w, uint32_t oid)
{
    size_t i = find_reg_type(oid);

    if (i < ARRAY_LEN(reg_types))
        w->reg_values |= 1U << i;
    reach(w, i < ARRAY_LEN(reg_types) ? reg_types[i].oid : oid);
}

/* A text may compute a name at run time, so any object of that kind may be the one that it uses. */
static void follow_computed_names(struct walk *w, const char *text)
{
    for (size_t i = 0; i < ARRAY_LEN(reg_types); i++) {
        if (sql_text_computes_type(text, reg_types[i].name))
            reach_type(w, reg_types[i].oid);
        if (reg_types[i].lookup != NULL && sql_text_mentions(text, reg_types[i].lookup))
            w->reg_lookups |= 1U << i;
    }
    for (size_t i = 0; i < ARRAY_LEN(search_functions); i++) {
        const struct search_function *f = &search_functions[i];

        if (sql_text_mentions(text, f->name))
            reach_type(w, OID_REGCONFIG);
        w->is_impure |= sql_text_calls_with(text, f->name, f->default_arity);
    }
}

/* For a relation that is only read, only its rows matter. They are not a definition, unless it is a
 * view. */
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
                                        "random_normal",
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

/* Whether the object `oid` may use `x` without a recorded dependency. `routine` is NULL unless that
 * object is a routine. */
static bool serves(struct descriptor x, uint32_t oid, const struct routine_desc *routine)
{
    if (!type_oid_is_user(oid))
        return x.kind == OBJECT_SEARCH_CONFIG || x.kind == OBJECT_SEARCH_DICTIONARY;
    if (x.kind != OBJECT_CAST)
        return routine != NULL && drift_name(x) != NULL && !is_scope(x.kind) &&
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

        TRY_RETURN(sql_maybe_yield(s->d->c));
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
    const char      *name; /* NULL: a cast or an extension, which a body uses without naming it */
    enum object_kind kind;
    bool             is_table;
};

static void add_lost_name(void *survey, struct descriptor old)
{
    struct drift_survey *s = survey;
    bool                 is_unnamed = old.kind == OBJECT_CAST || old.kind == OBJECT_EXTENSION;

    ARENA_GROW(s->d->a, s->lost_names, s->lost_count, s->lost_capacity);
    s->lost_names[s->lost_count++] =
        (struct lost_name){is_unnamed ? NULL : arena_strdup(s->d->a, drift_name(old)), old.kind,
                           is_table_or_sequence(old)};
}

static status list_lost_names(struct drift_survey *s)
{
    if (!s->has_lost_names)
        TRY_RETURN(s->old.list_lost_names(s->d, s->old.arg, add_lost_name, s));
    s->has_lost_names = true;
    return STATUS_OK;
}

/* A name in the body may have referred to an object that the walk through the current catalog
 * cannot reach. */
static status search_lost_names(struct walk *w, const struct routine_desc *r)
{
    struct drift_survey *s = w->s;

    TRY_RETURN(list_lost_names(s));
    for (size_t i = 0; i < s->lost_count; i++) {
        const struct lost_name *lost = &s->lost_names[i];

        TRY_RETURN(sql_maybe_yield(s->d->c));
        if (is_scope(lost->kind))
            continue;
        if (lost->name == NULL || may_use(r, lost->name, lost->is_table))
            w->drift = DRIFT_FOUND;
    }
    return STATUS_OK;
}

/* A reg value may now print as a different name, and a name may resolve to a different value. */
static status search_reg_names(struct walk *w)
{
    struct drift_survey     *s = w->s;
    const struct descriptor *all = NULL;
    size_t                   count = 0;

    TRY_RETURN(list_lost_names(s));
    for (size_t i = 0; i < s->lost_count; i++)
        if (may_name(w->reg_values | w->reg_lookups, s->lost_names[i].kind))
            w->drift = DRIFT_FOUND;
    if (w->reg_lookups != 0)
        all = drift_list_with_roles(s->d->v, w->a, &count);
    for (size_t i = 0; i < count && w->drift != DRIFT_FOUND; i++) {
        struct descriptor old;

        TRY_RETURN(sql_maybe_yield(s->d->c));
        if (!may_name(w->reg_lookups, all[i].kind))
            continue;
        TRY_RETURN(s->old.find(s->d, s->old.arg, all[i], &old));
        if (old.any == NULL)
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
    for (size_t i = 0; i < r->statement_count; i++) {
        reach_views(w, r->statements[i].depends, r->statements[i].depends_count);
        follow_computed_names(w, r->statements[i].text);
    }
    follow_computed_names(w, r->body);
    for (size_t i = 0; i < r->arg_count; i++)
        reach_type(w, r->args[i].type);
    reach_type(w, r->result_type);
    if (may_read_relations(r))
        w->drift = MAX(w->drift, DRIFT_UNKNOWN);
    if (w->is_strict || !given(r->body))
        return STATUS_OK;
    TRY_RETURN(compare_search_paths(w, OBJECT_DATABASE, catalog_view_database(w->s->d->v)));
    TRY_RETURN(compare_search_paths(w, OBJECT_ROLE, w->s->d->c->maintenance.owner));
    return search_lost_names(w, r);
}

static void follow_relation(struct walk *w, const struct table_desc *t)
{
    uint32_t oid;

    for (size_t i = 0; i < t->column_count; i++)
        reach_type(w, t->columns[i].type);
    if (t->kind != RELATION_VIEW)
        return;
    follow_computed_names(w, t->view_text);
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
    if (n->kind == OBJECT_TYPE)
        reach_type(w, n->type.over);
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
    reach_type(w, oid);
    while (st_ok(st) && w->count > 0)
        st = visit(w, w->open[--w->count]);
    if (st_ok(st) && w->has_met_routine && !w->is_strict && (w->reg_values | w->reg_lookups) != 0)
        st = search_reg_names(w);
    umap_deinit(&w->seen);
    return st;
}

struct finding {
    enum drift drift;
    unsigned   reg_values;
};

/* Recomputing a pure function needlessly costs only time. An impure one would change stored values.
 * `reg_inputs` are the reg types that a routine may receive as polymorphic arguments. */
static status judge(struct drift_survey *s, uint32_t oid, unsigned reg_inputs, struct finding *out)
{
    uint64_t        key = (uint64_t)reg_inputs << 32 | oid;
    struct finding *known = umap_get(&s->findings, key);

    *out = known != NULL ? *known : (struct finding){DRIFT_IMPOSSIBLE, 0};
    if (known != NULL || (!may_drift(oid) && find_reg_type(oid) == ARRAY_LEN(reg_types)))
        return STATUS_OK;
    SCOPED(arena) struct arena *a = arena_new(arena_heap(s->d->a), NULL);
    struct walk                 w = {.s = s, .a = a, .reg_values = reg_inputs};
    struct walk                 strict = {.s = s, .a = a, .is_strict = true};

    TRY_RETURN(walk_from(&w, oid));
    if (w.drift == DRIFT_FOUND && w.is_impure) {
        TRY_RETURN(walk_from(&strict, oid));
        w.drift = MAX(strict.drift, DRIFT_SUSPECTED);
    }
    known = ARENA_NEW(s->d->a, struct finding);
    *out = *known = (struct finding){w.drift, w.reg_values};
    umap_put(&s->findings, key, known);
    return STATUS_OK;
}

status drift_of_object(struct drift_survey *s, uint32_t oid, enum drift *drift)
{
    struct finding finding;

    TRY_RETURN(judge(s, oid, 0, &finding));
    *drift = MAX(*drift, finding.drift);
    return STATUS_OK;
}

status drift_of_text(struct drift_survey *s, const struct table_desc *t, const char *text,
                     enum drift *drift)
{
    bool          *is_read = NULL;
    unsigned       reg_inputs = 0;
    struct finding finding;
    uint32_t       oid;

    for (size_t i = 0; text != NULL && i < t->column_count; i++) {
        TRY_RETURN(judge(s, t->columns[i].type, 0, &finding));
        if (finding.drift <= *drift && finding.reg_values == 0)
            continue;
        if (is_read == NULL) {
            is_read = ARENA_ARRAY(s->d->a, bool, COLUMNS_MAX);
            TRY_RETURN(text_columns(s->d, t, text, is_read));
        }
        if (is_read[i]) {
            *drift = MAX(*drift, finding.drift);
            reg_inputs |= finding.reg_values;
        }
    }
    for (const char *at = text; (oid = stored_text_next_object(&at)) != 0;) {
        TRY_RETURN(judge(s, oid, reg_inputs, &finding));
        *drift = MAX(*drift, finding.drift);
    }
    return STATUS_OK;
}
