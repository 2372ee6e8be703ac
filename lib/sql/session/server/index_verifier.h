/* lib/sql/session/server/index_verifier.h: the job that records ICU's behaviour for the indexes and
 * partition keys of older releases, and verifies them (docs/design/14-indexes.md). Such tables
 * appear when an old store is opened, or an old backup is restored. */
#ifndef LINERA_SQL_SESSION_SERVER_INDEX_VERIFIER_H
#define LINERA_SQL_SESSION_SERVER_INDEX_VERIFIER_H

#include "base/status.h"

struct sql_server;

/* Register the kind of job, and start root->index_watcher, which creates the job when needed. */
status index_verifier_start(struct sql_server *root) MUST_CHECK;

#endif
