/* src/linera-admin/scratch.h: a private node in a temporary directory. Only its administrator's
 * certificate gets in, which only this user can read. The node ends when this program does. */
#ifndef LINERA_ADMIN_SCRATCH_H
#define LINERA_ADMIN_SCRATCH_H

#include <sys/types.h>

#include <libpq-fe.h>

#include "admin.h"

struct scratch {
    /* The caller sets these, and zeroes the rest. */
    struct arena *arena;
    const char   *backup_url, *credentials_file; /* the second may be NULL */
    bool          is_encrypted;                  /* with a key that is written nowhere */

    const char     *directory, *sql_port;
    pid_t           pid;
    struct control *control;
};

/* Replaces the credentials in this program's environment. An interrupt kills the node, so that
 * calls to it fail. Call scratch_stop() also after an error. */
status scratch_start(struct scratch *s) MUST_CHECK;
/* Kill the node and remove its directory. */
void   scratch_stop(struct scratch *s);
/* As a superuser. On success *out is the caller's. */
status scratch_connect(const struct scratch *s, const char *database, PGconn **out) MUST_CHECK;

#endif
