#include "env/env.h"
#include "sql/bind/deparse/deparse.h"
#include "sql/bind/system_column.h"
#include "sql/bind/expressions/user_cast.h"
#include "sql/bind/expressions/sql_json.h"
#include "sql/bind/expressions/xml.h"
#include "sql/catalog/named/operator.h"
#include "sql/catalog/named/types.h"
#include "sql/catalog/named/collation.h"
#include "sql/types/text/keywords.h"

/* Prints expressions like PostgreSQL's ruleutils.c: parentheses around every operator, casts as
 * (x)::type, and no implicit casts where the type is unambiguous. The pretty form omits redundant
 * parentheses but, like PostgreSQL's, only where that is certainly safe. */

static void put(struct deparse *d, const char *text)
{
    buf_append_cstr(d->out, text);
}

void deparse_put_name(struct deparse *d, const char *name)
{
    if (d->qualify) /* stored texts are compared */
        quote_identifier_in(sql_dialect(d->c), slice_cstr(name), d->out);
    else
        quote_identifier_for(d->c, slice_cstr(name), d->out);
}

void deparse_put_list(struct deparse *d, struct expr *const *args, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        put(d, i > 0 ? ", " : "");
        deparse_put(d, args[i]);
    }
}

/* ---- parentheses ---- */

static bool is_operator(const struct expr *e)
{
    return (e->kind == EXPR_CALL || e->kind == EXPR_SET_CALL) && e->call.op != NULL;
}

/* Only + - and * / % have a known precedence. */
static int precedence(const struct expr *e)
{
    const char *name = is_operator(e) ? operator_shown_name(e->call.op) : "";

    if (strlen(name) != 1 || e->call.arg_count != 2)
        return 0;
    if (strchr("*/%", name[0]) != NULL)
        return 2;
    return strchr("+-", name[0]) != NULL ? 1 : 0;
}

static bool is_logic(const struct expr *e)
{
    return e->kind == EXPR_AND || e->kind == EXPR_OR || e->kind == EXPR_NOT ||
           (e->kind == EXPR_DISTINCT && e->binary.negated); /* NOT (a IS DISTINCT FROM b) */
}

static bool is_simple(const struct expr *parent, const struct expr *e, bool left)
{
    int p = precedence(parent), own = precedence(e);

    if (e->join_table != 0)
        return true;
    if (is_logic(e)) {
        if (e->kind == EXPR_OR)
            return parent->kind == EXPR_OR;
        return parent->kind == EXPR_AND || parent->kind == EXPR_OR;
    }
    switch (e->kind) {
    case EXPR_CALL:
    case EXPR_SET_CALL:
        if (!is_operator(e))
            return true;
        if (is_operator(parent))
            return p != 0 && own != 0 && (left ? own >= p : own > p);
        return is_logic(parent);
    case EXPR_CAST:
        return !expr_is_collate(e) && is_simple(e, e->cast.arg, true);
    case EXPR_FIELD:
        return parent->kind != EXPR_FIELD;
    case EXPR_SUBQUERY:
    case EXPR_NULL_TEST:
    case EXPR_BOOL_TEST:
    case EXPR_DISTINCT:
        return is_logic(parent);
    case EXPR_ARRAY_OP:
    case EXPR_ROW_COMPARE:
        return false;
    default:
        return true;
    }
}

void deparse_put_operand(struct deparse *d, const struct expr *parent, const struct expr *e,
                         bool left, bool implicit)
{
    bool parens = d->pretty && !is_simple(parent, e, left);

    put(d, parens ? "(" : "");
    deparse_put_shown(d, e, implicit);
    put(d, parens ? ")" : "");
}

/* The operand of an implicit cast; NULL: `e` is not one. */
static const struct expr *below_implicit(const struct expr *e)
{
    if (e->join_table != 0)
        return NULL;
    if (e->kind == EXPR_CAST && e->cast.is_implicit && !expr_is_collate(e))
        return e->cast.arg;
    if (e->kind == EXPR_CALL && e->call.is_cast && e->call.is_implicit && e->call.keyword == NULL)
        return e->call.args[0];
    return NULL;
}

