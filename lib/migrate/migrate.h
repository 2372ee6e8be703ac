/* lib/migrate/migrate.h: moves a live database by logical replication. The *source* and the *target*
 * keep their names throughout. The one that accepts writes is the *primary*, the other the *replica*.
 * Each verb connects by itself, adds its results to `report`, and may be repeated after any failure. */
#ifndef LINERA_MIGRATE_MIGRATE_H
#define LINERA_MIGRATE_MIGRATE_H

#include <cjson/cJSON.h>
#include <libpq-fe.h>

#include "base/arena.h"

struct migration_side {
    struct migration *migration;
    const char       *name; /* "source" or "target" */
    const char       *url;  /* NULL, for finish and promote: leave this side alone */
    const char *overrides;  /* keyword=value pairs for the other server's connection; may be NULL */

    /* Private. */
    PGconn             *conn;
    PGresult           *result; /* of the last query */
    const char         *id;     /* of the migration; NULL: the database is in none */
    const char         *slot;
    long                epoch;
    int                 version; /* the major one */
    bool                is_linera, is_superuser, is_walsender, is_finishing, is_fenced;
    bool                is_one_way;  /* it has become the primary without a stream back */
    struct named_texts *definitions; /* as this command has last compared them; may be NULL */
};

/* Zero the private members. Everything else is borrowed. */
struct migration {
    struct migration_side source, target;
    struct arena         *arena;
    cJSON                *report;
    uint64_t              deadline_us; /* by now_us(); UINT64_MAX: none */
    uint64_t              pause_max_us;
    const char  *fenced_at; /* the primary's time at this command's fence; NULL: there was none */
    const char  *switch_command;   /* runs when the primary has changed; may be NULL */
    const char  *pg_dump;          /* the program; NULL: search for it; "none" */
    bool         is_one_way;       /* a cutover creates no stream back */
    bool         separates_schema; /* a new replica does not follow the schema by itself */
    bool         skips_sample;     /* a cutover compares no rows, and sync only altered tables */
    bool         is_dry_run;       /* sync changes nothing */
    bool         is_forced;        /* promote accepts all losses and differences */
    const cJSON *accepted;         /* an array of the names of differences; may be NULL */
    const cJSON *excluded;         /* an array of names such as "schema auth"; may be NULL */
    const char  *lost_url;         /* for promote: of the other side; may be NULL */
    uint64_t (*now_us)(void);
    bool (*is_interrupted)(void);
    bool has_errors;       /* output: a finding is an error */
    bool lacks_privileges; /* output: one of those errors is a missing privilege at the source */

    /* Private. */
    struct migration_side *primary, *replica;
    struct migration_side  extra;            /* a temporary third connection */
    const char            *choice;           /* see choice.sql; NULL: everything moves */
    const char            *own_roles;        /* an array of those that the migration has created */
    bool                   follows_schema;   /* see standby.c */
    bool                   is_undoing;       /* interrupts are ignored */
    uint64_t               failing_since_us; /* the stream; 0: it works */
};

/* Both report "findings". `start` fails if one is an error; otherwise it waits for the copy. */
status migration_check(struct migration *m) MUST_CHECK;
status migration_start(struct migration *m) MUST_CHECK;
/* Reports "migration", as do start, cutover and rollback. Only this lists the differences. */
status migration_status(struct migration *m) MUST_CHECK;
/* Reports "differences". */
status migration_verify(struct migration *m) MUST_CHECK;
/* Make the replica equal to the primary. Reports "changes" and "findings". */
status migration_sync(struct migration *m) MUST_CHECK;
/* Make the target, or the source, the primary. */
status migration_cutover(struct migration *m) MUST_CHECK;
status migration_rollback(struct migration *m) MUST_CHECK;
/* Open the only side with a URL for writes, and finish there. */
status migration_promote(struct migration *m) MUST_CHECK;
status migration_finish(struct migration *m) MUST_CHECK;
void   migration_close(struct migration *m);

#endif
