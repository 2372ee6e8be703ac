#include "sql/catalog/regtypes.h"

#include "base/ascii.h"
#include "env/env.h"
#include "sql/catalog/named/operator.h"
#include "sql/catalog/named/routine.h"
#include "sql/func/function.h"
#include "sql/types/text/keywords.h"
#include "sql/types/ops.h"
#include "sql/types/standard_domains.h"
#include "sql/types/user.h"

/* ---- names ---- */

static status name_error(void)
{
    return status_new(ST_INVALID_NAME, "invalid name syntax");
}

/* Parse one part into `out`, which is as large as the whole text. False if it is malformed. */
static bool take_part(slice *s, char *out)
{
    size_t n = 0;

    if (s->size > 0 && s->data[0] == '"') {
        *s = slice_from(*s, 1);
        for (; s->size > 0; *s = slice_from(*s, 1)) {
            if (s->data[0] == '"') {
                *s = slice_from(*s, 1);
                if (s->size == 0 || s->data[0] != '"') {
                    out[n] = '\0';
                    return n > 0;
                }
            }
            out[n++] = s->data[0];
        }
        return false;
    }
    for (; s->size > 0 && s->data[0] != '.' && !ascii_is_space(s->data[0]);
         *s = slice_from(*s, 1)) {
        char c = s->data[0];

        out[n++] = ascii_to_lower(c);
    }
    out[n] = '\0';
    return n > 0;
}

status reg_name_parse(struct arena *a, slice text, struct reg_name *out)
{
    slice s = ascii_trim(text);

    out->count = 0;
    for (;;) {
        char *part = arena_alloc(a, s.size + 1);

        if (out->count == ARRAY_LEN(out->parts) || !take_part(&s, part))
            return name_error();
        out->parts[out->count++] = part;
        s = ascii_trim(s);
        if (s.size == 0)
            return STATUS_OK;
        if (s.data[0] != '.')
            return name_error();
        s = ascii_trim(slice_from(s, 1));
    }
}

/* ---- types ---- */

/* SQL spellings that differ from both pg_type's name and format_type()'s. */
static const struct {
    const char *name;
    uint32_t    oid;
} type_synonyms[] = {
    {"bit varying", 1562},
    {"boolean", OID_BOOL},
    {"char", OID_BPCHAR},
    {"char varying", OID_VARCHAR},
    {"character", OID_BPCHAR},
    {"dec", OID_NUMERIC},
    {"decimal", OID_NUMERIC},
    {"float", OID_FLOAT8},
    {"int", OID_INT4},
    {"time", OID_TIME},
    {"timestamp", OID_TIMESTAMP},
};

static const struct type *type_by_sql_name(slice name)
{
    for (size_t i = 0; i < ARRAY_LEN(type_synonyms); i++) {
        if (slice_eq_cstr(name, type_synonyms[i].name))
            return type_by_oid(type_synonyms[i].oid);
    }
    for (size_t i = 0; type_at(i) != NULL && type_at(i)->oid < OID_FIRST_EXTENSION; i++) {
        if (type_at(i)->element_oid == 0 && slice_eq_cstr(name, type_at(i)->sql_name))
            return type_at(i);
    }
    return NULL;
}

/* Outside quotes, fold to lower case and collapse white space. Quotes are kept. */
static slice fold_name(struct arena *a, slice text)
{
    char  *out = arena_alloc(a, text.size + 1);
    size_t n = 0;
    bool   quoted = false;

    for (size_t i = 0; i < text.size; i++) {
        char c = text.data[i];

        quoted ^= c == '"';
        if (!quoted && ascii_is_space(c)) {
            if (n > 0 && out[n - 1] != ' ')
                out[n++] = ' ';
            continue;
        }
        out[n++] = quoted ? c : ascii_to_lower(c);
    }
    return ascii_trim(slice_make(out, n));
}

static bool take_suffix(slice *s, slice suffix)
{
    if (s->size < suffix.size ||
        memcmp(s->data + s->size - suffix.size, suffix.data, suffix.size) != 0)
        return false;
    s->size -= suffix.size;
    *s = ascii_trim(*s);
    return true;
}

