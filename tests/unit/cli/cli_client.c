/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the CLI's client commands against a fake cluster. */
#include <criterion/criterion.h>
#include <jansson.h>

#include "base/crypt/x509.h"
#include "client.pb-c.h"
#include "proto/wire.h"
#include "cli/key/template.h"
#include "cli/client/register.h"
#include "cli/setup/setup.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/version.h"
#include "tests/lib/fake/fake_cluster.h"
#include "tests/unit/cli/cli_run.h"

/* key commands */

static struct fake_cluster f;

/* The objects of the fake keyring. An object's handle is its index plus one. */
static struct {
    uint64_t class;
    const char *label;
    uint8_t id;
    struct buf attributes;
} objects[] = {
    { CKO_PRIVATE_KEY, "web", 1, { 0 } },  { CKO_PUBLIC_KEY, "web", 1, { 0 } },
    { CKO_CERTIFICATE, "web", 1, { 0 } },  { CKO_PRIVATE_KEY, "db", 2, { 0 } },
    { CKO_PRIVATE_KEY, "mail", 2, { 0 } }, { CKO_SECRET_KEY, "disk", 3, { 0 } },
    { CKO_PRIVATE_KEY, "vpn", 3, { 0 } },  { CKO_SECRET_KEY, "tape", 4, { 0 } },
};
#define OBJECTS (sizeof(objects) / sizeof(objects[0]))

/* Rewrites the fake member's replies to carry each object's attributes. */
static void rewrite_reply(const struct frame *request, struct buf *out)
{
    MESSAGE_SCOPED *arena = NULL;
    struct frame answer = { 0 };
    size_t used = 0;
    void *message = NULL;
    cr_assert_eq(frame_parse(buf_bytes(out), LIMIT_FRAME_CLIENT, &answer, &used), ERR_OK);
    cr_assert_eq(message_unpack(&ringkeep__reply__descriptor, answer.payload, &arena, &message),
                 ERR_OK);
    Ringkeep__Reply *reply = message;
    for (size_t i = 0; request->type == FRAME_FIND && i < reply->n_objects; i++) {
        const struct buf *own = &objects[reply->objects[i]->handle - 1].attributes;
        reply->objects[i]->attributes = wire_array(own->data, own->size);
    }
    BUF_SCOPED rewritten = { 0 };
    cr_assert_eq(message_append(&rewritten, answer.type, answer.request, reply, LIMIT_FRAME_CLIENT),
                 ERR_OK);
    buf_clear(out);
    cr_assert_eq(buf_append(out, buf_bytes(&rewritten), LIMIT_FRAME_CLIENT), ERR_OK);
}

static void open_cluster(void)
{
    make_directory();
    fake_cluster_open(&f, 1, 1);
    write_file("pin", f.password, 0600);
    for (size_t i = 0; i < OBJECTS; i++) {
        struct buf *list = &objects[i].attributes;
        cr_assert_eq(template_put_u64(list, CKA_CLASS, objects[i].class), ERR_OK);
        cr_assert_eq(template_put(list, CKA_LABEL, bytes_of_text(objects[i].label)), ERR_OK);
        cr_assert_eq(template_put(list, CKA_ID, bytes_of(&objects[i].id, 1)), ERR_OK);
        f.object[i] = (struct fake_object){ .object_id = { (uint8_t)(0xa0 + i) },
                                            .handle = i + 1,
                                            .is_private = objects[i].class != CKO_CERTIFICATE };
    }
    f.object_count = OBJECTS;
    f.twist = rewrite_reply;
}

static void close_cluster(void)
{
    fake_cluster_close(&f);
    remove_directory();
}

static int run_at(const char *words)
{
    char line[512];
    (void)snprintf(line, sizeof(line), "ringkeep --config %s %s",
                   fake_cluster_path(&f, "ringkeep.conf"), words);
    return run(line);
}

