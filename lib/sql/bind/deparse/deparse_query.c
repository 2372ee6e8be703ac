#include "sql/bind/deparse/deparse.h"
#include "sql/bind/routines/bind_routine.h"
#include "sql/bind/search_cycle.h"
#include "sql/bind/expressions/user_cast.h"
#include "sql/catalog/named/collation.h"
#include "sql/types/container/record.h"

/* Prints queries in the layout of pg_get_viewdef(): one clause per line, with keywords
 * right-aligned at column 8. */

/* The indentation of a clause, a join and a list entry, relative to their parent. */
enum { INDENT_CLAUSE = 8, INDENT_JOIN = 4, INDENT_ENTRY = 4, INDENT_MAX = 40 };

static void put(struct deparse *d, const char *text)
{
    buf_append_cstr(d->out, text);
}

static const struct query *this_query(const struct deparse *d)
{
    return d->level->q;
}

/* ---- lines ---- */

static void drop_blanks(struct buf *b)
{
    while (b->size > 0 && b->data[b->size - 1] == ' ')
        buf_cut(b, b->size - 1);
}

void deparse_put_keyword(struct deparse *d, const char *word, int before, int after, int further)
{
    int columns;

    if (!d->breaks) {
        put(d, word);
        return;
    }
    d->indent += before;
    drop_blanks(d->out);
    /* Deep nesting uses smaller steps, and wraps around to the left margin. */
    columns = d->indent < INDENT_MAX
                  ? MAX(d->indent, 0)
                  : (INDENT_MAX + (d->indent - INDENT_MAX) / (INDENT_CLAUSE / 2)) % INDENT_MAX;
    put(d, "\n");
    for (int i = 0; i < columns + further; i++)
        put(d, " ");
    put(d, word);
    d->indent = MAX(d->indent + after, 0);
}

void deparse_put_clause(struct deparse *d, const char *word, int further)
{
    deparse_put_keyword(d, word, -INDENT_CLAUSE, INDENT_CLAUSE, further);
}

void deparse_begin_statement(struct deparse *d)
{
    if (!d->breaks)
        return;
    d->indent += INDENT_CLAUSE;
    put(d, " ");
}

/* A list entry, printed into a separate buffer to see whether it fits on the line. */
struct entry {
    struct buf  text;
    struct buf *line;
};

static void begin_entry(struct deparse *d, struct entry *e)
{
    buf_init_like(&e->text, d->out);
    e->line = d->out;
    d->out = &e->text;
}

static size_t line_size(const struct buf *b)
{
    size_t size = 0;

    while (size < b->size && b->data[b->size - size - 1] != '\n')
        size++;
    return size;
}

/* A `first` entry stays on the current line, and an `alone` entry always starts a new one. Returns
 * whether the entry has several lines. */
static bool end_entry(struct deparse *d, struct entry *e, bool first, bool alone)
{
    size_t size = e->text.size;
    bool   own_line = size > 0 && e->text.data[0] == '\n', several = false;

    d->out = e->line;
    if (d->breaks && d->wrap >= 0) {
        if (own_line)
            drop_blanks(d->out);
        else if (!first && (alone || line_size(d->out) + size > (size_t)d->wrap))
            deparse_put_keyword(d, "", -INDENT_CLAUSE, INDENT_CLAUSE, INDENT_ENTRY);
        several = size > own_line && memchr(e->text.data + own_line, '\n', size - own_line) != NULL;
    }
    if (size > 0)
        buf_append(d->out, e->text.data, size);
    buf_deinit(&e->text);
    return several;
}

/* ---- target list ---- */

static void put_target(struct deparse *d, const struct target *t, const char *name, bool ignored)
{
    const char *own = deparse_column_name(d, t->expr);

    deparse_put_entry(d, t->expr, true);
    if (own == NULL && ignored && t->expr->kind != EXPR_COLUMN)
        own = "?column?";
    /* A stored definition always has the name, so that it is the same after parsing. */
    if (own != NULL && strcmp(own, name) == 0)
        return;
    put(d, " AS ");
    deparse_put_name(d, name);
}

