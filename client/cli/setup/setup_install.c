/* SPDX-License-Identifier: Apache-2.0 */
/* Installs a member on this machine: its configuration, its MTK file and its service. */
#include <errno.h>
#include <libgen.h>
#include <poll.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/address.h"
#include "base/child.h"
#include "base/clock.h"
#include "base/config.h"
#include "base/file.h"
#include "base/shell_word.h"
#include "client/cli/command/machine.h"
#include "client/cli/setup/setup.h"

#define SERVICE_CONFIG "/etc/ringkeep/ringkeepd.conf"
#define START_MS 120000u
#define CONFIG_MAX 65536u
#define POLL_MS 200

static const char *directory(const struct setup *x)
{
    if (x->s->options.dir == NULL) {
        return MACHINE_DIRECTORY;
    }
    return x->s->options.dir;
}

/* Creates a directory with exactly this mode, regardless of the umask, because the daemon must read
 * its contents. */
static enum err make_directory(struct cli *s, const char *path, mode_t mode)
{
    bool created = false;
    REQUIRE(file_make_directory(path, mode, &created) == ERR_OK &&
                (!created || chmod(path, mode) == 0),
            cli_error(s, ERR_IO, "%s: %s", path, strerror(errno)));
    return ERR_OK;
}

/* -- the configuration ------------------------------------------------------------------------- */

static enum err write_config(struct setup *x, const char *path)
{
    char text[2048];
    const int size =
        snprintf(text, sizeof(text),
                 "# Written by 'ringkeep setup'; docs/reference/configuration.md has all "
                 "settings.\n[member]\n"
                 "name = \"%s\"\nclient = %s:%u\npeer = %s:%u\nadmin = %s:%u\n",
                 x->name, x->host, x->port, x->host, x->port + 1, x->host, x->port + 3);
    return cli_file_write(x->s, path, bytes_of(text, (size_t)size), 0644, false);
}

/* Writes the member's configuration. An existing one is kept, because it may come from an
 * interrupted run. */
static enum err install_config(struct setup *x)
{
    char path[PATH_MAX];
    const bool service = x->s->options.dir == NULL;
    if (snprintf(path, sizeof(path), "%s/ringkeepd.conf", directory(x)) >= (int)sizeof(path)) {
        return cli_error(x->s, ERR_USAGE, "--dir: the path is too long");
    }
    TRY(make_directory(x->s, directory(x), 0711));
    if (access(path, F_OK) == 0) {
        (void)fprintf(x->s->err, "ringkeep: keeping the existing configuration %s\n", path);
        return ERR_OK;
    }
    if (!service) {
        return write_config(x, path);
    }
    TRY(make_directory(x->s, "/etc/ringkeep", 0755));
    if (access(SERVICE_CONFIG, F_OK) != 0) {
        TRY(write_config(x, SERVICE_CONFIG));
    }
    (void)unlink(path); /* removes a dangling link */
    REQUIRE(symlink(SERVICE_CONFIG, path) == 0,
            cli_error(x->s, ERR_IO, "%s: %s", path, strerror(errno)));
    return ERR_OK;
}

/* Returns true if the configured address can be compared with the given one as text. A configured
 * DNS name may resolve to a given IP address, so that pair is not compared. */
static bool is_comparable(const struct setup *x, const char *client)
{
    char host[LIMIT_ADDRESS];
    unsigned port = 0;
    return address_split(client, host, sizeof(host), &port) == ERR_OK &&
           (address_is_ip(host) || (address_is_name(host) && address_is_name(x->host)));
}

/* This checks only a file that begins with [member], as setup writes it. */
enum err setup_check_config(struct setup *x)
{
    char path[PATH_MAX], name[LIMIT_NAME + 1] = "", client[LIMIT_ADDRESS] = "";
    char wanted[LIMIT_ADDRESS + 8], other[LIMIT_ADDRESS], error[512];
    const struct config_key keys[] = {
        { "member", "name", CONFIG_TEXT, name, sizeof(name), 0, 0, NULL },
        { "member", "client", CONFIG_TEXT, client, sizeof(client), 0, 0, NULL },
        { "member", "peer", CONFIG_TEXT, other, sizeof(other), 0, 0, NULL },
        { "member", "admin", CONFIG_TEXT, other, sizeof(other), 0, 0, NULL },
    };
    (void)snprintf(path, sizeof(path), "%s/ringkeepd.conf", directory(x));
    (void)snprintf(wanted, sizeof(wanted), "%s:%u", x->host, x->port);
    /* Parsing stops with an error at the first other section, so the result is ignored. */
    const enum err e =
        config_read(path, keys, sizeof(keys) / sizeof(keys[0]), error, sizeof(error));
    (void)e;
    if ((name[0] == '\0' || strlen(name) > LIMIT_LABEL || strcmp(name, x->name) == 0) &&
        (!is_comparable(x, client) || strcmp(client, wanted) == 0)) {
        return ERR_OK;
    }
    return cli_error(x->s, ERR_EXISTS,
                     "setup: %s says that this member is '%s' at %s, not '%s' at %s. Use the "
                     "configured values, or correct the [member] section, restart the member "
                     "(systemctl restart ringkeep) and run setup again",
                     path, name, client, x->name, wanted);
}

