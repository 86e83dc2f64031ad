/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether an unseal key may unseal this member, from what only the cluster knows. Loop
 * thread. */
#ifndef RINGKEEP_APPLIANCE_STATE_UNSEAL_KEY_H
#define RINGKEEP_APPLIANCE_STATE_UNSEAL_KEY_H

#include "appliance/task/appliance.h"

/* Returns ERR_OK, or the refusal and in *why a static sentence that says what to do. */
enum err unseal_key_verdict(const struct appliance *a, const char **why) MUST_USE;

#endif
