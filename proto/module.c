/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies a signed module, and derives the ids of its objects. */
#include "proto/module.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/crypt/base64.h"
#include "base/crypt/sshsig.h"

_Static_assert(sizeof(struct module_manifest) == 88 && sizeof(struct module_entry) == 121,
               "stored formats");
_Static_assert(LIMIT_MODULE_CODE == 120 * 1024, "named in a message");

static const uint8_t magic[8] = { 'R', 'K', 'F', 'M', 1, 0, 0, 0 };
static const uint8_t id_prefix[6] = { 0xff, 'R', 'K', 'F', 'M', 0xff };

bool module_is_name(struct bytes name)
{
    for (size_t i = 0; i < name.size; i++) {
        const uint8_t c = name.data[i];
        if (c > 'z' || !(isalnum(c) || c == '.' || c == '_' || c == '-')) {
            return false;
        }
    }
    return name.size > 0 && name.size <= LIMIT_MODULE_NAME;
}

struct bytes module_name(const struct module_manifest *m)
{
    size_t size = sizeof m->name;
    while (size > 0 && m->name[size - 1] == 0) {
        size--;
    }
    return bytes_of(m->name, size);
}

void module_manifest_init(struct module_manifest *m, struct bytes name, struct bytes code)
{
    memset(m, 0, sizeof *m);
    memcpy(m->magic, magic, sizeof magic);
    memcpy(m->name, name.data, name.size);
    put_u32(m->size, (uint32_t)code.size);
    digest_sha256(&code, 1, m->hash);
}

static bool within(const uint8_t field[4], uint32_t max)
{
    return get_u32(field) > 0 && get_u32(field) <= max;
}

const char *module_manifest_verify(struct bytes manifest,
                                   struct bytes signature,
                                   struct module_entry *out)
{
    const struct module_manifest *m = &out->manifest;
    if (manifest.size != sizeof *m || memcmp(manifest.data, magic, sizeof magic) != 0) {
        return "its format is unknown to this release";
    }
    memcpy(&out->manifest, manifest.data, sizeof *m);
    out->loaded = 1;
    if (signature.size > LIMIT_SSH_SIGNATURE ||
        sshsig_verify(signature, MODULE_NAMESPACE, manifest, out->publisher) != ERR_OK) {
        return "its signature is invalid: the file was altered, or the type of key is not "
               "supported";
    }
    const bool valid = module_is_name(module_name(m)) && get_u32(m->version) > 0 &&
                       within(m->fuel, LIMIT_MODULE_FUEL_MAX) &&
                       within(m->memory_mib, LIMIT_MODULE_MIB_MAX) &&
                       within(m->size, LIMIT_MODULE_CODE);
    if (valid) {
        return NULL;
    }
    return "its name, version or limits are out of range";
}

const char *module_file_verify(struct bytes file, struct module_file *out)
{
    const size_t head = sizeof(struct module_manifest);
    uint8_t hash[DIGEST_SIZE];
    if (file.size < head || memcmp(file.data, magic, 4) != 0) {
        return "it is not signed: use the file that ringkeep module sign wrote";
    }
    const size_t size = get_u32(file.data + offsetof(struct module_manifest, size));
    if (size > LIMIT_MODULE_CODE) {
        return "its code is larger than 120 KiB";
    }
    if (size >= file.size - head) {
        return "it is truncated: the signature is missing";
    }
    out->code = bytes_of(file.data + head, size);
    out->signature = bytes_of(file.data + head + size, file.size - head - size);
    const char *why =
        module_manifest_verify(bytes_of(file.data, head), out->signature, &out->entry);
    if (why != NULL) {
        return why;
    }
    digest_sha256(&out->code, 1, hash);
    if (memcmp(hash, out->entry.manifest.hash, sizeof hash) == 0) {
        return NULL;
    }
    return "its code was altered after signing";
}

const char *module_publisher(const struct module_entry *e, char out[MODULE_PUBLISHER])
{
    char text[BASE64_SIZE(DIGEST_SIZE)];
    (void)snprintf(out, MODULE_PUBLISHER, "SHA256:%.43s",
                   base64_from(bytes_of(e->publisher, DIGEST_SIZE), text));
    return out;
}

void module_consent(const struct module_entry *e, char out[MODULE_CONSENT + 1])
{
    const struct bytes entry = bytes_of(e, sizeof *e);
    uint8_t hash[DIGEST_SIZE];
    digest_sha256(&entry, 1, hash);
    (void)hex_from(bytes_of(hash, sizeof hash), out);
}

const struct module_entry *module_find(struct bytes entries, struct bytes name)
{
    const struct module_entry *all = (const void *)entries.data;
    for (size_t i = 0; i < entries.size / sizeof *all; i++) {
        if (bytes_equal(module_name(&all[i].manifest), name)) {
            return &all[i];
        }
    }
    return NULL;
}

bool module_may_replace(const struct module_entry *old, const struct module_entry *next)
{
    return get_u32(next->manifest.version) > get_u32(old->manifest.version) ||
           memcmp(&old->manifest, &next->manifest, sizeof old->manifest) == 0;
}

struct bytes module_chunk(struct bytes code, unsigned index)
{
    const size_t at = (size_t)index * LIMIT_MODULE_CHUNK, left = code.size - at;
    return bytes_of(code.data + at, left < LIMIT_MODULE_CHUNK ? left : LIMIT_MODULE_CHUNK);
}

bool module_owns_id(const uint8_t id[ID_SIZE])
{
    return memcmp(id, id_prefix, sizeof id_prefix) == 0;
}

static void derive_id(uint8_t kind, struct bytes name, struct bytes rest, uint8_t out[ID_SIZE])
{
    const uint8_t head[] = { kind, (uint8_t)name.size };
    const struct bytes parts[] = { bytes_of(head, sizeof head), name, rest };
    uint8_t hash[DIGEST_SIZE];
    digest_sha256(parts, sizeof parts / sizeof parts[0], hash);
    memcpy(out, id_prefix, sizeof id_prefix);
    memcpy(out + sizeof id_prefix, hash, ID_SIZE - sizeof id_prefix);
}

void module_code_id(struct bytes name, uint64_t tag, unsigned chunk, uint8_t out[ID_SIZE])
{
    uint8_t rest[9];
    put_u64(rest, tag);
    rest[8] = (uint8_t)chunk;
    derive_id('C', name, bytes_of(rest, sizeof rest), out);
}

void module_state_id(struct bytes name, struct bytes key_id, uint8_t out[ID_SIZE])
{
    derive_id('S', name, key_id, out);
}
