/* lib/kv/versions.h: scans all MVCC versions of a span between two timestamps. */
#ifndef LINERA_KV_VERSIONS_H
#define LINERA_KV_VERSIONS_H

#include "base/arena.h"
#include "base/status.h"
#include "hlc/hlc.h"
#include "range/span.h"

struct kv;
struct kv_txn;

struct kv_version {
    slice  key, value;
    hlc_ts ts;
    bool   is_tombstone;
    bool   is_base; /* the key's value at the start time; `ts` is not above that time */
};

/* The version is borrowed for the call. An error ends the scan. */
typedef status MAY_YIELD kv_version_fn(void *ctx, const struct kv_version *v);

struct kv_version_scan {
    struct kv_txn *txn;
    hlc_ts         from, to; /* above 0, and not above this node's clock */
    struct arena  *page;     /* is reset for each page of versions */
    kv_version_fn *fn;
    void          *ctx;
};

/* Call `fn` for every version in (from, to]. No further version can appear in that interval
 * afterwards. Keys come in order, each with its newest version first. Last comes its *base*, the
 * value that it had at `from`, if any. Keys without such versions are omitted.
 *
 * If `from` is no longer retained, the error is that of retention_refusal(), or WRONG_STATE while
 * the cluster keeps no history. Other errors are those of kv_scan() and `fn`. */
status MAY_YIELD kv_scan_versions(struct kv *kv, const struct kv_version_scan *r,
                                  struct kv_span span) MUST_CHECK;

/* A store returns the versions as the rows of a forward scan with `changed_after` and `as_of`. The
 * first byte of each row's value holds these flags, and the version's value follows. */
enum {
    VERSION_IS_TOMBSTONE = 1,
    /* The page ends here, and `resume` is after this key. Its older versions and its base are
     * omitted. */
    VERSION_ENDS_EARLY = 2,
};

#endif
