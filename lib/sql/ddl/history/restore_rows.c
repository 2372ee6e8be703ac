/* For each table, one query finds the keys that match now, and a historical one the old rows. Then a
 * single statement writes to all tables, so foreign keys are checked at its end, in any order. */
#include "sql/ddl/history/restore_rows.h"

#include "sql/bind/row_spool.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/catalog/named/named.h"
#include "sql/catalog/partition.h"
#include "sql/catalog/primary_key.h"
#include "sql/ddl/history/undo.h"
#include "sql/parse/own_syntax.h"
#include "sql/statement/past_rows.h"
#include "sql/types/text/keywords.h"
#include "txn/exempt.h"

enum { TABLES_MAX = 256 };
enum write { DELETES, UPDATES, INSERTS, WRITE_KINDS };

/* Without a key, the address identifies a row. This one equals all its versions. */
#define ADDRESS "pg_catalog.regexp_replace(ctid::pg_catalog.text, 'v[0-9]+', '')::pg_catalog.tid"

/* A column that the table had then, and still has. */
struct shared_column {
    const struct column_desc *now;             /* NULL: ctid */
    const char               *name, *old_name; /* quoted */
    const char               *label;           /* in the row spools */
    const char               *equals;          /* its type's operator */
    bool                      is_key;
};

struct restored {
    const struct table_desc *table;
    const char              *name, *old_name; /* qualified */
    const char              *alias;
    slice                    condition;
    struct shared_column    *columns;
    size_t                   column_count;
    bool                     has_key, has_policies;
    struct row_spool        *matching, *old; /* keys that match now; rows as they were */
};

struct restore {
    struct sql_context *c;
    struct arena       *a;
    struct inner_params params;
    struct past         past;
    struct restored    *tables;
    size_t              count;
    struct row_spool   *sets;
    uint64_t            written, large_objects;
};

/* ---- names ---- */

static const char *qualified(struct arena *a, const char *schema, const char *name)
{
    return schema[0] != '\0'
               ? arena_printf(a, "%s.%s", quoted_name(a, schema), quoted_name(a, name))
               : quoted_name(a, name);
}

static const char *name_in(struct arena *a, const struct catalog_view *v,
                           const struct table_desc *t)
{
    return qualified(a, catalog_peek_schema(v, t->schema_oid)->name, t->name);
}

status restore_rows_find_params(struct sql_context *c, struct prepared *p)
{
    const struct own_syntax *own = own_syntax_of(p->node);
    struct prepared         *all = prepared_new(c, "");
    SCOPED(buf) struct buf   sql = {0};

    buf_append_cstr(&sql, "SELECT 1");
    for (size_t i = 0; i < own->names->n_items; i++) {
        const PgQuery__RangeVar *r = own->names->items[i]->range_var;

        buf_printf(&sql, ", (SELECT 1 FROM %s WHERE (%.*s))",
                   qualified(all->arena, r->schemaname, r->relname), SLICE_FMT(own->conditions[i]));
    }
    prepared_set_param_types(all, p->param_types, p->param_count);
    status st = prepared_parse(c, all, buf_slice(&sql));

    if (st_ok(st))
        st = prepared_bind(c, all);
    if (st_ok(st))
        prepared_set_param_types(p, all->param_types, all->param_count);
    prepared_unref(all);
    return status_in_query(st, sql.data, sql.size);
}

/* ---- tables ---- */

static status lock_table(struct restore *r, const PgQuery__RangeVar *name, struct restored *x)
{
    struct catalog_view     *v = r->c->catalog;
    const char              *schema = cstr_or_null(name->schemaname);
    const struct table_desc *t;

    if (name->catalogname[0] != '\0' && strcmp(name->catalogname, r->c->database) != 0)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "cross-database references are not implemented");
    TRY_RETURN(catalog_lock_by_name(v, schema, name->relname, TABLE_LOCK_WRITE, &t));
    if (t == NULL)
        return catalog_relation_missing(v, schema, name->relname);
    if (t->kind != RELATION_TABLE || t->virtual_table != NULL || t->view_text != NULL)
        return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is not a table", t->name);
    TRY_RETURN(hierarchy_lock_all(v, r->a, t, TABLE_LOCK_WRITE, &(struct table_list){0}));
    for (const struct restored *other = r->tables; other < x; other++)
        if (other->table->oid == t->oid || hierarchy_descends(v, t, other->table->oid) ||
            hierarchy_descends(v, other->table, t->oid))
            return status_new(ST_DUPLICATE_TABLE, "table \"%s\" is specified more than once",
                              t->name);
    x->table = t;
    x->name = name_in(r->a, v, t);
    x->alias = quoted_name(r->a, t->name);
    return STATUS_OK;
}

