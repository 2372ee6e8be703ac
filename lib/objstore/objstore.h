/* lib/objstore/objstore.h: named objects below a URL: in a directory, in S3, or in a simulation.
 *
 *     /var/backups/a   file:///var/backups/a   s3://bucket/a   sim://a
 *
 * A URL names no host: the endpoint of S3 stands with the credentials.
 *
 * An object is written once, whole, and is durable when it appears. Names are relative, with "/"
 * between parts of [a-z0-9._-]. Any number of fibers may share a store. All calls can be cancelled.
 *
 * A call repeats what fails for a passing cause, until the store's patience ends. Then it fails with
 * CONNECTION_FAILURE, which a later call may not. INSUFFICIENT_PRIVILEGE: the credentials are
 * refused. DISK_FULL. No error holds a credential. */
#ifndef LINERA_OBJSTORE_OBJSTORE_H
#define LINERA_OBJSTORE_OBJSTORE_H

#include "base/arena.h"
#include "base/buf.h"
#include "env/env.h"

struct objstore;
struct objstore_metrics; /* metrics.h */
struct objstore_sim;     /* sim.h */

enum { OBJSTORE_OBJECT_SIZE_MAX = 256 << 20 };

/* What a process may use. All is borrowed while a store is open. */
struct objstore_access {
    const char *const       *prefixes; /* of --backup-to */
    size_t                   prefix_count;
    bool                     allows_all;       /* a program that acts for its own user */
    const char              *credentials_file; /* NULL: the environment */
    struct objstore_sim     *sim;              /* serves sim://; NULL: nothing does */
    struct objstore_metrics *metrics;          /* may be NULL */
};

enum objstore_role {
    OBJSTORE_WRITER,    /* puts, gets and lists */
    OBJSTORE_RETENTION, /* also removes, with credentials of its own */
};

struct objstore_options {
    enum objstore_role role;
    uint64_t           patience_us; /* of one call, from its first failure; 0: ten seconds */
};

/* Whether `prefix` can stand in an objstore_access. INVALID_PARAMETER_VALUE. */
status objstore_check_prefix(const char *prefix) MUST_CHECK;
/* Whether `url` is valid, and below a prefix. */
bool   objstore_allows(const struct objstore_access *access, const char *url);

/* Sends nothing and makes nothing. INVALID_PARAMETER_VALUE: a bad URL. INSUFFICIENT_PRIVILEGE: it
 * is not below a prefix. CONFIG_ERROR: S3 lacks credentials for the role. Only `allows_all` takes a
 * relative path. `options` may be NULL. On success *out belongs to the caller. */
status MAY_YIELD objstore_open(struct env *env, const struct objstore_access *access,
                               const char *url, const struct objstore_options *options,
                               struct objstore **out) MUST_CHECK;
/* No call may be under way. Accepts NULL. */
void MAY_YIELD   objstore_close(struct objstore *s);
/* One spelling for each place; borrowed. */
const char      *objstore_url(const struct objstore *s);
/* Another node may see other objects under the same URL. */
bool             objstore_is_directory(const struct objstore *s);

/* Whether a call that failed with `st` can succeed later: the place is unreachable, or it refuses until
 * credentials are renewed or a policy or mount is repaired. `st` is borrowed. */
bool objstore_error_is_temporary(status st);

/* DUPLICATE_FILE: the name has other bytes. The same bytes are no error. */
status MAY_YIELD objstore_put(struct objstore *s, const char *name, slice data) MUST_CHECK;
/* Append up to `size` bytes from `offset`; fewer only at the object's end. UNDEFINED_FILE. */
status MAY_YIELD objstore_get(struct objstore *s, const char *name, uint64_t offset, size_t size,
                              struct buf *out) MUST_CHECK;
/* No error if it is missing. Needs OBJSTORE_RETENTION. */
status MAY_YIELD objstore_remove(struct objstore *s, const char *name) MUST_CHECK;

struct objstore_entry {
    const char *name; /* with its folder */
    uint64_t    size, written_us;
};

/* The entry lives until the call returns. NO_DATA ends the list, which then succeeds. */
typedef status MAY_YIELD objstore_entry_fn(void *arg, const struct objstore_entry *e);

/* All objects below `folder` ("data/17/", or "" for all) whose names are above `after` (may be
 * NULL), in order of bytes. A missing folder is empty. */
status MAY_YIELD objstore_list(struct objstore *s, const char *folder, const char *after,
                               objstore_entry_fn *fn, void *arg) MUST_CHECK;

#endif
