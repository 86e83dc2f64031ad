/* SPDX-License-Identifier: Apache-2.0 */
/* Writes, compares and edits the member's ringkeepd.conf. An edit keeps all other lines. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/address.h"
#include "base/config.h"
#include "base/file.h"
#include "cli/member/machine.h"
#include "cli/setup/setup.h"

#define SERVICE_CONFIG SETUP_CONFIG_DIRECTORY "/ringkeepd.conf"
#define HEADER "# Written by 'ringkeep setup'"

const struct setup_listener setup_listeners[SETUP_LISTENERS] = { { "client", 0, 1 },
                                                                 { "peer", 1, 2 },
                                                                 { "admin", 3, 1 } };

const char *setup_config_path(const struct setup *x, char out[CLI_PATH])
{
    if (access(machine_path(x->s, "ringkeepd.conf", out), F_OK) != 0 && x->s->options.dir == NULL) {
        (void)snprintf(out, CLI_PATH, SERVICE_CONFIG);
    }
    return out;
}

/* The service's file is a link, and the manual names its target. */
static const char *shown_path(const struct setup *x, char out[CLI_PATH])
{
    char link[CLI_PATH];
    (void)machine_path(x->s, "ringkeepd.conf", link);
    if (x->s->options.dir != NULL || realpath(link, out) == NULL) {
        return setup_config_path(x, out);
    }
    return out;
}

/* -- reading -- */

struct lookup {
    const char *section, *key;
    char *value;
    bool inside;
    unsigned line; /* 0 if the setting is missing */
};

static const char *note_setting(void *arg, unsigned line, const char *key, const char *value)
{
    struct lookup *l = arg;
    if (key == NULL) {
        l->inside = strcasecmp(value, l->section) == 0;
    } else if (l->inside && strcasecmp(key, l->key) == 0) {
        (void)snprintf(l->value, PATH_MAX, "%s", value);
        l->line = line;
    }
    return NULL;
}

static enum err look_up(struct setup *x, struct lookup *l)
{
    char path[CLI_PATH], why[512];
    REQUIRE(config_each(setup_config_path(x, path), note_setting, l, why, sizeof why) == ERR_OK,
            cli_error(x->s, ERR_CONFIG, "%s", why));
    return ERR_OK;
}

enum err setup_config_get(struct setup *x, const char *section, const char *key, char out[PATH_MAX])
{
    struct lookup l = { .section = section, .key = key };
    l.value = out;
    return look_up(x, &l);
}

bool setup_config_peek(const struct setup *x,
                       const char *section,
                       const char *key,
                       char out[PATH_MAX])
{
    char path[CLI_PATH], why[512];
    struct lookup l = { .section = section, .key = key };
    l.value = out;
    const enum err e = config_each(setup_config_path(x, path), note_setting, &l, why, sizeof why);
    (void)e;
    return l.line != 0;
}

static void format_address(const char *host, unsigned port, char out[LIMIT_ADDRESS + 16])
{
    (void)snprintf(out, LIMIT_ADDRESS + 16, "%.259s:%u", host, port);
}

