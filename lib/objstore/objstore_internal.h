/* lib/objstore/objstore_internal.h: between objstore.c and its backends. */
#ifndef LINERA_OBJSTORE_OBJSTORE_INTERNAL_H
#define LINERA_OBJSTORE_OBJSTORE_INTERNAL_H

#include "objstore/metrics.h"
#include "objstore/objstore.h"

enum objstore_scheme { SCHEME_DIRECTORY, SCHEME_S3, SCHEME_SIM };

struct objstore_place {
    enum objstore_scheme scheme;
    const char          *url;          /* in its one spelling, without a "/" at the end */
    const char          *path;         /* what follows the scheme */
    size_t               trusted_size; /* of the URL: what the operator has named */
};

/* The place of a URL, if `access` allows it. Texts are in `a`. */
status objstore_place_find(struct arena *a, const struct objstore_access *access, const char *url,
                           struct objstore_place *out) MUST_CHECK;
bool   objstore_name_is_valid(slice name);

struct objstore_listing {
    const char        *folder;
    struct buf         after; /* the last name that `fn` got, so that a retry continues there */
    objstore_entry_fn *fn;
    void              *arg;
    status             verdict; /* of `fn` */
    uint64_t           count;
};

/* Pass an entry on, unless it is not above l->after or its name is foreign. False: return OK now. */
bool MAY_YIELD objstore_listing_add(struct objstore_listing *l, const struct objstore_entry *e);
/* File calls do not notice a cancellation, so long calls ask. */
status         objstore_check_cancelled(const struct objstore *s) MUST_CHECK;

/* Each call is one try. CONNECTION_FAILURE asks for another. A put gives DUPLICATE_FILE for any name
 * that is taken, once that object is durable. A failed get may have appended bytes. */
struct objstore_backend {
    status (*open)(struct objstore *s);
    void (*close)(struct objstore *s); /* may be NULL */
    status (*put)(struct objstore *s, const char *name, slice data);
    status (*get)(struct objstore *s, const char *name, uint64_t offset, size_t size,
                  struct buf *out);
    status (*remove)(struct objstore *s, const char *name);
    status (*list)(struct objstore *s, struct objstore_listing *l);
};

extern const struct objstore_backend objstore_directory_backend, objstore_s3_backend,
    objstore_sim_backend;

struct objstore {
    struct env                    *env;
    struct arena                  *arena; /* holds the store */
    struct objstore_access         access;
    struct objstore_options        options;
    struct objstore_place          place;
    const struct objstore_backend *backend;
    void                          *state; /* the backend's */
};

#endif
