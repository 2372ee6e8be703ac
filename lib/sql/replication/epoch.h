/* lib/sql/replication/epoch.h: an *epoch* is the time between two schema changes of a database. It
 * has a historical catalog view, and the tables that are published. Private to this folder. */
#ifndef LINERA_SQL_REPLICATION_EPOCH_H
#define LINERA_SQL_REPLICATION_EPOCH_H

#include "base/hmap.h"
#include "range/span.h"
#include "sql/catalog/named/publication.h"
#include "sql/eval/eval.h"
#include "sql/replication/decoder.h"
#include "sql/table/table.h"

/* A unique index or an exclusion constraint, which a subscriber probably has too. */
struct unique_key {
    const struct index_desc *index;
    bool                    *reads;  /* by column position: it affects the index */
    bool                    *hashed; /* ... and conflicting rows have equal hashes in it */
};

/* A published table. */
struct source_table {
    struct epoch              *epoch;
    const struct table_desc   *desc;
    struct published           published;
    struct kv_span             rows, log;    /* `log` only in epoch.tables: inline_log_span() */
    bool                       is_rewritten; /* for compare.h: by an ALTER, and not by a restore */
    /* The rest is set by source_table_prepare(). */
    const struct table_layout *layout;
    struct stream_relation     relation;
    size_t                    *positions; /* in `desc`, of each column of `relation` */
    struct eval               *filters[PUBLISH_COUNT];
    struct unique_key         *keys; /* other than the primary index */
    size_t                     key_count;
};

struct epoch {
    struct epoch                 *previous; /* owned; NULL once its changes are sent */
    const struct decoder_options *options;
    const uint32_t               *publication_oids;
    hlc_ts                        ts;
    uint64_t                      description_count; /* of epoch_describe() */
    struct arena                 *arena;
    struct sql_context            c; /* reads at `ts` */
    struct eval_context           eval;
    struct source_table          *tables; /* those that store rows, by OID */
    size_t                        table_count;
    struct umap                   by_oid;
    struct source_table          *roots; /* partitioned tables that are published as themselves */
    size_t                        root_count;
    struct hmap sequences; /* for a standby: the key of its position -> table_desc * */
    bool        lacks_publication;
};

/* `oids` has today's OID of each publication, which finds it if it had another name at `ts`. It is
 * borrowed. Free *out even after an error. */
status MAY_YIELD epoch_open(const struct background *node, const struct sql_context *c,
                            const struct decoder_options *options, const uint32_t *oids, hlc_ts ts,
                            struct epoch **out) MUST_CHECK;
/* The same without publications, and without listing the tables. */
status MAY_YIELD epoch_open_unlisted(const struct background *node, const struct sql_context *c,
                                     const struct decoder_options *options, hlc_ts ts,
                                     struct epoch **out) MUST_CHECK;
/* Whether the relation can be in `tables` or `roots`. */
bool             epoch_lists(const struct epoch *e, const struct table_desc *t);
/* An epoch for the statement log of the commit at `ts`. Its view begins as that of `before`, which
 * then owns it, and it lists no tables. */
status MAY_YIELD epoch_open_replay(const struct background *node, struct epoch *before, hlc_ts ts,
                                   struct epoch **out) MUST_CHECK;
/* The table as the view has it now, prepared. If it is not published, it has no actions. */
status MAY_YIELD epoch_describe(struct epoch *e, uint32_t oid, struct source_table **out)
    MUST_CHECK;
/* With all previous ones. Accepts NULL. */
void epoch_free(struct epoch *e);

/* Begin a transaction that reads pinned history, and retains none itself. */
status epoch_read_at(struct txn_system *s, struct mem_account *account, hlc_ts ts, struct txn **out)
    MUST_CHECK;

/* Call it before the table's first row. A repeated call does nothing. */
status MAY_YIELD source_table_prepare(struct source_table *t) MUST_CHECK;

#endif