bool setup_config_is_own(const struct setup *x)
{
    char path[CLI_PATH], start[sizeof HEADER] = "", host[PATH_MAX] = "", bare[LIMIT_ADDRESS];
    unsigned port = 0;
    FD_SCOPED fd = open(setup_config_path(x, path), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) {
        return errno == ENOENT;
    }
    if (read(fd, start, sizeof start - 1) < 0 || strcmp(start, HEADER) != 0 ||
        !setup_config_peek(x, "member", "client", host) ||
        address_split(host, bare, sizeof bare, &port) != ERR_OK) {
        return false;
    }
    host[strlen(host) - strlen(strrchr(host, ':'))] = '\0';
    for (size_t i = 0; i < SETUP_LISTENERS; i++) {
        char found[PATH_MAX] = "", derived[LIMIT_ADDRESS + 16];
        format_address(host, port + setup_listeners[i].offset, derived);
        if (!setup_config_peek(x, "member", setup_listeners[i].key, found) ||
            strcmp(found, derived) != 0) {
            return false;
        }
    }
    return true;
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

enum err setup_check_config(struct setup *x)
{
    char path[CLI_PATH], name[PATH_MAX] = "", client[PATH_MAX] = "", wanted[LIMIT_ADDRESS + 16];
    (void)setup_config_peek(x, "member", "name", name);
    (void)setup_config_peek(x, "member", "client", client);
    format_address(x->host, x->port, wanted);
    if ((name[0] == '\0' || strlen(name) > LIMIT_LABEL || strcmp(name, x->name) == 0) &&
        (!is_comparable(x, client) || strcmp(client, wanted) == 0)) {
        return ERR_OK;
    }
    return cli_error(x->s, ERR_EXISTS,
                     "setup: %s says that this member is '%s' at %s, not '%s' at %s. Use the "
                     "configured values, or correct the [member] section, restart the member and "
                     "run setup again",
                     shown_path(x, path), name, client, x->name, wanted);
}

/* -- editing -- */

static size_t line_start(const struct buf *text, unsigned line)
{
    size_t at = 0;
    for (; at < text->size && line > 1; at++) {
        line -= text->data[at] == '\n' ? 1 : 0;
    }
    return at;
}

/* Replaces the setting's line, or appends it. `text` has the same lines as the file. */
static enum err edit(struct buf *text, const struct lookup *l, const char *value)
{
    BUF_SCOPED old = *text;
    char lines[PATH_MAX + 128];
    const size_t begin = l->line == 0 ? old.size : line_start(&old, l->line);
    const size_t end = l->line == 0 ? old.size : line_start(&old, l->line + 1);
    if (l->line == 0) {
        (void)snprintf(lines, sizeof lines, "\n[%s]\n%s = %s\n", l->section, l->key, value);
    } else {
        (void)snprintf(lines, sizeof lines, "%s = %s\n", l->key, value);
    }
    *text = (struct buf){ 0 };
    TRY(buf_append(text, bytes_of(old.data, begin), SETUP_FILE_MAX));
    TRY(buf_append(text, bytes_of_text(lines), SETUP_FILE_MAX));
    return buf_append(text, bytes_of(old.data + end, old.size - end), SETUP_FILE_MAX);
}

static enum err read_text(struct setup *x, struct buf *text)
{
    char path[CLI_PATH];
    TRY(cli_file_text(x->s, setup_config_path(x, path), SETUP_FILE_MAX, text));
    text->size = strlen((const char *)text->data);
    return ERR_OK;
}

static enum err write_text(struct setup *x, const struct buf *text)
{
    char path[CLI_PATH];
    TRY(setup_stop_begin(x));
    return cli_file_write(x->s, setup_config_path(x, path), buf_bytes(text), 0644, true);
}

enum err setup_config_set(
    struct setup *x, const char *section, const char *key, const char *value, bool *changed)
{
    BUF_SCOPED text = { 0 };
    char present[PATH_MAX] = "";
    struct lookup l = { .section = section, .key = key, .value = present };
    TRY(look_up(x, &l));
    if (strcmp(present, value) == 0) {
        return ERR_OK;
    }
    TRY(read_text(x, &text));
    TRY(edit(&text, &l, value));
    *changed = true;
    TRY(write_text(x, &text));
    if (present[0] != '\0') {
        cli_note(x->s, "[%s] %s changes from %s to %s", section, key, present, value);
    }
    return ERR_OK;
}

enum err setup_config_keep(struct setup *x, const char *section, const char *key, const char *value)
{
    char path[CLI_PATH], present[PATH_MAX] = "";
    REQUIRE(!setup_config_peek(x, section, key, present) || present[0] == '\0' ||
                strcmp(present, value) == 0,
            cli_error(x->s, ERR_EXISTS,
                      "setup: %s already sets %s = %s under [%s]; remove that line, or omit the "
                      "option",
                      shown_path(x, path), key, present, section));
    return ERR_OK;
}

enum err setup_config_add(
    struct setup *x, const char *section, const char *key, const char *value, bool *added)
{
    TRY(setup_config_keep(x, section, key, value));
    return setup_config_set(x, section, key, value, added);
}

bool setup_config_is_outdated(const struct setup *x)
{
    char name[PATH_MAX] = "", client[PATH_MAX] = "", wanted[LIMIT_ADDRESS + 16];
    (void)setup_config_peek(x, "member", "name", name);
    (void)setup_config_peek(x, "member", "client", client);
    format_address(x->host, x->port, wanted);
    return x->correctable && x->name[0] != '\0' &&
           (strcmp(name, x->name) != 0 || strcmp(client, wanted) != 0);
}

static enum err edit_member(struct setup *x, struct buf *text, const char *key, const char *value)
{
    char present[PATH_MAX];
    struct lookup l = { .section = "member", .key = key, .value = present };
    TRY(look_up(x, &l));
    return edit(text, &l, value);
}

/* One write changes all four lines, so an interruption cannot mix two addresses. */
static enum err correct(struct setup *x)
{
    BUF_SCOPED text = { 0 };
    char value[LIMIT_ADDRESS + 16];
    TRY(read_text(x, &text));
    (void)snprintf(value, sizeof value, "\"%s\"", x->name);
    TRY(edit_member(x, &text, "name", value));
    for (size_t i = 0; i < SETUP_LISTENERS; i++) {
        format_address(x->host, x->port + setup_listeners[i].offset, value);
        TRY(edit_member(x, &text, setup_listeners[i].key, value));
    }
    TRY(write_text(x, &text));
    cli_note(x->s, "the member has no cluster yet, so it becomes %s at %s:%u", x->name, x->host,
             x->port);
    return ERR_OK;
}

/* -- the first version -- */

static enum err create(struct setup *x, const char *path)
{
    char text[2048];
    const int size =
        snprintf(text, sizeof(text),
                 HEADER "; docs/reference/configuration.md has all settings.\n[member]\n"
                        "name = \"%s\"\nclient = %s:%u\npeer = %s:%u\nadmin = %s:%u\n",
                 x->name, x->host, x->port, x->host, x->port + 1, x->host, x->port + 3);
    return cli_file_write(x->s, path, bytes_of(text, (size_t)size), 0644, false);
}

enum err setup_config_install(struct setup *x)
{
    char path[CLI_PATH], link[CLI_PATH], shown[CLI_PATH];
    (void)setup_config_path(x, path);
    (void)machine_path(x->s, "ringkeepd.conf", link);
    const bool needs_link = strcmp(path, link) != 0;
    if (needs_link) {
        TRY(setup_make_directory(x->s, SETUP_CONFIG_DIRECTORY, 0755));
    }
    if (access(path, F_OK) != 0) {
        TRY(create(x, path));
    } else if (setup_config_is_outdated(x)) {
        TRY(correct(x));
    } else {
        cli_remark(x->s, "keeping the existing configuration %s", shown_path(x, shown));
    }
    if (needs_link) {
        (void)unlink(link); /* removes a dangling link */
        REQUIRE(symlink(path, link) == 0, cli_error(x->s, ERR_IO, "%s: %s", link, strerror(errno)));
    }
    return ERR_OK;
}
