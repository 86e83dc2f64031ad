/* SPDX-License-Identifier: Apache-2.0 */
/* The handlers that ops.def names. Each runs after the checks of dispatch.c, with r->view open
 * until it returns, and answers the request exactly once. */
#ifndef RINGKEEP_APPLIANCE_REQUEST_OPS_H
#define RINGKEEP_APPLIANCE_REQUEST_OPS_H

#include "appliance/request/request.h"

/* appliance/request/session.c, open.c and renew.c */
void op_hello(struct request *r);
void op_slots(struct request *r);
void op_challenge(struct request *r);
void op_open(struct request *r);
void op_refresh(struct request *r);
void op_close(struct request *r);
void op_random(struct request *r);
void op_renew(struct request *r);
/* appliance/request/login.c */
void op_login(struct request *r);
void op_password(struct request *r);
void op_context(struct request *r);
/* appliance/request/roles.c and deactivate.c */
void op_role_set(struct request *r);
void op_role_remove(struct request *r);
void op_deactivate(struct request *r);
void op_roles(struct request *r);
void op_keyring_roles(struct request *r);
void op_init_token(struct request *r);
void op_trust(struct request *r);
/* appliance/object/find.c */
void op_find(struct request *r);
/* appliance/object/operate.c: sign, verify, encrypt, decrypt */
void op_operate(struct request *r);
void op_wrap(struct request *r);
void op_attest(struct request *r);
void op_reveal(struct request *r);
/* appliance/object/module_call.c and appliance/object/part.c */
void op_module_call(struct request *r);
void op_part(struct request *r);
void op_digest(struct request *r);
/* appliance/object/key.c */
void op_generate(struct request *r);
void op_import(struct request *r);
void op_create_public(struct request *r);
void op_supersede(struct request *r);
void op_unwrap(struct request *r);
void op_derive(struct request *r);
void op_encapsulate(struct request *r);
void op_decapsulate(struct request *r);
void op_copy(struct request *r);
/* appliance/object/transaction.c */
void op_transaction(struct request *r);
/* appliance/object/transfer.c */
void op_transfer(struct request *r);
/* appliance/object/authorize.c */
void op_key_authorize(struct request *r);
void op_key_release(struct request *r);
/* appliance/object/uses.c and authorize.c */
void op_uses(struct request *r);
void op_audit_note(struct request *r);
void op_guards(struct request *r);
void op_approval_grant(struct request *r);
/* appliance/stc/identity.c */
void op_stc_identity(struct request *r);
/* appliance/request/policy.c */
void op_policy_list(struct request *r);
void op_policy_set(struct request *r);
/* appliance/object/change.c */
void op_set_attributes(struct request *r);
void op_restrict(struct request *r);
void op_destroy(struct request *r);
void op_deleted(struct request *r);
void op_undelete(struct request *r);
void op_purge(struct request *r);
void op_key_assign(struct request *r);

/* Opens a new view for a later step of a handler, records its index for the reply, and rechecks the
 * client's registration and keyring assignment. The caller closes *out. */
enum err op_view(struct request *r,
                 const uint8_t keyring_id[ID_SIZE],
                 struct store_view **out) MUST_USE;

#endif
