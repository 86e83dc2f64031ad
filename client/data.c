/* SPDX-License-Identifier: Apache-2.0 */
/* Builds templates and mechanism parameters for callers of libringkeep, with the functions that the
 * PKCS#11 module uses. ringkeep_data is the public form of struct buf. */
#include "client/include/ringkeep.h"
#include "proto/key/mechanism.h"
#include "proto/key/pqc.h"
#include "proto/key/template.h"

_Static_assert(sizeof(struct ringkeep_data) == sizeof(struct buf) &&
                   offsetof(struct ringkeep_data, size) == offsetof(struct buf, size) &&
                   offsetof(struct ringkeep_data, capacity) == offsetof(struct buf, capacity),
               "the one is the other");

static struct buf *buf_of(struct ringkeep_data *d)
{
    return (struct buf *)d;
}

void ringkeep_data_free(struct ringkeep_data *d)
{
    buf_drop(buf_of(d));
}

/* -- templates ---------------------------------------------------------------------------- */

int ringkeep_put(struct ringkeep_data *list, uint32_t attribute, const void *value, size_t size)
{
    return (int)template_put(buf_of(list), attribute, bytes_of(value, size));
}

int ringkeep_put_number(struct ringkeep_data *list, uint32_t attribute, uint64_t value)
{
    return (int)template_put_u64(buf_of(list), attribute, value);
}

int ringkeep_put_flag(struct ringkeep_data *list, uint32_t attribute, bool value)
{
    return (int)template_put_bool(buf_of(list), attribute, value);
}

int ringkeep_get(const struct ringkeep_object *object,
                 uint32_t attribute,
                 const uint8_t **value,
                 size_t *size)
{
    struct bytes found = { 0 };
    TRY(template_get(bytes_of(object->attributes, object->attributes_size), attribute, &found));
    *value = found.data;
    *size = found.size;
    return ERR_OK;
}

/* -- parameters ---------------------------------------------------------------------------- */

int ringkeep_parameter_gcm(struct ringkeep_data *out,
                           const void *iv,
                           size_t iv_size,
                           const void *aad,
                           size_t aad_size,
                           unsigned tag_bits)
{
    const struct mechanism_gcm p = { tag_bits, bytes_of(iv, iv_size), bytes_of(aad, aad_size) };
    buf_clear(buf_of(out));
    return (int)mechanism_gcm_append(buf_of(out), &p);
}

int ringkeep_parameter_chacha(struct ringkeep_data *out,
                              const void *nonce,
                              size_t nonce_size,
                              const void *aad,
                              size_t aad_size)
{
    return ringkeep_parameter_gcm(out, nonce, nonce_size, aad, aad_size, 128);
}

int ringkeep_parameter_pss(struct ringkeep_data *out,
                           uint64_t hash,
                           uint64_t mgf,
                           uint64_t salt_size)
{
    const struct mechanism_pss p = { hash, mgf, salt_size };
    buf_clear(buf_of(out));
    return (int)mechanism_pss_append(buf_of(out), &p);
}

int ringkeep_parameter_oaep(
    struct ringkeep_data *out, uint64_t hash, uint64_t mgf, const void *label, size_t label_size)
{
    const struct mechanism_oaep p = { hash, mgf, bytes_of(label, label_size) };
    buf_clear(buf_of(out));
    return (int)mechanism_oaep_append(buf_of(out), &p);
}

int ringkeep_parameter_ctr(struct ringkeep_data *out, unsigned bits, const uint8_t block[16])
{
    const struct mechanism_ctr p = { bits, block };
    buf_clear(buf_of(out));
    return (int)mechanism_ctr_append(buf_of(out), &p);
}

int ringkeep_parameter_ecdh(struct ringkeep_data *out,
                            uint64_t kdf,
                            const void *shared,
                            size_t shared_size,
                            const void *point,
                            size_t point_size)
{
    const struct mechanism_ecdh p = { (uint32_t)kdf, bytes_of(shared, shared_size),
                                      bytes_of(point, point_size) };
    buf_clear(buf_of(out));
    return (int)mechanism_ecdh_append(buf_of(out), &p);
}

int ringkeep_parameter_hkdf(struct ringkeep_data *out,
                            uint64_t hash,
                            const void *salt,
                            size_t salt_size,
                            const void *info,
                            size_t info_size)
{
    const struct mechanism_hkdf p = { .extract = true,
                                      .expand = true,
                                      .hash = hash,
                                      .salt = bytes_of(salt, salt_size),
                                      .info = bytes_of(info, info_size) };
    buf_clear(buf_of(out));
    return (int)mechanism_hkdf_append(buf_of(out), &p);
}

int ringkeep_parameter_signing(struct ringkeep_data *out,
                               uint64_t hedge,
                               const void *context,
                               size_t context_size)
{
    const struct mechanism_signing p = { hedge, bytes_of(context, context_size) };
    buf_clear(buf_of(out));
    if (context_size <= PQC_CONTEXT_MAX) {
        return (int)mechanism_signing_append(buf_of(out), &p);
    }
    return (int)ERR_MECHANISM_PARAM;
}
