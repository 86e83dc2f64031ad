/* SPDX-License-Identifier: Apache-2.0 */
/* The handlers of administrative commands and their listeners: one reserved for root, so that
 * nobody else can use up its connection slots, and those for accounts over SSH and HTTPS. Loop
 * thread, except for admin_listener_connect. */
#include "appliance/admin_listener/listener.h"

#include <arpa/inet.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "appliance/admin_listener/internal.h"
#include "appliance/command/access.h"
#include "appliance/admin_listener/slots.h"
#include "appliance/command/handlers.h"
#include "appliance/command/request.h"
#include "appliance/limits.h"
#include "appliance/ssh/user_list.h"
#include "appliance/state/accounts.h"
#include "base/log.h"
#include "base/syserr.h"

#include <admin.pb-c.h>

#define READS(handler) NULL
#define ACTS(handler) NULL
#define DESTROYS(handler) handler##_preview
const struct admin_handler admin_handlers[] = {
#define ADMIN(command, handler, state, may, logins, help, arguments, example, does, ...)           \
    { handler, does(handler) },
#include "proto/table/admin.def"
};

/* An authenticated connection that another thread has queued for this loop. */
struct pending_conn {
    struct pending_conn *next;
    struct admin_who who;
    int fd;
};

/* -- connections -------------------------------------------------------------------------- */

static struct server *server_of(const struct admin_listener *d, const struct admin_who *who)
{
    if (who->kind == ADMIN_HTTPS) {
        return d->https;
    }
    return d->accounts;
}

/* Attaches the caller's identity to a connection. A refused connection takes no slot: it stays for
 * at most LIMIT_HANDSHAKE_MS, and its requests are answered with the refusal. */
static enum err admit(struct admin_listener *d,
                      struct server_conn *conn,
                      const struct admin_who *who)
{
    struct slot *slot = malloc(sizeof *slot);
    if (slot == NULL) {
        return ERR_NOMEM;
    }
    *slot = (struct slot){ .who = *who, .used = ++d->uses };
    server_set_user(conn, slot);
    if (who->refusal != NULL) {
        return ERR_OK;
    }
    return server_authenticate(conn);
}

/* Accepts a connection on root's socket, whose peer credentials the server has already checked. */
static enum err on_root(void *arg, struct server_conn *conn)
{
    static const struct admin_who root = { .account = "root",
                                           .origin = "local",
                                           .kind = ADMIN_LOCAL };
    return admit(arg, conn, &root);
}

/* Maps the socket peer's uid to an account. Root's list of SSH users must confirm the mapping, so
 * that an unrelated local user with that uid gets no access. */
static enum err find_user(const struct admin_listener *d,
                          const struct server_conn *conn,
                          struct admin_who *who)
{
    STORE_VIEW_SCOPED *view = NULL;
    unsigned uid = 0, gid = 0;
    *who = (struct admin_who){ .origin = "ssh", .kind = ADMIN_SSH };
    TRY(server_peer_ids(conn, &uid, &gid));
    if (uid < ACCOUNT_UID_FIRST || uid >= ACCOUNT_UID_FIRST + LIMIT_ACCOUNT_NUMBERS) {
        return ERR_NOTFOUND;
    }
    TRY(store_view_open(d->a->store, &view));
    const enum err e = accounts_by_uid(view, uid, who->account);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    who->number = uid - ACCOUNT_UID_FIRST;
    if (e == ERR_NOTFOUND || !ssh_users_is_user(who->account, uid, gid)) {
        (void)snprintf(who->account, sizeof who->account, "#%u", uid);
        (void)snprintf(who->origin, sizeof who->origin, "local");
        who->refusal = "this user has no account: it was deleted, or ringkeep-people did not set "
                       "up this SSH login (docs/operations/accounts.md)";
    }
    return ERR_OK;
}

static enum err on_account(void *arg, struct server_conn *conn)
{
    struct admin_listener *d = arg;
    struct admin_who who;
    if (d->adopting != NULL) {
        who = *d->adopting;
    } else {
        TRY(find_user(d, conn, &who));
    }
    if (who.refusal == NULL) {
        TRY(slots_evict_if_needed(server_of(d, &who), d->a->store, &who));
    }
    return admit(d, conn, &who);
}