void deparse_put_targets(struct deparse *d, const struct target *targets, size_t count,
                         struct deparse_names names)
{
    size_t visible = 0;
    bool   several = false;

    for (size_t i = 0; i < count; i++) {
        struct entry e;

        if (targets[i].hidden || targets[i].is_carried)
            continue;
        put(d, visible == 0 ? " " : ", ");
        begin_entry(d, &e);
        put_target(d, &targets[i], names.names != NULL ? names.names[visible] : targets[i].name,
                   names.ignored && !d->qualify);
        several = end_entry(d, &e, visible == 0, several);
        visible++;
    }
}

/* ---- clauses by target ---- */

/* Its number among the columns that are returned, from 1. */
static size_t target_number(const struct query *q, int target)
{
    size_t n = 1;

    for (int i = 0; i < target; i++)
        n += !q->targets[i].hidden;
    return n;
}

/* A stored definition refers to an output column by number. Its text might be parsed as something
 * else, such as the constant 7, or as a different expression, such as a second subquery. */
/* In ORDER BY, a bare name means an output column first. */
static bool is_name_of_other_target(struct deparse *d, const struct expr *key)
{
    const struct query *q = this_query(d);
    const char         *name = d->bare == d->level ? deparse_column_name(d, key) : NULL;

    for (size_t i = 0; name != NULL && i < q->target_count; i++)
        if (!q->targets[i].hidden && strcmp(q->targets[i].name, name) == 0 &&
            !expr_equal(q->targets[i].expr, key))
            return true;
    return false;
}

void deparse_put_by_target(struct deparse *d, int target)
{
    const struct query         *q = this_query(d);
    const struct deparse_level *bare = d->bare;

    if (is_name_of_other_target(d, q->targets[target].expr))
        d->bare = NULL;
    if (q->set_op != NULL || (d->qualify && !q->targets[target].hidden))
        buf_printf(d->out, "%zu", target_number(q, target));
    else
        deparse_put_key(d, q->targets[target].expr);
    d->bare = bare;
}

static void put_distinct(struct deparse *d)
{
    const struct query *q = this_query(d);

    if (q->distinct)
        put(d, " DISTINCT");
    if (q->distinct_on_count == 0)
        return;
    put(d, " DISTINCT ON (");
    for (size_t i = 0; i < q->distinct_on_count; i++) {
        put(d, i > 0 ? ", " : "");
        deparse_put_by_target(d, q->distinct_on[i]);
    }
    put(d, ")");
}

/* ---- FROM ---- */

static bool is_called_like_cte(const struct deparse *d, const char *name)
{
    for (const struct deparse_level *l = d->level; l != NULL; l = l->parent)
        for (size_t i = 0; i < l->q->cte_count; i++)
            if (strcmp(l->q->ctes[i].name, name) == 0)
                return true;
    return false;
}

void deparse_put_relation(struct deparse *d, const struct table_desc *t)
{
    const struct schema_desc *s = NULL;

    if (st_ok(d->st) && d->c->catalog != NULL &&
        (d->qualify || is_called_like_cte(d, t->name) ||
         !catalog_table_is_visible(d->c->catalog, t)))
        d->st = catalog_schema_by_oid(d->c->catalog, t->schema_oid, &s);
    if (s != NULL) {
        deparse_put_name(d, s->name);
        put(d, ".");
    }
    deparse_put_name(d, t->name);
}

static void put_value_rows(struct deparse *d, const struct table_ref *t)
{
    put(d, "VALUES ");
    for (size_t r = 0; r < t->value_row_count; r++) {
        put(d, r > 0 ? ", (" : "(");
        for (size_t c = 0; c < t->column_count; c++) {
            put(d, c > 0 ? "," : "");
            deparse_put_entry(d, t->values[r][c], false);
        }
        put(d, ")");
    }
}

