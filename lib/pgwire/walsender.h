/* lib/pgwire/walsender.h: START_REPLICATION: streams a slot to the client, and takes its
 * acknowledgements. */
#ifndef LINERA_PGWIRE_WALSENDER_H
#define LINERA_PGWIRE_WALSENDER_H

#include "pgwire/connection.h"
#include "pgwire/replication_command.h"

/* Returns when the client has ended the stream. The caller sends the command's tag. */
status MAY_YIELD walsender_run(struct connection *c, const struct replication_command *command)
    MUST_CHECK;

#endif