static bool has_column(const struct table_desc *t, int16_t number)
{
    return (size_t)number <= t->column_count && !t->columns[number - 1].dropped;
}

/* Whether the index identifies rows, and did so at that time. */
static bool is_key_since(const struct index_desc *x, const struct table_desc *now,
                         const struct table_desc *then)
{
    for (size_t i = 0; i < x->part_count; i++) {
        int16_t number = x->parts[i].column;

        if (number == 0 || !has_column(then, number) || !now->columns[number - 1].not_null)
            return false;
    }
    return index_is_unique_key(x) && x->state == INDEX_PUBLIC && x->predicate_text == NULL &&
           x->part_count > 0;
}

static const struct index_desc *find_key(const struct table_desc *now,
                                         const struct table_desc *then)
{
    const struct index_desc *key = NULL;

    for (const struct index_desc *x = now->indexes; x < now->indexes + now->index_count; x++)
        if ((key == NULL || index_is_primary_key(x)) && is_key_since(x, now, then))
            key = x;
    return key;
}

static struct row_spool *add_set(struct restore *r, const struct restored *x, const char *name,
                                 bool has_only_keys)
{
    struct row_spool *s = row_spool_new(
        r->a, arena_printf(r->a, "linera_%s_%td", name, x - r->tables + 1), x->column_count);

    for (const struct shared_column *k = x->columns; k < x->columns + x->column_count; k++)
        if (k->is_key || !has_only_keys)
            row_spool_add_column(s, k->label, k->now != NULL ? k->now->type : OID_TID,
                                 k->now != NULL ? k->now->collation : 0);
    row_spool_begin(s, r->c, r->a);
    s->next = r->sets;
    return r->sets = s;
}

static status refuse(const struct table_desc *t, const char *why)
{
    return status_hint(
        status_new(ST_FEATURE_NOT_SUPPORTED,
                   "RESTORE TABLE ... WHERE is not supported for table \"%s\", which %s", t->name,
                   why),
        "Restore the whole table, or use INSERT ... SELECT ... AS OF SYSTEM TIME.");
}

/* `t` is in `own`, and is `root` or its descendant. Otherwise old rows would count as new ones, or as
 * deleted ones. */
static status check_members(const struct catalog_view *own, const struct catalog_view *other,
                            const struct table_desc *t, uint32_t root, bool has_key)
{
    const struct table_desc *same = catalog_peek_table(other, t->oid);

    if (t->hierarchy.child_count > 0 && !table_is_partitioned(t))
        return refuse(t, "has or had inheritance children");
    if (same != NULL && t->oid != root && !hierarchy_descends(other, same, root))
        return refuse(t, "was attached or detached since that time");
    if (same != NULL && !has_key && same->storage_id != t->storage_id)
        return refuse(t, "has no key, and was truncated or rewritten since that time");
    for (size_t i = 0; i < t->hierarchy.child_count; i++)
        if ((same = catalog_peek_table(own, t->hierarchy.children[i])) != NULL)
            TRY_RETURN(check_members(own, other, same, root, has_key));
    return STATUS_OK;
}

