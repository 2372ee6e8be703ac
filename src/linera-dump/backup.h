/* linera-dump: reading a backup. backup.c opens and lists one, extract.c takes what a dump needs out
 * of it, and stage.c brings that into a scratch node. */
#ifndef LINERA_DUMP_BACKUP_H
#define LINERA_DUMP_BACKUP_H

#include "base/hmap.h"
#include "backup_options.h"
#include "repository/reader.h"
#include "sql/catalog/history/foreign.h"

/* One moment of a repository. All members are owned, except `env` and `arena`. */
struct opened_backup {
    struct env            *env;
    struct arena          *arena;
    struct objstore_access access;
    struct objstore       *store;
    struct moment         *moment;
    struct descriptor *descriptors; /* in the arena; roles, databases, schemas, lasting relations */
    size_t             count, capacity;
    struct umap        family; /* a set of OIDs: the table of the scope, and all below it */
};

/* `env` and `arena` have been set. `database` may be NULL. Close it also after an error. */
status MAY_YIELD backup_open(struct opened_backup *b, const struct backup_options *o,
                             const char *database, const char *temp_dir) MUST_CHECK;
void MAY_YIELD   backup_close(struct opened_backup *b);

/* The name of a database, schema or relation; "" if the backup has none with that kind and OID. */
const char *backup_name(const struct opened_backup *b, enum object_kind kind, uint32_t oid);
/* Add the OIDs of the table and of all below it to the set. */
void        backup_add_family(const struct opened_backup *b, uint32_t oid, struct umap *family);
/* A backup of one table has the descriptors of its neighbours too, but not their rows. */
bool        backup_has_rows(const struct opened_backup *b, const struct table_desc *t);

/* ---- extract.c ---- */

struct transfer_options;

struct extract {
    /* The caller sets these. The results are in the arena. */
    const struct transfer_options *options;
    struct arena                  *arena;
    const char                    *temp_dir, *url;
    bool                           with_rows;

    const char             *database;
    const char             *time;       /* of the moment */
    const char             *only_table; /* as SQL writes it; NULL: the backup has all */
    const struct role_desc *founder;    /* the bootstrap role; NULL: it is missing */
    const char             *key;        /* in hexadecimal; NULL: not encrypted */
};

/* Write a full backup to x->url. It has the whole catalog, but only the rows that the options can
 * read. It has no tokens, settings or schedules. */
status MAY_YIELD extract_write(struct env *env, struct extract *x) MUST_CHECK;

#endif
