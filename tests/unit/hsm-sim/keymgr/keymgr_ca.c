/* SPDX-License-Identifier: Apache-2.0 */
/* Tests CA rotation: known answers, and the rules that the core enforces against any daemon. */
#include <criterion/criterion.h>
#include <string.h>

#include "base/crypt/x509_chain.h"
#include "base/crypt/x509_spki.h"
#include "hsm-sim/core/worker/worker.h"
#include "sks/ca_rotation.h"
#include "sks/domain.h"
#include "tests/lib/fixture/keymgr.h"
#include "tests/vectors/ca_rotation.inc"

TestSuite(keymgr_ca, .timeout = 120);

static struct fixture a;
static struct fixture_reply old, next, r;
static struct keymgr_fixture_keyring kr;
static struct worker *worker;
static uint64_t po;
enum { BLOB, CERTIFICATE, RECORD, LINK };

static enum err work(const struct core_request *q, struct fixture_reply *out)
{
    struct core_reply reply;
    worker_answer(worker, q, out->data, sizeof out->data, &reply);
    memcpy(out->section, reply.section, sizeof out->section);
    return reply.error;
}

static void create_ca(struct fixture_reply *out)
{
    const struct core_request q = { .command = CORE_CA_CREATE, .section = { bytes_of_text("t") } };
    cr_assert_eq(work(&q, out), ERR_OK);
}

static void found(void)
{
    const struct keymgr_link link = { fixture_link, &a };
    fixture_must_found(&a);
    fixture_must_keyring(&a, 0, "first-password", &kr);
    cr_assert_eq(fixture_password(&a, &kr, ROLE_KRCO, "first-password", "a-password", 0), ERR_OK);
    cr_assert_eq(worker_open(&a.clock, &link, &worker), ERR_OK);
    cr_assert_eq(fixture_login_core(&a, ROLE_PO, FIXTURE_PO, &po), ERR_OK);
    create_ca(&old);
}

static void commit(struct bytes record)
{
    memcpy(a.record, record.data, record.size);
    a.record_size = record.size;
    cr_assert_eq(fixture_record_seen(&a), ERR_OK);
}

static void start(enum ca_phase phase)
{
    const struct core_request q = { .command = CORE_CA_REPLACE,
                                    .handle = po,
                                    .section = { old.section[BLOB], old.section[CERTIFICATE] } };
    cr_expect_eq(work(&q, &r), ERR_REFUSED, "not authorized yet");
    fixture_ask(&a, CORE_CA_START, po, phase, NULL, 0, &r);
    cr_assert_eq(work(&q, &next), ERR_OK);
    cr_expect_eq(work(&q, &r), ERR_REFUSED, "authorized only once");
    commit(next.section[RECORD]);
}

/* Has `ca` issue a certificate for the public key in the certificate `subject`. */
static enum err issue(const struct fixture_reply *ca,
                      unsigned kind,
                      struct bytes subject,
                      struct fixture_reply *out)
{
    BUF_SCOPED spki = { 0 };
    TRY(x509_cert_spki(subject, &spki));
    const struct core_request q = { .command = CORE_ISSUE,
                                    .handle = po,
                                    .number = kind,
                                    .section = { ca->section[BLOB], ca->section[CERTIFICATE],
                                                 buf_bytes(&spki), bytes_of_text("t") } };
    return work(&q, out);
}

static enum err renew(struct bytes certificate, const struct fixture_reply *issuer)
{
    struct core_request q = { .command = CORE_ISSUE,
                              .number = KEYMGR_SYS_CLIENT,
                              .section = { next.section[BLOB], next.section[CERTIFICATE] } };
    q.section[CORE_IN(ISSUE, certificate)] = certificate;
    q.section[CORE_IN(ISSUE, issuer)] = issuer->section[CERTIFICATE];
    return work(&q, &r);
}

Test(keymgr_ca, only_the_new_ca_issues_and_only_for_clients_of_its_predecessors)
{
    static struct fixture_reply other, own, foreign, server;
    found();
    create_ca(&other);
    const struct bytes first = old.section[CERTIFICATE], stranger = other.section[CERTIFICATE];
    cr_assert_eq(issue(&old, KEYMGR_SYS_CLIENT, stranger, &own), ERR_OK);
    cr_assert_eq(issue(&old, KEYMGR_SYS_SERVER, stranger, &server), ERR_OK);
    cr_assert_eq(issue(&other, KEYMGR_SYS_CLIENT, first, &foreign), ERR_OK);
    start(CA_OVERLAP);
    cr_expect(x509_cert_links(next.section[LINK], first, next.section[CERTIFICATE]));
    cr_expect_not(x509_cert_links(next.section[LINK], first, stranger));
    cr_expect_not(x509_cert_links(server.section[0], first, stranger), "any daemon gets those");
    cr_expect_eq(issue(&old, KEYMGR_SYS_SERVER, stranger, &r), ERR_LAGGING);
    cr_expect_eq(renew(own.section[0], &old), ERR_OK);
    cr_expect_eq(renew(server.section[0], &old), ERR_REFUSED);
    cr_expect_eq(renew(foreign.section[0], &other), ERR_REFUSED);
}