/* Whether the cast `e` can only be a user-defined cast. */
static bool is_user_cast(const struct expr *e)
{
    if (e->kind == EXPR_CALL)
        return e->call.is_cast && e->call.fn->user != NULL;
    return e->kind == EXPR_CAST &&
           (cast_is_users(e->cast.element_cast) ||
            (e->cast.method == CAST_BY_IO && e->cast.arg->type != OID_UNKNOWN &&
             e->cast.arg->type != OID_RECORD &&
             coercion_find(NULL, e->type, e->cast.arg->type, CAST_ASSIGNMENT,
                           &(const struct cast_def *){NULL}) == COERCION_NONE));
}

void deparse_put_shown(struct deparse *d, const struct expr *e, bool implicit)
{
    const struct expr *inner =
        implicit || (d->qualify && is_user_cast(e)) ? NULL : below_implicit(e);

    if (inner != NULL)
        deparse_put_operand(d, e, inner, true, false);
    else
        deparse_put(d, e);
}

static void put_open(struct deparse *d)
{
    put(d, d->pretty ? "" : "(");
}

static void put_close(struct deparse *d)
{
    put(d, d->pretty ? "" : ")");
}

/* ---- calls ---- */

/* Functions with standard SQL syntax, such as EXTRACT(... FROM ...). #1 stands for the first
 * argument, @1 for that argument as an operand, and =1 for its value as a keyword. */
static const struct {
    const char *name;
    size_t      args;
    uint32_t    second; /* type of the second argument; 0: any */
    const char *form;
} sql_forms[] = {
    {"timezone", 2, 0, "(@2 AT TIME ZONE @1)"},
    {"timezone", 1, 0, "(@1 AT LOCAL)"},
    {"system_user", 0, 0, "SYSTEM_USER"},
    {"overlaps", 4, 0, "((#1, #2) OVERLAPS (#3, #4))"},
    {"extract", 2, 0, "EXTRACT(=1 FROM #2)"},
    {"is_normalized", 1, 0, "(@1 IS NORMALIZED)"},
    {"is_normalized", 2, 0, "(@1 IS =2 NORMALIZED)"},
    {"pg_collation_for", 1, 0, "COLLATION FOR (#1)"},
    {"normalize", 1, 0, "NORMALIZE(#1)"},
    {"normalize", 2, 0, "NORMALIZE(#1, =2)"},
    {"overlay", 3, 0, "OVERLAY(#1 PLACING #2 FROM #3)"},
    {"overlay", 4, 0, "OVERLAY(#1 PLACING #2 FROM #3 FOR #4)"},
    {"position", 2, 0, "POSITION((#2) IN (#1))"},
    {"substring", 2, OID_INT4, "SUBSTRING(#1 FROM #2)"},
    {"substring", 3, OID_INT4, "SUBSTRING(#1 FROM #2 FOR #3)"},
    {"substring", 3, OID_TEXT, "SUBSTRING(#1 SIMILAR #2 ESCAPE #3)"},
    {"btrim", 1, 0, "TRIM(BOTH FROM #1)"},
    {"btrim", 2, 0, "TRIM(BOTH #2 FROM #1)"},
    {"ltrim", 1, 0, "TRIM(LEADING FROM #1)"},
    {"ltrim", 2, 0, "TRIM(LEADING #2 FROM #1)"},
    {"rtrim", 1, 0, "TRIM(TRAILING FROM #1)"},
    {"rtrim", 2, 0, "TRIM(TRAILING #2 FROM #1)"},
};

static const char *sql_form(const struct expr *e)
{
    size_t args = e->call.written != NULL ? e->call.written_count : e->call.arg_count;

    for (size_t i = 0; e->call.sql_syntax && i < ARRAY_LEN(sql_forms); i++)
        if (strcmp(sql_forms[i].name, e->call.fn->name) == 0 && sql_forms[i].args == args &&
            (sql_forms[i].second == 0 || sql_forms[i].second == e->call.args[1]->type))
            return sql_forms[i].form;
    return NULL;
}

