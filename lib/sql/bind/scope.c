#include "sql/bind/expressions/indirection.h"

#include "base/codec.h"
#include "base/search.h"
#include "sql/bind/routines/routine_internal.h"
#include "sql/bind/system_column.h"
#include "sql/bind/xmax.h"
#include "sql/catalog/named/routine.h"

/* Resolves column and table names like PostgreSQL's parse_relation.c, with the same errors and
 * hints. */

static bool has_name(const struct table_ref *t)
{
    return t->kind != TABLE_REF_JOIN || t->alias_written;
}

void scope_push_item(struct scope *s, int table)
{
    ARENA_GROW(s->b->a, s->items, s->item_count, s->item_capacity);
    s->items[s->item_count++] = (struct scope_item){.table = table,
                                                    .name_visible = has_name(s->q->tables[table]),
                                                    .columns_visible = true,
                                                    .lateral_ok = true};
}

/* Far more than the planner joins. Each item's name is compared with all others. */
enum { ITEMS_MAX = 1000 };

status scope_add_item(struct scope *s, int table)
{
    const struct table_ref *t = s->q->tables[table];

    if (s->item_count > ITEMS_MAX)
        return status_new(ST_STATEMENT_TOO_COMPLEX, "FROM has too many items: maximum is %d",
                          ITEMS_MAX);
    for (size_t i = s->first_unique; has_name(t) && i < s->item_count; i++) {
        const struct table_ref *other = s->q->tables[s->items[i].table];

        if (s->items[i].name_visible && strcmp(other->alias, t->alias) == 0 &&
            !(t->kind == TABLE_REF_RELATION && other->kind == TABLE_REF_RELATION &&
              !t->alias_written && !other->alias_written && t->table != other->table))
            return status_new(ST_DUPLICATE_ALIAS, "table name \"%s\" specified more than once",
                              t->alias);
    }
    scope_push_item(s, table);
    return STATUS_OK;
}

int scope_add_table(struct scope *s, struct table_ref *t)
{
    struct query *q = s->q;

    ARENA_GROW(s->b->a, q->tables, q->table_count, s->table_capacity);
    q->tables[q->table_count++] = t;
    return (int)(q->table_count - 1);
}

void scope_end_lateral(struct scope *s)
{
    for (size_t i = 0; i < s->item_count; i++) {
        s->items[i].lateral_only = false;
        s->items[i].lateral_ok = true;
    }
}

static bool item_is_reachable(const struct scope *s, const struct scope_item *item)
{
    return !item->lateral_only || s->lateral_active;
}

static status check_lateral(struct scope *s, const struct scope *at, const struct scope_item *item,
                            int location)
{
    const char *alias;
    status      st;

    if (!item->lateral_only || item->lateral_ok)
        return STATUS_OK;
    alias = at->q->tables[item->table]->alias;
    st = status_new(ST_INVALID_COLUMN_REFERENCE,
                    "invalid reference to FROM-clause entry for table \"%s\"", alias);
    st =
        status_detail(st, "The combining JOIN type must be INNER or LEFT for a LATERAL reference.");
    return binder_at(s->b, location, st);
}

/* The expression for a join's column. It keeps the join's name for the column if an alias hides the
 * inputs, or if its value differs from both inputs. */
static struct expr *join_column_expr(struct scope *s, const struct scope *at, int table, int column,
                                     int levels, int location)
{
    const struct table_ref   *t = at->q->tables[table];
    const struct join_column *c = &t->join_columns[column - 1];
    struct expr              *e = expr_shift_levels(s->b->a, c->expr, levels);

    if (t->is_using_alias)
        t = at->q->tables[++table];
    if (t->alias_written || c->differs) {
        e->join_table = table + 1;
        e->join_column = (int16_t)column;
    }
    e->location = location;
    return e;
}

