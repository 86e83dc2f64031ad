/* SPDX-License-Identifier: Apache-2.0 */
/* Connects to a member's admin socket, directly or through a command, and exchanges one framed
 * request for one framed reply. */
#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "base/clock.h"
#include "base/child.h"
#include "base/file.h"
#include "base/log.h"
#include "base/random.h"
#include "proto/wire.h"
#include "client/base/text.h"
#include "cli/admin/admin.h"
#include "proto/account.h"
#include "proto/answer_json.h"
#include "proto/client_files.h"
#include "proto/stream.h"

#define ANSWER_MS 90000u /* long enough for three scrypt runs and a join */
#define CHUNK 16384u
#define END_MS 2000u /* time for the `via` command to exit after its input is closed */

bool admin_socket_is_account(void)
{
    return getuid() >= ACCOUNT_UID_FIRST && getuid() < ACCOUNT_UID_FIRST + LIMIT_ACCOUNT_NUMBERS;
}

/* The default is the system service's socket, unless only the one in /var/lib/ringkeep exists.
 * Accounts use a different socket than root. */
const char *admin_link_path(const char *socket)
{
    static const char *const defaults[2][2] = {
        { "/run/ringkeep/admin.sock", "/var/lib/ringkeep/ctl/admin.sock" },
        { "/run/ringkeep/people.sock", "/var/lib/ringkeep/ctl/people.sock" },
    };
    const char *const *paths = defaults[admin_socket_is_account() ? 1 : 0];
    if (socket != NULL) {
        return socket;
    }
    if (access(paths[0], F_OK) != 0 && access(paths[1], F_OK) == 0) {
        return paths[1];
    }
    return paths[0];
}

/* Tells the member the SSH client's address and key, as sshd reported them. These frames begin an
 * account's connection, have request number 0 and get no reply. */
static enum err send_origin(struct admin_link *link, int fd);

static enum err connect_socket(struct admin_link *link, int *out)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    const char *path = admin_link_path(link->socket);
    if (cli_stdin_is(CLIENT_STDIN_ADMIN)) {
        *out = dup(STDIN_FILENO);
        if (*out >= 0) {
            return ERR_OK;
        }
        return failure_set(&link->failure, ERR_IO, "standard input: %s", strerror(errno));
    }
    if (strlen(path) >= sizeof(address.sun_path)) {
        return failure_set(&link->failure, ERR_USAGE,
                           "the socket path is too long (the limit is %zu bytes): %.200s",
                           sizeof(address.sun_path) - 1, path);
    }
    memcpy(address.sun_path, path, strlen(path) + 1);
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (const struct sockaddr *)&address, sizeof(address)) != 0) {
        const int why = errno;
        file_close(&fd);
        return failure_set(
            &link->failure, ERR_UNREACHABLE,
            "%s: %s; check that ringkeepd is running and that you may access its socket", path,
            strerror(why));
    }
    *out = fd;
    if (!admin_socket_is_account()) {
        return ERR_OK;
    }
    return send_origin(link, fd);
}

static enum err report_closed(struct admin_link *link)
{
    return failure_set(&link->failure, ERR_UNREACHABLE,
                       "%s closed the connection without a response: %s",
                       link->via != NULL ? "--via" : "the member",
                       link->via != NULL ? "check that COMMAND runs 'ringkeep relay' on the member"
                                         : "see its log");
}

static enum err send_all(struct admin_link *link, int fd, struct bytes data)
{
    while (data.size > 0) {
        const ssize_t n = send(fd, data.data, data.size, MSG_NOSIGNAL);
        if (n > 0) {
            data.data += n;
            data.size -= (size_t)n;
        } else if (errno != EINTR) {
            return report_closed(link);
        }
    }
    return ERR_OK;
}

/* Sends one "origin" frame. A member expects exactly one argument per frame. */
static enum err send_origin_field(struct admin_link *link, int fd, char *name, char *text)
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
    return send_all(link, fd, buf_bytes(&out));
}

