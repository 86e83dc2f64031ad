/* SPDX-License-Identifier: Apache-2.0 */
/* What belongs to the host rather than to the cluster: the backup directory, the monitoring
 * endpoint, forwarding of the audit log and automatic unsealing. Every step can be repeated. */
#include <dirent.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/address.h"
#include "base/child.h"
#include "base/file.h"
#include "base/shell_word.h"
#include "base/syserr.h"
#include "cli/member/machine.h"
#include "cli/setup/setup.h"

bool setup_host_is_given(const struct cli_options *o)
{
    return o->backup_dir != NULL || o->monitoring != NULL || o->audit_to != NULL || o->auto_unseal;
}

/* -- the options -- */

enum err setup_host_check(struct setup *x)
{
    const struct cli_options *o = &x->s->options;
    if (o->backup_dir != NULL) {
        TRY(setup_check_path(x->s, "--backup-dir", o->backup_dir));
    }
    TRY(setup_services_check(x));
    if ((o->audit_to != NULL || o->auto_unseal) && !setup_has_systemd(x)) {
        return cli_error(x->s, ERR_USAGE,
                         "setup: --audit-to and --auto-unseal need a member that systemd runs; see "
                         "the manual's pages on the audit log and on unsealing");
    }
    if (o->auto_unseal) {
        TRY(setup_unseal_check(x->s));
    }
    return setup_services_check_packages(x);
}

static void print_remote(FILE *out, const char *option, const char *value)
{
    if (value != NULL) {
        (void)fprintf(out, " %s ", option);
        shell_word_put_remote(out, value);
    }
}

/* Another machine cannot listen at an address of this one. */
static void print_monitoring(FILE *out, const char *address)
{
    char host[LIMIT_ADDRESS];
    unsigned port = 0;
    if (address != NULL && address_split(address, host, sizeof host, &port) == ERR_OK &&
        !bytes_start_with(bytes_of_text(host), "127.") && strcmp(host, "0.0.0.0") != 0 &&
        strcmp(host, "::1") != 0 && strcmp(host, "::") != 0) {
        (void)fprintf(out, " --monitoring IP:%u", port);
    } else {
        print_remote(out, "--monitoring", address);
    }
}

void setup_host_print(const struct cli *s)
{
    const struct cli_options *o = &s->options;
    print_remote(s->out, "--mtk", o->mtk);
    print_remote(s->out, "--backup-dir", o->backup_dir);
    print_remote(s->out, "--audit-to", o->audit_to);
    print_remote(s->out, "--audit-ca", o->audit_ca);
    print_monitoring(s->out, o->monitoring);
    if (o->auto_unseal) {
        (void)fputs(" --auto-unseal", s->out);
    }
}

/* -- the backup directory -- */

static bool holds_only_backups(const char *path)
{
    DIR *directory = opendir(path);
    if (directory == NULL) {
        return false;
    }
    bool only = true;
    for (const struct dirent *f; only && (f = readdir(directory)) != NULL;) {
        only = strcmp(f->d_name, ".") == 0 || strcmp(f->d_name, "..") == 0 ||
               strcmp(f->d_name, "lost+found") == 0 || strstr(f->d_name, ".rkbackup") != NULL;
    }
    (void)closedir(directory);
    return only;
}

/* A directory with other content, such as /mnt, is never given away. */
static enum err give_to_daemon(struct cli *s, const char *path)
{
    const char *const probe[] = {
        "setpriv", "--reuid=ringkeep", "--regid=ringkeep", "--clear-groups", "test", "-w", path,
        NULL
    };
    const struct passwd *user = getpwnam("ringkeep");
    struct stat st;
    if (geteuid() != 0 || user == NULL) {
        return ERR_OK;
    }
    if (stat(path, &st) == 0 && st.st_uid == 0 && holds_only_backups(path)) {
        REQUIRE(chown(path, user->pw_uid, user->pw_gid) == 0, syserr("chown %s", path));
    }
    REQUIRE(child_run(probe, NULL, 0),
            cli_error(s, ERR_USAGE,
                      "setup: the user ringkeep cannot write to %s; give --backup-dir an empty "
                      "directory that this user can reach",
                      path));
    return ERR_OK;
}

enum err setup_host_prepare(struct setup *x)
{
    const char *path = x->s->options.backup_dir;
    if (path == NULL || setup_creates_parent(x->s, path)) {
        return ERR_OK;
    }
    const bool existed = access(path, F_OK) == 0;
    TRY(setup_check_parent(x->s, "--backup-dir", path));
    TRY(cli_file_directory(x->s, path));
    const enum err e = give_to_daemon(x->s, path);
    if (e != ERR_OK && !existed) {
        (void)rmdir(path);
    }
    return e;
}

/* The service does not require the volume: without it backups fail, but keys are still served. */
static enum err install_backup_directory(struct setup *x)
{
    const char *path = x->s->options.backup_dir;
    char text[PATH_MAX + 128];
    if (access(path, F_OK) != 0) { /* it had to wait for its parent */
        TRY(setup_host_prepare(x));
    }
    TRY(setup_config_set(x, "backup", "folder", path, &x->needs_restart));
    (void)snprintf(text, sizeof text,
                   "[Unit]\nAfter=remote-fs.target\n[Service]\nReadWritePaths=-%s\n", path);
    return setup_drop_in(x, SETUP_BACKUP_DROP_IN, text);
}

enum err setup_host_configure(struct setup *x)
{
    const struct cli_options *o = &x->s->options;
    if (o->backup_dir != NULL) {
        TRY(install_backup_directory(x));
    }
    return setup_services_configure(x);
}

enum err setup_host_finish(struct setup *x, struct apply *a)
{
    if (x->s->options.auto_unseal) {
        TRY(setup_unseal(x, a));
    }
    return setup_services_finish(x, a); /* last, because it depends on another machine */
}
