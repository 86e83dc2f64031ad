/* SPDX-License-Identifier: Apache-2.0 */
/* Forwards one REST request to the admin listener, on its own connection with one frame in each
 * direction. */
#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "appliance/admin_listener/listener.h"
#include "appliance/rest/form.h"
#include "appliance/rest/internal.h"
#include "base/file.h"
#include "base/random.h"
#include "proto/answer_json.h"
#include "proto/status.h"
#include "proto/stream.h"

#include <admin.pb-c.h>

#define CHUNK 16384u

struct rest_call {
    struct rest *r;
    struct quota *quota;
    struct answer_command command;
    int fd;
    struct frames in;
};

/* One send is enough, because the socket's buffer holds a request of LIMIT_FRAME_ADMIN bytes. */
static enum err connect_and_send(struct rest_call *c,
                                 const struct admin_who *who,
                                 struct bytes frame)
{
    TRY(admin_listener_connect(c->r->a->admins, who, &c->fd));
    const ssize_t n = send(c->fd, frame.data, frame.size, MSG_NOSIGNAL | MSG_DONTWAIT);
    REQUIRE(n == (ssize_t)frame.size, ERR_BUSY);
    return ERR_OK;
}

static enum err open_call(struct rest *r,
                          const struct rest_visit *v,
                          struct bytes frame,
                          struct rest_call **out)
{
    struct rest_call *c = calloc(1, sizeof *c);
    if (c == NULL) {
        return ERR_NOMEM;
    }
    *c = (struct rest_call){
        .r = r, .command = v->command, .fd = -1, .in = { .limit = LIMIT_FRAME_ADMIN }
    };
    enum err e = quota_begin(&r->quotas, v->who.account, &c->quota);
    if (e == ERR_OK) {
        e = connect_and_send(c, &v->who, frame);
    }
    if (e != ERR_OK) {
        rest_call_close(c);
        return e;
    }
    *out = c;
    return ERR_OK;
}

struct rest_call *rest_call_start(struct rest *r,
                                  const struct rest_visit *v,
                                  struct buf *text,
                                  struct rest_answer *out)
{
    BUF_SCOPED frame = { 0 };
    char problem[FORM_PROBLEM_SIZE] = "";
    struct rest_call *c = NULL;
    enum err e = form_frame(&v->command, random_u64(random_system()), text, &frame, problem);
    if (e == ERR_OK) {
        e = open_call(r, v, buf_bytes(&frame), &c);
    }
    if (e != ERR_OK) {
        rest_refuse(
            e, e == ERR_BUSY ? "too many concurrent requests: wait for their responses" : problem,
            out);
    }
    return c;
}

int rest_call_fd(const struct rest_call *c)
{
    return c->fd;
}

/* -- the response -- */

/* Reads available input. Returns ERR_NOTFOUND while the reply frame is incomplete. */
static enum err read_some(struct rest_call *c, struct frame *f)
{
    uint8_t *at = NULL;
    TRY(frames_reserve(&c->in, CHUNK, &at));
    const ssize_t n = recv(c->fd, at, CHUNK, MSG_DONTWAIT);
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
        return ERR_NOTFOUND;
    }
    if (n <= 0) {
        return ERR_BUSY; /* the listener is full or closing */
    }
    frames_commit(&c->in, (size_t)n);
    return frames_next(&c->in, f);
}

enum err rest_call_reply(struct rest_call *c,
                         struct message_arena **arena,
                         const Ringkeep__AdminReply **reply,
                         struct rest_answer *out)
{
    struct frame f = { 0 };
    void *message = NULL;
    enum err e = read_some(c, &f);
    if (e == ERR_NOTFOUND) {
        return e;
    }
    if (e == ERR_OK) {
        e = message_unpack_lenient(&ringkeep__admin_reply__descriptor, f.payload, arena, &message);
    }
    if (e != ERR_OK) {
        rest_refuse(e,
                    "the member ended the request without a response: check whether it took effect "
                    "before you repeat it",
                    out);
        return e;
    }
    *reply = message;
    e = err_from_wire((*reply)->error);
    if (e != ERR_OK) {
        json_t *failure = answer_json_failure(e, answer_error_text(e, (*reply)->text));
        const char *refused = status_text(*reply, "refused");
        if (refused[0] != '\0') {
            (void)json_object_set_new(failure, "refused", json_string(refused));
        }
        reply_json(reply_status(e), failure, out);
        return ERR_REFUSED;
    }
    return ERR_OK;
}

bool rest_call_read(struct rest_call *c, struct rest_answer *out)
{
    MESSAGE_SCOPED *arena = NULL;
    const Ringkeep__AdminReply *reply = NULL;
    const enum err e = rest_call_reply(c, &arena, &reply, out);
    if (e == ERR_OK) {
        reply_json(200, answer_json(c->command.command, reply), out);
    }
    return e != ERR_NOTFOUND;
}

void rest_call_close(struct rest_call *c)
{
    if (c == NULL) {
        return;
    }
    if (c->quota != NULL) {
        quota_end(&c->r->quotas, c->quota);
    }
    file_close(&c->fd);
    frames_drop(&c->in);
    free(c);
}
