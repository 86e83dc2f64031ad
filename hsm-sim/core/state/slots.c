/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the core's state in two files, and reads the newer one back. Every change is written to
 * one file and then to the other, so that a crash leaves one intact, and the loss of either loses
 * nothing that was acknowledged.
 *
 * Every login is counted on disk, and a state with many keyrings has megabytes. So a large slot is
 * followed in its file by a journal, and the next slot is written once the journal is as large as
 * the slot. The journal begins on a new page and each entry has its own sector, so that a torn
 * write damages nothing older. An entry is sealed like its slot and under the same sequence number,
 * which makes the remains of earlier journals invalid. Key manager thread only. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/crypt/digest.h"
#include "base/syserr.h"
#include "hsm-sim/core/state/state.h"

#define PAGE 4096u
#define SECTOR 512u
#define SEALED_ENTRY (SMK_SLOT_OVERHEAD + KEYMGR_ENTRY)

_Static_assert(SEALED_ENTRY <= SECTOR, "an entry fits its sector");

static size_t entry_offset(const struct keymgr_slots *slots, uint32_t index)
{
    return (slots->size + PAGE - 1) / PAGE * PAGE + (size_t)index * SECTOR;
}

/* Extends the hash chain over a file's sealed entries, which is much cheaper to check than they. */
static void add_to_chain(uint8_t chain[DIGEST_SIZE], struct bytes sealed)
{
    uint8_t next[DIGEST_SIZE];
    const struct bytes parts[] = { bytes_of(chain, DIGEST_SIZE), sealed };
    digest_sha256(parts, 2, next);
    memcpy(chain, next, sizeof next);
}

/* -- reading -- */

static enum err read_file(int fd, struct buf *out)
{
    uint8_t *at = NULL;
    ssize_t got = 0;
    do {
        TRY(buf_reserve(out, 65536, (size_t)2 * SMK_SLOT_MAX, &at));
        got = pread(fd, at, 65536, (off_t)out->size);
        if (got < 0 && errno != EINTR) {
            return syserr("read core/state.*");
        }
        if (got > 0) {
            out->size += (size_t)got;
        }
    } while (got != 0);
    return ERR_OK;
}

static enum err unseal(const struct keymgr_slots *slots,
                       const uint8_t core_id[ID_SIZE],
                       struct bytes sealed,
                       uint64_t *sequence,
                       struct secret *body)
{
    uint8_t stk[CRYPT_KEY];
    TRY(smk_state_key(slots->mtk, core_id, stk));
    const enum err e = smk_slot_open(sealed, stk, core_id, sequence, body);
    bytes_wipe(stk, sizeof stk);
    return e;
}

/* Whether the error says nothing about the file or its disk. */
static bool is_local(enum err e)
{
    return e == ERR_NOMEM || e == ERR_CRYPTO;
}

struct slot_file {
    enum err error; /* why the slot does not open */
    struct buf content;
    struct secret body;
    uint8_t core_id[ID_SIZE];
    uint64_t sequence;
    uint32_t entries; /* valid journal entries that were read */
    bool has_bad_entry;
};
struct slot_files {
    struct slot_file file[2];
};
#define SLOT_FILES_SCOPED __attribute__((cleanup(drop_files))) struct slot_files

static void drop_files(struct slot_files *both)
{
    for (unsigned i = 0; i < 2; i++) {
        buf_drop(&both->file[i].content);
        secret_drop(&both->file[i].body);
    }
}

static enum err open_slot(const struct keymgr_slots *slots, unsigned file, struct slot_file *out)
{
    TRY(read_file(slots->fd[file], &out->content));
    const struct bytes slot = smk_slot_of_file(buf_bytes(&out->content));
    TRY(smk_slot_core_id(slot, out->core_id));
    TRY(unseal(slots, out->core_id, slot, &out->sequence, &out->body));
    REQUIRE(smk_slot_file(out->sequence) == file, ERR_CORRUPT);
    return ERR_OK;
}

static enum err open_slots(const struct keymgr_slots *slots, struct slot_files *out)
{
    for (unsigned i = 0; i < 2; i++) {
        out->file[i].error = open_slot(slots, i, &out->file[i]);
        REQUIRE(!is_local(out->file[i].error), out->file[i].error);
    }
    return ERR_OK;
}

/* Finds the valid slot with the higher sequence number. */
static enum err find_newer(const struct slot_files *both, unsigned *out)
{
    const struct slot_file *f = both->file;
    if (f[0].error != ERR_OK && f[1].error != ERR_OK) {
        REQUIRE(f[0].error != ERR_IO && f[1].error != ERR_IO, ERR_IO);
        if (f[0].content.size == 0 && f[1].content.size == 0) {
            return ERR_NOTFOUND;
        }
        return ERR_CORRUPT;
    }
    *out = f[0].error != ERR_OK || (f[1].error == ERR_OK && f[1].sequence > f[0].sequence);
    return ERR_OK;
}