static void read_key(const char *path, char out[LIMIT_ACCOUNT_KEY + 1])
{
    static const char method[] = "publickey ";
    char line[sizeof(method) + LIMIT_ACCOUNT_KEY + 1];
    FILE *file = fopen(path, "re");
    while (file != NULL && out[0] == '\0' && fgets(line, sizeof(line), file) != NULL) {
        if (strncmp(line, method, sizeof(method) - 1) == 0) {
            const char *key = line + sizeof(method) - 1;
            (void)snprintf(out, LIMIT_ACCOUNT_KEY + 1, "%.*s", (int)strcspn(key, "\n"), key);
        }
    }
    if (file != NULL) {
        (void)fclose(file);
    }
}

/* Copies the SSH session's key as "TYPE BASE64", or "" if no key was used. Returns false if sshd's
 * ExposeAuthInfo is off. */
static bool ssh_key_of_session(char out[LIMIT_ACCOUNT_KEY + 1])
{
    static char key[LIMIT_ACCOUNT_KEY + 1]; /* cached, because the file in /tmp may vanish */
    const char *path = secure_getenv("SSH_USER_AUTH");
    if (path != NULL && key[0] == '\0') {
        read_key(path, key);
    }
    memcpy(out, key, sizeof(key));
    return path != NULL;
}

static enum err send_origin(struct admin_link *link, int fd)
{
    static char address_name[] = "address", key_name[] = "key";
    char from[INET6_ADDRSTRLEN] = "", key[LIMIT_ACCOUNT_KEY + 1];
    const char *connection = secure_getenv("SSH_CONNECTION"); /* begins with the client's address */
    (void)snprintf(from, sizeof(from), "%.*s",
                   connection == NULL ? 0 : (int)strcspn(connection, " "),
                   connection == NULL ? "" : connection);
    TRY(send_origin_field(link, fd, address_name, from));
    if (!ssh_key_of_session(key)) {
        return ERR_OK;
    }
    return send_origin_field(link, fd, key_name, key);
}

/* Waits for more bytes. */
static enum err receive_more(struct admin_link *link,
                             int fd,
                             uint64_t deadline_ms,
                             struct frames *in)
{
    for (;;) {
        const uint64_t now = clock_mono_ms(clock_system());
        struct pollfd p = { fd, POLLIN, 0 };
        uint8_t *at = NULL;
        if (now >= deadline_ms || poll(&p, 1, (int)(deadline_ms - now)) == 0) {
            return failure_set(&link->failure, ERR_TIMEOUT,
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
            return report_closed(link);
        }
    }
}

static enum err receive_reply(
    struct admin_link *link, int fd, uint64_t number, struct frames *in, struct cli_reply *r)
{
    const uint64_t deadline = clock_mono_ms(clock_system()) + ANSWER_MS;
    struct frame f = { 0 };
    void *message = NULL;
    enum err e = ERR_NOTFOUND;
    while (e == ERR_NOTFOUND) {
        TRY(receive_more(link, fd, deadline, in));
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
        return failure_set(
            &link->failure, ERR_PROTOCOL,
            "invalid response from the member: %s; check that this is a member's admin socket",
            err_text(e));
    }
    r->reply = message;
    return ERR_OK;
}

static enum err ask_listener(struct admin_link *link,
                             int fd,
                             const struct Ringkeep__AdminRequest *request,
                             struct cli_reply *r)
{
    BUF_SCOPED out = { 0 };
    struct frames in = { .limit = LIMIT_FRAME_ADMIN };
    const uint64_t number = random_u64(random_system());
    if (message_append(&out, FRAME_ADMIN, number, request, LIMIT_FRAME_ADMIN) != ERR_OK) {
        return failure_set(&link->failure, ERR_TOO_LARGE,
                           "the request is too large: give shorter arguments");
    }
    TRY(send_all(link, fd, buf_bytes(&out)));
    r->sent = true;
    const enum err e = receive_reply(link, fd, number, &in, r);
    frames_drop(&in);
    assert(e != ERR_OK || r->reply != NULL);
    enum err result = e;
    if (e == ERR_OK) {
        result = err_from_wire(r->reply->error);
    }
    client_debug("op=" LOG_OPERATION " %s: %s", number, request->command,
                 result == ERR_OK ? "done" : err_text(result));
    return e;
}

/* -- connections -- */

static enum err make_pair(struct admin_link *link, int out[2])
{
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, out) != 0) {
        return failure_set(&link->failure, ERR_IO, "--via: %s", strerror(errno));
    }
    return ERR_OK;
}

