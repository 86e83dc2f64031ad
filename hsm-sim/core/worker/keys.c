/* SPDX-License-Identifier: Apache-2.0 */
/* Fetches the keyring keys of a handle into the worker's cache. Each entry is fetched again after
 * LIMIT_KEY_CHECK_MS, so that a closed handle also expires here. Only AES key schedules are kept,
 * in contexts that are wiped when freed. */
#include <string.h>

#include "base/codec.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/worker/internal.h"
#include "hsm-sim/core/worker/key_cache.h"
#include "sks/smk/smk.h"

void worker_scratch_wipe(struct worker *w)
{
    bytes_wipe(w->scratch.data, w->scratch.size);
}

enum err worker_ask(struct worker *w, const struct core_request *request, struct core_reply *reply)
{
    struct core_request own = *request;
    own.origin = w->origin;
    memset(reply, 0, sizeof *reply);
    TRY(w->link.ask(w->link.impl, &own, true, w->scratch.data, w->scratch.size, reply));
    return reply->error;
}

WIPE_FUNCTION(wipe_keys, struct keymgr_keys)
#define KEYMGR_KEYS_SCOPED __attribute__((cleanup(wipe_keys))) struct keymgr_keys

/* The keys under other SMKs and the channel's keys, as encoded in the reply to KEYS. */
struct past_keys {
    size_t size;
    uint8_t data[(SMK_SHARES + 1) * KEYMGR_PREVIOUS_KEYS];
    uint8_t channel[STC_CHANNEL_SIZE]; /* all zero without a channel */
};
static void wipe_past(struct past_keys *p)
{
    bytes_wipe(p->data, p->size);
    bytes_wipe(p->channel, sizeof p->channel);
}

static enum err ask_keys(struct worker *w,
                         uint64_t handle,
                         struct keymgr_keys *out,
                         struct past_keys *past)
{
    struct core_request request = { .command = CORE_KEYS, .handle = handle };
    struct core_reply reply;
    enum err e = worker_ask(w, &request, &reply);
    if (e == ERR_OK) {
        e = keymgr_keys_decode(reply.section[CORE_OUT(KEYS, keys)], out);
    }
    size_t size = 0;
    if (e == ERR_OK) {
        size = reply.section[CORE_OUT(KEYS, previous_keys)].size;
    }
    if (size > sizeof past->data || size % KEYMGR_PREVIOUS_KEYS != 0) {
        e = ERR_PROTOCOL;
    } else if (size > 0) {
        memcpy(past->data, reply.section[CORE_OUT(KEYS, previous_keys)].data, size);
        past->size = size;
    }
    memset(past->channel, 0, sizeof past->channel);
    if (e == ERR_OK && reply.section[CORE_OUT(KEYS, channel)].size == sizeof past->channel) {
        memcpy(past->channel, reply.section[CORE_OUT(KEYS, channel)].data, sizeof past->channel);
    }
    bytes_wipe(w->scratch.data, CORE_REPLY_HEAD + KEYMGR_KEYS_SIZE + size + STC_CHANNEL_SIZE);
    return e;
}

/* Key ids are derived from the keys, so equal ids imply equal keys. */
static bool same_keys(const struct keymgr_keys *a, const struct keymgr_keys *b)
{
    return id_equal(a->keyring_id, b->keyring_id) && id_equal(a->smk_id, b->smk_id) &&
           id_equal(a->kk_id, b->kk_id) && a->has_bk == b->has_bk;
}

/* The keys for one older SMK. The pointers borrow from struct past_keys. */
struct past_entry {
    const uint8_t *smk_id, *pub, *bk, *ck;
    uint64_t retired;
};

static struct past_entry past_entry_at(const struct past_keys *past, size_t i)
{
    struct byte_reader in =
        reader_of(bytes_of(past->data + i * KEYMGR_PREVIOUS_KEYS, KEYMGR_PREVIOUS_KEYS));
    struct past_entry entry;
    entry.smk_id = read_span(&in, ID_SIZE).data;
    entry.retired = read_u64(&in);
    entry.pub = read_span(&in, CRYPT_KEY).data;
    entry.bk = read_span(&in, CRYPT_KEY).data;
    entry.ck = read_span(&in, CRYPT_KEY).data;
    return entry;
}

static bool same_past(const struct session_keys *k, const struct past_keys *past)
{
    bool same = past->size == (size_t)k->past_count * KEYMGR_PREVIOUS_KEYS;
    for (size_t i = 0; same && i < k->past_count; i++) {
        const struct past_entry entry = past_entry_at(past, i);
        same = id_equal(k->past[i].smk_id, entry.smk_id) && k->past[i].retired == entry.retired;
    }
    return same;
}

enum err worker_keys_resume(const struct session_keys *k,
                            const struct continuation *wanted,
                            struct bytes sealed,
                            uint8_t state[CONTINUATION_STATE])
{
    for (unsigned i = 0; i < k->past_count; i++) {
        if (id_equal(k->past[i].smk_id, blob_smk_id(sealed))) {
            struct continuation other = *wanted;
            memcpy(other.smk_id, k->past[i].smk_id, ID_SIZE);
            return continuation_open(k->past[i].ck, &other, sealed, state);
        }
    }
    return continuation_open(k->ck, wanted, sealed, state);
}