static void put_function(struct deparse *d, struct expr *e)
{
    if (expr_is_function(e)) {
        deparse_put(d, e);
        return;
    }
    put(d, "CAST("); /* for example a constant: only a cast is valid here */
    deparse_put_shown(d, e, false);
    put(d, " AS ");
    deparse_put_type(d, e->type, e->typmod);
    put(d, ")");
}

static void put_definitions(struct deparse *d, const struct record_shape *shape,
                            const char *const *names)
{
    for (size_t i = 0; i < shape->count; i++) {
        put(d, i > 0 ? ", " : "(");
        deparse_put_name(d, names[i]);
        put(d, " ");
        deparse_put_type(d, shape->types[i], shape->typmods[i]);
        if (shape->collations[i] != 0) {
            put(d, " COLLATE ");
            collation_put_name(d->c->catalog, d->a, shape->collations[i], d->qualify, d->out);
        }
    }
    put(d, ")");
}

/* Whether its column definition list follows the alias. The stored form needs that position for
 * other uses. */
static bool defines_behind_alias(const struct deparse *d, const struct table_ref *t)
{
    return t->kind == TABLE_REF_FUNCTION && !t->several_functions && !t->with_ordinality &&
           t->function_items[0].defined != NULL && !d->qualify;
}

/* As PostgreSQL writes them: UNNEST(a, b) when all are unnest(). */
static void put_functions(struct deparse *d, const struct table_ref *t)
{
    struct expr *const *calls = t->several_functions ? t->function->list.args : &t->function;
    size_t              count = t->several_functions ? t->function->list.count : 1;
    bool                unnest = true;

    for (size_t i = 0; i < count; i++)
        unnest = unnest && calls[i]->kind == EXPR_SET_CALL &&
                 strcmp(calls[i]->call.fn->name, "unnest") == 0 &&
                 t->function_items[i].defined == NULL;
    put(d, unnest ? "UNNEST(" : "ROWS FROM(");
    for (size_t i = 0; i < count; i++) {
        const struct record_shape *defined = t->function_items[i].defined;

        put(d, i > 0 ? ", " : "");
        if (unnest)
            deparse_put(d, calls[i]->call.args[0]);
        else
            put_function(d, calls[i]);
        if (defined != NULL) {
            put(d, " AS ");
            put_definitions(d, defined, defined->names);
        }
    }
    put(d, ")");
}

static void put_functions_of(struct deparse *d, const struct table_ref *t)
{
    if (t->several_functions ||
        (t->function_items[0].defined != NULL && !defines_behind_alias(d, t)))
        put_functions(d, t);
    else
        put_function(d, t->function);
    put(d, t->with_ordinality ? " WITH ORDINALITY" : "");
}

static const char *cte_name(const struct deparse *d, const struct table_ref *t)
{
    const struct deparse_level *l = d->level;

    for (int i = 0; i < t->cte_levels_up && l->parent != NULL; i++)
        l = l->parent;
    return l->q->ctes[t->cte].name;
}

static void put_source(struct deparse *d, const struct table_ref *t)
{
    put(d, t->lateral ? "LATERAL " : "");
    if (t->table != NULL) { /* a view keeps its name */
        put(d, t->is_only ? "ONLY " : "");
        deparse_put_relation(d, t->table);
        return;
    }
    switch (t->kind) {
    case TABLE_REF_SUBQUERY:
        put(d, "(");
        deparse_put_query(d, t->query);
        put(d, ")");
        return;
    case TABLE_REF_FUNCTION:
        put_functions_of(d, t);
        return;
    case TABLE_REF_VALUES:
        put(d, "(");
        put_value_rows(d, t);
        put(d, ")");
        return;
    case TABLE_REF_CTE:
        deparse_put_name(d, cte_name(d, t));
        return;
    case TABLE_REF_RELATION:
    case TABLE_REF_JOIN:
        return;
    }
}

