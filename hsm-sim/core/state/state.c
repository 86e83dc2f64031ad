/* SPDX-License-Identifier: Apache-2.0 */
/* The core's persistent state: the formats of its body and journal entries, and invitations.
 * Key manager thread only.
 *
 * Version 3 is only read. It lacks the renewal member id and the digests and salts in the floors,
 * which then are zero.
 *
 * Body, little-endian, in order:
 *   u32 version, u8 state, u8 label size, label 32, core id 16, ID 32, AK 32,
 *   HSM SO row 112 (zero while uninitialized), Auditor's row 112 (zero: none),
 *   u32 HSM policies {number u8, value u32}, failures of roles 1..4 (4), their
 *   wait_until u64 (4), lk_version u64, latest time u64, uses u64,
 *   as member: cluster id 16, domain id 16, DK 32, set, cluster record, u32 size of the
 *   membership list, the list, id of the member whose removal renews the keys 16;
 *   u32 invites {id 16, expiry u64, spent u8, failures u8},
 *   u32 floors {keyring 16, version u64, epoch u64, used u64, failures 4,
 *   {wait_until u56, failures of exempt clients u8} (4), SHA-256 of the sealed record 32,
 *   salts 8 (4)}
 *   in version 5: u32 sections (at least 1) {number u8, ascending; u32 size, not 0; content}
 * Notes follow the invites, and count among them. They have the form of an invite that expired in
 * 1970, so that a release that does not know a kind ignores it, whereas it refuses an unknown
 * section:
 *   {content 16, u64 1, u8 1, u8 kind}
 *   kind 255: the tag of a wrong HSM SO password; 254: u64 time of an erasure, u8 cause, 7 zero
 * Cluster record:
 *   version u64, epoch u64, cuk_id 16, state u8, mode u8, policies u8
 *   {number u8, value u32}, rows u8 {112}; with HAS_ANNEX in that count, u32 size and the
 * annex
 * Journal entry:
 *   u32 6, u32 index, failures of roles 1..4 (4), their wait_until u64 (4), latest time u64,
 *   uses u64, a floor (zero: none) */
#include "hsm-sim/core/state/state.h"

#include <assert.h>
#include <stddef.h>
#include <string.h>

#include "base/codec.h"
#include "hsm-sim/limits.h"

#define BODY_MAX (SMK_SLOT_MAX - SMK_SLOT_OVERHEAD)
#define BODY_FIXED (16384u + LIMIT_ANNEX) /* all but the lists; write_reserve() asserts it */
#define FORM_ENTRY 6u                     /* no keymgr_form may take this number */
#define FLOOR_SIZE 140u
#define INVITE_SIZE 26u
#define NOTE_EXPIRY 1u
#define NOTE_REFUSAL 255u
#define NOTE_ERASURE 254u
#define SO_FAILURES_UNKNOWN 100u /* enough for the longest delay */
#define SECTION_HEAD 5u
#define CLUSTER_RECORD_MAX                                                                         \
    (36u + 5u * RECORD_POLICIES + RECORD_ROLES * RECORD_ROW + 4u + LIMIT_ANNEX)
#define HAS_ANNEX 0x80u
#define WAIT_BITS 56u
#define WAIT_MASK ((UINT64_C(1) << WAIT_BITS) - 1)

_Static_assert(LIMIT_KEYRING_FLOORS *FLOOR_SIZE + KEYMGR_INVITES * INVITE_SIZE + BODY_FIXED +
                       sizeof(struct keymgr_sections) + KEYMGR_SECTIONS <
                   BODY_MAX,
               "a full state fits its slot");

/* -- writing and reading ---------------------------------------------------- */

static void write_times(struct byte_writer *w, const uint64_t *times, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        write_u64(w, times[i]);
    }
}

static void read_times(struct byte_reader *r, uint64_t *out, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        out[i] = read_u64(r);
    }
}

/* -- sections --------------------------------------------------------------- */

