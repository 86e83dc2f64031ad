/* SPDX-License-Identifier: Apache-2.0 */
/* Multi-part sign, verify and digest. Each part is one call to any member; the state between parts
 * is sealed by a core. */
#include <string.h>

#include "client.pb-c.h"
#include "proto/wire.h"
#include "client/ops.h"
#include "client/route.h"
#include "client/link/internal.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/pqc.h"

_Static_assert(RINGKEEP_PARTS_MAX == LIMIT_CONTINUATION, "a state fits");

bool ringkeep_continues(uint64_t mechanism)
{
    return mechanism_continues(mechanism);
}

/* Removes up to LIMIT_DATA bytes from the front of *rest, and returns them. */
static struct bytes take_chunk(struct bytes *rest)
{
    const size_t size = rest->size < LIMIT_DATA ? rest->size : LIMIT_DATA;
    const struct bytes chunk = bytes_of(rest->data, size);
    *rest = bytes_of(size == 0 ? rest->data : rest->data + size, rest->size - size);
    return chunk;
}

static enum err take_state(struct ringkeep_client *c,
                           struct client_request *r,
                           size_t expected,
                           struct ringkeep_parts *state)
{
    uint8_t fresh[RINGKEEP_PARTS_MAX];
    size_t size = sizeof fresh;
    TRY(client_ops_fetch(c, r, fresh, &size));
    if (size != expected) {
        return ERR_PROTOCOL;
    }
    memcpy(state->state, fresh, size);
    state->size = size;
    return ERR_OK;
}

/* -- sign, verify ------------------------------------------------------------------- */

static enum err send_part(struct ringkeep_client *c,
                          const uint8_t *keyring_id,
                          Ringkeep__Part *m,
                          struct ringkeep_parts *state)
{
    struct client_request r = { CLIENT_REQUEST_AT(keyring_id, PART, *m),
                                .request_ms = LIMIT_REQUEST_MS };
    m->has_continuation = state->size > 0;
    m->continuation = wire_array(state->state, state->size);
    r.repeatable = true;
    const size_t size = m->mechanism == CKM_ML_DSA_EXTERNAL_MU ? PQC_MU : RINGKEEP_PARTS_MAX;
    return take_state(c, &r, size, state);
}

int ringkeep_part(struct ringkeep_client *c,
                  const uint8_t keyring_id[16],
                  enum ringkeep_operation operation,
                  const struct ringkeep_key *key,
                  uint64_t mechanism,
                  const void *data,
                  size_t size,
                  struct ringkeep_parts *state)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_PART, .key = key,
                      .part = { operation, mechanism, bytes_of(data, size), state });
    c = client_route(c, keyring_id);
    Ringkeep__Part m = RINGKEEP__PART__INIT;
    Ringkeep__KeyRef ref = RINGKEEP__KEY_REF__INIT;
    struct ringkeep_parts so_far = *state;
    struct bytes rest = bytes_of(data, size);
    if ((operation != RINGKEEP_SIGN && operation != RINGKEEP_VERIFY) ||
        state->size > sizeof state->state) {
        return ERR_USAGE;
    }
    const bool keyed = mechanism_is_cmac(mechanism);
    if (so_far.size == 0 || keyed) {
        TRY(client_ops_ref(key, &ref));
    }
    m.operation = operation == RINGKEEP_SIGN ? 1 : 2;
    m.mechanism = mechanism;
    do {
        const struct bytes chunk = take_chunk(&rest);
        m.key = so_far.size == 0 || keyed ? &ref : NULL; /* otherwise the state names the key */
        m.data = wire_array(chunk.data, chunk.size);
        TRY(send_part(c, keyring_id, &m, &so_far));
    } while (rest.size > 0);
    *state = so_far;
    return ERR_OK;
}

int ringkeep_finish(struct ringkeep_client *c,
                    const uint8_t keyring_id[16],
                    const struct ringkeep_use *use,
                    const struct ringkeep_parts *state,
                    void *out,
                    size_t *out_size)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_FINISH, .key = &use->key,
                      .use = { use, out, out_size, state });
    c = client_route(c, keyring_id);
    Ringkeep__Operate m;
    Ringkeep__KeyRef ref;
    struct client_request r = { .keyring_id = keyring_id };
    size_t nothing = 0;
    TRY(client_ops_operate(use, &ref, &m, &r));
    m.has_continuation = state->size > 0;
    m.continuation = wire_array(state->state, state->size);
    return (int)client_ops_fetch(c, &r, out, out_size == NULL ? &nothing : out_size);
}

/* -- digest ------------------------------------------------------------------------- */

static enum err send_digest(struct ringkeep_client *c,
                            const uint8_t *keyring_id,
                            Ringkeep__Digest *m,
                            struct ringkeep_parts *state,
                            void *out,
                            size_t *out_size)
{
    struct client_request r = { CLIENT_REQUEST_AT(keyring_id, DIGEST, *m),
                                .request_ms = LIMIT_REQUEST_MS };
    m->has_continuation = state->size > 0;
    m->continuation = wire_array(state->state, state->size);
    r.repeatable = !m->has_authorization;
    if (m->end) {
        return client_ops_fetch(c, &r, out, out_size);
    }
    return take_state(c, &r, RINGKEEP_PARTS_MAX, state);
}

/* NOLINTNEXTLINE(readability-function-size): what one digest takes */
int ringkeep_digest(struct ringkeep_client *c,
                    const uint8_t keyring_id[16],
                    uint64_t mechanism,
                    const struct ringkeep_key *key,
                    const void *data,
                    size_t size,
                    struct ringkeep_parts *state,
                    void *out,
                    size_t *out_size)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_DIGEST, .key = key,
                      .digest = { mechanism, bytes_of(data, size), state, out, out_size });
    c = client_route(c, keyring_id);
    Ringkeep__KeyRef ref;
    struct ringkeep_parts so_far = *state;
    struct bytes rest = bytes_of(data, size);
    if (state->size > sizeof state->state || (out != NULL && out_size == NULL)) {
        return ERR_USAGE;
    }
    do {
        Ringkeep__Digest m = RINGKEEP__DIGEST__INIT;
        const struct bytes chunk = take_chunk(&rest);
        m.mechanism = mechanism;
        m.data = wire_array(chunk.data, chunk.size);
        m.end = out != NULL && rest.size == 0;
        if (key != NULL && rest.size == 0) {
            TRY(client_ops_ref(key, &ref));
            m.key = &ref;
            m.has_authorization = key->authorization != NULL;
            m.authorization = wire_array(key->authorization, m.has_authorization ? ID_SIZE : 0);
        }
        TRY(send_digest(c, keyring_id, &m, &so_far, out, out_size));
    } while (rest.size > 0);
    *state = so_far;
    return ERR_OK;
}