Test(keymgr_ca, old_and_new_tickets_both_work_until_the_ca_rotation_ends)
{
    uint8_t before[BLOB_TICKET_SIZE], during[BLOB_TICKET_SIZE];
    uint64_t handle = 0, other = 0;
    struct keymgr_keys keys;
    found();
    cr_assert_eq(fixture_login(&a, &kr, ROLE_KRCO, "a-password", before), ERR_OK);
    start(CA_OVERLAP);
    a.wall_s += LIMIT_CA_SPREAD_S;
    cr_assert_eq(fixture_login(&a, &kr, ROLE_KRCO, "a-password", during), ERR_OK);
    cr_expect_eq(keymgr_fixture_open(&a, &kr, before, fixture_spki, &handle), ERR_OK);
    cr_expect_eq(keymgr_fixture_open(&a, &kr, during, fixture_spki, &other), ERR_OK);
    fixture_ask(&a, CORE_CA_END, po, 0, NULL, 0, &r);
    cr_assert_eq(r.error, ERR_OK);
    commit(r.section[0]);
    cr_expect_eq(fixture_keys(&a, handle, &keys), ERR_OK);
    cr_expect_eq(keymgr_fixture_open(&a, &kr, before, fixture_spki, &other), ERR_TICKET_EXPIRED);
    cr_expect_eq(keymgr_fixture_open(&a, &kr, during, fixture_spki, &other), ERR_OK);
}

Test(keymgr_ca, a_rotation_for_cause_issues_no_link_certificate_and_ends_all_logins)
{
    uint8_t ticket[BLOB_TICKET_SIZE];
    uint64_t handle = 0;
    struct keymgr_keys keys;
    found();
    cr_assert_eq(fixture_login(&a, &kr, ROLE_KRCO, "a-password", ticket), ERR_OK);
    cr_assert_eq(keymgr_fixture_open(&a, &kr, ticket, fixture_spki, &handle), ERR_OK);
    start(CA_FOR_CAUSE);
    cr_expect_eq(next.section[LINK].size, 0);
    cr_expect_eq(fixture_keys(&a, handle, &keys), ERR_LOGIN_REQUIRED);
    cr_expect_eq(keymgr_fixture_open(&a, &kr, ticket, fixture_spki, &handle), ERR_TICKET_EXPIRED);
}

Test(keymgr_ca, ca_rotation_matches_the_known_answers)
{
    static struct annex cluster, keyring;
    struct ca_rotation rotation;
    struct smk_set set = { .count = 1 }, following;
    struct domains d = { .count = 1, .domain = { { .label = "d" } } };
    uint8_t section[sizeof rotation], id[ID_SIZE];
    char hex[2 * sizeof rotation + 1];
    memset(set.tk, 1, CRYPT_KEY);
    memset(set.lk_private, 2, CRYPT_KEY);
    memset(id, 7, ID_SIZE);
    memset(d.domain[0].id, 8, ID_SIZE);
    cr_assert_eq(hex_to(KNOWN_ROTATION, section, sizeof section), ERR_OK);
    cr_expect_eq(ca_rotation_decode(bytes_of(section, sizeof section - 1), &rotation),
                 ERR_BAD_CONTENT);
    cr_assert_eq(ca_rotation_decode(bytes_of(section, sizeof section), &rotation), ERR_OK);
    cr_expect(get_u32(rotation.generation) == 9 && get_u64(rotation.started_s) == 1800000000);
    cr_assert_eq(ca_rotation_next_keys(&rotation, id, &set, &following), ERR_OK);
    cr_expect_str_eq(hex_from(bytes_of(following.tk, CRYPT_KEY), hex), KNOWN_NEXT_TK);
    cr_expect_str_eq(hex_from(bytes_of(following.lk_private, CRYPT_KEY), hex), KNOWN_NEXT_LK);
    cr_assert_eq(annex_put(&cluster, ANNEX_CA, bytes_of(section, sizeof section)), ERR_OK);
    cr_assert_eq(annex_put(&keyring, ANNEX_DOMAINS, domains_bytes(&d)), ERR_OK);
    cr_assert_eq(ca_exposure_note_masking(&cluster, &keyring, 1, 2), ERR_OK);
    cr_expect_str_eq(hex_from(annex_get(&keyring, ANNEX_CA), hex), KNOWN_EXPOSURE);
}

Test(keymgr_ca, every_access_to_the_ca_key_is_recorded)
{
    static struct fixture_reply client;
    found();
    cr_expect_eq(fixture_audited(&a, "CA key generation started"), 1);
    cr_assert_eq(issue(&old, KEYMGR_SYS_CLIENT, old.section[CERTIFICATE], &client), ERR_OK);
    cr_assert_eq(issue(&old, KEYMGR_SYS_SERVER, old.section[CERTIFICATE], &r), ERR_OK);
    cr_expect_eq(fixture_audited(&a, "CA key opened for signing"), 1);
    start(CA_OVERLAP);
    const unsigned before = fixture_audited(&a, "CA key opened for signing");
    cr_assert_eq(renew(client.section[0], &old), ERR_OK);
    cr_expect_eq(fixture_audited(&a, "CA key opened for signing"), before + 1);
    cr_expect_eq(fixture_audited(&a, "certificate of a client issued"), 1);
}
