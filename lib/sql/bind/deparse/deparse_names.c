#include "sql/bind/deparse/deparse.h"
#include "sql/bind/expressions/sql_json.h"
#include "sql/bind/expressions/xml.h"

/* Chooses the names of tables and columns in a printed query, like PostgreSQL's ruleutils.c. The
 * text must keep its meaning when it is parsed again, although objects may have been renamed. So
 * clashing names get numeric suffixes, and the two columns that USING merges get the same name. */

struct naming {
    const struct deparse       *d;
    const struct query         *q;
    const struct deparse_level *level;
    struct printed_table       *tables;
    /* A merged column that differs from both inputs can only be referenced without a table name, so
     * its name must be unique in the query. */
    bool                        merged_unique;
    const struct taken_name    *merged;
};

/* XMLTABLE and JSON_TABLE. */
static bool lists_own_columns(const struct table_ref *t)
{
    return t->function != NULL && t->function->kind == EXPR_SET_CALL &&
           (t->function->call.fn == &xml_table ||
            sql_json_form_of(t->function->call.fn) == SQL_JSON_TABLE);
}

static bool equal(const char *a, const char *b)
{
    return a != NULL && b != NULL && strcmp(a, b) == 0;
}

/* `name` with a numeric suffix, truncated at a character boundary to the maximum name length. */
static const char *numbered(struct arena *a, const char *name, int number)
{
    const char *digits = arena_printf(a, "_%d", number);
    size_t      size = MIN(strlen(name), NAME_SIZE_MAX - 1 - strlen(digits));

    while (size > 0 && ((unsigned char)name[size] & 0xC0) == 0x80)
        size--;
    return arena_printf(a, "%.*s%s", (int)size, name, digits);
}

/* ---- tables ---- */

static bool is_relation(const struct table_ref *t)
{
    return t->table != NULL;
}

/* A view's rule has two more tables with these names. In a trigger's WHEN they are the query's
 * own. */
static bool is_rule_alias(const struct deparse *d, const char *alias)
{
    return !d->qualify && !d->planned && !d->is_condition &&
           (equal(alias, "old") || equal(alias, "new"));
}

static bool alias_is_taken(const struct naming *n, size_t count, const char *alias)
{
    if (n->q->rule == NULL && is_rule_alias(n->d, alias))
        return true;
    for (size_t i = 0; i < count; i++)
        if (equal(n->tables[i].alias, alias))
            return true;
    for (const struct deparse_level *l = n->level->parent; l != NULL; l = l->parent)
        for (size_t i = 0; l->tables != NULL && i < l->q->table_count; i++)
            if (equal(l->tables[i].alias, alias))
                return true;
    return false;
}

static const char *wanted_alias(const struct table_ref *t)
{
    if (t->is_using_alias || (t->kind == TABLE_REF_JOIN && !t->alias_written) ||
        (t->kind == TABLE_REF_SUBQUERY && t->query == NULL))
        return NULL;
    return is_relation(t) && !t->alias_written ? t->table->name : t->alias;
}

static void name_table(struct naming *n, size_t table)
{
    const char *wanted = wanted_alias(n->q->tables[table]), *alias = wanted;

    for (int i = 1; alias != NULL && alias_is_taken(n, table, alias); i++)
        alias = numbered(n->d->a, wanted, i);
    n->tables[table].alias = alias;
}

/* ---- unique names of columns ---- */

static bool is_taken(const struct taken_name *taken, const char *name)
{
    for (; taken != NULL; taken = taken->next)
        if (equal(taken->name, name))
            return true;
    return false;
}

static bool column_is_taken(const struct naming *n, const struct printed_table *t, const char *name)
{
    for (size_t i = 0; i < t->column_count; i++)
        if (equal(t->columns[i], name))
            return true;
    for (size_t i = 0; i < t->listed_count; i++)
        if (equal(t->listed[i], name))
            return true;
    return is_taken(n->merged, name) || is_taken(t->taken, name);
}

static const char *unique_column(const struct naming *n, const struct printed_table *t,
                                 const char *wanted)
{
    const char *name = wanted;

    for (int i = 1; column_is_taken(n, t, name); i++)
        name = numbered(n->d->a, wanted, i);
    return name;
}

