/* SPDX-License-Identifier: Apache-2.0 */
/* The group file, which is the client's configuration file with ".ha" appended. */
#ifndef RINGKEEP_CLIENT_HA_FILE_H
#define RINGKEEP_CLIENT_HA_FILE_H

#include "client/config.h"
#include "client/base/limits.h"
#include "client/include/ringkeep_ha.h"

#define HA_PATH (CLIENT_PATH + 4)
#define HA_SECRET 32u

struct ha_keyring {
    uint8_t cluster_id[ID_SIZE], id[ID_SIZE];
    char label[LIMIT_LABEL + 1];
    char written[LIMIT_LABEL + 1]; /* the label with its comment, if together they may be a label */
    bool standby;
};
struct ha_definition {
    char label[LIMIT_LABEL + 1]; /* empty if this group number is unused */
    struct secret secret;        /* authenticates tombstones and checkpoints */
    bool manual, keep_password;
    unsigned count;
    struct ha_keyring member[RINGKEEP_HA_MEMBERS];
};
struct ha_file {
    bool only;
    struct ha_definition group[LIMIT_HA_GROUPS];
};
void ha_file_drop(struct ha_file *f);

bool ha_label_is_valid(const char *label);
/* These fill a zeroed *out, and explain errors in ringkeep_last_text. Parsing alters the text. A
 * missing file defines no groups. */
enum err ha_file_parse(const char *path, struct buf *text, struct ha_file *out) MUST_USE;
enum err ha_file_read(const char *config, char path[HA_PATH], struct ha_file *out) MUST_USE;
/* Whether every user of the machine may read or write the file, which holds the groups' secrets. */
bool ha_file_is_exposed(const char *config, char path[HA_PATH]);
enum err ha_file_format(const struct ha_file *f, struct buf *out) MUST_USE;

#endif
