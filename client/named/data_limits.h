/* SPDX-License-Identifier: Apache-2.0 */
/* Names the sizes of data that Vault accepts for a key and the gateway does not. */
#ifndef RINGKEEP_CLIENT_NAMED_DATA_LIMITS_H
#define RINGKEEP_CLIENT_NAMED_DATA_LIMITS_H

#include <stdbool.h>

#define NAMED_LIMITS_TEXT 320u

/* Writes one sentence for a key of this transit type, and returns `out`. */
const char *named_data_limits(const char *type, bool derived, char out[NAMED_LIMITS_TEXT]);

#endif
