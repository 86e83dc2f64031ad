/* SPDX-License-Identifier: Apache-2.0 */
/* Helpers shared by the backup commands: requests to one member, recovery key shares, and file
 * transfer. Include admin.pb-c.h first. */
#ifndef RINGKEEP_CLIENT_CLI_BACKUP_BACKUP_H
#define RINGKEEP_CLIENT_CLI_BACKUP_BACKUP_H

#include <limits.h>

#include "client/cli/internal.h"
#include "proto/backup/backup.h"
#include "proto/backup/share.h"

/* -- building a request ------------------------------------------------------------------- */
#define BACKUP_LINE 10u
struct backup_line {
    Ringkeep__AdminRequest m;
    Ringkeep__AdminArgument argument[BACKUP_LINE], *arguments[BACKUP_LINE];
    Ringkeep__AdminEnvelope envelope[BACKUP_LINE], *envelopes[BACKUP_LINE];
    uint8_t challenge[BACKUP_LINE][ID_SIZE], sealed[BACKUP_LINE][LIMIT_PIN_ENVELOPE],
        ts[ENVELOPE_TS];
    bool new_core;             /* is not pinned */
    const uint8_t *keyring_id; /* for roles of a keyring */
};
enum err backup_line_begin(struct cli *s, struct backup_line *l, const char *command) MUST_USE;
void backup_line_text(struct backup_line *l,
                      const char *name,
                      const char *text); /* NULL: left out */
void backup_line_data(struct backup_line *l, const char *name, struct bytes data);
/* A password or the shares, sealed to the member's core. */
enum err backup_line_seal(struct cli *s,
                          struct backup_line *l,
                          const char *purpose,
                          unsigned role,
                          bool set,
                          const struct cli_password *p) MUST_USE;

/* -- replies built by the CLI ------------------------------------------------------------- */
struct backup_says {
    Ringkeep__AdminReply reply;
    Ringkeep__AdminField field[16], *fields[16];
};
void backup_says_begin(struct backup_says *a);
void backup_says_text(struct backup_says *a, const char *name, const char *text);
void backup_says_number(struct backup_says *a, const char *name, uint64_t number);
enum err backup_says_show(struct cli *s, struct backup_says *a) MUST_USE;

/* -- files and shares -------------------------------------------------------------------------- */
/* The backup that a command was given, as a file that can be read more than once. */
struct backup_input {
    const char *name; /* for messages */
    int fd;
};
/* name: a path, "-" for standard input, or a name of `backup list` if no such file is here. */
enum err backup_input_open(struct cli *s, const char *name, struct backup_input *in) MUST_USE;
void backup_input_close(struct backup_input *in);
#define BACKUP_INPUT_SCOPED __attribute__((cleanup(backup_input_close))) struct backup_input
/* Copies a file of the member's backup directory to the descriptor `file`. */
enum err backup_fetch(struct cli *s, int fd, const char *name, int file) MUST_USE;
/* Reads the whole file and checks that it is complete, in order and signed by the core that it
 * names. Reports ERR_DATA_INVALID otherwise. */
struct backup_looked {
    struct backup_head head;
    struct backup_share_manifest share_manifest;
    struct backup_end end;
    uint8_t last[BACKUP_END]; /* the end as it stands there */
};
enum err backup_inspect(struct cli *s,
                        const struct backup_input *in,
                        struct backup_looked *out) MUST_USE;
/* The same of a keyring that another cluster exported. */
enum err backup_inspect_migration(struct cli *s,
                                  const struct backup_input *in,
                                  struct backup_looked *out) MUST_USE;
/* Uploads the file. The next request says what it is for. */
enum err backup_send(struct cli *s, const struct backup_input *in, int fd) MUST_USE;
/* Moves a file from the member's backup directory to --out. It stays on the member if the download
 * fails or the account may not delete it. path is empty for standard output. */
#define BACKUP_OUT 4096u
enum err backup_take_out(struct cli *s, int fd, const char *name, char path[BACKUP_OUT]) MUST_USE;
/* Collects the required number of shares from --share or the terminal. out receives x and y of
 * each, with the PIN protection removed. */
enum err backup_shares(struct cli *s,
                       const struct backup_looked *b,
                       struct cli_password *out) MUST_USE;
/* Sends the request with the PO's password and the shares of --share, prints the reply and wipes l.
 */
enum err backup_line_present(struct cli *s, struct backup_line *l) MUST_USE;
/* What the restore of a keyring needs besides, and what the member warns of. */
struct backup_keyring {
    struct cli_password co, krco; /* krco: empty where the keyring's officer is not asked */
    uint8_t id[ID_SIZE];          /* of the live keyring, for krco */
    const char *keys;             /* --key, a line each; NULL: none */
    char warning[256];
};
/* The id of the live keyring that --keyring names. */
enum err backup_find_keyring(struct cli *s, uint8_t id[ID_SIZE]) MUST_USE;
/* Uploads the file, has the core open it, and waits for the job that `kind` names. so is the HSM SO
 * password, or NULL to prompt for it. said receives the member's final message. */
struct backup_opening {
    const struct backup_input *input;
    const char *kind;
    const struct cli_password *so, *shares;
    bool new_core;
    bool drill;                     /* the member is removed afterwards */
    struct backup_keyring *keyring; /* exactly for the kind "keyring" */
};
enum err backup_open(struct cli *s,
                     const struct backup_opening *o,
                     char *said,
                     size_t said_size) MUST_USE;
/* Waits for the job that the reply r started; r is then the job's final report. */
enum err backup_follow(struct cli *s, int fd, struct cli_reply *r) MUST_USE;
/* A field's text, "" where there is none. */
const char *backup_field(const struct cli_reply *r, const char *name);
uint64_t backup_number(const struct cli_reply *r, const char *name); /* 0: the same */

/* -- the temporary member of a drill: drill_member.c -------------------------------------- */
struct drill {
    char dir[PATH_MAX], socket[PATH_MAX + 32];
    int line; /* closing it tells the cleanup process that the command has ended */
    pid_t supervisor;
};
/* Creates the directory, and forks a process that removes it however this one ends. The fork copies
 * memory, so call this before reading any secret. */
enum err drill_begin(struct cli *s, struct drill *d) MUST_USE;
enum err drill_start(struct cli *s, struct drill *d) MUST_USE;
void drill_end(struct drill *d); /* returns once the directory is gone */

#endif