struct expr *scope_item_column(struct scope *s, const struct scope_item *item, int column,
                               int levels, int location)
{
    struct scope     *at = s;
    struct table_ref *t;
    struct expr      *e;

    for (int i = 0; i < levels; i++)
        at = at->parent;
    t = at->q->tables[item->table];
    if (t->kind == TABLE_REF_JOIN)
        return join_column_expr(s, at, item->table, column, levels, location);
    e = expr_new(s->b->a, EXPR_COLUMN, t->column_types[column - 1], t->column_typmods[column - 1],
                 location);
    e->collation = t->column_collations[column - 1];
    e->column.table = item->table;
    e->column.column = (int16_t)column;
    e->column.levels_up = levels;
    return e;
}

/* Position from 1 of a column of an entry, 0 when there is none. */
static status column_in_table(struct scope *s, const struct table_ref *t, const char *name,
                              int location, int *out)
{
    *out = 0;
    for (size_t i = 0; i < t->column_count; i++) {
        if (t->column_names[i] == NULL || strcmp(t->column_names[i], name) != 0)
            continue;
        if (*out != 0)
            return binder_at(
                s->b, location,
                status_new(ST_AMBIGUOUS_COLUMN, "column reference \"%s\" is ambiguous", name));
        *out = (int)i + 1;
    }
    return STATUS_OK;
}

/* ---- system columns ---- */

static bool is_system_column(const char *name)
{
    static const char *const names[] = {"tableoid", "ctid", "xmin", "xmax", "cmin", "cmax"};

    return cstrs_contain(names, ARRAY_LEN(names), name);
}

/* Position from 1 of a column that is null only where an outer join found no row; 0: none. */
static int never_null_column(const struct table_ref *t)
{
    for (size_t i = 0; i < t->table->column_count; i++)
        if (t->table->columns[i].not_null && !t->table->columns[i].dropped)
            return (int)i + 1;
    return 0;
}

/* On the nullable side of an outer join, the OID is null if the row is missing: CASE WHEN column IS
 * NOT NULL THEN oid END, with a column that cannot otherwise be null. */
static struct expr *oid_of_row(struct scope *s, struct expr *column, struct expr *oid)
{
    struct expr *test = expr_new(s->b->a, EXPR_NULL_TEST, OID_BOOL, -1, oid->location);
    struct expr *e = expr_new(s->b->a, EXPR_CASE, OID_OID, -1, oid->location);

    test->unary.arg = column;
    test->unary.negated = true;
    e->case_when.conditions = ARENA_ARRAY(s->b->a, struct expr *, 1);
    e->case_when.results = ARENA_ARRAY(s->b->a, struct expr *, 1);
    e->case_when.conditions[0] = test;
    e->case_when.results[0] = oid;
    e->case_when.count = 1;
    e->case_when.otherwise = expr_null(s->b->a, OID_OID, oid->location);
    return e;
}

/* Only directly in an INSERT's RETURNING: not in a subquery, and not if a rule applies. */
static bool knows_xmax(const struct scope *s, const struct scope_item *item, int levels)
{
    return levels == 0 && s->clause == CLAUSE_RETURNING && s->q->kind == QUERY_INSERT &&
           item->table == s->q->target_table && s->b->rule_scope == NULL &&
           s->target_desc->rule_count == 0;
}

static struct expr *xmax_of(const struct scope *s, int location)
{
    struct expr *e;

    if (s->q->on_conflict == NULL || s->q->on_conflict->action != CONFLICT_UPDATE)
        return expr_const(s->b->a, XID_TYPE, (datum){.i = 0}, location);
    e = expr_new(s->b->a, EXPR_COLUMN, XID_TYPE, -1, location);
    e->column.table = s->q->target_table;
    e->column.column = XMAX_COLUMN;
    return e;
}

/* Each row has the OID of the table that stores it. Rules substitute other rows for the
 * target's. */
