/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the commands for approval requests. The table only carries requests and votes between
 * members: the core that executes a request verifies the signatures itself. */
#include "keyring/apply/internal.h"

#include "command.pb-c.h"
#include "keyring/limits.h"
#include "proto/approval.h"

/* -- a new request -- */

struct census {
    unsigned clients, own; /* open requests from any client, and from the new request's owner */
};

/* Whether a request has ended. Unless the table is crowded, a used one is kept for retries. */
static bool has_ended(const struct apply *a, const Ringkeep__ApprovalRow *row, bool crowded)
{
    return a->stamp >= row->expires_s ||
           (row->has_used_s && (crowded || a->stamp >= row->used_s + LIMIT_APPROVAL_USED_S));
}

/* Counts the open requests other than `open`. If `census` is NULL, deletes ended ones instead. */
static enum err scan_requests(struct apply *a,
                              const Ringkeep__ApprovalOpen *open,
                              struct census *census)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    const bool crowded = store_count(a->v, STORE_APPROVALS) >= (uint64_t)2 * LIMIT_APPROVALS;
    struct bytes key, value;
    enum err e = ERR_OK;
    TRY(store_cursor_open(a->v, STORE_APPROVALS, bytes_of(NULL, 0), bytes_of(NULL, 0), &cursor));
    while ((e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        ROW_SCOPED Ringkeep__ApprovalRow *row = NULL;
        TRY(rows_unpack(STORE_APPROVALS, value, &row));
        const bool ended = has_ended(a, row, crowded || census != NULL);
        if (census == NULL && ended) {
            TRY(store_txn_delete(a->t, STORE_APPROVALS, key));
        }
        if (census != NULL && !ended && !bytes_equal(key, wire_bytes(open->subject))) {
            if (row->client.len > 0) {
                census->clients++;
            }
            if (apply_same(row->client, open->row->client)) {
                census->own++;
            }
        }
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

static bool is_new_row(const Ringkeep__ApprovalRow *row)
{
    struct approval_rule rule;
    struct bytes encoded = wire_bytes(row->rule);
    return row->text.len > 0 && row->text.len <= LIMIT_APPROVAL_TEXT &&
           apply_sized(row->stamp, APPROVAL_STAMP) && apply_sized(row->member_id, ID_SIZE) &&
           (row->client.len == 0 || row->client.len == APPLY_SPKI) && row->n_votes == 0 &&
           !row->has_used_s && approval_rule_next(&encoded, &rule) == ERR_OK && encoded.size == 0 &&
           rule.count > 0;
}

enum err apply_approval_open(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__ApprovalOpen *open = c->approval_open;
    ROW_SCOPED Ringkeep__ApprovalRow *old = NULL;
    struct census census = { 0 };
    if (!apply_sized(open->subject, DIGEST_SIZE) || !is_new_row(open->row)) {
        return ERR_MALFORMED;
    }
    const enum err e = rows_get_approval(a->v, wire_bytes(open->subject), &old);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    if (e == ERR_OK && !apply_same(old->stamp, open->replaces)) {
        return ERR_EXISTS;
    }
    TRY(scan_requests(a, open, &census));
    if (census.own >= LIMIT_APPROVALS_PER_OWNER ||
        (open->row->client.len > 0 &&
         census.clients >= LIMIT_APPROVALS - LIMIT_APPROVALS_PER_OWNER)) {
        return ERR_FULL;
    }
    TRY(scan_requests(a, open, NULL));
    return rows_put(a->t, STORE_APPROVALS, wire_bytes(open->subject), open->row);
}

/* -- an existing request -- */

static enum err find(const struct apply *a,
                     ProtobufCBinaryData subject,
                     ProtobufCBinaryData stamp,
                     Ringkeep__ApprovalRow **out)
{
    if (!apply_sized(subject, DIGEST_SIZE)) {
        return ERR_MALFORMED;
    }
    TRY(rows_get_approval(a->v, wire_bytes(subject), out));
    REQUIRE(apply_same((*out)->stamp, stamp), ERR_NOTFOUND);
    return ERR_OK;
}

/* An approval can be withdrawn by a rejection. A rejection is final, because anyone who saw the
 * earlier approval could send it again. */
enum err apply_approval_vote(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__ApprovalVote *m = c->approval_vote;
    ROW_SCOPED Ringkeep__ApprovalRow *old = NULL;
    Ringkeep__Vote *votes[LIMIT_APPROVERS + 1];
    if (m->vote->approver >= LIMIT_APPROVERS || m->vote->signature.len > LIMIT_SSH_SIGNATURE) {
        return ERR_MALFORMED;
    }
    TRY(find(a, m->subject, m->stamp, &old));
    if (old->has_used_s) {
        return ERR_APPROVAL_USED;
    }
    if (a->stamp >= old->expires_s) {
        return ERR_APPROVAL_EXPIRED;
    }
    Ringkeep__ApprovalRow row = *old;
    row.votes = votes;
    row.n_votes = 0;
    for (size_t i = 0; i < old->n_votes && i < LIMIT_APPROVERS; i++) {
        if (old->votes[i]->approver != m->vote->approver) {
            votes[row.n_votes++] = old->votes[i];
        } else if (m->vote->approves || !old->votes[i]->approves) {
            return ERR_EXISTS;
        }
    }
    votes[row.n_votes++] = m->vote;
    return rows_put(a->t, STORE_APPROVALS, wire_bytes(m->subject), &row);
}

enum err apply_approval_close(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__ApprovalClose *m = c->approval_close;
    ROW_SCOPED Ringkeep__ApprovalRow *old = NULL;
    TRY(find(a, m->subject, m->stamp, &old));
    if (!m->used) {
        return store_txn_delete(a->t, STORE_APPROVALS, wire_bytes(m->subject));
    }
    Ringkeep__ApprovalRow row = *old;
    row.has_used_s = 1;
    row.used_s = a->stamp;
    return rows_put(a->t, STORE_APPROVALS, wire_bytes(m->subject), &row);
}
