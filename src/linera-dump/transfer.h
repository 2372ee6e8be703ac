/* linera-dump: the verbs that move data between files and a server over SQL: import, csv, ndjson,
 * sql, schema, restore and changes. */
#ifndef LINERA_DUMP_TRANSFER_H
#define LINERA_DUMP_TRANSFER_H

#include <stdatomic.h>

#include "backup_options.h"
#include "client/cli.h"
#include "client/connect.h"
#include "client/scratch.h"
#include "client/terminal.h"
#include "dump/tabular/import.h"
#include "dump/tabular/writer.h"

#define PROGRAM "linera-dump"

/* The command line, as it was given. */
struct transfer_options {
    const char            *url, *host, *port, *user, *database;
    struct cli_list        tables;
    bool                   no_header;
    enum spreadsheet_guard guard; /* from --raw and --escape-formulas */

    const char *format, *rejects, *encoding, *separator, *quoting, *decimal, *date_order, *rows_in,
        *skip;
    struct cli_list nulls, ignored, types;
    uint64_t        last_line, max_row;
    bool            header, pad_rows, keep_empty_rows, round, dry_run;

    const char *where, *as_of, *output, *jobs, *target;
    bool        roles, diff;

    const char     *slot, *end_lsn, *exec;
    struct cli_list publications;
    bool            create_slot, follow, peek, acknowledge, transactions;

    struct backup_options backup;
    const char *prelude; /* set by stage_begin(): statements for the first connection, or NULL */
    const char *backup_time; /* likewise: the restore point's time, or NULL */
};

/* These return the exit code. */
int transfer_import(const struct transfer_options *o, const char *path);
int transfer_export(const struct transfer_options *o, enum file_format format);
int transfer_sql(const struct transfer_options *o, bool with_rows);
int transfer_diff(const struct transfer_options *o, const char *from, const char *to);
int transfer_changes(const struct transfer_options *o);
int transfer_restore(const struct transfer_options *o, const char *path);

/* ---- server.c ---- */

/* Connect, and apply settings under which each value has a canonical text form. The caller owns
 * *out even after an error, when it may be NULL. */
status server_connect(const struct transfer_options *o, PGconn **out) MUST_CHECK;
/* Run one statement; `parameter` is $1, or NULL. `out` may be NULL; otherwise the caller must
 * PQclear() *out. */
status server_query(PGconn *conn, const char *sql, const char *parameter, PGresult **out)
    MUST_CHECK;

/* Get the result of a COPY TO, after its last row. */
status server_end_copy(PGconn *conn) MUST_CHECK;

/* Quote a name as an SQL identifier. */
const char *quote_name(struct arena *a, const char *name);

struct relation {
    const char *schema; /* NULL: the first schema in the search path */
    const char *name;
    const char *oid; /* NULL: it does not exist */
    bool        is_visible, references_itself, can_be_locked;
};

/* Find a table by its literal name, or else by parsing the name as SQL (schema.table, quotes, case
 * folding). If it does not exist, *out has the name that a new table would get. Strings are
 * allocated in the arena. */
status relation_find(PGconn *conn, struct arena *a, const char *text, struct relation *out)
    MUST_CHECK;
/* All user tables, largest first. */
status relation_list(PGconn *conn, struct arena *a, struct relation **out, size_t *count)
    MUST_CHECK;
/* The relation's name, quoted for use in a statement. */
const char *relation_sql(struct arena *a, const struct relation *r);

/* The columns of a table, for reading a file and for writing one. */
struct table_columns {
    struct target         *targets;
    struct written_column *written;
    size_t                 count;
};

status relation_columns(PGconn *conn, struct arena *a, const struct relation *r,
                        struct table_columns *out) MUST_CHECK;
/* Describe a column of this SQL type. `type` is borrowed; out->name is not set. */
status type_describe(PGconn *conn, const char *type, struct target *out) MUST_CHECK;

/* ---- jobs.c ---- */

enum { JOBS_MAX = 64 };

