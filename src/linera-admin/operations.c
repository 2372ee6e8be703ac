/* linera-admin operations: prints the table of operations as a document. scripts/admin-reference
 * generates the man page, the completions and the API description from it. */
#include "admin.h"
#include "http/reply.h"

static const char *const privileges[] = {[FOR_ADMIN] = "admin",
                                         [FOR_NODE] = "node",
                                         [FOR_MONITOR] = "monitor",
                                         [FOR_ROLE] = "role",
                                         [FOR_ANYBODY] = "anybody"};
static const char *const places[] = {
    [PLACE_PATH] = "path", [PLACE_QUERY] = "query", [PLACE_BODY] = "body", [PLACE_NONE] = NULL};
static const char *const column_types[] = {
    [COLUMN_TEXT] = "string", [COLUMN_NUMBER] = "number",   [COLUMN_BYTES] = "integer",
    [COLUMN_US] = "integer",  [COLUMN_BOOLEAN] = "boolean", [COLUMN_LIST] = "array"};

static cJSON *add_object(cJSON *list)
{
    cJSON *o = cJSON_CreateObject();

    cJSON_AddItemToArray(list, o);
    return o;
}

static void add_options(cJSON *to, const struct cli_option *options)
{
    cJSON *list = cJSON_AddArrayToObject(to, "options");

    for (const struct cli_option *x = options; x->name != NULL; x++) {
        cJSON *o = add_object(list);

        http_add_text(o, "name", x->name);
        http_add_text(o, "letter", x->letter != 0 ? (char[]){x->letter, '\0'} : NULL);
        http_add_text(o, "label", x->argument);
        http_add_text(o, "text", x->text);
        http_add_text(o, "choices", x->choices);
    }
}

static void describe_parameter(struct arena *a, const struct operation *of,
                               const struct parameter *p, cJSON *o)
{
    http_add_text(o, "name", p->name);
    http_add_text(o, "place", places[parameter_place(of, p)]);
    http_add_text(o, "argument", p->form == FORM_ARGUMENT ? p->label : NULL);
    http_add_text(o, "option", p->form == FORM_OPTION ? parameter_option(a, p) : NULL);
    http_add_text(o, "text", p->text);
    http_add_text(o, "type",
                  p->kind == PARAMETER_FLAG ? "boolean"
                  : parameter_is_number(p)  ? "integer"
                                            : "string");
    http_add_text(o, "format",
                  p->kind == PARAMETER_SECRET     ? "password"
                  : p->kind == PARAMETER_DURATION ? "microseconds"
                                                  : NULL);
    cJSON_AddBoolToObject(o, "list", parameter_is_list(p));
    cJSON_AddBoolToObject(o, "required", p->required);
    cJSON_AddBoolToObject(o, "takes_null", p->takes_null);
    http_add_number(o, "min",
                    parameter_is_number(p) && parameter_min(p) >= 0 ? (uint64_t)parameter_min(p)
                                                                    : HTTP_UNKNOWN);
    http_add_number(o, "max", p->max != 0 ? p->max : HTTP_UNKNOWN);
    http_add_text(o, "choices", p->choices);
    http_add_text(o, "complete", p->complete);
    http_add_text(o, "example", p->example);
}

static void describe_answer(const struct operation *x, cJSON *o)
{
    cJSON *fields = cJSON_AddObjectToObject(o, "fields");

    for (const struct answer_column *c = x->columns; c != NULL && c->title != NULL; c++)
        http_add_text(fields, c->field, column_types[c->kind]);
    http_add_number(o, "code", x->code != 0 ? x->code : 200);
    http_add_text(o, "member", x->member);
    cJSON_AddBoolToObject(o, "list", x->show == SHOW_LIST);
    http_add_text(o, "schema", x->schema);
    http_add_text(o, "response", x->response);
}

static void describe_operation(struct admin *a, const struct operation *x, cJSON *o)
{
    cJSON *parameters;

    http_add_text(o, "verb", x->verb);
    http_add_text(o, "usage", x->verb != NULL ? describe_usage(a->arena, x) : NULL);
    http_add_text(o, "method", x->path != NULL ? http_method_name(x->method) : NULL);
    http_add_text(o, "path", x->path);
    http_add_text(o, "privilege", x->path != NULL ? privileges[x->privilege] : NULL);
    http_add_text(o, "text", x->text);
    http_add_text(o, "details", x->details);
    parameters = cJSON_AddArrayToObject(o, "parameters");
    FOR_EACH_PARAMETER (p, x)
        describe_parameter(a->arena, x, p, add_object(parameters));
    add_options(o, list_options(a, x));
    describe_answer(x, cJSON_AddObjectToObject(o, "answer"));
}

status verb_operations(struct admin *a, int *exit)
{
    cJSON *document = http_document(), *list = cJSON_AddArrayToObject(document, "operations");

    for (size_t i = 0; i < control_operation_count; i++)
        describe_operation(a, &control_operations[i], add_object(list));
    add_options(document, list_options(a, NULL));
    print_answer(a, document, exit);
    cJSON_Delete(document);
    return STATUS_OK;
}
