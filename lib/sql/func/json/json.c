/* Functions that inspect json (PostgreSQL 15, section 9.16.1). Each one parses the text again.
 * Parts are returned as they were written, and the last of duplicate keys wins. */
#include "sql/func/json/json.h"

#include "base/ascii.h"
#include "sql/types/container/array.h"
#include "sql/types/ops.h"

bool json_step_position(slice step, int32_t *out)
{
    int64_t v;
    bool    overflow;

    if (!type_parse_int64(step, &v, &overflow) || v < INT32_MIN || v > INT32_MAX ||
        step.data[step.size - 1] <= ' ')
        return false;
    *out = (int32_t)v;
    return true;
}

status json_return_text(struct fn_call *call, slice json, datum *out, bool *null)
{
    enum json_event first = json_first_event(json);

    *null = first == JSON_NULL;
    out->s = json;
    return first == JSON_STRING ? json_unquoted(call->arena, json, &out->s) : STATUS_OK;
}

/* Read the first event. As in PostgreSQL, an escape that text cannot represent is an error anywhere
 * in the document, so callers read to the end. */
static status open_json(struct fn_call *call, slice json, bool decodes, struct json_reader *r,
                        enum json_event *first)
{
    json_reader_init(r, call->context, json, decodes);
    return json_read(r, first);
}

