/* SPDX-License-Identifier: Apache-2.0 */
/* Reads audit logs from a file, a directory or a member, encrypted or not. */
#ifndef RINGKEEP_CLI_AUDIT_SOURCE_H
#define RINGKEEP_CLI_AUDIT_SOURCE_H

#include "cli/audit/keys.h"

struct audit_source {
    struct cli *s;
    const char *in;                /* a file or directory, or NULL to read from a member */
    const char *member;            /* NULL for the member that the command is connected to */
    char answered[LIMIT_NAME + 1]; /* the responding member's name, if it reports one */
    char file[256];         /* the name of the file that is being read, without its directory */
    bool unread;            /* the last failure was the member's, not the callback's */
    uint64_t tail;          /* unless 0, only about so many of a member's last bytes are read */
    bool partial;           /* `tail` has left something out */
    struct audit_keys keys; /* loaded on first use */
};
void audit_source_drop(struct audit_source *from);
#define AUDIT_SOURCE_SCOPED __attribute__((cleanup(audit_source_drop))) struct audit_source

/* Receives the logs' bytes, after any decryption. An empty chunk marks the end of each file. */
typedef enum err (*audit_chunk_cb)(void *arg, struct bytes chunk);
enum err audit_source_copy(struct audit_source *from, audit_chunk_cb cb, void *arg) MUST_USE;

/* Receives each line without its newline. `relayed` means that a syslog header was removed from it.
 * An empty line marks the end of each file. Return ERR_CANCELLED to stop without an error. */
typedef enum err (*audit_line_cb)(void *arg, struct bytes line, bool relayed);
enum err audit_source_each(struct audit_source *from, audit_line_cb cb, void *arg) MUST_USE;

/* Calls cb with from->member set to each member in turn. If some members cannot be read, it
 * continues, names them at the end and returns ERR_UNREACHABLE. */
enum err audit_source_members(struct audit_source *from,
                              enum err (*cb)(void *arg),
                              void *arg) MUST_USE;

#endif