static void note_address(struct admin_who *who, const char *text)
{
    uint8_t address[16] = { [10] = 0xff, [11] = 0xff };
    if (inet_pton(AF_INET, text, address + 12) == 1 || inet_pton(AF_INET6, text, address) == 1) {
        memcpy(who->address, address, sizeof address);
        (void)snprintf(who->origin, sizeof who->origin, "ssh %.46s", text);
    }
}

/* Records the SSH key that sshd accepted. Only the first report counts, since the user can send
 * more through `relay`. Anything but a plain key, such as a certificate, matches no account. */
static void note_key(struct admin_who *who, const char *text)
{
    struct account_ssh_key key;
    const char *why = NULL;
    if (!who->has_key && account_ssh_key_parse(text, &key, &why) == ERR_OK) {
        memcpy(who->key, key.id, sizeof who->key);
    }
    who->has_key = true;
}

/* Handles a one-way frame in which an account's shell reports sshd's client address or key. Neither
 * needs trust: the address is only logged, and the key can only restrict access. */
static void note_origin(struct admin_who *who, const struct frame *frame)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    if (message_unpack(&ringkeep__admin_request__descriptor, frame->payload, &arena, &message) !=
        ERR_OK) {
        return;
    }
    const Ringkeep__AdminRequest *m = message;
    if (m->n_arguments != 1 || m->arguments[0]->text == NULL || who->refusal != NULL) {
        return;
    }
    if (strcmp(m->arguments[0]->name, "key") == 0) {
        note_key(who, m->arguments[0]->text);
    } else {
        note_address(who, m->arguments[0]->text);
    }
}

static void on_frame(void *arg, struct server_conn *conn, const struct frame *frame)
{
    struct admin_listener *d = arg;
    struct slot *slot = server_user(conn);
    struct admin_who *who = &slot->who;
    slot->used = ++d->uses;
    if (frame->type == FRAME_ADMIN && frame->request == 0 && who->kind == ADMIN_SSH) {
        note_origin(who, frame);
        return;
    }
    if (frame->type != FRAME_ADMIN) {
        log_security("admin", who->account, "message type not accepted by this listener",
                     err_name(ERR_UNSUPPORTED));
        server_end(conn);
        return;
    }
    admin_request_begin(d->a, conn, frame, admin_handlers);
}

static void on_free(void *arg, struct server_conn *conn)
{
    (void)arg;
    free(server_user(conn));
}

/* -- connections from other threads -- */

/* Queues a connection for the loop. Returns false if the queue is full. */
static bool add_pending(struct admin_listener *d, struct pending_conn *g)
{
    (void)pthread_mutex_lock(&d->lock);
    const bool has_space = d->waiting < LIMIT_ADMIN_CONNECTIONS;
    if (has_space) {
        g->next = d->pending;
        d->pending = g;
        d->waiting++;
    }
    (void)pthread_mutex_unlock(&d->lock);
    return has_space;
}

enum err admin_listener_connect(struct admin_listener *d, const struct admin_who *who, int *fd)
{
    int pair[2];
    struct pending_conn *g = calloc(1, sizeof *g);
    if (g == NULL || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0) {
        free(g);
        return ERR_NOMEM;
    }
    *g = (struct pending_conn){ .who = *who, .fd = pair[0] };
    if (!add_pending(d, g)) {
        (void)close(pair[0]);
        (void)close(pair[1]);
        free(g);
        return ERR_BUSY;
    }
    (void)uv_async_send(&d->wake);
    *fd = pair[1];
    return ERR_OK;
}

static struct pending_conn *take_pending(struct admin_listener *d)
{
    (void)pthread_mutex_lock(&d->lock);
    struct pending_conn *all = d->pending;
    d->pending = NULL;
    d->waiting = 0;
    (void)pthread_mutex_unlock(&d->lock);
    return all;
}

