/* SPDX-License-Identifier: Apache-2.0 */
/* The source's thread for one transfer connection. It performs the handshake, asks the loop for
 * permission and a lease, copies the store at full speed, and streams the copy at the configured
 * rate. */
#include "cluster/transfer/serve.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/file.h"
#include "base/syserr.h"
#include "cluster/limits.h"
#include "peer.pb-c.h"

#define STOP_SLICE_MS 100
#define ANSWER_NAP_MS 2

/* -- permission -- */

enum err serve_set_error(struct serve *s, enum err e, const char *text)
{
    (void)snprintf(s->text, sizeof s->text, "%s", text);
    return e;
}

static bool is_known(const struct serve *s)
{
    for (unsigned i = 0; i < s->known_count; i++) {
        if (memcmp(s->known[i], s->hash, sizeof s->hash) == 0) {
            return true;
        }
    }
    return false;
}

/* Asks the loop for permission, once per connection, and polls for the decision. A running loop
 * always decides. */
static enum err ask_loop(struct serve *s)
{
    const struct timespec nap = { 0, ANSWER_NAP_MS * 1000000L };
    atomic_store(&s->answered, false);
    executor_complete(executor_thread_executor(s->thread), s->decide, s);
    while (!atomic_load(&s->answered)) {
        if (atomic_load(&s->stop)) {
            return ERR_CANCELLED;
        }
        (void)nanosleep(&nap, NULL);
    }
    return s->error;
}

/* -- the copy ------------------------------------------------------------------------------ */

static enum err hash_file(struct serve *s, const char *path)
{
    uint8_t *chunk = malloc(LIMIT_TRANSFER_CHUNK);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct digest *d = digest_begin();
    ssize_t n = -1;
    while (chunk != NULL && fd >= 0 && !atomic_load(&s->stop) &&
           (n = read(fd, chunk, LIMIT_TRANSFER_CHUNK)) > 0) {
        digest_add(d, bytes_of(chunk, (size_t)n));
    }
    digest_end(d, s->sha256);
    free(chunk);
    file_close(&fd);
    REQUIRE(n == 0, syserr("read %s", path));
    return ERR_OK;
}

void serve_drop_copy(struct serve *s)
{
    if (s->has_copy) {
        store_copy_drop(&s->copy);
        s->has_copy = false;
    }
}

static enum err make_copy(struct serve *s)
{
    const Ringkeep__TransferOpen *open = s->open;
    if (s->has_copy && s->copy.index >= open->state_index) {
        return ERR_OK;
    }
    serve_drop_copy(s);
    enum err e = store_copy_make(s->c->o.store, &s->copy);
    if (e != ERR_OK) {
        return serve_set_error(s, e,
                               e == ERR_FULL
                                   ? "the source's disk has no space for a copy of its state"
                                   : "the source could not copy its state");
    }
    e = hash_file(s, s->copy.path);
    if (e != ERR_OK) {
        store_copy_drop(&s->copy); /* the target would reject a copy with a wrong digest */
        return serve_set_error(s, e, "the source could not read its copy");
    }
    s->has_copy = true;
    s->copy_for = s->target.raft_id;
    return ERR_OK;
}

/* -- the stream ---------------------------------------------------------------------------- */

static enum err send_chunk(struct serve *s, uint32_t kind, struct bytes data)
{
    uint8_t head[TRANSFER_HEAD];
    put_u32(head, (uint32_t)data.size);
    put_u32(head + 4, kind);
    s->between_chunks = false;
    TRY(wire_send(s->wire, bytes_of(head, sizeof head)));
    TRY(wire_send(s->wire, data));
    s->between_chunks = true;
    return ERR_OK;
}

static uint64_t rate_of(const struct serve *s)
{
    const uint64_t rate = s->c->o.transfer_rate;
    if (rate != 0) {
        return rate;
    }
    return (uint64_t)LIMIT_TRANSFER_RATE;
}

/* Sizes chunks to at most 0.1 s of data, so that a low rate does not make the target time out. */
static size_t chunk_size(const struct serve *s)
{
    const uint64_t size = rate_of(s) / 10 + 1;
    if (size >= LIMIT_TRANSFER_CHUNK) {
        return LIMIT_TRANSFER_CHUNK;
    }
    return (size_t)size;
}

/* Sleeps until `sent` bytes are within the configured rate, or until the transfer is stopped. */
static void throttle(const struct serve *s, uint64_t since_ms, uint64_t sent)
{
    const uint64_t due_ms = since_ms + sent * 1000 / rate_of(s);
    while (!atomic_load(&s->stop) && clock_mono_ms(clock_system()) < due_ms) {
        const uint64_t left = due_ms - clock_mono_ms(clock_system());
        const struct timespec nap = { 0, (left < STOP_SLICE_MS ? (long)left + 1 : STOP_SLICE_MS) *
                                             999999L };
        (void)nanosleep(&nap, NULL);
    }
}

