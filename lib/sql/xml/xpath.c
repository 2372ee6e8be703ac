/* xpath(), XMLEXISTS and XMLTABLE. */
#include <libxml/xpath.h>
#include <libxml/xpathInternals.h>

#include "sql/func/deferred.h"
#include "sql/func/text/text.h"
#include "sql/types/container/array.h"
#include "sql/types/reader.h"
#include "sql/types/container/record.h"
#include "sql/types/text/sql_ascii.h"
#include "sql/types/user.h"
#include "sql/xml/library.h"

#define TEXT(literal) ((const xmlChar *)(literal))

struct column_path {
    slice path; /* no data: the column is FOR ORDINALITY */
    bool  is_xml, is_number;
};

struct query {
    slice               document, path;
    size_t              namespace_count;
    const datum        *namespaces; /* name and URI of each */
    bool                asks_existence;
    size_t              column_count; /* of XMLTABLE */
    struct column_path *columns;
};

/* ---- tasks ---- */

static xmlXPathContext *open_document(struct xml_run *run, const struct query *q)
{
    slice              text = q->document;
    struct declaration d;

    (void)xml_take_declaration(&text, &d);
    xmlDoc *doc = xml_read(text, 0, true);

    if (doc == NULL)
        xml_fail(run, "2200M", "could not parse XML document");
    xmlXPathContext *context = xmlXPathNewContext(doc);

    context->node = (xmlNode *)doc;
    xmlXPathOrderDocElems(doc); /* otherwise sorting nodes is quadratic */
    for (size_t i = 0; i < q->namespace_count; i++)
        if (xmlXPathRegisterNs(context, xml_copy(q->namespaces[2 * i].s),
                               xml_copy(q->namespaces[2 * i + 1].s)) != 0)
            xml_fail(run, "22023", "could not register XML namespace");
    return context;
}

static xmlXPathCompExpr *compile(struct xml_run *run, xmlXPathContext *context, slice path,
                                 const char *sqlstate)
{
    xmlResetLastError();
    xmlXPathCompExpr *compiled = xmlXPathCtxtCompile(context, xml_copy(path));

    if (compiled == NULL)
        xml_fail(run, sqlstate, "invalid XPath expression");
    return compiled;
}

static xmlXPathObject *evaluate(struct xml_run *run, xmlXPathContext *context,
                                xmlXPathCompExpr *path)
{
    xmlXPathObject *result = xmlXPathCompiledEval(path, context);

    if (result == NULL)
        xml_fail(run, "XX000", "could not create XPath object");
    return result;
}

static int node_count(const xmlXPathObject *o)
{
    return o->type == XPATH_NODESET && o->nodesetval != NULL ? o->nodesetval->nodeNr : 0;
}

static xmlBuffer *new_buffer(void)
{
    xmlBuffer *b = xmlBufferCreate();

    xmlBufferSetAllocationScheme(b, XML_BUFFER_ALLOC_DOUBLEIT);
    return b;
}

/* Frees `text`. */
static void add_escaped(xmlBuffer *out, xmlChar *text)
{
    for (const xmlChar *rest = text; rest != NULL && *rest != 0;) {
        size_t plain = strcspn((const char *)rest, "&<>\r");

        xmlBufferAdd(out, rest, (int)plain);
        rest += plain;
        if (*rest != 0) {
            xmlBufferCat(out, TEXT(*rest == '&'   ? "&amp;"
                                   : *rest == '<' ? "&lt;"
                                   : *rest == '>' ? "&gt;"
                                                  : "&#x0d;"));
            rest++;
        }
    }
    xmlFree(text);
}

/* A copy has the namespaces that the node inherits. */
static void add_node(struct xml_run *run, xmlBuffer *out, xmlNode *node)
{
    if (node->type == XML_ATTRIBUTE_NODE || node->type == XML_TEXT_NODE ||
        node->type == XML_NAMESPACE_DECL) {
        add_escaped(out, xmlXPathCastNodeToString(node));
        return;
    }
    xmlNode *copy = xmlCopyNode(node, 1);

    if (copy == NULL || xmlNodeDump(out, NULL, copy, 0, 0) < 0)
        xml_fail(run, "XX000", "could not print XML node");
    if (copy->type == XML_DOCUMENT_NODE)
        xmlFreeDoc((xmlDoc *)copy);
    else
        xmlFreeNode(copy);
}

static void put_buffer(struct xml_run *run, xmlBuffer *b)
{
    xml_put_item(run, xmlBufferContent(b));
    xmlBufferEmpty(b);
}

/* Each result item is a value as XML. A number is prefixed with the byte 01, which XML does not
 * allow. */