struct jobs {
    PGconn     *conns[JOBS_MAX]; /* owned; NULL: not connected */
    size_t      count;
    atomic_bool has_failed; /* stops the other jobs; needs no memory ordering */
};

/* Set the count from --jobs, without connecting. Returns false after printing a usage error. */
bool jobs_init(struct jobs *j, const struct transfer_options *o);
void jobs_deinit(struct jobs *j);

typedef status job_fn(void *arg, PGconn *conn);
/* Call `fn` concurrently for each connection, and wait. Returns one of the errors, if any. */
status         jobs_run(struct jobs *j, job_fn *fn, void *arg) MUST_CHECK;

/* ---- snapshot.c ---- */

/* A consistent snapshot of the tables that the options select. */
struct snapshot {
    const struct transfer_options *options;
    struct arena                  *arena;
    /* May be NULL. Called after the tables are found, to read more of the catalog. Reports whether
     * the result is the same as in the previous call. The last call sees the snapshot. */
    status (*read_catalog)(struct snapshot *s, PGconn *conn, bool *is_same);
    bool needs_no_rows; /* so nothing is locked */

    struct relation *tables;
    size_t           table_count;
    const char      *lock; /* the LOCK statement; NULL: none is needed */
};

/* Begin the transaction and find the tables. The caller has set the members up to
 * `needs_no_rows`. */
status snapshot_begin(struct snapshot *s, PGconn *conn) MUST_CHECK;
/* Connect further jobs, at most one per task, and have them import the first job's snapshot. */
status snapshot_share(const struct snapshot *s, struct jobs *j, size_t task_count) MUST_CHECK;

/* ---- stage.c ---- */

/* The server that a dump reads. With --backup it is a scratch node. */
struct stage {
    struct transfer_options options; /* to use instead of the original options */
    struct scratch          node;
};

/* With --backup, restore the data that the options can select. May lower *job_count. Call
 * stage_end() even after an error. */
status stage_begin(struct stage *s, const struct transfer_options *o, bool with_rows,
                   size_t *job_count) MUST_CHECK;
void   stage_end(struct stage *s);

/* ---- source.c ---- */

/* Open a file, or standard input for "-". A pipe is spooled to a temporary file as it is read. */
status byte_source_open(const char *path, struct byte_source **out) MUST_CHECK;
/* Accepts NULL. */
void   byte_source_close(struct byte_source *source);
/* Whether `fd` is the regular file that the source reads. */
bool   byte_source_is_file(struct byte_source *source, int fd);

/* `extension` includes the dot. */
bool has_extension(const char *path, const char *extension);

/* Open an unnamed file in TMPDIR, or else in /var/tmp, which is rarely a tmpfs. Returns -1 and sets
 * errno on failure. */
int  open_temporary(void);
/* Write all of `data`. Returns false and sets errno on failure. */
bool write_fully(int fd, slice data);

/* ---- load.c ---- */

/* An import sink that loads one table in one transaction, and creates the table if it does not
 * exist. */
struct load {
    struct import_sink     sink;
    PGconn                *conn;
    struct arena          *arena;
    const struct relation *table;
    FILE                  *rejects; /* seekable; NULL: a bad row aborts the load */
    enum spreadsheet_guard guard;   /* of the rejects */
    bool                   is_dry;  /* nothing is sent to the server */

    const char *create; /* the CREATE statement; NULL: the table existed */
    uint64_t    rows, rejected;

    /* Private to load.c. */
    const char   *copy;
    struct buf    data, raw;
    struct entry *entries;
    size_t        entry_count, entry_capacity, window;
    uint64_t      statement_size;
    uint64_t      stored; /* rows, as the server counts them */
    bool          is_copying, shows_progress;
};

/* The caller has set the members up to `is_dry`. */
void   load_init(struct load *l);
void   load_deinit(struct load *l);
/* Send the remaining rows. The caller commits. */
status load_finish(struct load *l) MUST_CHECK;

#endif
