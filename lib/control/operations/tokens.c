/* Bearer tokens. A transaction may be retried, so the response is built after it has committed. */
#include "control/call.h"
#include "login/bearer.h"
#include "login/caller.h"
#include "sql/session/session.h"
#include "sql/statement/background.h"

#define VALID_DEFAULT_US (90 * INT64_C(86400000000))

struct token_work {
    struct call   *call;
    struct bearer *tokens;
    size_t         count;
    const char    *secret;
};

static status transact(background_fn *fn, struct token_work *w)
{
    return background_run(sql_server_background(w->call->plane->sql),
                          &(struct background_options){0}, fn, w);
}

static cJSON *describe(const struct bearer *b)
{
    cJSON *o = cJSON_CreateObject();

    http_add_text(o, "id", b->id);
    http_add_text(o, "role", b->role);
    http_add_time(o, "created", b->created_us);
    http_add_time(o, "expires", b->expires_us);
    http_add_text(o, "note", b->note);
    return o;
}

static status create_token(struct sql_context *s, struct arena *a, void *arg)
{
    struct token_work *w = arg;

    (void)a;
    return bearer_create(s, w->call->arena, w->tokens, &w->secret);
}

status serve_token_create(struct call *c)
{
    struct bearer     b = {.role = call_text(c, "role"),
                           .note = call_text(c, "note") != NULL ? call_text(c, "note") : "",
                           .expires_us = env_wall_us(c->plane->env) +
                                         call_number(c, "valid_us", VALID_DEFAULT_US)};
    struct token_work w = {.call = c, .tokens = &b};
    cJSON            *o;

    TRY_RETURN(transact(create_token, &w));
    o = describe(&b);
    http_add_text(o, "token", w.secret);
    cJSON_AddItemToObject(c->answer, "token", o);
    return STATUS_OK;
}

static status list_tokens(struct sql_context *s, struct arena *a, void *arg)
{
    struct token_work *w = arg;

    (void)a;
    return bearer_list(s, w->call->arena, &w->tokens, &w->count);
}

status serve_tokens(struct call *c)
{
    cJSON            *list = cJSON_AddArrayToObject(c->answer, "tokens");
    struct token_work w = {.call = c};

    TRY_RETURN(transact(list_tokens, &w));
    for (size_t i = 0; i < w.count; i++)
        cJSON_AddItemToArray(list, describe(&w.tokens[i]));
    return STATUS_OK;
}

static status revoke_token(struct sql_context *s, struct arena *a, void *arg)
{
    const struct token_work *w = arg;

    return bearer_revoke(s, a, call_text(w->call, "id"));
}

status serve_token_revoke(struct call *c)
{
    TRY_RETURN(transact(revoke_token, &(struct token_work){.call = c}));
    login_forget_token(c->plane->login, call_text(c, "id"));
    return STATUS_OK;
}
