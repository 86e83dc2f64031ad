/* SPDX-License-Identifier: Apache-2.0 */
/* An attribute in which the core notes when an object's other attributes last changed. It travels
 * with clones and backups, so an HA group can order two labels (client/ha/difference.h). */
#ifndef RINGKEEP_PROTO_KEY_CHANGE_TIMES_H
#define RINGKEEP_PROTO_KEY_CHANGE_TIMES_H

#include "base/bytes.h"

#define CHANGE_TIMES_ATTRIBUTE 0xd24b0080u /* a template's times are ignored */

/* Unix time in microseconds, or 0 if the attribute never changed. */
uint64_t change_times_get(struct bytes attributes, uint32_t type);
/* Records a change at now_us, or just after the previous change if the clock has not advanced. */
enum err change_times_put(struct buf *attributes, uint32_t type, uint64_t now_us) MUST_USE;
/* Sets an entry to exactly this value. One entry is no time, but the note of narrowing.h. */
enum err change_times_set(struct buf *attributes, uint32_t type, uint64_t value) MUST_USE;

#endif
