/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes text and DER input from users and other programs: invite tokens, the pronounceable
 * encoding of bytes, configuration files, certificates and audit logs. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/address.h"
#include "base/config.h"
#include "base/crypt/x509.h"
#include "proto/audit/order.h"
#include "proto/envelope.h"
#include "tests/fuzz/fuzz.h"

static void token(const char *text)
{
    struct envelope_token t;
    char back[ENVELOPE_TOKEN_TEXT];
    fuzz_must(!address_is_ip(text) || !address_is_name(text), "a host is of one kind");
    fuzz_must(!address_is_valid(text) || strlen(text) < LIMIT_ADDRESS, "an address is bounded");
    if (envelope_token_decode(text, &t) == ERR_OK) {
        fuzz_must(envelope_token_encode(&t, back) == ERR_OK && strcmp(back, text) == 0,
                  "a token has one text");
    }
}

static void words(const char *text)
{
    uint8_t out[12];
    char back[ENVELOPE_WORDS_TEXT(sizeof out)];
    if (envelope_words_parse(text, out, sizeof out) == ERR_OK) {
        envelope_words(out, sizeof out, back);
        fuzz_must(strcmp(back, text) == 0, "words have one text");
    }
}

static void config(struct bytes b)
{
    char text[LIMIT_ADDRESS], list[2][LIMIT_ADDRESS], error[256], path[64];
    uint64_t number = 0;
    bool flag = false;
    size_t count = 0;
    const struct config_key keys[] = {
        { "one", "text", CONFIG_TEXT, text, sizeof text, 0, 0, NULL },
        { "one", "number", CONFIG_NUMBER, &number, 0, 1, 100, NULL },
        { "two", "flag", CONFIG_BOOL, &flag, 0, 0, 0, NULL },
        { "two", "list", CONFIG_LIST, list, 2, 0, 0, &count },
    };
    const int fd = memfd_create("config", 0);
    fuzz_must(fd >= 0 && write(fd, b.data, b.size) == (ssize_t)b.size, "a file in memory");
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    if (config_read(path, keys, 4, error, sizeof error) == ERR_OK) {
        fuzz_must(number <= 100 && count <= 2, "values lie within their bounds");
    }
    (void)close(fd);
}

static void certificate(struct bytes b)
{
    uint8_t hash[X509_SPKI_HASH];
    int64_t left = 0;
    (void)x509_cert_spki_hash(b, hash);
    (void)x509_cert_name_count(b);
    (void)x509_cert_remaining_s(b, 1800000000, &left);
}

static const uint8_t audit_key[32] = { 1 };

static bool audit_identity(void *arg, const uint8_t core[ID_SIZE], uint8_t out[32])
{
    (void)arg;
    return core[0] == 0 && ed25519_public(audit_key, out) == ERR_OK;
}

static enum err audit_ordered(void *arg, const struct audit_check *run, struct bytes line)
{
    (void)arg, (void)run, (void)line;
    return ERR_OK;
}

/* Feeds the input's lines to the sequential verifier and to the one for unordered logs and proofs.
 * Each stops at its first error and must describe it. */
static void audit_log(struct bytes b)
{
    static struct audit_check c;
    struct audit_order *o = NULL;
    enum err e = ERR_OK, ordered = ERR_OK;
    audit_check_begin(&c, audit_identity, NULL);
    fuzz_must(audit_order_open(audit_identity, audit_ordered, NULL, &o) == ERR_OK, "memory");
    while (b.size > 0 && (e == ERR_OK || ordered == ERR_OK)) {
        const uint8_t *end = memchr(b.data, '\n', b.size);
        const struct bytes line = bytes_of(b.data, end == NULL ? b.size : (size_t)(end - b.data));
        e = e == ERR_OK ? audit_check_line(&c, line) : e;
        ordered = ordered == ERR_OK ? audit_order_line(o, line, b.size % 2 == 0) : ordered;
        b = bytes_of(b.data + line.size + (end != NULL), b.size - line.size - (end != NULL));
    }
    e = e == ERR_OK ? audit_check_end(&c) : e;
    fuzz_must(e == ERR_OK || c.problem[0] != '\0', "what is wrong is said");
    ordered = ordered == ERR_OK ? audit_order_end(o) : ordered;
    fuzz_must(ordered == ERR_OK || audit_order_result(o)->problem[0] != '\0', "in any order, too");
    audit_order_close(o);
}

