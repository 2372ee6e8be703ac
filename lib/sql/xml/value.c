/* Values of xml: their declaration, whether they are well-formed, and their text and binary
 * forms. */
#include "sql/types/reader.h"
#include "sql/types/text/sql_ascii.h"
#include "sql/types/text/string.h"
#include "sql/xml/library.h"

status xml_error(const char *sqlstate, const char *message)
{
    return status_show_as(status_new(ST_DATA_EXCEPTION, "%s", message), sqlstate);
}

status xml_setting_is(struct sql_context *c, struct arena *a, const char *name, const char *value,
                      bool *out)
{
    const char *now = NULL;

    if (c != NULL && c->setting_get != NULL)
        TRY_RETURN(c->setting_get(c, slice_cstr(name), a, &now));
    *out = now != NULL && strcmp(now, value) == 0;
    return STATUS_OK;
}

/* ---- the declaration ---- */

static bool take_text(slice *text, const char *wanted)
{
    if (!slice_starts_with(*text, slice_cstr(wanted)))
        return false;
    *text = slice_from(*text, strlen(wanted));
    return true;
}

/* Consume white space and then name="value". If it is absent, returns false and leaves *text
 * unchanged. */
static bool take_property(slice *text, const char *name, slice *value)
{
    slice rest = ascii_skip_space(*text);

    if (rest.size == text->size || !take_text(&rest, name) || !read_mark(&rest, '='))
        return false;
    read_spaces(&rest);
    char        quote = read_peek(rest);
    const char *end =
        quote == '"' || quote == '\'' ? memchr(rest.data + 1, quote, rest.size - 1) : NULL;

    if (end == NULL)
        return false;
    *value = slice_make(rest.data + 1, (size_t)(end - rest.data) - 1);
    *text = slice_from(rest, value->size + 2);
    return true;
}

bool xml_take_declaration(slice *text, struct declaration *out)
{
    struct declaration d = {.standalone = STANDALONE_NO_VALUE};
    slice              rest = *text, value;

    *out = d;
    /* <?xml-stylesheet is a processing instruction, not a declaration. */
    if (!take_text(&rest, "<?xml") || !(ascii_is_space(read_peek(rest)) || read_peek(rest) == '?'))
        return true;
    if (!take_property(&rest, "version", &d.version))
        return false;
    (void)take_property(&rest, "encoding", &value);
    if (take_property(&rest, "standalone", &value)) {
        if (!slice_eq_cstr(value, "yes") && !slice_eq_cstr(value, "no"))
            return false;
        d.standalone = value.size == 3 ? STANDALONE_YES : STANDALONE_NO;
    }
    if (!read_mark(&rest, '?') || !read_char(&rest, '>'))
        return false;
    *text = rest;
    *out = d;
    return true;
}

void xml_put_declaration(const struct declaration *d, struct buf *out)
{
    slice version = d->version.data != NULL ? d->version : SLICE_LIT("1.0");

    if (slice_eq_cstr(version, "1.0") && d->standalone == STANDALONE_NO_VALUE)
        return;
    buf_append_cstr(out, "<?xml version=\"");
    buf_append_slice(out, version);
    buf_append_cstr(out, d->standalone == STANDALONE_YES  ? "\" standalone=\"yes\"?>"
                         : d->standalone == STANDALONE_NO ? "\" standalone=\"no\"?>"
                                                          : "\"?>");
}

/* ---- checking ---- */

enum { CHECKING = XML_PARSE_NOENT | XML_PARSE_DTDATTR };

static bool skip_past(slice *text, const char *end)
{
    const char *found = memmem(text->data, text->size, end, strlen(end));

    if (found != NULL)
        *text = slice_from(*text, (size_t)(found - text->data) + strlen(end));
    return found != NULL;
}

/* Only white space, comments and processing instructions may precede a DOCTYPE. */
static bool has_doctype(slice text)
{
    do
        read_spaces(&text);
    while (take_text(&text, "<!--") ? skip_past(&text, "-->")
                                    : take_text(&text, "<?") && skip_past(&text, "?>"));
    return take_text(&text, "<!DOCTYPE");
}

struct check {
    slice text;
    bool  is_document;
};

