/* SPDX-License-Identifier: Apache-2.0 */
/* Lets each gateway name all the others in an application's settings. */
#include <errno.h>
#include <fcntl.h>

#include "base/address.h"
#include "base/crypt/x509_chain.h"
#include "base/crypt/x509_sign.h"
#include "base/file.h"
#include "base/log.h"
#include "base/syserr.h"
#include "base/text.h"
#include "gateway/auth/auth.h"
#include "gateway/kmip/registry.h"

#define SPACE "gateway/issuer-keys"

/* Only certificates are passed on, whatever else the file holds. */
static enum err take_certificate(void *pem, struct bytes der)
{
    if (x509_kind_of(der) != X509_KIND_CERTIFICATE) {
        return ERR_OK;
    }
    return x509_cert_pem(der, pem);
}

/* Leaves *pem empty if a CA of the system has issued the gateway's certificate. */
static enum err read_ca(const struct gateway_kmip_config *c, struct buf *pem)
{
    BUF_SCOPED text = { 0 }, own = { 0 };
    const char *why = "";
    if (x509_cert_read(c->certificate, &own) == ERR_OK &&
        x509_cert_signed_by(buf_bytes(&own), buf_bytes(&own))) {
        return x509_cert_pem(buf_bytes(&own), pem);
    }
    FD_SCOPED fd = open(c->ca, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        REQUIRE(errno == ENOENT, syserr("open %s", c->ca));
        return ERR_OK;
    }
    REQUIRE(buf_read(&text, fd, LIMIT_SETUP_FILE) == ERR_OK &&
                text_clean(&text, LIMIT_SETUP_FILE, &why) == ERR_OK &&
                x509_each_block(buf_bytes(&text), take_certificate, pem) == ERR_OK &&
                pem->size > 0 && pem->size <= LIMIT_KMIP_VALUE,
            syserr_code(0, "use %s: it must hold PEM certificates of up to %u bytes in all", c->ca,
                        LIMIT_KMIP_VALUE));
    return ERR_OK;
}

static enum err describe_own(const struct gateway_kmip_config *c, json_t **out)
{
    BUF_SCOPED pem = { 0 };
    TRY(read_ca(c, &pem));
    *out = json_pack("{ss ss%}", "address", c->address, "ca",
                     pem.size > 0 ? (const char *)pem.data : "", pem.size);
    REQUIRE(*out != NULL, ERR_NOMEM);
    return ERR_OK;
}

static struct ringkeep_record record_of(const char *name, char text[RECORD_NAME])
{
    (void)snprintf(text, RECORD_NAME, KMIP_REGISTRY_PREFIX "%.64s", name);
    return (struct ringkeep_record){ SPACE, text, 0 };
}

enum err kmip_addresses_announce(const struct gateway *g, struct gateway_mount *m)
{
    json_auto_t *own = NULL;
    json_auto_t *stored = NULL;
    char text[RECORD_NAME];
    struct ringkeep_record r = record_of(g->config->kmip.name, text);
    TRY(describe_own(&g->config->kmip, &own));
    enum err e = store_read(m, &r, RINGKEEP_LINEARIZABLE, &stored);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    if (json_equal(own, stored)) {
        return ERR_OK;
    }
    e = store_write(m, &r, own);
    REQUIRE(e == ERR_OK || e == ERR_CONFLICT, e); /* a replica of this gateway was faster */
    return ERR_OK;
}

static enum err list_stored(struct gateway_mount *m, json_t *out)
{
    json_auto_t *names = json_array();
    char text[RECORD_NAME];
    TRY(store_names_below(m, SPACE, KMIP_REGISTRY_PREFIX, RINGKEEP_LINEARIZABLE, names));
    for (size_t i = 0; i < json_array_size(names); i++) {
        json_auto_t *stored = NULL;
        struct ringkeep_record r = record_of(text_at(names, i), text);
        const enum err e = store_read(m, &r, 0, &stored);
        REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
        if (address_is_valid(text_of(stored, "address"))) {
            TRY(set_value(out, text_at(names, i), json_incref(stored)));
        }
    }
    return ERR_OK;
}

enum err kmip_addresses_list(const struct gateway *g, struct gateway_mount *m, json_t *out)
{
    json_auto_t *all = json_object();
    json_t *own = NULL;
    TRY(describe_own(&g->config->kmip, &own));
    REQUIRE(json_array_append_new(out, own) == 0, ERR_NOMEM);
    TRY(list_stored(m, all));
    (void)json_object_del(all, g->config->kmip.name);
    for (void *i = json_object_iter(all); i != NULL; i = json_object_iter_next(all, i)) {
        REQUIRE(json_array_append(out, json_object_iter_value(i)) == 0, ERR_NOMEM);
    }
    return ERR_OK;
}

static enum err retire(struct gateway_mount *m, const char *which, size_t *count)
{
    json_auto_t *all = json_object();
    TRY(gateway_mount_check(m));
    TRY(list_stored(m, all));
    for (void *i = json_object_iter(all); i != NULL; i = json_object_iter_next(all, i)) {
        const char *name = json_object_iter_key(i);
        const char *address = text_of(json_object_iter_value(i), "address");
        char host[LIMIT_ADDRESS], text[RECORD_NAME];
        unsigned port = 0;
        TRY(address_split(address, host, sizeof host, &port));
        if (strcmp(which, name) == 0 || strcmp(which, address) == 0 || strcmp(which, host) == 0) {
            TRY(store_delete(m, SPACE, record_of(name, text).name));
            log_info("retired %s at %s; it returns if it still runs", name, address);
            (*count)++;
        }
    }
    return ERR_OK;
}

enum err kmip_addresses_retire(struct gateway *g, const char *which)
{
    size_t count = 0;
    if (!g->config->kmip.applications) {
        log_error("this gateway has no KMIP applications; see 'ringkeep-gateway setup --kmip'");
        return ERR_CONFIG;
    }
    const enum err e = retire(gateway_mount_find(g, g->config->kmip.mount), which, &count);
    if (e != ERR_OK) {
        log_error("cannot retire %s: %s", which, syserr_text(e));
        return e;
    }
    if (count == 0) {
        log_error("no gateway has the address %s; 'ringkeep app list --kmip' shows them", which);
        return ERR_NOTFOUND;
    }
    return ERR_OK;
}
