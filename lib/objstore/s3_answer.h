/* lib/objstore/s3_answer.h: what an S3 server sends, read as foreign input. The XML of these answers
 * is flat, so this looks for elements by name. It knows no document types and expands no entities. */
#ifndef LINERA_OBJSTORE_S3_ANSWER_H
#define LINERA_OBJSTORE_S3_ANSWER_H

#include "objstore/objstore.h"

struct s3_page {
    struct objstore_entry *entries; /* names are whole keys, still escaped */
    size_t                 count;
    const char            *next; /* the token of the next page; NULL: this is the last */
};

/* An answer to ListObjectsV2, into `a`. False: it is incomplete or malformed. */
bool  s3_read_page(struct arena *a, slice xml, struct s3_page *out) MUST_CHECK;
/* The code of an error, such as NoSuchKey: a few letters, digits and dots of `xml`, or empty. The
 * server's message is left out on purpose: it may repeat credentials. */
slice s3_read_error_code(slice xml);
/* Whether a Content-Range and `got` bytes are all that a request for `size` from `offset` must get. */
bool  s3_range_is_whole(slice content_range, uint64_t offset, size_t size, size_t got);

#endif
