/* CREATE TABLE, with LIKE. */
#include "sql/ddl/internal.h"
#include "sql/ddl/regions.h"
#include "sql/ddl/shards.h"

#include "cluster/version.h"
#include "range/keys.h"
#include "sql/catalog/draft_name.h"
#include "sql/catalog/named/publication.h"
#include "sql/catalog/placement/storage_ids.h"
#include "sql/ddl/index.h"
#include "sql/ddl/named/statistics_object.h"
#include "txn/fresh.h"
#include "sql/ddl/hierarchy/hierarchy.h"
#include "sql/table/index_versions.h"

/* ---- LIKE ---- */

static bool like_includes(const PgQuery__TableLikeClause *like, PgQuery__TableLikeOption option)
{
    /* The tree keeps PostgreSQL's bits; its option numbers count from 1. */
    return (like->options & (1u << (option - 1))) != 0;
}

static const char *like_comment(const PgQuery__TableLikeClause *like, const char *comment)
{
    return like_includes(like, PG_QUERY__TABLE_LIKE_OPTION__CREATE_TABLE_LIKE_COMMENTS) ? comment
                                                                                        : NULL;
}

static status like_column(const struct ddl *d, struct table_desc *t,
                          const PgQuery__TableLikeClause *like, const struct column_desc *column,
                          int16_t number, int16_t *map)
{
    struct column_desc *copy = draft_column(t, column->name);

    if (copy != NULL && !copy->is_only_inherited)
        return status_new(ST_DUPLICATE_COLUMN, "column \"%s\" specified more than once",
                          column->name);
    if (copy != NULL) {
        struct column_desc plain = *column;

        plain.identity = IDENTITY_NONE;
        TRY_RETURN(inherit_merge_column(d, t, copy->number, &plain));
    } else {
        copy = draft_add_column(d, t);
    }
    map[number - 1] = copy->number;
    copy->name = column->name;
    copy->type = column->type;
    copy->typmod = column->typmod;
    copy->collation = column->collation;
    copy->not_null |= column->not_null;
    copy->comment = like_comment(like, column->comment);
    if (like_includes(like, PG_QUERY__TABLE_LIKE_OPTION__CREATE_TABLE_LIKE_STORAGE))
        copy->storage = column->storage;
    if (copy->generated_stored) /* it keeps the expression of its parent */
        return STATUS_OK;
    if (column->generated_stored) {
        if (like_includes(like, PG_QUERY__TABLE_LIKE_OPTION__CREATE_TABLE_LIKE_GENERATED)) {
            copy->default_text = column->default_text;
            copy->context = column->context;
            copy->generated_stored = true;
        }
        return STATUS_OK;
    }
    if (column->identity != IDENTITY_NONE) {
        if (!like_includes(like, PG_QUERY__TABLE_LIKE_OPTION__CREATE_TABLE_LIKE_IDENTITY))
            return STATUS_OK;
        copy->identity = column->identity;
        TRY_RETURN(sequence_create_like(d, t, copy, column->sequence_oid, &copy->sequence_oid));
        copy->default_sequence_oid = copy->sequence_oid;
        copy->default_text =
            arena_printf(d->a, "pg_catalog.nextval('%u'::pg_catalog.regclass)", copy->sequence_oid);
        return STATUS_OK;
    }
    if (column->default_text != NULL &&
        like_includes(like, PG_QUERY__TABLE_LIKE_OPTION__CREATE_TABLE_LIKE_DEFAULTS)) {
        copy->default_text = column->default_text;
        copy->default_sequence_oid = column->default_sequence_oid;
    }
    return STATUS_OK;
}

/* What LIKE copies once the table's own columns and keys are known. */
struct like_later {
    const PgQuery__TableLikeClause *like;
    const struct table_desc        *from;
    int16_t                        *map; /* column number in `from` - 1 -> number here */
    struct like_later              *next;
};

static status may_read(const struct catalog_view *v, uint32_t role, const struct table_desc *t,
                       const char *index)
{
    (void)index;
    return access_check_relation(v, role, t, ACL_SELECT);
}

