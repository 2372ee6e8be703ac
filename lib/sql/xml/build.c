/* Building XML from SQL values: XMLELEMENT, XMLCONCAT and similar constructs. */
#include <libxml/chvalid.h>
#include <openssl/evp.h>

#include "base/utf8.h"
#include "sql/func/text/text.h"
#include "sql/types/container/array.h"
#include "sql/types/reader.h"
#include "sql/xml/internal.h"

/* ---- names ---- */

static bool is_name_character(uint32_t c, bool is_first)
{
    if (xmlIsBaseCharQ(c) || xmlIsIdeographicQ(c) || c == '_')
        return true;
    return !is_first && (xmlIsDigitQ(c) || c == '.' || c == '-' || c == ':' || xmlIsCombiningQ(c) ||
                         xmlIsExtenderQ(c));
}

const char *xml_name_of(struct arena *a, const char *identifier, bool is_implied)
{
    SCOPED(buf) struct buf name = {.heap = arena_heap(a)};
    slice                  rest = slice_cstr(identifier);
    uint32_t               c;

    for (bool is_first = true; utf8_take(&rest, &c); is_first = false) {
        bool is_reserved = c == ':' || (is_first && strncasecmp(identifier, "xml", 3) == 0);

        if (!is_name_character(c, is_first) || (c == '_' && read_peek(rest) == 'x') ||
            (is_implied && is_reserved))
            buf_printf(&name, "_x%04X_", c);
        else
            buf_advance(&name, utf8_put(buf_reserve(&name, 4), c));
    }
    return arena_cstr(a, buf_slice(&name));
}

const char *xml_identifier_of(struct arena *a, slice name)
{
    SCOPED(buf) struct buf identifier = {.heap = arena_heap(a)};

    while (name.size > 0) {
        slice    rest = name;
        uint64_t c;

        if (read_char(&rest, '_') && read_char(&rest, 'x') && read_hex(&rest, 6, &c) &&
            read_char(&rest, '_')) {
            buf_advance(&identifier, utf8_put(buf_reserve(&identifier, 4), (uint32_t)c));
            name = rest;
        } else {
            buf_put_u8(&identifier, (uint8_t)name.data[0]);
            name = slice_from(name, 1);
        }
    }
    return arena_cstr(a, buf_slice(&identifier));
}

/* ---- values ---- */

void xml_put_escaped(slice text, struct buf *out)
{
    for (size_t i = 0; i < text.size; i++) {
        char c = text.data[i];

        if (c == '&' || c == '<' || c == '>' || c == '\r')
            buf_append_cstr(out, c == '&'   ? "&amp;"
                                 : c == '<' ? "&lt;"
                                 : c == '>' ? "&gt;"
                                            : "&#x0d;");
        else
            buf_put_u8(out, (uint8_t)c);
        mem_account_step(out->account, i);
    }
}

static status put_attribute_text(struct fn_call *call, slice text, struct buf *out)
{
    for (uint32_t c; utf8_take(&text, &c);) {
        if (c == '&' || c == '<' || c == '>' || c == '"')
            buf_append_cstr(out, c == '&'   ? "&amp;"
                                 : c == '<' ? "&lt;"
                                 : c == '>' ? "&gt;"
                                            : "&quot;");
        else if (c == '\n' || c == '\r' || c == '\t')
            buf_printf(out, "&#%u;", c);
        else if (c >= 0x80)
            buf_printf(out, "&#x%X;", c);
        else
            buf_put_u8(out, (uint8_t)c);
        TRY_RETURN(fn_work(call, 1));
    }
    return STATUS_OK;
}

