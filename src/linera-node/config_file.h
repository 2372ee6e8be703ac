/* src/linera-node/config_file.h: options as a file of lines "name = value". */
#ifndef LINERA_NODE_PROGRAM_CONFIG_FILE_H
#define LINERA_NODE_PROGRAM_CONFIG_FILE_H

#include "base/arena.h"
#include "client/cli.h"

/* Give the options the file's values, whose texts live in `a`. An error names the line. */
status config_file_read(struct arena *a, const char *path, const struct cli_option *options)
    MUST_CHECK;
/* Print the options' values as such a file, without secrets. */
void config_file_print(const struct cli_option *options);

#endif