static const struct taken_name *take(struct naming *n, const struct taken_name *taken,
                                     const char *name)
{
    struct taken_name *t = ARENA_NEW(n->d->a, struct taken_name);

    t->name = name;
    t->next = taken;
    return t;
}

/* ---- merged columns ---- */

static bool has_differing(const struct query *q)
{
    for (size_t i = 0; i < q->table_count; i++) {
        const struct table_ref *t = q->tables[i];

        if (t->kind != TABLE_REF_JOIN || t->alias_written)
            continue;
        for (size_t k = 0; k < t->merged_count; k++)
            if (t->join_columns[k].differs)
                return true;
    }
    return false;
}

static void name_inputs(struct naming *n, const struct table_ref *join, size_t column,
                        const char *name)
{
    const struct join_column *c = &join->join_columns[column];

    if (c->left > 0)
        n->tables[join->left].columns[c->left - 1] = name;
    if (c->right > 0)
        n->tables[join->right].columns[c->right - 1] = name;
}

static const char *name_merged(struct naming *n, struct printed_table *t,
                               const struct table_ref *join, size_t column)
{
    if (t->columns[column] == NULL) {
        t->columns[column] = unique_column(n, t, join->column_names[column]);
        if (n->merged_unique)
            n->merged = take(n, n->merged, t->columns[column]);
    }
    return t->columns[column];
}

/* Works from the outermost join inwards, because the names of merged columns apply in all joins
 * below. */
static void name_join(struct naming *n, const struct from_node *f, const struct taken_name *taken)
{
    const struct table_ref *join;
    struct printed_table   *t;

    if (f->kind == FROM_TABLE)
        return;
    if (f->join_table >= 0) {
        join = n->q->tables[f->join_table];
        t = &n->tables[f->join_table];
        for (size_t i = 0; i < join->column_count && !join->alias_written; i++)
            if (t->columns[i] != NULL) /* a join without an alias cannot rename its columns */
                name_inputs(n, join, i, t->columns[i]);
        for (size_t i = 0; i < join->merged_count; i++) {
            const char *name = name_merged(n, t, join, i);

            taken = take(n, taken, name);
            name_inputs(n, join, i, name);
        }
        n->tables[join->left].taken = n->tables[join->right].taken = taken;
    }
    name_join(n, f->left, taken);
    name_join(n, f->right, taken);
}

/* ---- the other columns ---- */

static void list_column(struct printed_table *t, const char *name, bool is_new)
{
    t->listed[t->listed_count] = name;
    t->is_new[t->listed_count++] = is_new;
}

static const char *real_name(const struct table_ref *t, size_t column)
{
    if (!is_relation(t))
        return t->column_names[column];
    return t->table->columns[column].dropped ? NULL : t->table->columns[column].name;
}

static void name_columns(struct naming *n, const struct table_ref *ref, struct printed_table *t)
{
    bool   changed = false;
    size_t count = 0;

    for (size_t i = 0; i < t->column_count; i++) {
        const char *real = real_name(ref, i);

        if (real == NULL)
            continue;
        if (t->columns[i] == NULL)
            t->columns[i] =
                unique_column(n, t, i < ref->names_written ? ref->column_names[i] : real);
        t->listed[count] = t->columns[i];
        t->is_new[count++] = is_relation(ref) && i >= ref->columns_then;
        changed |= !equal(t->columns[i], real);
    }
    t->listed_count = count;
    t->has_list = changed || (ref->kind == TABLE_REF_FUNCTION && !lists_own_columns(ref)) ||
                  (!is_relation(ref) && ref->names_written > 0);
}

/* A join's unmerged columns have the names from its inputs, unless the join has an alias. */
static bool name_join_columns(struct naming *n, const struct table_ref *join,
                              struct printed_table *t)
{
    bool changed = false;

    for (size_t i = join->merged_count; i < t->column_count; i++) {
        const struct join_column *c = &join->join_columns[i];
        const char               *inner = c->left > 0 ? n->tables[join->left].columns[c->left - 1]
                                                      : n->tables[join->right].columns[c->right - 1];

        if (inner == NULL || !join->alias_written)
            t->columns[i] = inner;
        else if (t->columns[i] == NULL)
            t->columns[i] =
                unique_column(n, t, i < join->names_written ? join->column_names[i] : inner);
        changed |= inner != NULL && !equal(t->columns[i], inner);
    }
    return changed;
}

