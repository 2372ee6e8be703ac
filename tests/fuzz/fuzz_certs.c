/* Join tokens, certificates and records of trust come from files and from the network. */
#include "base/assert.h"
#include "certs/token.h"
#include "rpc/message.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static status as_token(struct arena *a, slice input)
{
    struct join_token token;

    TRY_RETURN(join_token_parse(a, input, &token));
    ASSERT(slice_starts_with(input, slice_cstr(token.text)));
    ASSERT(strlen(token.fingerprint) == FINGERPRINT_LENGTH);
    return STATUS_OK;
}

static status as_certificate(struct arena *a, slice input)
{
    struct certificate *first, *again;

    TRY_RETURN(certificates_read(a, arena_cstr(a, input), &first, NULL));
    TRY_RETURN(certificates_read(a, first->pem, &again, NULL));
    ASSERT(first->holder.kind == again->holder.kind);
    return STATUS_OK;
}

static status as_trust(struct arena *a, slice input)
{
    ProtobufCMessage *message;
    Certs__Trust     *once, *twice;

    TRY_RETURN(message_from_row(&certs__trust__descriptor, input, "input", a, &message));
    once = trust_copy(a, (Certs__Trust *)message);
    twice = trust_copy(a, once);
    trust_merge(a, twice, once);
    ASSERT(slice_eq(message_pack(&once->base, a), message_pack(&twice->base, a)));
    ASSERT(trust_newest(once) != NULL || trust_bundle(a, once)[0] == '\0');
    return STATUS_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);

    st_clear(as_token(a, slice_make(data, size)));
    st_clear(as_certificate(a, slice_make(data, size)));
    st_clear(as_trust(a, slice_make(data, size)));
    return 0;
}
