/* SPDX-License-Identifier: Apache-2.0 */
/* The CLI's end of the admin socket: sends one framed request and reads one framed reply. */
#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/random.h"
#include "client/config.h"
#include "proto/wire.h"
#include "client/base/text.h"
#include "client/cli/internal.h"
#include "client/cli/ped/ped.h"
#include "client/cli/main/ssh_key.h"
#include "proto/account.h"
#include "proto/answer_json.h"
#include "proto/client_files.h"
#include "proto/stream.h"

#define ANSWER_MS 90000u /* long enough for three scrypt runs and a join */
#define CHUNK 16384u

bool admin_socket_is_account(void)
{
    return getuid() >= ACCOUNT_UID_FIRST && getuid() < ACCOUNT_UID_FIRST + LIMIT_ACCOUNT_NUMBERS;
}

/* Returns the path of --socket, or else the default: the system service's socket, unless only the
 * one in /var/lib/ringkeep exists. Accounts use a different socket than root. */
const char *admin_socket_path(const struct cli *s)
{
    static const char *const defaults[2][2] = {
        { "/run/ringkeep/admin.sock", "/var/lib/ringkeep/ctl/admin.sock" },
        { "/run/ringkeep/people.sock", "/var/lib/ringkeep/ctl/people.sock" },
    };
    const char *const *paths = defaults[admin_socket_is_account() ? 1 : 0];
    if (s->options.socket != NULL) {
        return s->options.socket;
    }
    return access(paths[0], F_OK) != 0 && access(paths[1], F_OK) == 0 ? paths[1] : paths[0];
}

bool admin_socket_answers(const struct cli *s, bool preferred)
{
    const struct cli_options *o = &s->options;
    char path[CLIENT_PATH], why[256];
    if (s->confined || s->seals) {
        return true;
    }
    if (o->socket != NULL || o->via != NULL || cli_stdin_is(CLIENT_STDIN_ADMIN)) {
        return o->config == NULL || preferred;
    }
    const bool member = access(admin_socket_path(s), W_OK) == 0;
    const bool client =
        o->config != NULL || client_config_find(NULL, path, why, sizeof why) == ERR_OK;
    return member == client ? preferred : member;
}

void cli_reply_drop(struct cli_reply *r)
{
    message_drop(&r->arena);
    r->reply = NULL;
}

/* Tells the member the SSH client's address and key, as sshd reported them. These frames begin an
 * account's connection, have request number 0 and get no reply. */
static enum err send_origin(struct cli *s, int fd);

enum err admin_socket_connect(struct cli *s, int *out)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    const char *path = admin_socket_path(s);
    if (cli_stdin_is(CLIENT_STDIN_ADMIN)) {
        *out = dup(STDIN_FILENO);
        return *out >= 0 ? ERR_OK : cli_error(s, ERR_IO, "standard input: %s", strerror(errno));
    }
    if (strlen(path) >= sizeof(address.sun_path)) {
        return cli_error(s, ERR_USAGE,
                         "the socket path is too long (the limit is %zu bytes): %.200s",
                         sizeof(address.sun_path) - 1, path);
    }
    memcpy(address.sun_path, path, strlen(path) + 1);
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (const struct sockaddr *)&address, sizeof(address)) != 0) {
        const int why = errno;
        file_close(&fd);
        return cli_error(
            s, ERR_UNREACHABLE,
            "%s: %s; check that ringkeepd is running and that you may access its socket", path,
            strerror(why));
    }
    *out = fd;
    return admin_socket_is_account() ? send_origin(s, fd) : ERR_OK;
}

static enum err report_closed(struct cli *s)
{
    return cli_error(s, ERR_UNREACHABLE, "%s closed the connection without a response: %s",
                     s->options.via != NULL ? "--via" : "the member",
                     s->options.via != NULL
                         ? "check that COMMAND runs 'ringkeep relay' on the member"
                         : "see its log");
}

static enum err send_all(struct cli *s, int fd, struct bytes data)
{
    while (data.size > 0) {
        const ssize_t n = send(fd, data.data, data.size, MSG_NOSIGNAL);
        if (n > 0) {
            data.data += n;
            data.size -= (size_t)n;
        } else if (errno != EINTR) {
            return report_closed(s);
        }
    }
    return ERR_OK;
}