static status find_model(const struct ddl *d, const PgQuery__RangeVar *rv,
                         const struct table_desc **out)
{
    status st = ddl_guarded_relation(d, rv, TABLE_LOCK_READ, may_read, out);

    return status_code(st) == ST_INSUFFICIENT_PRIVILEGE ? st : ddl_at(d, st, rv->location);
}

static status like_columns(const struct ddl *d, struct table_desc *t,
                           const PgQuery__TableLikeClause *like, struct like_later ***tail)
{
    const struct table_desc *from;
    struct like_later       *later = ARENA_NEW(d->a, struct like_later);

    TRY_RETURN(find_model(d, like->relation, &from));
    /* Wait for a job that adds an index or a constraint: it may still fail. */
    if (from->job != 0 && !from->is_being_copied && like->options != 0)
        TRY_RETURN(catalog_lock_by_oid(d->v, from->oid, TABLE_LOCK_EXTEND, &from));
    if (from == NULL)
        return catalog_relation_missing(d->v, NULL, like->relation->relname);
    if (from->kind == RELATION_SEQUENCE)
        return status_new(ST_WRONG_OBJECT_TYPE, "relation \"%s\" is invalid in LIKE clause",
                          from->name);
    later->like = like;
    later->from = from;
    later->map = ARENA_ARRAY(d->a, int16_t, from->column_count + 1);
    for (size_t i = 0; i < from->column_count; i++)
        if (!from->columns[i].dropped)
            TRY_RETURN(like_column(d, t, like, partition_identity(d->v, from, &from->columns[i]),
                                   from->columns[i].number, later->map));
    **tail = later;
    *tail = &later->next;
    return STATUS_OK;
}

/* Expressions refer to columns by name, and LIKE keeps the names, so the texts are valid in the new
 * table. */
static status like_checks(const struct ddl *d, struct table_desc *t, const struct like_later *l)
{
    for (size_t i = 0; i < l->from->constraint_count; i++) {
        const struct constraint_desc *c = &l->from->constraints[i];
        struct constraint_desc        copy = *c;
        bool                          whole_row;

        if (c->kind != CONSTRAINT_CHECK)
            continue;
        TRY_RETURN(text_has_whole_row(d, l->from, c->check_text, &whole_row));
        if (whole_row)
            return status_detail(
                ddl_unsupported("cannot convert whole-row table reference"),
                "Constraint \"%s\" contains a whole-row reference to table \"%s\".", c->name,
                l->from->name);
        TRY_RETURN(constraint_check_inheritance(t, c->no_inherit));
        if (constraint_merge_check(d, t, c->name, c->check_text, c->no_inherit)) {
            t->constraints[draft_constraint(t, c->name)].comment =
                like_comment(l->like, c->comment);
            continue;
        }
        if (draft_constraint(t, c->name) >= 0)
            return status_new(ST_DUPLICATE_OBJECT,
                              "constraint \"%s\" for relation \"%s\" already "
                              "exists",
                              c->name, t->name);
        TRY_RETURN(catalog_new_oid(d->v, &copy.oid));
        for (size_t j = 0; j < c->column_count; j++)
            copy.columns[j] = l->map[c->columns[j] - 1];
        copy.validated = true;
        copy.inherit_count = 0;
        copy.is_only_inherited = false;
        copy.comment = like_comment(l->like, c->comment);
        *draft_add_constraint(d, t) = copy;
    }
    return STATUS_OK;
}

static status like_index(const struct ddl *d, struct table_desc *t, const struct like_later *l,
                         const struct index_desc *from)
{
    struct index_desc x = *from;

    for (size_t i = 0; i < x.part_count; i++)
        if (x.parts[i].column != 0)
            x.parts[i].column = l->map[x.parts[i].column - 1];
    for (size_t i = 0; i < x.include_count; i++)
        x.include[i] = l->map[x.include[i] - 1];
    x.comment = like_comment(l->like, from->comment);
    return index_add_copy(d, t, l->from, &x);
}