static void audit_date(const char *text)
{
    char once[24], twice[24];
    if (audit_time_read(text, once) == ERR_OK) {
        fuzz_must(audit_time_read(once, twice) == ERR_OK && strcmp(once, twice) == 0, "a date");
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input in = fuzz_open(data, size);
    const unsigned which = fuzz_u8(&in) % 5;
    const struct bytes b = fuzz_rest(&in);
    char *text = strndup((const char *)b.data, b.size);
    fuzz_must(text != NULL, "memory");
    if (which == 0) {
        token(text);
    } else if (which == 1) {
        words(text);
        audit_date(text);
    } else if (which == 2) {
        config(b);
    } else if (which == 4) {
        audit_log(b);
    } else {
        certificate(b);
    }
    free(text);
    return 0;
}

static void seed_certificate(void)
{
    char dir[] = "/tmp/fuzz-seed.XXXXXX", key[64], cert[64];
    BUF_SCOPED der = { 0 };
    BUF_SCOPED out = { 0 };
    fuzz_must(mkdtemp(dir) != NULL, "a folder");
    (void)snprintf(key, sizeof key, "%s/key", dir);
    (void)snprintf(cert, sizeof cert, "%s/cert", dir);
    fuzz_must(x509_make_identity(key, cert, "name") == ERR_OK &&
                  x509_cert_read(cert, &der) == ERR_OK &&
                  buf_append(&out, bytes_of_text("\3"), 8) == ERR_OK &&
                  buf_append(&out, buf_bytes(&der), 65536) == ERR_OK,
              "a certificate");
    fuzz_seed("certificate", buf_bytes(&out));
    (void)unlink(key);
    (void)unlink(cert);
    (void)rmdir(dir);
}

/* Seeds an audit log of three lines: a starting mark, one record and its seal. */
static void seed_audit(void)
{
    static const char record[] = "{\"n\":1,\"what\":\"x\"}";
    static char text[3 * LIMIT_AUDIT_LINE] = "\4";
    struct audit_seal seal = { .time = "2026-12-21T10:15:02Z", .mark = true };
    struct audit_tree t;
    uint8_t leaf[AUDIT_HASH];
    char line[LIMIT_AUDIT_LINE];
    audit_tree_begin(&t, 0);
    audit_tree_root(&t, seal.root);
    fuzz_must(ed25519_public(audit_key, seal.next) == ERR_OK, "a key");
    size_t size = audit_seal_sign(audit_key, audit_key, line, audit_seal_body(&seal, line));
    size_t used =
        1 + (size_t)snprintf(text + 1, sizeof text - 1, "%.*s\n%s\n", (int)size, line, record);
    audit_leaf(bytes_of_text(record), leaf);
    fuzz_must(audit_tree_add(&t, 0, leaf) == ERR_OK, "a leaf");
    audit_tree_root(&t, seal.root);
    seal.number = seal.count = seal.hash_count = 1;
    seal.mark = false;
    memcpy(seal.short_hash[0], leaf, AUDIT_SHORT);
    size = audit_seal_sign(audit_key, audit_key, line, audit_seal_body(&seal, line));
    used += (size_t)snprintf(text + used, sizeof text - used, "%.*s\n", (int)size, line);
    audit_log(bytes_of((uint8_t *)text + 1, used - 1));
    fuzz_seed("audit", bytes_of((uint8_t *)text, used));
}

void fuzz_seeds(void)
{
    struct envelope_token t = { .count = 1, .address = { "127.0.0.1:1795" } };
    char text[1 + ENVELOPE_TOKEN_TEXT] = { 0 };
    fuzz_must(envelope_token_encode(&t, text + 1) == ERR_OK, "a token");
    fuzz_seed("token", bytes_of((uint8_t *)text, 1 + strlen(text + 1)));
    t.policies_size = 5;
    t.policies[0] = 15;
    fuzz_must(envelope_token_encode(&t, text + 1) == ERR_OK, "a token with policies");
    fuzz_seed("token-policies", bytes_of((uint8_t *)text, 1 + strlen(text + 1)));
    fuzz_seed("words", bytes_of_text("\1lusab-babad-lusab-babad-lusab-babad"));
    fuzz_seed("config",
              bytes_of_text(
                  "\2[one]\ntext = a # b\nnumber = 7\n[two]\nflag = yes\nlist = x\nlist = y\n"));
    seed_certificate();
    seed_audit();
    fuzz_seed("date", bytes_of_text("\0012026-12-01T10:15:02.5+01:00"));
#define HASH "\"0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef\""
    fuzz_seed("consistency", bytes_of_text("\4{\"consistency\":[" HASH "],\"from_root\":" HASH
                                           ",\"from\":1,\"to\":2}\n"));
}
