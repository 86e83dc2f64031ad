/* SPDX-License-Identifier: Apache-2.0 */
/* What the parts of `ringkeep setup` share. */
#ifndef RINGKEEP_CLIENT_CLI_SETUP_SETUP_H
#define RINGKEEP_CLIENT_CLI_SETUP_SETUP_H

#include <limits.h>

#include "client/cli/apply/step.h"

#define SETUP_PASSWORDS 4u /* the HSM SO's, PO's and CO's, and the cluster secret */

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
    bool needs_reload, needs_restart; /* to make a running member use added settings */
    char receiver[LIMIT_ADDRESS];     /* of the audit log */
    unsigned receiver_port;
    bool guided; /* a new cluster with --kit; the remaining fields are for that */
    bool resets;
    const char *shares;
    char holders[LIMIT_SHARES * (LIMIT_LABEL + 1)], need[16];
    char backup[NAME_MAX + 1];
};

/* -- setup_ask.c -- */
/* Refuses a path that the service cannot use. */
enum err setup_check_path(struct cli *s, const char *option, const char *path) MUST_USE;
/* Validates x->mtk, and empties it unless it names a file. */
enum err setup_check_mtk(struct setup *x) MUST_USE;
/* Fills in *x from the options, and asks at the terminal for the rest. */
enum err setup_ask(struct setup *x) MUST_USE;
/* For a join: sets the policy options from the token, or asks if it carries none. */
enum err setup_join_policies(struct setup *x) MUST_USE;

/* -- setup_install.c -- */
bool setup_has_systemd(const struct setup *x);
bool setup_core_has_state(const struct setup *x);
bool setup_systemctl(const char *first, const char *second, const char *third);
/* Writes a file of the service's drop-in directory, unless the member has its own --dir. */
enum err setup_drop_in(struct setup *x, const char *path, const char *text) MUST_USE;
/* Leaves `out` as it is if ringkeepd.conf lacks the setting. */
enum err setup_config_get(struct setup *x,
                          const char *section,
                          const char *key,
                          char out[PATH_MAX]) MUST_USE;
/* Appends a missing setting, and refuses to change an existing one. */
enum err setup_config_add(
    struct setup *x, const char *section, const char *key, const char *value, bool *added) MUST_USE;
/* Aims the command at this machine's member, and returns whether that runs. */
bool setup_find_member(struct setup *x);
/* Writes any missing configuration, then starts the service or prints the command that starts the
 * member, and waits for it. */
enum err setup_install(struct setup *x) MUST_USE;
/* Reports ERR_EXISTS if the existing configuration has a different member name or address. Values
 * that setup itself would refuse, a malformed address or an overlong name, are not compared. */
enum err setup_check_config(struct setup *x) MUST_USE;

/* -- setup_locations.c -- */
void setup_locations_warn(const struct setup *x);

/* -- setup_host.c, in the order of the calls -- */
bool setup_host_is_given(const struct cli_options *o);
enum err setup_host_check(struct setup *x) MUST_USE;
enum err setup_host_configure(struct setup *x) MUST_USE; /* before the member starts */
enum err setup_host_finish(struct setup *x, struct apply *a) MUST_USE; /* once it serves */
void setup_host_print(const struct cli *s); /* the options, as arguments of ssh */

/* -- setup_unseal.c -- */
enum err setup_unseal_store(struct cli *s, struct apply *a) MUST_USE;

/* -- setup_services.c, the parts of those steps for --audit-to and --monitoring -- */
enum err setup_services_check(struct setup *x) MUST_USE;
enum err setup_services_check_packages(struct setup *x) MUST_USE;
enum err setup_services_configure(struct setup *x) MUST_USE;
enum err setup_services_finish(struct setup *x) MUST_USE;

/* -- setup_kit.c, in the order of the calls -- */
enum err setup_kit_prepare(struct setup *x) MUST_USE;
/* Generates the kit's secrets unless it has them, and makes them those of the command. */
enum err setup_kit_secrets(struct setup *x, bool new_core) MUST_USE;
enum err setup_kit_finish(struct setup *x, struct apply *a) MUST_USE;
void setup_kit_report(const struct setup *x);

/* -- setup_shares.c -- */
enum err setup_shares_check_none(const struct setup *x) MUST_USE;
enum err setup_shares_prepare(const struct setup *x) MUST_USE; /* their directory */
enum err setup_shares_issue(struct setup *x, struct apply *a) MUST_USE;
enum err setup_shares_prove(struct setup *x) MUST_USE; /* by opening x->backup */

/* -- setup_passwords.c -- */
/* Generates and shows the cluster secret, unless it comes from or goes to a file. */
enum err setup_passwords_show_domain(struct setup *x) MUST_USE;
/* Generates the secrets of --secrets-out, then reads each password once for all steps. */
enum err setup_passwords_take(struct setup *x, bool new_core) MUST_USE;
/* Lists which secrets the user must keep, without their values. */
void setup_passwords_list(const struct setup *x);
void setup_passwords_wipe(struct setup *x);

#endif