static int run_key(const char *words)
{
    char line[256];
    (void)snprintf(line, sizeof(line), "key %s --pin-file %s", words, in_directory("pin"));
    return run_at(line);
}

Test(shell_key,
     destroy_refuses_a_cka_id_shared_by_unrelated_keys,
     .init = open_cluster,
     .fini = close_cluster,
     .timeout = 60)
{
    cr_expect_eq(run_key("destroy signing 02"), 2, "%s", captured_stderr);
    cr_expect_not_null(strstr(captured_stderr,
                              "private key a3000000000000000000000000000000 'db', private key a4"),
                       "%s", captured_stderr);
    cr_expect_eq(run_key("destroy signing 03"), 2, "%s", captured_stderr);
    cr_expect_not_null(strstr(captured_stderr, "matches several keys, so nothing was destroyed"),
                       "%s", captured_stderr);
    cr_expect_eq(f.object_count, OBJECTS, "a secret key and a private one are no pair");
    cr_assert_eq(run_key("destroy signing 01"), 0, "%s", captured_stderr);
    cr_expect_str_eq(out_text, "ok\n");
    cr_expect_not_null(
        strstr(captured_stderr, "destroyed private key a0000000000000000000000000000000 'web'"),
        "%s", captured_stderr);
    cr_expect_eq(f.object_count, OBJECTS - 3, "a pair and its certificate");
    cr_expect_eq(run_key("destroy signing a3000000000000000000000000000000"), 0, "%s",
                 captured_stderr);
    cr_expect_eq(run_key("destroy signing 04 --json"), 0, "%s", captured_stderr);
    cr_expect_not_null(strstr(out_text, "{\"ok\": true, \"rows\": [{\"object\": \"a7"), "%s",
                       out_text);
    cr_expect_eq(f.object_count, OBJECTS - 5);
}

Test(shell_key,
     a_shortened_id_must_be_unique_even_within_a_pair,
     .init = open_cluster,
     .fini = close_cluster,
     .timeout = 60)
{
    f.object[1].object_id[0] = 0xa0;
    f.object[1].object_id[8] = 0x10;
    cr_expect_eq(run_key("destroy signing a000000000000000"), 2, "%s", captured_stderr);
    cr_expect_not_null(strstr(captured_stderr, "several object ids begin with"), "%s",
                       captured_stderr);
    cr_expect_eq(f.object_count, OBJECTS);
    cr_expect_eq(run_key("destroy signing a0000000000000001"), 0, "%s", captured_stderr);
    cr_expect_eq(f.object_count, OBJECTS - 1);
}

/* An object that no core can unseal is not listed. The operator takes its id from the member's
 * log. */
Test(shell_key,
     an_unlisted_object_can_be_destroyed_by_its_full_id,
     .init = open_cluster,
     .fini = close_cluster,
     .timeout = 60)
{
    cr_expect_eq(run_key("destroy signing f0000000000000000000000000000000"), 0, "%s",
                 captured_stderr);
    cr_expect_not_null(
        strstr(captured_stderr, "destroyed object f0000000000000000000000000000000\n"), "%s",
        captured_stderr);
    cr_expect_eq(fake_cluster_seen(&f, 0, FRAME_DESTROY), 1,
                 "the member knows whether it is there");
    cr_expect_eq(run_key("destroy signing f0"), 5, "%s", captured_stderr);
    cr_expect_eq(fake_cluster_seen(&f, 0, FRAME_DESTROY), 1);
    fake_cluster_script(&f, 0, FRAME_DESTROY, FAKE_ERROR, ERR_NOTFOUND, 0);
    cr_expect_eq(run_key("destroy signing f1000000000000000000000000000000"), 5, "%s",
                 captured_stderr);
    cr_expect_not_null(strstr(captured_stderr,
                              "no object 'f1000000000000000000000000000000' in this "
                              "keyring; see 'ringkeep key list'"),
                       "%s", captured_stderr);
}

