/* SPDX-License-Identifier: Apache-2.0 */
/* Aggregates identical key uses and refusals into counted rows for the audit log, and encodes the
 * rows that workers report. */
#include "hsm-sim/core/audit/uses.h"

#include <string.h>

#include "base/checksum.h"
#include "base/codec.h"

#define SESSION_NOTE "session key"

_Static_assert(sizeof(struct audit_signings) + CORE_REQUEST_HEAD + CORE_FRAME_HEAD <
                   LIMIT_KEYMGR_FRAME,
               "all of them fit a frame");

static uint64_t mix(uint64_t sum, const uint8_t *data, size_t size)
{
    for (size_t i = 0; i < size; i += 8) {
        sum = (sum ^ get_u64(data + i)) * HASH_FACTOR;
        sum ^= sum >> 29;
    }
    return sum;
}

static uint64_t hash_use(const struct audit_use *u)
{
    uint64_t sum =
        (uint64_t)u->command << 48 ^ (uint64_t)u->role << 40 ^ (uint64_t)u->first << 32 ^ u->result;
    sum = mix(sum ^ u->mechanism << 16, u->object, ID_SIZE);
    sum = mix(sum, u->client, sizeof u->client);
    sum = mix(sum, u->keyring, ID_SIZE);
    return mix(sum, u->address, sizeof u->address);
}

static bool is_same(const struct audit_use *a, const struct audit_use *b)
{
    return a->command == b->command && a->role == b->role && a->first == b->first &&
           a->session == b->session && a->result == b->result && a->mechanism == b->mechanism &&
           memory_equal(a->address, b->address, sizeof a->address) &&
           memory_equal(a->client, b->client, sizeof a->client) &&
           id_equal(a->keyring, b->keyring) && id_equal(a->object, b->object);
}

static bool row_matches(const struct audit_uses *u,
                        unsigned i,
                        uint64_t sum,
                        const struct audit_use *use)
{
    return i < u->count && u->sum[i] == sum && is_same(&u->row[i], use);
}

static unsigned count_refusals(const struct audit_uses *u)
{
    unsigned count = 0;
    for (unsigned i = 0; i < u->count; i++) {
        if (u->row[i].result != ERR_OK) {
            count++;
        }
    }
    return count;
}

enum err audit_uses_add(struct audit_uses *u, const struct audit_use *use)
{
    struct audit_use one = *use;
    if (one.result != ERR_OK && count_refusals(u) >= LIMIT_AUDIT_BATCH / 2) {
        memset(one.object, 0, ID_SIZE);
        one.mechanism = 0;
    }
    const uint64_t sum = hash_use(&one);
    unsigned i = u->latest;
    if (!row_matches(u, i, sum, &one)) {
        for (i = 0; i < u->count && !row_matches(u, i, sum, &one);) {
            i++;
        }
    }
    if (i == LIMIT_AUDIT_BATCH) {
        return ERR_FULL;
    }
    if (i == u->count) {
        u->row[u->count] = one;
        u->row[u->count].times = 0;
        u->sum[u->count++] = sum;
    }
    u->row[i].times += one.times;
    u->latest = i;
    return ERR_OK;
}

void audit_use_encode(const struct audit_use *u, uint8_t out[AUDIT_USE])
{
    struct byte_writer w = writer_of(out, AUDIT_USE);
    write_u16(&w, u->command);
    write_u8(&w, u->role);
    write_u8(&w, u->first);
    write_u32(&w, u->result);
    write_u32(&w, u->times);
    write_u8(&w, u->session);
    write_zeros(&w, 3);
    write_u64(&w, u->mechanism);
    write_u64(&w, u->operation);
    write_bytes(&w, u->address, sizeof u->address);
    write_bytes(&w, u->client, sizeof u->client);
    write_bytes(&w, u->keyring, sizeof u->keyring);
    write_bytes(&w, u->object, sizeof u->object);
}

void audit_use_decode(const uint8_t in[AUDIT_USE], struct audit_use *out)
{
    struct byte_reader r = reader_of(bytes_of(in, AUDIT_USE));
    memset(out, 0, sizeof *out);
    out->command = read_u16(&r);
    out->role = read_u8(&r);
    out->first = read_u8(&r);
    out->result = read_u32(&r);
    out->times = read_u32(&r);
    out->session = read_u8(&r) != 0;
    read_span(&r, 3); /* unused */
    out->mechanism = read_u64(&r);
    out->operation = read_u64(&r);
    read_bytes(&r, out->address, sizeof out->address);
    read_bytes(&r, out->client, sizeof out->client);
    read_bytes(&r, out->keyring, sizeof out->keyring);
    read_bytes(&r, out->object, sizeof out->object);
}

bool audit_use_record(const struct audit_use *u, uint64_t now_s, struct audit_record *out)
{
    const struct audit_act *act = audit_act_of(u->command);
    const struct core_command_row *row = core_command_find(u->command);
    if (row == NULL || err_from_wire(u->result) != (enum err)u->result) {
        return false;
    }
    memset(out, 0, sizeof *out);
    if (act == NULL) {
        out->class = AUDIT_ACCESS;
    } else if (u->first != 0) {
        out->class = AUDIT_FIRST;
    } else {
        out->class = act->class;
    }
    out->what = act == NULL ? row->name : act->text;
    audit_record_result(out, u->command, (enum err)u->result);
    out->role = u->role;
    out->times = u->times;
    out->time_s = now_s;
    out->operation = u->operation;
    out->mechanism = u->mechanism;
    memcpy(out->address, u->address, 16);
    memcpy(out->client, u->client, 32);
    memcpy(out->keyring, u->keyring, ID_SIZE);
    memcpy(out->object, u->object, ID_SIZE);
    if (u->session) {
        out->note_size = strlen(SESSION_NOTE);
        memcpy(out->note, SESSION_NOTE, out->note_size);
    }
    return true;
}
