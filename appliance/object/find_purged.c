/* SPDX-License-Identifier: Apache-2.0 */
/* Asks every member which of its backups may hold a purged key. Loop thread. */
#include "appliance/object/find_purged.h"

#include <client.pb-c.h>
#include <command.pb-c.h>
#include <peer.pb-c.h>
#include <sys/param.h>

#include "appliance/limits.h"
#include "keyring/store/purged.h"
#include "proto/frame.h"
#include "proto/wire.h"

struct asked {
    struct request *r;
    char name[LIMIT_NAME + 1];
    struct message_arena *arena;
    Ringkeep__BackupHolder holder; /* borrows from the arena */
};
struct survey {
    Ringkeep__PurgeReport report;
    Ringkeep__BackupHolder *holders[LIMIT_MEMBERS];
    struct asked member[LIMIT_MEMBERS];
    struct purged_copies copies;
    char *copies_in[PURGED_COPIES_NAMED];
    unsigned waiting;
};

static void drop_survey(void *state)
{
    for (unsigned i = 0; i < LIMIT_MEMBERS; i++) {
        message_drop(&((struct survey *)state)->member[i].arena);
    }
}

static void count_down(struct request *r)
{
    struct survey *s = r->state;
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    if (--s->waiting == 0) {
        reply.purge = &s->report;
        request_reply(r, &reply);
    }
}

static void on_answer(void *arg, enum err e, struct bytes answer)
{
    struct asked *m = arg;
    void *message = NULL;
    ringkeep__backup_holder__init(&m->holder);
    if (e == ERR_OK && message_unpack_lenient(&ringkeep__backup_holder__descriptor, answer,
                                              &m->arena, &message) == ERR_OK) {
        m->holder = *(const Ringkeep__BackupHolder *)message;
    } else {
        m->holder.unknown = wire_text("did not answer");
    }
    m->holder.member = m->name;
    count_down(m->r);
}

static void ask(struct asked *m, uint64_t raft_id, bool self, Ringkeep__PurgeSpan *span)
{
    BUF_SCOPED packed = { 0 };
    Ringkeep__AuditQuery q = RINGKEEP__AUDIT_QUERY__INIT;
    struct appliance *a = m->r->a;
    q.purge = span;
    if (self) {
        const enum err e = a->serve_holders != NULL ? a->serve_holders(a, span, &packed) : ERR_BUSY;
        on_answer(m, e, buf_bytes(&packed));
    } else if (message_pack(&packed, &q, LIMIT_FRAME_ADMIN) != ERR_OK ||
               cluster_query(a->cluster, raft_id, buf_bytes(&packed), LIMIT_HOLDERS_WAIT_MS,
                             on_answer, m) != ERR_OK) {
        on_answer(m, ERR_UNREACHABLE, bytes_of(NULL, 0));
    }
}

static enum err load(const struct request *r, Ringkeep__PurgedRow **out, bool *reused)
{
    const struct bytes id = wire_bytes(((const Ringkeep__Find *)r->message)->purged_id);
    REQUIRE(id.size == ID_SIZE, ERR_MALFORMED);
    REQUIRE(session_sees_private(&r->session), ERR_LOGIN_REQUIRED);
    const struct rows_key key = rows_key_pair(bytes_of(r->session.keyring_id, ID_SIZE), id);
    const enum err e = rows_get_purged(r->view, rows_key_bytes(&key), out);
    if (e != ERR_OK) {
        return e == ERR_NOTFOUND ? ERR_OK : e;
    }
    return purged_is_back(r->view, r->session.keyring_id, id.data, reused);
}

static enum err report_copies(const struct request *r, struct survey *s)
{
    const uint8_t *id = ((const Ringkeep__Find *)r->message)->purged_id.data;
    TRY(purged_find_copies(r->view, r->session.keyring_id, id, &s->copies));
    for (unsigned i = 0; i < s->copies.count; i++) {
        s->copies_in[i] = s->copies.label[i];
    }
    s->report.copies_in = s->copies_in;
    s->report.n_copies_in = s->copies.count;
    return ERR_OK;
}

void find_purged(struct request *r)
{
    ROW_SCOPED Ringkeep__PurgedRow *row = NULL;
    Ringkeep__PurgeSpan span = RINGKEEP__PURGE_SPAN__INIT;
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    struct cluster_member members[LIMIT_MEMBERS];
    bool reused = false;
    struct survey *s = request_state(r, sizeof *s, drop_survey);
    if (s == NULL || !request_require(r, load(r, &row, &reused))) {
        return;
    }
    if (row == NULL) {
        request_reply(r, &reply);
        return;
    }
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    ringkeep__purge_report__init(&s->report);
    if (!request_require(r, count > 0 ? report_copies(r, s) : ERR_BUSY)) {
        return;
    }
    span.created_s = row->created_s;
    span.purged_s = MAX(row->purged_s, row->copy_s);
    span.index = MAX(row->index, row->copy_index);
    if (s->copies.count > 0 || s->copies.is_ending) {
        span.index = UINT64_MAX;
    }
    s->report.purged_s = row->purged_s;
    s->report.holders = s->holders;
    s->report.n_holders = count;
    s->report.has_later_key = s->report.later_key = reused;
    s->waiting = count + 1; /* so that no answer ends the request during the loop */
    for (unsigned i = 0; i < count; i++) {
        s->member[i].r = r;
        s->holders[i] = &s->member[i].holder;
        memcpy(s->member[i].name, members[i].name, sizeof s->member[i].name);
        ask(&s->member[i], members[i].raft_id, members[i].self, &span);
    }
    count_down(r);
}
