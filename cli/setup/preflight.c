/* SPDX-License-Identifier: Apache-2.0 */
/* Tries the addresses and paths of a setup before anything is written. Only a certain failure is
 * refused. A member that its operator starts may run in another network namespace, such as a
 * container's, so what fails here is only a warning for it. */
#include <errno.h>
#include <libgen.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/address.h"
#include "base/listen_check.h"
#include "base/os/os.h"
#include "cli/member/machine.h"
#include "cli/policy/text.h"
#include "cli/setup/setup.h"

#define ANSWER_MS 5000u /* for a name server, and for a member of the invite */
#define HOST_ADDRESSES 4u

struct endpoint {
    char host[LIMIT_ADDRESS];
    unsigned port;
};

static bool parse(const char *address, struct endpoint *out)
{
    return address_split(address, out->host, sizeof out->host, &out->port) == ERR_OK;
}

static enum err object(
    struct setup *x, bool is_certain, enum err e, const char *why, const char *advice)
{
    REQUIRE(!is_certain, cli_error(x->s, e, "setup: %s; %s. Nothing was changed", why, advice));
    cli_warning(x->s, "%s. Unless that is intended, %s", why, advice);
    return ERR_OK;
}

/* -- the member's listeners -- */

static bool is_wildcard(const char *host)
{
    return strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0;
}

/* Finds where a listener binds: at present, or after this command. */
static bool find_listener(const struct setup *x, size_t i, bool present, struct endpoint *out)
{
    char address[PATH_MAX] = "";
    const struct setup_listener *l = &setup_listeners[i];
    if (setup_config_peek(x, "bind", l->key, address)) {
        return parse(address, out);
    }
    const bool is_set = setup_config_peek(x, "member", l->key, address);
    if (!present && (!is_set || setup_config_is_outdated(x))) {
        (void)snprintf(address, sizeof address, "%s:%u", x->host, x->port + l->offset);
    }
    return parse(address, out);
}

static bool covers(const char *host, const char *other)
{
    return strcmp(host, other) == 0 || is_wildcard(host) ||
           (address_is_name(host) && strcmp(host, "localhost") != 0);
}

static bool member_uses(const struct setup *x, bool present, const struct endpoint *at)
{
    for (size_t i = 0; i < SETUP_LISTENERS; i++) {
        struct endpoint own;
        if (find_listener(x, i, present, &own) && at->port >= own.port &&
            at->port < own.port + setup_listeners[i].ports &&
            (covers(own.host, at->host) || covers(at->host, own.host))) {
            return true;
        }
    }
    return false;
}

static bool is_taken(const struct endpoint *at)
{
    char why[LISTEN_TEXT];
    return listen_check(at->host, at->port, why) == LISTEN_TAKEN;
}

/* A running member whose peer port is taken here shares this network namespace. */
static bool shares_network(const struct setup *x)
{
    struct endpoint peer;
    return setup_has_systemd(x) ||
           (x->answers && find_listener(x, 1, true, &peer) && is_taken(&peer));
}

static enum listen_verdict try_listeners(const struct setup *x, char why[LISTEN_TEXT])
{
    enum listen_verdict mild = LISTEN_POSSIBLE;
    for (size_t i = 0; i < SETUP_LISTENERS; i++) {
        struct endpoint at;
        if (!find_listener(x, i, false, &at)) {
            continue;
        }
        for (unsigned n = 0; n < setup_listeners[i].ports; n++, at.port++) {
            char text[LISTEN_TEXT];
            const bool is_own = (x->answers || x->launcher != 0) && member_uses(x, true, &at);
            /* A name that fails to resolve takes long, so it is not looked up again. */
            const bool is_known = mild != LISTEN_POSSIBLE && address_is_name(at.host);
            const enum listen_verdict found =
                listen_check(is_known ? "0.0.0.0" : at.host, is_own ? 0 : at.port, text);
            if (found != LISTEN_POSSIBLE) {
                memcpy(why, text, LISTEN_TEXT);
                mild = found;
            }
            if (listen_fails(found)) {
                return found;
            }
        }
    }
    return mild;
}

static enum err check_address(struct setup *x)
{
    char why[LISTEN_TEXT];
    if (x->name[0] == '\0' || (x->answers && !setup_config_is_outdated(x))) {
        return ERR_OK;
    }
    const bool is_certain = x->is_new && setup_has_systemd(x);
    const enum listen_verdict found = try_listeners(x, why);
    if (found == LISTEN_FOREIGN) {
        return object(x, is_certain, ERR_USAGE, why,
                      "repeat the command with a corrected --address (behind NAT, a DNS name)");
    }
    if (listen_fails(found)) {
        return object(
            x, is_certain && found == LISTEN_TAKEN, ERR_USAGE, why,
            "free that port, or give --address as HOST:PORT with the first of four free ones");
    }
    if (strcmp(x->host, "0.0.0.0") == 0 || strcmp(x->host, "[::]") == 0) {
        (void)snprintf(why, sizeof why, "no other machine can connect to %s", x->host);
    } else if (found == LISTEN_POSSIBLE) {
        return ERR_OK;
    }
    return object(
        x, false, ERR_USAGE, why,
        "correct --address; in a cluster, that takes an edit of [member] in ringkeepd.conf");
}

