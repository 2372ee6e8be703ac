#include "auth/issuer_keys.h"

#include <jansson.h>

#include "auth/digest.h"
#include "env/http_client.h"

enum {
    ISSUERS_MAX = 16,
    FETCHES_MAX = 4, /* half of the HTTP client's threads, which backups also need */
    FETCH_INTERVAL_US = 1000 * 1000,
    FETCH_STALL_S = 5,
    DOCUMENT_SIZE_MAX = 256 << 10,
};

/* Times are env_mono_us(), from the start of a fetch. */
struct cached_issuer {
    struct digest    id;
    json_t          *key_set;       /* NULL: no fetch has succeeded */
    uint64_t         fetched_us;    /* of `key_set` */
    uint64_t         next_fetch_us; /* at the earliest */
    unsigned         user_count;    /* an entry in use is not evicted */
    struct env_mutex fetching;
};

struct issuer_keys {
    struct env          *env;
    struct env_sem       fetch_slots;
    struct cached_issuer issuers[ISSUERS_MAX];
};

struct issuer_keys *issuer_keys_new(struct env *env)
{
    struct issuer_keys *k = heap_must_alloc(env_heap(env), 1, sizeof *k);

    k->env = env;
    env_sem_init(&k->fetch_slots, FETCHES_MAX);
    for (size_t i = 0; i < ISSUERS_MAX; i++)
        env_mutex_init(&k->issuers[i].fetching);
    return k;
}

void issuer_keys_free(struct issuer_keys *k)
{
    if (k == NULL)
        return;
    for (size_t i = 0; i < ISSUERS_MAX; i++) {
        json_decref(k->issuers[i].key_set);
        env_mutex_deinit(&k->issuers[i].fetching);
    }
    env_sem_deinit(&k->fetch_slots);
    heap_free(k);
}

/* ---- fetching (OpenID Connect Discovery §4) ---- */

static status get_document(struct env *env, const struct oauth_options *o, const char *url,
                           uint64_t deadline_us, json_t **out)
{
    struct env_http_request request = {.method = "GET",
                                       .url = url,
                                       .ca_file = o->ca_file,
                                       .answer_size_max = DOCUMENT_SIZE_MAX,
                                       .stall_s = FETCH_STALL_S,
                                       .deadline_us = deadline_us};
    struct env_http_answer  answer;
    status                  st = env_http(env, &request, &answer);

    if (st_ok(st) && answer.code != 200)
        st = status_new(ST_CONNECTION_FAILURE, "the response has status %d", answer.code);
    if (st_ok(st) && (*out = json_loadb(answer.body.data, answer.body.size, JSON_REJECT_DUPLICATES,
                                        NULL)) == NULL)
        st = status_new(ST_CONNECTION_FAILURE, "the response is not JSON");
    buf_deinit(&answer.body);
    return st;
}

static status discover_keys_url(struct env *env, struct arena *a, const struct oauth_options *o,
                                uint64_t deadline_us, const char **out)
{
    int         size = (int)strlen(o->issuer);
    const char *issuer, *url = arena_printf(a, "%.*s" OAUTH_DISCOVERY_PATH,
                                            size - (o->issuer[size - 1] == '/'), o->issuer);
    json_t     *document = NULL;

    TRY_RETURN(status_wrap(get_document(env, o, url, deadline_us, &document),
                           "could not fetch the discovery document"));
    issuer = arena_strdup(a, json_string_value(json_object_get(document, "issuer")));
    *out = arena_strdup(a, json_string_value(json_object_get(document, "jwks_uri")));
    json_decref(document);
    if (issuer == NULL || strcmp(issuer, o->issuer) != 0)
        return status_new(ST_CONFIG_ERROR, "the discovery document names another issuer");
    if (*out == NULL || provider_url_safety(a, *out) < provider_url_safety(a, o->issuer))
        return status_new(ST_CONFIG_ERROR, "the discovery document has no jwks_uri with HTTPS");
    return STATUS_OK;
}

static status fetch_key_set(struct env *env, const struct oauth_options *o, uint64_t deadline_us,
                            json_t **out)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    const char                 *url = NULL;

    TRY_RETURN(discover_keys_url(env, a, o, deadline_us, &url));
    TRY_RETURN(
        status_wrap(get_document(env, o, url, deadline_us, out), "could not fetch the keys"));
    if (json_is_array(json_object_get(*out, "keys")))
        return STATUS_OK;
    json_decref(*out);
    return status_new(ST_CONFIG_ERROR, "the document at jwks_uri is not a key set");
}