static enum err add_past(struct session_keys *k,
                         const struct keymgr_keys *keys,
                         const struct past_keys *past)
{
    for (size_t i = 0; i < past->size / KEYMGR_PREVIOUS_KEYS; i++) {
        const struct past_entry entry = past_entry_at(past, i);
        TRY(xaes_open(entry.ck, &k->past[k->past_count].ck));
        memcpy(k->past[k->past_count].smk_id, entry.smk_id, ID_SIZE);
        k->past[k->past_count++].retired = entry.retired;
        TRY(seal_ring_add(&k->ring, SEAL_PUBLIC_KEY, entry.smk_id, entry.retired, entry.pub));
        if (keys->has_bk != 0) {
            TRY(seal_ring_add(&k->ring, SEAL_BLOB_KEY, entry.smk_id, entry.retired, entry.bk));
        }
    }
    return ERR_OK;
}

static enum err fill_ring(struct session_keys *k,
                          const struct keymgr_keys *keys,
                          const struct past_keys *past)
{
    static const uint8_t none[ID_SIZE];
    seal_ring_init(&k->ring, keys->keyring_id, keys->has_bk != 0 ? keys->kk_id : none);
    TRY(xaes_open(keys->ck, &k->ck));
    TRY(seal_ring_add(&k->ring, SEAL_PUBLIC_KEY, keys->smk_id, 0, keys->pub));
    if (keys->has_bk != 0) {
        TRY(seal_ring_add(&k->ring, SEAL_BLOB_KEY, keys->smk_id, 0, keys->bk));
    }
    return add_past(k, keys, past);
}

struct session_keys *worker_keys_known(struct worker *w, uint64_t handle)
{
    return key_cache_find(w->cache, handle);
}

static enum err renew(struct worker *w, uint64_t handle, struct session_keys **entry)
{
    KEYMGR_KEYS_SCOPED keys = { 0 };
    __attribute__((cleanup(wipe_past))) struct past_keys past;
    struct session_keys *k = *entry;
    past.size = 0;
    enum err e = ask_keys(w, handle, &keys, &past);
    if (e != ERR_OK) {
        if (k != NULL) {
            key_cache_remove(w->cache, k);
        }
        return e;
    }
    if (k == NULL || !same_keys(&k->session_info, &keys) || !same_past(k, &past)) {
        if (k != NULL) {
            key_cache_remove(w->cache, k);
        }
        k = key_cache_add(w->cache, handle);
        REQUIRE(k != NULL, ERR_NOMEM);
        e = fill_ring(k, &keys, &past);
        if (e != ERR_OK) {
            key_cache_remove(w->cache, k);
            return e;
        }
    }
    bytes_wipe(keys.bk, sizeof keys.bk);
    bytes_wipe(keys.pub, sizeof keys.pub);
    bytes_wipe(keys.ck, sizeof keys.ck);
    k->session_info = keys;
    memcpy(&k->channel.keys, past.channel, sizeof k->channel.keys);
    k->channel.expires = get_u64(past.channel + sizeof k->channel.keys);
    worker_masking_drop(k);
    k->checked_ms = clock_mono_ms(w->clock);
    *entry = k;
    return ERR_OK;
}

static uint64_t time_at(const struct worker *w, const struct session_keys *k, uint64_t mono_ms)
{
    const uint64_t wall = clock_wall_s(w->clock);
    const uint64_t reported = k->session_info.now_s + (mono_ms - k->checked_ms) / 1000;
    return wall > reported ? wall : reported;
}

uint64_t worker_now_s(const struct worker *w, const struct session_keys *k)
{
    return time_at(w, k, clock_mono_ms(w->clock));
}

enum err worker_keys_get(struct worker *w, uint64_t handle, struct session_keys **out)
{
    struct session_keys *k;
    if (handle == 0) {
        return ERR_LOGIN_REQUIRED;
    }
    k = key_cache_find(w->cache, handle);
    uint64_t mono_ms = clock_mono_ms(w->clock);
    if (k == NULL || mono_ms - k->checked_ms >= LIMIT_KEY_CHECK_MS) {
        TRY(renew(w, handle, &k));
        mono_ms = k->checked_ms;
    }
    k->request_s = time_at(w, k, mono_ms);
    if (k->session_info.expires != 0 && k->request_s >= k->session_info.expires) {
        key_cache_remove(w->cache, k);
        return ERR_TICKET_EXPIRED;
    }
    key_cache_touch(w->cache, k);
    *out = k;
    return ERR_OK;
}

enum err worker_keys_may(struct worker *w, const struct core_command_row *row, uint64_t handle)
{
    struct session_keys *keys = NULL;
    if (row->roles == ROLES_ANYONE) {
        return ERR_OK;
    }
    TRY(worker_keys_get(w, handle, &keys));
    return core_command_may(row, keys->session_info.role);
}

enum err worker_may_make(const struct session_keys *keys)
{
    REQUIRE(keys->session_info.has_bk != 0, ERR_LOGIN_REQUIRED);
    return ERR_OK;
}
