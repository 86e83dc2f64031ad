/* SPDX-License-Identifier: Apache-2.0 */
/* Secure Trusted Channel (STC) code shared by the key manager and the workers: a channel's state,
 * and the check on requests that arrive outside the channel. */
#ifndef RINGKEEP_HSM_SIM_CORE_STC_GATE_H
#define RINGKEEP_HSM_SIM_CORE_STC_GATE_H

#include "proto/stc/handshake.h"
#include "proto/stc/message.h"

struct stc_channel {
    struct stc_keys keys;
    uint64_t expires;         /* Unix s; 0: the session has no channel */
    struct stc_window window; /* replay window; each process has its own */
};
#define STC_CHANNEL_SIZE (sizeof(struct stc_keys) + 8u) /* encoded size of keys and expires */

struct stc_session {
    bool has_channel;
    uint64_t policies;
    unsigned role;
    const uint8_t *client; /* the client's key hash; zero at the admin socket */
};
/* Decides on a request that did not come through a channel. ERR_STC_REQUIRED: the session has one.
 * ERR_POLICY: keyring policy 37 (force_stc). */
enum err stc_gate(const struct stc_session *s, const struct core_request *r) MUST_USE;

#endif
