/* lib/objstore/s3_signature.h: AWS Signature Version 4, for S3. */
#ifndef LINERA_OBJSTORE_S3_SIGNATURE_H
#define LINERA_OBJSTORE_S3_SIGNATURE_H

#include "objstore/s3_settings.h"

/* Percent-encode all bytes but the unreserved ones, as the canonical request requires. */
void s3_append_escaped(struct buf *out, slice text);

struct s3_request {
    const char        *method;
    const char        *url;     /* has a path; its query is sorted, and escaped as above */
    const char *const *headers; /* "name: value" with names in lower case, ended by NULL */
    const char        *payload_hash;
    uint64_t           wall_us;
};

/* All headers to send, in `a` and ended by NULL: the request's own, those that the signature needs,
 * and last Authorization, which covers all others. */
const char **s3_sign(struct arena *a, const struct s3_settings *settings,
                     const struct s3_request *r);

#endif
