#include "env/machine.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/hmap.h"
#include "env/env_internal.h"

static uint64_t machine_parts = 1;

void env_share_machine(uint64_t parts)
{
    ASSERT(parts > 0);
    machine_parts = parts;
}

uint64_t env_share_of(uint64_t total)
{
    return MAX(total / machine_parts, UINT64_C(1));
}

void env_boot_id(char *out, size_t size)
{
    FILE *f = fopen("/proc/sys/kernel/random/boot_id", "re");

    out[0] = '\0';
    if (f == NULL)
        return;
    if (fgets(out, (int)size, f) != NULL)
        out[strcspn(out, "\n")] = '\0';
    (void)fclose(f);
}

uint64_t env_boot_hash(const struct env *env)
{
    char id[64] = "";

    if (!env_is_simulated(env))
        env_boot_id(id, sizeof id);
    return id[0] != '\0' ? hash_bytes(id, strlen(id), 0) : 0;
}
