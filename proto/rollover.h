/* SPDX-License-Identifier: Apache-2.0 */
/* SMK rollover constants that daemon, store and core share (docs/internals/rollover.md). */
#ifndef RINGKEEP_PROTO_ROLLOVER_H
#define RINGKEEP_PROTO_ROLLOVER_H

#include "base/bytes.h"

enum rollover_phase {
    ROLLOVER_IDLE = 0,       /* cores hold one SMK */
    ROLLOVER_DISTRIBUTE = 1, /* cores fetch the next SMK, which seals nothing yet */
    ROLLOVER_RESEAL = 2      /* the new SMK seals, and the previous one still unseals */
};

/* ROLLOVER_START's mechanism holds these flags and, from bit 8, how many members may be absent. */
#define ROLLOVER_FOR_CAUSE 1u
#define ROLLOVER_SCHEDULED 2u
#define ROLLOVER_ABSENT_SHIFT 8u

#define ROLLOVER_CONFIRMATION (ID_SIZE + 64u) /* member id, signature */
#define ROLLOVER_NEVER UINT64_MAX

#endif