static void put_word(struct deparse *d, const struct expr *e)
{
    if (e->kind == EXPR_CONST && !e->constant.is_null)
        buf_append_slice(d->out, e->constant.value.s);
}

static void put_sql_form(struct deparse *d, const struct expr *e, const char *form)
{
    for (; *form != '\0'; form++) {
        const struct expr *arg = NULL;

        if (strchr("#@=", *form) != NULL)
            arg = e->call.args[form[1] - '1'];
        if (arg == NULL)
            buf_append(d->out, form, 1);
        else if (*form == '#')
            deparse_put_shown(d, arg, false);
        else if (*form == '@')
            deparse_put_operand(d, e, arg, true, false);
        else
            put_word(d, arg);
        form += arg != NULL;
    }
}

/* The schema of an extension member whose unqualified name might not resolve; else NULL. */
static const char *schema_to_print(const struct deparse *d, uint32_t oid)
{
    const struct named_desc  *extension = catalog_builtin_extension(d->c->catalog, oid);
    const struct schema_desc *schema;

    if (extension != NULL && d->qualify)
        return stored_object_name(d->a, extension->oid);
    if (extension == NULL || catalog_builtin_is_in(d->c->catalog, oid, NULL))
        return NULL;
    schema = catalog_peek_schema(d->c->catalog, catalog_builtin_schema(d->c->catalog, oid));
    return schema != NULL ? schema->name : NULL;
}

static const char *schema_of_operator(const struct deparse *d, const struct operator_def *op)
{
    if (op->user == NULL)
        return schema_to_print(d, op->oid);
    if (d->qualify)
        return op->name;
    if (catalog_operator_is_visible(d->c->catalog, op->user))
        return NULL;
    const struct schema_desc *schema = catalog_peek_schema(d->c->catalog, op->user->schema_oid);

    return schema != NULL ? schema->name : NULL;
}

static void put_operator_name(struct deparse *d, const struct operator_def *op)
{
    const char *schema = schema_of_operator(d, op);

    if (schema == NULL) {
        put(d, operator_shown_name(op));
        return;
    }
    put(d, "OPERATOR(");
    deparse_put_name(d, schema);
    buf_printf(d->out, ".%s)", operator_shown_name(op));
}

void deparse_put_function(struct deparse *d, const struct function *f)
{
    if (f->is_recent && !d->qualify && d->c->catalog != NULL &&
        catalog_knows_routine(d->c->catalog, f->name))
        put(d, "pg_catalog."); /* the routine would take precedence */
    if (f->user == NULL || d->qualify)
        deparse_put_name(d, f->name);
    else
        put(d, routine_name(d->c->catalog, d->a, f->user, false));
}

static void put_parameter(struct deparse *d, int number)
{
    const struct routine_desc *r = d->routine != NULL ? d->routine->routine : NULL;
    int                        inputs = 0;

    for (size_t i = 0; r != NULL && i < r->arg_count; i++) {
        if (!arg_is_input(&r->args[i]) || ++inputs != number || r->args[i].name == NULL)
            continue;
        for (const struct deparse_level *l = d->level; l != NULL; l = l->parent) {
            if (l->q->table_count > 0) { /* a column could have the same name */
                deparse_put_name(d, d->routine->name);
                put(d, ".");
                break;
            }
        }
        deparse_put_name(d, r->args[i].name);
        return;
    }
    buf_printf(d->out, "$%d", number);
}

void deparse_put_callee(struct deparse *d, const struct expr *e)
{
    const char *schema = schema_to_print(d, e->call.fn->oid);

    if (schema != NULL) {
        deparse_put_name(d, schema);
        put(d, ".");
    }
    if (e->call.is_constructor)
        deparse_put_type(d, e->type, -1);
    else
        deparse_put_function(d, e->call.fn);
}

