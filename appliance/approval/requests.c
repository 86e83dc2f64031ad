/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `approval list`, `show`, `approve`, `reject` and `cancel`. A vote needs no password: its
 * signature is the credential. Loop thread. */
#include <stdio.h>
#include <string.h>

#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/command/preview.h"
#include "appliance/state/approval_tally.h"
#include "base/crypt/sshsig.h"
#include "base/log.h"
#include "proto/account.h"

#include <command.pb-c.h>

#include "proto/short_id.h"
#include "proto/state.h"
#include "proto/wire.h"

/* -- showing -- */

/* Returns the rest of the line that follows `start` in the request's text, or "". */
static const char *line_of(const Ringkeep__ApprovalRow *row,
                           const char *start,
                           char out[LIMIT_NAME + 1])
{
    const uint8_t *found = memmem(row->text.data, row->text.len, start, strlen(start));
    size_t size = 0;
    size_t at;
    if (found == NULL) {
        at = row->text.len;
    } else {
        at = (size_t)(found - row->text.data) + strlen(start);
    }
    while (at < row->text.len && size < LIMIT_NAME && row->text.data[at] >= ' ' &&
           row->text.data[at] <= '~') {
        out[size++] = (char)row->text.data[at++];
    }
    out[size] = '\0';
    return out;
}

static void put_summary(struct admin_request *r,
                        const Ringkeep__ApprovalRow *row,
                        const struct tally *t)
{
    static const enum state_approval states[] = { [TALLY_PENDING] = STATE_APPROVAL_PENDING,
                                                  [TALLY_APPROVED] = STATE_APPROVAL_APPROVED,
                                                  [TALLY_REJECTED] = STATE_APPROVAL_REJECTED,
                                                  [TALLY_USED] = STATE_APPROVAL_USED,
                                                  [TALLY_EXPIRED] = STATE_APPROVAL_EXPIRED };
    char value[LIMIT_NAME + 1];
    admin_text(r, "request", t->id);
    admin_text(r, "state", state_approval_text(states[t->state]));
    admin_number(r, "approvals", t->approvals);
    admin_number(r, "need", t->rule.need);
    admin_text(r, "member", t->member);
    admin_number(r, "expires", row->expires_s);
    admin_text(r, "operation", line_of(row, "\nOperation: ", value));
}

static enum err list_one(void *arg, struct bytes key, const Ringkeep__ApprovalRow *row)
{
    struct admin_request *r = arg;
    struct tally t;
    (void)key;
    TRY(tally_read(r->a, row, &t));
    if (t.state != TALLY_USED && t.state != TALLY_EXPIRED) {
        admin_row_begin(r);
        put_summary(r, row, &t);
        admin_row_end(r);
    }
    return ERR_OK;
}

static enum err walk_requests(struct admin_request *r, const struct store_view *view)
{
    return query_each_approval(view, bytes_of(NULL, 0), list_one, r);
}

static void list_requests(struct admin_request *r)
{
    admin_find_rows(r, walk_requests);
}

void admin_approval_list(struct admin_request *r)
{
    admin_read_barrier(r, list_requests);
}

/* -- one request -- */

struct found {
    const char *id;
    unsigned matches;
    uint8_t subject[DIGEST_SIZE];
    Ringkeep__ApprovalRow *row;
    struct tally tally;
};

static void found_drop(struct found *f)
{
    rows_drop(f->row);
}
#define FOUND_SCOPED __attribute__((cleanup(found_drop))) struct found

static enum err match(void *arg, struct bytes key, const Ringkeep__ApprovalRow *row)
{
    struct found *f = arg;
    char id[APPROVAL_ID_TEXT];
    if (key.size == sizeof f->subject &&
        short_id_matches_request(f->id, approval_id(wire_bytes(row->text), id))) {
        memcpy(f->subject, key.data, key.size);
        f->matches++;
    }
    REQUIRE(f->matches <= 1, ERR_USAGE);
    return ERR_OK;
}

static enum err read_request(const struct admin_request *r, struct found *f)
{
    STORE_VIEW_SCOPED *view = NULL;
    f->id = admin_argument(r, "request");
    REQUIRE(f->id != NULL, ERR_NOTFOUND);
    TRY(store_view_open(r->a->store, &view));
    TRY(query_each_approval(view, bytes_of(NULL, 0), match, f));
    REQUIRE(f->matches == 1, ERR_NOTFOUND);
    TRY(rows_get_approval(view, bytes_of(f->subject, sizeof f->subject), &f->row));
    return tally_read(r->a, f->row, &f->tally);
}

/* Loads the named approval request. On error, fails the admin request and returns false. */
static bool find_request(struct admin_request *r, struct found *f)
{
    const enum err e = read_request(r, f);
    if (e != ERR_OK) {
        admin_fail(r, e,
                   e == ERR_NOTFOUND ? "no request has this id; it may have expired or been used "
                                       "or canceled: see ringkeep approval list"
                   : e == ERR_USAGE
                       ? "the ids of several requests begin like this: give more digits"
                       : NULL);
    }
    return e == ERR_OK;
}

static void put_votes(struct admin_request *r, const struct found *f)
{
    put_summary(r, f->row, &f->tally);
    admin_text(r, "approved_by", f->tally.approved_by);
    admin_text(r, "rejected_by", f->tally.rejected_by);
}

