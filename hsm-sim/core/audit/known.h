/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers which client has used which key. Beyond LIMIT_AUDIT_FIRSTS_KNOWN pairs, a new one
 * evicts an old one, whose next use is then a first use again; a duplicate is better than an
 * omission. One thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_AUDIT_KNOWN_H
#define RINGKEEP_HSM_SIM_CORE_AUDIT_KNOWN_H

#include "hsm-sim/core/audit/uses.h"

struct audit_known_uses;
/* The caller frees *out. */
enum err audit_known_open(struct audit_known_uses **out) MUST_USE;
bool audit_known_has(const struct audit_known_uses *known, const struct audit_use *use);
void audit_known_add(struct audit_known_uses *known, const struct audit_use *use);
void audit_known_forget(struct audit_known_uses *known);

#endif