/* Cut "(10,2)" out of the middle or end of a name: "timestamp(3) with time zone". */
static bool take_modifiers(struct arena *a, slice *s, int32_t *args, size_t *count)
{
    const char *open = s->size > 0 ? memchr(s->data, '(', s->size) : NULL;
    const char *close = s->size > 0 ? memchr(s->data, ')', s->size) : NULL;
    slice       inner, head, tail;

    *count = 0;
    if (open == NULL)
        return close == NULL;
    if (close == NULL || close < open)
        return false;
    inner = slice_make(open + 1, (size_t)(close - open - 1));
    while (inner.size > 0 && *count < 2) {
        const char *comma = memchr(inner.data, ',', inner.size);
        size_t      n = comma != NULL ? (size_t)(comma - inner.data) : inner.size;
        int64_t     v;
        bool        overflow;

        if (!type_parse_int64(slice_make(inner.data, n), &v, &overflow) || v != (int32_t)v)
            return false;
        args[(*count)++] = (int32_t)v;
        inner = slice_from(inner, comma != NULL ? n + 1 : n);
    }
    head = ascii_trim(slice_make(s->data, (size_t)(open - s->data)));
    tail = slice_from(*s, (size_t)(close - s->data) + 1);
    *s = slice_cstr(arena_printf(a, "%.*s%.*s", SLICE_FMT(head), SLICE_FMT(tail)));
    *s = ascii_trim(*s);
    return inner.size == 0;
}

/* A type that is not an SQL keyword: a name in pg_type, optionally schema-qualified. */
static status type_by_typname(struct sql_context *c, struct arena *a, slice text,
                              const struct type **out)
{
    struct reg_name name;
    uint32_t        oid;
    status          st = reg_name_parse(a, text, &name);

    *out = NULL;
    if (!st_ok(st)) {
        st_clear(st);
        return STATUS_OK;
    }
    TRY_RETURN(reg_catalog_find(c, OID_REGTYPE, name.count > 1 ? name.parts[name.count - 2] : NULL,
                                name.parts[name.count - 1], &oid));
    *out = type_by_oid(oid);
    return STATUS_OK;
}

status reg_type_parse(struct sql_context *c, struct arena *a, slice text, uint32_t *oid,
                      int32_t *typmod)
{
    slice              s = fold_name(a, text);
    bool               is_array = false;
    int32_t            args[2];
    size_t             count;
    const struct type *t;

    *typmod = -1;
    while (take_suffix(&s, SLICE_LIT("[]")))
        is_array = true;
    if (!take_modifiers(a, &s, args, &count))
        return status_new(ST_SYNTAX_ERROR, "invalid type name \"%.*s\"", SLICE_FMT(text));
    t = type_by_sql_name(s);
    if (t == NULL)
        TRY_RETURN(type_by_typname(c, a, s, &t));
    if (t != NULL && count > 0 && t->typmod_input != NULL)
        TRY_RETURN(t->typmod_input(args, count, typmod));
    if (t != NULL && is_array)
        t = type_by_oid(t->array_oid);
    if (t == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "type \"%.*s\" does not exist", SLICE_FMT(text));
    *oid = t->oid;
    return STATUS_OK;
}

/* ---- functions and operators ---- */