static status member_oid(const struct scope *s, const struct scope_item *item,
                         const struct table_ref *t, int levels, int location, struct expr **out)
{
    if (!t->has_members || (t->used_for_write && t->table->rule_count > 0))
        return binder_unsupported(s->b, location,
                                  "system column \"tableoid\" is not supported for a table with "
                                  "both children and rules");
    *out = expr_new(s->b->a, EXPR_COLUMN, OID_OID, -1, location);
    (*out)->column.table = item->table;
    (*out)->column.column = TABLE_OID_COLUMN;
    (*out)->column.levels_up = levels;
    return STATUS_OK;
}

/* Names the context if a row there may not be stored yet, or may be replaced by a rule. Else
 * NULL. */
static const char *place_without_stored_row(const struct scope *at, const struct scope_item *item,
                                            const struct table_ref *t)
{
    if (at->b->rule_scope != NULL || (t->used_for_write && t->table->rule_count > 0))
        return "with rules";
    if (at->clause == CLAUSE_POLICY || at->clause >= CLAUSE_CHECK)
        return "in the definition of a table";
    if (at->q->kind == QUERY_INSERT && item->table != at->q->target_table &&
        strcmp(t->alias, "excluded") == 0)
        return "for the excluded row";
    return NULL;
}

static status ctid_or_xmin(struct scope *s, const struct scope_item *item, struct table_ref *t,
                           const char *name, int levels, int location, struct expr **out)
{
    const struct scope *at = s;
    bool                is_ctid = strcmp(name, "ctid") == 0;
    struct expr        *row = expr_new(s->b->a, EXPR_COLUMN, OID_RECORD, -1, location);

    for (int i = 0; i < levels; i++)
        at = at->parent;
    const char *obstacle = place_without_stored_row(at, item, t);

    if (is_ctid && (t->table->virtual_table != NULL || t->table->kind != RELATION_TABLE))
        obstacle = "for system catalogs and sequences";
    if (obstacle != NULL)
        return binder_unsupported(
            s->b, location,
            arena_printf(s->b->a, "system column \"%s\" is not supported %s", name, obstacle));
    table_ref_need(s->b->a, t, 0, ACL_SELECT);
    row->column.table = item->table;
    row->column.levels_up = levels;
    describe_whole_row(s->b, t, row);
    *out = is_ctid ? ctid_of(s->b, t, row) : xmin_of(s->b, t, row);
    return STATUS_OK;
}

/* A relation's own OID is known here. cmin, cmax and xmax are specific to PostgreSQL's
 * transactions. */
static status system_column(struct scope *s, const struct scope_item *item, struct table_ref *t,
                            const char *name, int levels, int location, struct expr **out)
{
    int column;

    *out = NULL;
    if (t->kind != TABLE_REF_RELATION || t->table->kind == RELATION_VIEW || !is_system_column(name))
        return STATUS_OK;
    if (strcmp(name, "xmax") == 0 && knows_xmax(s, item, levels)) {
        table_ref_need(s->b->a, t, 0, ACL_SELECT);
        *out = xmax_of(s, location);
        return STATUS_OK;
    }
    if (strcmp(name, "ctid") == 0 || strcmp(name, "xmin") == 0)
        return ctid_or_xmin(s, item, t, name, levels, location, out);
    if (strcmp(name, "tableoid") != 0)
        return binder_unsupported(
            s->b, location, arena_printf(s->b->a, "system column \"%s\" is not supported", name));
    table_ref_need(s->b->a, t, 0, ACL_SELECT);
    if (t->has_members ||
        (s->b->rule_scope != NULL && !t->is_only && t->table->hierarchy.child_count > 0))
        return member_oid(s, item, t, levels, location, out);
    *out = expr_const(s->b->a, OID_OID, (datum){.i = t->table->oid}, location);
    (*out)->constant.oid_of = item->table + 1;
    (*out)->constant.levels_up = levels;
    if (!item->nullable)
        return STATUS_OK;
    column = never_null_column(t);
    if (column == 0)
        return binder_unsupported(s->b, location,
                                  "system column \"tableoid\" of the nullable side of an outer "
                                  "join is not supported for tables without a NOT NULL column");
    *out = oid_of_row(s, scope_item_column(s, item, column, levels, location), *out);
    return STATUS_OK;
}

