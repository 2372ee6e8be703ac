/* lib/sql/exec/code_book.h: one dictionary for a column over all blocks of a scan.
 *
 * Each block numbers its strings in its own way. A code of the book stays the same, so operators keep
 * their results for it from batch to batch. */
#ifndef LINERA_SQL_EXEC_CODE_BOOK_H
#define LINERA_SQL_EXEC_CODE_BOOK_H

#include "sql/eval/eval.h"
#include "sql/eval/vector/vector.h"

struct code_book;

/* It lives in `a`, with copies of its strings. */
struct code_book *code_book_new(struct arena *a);

/* The code of the string, which is added if it is new. False: there is no room, and the book is full
 * from now on. */
bool code_book_find(struct code_book *b, slice string, uint32_t *code) MUST_CHECK;
bool code_book_is_full(const struct code_book *b);

/* The strings so far, in `a`. It has a new id if they have become more. */
const struct dictionary *code_book_dictionary(struct code_book *b, struct eval_context *ec,
                                              struct arena *a);

#endif