static void xpath_task(struct xml_run *run, const void *arg)
{
    const struct query *q = arg;
    xmlXPathContext    *context = open_document(run, q);
    xmlXPathObject     *result = evaluate(run, context, compile(run, context, q->path, "XX000"));
    xmlBuffer          *text = new_buffer();

    if (q->asks_existence) {
        if (result->type != XPATH_NODESET || node_count(result) > 0)
            xml_put_item(run, NULL);
    } else if (result->type == XPATH_NUMBER) {
        char     marked[sizeof "\0010123456789abcdef"];
        uint64_t bits;

        memcpy(&bits, &result->floatval, sizeof bits);
        (void)snprintf(marked, sizeof marked, "\001%016llx", (unsigned long long)bits);
        xml_put_item(run, TEXT(marked));
    } else if (result->type != XPATH_NODESET) {
        add_escaped(text, xmlXPathCastToString(result));
        put_buffer(run, text);
    }
    for (int i = 0; !q->asks_existence && i < node_count(result); i++) {
        add_node(run, text, result->nodesetval->nodeTab[i]);
        put_buffer(run, text);
    }
}

static void put_cell(struct xml_run *run, const struct column_path *column, xmlXPathObject *value,
                     xmlBuffer *text)
{
    if (value->type == XPATH_NODESET && node_count(value) == 0) {
        xml_put_item(run, NULL);
    } else if (value->type == XPATH_BOOLEAN && column->is_number) {
        xml_put_item(run, TEXT(value->boolval ? "1" : "0"));
    } else if (column->is_xml) {
        if (value->type != XPATH_NODESET)
            add_escaped(text, xmlXPathCastToString(value));
        for (int i = 0; i < node_count(value); i++)
            add_node(run, text, value->nodesetval->nodeTab[i]);
        put_buffer(run, text);
    } else if (node_count(value) > 1) {
        xml_fail(run, "21000", "more than one value returned by column XPath expression");
    } else {
        xmlChar *string = xmlXPathCastToString(value);

        xml_put_item(run, string);
        xmlFree(string);
    }
}

/* The items are the cells, row by row. */
static void table_task(struct xml_run *run, const void *arg)
{
    const struct query *q = arg;
    xmlXPathContext    *context = open_document(run, q);
    xmlXPathCompExpr   *of_rows = compile(run, context, q->path, "42601");
    xmlXPathCompExpr  **paths = xmlMalloc(q->column_count * sizeof(xmlXPathCompExpr *));
    xmlBuffer          *text = new_buffer();

    for (size_t k = 0; k < q->column_count; k++)
        paths[k] = q->columns[k].path.data != NULL
                       ? compile(run, context, q->columns[k].path, "22000")
                       : NULL;
    const xmlXPathObject *rows = evaluate(run, context, of_rows);

    for (int i = 0; i < node_count(rows); i++) {
        for (size_t k = 0; k < q->column_count; k++) {
            context->node = rows->nodesetval->nodeTab[i];
            xmlXPathObject *value = paths[k] != NULL ? evaluate(run, context, paths[k]) : NULL;

            if (value != NULL)
                put_cell(run, &q->columns[k], value, text);
            else
                xml_put_item(run, NULL);
            xmlXPathFreeObject(value);
        }
    }
}

static status run_query(const struct fn_call *call, struct arena *a, xml_task_fn *fn,
                        const struct query *q, slice *out)
{
    size_t size = q->document.size + q->path.size;

    TRY_RETURN(sql_ascii_refuse(call->context, "XPath", q->document));
    TRY_RETURN(sql_ascii_refuse(call->context, "XPath", q->path));
    for (size_t k = 0; k < q->column_count; k++) {
        TRY_RETURN(sql_ascii_refuse(call->context, "XPath", q->columns[k].path));
        size += q->columns[k].path.size;
    }
    TRY_RETURN(xml_run(call->context, a, &(struct xml_task){fn, q, size, false}, out));
    /* Character references can produce any character. */
    for (slice rest = *out, item; sql_ascii_is_on(call->context) && xml_next_item(&rest, &item);)
        TRY_RETURN(sql_ascii_refuse(call->context, "XPath", item));
    return STATUS_OK;
}

/* ---- xpath() ---- */

static status read_namespaces(struct arena *a, slice array, struct query *q)
{
    struct array_view view;
    datum            *values;
    bool             *nulls;

    TRY_RETURN(array_unpack(a, array, &view, &values, &nulls));
    if (view.count > 0 && (view.dimensions != 2 || view.lengths[1] != 2))
        return status_detail(
            status_new(ST_DATA_EXCEPTION, "invalid array for XML namespace mapping"),
            "The array must be two-dimensional with length of the second axis "
            "equal to 2.");
    for (size_t i = 0; i < view.count; i++)
        if (nulls[i])
            return status_new(ST_NULL_NOT_ALLOWED, "neither namespace name nor URI may be null");
    q->namespaces = values;
    q->namespace_count = view.count / 2;
    return STATUS_OK;
}

static status select_items(struct fn_call *call, const datum *args, bool asks_existence, slice *out)
{
    struct query q = {.path = args[0].s, .document = args[1].s, .asks_existence = asks_existence};

    if (call->arg_count > 2)
        TRY_RETURN(read_namespaces(call->arena, args[2].s, &q));
    if (q.path.size == 0)
        return status_new(ST_DATA_EXCEPTION, "empty XPath expression");
    return run_query(call, call->arena, xpath_task, &q, out);
}

FN(xpath_exists)
{
    slice items;

    TRY_RETURN(select_items(call, args, true, &items));
    out->b = items.size > 0;
    return STATUS_OK;
}