static status item_column(struct scope *s, struct scope *at, const struct scope_item *item,
                          const char *name, int levels, int location, struct expr **out)
{
    struct table_ref *t = at->q->tables[item->table];
    int               column;

    *out = NULL;
    TRY_RETURN(column_in_table(s, t, name, location, &column));
    if (column != 0)
        *out = scope_item_column(s, item, column, levels, location);
    else
        TRY_RETURN(system_column(s, item, t, name, levels, location, out));
    return STATUS_OK;
}

/* ---- looking names up ---- */

static status unqualified_at(struct scope *s, struct scope *at, const char *name, int levels,
                             int location, struct expr **out)
{
    *out = NULL;
    for (size_t i = 0; i < at->item_count; i++) {
        const struct scope_item *item = &at->items[i];
        struct expr             *found;

        if (!item->columns_visible || !item_is_reachable(at, item))
            continue;
        TRY_RETURN(item_column(s, at, item, name, levels, location, &found));
        if (found == NULL)
            continue;
        if (*out != NULL)
            return binder_at(
                s->b, location,
                status_new(ST_AMBIGUOUS_COLUMN, "column reference \"%s\" is ambiguous", name));
        TRY_RETURN(check_lateral(s, at, item, location));
        *out = found;
    }
    return STATUS_OK;
}

status scope_local_column(struct scope *s, const char *name, int location, struct expr **out)
{
    return unqualified_at(s, s, name, 0, location, out);
}

static bool item_is_called(struct scope *at, const struct scope_item *item,
                           const struct table_desc *table, const char *name)
{
    const struct table_ref *t = at->q->tables[item->table];

    if (!item->name_visible || !item_is_reachable(at, item))
        return false;
    if (table != NULL)
        return t->table == table && !t->alias_written;
    return strcmp(t->alias, name) == 0;
}

status scope_find_item(struct scope *s, const char *schema, const char *name, int location,
                       struct scope_item **out, struct scope **where, int *levels)
{
    const struct table_desc *table = NULL;

    *out = NULL;
    *levels = 0;
    if (schema != NULL && s->b->c->catalog != NULL) {
        TRY_RETURN(catalog_lock_by_name(s->b->c->catalog, schema, name, TABLE_LOCK_READ, &table));
        if (table == NULL)
            return STATUS_OK;
    }
    for (struct scope *at = s; at != NULL; at = at->parent, ++*levels) {
        for (size_t i = 0; i < at->item_count; i++) {
            if (!item_is_called(at, &at->items[i], table, name))
                continue;
            if (*out != NULL)
                return binder_at(
                    s->b, location,
                    status_new(ST_AMBIGUOUS_ALIAS, "table reference \"%s\" is ambiguous", name));
            TRY_RETURN(check_lateral(s, at, &at->items[i], location));
            *out = &at->items[i];
            *where = at;
        }
        if (*out != NULL)
            return STATUS_OK;
    }
    return STATUS_OK;
}

/* ---- hints for unknown names ---- */

enum { FUZZY_DISTANCE_MAX = 3, FUZZY_NAME_CHARS_MAX = 255 };

static size_t decode(const char *text, uint32_t *out)
{
    size_t n = 0, size = strlen(text);

    for (size_t i = 0; i < size && n < FUZZY_NAME_CHARS_MAX; i++) {
        unsigned char c = (unsigned char)text[i];

        if ((c & 0xC0) != 0x80)
            out[n++] = c;
        else if (n > 0)
            out[n - 1] = out[n - 1] << 8 | c;
    }
    return n;
}

