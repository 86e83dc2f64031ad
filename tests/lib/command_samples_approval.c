/* SPDX-License-Identifier: Apache-2.0 */
/* Sample commands for approval requests. */
#include <stdlib.h>

#include "command.pb-c.h"
#include "proto/approval.h"
#include "tests/lib/command_samples.h"

static ProtobufCBinaryData binary(uint8_t *data, size_t size)
{
    return (ProtobufCBinaryData){ size, data };
}

static void pack(struct buf *out, const struct sample *s, unsigned field, const void *op)
{
    uint32_t version = 0;
    buf_clear(out);
    if (command_build(out, &s->origin, field, op) != ERR_OK ||
        command_stamp(out, s->stamp_s, &version) != ERR_OK) {
        abort();
    }
}

void sample_approval_open(
    struct buf *out, struct sample *s, unsigned subject, uint8_t nth, uint8_t client)
{
    const struct approval_rule rule = { .target.operation = APPROVAL_INVITE,
                                        .need = 1,
                                        .count = 1,
                                        .life_s = 60,
                                        .approver = { { { 1 }, "a" } } };
    Ringkeep__ApprovalOpen m = RINGKEEP__APPROVAL_OPEN__INIT;
    Ringkeep__ApprovalRow row = RINGKEEP__APPROVAL_ROW__INIT;
    uint8_t encoded[LIMIT_APPROVAL_RULE], spki[32] = { client },
                                          before[APPROVAL_STAMP] = { (uint8_t)(nth - 1) };
    uint8_t key[DIGEST_SIZE] = { 0 }, stamp[APPROVAL_STAMP] = { nth };
    put_u32(key, subject);
    m.subject = binary(key, sizeof key);
    row.text = row.member_id = row.stamp = binary(stamp, sizeof stamp);
    row.rule = binary(encoded, approval_rule_encode(&rule, encoded));
    row.client = binary(spki, client != 0 ? sizeof spki : 0);
    row.expires_s = s->stamp_s + rule.life_s;
    m.row = &row;
    m.has_replaces = nth > 1;
    m.replaces = binary(before, sizeof before);
    pack(out, s, RINGKEEP__COMMAND__OP_APPROVAL_OPEN, &m);
}

void sample_approval_vote(
    struct buf *out, struct sample *s, unsigned subject, uint8_t nth, bool approves)
{
    Ringkeep__ApprovalVote m = RINGKEEP__APPROVAL_VOTE__INIT;
    Ringkeep__Vote vote = RINGKEEP__VOTE__INIT;
    uint8_t key[DIGEST_SIZE] = { 0 }, stamp[APPROVAL_STAMP] = { nth };
    put_u32(key, subject);
    m.subject = binary(key, sizeof key);
    vote.signature = m.stamp = binary(stamp, sizeof stamp);
    vote.approves = approves;
    m.vote = &vote;
    pack(out, s, RINGKEEP__COMMAND__OP_APPROVAL_VOTE, &m);
}

void sample_approval_close(
    struct buf *out, struct sample *s, unsigned subject, uint8_t nth, bool used)
{
    Ringkeep__ApprovalClose m = RINGKEEP__APPROVAL_CLOSE__INIT;
    uint8_t key[DIGEST_SIZE] = { 0 }, stamp[APPROVAL_STAMP] = { nth };
    put_u32(key, subject);
    m.subject = binary(key, sizeof key);
    m.stamp = binary(stamp, sizeof stamp);
    m.used = used;
    pack(out, s, RINGKEEP__COMMAND__OP_APPROVAL_CLOSE, &m);
}
