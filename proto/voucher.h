/* SPDX-License-Identifier: Apache-2.0 */
/* A voucher: one core's signature over the public keys of another member's core. It lets an
 * administrator who has pinned the first core seal a password to the second. Pure. */
#ifndef RINGKEEP_PROTO_VOUCHER_H
#define RINGKEEP_PROTO_VOUCHER_H

#include "base/bytes.h"

#define VOUCHER_LABEL "ringkeep/1/voucher"
#define VOUCHER_SIZE 64u

/* The structs are their encodings. The nonce keeps a removed member's voucher from being reused. */
struct voucher_question {
    uint8_t core_id[ID_SIZE], nonce[16];
};
struct voucher_text {
    char label[sizeof VOUCHER_LABEL];
    struct voucher_question question;
    uint8_t id_pub[32], ak_pub[32];
};

#endif