/* A listener that is in use keeps its port, because Prometheus would lose the member. */
static enum err check_monitoring(struct setup *x)
{
    char present[PATH_MAX] = "", why[LISTEN_TEXT];
    struct endpoint wanted, old;
    const char *given = x->s->options.monitoring;
    (void)setup_config_peek(x, "monitoring", "listen", present);
    if (given == NULL || strcmp(given, present) == 0 || !parse(given, &wanted)) {
        return ERR_OK;
    }
    const bool is_certain = shares_network(x);
    const bool listens = x->answers && parse(present, &old) && is_taken(&old);
    if (member_uses(x, false, &wanted)) {
        (void)snprintf(why, sizeof why, "the member itself needs port %u", wanted.port);
        return object(x, true, ERR_USAGE, why, "correct --monitoring");
    }
    const enum listen_verdict found =
        listen_check(wanted.host, listens && old.port == wanted.port ? 0 : wanted.port, why);
    if (listen_fails(found)) {
        TRY(object(x, is_certain && found != LISTEN_DENIED, ERR_USAGE, why,
                   "correct --monitoring"));
    }
    if (listens && old.port != wanted.port && !x->correctable) {
        return setup_config_keep(x, "monitoring", "listen", given);
    }
    return ERR_OK;
}

bool setup_monitoring_listens(const struct setup *x)
{
    struct endpoint at;
    const char *given = x->s->options.monitoring;
    return given == NULL || !parse(given, &at) || is_taken(&at);
}

/* -- the members of the invite -- */

static int try_connection(const struct os_address *address)
{
    int fd = os_socket_open(address), code = ETIMEDOUT;
    if (fd < 0 || !os_socket_connect(fd, address)) {
        code = errno;
    } else if (os_socket_wait(fd, OS_WRITABLE, (int)ANSWER_MS) > 0) {
        code = os_socket_error(fd);
    }
    os_socket_close(&fd);
    return code;
}

/* Returns NULL if the member accepts a connection, and otherwise the cause. */
static const char *try_member(const char *address)
{
    struct os_address found[HOST_ADDRESSES];
    struct endpoint at;
    char port[16];
    const char *cause = "its name does not resolve";
    if (!parse(address, &at)) {
        return cause;
    }
    (void)snprintf(port, sizeof port, "%u", at.port);
    const unsigned count = os_resolve(at.host, port, (struct os_lookup){ .timeout_ms = ANSWER_MS },
                                      found, HOST_ADDRESSES);
    for (unsigned i = 0; i < count; i++) {
        const int code = try_connection(&found[i]);
        if (code == 0) {
            return NULL;
        }
        cause = strerror(code);
    }
    return cause;
}

static enum err check_invite(struct setup *x)
{
    __attribute__((cleanup(envelope_token_wipe))) struct envelope_token token = { .count = 0 };
    if (x->token == NULL || !x->is_new) {
        return ERR_OK;
    }
    TRY(envelope_token_decode(x->token, &token));
    for (unsigned i = 0; i < token.count; i++) {
        const char *cause = try_member(token.address[i]);
        if (cause == NULL) {
            return ERR_OK;
        }
        output_clean(token.address[i]);
        cli_note(x->s, "cannot reach the member at %s: %s", token.address[i], cause);
    }
    return object(x, shares_network(x), ERR_UNREACHABLE, "no member of the invite answers",
                  "check that they run, and that the firewall lets this machine reach that port");
}

/* -- paths and policies -- */

/* Compares two paths that need not exist, but whose parents do. */
static bool is_same_path(const char *one, const char *other)
{
    char copy[2][PATH_MAX], name[PATH_MAX];
    struct stat above[2];
    (void)snprintf(copy[0], PATH_MAX, "%s", one);
    (void)snprintf(copy[1], PATH_MAX, "%s", other);
    (void)snprintf(name, sizeof name, "%s", basename(copy[0]));
    return strcmp(name, basename(copy[1])) == 0 && stat(dirname(copy[0]), &above[0]) == 0 &&
           stat(dirname(copy[1]), &above[1]) == 0 && above[0].st_dev == above[1].st_dev &&
           above[0].st_ino == above[1].st_ino;
}

bool setup_creates_parent(const struct cli *s, const char *path)
{
    const struct cli_options *o = &s->options;
    const char *const own[] = { o->dir != NULL ? o->dir : MACHINE_DIRECTORY,
                                o->dir != NULL ? NULL : SETUP_CONFIG_DIRECTORY, o->kit,
                                o->backup_dir };
    char copy[PATH_MAX];
    (void)snprintf(copy, sizeof copy, "%s", path);
    const char *parent = dirname(copy);
    for (size_t i = 0; i < sizeof own / sizeof own[0]; i++) {
        if (own[i] != NULL && is_same_path(parent, own[i])) {
            return access(parent, F_OK) != 0;
        }
    }
    return false;
}

enum err setup_check_parent(struct cli *s, const char *option, const char *path)
{
    char copy[PATH_MAX], parent[PATH_MAX + 2];
    if (path == NULL || access(path, F_OK) == 0 || setup_creates_parent(s, path)) {
        return ERR_OK;
    }
    (void)snprintf(copy, sizeof copy, "%s", path);
    (void)snprintf(parent, sizeof parent, "%s/.", dirname(copy));
    REQUIRE(access(parent, W_OK | X_OK) == 0,
            cli_error(s, ERR_IO,
                      "setup: cannot create %s: %s; mount or create the directory above it, or "
                      "correct %s",
                      path, strerror(errno), option));
    return ERR_OK;
}

enum err setup_preflight(struct setup *x)
{
    struct cli *s = x->s;
    struct policy_changes policies;
    if (x->is_new) {
        TRY(policy_text_given(s, POLICY_OF_HSM, &policies));
    }
    TRY(check_address(x));
    TRY(check_monitoring(x));
    return check_invite(x);
}
