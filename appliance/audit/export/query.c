/* SPDX-License-Identifier: Apache-2.0 */
/* Sends and answers queries about a member's audit log (query.h). */
#include "appliance/audit/export/query.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "appliance/limits.h"
#include "appliance/audit/export/export.h"
#include "appliance/audit/export/heads.h"
#include "appliance/state/load.h"
#include "base/syserr.h"
#include "proto/frame.h"

#include <peer.pb-c.h>

#define CHUNK 65536u
#define FILE_NAME 256u

static enum err pack(const ProtobufCMessage *message, struct buf *out)
{
    uint8_t *at = NULL;
    const size_t size = protobuf_c_message_get_packed_size(message);
    TRY(buf_reserve(out, size + 1, LIMIT_FRAME_ADMIN, &at));
    out->size += protobuf_c_message_pack(message, at);
    return ERR_OK;
}

/* Finds the exported file named `wanted`, or the first file if that is NULL, and its successor. */
static enum err find_file(const struct appliance *a,
                          const char *wanted,
                          char name[FILE_NAME],
                          char next[FILE_NAME])
{
    char **names = NULL;
    size_t count = 0, at = 0;
    TRY(audit_export_list(a->settings->audit, &names, &count));
    while (at < count && wanted != NULL && strcmp(names[at], wanted) != 0) {
        at++;
    }
    const enum err e = at < count ? ERR_OK : ERR_NOTFOUND;
    (void)snprintf(name, FILE_NAME, "%s", at < count ? names[at] : "");
    (void)snprintf(next, FILE_NAME, "%s", at + 1 < count ? names[at + 1] : "");
    for (size_t i = 0; i < count; i++) {
        free(names[i]);
    }
    free(names);
    return e;
}

/* Returns how much of a file may be read. The file being written is served up to its last seal. */
static uint64_t readable_size(const struct appliance *a, const char *path)
{
    const struct audit_export_status *f = NULL;
    if (a->audit != NULL) {
        f = audit_export_status(a->audit);
    }
    if (f != NULL && strcmp(f->file, path) == 0) {
        return f->sealed_size;
    }
    return UINT64_MAX;
}

static enum err serve_read(const struct appliance *a,
                           const Ringkeep__AuditQuery *q,
                           struct buf *out)
{
    static uint8_t chunk[CHUNK];
    Ringkeep__AuditAnswer answer = RINGKEEP__AUDIT_ANSWER__INIT;
    char name[FILE_NAME], next[FILE_NAME], path[SETTINGS_PATH + FILE_NAME + 4];
    TRY(find_file(a, q->file, name, next));
    (void)snprintf(path, sizeof path, "%s/%s", a->settings->audit, name);
    const int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        return syserr("open %s", path);
    }
    const uint64_t readable = readable_size(a, path),
                   left = readable > q->offset ? readable - q->offset : 0;
    const ssize_t size = pread(fd, chunk, left < CHUNK ? (size_t)left : CHUNK, (off_t)q->offset);
    enum err e = ERR_OK;
    if (size < 0) {
        e = syserr("read %s", path);
    }
    (void)close(fd);
    TRY(e);
    answer.file = size > 0 ? name : next;
    answer.has_offset = answer.has_text = 1;
    answer.offset = size > 0 ? q->offset + (uint64_t)size : 0;
    answer.text = (ProtobufCBinaryData){ (size_t)size, chunk };
    return pack(&answer.base, out);
}

static enum err serve_refresh(struct appliance *a, const Ringkeep__AuditQuery *q, struct buf *out)
{
    Ringkeep__AuditAnswer answer = RINGKEEP__AUDIT_ANSWER__INIT;
    enum err result = ERR_OK;
    if (a->heads == NULL) {
        return ERR_BUSY;
    }
    answer.has_ticket = answer.has_pending = 1;
    if (q->ticket != 0) {
        answer.ticket = q->ticket;
    } else {
        answer.ticket = audit_heads_refresh(a->heads);
    }
    answer.pending = !audit_heads_refreshed(a->heads, answer.ticket, &result);
    if (answer.pending || result == ERR_OK) {
        return pack(&answer.base, out);
    }
    return result;
}

enum err audit_query_serve(void *appliance, struct bytes query, struct buf *answer)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    TRY(message_unpack(&ringkeep__audit_query__descriptor, query, &arena, &message));
    const Ringkeep__AuditQuery *q = message;
    if (q->load) {
        return load_encode(((const struct appliance *)appliance)->counts, answer);
    }
    if (q->purge != NULL) {
        struct appliance *a = appliance;
        return a->serve_holders == NULL ? ERR_BUSY : a->serve_holders(a, q->purge, answer);
    }
    if (q->relayed != NULL) {
        struct appliance *a = appliance;
        return a->serve_relayed == NULL ? ERR_BUSY : a->serve_relayed(a, q, answer);
    }
    if (q->refresh) {
        return serve_refresh(appliance, q, answer);
    }
    return serve_read(appliance, q, answer);
}

void audit_query_send(struct appliance *a,
                      uint64_t raft_id,
                      const struct Ringkeep__AuditQuery *q,
                      cluster_answer_cb cb,
                      void *arg)
{
    BUF_SCOPED query = { 0 };
    BUF_SCOPED answer = { 0 };
    enum err e = pack(&q->base, &query);
    if (e == ERR_OK && raft_id != 0) {
        e = cluster_query(a->cluster, raft_id, buf_bytes(&query),
                          q->load ? LIMIT_LOAD_QUERY_MS : LIMIT_AUDIT_QUERY_MS, cb, arg);
        if (e == ERR_OK) {
            return;
        }
    } else if (e == ERR_OK) {
        e = audit_query_serve(a, buf_bytes(&query), &answer);
    }
    cb(arg, e, buf_bytes(&answer));
}
