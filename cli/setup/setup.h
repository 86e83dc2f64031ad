/* SPDX-License-Identifier: Apache-2.0 */
/* What the parts of `ringkeep setup` share.
 *
 * setup.c fills one struct setup from the options and the answers (ask.c). preflight.c and
 * locations.c refuse what cannot work before anything is written. install.c then writes the
 * configuration and starts the member, the steps of `apply` create or join the cluster, and kit.c
 * adds what a recovery needs. Each step finds out what is already done, so an interrupted setup
 * resumes when it is repeated; draft.c decides what it may still correct. */
#ifndef RINGKEEP_CLI_SETUP_SETUP_H
#define RINGKEEP_CLI_SETUP_SETUP_H

#include <limits.h>
#include <sys/types.h>

#include "cli/apply/step.h"

#define SETUP_PASSWORDS 4u /* the HSM SO's, PO's and CO's, and the cluster secret */

#define SETUP_FILE_MAX 65536u                  /* of the configuration and of a drop-in */
#define SETUP_CONFIG_DIRECTORY "/etc/ringkeep" /* unless the member has its own --dir */
#define SETUP_MTK_DROP_IN MACHINE_DROP_IN "/mtk.conf"
#define SETUP_BACKUP_DROP_IN MACHINE_DROP_IN "/backup.conf"

struct setup {
    struct cli *s;
    char name[LIMIT_LABEL + 1], host[LIMIT_ADDRESS], cluster[LIMIT_LABEL + 1];
    char mtk[PATH_MAX]; /* the MTK's file, or "" for the default location */
    bool tpm;           /* keep the MTK in the TPM */
    unsigned port, invites;
    const char *token; /* the invite, or NULL to create or restore a cluster */
    struct cli_password password[SETUP_PASSWORDS];
    size_t password_count;
    bool resumes;   /* a setup of the same kind has not finished on this machine */
    bool is_member; /* it got as far as a cluster */
    bool answers;   /* the daemon does, with this state */
    enum state_member state;
    pid_t launcher;
    bool is_new;      /* the member belongs to no cluster */
    bool correctable; /* setup also wrote its configuration, and can stop it */
    bool has_draft;   /* setup also made its core, with draft_mtk as `mtk` */
    bool had_core;    /* the core had a state before this command */
    char draft_mtk[PATH_MAX];
    bool stopped;                     /* by this command */
    bool failed;                      /* the member rejects the changed files */
    bool needs_reload, needs_restart; /* to make a running member use added settings */
    char receiver[LIMIT_ADDRESS];     /* of the audit log */
    unsigned receiver_port;
    bool guided; /* a new cluster with --kit; the remaining fields are for that */
    bool resets;
    const char *shares;
    char holders[LIMIT_SHARES * (LIMIT_LABEL + 1)], need[16];
    char backup[NAME_MAX + 1];
};

/* -- ask.c -- */
/* Refuses a path that the service cannot use. */
enum err setup_check_path(struct cli *s, const char *option, const char *path) MUST_USE;
/* Validates x->mtk, and empties it unless it names a file. */
enum err setup_check_mtk(struct setup *x) MUST_USE;
/* Fills in *x from the options, and asks at the terminal for the rest. */
enum err setup_ask(struct setup *x) MUST_USE;
/* For a join: sets the policy options from the token, or asks if it carries none. */
enum err setup_join_policies(struct setup *x) MUST_USE;

/* -- install.c -- */
/* Checks the options, writes any missing configuration, then starts the service or prints the
 * command that starts the member, and waits for it. */
enum err setup_install(struct setup *x) MUST_USE;
/* Creates a directory with exactly this mode, because the daemon must read its contents. */
enum err setup_make_directory(struct cli *s, const char *path, mode_t mode) MUST_USE;
/* Writes a file of the service's drop-in directory, unless the member has its own --dir. */
enum err setup_drop_in(struct setup *x, const char *path, const char *text) MUST_USE;

/* -- preflight.c -- */
enum err setup_preflight(struct setup *x) MUST_USE;
/* Whether the path is in a missing directory that this setup will create. */
bool setup_creates_parent(const struct cli *s, const char *path);
/* Refuses a path that is missing and cannot be created. It may be NULL. */
enum err setup_check_parent(struct cli *s, const char *option, const char *path) MUST_USE;
bool setup_monitoring_listens(const struct setup *x); /* also true without --monitoring */

/* -- config.c -- */
#define SETUP_LISTENERS 3u
struct setup_listener {
    const char *key;        /* under [member] and [bind] */
    unsigned offset, ports; /* from the port of --address; the peer's second one is for transfers */
};
extern const struct setup_listener setup_listeners[SETUP_LISTENERS];
const char *setup_config_path(const struct setup *x, char out[CLI_PATH]);
/* Leaves `out` as it is if ringkeepd.conf lacks the setting. */
enum err setup_config_get(struct setup *x,
                          const char *section,
                          const char *key,
                          char out[PATH_MAX]) MUST_USE;
/* The same for a file that may be missing or invalid. Returns whether it found the setting. */
bool setup_config_peek(const struct setup *x,
                       const char *section,
                       const char *key,
                       char out[PATH_MAX]);
/* Appends or replaces a setting, and then sets *changed. */
enum err setup_config_set(struct setup *x,
                          const char *section,
                          const char *key,
                          const char *value,
                          bool *changed) MUST_USE;