size_t levenshtein_limited(const char *a, const char *b, size_t limit)
{
    uint32_t x[FUZZY_NAME_CHARS_MAX], y[FUZZY_NAME_CHARS_MAX];
    size_t   row[FUZZY_NAME_CHARS_MAX + 1];
    size_t   m = decode(a, x), n = decode(b, y);

    if ((m > n ? m - n : n - m) > limit)
        return limit + 1;
    for (size_t j = 0; j <= n; j++)
        row[j] = j;
    for (size_t i = 1; i <= m; i++) {
        size_t diagonal = row[0];

        row[0] = i;
        for (size_t j = 1; j <= n; j++) {
            size_t replace = diagonal + (x[i - 1] != y[j - 1]);

            diagonal = row[j];
            row[j] = MIN(replace, MIN(row[j], row[j - 1]) + 1);
        }
    }
    return MIN(row[n], limit + 1);
}

struct fuzzy {
    size_t                  distance;
    const struct table_ref *first, *second;
    int                     first_column, second_column; /* from 1 */
    bool                    exact; /* `first` has exactly that column, but is not visible */
};

static void fuzzy_column(struct fuzzy *f, const struct table_ref *t, int column, const char *wanted,
                         size_t penalty)
{
    const char *actual = t->column_names[column - 1];
    size_t      d;

    if (penalty > f->distance || actual == NULL || actual[0] == '\0')
        return;
    d = levenshtein_limited(actual, wanted, f->distance + 1 - penalty);
    if (d > strlen(wanted) / 2)
        return;
    d += penalty;
    if (d < f->distance) {
        *f = (struct fuzzy){.distance = d, .first = t, .first_column = column};
    } else if (d == f->distance) {
        if (f->second_column != 0) { /* too many equally close matches to be useful */
            *f = (struct fuzzy){.distance = d - 1};
        } else if (f->first_column != 0) {
            f->second = t;
            f->second_column = column;
        } else if (f->distance <= FUZZY_DISTANCE_MAX) {
            f->first = t;
            f->first_column = column;
        }
    }
}

static bool fuzzy_table(struct fuzzy *f, const struct table_ref *t, const char *alias,
                        const char *wanted)
{
    size_t penalty =
        alias == NULL ? 0 : levenshtein_limited(alias, t->alias, FUZZY_DISTANCE_MAX + 1);
    bool exact = false;

    for (size_t i = 0; i < t->column_count; i++) {
        exact |= t->column_names[i] != NULL && strcmp(t->column_names[i], wanted) == 0;
        fuzzy_column(f, t, (int)i + 1, wanted, penalty);
    }
    if (!exact || penalty != 0)
        return false;
    *f = (struct fuzzy){.first = t, .exact = true};
    return true;
}

static struct fuzzy fuzzy_search(struct scope *s, const char *alias, const char *wanted)
{
    struct fuzzy f = {.distance = FUZZY_DISTANCE_MAX + 1};

    for (; s != NULL; s = s->parent)
        for (size_t i = 0; i < s->q->table_count; i++)
            if (s->q->tables[i]->kind != TABLE_REF_JOIN &&
                fuzzy_table(&f, s->q->tables[i], alias, wanted))
                return f;
    return f;
}

static status missing_column(struct scope *s, const char *relation, const char *column,
                             int location)
{
    struct fuzzy f = fuzzy_search(s, relation, column);
    status       st;

    st = relation != NULL
             ? status_new(ST_UNDEFINED_COLUMN, "column " NAME_FMT "." NAME_FMT " does not exist",
                          relation, column)
             : status_new(ST_UNDEFINED_COLUMN, "column " QUOTED_NAME_FMT " does not exist", column);
    if (f.second != NULL)
        st = status_hint(st,
                         "Perhaps you meant to reference the column \"%s.%s\" or the column "
                         "\"%s.%s\".",
                         f.first->alias, f.first->column_names[f.first_column - 1], f.second->alias,
                         f.second->column_names[f.second_column - 1]);
    else if (f.exact)
        st = status_hint(st,
                         "There is a column named \"%s\" in table \"%s\", but it cannot be "
                         "referenced from this part of the query.",
                         column, f.first->alias);
    else if (f.first != NULL)
        st = status_hint(st, "Perhaps you meant to reference the column \"%s.%s\".", f.first->alias,
                         f.first->column_names[f.first_column - 1]);
    return binder_at(s->b, location, st);
}