static void on_wake(uv_async_t *wake)
{
    struct admin_listener *d = wake->data;
    for (struct pending_conn *g = take_pending(d), *next = NULL; g != NULL; g = next) {
        next = g->next;
        d->adopting = &g->who;
        if (server_adopt(server_of(d, &g->who), g->fd) != ERR_OK) { /* the caller reads EOF */
            log_warn("admin listener: out of memory for a connection of %s", g->who.account);
        }
        d->adopting = NULL;
        free(g);
    }
}

/* -- opening and closing the listeners ---------------------------------------------------- */

static void on_part_end(void *arg)
{
    struct admin_listener *d = arg;
    if (--d->parts > 0) {
        return;
    }
    for (struct pending_conn *g = take_pending(d), *next = NULL; g != NULL; g = next) {
        next = g->next;
        (void)close(g->fd);
        free(g);
    }
    (void)pthread_mutex_destroy(&d->lock);
    free(d);
}

static void on_wake_closed(uv_handle_t *handle)
{
    on_part_end(handle->data);
}

static enum err open_server(struct admin_listener *d, bool root, struct server **out)
{
    const struct server_options options = { .loop = d->a->loop,
                                            .clock = d->a->clock,
                                            .name = root ? "admin listener" : "account listener",
                                            .connections = LIMIT_ADMIN_CONNECTIONS,
                                            .max_unauthenticated = LIMIT_ADMIN_CONNECTIONS,
                                            .frame_limit = LIMIT_FRAME_ADMIN,
                                            .any_user = !root,
                                            .handlers = { root ? on_root : on_account, on_frame,
                                                          NULL, on_free, on_part_end, d } };
    TRY(server_open(&options, out));
    d->parts++;
    return ERR_OK;
}

/* Opens root's socket and, beside it, the accounts' socket. SSH users must traverse the
 * directory. */
static enum err listen_local(struct admin_listener *d, const char *path)
{
    char directory[SETTINGS_PATH], other[SETTINGS_PATH];
    struct stat st;
    TRY(server_listen_local(d->root, path));
    ssh_users_beside(path, ".", directory);
    if (stat(directory, &st) == 0 && st.st_uid == geteuid()) {
        (void)chmod(directory, (st.st_mode & 07777) | S_IXGRP | S_IXOTH);
    }
    ssh_users_beside(path, SSH_USERS_SOCKET, other);
    const enum err e = server_listen_local(d->accounts, other);
    if (e != ERR_OK) {
        log_warn("admin listener: cannot create the socket for accounts: %s: %s", other,
                 e == ERR_CONFIG ? "the path is too long" : syserr_text(e));
    }
    return ERR_OK;
}

enum err admin_listener_open(struct appliance *a, const char *path, struct admin_listener **out)
{
    struct admin_listener *d = calloc(1, sizeof *d);
    if (d == NULL) {
        return ERR_NOMEM;
    }
    d->a = a;
    d->wake.data = d;
    (void)pthread_mutex_init(&d->lock, NULL);
    const int code = uv_async_init(a->loop, &d->wake, on_wake);
    if (code != 0) {
        (void)pthread_mutex_destroy(&d->lock);
        free(d);
        return syserr_code(code, "create an event descriptor for the admin listener");
    }
    d->parts = 1;
    enum err e = open_server(d, true, &d->root);
    if (e == ERR_OK) {
        e = open_server(d, false, &d->accounts);
    }
    if (e == ERR_OK) {
        e = open_server(d, false, &d->https);
    }
    if (e == ERR_OK && path != NULL) {
        e = listen_local(d, path);
    }
    if (e != ERR_OK) {
        admin_listener_close(d);
        return e;
    }
    a->serve_relayed = relayed_serve;
    *out = d;
    return ERR_OK;
}

/* The listener is freed when its last connection has closed. */
void admin_listener_close(struct admin_listener *d)
{
    if (d != NULL) {
        d->a->serve_relayed = NULL;
        relayed_close(&d->relayed);
        server_close(d->root);
        server_close(d->accounts);
        server_close(d->https);
        uv_close((uv_handle_t *)&d->wake, on_wake_closed);
    }
}
