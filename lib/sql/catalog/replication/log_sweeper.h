/* lib/sql/catalog/replication/log_sweeper.h: deletes the records of inline logs (inline_log.h).
 *
 * Each thread deletes those of the storages that its transactions have logged to. If its node fails
 * first, a decoder that reads the records takes that over, or the next transaction that logs there. */
#ifndef LINERA_SQL_CATALOG_REPLICATION_LOG_SWEEPER_H
#define LINERA_SQL_CATALOG_REPLICATION_LOG_SWEEPER_H

#include "base/hmap.h"
#include "env/env.h"
#include "txn/txn.h"

struct catalog;

/* Part of a catalog. */
struct log_sweeper {
    struct umap     pending; /* storage id -> struct pending_storage *, owned */
    struct umap     checked; /* database OID -> the second in which its slots were last listed */
    struct env_cond wake;
};

void log_sweeper_init(struct log_sweeper *s, struct heap *heap);
void log_sweeper_deinit(struct log_sweeper *s);

/* A fiber that runs until it is cancelled. */
void log_sweeper_main(struct env *env, void *catalog);

/* The storage may have records that were committed by now. */
void log_sweeper_note(struct catalog *c, uint32_t database_oid, uint64_t storage_id);

/* Delete in `t` the storage's committed records, and those of `t`. */
status MAY_YIELD log_sweeper_clear(struct catalog *c, struct txn *t, uint64_t storage_id)
    MUST_CHECK;

#endif
