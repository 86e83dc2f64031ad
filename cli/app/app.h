/* SPDX-License-Identifier: Apache-2.0 */
/* What the parts of `ringkeep app add` share (docs/operations/applications.md).
 *
 * Two rules make it safe to interrupt. A generated password is on disk before the cluster learns
 * it, and neither a password's file nor a password in use is ever replaced.
 *
 * add.c turns the options into a declaration, and steps.c takes the steps of `apply` for it, so a
 * repeated command does only what is missing. passwords.c and directory.c write the application's
 * files, and lines.c prints how to use them. change.c rotates or replaces these credentials, with
 * the files of stage.c. For transit and KMIP, ringkeep-gateway changes the keyring (gateway.c),
 * because the records are its own. */
#ifndef RINGKEEP_CLI_APP_APP_H
#define RINGKEEP_CLI_APP_APP_H

#include <limits.h>
#include <sys/stat.h>

#include "cli/apply/step.h"
#include "proto/role.h"

#define APP_PATH 512u /* the longest directory; its files must fit CLIENT_PATH */
#define APP_FILE_MAX 65536u
#define APP_ENVIRONMENT "ringkeep.env"   /* for a shell to source; a Secret omits it */
#define APP_SECRET_NOTE "pin.kubernetes" /* holds the path of the last Secret that was written */

struct app_owner {
    uid_t uid;
    gid_t gid;
};

struct app_password {
    const char *file;
    struct cli_password value; /* empty until it is known */
    bool saved;                /* the file exists */
};

struct app {
    struct apply apply; /* first, because its callback converts the pointer */
    struct cli *s;
    const char *name, *key; /* key is a label, or NULL */
    struct declared_keyring keyring;
    /* The application's client, and one for the officer if the former's key is elsewhere. */
    struct declared_client client[2];
    char member_name[LIMIT_NAME + 1];
    char directory[APP_PATH]; /* absolute */
    char pin_file[CLI_PATH];
    char config[CLI_PATH]; /* of the client that takes the steps */
    unsigned role;
    bool has_role_line; /* ringkeep.conf names the role already */
    /* Another user owns the directory, and could have redirected it to collect the officer's
     * password. It is then neither written nor used to log in. */
    bool handed_over;
    struct app_owner owner;
    struct app_password officer, user;
    bool resettable;          /* the keyring has, or will get, a KRSO who can reset the officer */
    struct app_password krso; /* only with --resettable or --kit */
    char krso_file[CLI_PATH];
};

/* -- add.c -- */
enum err app_take_role(struct app *app) MUST_USE; /* from --role */
const char *app_officer_file(const char *name, const char *label, char out[CLI_PATH]); /* default */

/* -- kit.c -- */
/* With --kit, makes the kit's file the default for the officer's password, unless only the usual
 * `officer_file` exists. */
enum err app_kit_open(struct app *app, char officer_file[CLI_PATH]) MUST_USE;
enum err app_kit_fill(const struct app *app) MUST_USE;
void app_kit_print(const struct app *app); /* what the kit holds, or what to add to it */

/* -- steps.c -- */
enum err app_converge(struct apply *a) MUST_USE;

/* -- passwords.c; `roles` is the reply of `keyring roles`, or NULL for a new keyring -- */
/* Reads, asks for or generates the passwords, and writes nothing. */
enum err app_passwords_find(struct app *app, const json_t *roles) MUST_USE;
/* Asks for the officer's password unless it is known. */
enum err app_passwords_need_officer(struct app *app) MUST_USE;
/* Refuses the file `pin` of an application with a stronger role. */
enum err app_password_check_origin(const struct app *app,
                                   const struct cli_source *source,
                                   const char *advice) MUST_USE;
enum err app_password_save(struct app *app, struct app_password *p) MUST_USE;
/* Generates a password whose length suits the policies that the keyring has, or will get. */
enum err app_password_generate(struct app *app, struct cli_password *out) MUST_USE;

/* -- directory.c -- */
extern const char *const app_files[]; /* the password first, and NULL last */
bool app_has_file(const char *directory, const char *name, char path[CLI_PATH]);
/* In another user's directory, this reads only what is that user's. */
enum err app_read_file(struct cli *s,
                       const char *directory,
                       const char *name,
                       struct buf *out) MUST_USE;
