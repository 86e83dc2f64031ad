/* SPDX-License-Identifier: Apache-2.0 */
/* The guided setup of a new cluster: its Auditor, recovery key, first backup and
 * recovery kit. Every step can be repeated. The kit's instructions are written last. */
#include <string.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "base/file.h"
#include "base/shell_word.h"
#include "cli/ask.h"
#include "cli/backup/backup.h"
#include "cli/operations.h"
#include "cli/kit.h"
#include "cli/secrets_file.h"
#include "cli/setup/setup.h"

static const char *const purposes[] = { "so", "po", "co", "domain", "auditor" };
#define PURPOSES (sizeof purposes / sizeof purposes[0])

/* -- before the member is installed -- */

static enum err check_unused(struct setup *x)
{
    char path[PATH_MAX];
    TRY(kit_path(x->s->options.kit, KIT_README, path));
    REQUIRE(access(path, F_OK) != 0,
            cli_error(x->s, ERR_EXISTS,
                      "setup: %s is the kit of a cluster that was set up already; add an invite to "
                      "join it or --restore to restore it, or give --kit a new directory",
                      x->s->options.kit));
    return setup_shares_check_none(x);
}

static enum err check_complete(struct cli *s)
{
    for (size_t i = 0; i < PURPOSES; i++) {
        bool given = false;
        TRY(password_is_given(s, purposes[i], &given));
        REQUIRE(given,
                cli_error(s, ERR_USAGE, "setup: a kit holds every secret; add the line '%s' to %s",
                          purposes[i], s->options.secrets));
    }
    return ERR_OK;
}

enum err setup_kit_prepare(struct setup *x)
{
    const struct cli_options *o = &x->s->options;
    if (!x->guided) {
        REQUIRE(o->shares == NULL && o->holders == NULL && o->need == NULL && o->resets == NULL,
                cli_error(x->s, ERR_USAGE,
                          "setup: --shares, --holders, --need and --resets are for a new cluster; "
                          "a restore takes each share with --share"));
        return kit_open(x->s);
    }
    if (o->secrets != NULL || o->secrets_out != NULL || o->domain_out != NULL ||
        o->source_count > 0 || o->ped_count > 0) {
        return cli_error(x->s, ERR_USAGE,
                         "setup: a new kit takes no other source of passwords; to choose them "
                         "yourself, first write %s/" KIT_SECRETS,
                         o->kit);
    }
    if (!x->resumes) {
        TRY(check_unused(x));
    }
    return setup_check_parent(x->s, "--kit", o->kit);
}

enum err setup_kit_create(struct setup *x)
{
    if (!x->guided) {
        return ERR_OK;
    }
    TRY(cli_file_directory(x->s, x->s->options.kit));
    return setup_shares_prepare(x);
}

enum err setup_kit_secrets(struct setup *x, bool new_core)
{
    char path[PATH_MAX];
    TRY(kit_path(x->s->options.kit, KIT_SECRETS, path));
    if (!x->is_member) {
        TRY(check_unused(x));
    }
    const bool existed = access(path, F_OK) == 0;
    if (!existed) {
        REQUIRE(new_core, cli_error(x->s, ERR_USAGE,
                                    "setup: the core has a password already, but %s is missing; "
                                    "give --kit the directory of the interrupted setup",
                                    path));
        TRY(secrets_file_create(x->s, path, x->cluster, purposes, PURPOSES));
    }
    TRY(kit_open(x->s));
    if (existed && !x->resumes) {
        TRY(secrets_file_warn_of_reuse(x->s));
    }
    return check_complete(x->s);
}

/* -- the steps in the new cluster -- */

static enum err send_for_cluster(struct apply *a,
                                 const char *command,
                                 const char *first,
                                 const char *second)
{
    struct step step;
    step_begin(&step, a, NULL, command, first, second);
    ask_text(&step.ask, "all_members", "yes");
    return step_take(&step, "all members");
}

static enum err send_setting(struct apply *a, const char *command, const char *value)
{
    struct step step;
    step_begin(&step, a, NULL, command, value, NULL);
    return step_take(&step, "%s", value);
}

static enum err take_backup(struct setup *x, int fd)
{
    REPLY_SCOPED r = { 0 };
    struct cli_request request;
    TRY(cli_request_begin(x->s, &request, "backup create"));
    TRY(admin_socket_ask_at(x->s, fd, &request.m, &r));
    TRY(backup_follow(x->s, fd, &r));
    (void)snprintf(x->backup, sizeof x->backup, "%s", admin_socket_text(&r, "backup"));
    return ERR_OK;
}