/* Refuses if the setting has another value. */
enum err setup_config_keep(struct setup *x,
                           const char *section,
                           const char *key,
                           const char *value) MUST_USE;
/* Appends a missing setting, and refuses to change an existing one. */
enum err setup_config_add(
    struct setup *x, const char *section, const char *key, const char *value, bool *added) MUST_USE;
/* Whether the file is missing, or has its addresses as setup writes them. */
bool setup_config_is_own(const struct setup *x);
/* Whether setup_config_install will write the command's name and address. */
bool setup_config_is_outdated(const struct setup *x);
enum err setup_config_install(struct setup *x) MUST_USE;
/* Reports ERR_EXISTS if the existing configuration has a different member name or address. Values
 * that setup itself would refuse, a malformed address or an overlong name, are not compared. */
enum err setup_check_config(struct setup *x) MUST_USE;

/* -- mtk.c -- */
bool setup_core_has_state(const struct setup *x);
enum err setup_mtk_check(struct setup *x) MUST_USE;
enum err setup_mtk_install(struct setup *x) MUST_USE;

/* -- draft.c, in the order of the calls -- */
void setup_draft_survey(struct setup *x);
/* Stops the member, and renames its core's directory. `difference` completes "gave its core". */
enum err setup_draft_discard_core(struct setup *x, const char *difference) MUST_USE;
enum err setup_draft_record(struct setup *x) MUST_USE;
/* Restarts a draft with a new core if its initialized one does not fit the command. */
enum err setup_draft_renew_core(struct setup *x, struct apply *a, bool *renewed) MUST_USE;
void setup_draft_end(const struct setup *x);

/* -- start.c -- */
struct setup_wait {
    const char *what; /* completes "still waiting for" */
    uint64_t since_ms, note_ms;
};
/* Call at each poll, so that no wait is silent. */
void setup_wait_note(const struct setup *x, struct setup_wait *w);
/* Also sleeps. Returns false once the time is up. */
bool setup_wait_pause(const struct setup *x, struct setup_wait *w, uint64_t limit_ms);
bool setup_has_systemd(const struct setup *x);
bool setup_systemctl(const char *first, const char *second, const char *third);
/* Runs a program, and appends the end of its output. Returns whether it succeeded. */
bool setup_capture(const char *const *argv, struct buf *text);
/* Aims the command at this machine's member, sets x->state, and returns x->answers. */
bool setup_find_member(struct setup *x);
pid_t setup_find_launcher(const struct setup *x); /* 0 if there is none that setup could stop */
/* These stop only a correctable member. The first does not wait, so that a file is written before
 * the operator's own service manager starts the member again. */
enum err setup_stop_begin(struct setup *x) MUST_USE;
enum err setup_stop(struct setup *x) MUST_USE;
enum err setup_stop_failed(struct setup *x) MUST_USE; /* reports it */
enum err setup_start_member(struct setup *x) MUST_USE;

/* -- locations.c -- */
enum err setup_locations_check(const struct setup *x) MUST_USE; /* before anything is written */
void setup_locations_warn(const struct setup *x);

/* -- host.c, in the order of the calls -- */
bool setup_host_is_given(const struct cli_options *o);
enum err setup_host_check(struct setup *x) MUST_USE;
enum err setup_host_prepare(struct setup *x) MUST_USE;   /* before any setting is written */
enum err setup_host_configure(struct setup *x) MUST_USE; /* before the member starts */
enum err setup_host_finish(struct setup *x, struct apply *a) MUST_USE; /* once it serves */
void setup_host_print(const struct cli *s); /* the options, as arguments of ssh */

/* -- unseal.c -- */
enum err setup_unseal_check(struct cli *s) MUST_USE;
enum err setup_unseal(struct setup *x, struct apply *a) MUST_USE;

/* -- services.c, the parts of those steps for --audit-to and --monitoring -- */
enum err setup_services_check(struct setup *x) MUST_USE;
enum err setup_services_check_packages(struct setup *x) MUST_USE;
enum err setup_services_configure(struct setup *x) MUST_USE;
enum err setup_services_finish(struct setup *x, struct apply *a) MUST_USE;

/* -- kit.c, in the order of the calls -- */
enum err setup_kit_prepare(struct setup *x) MUST_USE;
enum err setup_kit_create(struct setup *x) MUST_USE; /* the directories of a new kit */
/* Generates the kit's secrets unless it has them, and makes them those of the command. */
enum err setup_kit_secrets(struct setup *x, bool new_core) MUST_USE;
enum err setup_kit_finish(struct setup *x, struct apply *a) MUST_USE;
void setup_kit_report(const struct setup *x);

/* -- shares.c -- */
enum err setup_shares_check_none(const struct setup *x) MUST_USE;
enum err setup_shares_prepare(const struct setup *x) MUST_USE; /* their directory */
enum err setup_shares_issue(struct setup *x, struct apply *a) MUST_USE;
enum err setup_shares_prove(struct setup *x) MUST_USE; /* by opening x->backup */

/* -- passwords.c -- */
/* Generates and shows the cluster secret, unless it comes from or goes to a file. */
enum err setup_passwords_show_domain(struct setup *x) MUST_USE;
/* Generates the secrets of --secrets-out, then reads each password once for all steps. */
enum err setup_passwords_take(struct setup *x, bool new_core) MUST_USE;
/* Lists which secrets the user must keep, without their values. */
void setup_passwords_list(const struct setup *x);
void setup_passwords_wipe(struct setup *x);

#endif