static status put_bytes(struct fn_call *call, slice bytes, struct buf *out)
{
    enum { BYTES_PER_LINE = 54 };
    bool is_hex;

    TRY_RETURN(xml_setting_is(call->context, call->arena, "xmlbinary", "hex", &is_hex));
    for (slice line;
         bytes.size > 0 && take_bytes(&bytes, MIN(bytes.size, BYTES_PER_LINE), &line);) {
        unsigned char text[BYTES_PER_LINE / 3 * 4 + 1];

        for (size_t i = 0; is_hex && i < line.size; i++)
            buf_printf(out, "%02X", (uint8_t)line.data[i]);
        if (!is_hex) {
            buf_append(
                out, text,
                (size_t)EVP_EncodeBlock(text, (const unsigned char *)line.data, (int)line.size));
            buf_append_cstr(out, bytes.size > 0 ? "\r\n" : "");
        }
        TRY_RETURN(fn_work(call, line.size));
    }
    return STATUS_OK;
}

/* Uses the XML Schema format, regardless of DateStyle. */
static status put_time(const struct fn_call *call, const struct type *t, datum v, struct buf *out)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(call->arena)};
    struct sql_context     iso = *call->context;

    iso.settings.date_style = DATE_STYLE_ISO;
    sql_record_effects(call->context, t->oid == OID_TIMESTAMPTZ ? EFFECT_SETTINGS : 0);
    TRY_RETURN(t->output(&iso, t, v, &text));
    const char *all = buf_cstr(&text), *clock = t->oid != OID_DATE ? strchr(all, ' ') : NULL;

    if (strstr(all, "infinity") != NULL)
        return status_detail(status_new(ST_DATETIME_OVERFLOW, "%s out of range",
                                        t->oid == OID_DATE ? "date" : "timestamp"),
                             "XML does not support infinite values.");
    if (clock == NULL) {
        buf_append_cstr(out, all);
        return STATUS_OK;
    }
    int         size = (int)strcspn(clock + 1, " ");
    const char *era = clock + 1 + size;

    buf_printf(out, "%.*sT%.*s%s%s", (int)(clock - all), all, size, clock + 1,
               t->oid == OID_TIMESTAMPTZ && era[-3] != ':' ? ":00" : "", era);
    return STATUS_OK;
}

static status put_value(struct fn_call *call, uint32_t type, datum v, bool escapes,
                        struct buf *out);

static status put_elements(struct fn_call *call, slice array, struct buf *out)
{
    struct array_view view;
    datum             v;
    bool              is_null;

    TRY_RETURN(array_open(array, &view));
    while (array_next(&view, &v, &is_null)) {
        if (is_null)
            continue;
        buf_append_cstr(out, "<element>");
        TRY_RETURN(put_value(call, view.element->oid, v, true, out));
        buf_append_cstr(out, "</element>");
        TRY_RETURN(fn_work(call, 16));
    }
    return STATUS_OK;
}

static status put_value(struct fn_call *call, uint32_t type, datum v, bool escapes, struct buf *out)
{
    const struct type *t = type_base(type_by_oid(type));
    slice              text;

    if (t->element_oid != 0)
        return put_elements(call, v.s, out);
    if (t->oid == OID_DATE || t->oid == OID_TIMESTAMP || t->oid == OID_TIMESTAMPTZ)
        return put_time(call, t, v, out);
    if (t->oid == OID_BYTEA)
        return put_bytes(call, v.s, out);
    if (t->oid == OID_BOOL)
        text = slice_cstr(v.b ? "true" : "false");
    else
        TRY_RETURN(text_of_value(call, t->oid, v, &text));
    if (escapes && t->oid != OID_XML)
        xml_put_escaped(text, out);
    else
        buf_append_slice(out, text);
    return STATUS_OK;
}

status xml_put_value(struct fn_call *call, uint32_t type, datum v, struct buf *out)
{
    return put_value(call, type, v, true, out);
}

static status return_built(struct fn_call *call, const struct buf *built, datum *out)
{
    TRY_RETURN(mem_account_check(built->account));
    return fn_return_text(call, buf_slice(built), out);
}

/* ---- elements ---- */

