/* SPDX-License-Identifier: Apache-2.0 */
/* Helpers shared by the backup commands: requests to one member, recovery key shares, and file
 * transfer. Include admin.pb-c.h first. */
#ifndef RINGKEEP_CLI_BACKUP_BACKUP_H
#define RINGKEEP_CLI_BACKUP_BACKUP_H

#include <limits.h>

#include "cli/internal.h"
#include "cli/scratch.h"
#include "proto/backup/backup.h"
#include "proto/backup/share.h"

/* -- building a request ------------------------------------------------------------------- */
#define CLI_REQUEST_ITEMS 10u
struct cli_request {
    Ringkeep__AdminRequest m;
    Ringkeep__AdminArgument argument[CLI_REQUEST_ITEMS], *arguments[CLI_REQUEST_ITEMS];
    Ringkeep__AdminEnvelope envelope[CLI_REQUEST_ITEMS], *envelopes[CLI_REQUEST_ITEMS];
    uint8_t challenge[CLI_REQUEST_ITEMS][ID_SIZE], sealed[CLI_REQUEST_ITEMS][LIMIT_PIN_ENVELOPE],
        ts[ENVELOPE_TS];
    bool new_core;             /* skip the check of the pinned core */
    const uint8_t *keyring_id; /* required to seal a keyring role's password */
};
enum err cli_request_begin(struct cli *s, struct cli_request *l, const char *command) MUST_USE;
void cli_request_text(struct cli_request *l,
                      const char *name,
                      const char *text); /* adds nothing if text is NULL */
void cli_request_data(struct cli_request *l, const char *name, struct bytes data);
/* Seals a password or the recovery shares to the member's core, and adds the envelope to the
 * request. */
enum err cli_request_seal(struct cli *s,
                          struct cli_request *l,
                          const char *purpose,
                          unsigned role,
                          bool set,
                          const struct cli_password *p) MUST_USE;

/* -- replies built by the CLI ------------------------------------------------------------- */
struct cli_fields {
    Ringkeep__AdminReply reply;
    Ringkeep__AdminField field[20], *fields[20];
};
void cli_fields_begin(struct cli_fields *a);
void cli_fields_text(struct cli_fields *a, const char *name, const char *text);
void cli_fields_number(struct cli_fields *a, const char *name, uint64_t number);
enum err cli_fields_show(struct cli *s, struct cli_fields *a) MUST_USE;

/* A list of names, separated by commas. Start with {0}. */
#define BACKUP_NAMES 1024u
struct backup_names {
    char text[BACKUP_NAMES + 32]; /* ends with the number of names that did not fit */
    size_t size;
    unsigned count, omitted;
};
void backup_names_add(struct backup_names *n, const char *name);
/* Adds the list as a field, unless it is empty. */
void backup_names_show(struct cli_fields *a, const char *field, const struct backup_names *n);

/* -- files and shares -------------------------------------------------------------------------- */
/* The backup that a command was given, as a file that can be read more than once. */
struct backup_input {
    const char *name; /* for messages */
    int fd;
};
/* Opens a backup. `name` is a path, "-" for standard input or, if no such local file exists, a name
 * from `backup list`. */
enum err backup_input_open(struct cli *s, const char *name, struct backup_input *in) MUST_USE;
void backup_input_close(struct backup_input *in);
#define BACKUP_INPUT_SCOPED __attribute__((cleanup(backup_input_close))) struct backup_input
/* Copies a file of the member's backup directory to the descriptor `file`. */
enum err backup_fetch(struct cli *s, int fd, const char *name, int file) MUST_USE;
/* The metadata of a backup file. backup_inspect reads the entire file, and reports an error unless
 * it is complete, in order and signed by the core that it names. */
struct backup_file_info {
    struct backup_head head;
    struct backup_share_manifest share_manifest;
    struct backup_end end;
    uint8_t last[BACKUP_END]; /* the end record's raw bytes */
};
enum err backup_inspect(struct cli *s,
                        const struct backup_input *in,
                        struct backup_file_info *out) MUST_USE;
/* Like backup_inspect, for a keyring that another cluster exported. */
enum err backup_inspect_migration(struct cli *s,
                                  const struct backup_input *in,
                                  struct backup_file_info *out) MUST_USE;
/* Uploads the file over the admin connection `fd`. A later request tells the member what to do with
 * it. */
enum err backup_send(struct cli *s, const struct backup_input *in, int fd) MUST_USE;
/* Moves a file from the member's backup directory to --out. It stays on the member if the download
 * fails or the account may not delete it. path is empty for standard output. */
#define BACKUP_OUT 4096u
enum err backup_move_to_output(struct cli *s,
                               int fd,
                               const char *name,
                               char path[BACKUP_OUT]) MUST_USE;
/* Creates the recovery key that the two arguments describe, and issues its shares into --out. */
enum err backup_create_key(struct cli *s) MUST_USE;
#define BACKUP_SHARE_PATH "%s/share-%zu.txt"
/* Collects the required number of good shares from --share or the terminal, and warns about bad
 * ones. out receives x and y of each, with the PIN protection removed. b is NULL for a command that
 * opens no backup. */
enum err backup_shares(struct cli *s,
                       const struct backup_file_info *b,
                       struct cli_password *out) MUST_USE;
/* Sends the request with the PO's password and the shares of --share, prints the reply and wipes l.
 */
enum err backup_present_shares(struct cli *s, struct cli_request *l) MUST_USE;
/* Additional inputs for restoring a single keyring, and the member's warning about that restore. */
struct backup_keyring {
    struct cli_password co, krco; /* krco is empty if it was not asked for */
    uint8_t id[ID_SIZE];          /* the live keyring's id, for the KRCO login */
    const char *keys;             /* -- the values of --key, one per line, or NULL -- */
    char warning[256];
};
/* Looks up the id of a live keyring. */
enum err backup_find_keyring(struct admin_link *link,
                             const char *keyring,
                             uint8_t id[ID_SIZE]) MUST_USE;
/* Arguments of backup_open, which uploads the file, has the core open it, and waits for the job
 * that `kind` names. `so` is the HSM SO password, or NULL to prompt for it. `message` receives the
 * member's final message. */
struct backup_opening {
    const struct backup_input *input;
    const char *kind;
    const struct cli_password *so, *shares;
    bool new_core;
    bool drill;                     /* the member is removed afterwards */
    struct backup_keyring *keyring; /* set if and only if kind is "keyring" */
};
enum err backup_open(struct cli *s,
                     const struct backup_opening *o,
                     char *message,
                     size_t message_size) MUST_USE;
/* Tries the CO password on a restored cluster, as backup_open does if one is given. A password
 * that must be changed is not compared, which is only a warning unless `strict`. */
enum err backup_check_restored_co(struct cli *s, bool strict) MUST_USE;
/* Waits for the job that the reply r started; r is then the job's final report. */
enum err backup_follow(struct cli *s, int fd, struct cli_reply *r) MUST_USE;

/* -- the temporary member of a drill: drill_member.c -------------------------------------- */
#define DRILL_MEMBER "drill"
struct drill {
    char dir[PATH_MAX], socket[PATH_MAX + 32];
    struct scratch scratch;
};
/* Creates the directory, and forks a process that removes it however this one ends. The fork copies
 * memory, so call this before reading any secret. */
enum err drill_begin(struct cli *s, struct drill *d) MUST_USE;
enum err drill_start(struct cli *s, struct drill *d) MUST_USE;
void drill_end(struct drill *d); /* returns once the directory is gone */

#endif