/* Content is what an element may have inside. Content with a DTD must be a document. */
static void check_task(struct xml_run *run, const void *arg)
{
    const struct check *k = arg;
    slice               text = k->text;
    struct declaration  d;

    if (!k->is_document && !xml_take_declaration(&text, &d))
        xml_fail(run, "2200N", "invalid XML content: invalid XML declaration");
    if (k->is_document || has_doctype(text)) {
        text = k->text;
    } else {
        char *wrapped = xmlMalloc(text.size + strlen("<r></r>"));

        memcpy(wrapped, "<r>", 3);
        if (text.size > 0)
            memcpy(wrapped + 3, text.data, text.size);
        memcpy(wrapped + 3 + text.size, "</r>", 4);
        text = slice_make(wrapped, text.size + strlen("<r></r>"));
    }
    if (xml_read(text, CHECKING, false) == NULL)
        xml_fail(run, k->is_document ? "2200M" : "2200N",
                 k->is_document ? "invalid XML document" : "invalid XML content");
}

static status check(struct sql_context *c, struct arena *a, slice text, bool is_document)
{
    struct xml_task task = {
        .fn = check_task, .arg = &(struct check){text, is_document}, .input_size = text.size};

    TRY_RETURN(sql_ascii_refuse(c, "parsing XML", text));
    task.is_linear = text.size == 0 || memmem(text.data, text.size, "<!DOCTYPE", 9) == NULL;
    return xml_run(c, a, &task, &(slice){0});
}

/* Only an error in the text produces false. Other errors are returned. */
static status is_well_formed(struct fn_call *call, slice text, bool is_document, bool *out)
{
    status st = check(call->context, call->arena, text, is_document);

    *out = st_ok(st);
    if (status_code(st) != ST_DATA_EXCEPTION)
        return st;
    st_clear(st);
    return STATUS_OK;
}

FN(xml_is_well_formed)
{
    bool is_document;

    TRY_RETURN(xml_setting_is(call->context, call->arena, "xmloption", "document", &is_document));
    return is_well_formed(call, args[0].s, is_document, &out->b);
}

FN(xml_is_well_formed_document)
{
    return is_well_formed(call, args[0].s, true, &out->b);
}

FN(xml_is_well_formed_content)
{
    return is_well_formed(call, args[0].s, false, &out->b);
}

FN(xmlparse)
{
    *out = args[0];
    return check(call->context, call->arena, args[0].s, args[1].b);
}

FN(xmlserialize)
{
    bool is_fit = true;

    if (args[1].b)
        TRY_RETURN(is_well_formed(call, args[0].s, true, &is_fit));
    *out = args[0];
    return is_fit ? STATUS_OK : xml_error("2200L", "not an XML document");
}

#define STRICT_SYNTAX(word, type, function)                                                        \
    {                                                                                              \
        .name = (word), .kind = FUNCTION_SCALAR, .volatility = VOLATILITY_IMMUTABLE,               \
        .strict = true, .result_type = (type), .scalar = (function)                                \
    }

const struct function xml_parse = STRICT_SYNTAX("xmlparse", OID_XML, fn_xmlparse);
const struct function xml_serialize = STRICT_SYNTAX("xmlserialize", OID_TEXT, fn_xmlserialize);
const struct function xml_is_document =
    STRICT_SYNTAX("is_document", OID_BOOL, fn_xml_is_well_formed_document);

/* ---- text and binary forms ---- */

status xml_input(struct sql_context *c, struct arena *a, UNUSED const struct type *t, slice text,
                 UNUSED int32_t typmod, datum *out)
{
    bool is_document;

    TRY_RETURN(xml_setting_is(c, a, "xmloption", "document", &is_document));
    TRY_RETURN(check(c, a, text, is_document));
    return arena_try_copy(a, text, &out->s);
}

FN(texttoxml)
{
    return xml_input(call->context, call->arena, NULL, args[0].s, -1, out);
}

/* The declaration is written again without its encoding, which may not be the client's. */
status xml_output(UNUSED struct sql_context *c, UNUSED const struct type *t, datum v,
                  struct buf *out)
{
    size_t             before = out->size;
    struct declaration d;

    if (xml_take_declaration(&v.s, &d)) {
        xml_put_declaration(&d, out);
        if (out->size == before)
            read_char(&v.s, '\n');
    }
    buf_append_slice(out, v.s);
    return STATUS_OK;
}

status xml_receive(struct sql_context *c, struct arena *a, const struct type *t, slice bytes,
                   int32_t typmod, datum *out)
{
    TRY_RETURN(c != NULL && c->env != NULL ? string_check_offloaded(c->env, bytes)
                                           : string_check(bytes));
    return xml_input(c, a, t, bytes, typmod, out);
}

status xml_send(struct sql_context *c, const struct type *t, datum v, struct buf *out)
{
    return xml_output(c, t, v, out);
}
