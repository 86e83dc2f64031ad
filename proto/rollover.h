/* SPDX-License-Identifier: Apache-2.0 */
/* What daemon, store and core exchange in an SMK rollover (docs/internals/rollover.md). */
#ifndef RINGKEEP_PROTO_ROLLOVER_H
#define RINGKEEP_PROTO_ROLLOVER_H

#include "base/bytes.h"

#define COMMAND_WITH_ROLLOVER 6u

enum rollover_phase {
    ROLLOVER_IDLE = 0,       /* cores hold one SMK */
    ROLLOVER_DISTRIBUTE = 1, /* they fetch the next one, which seals nothing yet */
    ROLLOVER_RESEAL = 2      /* the new one seals; the previous one still opens */
};

/* ROLLOVER_START's mechanism: these flags, and from bit 8 on how many members may be left out. */
#define ROLLOVER_FOR_CAUSE 1u
#define ROLLOVER_SCHEDULED 2u
#define ROLLOVER_ABSENT_SHIFT 8u

#define ROLLOVER_CONFIRMATION (ID_SIZE + 64u) /* member id, signature */
#define ROLLOVER_NEVER UINT64_MAX

#endif
