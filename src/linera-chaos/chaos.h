/* src/linera-chaos/chaos.h: the verbs, each a command line of its own. They get argv from their own
 * name on and return the exit code. */
#ifndef LINERA_CHAOS_CHAOS_H
#define LINERA_CHAOS_CHAOS_H

#include "base/buf.h"
#include "base/status.h"
#include "client/cli.h"

#define PROGRAM "linera-chaos"

int check_main(int argc, char **argv);
int history_main(int argc, char **argv);
int workload_main(int argc, char **argv);
int run_main(int argc, char **argv);
int soak_main(int argc, char **argv);
int sim_main(int argc, char **argv);
int inject_main(int argc, char **argv);
int heal_main(int argc, char **argv);
int status_main(int argc, char **argv);

/* All of a file, or of standard input for "-", appended to `out`. */
status read_all(const char *path, struct buf *out) MUST_CHECK;
/* Replace a file in one step. Only its owner may read it if `is_secret`. */
status write_all(const char *path, slice content, bool is_secret) MUST_CHECK;

#endif