static status count_items(struct fn_call *call, slice json, int64_t *out)
{
    struct json_reader r;
    struct json_item   item;
    enum json_event    first;
    status             st;

    TRY_RETURN(open_json(call, json, false, &r, &first));
    for (*out = 0; st_ok(st = json_read_item(&r, &item));)
        ++*out;
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* ---- paths ---- */

struct step {
    bool    names_key, names_position;
    slice   key;
    int32_t position; /* negative: from the end */
};

static status is_key(struct fn_call *call, slice token, slice key, bool *out)
{
    slice content = SLICE_EMPTY;

    *out = token.size >= key.size + 2;
    if (*out)
        TRY_RETURN(json_unquoted(call->arena, token, &content));
    *out = *out && slice_eq(content, key);
    return STATUS_OK;
}

/* Leaves *found unchanged if the path does not exist. */
static status follow(struct fn_call *call, slice json, const struct step *steps, size_t count,
                     slice *found)
{
    struct json_reader r;
    struct json_item   item;
    enum json_event    first;
    int64_t            wanted = -1;
    status             st;

    if (count == 0) {
        *found = json;
        return STATUS_OK;
    }
    TRY_RETURN(sql_check_stack(call->context));
    TRY_RETURN(open_json(call, json, true, &r, &first));
    if (first < JSON_OPEN_ARRAY)
        return STATUS_OK;
    if (first == JSON_OPEN_ARRAY && steps->names_position) {
        wanted = 0;
        if (steps->position < 0)
            TRY_RETURN(count_items(call, json, &wanted));
        wanted += steps->position;
    }
    for (int64_t i = 0; st_ok(st = json_read_item(&r, &item)); i++) {
        bool matches = i == wanted;

        if (first == JSON_OPEN_OBJECT && steps->names_key)
            TRY_RETURN(is_key(call, item.key, steps->key, &matches));
        if (matches)
            TRY_RETURN(follow(call, item.value, steps + 1, count - 1, found));
    }
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status extract(struct fn_call *call, slice json, const struct step *steps, size_t count,
                      datum *out, bool *null)
{
    slice found = SLICE_EMPTY;

    if (count == 0)
        TRY_RETURN(json_check(call->context, json, true));
    TRY_RETURN(follow(call, ascii_trim(json), steps, count, &found));
    *null = found.size == 0;
    out->s = found;
    return *null || call->fn->result_type != OID_TEXT ? STATUS_OK
                                                      : json_return_text(call, found, out, null);
}

/* These three also serve as their _text forms. */

FN(json_object_field)
{
    return extract(call, args[0].s, &(struct step){.names_key = true, .key = args[1].s}, 1, out,
                   null);
}

FN(json_array_element)
{
    struct step step = {.names_position = true, .position = (int32_t)args[1].i};

    return extract(call, args[0].s, &step, 1, out, null);
}

FN(json_extract_path)
{
    struct array_view path;
    struct step      *steps;
    size_t            count = 0;
    datum             key;
    void             *memory;

    TRY_RETURN(array_open(args[1].s, &path));
    TRY_RETURN(arena_try_alloc(call->arena, path.count * sizeof *steps, &memory));
    for (steps = memory; array_next(&path, &key, null); count++) {
        if (*null)
            return STATUS_OK;
        steps[count] = (struct step){.names_key = true, .key = key.s};
        steps[count].names_position = json_step_position(key.s, &steps[count].position);
        TRY_RETURN(fn_work(call, 1));
    }
    return extract(call, args[0].s, steps, count, out, null);
}

/* ---- whole values ---- */

enum jsonb_kind json_kind(slice json)
{
    static const enum jsonb_kind kinds[] = {
        [JSON_NULL] = JSONB_NULL,         [JSON_STRING] = JSONB_STRING,
        [JSON_NUMBER] = JSONB_NUMBER,     [JSON_FALSE] = JSONB_BOOL,
        [JSON_TRUE] = JSONB_BOOL,         [JSON_OPEN_ARRAY] = JSONB_ARRAY,
        [JSON_OPEN_OBJECT] = JSONB_OBJECT};

    return kinds[json_first_event(json)];
}

FN(json_typeof)
{
    out->s = slice_cstr(jsonb_kind_name(json_kind(args[0].s)));
    return STATUS_OK;
}

FN(json_array_length)
{
    enum json_event first = json_first_event(args[0].s);

    if (first != JSON_OPEN_ARRAY)
        return JSON_REFUSE("cannot get array length of a %s",
                           first == JSON_OPEN_OBJECT ? "non-array" : "scalar");
    return count_items(call, args[0].s, &out->i);
}

/* Strings are written in canonical form, regardless of their original escapes. */
static void append_token(slice token, struct buf *out)
{
    struct buf content SCOPED(buf);

    buf_init_like(&content, out);
    if (token.data[0] != '"') {
        buf_append_slice(out, token);
        return;
    }
    json_unquote(token, &content);
    json_quote(buf_slice(&content), out);
}

FN(json_strip_nulls)
{
    struct buf text    SCOPED(buf);
    struct json_reader r;
    enum json_event    event;
    bool               follows_value = false;

    buf_init_in(&text, call->arena);
    json_reader_init(&r, call->context, args[0].s, true);
    for (;;) {
        slice key = SLICE_EMPTY;

        TRY_RETURN(json_read(&r, &event));
        if (event == JSON_END)
            return fn_return_text(call, buf_slice(&text), out);
        if (event == JSON_KEY) {
            key = r.token;
            TRY_RETURN(json_read(&r, &event));
            if (event == JSON_NULL)
                continue;
        }
        if (event == JSON_NULL && text.size > 0 && call->arg_count > 1 && args[1].b)
            continue; /* an element of an array */
        if (follows_value && event <= JSON_OPEN_OBJECT)
            buf_put_u8(&text, ',');
        if (key.size > 0) {
            append_token(key, &text);
            buf_put_u8(&text, ':');
        }
        append_token(r.token, &text);
        follows_value = event != JSON_OPEN_ARRAY && event != JSON_OPEN_OBJECT;
    }
}

/* ---- sets ---- */

static status next_item(struct fn_call *call, void **cursor, slice json, bool decodes,
                        struct json_item *out)
{
    enum json_event first;

    if (*cursor == NULL) {
        *cursor = arena_alloc(call->call_arena, sizeof(struct json_reader));
        TRY_RETURN(open_json(call, json, decodes, *cursor, &first));
    }
    return json_read_item(*cursor, out);
}

FN_SET(json_object_keys)
{
    enum json_event  first = json_first_event(args[0].s);
    struct json_item item;

    if (first != JSON_OPEN_OBJECT)
        return JSON_REFUSE("cannot call json_object_keys on %s",
                           first == JSON_OPEN_ARRAY ? "an array" : "a scalar");
    TRY_RETURN(next_item(call, cursor, args[0].s, true, &item));
    return json_unquoted(call->arena, item.key, &out->s);
}

/* Also json_each_text. */
FN_SET(json_each)
{
    enum json_event  first = json_first_event(args[0].s);
    struct json_item item;

    if (first != JSON_OPEN_OBJECT)
        return JSON_REFUSE("cannot deconstruct %s",
                           first == JSON_OPEN_ARRAY ? "an array as an object" : "a scalar");
    TRY_RETURN(next_item(call, cursor, args[0].s, true, &item));
    TRY_RETURN(json_unquoted(call->arena, item.key, &out[0].s));
    out[1].s = item.value;
    return call->fn->column_types[1] == OID_TEXT
               ? json_return_text(call, item.value, &out[1], &out_nulls[1])
               : STATUS_OK;
}

/* Also json_array_elements_text. */
FN_SET(json_array_elements)
{
    enum json_event  first = json_first_event(args[0].s);
    bool             as_text = call->fn->result_type == OID_TEXT;
    struct json_item item;

    if (first != JSON_OPEN_ARRAY)
        return JSON_REFUSE("cannot call %s on a %s", call->fn->name,
                           first == JSON_OPEN_OBJECT ? "non-array" : "scalar");
    TRY_RETURN(next_item(call, cursor, args[0].s, as_text, &item));
    out->s = item.value;
    return as_text ? json_return_text(call, item.value, out, out_nulls) : STATUS_OK;
}
