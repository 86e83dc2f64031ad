/* SPDX-License-Identifier: Apache-2.0 */
/* `cluster recover` runs while the core is stopped, so it leaves the file store/RECOVERED, from
 * which the daemon writes the audit record. Any thread. */
#ifndef RINGKEEP_APPLIANCE_STATE_RECOVERED_H
#define RINGKEEP_APPLIANCE_STATE_RECOVERED_H

#include "base/bytes.h"

struct recovered {
    uint8_t epoch[ID_SIZE]; /* the recovery took effect if the member is in this epoch */
    uint8_t time_s[8];
    uint8_t last_index[8]; /* of the log that the cluster continues from */
};
_Static_assert(sizeof(struct recovered) == 32, "a stored format");

enum err recovered_save(const char *store, const struct recovered *r) MUST_USE;
bool recovered_load(const char *store, struct recovered *out);
/* If this fails, the next start repeats the record. */
void recovered_remove(const char *store);

#endif
