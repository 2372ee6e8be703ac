/* Stands in for the functions of backup.h that are not written yet. A real definition wins. */
#include "backup/backup.h"

#pragma GCC diagnostic ignored "-Wunused-parameter"
#define PENDING __attribute__((weak)) status

PENDING backup_start(struct backups *b, const struct backup_request *r, uint64_t *job, uint64_t *id)
{
    return status_new(ST_FEATURE_NOT_SUPPORTED, "backups are not supported yet");
}

PENDING archive_start(struct backups *b, const struct archive_request *r, uint64_t *job)
{
    return status_new(ST_FEATURE_NOT_SUPPORTED, "the archive is not supported yet");
}

PENDING recover_start(struct backups *b, const struct recover_request *r, uint64_t *job)
{
    return status_new(ST_FEATURE_NOT_SUPPORTED, "restores are not supported yet");
}

PENDING backup_list_places(struct backups *b, struct arena *a, struct backup_place **out, size_t *n)
{
    *n = 0;
    return STATUS_OK;
}