/* ---- the cache ---- */

static status refresh_issuer(struct issuer_keys *k, struct cached_issuer *x,
                             const struct oauth_options *o, uint64_t deadline_us)
{
    uint64_t start_us = env_mono_us(k->env);
    json_t  *key_set = NULL;
    status   st;

    if (MAX(start_us, x->next_fetch_us) >= deadline_us)
        return status_new(ST_TIMED_OUT, "no time is left to fetch the keys");
    if (start_us < x->next_fetch_us)
        TRY_RETURN(env_sleep_us(k->env, x->next_fetch_us - start_us));
    TRY_RETURN(env_sem_acquire(k->env, &k->fetch_slots, 1, deadline_us));
    start_us = env_mono_us(k->env);
    x->next_fetch_us = start_us + FETCH_INTERVAL_US;
    st = fetch_key_set(k->env, o, deadline_us, &key_set);
    env_sem_release(k->env, &k->fetch_slots, 1);
    TRY_RETURN(st);
    json_decref(x->key_set);
    x->key_set = key_set;
    x->fetched_us = start_us;
    return STATUS_OK;
}

static bool verifies_from_cache(const struct cached_issuer *x, const struct oauth_options *o,
                                const struct jwt *token, uint64_t now_us)
{
    status st;
    bool   is_valid;

    if (x->key_set == NULL || now_us >= x->fetched_us + o->key_age_us)
        return false;
    st = jwt_check_signature(token, x->key_set);
    is_valid = st_ok(st);
    st_clear(st);
    return is_valid;
}

static status verify_for_issuer(struct issuer_keys *k, struct cached_issuer *x,
                                const struct oauth_options *o, const struct jwt *token,
                                uint64_t deadline_us)
{
    uint64_t arrived_us = env_mono_us(k->env);
    status   st = STATUS_OK;

    if (verifies_from_cache(x, o, token, arrived_us))
        return STATUS_OK;
    TRY_RETURN(env_mutex_lock(k->env, &x->fetching, deadline_us));
    if (!verifies_from_cache(x, o, token, env_mono_us(k->env))) {
        /* Only a fetch that began after the token arrived proves that the issuer lacks its key. */
        if (x->key_set == NULL || x->fetched_us < arrived_us)
            st = refresh_issuer(k, x, o, deadline_us);
        if (st_ok(st))
            st = jwt_check_signature(token, x->key_set);
    }
    env_mutex_unlock(k->env, &x->fetching);
    return st;
}

/* Keys that were fetched under one rule's CAs do not serve a rule with other CAs. NULL: all entries
 * are in use. */
static struct cached_issuer *find_issuer(struct issuer_keys *k, const struct oauth_options *o)
{
    SCOPED(buf) struct buf name = {.heap = env_heap(k->env)};
    struct cached_issuer  *oldest = NULL;
    struct digest          id;

    buf_printf(&name, "%s %s", o->issuer, o->ca_file != NULL ? o->ca_file : "");
    id = digest_of(buf_slice(&name));
    for (struct cached_issuer *x = k->issuers; x < k->issuers + ISSUERS_MAX; x++) {
        if (slice_eq(digest_slice(&x->id), digest_slice(&id)))
            return x;
        if (x->user_count == 0 && (oldest == NULL || x->next_fetch_us < oldest->next_fetch_us))
            oldest = x;
    }
    if (oldest != NULL) {
        json_decref(oldest->key_set);
        oldest->key_set = NULL;
        oldest->id = id;
    }
    return oldest;
}

status issuer_keys_verify(struct issuer_keys *k, const struct oauth_options *o,
                          const struct jwt *token, uint64_t deadline_us)
{
    struct cached_issuer *x = find_issuer(k, o);
    status                st;

    if (x == NULL)
        return status_new(ST_LIMIT_EXCEEDED, "logins wait for %d issuers, which is the maximum",
                          ISSUERS_MAX);
    x->user_count++;
    st = verify_for_issuer(k, x, o, token, deadline_us);
    x->user_count--;
    return st;
}