/* An object id takes precedence over another object's CKA_ID with the same bytes. */
Test(shell_key,
     destroy_by_object_id_removes_only_that_object,
     .init = open_cluster,
     .fini = close_cluster,
     .timeout = 60)
{
    cr_assert_eq(
        template_put(&objects[0].attributes, CKA_ID, bytes_of(f.object[3].object_id, ID_SIZE)),
        ERR_OK);
    cr_expect_eq(run_key("destroy signing a3000000000000000000000000000000"), 0, "%s",
                 captured_stderr);
    cr_expect_eq(f.object_count, OBJECTS - 1);
    cr_expect_eq(f.object[0].handle, 1);
}

/* Answers ENCAPSULATE with a session object and a ciphertext, and COPY with a stored object. */
static enum err answer_kem(unsigned type, Ringkeep__Reply *reply)
{
    static Ringkeep__ObjectInfo made, *pointer = &made;
    static ProtobufCBinaryData blob;
    ringkeep__object_info__init(&made);
    made.object_id = wire_array("0123456789abcdef", ID_SIZE);
    made.attributes = wire_array(objects[5].attributes.data, objects[5].attributes.size);
    reply->n_objects = 1;
    reply->objects = &pointer;
    if (type == FRAME_ENCAPSULATE) {
        blob = wire_array("session blob", 12);
        reply->n_blobs = 1;
        reply->blobs = &blob;
        reply->has_data = 1;
        reply->data = wire_array("other half", 10);
    }
    return type == FRAME_ENCAPSULATE || type == FRAME_COPY ? ERR_OK : ERR_UNSUPPORTED;
}

Test(shell_key,
     encapsulate_stores_the_secret_only_after_writing_the_ciphertext,
     .init = open_cluster,
     .fini = close_cluster,
     .timeout = 60)
{
    char line[128];
    f.other = answer_kem;
    cr_expect_eq(run_key("encapsulate signing web --out /nonexistent/sent"), 70, "%s",
                 captured_stderr);
    cr_expect_eq(fake_cluster_seen(&f, 0, FRAME_ENCAPSULATE), 1);
    cr_expect_eq(fake_cluster_seen(&f, 0, FRAME_COPY), 0, "nothing is stored");
    cr_expect_str_eq(out_text, "");
    (void)snprintf(line, sizeof(line), "encapsulate signing web --out %s", in_directory("sent"));
    cr_expect_eq(run_key(line), 0, "%s", captured_stderr);
    cr_expect_eq(fake_cluster_seen(&f, 0, FRAME_COPY), 1);
    cr_expect_not_null(strstr(out_text, "secret key"), "%s", out_text);
    expect_content("sent", "other half");
    fake_cluster_script(&f, 0, FRAME_COPY, FAKE_ERROR, ERR_FULL, 0);
    cr_expect_neq(run_key(line), 0);
    cr_expect_not_null(strstr(captured_stderr, "the file that was written is of no use"), "%s",
                       captured_stderr);
}

/* expiring certificates */

static struct fake_cluster g; /* the second cluster in ringkeep.conf */
static struct buf renewed[2]; /* each cluster renews by returning the current certificate */

static enum err answer_renewal(unsigned type, Ringkeep__Reply *reply, const struct buf *der)
{
    reply->has_data = 1;
    reply->data = wire_array(der->data, der->size);
    return type == FRAME_RENEW ? ERR_OK : ERR_UNSUPPORTED;
}

static enum err answer_first(unsigned type, Ringkeep__Reply *reply)
{
    return answer_renewal(type, reply, &renewed[0]);
}

static enum err answer_second(unsigned type, Ringkeep__Reply *reply)
{
    return answer_renewal(type, reply, &renewed[1]);
}

/* Prepends a line to client.crt. PEM parsers ignore the line, and it disappears when the file is
 * rewritten. */