/* Split "name(type, type)". Stores *count argument types in `types`. */
static status parse_signature(struct sql_context *c, struct arena *a, slice text, slice *name,
                              uint32_t *types, size_t max, size_t *count)
{
    const char *open = text.size > 0 ? memchr(text.data, '(', text.size) : NULL;
    slice       rest;

    if (open == NULL)
        return status_new(ST_INVALID_TEXT, "expected a left parenthesis");
    if (text.data[text.size - 1] != ')')
        return status_new(ST_INVALID_TEXT, "expected a right parenthesis");
    *name = ascii_trim(slice_make(text.data, (size_t)(open - text.data)));
    rest = slice_make(open + 1, (size_t)(text.data + text.size - open) - 2);
    for (*count = 0; ascii_trim(rest).size > 0;) {
        size_t  n = 0, depth = 0;
        int32_t typmod;

        while (n < rest.size && (rest.data[n] != ',' || depth > 0)) {
            depth += rest.data[n] == '(';
            depth -= rest.data[n] == ')' && depth > 0;
            n++;
        }
        if (*count == max)
            return status_new(ST_TOO_MANY_ARGUMENTS, "too many arguments");
        if (slice_eq_cstr(ascii_trim(slice_make(rest.data, n)), "NONE") ||
            slice_eq_cstr(ascii_trim(slice_make(rest.data, n)), "none"))
            types[(*count)++] = 0;
        else
            TRY_RETURN(reg_type_parse(c, a, slice_make(rest.data, n), &types[(*count)++], &typmod));
        rest = slice_from(rest, n + 1);
    }
    return STATUS_OK;
}

/* `types` NULL: any. */
static bool takes(const struct function *f, const uint32_t *types, size_t count)
{
    size_t inputs = 0;

    for (size_t i = 0; types != NULL && i < f->arg_count; i++) {
        if (f->user != NULL && f->user->routine->kind == ROUTINE_PROCEDURE &&
            !arg_is_input(&f->user->routine->args[i]))
            continue;
        if (inputs == count || f->arg_types[i] != types[inputs++])
            return false;
    }
    return types == NULL || inputs == count;
}

/* That of the function's extension; NULL: it is in pg_catalog. */
static const struct schema_desc *extension_schema(const struct sql_context *c,
                                                  const struct function    *f)
{
    uint32_t oid = c != NULL && c->catalog != NULL ? catalog_builtin_schema(c->catalog, f->oid) : 0;

    return oid != 0 && oid != OID_SCHEMA_PG_CATALOG ? catalog_peek_schema(c->catalog, oid) : NULL;
}

static bool is_in_schema(const struct sql_context *c, const struct function *f, const char *schema)
{
    const struct schema_desc *own = extension_schema(c, f);

    return schema == NULL || strcmp(schema, "pg_catalog") == 0 ||
           (own != NULL && strcmp(schema, own->name) == 0);
}

/* *found is the number of matches for the name and types. *oid is the first on the search path. */
static status find_functions(struct sql_context *c, struct arena *a, slice text,
                             const uint32_t *types, size_t type_count, uint32_t *oid, size_t *found)
{
    struct reg_name               name;
    struct routines               routines = {0};
    const struct function *const *builtin;
    const char                   *schema;
    size_t                        count;

    TRY_RETURN(reg_name_parse(a, text, &name));
    schema = name.count > 1 ? name.parts[name.count - 2] : NULL;
    builtin = functions_by_name(slice_cstr(name.parts[name.count - 1]), &count);
    if (c != NULL && c->catalog != NULL &&
        (count == 0 || catalog_knows_routine(c->catalog, name.parts[name.count - 1])))
        TRY_RETURN(
            catalog_find_routines(c->catalog, a, schema, name.parts[name.count - 1], &routines));
    *found = 0;
    for (size_t i = 0; i < count; i++)
        if (!builtin[i]->is_recent && is_in_schema(c, builtin[i], schema) &&
            takes(builtin[i], types, type_count) && (*found)++ == 0)
            *oid = builtin[i]->oid;
    for (size_t i = 0; i < routines.count; i++) {
        const struct named_desc *n = routines.items[i].named;

        if (!takes(routine_as_function(a, n), types, type_count) ||
            (schema == NULL && !catalog_routine_is_visible(c->catalog, n)))
            continue;
        *oid = n->oid;
        ++*found;
    }
    if (*found > 0)
        return STATUS_OK;
    for (size_t i = 0; i < count; i++) /* only recent ones can match */
        if (is_in_schema(c, builtin[i], schema) && takes(builtin[i], types, type_count) &&
            (*found)++ == 0)
            *oid = builtin[i]->oid;
    return STATUS_OK;
}