/* An entry that the user may have meant by `name`: one with that alias or table name. */
static const struct table_ref *likely_table(struct scope *s, const char *schema, const char *name)
{
    for (; s != NULL; s = s->parent)
        for (size_t i = 0; i < s->q->table_count; i++) {
            const struct table_ref *t = s->q->tables[i];

            if (t->kind == TABLE_REF_JOIN && (!t->alias_written || t->is_using_alias))
                continue;
            if (t->table != NULL && strcmp(t->table->name, name) == 0)
                return t;
            if (schema == NULL && strcmp(t->alias, name) == 0)
                return t;
        }
    return NULL;
}

status scope_missing_table(struct scope *s, const char *schema, const char *name, int location)
{
    const struct table_ref *t = likely_table(s, schema, name);
    status                  st;

    if (t == NULL)
        st = status_new(ST_UNDEFINED_TABLE, "missing FROM-clause entry for table \"%s\"", name);
    else
        st = status_new(ST_UNDEFINED_TABLE,
                        "invalid reference to FROM-clause entry for table \"%s\"", name);
    if (t != NULL && t->alias_written && strcmp(t->alias, name) != 0)
        st = status_hint(st, "Perhaps you meant to reference the table alias \"%s\".", t->alias);
    else if (t != NULL)
        st = status_hint(st,
                         "There is an entry for table \"%s\", but it cannot be referenced from "
                         "this part of the query.",
                         t->alias);
    return binder_at(s->b, location, st);
}

/* ---- column references ---- */

/* A join has no rows of its own. Its alias means a ROW of its columns, and is printed as the alias,
 * because ROW would lose the names of the fields. */
static struct expr *row_of_join(struct scope *s, const struct scope_item *item,
                                const struct table_ref *t, int levels, int location)
{
    struct expr *e = expr_new(s->b->a, EXPR_ROW, OID_RECORD, -1, location);

    e->list.args = ARENA_ARRAY(s->b->a, struct expr *, t->column_count + 1);
    e->list.count = t->column_count;
    for (size_t i = 0; i < t->column_count; i++)
        e->list.args[i] = scope_item_column(s, item, (int)i + 1, levels, location);
    describe_whole_row(s->b, t, e);
    if (item->nullable && item->join != NULL && dialect_has(s->b->c, SINCE_17_JOIN_ROWS))
        e = row_if_present(s->b->a, e,
                           expr_shift_levels(s->b->a, from_presence(s->b->a, item->join), levels));
    if (t->column_count > 0)
        e->join_table = item->table + 1;
    return e;
}

static status whole_row(struct scope *s, const struct scope_item *item, struct scope *at,
                        int levels, int location, struct expr **out)
{
    const struct table_ref *t = at->q->tables[item->table];
    struct expr            *e;

    if (t->kind == TABLE_REF_JOIN) {
        *out = row_of_join(s, item, t, levels, location);
        return STATUS_OK;
    }
    /* The name of a function that returns no records stands for its value. */
    if (t->kind == TABLE_REF_FUNCTION && t->column_count == 1 && !t->function_items->unpacks) {
        *out = scope_item_column(s, item, 1, levels, location);
        return STATUS_OK;
    }
    e = expr_new(s->b->a, EXPR_COLUMN, OID_RECORD, -1, location);
    e->column.table = item->table;
    e->column.levels_up = levels;
    describe_whole_row(s->b, t, e);
    *out = e;
    return STATUS_OK;
}

