/* SPDX-License-Identifier: Apache-2.0 */
/* Lists, registers and revokes a keyring's secure trusted channel identities. The KRSO's request is
 * sealed to the core, so the daemon only supplies and commits the record. Loop thread. */
#include "appliance/request/ops.h"
#include "appliance/request/record_edit.h"

#include <client.pb-c.h>

void op_stc_identity(struct request *r)
{
    const Ringkeep__StcIdentity *m = r->message;
    struct core_request q = { .command = CORE_STC_IDENTITY };
    request_record_edit(r, m->write, &q, request_reply_empty);
}
