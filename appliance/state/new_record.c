/* SPDX-License-Identifier: Apache-2.0 */
/* Copies a keyring record from the core's reply into a Raft log command. Loop thread. */
#include "appliance/state/new_record.h"

#include "proto/policy.h"
#include "proto/version.h"

#include <command.pb-c.h>

#include "proto/wire.h"

void new_record_drop(struct new_record *n)
{
    buf_drop(&n->sealed);
}

enum err new_record_take(struct new_record *n, const struct core_reply *core, unsigned at)
{
    const struct bytes sealed = core->section[at], kk_id = core->section[at + 1];
    if (blob_record_parse(sealed, BLOB_RECORD, &n->header) != ERR_OK || kk_id.size != ID_SIZE) {
        return ERR_PROTOCOL;
    }
    memcpy(n->kk_id, kk_id.data, ID_SIZE);
    buf_clear(&n->sealed);
    return buf_append(&n->sealed, sealed, LIMIT_RECORD);
}

/* A macro, because KeyringPut and KeyringReset have the same fields but different C types. */
#define FILL(n, out)                                                                               \
    do {                                                                                           \
        (out)->keyring_id = wire_array((n)->header.owner_id, ID_SIZE);                             \
        (out)->record = wire_data(buf_bytes(&(n)->sealed));                                        \
        (out)->version = (n)->header.version;                                                      \
        (out)->epoch = (n)->header.epoch;                                                          \
        (out)->has_kk_id = 1;                                                                      \
        (out)->kk_id = wire_array((n)->kk_id, ID_SIZE);                                            \
    } while (0)

void new_record_put(const struct new_record *n, struct Ringkeep__KeyringPut *out)
{
    FILL(n, out);
}

void new_record_reset(const struct new_record *n, struct Ringkeep__KeyringReset *out)
{
    FILL(n, out);
}

void new_record_put_policies(uint64_t number, struct Ringkeep__KeyringPut *out)
{
    out->has_max_fail = 1;
    out->max_fail = core_max_fail(number);
    out->has_delay = 1;
    out->delay = (number & CORE_DELAYS) != 0;
    out->has_strict = 1;
    out->strict = core_strict(number);
    out->max_stale = core_max_stale(number);
    out->has_max_stale = out->max_stale != 0;
    out->grace_days = core_grace_days(number);
    out->has_grace_days = 1;
    out->key_grace_days = core_key_grace_days(number);
    out->has_key_grace_days = 1;
    out->count_uses = (number & CORE_COUNTS_USES) != 0;
    out->has_count_uses = 1;
}

void new_record_put_no_grace(struct bytes changes,
                             uint32_t version,
                             struct Ringkeep__KeyringPut *out)
{
    out->no_key_grace = version >= COMMAND_WITH_DEFAULT_GRACE && policy_changes_end_grace(changes);
    out->has_no_key_grace = out->no_key_grace;
}
