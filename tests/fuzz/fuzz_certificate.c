/* SPDX-License-Identifier: Apache-2.0 */
/* Subjects, alternative names, extensions, requests, drafts and stored certificates. */
#include "base/crypt/crypt.h"
#include "base/crypt/x509_algorithm.h"
#include "base/crypt/x509_facts.h"
#include "base/crypt/x509_issue.h"
#include "base/crypt/x509_review.h"
#include "base/crypt/x509_succession.h"
#include "base/text.h"
#include "tests/fuzz/fuzz.h"

#define NOW_S 1800000000

static struct x509_order order_for(const char *profile, const struct x509_names *names)
{
    return (struct x509_order){ .profile = x509_profile_named(profile),
                                .names = names,
                                .now_s = NOW_S,
                                .ends_s = NOW_S + 9,
                                .path_length = -1 };
}

static void review(struct x509_draft *d, enum err drafted, struct bytes source)
{
    if (drafted == ERR_OK) {
        (void)!x509_review_changes(d, source);
        (void)!x509_review_flaws(d);
    }
    for (size_t i = 0; i < d->notes.size; i++) {
        fuzz_must(d->notes.data[i] == 0 || d->notes.data[i] >= ' ', "notes are printable");
    }
    buf_clear(&d->notes);
}

/* Describes an Ed25519 signer with a root certificate. */
static void begin(struct x509_draft *d)
{
    static const uint8_t key[44] = { 0x30, 42, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 3, 33, 0, 1 };
    X509_NAMES_SCOPED names = { 0 };
    const struct x509_order root = order_for("ca", &names);
    bool guessed = false;
    fuzz_must(crypt_init() == ERR_OK && buf_append(&d->key, bytes_of(key, 44), 44) == ERR_OK &&
                  buf_append(&d->algorithm, bytes_of(key + 2, 7), 7) == ERR_OK &&
                  x509_request_subject("/CN=a", &names.subject, &guessed) == ERR_OK &&
                  x509_request_alt_name("a.example", &names.alt_names) == ERR_OK &&
                  x509_issue_draft(d, &root) == ERR_OK &&
                  x509_sign_finish(d, bytes_of(key, 44), &d->issuer) == ERR_OK,
              "a root is drafted");
}

static enum err structure(void *d, struct bytes der)
{
    X509_FACTS_SCOPED f = { 0 };
    X509_NAMES_SCOPED names = { 0 };
    BUF_SCOPED identifier = { 0 };
    struct x509_order leaf = order_for("server", &names), renewal = order_for("ca", &names);
    leaf.request = renewal.renewed = der;
    if (x509_facts_read(der, &f) == ERR_OK) {
        fuzz_must(!text_has_control(bytes_of_text(f.subject)) &&
                      !text_has_control(bytes_of_text(f.names)),
                  "names are printable");
    }
    if (x509_names_copy(der, &names) == ERR_OK) {
        review(d, x509_request_draft(d, &names), der);
    }
    review(d, x509_issue_draft(d, &leaf), der);
    (void)x509_issue_renews(d, &renewal, der);
    review(d, x509_issue_draft(d, &renewal), der);
    review(d, x509_draft_adopt(d, der), der);
    const struct x509_algorithm algorithm = x509_algorithm_of(der, &identifier);
    (void)!x509_algorithm_encode(&algorithm, &identifier);
    (void)x509_algorithm_demand(der);
    (void)x509_succession_of(der, der);
    (void)x509_facts_names_serial(der, der);
    return ERR_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct x509_draft d;
    X509_NAMES_SCOPED names = { 0 };
    char text[2048] = "";
    bool guessed = false;
    if (d.issuer.size == 0) {
        begin(&d);
    }
    (void)!structure(&d, bytes_of(data, size));
    (void)!x509_each_block(bytes_of(data, size), structure, &d);
    bytes_copy(text, bytes_of(data, size < sizeof text ? size : 0));
    (void)!x509_request_subject(text, &names.subject, &guessed);
    (void)!x509_request_alt_name(text, &names.alt_names);
    review(&d, x509_request_draft(&d, &names), bytes_of(NULL, 0));
    const struct x509_names kept = { 0 };
    const char *extension = text;
    struct x509_order extended = order_for(NULL, &kept);
    extended.renewed = buf_bytes(&d.issuer);
    extended.extensions = &extension;
    extended.extension_count = 1;
    review(&d, x509_issue_draft(&d, &extended), extended.renewed);
    return 0;
}

void fuzz_seeds(void)
{
    static const char list[] = "\x30\x32\x30\x26\x30\x05\x06\x03\x2b\x65\x70"
                               "\x30\x0c\x31\x0a\x30\x08\x06\x03\x55\x04\x03\x0c\x01\x61\x18\x0f"
                               "20500101000000Z\x30\x05\x06\x03\x2b\x65\x70\x03\x01\x00";
    X509_DRAFT_SCOPED d = { .kind = X509_KIND_NONE };
    X509_NAMES_SCOPED names = { 0 };
    BUF_SCOPED request = { 0 };
    begin(&d);
    fuzz_must(x509_names_copy(buf_bytes(&d.issuer), &names) == ERR_OK &&
                  x509_request_draft(&d, &names) == ERR_OK &&
                  x509_sign_finish(&d, buf_bytes(&d.key), &request) == ERR_OK &&
                  x509_draft_adopt(&d, bytes_of(list, sizeof list - 1)) == ERR_OK,
              "the seeds are valid");
    fuzz_seed("certificate", buf_bytes(&d.issuer));
    fuzz_seed("request", buf_bytes(&request));
    fuzz_seed("list", bytes_of(list, sizeof list - 1));
    fuzz_seed("slashes", bytes_of_text("/O=B\\xC3\\xBC/UID=7+CN=a\\/b"));
    fuzz_seed("printed", bytes_of_text("subject=O = \"a, b\", CN = \\C3\\BC + 1.2.3 = #0C0161"));
    fuzz_seed("punycode", bytes_of_text("*.xn--bcher-kva.example"));
    fuzz_seed("extension", bytes_of_text("nameConstraints=critical,permitted;DNS:a.example"));
    fuzz_seed("name", bytes_of_text("URI:spiffe://example/a"));
}
