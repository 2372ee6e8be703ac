/* linera-chaos: fault injection and consistency checking, in the style of Jepsen.
 * man/linera-chaos.1 documents its options, output and exit codes. */
#include <stdio.h>
#include <string.h>

#include "chaos.h"

static const struct verb {
    const char *name, *arguments, *purpose;
    int (*run)(int argc, char **argv);
} verbs[] = {
    {"run", "SCENARIO [--duration 60s]", "run workloads under faults, and check the results",
     run_main},
    {"soak", "DIR [--duration 2h]", "run a long test, with backups, upgrades and more", soak_main},
    {"sim", "[--seed N | --seeds A..B]", "test a whole cluster in a deterministic simulation",
     sim_main},
    {"workload", "MODEL > history.ndjson", "run a workload and record the clients' history",
     workload_main},
    {"check", "[history.ndjson|-]", "check a history for consistency violations", check_main},
    {"inject", "FAULT TARGET [--for 10s]", "inject a fault into a cluster", inject_main},
    {"heal", "", "end all faults, and wait until the cluster is healthy", heal_main},
    {"status", "", "list the nodes and their active faults", status_main},
    {"history", "convert --to edn|ndjson [FILE|-]", "convert histories to or from Jepsen's format",
     history_main},
};

static int print_help(void)
{
    printf("Usage: " PROGRAM " COMMAND [options]\n"
           "Inject faults into a cluster, and check what its clients observed.\n\n"
           "Commands:\n");
    for (size_t i = 0; i < ARRAY_LEN(verbs); i++)
        printf("  %-9s %-42s %s\n", verbs[i].name, verbs[i].arguments, verbs[i].purpose);
    printf("\n" PROGRAM " COMMAND --help lists the options of a command.\n");
    return cli_finish(PROGRAM, CLI_DONE);
}

static int refuse(const char *word)
{
    SCOPED(buf) struct buf names = {0};

    for (size_t i = 0; i < ARRAY_LEN(verbs); i++)
        buf_printf(&names, "%s%s", i > 0 ? ", " : "", verbs[i].name);
    if (word == NULL)
        return cli_usage_error(PROGRAM, "missing command: %s", buf_cstr(&names));
    return cli_usage_error(PROGRAM, "the command must be one of %s, not \"%s\"", buf_cstr(&names),
                           word);
}

int main(int argc, char **argv)
{
    static const struct cli_option none[] = {{0}};
    const struct cli               cli = {.program = PROGRAM, .options = none};
    const char                   **positional;
    size_t                         count;
    int                            code;

    cli_start();
    cli_start_output();
    if (argc < 2)
        return refuse(NULL);
    for (size_t i = 0; i < ARRAY_LEN(verbs); i++) {
        if (strcmp(argv[1], verbs[i].name) == 0)
            return cli_finish(PROGRAM, verbs[i].run(argc - 1, argv + 1));
    }
    if (strcmp(argv[1], "--help") == 0 || (strcmp(argv[1], "-h") == 0 && argc == 2))
        return print_help();
    if (argv[1][0] == '-' && !cli_parse(&cli, argc, argv, &positional, &count, &code))
        return code; /* --version, or an option without a verb */
    return refuse(argv[1]);
}
