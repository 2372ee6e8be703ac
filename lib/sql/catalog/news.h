/* lib/sql/catalog/news.h: for the owner of a view that keeps copies of what the catalog says. A
 * statement proves its catalog only when it first needs it, and may then learn of changes. */
#ifndef LINERA_SQL_CATALOG_NEWS_H
#define LINERA_SQL_CATALOG_NEWS_H

struct catalog_view;

/* Until the view is closed, `fn` runs after each proof that may have found another version than the
 * proof before. It may peek, and must not yield. */
void catalog_view_on_news(struct catalog_view *v, void (*fn)(void *ctx), void *ctx);

#endif