static bool reaches_entry(const struct keymgr_slots *slots,
                          const struct slot_file *f,
                          uint32_t index)
{
    return f != NULL && f->content.size > entry_offset(slots, index);
}

static void hash_journal(const struct keymgr_slots *slots,
                         const struct slot_file *f,
                         uint8_t chain[DIGEST_SIZE])
{
    memset(chain, 0, DIGEST_SIZE);
    for (uint32_t i = 0; reaches_entry(slots, f, i); i++) {
        const size_t at = entry_offset(slots, i), left = f->content.size - at;
        add_to_chain(chain,
                     bytes_of(f->content.data + at, left < SEALED_ENTRY ? left : SEALED_ENTRY));
    }
}

/* Applies the entry to s, unless that is NULL. ERR_NOTFOUND: there is no valid entry. */
static enum err read_entry(const struct keymgr_slots *slots,
                           const struct slot_file *f,
                           uint32_t index,
                           struct keymgr_state *s)
{
    SECRET_SCOPED entry = { 0 };
    uint64_t sequence = 0;
    const size_t at = entry_offset(slots, index);
    REQUIRE(at + SEALED_ENTRY <= f->content.size, ERR_NOTFOUND);
    const struct bytes sealed = bytes_of(f->content.data + at, SEALED_ENTRY);
    const enum err e = unseal(slots, f->core_id, sealed, &sequence, &entry);
    REQUIRE(!is_local(e), e);
    REQUIRE(e == ERR_OK && sequence == f->sequence, ERR_NOTFOUND);
    if (s == NULL) {
        return ERR_OK;
    }
    return keymgr_entry_apply(secret_bytes(&entry), index, s);
}

/* Reads and counts an entry, if the file is long enough to have one at this index. */
static enum err take_entry(const struct keymgr_slots *slots,
                           struct slot_file *f,
                           uint32_t index,
                           struct keymgr_state *s)
{
    if (!reaches_entry(slots, f, index)) {
        return ERR_OK;
    }
    const enum err e = read_entry(slots, f, index, s);
    if (e == ERR_NOTFOUND) {
        f->has_bad_entry = true;
        return ERR_OK;
    }
    f->entries++;
    return e;
}

/* Entries hold values, not differences, so one may apply twice, and those after a damaged one still
 * apply. `copy` is the other file if it holds the same slot, and otherwise NULL. */
static enum err replay(struct keymgr_slots *slots,
                       struct slot_file *newer,
                       struct slot_file *copy,
                       struct keymgr_state *s)
{
    slots->entries = 0;
    while (reaches_entry(slots, newer, slots->entries) ||
           reaches_entry(slots, copy, slots->entries)) {
        TRY(take_entry(slots, copy, slots->entries, s));
        TRY(take_entry(slots, newer, slots->entries, s));
        slots->entries++;
    }
    return ERR_OK;
}

/* A crash between the two writes leaves one file without the last entry. */
static bool has_damaged_journal(const struct keymgr_slots *slots, const struct slot_file *f)
{
    return f->has_bad_entry || f->entries + 1 < slots->entries;
}

enum err keymgr_slots_load(struct keymgr_slots *slots, struct keymgr_state *out)
{
    SLOT_FILES_SCOPED both = { 0 };
    unsigned at = 0;
    TRY(open_slots(slots, &both));
    TRY(find_newer(&both, &at));
    struct slot_file *newer = &both.file[at], *older = &both.file[1 - at];
    if (out != NULL) {
        keymgr_floors_clear(&out->floors);
        memset(out, 0, sizeof *out);
        TRY(keymgr_state_decode(secret_bytes(&newer->body), out));
    }
    slots->sequence = newer->sequence;
    slots->size = SMK_SLOT_OVERHEAD + newer->body.size;
    const bool precedes = older->error == ERR_OK && older->sequence + 1 == newer->sequence;
    const bool is_first = newer->sequence == 1 && older->content.size == 0;
    const bool is_copy =
        precedes && secret_equal(secret_bytes(&older->body), secret_bytes(&newer->body));
    struct slot_file *copy = is_copy ? older : NULL;
    TRY(replay(slots, newer, copy, out));
    hash_journal(slots, &both.file[0], slots->chain[0]);
    hash_journal(slots, &both.file[1], slots->chain[1]);
    slots->damaged = 0;
    if (has_damaged_journal(slots, newer)) {
        slots->damaged |= 1u << at;
    }
    if ((!precedes && !is_first) || (is_copy && has_damaged_journal(slots, older))) {
        slots->damaged |= 1u << (1 - at);
    }
    slots->mirrored = is_copy && slots->damaged == 0 && older->entries == newer->entries;
    return ERR_OK;
}

enum err keymgr_slots_check(const struct keymgr_slots *slots)
{
    SLOT_FILES_SCOPED both = { 0 };
    unsigned at = 0;
    TRY(open_slots(slots, &both));
    return find_newer(&both, &at);
}

