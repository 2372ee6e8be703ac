/* linera-dump: the verbs that move rows between files and a server, over SQL. */
#ifndef LINERA_DUMP_TRANSFER_H
#define LINERA_DUMP_TRANSFER_H

#include <stdatomic.h>

#include "backup_options.h"
#include "client/cli.h"
#include "client/connect.h"
#include "client/scratch.h"
#include "tabular/import.h"
#include "tabular/writer.h"

#define PROGRAM "linera-dump"

/* The command line, as it was given. */
struct transfer_options {
    const char     *url, *host, *port, *user, *database;
    struct cli_list tables;
    bool            escape_formulas, no_header;

    const char *format, *rejects, *encoding, *separator, *quoting, *decimal, *date_order, *rows_in,
        *skip;
    struct cli_list nulls, ignored, types;
    uint64_t        last_line, max_row;
    bool            header, pad_rows, keep_empty_rows, dry_run;

    const char *where, *as_of, *output, *jobs, *target;
    bool        roles, diff, with_children;

    struct backup_options backup;
    const char *prelude; /* set by stage_begin(): statements for the first connection, or NULL */
    const char *backup_time; /* likewise: the moment that was restored, or NULL */
};

/* These return the exit code. */
int transfer_import(const struct transfer_options *o, const char *path);
int transfer_export(const struct transfer_options *o, enum file_format format);
int transfer_sql(const struct transfer_options *o, bool with_rows);
int transfer_diff(const struct transfer_options *o, const char *from, const char *to);
int transfer_restore(const struct transfer_options *o, const char *path);

/* ---- server.c ---- */

/* Connect, with the settings under which values have one text. *out is the caller's, also after an
 * error; it may be NULL then. */
status server_connect(const struct transfer_options *o, PGconn **out) MUST_CHECK;
/* One statement with a text for $1, or NULL. *out (may be NULL) is the caller's, to PQclear(). */
status server_query(PGconn *conn, const char *sql, const char *parameter, PGresult **out)
    MUST_CHECK;

/* The result of a COPY TO, after its last row. */
status server_end_copy(PGconn *conn) MUST_CHECK;

/* In double quotes, as SQL takes any name. */
const char *quote_name(struct arena *a, const char *name);

struct relation {
    const char *schema; /* NULL: the first of the search path */
    const char *name;
    const char *oid; /* NULL: it does not exist */
    bool        is_visible, references_itself, can_be_locked;
};

/* Find a table by its name as it stands, or else as SQL reads it: schema.table, quotes, lower case.
 * If there is none, *out says what a new one would be called. Texts go to the arena. */
status relation_find(PGconn *conn, struct arena *a, const char *text, struct relation *out)
    MUST_CHECK;
/* All tables of users, the largest first. */
status relation_list(PGconn *conn, struct arena *a, struct relation **out, size_t *count)
    MUST_CHECK;
/* Its name for a statement. */
const char *relation_sql(struct arena *a, const struct relation *r);

/* The columns of a table, for reading a file and for writing one. */
struct table_columns {
    struct target         *targets;
    struct written_column *written;
    size_t                 count;
};

status relation_columns(PGconn *conn, struct arena *a, const struct relation *r,
                        struct table_columns *out) MUST_CHECK;
/* A column of this type, written as in SQL. `type` is borrowed; out->name is not set. */
status type_describe(PGconn *conn, const char *type, struct target *out) MUST_CHECK;

/* ---- jobs.c ---- */

enum { JOBS_MAX = 64 };

struct jobs {
    PGconn     *conns[JOBS_MAX]; /* owned; NULL: not connected */
    size_t      count;
    atomic_bool has_failed; /* tells the other jobs to stop; orders nothing */
};

/* The count of --jobs, and no connection. False: a usage error has been printed. */
bool jobs_init(struct jobs *j, const struct transfer_options *o);
void jobs_deinit(struct jobs *j);

typedef status job_fn(void *arg, PGconn *conn);
/* Call `fn` for each connection, all at once, and wait. Returns one of the errors. */
status         jobs_run(struct jobs *j, job_fn *fn, void *arg) MUST_CHECK;

/* ---- snapshot.c ---- */

/* One moment of the tables that the options name. */
struct snapshot {
    const struct transfer_options *options;
    struct arena                  *arena;
    /* May be NULL. Reads more of the catalog, after the tables were found, and tells whether that is
     * as at its previous call. The last call belongs to the snapshot. */
    status (*survey)(struct snapshot *s, PGconn *conn, bool *is_same);
    bool needs_no_rows; /* so nothing is locked */

    struct relation *tables;
    size_t           table_count;
    const char      *lock; /* the statement; NULL: none is needed */
};

/* Begin the transaction, and find the tables. The members up to `needs_no_rows` have been set. */
status snapshot_begin(struct snapshot *s, PGconn *conn) MUST_CHECK;
/* Connect further jobs, at most one for each task, to the snapshot of the first. */
status snapshot_share(const struct snapshot *s, struct jobs *j, size_t task_count) MUST_CHECK;

/* ---- stage.c ---- */

/* The server that a dump reads. With --backup it is a scratch node. */
struct stage {
    struct transfer_options options; /* to use in place of the given ones */
    struct scratch          node;
};

/* With --backup, restore what the options can read. May lower *job_count. Call stage_end() also after
 * an error. */
status stage_begin(struct stage *s, const struct transfer_options *o, bool with_rows,
                   size_t *job_count) MUST_CHECK;
void   stage_end(struct stage *s);

/* ---- source.c ---- */

/* A file, or for "-" standard input. A pipe is copied to a temporary file as it is read. */
status source_open(const char *path, struct byte_source **out) MUST_CHECK;
/* Accepts NULL. */
void   source_close(struct byte_source *source);
/* Whether `fd` is the regular file that the source reads. */
bool   source_is_file(struct byte_source *source, int fd);

/* `extension` has its dot. */
bool has_extension(const char *path, const char *extension);

/* A file without a name in TMPDIR, or else /var/tmp, which is rarely memory. -1: see errno. */
int  open_temporary(void);
/* Write all of `data`. False: see errno. */
bool write_fully(int fd, slice data);

/* ---- load.c ---- */

/* A sink that fills one table in one transaction, and creates it if it does not exist. */
struct load {
    struct import_sink     sink;
    PGconn                *conn;
    struct arena          *arena;
    const struct relation *table;
    FILE                  *rejects; /* can be rewound; NULL: a bad row ends the load */
    bool                   is_dry;  /* nothing goes to the server */

    const char *create; /* the statement; NULL: the table existed */
    uint64_t    rows, rejected;

    /* Of load.c alone. */
    const char   *copy;
    struct buf    data, raw;
    struct entry *entries;
    size_t        entry_count, entry_capacity, window;
    uint64_t      statement_size;
    uint64_t      stored; /* rows, as the server counts them */
    bool          is_copying, shows_progress;
};

/* The members up to `is_dry` have been set. */
void   load_init(struct load *l);
void   load_deinit(struct load *l);
/* Send the last rows. COMMIT is the caller's. */
status load_finish(struct load *l) MUST_CHECK;

#endif