struct lookup {
    const char *section, *key;
    char *value;
    bool inside;
};

static const char *note_setting(void *arg, unsigned line, const char *key, const char *value)
{
    struct lookup *l = arg;
    (void)line;
    if (key == NULL) {
        l->inside = strcasecmp(value, l->section) == 0;
    } else if (l->inside && strcasecmp(key, l->key) == 0) {
        (void)snprintf(l->value, PATH_MAX, "%s", value);
    }
    return NULL;
}

enum err setup_config_get(struct setup *x, const char *section, const char *key, char out[PATH_MAX])
{
    char path[CLI_PATH], why[512];
    struct lookup l = { .section = section, .key = key };
    l.value = out;
    (void)machine_path(x->s, "ringkeepd.conf", path);
    REQUIRE(config_each(path, note_setting, &l, why, sizeof why) == ERR_OK,
            cli_error(x->s, ERR_CONFIG, "%s", why));
    return ERR_OK;
}

enum err setup_config_add(
    struct setup *x, const char *section, const char *key, const char *value, bool *added)
{
    BUF_SCOPED text = { 0 };
    char path[CLI_PATH], present[PATH_MAX] = "", lines[PATH_MAX + 64];
    TRY(setup_config_get(x, section, key, present));
    if (strcmp(present, value) == 0) {
        return ERR_OK;
    }
    (void)machine_path(x->s, "ringkeepd.conf", path);
    REQUIRE(present[0] == '\0',
            cli_error(x->s, ERR_EXISTS,
                      "setup: %s already sets %s = %s under [%s]; remove that line, or omit the "
                      "option",
                      path, key, present, section));
    TRY(cli_file_text(x->s, path, CONFIG_MAX, &text));
    text.size = strlen((const char *)text.data);
    (void)snprintf(lines, sizeof lines, "\n[%s]\n%s = %s\n", section, key, value);
    TRY(buf_append(&text, bytes_of_text(lines), CONFIG_MAX));
    *added = true;
    return cli_file_write(x->s, path, buf_bytes(&text), 0644, true);
}

/* -- the MTK on a separate medium -- */

/* Creates an empty MTK file, which the core fills at its first start. */
static enum err prepare_key(struct setup *x, bool is_there)
{
    const struct passwd *core = getpwnam("ringkeep-core");
    struct stat st;
    if (!is_there) {
        TRY(cli_file_write(x->s, x->mtk, bytes_of(NULL, 0), 0600, false));
    }
    const bool unused = lstat(x->mtk, &st) == 0 && S_ISREG(st.st_mode) && st.st_size == 0;
    if (unused && geteuid() == 0 && core != NULL &&
        chown(x->mtk, core->pw_uid, core->pw_gid) != 0) {
        return cli_error(x->s, ERR_IO, "%s: %s", x->mtk, strerror(errno));
    }
    return ERR_OK;
}

static enum err write_drop_in(struct setup *x)
{
    char text[3 * PATH_MAX + 128];
    (void)snprintf(text, sizeof(text),
                   "[Unit]\nRequiresMountsFor=%s\n[Service]\nEnvironment=\"MTK=--mtk %s\"\n"
                   "# The core draws the key itself, once.\nReadWritePaths=-%s\n",
                   x->mtk, x->mtk, x->mtk);
    return setup_drop_in(x, MACHINE_DROP_IN "/mtk.conf", text);
}

static bool core_has(const struct setup *x, const char *name)
{
    char path[PATH_MAX + 16];
    struct stat st;
    (void)snprintf(path, sizeof(path), "%s/core/%s", directory(x), name);
    return stat(path, &st) == 0 && st.st_size > 0;
}

bool setup_core_has_state(const struct setup *x)
{
    return core_has(x, "state.0") || core_has(x, "state.1");
}

static enum err install_mtk_file(struct setup *x)
{
    const bool is_there = access(x->mtk, F_OK) == 0;
    if (x->mtk[0] == '\0') {
        return ERR_OK;
    }
    if (core_has(x, "mtk")) {
        return cli_error(x->s, ERR_EXISTS,
                         "setup: the core already has an MTK; stop the member, move %s/core/mtk to "
                         "%s and run setup again",
                         directory(x), x->mtk);
    }
    if (!is_there && setup_core_has_state(x)) {
        return cli_error(x->s, ERR_EXISTS,
                         "setup: the core has data, but its MTK file %s is missing; restore that "
                         "file and run setup again",
                         x->mtk);
    }
    TRY(write_drop_in(x));
    return prepare_key(x, is_there);
}

/* -- the service -------------------------------------------------------------------------- */

bool setup_has_systemd(const struct setup *x)
{
    return x->s->options.dir == NULL && access("/run/systemd/system", F_OK) == 0;
}