static status like_rest(const struct ddl *d, struct table_desc *t, const struct like_later *l)
{
    for (; l != NULL; l = l->next) {
        if (like_includes(l->like, PG_QUERY__TABLE_LIKE_OPTION__CREATE_TABLE_LIKE_CONSTRAINTS))
            TRY_RETURN(like_checks(d, t, l));
        if (!like_includes(l->like, PG_QUERY__TABLE_LIKE_OPTION__CREATE_TABLE_LIKE_INDEXES))
            continue;
        for (size_t i = 0; i < l->from->index_count; i++)
            if (l->from->indexes[i].oid != 0)
                TRY_RETURN(like_index(d, t, l, &l->from->indexes[i]));
    }
    return STATUS_OK;
}

static status like_statistics(const struct ddl *d, const struct table_desc *t,
                              const struct like_later *l)
{
    for (; l != NULL; l = l->next)
        if (like_includes(l->like, PG_QUERY__TABLE_LIKE_OPTION__CREATE_TABLE_LIKE_STATISTICS))
            TRY_RETURN(statistics_copy_all(
                d, l->from, t,
                like_includes(l->like, PG_QUERY__TABLE_LIKE_OPTION__CREATE_TABLE_LIKE_COMMENTS)));
    return STATUS_OK;
}

/* ---- CREATE TABLE ---- */

static status refuse_extras(const struct ddl *d, const PgQuery__CreateStmt *s)
{
    if (s->partspec != NULL)
        TRY_RETURN(partition_refuse_options(s->options, s->n_options));
    if (s->of_typename != NULL)
        return ddl_unsupported("typed tables are not supported");
    if (given(s->tablespacename) && !ddl_equal(s->tablespacename, "pg_default"))
        return status_new(ST_UNDEFINED_OBJECT, "tablespace \"%s\" does not exist",
                          s->tablespacename);
    if (given(s->access_method) && !ddl_equal(s->access_method, "heap"))
        return status_new(ST_UNDEFINED_OBJECT, "access method \"%s\" does not exist",
                          s->access_method);
    return options_check(d, s->options, s->n_options, OPTIONS_OF_TABLE);
}

/* Define a new or inherited column. Its number is appended to the `count` entries of `numbers`. */
static status define_column(const struct ddl *d, struct table_desc *t,
                            const PgQuery__ColumnDef *def, struct pending *pending,
                            struct column_extras *extras, int16_t *numbers, size_t count)
{
    const struct column_desc *c =
        t->hierarchy.is_partition || (t->column_count > 0 && t->columns[0].inherit_count > 0)
            ? table_column_by_name(t, def->colname)
            : NULL;

    if (c == NULL && t->hierarchy.is_partition)
        return status_new(ST_UNDEFINED_COLUMN, "column \"%s\" does not exist", def->colname);
    for (size_t i = 0; c != NULL && i < count; i++)
        if (numbers[i] == c->number)
            return status_new(ST_DUPLICATE_COLUMN, "column \"%s\" specified more than once",
                              c->name);
    if (c != NULL && c->is_only_inherited) {
        numbers[count] = c->number;
        return column_redefine(d, t, c->number, def, pending, extras);
    }
    numbers[count] = (int16_t)(t->column_count + 1);
    return column_define(d, t, def, pending, extras);
}

static status define_elements(const struct ddl *d, struct table_desc *t,
                              const PgQuery__CreateStmt *s, bool taken, struct pending *pending,
                              struct like_later ***tail)
{
    struct column_extras *extras = ARENA_ARRAY(d->a, struct column_extras, s->n_table_elts + 1);
    int16_t              *numbers = ARENA_ARRAY(d->a, int16_t, s->n_table_elts + 1);
    size_t                count = 0;

