/* SPDX-License-Identifier: Apache-2.0 */
/* The report that `cluster unseal --watch` or ringkeep-authorize.service leaves for the daemon. It
 * holds no secret. Thread-safe. */
#ifndef RINGKEEP_HOST_AUTO_UNSEAL_H
#define RINGKEEP_HOST_AUTO_UNSEAL_H

#include "base/bytes.h"
#include "base/limits.h"

#define UNSEAL_FIX "ringkeep setup --auto-unseal"
/* The only value of the status field `unseal_key_blocked` that passes by itself. */
#define UNSEAL_AWAITS_PEERS "the unseal key waits until this member has heard from the others"
#define UNSEAL_WAYS 3u
#define UNSEAL_REPORT_VALID_MS 300000u
#define UNSEAL_REPORT_ID 32u
#define UNSEAL_REPORT_TEXT 640u

enum unseal_state {
    UNSEAL_NOT_SET_UP,
    UNSEAL_TESTING,
    UNSEAL_WORKS,
    UNSEAL_HAS_PASSWORD, /* it works, but the CO password is stored */
    UNSEAL_FAILS,
};

struct unseal_report {
    uint64_t state;                   /* enum unseal_state */
    char problem[UNSEAL_REPORT_TEXT]; /* of UNSEAL_FAILS */
    bool password_was_stored;         /* and the CO has not changed it since */
    /* The names of the ways, by the result of their last test. */
    char up[UNSEAL_WAYS][LIMIT_ADDRESS], down[UNSEAL_WAYS][LIMIT_ADDRESS];
    size_t up_count, down_count;
    /* For `setup`: the ids of the key in use and of the one that it offers, and the offer's flaw.
     */
    char key[UNSEAL_REPORT_ID], offer[UNSEAL_REPORT_ID], offer_problem[UNSEAL_REPORT_TEXT];
};

/* Fails unless the reports' directory exists, and this user may write there. */
enum err unseal_report_write(const uint8_t core_id[ID_SIZE],
                             const struct unseal_report *r) MUST_USE;
/* Returns false, and zeroes *out, if there is no recent report about this core. */
bool unseal_report_read(const uint8_t core_id[ID_SIZE], struct unseal_report *out);

#endif
