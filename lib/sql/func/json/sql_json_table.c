/* JSON_TABLE. Each path produces rows from the current item of its parent. A parent is outer-joined
 * with the union of its nested paths. */
#include "sql/func/json/sql_json_internal.h"
#include "sql/types/container/record.h"

struct row_source {
    const struct jsonpath *path;
    struct row_source     *first_child, *sibling, *parent;
    struct row_source     *child; /* the nested path that supplies the current row; may be NULL */
    struct path_items      items;
    size_t                 position; /* of the current item, from 1; 0: its columns are null */
    size_t                 next;
};

struct table_column {
    struct json_question question;
    struct row_source   *source;
};

/* The call site keeps it, because all paths are constants. */
struct json_table {
    struct row_source    *root;
    struct table_column  *columns;
    struct path_variables variables;
    bool                  raises_errors;
};

static struct row_source *add_source(struct arena *a, struct row_source *last, size_t last_depth,
                                     size_t depth)
{
    struct row_source *s = ARENA_NEW(a, struct row_source);

    if (last != NULL && depth > last_depth) {
        s->parent = last;
        return last->first_child = s;
    }
    for (; last != NULL && last_depth > depth; last_depth--)
        last = last->parent;
    if (last != NULL) {
        s->parent = last->parent;
        last->sibling = s;
    }
    return s;
}

static status prepare(struct fn_call *call, const datum *args, struct json_table **out)
{
    const struct record_shape *shape = call->result_shape;
    struct arena              *a = call->call_arena;
    struct json_table         *t = ARENA_NEW(a, struct json_table);
    struct row_source         *source = NULL;
    size_t                     depth = 0, count = 0;

    t->columns = ARENA_ARRAY(a, struct table_column, shape->count + 1);
    t->raises_errors =
        sql_json_options_of(args[SQL_JSON_OPTIONS]).behavior[ON_ERROR] == BEHAVE_ERROR;
    for (size_t at = JSON_TABLE_PASSING + 2 * (size_t)args[JSON_TABLE_VARIABLE_COUNT].i;
         at < call->arg_count; at += ENTRY_SIZE) {
        union sql_json_options o = sql_json_options_of(args[at + ENTRY_OPTIONS]);
        struct jsonpath       *path = ARENA_NEW(a, struct jsonpath);

        TRY_RETURN(jsonpath_parse(call->context, a, args[at + ENTRY_PATH].s, path));
        if (o.form == SQL_JSON_TABLE) {
            source = add_source(a, source, depth, o.depth);
            source->path = path;
            depth = o.depth;
            t->root = t->root != NULL ? t->root : source;
            continue;
        }
        t->columns[count] = (struct table_column){.question = {.options = o,
                                                               .path = path,
                                                               .type = shape->types[count],
                                                               .typmod = shape->typmods[count],
                                                               .column = shape->names[count],
                                                               .defaults = at + ENTRY_DEFAULTS},
                                                  .source = source};
        count++;
    }
    *out = t;
    return STATUS_OK;
}

/* The items outlive the batch of rows, so `call` allocates for the call site. */
static status start(struct fn_call *call, const struct json_table *t, struct row_source *s,
                    slice document)
{
    bool   is_fatal;
    status st;

    s->items = (struct path_items){0};
    s->position = s->next = 0;
    s->child = NULL;
    st = jsonpath_query(call, s->path, document, t->variables, &s->items, &is_fatal);
    if (is_fatal || t->raises_errors || !sql_json_may_catch(st))
        return st;
    st_clear(st);
    s->items.count = 0;
    return STATUS_OK;
}

static slice current_item(struct row_source *s)
{
    return path_item_at(&s->items, s->position - 1)->json;
}

static status advance(struct fn_call *call, const struct json_table *t, struct row_source *s,
                      bool *found);

/* Move to the next row of s->child, or of a later sibling. */
static status advance_children(struct fn_call *call, const struct json_table *t,
                               struct row_source *s, bool *found)
{
    *found = false;
    while (s->child != NULL) {
        TRY_RETURN(advance(call, t, s->child, found));
        if (*found)
            break;
        s->child = s->child->sibling;
        if (s->child != NULL)
            TRY_RETURN(start(call, t, s->child, current_item(s)));
    }
    return STATUS_OK;
}

static status advance(struct fn_call *call, const struct json_table *t, struct row_source *s,
                      bool *found)
{
    bool has_nested_row;

    TRY_RETURN(sql_check_stack(call->context));
    TRY_RETURN(advance_children(call, t, s, found));
    if (*found)
        return STATUS_OK;
    *found = s->next < s->items.count;
    s->position = *found ? ++s->next : 0;
    s->child = *found ? s->first_child : NULL;
    if (s->child != NULL)
        TRY_RETURN(start(call, t, s->child, current_item(s)));
    return advance_children(call, t, s, &has_nested_row);
}

/* A scan that was abandoned leaves positions behind. */
static void rewind_columns(const struct fn_call *call, struct json_table *t)
{
    for (size_t i = 0; i < call->result_shape->count; i++)
        t->columns[i].source->position = 0;
}

static status put_row(struct fn_call *call, const struct json_table *t, const datum *args,
                      const bool *nulls, datum *out)
{
    const struct record_shape *shape = call->result_shape;
    datum                     *values = ARENA_ARRAY(call->arena, datum, shape->count + 1);
    bool                      *are_null = ARENA_ARRAY(call->arena, bool, shape->count + 1);

    for (size_t i = 0; i < shape->count; i++) {
        struct table_column c = t->columns[i];

        c.question.variables = t->variables;
        c.question.args = args;
        c.question.nulls = nulls;
        values[i].i = (int64_t)c.source->position;
        are_null[i] = c.source->position == 0;
        if (!are_null[i] && !c.question.options.is_ordinality)
            TRY_RETURN(sql_json_answer(call, &c.question, current_item(c.source), &values[i],
                                       &are_null[i]));
    }
    return record_build_shaped(call->arena, shape, values, are_null, &out->s);
}

status fn_set_json_table(struct fn_call *call, void **cursor, const datum *args, const bool *nulls,
                         datum *out, bool *out_nulls)
{
    struct fn_call     long_lived = *call;
    struct json_table *t = call->state;
    bool               found;

    long_lived.arena = call->call_arena;
    if (nulls[SQL_JSON_DOCUMENT])
        return STATUS_NO_DATA;
    if (t == NULL)
        TRY_RETURN(prepare(call, args, &t));
    call->state = t;
    if (*cursor == NULL) {
        *cursor = t;
        rewind_columns(call, t);
        TRY_RETURN(sql_json_variables(&long_lived, args, nulls, JSON_TABLE_PASSING,
                                      (size_t)args[JSON_TABLE_VARIABLE_COUNT].i, &t->variables));
        TRY_RETURN(start(&long_lived, t, t->root, args[SQL_JSON_DOCUMENT].s));
    }
    TRY_RETURN(advance(&long_lived, t, t->root, &found));
    out_nulls[0] = false;
    return found ? put_row(call, t, args, nulls, out) : STATUS_NO_DATA;
}