/* A change of type may have converted the values by any expression. */
static status check_columns(struct restore *r, const struct restored *x,
                            const struct table_desc *then)
{
    const char *condition = arena_cstr(r->a, x->condition);

    for (const struct column_desc *c = x->table->columns;
         c < x->table->columns + x->table->column_count; c++) {
        const struct column_desc *namesake =
            c->dropped ? NULL : table_column_by_name(then, c->name);

        if (!c->dropped && has_column(then, c->number) &&
            then->columns[c->number - 1].type != c->type)
            return refuse(
                x->table,
                arena_printf(r->a, "had another type in column \"%s\" at that time", c->name));
        if (namesake != NULL && namesake->number != c->number &&
            strcasestr(condition, c->name) != NULL)
            return refuse(
                x->table,
                arena_printf(r->a, "had another column named \"%s\" at that time", c->name));
    }
    return STATUS_OK;
}

/* It must not depend on the search path. */
static const char *equality_of(const struct restore *r, uint32_t type)
{
    uint32_t base = type_base_oid(type);
    uint32_t schema = type_oid_is_user(base) || type_element_oid(base) != 0
                          ? OID_SCHEMA_PG_CATALOG
                          : catalog_builtin_schema(r->past.present.catalog, base);

    return arena_printf(
        r->a, "OPERATOR(%s.=)",
        quoted_name(r->a, catalog_peek_schema(r->past.present.catalog, schema)->name));
}

/* Columns are paired by number, so a rename does not matter. */
static status pair_columns(struct restore *r, struct restored *x)
{
    const struct table_desc *now = x->table,
                            *then = catalog_peek_table(r->past.read->view, now->oid);

    if (then == NULL)
        return status_new(ST_UNDEFINED_TABLE, "table \"%s\" did not exist at that time", now->name);
    const struct index_desc *key = find_key(now, then);

    if (key == NULL && primary_key_index(now) != 0)
        return refuse(now, "had another primary key at that time");
    TRY_RETURN(
        check_members(r->past.present.catalog, r->past.read->view, now, now->oid, key != NULL));
    TRY_RETURN(
        check_members(r->past.read->view, r->past.present.catalog, then, now->oid, key != NULL));
    TRY_RETURN(check_columns(r, x, then));
    x->has_key = key != NULL;
    x->has_policies = now->row_security || then->row_security;
    x->old_name = name_in(r->a, r->past.read->view, then);
    x->columns = ARENA_ARRAY(r->a, struct shared_column, now->column_count + 1);
    for (const struct column_desc *c = now->columns; c < now->columns + now->column_count; c++) {
        bool is_key = false;

        for (size_t i = 0; key != NULL && i < key->part_count; i++)
            is_key |= key->parts[i].column == c->number;
        if (c->dropped || !has_column(then, c->number) || (c->generated_stored && !is_key))
            continue;
        x->columns[x->column_count++] =
            (struct shared_column){c,
                                   quoted_name(r->a, c->name),
                                   quoted_name(r->a, then->columns[c->number - 1].name),
                                   arena_printf(r->a, "linera_%d", c->number),
                                   equality_of(r, c->type),
                                   is_key};
    }
    if (x->column_count == 0)
        return status_new(ST_WRONG_STATE, "table \"%s\" has none of its columns of that time",
                          now->name);
    if (key == NULL)
        x->columns[x->column_count++] =
            (struct shared_column){NULL, "ctid", "ctid", "linera_0", equality_of(r, OID_TID), true};
    x->matching = add_set(r, x, "matching", true);
    x->old = add_set(r, x, "old", false);
    return STATUS_OK;
}

/* ---- generating SQL ---- */

typedef bool column_filter(const struct shared_column *k);

static bool is_any(UNUSED const struct shared_column *k)
{
    return true;
}

static bool is_key(const struct shared_column *k)
{
    return k->is_key;
}

static bool is_inserted(const struct shared_column *k)
{
    return k->now != NULL && !k->now->generated_stored;
}

static bool is_updated(const struct shared_column *k)
{
    return is_inserted(k) && k->now->identity != IDENTITY_ALWAYS;
}

/* Repeat the pattern for some columns. In it, N is the column's name, O its old name, L its
 * label, and E its equality. A name that is the whole pattern is read as a value. */