static void put_column_list(struct deparse *d, const struct table_ref *t,
                            const struct printed_table *p)
{
    if (!p->has_list || p->listed_count == 0)
        return;
    put(d, "(");
    if (d->qualify)
        buf_printf(d->out, "\"%s%zu\", ", NAMES_WRITTEN, t->names_written);
    for (size_t i = 0; i < p->listed_count; i++) {
        put(d, i > 0 ? ", " : "");
        deparse_put_name(d, p->listed[i]);
    }
    put(d, ")");
}

/* An alias is left out where it would only repeat the name. */
static bool needs_alias(const struct deparse *d, const struct table_ref *t,
                        const struct printed_table *p)
{
    if (t->alias_written || p->has_list)
        return true;
    if (t->table != NULL)
        return strcmp(p->alias, t->table->name) != 0;
    return t->kind != TABLE_REF_CTE || strcmp(p->alias, cte_name(d, t)) != 0;
}

static void put_sample(struct deparse *d, const struct expr *call)
{
    put(d, " TABLESAMPLE ");
    deparse_put_callee(d, call);
    put(d, " (");
    for (size_t i = 0; i < call->call.arg_count; i++) {
        put(d, i > 0 ? " REPEATABLE (" : "");
        deparse_put_shown(d, call->call.args[i], false);
        put(d, ")");
    }
}

static void put_table(struct deparse *d, int table)
{
    const struct table_ref     *t = this_query(d)->tables[table];
    const struct printed_table *p = &d->level->tables[table];

    put_source(d, t);
    if (p->alias != NULL && needs_alias(d, t, p)) {
        put(d, " ");
        deparse_put_name(d, p->alias);
    }
    if (defines_behind_alias(d, t))
        put_definitions(d, t->function_items[0].defined, p->listed);
    else
        put_column_list(d, t, p);
    if (t->kind == TABLE_REF_RELATION && t->function != NULL)
        put_sample(d, t->function);
}

static const char *join_words(const struct deparse *d, const struct from_node *f)
{
    /* An outer join without a condition was NATURAL, and found no common columns. */
    bool natural = d->qualify && f->on == NULL;

    switch (f->join) {
    case JOIN_LEFT:
        return natural ? " NATURAL LEFT JOIN " : " LEFT JOIN ";
    case JOIN_RIGHT:
        return natural ? " NATURAL RIGHT JOIN " : " RIGHT JOIN ";
    case JOIN_FULL:
        return natural ? " NATURAL FULL JOIN " : " FULL JOIN ";
    default:
        return f->on == NULL ? " CROSS JOIN " : " JOIN ";
    }
}

static void put_using(struct deparse *d, const struct from_node *f, const struct table_ref *join)
{
    const struct query     *q = this_query(d);
    const struct table_ref *alias = f->join_table > 0 ? q->tables[f->join_table - 1] : NULL;

    if (st_ok(d->st) && d->qualify && f->on != NULL)
        d->st = user_cast_check_using(f->on);
    put(d, " USING (");
    for (size_t i = 0; i < join->merged_count; i++) {
        put(d, i > 0 ? ", " : "");
        deparse_put_name(d, d->level->tables[f->join_table].columns[i]);
    }
    put(d, ")");
    if (alias != NULL && alias->is_using_alias) {
        put(d, " AS ");
        deparse_put_name(d, alias->alias);
    }
}

static void put_join_condition(struct deparse *d, const struct from_node *f,
                               const struct table_ref *join)
{
    if (join != NULL && join->merged_count > 0) {
        put_using(d, f, join);
    } else if (f->on != NULL) {
        put(d, d->pretty ? " ON " : " ON (");
        deparse_put_shown(d, f->on, false);
        put(d, d->pretty ? "" : ")");
    } else if (f->join != JOIN_INNER && f->join != JOIN_CROSS && !d->qualify) {
        put(d, " ON TRUE");
    }
}

/* The join's own entry; NULL if the planner created the join. */
static const struct table_ref *join_entry(const struct deparse *d, const struct from_node *f)
{
    return f->kind == FROM_JOIN && f->join_table >= 0 && !d->planned
               ? this_query(d)->tables[f->join_table]
               : NULL;
}

