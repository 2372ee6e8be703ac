#include "sql/catalog/named/routine.h"

#include <string.h>

#include "base/sort.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/named/operator.h"
#include "sql/catalog/named/types.h"
#include "sql/routine_calls.h"
#include "sql/catalog/database_traits.h"

const char *routine_key(struct arena *a, const char *name, const struct routine_desc *d)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};

    buf_printf(&key, "%s(", name);
    for (size_t i = 0; i < d->arg_count; i++)
        if (arg_is_input(&d->args[i]))
            buf_printf(&key, " %u", d->args[i].type);
    buf_put_u8(&key, ')');
    return arena_cstr(a, buf_slice(&key));
}

const char *routine_noun(const struct routine_desc *d)
{
    return d->kind == ROUTINE_PROCEDURE   ? "procedure"
           : d->kind == ROUTINE_AGGREGATE ? "aggregate"
                                          : "function";
}

size_t routine_output_count(const struct routine_desc *d)
{
    size_t count = 0;

    for (size_t i = 0; i < d->arg_count; i++)
        count += arg_is_output(&d->args[i]);
    return count;
}

const char *routine_language_name(uint32_t oid)
{
    return oid == OID_LANGUAGE_SQL ? "sql" : oid == OID_LANGUAGE_PLPGSQL ? "plpgsql" : "internal";
}

/* ---- copies ---- */

#define DUPLICATE(a, array, count)                                                                 \
    ((count) == 0 ? arena_zalloc((a), 1, sizeof *(array))                                          \
                  : memcpy(arena_zalloc((a), (count) + 1, sizeof *(array)), (array),               \
                           (count) * sizeof *(array)))

static void copy_query(struct arena *a, struct stored_query *q)
{
    q->text = arena_strdup(a, q->text);
    q->depends = DUPLICATE(a, q->depends, q->depends_count);
    q->sources = DUPLICATE(a, q->sources, q->source_count);
    for (struct view_source *s = q->sources; s < q->sources + q->source_count; s++) {
        s->schema = arena_strdup(a, s->schema);
        s->name = arena_strdup(a, s->name);
        s->columns = DUPLICATE(a, s->columns, s->column_count);
        for (size_t i = 0; i < s->column_count; i++)
            s->columns[i] = arena_strdup(a, s->columns[i]);
    }
}

struct routine_desc *routine_desc_copy(struct arena *a, const struct routine_desc *from)
{
    struct routine_desc *d = DUPLICATE(a, from, 1);

    d->body = arena_strdup(a, d->body);
    d->key = arena_strdup(a, d->key);
    d->facts.words = DUPLICATE(a, d->facts.words, d->facts.word_count);
    d->aggregate.initial = arena_strdup(a, d->aggregate.initial);
    d->args = DUPLICATE(a, d->args, d->arg_count);
    for (size_t i = 0; i < d->arg_count; i++) {
        d->args[i].name = arena_strdup(a, d->args[i].name);
        d->args[i].default_text = arena_strdup(a, d->args[i].default_text);
    }
    d->statements = DUPLICATE(a, d->statements, d->statement_count);
    for (size_t i = 0; i < d->statement_count; i++)
        copy_query(a, &d->statements[i]);
    d->settings = DUPLICATE(a, d->settings, d->setting_count);
    for (size_t i = 0; i < d->setting_count; i++) {
        d->settings[i].name = arena_strdup(a, d->settings[i].name);
        d->settings[i].value = arena_strdup(a, d->settings[i].value);
    }
    return d;
}

/* ---- finding ---- */

const struct named_desc *catalog_pin_routine(struct catalog_view *v, uint32_t oid)
{
    return v != NULL && view_peek(v, OBJECT_ROUTINE, oid) != NULL ? catalog_pin_named(v, oid)
                                                                  : NULL;
}

uint64_t catalog_routine_version(const struct catalog_view *v, uint32_t oid)
{
    const struct object *o = view_peek(v, OBJECT_ROUTINE, oid);

    return o != NULL ? o->version : 0;
}

bool catalog_knows_routine(const struct catalog_view *v, const char *name)
{
    return catalog_knows_overload(v, OBJECT_ROUTINE, name);
}

bool catalog_knows_overload(const struct catalog_view *v, enum object_kind kind, const char *name)
{
    struct mention_cursor c = mentions_open(v, mention_of_name(MENTION_NAME, 0, name));

    for (const struct object *o; (o = mentions_next(&c)) != NULL;)
        if (o->kind == kind && o->named->database_oid == v->database_oid)
            return true;
    return false;
}

static bool is_listed(const struct routines *list, uint32_t oid)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->items[i].named->oid == oid)
            return true;
    return false;
}

static int compare_found(const void *a, const void *b, void *ctx)
{
    const struct found_routine *x = a, *y = b;

    (void)ctx;
    if (x->rank != y->rank)
        return x->rank < y->rank ? -1 : 1;
    return (x->named->oid > y->named->oid) - (x->named->oid < y->named->oid);
}