static status no_function(slice text)
{
    return status_new(ST_UNDEFINED_FUNCTION, "function \"%.*s\" does not exist", SLICE_FMT(text));
}

static status find_function(struct sql_context *c, struct arena *a, slice text, uint32_t *oid)
{
    size_t found;

    TRY_RETURN(find_functions(c, a, text, NULL, 0, oid, &found));
    if (found > 1)
        return status_new(ST_AMBIGUOUS_FUNCTION, "more than one function named \"%.*s\"",
                          SLICE_FMT(text));
    return found == 0 ? no_function(text) : STATUS_OK;
}

static status find_procedure(struct sql_context *c, struct arena *a, slice text, uint32_t *oid)
{
    uint32_t types[FUNCTION_ARGS_MAX];
    size_t   count, found;
    slice    name;

    TRY_RETURN(parse_signature(c, a, text, &name, types, ARRAY_LEN(types), &count));
    TRY_RETURN(find_functions(c, a, name, types, count, oid, &found));
    return found == 0 ? no_function(text) : STATUS_OK;
}

/* All operators that "name" or "schema.name" can refer to. */
static status find_operators(struct sql_context *c, struct arena *a, slice text,
                             struct operators *out)
{
    const char     *whole = arena_cstr(a, text), *dot = strrchr(whole, '.'), *schema = NULL;
    struct reg_name name;

    if (dot != NULL) {
        TRY_RETURN(reg_name_parse(a, slice_make(whole, (size_t)(dot - whole)), &name));
        schema = name.parts[name.count - 1];
    }
    return catalog_find_operators(c != NULL ? c->catalog : NULL, a, schema,
                                  dot != NULL ? dot + 1 : whole, out);
}

static status find_operator_name(struct sql_context *c, struct arena *a, slice text, uint32_t *oid)
{
    struct operators found;

    TRY_RETURN(find_operators(c, a, text, &found));
    if (found.count == 0)
        return status_new(ST_UNDEFINED_FUNCTION, "operator does not exist: %.*s", SLICE_FMT(text));
    if (found.count > 1)
        return status_new(ST_AMBIGUOUS_FUNCTION, "more than one operator named %.*s",
                          SLICE_FMT(text));
    *oid = found.items[0]->oid;
    return STATUS_OK;
}

static status find_operator(struct sql_context *c, struct arena *a, slice text, uint32_t *oid)
{
    uint32_t         types[2];
    size_t           arg_count;
    slice            name;
    struct operators found;

    TRY_RETURN(parse_signature(c, a, text, &name, types, 2, &arg_count));
    if (arg_count != 2)
        return status_hint(status_new(ST_UNDEFINED_PARAMETER, "missing argument"), "%s",
                           "Use NONE to denote the missing argument of a unary operator.");
    TRY_RETURN(find_operators(c, a, name, &found));
    for (size_t i = 0; i < found.count; i++) {
        if (found.items[i]->left_type == types[0] && found.items[i]->right_type == types[1]) {
            *oid = found.items[i]->oid;
            return STATUS_OK;
        }
    }
    return status_new(ST_UNDEFINED_FUNCTION, "operator does not exist: %.*s", SLICE_FMT(text));
}

/* ---- relations, schemas, roles ---- */

static status not_found(uint32_t type, slice text)
{
    switch (type) {
    case OID_REGCLASS:
        return status_new(ST_UNDEFINED_TABLE, "relation \"%.*s\" does not exist", SLICE_FMT(text));
    case OID_REGNAMESPACE:
        return status_new(ST_UNDEFINED_SCHEMA, "schema \"%.*s\" does not exist", SLICE_FMT(text));
    default:
        return status_new(ST_UNDEFINED_OBJECT, "role \"%.*s\" does not exist", SLICE_FMT(text));
    }
}

