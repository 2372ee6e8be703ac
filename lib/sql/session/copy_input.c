#include "sql/session/copy_input.h"

#include "env/file.h"
#include "kv/kv.h"
#include "sql/exec/cursor_rows.h"
#include "sql/knobs.h"
#include "sql/session/session_internal.h"
#include "sql/types/type.h"

enum {
    UNCHECKED_SIZE = 16 << 20, /* bytes between two checks of the disk */
    FREE_FACTOR = 8,           /* the load itself needs the disk more */
};

struct copy_input {
    struct result_sink  sink;
    struct sql_session *s;
    struct cursor_rows *pieces; /* NULL: some data was not kept */
    struct buf          last;   /* the data after them */
    uint64_t            count, position, size;
    size_t              mark;
    bool                has_begun, has_ended;
};

static struct copy_input *input_of(struct result_sink *k)
{
    return CONTAINER_OF(k, struct copy_input, sink);
}

static bool has_space(const struct copy_input *in)
{
    const struct sql_context *c = &in->s->context;
    uint64_t                  available = 0, size;

    if (in->size / UNCHECKED_SIZE == (in->size - in->last.size) / UNCHECKED_SIZE ||
        c->temp.used == 0)
        return true;
    st_clear(env_disk_space(c->env, c->temp.dir, &available, &size));
    return available / FREE_FACTOR > in->size;
}

static void stop_keeping(struct copy_input *in)
{
    cursor_rows_free(in->pieces);
    in->pieces = NULL;
}

/* A single node loses no locks. Asking takes a call between threads, which a small COPY is spared. */
static bool is_worth_keeping(const struct copy_input *in)
{
    uint64_t peer;

    return in->count > 1 || kv_nodes(txn_system_kv(in->s->server->txns), &peer, 1) > 0;
}

static void keep_last(struct copy_input *in)
{
    datum         value = {.s = buf_slice(&in->last)};
    struct column column = {.type = OID_BYTEA, .values = &value, .nulls = &(bool){false}};
    status        st;

    in->size += in->last.size;
    st = cursor_rows_add(in->pieces,
                         &(struct batch){.rows = 1, .column_count = 1, .columns = &column});
    in->position = ++in->count;
    if (!st_ok(st) || !is_worth_keeping(in) || !has_space(in))
        stop_keeping(in);
    st_clear(st);
    buf_reset(&in->last);
}

static status begin(struct result_sink *k, enum copy_format format, size_t column_count)
{
    struct copy_input  *in = input_of(k);
    struct result_sink *client = in->s->sink;

    in->position = 0;
    if (in->has_begun)
        return STATUS_OK;
    in->has_begun = true;
    TRY_RETURN(client->copy_in_begin(client, format, column_count));
    in->mark = client->mark(client);
    return STATUS_OK;
}

static status next_chunk(struct result_sink *k, slice *out)
{
    struct copy_input  *in = input_of(k);
    const struct batch *b;
    status              st;

    if (in->position < in->count) {
        TRY_RETURN(cursor_rows_get(in->pieces, in->position++, false, 1, &b));
        *out = b->columns[0].values[0].s;
        return STATUS_OK;
    }
    if (in->has_ended)
        return STATUS_NO_DATA;
    st = in->s->sink->copy_in_read(in->s->sink, out);
    in->has_ended = !st_ok(st);
    if (in->has_ended && st != STATUS_NO_DATA)
        stop_keeping(in); /* a conflict may replace this error, and a retry would commit a part */
    for (slice rest = st_ok(st) ? *out : SLICE_EMPTY; rest.size > 0 && in->pieces != NULL;) {
        size_t size = MIN(rest.size, KNOB(COPY_PIECE_SIZE) - in->last.size);

        buf_append(&in->last, rest.data, size);
        rest = slice_from(rest, size);
        if (KNOB_REACHED(in->last.size, COPY_PIECE_SIZE))
            keep_last(in);
    }
    return st;
}

struct copy_input *copy_input_new(struct sql_session *s)
{
    struct sql_context *c = &s->context;
    struct copy_input  *in;

    if (c->temp.dir == NULL || c->temp.size_max != 0)
        return NULL;
    in = heap_must_alloc(s->heap, 1, sizeof *in);
    *in = (struct copy_input){
        .sink = {.copy_in_begin = begin, .copy_in_read = next_chunk},
        .s = s,
        .pieces = cursor_rows_new(c, &(struct result_column){.type = OID_BYTEA, .typmod = -1}, 1),
        .last.heap = s->heap};
    return in;
}

void copy_input_free(struct copy_input *in)
{
    if (in == NULL)
        return;
    cursor_rows_free(in->pieces);
    buf_deinit(&in->last);
    heap_free(in);
}

struct result_sink *copy_input_sink(struct copy_input *in)
{
    return &in->sink;
}

bool copy_input_may_repeat(struct copy_input *in, size_t *mark)
{
    if (in->pieces != NULL && in->last.size > 0)
        keep_last(in);
    if (in->has_begun)
        *mark = in->mark;
    return in->pieces != NULL;
}