static status unqualified_ref(struct scope *s, const char *name, int location, struct expr **out)
{
    struct scope_item *item;
    struct scope      *at;
    int                levels = 0;

    *out = NULL;
    for (at = s; at != NULL && *out == NULL; at = at->parent, levels++)
        TRY_RETURN(unqualified_at(s, at, name, levels, location, out));
    if (*out != NULL)
        return STATUS_OK;
    TRY_RETURN(scope_find_item(s, NULL, name, location, &item, &at, &levels));
    if (item == NULL)
        return missing_column(s, NULL, name, location);
    return whole_row(s, item, at, levels, location, out);
}

/* t.f means f(t), for a user-defined function. *out stays NULL if none takes the row. */
static status call_on_row(struct scope *s, const struct scope_item *item, struct scope *at,
                          int levels, const char *name, int location, struct expr **out)
{
    struct expr *row;
    status       st;

    if (s->b->c->catalog == NULL)
        return STATUS_OK;
    TRY_RETURN(catalog_view_validate(s->b->c->catalog));
    if (!catalog_knows_routine(s->b->c->catalog, name))
        return STATUS_OK;
    TRY_RETURN(whole_row(s, item, at, levels, location, &row));
    st = bind_dotted_call(s, name, row, out);
    if (status_code(st) != ST_UNDEFINED_FUNCTION)
        return st;
    st_clear(st);
    *out = NULL;
    return STATUS_OK;
}

static status qualified_ref(struct scope *s, const char *schema, const char *table,
                            const PgQuery__Node *field, int location, struct expr **out)
{
    struct scope_item *item;
    struct scope      *at;
    int                levels;
    const char        *column = node_string(field);

    TRY_RETURN(scope_find_item(s, schema, table, location, &item, &at, &levels));
    if (item == NULL)
        return scope_missing_table(s, schema, table, location);
    if (field->node_case == NODE(A_STAR))
        return whole_row(s, item, at, levels, location, out);
    TRY_RETURN(item_column(s, at, item, column, levels, location, out));
    if (*out == NULL)
        TRY_RETURN(call_on_row(s, item, at, levels, column, location, out));
    return *out != NULL ? STATUS_OK : missing_column(s, table, column, location);
}

static status column_ref(struct scope *s, const PgQuery__ColumnRef *r, struct expr **out)
{
    PgQuery__Node *const *f = r->fields;
    size_t                n = r->n_fields;

    if (!clause_allows_columns(s->clause))
        return binder_unsupported(s->b, r->location,
                                  arena_printf(s->b->a, "cannot use column reference in %s",
                                               clause_subquery_name(s->clause)));
    if (n == 1 && f[0]->node_case != NODE(A_STAR))
        return unqualified_ref(s, node_string(f[0]), r->location, out);
    if (n == 2)
        return qualified_ref(s, NULL, node_string(f[0]), f[1], r->location, out);
    if (n == 3)
        return qualified_ref(s, node_string(f[0]), node_string(f[1]), f[2], r->location, out);
    if (n == 4 && strcmp(node_string(f[0]), s->b->c->database) == 0)
        return qualified_ref(s, node_string(f[1]), node_string(f[2]), f[3], r->location, out);
    if (n == 4)
        return binder_at(s->b, r->location,
                         status_new(ST_FEATURE_NOT_SUPPORTED,
                                    "cross-database references are not implemented: %s",
                                    names_join(s->b->a, f, n)));
    return binder_at(s->b, r->location,
                     status_new(ST_SYNTAX_ERROR,
                                "improper qualified name (too many dotted names): %s",
                                names_join(s->b->a, f, n)));
}

status scope_column_ref(struct scope *s, const PgQuery__ColumnRef *r, struct expr **out)
{
    if (LIKELY(s->b->variables == NULL))
        return column_ref(s, r, out);
    if (s->b->variables->conflict == VARIABLE_WINS) {
        TRY_RETURN(variable_by_name(s, r, out));
        if (*out != NULL)
            return STATUS_OK;
    }
    return variable_or_column(s, r, column_ref(s, r, out), out);
}
