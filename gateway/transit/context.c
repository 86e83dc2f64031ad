/* SPDX-License-Identifier: Apache-2.0 */
/* What `context` means for a key that is not derived. A version that binds it authenticates it as
 * associated data, or refuses it if its type has none. An earlier version ignores it, as Vault
 * does.
 *
 * A context or associated data alone is used as it is, so that OpenBao can decrypt the result. Both
 * together become BOTH, a zero byte, the context's size as a big-endian u32, the context and the
 * data. No context alone may begin like that, or one customer could choose it to pass for another.
 * No I/O except the log; any thread. */
#include <stdatomic.h>

#include "base/clock.h"
#include "base/log.h"
#include "client/base/limits.h"
#include "gateway/limits.h"
#include "gateway/transit/batch.h"
#include "proto/key/pkcs11_numbers.h"

#define BOTH "ringkeep/1/context"

static bool is_bound(const struct item *item)
{
    return key_binds_context(named_context_since(item->batch->key->named), item->version.version);
}

const char *context_check(struct item *item)
{
    struct batch *b = item->batch;
    const struct ringkeep_named *key = b->key->named;
    const bool beside = b->listed && fields_has(&b->call->fields, FIELD_CONTEXT);
    if (key->derived || (!item->has_context && !beside)) {
        return NULL;
    }
    if (item->is_hmac) {
        call_warn(b->call, "context was ignored, because an HMAC has none: put it into the input");
        return NULL;
    }
    if (!is_bound(item)) {
        b->ignores_context = true;
        return NULL;
    }
    if (b->use >= USE_SIGN || key->key_type == CKK_RSA) {
        return "cannot be bound by a key of this type: omit it, or use an AES, ChaCha20 or derived "
               "key";
    }
    if (!item->has_context) {
        return "belongs in each item of batch_input";
    }
    const size_t framing = item->associated.size > 0 ? sizeof BOTH + sizeof(uint32_t) : 0;
    if (framing + item->context.size + item->associated.size > LIMIT_NAMED_ASSOCIATED) {
        return "is too long: together with associated_data, the limit is just under 48 KiB";
    }
    if (bytes_start_with(buf_bytes(&item->context), BOTH)) {
        return "must not begin with " BOTH ", which is reserved";
    }
    return NULL;
}

enum err context_associated_data(const struct item *item, struct buf *scratch, struct bytes *out)
{
    const size_t size = item->context.size;
    const uint8_t length[] = { (uint8_t)(size >> 24), (uint8_t)(size >> 16), (uint8_t)(size >> 8),
                               (uint8_t)size };
    if (size == 0 || !is_bound(item)) {
        *out = buf_bytes(&item->associated);
        return ERR_OK;
    }
    if (item->associated.size == 0) {
        *out = buf_bytes(&item->context);
        return ERR_OK;
    }
    TRY(buf_append(scratch, bytes_of(BOTH, sizeof BOTH), LIMIT_NAMED_ASSOCIATED));
    TRY(buf_append(scratch, bytes_of(length, sizeof length), LIMIT_NAMED_ASSOCIATED));
    TRY(buf_append(scratch, buf_bytes(&item->context), LIMIT_NAMED_ASSOCIATED));
    TRY(buf_append(scratch, buf_bytes(&item->associated), LIMIT_NAMED_ASSOCIATED));
    *out = buf_bytes(scratch);
    return ERR_OK;
}

void context_warn(const struct batch *b)
{
    static _Atomic uint64_t next_ms, unlogged;
    struct call *c = b->call;
    const uint64_t now_ms = clock_mono_ms(clock_system());
    const uint32_t since = named_context_since(b->key->named);
    uint64_t due_ms = next_ms;
    if (since != 0) {
        call_warn(c,
                  "context was ignored for a key version below %u, so any other context works too: "
                  "rewrap such data with its context, and raise the minimum versions",
                  since);
        return;
    }
    call_warn(c,
              "context was ignored, because the key does not bind it, so any other context works "
              "too: set bind_context in the key's config");
    if (now_ms < due_ms ||
        !atomic_compare_exchange_strong(&next_ms, &due_ms, now_ms + LIMIT_GATEWAY_CONTEXT_MS)) {
        unlogged++;
        return;
    }
    log_warn("transit: key %s of mount %s is not derived and does not bind the context, so a "
             "request's context separates no data: run 'ringkeep key config' with --bind-context "
             "(%" PRIu64 " such requests were not logged)",
             c->argument[0], c->mount->config->name, atomic_exchange(&unlogged, 0));
}
