/* SPDX-License-Identifier: Apache-2.0 */
/* The names that fit into a path of the transit API. Thread-safe. */
#ifndef RINGKEEP_CLIENT_NAMED_TRANSIT_NAME_H
#define RINGKEEP_CLIENT_NAMED_TRANSIT_NAME_H

#include <stdbool.h>

/* Validates a key or role name: letters, digits and `_`, with `.` and `-` only inside. */
bool named_is_transit_name(const char *name);

#endif
