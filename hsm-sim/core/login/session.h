/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up and checks handles: keyring logins, public sessions and logins to the core itself. A
 * handle pointer is valid until any handle is added or dropped. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_LOGIN_SESSION_H
#define RINGKEEP_HSM_SIM_CORE_LOGIN_SESSION_H

#include "hsm-sim/core/state/handles.h"
#include "sks/record.h"

struct keymgr;
/* Whether this handle has one of the row's roles; asked before each handler runs.
 * ERR_LOGIN_REQUIRED, ERR_TICKET_EXPIRED, ERR_ROLE. */
struct core_command_row;
enum err keymgr_session_may(struct keymgr *k,
                            const struct core_command_row *row,
                            uint64_t handle) MUST_USE;
/* Finds a login to the core with this role that is less than ten minutes old. Using it does not
 * extend it. ERR_LOGIN_REQUIRED. */
enum err keymgr_admin(struct keymgr *k,
                      uint64_t handle,
                      unsigned role,
                      struct keymgr_handle **out) MUST_USE;
/* Guards operations whose effect would outlast a delegation. ERR_ROLE: the login used a delegation
 * token. */
enum err keymgr_admin_undelegated(struct keymgr *k, uint64_t handle) MUST_USE;
/* Finds a public session, or a keyring login whose ticket has not expired. */
enum err keymgr_session(struct keymgr *k, uint64_t handle, struct keymgr_handle **out) MUST_USE;
/* Like keymgr_session, and also opens the keyring's record for a change. The record must be the
 * newest that the core has seen. Seeing it may invalidate the handle. */
enum err keymgr_session_record(struct keymgr *k,
                               uint64_t handle,
                               struct bytes sealed,
                               struct record *record,
                               struct keymgr_handle **out) MUST_USE;
/* Guards changes of passwords, roles, policies, trust and STC identities. ERR_PIN_OLD: the login
 * used the role's old password. */
enum err keymgr_session_is_current(const struct keymgr_handle *h, const struct record *r) MUST_USE;

#endif
