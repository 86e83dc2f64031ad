/* SPDX-License-Identifier: Apache-2.0 */
/* The target's side of a state transfer. A thread connects to the source, writes the data into a
 * staged store, and resumes after a broken connection. It verifies the file's digest and then every
 * row before the replica receives the store. A fetch belongs to the loop while it is idle and to
 * its thread while it is busy; `stop`, `received` and `size` are shared. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/executor_thread.h"
#include "base/log.h"
#include "base/syserr.h"
#include "cluster/limits.h"
#include "cluster/link/wire.h"
#include "cluster/transfer/internal.h"
#include "peer.pb-c.h"

#define ATTEMPTS 20u /* maximum consecutive connections without progress */
#define PAUSE_MS 500u
#define PROGRESS_LOG_MS 2000u

struct fetch {
    struct cluster *c;
    struct executor_thread *thread;
    bool busy;
    unsigned failures; /* failed fetches; selects the next source */
    _Atomic bool stop;
    _Atomic uint64_t received, size;

    /* Set by the loop before the job. */
    struct directory_row source;
    char address[LIMIT_ADDRESS];
    uint64_t state_index;
    struct buf hello; /* our packed PeerHello */

    /* Owned by the thread while the job runs. */
    struct wire *wire;
    int fd;
    struct digest *sha;
    uint8_t sha256[DIGEST_SIZE];
    uint64_t index, logged_ms;
    struct store_staged *staged;
    enum err error;
    char text[CLUSTER_TEXT];

    char last_text[CLUSTER_TEXT + LIMIT_NAME + 8u]; /* why the last fetch failed; loop only */
};

static enum err set_error(struct fetch *f, enum err e, const char *text)
{
    (void)snprintf(f->text, sizeof f->text, "%s", text);
    return e;
}

/* -- the thread: the file ---------------------------------------------------------------- */

static void drop_file(struct fetch *f)
{
    if (f->fd >= 0) {
        (void)close(f->fd);
        f->fd = -1;
    }
    digest_drop(f->sha);
    f->sha = NULL;
    store_stage_drop(f->staged);
    f->staged = NULL;
    atomic_store(&f->received, 0);
}

static enum err open_file(struct fetch *f, uint64_t size)
{
    drop_file(f);
    const enum err e = store_stage_begin(f->c->o.store, size, &f->staged);
    if (e != ERR_OK) {
        return set_error(
            f, e, e == ERR_FULL ? "this member's disk has no space for the state" : syserr_text(e));
    }
    f->fd = open(store_stage_path(f->staged), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    f->sha = digest_begin();
    if (f->fd >= 0) {
        return ERR_OK;
    }
    return set_error(f, ERR_IO, syserr_text(syserr("create %s", store_stage_path(f->staged))));
}

static enum err write_chunk(struct fetch *f, struct bytes data)
{
    digest_add(f->sha, data);
    while (data.size > 0) {
        const ssize_t n = write(f->fd, data.data, data.size);
        if (n <= 0) {
            return set_error(f, ERR_IO,
                             syserr_text(syserr("write %s", store_stage_path(f->staged))));
        }
        atomic_fetch_add(&f->received, (uint64_t)n);
        data = bytes_of(data.data + n, data.size - (size_t)n);
    }
    return ERR_OK;
}

/* -- the thread: one connection ------------------------------------------------------------ */

static enum err send_open(struct fetch *f)
{
    Ringkeep__TransferOpen o = RINGKEEP__TRANSFER_OPEN__INIT;
    MESSAGE_SCOPED *arena = NULL;
    void *hello = NULL;
    TRY(message_unpack_lenient(&ringkeep__peer_hello__descriptor, buf_bytes(&f->hello), &arena,
                               &hello));
    o.hello = hello;
    o.state_index = f->state_index;
    if (f->staged != NULL) {
        o.has_sha256 = o.has_offset = 1;
        o.sha256.data = f->sha256;
        o.sha256.len = sizeof f->sha256;
        o.offset = atomic_load(&f->received);
    }
    return wire_send_frame(f->wire, FRAME_TRANSFER_OPEN, &o);
}

static enum err take_offer(struct fetch *f, const Ringkeep__TransferOffer *o)
{
    if (o->error != ERR_OK) {
        return set_error(f, err_from_wire(o->error), o->text != NULL ? o->text : "refused");
    }
    if (!o->has_index || !o->has_size || !o->has_offset || !o->has_sha256 ||
        o->sha256.len != sizeof f->sha256 || o->offset > o->size || o->index < f->state_index) {
        return set_error(f, ERR_PROTOCOL, "invalid transfer offer");
    }
    const bool resumes = f->staged != NULL && o->offset == atomic_load(&f->received) &&
                         memcmp(o->sha256.data, f->sha256, sizeof f->sha256) == 0;
    if (!resumes) {
        if (o->offset != 0) {
            return set_error(f, ERR_PROTOCOL, "the transfer offer starts at an unexpected offset");
        }
        TRY(open_file(f, o->size));
    }
    memcpy(f->sha256, o->sha256.data, sizeof f->sha256);
    f->index = o->index;
    atomic_store(&f->size, o->size);
    return ERR_OK;
}

static enum err receive_offer(struct fetch *f)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    struct frame answer;
    wire_set_next_timeout(f->wire, LIMIT_TRANSFER_COPY_MS);
    TRY(wire_receive_frame(f->wire, &answer));
    if (answer.type != (FRAME_TRANSFER_OPEN | FRAME_REPLY)) {
        return set_error(f, ERR_PROTOCOL, "expected a transfer offer");
    }
    TRY(message_unpack_lenient(&ringkeep__transfer_offer__descriptor, answer.payload, &arena,
                               &message));
    return take_offer(f, message);
}

