/* lib/client/scratch.h: a private node in a temporary directory. Only its administrator's
 * certificate gets in, which only this user can read. However this program ends, the node ends too,
 * and the directory is removed. For the main thread. */
#ifndef LINERA_CLIENT_SCRATCH_H
#define LINERA_CLIENT_SCRATCH_H

#include <sys/types.h>

#include <libpq-fe.h>

#include "base/arena.h"
#include "client/control.h"

struct scratch {
    /* The caller sets these two, and zeroes the rest. */
    const char   *program;
    struct arena *arena;
    /* It sets these before scratch_start(). */
    const char   *backup_url, *credentials_file; /* the second may be NULL */
    const char   *superuser;                     /* NULL: a name that no backup has */
    bool          is_encrypted;                  /* with a key that is written nowhere */

    const char     *directory, *sql_port;
    pid_t           pid, janitor;
    int             lifeline; /* the janitor waits until nobody has it open */
    struct control *control;
};

/* Make the directory. Call scratch_close() also after an error. */
status scratch_open(struct scratch *s) MUST_CHECK;
/* Start the node. Replaces the credentials in this program's environment. */
status scratch_start(struct scratch *s) MUST_CHECK;
/* Kill the node, and wait until the directory is removed. */
void   scratch_close(struct scratch *s);
/* As a superuser. On success *out is the caller's. */
status scratch_connect(const struct scratch *s, const char *database, PGconn **out) MUST_CHECK;

#endif