static status find_in_catalog(struct sql_context *c, struct arena *a, uint32_t type, slice text,
                              uint32_t *oid)
{
    struct reg_name name;

    TRY_RETURN(reg_name_parse(a, text, &name));
    if (name.count > (type == OID_REGCLASS || type == OID_REGCOLLATION ? 3 : 1))
        return name_error();
    /* database.schema.relation, the database being this one */
    if (name.count == 3 && c != NULL && c->database != NULL &&
        strcmp(name.parts[0], c->database) != 0)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "cross-database references are not implemented: \"%.*s\"",
                          SLICE_FMT(text));
    TRY_RETURN(reg_catalog_find(c, type, name.count > 1 ? name.parts[name.count - 2] : NULL,
                                name.parts[name.count - 1], oid));
    return *oid != 0 ? STATUS_OK : not_found(type, text);
}

status reg_find(struct sql_context *c, struct arena *a, uint32_t type, slice text, uint32_t *oid)
{
    int64_t number;
    int32_t typmod;
    bool    overflow;

    text = ascii_trim(text);
    if (slice_eq_cstr(text, "-")) {
        *oid = 0;
        return STATUS_OK;
    }
    if (type_parse_int64(text, &number, &overflow) && number >= 0 && number <= UINT32_MAX) {
        *oid = (uint32_t)number;
        return STATUS_OK;
    }
    switch (type) {
    case OID_REGTYPE:
        return reg_type_parse(c, a, text, oid, &typmod);
    case OID_REGPROC:
        return find_function(c, a, text, oid);
    case OID_REGPROCEDURE:
        return find_procedure(c, a, text, oid);
    case OID_REGOPER:
        return find_operator_name(c, a, text, oid);
    case OID_REGOPERATOR:
        return find_operator(c, a, text, oid);
    default:
        return find_in_catalog(c, a, type, text, oid);
    }
}

/* ---- the types' own functions ---- */

status reg_input(struct sql_context *c, struct arena *a, const struct type *t, slice text,
                 int32_t typmod, datum *out)
{
    uint32_t oid = 0;

    (void)typmod;
    TRY_RETURN(reg_find(c, a, t->oid, text, &oid));
    out->i = oid;
    return STATUS_OK;
}

static const char *type_name(uint32_t oid)
{
    const struct type *t = type_by_oid(oid);

    return oid == 0 ? "NONE" : t != NULL ? t->sql_name : "???";
}

static size_t count_builtins(const char *name, bool with_recent)
{
    size_t                        count, counted = 0;
    const struct function *const *all = functions_by_name(slice_cstr(name), &count);

    for (size_t i = 0; i < count; i++)
        counted += with_recent || !all[i]->is_recent;
    return counted;
}

/* Whether a routine takes precedence over the function, or might do so later. */
static bool may_be_hidden(const struct sql_context *c, const struct function *f)
{
    return f->is_recent && c != NULL && c->catalog != NULL &&
           (c->settings.is_for_storage || catalog_knows_routine(c->catalog, f->name));
}

static bool output_function(const struct sql_context *c, uint32_t oid, bool with_types,
                            struct buf *out)
{
    const struct function *f = function_by_oid(oid);

    if (f == NULL)
        return false;
    /* Qualify the name if it would not resolve to this function otherwise. Stored text must stay
     * valid when an extension moves. */
    const struct schema_desc *own =
        c != NULL && !c->settings.is_for_storage ? extension_schema(c, f) : NULL;

    if (may_be_hidden(c, f) || (!with_types && count_builtins(f->name, f->is_recent) > 1) ||
        (own != NULL && !catalog_relation_is_visible(c->catalog, own->oid, f->name))) {
        quote_identifier_for(c, slice_cstr(own != NULL ? own->name : "pg_catalog"), out);
        buf_put_u8(out, '.');
    }
    quote_identifier_for(c, slice_cstr(f->name), out);
    if (!with_types)
        return true;
    for (size_t i = 0; i < f->arg_count; i++)
        buf_printf(out, "%s%s", i == 0 ? "(" : ",", type_name(f->arg_types[i]));
    buf_append_cstr(out, f->arg_count == 0 ? "()" : ")");
    return true;
}