static void log_progress(struct fetch *f)
{
    const uint64_t now = clock_mono_ms(clock_system());
    if (now - f->logged_ms >= PROGRESS_LOG_MS) {
        f->logged_ms = now;
        log_info("fetching the state from %s: %llu of %llu MiB", f->source.name,
                 (unsigned long long)(atomic_load(&f->received) >> 20),
                 (unsigned long long)(atomic_load(&f->size) >> 20));
    }
}

static enum err take_end(struct fetch *f)
{
    uint8_t sha256[DIGEST_SIZE];
    const uint8_t taken = TRANSFER_TAKEN;
    digest_end(f->sha, sha256);
    f->sha = NULL;
    if (atomic_load(&f->received) != atomic_load(&f->size) ||
        memcmp(sha256, f->sha256, sizeof sha256) != 0) {
        drop_file(f);
        return set_error(f, ERR_CORRUPT, "the received file does not match the offer");
    }
    const enum err reported = wire_send(f->wire, bytes_of(&taken, 1));
    (void)reported; /* on failure, the source merely keeps its copy a little longer */
    return ERR_OK;
}

static enum err receive_chunks(struct fetch *f, uint8_t *chunk)
{
    for (;;) {
        uint8_t head[TRANSFER_HEAD];
        TRY(wire_receive(f->wire, head, sizeof head));
        const uint32_t size = get_u32(head), kind = get_u32(head + 4);
        if (size > LIMIT_TRANSFER_CHUNK ||
            (kind == TRANSFER_DATA && size > atomic_load(&f->size) - atomic_load(&f->received))) {
            return set_error(f, ERR_PROTOCOL, "a chunk is too large");
        }
        TRY(wire_receive(f->wire, chunk, size));
        if (kind == TRANSFER_END) {
            return take_end(f);
        }
        if (kind != TRANSFER_DATA) {
            (void)snprintf(f->text, sizeof f->text, "%.*s", (int)size, (const char *)chunk);
            if (kind == TRANSFER_GIVEN_UP) {
                return ERR_FULL;
            }
            return ERR_PROTOCOL;
        }
        TRY(write_chunk(f, bytes_of(chunk, size)));
        log_progress(f);
    }
}