/* Sends one "origin" frame. Older members expect exactly one argument per frame. */
static enum err send_origin_field(struct cli *s, int fd, char *name, char *text)
{
    static char command[] = "origin";
    Ringkeep__AdminRequest request = RINGKEEP__ADMIN_REQUEST__INIT;
    Ringkeep__AdminArgument argument = RINGKEEP__ADMIN_ARGUMENT__INIT, *arguments[] = { &argument };
    BUF_SCOPED out = { 0 };
    argument.name = name;
    argument.text = text;
    request.command = command;
    request.n_arguments = 1;
    request.arguments = arguments;
    TRY(message_append(&out, FRAME_ADMIN, 0, &request, LIMIT_FRAME_ADMIN));
    return send_all(s, fd, buf_bytes(&out));
}

static enum err send_origin(struct cli *s, int fd)
{
    static char address_name[] = "address", key_name[] = "key";
    char from[INET6_ADDRSTRLEN] = "", key[LIMIT_ACCOUNT_KEY + 1];
    const char *connection = secure_getenv("SSH_CONNECTION"); /* begins with the client's address */
    (void)snprintf(from, sizeof(from), "%.*s",
                   connection == NULL ? 0 : (int)strcspn(connection, " "),
                   connection == NULL ? "" : connection);
    TRY(send_origin_field(s, fd, address_name, from));
    return ssh_key_of_session(key) ? send_origin_field(s, fd, key_name, key) : ERR_OK;
}

/* Waits for more bytes. */
static enum err receive_more(struct cli *s, int fd, uint64_t deadline_ms, struct frames *in)
{
    for (;;) {
        const uint64_t now = clock_mono_ms(clock_system());
        struct pollfd p = { fd, POLLIN, 0 };
        uint8_t *at = NULL;
        if (now >= deadline_ms || poll(&p, 1, (int)(deadline_ms - now)) == 0) {
            return cli_error(s, ERR_TIMEOUT,
                             "timed out waiting for the member; see ringkeep status before you "
                             "repeat the command");
        }
        TRY(frames_reserve(in, CHUNK, &at));
        const ssize_t n = recv(fd, at, CHUNK, MSG_DONTWAIT);
        if (n > 0) {
            frames_commit(in, (size_t)n);
            return ERR_OK;
        }
        if (n == 0 || (errno != EINTR && errno != EAGAIN)) {
            return report_closed(s);
        }
    }
}

static enum err receive_reply(
    struct cli *s, int fd, uint64_t number, struct frames *in, struct cli_reply *r)
{
    const uint64_t deadline = clock_mono_ms(clock_system()) + ANSWER_MS;
    struct frame f = { 0 };
    void *message = NULL;
    enum err e = ERR_NOTFOUND;
    while (e == ERR_NOTFOUND) {
        TRY(receive_more(s, fd, deadline, in));
        e = frames_next(in, &f);
    }
    if (e == ERR_OK && (f.type != (FRAME_ADMIN | FRAME_REPLY) || f.request != number)) {
        e = ERR_PROTOCOL;
    }
    if (e == ERR_OK) {
        e = message_unpack_lenient(&ringkeep__admin_reply__descriptor, f.payload, &r->arena,
                                   &message);
    }
    if (e != ERR_OK) {
        return cli_error(
            s, ERR_PROTOCOL,
            "invalid response from the member: %s; check that this is a member's admin socket",
            err_text(e));
    }
    r->reply = message;
    return ERR_OK;
}

static enum err ask_listener(struct cli *s,
                             int fd,
                             const struct Ringkeep__AdminRequest *request,
                             struct cli_reply *r)
{
    BUF_SCOPED out = { 0 };
    struct frames in = { .limit = LIMIT_FRAME_ADMIN };
    const uint64_t number = random_u64(random_system());
    if (message_append(&out, FRAME_ADMIN, number, request, LIMIT_FRAME_ADMIN) != ERR_OK) {
        return cli_error(s, ERR_TOO_LARGE, "the request is too large: give shorter arguments");
    }
    TRY(send_all(s, fd, buf_bytes(&out)));
    r->sent = true;
    const enum err e = receive_reply(s, fd, number, &in, r);
    frames_drop(&in);
    assert(e != ERR_OK || r->reply != NULL);
    const enum err result = e == ERR_OK ? err_from_wire(r->reply->error) : e;
    client_debug("op=" LOG_OPERATION " %s: %s", number, request->command,
                 result == ERR_OK ? "done" : err_text(result));
    return e;
}

