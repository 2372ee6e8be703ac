/* JSON is parsed by Jansson, which cjose also uses. Unlike cJSON, it refuses duplicate members and
 * zero bytes in strings, with which one claim could pass for another. */
#include "auth/jwt.h"

#include <cjose/base64.h>
#include <cjose/jws.h>
#include <jansson.h>
#include <openssl/err.h>
#include <stdlib.h>

enum {
    RSA_BITS_MIN = 2048, /* RFC 7518 §3.3 */
    CLOCK_LEEWAY_S = 60, /* for nbf only: a new token must work if the issuer's clock is ahead */
};
#define EXPIRY_S_MAX 1e11

static const struct jwt_algorithm {
    const char *name, *key_type, *curve;
} jwt_algorithms[] = {
    {"RS256", "RSA", NULL},   {"RS384", "RSA", NULL},   {"RS512", "RSA", NULL},
    {"PS256", "RSA", NULL},   {"PS384", "RSA", NULL},   {"PS512", "RSA", NULL},
    {"ES256", "EC", "P-256"}, {"ES384", "EC", "P-384"}, {"ES512", "EC", "P-521"},
};

struct jwt {
    slice                       text;
    json_t                     *header, *claims;
    const struct jwt_algorithm *algorithm;
};

static status refuse_token(const char *why)
{
    return status_new(ST_INVALID_PASSWORD, "the token %s", why);
}

static bool is_text(const json_t *value, const char *text)
{
    return json_is_string(value) && strcmp(json_string_value(value), text) == 0;
}

static bool has_member(const json_t *object, const char *name, const char *text)
{
    return is_text(json_object_get(object, name), text);
}

static bool array_has(const json_t *array, slice text)
{
    for (size_t i = 0; i < json_array_size(array); i++)
        if (json_is_string(json_array_get(array, i)) &&
            slice_eq_cstr(text, json_string_value(json_array_get(array, i))))
            return true;
    return false;
}

/* ---- parsing ---- */

static json_t *decode_part(slice part)
{
    uint8_t *bytes = NULL;
    size_t   size = 0;
    json_t  *value = NULL;

    if (part.size > 0 && cjose_base64url_decode(part.data, part.size, &bytes, &size, NULL))
        value = json_loadb((const char *)bytes, size, JSON_REJECT_DUPLICATES, NULL);
    free(bytes);
    return value;
}

static void release_token(void *token)
{
    struct jwt *t = token;

    json_decref(t->header);
    json_decref(t->claims);
}