static status put_attribute(struct fn_call *call, const datum *args, size_t at, struct buf *out)
{
    struct buf value SCOPED(buf);

    buf_init_in(&value, call->arena);
    TRY_RETURN(put_value(call, call->arg_types[at + 1], args[at + 1], false, &value));
    buf_printf(out, " %.*s=\"", SLICE_FMT(args[at].s));
    TRY_RETURN(put_attribute_text(call, buf_slice(&value), out));
    buf_put_u8(out, '"');
    return STATUS_OK;
}

FN(xmlelement)
{
    size_t           content = 2 + 2 * (size_t)args[1].i;
    bool             is_empty = true;
    struct buf built SCOPED(buf);

    buf_init_in(&built, call->arena);
    buf_printf(&built, "<%.*s", SLICE_FMT(args[0].s));
    for (size_t i = 2; i < content; i += 2)
        if (!nulls[i + 1])
            TRY_RETURN(put_attribute(call, args, i, &built));
    for (size_t i = content; i < call->arg_count; i++) {
        if (nulls[i])
            continue;
        buf_append_cstr(&built, is_empty ? ">" : "");
        is_empty = false;
        TRY_RETURN(put_value(call, call->arg_types[i], args[i], true, &built));
    }
    if (is_empty)
        buf_append_cstr(&built, "/>");
    else
        buf_printf(&built, "</%.*s>", SLICE_FMT(args[0].s));
    return return_built(call, &built, out);
}

FN(xmlforest)
{
    struct buf built SCOPED(buf);

    buf_init_in(&built, call->arena);
    for (size_t i = 0; i < call->arg_count; i += 2) {
        if (nulls[i + 1])
            continue;
        buf_printf(&built, "<%.*s>", SLICE_FMT(args[i].s));
        TRY_RETURN(put_value(call, call->arg_types[i + 1], args[i + 1], true, &built));
        buf_printf(&built, "</%.*s>", SLICE_FMT(args[i].s));
    }
    *null = built.size == 0;
    return return_built(call, &built, out);
}

/* ---- comments, instructions and declarations ---- */

static bool contains(slice text, const char *part)
{
    return text.size > 0 && memmem(text.data, text.size, part, strlen(part)) != NULL;
}

FN(xmlcomment)
{
    slice text = args[0].s;

    if (contains(text, "--") || (text.size > 0 && text.data[text.size - 1] == '-'))
        return xml_error("2200S", "invalid XML comment");
    TRY_RETURN(text_join(call, SLICE_LIT("<!--"), text, &text));
    return text_join(call, text, SLICE_LIT("-->"), &out->s);
}

FN(xmltext)
{
    struct buf built SCOPED(buf);

    buf_init_in(&built, call->arena);
    for (const char *c = args[0].s.data; c < args[0].s.data + args[0].s.size; c++) {
        if (*c == '"' || *c == '\r')
            buf_append_cstr(&built, *c == '"' ? "&quot;" : "&#13;");
        else
            xml_put_escaped(slice_make(c, 1), &built);
        TRY_RETURN(fn_work(call, 1));
    }
    return fn_return_text(call, buf_slice(&built), out);
}

FN(xmlpi)
{
    struct buf built SCOPED(buf);

    buf_init_in(&built, call->arena);
    if (ascii_eq_any_case(args[0].s, "xml"))
        return status_detail(status_new(ST_SYNTAX_ERROR, "invalid XML processing instruction"),
                             "XML processing instruction target name cannot be \"%.*s\".",
                             SLICE_FMT(args[0].s));
    *null = call->arg_count > 1 && nulls[1];
    buf_printf(&built, "<?%.*s", SLICE_FMT(args[0].s));
    if (call->arg_count > 1 && !nulls[1]) {
        slice text = args[1].s;

        if (contains(text, "?>"))
            return status_detail(xml_error("2200T", "invalid XML processing instruction"),
                                 "XML processing instruction cannot contain \"?>\".");
        while (read_peek(text) == ' ')
            text = slice_from(text, 1);
        buf_put_u8(&built, ' ');
        buf_append_slice(&built, text);
    }
    buf_append_cstr(&built, "?>");
    return return_built(call, &built, out);
}

