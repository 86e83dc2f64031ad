/* SPDX-License-Identifier: Apache-2.0 */
/* The file is a Reply, as a member sends it: the slots, cluster_id, and the client's key hash in
 * `data`. That field is encoded last, so a truncated file is refused. A slot has only its number,
 * id and label. */
#include "client/link/slots.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "base/syserr.h"
#include "client.pb-c.h"
#include "client/base/owned_file.h"
#include "client/base/text.h"
#include "proto/client_files.h"
#include "proto/wire.h"

#define SLOTS_PATH (CLIENT_PATH + sizeof CLIENT_SLOTS_SUFFIX)

static bool slot_ok(const Ringkeep__SlotRow *row)
{
    return row->keyring_id.len == ID_SIZE && strlen(row->label) <= LIMIT_LABEL &&
           row->slot < LIMIT_CLUSTER_SLOTS;
}

static void fill_slot(const struct ringkeep_client *c,
                      const Ringkeep__SlotRow *row,
                      struct ringkeep_slot *out)
{
    memset(out, 0, sizeof(*out));
    out->slot = (uint64_t)c->index_of_cluster * LIMIT_CLUSTER_SLOTS + row->slot;
    memcpy(out->keyring_id, row->keyring_id.data, ID_SIZE);
    (void)snprintf(out->label, sizeof(out->label), "%s", row->label);
    out->active = row->active;
    out->strict = row->strict;
}

enum err client_slots_take(const struct ringkeep_client *c,
                           const Ringkeep__Reply *reply,
                           struct client_slots *list)
{
    for (size_t i = 0; i < reply->n_slots; i++) {
        REQUIRE(slot_ok(reply->slots[i]) && list->count < LIMIT_ASSIGNMENTS_PER_CLIENT,
                ERR_PROTOCOL);
        fill_slot(c, reply->slots[i], &list->slot[list->count++]);
    }
    return ERR_OK;
}

static enum err read_saved(const char *state, char path[SLOTS_PATH], struct buf *out)
{
    (void)snprintf(path, SLOTS_PATH, "%s" CLIENT_SLOTS_SUFFIX, state);
    FD_SCOPED fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    REQUIRE(fd >= 0, ERR_NOTFOUND);
    return buf_read(out, fd, LIMIT_SLOTS_FILE);
}

enum err client_slots_load(const struct ringkeep_client *c, struct client_slots *list)
{
    char path[SLOTS_PATH];
    BUF_SCOPED content = { 0 };
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    TRY(read_saved(c->config.state, path, &content));
    TRY(message_unpack_lenient(&ringkeep__reply__descriptor, buf_bytes(&content), &arena,
                               &message));
    const Ringkeep__Reply *saved = message;
    REQUIRE(bytes_equal(wire_bytes(saved->cluster_id), bytes_of(c->config.cluster_id, ID_SIZE)) &&
                bytes_equal(wire_bytes(saved->data), bytes_of(c->spki_hash, X509_SPKI_HASH)),
            ERR_IDENTITY);
    return client_slots_take(c, saved, list);
}

static enum err encode(const uint8_t cluster_id[ID_SIZE],
                       const uint8_t spki_hash[X509_SPKI_HASH],
                       const struct client_slots *list,
                       struct buf *out)
{
    Ringkeep__Reply m = RINGKEEP__REPLY__INIT;
    struct {
        Ringkeep__SlotRow row[LIMIT_ASSIGNMENTS_PER_CLIENT], *pointer[LIMIT_ASSIGNMENTS_PER_CLIENT];
    } *rows = malloc(sizeof *rows);
    REQUIRE(rows != NULL, ERR_NOMEM);
    for (size_t i = 0; i < list->count; i++) {
        Ringkeep__SlotRow *row = &rows->row[i];
        ringkeep__slot_row__init(row);
        row->slot = list->slot[i].slot % LIMIT_CLUSTER_SLOTS;
        row->keyring_id = wire_array(list->slot[i].keyring_id, ID_SIZE);
        row->label = list->slot[i].label;
        rows->pointer[i] = row;
    }
    m.n_slots = list->count;
    m.slots = rows->pointer;
    m.has_cluster_id = m.has_data = 1;
    m.cluster_id = wire_array(cluster_id, ID_SIZE);
    m.data = wire_array(spki_hash, X509_SPKI_HASH);
    const enum err e = message_pack(out, &m, LIMIT_SLOTS_FILE);
    free(rows);
    return e;
}

enum err client_slots_write(const char *state,
                            const uint8_t cluster_id[ID_SIZE],
                            const uint8_t spki_hash[X509_SPKI_HASH],
                            const struct client_slots *list)
{
    char path[SLOTS_PATH];
    BUF_SCOPED content = { 0 }, old = { 0 };
    REQUIRE(strlen(state) < CLIENT_PATH, ERR_TOO_LARGE);
    TRY(encode(cluster_id, spki_hash, list, &content));
    if (read_saved(state, path, &old) == ERR_OK &&
        bytes_equal(buf_bytes(&old), buf_bytes(&content))) {
        return ERR_OK;
    }
    return owned_file_save(path, buf_bytes(&content), 0644, OWNED_NO_SYNC);
}

void client_slots_save(const struct ringkeep_client *c, const struct client_slots *list)
{
    /* Unless `state` names a state file, it may point anywhere. */
    if (c->read_only || !c->have_first_pins) {
        return;
    }
    const enum err e =
        client_slots_write(c->config.state, c->config.cluster_id, c->spki_hash, list);
    if (e != ERR_OK) {
        client_debug("%s", syserr_text(e));
    }
}
