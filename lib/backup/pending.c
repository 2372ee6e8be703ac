/* Stands in for the functions of backup.h that are not written yet. A real definition wins. */
#include "backup/backup.h"

#pragma GCC diagnostic ignored "-Wunused-parameter"
#define PENDING __attribute__((weak)) status

PENDING recover_start(struct backups *b, const struct recover_request *r, uint64_t *job)
{
    return status_new(ST_FEATURE_NOT_SUPPORTED, "restores are not supported yet");
}