static enum err first_backup(struct setup *x)
{
    struct admin_relay relay;
    TRY(admin_socket_hold(x->s, &relay));
    const enum err e = take_backup(x, relay.fd);
    admin_relay_close(&relay);
    TRY(e);
    return setup_shares_prove(x);
}

static enum err write_instructions(struct setup *x, const json_t *status)
{
    char path[PATH_MAX], text[4 * PATH_MAX], address[LIMIT_ADDRESS + 16];
    TRY(kit_path(x->s->options.kit, KIT_README, path));
    (void)snprintf(address, sizeof address, "%s:%u", x->host, x->port);
    (void)snprintf(
        text, sizeof text,
        KIT_TITLE
        " '%s' (%s)\n\n"
        "Keep this directory offline, with a second copy elsewhere. It holds:\n"
        "  " KIT_SECRETS "  the HSM SO, PO, CO and Auditor passwords, and the cluster secret\n"
        "  " KIT_KEYRINGS "/        each keyring's passwords, from 'ringkeep app add --kit KIT'\n"
        "  " KIT_GATEWAYS "/        each gateway's identity, from 'ringkeep-gateway setup --kit "
        "KIT'\n"
        "  gateway-ca.*     the CA that issues the gateways' TLS certificates\n\n"
        "A restore also needs:\n"
        "  - A recent backup. Copy backups off site from a member's backup directory.\n"
        "  - Recovery shares, which never belong in this directory. At setup, any %s of\n"
        "    these holders sufficed: %s\n"
        "    'ringkeep backup verify BACKUP' names the holders for a given backup.\n\n"
        "After you change a password, update it here, and keep the old one for older\n"
        "backups. Then take a backup, and test it with one --share for each share:\n"
        "  ringkeep backup drill BACKUP --secrets KIT/" KIT_SECRETS " --share FILE ..\n\n"
        "If all members are lost, install the packages on machines with the old\n"
        "addresses, and never start the old members again. Add each machine's options,\n"
        "such as --mtk, --backup-dir, --audit-to, --monitoring and --auto-unseal.\n"
        "1. On the first member:\n"
        "  ringkeep setup %s --address %s --kit KIT \\\n"
        "    --restore BACKUP --share FILE .. --invites 2\n"
        "2. For each other member, with one of the printed invites:\n"
        "  ssh HOST ringkeep setup NAME TOKEN --address HOST --secrets - <KIT/" KIT_SECRETS "\n"
        "3. On each gateway, with its name from " KIT_GATEWAYS "/:\n"
        "  ringkeep-gateway setup --kit KIT --name NAME --restore --tokens keep\n"
        "  Add --ssh HOST for a machine where the kit is not mounted.\n"
        "  Tokens that were revoked after the backup then work again. With\n"
        "  '--tokens revoke', every transit application needs new credentials instead.\n"
        "4. Repeat the changes made since the backup, above all revocations.\n"
        "5. Take a backup, test it with the drill above, and run:\n"
        "  ringkeep status --production\n\n"
        "Resets of forgotten passwords were %s at setup.\n"
        "The manual's page is operations/disaster-recovery.md.\n",
        format_field(status, "label"), format_field(status, "cluster_id"), x->need, x->holders,
        SHELL_WORD_QUOTED(x->name, "NAME"), SHELL_WORD(address, "HOST"),
        x->resets ? "allowed" : "not allowed");
    return kit_store(path, bytes_of_text(text));
}

enum err setup_kit_finish(struct setup *x, struct apply *a)
{
    TRY(send_for_cluster(a, "auditor init", NULL, NULL));
    TRY(setup_shares_issue(x, a));
    if (x->resets) {
        TRY(send_setting(a, "po allow-reset", "on"));
    }
    TRY(first_backup(x));
    return write_instructions(x, a->status[0]);
}

void setup_kit_report(const struct setup *x)
{
    (void)fprintf(x->s->out,
                  "\nbackups  daily; the shares have opened %s\n"
                  "resets   %s\n"
                  "kit      %s (keep it offline; see its " KIT_README ")\n"
                  "shares   %s (any %s of %s; give each holder one file, and delete it here)\n\n"
                  "Add applications with --kit, and finish with 'ringkeep status --production'.\n",
                  x->backup,
                  x->resets ? "allowed for the PO, the CO and keyrings from 'app add --kit', but "
                              "not a gateway's keyring"
                            : "not allowed, so a lost password is final",
                  x->s->options.kit, x->shares, x->need, x->holders);
}