static enum err start_via(struct admin_link *link, struct admin_relay *out)
{
    int pair[2] = { -1, -1 };
    TRY(make_pair(link, pair));
    const char *const argv[] = { "/bin/sh", "-c", link->via, "sh", NULL };
    const struct child_options child = { .argv = argv, .stdio = { pair[1], pair[1], -1 } };
    pid_t pid = 0;
    const int error = child_start(&child, &pid);
    (void)close(pair[1]);
    if (error != 0) {
        (void)close(pair[0]);
        return failure_set(&link->failure, ERR_IO, "--via: %s", strerror(error));
    }
    *out = (struct admin_relay){ pair[0], pid };
    return ERR_OK;
}

void admin_relay_close(struct admin_relay *r)
{
    (void)close(r->fd);
    if (r->command > 0) {
        (void)child_wait(r->command, END_MS, NULL);
    }
    *r = (struct admin_relay){ -1, 0 };
}

enum err admin_link_open(struct admin_link *link, struct admin_relay *out)
{
    *out = (struct admin_relay){ -1, 0 };
    link->failure.text[0] = '\0';
    if (link->via != NULL) {
        return start_via(link, out);
    }
    return connect_socket(link, &out->fd);
}

/* A command with a password sends several requests, and starting ssh for each would be slow. */
static struct {
    struct admin_relay relay;
    char *via; /* the command behind it; owned */
} kept = { { -1, 0 }, NULL };

void admin_socket_end(void)
{
    if (kept.relay.fd >= 0) {
        admin_relay_close(&kept.relay);
    }
    free(kept.via);
    kept.via = NULL;
}

static enum err keep_via(struct admin_link *link)
{
    struct pollfd ended = { kept.relay.fd, POLLIN, 0 }; /* a busy member closes idle connections */
    if (kept.relay.fd >= 0 && strcmp(kept.via, link->via) == 0 && poll(&ended, 1, 0) <= 0) {
        return ERR_OK;
    }
    admin_socket_end();
    kept.via = strdup(link->via);
    REQUIRE(kept.via != NULL, ERR_NOMEM);
    return admin_link_open(link, &kept.relay);
}

static void name_refused(const struct admin_link *link, const struct cli_reply *r)
{
    const Ringkeep__AdminField *f = admin_socket_field(r, "refused");
    if (f != NULL && f->text != NULL) {
        link->refused(f->text);
    }
}

enum err admin_link_ask_at(struct admin_link *link,
                           int fd,
                           const Ringkeep__AdminRequest *request,
                           struct cli_reply *r)
{
    cli_reply_drop(r);
    link->failure.text[0] = '\0';
    TRY(ask_listener(link, fd, request, r));
    const enum err e = err_from_wire(r->reply->error);
    if ((e == ERR_PIN_INCORRECT || e == ERR_PIN_WAIT) && link->refused != NULL) {
        name_refused(link, r);
    }
    if (e != ERR_OK) {
        return failure_set(&link->failure, e, "%s: %s", answer_public_name(request->command),
                           answer_error_text(e, r->reply->text));
    }
    return ERR_OK;
}

static enum err ask_directly(struct admin_link *link,
                             const Ringkeep__AdminRequest *request,
                             struct cli_reply *r)
{
    struct admin_relay connection;
    TRY(admin_link_open(link, &connection));
    const enum err e = admin_link_ask_at(link, connection.fd, request, r);
    admin_relay_close(&connection);
    return e;
}

enum err admin_link_ask(struct admin_link *link,
                        const Ringkeep__AdminRequest *request,
                        struct cli_reply *r)
{
    cli_reply_drop(r);
    if (link->via == NULL) {
        return ask_directly(link, request, r);
    }
    TRY(keep_via(link));
    const enum err e = admin_link_ask_at(link, kept.relay.fd, request, r);
    if (r->reply == NULL) {
        admin_socket_end();
    }
    return e;
}
