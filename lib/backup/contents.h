/* lib/backup/contents.h: whether this release understands what a backup holds. */
#ifndef LINERA_BACKUP_CONTENTS_H
#define LINERA_BACKUP_CONTENTS_H

#include "base/arena.h"

/* `extras` are those of contents.proto, and `version` is the reader's cluster version.
 * FEATURE_NOT_SUPPORTED: a later one has written the backup. CORRUPT. */
status contents_check_version(struct heap *heap, slice extras, uint32_t version) MUST_CHECK;

#endif