    for (size_t i = 0; i < s->n_table_elts; i++) {
        const PgQuery__Node *n = s->table_elts[i];

        switch (n->node_case) {
        case PG_QUERY__NODE__NODE_COLUMN_DEF:
            TRY_RETURN(define_column(d, t, n->column_def, pending, &extras[count], numbers, count));
            count++;
            break;
        case PG_QUERY__NODE__NODE_CONSTRAINT:
            pending_add(d, pending, n->constraint, NULL);
            break;
        case PG_QUERY__NODE__NODE_TABLE_LIKE_CLAUSE:
            TRY_RETURN(like_columns(d, t, n->table_like_clause, tail));
            break;
        default:
            return status_new(ST_INTERNAL, "unexpected table element %d", (int)n->node_case);
        }
    }
    for (size_t i = 0; i < s->n_constraints; i++)
        pending_add(d, pending, s->constraints[i]->constraint, NULL);
    if (taken) /* PostgreSQL checks this after types, before defaults */
        return status_new(ST_DUPLICATE_TABLE, "relation \"%s\" already exists", t->name);
    for (size_t i = 0; i < count; i++) /* no generated column may read another one */
        t->columns[numbers[i] - 1].generated_stored |= extras[i].generated;
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(column_finish(d, t, numbers[i], &extras[i]));
    return STATUS_OK;
}

static status new_table(const struct ddl *d, const struct schema_desc *schema, const char *name,
                        struct table_desc **out)
{
    struct table_desc *t = ARENA_NEW(d->a, struct table_desc);

    TRY_RETURN(catalog_new_oid(d->v, &t->oid));
    t->kind = RELATION_TABLE;
    t->name = name;
    t->schema_oid = schema->oid;
    t->is_temporary = schema->is_temporary;
    t->database_oid = schema->database_oid;
    t->owner_oid = d->c->user_oid;
    t->acl = default_privileges_for(d, ACL_ON_TABLE, t->owner_oid, schema->oid);
    t->next_key_id = 2;
    *out = t;
    return storage_id_draw(d->v, t);
}

status table_begin(const struct ddl *d, const PgQuery__RangeVar *rv, bool if_not_exists,
                   bool *taken, struct table_desc **out)
{
    const struct schema_desc *schema;

    *out = NULL;
    TRY_RETURN(ddl_at(d, ddl_target_schema(d, rv, &schema), rv->location));
    TRY_RETURN(ddl_claim_relation(d, schema, rv->relname, taken));
    if (*taken && if_not_exists) {
        ddl_notice(d, status_new(ST_DUPLICATE_TABLE, "relation \"%s\" already exists, skipping",
                                 rv->relname));
        return STATUS_OK;
    }
    TRY_RETURN(new_table(d, schema, rv->relname, out));
    relation_set_persistence(d, rv, *out);
    return STATUS_OK;
}

void relation_set_persistence(const struct ddl *d, const PgQuery__RangeVar *rv,
                              struct table_desc *t)
{
    if (!ddl_equal(rv->relpersistence, "u"))
        return;
    t->is_unlogged = gate_is_open(catalog_view_txns(d->v), GATE_UNLOGGED_RELATIONS);
    t->is_unlogged_without_key = !t->is_unlogged && t->kind == RELATION_TABLE;
}

status table_set_on_commit(struct table_desc *t, PgQuery__OnCommitAction action)
{
    if (action > PG_QUERY__ON_COMMIT_ACTION__ONCOMMIT_NOOP && !t->is_temporary)
        return status_new(ST_INVALID_TABLE_DEFINITION,
                          "ON COMMIT can only be used on temporary tables");
    if (action == PG_QUERY__ON_COMMIT_ACTION__ONCOMMIT_DELETE_ROWS)
        t->on_commit = ON_COMMIT_DELETE_ROWS;
    else if (action == PG_QUERY__ON_COMMIT_ACTION__ONCOMMIT_DROP)
        t->on_commit = ON_COMMIT_DROP;
    return STATUS_OK;
}

status storage_is_new(const struct ddl *d, const struct table_desc *t)
{
    SCOPED(buf) struct buf start = {0}, end = {0};

    buf_init(&start, NULL);
    buf_init(&end, NULL);
    TRY_RETURN(catalog_place(d->v, &t, 1));
    key_append_table(&start, t->storage_id);
    key_append_prefix_end(&end, buf_slice(&start));
    return txn_mark_fresh(d->c->txn, buf_slice(&start), buf_slice(&end));
}

