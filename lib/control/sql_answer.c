#include "control/sql_answer.h"

#include "base/assert.h"
#include "env/store_thread.h"
#include "pgwire/result.h"
#include "sql/catalog/descriptor.h"
#include "sql/types/type.h"

enum {
    ANSWER_SIZE_MAX = 4 << 20,
    ITEM_SIZE = 80, /* cJSON's overhead for a value, besides its text */
    NOTICES_MAX = 100,
    NOTICE_SIZE_MAX = 4096,
};

struct sql_answer {
    struct wire_sink           sink;
    struct wire                wire;
    struct wire_port           port;
    const struct http_request *request;
    struct arena              *scratch;
    size_t                     rows_max, remaining; /* `remaining` in bytes */
    bool                       has_overflowed;      /* a result without `rows_max` is incomplete */
    struct result_sink         encoder;             /* the methods of `sink` that are overridden */
    cJSON                     *results, *notices;
    size_t                     notice_count;

    /* Of the current statement; owned. */
    cJSON *columns, *rows;
    size_t row_count;
    bool   is_truncated;
};

/* ---- messages: this node has written them, so they are well-formed ---- */

static slice take(slice *body, size_t size)
{
    slice part;
    bool  is_there = take_bytes(body, size, &part);

    ASSERT(is_there);
    return part;
}

static slice take_text(slice *body)
{
    slice text = slice_cstr(body->data);

    (void)take(body, text.size + 1);
    return text;
}

/* Read a message's item count, and charge the items to the size limit. False: they do not fit. */
static bool pay(struct sql_answer *x, slice *body, size_t item_size, size_t *count)
{
    size_t size;

    *count = get_u16be(take(body, 2).data);
    size = body->size + (*count + 1) * item_size;
    x->is_truncated |= size > x->remaining;
    x->has_overflowed |= x->is_truncated && x->rows_max == SIZE_MAX;
    if (!x->is_truncated)
        x->remaining -= size;
    return !x->is_truncated;
}

static void begin_result(struct sql_answer *x)
{
    x->columns = cJSON_CreateArray();
    x->rows = cJSON_CreateArray();
    x->row_count = 0;
    x->is_truncated = false;
}

static void on_columns(struct sql_answer *x, slice body)
{
    enum { ORIGIN_SIZE = 6, REST_SIZE = 8 };
    size_t count;

    if (!pay(x, &body, 4 * ITEM_SIZE, &count))
        return;
    while (count-- > 0) {
        cJSON             *o = cJSON_CreateObject();
        uint32_t           oid;
        const struct type *t;

        cJSON_AddItemToObject(o, "name", http_valid_text(take_text(&body)));
        (void)take(&body, ORIGIN_SIZE);
        oid = get_u32be(take(&body, 4).data);
        (void)take(&body, REST_SIZE);
        t = oid < OID_FIRST_USER ? type_by_oid(oid) : NULL;
        http_add_text(o, "type", t != NULL ? t->name : NULL);
        http_add_number(o, "type_oid", oid);
        cJSON_AddItemToArray(x->columns, o);
    }
}

static void on_row(struct sql_answer *x, slice body)
{
    cJSON *row;
    size_t count;

    x->is_truncated |= x->row_count == x->rows_max;
    if (!pay(x, &body, ITEM_SIZE, &count))
        return;
    row = cJSON_CreateArray();
    while (count-- > 0) {
        uint32_t size = get_u32be(take(&body, 4).data);

        cJSON_AddItemToArray(row, size == UINT32_MAX ? cJSON_CreateNull()
                                                     : http_valid_text(take(&body, size)));
    }
    cJSON_AddItemToArray(x->rows, row);
    x->row_count++;
}

/* The size of a request limits the number of results. */
static void on_complete(struct sql_answer *x, slice body)
{
    cJSON *o = cJSON_CreateObject();

    cJSON_AddItemToObject(o, "command", http_valid_text(take_text(&body)));
    cJSON_AddItemToObject(o, "columns", x->columns);
    cJSON_AddItemToObject(o, "rows", x->rows);
    cJSON_AddBoolToObject(o, "truncated", x->is_truncated);
    cJSON_AddItemToArray(x->results, o);
    begin_result(x);
}

static void on_notice(struct sql_answer *x, slice body)
{
    cJSON *o;

    if (x->notice_count++ >= NOTICES_MAX)
        return;
    o = cJSON_CreateObject();
    for (char field; (field = take(&body, 1).data[0]) != '\0';) {
        slice       text = take_text(&body);
        const char *name = field == 'V'   ? "severity"
                           : field == 'C' ? "sqlstate"
                           : field == 'M' ? "message"
                                          : NULL;

        text.size = MIN(text.size, (size_t)NOTICE_SIZE_MAX);
        if (name != NULL)
            cJSON_AddItemToObject(o, name, http_valid_text(text));
    }
    cJSON_AddItemToArray(x->notices, o);
}