static void put_from_node(struct deparse *d, const struct from_node *f)
{
    const struct table_ref *join = join_entry(d, f);
    bool                    named = join != NULL && join->alias_written, nested;

    if (f->kind == FROM_TABLE) {
        put_table(d, f->table);
        return;
    }
    if (++d->depth > 2 * BIND_DEPTH_MAX) {
        d->st = status_new(ST_STATEMENT_TOO_COMPLEX, "stack depth limit exceeded");
        return;
    }
    if (f->right == NULL) { /* the planner has inlined a view's FROM and WHERE */
        put(d, "(");
        put_from_node(d, f->left);
        put(d, " WHERE ");
        deparse_put(d, f->on);
        put(d, ")");
        d->depth--;
        return;
    }
    nested = d->pretty && f->right->kind == FROM_JOIN &&
             (join_entry(d, f->right) == NULL || !join_entry(d, f->right)->alias_written);
    put(d, d->pretty && !named ? "" : "(");
    put_from_node(d, f->left);
    deparse_put_keyword(d, join_words(d, f), -INDENT_CLAUSE, INDENT_CLAUSE, INDENT_JOIN);
    put(d, nested ? "(" : "");
    put_from_node(d, f->right);
    put(d, nested ? ")" : "");
    put_join_condition(d, f, join);
    put(d, d->pretty && !named ? "" : ")");
    if (named) {
        put(d, " ");
        deparse_put_name(d, d->level->tables[f->join_table].alias);
        put_column_list(d, join, &d->level->tables[f->join_table]);
    }
    d->depth--;
}

/* The binder turns the FROM list into a chain of cross joins, which have no entry of their own. */
static void put_from_list(struct deparse *d, const struct from_node *f)
{
    struct entry e;

    if (f->kind != FROM_JOIN || f->join != JOIN_CROSS || f->join_table >= 0) {
        put_from_node(d, f);
        return;
    }
    put_from_list(d, f->left);
    put(d, ", ");
    begin_entry(d, &e);
    put_from_node(d, f->right);
    end_entry(d, &e, false, false);
}

void deparse_put_from(struct deparse *d, const char *word)
{
    if (this_query(d)->from == NULL)
        return;
    deparse_put_clause(d, word, 2);
    put_from_list(d, this_query(d)->from);
}

/* ---- the other clauses ---- */

static void put_sort(struct deparse *d)
{
    const struct query *q = this_query(d);

    if (q->sort_count == 0)
        return;
    deparse_put_clause(d, " ORDER BY ", 1);
    for (size_t i = 0; i < q->sort_count; i++) {
        put(d, i > 0 ? ", " : "");
        deparse_put_by_target(d, q->sort[i].target);
        deparse_put_sort_order(d, &q->sort[i]);
    }
}

static void put_limit(struct deparse *d)
{
    const struct query *q = this_query(d);

    if (q->offset != NULL) {
        deparse_put_clause(d, " OFFSET ", 0);
        deparse_put_shown(d, q->offset, false);
    }
    if (q->limit == NULL)
        return;
    deparse_put_clause(d, q->limit_with_ties ? " FETCH FIRST (" : " LIMIT ", 0);
    if (!q->limit_with_ties && q->limit->kind == EXPR_CONST && q->limit->constant.is_null)
        put(d, "ALL");
    else
        deparse_put_shown(d, q->limit, false);
    put(d, q->limit_with_ties ? ") ROWS WITH TIES" : "");
}

static void put_locks(struct deparse *d)
{
    static const char *const names[] = {[ROW_LOCK_KEY_SHARE] = " FOR KEY SHARE",
                                        [ROW_LOCK_SHARE] = " FOR SHARE",
                                        [ROW_LOCK_NO_KEY_UPDATE] = " FOR NO KEY UPDATE",
                                        [ROW_LOCK_UPDATE] = " FOR UPDATE"};
    const struct query      *q = this_query(d);

    for (size_t i = 0; i < q->lock_count; i++) {
        if (q->locks[i].is_inherited)
            continue;
        deparse_put_clause(d, names[q->locks[i].strength], 0);
        put(d, " OF ");
        deparse_put_name(d, d->level->tables[q->locks[i].table].alias);
        put(d, q->locks[i].wait == LOCK_WAIT_SKIP    ? " SKIP LOCKED"
               : q->locks[i].wait == LOCK_WAIT_ERROR ? " NOWAIT"
                                                     : "");
    }
}

