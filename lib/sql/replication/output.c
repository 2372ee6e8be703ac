#include "sql/replication/output.h"

#include "env/env.h"
#include "sql/parse/identifiers.h"
#include "sql/types/text/encoding.h"
#include "sql/types/text/sql_ascii.h"
#include "sql/types/type.h"

status plugin_find(const char *name, const struct plugin **out)
{
    static const struct plugin *const plugins[] = {&pgoutput_plugin, &test_decoding_plugin,
                                                   &json_plugin};

    for (size_t i = 0; i < ARRAY_LEN(plugins); i++) {
        *out = plugins[i];
        if (strcmp(name, plugins[i]->name) == 0)
            return STATUS_OK;
    }
    return status_hint(
        status_new(ST_FEATURE_NOT_SUPPORTED, "output plugin \"%s\" is not supported", name),
        "The plugins are pgoutput, test_decoding and linera_json.");
}

status output_open(struct output *o, const char *plugin, const struct plugin_option *options,
                   size_t count)
{
    o->arena = arena_new(env_heap(o->c->env), o->c->account);
    buf_init_in(&o->message, o->arena);
    umap_init(&o->described, arena_heap(o->arena));
    TRY_RETURN(plugin_find(plugin, &o->plugin));
    for (size_t i = 0; i < count; i++) {
        status st = o->plugin->set_option(o, &options[i]);

        if (st == STATUS_NO_DATA)
            return status_new(ST_INVALID_PARAMETER_VALUE, "unrecognized %s option: %s", plugin,
                              options[i].name);
        TRY_RETURN(st);
        TRY_RETURN(sql_maybe_yield(o->c));
    }
    return o->plugin->start != NULL ? o->plugin->start(o) : STATUS_OK;
}

void output_close(struct output *o)
{
    if (o->arena == NULL)
        return;
    umap_deinit(&o->described);
    buf_deinit(&o->message);
    arena_free(o->arena);
}

status plugin_option_bool(const struct plugin_option *option, bool *out)
{
    const struct type *t = type_by_oid(OID_BOOL);
    datum              v = {.b = true};
    status st = option->value != NULL ? t->input(NULL, NULL, t, slice_cstr(option->value), -1, &v)
                                      : STATUS_OK;

    *out = v.b;
    if (st_ok(st))
        return st;
    st_clear(st);
    return status_new(ST_INVALID_PARAMETER_VALUE, "%s requires a Boolean value", option->name);
}

status output_set_publications(struct output *o, const struct plugin_option *option)
{
    enum { PUBLICATIONS_MAX = 1024 };
    struct decoder_options *d = &o->decoding;

    if (d->publications != NULL)
        return status_new(ST_SYNTAX_ERROR, "conflicting or redundant options");
    d->publications = ARENA_ARRAY(o->arena, const char *, PUBLICATIONS_MAX);
    if (option->value != NULL)
        d->publication_count = split_identifiers(arena_strdup(o->arena, option->value),
                                                 d->publications, PUBLICATIONS_MAX);
    if (d->publication_count == 0 || d->publication_count >= PUBLICATIONS_MAX)
        return status_new(ST_INVALID_NAME, "invalid publication_names syntax");
    return STATUS_OK;
}

/* As in PostgreSQL, a textual plugin uses the database's encoding, whatever the client's is. */
static status narrow_message(struct output *o)
{
    struct recoder r = {0};

    recoder_keep_bytes(&r, encoding_by_number(ENCODING_SQL_ASCII));
    return recode_tail(&r, 0, &o->message, 0);
}

status output_send(struct output *o, const struct stream_change *c, uint64_t lsn)
{
    enum { KEPT_MAX = 1 << 20 };
    status st = STATUS_OK;

    if (sql_ascii_is_on(o->c) && !o->plugin->is_binary && !o->makes_text)
        st = narrow_message(o);
    if (st_ok(st))
        st = mem_account_check(o->message.account);
    if (st_ok(st))
        st = o->send(o->ctx, c, lsn, buf_slice(&o->message));
    buf_reset(&o->message);
    if (o->message.capacity > KEPT_MAX)
        buf_deinit(&o->message);
    return st;
}