static void put_operator(struct deparse *d, const struct expr *e)
{
    put_open(d);
    if (e->call.arg_count == 2) {
        deparse_put_operand(d, e, e->call.args[0], true, true);
        put(d, " ");
    }
    put_operator_name(d, e->call.op);
    put(d, " ");
    deparse_put_operand(d, e, e->call.args[e->call.arg_count - 1], e->call.arg_count == 1, true);
    put_close(d);
}

static void put_written(struct deparse *d, const struct expr *e)
{
    for (size_t i = 0; i < e->call.written_count; i++) {
        int place = e->call.written[i];

        put(d, i > 0 ? ", " : "");
        if (i >= e->call.written_count - e->call.named) {
            deparse_put_name(d, e->call.fn->arg_names[place]);
            put(d, " => ");
        }
        deparse_put(d, e->call.args[place]);
    }
}

static void put_arguments(struct deparse *d, const struct expr *e)
{
    size_t             last = e->call.arg_count;
    const struct expr *rest = last > 0 ? e->call.args[last - 1] : NULL;

    if (e->call.written != NULL) {
        put_written(d, e);
    } else if (last > 0 && e->call.variadic_array) {
        deparse_put_list(d, e->call.args, last - 1);
        put(d, last > 1 ? ", VARIADIC " : "VARIADIC ");
        deparse_put(d, rest);
    } else if (last > 0 && e->call.fn->variadic && last == e->call.fn->arg_count &&
               rest->kind == EXPR_ARRAY) {
        deparse_put_list(d, e->call.args, last - 1);
        put(d, last > 1 ? ", " : "");
        deparse_put_list(d, rest->list.args, rest->list.count);
    } else {
        deparse_put_list(d, e->call.args, last);
    }
}

static void put_call(struct deparse *d, const struct expr *e)
{
    const char *form;

    if (e->call.keyword != NULL) {
        put(d, e->call.keyword);
    } else if (e->call.op != NULL) {
        put_operator(d, e);
    } else if (d->qualify && is_user_cast(e)) {
        deparse_put_name(
            d, stored_field_name(d->a, e->call.fn->oid,
                                 e->call.is_implicit ? STORED_CAST_IMPLICIT : STORED_CAST_WRITTEN));
        put(d, "(");
        deparse_put_entry(d, e->call.args[0], true);
        put(d, ")");
    } else if (e->call.is_cast) {
        deparse_put_cast(d, e, e->call.args[0]);
    } else if ((form = sql_form(e)) != NULL) {
        put_sql_form(d, e, form);
    } else if (!deparse_put_xml(d, e) && !deparse_put_json(d, e)) {
        deparse_put_callee(d, e);
        put(d, "(");
        put_arguments(d, e);
        put(d, ")");
    }
}

bool expr_is_function(const struct expr *e)
{
    switch (e->kind) {
    case EXPR_CALL:
    case EXPR_SET_CALL:
        return e->call.op == NULL && (e->call.keyword != NULL || !e->call.is_cast);
    case EXPR_COALESCE:
    case EXPR_MINMAX:
    case EXPR_NULLIF:
        return true;
    default:
        return false;
    }
}

/* ---- keys ---- */

void deparse_put_order(struct deparse *d, bool descending, bool nulls_first)
{
    if (descending)
        put(d, nulls_first ? " DESC" : " DESC NULLS LAST");
    else if (nulls_first)
        put(d, " NULLS FIRST");
}

void deparse_put_key(struct deparse *d, const struct expr *e)
{
    bool parens = d->pretty || e->kind == EXPR_AGGREGATE || e->kind == EXPR_WINDOW ||
                  ((e->kind == EXPR_CALL || e->kind == EXPR_SET_CALL) && e->call.op == NULL &&
                   e->call.keyword == NULL);

    if (e->kind == EXPR_CONST && deparse_column_name(d, e) == NULL) {
        deparse_put_constant(d, e, true);
        return;
    }
    parens = parens && !deparse_is_column(d, e);
    put(d, parens ? "(" : "");
    deparse_put(d, e);
    put(d, parens ? ")" : "");
}

