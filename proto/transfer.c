/* SPDX-License-Identifier: Apache-2.0 */
/* The table of transfer steps. */
#include "proto/transfer.h"

#include "proto/core.h"
#include "proto/frame.h"

#define NO CORE_SECTIONS
#define STEP(name, frame, command, effect, data, confirmed)                                        \
    [CONTAINER_##name] = { FRAME_##frame, CORE_##command, TRANSFER_##effect, data, confirmed }

_Static_assert(CORE_IN(BLOB_INSERT, choices) == CORE_IN(DOMAIN_RECEIVE, choices),
               "both unpack alike");

static const struct transfer_step steps[] = {
    STEP(EXTRACT, BLOB, BLOB_EXTRACT, PACKS, NO, true),
    STEP(INSERT, BLOB, BLOB_INSERT, UNPACKS, CORE_IN(BLOB_INSERT, blob), false),
    STEP(INSERT_PREVIEW, BLOB, BLOB_INSERT, UNPACKS, CORE_IN(BLOB_INSERT, blob), false),
    STEP(UNLOCK, BLOB, BLOB_INSERT, UNPACKS, CORE_IN(BLOB_INSERT, blob), false),
    STEP(KEY_CREATE, BLOB, MASKING_CREATE, EDITS, NO, true),
    STEP(ROLLOVER_START, BLOB, MASKING_START, EDITS, NO, true),
    STEP(ROLLOVER_END, BLOB, MASKING_END, EDITS, NO, true),
    STEP(KEY_STATUS, BLOB, MASKING_STATUS, READS, NO, true),
    STEP(OFFER, CLONE, DOMAIN_OFFER, READS, NO, false),
    STEP(SEND, CLONE, DOMAIN_SEND, PACKS, CORE_IN(DOMAIN_SEND, offer), false),
    STEP(RECEIVE, CLONE, DOMAIN_RECEIVE, UNPACKS, CORE_IN(DOMAIN_RECEIVE, transfer), false),
    STEP(RECEIVE_PREVIEW, CLONE, DOMAIN_RECEIVE, UNPACKS, CORE_IN(DOMAIN_RECEIVE, transfer), false),
    STEP(KEY_SEND, CLONE, MASKING_SEND, READS, CORE_IN(MASKING_SEND, offer), true),
    STEP(KEY_RECEIVE, CLONE, MASKING_RECEIVE, EDITS, CORE_IN(MASKING_RECEIVE, transfer), true),
};

const struct transfer_step *transfer_step_find(unsigned step)
{
    if (step < sizeof steps / sizeof steps[0] && steps[step].frame != 0) {
        return &steps[step];
    }
    return NULL;
}
