/* The first copy. A temporary slot exports a snapshot, from which a few connections copy one table
 * after another. Each table is one local transaction, which stores the snapshot's LSN. A standby
 * needs no such slot: it reads each table as of its own position. */
#include <stdio.h>

#include "env/fiber_stop.h"
#include "sql/access/access.h"
#include "sql/copy/copy.h"
#include "subscriber/subscriber_internal.h"

enum { COPIERS = 2, PARSERS_MAX = 2, GENERATED_VERSION_MIN = 12 };

struct copy_plan {
    struct apply_worker *w;
    const char          *snapshot;
    uint64_t             lsn;
    size_t               next; /* in w->tables */
    status               failure;
    size_t               running;
    struct env_cond      ended;
};

struct copier {
    struct result_sink sink;
    struct copy_plan  *plan;
    struct source     *source;
    subscribed_table   state;
    uint64_t           rows;
    bool               is_at_end;
};

/* What the source publishes of a table. */
struct published_table {
    struct stream_relation relation;
    const char            *name, *columns, *query;
    bool is_whole;      /* a plain table without a filter, and no generated column is sent */
    bool has_generated; /* by add_generated() */
};

/* ---- the source's catalog ---- */

static const char *published_rows(const struct copier *x, struct arena *a,
                                  const struct stream_relation *r)
{
    const subscription_record *record = x->plan->w->record;

    return arena_printf(
        a, "pg_publication_tables WHERE schemaname = %s AND tablename = %s AND pubname IN (%s)",
        source_quote(a, '\'', r->schema), source_quote(a, '\'', r->name),
        source_quote_list(a, '\'', record->publications, record->n_publications));
}

static status read_columns(struct copier *x, struct arena *a, struct published_table *p)
{
    struct stream_relation *r = &p->relation;
    struct source_rows      rows = {.width = 2};
    const char             *condition = "";
    char                  **names;

    if (x->source->version >= GENERATED_VERSION_MIN)
        condition = " AND attgenerated = ''";
    if (x->source->version >= FILTERS_VERSION_MIN) /* since 18, it may list generated columns */
        condition = arena_printf(a, "%s AND attname IN (SELECT unnest(attnames) FROM %s)",
                                 x->source->version < 18 ? condition : "", published_rows(x, a, r));
    TRY_RETURN(source_query(
        x->source, a,
        arena_printf(a,
                     "SELECT attname, %s FROM pg_attribute WHERE attrelid = %s::regclass "
                     "AND attnum > 0 AND NOT attisdropped%s ORDER BY attnum",
                     x->source->version < 18 ? "''" : "attgenerated",
                     source_quote(a, '\'', p->name), condition),
        &rows));
    r->column_count = rows.count;
    r->columns = ARENA_ARRAY(a, struct stream_column, rows.count);
    names = ARENA_ARRAY(a, char *, rows.count);
    for (size_t i = 0; i < rows.count; i++) {
        r->columns[i].name = names[i] = rows.cells[2 * i];
        p->is_whole &= rows.cells[2 * i + 1][0] == '\0';
    }
    p->columns = source_quote_list(a, '"', names, rows.count);
    return STATUS_OK;
}

/* The function of a generated column may have changed since the source stored its values. So a
 * migration copies them, unless the operator has chosen the target's (migrate/choice.sql). */
static status add_generated(struct copier *x, struct arena *a, const struct table_desc *t,
                            struct published_table *p)
{
    struct stream_relation *r = &p->relation;
    struct source_rows      rows = {.width = 1};
    size_t                  capacity = r->column_count;

    for (const struct column_desc *c = t->columns; c < t->columns + t->column_count; c++) {
        if (!c->generated_stored || c->dropped || r->column_count == 0)
            continue;
        TRY_RETURN(source_query(
            x->source, a,
            arena_printf(a,
                         "SELECT quote_ident(attname) FROM pg_attribute, linera_migrate.state s "
                         "WHERE attrelid = %s::regclass AND attname = %s "
                         "AND attgenerated = 's' AND format('column %%s.%%I', attrelid::regclass, "
                         "attname) <> "
                         "ALL (coalesce(to_jsonb(s) ->> 'choice', '{}')::text[])",
                         source_quote(a, '\'', p->name), source_quote(a, '\'', c->name)),
            &rows));
        if (rows.count == 0)
            continue;
        ARENA_GROW(a, r->columns, r->column_count, capacity);
        r->columns[r->column_count++] = (struct stream_column){c->name, .is_generated = true};
        p->columns = arena_printf(a, "%s, %s", p->columns, rows.cells[0]);
        p->has_generated = true;
    }
    return STATUS_OK;
}