static status too_large(void)
{
    return status_hint(
        status_new(ST_LIMIT_EXCEEDED,
                   "the results are larger than the maximum of %d bytes for SQL over HTTP",
                   ANSWER_SIZE_MAX),
        "Ask for fewer rows, use the SQL port, or set \"limit\" to accept the first rows only.");
}

static status on_bytes(struct wire_port *port, slice bytes)
{
    struct sql_answer *x = CONTAINER_OF(port, struct sql_answer, port);
    slice              body;
    char               type;

    while (!x->has_overflowed && wire_take_message(&bytes, &type, &body)) {
        if (type == 'T')
            on_columns(x, body);
        else if (type == 'D')
            on_row(x, body);
        else if (type == 'C')
            on_complete(x, body);
        else if (type == 'N')
            on_notice(x, body);
    }
    return x->has_overflowed ? too_large() : STATUS_OK;
}

/* ---- the sink ---- */

static status refuse_copy(struct result_sink *k, enum copy_format format, size_t column_count)
{
    (void)k, (void)format, (void)column_count;
    return status_hint(status_new(ST_FEATURE_NOT_SUPPORTED, "COPY is not supported over HTTP"),
                       "Use the SQL port.");
}

/* A statement whose result does not fit must fail before its transaction commits. A flush rules out
 * a retry, so it waits until the output might not fit: no byte of it costs more than ITEM_SIZE. */
static status check_size(struct sql_answer *x)
{
    return x->rows_max == SIZE_MAX && x->wire.out.size > x->remaining / ITEM_SIZE
               ? wire_flush(&x->wire)
               : STATUS_OK;
}

static status describe(struct result_sink *k, const struct result_column *columns, size_t count,
                       const int16_t *formats)
{
    struct sql_answer *x = CONTAINER_OF(k, struct sql_answer, sink.base);

    TRY_RETURN(x->encoder.describe(k, columns, count, formats));
    return check_size(x);
}

static status rows(struct result_sink *k, struct sql_context *c, const struct batch *b,
                   const int16_t *formats)
{
    struct sql_answer *x = CONTAINER_OF(k, struct sql_answer, sink.base);

    TRY_RETURN(x->encoder.rows(k, c, b, formats));
    return check_size(x);
}

STORE_THREAD_CALL_SYNC(bool, http_is_gone, (const struct http_request *, request));

static bool is_gone(struct result_sink *k)
{
    return VIA_STORE_THREAD(http_is_gone)(CONTAINER_OF(k, struct sql_answer, sink.base)->request);
}

struct sql_answer *sql_answer_new(struct call *c, size_t rows_max)
{
    struct sql_answer *x = ARENA_NEW(c->arena, struct sql_answer);

    x->port.write = on_bytes;
    x->request = c->request;
    x->scratch = arena_new(arena_heap(c->arena), NULL);
    x->rows_max = rows_max;
    x->remaining = ANSWER_SIZE_MAX;
    x->results = cJSON_AddArrayToObject(c->answer, "results");
    x->notices = cJSON_AddArrayToObject(c->answer, "notices");
    wire_init(&x->wire, NULL, arena_heap(c->arena));
    x->wire.port = &x->port;
    wire_sink_init(&x->sink, &x->wire, x->scratch);
    x->sink.base.copy_in_begin = x->sink.base.copy_out_begin = refuse_copy;
    x->encoder = x->sink.base;
    x->sink.base.describe = describe;
    x->sink.base.rows = rows;
    x->sink.base.is_gone = is_gone;
    begin_result(x);
    return x;
}

struct result_sink *sql_answer_sink(struct sql_answer *x)
{
    return &x->sink.base;
}

void sql_answer_charge_to(struct sql_answer *x, struct mem_account *account)
{
    wire_charge_to(&x->wire, account);
}

void sql_answer_recode(struct sql_answer *x, const struct recoder *r)
{
    x->wire.recoder = r;
}

void sql_answer_end(struct sql_answer *x)
{
    wire_abandon(&x->wire);
    st_clear(wire_flush(&x->wire));
    wire_sink_deinit(&x->sink);
    wire_deinit(&x->wire);
    arena_free(x->scratch);
    cJSON_Delete(x->columns);
    cJSON_Delete(x->rows);
}
