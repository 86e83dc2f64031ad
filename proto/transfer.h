/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of the BLOB and CLONE requests, and the core operation behind each. Thread-safe. */
#ifndef RINGKEEP_PROTO_TRANSFER_H
#define RINGKEEP_PROTO_TRANSFER_H

#include "proto/key/container.h"

enum transfer_effect {
    TRANSFER_READS,
    TRANSFER_PACKS,   /* section 0 lists the blobs of Transfer.objects */
    TRANSFER_UNPACKS, /* the core returns new objects */
    TRANSFER_EDITS    /* section 0 is the keyring's record, and the core returns the next one */
};
struct transfer_step {
    unsigned frame, command;
    enum transfer_effect effect;
    unsigned data; /* the section that receives Transfer.data, or CORE_SECTIONS for none */
    /* Needs a state that a majority confirms. A member that lags would otherwise seal a blob under
     * a masking key that has been replaced, and the blob would be lost. */
    bool confirmed;
};
/* Looks up an enum container_step. Returns NULL for an unknown step. */
const struct transfer_step *transfer_step_find(unsigned step);

#endif