static status describe(struct copier *x, struct arena *a, const struct table_desc *t,
                       struct published_table *p)
{
    struct source_rows rows = {.width = 2};

    TRY_RETURN(source_query(
        x->source, a,
        arena_printf(a,
                     "SELECT relkind, (SELECT string_agg(%s, ' OR ') FROM %s) FROM pg_class "
                     "WHERE oid = %s::regclass",
                     x->source->version >= FILTERS_VERSION_MIN ? "coalesce(rowfilter, 'true')"
                                                               : "'true'::text",
                     published_rows(x, a, &p->relation), source_quote(a, '\'', p->name)),
        &rows));
    if (rows.count != 1 || rows.cells[1][0] == '\0')
        return status_hint(status_new(ST_UNDEFINED_TABLE, "the source does not publish it"),
                           "Run ALTER SUBSCRIPTION ... REFRESH PUBLICATION, and then ENABLE.");
    p->is_whole = rows.cells[0][0] == 'r' && strcmp(rows.cells[1], "true") == 0;
    TRY_RETURN(read_columns(x, a, p));
    for (size_t i = 0; i < p->relation.column_count; i++)
        TRY_RETURN(target_find_column(t, p->relation.columns[i].name, &(size_t){0}));
    if (subscription_is_migration(x->plan->w->record))
        TRY_RETURN(add_generated(x, a, t, p));
    p->query = arena_printf(a, "SELECT %s FROM %s %s WHERE %s", p->columns,
                            rows.cells[0][0] == 'p' ? "" : "ONLY", p->name, rows.cells[1]);
    return STATUS_OK;
}

/* In PostgreSQL, a table that is rewritten after a snapshot looks empty in it. The next transaction
 * begins at once, because its settings keep the source from ending an idle session. */
static status end_reading(struct copier *x, struct arena *a, const struct published_table *p)
{
    struct source_rows rows = {.width = 1};

    TRY_RETURN(source_finish(x->source));
    TRY_RETURN(source_query(
        x->source, a,
        arena_printf(a,
                     "WITH RECURSIVE tree AS (SELECT %s::regclass::oid AS id UNION "
                     "SELECT inhrelid FROM pg_inherits JOIN tree ON inhparent = id) "
                     "SELECT 1 FROM pg_class c JOIN tree ON c.oid = id "
                     "WHERE relkind = 'r' AND relfilenode <> pg_relation_filenode(id); COMMIT",
                     source_quote(a, '\'', p->name)),
        &rows));
    if (rows.count > 0)
        return status_new(ST_SERIALIZATION, "the source has rewritten it meanwhile");
    return source_begin_transaction(x->source, a, x->plan->snapshot);
}

/* ---- rows ---- */

/* NO_DATA: the message of the type `last` has come instead. */
static status read_row(struct copier *x, char row, char last, slice *out)
{
    char type;

    TRY_RETURN(source_read(x->source, 0, &type, out));
    if (type != row)
        return type == last ? STATUS_NO_DATA : source_unexpected(type);
    x->rows++;
    x->plan->w->rows_copying++;
    return STATUS_OK;
}

static status begin_input(UNUSED struct result_sink *k, UNUSED enum copy_format format,
                          UNUSED size_t column_count)
{
    return STATUS_OK;
}

static status read_input(struct result_sink *k, slice *out)
{
    struct copier *x = CONTAINER_OF(k, struct copier, sink);
    status         st = x->is_at_end ? STATUS_NO_DATA : read_row(x, 'd', 'c', out);

    x->is_at_end = st == STATUS_NO_DATA;
    return st;
}

static void ignore_plan(UNUSED struct sql_context *c, UNUSED const struct prepared *p)
{
}

static status load_by_copy(struct copier *x, struct sql_context *c, struct arena *a,
                           const struct published_table *p)
{
    int encoding = c->settings.database.is_sql_ascii ? ENCODING_SQL_ASCII : ENCODING_UTF8;
    struct copy_client client = {c, &x->sink, encoding_by_number(encoding), ignore_plan};
    slice text = slice_cstr(arena_printf(a, "COPY %s (%s) FROM STDIN", p->name, p->columns));
    struct parse_result parsed;
    uint64_t            rows;

    x->is_at_end = false;
    c->settings.helpers_max = PARSERS_MAX;
    /* A query is planned. That fails if the function of an index needs a search path. */
    TRY_RETURN(source_begin(x->source,
                            p->is_whole
                                ? arena_printf(a, "COPY %s (%s) TO STDOUT", p->name, p->columns)
                                : arena_printf(a, "COPY (%s) TO STDOUT", p->query),
                            'H'));
    TRY_RETURN(parse_statements_as(c, GRAMMAR_15, a, text, &parsed));
    return copy_run(&client, parsed.statements[0].node->copy_stmt, text, &rows);
}

