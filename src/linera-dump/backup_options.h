/* linera-dump: which backup the command line names. */
#ifndef LINERA_DUMP_BACKUP_OPTIONS_H
#define LINERA_DUMP_BACKUP_OPTIONS_H

/* NULL: not given. */
struct backup_options {
    const char *url, *id, *key, *credentials, *as_of;
};

#endif