enum err setup_drop_in(struct setup *x, const char *path, const char *text)
{
    if (x->s->options.dir != NULL) {
        return ERR_OK;
    }
    TRY(make_directory(x->s, MACHINE_DROP_IN, 0755));
    return cli_file_write(x->s, path, bytes_of_text(text), 0644, true);
}

bool setup_systemctl(const char *first, const char *second, const char *third)
{
    return child_run((const char *const[]){ "systemctl", first, second, third, NULL }, NULL, 0);
}

static bool is_listening(const struct cli *s)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    const char *path = admin_socket_path(s);
    if (strlen(path) >= sizeof(address.sun_path)) {
        return false;
    }
    memcpy(address.sun_path, path, strlen(path) + 1);
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const bool good =
        fd >= 0 && connect(fd, (const struct sockaddr *)&address, sizeof(address)) == 0;
    (void)close(fd);
    return good;
}

/* Selects the admin socket below --dir. It is in ctl/ if root started the member. */
static void choose_socket(struct setup *x)
{
    static char path[PATH_MAX];
    const char *dir = x->s->options.dir, *given = x->s->options.socket;
    if (dir == NULL || (given != NULL && given != path)) {
        return;
    }
    (void)snprintf(path, sizeof(path), "%s/ctl/admin.sock", dir);
    if (access(path, F_OK) != 0) {
        (void)snprintf(path, sizeof(path), "%s/admin.sock", dir);
    }
    x->s->options.socket = path;
}

static void put_word(FILE *out, const char *before, const char *word)
{
    (void)fputs(before, out);
    shell_word_put(out, word);
}

/* Prints the command that starts the member, with absolute paths so that it works in any directory
 * and with any PATH. */
static enum err print_start_command(struct setup *x)
{
    char launcher[PATH_MAX], dir[PATH_MAX];
    FILE *out = x->s->err;
    TRY(cli_find_program(x->s, "ringkeep-run", launcher));
    (void)fprintf(out, "ringkeep: no service manager starts this member. Run the following command "
                       "in another terminal or from your init system; setup waits for it.\n");
    put_word(out, "  ", launcher);
    put_word(out, " --dir ", realpath(directory(x), dir) != NULL ? dir : directory(x));
    put_word(out, " --bin ", dirname(launcher));
    if (x->mtk[0] != '\0') {
        put_word(out, " --mtk ", x->mtk);
    }
    (void)fputc('\n', out);
    (void)fflush(out);
    return ERR_OK;
}

static enum err start_by_hand(struct setup *x)
{
    TRY(print_start_command(x));
    const uint64_t end = clock_mono_ms(clock_system()) + START_MS;
    for (choose_socket(x); !is_listening(x->s); choose_socket(x)) {
        if (clock_mono_ms(clock_system()) >= end) {
            return cli_error(x->s, ERR_UNREACHABLE,
                             "setup: no member answers at %s; start the member and run setup again",
                             admin_socket_path(x->s));
        }
        (void)poll(NULL, 0, POLL_MS);
    }
    return ERR_OK;
}

bool setup_find_member(struct setup *x)
{
    choose_socket(x);
    return is_listening(x->s);
}

/* A restart seals the member, so its time is the operator's choice. */
static enum err reconfigure(struct setup *x)
{
    if (!x->needs_reload && !x->needs_restart) {
        return ERR_OK;
    }
    const bool reloaded = setup_has_systemd(x) && setup_systemctl("daemon-reload", NULL, NULL) &&
                          !x->needs_restart && setup_systemctl("reload", "ringkeep.service", NULL);
    REQUIRE(reloaded, cli_error(x->s, ERR_REFUSED,
                                "setup: the new settings are saved, but the member must restart "
                                "to use them; restart it, and repeat the command"));
    return ERR_OK;
}

enum err setup_install(struct setup *x)
{
    struct cli *s = x->s;
    const bool service = s->options.dir == NULL;
    if (service && geteuid() != 0) {
        return cli_error(s, ERR_REFUSED,
                         "setup: installing the service requires root; run as root, or use --dir "
                         "to run a member as your own user");
    }
    TRY(install_config(x));
    if (x->tpm) {
        TRY(machine_tpm_setup(s));
    } else {
        TRY(install_mtk_file(x));
    }
    TRY(setup_host_configure(x));
    setup_locations_warn(x);
    if (setup_find_member(x)) {
        return reconfigure(x);
    }
    if (x->name[0] != '\0') {
        TRY(setup_check_config(x));
    }
    if (!setup_has_systemd(x)) {
        return start_by_hand(x);
    }
    (void)setup_systemctl("daemon-reload", NULL, NULL);
    REQUIRE(setup_systemctl("enable", "--now", "ringkeep.service"),
            cli_error(s, ERR_UNREACHABLE,
                      "setup: the service failed to start; see 'journalctl -u ringkeep', then "
                      "run setup again"));
    return ERR_OK;
}