static status row_to_tuple(slice row, size_t count, struct buf *out)
{
    slice field;

    buf_reset(out);
    TRY_RETURN(wire_take_i16(&row, &(int16_t){0}));
    for (size_t i = 0; i < count; i++) {
        TRY_RETURN(source_take_field(&row, &field));
        buf_put_u8(out, field.data != NULL ? TUPLE_TEXT : TUPLE_NULL);
        if (field.data != NULL)
            buf_put_u32be(out, (uint32_t)field.size);
        buf_append_slice(out, field);
    }
    return STATUS_OK;
}

static status load_by_inserts(struct copier *x, struct sql_context *c, struct arena *a,
                              const struct published_table *p)
{
    const struct stream_relation  *r = &p->relation;
    struct stream_change           insert = {CHANGE_INSERT, .relations = &r, .relation_count = 1};
    SCOPED(buf) struct buf         tuple = {.heap = arena_heap(a)};
    SCOPED(applier) struct applier applier;
    slice                          row;
    status                         st;

    applier_init(&applier, c, a, &x->plan->w->tables);
    TRY_RETURN(source_begin(x->source, p->query, 'T'));
    while (st_ok(st = read_row(x, 'D', 'C', &row))) {
        TRY_RETURN(row_to_tuple(row, r->column_count, &tuple));
        insert.after = buf_slice(&tuple);
        TRY_RETURN(applier_add(&applier, &insert));
    }
    return st == STATUS_NO_DATA ? applier_flush(&applier) : st;
}

/* ---- tables ---- */

static bool may_copy(const struct catalog_view *v, uint32_t role, const struct table_desc *t)
{
    return !policies_apply(v, role, t) && access_has_relation(v, role, t, ACL_INSERT) &&
           access_has(v, role, ACL_ON_SCHEMA, t->schema_oid, ACL_USAGE);
}

/* A migration follows the drop later (catalog_follow.c). Until then the table ignores all changes. */
static status notice_drop(struct copier *x, struct arena *a, const char *name)
{
    struct source_rows rows = {.width = 1};

    if (!subscription_is_migration(x->plan->w->record))
        return STATUS_OK;
    TRY_RETURN(source_query(
        x->source, a,
        arena_printf(a, "SELECT 1 WHERE to_regclass(%s) IS NULL", source_quote(a, '\'', name)),
        &rows));
    x->state.lsn = rows.count > 0 ? UINT64_MAX : x->state.lsn;
    return STATUS_OK;
}

static status load(struct copier *x, struct sql_context *c, struct arena *a,
                   const struct table_desc *t)
{
    struct published_table p = {
        {.schema = arena_strdup(a, table_schema_name(c, t)), .name = t->name},
        .name = applier_table_text(c, a, t)};

    TRY_RETURN(notice_drop(x, a, p.name));
    if (x->state.lsn == UINT64_MAX)
        return STATUS_OK;
    TRY_RETURN(describe(x, a, t, &p));
    TRY_RETURN(target_become_owner(c, a, t));
    TRY_RETURN(p.relation.column_count > 0 && !p.has_generated &&
                       may_copy(c->catalog, c->user_oid, t)
                   ? load_by_copy(x, c, a, &p)
                   : load_by_inserts(x, c, a, &p));
    TRY_RETURN(applier_check_deferred(c));
    return end_reading(x, a, &p);
}

static status copy_table(struct sql_context *c, struct arena *a, void *copier)
{
    struct copier           *x = copier;
    struct apply_worker     *w = x->plan->w;
    const struct table_desc *t;
    status                   st;

    ASSERT(x->state.is_ready);
    ASSERT(w->stream == NULL); /* the stream starts after all copies */
    TRY_RETURN(catalog_table_by_oid(c->catalog, x->state.oid, &t));
    st = t == NULL            ? STATUS_OK
         : w->standby != NULL ? standby_copy_table(w, x->source, c, a, t->oid, &x->rows)
                              : load(x, c, a, t);
    if (!st_ok(st))
        return status_wrap(st, "could not copy table \"%s\"", t->name);
    if (t == NULL) /* if it is undropped, it needs REFRESH PUBLICATION */
        x->state.lsn = UINT64_MAX;
    TRY_RETURN(worker_checkpoint(w, c, a, w->progress));
    return subscribed_table_write(c->txn, w->progress->subscription_oid, x->state.oid,
                                  t != NULL ? &x->state : NULL, a);
}

