/* lib/txn/versions.h: scans all MVCC versions of spans between two timestamps. Change queries and
 * backups are built on this (docs/design/19-history.md). */
#ifndef LINERA_TXN_VERSIONS_H
#define LINERA_TXN_VERSIONS_H

#include "kv/versions.h"
#include "txn/txn.h"

/* kv_scan_versions() of each span in turn, from the txn_options.as_of of `t` up to `to`.
 *
 * Newly created storage (fresh.h) may be scanned only from its commit on. */
status MAY_YIELD txn_scan_versions(struct txn *t, const struct kv_span *spans, size_t count,
                                   hlc_ts to, kv_version_fn *fn, void *ctx) MUST_CHECK;

#endif
