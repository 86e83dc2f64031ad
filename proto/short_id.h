/* SPDX-License-Identifier: Apache-2.0 */
/* Ids that are shortened to their first hex digits, as the web console shows them. */
#ifndef RINGKEEP_PROTO_SHORT_ID_H
#define RINGKEEP_PROTO_SHORT_ID_H

#include "base/bytes.h"

/* With fewer digits, a mistyped label or CKA_ID could select an unrelated key for destruction. */
#define SHORT_ID_DIGITS 16u
/* Approval requests have no labels. */
#define SHORT_ID_REQUEST_DIGITS 8u

/* Whether the text could be a shortened id of `size` bytes. A complete id is not. */
bool short_id_is(const char *text, size_t size);
/* Whether the text is a shortened form of this id, in either case. */
bool short_id_matches(const char *text, struct bytes id);
/* Whether the text is an approval request's id, given in hex, or a shortened form of it. */
bool short_id_matches_request(const char *text, const char *id);

#endif