static bool is_merged(const struct table_ref *join, bool left, size_t column)
{
    for (size_t i = 0; i < join->merged_count; i++) {
        const struct join_column *c = &join->join_columns[i];

        if ((size_t)(left ? c->left : c->right) == column)
            return true;
    }
    return false;
}

/* Columns that an input has gained since the definition was stored go where a later parse will
 * count them among the join's columns. `*at` is the join's next column. */
static bool list_input(struct naming *n, const struct table_ref *join, struct printed_table *t,
                       bool left, size_t *at)
{
    const struct printed_table *input = &n->tables[left ? join->left : join->right];
    size_t                      column = 0;
    bool                        changed = false;

    for (size_t i = 0; i < input->listed_count; i++) {
        if (input->is_new[i]) {
            const char *name =
                join->alias_written ? unique_column(n, t, input->listed[i]) : input->listed[i];

            changed |= !equal(name, input->listed[i]);
            list_column(t, name, true);
            continue;
        }
        while (column < input->column_count && input->columns[column] == NULL)
            column++;
        if (is_merged(join, left, ++column))
            continue;
        while (*at < t->column_count && t->columns[*at] == NULL)
            ++*at;
        if (*at < t->column_count)
            list_column(t, t->columns[(*at)++], false);
    }
    return changed;
}

static void list_join(struct naming *n, const struct table_ref *join, struct printed_table *t)
{
    bool   changed = name_join_columns(n, join, t);
    size_t at = join->merged_count,
           count = n->tables[join->left].listed_count + n->tables[join->right].listed_count;

    t->listed = ARENA_ARRAY(n->d->a, const char *, count + 1);
    t->is_new = ARENA_ARRAY(n->d->a, bool, count + 1);
    for (size_t i = 0; i < join->merged_count; i++)
        list_column(t, t->columns[i], false);
    changed |= list_input(n, join, t, true, &at);
    changed |= list_input(n, join, t, false, &at);
    t->has_list = changed && join->alias_written;
}

/* ---- entry point ---- */

static void alloc_columns(struct naming *n, const struct table_ref *ref, struct printed_table *t)
{
    struct arena *a = n->d->a;

    t->column_count = is_relation(ref) ? ref->table->column_count : ref->column_count;
    t->columns = ARENA_ARRAY(a, const char *, t->column_count + 1);
    t->listed = ARENA_ARRAY(a, const char *, t->column_count + 1);
    t->is_new = ARENA_ARRAY(a, bool, t->column_count + 1);
}

static void name_all_columns(struct naming *n)
{
    const struct query *q = n->q;

    for (size_t i = 0; i < q->table_count; i++)
        alloc_columns(n, q->tables[i], &n->tables[i]);
    n->merged_unique = has_differing(q);
    if (q->from != NULL)
        name_join(n, q->from, NULL);
    for (size_t i = 0; i < q->table_count; i++) { /* a join comes after its inputs */
        if (q->tables[i]->kind != TABLE_REF_JOIN)
            name_columns(n, q->tables[i], &n->tables[i]);
        else if (!q->tables[i]->is_using_alias)
            list_join(n, q->tables[i], &n->tables[i]);
    }
}

void deparse_name_tables(const struct deparse *d, struct deparse_level *level)
{
    const struct query *q = level->q;
    struct naming       n = {.d = d, .q = q, .level = level};

    if (q->is_conversion && !d->planned)
        return;
    n.tables = ARENA_ARRAY(d->a, struct printed_table, q->table_count + 1);
    for (size_t i = 0; i < q->table_count; i++)
        name_table(&n, i);
    if (!d->planned)
        name_all_columns(&n);
    for (size_t i = 0; d->planned && i < q->table_count; i++) {
        n.tables[i].columns = q->tables[i]->column_names;
        n.tables[i].column_count = q->tables[i]->column_count;
    }
    level->tables = n.tables;
}
