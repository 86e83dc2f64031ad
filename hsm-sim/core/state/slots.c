/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the core's state alternately to two files, and reads the newer one back.
 *
 * Every login is counted on disk, and a state with many keyrings has megabytes. So a large slot is
 * followed in its file by a journal, and the next slot is written once the journal is as large as
 * the slot. The journal begins on a new page and each entry has its own sector, so that a torn
 * write damages nothing older. An entry is sealed like its slot and under the same sequence number,
 * which makes the remains of earlier journals invalid. Key manager thread only. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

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
        out->size += got > 0 ? (size_t)got : 0;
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

/* Whether the error says nothing about the file's content. */
static bool is_local(enum err e)
{
    return e == ERR_IO || e == ERR_NOMEM || e == ERR_CRYPTO;
}

struct slot_file {
    struct buf content;
    struct secret body;
    uint64_t sequence;
};
#define SLOT_FILE_SCOPED __attribute__((cleanup(drop_file))) struct slot_file

static void drop_file(struct slot_file *f)
{
    buf_drop(&f->content);
    secret_drop(&f->body);
}

static enum err open_slot(const struct keymgr_slots *slots, unsigned file, struct slot_file *out)
{
    uint8_t core_id[ID_SIZE];
    TRY(read_file(slots->fd[file], &out->content));
    const struct bytes slot = smk_slot_of_file(buf_bytes(&out->content));
    TRY(smk_slot_core_id(slot, core_id));
    TRY(unseal(slots, core_id, slot, &out->sequence, &out->body));
    return smk_slot_file(out->sequence) == file ? ERR_OK : ERR_CORRUPT;
}

/* Entries hold values, not differences, so those after a damaged one still apply. */
static enum err replay(struct keymgr_slots *slots, struct bytes file, struct keymgr_state *s)
{
    slots->entries = 0;
    for (uint32_t i = 0; entry_offset(slots, i) + SEALED_ENTRY <= file.size; i++) {
        SECRET_SCOPED entry = { 0 };
        uint64_t sequence = 0;
        const struct bytes sealed = bytes_of(file.data + entry_offset(slots, i), SEALED_ENTRY);
        enum err e = unseal(slots, s->core_id, sealed, &sequence, &entry);
        TRY(is_local(e) ? e : ERR_OK);
        e = e == ERR_OK && sequence == slots->sequence
                ? keymgr_entry_apply(secret_bytes(&entry), i, s)
                : ERR_NOTFOUND;
        TRY(e == ERR_NOTFOUND ? ERR_OK : e);
        slots->entries = e == ERR_OK ? i + 1 : slots->entries;
    }
    return ERR_OK;
}

enum err keymgr_slots_load(struct keymgr_slots *slots, struct keymgr_state *out)
{
    SLOT_FILE_SCOPED first = { 0 };
    SLOT_FILE_SCOPED second = { 0 };
    const struct slot_file *best = NULL;
    for (unsigned i = 0; i < 2; i++) {
        struct slot_file *f = i == 0 ? &first : &second;
        const enum err e = open_slot(slots, i, f);
        TRY(is_local(e) ? e : ERR_OK);
        best = e == ERR_OK && (best == NULL || f->sequence > best->sequence) ? f : best;
    }
    if (best == NULL) {
        return first.content.size == 0 && second.content.size == 0 ? ERR_NOTFOUND : ERR_CORRUPT;
    }
    keymgr_floors_clear(&out->floors);
    memset(out, 0, sizeof *out);
    TRY(keymgr_state_decode(secret_bytes(&best->body), out));
    slots->sequence = best->sequence;
    slots->mirrored = false;
    slots->size = SMK_SLOT_OVERHEAD + best->body.size;
    return replay(slots, buf_bytes(&best->content), out);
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
        done += n > 0 ? (size_t)n : 0;
    }
    const bool good = ftruncate(fd, (off_t)(offset + data.size)) == 0 && fdatasync(fd) == 0;
    return good ? ERR_OK : syserr("write core/state.*");
}

static enum err write_sealed(const struct keymgr_slots *slots,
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
    return write_file(slots->fd[smk_slot_file(sequence)], offset, buf_bytes(&sealed));
}

enum err keymgr_slots_store(struct keymgr_slots *slots, const struct keymgr_state *s)
{
    SECRET_SCOPED body = { 0 };
    TRY(keymgr_state_encode(s, &body));
    TRY(write_sealed(slots, s->core_id, slots->sequence + 1, 0, secret_bytes(&body)));
    slots->sequence++;
    slots->size = SMK_SLOT_OVERHEAD + body.size;
    slots->entries = 0;
    slots->mirrored = false;
    return ERR_OK;
}

/* Any other change must reach both slots first, so that the older one keeps no replaced secret and
 * can stand in for a damaged newer one. */
static bool may_append(const struct keymgr_slots *slots, const struct keymgr_state *s)
{
    return slots->mirrored && keymgr_section_get(s, KEYMGR_SECTION_MANY_FLOORS).size != 0 &&
           slots->size >= SMK_SLOT_LARGE && slots->entries < slots->size / SECTOR;
}

static enum err append(struct keymgr_slots *slots,
                       const struct keymgr_state *s,
                       const struct keymgr_floor *f)
{
    uint8_t entry[KEYMGR_ENTRY];
    keymgr_entry_encode(s, f, slots->entries, entry);
    TRY(write_sealed(slots, s->core_id, slots->sequence, entry_offset(slots, slots->entries),
                     bytes_of(entry, sizeof entry)));
    slots->entries++;
    return ERR_OK;
}

/* On a full disk the journal cannot grow, but the other file still has its space. */
enum err keymgr_slots_append(struct keymgr_slots *slots,
                             const struct keymgr_state *s,
                             const struct keymgr_floor *f)
{
    if (!may_append(slots, s) || append(slots, s, f) != ERR_OK) {
        TRY(keymgr_slots_store(slots, s));
        slots->mirrored = true;
    }
    return ERR_OK;
}