static const char *list(const struct restore *r, const struct restored *x, column_filter *filter,
                        const char *pattern, const char *separator)
{
    SCOPED(buf) struct buf text = {0};

    for (const struct shared_column *k = x->columns; k < x->columns + x->column_count; k++) {
        if (!filter(k))
            continue;
        buf_append_cstr(&text, text.size > 0 ? separator : "");
        if (k->now == NULL && pattern[0] != 'L' && pattern[1] == '\0') {
            buf_append_cstr(&text, ADDRESS);
            continue;
        }
        for (const char *at = pattern; *at != '\0'; at++)
            buf_append_cstr(&text, *at == 'N'   ? k->name
                                   : *at == 'O' ? k->old_name
                                   : *at == 'L' ? k->label
                                   : *at == 'E' ? k->equals
                                                : (char[]){*at, '\0'});
    }
    return arena_cstr(r->a, buf_slice(&text));
}

static struct inner_query query_of(const struct restore *r, const char *sql)
{
    return (struct inner_query){
        .text = slice_cstr(sql), .params = r->params, .row_spools = r->sets};
}

/* ---- reading ---- */

/* At READ COMMITTED, a write would not notice that a row has changed since this statement read it. So
 * the rows are locked first, and the writes get a new snapshot. */
static bool locks_first(const struct restore *r)
{
    return txn_isolation(r->past.present.txn) == TXN_READ_COMMITTED;
}

/* The commit does not validate this scan, or it would conflict with all writers of the table. A
 * row that begins to match meanwhile counts as a later write. But without a key, only the scan can
 * notice a concurrent restore of the same rows. */
static status find_matching(struct restore *r, const struct restored *x)
{
    struct inner_query q = query_of(
        r, arena_printf(r->a, "SELECT %s FROM %s WHERE (%.*s)%s", list(r, x, is_key, "N", ", "),
                        x->name, SLICE_FMT(x->condition), locks_first(r) ? " FOR UPDATE" : ""));
    struct txn_cursor *loose;

    q.sink = row_spool_take;
    q.sink_arg = x->matching;
    q.fault = "the condition of RESTORE TABLE cannot write";
    if (locks_first(r) || !x->has_key)
        return inner_query_run(r->c, &q);
    TRY_RETURN(txn_open_loose(r->c->txn, &loose));
    bool   was_loose = txn_set_loose(r->c->txn, true);
    status st = inner_query_run(r->c, &q);

    txn_set_loose(r->c->txn, was_loose);
    txn_cursor_close(loose);
    return st;
}

static status find_old(struct restore *r, const struct restored *x)
{
    const char *select = arena_printf(r->a, "SELECT %s FROM %s %s", list(r, x, is_any, "O", ", "),
                                      x->old_name, x->alias);

    TRY_RETURN(past_fill(
        &r->past,
        query_of(r, arena_printf(r->a, "%s WHERE (%.*s)", select, SLICE_FMT(x->condition))),
        x->old));
    if (x->matching->count == 0)
        return STATUS_OK;
    return past_fill(
        &r->past,
        query_of(r, arena_printf(r->a, "%s, %s WHERE %s AND (%.*s) IS NOT TRUE", select,
                                 x->matching->name, list(r, x, is_key, "O E L", " AND "),
                                 SLICE_FMT(x->condition))),
        x->old);
}

static const char *new_keys(const struct restore *r, const struct restored *x)
{
    return arena_printf(r->a, "(SELECT * FROM %s EXCEPT SELECT %s FROM %s) linera_new",
                        x->matching->name, list(r, x, is_key, "L", ", "), x->old->name);
}

static status refuse_hidden(void *restored, UNUSED const struct batch *b)
{
    return status_new(ST_INSUFFICIENT_PRIVILEGE,
                      "row-level security hides the old state of a matching row of table \"%s\"",
                      ((const struct restored *)restored)->table->name);
}

/* A row whose old state a policy hides would be deleted as a new one. The query can safely bypass
 * the policies, because it has only keys and built-in operators. */