status jwt_parse(struct arena *a, slice text, struct jwt **out)
{
    static const char alphabet[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_.";
    struct jwt *t = ARENA_NEW(a, struct jwt);
    slice       header, claims, signature;

    if (text.size > JWT_SIZE_MAX)
        return refuse_token("is too large");
    t->text = slice_make(arena_cstr(a, text), text.size);
    if (strspn(t->text.data, alphabet) != text.size || !words_take_until(&text, '.', &header) ||
        !words_take_until(&text, '.', &claims) || words_take_until(&text, '.', &signature))
        return refuse_token("is not a JWT");
    t->header = decode_part(header);
    t->claims = decode_part(claims);
    arena_on_end(a, release_token, t);
    if (!json_is_object(t->header) || !json_is_object(t->claims))
        return refuse_token("is not a JWT");
    for (size_t i = 0; i < ARRAY_LEN(jwt_algorithms); i++)
        if (has_member(t->header, "alg", jwt_algorithms[i].name))
            t->algorithm = &jwt_algorithms[i];
    if (t->algorithm == NULL || signature.size == 0)
        return refuse_token("has no RSA or ECDSA signature");
    if (json_object_get(t->header, "crit") != NULL) /* RFC 7515 §4.1.11 */
        return refuse_token("requires an unknown extension");
    *out = t;
    return STATUS_OK;
}

/* ---- claims ---- */

/* Providers list scopes in a string with spaces, or in an array. */
static bool lists_scope(const json_t *granted, slice scope)
{
    slice rest = slice_cstr(json_is_string(granted) ? json_string_value(granted) : ""), name;

    while (rest.size > 0) {
        words_take_until(&rest, ' ', &name);
        if (slice_eq(name, scope))
            return true;
    }
    return array_has(granted, scope);
}

/* OpenID Connect's own scopes grant no access, and many tokens do not list them. */
static bool has_scopes(const json_t *claims, const char *required)
{
    static const char *const of_openid[] = {"",      "openid",  "profile",       "email",
                                            "phone", "address", "offline_access"};
    slice                    rest = slice_cstr(required), scope;

    while (rest.size > 0) {
        bool is_met = false;

        words_take_until(&rest, ' ', &scope);
        for (size_t i = 0; i < ARRAY_LEN(of_openid); i++)
            is_met |= slice_eq_cstr(scope, of_openid[i]);
        if (!is_met && !lists_scope(json_object_get(claims, "scope"), scope) &&
            !lists_scope(json_object_get(claims, "scp"), scope))
            return false;
    }
    return true;
}

static status check_period(const json_t *claims, uint64_t now_us, uint64_t *expires_us)
{
    const json_t *expiry = json_object_get(claims, "exp"), *start = json_object_get(claims, "nbf");
    double        now_s = (double)now_us / 1e6;

    if (!json_is_number(expiry))
        return refuse_token("has no expiry time");
    if (json_number_value(expiry) <= now_s)
        return refuse_token("has expired");
    if (start != NULL &&
        (!json_is_number(start) || json_number_value(start) > now_s + CLOCK_LEEWAY_S))
        return refuse_token("is not valid yet");
    *expires_us = (uint64_t)(MIN(json_number_value(expiry), EXPIRY_S_MAX) * 1e6);
    return STATUS_OK;
}

status jwt_check_claims(const struct jwt *t, const struct oauth_options *o, uint64_t now_us,
                        struct jwt_identity *out)
{
    const json_t *audience = json_object_get(t->claims, "aud");
    const json_t *name = json_object_get(t->claims, o->claim);
    const json_t *verified = json_object_get(t->claims, "email_verified");

    if (!has_member(t->claims, "iss", o->issuer))
        return refuse_token("is from another issuer");
    if (!is_text(audience, o->audience) && !array_has(audience, slice_cstr(o->audience)))
        return refuse_token("is for another audience");
    TRY_RETURN(check_period(t->claims, now_us, &out->expires_us));
    if (!has_scopes(t->claims, o->scope))
        return refuse_token("lacks a scope that the rule requires");
    if (json_string_length(name) == 0 || json_string_length(name) > JWT_NAME_SIZE_MAX)
        return refuse_token("has no valid claim that names the user");
    /* Some providers let their users enter any address. */
    if (strcmp(o->claim, "email") == 0 && verified != NULL && !json_is_true(verified) &&
        !is_text(verified, "true"))
        return refuse_token("has an unverified email address");
    out->name = json_string_value(name);
    return STATUS_OK;
}

/* ---- the signature ---- */

static bool key_fits(const json_t *key, const struct jwt *t)
{
    const struct jwt_algorithm *x = t->algorithm;
    const json_t               *id = json_object_get(t->header, "kid");
    const json_t               *operations = json_object_get(key, "key_ops");

    return (id == NULL || json_equal(id, json_object_get(key, "kid"))) &&
           has_member(key, "kty", x->key_type) &&
           (x->curve == NULL || has_member(key, "crv", x->curve)) &&
           (json_object_get(key, "alg") == NULL || has_member(key, "alg", x->name)) &&
           (json_object_get(key, "use") == NULL || has_member(key, "use", "sig")) &&
           (operations == NULL || array_has(operations, SLICE_LIT("verify")));
}

static status verify_with_key(const struct jwt *t, json_t *description)
{
    cjose_jwk_t *key = cjose_jwk_import_json(description, NULL);
    cjose_jws_t *jws = cjose_jws_import(t->text.data, t->text.size, NULL);
    status       st = STATUS_OK;

    if (key == NULL ||
        (t->algorithm->curve == NULL && cjose_jwk_get_keysize(key, NULL) < RSA_BITS_MIN))
        st = refuse_token("names a key that is invalid or too short");
    else if (jws == NULL || !cjose_jws_verify(jws, key, NULL))
        st = refuse_token("has a wrong signature");
    cjose_jws_release(jws);
    if (key != NULL)
        cjose_jwk_release(key);
    ERR_clear_error(); /* the thread's TLS connections share the error queue */
    return st;
}

status jwt_check_signature(const struct jwt *t, const json_t *key_set)
{
    const json_t *keys = json_object_get(key_set, "keys");
    json_t       *key = NULL;

    /* A token costs one verification at most. OpenID Connect Core §10.1 requires a key id if the
     * issuer has several keys. */
    for (size_t i = 0; i < json_array_size(keys); i++) {
        if (!key_fits(json_array_get(keys, i), t))
            continue;
        if (key != NULL)
            return refuse_token("does not name a single key of its issuer");
        key = json_array_get(keys, i);
    }
    return key != NULL ? verify_with_key(t, key)
                       : refuse_token("is not signed with a current key of its issuer");
}