FN(xpath)
{
    datum *values = NULL;
    size_t count = 0, capacity = 0;
    slice  items, item;

    TRY_RETURN(select_items(call, args, false, &items));
    while (xml_next_item(&items, &item)) {
        uint64_t bits;
        slice    rest = item;

        if (read_char(&rest, '\001') && read_hex(&rest, 16, &bits)) {
            datum number;

            memcpy(&number.f, &bits, sizeof bits);
            TRY_RETURN(text_of_value(call, OID_FLOAT8, number, &item));
        }
        ARENA_GROW(call->arena, values, count, capacity);
        values[count++].s = item;
        TRY_RETURN(fn_work(call, 16));
    }
    return array_build(call->arena, type_by_oid(OID_XML), values, NULL, count, &out->s);
}

/* ---- XMLTABLE ---- */

enum { FIRST_NAMESPACE = 3, ARGS_PER_COLUMN = 3 };

struct table_cursor {
    slice   cells;
    int64_t rows;
};

static size_t column_at(const datum *args, size_t column)
{
    return FIRST_NAMESPACE + 2 * (size_t)args[2].i + ARGS_PER_COLUMN * column;
}

static status check_path(slice path, bool is_null, const char *of)
{
    if (is_null)
        return status_new(ST_NULL_NOT_ALLOWED, "%s filter expression must not be null", of);
    return path.size > 0
               ? STATUS_OK
               : status_new(ST_DATA_EXCEPTION, "%s path filter must not be empty string", of);
}

static status read_cells(struct fn_call *call, const datum *args, const bool *nulls, slice *out)
{
    const struct record_shape *shape = call->result_shape;
    struct query               q = {.document = args[0].s,
                                    .path = args[1].s,
                                    .namespace_count = (size_t)args[2].i,
                                    .namespaces = &args[FIRST_NAMESPACE],
                                    .column_count = shape->count,
                                    .columns = ARENA_ARRAY(call->arena, struct column_path, shape->count)};

    for (size_t at = FIRST_NAMESPACE; at < column_at(args, 0); at += 2) {
        if (nulls[at + 1])
            return status_new(ST_NULL_NOT_ALLOWED, "namespace URI must not be null");
        if (nulls[at])
            return status_new(ST_FEATURE_NOT_SUPPORTED, "DEFAULT namespace is not supported");
    }
    TRY_RETURN(check_path(q.path, nulls[1], "row"));
    for (size_t k = 0; k < shape->count; k++) {
        size_t at = column_at(args, k);

        if ((args[at].i & XML_ORDINALITY) != 0)
            continue;
        TRY_RETURN(check_path(args[at + 1].s, nulls[at + 1], "column"));
        q.columns[k] = (struct column_path){args[at + 1].s, shape->types[k] == OID_XML,
                                            type_by_oid(shape->types[k])->category == 'N'};
    }
    return run_query(call, call->call_arena, table_task, &q, out);
}

static status cell_value(struct fn_call *call, const datum *args, const bool *nulls, size_t column,
                         struct table_cursor *t, datum *out, bool *null)
{
    const struct record_shape *shape = call->result_shape;
    const struct type         *type = type_by_oid(shape->types[column]);
    size_t                     at = column_at(args, column);
    slice                      cell;

    (void)xml_next_item(&t->cells, &cell);
    if ((args[at].i & XML_ORDINALITY) != 0) {
        out->i = t->rows;
        return STATUS_OK;
    }
    if (cell.data != NULL)
        return type->input(call->context, call->arena, type, cell, shape->typmods[column], out);
    TRY_RETURN(fn_argument(call, args, nulls, at + 2, out, null));
    if (*null && (args[at].i & XML_NOT_NULL) != 0)
        return status_new(ST_NULL_NOT_ALLOWED, "null is not allowed in column \"%s\"",
                          shape->names[column]);
    return *null ? domain_check(call->context, type, *out, true) : STATUS_OK;
}

FN_SET(xmltable)
{
    const struct record_shape *shape = call->result_shape;
    struct table_cursor       *t = *cursor;

    if (t == NULL) {
        *cursor = t = ARENA_NEW(call->call_arena, struct table_cursor);
        if (!nulls[0])
            TRY_RETURN(read_cells(call, args, nulls, &t->cells));
    }
    if (t->cells.size == 0)
        return STATUS_NO_DATA;
    datum *values = ARENA_ARRAY(call->arena, datum, shape->count);
    bool  *are_null = ARENA_ARRAY(call->arena, bool, shape->count);

    t->rows++;
    for (size_t k = 0; k < shape->count; k++)
        TRY_RETURN(cell_value(call, args, nulls, k, t, &values[k], &are_null[k]));
    return record_build_shaped(call->arena, shape, values, are_null, &out->s);
}

const struct function xml_table = {.name = "xmltable",
                                   .kind = FUNCTION_SCALAR,
                                   .volatility = VOLATILITY_STABLE,
                                   .returns_set = true,
                                   .result_type = OID_RECORD,
                                   .set = fn_set_xmltable};
