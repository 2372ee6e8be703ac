/* lib/storage/lsm/sorted_file_table.h: converts between SSTables and sorted files
 * (storage/sorted_file.h). Pure functions for any thread. Internal to lib/storage. */
#ifndef LINERA_STORAGE_LSM_SORTED_FILE_TABLE_H
#define LINERA_STORAGE_LSM_SORTED_FILE_TABLE_H

#include "storage/lsm/sstable/table.h"
#include "storage/lsm/sstable/table_writer.h"
#include "storage/sorted_file.h"

/* Appends a chunk of a table that has one entry per key, and no value block. CORRUPT: the chunk
 * is damaged. */
status sorted_file_put_chunk(struct buf *file, const struct table_seal *seal,
                             const struct lsm_table_chunk *chunk) MUST_CHECK;

/* Validates a non-empty file, and adds it to an empty writer. The table needs a global timestamp.
 * With a NULL writer it only validates. CORRUPT: the file is damaged. */
status sorted_file_write_table(slice file, struct table_writer *w) MUST_CHECK;

#endif
