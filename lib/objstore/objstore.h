/* lib/objstore/objstore.h: an object store interface for backups, with backends for a directory, S3
 * and simulation. A URL selects the location:
 *
 *     /var/backups/a     file:///var/backups/a     s3://bucket/a     sim://a
 *
 * A URL never names a host: the S3 endpoint is configured with the credentials.
 *
 * Objects are immutable, are written atomically, and are durable once visible. Names are relative,
 * with "/" between components of [a-z0-9._-]. Any number of fibers may share a store. All calls can
 * be cancelled.
 *
 * A call retries transient failures until the store's retry time is used up. It then fails with
 * CONNECTION_FAILURE, and a later call may succeed. INSUFFICIENT_PRIVILEGE: the credentials are
 * refused. DISK_FULL. No error contains a credential. */
#ifndef LINERA_OBJSTORE_OBJSTORE_H
#define LINERA_OBJSTORE_OBJSTORE_H

#include "base/arena.h"
#include "base/buf.h"
#include "env/env.h"

struct objstore;
struct objstore_metrics; /* metrics.h */
struct objstore_sim;     /* sim.h */

enum { OBJSTORE_OBJECT_SIZE_MAX = 256 << 20 };

/* The locations and credentials that a process may use. Everything is borrowed while a store is
 * open. */
struct objstore_access {
    const char *const       *prefixes; /* of --backup-to */
    size_t                   prefix_count;
    bool                     allows_all; /* for a program that runs on behalf of its own user */
    const char              *credentials_file; /* NULL: the environment */
    struct objstore_sim     *sim;              /* serves sim://; may be NULL */
    struct objstore_metrics *metrics;          /* may be NULL */
};

enum objstore_role {
    OBJSTORE_WRITER,    /* puts, gets and lists */
    OBJSTORE_RETENTION, /* also removes, with separate credentials */
};

struct objstore_options {
    enum objstore_role role;
    uint64_t           retry_for_us; /* per call, from its first failure; 0: ten seconds */
};

/* Check that `prefix` is valid in an objstore_access. INVALID_PARAMETER_VALUE. */
status objstore_check_prefix(const char *prefix) MUST_CHECK;
/* Whether `url` is valid, and below a prefix. */
bool   objstore_allows(const struct objstore_access *access, const char *url);

/* Sends no request and creates nothing. INVALID_PARAMETER_VALUE: a bad URL. INSUFFICIENT_PRIVILEGE:
 * it is not below a prefix. CONFIG_ERROR: there are no S3 credentials for the role. A relative path
 * requires `allows_all`. `options` may be NULL. On success *out belongs to the caller. */
status MAY_YIELD objstore_open(struct env *env, const struct objstore_access *access,
                               const char *url, const struct objstore_options *options,
                               struct objstore **out) MUST_CHECK;
/* No call may be in progress. Accepts NULL. */
void MAY_YIELD   objstore_close(struct objstore *s);
/* The canonical form of the URL; borrowed. */
const char      *objstore_url(const struct objstore *s);
/* If so, another node may see different objects under the same URL. */
bool             objstore_is_directory(const struct objstore *s);

/* Whether a call that failed with `st` can succeed later: the location is unreachable, or it
 * refuses access until credentials are renewed or a policy or mount is repaired. `st` is
 * borrowed. */
bool objstore_error_is_temporary(status st);

/* DUPLICATE_FILE: the object exists with different contents. Identical contents are not an error.
 * Unlike the other calls, a worker may make this one on a store of the store thread. */
status MAY_YIELD objstore_put(struct objstore *s, const char *name, slice data) MUST_CHECK;
/* Append up to `size` bytes from `offset`; fewer only at the object's end. UNDEFINED_FILE. */
status MAY_YIELD objstore_get(struct objstore *s, const char *name, uint64_t offset, size_t size,
                              struct buf *out) MUST_CHECK;
/* A missing object is not an error. Needs OBJSTORE_RETENTION. */
status MAY_YIELD objstore_remove(struct objstore *s, const char *name) MUST_CHECK;

struct objstore_entry {
    const char *name; /* with its folder */
    uint64_t    size, written_us;
};

/* The entry is valid until the call returns. NO_DATA ends the listing successfully. */
typedef status MAY_YIELD objstore_entry_fn(void *arg, const struct objstore_entry *e);

/* List the objects below `folder` ("data/17/", or "" for all) whose names sort after `after` (may
 * be NULL), in bytewise order. A missing folder is empty. */
status MAY_YIELD objstore_list(struct objstore *s, const char *folder, const char *after,
                               objstore_entry_fn *fn, void *arg) MUST_CHECK;

#endif
