/* SPDX-License-Identifier: Apache-2.0 */
/* Joins the objects that a change restricts with their recent uses. */
#include "client/named/stopped.h"

#include <string.h>

#include "proto/loss.h"

enum err named_stopped_read(const struct record_store *s,
                            struct bytes stops,
                            struct client_uses *out)
{
    BUF_SCOPED ids = { 0 };
    const struct named_stop *all = (const void *)stops.data;
    for (size_t i = 0; i < stops.size / sizeof *all; i++) {
        TRY(buf_append(&ids, bytes_of(all[i].id, ID_SIZE), stops.size));
    }
    if (ids.size == 0) {
        return ERR_OK;
    }
    out->by_client = true;
    return client_uses_read(s->client, s->keyring_id, buf_bytes(&ids), out);
}

/* Whether an earlier object of the same version shows a recent use by this client. */
static bool is_repeated(const struct client_uses *uses,
                        const struct named_stop *all,
                        size_t at,
                        const char *client)
{
    for (size_t i = at, end = 0; i-- > 0 && all[i].version == all[at].version;) {
        for (size_t k = client_uses_rows(uses, all[i].id, &end); k < end; k++) {
            const struct client_use *use = &uses->row[k];
            if (loss_use_is_recent(use->last_s, uses->now_s) && strcmp(use->client, client) == 0) {
                return true;
            }
        }
    }
    return false;
}

void named_stopped_each(const struct client_uses *uses,
                        struct bytes stops,
                        named_stopped_cb *cb,
                        void *arg)
{
    const struct named_stop *all = (const void *)stops.data;
    for (size_t i = 0, end = 0; i < stops.size / sizeof *all; i++) {
        for (size_t k = client_uses_rows(uses, all[i].id, &end); k < end; k++) {
            const struct client_use *use = &uses->row[k];
            if (loss_use_is_recent(use->last_s, uses->now_s) &&
                !is_repeated(uses, all, i, use->client)) {
                cb(arg, &all[i], use->client[0] != '\0' ? use->client : NULL, use->last_s);
            }
        }
    }
}