/* ---- the other kinds ---- */

static void put_logic(struct deparse *d, const struct expr *e)
{
    put_open(d);
    for (size_t i = 0; i < e->list.count; i++) {
        if (i > 0)
            put(d, e->kind == EXPR_AND ? " AND " : " OR ");
        deparse_put_operand(d, e, e->list.args[i], i == 0, false);
    }
    put_close(d);
}

static void put_not(struct deparse *d, const struct expr *e)
{
    put_open(d);
    put(d, "NOT ");
    deparse_put_operand(d, e, e->unary.arg, true, false);
    put_close(d);
}

static void put_test(struct deparse *d, const struct expr *e)
{
    static const char *const tests[] = {
        [TEST_TRUE] = " IS TRUE",       [TEST_NOT_TRUE] = " IS NOT TRUE",
        [TEST_FALSE] = " IS FALSE",     [TEST_NOT_FALSE] = " IS NOT FALSE",
        [TEST_UNKNOWN] = " IS UNKNOWN", [TEST_NOT_UNKNOWN] = " IS NOT UNKNOWN"};

    put_open(d);
    deparse_put_operand(d, e, e->unary.arg, true, e->kind == EXPR_NULL_TEST);
    if (e->kind == EXPR_BOOL_TEST)
        put(d, tests[e->unary.test]);
    else
        put(d, e->unary.negated ? " IS NOT NULL" : " IS NULL");
    put_close(d);
}

static void put_distinct(struct deparse *d, const struct expr *e)
{
    if (e->binary.negated) {
        put_open(d);
        put(d, "NOT ");
    }
    put_open(d);
    deparse_put_operand(d, e, e->binary.left, true, true);
    put(d, " IS DISTINCT FROM ");
    deparse_put_operand(d, e, e->binary.right, false, true);
    put_close(d);
    if (e->binary.negated)
        put_close(d);
}

static void put_array_op(struct deparse *d, const struct expr *e)
{
    const struct expr *right = e->binary.right;

    put_open(d);
    deparse_put_operand(d, e, e->binary.left, true, true);
    put(d, " ");
    put_operator_name(d, e->binary.op);
    put(d, e->binary.all ? " ALL (" : " ANY (");
    deparse_put_operand(d, e, right, false, true);
    /* Without a cast it would be read as ANY over the rows of the subquery. */
    if (right->kind == EXPR_SUBQUERY && right->subquery.kind == SUBQUERY_SCALAR) {
        put(d, "::");
        deparse_put_type(d, right->type, right->typmod);
    }
    put(d, ")");
    put_close(d);
}

static void put_collate(struct deparse *d, const struct expr *e)
{
    put_open(d);
    deparse_put_operand(d, e, e->cast.arg, true, true);
    put(d, " COLLATE ");
    collation_put_name(d->c->catalog, d->a, e->collation, d->qualify, d->out);
    put_close(d);
}

static void put_case_word(struct deparse *d, const char *word, int before, int after)
{
    put(d, d->breaks ? "" : " ");
    deparse_put_keyword(d, word, before, after, 0);
}

static void put_case(struct deparse *d, const struct expr *e)
{
    enum { INDENT_WHEN = 4 };

    deparse_put_keyword(d, "CASE", 0, INDENT_WHEN, 0);
    if (e->case_when.operand != NULL) {
        put(d, " ");
        deparse_put(d, e->case_when.operand);
    }
    for (size_t i = 0; i < e->case_when.count; i++) {
        const struct expr *c = e->case_when.conditions[i];

        put_case_word(d, "WHEN ", 0, 0);
        if (e->case_when.operand != NULL && is_operator(c) && c->call.arg_count == 2)
            c = c->call.args[1];
        deparse_put_shown(d, c, false);
        put(d, " THEN ");
        deparse_put(d, e->case_when.results[i]);
    }
    put_case_word(d, "ELSE ", 0, 0);
    deparse_put(d, e->case_when.otherwise);
    put_case_word(d, "END", -INDENT_WHEN, 0);
}

