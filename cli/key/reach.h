/* SPDX-License-Identifier: Apache-2.0 */
/* Names the keyrings of an HA group for which a command's result does not hold. */
#ifndef RINGKEEP_CLI_KEY_REACH_H
#define RINGKEEP_CLI_KEY_REACH_H

#include <jansson.h>

#include "cli/internal.h"
#include "client/named/record.h"

/* Both warn, and in JSON add `missing_keyrings` to `fields`. After a change, the exit code is 8. */
void key_reach_of_change(struct cli *s, const struct record_store *store, json_t *fields);
void key_reach_of_reading(struct cli *s, const struct record_store *store, json_t *fields);

#endif