static enum err use_wire(struct fetch *f)
{
    uint8_t *chunk = malloc(LIMIT_TRANSFER_CHUNK);
    enum err e = chunk != NULL ? ERR_OK : ERR_NOMEM;
    if (e == ERR_OK) {
        e = send_open(f);
    }
    if (e == ERR_OK) {
        e = receive_offer(f);
    }
    if (e == ERR_OK) {
        e = receive_chunks(f, chunk);
    }
    free(chunk);
    return e;
}

/* Connects f->wire to this address, and verifies that the peer has the source's key. */
static enum err open_wire(struct fetch *f, const struct sockaddr_storage *at)
{
    uint8_t hash[X509_SPKI_HASH];
    int fd = -1;
    f->text[0] = '\0';
    TRY(wire_connect(at, &f->stop, &fd));
    TRY(wire_open(fd, f->c->tls_peer_client, &f->stop, hash, &f->wire));
    if (memcmp(hash, f->source.spki_hash, sizeof hash) != 0) {
        wire_close(f->wire);
        f->wire = NULL;
        return set_error(f, ERR_IDENTITY, "the source's key does not belong to the member");
    }
    return ERR_OK;
}

static enum err fetch_once(struct fetch *f)
{
    struct lookup_result found;
    enum err e = wire_resolve(f->address, &f->stop, &found);
    if (e != ERR_OK) {
        return set_error(f, e, found.error);
    }
    e = ERR_UNREACHABLE;
    for (unsigned i = 0; i < found.count && e != ERR_OK && e != ERR_CANCELLED; i++) {
        e = open_wire(f, &found.address[i]);
    }
    TRY(e);
    e = use_wire(f);
    wire_close(f->wire);
    f->wire = NULL;
    return e;
}

/* -- the thread: retries and verification -- */

static bool is_retryable(enum err e)
{
    return e == ERR_UNREACHABLE || e == ERR_TIMEOUT || e == ERR_TLS || e == ERR_BUSY;
}

static void pause_a_while(const struct fetch *f)
{
    for (unsigned i = 0; i < PAUSE_MS / 50 && !atomic_load(&f->stop); i++) {
        const struct timespec nap = { 0, 50000000L };
        (void)nanosleep(&nap, NULL);
    }
}

static enum err fetch_all(struct fetch *f)
{
    enum err e = ERR_UNREACHABLE;
    for (unsigned left = ATTEMPTS; left > 0 && !atomic_load(&f->stop); left--) {
        const uint64_t before = atomic_load(&f->received);
        e = fetch_once(f);
        if (!is_retryable(e)) {
            return e;
        }
        if (atomic_load(&f->received) > before) {
            left = ATTEMPTS;
        }
        /* No data has arrived yet, so give up and let another source be tried. */
        if (f->staged == NULL && e != ERR_BUSY) {
            return e;
        }
        pause_a_while(f);
    }
    REQUIRE(!atomic_load(&f->stop), ERR_CANCELLED);
    return e;
}

static void run(void *arg)
{
    struct fetch *f = arg;
    f->error = fetch_all(f);
    if (f->fd >= 0) {
        (void)close(f->fd);
        f->fd = -1;
    }
    if (f->error == ERR_OK) {
        log_info("received the state from %s; verifying it", f->source.name);
        f->error = store_stage_check(f->staged, f->text, sizeof f->text);
    }
    if (f->error == ERR_OK && store_stage_index(f->staged) != f->index) {
        f->error = set_error(f, ERR_CORRUPT, "the state's index does not match the offer");
    }
    if (f->error != ERR_OK) {
        drop_file(f);
    }
}

/* -- the loop ------------------------------------------------------------------------------ */

static void on_done(void *arg)
{
    struct fetch *f = arg;
    struct cluster *c = f->c;
    struct store_staged *staged = f->staged;
    f->busy = false;
    f->staged = NULL;
    f->last_text[0] = '\0';
    if (f->error != ERR_OK) {
        f->failures++;
        (void)snprintf(f->last_text, sizeof f->last_text, "%s: %s", f->source.name,
                       f->text[0] != '\0' ? f->text : err_text(f->error));
        if (!c->stopped) {
            log_warn("the state could not be fetched from %s", f->last_text);
        }
    }
    replica_fetched(c->replica, f->error, staged);
}

