/* SPDX-License-Identifier: Apache-2.0 */
/* What the parts of `app rotate` and `app replace` share. The member makes the whole change in one
 * request, which may be repeated (appliance/admin/app_change.c).
 *
 * The new password and key are first saved in a private directory beside the application's, the
 * stage. They are installed once the cluster has them, and the stage is removed last. No password
 * travels through the application's configuration, because its owner is not trusted. */
#ifndef RINGKEEP_CLI_APP_CHANGE_H
#define RINGKEEP_CLI_APP_CHANGE_H

#include "cli/app/app.h"

enum change_kind { CHANGE_ROTATE, CHANGE_END_OLD, CHANGE_REPLACE };

struct change {
    struct app app; /* first, because the callback of apply_run converts the pointer */
    enum change_kind kind;
    uint8_t keyring_id[ID_SIZE];
    char label[LIMIT_NAME + 1], officer_file[CLI_PATH];
    json_t *shown;               /* the reply of `app show`, or NULL for a removed application */
    struct cli_change passwords; /* `present` authorizes the change */
    bool by_officer;
    bool new_key;
    struct buf spki; /* of the new key */
    char stage[APP_PATH + sizeof ".replacing"];
    bool resumes; /* an earlier run has left the stage */
};

/* -- stage.c -- */
/* Checks that the directory and Secret are this application's, and finds the stage. If only the
 * Secret exists, it unpacks that into the directory. */
enum err stage_check(struct change *c) MUST_USE;
/* Saves the new password and key, or reads those of an earlier run. */
enum err stage_fill(struct change *c) MUST_USE;
/* Writes the directory and the Secret from the stage and the member's reply. */
enum err stage_install(struct change *c, const struct cli_reply *r) MUST_USE;
enum err stage_remove(const char *stage) MUST_USE;

/* -- change_report.c -- */
enum err change_report(const struct change *c, const json_t *reply) MUST_USE;

#endif
