#include "sql/search/analyser.h"

#include <libstemmer.h>

#include "base/ascii.h"
#include "sql/search/unaccent.h"
#include "sql/search/common.h"
#include "sql/search/options.h"
#include "sql/search/stop_words.h"
#include "sql/types/text/sql_ascii.h"
#include "sql/types/type.h"

/* Longer words do not occur in natural language, and stemmers take more than linear time. */
enum { STEMMED_SIZE_MAX = 1000 };

/* ---- dictionaries ---- */

static status read_language(slice name, const char **out)
{
    for (const char **language = sb_stemmer_list(); *language != NULL; language++) {
        if (ascii_eq_any_case(name, *language)) {
            *out = *language;
            return STATUS_OK;
        }
    }
    return status_new(ST_UNDEFINED_OBJECT,
                      "no Snowball stemmer available for language \"%.*s\" and encoding \"UTF8\"",
                      SLICE_FMT(name));
}

static status not_built_in(const char *what, slice name)
{
    return status_hint(
        status_new(ST_CONFIG_ERROR, "there are no %s \"%.*s\"", what, SLICE_FMT(name)),
        "Dictionaries do not read files; only the built-in lists exist.");
}

static status read_option(struct arena *a, struct ts_option o, struct ts_dictionary *d)
{
    if (d->template == OID_TS_TEMPLATE_UNACCENT) {
        if (slice_eq_cstr(o.name, "rules"))
            return slice_eq_cstr(o.value, "unaccent") ? STATUS_OK : not_built_in("rules", o.value);
    } else if (slice_eq_cstr(o.name, "stopwords")) {
        d->stop_words = stop_words_find(o.value);
        return d->stop_words != NULL ? STATUS_OK : not_built_in("stop words", o.value);
    } else if (d->template == OID_TS_TEMPLATE_SNOWBALL) {
        if (slice_eq_cstr(o.name, "language"))
            return read_language(o.value, &d->language);
    } else if (slice_eq_cstr(o.name, "accept")) {
        const struct type *t = type_by_oid(OID_BOOL);
        datum              accepts;

        TRY_RETURN(t->input(NULL, a, t, o.value, -1, &accepts));
        d->passes_on = !accepts.b;
        return STATUS_OK;
    }
    return status_new(ST_INVALID_PARAMETER_VALUE, "unrecognized dictionary parameter: \"%.*s\"",
                      SLICE_FMT(o.name));
}

status ts_dictionary_read(struct arena *a, const struct named_desc *n, struct ts_dictionary *out)
{
    struct ts_option option;
    slice            list = n->data;
    status           st;

    *out = (struct ts_dictionary){.oid = n->oid, .template = n->number};
    while (st_ok(st = ts_option_next(a, &list, &option)))
        TRY_RETURN(read_option(a, option, out));
    if (st != STATUS_NO_DATA)
        return st;
    if (n->number == OID_TS_TEMPLATE_SNOWBALL && out->language == NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE, "missing Language parameter");
    if (n->number == OID_TS_TEMPLATE_UNACCENT && n->data.size == 0)
        return status_new(ST_INVALID_PARAMETER_VALUE, "missing Rules parameter");
    return STATUS_OK;
}

static status stem(struct ts_dictionary *d, slice *word)
{
    const sb_symbol *stemmed = NULL;

    if (d->stemmer == NULL)
        d->stemmer = sb_stemmer_new(d->language, "UTF_8");
    if (d->stemmer != NULL)
        stemmed = sb_stemmer_stem(d->stemmer, (const sb_symbol *)word->data, (int)word->size);
    if (stemmed == NULL)
        return STATUS_OOM;
    if (sb_stemmer_length(d->stemmer) > 0)
        *word = slice_make(stemmed, (size_t)sb_stemmer_length(d->stemmer));
    return STATUS_OK;
}

/* ---- configurations ---- */

struct ts_config {
    uint32_t              oid;
    struct ts_dictionary *dictionaries;
    size_t                dictionary_count, dictionary_capacity;
    struct {
        size_t *at; /* positions in `dictionaries` */
        size_t  count, capacity;
    } by_type[TOKEN_TYPES_END];
    struct ts_config *next; /* of the same call site */
};

static status add_mapping(struct sql_context *c, struct arena *a, struct ts_config *config,
                          struct ts_mapping m)
{
    size_t at = 0;

    while (at < config->dictionary_count && config->dictionaries[at].oid != m.dictionary)
        at++;
    if (at == config->dictionary_count) {
        const struct named_desc *n;

        ARENA_GROW(a, config->dictionaries, config->dictionary_count, config->dictionary_capacity);
        TRY_RETURN(ts_object_by_oid(c, a, OBJECT_SEARCH_DICTIONARY, m.dictionary, &n));
        TRY_RETURN(ts_dictionary_read(a, n, &config->dictionaries[config->dictionary_count++]));
    }
    ARENA_GROW(a, config->by_type[m.type].at, config->by_type[m.type].count,
               config->by_type[m.type].capacity);
    config->by_type[m.type].at[config->by_type[m.type].count++] = at;
    return STATUS_OK;
}

static status load_config(struct fn_call *call, enum object_kind kind, uint32_t oid,
                          struct ts_config **out)
{
    struct arena            *a = call->call_arena;
    struct ts_config        *config = ARENA_NEW(a, struct ts_config);
    const struct named_desc *n;
    struct ts_mapping        m = {TOKEN_WORD, oid};

