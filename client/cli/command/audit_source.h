/* SPDX-License-Identifier: Apache-2.0 */
/* Reads audit logs from a file, a directory or a member, encrypted or not. */
#ifndef RINGKEEP_CLIENT_CLI_COMMAND_AUDIT_SOURCE_H
#define RINGKEEP_CLIENT_CLI_COMMAND_AUDIT_SOURCE_H

#include "base/crypt/cms.h"
#include "client/cli/cli.h"
#include "proto/audit/audit.h"

struct audit_source {
    struct cli *s;
    const char *in;                /* a file or a directory; NULL: a member is asked */
    const char *member;            /* NULL: the one that this command talks to */
    char answered[LIMIT_NAME + 1]; /* the member's name, if its release says it */
    bool unread;                   /* the last failure was the member's, not the callback's */
    struct keyfile_objects key;    /* of --decrypt-key, loaded on first use */
};
void audit_source_drop(struct audit_source *from);
#define AUDIT_SOURCE_SCOPED __attribute__((cleanup(audit_source_drop))) struct audit_source

/* Passes on the bytes as they are. An empty chunk marks the end of each file. */
typedef enum err (*audit_chunk_cb)(void *arg, struct bytes chunk);
enum err audit_source_copy(struct audit_source *from, audit_chunk_cb cb, void *arg) MUST_USE;

/* Passes on each line without its end; `relayed` if syslog had put its header before it. An empty
 * line marks the end of each file. ERR_CANCELLED from cb stops reading and is no failure. */
typedef enum err (*audit_line_cb)(void *arg, struct bytes line, bool relayed);
enum err audit_source_each(struct audit_source *from, audit_line_cb cb, void *arg) MUST_USE;

/* Calls cb with from->member set to each member in turn. Members that cannot be read do not stop
 * it; it names them at the end and returns ERR_UNREACHABLE. */
enum err audit_source_members(struct audit_source *from,
                              enum err (*cb)(void *arg),
                              void *arg) MUST_USE;

/* Loads the key of --encrypt-to or --decrypt-key. */
enum err audit_source_key(struct cli *s,
                          const char *path,
                          bool is_private,
                          struct keyfile_objects *out) MUST_USE;

#endif
