/* SPDX-License-Identifier: Apache-2.0 */
/* Owns a member's reply, and looks up its fields. */
#include <stdlib.h>
#include <string.h>

#include "admin.pb-c.h"
#include "cli/admin/admin.h"
#include "proto/frame.h"
#include "proto/wire.h"

void cli_reply_drop(struct cli_reply *r)
{
    while (r->previous != NULL) {
        struct cli_reply *page = r->previous;
        r->previous = page->previous;
        message_drop(&page->arena);
        free(page);
    }
    free(r->rows);
    r->rows = NULL;
    message_drop(&r->arena);
    r->reply = NULL;
}

enum err cli_reply_join(struct cli_reply *all, struct cli_reply *page)
{
    Ringkeep__AdminReply *to = all->reply;
    const Ringkeep__AdminReply *from = page->reply;
    Ringkeep__AdminRow **rows = calloc(to->n_rows + from->n_rows + 1, sizeof(Ringkeep__AdminRow *));
    struct cli_reply *kept = malloc(sizeof *kept);
    if (rows == NULL || kept == NULL) {
        free(rows);
        free(kept);
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < to->n_rows; i++) {
        rows[i] = to->rows[i];
    }
    for (size_t i = 0; i < from->n_rows; i++) {
        rows[to->n_rows++] = from->rows[i];
    }
    free(all->rows);
    all->rows = to->rows = rows;
    *kept = (struct cli_reply){ .arena = page->arena, .previous = all->previous };
    all->previous = kept;
    *page = (struct cli_reply){ .arena = NULL };
    return ERR_OK;
}

const struct Ringkeep__AdminField *admin_socket_field(const struct cli_reply *r, const char *name)
{
    for (size_t i = 0; r->reply != NULL && i < r->reply->n_fields; i++) {
        if (strcmp(r->reply->fields[i]->name, name) == 0) {
            return r->reply->fields[i];
        }
    }
    return NULL;
}

uint64_t admin_socket_number(const struct cli_reply *r, const char *name)
{
    const Ringkeep__AdminField *f = admin_socket_field(r, name);
    if (f == NULL) {
        return 0;
    }
    return f->number;
}

const char *admin_socket_text(const struct cli_reply *r, const char *name)
{
    const Ringkeep__AdminField *f = admin_socket_field(r, name);
    if (f == NULL || f->text == NULL) {
        return "";
    }
    return f->text;
}

struct bytes admin_socket_data(const struct cli_reply *r, const char *name)
{
    const Ringkeep__AdminField *f = admin_socket_field(r, name);
    if (f != NULL && f->has_data) {
        return wire_bytes(f->data);
    }
    return bytes_of(NULL, 0);
}

enum err admin_reply_lacks(struct failure *f, const char *name)
{
    return failure_set(
        f, ERR_PROTOCOL,
        "the member's response lacks '%s': check that it runs the same release as this command",
        name);
}

enum err admin_reply_bytes(
    struct failure *f, const struct cli_reply *r, const char *name, uint8_t *out, size_t size)
{
    const Ringkeep__AdminField *field = admin_socket_field(r, name);
    if (field == NULL || !field->has_data || field->data.len != size) {
        return admin_reply_lacks(f, name);
    }
    memcpy(out, field->data.data, size);
    return ERR_OK;
}