    if (kind == OBJECT_SEARCH_DICTIONARY) {
        TRY_RETURN(add_mapping(call->context, a, config, m));
    } else {
        TRY_RETURN(ts_object_by_oid(call->context, a, kind, oid, &n));
        for (slice data = n->data; ts_mapping_next(&data, &m);)
            TRY_RETURN(add_mapping(call->context, a, config, m));
    }
    config->oid = oid;
    config->next = call->state;
    call->state = *out = config;
    return STATUS_OK;
}

status ts_analyser_init(struct ts_analyser *z, struct fn_call *call, enum object_kind kind,
                        uint32_t oid)
{
    *z = (struct ts_analyser){.context = call->context, .config = call->state};
    buf_init_in(&z->lexeme, call->arena);
    buf_init_in(&z->filtered, call->arena);
    while (z->config != NULL && z->config->oid != oid)
        z->config = z->config->next;
    return z->config != NULL ? STATUS_OK : load_config(call, kind, oid, &z->config);
}

status ts_analyser_for_call(struct ts_analyser *z, struct fn_call *call, const datum **args)
{
    const struct ts_config *known = call->state;
    uint32_t                oid;

    if (call->fn->arg_types[0] == OID_REGCONFIG)
        oid = (uint32_t)(*args)++->i;
    else if (known != NULL)
        oid = known->oid;
    else
        TRY_RETURN(ts_default_config(call->context, call->arena, &oid));
    return ts_analyser_init(z, call, OBJECT_SEARCH_CONFIG, oid);
}

void ts_analyser_deinit(struct ts_analyser *z)
{
    for (size_t i = 0; z->config != NULL && i < z->config->dictionary_count; i++) {
        sb_stemmer_delete(z->config->dictionaries[i].stemmer);
        z->config->dictionaries[i].stemmer = NULL;
    }
    buf_deinit(&z->lexeme);
    buf_deinit(&z->filtered);
}

uint32_t ts_analyser_dictionary(const struct ts_analyser *z, enum ts_token_type type,
                                size_t position)
{
    const struct ts_config *c = z->config;

    return position < c->by_type[type].count ? c->dictionaries[c->by_type[type].at[position]].oid
                                             : 0;
}

/* ---- words ---- */

status ts_analyse(struct ts_analyser *z, struct ts_token token, bool stops_at_filter,
                  struct ts_word *out)
{
    for (size_t i = 0; i < z->config->by_type[token.type].count; i++) {
        struct ts_dictionary *d = &z->config->dictionaries[z->config->by_type[token.type].at[i]];

        TRY_RETURN(sql_ascii_refuse(z->context, "a text search dictionary's input", token.text));
        buf_reset(&z->lexeme);
        if (d->template == OID_TS_TEMPLATE_UNACCENT) {
            if (!unaccent_text(token.text, &z->lexeme))
                continue;
            buf_set(&z->filtered, buf_slice(&z->lexeme));
            token.text = buf_slice(&z->filtered);
            *out = (struct ts_word){d->oid, token.text};
            if (stops_at_filter)
                return STATUS_OK;
            continue;
        }
        if (!sql_has_c_ctype(z->context))
            ts_put_lower(token.text, &z->lexeme);
        for (size_t k = 0; sql_has_c_ctype(z->context) && k < token.text.size; k++)
            buf_put_u8(&z->lexeme, (uint8_t)ascii_to_lower(token.text.data[k]));
        *out = (struct ts_word){d->oid, buf_slice(&z->lexeme)};
        if (d->stop_words != NULL && stop_words_have(d->stop_words, out->lexeme))
            out->lexeme.size = 0;
        if (out->lexeme.size > 0 && d->language != NULL && token.text.size <= STEMMED_SIZE_MAX)
            return stem(d, &out->lexeme);
        if (out->lexeme.size == 0 || !d->passes_on)
            return STATUS_OK;
    }
    *out = (struct ts_word){0};
    return STATUS_OK;
}

status ts_next_token(struct ts_analyser *z, struct ts_parser *p, struct ts_token *out)
{
    p->account = z->context != NULL ? z->context->account : NULL;
    while (ts_parser_next(p, out)) {
        TRY_RETURN(ts_maybe_yield(z->context));
        if (out->text.size <= TS_LEXEME_SIZE_MAX)
            return STATUS_OK;
        ts_notice(z->context,
                  status_detail(status_new(ST_LIMIT_EXCEEDED, "word is too long to be indexed"),
                                "Words longer than %d characters are ignored.",
                                TS_LEXEME_SIZE_MAX + 1));
    }
    return STATUS_NO_DATA;
}

status ts_split(void *analyser, slice text, word_sink *sink, void *arg)
{
    struct ts_parser p = {.text = text};
    struct ts_token  token;
    status           st;

    while (st_ok(st = ts_next_token(analyser, &p, &token))) {
        struct ts_word word;

        TRY_RETURN(ts_analyse(analyser, token, false, &word));
        if (word.dictionary != 0)
            TRY_RETURN(sink(arg, word.lexeme));
    }
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

void ts_indexer_init(struct ts_indexer *x, struct ts_analyser *z, struct arena *a)
{
    *x = (struct ts_indexer){.analyser = z};
    tsvector_builder_init(&x->vector, a);
    x->vector.places_max--; /* as to_tsvector() of PostgreSQL does */
}

static status index_word(void *arg, slice lexeme)
{
    struct ts_indexer *x = arg;

    x->position += x->position < TS_POSITION_MAX;
    x->has_added |= lexeme.size > 0;
    return lexeme.size > 0 ? tsvector_add(&x->vector, lexeme, TS_PLACE(x->position, 0)) : STATUS_OK;
}

status ts_indexer_add(struct ts_indexer *x, slice text)
{
    x->has_added = false;
    TRY_RETURN(ts_split(x->analyser, text, index_word, x));
    x->position += x->has_added;
    return STATUS_OK;
}