/* ---- whole queries ---- */

static void put_set_op(struct deparse *d, const struct set_op *op, struct deparse_names names);

static void put_cte_query(struct deparse *d, const struct cte *c)
{
    const struct set_op op = {.kind = SET_OP_UNION,
                              .all = c->recursive_all,
                              .left_query = c->query,
                              .right_query = c->recursive};

    if (c->recursive == NULL)
        deparse_put_query(d, c->query);
    else
        put_set_op(d, &op, (struct deparse_names){0});
}

static void put_choice(struct deparse *d, const struct column_choice *c, const char *set)
{
    for (size_t i = 0; i < c->count; i++) {
        put(d, i > 0 ? ", " : "");
        deparse_put_name(d, c->names[i]);
    }
    put(d, " SET ");
    deparse_put_name(d, set);
}

static bool is_truth(const struct expr *e, bool value)
{
    return e->kind == EXPR_CONST && e->type == OID_BOOL && !e->constant.is_null &&
           e->constant.value.b == value;
}

/* The grammar requires a literal here, preceded by its type. */
static void put_mark(struct deparse *d, const char *word, const struct expr *e)
{
    SCOPED(buf) struct buf text = {0};
    struct buf            *line = d->out;
    const char            *quoted;

    put(d, word);
    buf_init_like(&text, line);
    d->out = &text;
    deparse_put_shown(d, e, false);
    d->out = line;
    quoted = strrchr(buf_cstr(&text), '\'');
    if (!d->qualify || quoted == NULL || quoted[1] != ':') {
        put(d, buf_cstr(&text));
        return;
    }
    buf_printf(line, "%s %.*s", quoted + 3, (int)(quoted + 1 - text.data), text.data);
}

static void put_search_cycle(struct deparse *d, const struct search_cycle *sc)
{
    if (sc->search.count > 0) {
        put(d, sc->is_breadth_first ? " SEARCH BREADTH FIRST BY " : " SEARCH DEPTH FIRST BY ");
        put_choice(d, &sc->search, sc->sequence_name);
    }
    if (sc->cycle.count == 0)
        return;
    put(d, " CYCLE ");
    put_choice(d, &sc->cycle, sc->mark_name);
    if (!is_truth(sc->mark, true) || !is_truth(sc->no_mark, false)) {
        put_mark(d, " TO ", sc->mark);
        put_mark(d, " DEFAULT ", sc->no_mark);
    }
    put(d, " USING ");
    deparse_put_name(d, sc->path_name);
}

static void put_cte(struct deparse *d, const struct cte *c)
{
    deparse_put_name(d, c->name);
    for (size_t i = 0; i < c->column_name_count; i++) {
        put(d, i == 0 ? "(" : ", ");
        deparse_put_name(d, c->column_names[i]);
    }
    put(d, c->column_name_count > 0 ? ")" : "");
    put(d, c->materialize == CTE_MATERIALIZED       ? " AS MATERIALIZED ("
           : c->materialize == CTE_NOT_MATERIALIZED ? " AS NOT MATERIALIZED ("
                                                    : " AS (");
    deparse_put_keyword(d, "", 0, 0, 0);
    put_cte_query(d, c);
    deparse_put_keyword(d, "", 0, 0, 0);
    put(d, ")");
    if (c->search_cycle != NULL)
        put_search_cycle(d, c->search_cycle);
}

static void put_ctes(struct deparse *d)
{
    const struct query *q = this_query(d);

    if (q->cte_count == 0)
        return;
    deparse_begin_statement(d);
    put(d, q->with_recursive ? "WITH RECURSIVE " : "WITH ");
    for (size_t i = 0; i < q->cte_count; i++) {
        put(d, i > 0 ? ", " : "");
        put_cte(d, &q->ctes[i]);
    }
    if (!d->breaks)
        put(d, " ");
    deparse_put_keyword(d, "", -INDENT_CLAUSE, 0, 0);
}

