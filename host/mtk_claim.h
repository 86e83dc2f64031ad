/* SPDX-License-Identifier: Apache-2.0 */
/* Records which members use an MTK file, so that none of them erases the key of another. A claim is
 * an extended attribute of the file, because a sandboxed member can write nothing beside it.
 * `member` is a member's directory. Thread-safe. */
#ifndef RINGKEEP_HOST_MTK_CLAIM_H
#define RINGKEEP_HOST_MTK_CLAIM_H

#include <stdbool.h>

#define MTK_CLAIM_TEXT 160u

/* Call before the core starts, as the file's owner. A file that the caller cannot write needs no
 * claim, since the member cannot erase it either. */
void mtk_claim_add(const char *file, const char *member);
void mtk_claim_remove(const char *file, const char *member);
/* Whether the file holds a key that another member may need. If so, `who` describes that member. */
bool mtk_claim_of_other(const char *file, const char *member, char who[MTK_CLAIM_TEXT]);

#endif