static status return_declared(struct fn_call *call, const struct declaration *d, slice content,
                              datum *out)
{
    struct buf built SCOPED(buf);

    buf_init_in(&built, call->arena);
    xml_put_declaration(d, &built);
    buf_append_slice(&built, content);
    return return_built(call, &built, out);
}

FN(xmlroot)
{
    slice              content = args[0].s;
    struct declaration d;

    *null = nulls[0];
    if (*null)
        return STATUS_OK;
    (void)xml_take_declaration(&content, &d);
    d.version = nulls[1] ? (slice){0} : slice_cstr(arena_cstr(call->arena, args[1].s));
    if (args[2].i != STANDALONE_OMITTED)
        d.standalone = (enum xml_standalone)args[2].i;
    return return_declared(call, &d, content, out);
}

/* ---- joining ---- */

/* Values without their declarations, and the declaration that all of them agree on. */
struct joined {
    bool               has_any;
    struct declaration common;
    char              *text;
    size_t             size, capacity;
};

static status join(struct fn_call *call, void *state, const datum *args, const bool *nulls)
{
    struct joined     *j = state;
    slice              content = args[0].s;
    struct declaration d;

    if (nulls[0])
        return STATUS_OK;
    (void)xml_take_declaration(&content, &d);
    if (!j->has_any) {
        j->common = d;
        if (d.version.data != NULL)
            j->common.version = slice_cstr(arena_cstr(call->arena, d.version));
    }
    j->has_any = true;
    if (d.version.data == NULL || !slice_eq(d.version, j->common.version))
        j->common.version = (slice){0};
    j->common.standalone = MAX(j->common.standalone, d.standalone);
    if (j->size + content.size > j->capacity) {
        void *larger;

        TRY_RETURN(arena_try_alloc(call->arena, 2 * j->size + content.size, &larger));
        if (j->size > 0)
            mem_account_copy(arena_account(call->arena), larger, j->text, j->size);
        j->text = larger;
        j->capacity = 2 * j->size + content.size;
    }
    if (content.size > 0)
        mem_account_copy(arena_account(call->arena), j->text + j->size, content.data, content.size);
    j->size += content.size;
    return STATUS_OK;
}

static status finish_joining(struct fn_call *call, void *state, datum *out, bool *null)
{
    const struct joined *j = state;

    *null = !j->has_any;
    return *null ? STATUS_OK : return_declared(call, &j->common, slice_make(j->text, j->size), out);
}

AGGREGATE(xmlagg) = {
    .state_size = sizeof(struct joined),
    .update = join,
    .finish = finish_joining,
};

FN(xmlconcat)
{
    struct joined j = {0};

    for (size_t i = 0; i < call->arg_count; i++)
        TRY_RETURN(join(call, &j, &args[i], &nulls[i]));
    return finish_joining(call, &j, out, null);
}

/* An element is stable, because the text of a value may depend on settings. */
#define SYNTAX(word, how, function)                                                                \
    {                                                                                              \
        .name = (word), .kind = FUNCTION_SCALAR, .volatility = (how), .result_type = OID_XML,      \
        .scalar = (function)                                                                       \
    }

const struct function xml_concat = SYNTAX("xmlconcat", VOLATILITY_IMMUTABLE, fn_xmlconcat);
const struct function xml_element = SYNTAX("xmlelement", VOLATILITY_STABLE, fn_xmlelement);
const struct function xml_forest = SYNTAX("xmlforest", VOLATILITY_STABLE, fn_xmlforest);
const struct function xml_instruction = SYNTAX("xmlpi", VOLATILITY_IMMUTABLE, fn_xmlpi);
const struct function xml_root = SYNTAX("xmlroot", VOLATILITY_IMMUTABLE, fn_xmlroot);
