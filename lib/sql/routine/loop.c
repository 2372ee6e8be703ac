/* Loops over a statement's rows. A query streams them on demand. Any other statement first runs to
 * completion and has its rows materialized, and so does a query whose transaction is about to
 * end. */
#include "sql/exec/cursor_rows.h"
#include "base/assert.h"
#include "sql/routine/internal.h"
#include "sql/routine/row_layouts.h"

struct nested_loop {
    struct nested_loop       *next;
    struct frame             *frame;
    struct arena             *arena;     /* contains this struct */
    struct nested            *statement; /* an owned reference */
    size_t                    mark_count;
    int                       references;
    struct result_column     *columns;
    size_t                    column_count;
    struct runner             runner;
    bool                      has_runner;
    struct cursor_rows       *rows; /* NULL: not materialized */
    uint64_t                  position, row_count;
    struct arena             *copies; /* the current batch, which must outlive the execution */
    struct batch              batch;
    const struct row_layouts *layouts; /* of the rows inside its columns ... */
    uint64_t                  version; /* ... at this version of the catalog */
};

static void stop(struct nested_loop *l)
{
    if (l->has_runner)
        runner_deinit(&l->runner);
    l->has_runner = false;
}

void nested_loop_close(struct nested_loop *l)
{
    struct nested_loop **link;

    if (l == NULL || --l->references > 0)
        return;
    for (link = &l->frame->private->loops; *link != l;)
        link = &(*link)->next;
    *link = l->next;
    stop(l);
    cursor_rows_free(l->rows);
    nested_free(l->statement);
    arena_free(l->copies);
    arena_free(l->arena);
}

static status keep_rows(struct nested_loop *l, const struct batch *b)
{
    if (l->rows == NULL)
        l->rows = cursor_rows_new(l->frame->c, l->columns, l->column_count);
    l->row_count += batch_live_count(b);
    return cursor_rows_add(l->rows, b);
}

struct filling {
    struct nested_loop *loop;
    struct nested_run   run;
};

static void take_columns(struct nested_loop *l, const struct result_column *columns, size_t count)
{
    l->columns = result_columns_copy(l->arena, columns, count);
    l->column_count = count;
}

static status fill(void *arg, const struct batch *b)
{
    struct filling *x = arg;

    if (x->loop->columns == NULL)
        take_columns(x->loop, x->run.columns, x->run.column_count);
    return keep_rows(x->loop, b);
}

static status run_to_end(struct nested_loop *l)
{
    struct filling x = {.loop = l, .run = {.sink = fill, .sink_arg = &x, .arena = l->arena}};
    const char    *tag;

    TRY_RETURN(nested_run(l->frame, l->statement, &x.run));
    if (x.run.has_rows) {
        take_columns(l, x.run.columns, x.run.column_count);
        return STATUS_OK;
    }
    tag = nested_node(l->statement) != NULL ? statement_kind(nested_node(l->statement))->tag : NULL;
    return status_new(ST_INVALID_CURSOR_DEFINITION, "cannot open %s query as cursor",
                      tag == NULL                                                 ? "this"
                      : statement_is(nested_node(l->statement), STATEMENT_INSERT) ? "INSERT"
                                                                                  : tag);
}

static status open_query(struct nested_loop *l)
{
    const struct result_column *columns;
    size_t                      count;

    l->has_runner = true;
    TRY_RETURN(nested_open(l->frame, l->statement, true, &l->runner));
    columns = planned_columns(l->runner.planned, &count);
    take_columns(l, columns, count);
    return execution_keep_view(l->runner.execution);
}

status nested_loop_open(struct frame *f, struct nested *n, struct nested_loop **out)
{
    struct arena       *a = arena_new(arena_heap(f->arena), f->c->account);
    struct nested_loop *l = ARENA_NEW(a, struct nested_loop);
    status              st;

    *l = (struct nested_loop){.next = f->private->loops,
                              .frame = f,
                              .arena = a,
                              .statement = n,
                              .references = 1,
                              .mark_count = f->private->mark_count};
    n->references++;
    f->private->loops = l;
    if (n->before != NULL)
        st = status_new(ST_INVALID_CURSOR_DEFINITION, "cannot open multi-query plan as cursor");
    else if (statement_is(nested_node(n), STATEMENT_SELECT))
        st = nested_blame(n, open_query(l));
    else
        st = run_to_end(l);
    l->version = catalog_version(f->c->catalog);
    for (size_t i = 0; st_ok(st) && i < l->column_count; i++)
        st = row_layouts_add_type(f->c, a, l->columns[i].type, &l->layouts);
    if (st_ok(st))
        *out = l;
    else
        nested_loop_close(l);
    return st;
}