/* Picks the member that offered the snapshot or, after every other failure, another sound one. */
static const struct directory_row *choose_source(const struct fetch *f, uint64_t source)
{
    struct cluster *c = f->c;
    const struct directory *d = &c->directory;
    for (unsigned i = 0; f->failures % 2 == 1 && i < d->count; i++) {
        const struct directory_row *row = &d->row[(f->failures / 2 + i) % d->count];
        if (row->raft_id != source && peer_is_up(c, row->raft_id) &&
            peer_find(c, row->raft_id)->store == CLUSTER_STORE_SOUND) {
            return row;
        }
    }
    return directory_by_raft_id(d, source);
}

static enum err prepare(struct fetch *f, uint64_t source, const struct replica_manifest *m)
{
    struct cluster *c = f->c;
    Ringkeep__PeerHello hello = RINGKEEP__PEER_HELLO__INIT;
    cluster_refresh(c);
    const struct directory_row *row = choose_source(f, source);
    if (row == NULL || row->raft_id == c->self.raft_id) {
        return ERR_NOTFOUND;
    }
    if (memcmp(m->cluster_id, c->self.cluster_id, ID_SIZE) != 0) {
        return ERR_INCARNATION; /* the source checks the recovery epoch in our hello */
    }
    f->source = *row;
    f->state_index = m->state_index;
    TRY(wire_next_port(row->peer_address, f->address));
    greet_fill(c, false, &hello);
    buf_clear(&f->hello);
    return message_pack(&f->hello, &hello, LIMIT_FRAME_UNAUTHENTICATED);
}

/* The job of a fetch that could not start, so that the replica still gets the error
 * asynchronously. */
static void run_nothing(void *arg)
{
    struct fetch *f = arg;
    (void)set_error(f, f->error, err_text(f->error));
}

enum err fetch_open(struct cluster *c)
{
    struct fetch *f = calloc(1, sizeof *f);
    if (f == NULL) {
        return ERR_NOMEM;
    }
    f->c = c;
    f->fd = -1;
    const enum err e = executor_thread_open(c->o.loop, 1, &f->thread);
    if (e != ERR_OK) {
        free(f);
        return e;
    }
    c->transfer->fetch = f;
    return ERR_OK;
}

void fetch_begin(struct cluster *c, uint64_t source_raft_id, const struct replica_manifest *m)
{
    struct fetch *f = c->transfer->fetch;
    f->error = prepare(f, source_raft_id, m);
    atomic_store(&f->stop, c->stopped);
    atomic_store(&f->received, 0);
    atomic_store(&f->size, 0);
    f->logged_ms = 0;
    const executor_work_cb work = f->error == ERR_OK ? run : run_nothing;
    if (executor_post(executor_thread_executor(f->thread), work, on_done, f) != ERR_OK) {
        c->o.fatal(c->o.arg, "cannot fetch the state: out of memory");
    }
    f->busy = true;
    log_info("%s: fetching the state from %s",
             store_is_damaged(c->o.store)
                 ? "this member's state is damaged"
                 : "this member lacks entries that were compacted from the log",
             f->source.name);
}

/* Cancels the fetch if its source is no longer a member. */
void fetch_sync(struct cluster *c)
{
    struct fetch *f = c->transfer->fetch;
    if (f != NULL && f->busy && directory_by_hash(&c->directory, f->source.spki_hash) == NULL) {
        atomic_store(&f->stop, true);
    }
}

void fetch_stop(struct cluster *c)
{
    struct fetch *f = c->transfer->fetch;
    if (f == NULL) {
        return;
    }
    atomic_store(&f->stop, true);
    executor_thread_close(f->thread);
    drop_file(f);
    buf_drop(&f->hello);
    free(f);
    c->transfer->fetch = NULL;
}

void fetch_status(const struct cluster *c, struct cluster_transfer *out)
{
    const struct fetch *f = c->transfer->fetch;
    if (f != NULL) {
        out->fetching = f->busy;
        out->received = atomic_load(&f->received);
        out->size = atomic_load(&f->size);
        (void)snprintf(out->text, sizeof out->text, "%s", f->last_text);
    }
}
