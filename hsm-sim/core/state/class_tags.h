/* SPDX-License-Identifier: Apache-2.0 */
/* The two MACs (tags) on the cluster's audit class setting (proto/audit/classes.h). A tag is
 * identified by its offset in the setting. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_CLASS_TAGS_H
#define RINGKEEP_HSM_SIM_CORE_STATE_CLASS_TAGS_H

#include "base/crypt/crypt.h"

struct keymgr;

enum err class_tags_put(const struct keymgr *k, uint8_t *setting, size_t offset) MUST_USE;
bool class_tags_has(const struct keymgr *k, const uint8_t *setting, size_t offset);
/* Copies the setting, and recomputes for the next CUK each tag that this core can verify. */
enum err class_tags_renew(const struct keymgr *k,
                          struct bytes setting,
                          const uint8_t cuk[CRYPT_KEY],
                          uint8_t *out) MUST_USE;

#endif