static void put_array(struct deparse *d, const struct expr *e)
{
    put(d, "ARRAY[");
    deparse_put_list(d, e->list.args, e->list.count);
    put(d, "]");
    if (e->list.count == 0) {
        put(d, "::");
        deparse_put_type(d, e->type, -1);
    }
}

static void put_assigned(struct deparse *d, const struct expr *value)
{
    if (value == NULL)
        return;
    put(d, " := ");
    deparse_put(d, value);
}

static void put_subscript(struct deparse *d, const struct expr *e)
{
    const struct expr *array = e->subscript.array;

    if (below_implicit(array) != NULL) /* of a domain */
        array = below_implicit(array);
    bool bare =
        array->kind == EXPR_PARAM || array->kind == EXPR_FIELD || deparse_is_column(d, array);

    put(d, bare ? "" : "(");
    deparse_put(d, array);
    put(d, bare ? "" : ")");
    for (size_t i = 0; i < e->subscript.count; i++) {
        put(d, "[");
        if (e->subscript.lower[i] != NULL)
            deparse_put_shown(d, e->subscript.lower[i], false);
        put(d, e->subscript.is_slice ? ":" : "");
        if (e->subscript.upper[i] != NULL)
            deparse_put_shown(d, e->subscript.upper[i], false);
        put(d, "]");
    }
    put_assigned(d, e->subscript.value);
}

static void put_field(struct deparse *d, const struct expr *e)
{
    const struct expr         *record = e->field.record;
    const struct record_shape *shape = e->field.shape;
    bool                       bare = record->kind == EXPR_SUBSCRIPT || record->kind == EXPR_FIELD;

    put(d, bare ? "" : "(");
    deparse_put(d, record);
    put(d, bare ? "." : ").");
    deparse_put_name(d,
                     d->qualify && shape != NULL && shape->numbers != NULL
                         ? stored_field_name(d->a, shape->type, shape->numbers[e->field.position])
                         : e->field.name);
    put_assigned(d, e->field.value);
}

/* A stored definition has entries for dropped columns too: see fit_stored_row(). */
static void put_composite(struct deparse *d, const struct expr *e)
{
    const struct record_shape *shape = NULL;

    if (d->qualify)
        d->st = record_shape_of(d->c, d->a, e->type, &shape);
    put(d, "ROW(");
    for (size_t i = 0, place = 1; i < e->list.count; i++, place++) {
        put(d, i > 0 ? ", " : "");
        for (; shape != NULL && i < shape->count && place < (size_t)shape->numbers[i]; place++)
            put(d, "NULL, ");
        deparse_put_entry(d, e->list.args[i], true);
    }
    put(d, ")::");
    deparse_put_type(d, e->type, -1);
}

static void put_row(struct deparse *d, struct expr *const *args, size_t count)
{
    put(d, "ROW(");
    for (size_t i = 0; i < count; i++) {
        put(d, i > 0 ? ", " : "");
        deparse_put_entry(d, args[i], true);
    }
    put(d, ")");
}

static void put_row_compare(struct deparse *d, const struct expr *e)
{
    put(d, "(");
    put_row(d, e->row_compare.left, e->row_compare.count);
    buf_printf(d->out, " %s ", e->row_compare.ops[0]->name);
    put_row(d, e->row_compare.right, e->row_compare.count);
    put(d, ")");
}

static void put_left(struct deparse *d, const struct expr *e)
{
    if (e->subquery.left_count == 1) {
        deparse_put_operand(d, e, e->subquery.left[0], true, false);
        return;
    }
    put(d, "(");
    deparse_put_list(d, e->subquery.left, e->subquery.left_count);
    put(d, ")");
}

static bool is_as_written(const struct from_node *f)
{
    return f == NULL || f->kind == FROM_TABLE ||
           (f->join != JOIN_SEMI && f->join != JOIN_ANTI && is_as_written(f->left) &&
            is_as_written(f->right));
}