enum err admin_socket_hold(struct cli *s, struct admin_relay *out)
{
    *out = (struct admin_relay){ -1, 0 };
    return s->options.via != NULL ? admin_relay_open(s, out) : admin_socket_connect(s, &out->fd);
}

/* The cached --via connection. A command with a password sends several requests, and starting ssh
 * for each would be slow. */
static struct admin_relay via_connection = { -1, 0 };

void admin_socket_end(void)
{
    if (via_connection.fd >= 0) {
        admin_relay_close(&via_connection);
    }
}

static enum err open_listener(struct cli *s, struct admin_relay *listener)
{
    if (s->options.via == NULL) {
        return admin_socket_hold(s, listener);
    }
    struct pollfd ended = { via_connection.fd, POLLIN, 0 };
    if (via_connection.fd >= 0 &&
        poll(&ended, 1, 0) > 0) { /* a busy member closes idle connections */
        admin_socket_end();
    }
    if (via_connection.fd < 0) {
        TRY(admin_socket_hold(s, &via_connection));
    }
    *listener = via_connection;
    return ERR_OK;
}

enum err admin_socket_evaluate(struct cli *s,
                               const struct Ringkeep__AdminRequest *request,
                               const struct cli_reply *r)
{
    assert(r->reply != NULL);
    const enum err e = err_from_wire(r->reply->error);
    if (ped_expects(e)) {
        return e;
    }
    if (e != ERR_OK) {
        const char *sentence = answer_error_text(e, r->reply->text);
        return cli_error(s, e, "%s: %s", answer_public_name(request->command), sentence);
    }
    return ERR_OK;
}

enum err admin_socket_ask_at(struct cli *s,
                             int fd,
                             const struct Ringkeep__AdminRequest *request,
                             struct cli_reply *r)
{
    cli_reply_drop(r);
    TRY(ask_listener(s, fd, request, r));
    return admin_socket_evaluate(s, request, r);
}

enum err admin_socket_ask(struct cli *s,
                          const struct Ringkeep__AdminRequest *request,
                          struct cli_reply *r)
{
    struct admin_relay listener = { -1, 0 };
    cli_reply_drop(r);
    if (s->seals && (request->n_envelopes > 0 ||
                     strcmp(request->command, answer_wire_name(s->command->name)) == 0)) {
        return seal_print(s, request);
    }
    TRY(open_listener(s, &listener));
    const enum err asked = ask_listener(s, listener.fd, request, r);
    if (s->options.via == NULL) {
        admin_relay_close(&listener);
    } else if (asked != ERR_OK) {
        admin_socket_end();
    }
    TRY(asked);
    return admin_socket_evaluate(s, request, r);
}

const struct Ringkeep__AdminField *admin_socket_field(const struct cli_reply *r, const char *name)
{
    for (size_t i = 0; r->reply != NULL && i < r->reply->n_fields; i++) {
        if (strcmp(r->reply->fields[i]->name, name) == 0) {
            return r->reply->fields[i];
        }
    }
    return NULL;
}

uint64_t admin_socket_number(const struct cli_reply *r, const char *name)
{
    const Ringkeep__AdminField *f = admin_socket_field(r, name);
    return f == NULL ? 0 : f->number;
}

enum err admin_socket_lacks(struct cli *s, const char *name)
{
    return cli_error(
        s, ERR_PROTOCOL,
        "the member's response lacks '%s': check that it runs the same release as this command",
        name);
}

enum err admin_socket_bytes(
    struct cli *s, const struct cli_reply *r, const char *name, uint8_t *out, size_t size)
{
    const Ringkeep__AdminField *f = admin_socket_field(r, name);
    if (f == NULL || !f->has_data || f->data.len != size) {
        return admin_socket_lacks(s, name);
    }
    memcpy(out, f->data.data, size);
    return ERR_OK;
}