/* ERR_CORRUPT: the file differs from what was written to it. */
static enum err scrub_file(const struct keymgr_slots *slots, uint64_t sequence)
{
    SLOT_FILES_SCOPED both = { 0 }; /* one at a time, to lock no more memory than a store does */
    struct slot_file *f = &both.file[0];
    uint8_t chain[DIGEST_SIZE];
    TRY(open_slot(slots, smk_slot_file(sequence), f));
    REQUIRE(f->sequence == sequence, ERR_CORRUPT);
    hash_journal(slots, f, chain);
    REQUIRE(memory_equal(chain, slots->chain[smk_slot_file(sequence)], sizeof chain), ERR_CORRUPT);
    return ERR_OK;
}

void keymgr_slots_scrub(struct keymgr_slots *slots)
{
    for (unsigned age = 0; age < 2 && slots->mirrored; age++) {
        const enum err e = scrub_file(slots, slots->sequence - age);
        if (e != ERR_OK && !is_local(e)) {
            slots->damaged |= 1u << smk_slot_file(slots->sequence - age);
        }
    }
}

/* -- writing -- */

/* Makes `data` the durable end of the file. */
static enum err write_file(int fd, size_t offset, struct bytes data)
{
    size_t done = 0;
    while (done < data.size) {
        ssize_t n = pwrite(fd, data.data + done, data.size - done, (off_t)(offset + done));
        if (n < 0 && errno != EINTR) {
            return syserr("write core/state.*");
        }
        if (n > 0) {
            done += (size_t)n;
        }
    }
    const bool good = ftruncate(fd, (off_t)(offset + data.size)) == 0 && fdatasync(fd) == 0;
    REQUIRE(good, syserr("write core/state.*"));
    return ERR_OK;
}

/* Writes a slot, at offset 0, or else a journal entry. */
static enum err write_sealed(struct keymgr_slots *slots,
                             const uint8_t core_id[ID_SIZE],
                             uint64_t sequence,
                             size_t offset,
                             struct bytes body)
{
    BUF_SCOPED sealed = { 0 };
    uint8_t stk[CRYPT_KEY];
    TRY(smk_state_key(slots->mtk, core_id, stk));
    const enum err e = smk_slot_seal(stk, core_id, sequence, body, &sealed);
    bytes_wipe(stk, sizeof stk);
    TRY(e);
    const unsigned file = smk_slot_file(sequence);
    if (offset == 0) {
        memset(slots->chain[file], 0, DIGEST_SIZE);
    } else {
        add_to_chain(slots->chain[file], buf_bytes(&sealed));
    }
    return write_file(slots->fd[file], offset, buf_bytes(&sealed));
}

static enum err store_next(struct keymgr_slots *slots,
                           const uint8_t core_id[ID_SIZE],
                           struct bytes body)
{
    slots->mirrored = false;
    TRY(write_sealed(slots, core_id, slots->sequence + 1, 0, body));
    slots->sequence++;
    slots->size = SMK_SLOT_OVERHEAD + body.size;
    slots->entries = 0;
    return ERR_OK;
}

enum err keymgr_slots_store(struct keymgr_slots *slots, const struct keymgr_state *s)
{
    SECRET_SCOPED body = { 0 };
    if (slots->size < SMK_SLOT_LARGE) {
        keymgr_slots_scrub(slots); /* it costs little, and the write would hide any damage */
    }
    TRY(keymgr_state_encode(s, &body));
    if (slots->damaged == 1u << smk_slot_file(slots->sequence)) {
        slots->sequence++; /* so that the only intact file is overwritten last */
    }
    TRY(store_next(slots, s->core_id, secret_bytes(&body)));
    TRY(store_next(slots, s->core_id, secret_bytes(&body)));
    slots->mirrored = true;
    slots->repaired |= slots->damaged;
    slots->damaged = 0;
    return ERR_OK;
}

static bool may_append(const struct keymgr_slots *slots)
{
    return slots->mirrored && slots->size >= SMK_SLOT_LARGE &&
           slots->entries < slots->size / SECTOR;
}

static enum err append(struct keymgr_slots *slots,
                       const struct keymgr_state *s,
                       const struct keymgr_floor *f)
{
    uint8_t entry[KEYMGR_ENTRY];
    keymgr_entry_encode(s, f, slots->entries, entry);
    for (unsigned age = 0; age < 2; age++) {
        TRY(write_sealed(slots, s->core_id, slots->sequence - age,
                         entry_offset(slots, slots->entries), bytes_of(entry, sizeof entry)));
    }
    slots->entries++;
    return ERR_OK;
}

/* On a full disk the journals cannot grow, but the slots still have their space. */
enum err keymgr_slots_append(struct keymgr_slots *slots,
                             const struct keymgr_state *s,
                             const struct keymgr_floor *f)
{
    if (may_append(slots) && append(slots, s, f) == ERR_OK) {
        return ERR_OK;
    }
    return keymgr_slots_store(slots, s);
}