static status check_hidden(struct restore *r, struct restored *x)
{
    uint32_t           user = r->c->user_oid;
    struct inner_query q =
        query_of(r, arena_printf(r->a, "SELECT 1 FROM %s, %s WHERE %s LIMIT 1", x->old_name,
                                 new_keys(r, x), list(r, x, is_key, "O E L", " AND ")));

    q.sink = refuse_hidden;
    q.sink_arg = x;
    q.is_builtin = true;
    r->c->user_oid = OID_ROLE_BOOTSTRAP;
    status st = inner_query_run(r->c, &q);

    r->c->user_oid = user;
    return st;
}

/* ---- writing ---- */

static status ignore_rows(UNUSED void *arg, UNUSED const struct batch *b)
{
    return STATUS_OK;
}

static status lock_old_keys(struct restore *r, const struct restored *x)
{
    struct inner_query q =
        query_of(r, arena_printf(r->a, "SELECT 1 FROM %s, %s WHERE %s FOR UPDATE OF %s", x->name,
                                 x->old->name, list(r, x, is_key, "N E L", " AND "), x->alias));

    q.sink = ignore_rows;
    q.avoids_scans = true;
    return inner_query_run(r->c, &q);
}

/* Each returns NULL if it has nothing to do. */
static const char *deletion(const struct restore *r, const struct restored *x)
{
    if (x->matching->count == 0)
        return NULL;
    return arena_printf(r->a, "DELETE FROM %s USING %s WHERE %s", x->name, new_keys(r, x),
                        list(r, x, is_key, "N E L", " AND "));
}

static const char *update(const struct restore *r, const struct restored *x)
{
    const char *assignments = list(r, x, is_updated, "N = L", ", ");

    if (assignments[0] == '\0' || x->old->count == 0)
        return NULL;
    return arena_printf(r->a,
                        "UPDATE %s SET %s FROM %s WHERE %s "
                        "AND pg_catalog.record_image_ne(ROW(%s), ROW(%s))",
                        x->name, assignments, x->old->name, list(r, x, is_key, "N E L", " AND "),
                        list(r, x, is_updated, "N", ", "), list(r, x, is_updated, "L", ", "));
}

static const char *insertion(const struct restore *r, const struct restored *x)
{
    if (x->old->count == 0)
        return NULL;
    return arena_printf(r->a,
                        "INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT %s FROM %s "
                        "WHERE NOT EXISTS (SELECT FROM %s WHERE %s)",
                        x->name, list(r, x, is_inserted, "N", ", "),
                        list(r, x, is_inserted, "L", ", "), x->old->name, x->name,
                        list(r, x, is_key, "N E L", " AND "));
}

static status report(void *restore, const struct batch *b)
{
    struct restore *r = restore;
    size_t          at = batch_live_row(b, 0);

    for (size_t i = 0; i < r->count; i++) {
        long long counts[WRITE_KINDS];

        for (size_t kind = 0; kind < WRITE_KINDS; kind++) {
            counts[kind] = b->columns[kind * r->count + i].values[at].i;
            r->written += (uint64_t)counts[kind];
        }
        r->c->notice(r->c, "NOTICE",
                     status_new(ST_SUCCESS,
                                "table \"%s\": %lld inserted, %lld updated, %lld deleted",
                                r->tables[i].table->name, counts[INSERTS], counts[UPDATES],
                                counts[DELETES]));
    }
    return STATUS_OK;
}

/* The writes run in the order of the select list. Deletions come first, to free unique values. The
 * action of a foreign key would destroy rows that are right, or that the user has not named. */