static enum err stream(struct serve *s, int fd, uint64_t offset)
{
    uint8_t *chunk = malloc(LIMIT_TRANSFER_CHUNK);
    const uint64_t since = clock_mono_ms(clock_system()), first = offset;
    enum err e = chunk != NULL ? ERR_OK : ERR_NOMEM;
    while (e == ERR_OK && offset < s->copy.size) {
        const ssize_t n = pread(fd, chunk, chunk_size(s), (off_t)offset);
        if (n > 0) {
            e = send_chunk(s, TRANSFER_DATA, bytes_of(chunk, (size_t)n));
        } else {
            e = syserr("read %s", s->copy.path);
        }
        if (n > 0) {
            offset += (uint64_t)n;
        }
        atomic_store(&s->sent, offset);
        throttle(s, since, offset - first);
        if (e == ERR_OK && atomic_load(&s->stop)) {
            e = ERR_CANCELLED;
        }
    }
    free(chunk);
    return e;
}

static enum err send_rest(struct serve *s, uint64_t offset)
{
    uint8_t answer = 0;
    const int fd = open(s->copy.path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return syserr("open %s", s->copy.path);
    }
    const enum err e = stream(s, fd, offset);
    (void)close(fd);
    TRY(e);
    TRY(send_chunk(s, TRANSFER_END, bytes_of(NULL, 0)));
    wire_set_next_timeout(s->wire, LIMIT_TRANSFER_MS);
    TRY(wire_receive(s->wire, &answer, 1));
    s->complete = answer == TRANSFER_TAKEN;
    return ERR_OK;
}

static enum err offer(struct serve *s, enum err e, uint64_t offset)
{
    Ringkeep__TransferOffer o = RINGKEEP__TRANSFER_OFFER__INIT;
    o.error = (uint32_t)e;
    o.text = s->text;
    if (e == ERR_OK) {
        o.has_index = o.has_size = o.has_sha256 = o.has_offset = 1;
        o.index = s->copy.index;
        o.size = s->copy.size;
        o.offset = offset;
        o.sha256.data = s->sha256;
        o.sha256.len = sizeof s->sha256;
    }
    return wire_send_frame(s->wire, FRAME_TRANSFER_OPEN | FRAME_REPLY, &o);
}

static uint64_t offset_for(const struct serve *s)
{
    const Ringkeep__TransferOpen *o = s->open;
    const bool same = o->has_sha256 && o->has_offset && o->sha256.len == sizeof s->sha256 &&
                      memcmp(o->sha256.data, s->sha256, sizeof s->sha256) == 0;
    if (same && o->offset <= s->copy.size) {
        return o->offset;
    }
    return 0;
}

static enum err serve_open(struct serve *s)
{
    enum err e = ask_loop(s);
    if (e == ERR_OK) {
        e = make_copy(s);
    }
    if (e != ERR_OK) {
        REQUIRE(offer(s, e, 0) == ERR_OK, ERR_UNREACHABLE);
        return e;
    }
    const uint64_t offset = offset_for(s);
    atomic_store(&s->size, s->copy.size);
    atomic_store(&s->sent, offset);
    TRY(offer(s, ERR_OK, offset));
    return send_rest(s, offset);
}

static enum err serve_wire(struct serve *s)
{
    struct frame f;
    void *message = NULL;
    if (!is_known(s)) {
        return serve_set_error(s, ERR_IDENTITY, "the key belongs to no member");
    }
    atomic_store(&s->authenticated, true);
    TRY(wire_receive_frame(s->wire, &f));
    if (f.type != FRAME_TRANSFER_OPEN) {
        return serve_set_error(s, ERR_PROTOCOL, "expected a transfer message");
    }
    TRY(message_unpack_lenient(&ringkeep__transfer_open__descriptor, f.payload, &s->arena,
                               &message));
    s->open = message;
    return serve_open(s);
}

void serve_run(void *serve)
{
    struct serve *s = serve;
    s->error = wire_open(s->fd, s->c->tls_peer_server, &s->stop, s->hash, &s->wire);
    if (s->error == ERR_OK) {
        s->error = serve_wire(s);
    }
    if (atomic_load(&s->spent) && s->between_chunks) {
        (void)send_chunk(s, TRANSFER_GIVEN_UP, bytes_of_text(s->text));
    }
    wire_close(s->wire);
    s->wire = NULL;
}