/* Adds the keyring's label and the client's name, since the core's text contains only ids. */
static void put_names(struct admin_request *r, const Ringkeep__ApprovalRow *row)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    ROW_SCOPED Ringkeep__ClientRow *client = NULL;
    char value[LIMIT_NAME + 1];
    uint8_t id[ID_SIZE];
    if (store_view_open(r->a->store, &view) != ERR_OK) {
        return;
    }
    if (hex_to(line_of(row, "\nKeyring: ", value), id, ID_SIZE) == ERR_OK &&
        query_keyring(view, id, &keyring) == ERR_OK) {
        admin_text(r, "keyring", keyring->label);
    }
    if (row->client.len > 0 && rows_get_client(view, wire_bytes(row->client), &client) == ERR_OK) {
        admin_text(r, "client", client->name);
    }
}

static void show_request(struct admin_request *r)
{
    FOUND_SCOPED f = { 0 };
    char text[LIMIT_APPROVAL_TEXT + 1];
    if (!find_request(r, &f)) {
        return;
    }
    (void)snprintf(text, sizeof text, "%.*s", (int)f.row->text.len, (const char *)f.row->text.data);
    put_votes(r, &f);
    put_names(r, f.row);
    admin_text(r, "text", text);
    admin_done(r);
}

void admin_approval_show(struct admin_request *r)
{
    admin_read_barrier(r, show_request);
}

/* -- voting -- */

/* Replies with the current votes. Succeeds even if the approval request is already gone. */
static void vote_counted(struct admin_request *r)
{
    FOUND_SCOPED f = { 0 };
    if (read_request(r, &f) == ERR_OK) {
        put_votes(r, &f);
    }
    admin_done(r);
}

static void on_vote(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, vote_counted);
}

static const char *signature_problem(enum err e)
{
    if (e == ERR_SIGNATURE_INVALID) {
        return "the signature does not match: sign the unaltered text of this request, in the "
               "namespace " APPROVAL_APPROVE " or " APPROVAL_REJECT;
    }
    if (e == ERR_KEY_AUTH) {
        return "the FIDO key signed without being touched: use a key that requires a touch";
    }
    if (e != ERR_KEY_TYPE) {
        return "this is not an SSH signature: give the output of 'ssh-keygen -Y sign'";
    }
    return "this kind of SSH key is not supported: sign with an Ed25519, ECDSA or RSA key, "
           "not a certificate";
}

/* Verifies that an approver signed the request, and fills in `vote`. Otherwise fails r. */
static bool check_vote(struct admin_request *r,
                       const struct found *f,
                       struct buf *signature,
                       Ringkeep__Vote *vote)
{
    const char *given = admin_argument(r, "signature");
    char text[LIMIT_ERROR_TEXT], key[ACCOUNT_KEY_TEXT];
    uint8_t signer[DIGEST_SIZE];
    enum err e = sshsig_decode(given != NULL ? given : "", signature, LIMIT_SSH_SIGNATURE);
    if (e == ERR_OK) {
        e = sshsig_verify(buf_bytes(signature), vote->approves ? APPROVAL_APPROVE : APPROVAL_REJECT,
                          wire_bytes(f->row->text), signer);
    }
    if (e != ERR_OK) {
        admin_fail(r, ERR_APPROVAL_INVALID, signature_problem(e));
        return false;
    }
    vote->signature = wire_data(buf_bytes(signature));
    vote->approver = approval_rule_approver(&f->tally.rule, signer);
    if (vote->approver >= f->tally.rule.count) {
        (void)snprintf(text, sizeof text,
                       "the key %s is not an approver of this request: see ringkeep approval show",
                       account_key_text(ACCOUNT_SSH, signer, key));
        admin_fail(r, ERR_APPROVAL_INVALID, text);
        return false;
    }
    return true;
}

static void cast_vote(struct admin_request *r, bool approves)
{
    FOUND_SCOPED f = { 0 };
    BUF_SCOPED signature = { 0 };
    Ringkeep__ApprovalVote m = RINGKEEP__APPROVAL_VOTE__INIT;
    Ringkeep__Vote vote = RINGKEEP__VOTE__INIT;
    vote.approves = approves;
    if (!find_request(r, &f) || !check_vote(r, &f, &signature, &vote)) {
        return;
    }
    log_security(approves ? "approve" : "reject", f.tally.rule.approver[vote.approver].name,
                 f.tally.id, err_name(ERR_OK));
    m.subject = wire_array(f.subject, sizeof f.subject);
    m.stamp = f.row->stamp;
    m.vote = &vote;
    admin_propose(r, RINGKEEP__COMMAND__OP_APPROVAL_VOTE, &m, "saving the vote", on_vote);
}

static void approve(struct admin_request *r)
{
    cast_vote(r, true);
}

static void reject(struct admin_request *r)
{
    cast_vote(r, false);
}

void admin_approval_approve(struct admin_request *r)
{
    admin_quorum(r, approve);
}

void admin_approval_reject(struct admin_request *r)
{
    admin_quorum(r, reject);
}

/* -- canceling -- */

static void cancel(struct admin_request *r)
{
    FOUND_SCOPED f = { 0 };
    Ringkeep__ApprovalClose m = RINGKEEP__APPROVAL_CLOSE__INIT;
    if (find_request(r, &f)) {
        m.subject = wire_array(f.subject, sizeof f.subject);
        m.stamp = f.row->stamp;
        admin_propose(r, RINGKEEP__COMMAND__OP_APPROVAL_CLOSE, &m, "canceling the request",
                      admin_done_when_visible);
    }
}

void admin_approval_cancel(struct admin_request *r)
{
    admin_act(r, "po", ROLE_PO, cancel);
}

void admin_approval_cancel_preview(struct admin_request *r)
{
    FOUND_SCOPED f = { 0 };
    char id[APPROVAL_ID_TEXT];
    if (find_request(r, &f)) {
        admin_preview(r, "discard request %s and its votes",
                      approval_id(wire_bytes(f.row->text), id));
    }
}
