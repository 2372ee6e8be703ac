/* src/linera-bench/parameters.h: parses and validates the command line, and records its parameters
 * in a result. */
#ifndef LINERA_BENCH_PARAMETERS_H
#define LINERA_BENCH_PARAMETERS_H

#include <cjson/cJSON.h>

#include "client/connection_flags.h"
#include "workload.h"

struct parsed {
    struct options          options;
    bool                    run, demo; /* neither: init */
    const struct workload  *workload;
    struct connection_flags connection; /* merged into options.url and the environment */
};

/* Parse argv. *out may point into `arena`. Returns false if the program should exit with *exit. */
bool parameters_parse(struct arena *arena, int argc, char **argv, struct parsed *out, int *exit);

/* The parameters that affect a run's results, as a JSON object. The caller must cJSON_Delete()
 * it. */
cJSON *parameters_json(const struct options *o, const struct workload *w);

#endif
