/* SPDX-License-Identifier: Apache-2.0 */
/* Describes a command for the key holders who approve its login. */
#include "appliance/command/ped.h"

#include <stdio.h>
#include <string.h>

#include <admin.pb-c.h>

#include "proto/wire.h"

#define SHOWN 256u /* longer arguments are shown to holders as a digest */

static enum err describe_argument(const Ringkeep__AdminArgument *a, struct buf *out)
{
    char line[LIMIT_NAME + SHOWN + 16], hex[2 * DIGEST_SIZE + 1];
    uint8_t digest[DIGEST_SIZE];
    if (a->text != NULL) {
        const struct bytes text = bytes_of_text(a->text);
        const bool hidden =
            text.size > SHOWN || strchr(a->text, '\n') != NULL || strcmp(a->name, "token") == 0;
        digest_sha256(&text, 1, digest);
        (void)snprintf(line, sizeof line, "\n%.64s%s=%.256s", a->name, hidden ? " SHA-256" : "",
                       hidden ? hex_from(bytes_of(digest, sizeof digest), hex) : a->text);
        TRY(buf_append(out, bytes_of_text(line), LIMIT_PED_COMMAND));
    }
    /* Omit `changes`, which the core displays itself, and `proof`, which differs on each retry. */
    if (!a->has_data || strcmp(a->name, "changes") == 0 || strcmp(a->name, "proof") == 0) {
        return ERR_OK;
    }
    const struct bytes data = wire_bytes(a->data);
    digest_sha256(&data, 1, digest);
    (void)snprintf(line, sizeof line, "\n%.64s data SHA-256=%s", a->name,
                   hex_from(bytes_of(digest, sizeof digest), hex));
    return buf_append(out, bytes_of_text(line), LIMIT_PED_COMMAND);
}

void admin_ped_describe(const struct admin_request *r, struct core_request *q, struct buf *text)
{
    const Ringkeep__AdminRequest *m = r->message;
    enum err e = buf_append(text, bytes_of_text(r->row->command), LIMIT_PED_COMMAND);
    for (size_t i = 0; e == ERR_OK && i < m->n_arguments; i++) {
        e = describe_argument(m->arguments[i], text);
        if (strcmp(m->arguments[i]->name, "changes") == 0 &&
            q->section[CORE_IN(LOGIN_CORE, policies)].size == 0) {
            q->section[CORE_IN(LOGIN_CORE, policies)] = wire_bytes(m->arguments[i]->data);
        }
    }
    if (e == ERR_OK) {
        q->section[CORE_IN(LOGIN_CORE, command)] = buf_bytes(text);
    }
}
