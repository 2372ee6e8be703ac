/* lib/objstore/s3_response.h: parses S3 responses, as untrusted input. */
#ifndef LINERA_OBJSTORE_S3_RESPONSE_H
#define LINERA_OBJSTORE_S3_RESPONSE_H

#include "objstore/objstore.h"

struct s3_page {
    struct objstore_entry *entries; /* names are whole keys */
    size_t                 count;
    const char            *next; /* the token of the next page; NULL: this is the last */
};

/* Parse a ListObjectsV2 response into `a`. False: it is incomplete or malformed. */
bool  s3_read_page(struct arena *a, slice xml, struct s3_page *out) MUST_CHECK;
/* The error code, such as NoSuchKey: a short text in `a` with letters, digits and dots, or
 * empty. The server's message is omitted on purpose, because it may echo credentials. */
slice s3_read_error_code(struct arena *a, slice xml);
/* Whether a Content-Range header and `got` bytes completely answer a request for `size` bytes from
 * `offset`. */
bool  s3_range_is_whole(slice content_range, uint64_t offset, size_t size, size_t got);

#endif