/* A plain VALUES list, whose columns have their default names. A view's names for them are not part
 * of the stored definition. */
static bool is_values_query(const struct deparse *d, struct deparse_names names)
{
    const struct query     *q = this_query(d);
    const struct table_ref *t = q->table_count == 1 ? q->tables[0] : NULL;

    if (t == NULL || t->kind != TABLE_REF_VALUES || q->where != NULL ||
        q->target_count != t->column_count)
        return false;
    for (size_t i = 0; i < t->column_count; i++) {
        const char *name = names.names != NULL ? names.names[i] : q->targets[i].name;

        if (q->targets[i].hidden || q->targets[i].expr->kind != EXPR_COLUMN ||
            q->targets[i].expr->column.column != (int16_t)(i + 1) ||
            (!d->qualify && strcmp(name, t->column_names[i]) != 0))
            return false;
    }
    return true;
}

static void put_select(struct deparse *d, struct deparse_names names)
{
    const struct query *q = this_query(d);

    deparse_begin_statement(d);
    if (is_values_query(d, names)) {
        put_value_rows(d, q->tables[0]);
        return;
    }
    put(d, "SELECT");
    put_distinct(d);
    deparse_put_targets(d, q->targets, q->target_count, names);
    deparse_put_from(d, " FROM ");
    if (q->where != NULL) {
        deparse_put_clause(d, " WHERE ", 1);
        deparse_put_shown(d, q->where, false);
    }
    deparse_put_group_clause(d);
    if (q->having != NULL) {
        deparse_put_clause(d, " HAVING ", 0);
        deparse_put_shown(d, q->having, false);
    }
    deparse_put_window_clause(d);
}

/* ---- set operations ---- */

static bool has_clauses(const struct query *q)
{
    return q->sort_count > 0 || q->limit != NULL || q->offset != NULL || q->lock_count > 0 ||
           q->cte_count > 0;
}

/* The set operation that an operand is, possibly inside conversions; NULL: it is a query. */
static const struct set_op *operation_of(const struct set_op *op, const struct query *q)
{
    while (op == NULL && q->is_conversion)
        q = q->tables[0]->query;
    return op != NULL || has_clauses(q) ? op : q->set_op;
}

/* An operand is one query level deeper, which matters for references to outer queries. */
static void put_operand(struct deparse *d, const struct set_op *op, const struct query *q,
                        struct deparse_names names)
{
    struct deparse_level level = {.q = q, .parent = d->level};
    bool                 parens;

    if (op != NULL) {
        put_set_op(d, op, names);
    } else if (q->is_conversion || operation_of(NULL, q) != NULL) {
        d->level = &level;
        put_operand(d, q->is_conversion ? NULL : q->set_op,
                    q->is_conversion ? q->tables[0]->query : NULL, names);
        d->level = level.parent;
    } else {
        parens = has_clauses(q);
        put(d, parens ? "(" : "");
        d->names = names;
        deparse_put_query(d, q);
        put(d, parens ? ")" : "");
    }
}