const struct result_column *nested_loop_columns(const struct nested_loop *l, size_t *count)
{
    *count = l->column_count;
    return l->columns;
}

static const struct batch *copy_batch(struct nested_loop *l, const struct batch *b)
{
    size_t rows = batch_live_count(b);

    if (l->copies == NULL)
        l->copies = arena_new(arena_heap(l->arena), l->frame->c->account);
    arena_reset(l->copies);
    l->batch =
        (struct batch){.rows = rows,
                       .column_count = l->column_count,
                       .columns = ARENA_ARRAY(l->copies, struct column, l->column_count + 1)};
    for (size_t i = 0; i < l->column_count; i++) {
        const struct type *t = type_by_oid(l->columns[i].type);
        struct column     *to = &l->batch.columns[i];

        column_init(to, l->copies, l->columns[i].type, rows);
        to->may_be_null = true;
        for (size_t k = 0; k < rows; k++) {
            size_t at = batch_live_row(b, k);

            to->nulls[k] = b->columns[i].nulls[at];
            if (!to->nulls[k])
                to->values[k] = datum_copy(l->copies, t, b->columns[i].values[at]);
        }
    }
    return &l->batch;
}

/* Rows may point into the transaction's own writes, which the body of the loop changes. */
status nested_loop_next(struct nested_loop *l, const struct batch **out)
{
    const struct batch *b;
    status              st;

    if (l->has_runner) {
        st = execution_next(l->runner.execution, 0, &b);
        if (st_ok(st))
            *out = copy_batch(l, b);
        else
            stop(l);
        return st == STATUS_NO_DATA ? st : nested_blame(l->statement, st);
    }
    if (l->position == l->row_count)
        return STATUS_NO_DATA;
    TRY_RETURN(cursor_rows_get(l->rows, l->position, false, l->row_count - l->position, out));
    l->position += batch_live_count(*out);
    if (l->layouts != NULL)
        *out = copy_batch(l, *out);
    return STATUS_OK;
}

status nested_loop_follow_types(struct nested_loop *l, const struct batch *b, size_t at)
{
    if (l->layouts == NULL || l->version == catalog_version(l->frame->c->catalog))
        return STATUS_OK;
    for (size_t i = 0; i < l->column_count; i++) {
        struct value v = {b->columns[i].values[at], b->columns[i].nulls[at], l->columns[i].type,
                          -1};

        TRY_RETURN(row_layouts_convert(l->frame, l->copies, l->layouts, false, &v));
        b->columns[i].values[at] = v.datum;
    }
    return STATUS_OK;
}

struct nested_loop *nested_loop_ref(struct nested_loop *l)
{
    l->references++;
    return l;
}

uint64_t nested_loop_tell(const struct nested_loop *l, size_t unread)
{
    ASSERT(!l->has_runner && unread <= l->position);
    return l->position - unread;
}

void nested_loop_seek(struct nested_loop *l, uint64_t position)
{
    ASSERT(!l->has_runner && position <= l->row_count);
    l->position = position;
}

/* The current batch is stored too, so that the loop can return to its rows. */
static status hold(struct nested_loop *l)
{
    const struct batch *b;
    status              st = l->batch.rows > 0 ? keep_rows(l, &l->batch) : STATUS_OK;

    l->position = l->row_count;
    while (st_ok(st) && st_ok(st = execution_next(l->runner.execution, 0, &b)))
        st = keep_rows(l, b);
    stop(l);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

status loops_hold(struct frame *f)
{
    for (struct nested_loop *l = f->private->loops; l != NULL; l = l->next)
        if (l->has_runner)
            TRY_RETURN(hold(l));
    return STATUS_OK;
}

void loops_stop(struct frame *f, size_t mark_count)
{
    for (struct nested_loop *l = f->private->loops; l != NULL; l = l->next)
        if (l->mark_count >= mark_count)
            stop(l);
}

void loops_close(struct frame *f)
{
    while (f->private->loops != NULL)
        nested_loop_close(f->private->loops);
}

bool loops_next_access(const struct frame *f, const struct nested_loop **at,
                       const struct query_access **out)
{
    *at = *at == NULL ? f->private->loops : (*at)->next;
    if (*at == NULL)
        return false;
    *out = (*at)->has_runner && (*at)->runner.planned != NULL ? (*at)->runner.planned->query->access
                                                              : NULL;
    return true;
}
