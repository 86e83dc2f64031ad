/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up the fields of an admin reply. */
#ifndef RINGKEEP_PROTO_STATUS_H
#define RINGKEEP_PROTO_STATUS_H

#include <stdbool.h>

#include "proto/state.h"

struct Ringkeep__AdminReply;
struct Ringkeep__AdminRow;

#define STATUS_LINE 512u
/* Follows the first label in the field `keyrings` of an application that has several. */
#define STATUS_MORE_KEYRINGS " and others"

/* The text of a field of the reply or of a member's row; "" if it has none. */
const char *status_text(const struct Ringkeep__AdminReply *reply, const char *name);
const char *status_row_text(const struct Ringkeep__AdminRow *row, const char *name);
bool status_row_is(const struct Ringkeep__AdminRow *row, const char *name, const char *value);

#endif
