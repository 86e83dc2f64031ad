/* SPDX-License-Identifier: Apache-2.0 */
/* The key manager's part of Secure Trusted Channels: who may have one, and the handshake. Workers
 * open and seal the messages (stc_tunnel.h). Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_LOGIN_STC_CHANNELS_H
#define RINGKEEP_HSM_SIM_CORE_LOGIN_STC_CHANNELS_H

#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/handles.h"
#include "sks/record.h"

/* Whether this client may log in, or open a session, with or without STC. ERR_STC_IDENTITY,
 * ERR_POLICY. */
enum err keymgr_stc_admit(struct keymgr *k,
                          const struct record *r,
                          unsigned role,
                          const uint8_t client[32],
                          bool stc) MUST_USE;
/* For OPEN: gives h a channel if its ticket requires one, and fills accept. */
enum err keymgr_stc_open(struct keymgr *k,
                         const struct core_request *q,
                         const struct record *r,
                         struct keymgr_handle *h,
                         struct buf *accept) MUST_USE;
/* For KEYS: adds the section `channel`, if h has one. */
void keymgr_stc_keys(const struct keymgr_handle *h, struct keymgr_out *out);
/* Applies stc_gate to the session of the request's handle. */
enum err keymgr_stc_gate(struct keymgr *k, const struct core_request *q) MUST_USE;

#endif