/* Planning restructures inner queries into forms that SQL cannot express. */
static bool survives_planning(const struct query *q)
{
    for (size_t i = 0; i < q->table_count; i++)
        if (q->tables[i]->kind != TABLE_REF_RELATION && q->tables[i]->kind != TABLE_REF_FUNCTION)
            return false;
    return q->cte_count == 0 && q->set_op == NULL && q->grouping == NULL && is_as_written(q->from);
}

/* Print its text if possible, else the name under which EXPLAIN shows its plan. */
static void put_inner_query(struct deparse *d, const struct expr *e)
{
    const struct query *q = e->subquery.query;
    bool                is_column = e->subquery.set_list != NULL && q->target_count > 1;

    d->names = (struct deparse_names){.ignored = true};
    if (d->planned && e->subquery.plan == NULL) /* a copy, within an aggregate of an outer query */
        put(d, "SELECT ...");
    else if (!d->planned || (survives_planning(q) && !is_column))
        deparse_put_query(d, q);
    else if (is_column)
        buf_printf(d->out, "column %zu of %s", e->subquery.set_column + 1,
                   d->subplan_names[e->subquery.plan_id]);
    else
        put(d, d->subplan_names[e->subquery.plan_id]);
}

static void put_quantifier(struct deparse *d, const struct expr *e)
{
    const struct operator_def *op = e->subquery.ops[0];

    if (e->subquery.kind == SUBQUERY_ANY && strcmp(op->name, "=") == 0) {
        put(d, " IN (");
        return;
    }
    put(d, " ");
    if (e->subquery.left_count == 1)
        put_operator_name(d, op);
    else
        put(d, op->name);
    put(d, e->subquery.kind == SUBQUERY_ROW   ? " ("
           : e->subquery.kind == SUBQUERY_ALL ? " ALL ("
                                              : " ANY (");
}

static void put_subquery(struct deparse *d, const struct expr *e)
{
    switch (e->subquery.kind) {
    case SUBQUERY_EXISTS:
        put(d, "(EXISTS (");
        break;
    case SUBQUERY_SCALAR:
        put(d, "(");
        break;
    case SUBQUERY_ARRAY:
        put(d, "ARRAY(");
        break;
    case SUBQUERY_ANY:
    case SUBQUERY_ALL:
    case SUBQUERY_ROW:
        put(d, "(");
        put_left(d, e);
        put_quantifier(d, e);
        break;
    }
    put_inner_query(d, e);
    put(d, e->subquery.kind == SUBQUERY_SCALAR || e->subquery.kind == SUBQUERY_ARRAY ? ")" : "))");
}

static void put_function_like(struct deparse *d, const char *name, struct expr *const *args,
                              size_t count)
{
    buf_printf(d->out, "%s(", name);
    deparse_put_list(d, args, count);
    put(d, ")");
}

/* Print the outer query's expression that supplies the value, or $n if that is not printed. */
static void put_outer(struct deparse *d, const struct expr *e)
{
    const struct deparse_level *l = d->level, *here = l;
    int                         at = e->outer.position;

    while (l != NULL && l->q != d->outer_queries[at])
        l = l->parent;
    if (l == NULL) {
        buf_printf(d->out, "$%d", at);
        return;
    }
    d->level = l;
    deparse_put(d, d->outer_exprs[at]);
    d->level = here;
}

