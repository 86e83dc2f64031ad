/* SPDX-License-Identifier: Apache-2.0 */
/* Recognizes the session copies of an HA group's stored keys. */
#ifndef RINGKEEP_CLIENT_HA_COPY_H
#define RINGKEEP_CLIENT_HA_COPY_H

#include "base/bytes.h"

/* Like session_copy_origin, but also accepts a group's blob, which has one entry per member. */
const uint8_t *ha_copy_origin(struct bytes blob);

#endif
