/* SPDX-License-Identifier: Apache-2.0 */
/* Searches, sorts and pages a stream of JSON rows. It holds only the rows that may still fall on or
 * before the page. No I/O. */
#ifndef RINGKEEP_APPLIANCE_CONSOLE_PAGING_H
#define RINGKEEP_APPLIANCE_CONSOLE_PAGING_H

#include <jansson.h>

#include "base/bytes.h"
#include "base/limits.h"

struct paging {
    char search[256], sort[LIMIT_NAME];
    bool descending;
    size_t offset, limit;
    size_t all, total; /* rows seen, and those that matched */
    struct paging_row *kept;
    size_t count, capacity;
};

#define PAGING_USAGE                                                                               \
    "search takes up to 255 bytes, order asc or desc, limit 1 to 500, and offset 0 to 70000; "     \
    "search or reverse the order to reach later rows"

/* Moves search, sort, order, offset and limit from `in` to a zeroed *p. ERR_USAGE if invalid. */
enum err paging_open(struct paging *p, json_t *in) MUST_USE;
void paging_add(struct paging *p, json_t *row);
void paging_add_all(struct paging *p, const json_t *rows);
/* Returns the page as {rows, total, all, offset}. */
json_t *paging_result(struct paging *p);
void paging_drop(struct paging *p);

#endif