/* The foreign keys, or all other constraints. */
static status add_constraints(const struct ddl *d, struct table_desc *t, const struct pending *all,
                              bool foreign)
{
    struct pending some = {0};

    for (size_t i = 0; i < all->count; i++)
        if ((all->items[i].node->contype == PG_QUERY__CONSTR_TYPE__CONSTR_FOREIGN) == foreign)
            pending_add(d, &some, all->items[i].node, all->items[i].column);
    return constraint_add_all(d, t, &some);
}

/* A partition inherits the placement of its parent, unless it has its own locality. */
static status place(const struct ddl *d, const PgQuery__Node *n, const struct table_list *parents,
                    struct table_desc *t)
{
    if (t->hierarchy.is_partition) {
        t->zone = parents->items[0]->zone;
        t->locality = parents->items[0]->locality;
        t->home_region = parents->items[0]->home_region;
    }
    TRY_RETURN(locality_of_new_table(d, own_placement_of(n), t));
    return storage_id_settle(d->v, t);
}

/* Add everything except columns that the table inherits, and its own partition key. */
static status join_hierarchy(const struct ddl *d, const PgQuery__CreateStmt *s,
                             const struct table_list *parents, struct table_desc *t)
{
    TRY_RETURN(inherit_checks(d, t, parents));
    if (s->partbound != NULL) {
        TRY_RETURN(partition_bound_define(d, parents->items[0], t->name, s->partbound,
                                          &t->hierarchy.bound));
        TRY_RETURN(partition_check_default(d, parents->items[0], t->hierarchy.bound));
    }
    if (s->partspec != NULL)
        TRY_RETURN(partition_key_define(d, t, s->partspec));
    for (size_t i = 0; i < parents->count; i++)
        TRY_RETURN(hierarchy_link(d, parents->items[i]->oid, t));
    return s->partbound != NULL ? partition_copy_parts(d, t, parents->items[0]) : STATUS_OK;
}

static status define_table(const struct ddl *d, const PgQuery__Node *n, struct table_desc *t,
                           bool taken)
{
    const PgQuery__CreateStmt *s = n->create_stmt;
    struct pending             pending = {0};
    struct like_later         *likes = NULL, **tail = &likes;
    struct table_list          parents = {0};

    TRY_RETURN(table_set_on_commit(t, s->oncommit));
    TRY_RETURN(inherit_begin(d, s, t, &parents));
    TRY_RETURN(define_elements(d, t, s, taken, &pending, &tail));
    TRY_RETURN(place(d, n, &parents, t));
    TRY_RETURN(join_hierarchy(d, s, &parents, t));
    TRY_RETURN(add_constraints(d, t, &pending, false));
    TRY_RETURN(like_rest(d, t, likes));
    TRY_RETURN(shards_of_new_table(d, t, s->options, s->n_options));
    TRY_RETURN(table_options_change(d, t, s->options, s->n_options, true));
    TRY_RETURN(add_constraints(d, t, &pending, true)); /* one may reference a key of LIKE */
    TRY_RETURN(storage_is_new(d, t));
    TRY_RETURN(partition_versions_record(d->c, d->a, t));
    TRY_RETURN(catalog_put_table(d->v, t));
    return like_statistics(d, t, likes);
}

status ddl_create_table(const struct ddl *d, const PgQuery__Node *n)
{
    const PgQuery__CreateStmt *s = n->create_stmt;
    const struct table_desc   *previous;
    struct table_desc         *t;
    bool                       taken;
    status                     st;

    TRY_RETURN(refuse_extras(d, s));
    TRY_RETURN(table_begin(d, s->relation, s->if_not_exists, &taken, &t));
    if (t == NULL)
        return STATUS_OK;
    previous = catalog_set_draft(d->v, t);
    st = define_table(d, n, t, taken);
    (void)catalog_set_draft(d->v, previous);
    return st;
}
