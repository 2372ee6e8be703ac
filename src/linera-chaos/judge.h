/* src/linera-chaos/judge.h: how a verdict on a history is told. */
#ifndef LINERA_CHAOS_JUDGE_H
#define LINERA_CHAOS_JUDGE_H

#include <cjson/cJSON.h>

#include "check/check.h"

/* In words, on stdout. */
void judge_print(const struct check *c);

/* The same as a JSON object, the caller's. */
cJSON *judge_document(const struct check *c);
/* Print a document, with its version, and delete it. */
void   judge_print_document(cJSON *document);

/* CORRUPT: something is violated, and the first anomaly. WRONG_STATE: not all could be judged. */
status judge_status(const struct check *c) MUST_CHECK;
/* 0, 5 for a violation, or 1 with a line on stderr: not all could be judged. */
int    judge_exit(const struct check *c);

#endif