static void put_by_kind(struct deparse *d, const struct expr *e)
{
    switch (e->kind) {
    case EXPR_CONST:
        deparse_put_constant(d, e, false);
        return;
    case EXPR_PARAM:
        put_parameter(d, e->param.number);
        return;
    case EXPR_COLUMN: /* printed already */
        return;
    case EXPR_CALL:
    case EXPR_SET_CALL:
        put_call(d, e);
        return;
    case EXPR_CAST:
        if (expr_is_collate(e))
            put_collate(d, e);
        else
            deparse_put_cast(d, e, e->cast.arg);
        return;
    case EXPR_AND:
    case EXPR_OR:
        put_logic(d, e);
        return;
    case EXPR_NOT:
        put_not(d, e);
        return;
    case EXPR_NULL_TEST:
    case EXPR_BOOL_TEST:
        put_test(d, e);
        return;
    case EXPR_CASE:
        put_case(d, e);
        return;
    case EXPR_COALESCE:
        put_function_like(d, "COALESCE", e->list.args, e->list.count);
        return;
    case EXPR_MINMAX:
        put_function_like(d, e->list.greatest ? "GREATEST" : "LEAST", e->list.args, e->list.count);
        return;
    case EXPR_NULLIF:
        put_function_like(d, "NULLIF", (struct expr *const[]){e->binary.left, e->binary.right}, 2);
        return;
    case EXPR_DISTINCT:
        put_distinct(d, e);
        return;
    case EXPR_ARRAY_OP:
        put_array_op(d, e);
        return;
    case EXPR_ARRAY:
        put_array(d, e);
        return;
    case EXPR_SUBSCRIPT:
        put_subscript(d, e);
        return;
    case EXPR_WINDOW:
        deparse_put_window(d, e);
        return;
    case EXPR_FIELD:
        put_field(d, e);
        return;
    case EXPR_ROW:
        if (e->type == OID_RECORD)
            put_row(d, e->list.args, e->list.count);
        else
            put_composite(d, e);
        return;
    case EXPR_ROW_COMPARE:
        put_row_compare(d, e);
        return;
    case EXPR_AGGREGATE:
        deparse_put_aggregate(d, e);
        return;
    case EXPR_SUBQUERY:
        put_subquery(d, e);
        return;
    case EXPR_CASE_OPERAND: /* only in a plan whose condition has lost the form x = value */
        put(d, "operand");
        return;
    case EXPR_DEFAULT:
        put(d, "DEFAULT");
        return;
    case EXPR_OUTER:
        if (d->outer_exprs != NULL) {
            put_outer(d, e);
            return;
        }
        FALLTHROUGH;
    case EXPR_SLOT: /* of plans; EXPLAIN prints those itself */
        d->st = status_new(ST_INTERNAL, "a planned expression cannot be printed");
        return;
    }
}

void deparse_put(struct deparse *d, const struct expr *e)
{
    bool deep = ++d->depth > 2 * BIND_DEPTH_MAX;

    if (d->c->env != NULL && env_stack_left(d->c->env) < ENV_STACK_RESERVE)
        deep = true;
    if (deep && st_ok(d->st))
        d->st = status_new(ST_STATEMENT_TOO_COMPLEX, "stack depth limit exceeded");
    if (st_ok(d->st) && d->qualify)
        d->st = user_cast_check_storable(e);
    if (st_ok(d->st) && deparse_is_column(d, e))
        deparse_put_column(d, e);
    else if (st_ok(d->st))
        put_by_kind(d, e);
    d->depth--;
}

static struct deparse deparse_alone(struct sql_context *c, struct arena *a, enum deparse_form form,
                                    struct buf *out)
{
    return (struct deparse){.c = c,
                            .a = a,
                            .out = out,
                            .qualify = form == DEPARSE_STORED,
                            .pretty = form == DEPARSE_PRETTY,
                            .breaks = form != DEPARSE_STORED};
}

status deparse_expr(struct sql_context *c, struct arena *a, const struct expr *e,
                    const struct table_desc *table, enum deparse_form form, struct buf *out)
{
    struct deparse d = deparse_alone(c, a, form, out);

    d.table = table;
    deparse_put_shown(&d, e, false);
    return d.st;
}

status deparse_condition(struct sql_context *c, struct arena *a, const struct query *q,
                         enum deparse_form form, struct buf *out)
{
    struct deparse       d = deparse_alone(c, a, form, out);
    struct deparse_level level = {.q = q};

    d.is_condition = q->table_count > 1;
    deparse_name_tables(&d, &level);
    d.level = &level;
    d.bare = q->table_count == 1 ? &level : NULL;
    deparse_put_shown(&d, q->where, false);
    return d.st;
}
