/* lib/upgrade/index_verifier.h: the job that records ICU's behaviour for the indexes and
 * partition keys of older releases, and verifies them (docs/design/14-indexes.md). Such tables
 * appear when an old store is opened, or an old backup is restored. */
#ifndef LINERA_UPGRADE_INDEX_VERIFIER_H
#define LINERA_UPGRADE_INDEX_VERIFIER_H

#include "base/status.h"

struct fiber;
struct sql_server;

/* Register the kind of job, and start the fiber that repeats migrations and creates the job when needed. Stop that fiber
 * before the server. */
status index_verifier_start(struct sql_server *root, struct fiber **watcher) MUST_CHECK;

#endif