static void find_in(struct catalog_view *v, struct arena *a, enum object_kind kind, uint32_t schema,
                    const char *name, int rank, struct routines *out)
{
    struct mention_cursor c = mentions_open(v, mention_of_name(MENTION_NAME, schema, name));

    for (const struct object *o; (o = mentions_next(&c)) != NULL;) {
        if (o->kind != kind || o->named->schema_oid != schema ||
            strcmp(o->named->name, name) != 0 || is_listed(out, o->oid) ||
            catalog_pin_named(v, o->oid) == NULL)
            continue;
        ARENA_GROW(a, out->items, out->count, out->capacity);
        out->items[out->count++] = (struct found_routine){o->named, rank};
    }
}

status catalog_find_routines(struct catalog_view *v, struct arena *a, const char *schema,
                             const char *name, struct routines *out)
{
    if (stored_object_oid(name) == 0)
        return catalog_find_overloads(v, a, OBJECT_ROUTINE, schema, name, out);
    *out = (struct routines){.items = ARENA_NEW(a, struct found_routine)};
    TRY_RETURN(catalog_view_validate(v));
    out->items->named = catalog_pin_routine(v, stored_object_oid(name));
    out->count = out->items->named != NULL;
    return STATUS_OK;
}

status catalog_find_overloads(struct catalog_view *v, struct arena *a, enum object_kind kind,
                              const char *schema, const char *name, struct routines *out)
{
    uint32_t *schemas = NULL;
    size_t    count = 0;

    *out = (struct routines){0};
    TRY_RETURN(catalog_view_validate(v));
    TRY_RETURN(view_schemas_to_search(v, a, schema, &schemas, &count));
    for (size_t i = 0; i < count; i++) {
        const struct schema_desc *s = catalog_peek_schema(v, schemas[i]);

        if (schemas[i] == OID_SCHEMA_PG_CATALOG)
            out->builtin_rank = (int)i;
        /* Anyone may create a temporary function or operator, so an unqualified name never resolves
         * to one. */
        if (schema != NULL || (s != NULL && !s->is_temporary))
            find_in(v, a, kind, schemas[i], name, (int)i, out);
    }
    if (out->count > 1)
        sort_stable(arena_heap(a), out->items, out->count, sizeof *out->items, compare_found, NULL);
    return STATUS_OK;
}

static bool hides(const struct function *f, const struct routine_desc *d)
{
    size_t count = 0;

    for (size_t i = 0; i < d->arg_count; i++)
        if (arg_is_input(&d->args[i]) &&
            (count == f->arg_count || f->arg_types[count++] != d->args[i].type))
            return false;
    return count == f->arg_count && f->oid < OID_FIRST_EXTENSION && !f->is_recent;
}

bool catalog_routine_is_visible(struct catalog_view *v, const struct named_desc *n)
{
    SCOPED(arena) struct arena   *a = arena_new(v->catalog->heap, NULL);
    struct routines               found = {0};
    size_t                        count;
    const struct function *const *builtin = functions_by_name(slice_cstr(n->name), &count);

    st_clear(catalog_find_routines(v, a, NULL, n->name, &found));
    for (size_t i = 0; i < found.count; i++) {
        if (strcmp(found.items[i].named->routine->key, n->routine->key) != 0)
            continue;
        for (size_t k = 0; k < count && found.builtin_rank <= found.items[i].rank; k++)
            if (hides(builtin[k], n->routine))
                return false;
        return found.items[i].named->oid == n->oid;
    }
    return false;
}

/* ---- names ---- */

const char *routine_name(struct catalog_view *v, struct arena *a, const struct named_desc *n,
                         bool qualifies)
{
    SCOPED(buf) struct buf    text = {.heap = arena_heap(a)};
    bool                      needs_schema = qualifies || !catalog_routine_is_visible(v, n);
    const struct schema_desc *schema = catalog_peek_schema(v, n->schema_oid);

    if (needs_schema && schema != NULL) {
        catalog_quote(v, schema->name, &text);
        buf_put_u8(&text, '.');
    }
    catalog_quote(v, n->name, &text);
    return arena_cstr(a, buf_slice(&text));
}

const char *routine_type_name(struct catalog_view *v, struct arena *a, uint32_t type)
{
    const struct type *t = type < OID_FIRST_USER ? type_by_oid(type) : NULL;

    return t != NULL ? t->sql_name : catalog_type_format(v, a, type, -1);
}

status routine_find_relation(struct catalog_view *v, const char *schema, const char *name,
                             const struct table_desc **out)
{
    uint32_t type;

    TRY_RETURN(catalog_find_type(v, schema, name, &type));
    *out = row_type_relation(type) != 0 ? catalog_peek_table(v, row_type_relation(type)) : NULL;
    return *out != NULL && (*out)->kind == RELATION_COMPOSITE
               ? STATUS_OK
               : catalog_lock_by_name(v, schema, name, TABLE_LOCK_READ, out);
}