static subscribed_table *next_to_copy(const struct apply_worker *w, size_t *at)
{
    uint64_t oid;
    void    *table;

    while (umap_next(&w->tables, at, &oid, &table))
        if (!((subscribed_table *)table)->is_ready)
            return table;
    return NULL;
}

static status connect_copier(struct copier *x)
{
    struct apply_worker        *w = x->plan->w;
    SCOPED(arena) struct arena *a = arena_new(env_heap(w->env), NULL);

    if (w->standby != NULL)
        return source_open(w->env, &w->source_options, true, &x->source);
    ASSERT(x->plan->snapshot != NULL);
    TRY_RETURN(source_open(w->env, &w->source_options, false, &x->source));
    return source_begin_transaction(x->source, a, x->plan->snapshot);
}

static status copy_tables(struct copier *x)
{
    struct apply_worker *w = x->plan->w;
    subscribed_table    *table;

    while (st_ok(x->plan->failure) && (table = next_to_copy(w, &x->plan->next)) != NULL) {
        if (x->source == NULL)
            TRY_RETURN(connect_copier(x));
        x->state = *table;
        x->state.is_ready = true;
        x->state.lsn = x->plan->lsn;
        x->rows = 0;
        TRY_RETURN(worker_transact(w, copy_table, x));
        *table = x->state;
        ASSERT(w->rows_copying >= x->rows);
        w->rows_copying -= x->rows;
        w->rows += x->rows;
    }
    return STATUS_OK;
}

/* After a failure, the other copiers finish their tables. */
static void copier_main(struct env *env, void *copy_plan)
{
    struct copy_plan *plan = copy_plan;
    struct copier x = {{.copy_in_begin = begin_input, .copy_in_read = read_input}, .plan = plan};
    status        st;

    fiber_set_priority(fiber_self(env), ENV_PRIORITY_SQL);
    st = copy_tables(&x);
    source_close(x.source);
    if (st_ok(plan->failure))
        plan->failure = st;
    else
        st_clear(st);
    ASSERT(plan->running > 0);
    plan->running--;
    env_signal(env, &plan->ended);
}

/* Close *s even after an error. */
static status export_snapshot(struct copy_plan *plan, struct source **s)
{
    struct apply_worker *w = plan->w;
    struct source_rows   rows = {.width = 3};
    uint64_t             suffix;
    unsigned             high, low;

    env_random(w->env, &suffix, sizeof suffix);
    TRY_RETURN(source_open(w->env, &w->source_options, true, s));
    TRY_RETURN(source_query(*s, w->arena,
                            arena_printf(w->arena,
                                         "CREATE_REPLICATION_SLOT linera_copy_%016llx TEMPORARY "
                                         "LOGICAL pgoutput EXPORT_SNAPSHOT",
                                         (unsigned long long)suffix),
                            &rows));
    if (rows.count != 1 || sscanf(rows.cells[1], "%8x/%8x", &high, &low) != 2)
        return source_unexpected('D');
    plan->lsn = (uint64_t)high << 32 | low;
    plan->snapshot = rows.cells[2];
    return pairing_begin(w, (*s)->version, plan->snapshot);
}

status tables_copy(struct apply_worker *w)
{
    struct copy_plan plan = {.w = w};
    struct fiber    *fibers[COPIERS] = {0};
    struct source   *exporter = NULL;
    status           st = STATUS_OK;

    if (next_to_copy(w, &(size_t){0}) == NULL)
        return STATUS_OK;
    env_cond_init(&plan.ended);
    if (w->standby == NULL)
        st = export_snapshot(&plan, &exporter);
    for (size_t i = 0; i < COPIERS && st_ok(st); i++) {
        st = env_spawn(w->env, "subscription copy", copier_main, &plan, &fibers[i]);
        plan.running += st_ok(st);
    }
    while (plan.running > 0 && st_ok(st))
        st = env_wait(w->env, &plan.ended, 0);
    for (size_t i = 0; i < COPIERS; i++)
        fiber_stop(fibers[i]);
    env_cond_deinit(&plan.ended);
    source_close(exporter);
    if (st_ok(st))
        return plan.failure;
    st_clear(plan.failure);
    return st;
}
