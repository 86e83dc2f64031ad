/* SPDX-License-Identifier: Apache-2.0 */
/* Lists, checks and sets a keyring's policies. */
#include <string.h>

#include "client.pb-c.h"
#include "proto/wire.h"
#include "client/base/text.h"
#include "client/ops.h"
#include "client/route.h"
#include "client/link/internal.h"
#include "proto/policy.h"

_Static_assert(RINGKEEP_POLICIES == POLICY_NUMBERS, "ringkeep.h");

static enum err take_values(struct bytes b, struct ringkeep_policies *out)
{
    uint32_t *to[3] = { out->core, out->keyring, out->effective };
    struct policy_set set;
    if (b.size != 3 * POLICY_VALUES) {
        client_text_set("a member returned a malformed policy list");
        return ERR_PROTOCOL;
    }
    for (size_t i = 0; i < 3; i++) {
        TRY(policy_change_decode_set(bytes_of(b.data + i * POLICY_VALUES, POLICY_VALUES), &set));
        memcpy(to[i], set.value, sizeof set.value);
    }
    return ERR_OK;
}

int ringkeep_policies(struct ringkeep_client *c,
                      const uint8_t keyring_id[16],
                      struct ringkeep_policies *out)
{
    return ringkeep_policies_within(c, keyring_id, out, NULL, 0);
}

int ringkeep_policies_within(struct ringkeep_client *c,
                             const uint8_t keyring_id[16],
                             struct ringkeep_policies *out,
                             uint32_t *abilities,
                             uint64_t timeout_ms)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_POLICIES, .policies = { out, abilities },
                      .optional = timeout_ms != 0);
    c = client_route(c, keyring_id);
    Ringkeep__PolicyList m = RINGKEEP__POLICY_LIST__INIT;
    struct client_request r = { CLIENT_REQUEST_AT(keyring_id, POLICY_LIST, m),
                                .request_ms = LIMIT_REQUEST_MS, .timeout_ms = timeout_ms };
    enum err e = client_call_run(c, &r);
    if (e == ERR_OK) {
        e = take_values(wire_bytes(r.reply->policies), out);
    }
    if (e == ERR_OK && abilities != NULL) {
        *abilities = r.reply->has_abilities ? r.reply->abilities : 0;
    }
    message_drop(&r.arena);
    return (int)e;
}

static enum err take_evaluation(const struct Ringkeep__Reply *reply,
                                struct ringkeep_policy_judgement *out)
{
    struct policy_verdicts v;
    memset(out, 0, sizeof *out);
    if (policy_change_decode_verdicts(wire_bytes(reply->verdicts), &v) != ERR_OK ||
        (reply->has_word && reply->word.len != POLICY_CONFIRM_CODE)) {
        client_text_set("a member returned a malformed policy evaluation");
        return ERR_PROTOCOL;
    }
    out->count = v.count;
    for (unsigned i = 0; i < v.count; i++) {
        out->row[i] = (struct ringkeep_policy_verdict){
            .number = v.row[i].number,
            .from = v.row[i].from,
            .to = v.row[i].to,
            .destructive = v.row[i].destructive,
            .error = (int)v.row[i].error,
        };
    }
    if (reply->has_word) {
        memcpy(out->word, reply->word.data, POLICY_CONFIRM_CODE);
    }
    out->object_count = reply->object_count;
    return ERR_OK;
}

int ringkeep_set_policies(struct ringkeep_client *c,
                          const uint8_t keyring_id[16],
                          const struct ringkeep_policy *changes,
                          size_t count,
                          const char *confirmation_code,
                          bool dry_run,
                          struct ringkeep_policy_judgement *out)
{
    c = client_route(c, keyring_id);
    Ringkeep__PolicySet m = RINGKEEP__POLICY_SET__INIT;
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    struct client_ids ids;
    struct policy_changes list = { 0 };
    uint8_t encoded[LIMIT_POLICY_CHANGES];
    struct client_request r = { CLIENT_REQUEST_AT(keyring_id, POLICY_SET, m),
                                .write = dry_run ? NULL : &write };
    for (size_t i = 0; i < count; i++) {
        TRY(policy_change_add(&list, changes[i].number, changes[i].value));
    }
    client_ops_begin_write(c, &ids, &write);
    m.changes = wire_array(encoded, policy_change_encode(&list, encoded));
    m.has_word = confirmation_code != NULL;
    m.word =
        wire_array(confirmation_code, confirmation_code == NULL ? 0 : strlen(confirmation_code));
    m.dry_run = dry_run;
    m.write = r.write;
    enum err e = client_call_run(c, &r);
    if (e == ERR_OK) {
        e = take_evaluation(r.reply, out);
    }
    message_drop(&r.arena);
    return (int)e;
}