const char *routine_signature(struct catalog_view *v, struct arena *a, const struct named_desc *n)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(a)};
    size_t                 count = 0;

    buf_printf(&text, "%s(", routine_name(v, a, n, false));
    for (size_t i = 0; i < n->routine->arg_count; i++)
        if (arg_is_input(&n->routine->args[i]))
            buf_printf(&text, "%s%s", count++ > 0 ? "," : "",
                       routine_type_name(v, a, n->routine->args[i].type));
    buf_put_u8(&text, ')');
    return arena_cstr(a, buf_slice(&text));
}

/* ---- as a function ---- */

static status cannot_call(const struct fn_call *call)
{
    return status_new(ST_FEATURE_NOT_SUPPORTED, "function %s cannot be called here",
                      call->fn->user->name);
}

static status call_scalar(struct fn_call *call, const datum *args, const bool *nulls, datum *out,
                          bool *null)
{
    const struct routine_calls *calls = call->context->routines;

    return calls != NULL ? calls->call(call, args, nulls, out, null) : cannot_call(call);
}

static status call_set(struct fn_call *call, void **cursor, const datum *args, const bool *nulls,
                       datum *out, bool *out_nulls)
{
    const struct routine_calls *calls = call->context->routines;

    return calls != NULL ? calls->call_set(call, cursor, args, nulls, out, out_nulls)
                         : cannot_call(call);
}

static void list_arguments(struct arena *a, const struct routine_desc *d, struct function *f)
{
    uint32_t    *types = ARENA_ARRAY(a, uint32_t, d->arg_count + 1);
    const char **names = ARENA_ARRAY(a, const char *, d->arg_count + 1);

    for (const struct routine_arg *arg = d->args; arg < d->args + d->arg_count; arg++) {
        if (!routine_takes(d, arg))
            continue;
        types[f->arg_count] = arg->type;
        names[f->arg_count++] = arg->name;
        if (arg->default_text != NULL)
            f->default_count++;
        f->variadic = arg->mode == ARG_VARIADIC;
    }
    f->arg_types = types;
    f->arg_names = names;
}

static void list_columns(struct arena *a, const struct routine_desc *d, struct function *f)
{
    uint32_t    *types = ARENA_ARRAY(a, uint32_t, d->arg_count + 1);
    const char **names = ARENA_ARRAY(a, const char *, d->arg_count + 1);
    size_t       count = 0;
    bool         has_name = false;

    for (const struct routine_arg *arg = d->args; arg < d->args + d->arg_count; arg++) {
        if (!arg_is_output(arg))
            continue;
        has_name = arg->name != NULL && arg->type != OID_RECORD;
        types[count++] = arg->type;
        names[count - 1] = arg->name != NULL ? arg->name : arena_printf(a, "column%zu", count);
    }
    if (count == 0 || (count == 1 && d->kind != ROUTINE_PROCEDURE && !has_name))
        return;
    f->column_count = count;
    f->column_types = types;
    f->column_names = names;
}

struct function *routine_as_function(struct arena *a, const struct named_desc *n)
{
    struct named_desc         *own = ARENA_NEW(a, struct named_desc);
    struct function           *f = ARENA_NEW(a, struct function);
    const struct routine_desc *d = routine_desc_copy(a, n->routine);

    *own = (struct named_desc){.kind = n->kind,
                               .oid = n->oid,
                               .name = arena_strdup(a, n->name),
                               .database_oid = n->database_oid,
                               .schema_oid = n->schema_oid,
                               .owner_oid = n->owner_oid,
                               .routine = d};
    *f = (struct function){.oid = n->oid,
                           .name = stored_object_name(a, n->oid),
                           .kind =
                               d->kind == ROUTINE_AGGREGATE ? FUNCTION_AGGREGATE : FUNCTION_SCALAR,
                           .volatility = d->volatility,
                           .strict = d->is_strict,
                           .returns_set = d->returns_set,
                           .result_type = d->result_type,
                           .source = d->body,
                           .effects = d->facts.sends_notices ? EFFECT_NOTICE : 0,
                           .user = own};
    if (d->returns_set)
        f->set = call_set;
    else if (d->kind != ROUTINE_AGGREGATE)
        f->scalar = call_scalar;
    list_arguments(a, d, f);
    list_columns(a, d, f);
    return f;
}

/* The dialect decides the keywords, the names of bound cursors, and which numbers an immutable
 * routine accepts as input. */
static bool depends_on_dialect(const struct routine_desc *d)
{
    return parse_has_newer_name(slice_cstr(d->body)) ||
           (d->body_form == BODY_STRING && d->kind != ROUTINE_AGGREGATE &&
            (d->volatility == VOLATILITY_IMMUTABLE || routine_mentions(d, "cursor")));
}

const struct stored_setting *routine_shown_settings(struct arena *a, const struct routine_desc *d,
                                                    enum dialect dialect, size_t *count)
{
    struct stored_setting *list;

    *count = d->setting_count;
    if (d->dialect == dialect || !depends_on_dialect(d))
        return d->settings;
    list = ARENA_ARRAY(a, struct stored_setting, d->setting_count + 1);
    for (size_t i = 0; i < d->setting_count; i++)
        list[i] = d->settings[i];
    list[(*count)++] =
        (struct stored_setting){0, ROUTINE_DIALECT_SETTING, dialect_name(d->dialect)};
    return list;
}
