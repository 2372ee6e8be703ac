/* lib/pgwire/replication_command.h: parses the commands of the replication protocol (PostgreSQL 15,
 * section 55.4). */
#ifndef LINERA_PGWIRE_REPLICATION_COMMAND_H
#define LINERA_PGWIRE_REPLICATION_COMMAND_H

#include "sql/session/commands/slots.h"

/* Only a standby sends LINERA_SEND_TABLE <lsn> <hexadecimal OID>. */
enum replication_verb { IDENTIFY_SYSTEM, CREATE_SLOT, DROP_SLOT, START_REPLICATION, SEND_TABLE };

struct replication_command {
    enum replication_verb  verb;
    const char            *tag;
    struct slot_definition slot; /* only CREATE_SLOT has more than the name */
    bool                   waits;
    uint64_t               lsn, table_oid;
    struct plugin_option  *options;
    size_t                 option_count;
};

/* The strings are in `a`. NO_DATA: the text is not such a command. FEATURE_NOT_SUPPORTED: it belongs
 * to physical replication. SYNTAX_ERROR, LIMIT_EXCEEDED. */
status replication_command_parse(struct arena *a, slice text, struct replication_command *out)
    MUST_CHECK;

#endif
