/* SPDX-License-Identifier: Apache-2.0 */
/* Handles in use: logins to keyrings, public sessions and logins to the core itself. The
 * keeper's thread. A handle is valid until another one is added or ends. */
#ifndef RINGKEEP_HSM_SIM_LOGIN_SESSION_H
#define RINGKEEP_HSM_SIM_LOGIN_SESSION_H

#include "hsm-sim/state/handles.h"
#include "sks/record.h"

struct keymgr;
/* Whether this handle has one of the row's roles; asked before each handler runs.
 * ERR_LOGIN_REQUIRED, ERR_TICKET_EXPIRED, ERR_ROLE. */
struct core_command_row;
enum err keymgr_session_may(struct keymgr *k,
                            const struct core_command_row *row,
                            uint64_t handle) MUST_USE;
/* A login to the core of this role, made less than ten minutes ago: using it does
 * not lengthen it. ERR_LOGIN_REQUIRED. */
enum err keymgr_admin(struct keymgr *k,
                      uint64_t handle,
                      unsigned role,
                      struct keymgr_handle **out) MUST_USE;
/* ERR_ROLE: the login is by a lent power, and what is asked for would outlast it. */
enum err keymgr_admin_own(struct keymgr *k, uint64_t handle) MUST_USE;
/* Login or public session, ticket not expired. */
enum err keymgr_session(struct keymgr *k, uint64_t handle, struct keymgr_handle **out) MUST_USE;
/* The same with the record of its keyring, which is to be changed: as new as the core has seen.
 * Seeing it may end the handle. */
enum err keymgr_session_record(struct keymgr *k,
                               uint64_t handle,
                               struct bytes sealed,
                               struct record *record,
                               struct keymgr_handle **out) MUST_USE;

#endif