static void mark_old(struct fake_cluster *c, struct buf *der)
{
    cr_assert_eq(x509_cert_read(fake_cluster_path(c, "client.crt"), der), ERR_OK);
    cr_assert_eq(x509_cert_write(fake_cluster_path(c, "client.crt"), buf_bytes(der)), ERR_OK);
    FILE *file = fopen(fake_cluster_path(c, "client.crt"), "r+e");
    char pem[2048];
    cr_assert_not_null(file);
    const size_t size = fread(pem, 1, sizeof(pem), file);
    rewind(file);
    cr_assert(fputs("old\n", file) >= 0 && fwrite(pem, 1, size, file) == size && fclose(file) == 0);
}

static bool is_old(struct fake_cluster *c)
{
    FILE *file = fopen(fake_cluster_path(c, "client.crt"), "re");
    cr_assert_not_null(file);
    const bool old = fgetc(file) == 'o';
    (void)fclose(file);
    return old;
}

Test(shell_client,
     renew_covers_every_cluster_even_if_one_fails,
     .init = open_cluster,
     .fini = close_cluster,
     .timeout = 60)
{
    char hex[2 * ID_SIZE + 1];
    fake_cluster_open(&g, 1, 1);
    FILE *config = fopen(fake_cluster_path(&f, "ringkeep.conf"), "ae");
    cr_assert_not_null(config);
    (void)fprintf(config, "[cluster 1]\nid = %s\nmember = %s\nfolder = %s\n",
                  hex_from(bytes_of(g.cluster_id, ID_SIZE), hex), g.member[0].address, g.directory);
    cr_assert_eq(fclose(config), 0);
    mark_old(&f, &renewed[0]);
    mark_old(&g, &renewed[1]);
    f.other = answer_first;
    g.other = answer_second;
    fake_cluster_script(&f, 0, FRAME_RENEW, FAKE_ERROR, ERR_REFUSED, 1);
    cr_expect_eq(run_at("client renew"), 1, "%s", captured_stderr);
    cr_expect_not_null(strstr(captured_stderr, fake_cluster_path(&f, "client.crt")), "%s",
                       captured_stderr);
    cr_expect_not_null(strstr(out_text, fake_cluster_path(&g, "client.crt")), "%s", out_text);
    cr_expect(is_old(&f) && !is_old(&g), "one failure stops no other");
    cr_expect_eq(run_at("client renew --json"), 0, "%s", captured_stderr);
    cr_expect_str_eq(out_text, "{\"ok\": true}\n");
    cr_expect(!is_old(&f));
    fake_cluster_close(&g);
}

/* The fake cluster's certificates expire within days, so the doctor warns about both. */
Test(shell_client,
     doctor_advises_renewing_the_client_certificate_but_not_the_ca,
     .init = open_cluster,
     .fini = close_cluster,
     .timeout = 60)
{
    (void)run_at("client doctor");
    const char *own = strstr(out_text, "client.crt expires in "),
               *ca = strstr(out_text, "ca.crt expires in ");
    cr_assert(own != NULL && ca != NULL, "%s", out_text);
    own = strstr(own, "-> ");
    ca = strstr(ca, "-> ");
    cr_expect_eq(strncmp(own, "-> run: ringkeep client renew\n", 30), 0, "%s", out_text);
    cr_expect_eq(strncmp(ca, "-> ask the PO to replace the CA before that day", 47), 0, "%s",
                 out_text);
}

Test(shell_client,
     doctor_fails_a_member_that_the_client_refuses_for_its_release,
     .init = open_cluster,
     .fini = close_cluster,
     .timeout = 60)
{
    f.member[0].minor = PROTOCOL_MINOR_FLOOR - 1;
    cr_expect_neq(run_at("client doctor"), 0);
    cr_expect_not_null(strstr(out_text, "1.0.0, which this client refuses"), "%s", out_text);
    cr_expect_not_null(strstr(out_text, "-> upgrade that member"), "%s", out_text);
    cr_expect_null(strstr(out_text, " responds"), "%s", out_text);
}
