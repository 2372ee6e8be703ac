#include "sql/explain/document.h"

#include "base/format.h"

/* ---- texts ---- */

static void put_xml_text(struct buf *out, const char *s)
{
    for (; *s != '\0'; s++) {
        if (*s == '&' || *s == '<' || *s == '>')
            buf_append_cstr(out, *s == '&' ? "&amp;" : *s == '<' ? "&lt;" : "&gt;");
        else if (*s == '\r')
            buf_append_cstr(out, "&#x0d;");
        else
            buf_put_u8(out, (uint8_t)*s);
    }
}

static void put_tag(struct buf *out, const char *opening, const char *name)
{
    buf_append_cstr(out, opening);
    for (; *name != '\0'; name++)
        buf_put_u8(out, *name == ' ' ? '-' : (uint8_t)*name);
    buf_put_u8(out, '>');
}

/* ---- fields ---- */

static void new_line(struct document *d)
{
    if (!d->same_line)
        buf_printf(d->out, "\n%*s", 2 * d->depth, "");
    d->same_line = false;
}

/* All that stands before the value. */
static void begin_field(struct document *d, const char *name, const char *kind)
{
    if (d->format == EXPLAIN_JSON && !d->is_empty)
        buf_put_u8(d->out, ',');
    d->is_empty = false;
    new_line(d);
    if (d->format == EXPLAIN_XML)
        put_tag(d->out, "<", name != NULL ? name : kind);
    else if (name != NULL)
        buf_printf(d->out, d->format == EXPLAIN_JSON ? "\"%s\": " : "%s: ", name);
    else if (d->format == EXPLAIN_YAML)
        buf_append_cstr(d->out, "- ");
}

static void end_field(struct document *d, const char *name)
{
    if (d->format == EXPLAIN_XML)
        put_tag(d->out, "</", name);
}

struct group document_open(struct document *d, const char *name, const char *kind, char bracket)
{
    begin_field(d, name, kind);
    if (d->format == EXPLAIN_JSON)
        buf_put_u8(d->out, (uint8_t)bracket);
    d->same_line = d->format == EXPLAIN_YAML && name == NULL;
    d->is_empty = true;
    d->depth++;
    return (struct group){name != NULL ? name : kind, bracket};
}

void document_close(struct document *d, struct group g)
{
    d->depth--;
    d->is_empty = d->same_line = false;
    if (d->format == EXPLAIN_YAML)
        return;
    new_line(d);
    if (d->format == EXPLAIN_JSON)
        buf_put_u8(d->out, g.bracket == '{' ? '}' : ']');
    end_field(d, g.tag);
}

struct group document_begin(struct document *d, struct buf *out, enum explain_format format)
{
    *d = (struct document){.out = out,
                           .format = format,
                           .depth = format != EXPLAIN_YAML,
                           .is_empty = true,
                           .same_line = format == EXPLAIN_YAML};
    if (format == EXPLAIN_JSON)
        buf_put_u8(out, '[');
    else if (format == EXPLAIN_XML)
        buf_append_cstr(out, "<explain xmlns=\"http://www.postgresql.org/2009/explain\">");
    return document_open(d, NULL, "Query", '{');
}

void document_end(struct document *d, struct group query)
{
    document_close(d, query);
    document_close(d, (struct group){"explain", '['});
}

void document_string(struct document *d, const char *name, const char *value)
{
    begin_field(d, name, "Item");
    if (d->format == EXPLAIN_XML)
        put_xml_text(d->out, value);
    else /* YAML reads the strings of JSON */
        json_quote(slice_cstr(value), d->out);
    end_field(d, name != NULL ? name : "Item");
}

void document_bool(struct document *d, const char *name, bool value)
{
    begin_field(d, name, NULL);
    buf_append_cstr(d->out, value ? "true" : "false");
    end_field(d, name);
}

void document_number(struct document *d, const char *name, double value, int digits)
{
    begin_field(d, name, NULL);
    buf_printf(d->out, "%.*f", digits, value);
    end_field(d, name);
}

void document_list(struct document *d, const char *name, const char *kind, const char *const *items,
                   size_t count)
{
    if (d->format == EXPLAIN_XML || (d->format == EXPLAIN_YAML && name != NULL)) {
        struct group g = document_open(d, name, kind, '[');

        for (size_t i = 0; i < count; i++)
            document_string(d, NULL, items[i]);
        document_close(d, g);
        return;
    }
    begin_field(d, name, kind);
    buf_put_u8(d->out, '[');
    for (size_t i = 0; i < count; i++) {
        buf_append_cstr(d->out, i > 0 ? ", " : "");
        json_quote(slice_cstr(items[i]), d->out);
    }
    buf_put_u8(d->out, ']');
}
