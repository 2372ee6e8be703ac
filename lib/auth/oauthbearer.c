#include "auth/oauthbearer.h"

#include "base/ascii.h"

static status malformed_bearer(const char *detail)
{
    return status_detail(status_new(ST_PROTOCOL_VIOLATION, "malformed OAUTHBEARER message"), "%s",
                         detail);
}

static status take_bearer_token(slice credentials, slice *token)
{
    slice scheme;

    *token = credentials;
    if (credentials.size == 0)
        return STATUS_OK;
    words_take_until(&credentials, ' ', &scheme);
    *token = ascii_skip_space(credentials);
    if (!ascii_eq_any_case(scheme, "bearer") || token->size == 0)
        return malformed_bearer("The value of auth must be empty, or a bearer token.");
    return STATUS_OK;
}

/* RFC 7628 §3.1:   n,, ^A key=value ^A key=value ^A ^A */
status oauthbearer_parse(slice message, slice *token)
{
    slice header, pair, key, credentials = SLICE_EMPTY;
    int   auth_count = 0;

    words_take_until(&message, '\x01', &header);
    if (!slice_eq_cstr(header, "n,,") && !slice_eq_cstr(header, "y,,"))
        return malformed_bearer("Channel binding and authorization identities are not supported.");
    for (;;) {
        if (!words_take_until(&message, '\x01', &pair))
            return malformed_bearer("The final separator is missing.");
        if (pair.size == 0)
            break;
        if (!words_take_until(&pair, '=', &key))
            return malformed_bearer("A key has no value.");
        if (slice_eq_cstr(key, "auth")) {
            credentials = pair;
            auth_count++;
        }
    }
    if (message.size > 0 || auth_count != 1)
        return malformed_bearer("It must have one key auth, and end at the final separator.");
    return take_bearer_token(credentials, token);
}

/* libpq removes the path again and compares the rest with its oauth_issuer, so a final slash of the
 * issuer stays. */
const char *oauthbearer_challenge(struct arena *a, const struct oauth_options *o)
{
    return arena_printf(a,
                        "{\"status\":\"invalid_token\",\"scope\":\"%s\","
                        "\"openid-configuration\":\"%s" OAUTH_DISCOVERY_PATH "\"}",
                        o->scope, o->issuer);
}
