/* The entry point of linera-node, linera-chaos and linera-dump in an optimized build.
 *
 * Each of the three uses nearly the whole library, so they are optimized and linked once, as one
 * executable. The Makefile renames their main functions, copies the executable for each program,
 * and writes the program's name into the copy. A program may therefore be renamed or linked to. */
#include <stdio.h>
#include <string.h>

int main_node(int argc, char **argv);
int main_chaos(int argc, char **argv);
int main_dump(int argc, char **argv);

/* Volatile, because the compiler must not rely on the value that it sees. */
__attribute__((section(".linera_program"), used)) static const volatile char program[16] = "";

int main(int argc, char **argv)
{
    char name[sizeof program] = "";

    for (size_t i = 0; i < sizeof name; i++)
        name[i] = program[i];
    if (strcmp(name, "linera-node") == 0)
        return main_node(argc, argv);
    if (strcmp(name, "linera-chaos") == 0)
        return main_chaos(argc, argv);
    if (strcmp(name, "linera-dump") == 0)
        return main_dump(argc, argv);
    fputs("this file is a step of the build; run one of the programs in bin/\n", stderr);
    return 2;
}
