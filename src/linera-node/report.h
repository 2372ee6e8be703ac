/* src/linera-node/report.h: the program that a crashing node runs before it ends: it writes down
 * what happened and tells the other nodes which statement did it. */
#ifndef LINERA_NODE_REPORT_H
#define LINERA_NODE_REPORT_H

/* "linera-node --report-crash RECORD": returns the exit code. */
int report_crash(const char *record);

/* Have reports sent over TLS, with the node's certificate. `directory` NULL: the store's. */
void report_use_certificates(const char *directory, const char *store);

#endif
