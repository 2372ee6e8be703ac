/* Builds the HTTP request for an operation and its parameters. */
#include <string.h>

#include "admin.h"

static const char *print_value(struct admin *a, const cJSON *value)
{
    if (cJSON_IsNumber(value))
        return arena_printf(a->arena, "%.0f", value->valuedouble);
    if (cJSON_IsString(value))
        return value->valuestring;
    return cJSON_IsTrue(value) ? "true" : "";
}

/* Substitute the parameter values for "{name}". */
static const char *fill_in(struct admin *a, const char *pattern, bool is_path)
{
    SCOPED(buf) struct buf text = {0};

    for (const char *open; (open = strchr(pattern, '{')) != NULL; pattern = strchr(open, '}') + 1) {
        const char *name = arena_cstr(a->arena, slice_make(open + 1, strcspn(open + 1, "}")));
        const char *value = print_value(a, cJSON_GetObjectItem(a->values, name));

        buf_printf(&text, "%.*s%s", (int)(open - pattern), pattern,
                   is_path ? escaped(a, value) : value);
    }
    return arena_printf(a->arena, "%s%s", buf_cstr(&text), pattern);
}

/* Returns NULL if the parameter was not given, or belongs in another part of the request. */
static const cJSON *value_in(const struct admin *a, const struct parameter *p,
                             enum parameter_place place)
{
    return parameter_place(a->operation, p) == place ? cJSON_GetObjectItem(a->values, p->name)
                                                     : NULL;
}

static status send_read(struct admin *a, const char *path, cJSON **out)
{
    const struct operation *o = a->operation;
    const char             *query = "";

    FOR_EACH_PARAMETER (p, o) {
        const cJSON *value = value_in(a, p, PLACE_QUERY);

        if (value != NULL)
            query = arena_printf(a->arena, "%s%s%s=%s", query, query[0] != '\0' ? "&" : "", p->name,
                                 escaped(a, print_value(a, value)));
    }
    if (o->show == SHOW_LIST && operation_parameter(o, "cursor") != NULL)
        return api_get_all(a, path, query, o->member, out);
    return api_get(a, out, "%s%s%s", path, query[0] != '\0' ? "?" : "", query);
}

static status send_write(struct admin *a, const char *path, cJSON **out)
{
    cJSON *body = cJSON_CreateObject();

    FOR_EACH_PARAMETER (p, a->operation) {
        const cJSON *value = value_in(a, p, PLACE_BODY);

        if (value != NULL)
            cJSON_AddItemToObject(body, p->name, cJSON_Duplicate(value, true));
    }
    return api_send(a, http_method_name(a->operation->method), body, out, "%s", path);
}

status send_request(struct admin *a, cJSON **out)
{
    const struct operation *o = a->operation;
    const char             *path = fill_in(a, o->path, true);
    status      st = o->method == HTTP_GET ? send_read(a, path, out) : send_write(a, path, out);
    const char *warning = st_ok(st) && out != NULL && o->member != NULL
                              ? text_of(cJSON_GetObjectItem(*out, o->member), "warning")
                              : NULL;

    if (warning != NULL)
        fprintf(stderr, PROGRAM ": warning: %s\n", warning);
    return o->failure != NULL ? status_wrap(st, "%s", fill_in(a, o->failure, false)) : st;
}

status verb_plain(struct admin *a, int *exit)
{
    cJSON *answer;

    if (a->operation->confirm != NULL && !flag_of(a->values, "yes")) {
        fprintf(stderr, "%s: %s", PROGRAM, fill_in(a, a->operation->confirm, false));
        confirm(exit);
        if (*exit != CLI_DONE)
            return STATUS_OK;
    }
    TRY_RETURN(send_request(a, &answer));
    print_answer(a, answer, exit);
    cJSON_Delete(answer);
    return STATUS_OK;
}