static bool output_routine(struct sql_context *c, uint32_t oid, bool with_types, struct buf *out)
{
    const struct named_desc *n = c != NULL ? catalog_pin_routine(c->catalog, oid) : NULL;
    struct routines          namesakes = {0};

    if (n == NULL)
        return false;
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), NULL);

    st_clear(catalog_find_routines(c->catalog, a, NULL, n->name, &namesakes));
    buf_append_cstr(out, with_types
                             ? routine_signature(c->catalog, a, n)
                             : routine_name(c->catalog, a, n,
                                            count_builtins(n->name, false) + namesakes.count > 1));
    return true;
}

static bool output_operator(uint32_t oid, bool with_types, struct buf *out)
{
    const struct operator_def *op = operator_by_oid(oid);
    size_t                     count;

    if (op == NULL)
        return false;
    operators_by_name(slice_cstr(op->name), &count);
    if (!with_types && count > 1)
        buf_append_cstr(out, "pg_catalog.");
    buf_append_cstr(out, op->name);
    if (with_types)
        buf_printf(out, "(%s,%s)", type_name(op->left_type), type_name(op->right_type));
    return true;
}

static bool output_user_operator(struct sql_context *c, uint32_t oid, bool with_types,
                                 struct buf *out)
{
    const struct named_desc *n = c != NULL ? catalog_pin_operator(c->catalog, oid) : NULL;
    struct operators         namesakes = {0};

    if (n == NULL)
        return false;
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), NULL);

    st_clear(catalog_find_operators(c->catalog, a, NULL, n->name, &namesakes));
    buf_append_cstr(out, with_types ? operator_signature(c->catalog, a, n)
                                    : operator_name(c->catalog, a, n, namesakes.count > 1));
    return true;
}

static status output_name(struct sql_context *c, uint32_t type, uint32_t oid, struct buf *out,
                          bool *found)
{
    switch (type) {
    case OID_REGTYPE:
        if (oid >= OID_FIRST_USER_TYPE || type_is_standard_domain(oid))
            return reg_catalog_name(c, type, oid, out, found);
        *found = type_by_oid(oid) != NULL;
        if (*found)
            buf_append_cstr(out, type_by_oid(oid)->sql_name);
        return STATUS_OK;
    case OID_REGPROC:
    case OID_REGPROCEDURE:
        *found = output_function(c, oid, type == OID_REGPROCEDURE, out) ||
                 output_routine(c, oid, type == OID_REGPROCEDURE, out);
        return STATUS_OK;
    case OID_REGOPER:
    case OID_REGOPERATOR:
        *found = output_operator(oid, type == OID_REGOPERATOR, out) ||
                 output_user_operator(c, oid, type == OID_REGOPERATOR, out);
        return STATUS_OK;
    default:
        return reg_catalog_name(c, type, oid, out, found);
    }
}

/* A name cannot be stored if it can change, depends on the search path, or is overloaded. */
static bool is_stored_as_number(uint32_t type, uint32_t oid)
{
    return (type != OID_REGTYPE && type != OID_REGPROCEDURE && type != OID_REGCOLLATION) ||
           type_oid_is_user(oid);
}

status reg_output(struct sql_context *c, const struct type *t, datum v, struct buf *out)
{
    bool found = false;

    if (v.i == 0) {
        /* regoper and regoperator print 0, which their input accepts, because "-" is an
         * operator. */
        buf_append_cstr(out, t->oid == OID_REGOPER || t->oid == OID_REGOPERATOR ? "0" : "-");
        return STATUS_OK;
    }
    sql_record_effects(c, EFFECT_CATALOG);
    if (c == NULL || !c->settings.is_for_storage || !is_stored_as_number(t->oid, (uint32_t)v.i))
        TRY_RETURN(output_name(c, t->oid, (uint32_t)v.i, out, &found));
    return found ? STATUS_OK : oid_output(c, t, v, out);
}

status reg_receive(struct sql_context *c, struct arena *a, const struct type *t, slice bytes,
                   int32_t typmod, datum *out)
{
    return oid_receive(c, a, t, bytes, typmod, out);
}

status reg_send(struct sql_context *c, const struct type *t, datum v, struct buf *out)
{
    return oid_send(c, t, v, out);
}