static status write_all(struct restore *r)
{
    static const char *(*const generators[WRITE_KINDS])(
        const struct restore *, const struct restored *) = {deletion, update, insertion};
    SCOPED(buf) struct buf with = {0}, counts = {0};

    for (size_t i = 0; i < WRITE_KINDS * r->count; i++) {
        const char *sql = generators[i / r->count](r, &r->tables[i % r->count]);

        buf_append_cstr(&counts, i > 0 ? ", " : " SELECT ");
        if (sql == NULL) {
            buf_append_cstr(&counts, "0::bigint");
            continue;
        }
        buf_printf(&with, "%s linera_write_%zu AS (%s RETURNING 1)", with.size > 0 ? "," : "WITH",
                   i, sql);
        buf_printf(&counts, "(SELECT pg_catalog.count(*) FROM linera_write_%zu)", i);
    }
    buf_append_slice(&with, buf_slice(&counts));
    struct inner_query q = query_of(r, buf_cstr(&with));

    q.sink = report;
    q.sink_arg = r;
    q.avoids_scans = true;
    for (size_t i = 0; i < r->count && locks_first(r); i++)
        TRY_RETURN(lock_old_keys(r, &r->tables[i]));
    txn_step(r->c->txn);
    r->c->skips_fk_actions = true;
    status st = inner_query_run(r->c, &q);

    r->c->skips_fk_actions = false;
    return status_code(st) == ST_FOREIGN_KEY_VIOLATION
               ? status_hint(st, "Restore the rows of both tables in one statement.")
               : st;
}

/* ---- large objects ---- */

struct oid_column {
    struct restore          *restore;
    const struct table_desc *table;
    uint32_t                 type;
};

static status take_oids(void *column, const struct batch *b)
{
    struct oid_column *k = column;
    struct restore    *r = k->restore;
    struct sql_context then = *r->c;

    then.txn = r->past.read->txn;
    then.catalog = r->past.read->view;
    for (size_t i = 0; i < batch_live_count(b); i++)
        TRY_RETURN(large_objects_bring_back_value(r->c, &then, k->table, k->type,
                                                  b->columns[0].values[batch_live_row(b, i)],
                                                  &r->large_objects));
    return STATUS_OK;
}

static status bring_back_large_objects(struct restore *r, const struct restored *x)
{
    for (const struct shared_column *k = x->columns; k < x->columns + x->column_count; k++) {
        if (k->now == NULL || !holds_oids(k->now->type))
            continue;
        struct inner_query q =
            query_of(r, arena_printf(r->a, "SELECT %s FROM %s WHERE %s IS NOT NULL", k->label,
                                     x->old->name, k->label));

        q.sink = take_oids;
        q.sink_arg = &(struct oid_column){r, x->table, k->now->type};
        txn_step_within_statement(r->c->txn);
        TRY_RETURN(inner_query_run(r->c, &q));
    }
    return STATUS_OK;
}

/* ---- the statement ---- */

static status restore_all(struct restore *r)
{
    for (struct restored *x = r->tables; x < r->tables + r->count; x++) {
        TRY_RETURN(pair_columns(r, x));
        past_switch(&r->past, false);
        TRY_RETURN(find_matching(r, x));
        past_switch(&r->past, true);
        TRY_RETURN(find_old(r, x));
        if (x->has_policies && x->matching->count > 0)
            TRY_RETURN(check_hidden(r, x));
    }
    past_switch(&r->past, false);
    TRY_RETURN(write_all(r));
    for (const struct restored *x = r->tables; x < r->tables + r->count; x++)
        TRY_RETURN(bring_back_large_objects(r, x));
    large_objects_warn_returned(r->c, r->large_objects);
    return STATUS_OK;
}

status restore_rows(struct sql_context *c, const struct own_syntax *own, const char *text,
                    const struct runner *params, uint64_t *count)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), c->account);
    struct restore              r = {.c = c,
                                     .a = a,
                                     .params = inner_params_of(params),
                                     .tables = ARENA_ARRAY(a, struct restored, own->names->n_items),
                                     .count = own->names->n_items};

    if (r.count > TABLES_MAX)
        return status_new(ST_LIMIT_EXCEEDED,
                          "RESTORE TABLE ... WHERE has %zu tables, maximum is %d", r.count,
                          TABLES_MAX);
    for (size_t i = 0; i < r.count; i++) {
        r.tables[i].condition = own->conditions[i];
        TRY_RETURN(lock_table(&r, own->names->items[i]->range_var, &r.tables[i]));
    }
    TRY_RETURN(txn_take_certain_snapshot(c->txn));
    status st = past_enter(c, a, own, text, params, &r.past);

    if (st_ok(st))
        st = restore_all(&r);
    past_leave(&r.past);
    *count = r.written;
    return st;
}