enum err app_remove_directory(const char *directory) MUST_USE; /* with its files */
enum err app_refuse_others(struct app *app) MUST_USE; /* files that are not an application's */
/* Resolves the directory and --owner, and reads none of the files. */
enum err app_directory_find(struct app *app) MUST_USE;
/* Adds the role and the program's configuration to a client's directory. */
enum err app_directory_configure(struct app *app, const char *directory) MUST_USE;
/* Checks the places that will be written, and fills in the fields that describe the directory. */
enum err app_directory_check(struct app *app) MUST_USE;
/* Writes the role, the program's configuration and the Secret, and then obeys --owner. */
enum err app_directory_finish(struct app *app) MUST_USE;
enum err app_note_secret(const struct app *app) MUST_USE;               /* writes APP_SECRET_NOTE */
enum err app_find_owner(struct cli *s, struct app_owner *out) MUST_USE; /* of --owner */
/* Whether this is a directory that only its owner can write. */
bool app_is_guarded(const struct stat *st);
/* Returns ERR_EXISTS, and the name in `other`, for an entry that is not a temporary file and starts
 * with none of the `known` names, which end with NULL. Prints nothing. */
enum err app_check_entries(const char *directory,
                           const char *const *known,
                           char other[NAME_MAX + 1]) MUST_USE;
/* Refuses a path that another user has redirected, whose target --owner would give away. */
enum err app_check_links(struct cli *s, const char *path) MUST_USE;
enum err app_hand_over(struct cli *s,
                       const char *directory,
                       const struct app_owner *owner) MUST_USE;

/* -- secret.c: the file of --kubernetes. `files` ends with NULL, and its first is the password. --
 */
/* Refuses an existing file unless it is this Secret alone: it may be a password's last copy. */
enum err app_secret_check(struct cli *s,
                          const char *name,
                          const char *directory,
                          const char *const *files) MUST_USE;
/* Checks, and writes those of the directory's files that exist as the Secret ringkeep-NAME. */
enum err app_secret_write(struct cli *s,
                          const char *name,
                          const char *directory,
                          const char *const *files) MUST_USE;
/* The same without the check. */
enum err app_secret_replace(struct cli *s,
                            const char *name,
                            const char *directory,
                            const char *const *files) MUST_USE;
/* Reads the text of the file, which must be the application's unedited Secret with any password. */
enum err app_secret_read(struct cli *s,
                         const char *name,
                         const char *cluster_id,
                         struct buf *out) MUST_USE;
/* Decodes one file of such a text. ERR_NOTFOUND; ERR_MALFORMED. */
enum err app_secret_file(const char *text, const char *file, struct buf *out) MUST_USE;

/* -- lines.c -- */
enum err app_lines_check(const struct app *app) MUST_USE;
/* The commands and settings for --program, as an array of strings, or NULL without memory. */
json_t *app_lines(const struct app *app);
void app_lines_print(struct cli *s, const json_t *lines);
/* The text of APP_ENVIRONMENT, which the caller frees, or NULL without memory. */
char *app_environment(const struct app *app);
/* The PKCS#11 module's path where the application runs; for Windows, as java.cfg spells it. */
void app_module(const struct app *app, char out[CLI_PATH]);

/* -- windows.c: --windows -- */
enum err app_windows_check(const struct app *app) MUST_USE;
void app_windows_directory(const struct app *app, char out[APP_PATH]);
void app_windows_put_word(FILE *out, const char *text); /* quoted for PowerShell */

/* -- gateway.c -- */
/* Whether an option selects a cluster, which the gateway's configuration does in its place. */
bool app_names_cluster(const struct cli *s);
/* Runs this command of ringkeep-gateway. The caller frees *reply, even on error. */
/* It moves the reply's `owned` to the request, which spares a repeated one that count. */
enum err app_ask_gateway(struct cli *s,
                         const char *command,
                         json_t *request,
                         json_t **reply) MUST_USE;
/* Does nothing if `text` is NULL. */
enum err app_put_text(struct cli *s, json_t *object, const char *name, const char *text) MUST_USE;
void app_print_field(const struct cli *s, const json_t *reply, const char *name);
bool app_print_steps(const struct cli *s, const json_t *reply); /* false after a dry run */

/* -- transit_list.c: the applications in --keyring. The caller frees *reply, even on error. -- */
enum err app_transit_list(struct cli *s, json_t **reply) MUST_USE;

/* -- request.c: the member's part alone, for `seal` and for a shell without files -- */
enum err app_request(struct cli *s) MUST_USE;

#endif