/* Where the operator changes, the inner operation is parenthesized and indented. */
static void put_set_op(struct deparse *d, const struct set_op *op, struct deparse_names names)
{
    static const char *const words[] = {
        [SET_OP_UNION] = "UNION ", [SET_OP_INTERSECT] = "INTERSECT ", [SET_OP_EXCEPT] = "EXCEPT "};
    const struct set_op *left = operation_of(op->left_op, op->left_query);
    bool                 in_left = left != NULL && (left->kind != op->kind || left->all != op->all);
    bool                 in_right = operation_of(op->right_op, op->right_query) != NULL;

    if (++d->depth > 2 * BIND_DEPTH_MAX) {
        d->st = status_new(ST_STATEMENT_TOO_COMPLEX, "stack depth limit exceeded");
        return;
    }
    if (in_left) {
        put(d, "(");
        deparse_put_keyword(d, "", INDENT_CLAUSE, 0, 0);
    }
    put_operand(d, op->left_op, op->left_query, names);
    if (in_left)
        deparse_put_keyword(d, ") ", -INDENT_CLAUSE, 0, 0);
    else
        deparse_put_keyword(d, d->breaks ? "" : " ", 0, 0, 0);
    put(d, words[op->kind]);
    put(d, op->all ? "ALL " : "");
    put(d, in_right ? "(" : "");
    deparse_put_keyword(d, "", in_right ? INDENT_CLAUSE : 0, 0, 0);
    names.ignored = true;
    put_operand(d, op->right_op, op->right_query, names);
    if (in_right) {
        d->indent -= d->breaks ? INDENT_CLAUSE : 0;
        deparse_put_keyword(d, ")", 0, 0, 0);
    }
    d->depth--;
}

static void put_whole(struct deparse *d)
{
    const struct query  *q = this_query(d);
    struct deparse_names names = d->names;

    d->names = (struct deparse_names){0};
    put_ctes(d);
    if (q->rule != NULL)
        deparse_put_rule(d);
    else if (q->kind != QUERY_SELECT)
        deparse_put_modification(d);
    else if (q->set_op != NULL)
        put_set_op(d, q->set_op, names);
    else
        put_select(d, names);
    put_sort(d);
    put_limit(d);
    put_locks(d);
}

void deparse_put_query(struct deparse *d, const struct query *q)
{
    struct deparse_level level = {.q = q, .parent = d->level};
    int                  indent = d->indent;

    if (!st_ok(d->st))
        return;
    if (q->kind == QUERY_MERGE) {
        d->st = status_new(ST_FEATURE_NOT_SUPPORTED, "MERGE cannot be printed");
        return;
    }
    deparse_name_tables(d, &level);
    d->level = &level;
    if (level.parent == NULL && q->table_count == 1 && q->set_op == NULL &&
        q->kind == QUERY_SELECT && !d->qualify && !d->planned && d->routine == NULL &&
        dialect_has(d->c, SINCE_17_DEFINITIONS))
        d->bare = &level;
    if (q->is_conversion) /* generated by the binder: print the inner query */
        deparse_put_query(d, q->tables[0]->query);
    else
        put_whole(d);
    d->bare = d->bare == &level ? NULL : d->bare;
    d->level = level.parent;
    d->indent = indent;
}

/* The top-level query names the columns, regardless of the names in a set operation's operands. */
static const char *const *names_of_targets(struct arena *a, const struct query *q)
{
    const char **names = ARENA_ARRAY(a, const char *, q->target_count + 1);
    size_t       count = 0;

    for (size_t i = 0; i < q->target_count; i++)
        if (!q->targets[i].hidden)
            names[count++] = q->targets[i].name;
    return names;
}

status deparse_query(struct sql_context *c, struct arena *a, const struct query *q,
                     enum deparse_form form, int wrap, struct buf *out)
{
    struct deparse d = {.c = c,
                        .a = a,
                        .out = out,
                        .names.names = names_of_targets(a, q),
                        .qualify = form == DEPARSE_STORED,
                        .pretty = form == DEPARSE_PRETTY,
                        .breaks = form != DEPARSE_STORED,
                        .wrap = wrap};

    deparse_put_query(&d, q);
    return d.st;
}

status deparse_atomic_statement(struct sql_context *c, struct arena *a, const struct named_desc *n,
                                const struct query *q, bool is_return, struct buf *out)
{
    struct deparse       d = {.c = c, .a = a, .out = out, .routine = n, .breaks = !is_return};
    struct deparse_level level = {.q = q};

    if (!is_return) {
        d.indent = 1;
        d.names.ignored = true;
        deparse_put_query(&d, q);
        return d.st;
    }
    deparse_name_tables(&d, &level);
    d.level = &level;
    deparse_put(&d, q->targets[0].expr);
    return d.st;
}
