/* SPDX-License-Identifier: Apache-2.0 */
/* Installs a member on this machine: its configuration, its MTK file and its service. If the member
 * rejects a change of its host options, the earlier files return. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/member/machine.h"
#include "cli/setup/setup.h"

#define RELOAD_MS 10000u
#define SAVED_FILES 3u

enum err setup_make_directory(struct cli *s, const char *path, mode_t mode)
{
    bool created = false;
    REQUIRE(file_make_directory(path, mode, &created) == ERR_OK &&
                (!created || chmod(path, mode) == 0),
            cli_error(s, ERR_IO, "%s: %s", path, strerror(errno)));
    return ERR_OK;
}

enum err setup_drop_in(struct setup *x, const char *path, const char *text)
{
    if (x->s->options.dir != NULL) {
        return ERR_OK;
    }
    TRY(setup_make_directory(x->s, MACHINE_DROP_IN, 0755));
    return cli_file_write(x->s, path, bytes_of_text(text), 0644, true);
}

/* -- the way back -- */

struct saved {
    char config[CLI_PATH];
    size_t count;
    struct saved_file {
        const char *path;
        bool existed;
        struct buf text;
    } file[SAVED_FILES];
};

static void saved_drop(struct saved *v)
{
    for (size_t i = 0; i < SAVED_FILES; i++) {
        buf_drop(&v->file[i].text);
    }
}

static enum err save(struct setup *x, struct saved *v)
{
    v->file[0].path = setup_config_path(x, v->config);
    v->file[1].path = SETUP_MTK_DROP_IN;
    v->file[2].path = SETUP_BACKUP_DROP_IN;
    /* A new member keeps its drop-ins, which must match its draft. */
    v->count = x->s->options.dir == NULL && !x->correctable ? SAVED_FILES : 1;
    for (size_t i = 0; i < v->count; i++) {
        struct saved_file *f = &v->file[i];
        f->existed = access(f->path, F_OK) == 0;
        if (f->existed) {
            TRY(cli_file_read(x->s, f->path, SETUP_FILE_MAX, &f->text));
        }
    }
    return ERR_OK;
}

static bool is_unchanged(const struct saved_file *f)
{
    BUF_SCOPED text = { 0 };
    FD_SCOPED fd = open(f->path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) {
        return !f->existed;
    }
    return f->existed && buf_read(&text, fd, SETUP_FILE_MAX) == ERR_OK &&
           bytes_equal(buf_bytes(&text), buf_bytes(&f->text));
}

static enum err roll_back(struct setup *x, const struct saved *v)
{
    bool changed = false;
    for (const struct saved_file *f = v->file; f < v->file + v->count; f++) {
        if (is_unchanged(f)) {
            continue;
        }
        changed = true;
        if (f->existed) {
            TRY(cli_file_write(x->s, f->path, buf_bytes(&f->text), 0644, true));
        } else {
            (void)unlink(f->path);
        }
    }
    if (!changed) {
        return ERR_OK;
    }
    if (setup_has_systemd(x) && setup_systemctl("daemon-reload", NULL, NULL) &&
        setup_find_member(x)) {
        (void)setup_systemctl("reload", "ringkeep.service", NULL);
    }
    cli_remark(x->s, "the change of the host options was undone");
    return ERR_OK;
}

/* -- the steps -- */

static bool daemon_accepts(const struct saved *v, struct buf *report)
{
    char daemon[CLI_PATH];
    return cli_has_program("ringkeepd", daemon) &&
           setup_capture((const char *const[]){ daemon, "--check", v->config, NULL }, report);
}

/* A file that was invalid before may name paths that only a member in a container sees. */
static enum err configure_host(struct setup *x, const struct saved *v)
{
    BUF_SCOPED before = { 0 };
    BUF_SCOPED after = { 0 };
    const bool was_valid = setup_host_is_given(&x->s->options) && daemon_accepts(v, &before);
    const enum err e = setup_host_configure(x);
    x->failed = e != ERR_OK || (was_valid && !is_unchanged(v->file) && !daemon_accepts(v, &after));
    if (e != ERR_OK || !x->failed) {
        return e;
    }
    (void)fwrite(after.data, 1, after.size, x->s->err);
    return cli_error(x->s, ERR_USAGE, "setup: the member would reject these options; correct them");
}

/* A restart seals the member, so its time is the operator's choice. */
static enum err reconfigure(struct setup *x)
{
    struct setup_wait w = { .what = "the monitoring port to open" };
    if (!x->needs_reload && !x->needs_restart) {
        return ERR_OK;
    }
    const bool reloaded = setup_has_systemd(x) && setup_systemctl("daemon-reload", NULL, NULL) &&
                          !x->needs_restart && setup_systemctl("reload", "ringkeep.service", NULL);
    REQUIRE(reloaded, cli_error(x->s, ERR_REFUSED,
                                "setup: the new settings are saved, but the member must restart "
                                "to use them; restart it, and repeat the command"));
    while (!setup_monitoring_listens(x)) {
        x->failed = !setup_wait_pause(x, &w, RELOAD_MS);
        REQUIRE(!x->failed, cli_error(x->s, ERR_REFUSED,
                                      "setup: the member does not open the monitoring port; see "
                                      "'journalctl -u ringkeep', and correct --monitoring"));
    }
    return ERR_OK;
}

static enum err change(struct setup *x, struct saved *v)
{
    TRY(setup_mtk_install(x));
    TRY(setup_draft_record(x));
    TRY(configure_host(x, v));
    setup_locations_warn(x);
    if (!x->stopped && setup_find_member(x)) {
        return reconfigure(x);
    }
    TRY(setup_start_member(x));
    x->needs_reload = x->needs_restart = false;
    return ERR_OK;
}

static enum err check(struct setup *x)
{
    struct cli *s = x->s;
    const char *dir = s->options.dir;
    REQUIRE(dir != NULL || geteuid() == 0,
            cli_error(s, ERR_REFUSED,
                      "setup: installing the service requires root; run as root, or use --dir "
                      "to run a member as your own user"));
    REQUIRE(dir == NULL || strlen(dir) + sizeof "/ringkeepd.conf" <= PATH_MAX,
            cli_error(s, ERR_USAGE, "--dir: the path is too long"));
    setup_draft_survey(x);
    TRY(setup_mtk_check(x));
    TRY(setup_locations_check(x));
    if (x->name[0] != '\0' && !x->answers && !x->correctable) {
        TRY(setup_check_config(x));
    }
    return setup_preflight(x);
}

enum err setup_install(struct setup *x)
{
    __attribute__((cleanup(saved_drop))) struct saved v = { .count = 0 };
    const char *dir = x->s->options.dir != NULL ? x->s->options.dir : MACHINE_DIRECTORY;
    TRY(check(x));
    TRY(setup_kit_create(x));
    TRY(setup_host_prepare(x));
    TRY(setup_make_directory(x->s, dir, 0711));
    TRY(setup_config_install(x));
    TRY(save(x, &v));
    const enum err e = change(x, &v);
    if (x->failed) {
        TRY(roll_back(x, &v));
    }
    return e;
}