static const struct {
    size_t offset;
    uint32_t largest;
    uint8_t number;
    enum { SCOPE_CORE, SCOPE_CLUSTER } scope;
} sections[KEYMGR_SECTIONS] = {
#define SECTION(name, number, largest, scope)                                                      \
    { offsetof(struct keymgr_sections, of_##name), largest, number, SCOPE_##scope },
#include "hsm-sim/core/state/sections.def"
#undef SECTION
};

struct bytes keymgr_section_get(const struct keymgr_state *s, enum keymgr_section which)
{
    return bytes_of((const uint8_t *)&s->sections + sections[which].offset,
                    s->sections.size[which]);
}

void keymgr_section_set(struct keymgr_state *s, enum keymgr_section which, struct bytes content)
{
    uint8_t *at = (uint8_t *)&s->sections + sections[which].offset;
    assert(content.size <= sections[which].largest);
    if (content.size != 0) {
        memmove(at, content.data, content.size);
    }
    bytes_wipe(at + content.size, sections[which].largest - content.size);
    s->sections.size[which] = (uint32_t)content.size;
}

void keymgr_sections_leave(struct keymgr_state *s)
{
    for (unsigned i = 0; i < KEYMGR_SECTIONS; i++) {
        if (sections[i].scope == SCOPE_CLUSTER) {
            keymgr_section_set(s, (enum keymgr_section)i, bytes_of(NULL, 0));
        }
    }
}

static uint32_t count_sections(const struct keymgr_state *s)
{
    uint32_t count = 0;
    for (unsigned i = 0; i < KEYMGR_SECTIONS; i++) {
        count += s->sections.size[i] != 0;
    }
    return count;
}

static void write_sections(struct byte_writer *w, const struct keymgr_state *s)
{
    write_u32(w, count_sections(s));
    for (unsigned i = 0; i < KEYMGR_SECTIONS; i++) {
        const struct bytes content = keymgr_section_get(s, (enum keymgr_section)i);
        assert(i == 0 || sections[i - 1].number < sections[i].number);
        if (content.size != 0) {
            write_u8(w, sections[i].number);
            write_u32(w, (uint32_t)content.size);
            write_bytes(w, content.data, content.size);
        }
    }
}

/* An unknown section may carry a restriction, so it makes the state unreadable. */
static void read_sections(struct byte_reader *r, struct keymgr_state *out)
{
    const uint32_t count = read_count(r, KEYMGR_SECTIONS);
    for (unsigned i = 0; i < KEYMGR_SECTIONS && !r->bad && r->left != 0; i++) {
        if (r->at[0] != sections[i].number) {
            continue;
        }
        (void)read_u8(r);
        const struct bytes content = read_string(r, sections[i].largest);
        r->bad = r->bad || content.size == 0;
        if (!r->bad) {
            keymgr_section_set(out, (enum keymgr_section)i, content);
        }
    }
    r->bad = r->bad || count == 0 || count != count_sections(out);
}

/* -- parts of the body ------------------------------------------------------ */

static void write_row(struct byte_writer *w, const struct record_row *row)
{
    record_row_encode(row, write_reserve(w, RECORD_ROW));
}

static void read_row(struct byte_reader *r, struct record_row *out)
{
    uint8_t row[RECORD_ROW];
    read_bytes(r, row, sizeof row);
    r->bad = r->bad || record_row_decode(row, out) != ERR_OK;
    bytes_wipe(row, sizeof row);
}

static void write_auditor(struct byte_writer *w, const struct keymgr_state *s)
{
    if (s->auditor.role != 0) {
        write_row(w, &s->auditor);
    } else {
        write_zeros(w, RECORD_ROW);
    }
}

static void read_auditor(struct byte_reader *r, struct keymgr_state *out)
{
    const struct bytes row = read_span(r, RECORD_ROW);
    if (!bytes_all_zero(row)) {
        r->bad = r->bad || record_row_decode(row.data, &out->auditor) != ERR_OK ||
                 out->auditor.role != RECORD_AUDITOR;
    }
}

/* Writes only the policies that differ from their defaults. */
static void write_policies(struct byte_writer *w, const struct policy_set *set)
{
    struct policy_set initial;
    uint8_t *count = write_reserve(w, 4);
    uint32_t n = 0;
    policy_set_initial(POLICY_OF_HSM, &initial);
    for (unsigned i = 0; i < POLICY_NUMBERS; i++) {
        if (set->value[i] != initial.value[i]) {
            write_u8(w, (uint8_t)i);
            write_u32(w, set->value[i]);
            n++;
        }
    }
    put_u32(count, n);
}

static void read_policies(struct byte_reader *r, struct policy_set *out)
{
    uint32_t n = read_count(r, POLICY_NUMBERS);
    policy_set_initial(POLICY_OF_HSM, out);
    for (uint32_t i = 0; !r->bad && i < n; i++) {
        unsigned number = read_u8(r);
        uint32_t value = read_u32(r);
        r->bad = r->bad || policy_check(POLICY_OF_HSM, number, value, NULL) != ERR_OK;
        if (!r->bad) {
            out->value[number] = value;
        }
    }
}

static void write_cluster_record(struct byte_writer *w, const struct record *record)
{
    write_u64(w, record->version);
    write_u64(w, record->epoch);
    write_bytes(w, record->kk_id, ID_SIZE);
    write_u8(w, record->state);
    write_u8(w, record->identity_mode);
    write_u8(w, record->policy_count);
    for (unsigned i = 0; i < record->policy_count; i++) {
        write_u8(w, record->policy[i].number);
        write_u32(w, record->policy[i].value);
    }
    write_u8(w, (uint8_t)(record->row_count | (record->annex.size > 0 ? HAS_ANNEX : 0)));
    for (unsigned i = 0; i < record->row_count; i++) {
        write_row(w, &record->row[i]);
    }
    if (record->annex.size > 0) {
        write_u32(w, (uint32_t)record->annex.size);
        write_bytes(w, record->annex.data, record->annex.size);
    }
}

bool keymgr_same_cluster_record(const struct record *a, const struct record *b)
{
    uint8_t encoded[2][CLUSTER_RECORD_MAX] = { { 0 } };
    struct byte_writer w[2] = { { encoded[0], CLUSTER_RECORD_MAX },
                                { encoded[1], CLUSTER_RECORD_MAX } };
    write_cluster_record(&w[0], a);
    write_cluster_record(&w[1], b);
    const bool same = secret_equal(bytes_of(encoded[0], CLUSTER_RECORD_MAX),
                                   bytes_of(encoded[1], CLUSTER_RECORD_MAX));
    bytes_wipe(encoded, sizeof encoded);
    return same;
}

static void read_cluster_record(struct byte_reader *r,
                                const uint8_t cluster_id[ID_SIZE],
                                struct record *out)
{
    out->kind = BLOB_CLUSTER_RECORD;
    memcpy(out->owner_id, cluster_id, ID_SIZE);
    out->version = read_u64(r);
    out->epoch = read_u64(r);
    read_bytes(r, out->kk_id, ID_SIZE);
    out->state = read_u8(r);
    out->identity_mode = read_u8(r);
    out->policy_count = read_u8(r);
    r->bad = r->bad || out->policy_count > RECORD_POLICIES;
    for (unsigned i = 0; !r->bad && i < out->policy_count; i++) {
        out->policy[i].number = read_u8(r);
        out->policy[i].value = read_u32(r);
    }
    const unsigned rows = read_u8(r);
    out->row_count = (uint8_t)(rows & ~HAS_ANNEX);
    r->bad = r->bad || out->row_count > RECORD_ROLES;
    for (unsigned i = 0; !r->bad && i < out->row_count; i++) {
        read_row(r, &out->row[i]);
    }
    out->annex.size = 0;
    if ((rows & HAS_ANNEX) != 0) {
        const struct bytes annex = read_string(r, LIMIT_ANNEX);
        const enum err e = annex_decode(annex, &out->annex);
        r->bad = r->bad || annex.size == 0 || e != ERR_OK;
    }
}

static uint32_t form_of(const struct keymgr_state *s)
{
    return count_sections(s) != 0 ? KEYMGR_FORM_SECTIONS : KEYMGR_FORM_2;
}

static void write_member(struct byte_writer *w, const struct keymgr_state *s)
{
    write_bytes(w, s->cluster_id, ID_SIZE);
    write_bytes(w, s->domain_id, ID_SIZE);
    write_bytes(w, s->dk, sizeof s->dk);
    write_bytes(w, s->set, sizeof s->set);
    write_cluster_record(w, &s->cluster_record);
    write_u32(w, (uint32_t)s->membership_size);
    write_bytes(w, s->membership, s->membership_size);
    write_bytes(w, s->renew_for, sizeof s->renew_for);
}

static void read_member(struct byte_reader *r, uint32_t form, struct keymgr_state *out)
{
    struct membership membership;
    read_bytes(r, out->cluster_id, ID_SIZE);
    read_bytes(r, out->domain_id, ID_SIZE);
    read_bytes(r, out->dk, sizeof out->dk);
    read_bytes(r, out->set, sizeof out->set);
    read_cluster_record(r, out->cluster_id, &out->cluster_record);
    out->membership_size = read_count(r, LIMIT_MEMBERSHIP);
    read_bytes(r, out->membership, out->membership_size);
    if (form >= KEYMGR_FORM_2) {
        read_bytes(r, out->renew_for, sizeof out->renew_for);
    }
    r->bad = r->bad || keymgr_state_membership(out, &membership) != ERR_OK;
}

static void write_floor(struct byte_writer *w, const struct keymgr_floor *f)
{
    write_bytes(w, f->keyring_id, ID_SIZE);
    write_u64(w, f->version);
    write_u64(w, f->epoch);
    write_u64(w, f->used);
    write_bytes(w, f->failures, sizeof f->failures);
    for (unsigned i = 0; i < KEYMGR_KEYRING_ROLES; i++) {
        write_u64(w, (f->wait_until[i] & WAIT_MASK) | (uint64_t)f->exempt.failures[i] << WAIT_BITS);
    }
    write_bytes(w, f->digest, sizeof f->digest);
    write_bytes(w, f->salt, sizeof f->salt);
}

static void read_waits(struct byte_reader *r, uint64_t latest_s, struct keymgr_floor *f)
{
    for (unsigned i = 0; i < KEYMGR_KEYRING_ROLES; i++) {
        const uint64_t both = read_u64(r), failures = both >> WAIT_BITS;
        f->wait_until[i] = both & WAIT_MASK;
        f->exempt.failures[i] = (uint8_t)failures;
        f->exempt.wait_until[i] = 0;
        if (failures >= LIMIT_EXEMPT_FAILURES) {
            f->exempt.wait_until[i] = latest_s + role_delay_s(failures - LIMIT_EXEMPT_FAILURES);
        }
    }
}

static enum err read_floor(struct byte_reader *r, uint32_t form, struct keymgr_state *out)
{
    uint8_t id[ID_SIZE] = { 0 };
    read_bytes(r, id, ID_SIZE);
    struct keymgr_floor *f = keymgr_floors_get(&out->floors, id);
    if (f == NULL) {
        return ERR_NOMEM;
    }
    f->version = read_u64(r);
    f->epoch = read_u64(r);
    f->used = read_u64(r);
    read_bytes(r, f->failures, sizeof f->failures);
    read_waits(r, out->latest_s, f);
    if (form >= KEYMGR_FORM_2) {
        read_bytes(r, f->digest, sizeof f->digest);
        read_bytes(r, f->salt, sizeof f->salt);
    }
    r->bad = r->bad || f->used == 0 || f->used > out->uses;
    return ERR_OK;
}

/* Adds an entry to the n that are written, if the list has space. */
static void write_invite(struct byte_writer *w, const struct keymgr_invite *v, uint32_t *n)
{
    if (*n < KEYMGR_INVITES) {
        write_bytes(w, v->invite_id, ID_SIZE);
        write_u64(w, v->expiry);
        write_u8(w, v->spent);
        write_u8(w, v->failures);
        ++*n;
    }
}

static void write_notes(struct byte_writer *w, const struct keymgr_state *s, uint32_t *n)
{
    struct keymgr_invite note = { .expiry = NOTE_EXPIRY, .spent = 1, .failures = NOTE_ERASURE };
    if (s->erasure != CORE_ERASURE_NONE) {
        put_u64(note.invite_id, s->erased_s);
        note.invite_id[8] = s->erasure;
        write_invite(w, &note, n);
    }
    note.failures = NOTE_REFUSAL;
    for (unsigned i = 0; i < s->so_refusals.count; i++) {
        memcpy(note.invite_id, s->so_refusals.tag[i], ID_SIZE);
        write_invite(w, &note, n);
    }
}

/* Returns false if the entry is an invite. */
static bool take_note(const struct keymgr_invite *v, struct keymgr_state *out)
{
    struct keymgr_refusals *known = &out->so_refusals;
    if (v->expiry != NOTE_EXPIRY || v->spent != 1 || v->failures < NOTE_ERASURE) {
        return false;
    }
    if (v->failures == NOTE_REFUSAL && known->count < CORE_REFUSALS) {
        memcpy(known->tag[known->count++], v->invite_id, ID_SIZE);
    }
    /* An earlier release keeps this note when the core joins a cluster. */
    if (v->failures == NOTE_ERASURE && v->invite_id[8] < CORE_ERASURES &&
        out->state < CORE_MEMBER) {
        out->erased_s = get_u64(v->invite_id);
        out->erasure = v->invite_id[8];
    }
    return true;
}

/* Expired invites give way to the notes, but only in the entries that those can need. */
static void write_invites(struct byte_writer *w, const struct keymgr_state *s)
{
    uint8_t *count = write_reserve(w, 4);
    uint32_t n = 0, entries = s->so_refusals.count + (s->erasure != CORE_ERASURE_NONE);
    for (unsigned i = 0; i < KEYMGR_INVITES; i++) {
        entries += s->invite[i].expiry != 0;
    }
    for (unsigned i = 0; i < KEYMGR_INVITES; i++) {
        const struct keymgr_invite *v = &s->invite[i];
        if (v->expiry != 0 && v->expiry <= s->latest_s && entries > KEYMGR_INVITES) {
            entries--;
        } else if (v->expiry != 0) {
            write_invite(w, v, &n);
        }
    }
    write_notes(w, s, &n);
    put_u32(count, n);
}

/* Release 1.0.0 zeroizes a core whose stored count of HSM SO failures is full. A count that only
 * delays is therefore stored as one below the limit, and is recognized by its deadline. It is read
 * back as a count with the longest delay, so that a restart gains no guess. */
static void write_counters(struct byte_writer *w, const struct keymgr_state *s)
{
    uint8_t failures = s->failures[RECORD_HSM_SO];
    uint64_t wait_until = s->wait_until[RECORD_HSM_SO];
    if (s->policy.value[POLICY_HSM_LUNA_LOCKOUT] == 0 && failures >= LIMIT_MAX_FAIL_SO) {
        failures = LIMIT_MAX_FAIL_SO - 1;
        wait_until = wait_until != 0 ? wait_until : 1;
    }
    write_u8(w, failures);
    write_bytes(w, s->failures + RECORD_AUDITOR, 3);
    write_u64(w, wait_until);
    write_times(w, s->wait_until + RECORD_AUDITOR, 3);
}

static void read_counters(struct byte_reader *r, struct keymgr_state *s)
{
    read_bytes(r, s->failures + 1, sizeof s->failures - 1);
    read_times(r, s->wait_until + 1, 4);
    if (s->policy.value[POLICY_HSM_LUNA_LOCKOUT] == 0 && s->wait_until[RECORD_HSM_SO] != 0 &&
        s->failures[RECORD_HSM_SO] == LIMIT_MAX_FAIL_SO - 1) {
        s->failures[RECORD_HSM_SO] = SO_FAILURES_UNKNOWN;
    }
}

static void write_lists(struct byte_writer *w, const struct keymgr_state *s)
{
    write_invites(w, s);
    write_u32(w, s->floors.count);
    for (unsigned i = 0; i < s->floors.count; i++) {
        write_floor(w, keymgr_floors_at(&s->floors, i));
    }
}

static enum err read_lists(struct byte_reader *r, uint32_t form, struct keymgr_state *out)
{
    uint32_t n = read_count(r, KEYMGR_INVITES);
    out->so_refusals.count = 0;
    out->erasure = CORE_ERASURE_NONE;
    for (uint32_t i = 0; !r->bad && i < n; i++) {
        struct keymgr_invite *v = &out->invite[i];
        read_bytes(r, v->invite_id, ID_SIZE);
        v->expiry = read_u64(r);
        v->spent = read_u8(r);
        v->failures = read_u8(r);
        r->bad = r->bad || v->expiry == 0 || v->spent > 1;
        if (take_note(v, out)) {
            bytes_wipe(v, sizeof *v);
        }
    }
    n = read_count(r, LIMIT_KEYRING_FLOORS);
    for (uint32_t i = 0; !r->bad && i < n; i++) {
        TRY(read_floor(r, form, out));
    }
    return ERR_OK;
}

/* Bounds the size of this state's body, so that no more memory is locked and wiped than needed. */
static size_t body_max_size(const struct keymgr_state *s)
{
    size_t size = BODY_FIXED + (size_t)s->floors.count * FLOOR_SIZE;
    for (unsigned i = 0; i < KEYMGR_SECTIONS; i++) {
        size += SECTION_HEAD + s->sections.size[i];
    }
    return size + (size_t)KEYMGR_INVITES * INVITE_SIZE;
}

enum err keymgr_state_encode(const struct keymgr_state *s, struct secret *out)
{
    SECRET_SCOPED body = { 0 };
    TRY(secret_alloc(&body, body_max_size(s)));
    struct byte_writer w = { body.data, body.size };
    write_u32(&w, form_of(s));
    write_u8(&w, s->state);
    write_u8(&w, s->label_size);
    write_bytes(&w, s->label, sizeof s->label);
    write_bytes(&w, s->core_id, ID_SIZE);
    write_bytes(&w, s->id_private, sizeof s->id_private);
    write_bytes(&w, s->ak_private, sizeof s->ak_private);
    if (s->state >= CORE_INITIALISED) {
        write_row(&w, &s->so);
    } else {
        write_zeros(&w, RECORD_ROW);
    }
    write_auditor(&w, s);
    write_policies(&w, &s->policy);
    write_counters(&w, s);
    write_u64(&w, s->lk_version);
    write_u64(&w, s->latest_s);
    write_u64(&w, s->uses);
    if (s->state >= CORE_MEMBER) {
        write_member(&w, s);
    }
    write_lists(&w, s);
    if (form_of(s) == KEYMGR_FORM_SECTIONS) {
        write_sections(&w, s);
    }
    body.size -= w.left;
    *out = secret_take(&body);
    return ERR_OK;
}

enum err keymgr_state_decode(struct bytes body, struct keymgr_state *out)
{
    struct byte_reader r = reader_of(body);
    const uint32_t form = read_u32(&r);
    bool ok = form >= KEYMGR_FORM_1 && form <= KEYMGR_FORM_SECTIONS;
    out->predates_log = form == KEYMGR_FORM_1;
    out->state = read_u8(&r);
    out->label_size = read_u8(&r);
    ok = ok && out->state <= CORE_MEMBER && out->label_size <= LIMIT_LABEL;
    read_bytes(&r, out->label, sizeof out->label);
    read_bytes(&r, out->core_id, ID_SIZE);
    read_bytes(&r, out->id_private, sizeof out->id_private);
    read_bytes(&r, out->ak_private, sizeof out->ak_private);
    if (ok && out->state >= CORE_INITIALISED) {
        read_row(&r, &out->so);
    } else {
        read_zeros(&r, RECORD_ROW);
    }
    read_auditor(&r, out);
    read_policies(&r, &out->policy);
    read_counters(&r, out);
    out->lk_version = read_u64(&r);
    out->latest_s = read_u64(&r);
    out->uses = read_u64(&r);
    if (ok && out->state >= CORE_MEMBER) {
        read_member(&r, form, out);
    }
    keymgr_floors_clear(&out->floors);
    TRY(read_lists(&r, form, out));
    bytes_wipe(&out->sections, sizeof out->sections);
    if (form == KEYMGR_FORM_SECTIONS) {
        read_sections(&r, out);
    }
    REQUIRE(ok && reader_done(&r), ERR_CORRUPT);
    return ERR_OK;
}

/* -- journal entries -- */

void keymgr_entry_encode(const struct keymgr_state *s,
                         const struct keymgr_floor *f,
                         uint32_t index,
                         uint8_t out[KEYMGR_ENTRY])
{
    struct byte_writer w = { out, KEYMGR_ENTRY };
    write_u32(&w, FORM_ENTRY);
    write_u32(&w, index);
    write_counters(&w, s);
    write_u64(&w, s->latest_s);
    write_u64(&w, s->uses);
    if (f != NULL) {
        write_floor(&w, f);
    } else {
        write_zeros(&w, FLOOR_SIZE);
    }
    assert(w.left == 0);
}

enum err keymgr_entry_apply(struct bytes entry, uint32_t index, struct keymgr_state *s)
{
    struct byte_reader r = reader_of(entry);
    const uint32_t form = read_u32(&r), position = read_u32(&r);
    if (entry.size != KEYMGR_ENTRY || form != FORM_ENTRY || position != index) {
        return ERR_NOTFOUND;
    }
    read_counters(&r, s);
    s->latest_s = read_u64(&r);
    s->uses = read_u64(&r);
    if (bytes_all_zero(bytes_of(r.at, r.left))) {
        return ERR_OK;
    }
    TRY(read_floor(&r, KEYMGR_FORM_2, s));
    REQUIRE(reader_done(&r), ERR_CORRUPT);
    return ERR_OK;
}

/* -- floors and invites ----------------------------------------------------- */

struct keymgr_floor *keymgr_floor_find(struct keymgr_state *s, const uint8_t keyring_id[ID_SIZE])
{
    return keymgr_floors_find(&s->floors, keyring_id);
}

struct keymgr_floor *keymgr_floor_use(struct keymgr_state *s, const uint8_t keyring_id[ID_SIZE])
{
    struct keymgr_floor *f = keymgr_floors_get(&s->floors, keyring_id);
    if (f != NULL) {
        f->used = ++s->uses;
    }
    return f;
}

struct keymgr_invite *keymgr_invite_find(struct keymgr_state *s, const uint8_t invite_id[ID_SIZE])
{
    for (unsigned i = 0; i < KEYMGR_INVITES; i++) {
        struct keymgr_invite *v = &s->invite[i];
        if (v->expiry != 0 && id_equal(v->invite_id, invite_id)) {
            return v;
        }
    }
    return NULL;
}

struct keymgr_invite *keymgr_invite_use(struct keymgr_state *s,
                                        const uint8_t invite_id[ID_SIZE],
                                        uint64_t expiry,
                                        uint64_t now)
{
    struct keymgr_invite *v = keymgr_invite_find(s, invite_id);
    for (unsigned i = 0; v == NULL && i < KEYMGR_INVITES; i++) {
        v = s->invite[i].expiry <= now ? &s->invite[i] : NULL;
        if (v != NULL) {
            *v = (struct keymgr_invite){ .expiry = expiry };
            memcpy(v->invite_id, invite_id, ID_SIZE);
        }
    }
    return v;
}

enum err keymgr_state_membership(const struct keymgr_state *s, struct membership *out)
{
    struct blob_membership_header h;
    struct bytes sealed = bytes_of(s->membership, s->membership_size);
    if (s->membership_size == 0) {
        return ERR_NOTFOUND;
    }
    TRY(blob_membership_parse(sealed, &h));
    *out = (struct membership){ .version = h.version,
                                .peer_unseal_window_s = h.peer_unseal_window_s,
                                .count = h.count };
    memcpy(out->smk_id, h.smk_id, ID_SIZE);
    memcpy(out->cluster_id, h.cluster_id, ID_SIZE);
    for (unsigned i = 0; i < h.count; i++) {
        blob_membership_row(sealed, i, &out->row[i]);
    }
    REQUIRE(id_equal(h.cluster_id, s->cluster_id), ERR_WRONG_KEY);
    return ERR_OK;
}
