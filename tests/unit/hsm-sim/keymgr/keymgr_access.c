/* SPDX-License-Identifier: Apache-2.0 */
/* Tests every role against every operation of proto/table/core.def, in the key manager and the
 * worker. A role that the row does not list is refused and logged in the security log, and the
 * core's state is unchanged. A listed role passes the access check; other tests cover what the
 * operations then do. Also checks tests/vectors/permissions.md against the table. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <p11-kit/pkcs11.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "appliance/command/access.h"
#include "hsm-sim/core/worker/worker.h"
#include "proto/answer.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/policy.h"
#include "proto/key/template.h"
#include "sks/continuation.h"
#include "tests/lib/core_commands.h"
#include "tests/lib/fixture/keymgr.h"
#include "tests/lib/fixture/worker.h"

TestSuite(keymgr_access, .timeout = 120);

#define FIRST "first-password"
#define PIN "password-of-role"
#define NOBODY ROLE_COUNT /* a caller without a session handle */

struct world {
    struct fixture c;
    struct keymgr_fixture_keyring kr;
    struct worker *worker;
    uint64_t handle[ROLE_COUNT + 1];
    int log; /* memfd that captures stderr */
};

/* -- a core with every role logged in --------------------------------------------- */

static void make_auditor(struct fixture *c)
{
    struct fixture_envelope e;
    struct fixture_reply r;
    const struct fixture_pin p = {
        .command = 3, .role = 2, .kr_id = c->status.core_id, .new_pin = PIN
    };
    fixture_seal(c, &p, &e);
    const struct bytes s[] = { bytes_of(e.challenge, 16), bytes_of(e.envelope, 593) };
    fixture_ask(c, CORE_AUDITOR_INIT, 0, 0, s, 2, &r);
    cr_assert_eq(r.error, ERR_OK);
}

static void log_in_keyring(struct world *w)
{
    struct fixture *c = &w->c;
    struct fixture_reply r;
    fixture_must_keyring(c, KEYMGR_IDENTITY_DUAL, FIRST, &w->kr);
    cr_assert_eq(fixture_password(c, &w->kr, ROLE_KRSO, FIRST, PIN, 0), ERR_OK);
    cr_assert_eq(fixture_handle(c, &w->kr, ROLE_KRSO, PIN, &w->handle[ROLE_KRSO]), ERR_OK);
    cr_assert_eq(fixture_role_set(c, &w->kr, w->handle[ROLE_KRSO], ROLE_KRCO, FIRST, 0), ERR_OK);
    cr_assert_eq(fixture_password(c, &w->kr, ROLE_KRCO, FIRST, PIN, 0), ERR_OK);
    cr_assert_eq(fixture_handle(c, &w->kr, ROLE_KRCO, PIN, &w->handle[ROLE_KRCO]), ERR_OK);
    for (unsigned role = ROLE_LCO; role <= ROLE_CU; role++) {
        cr_assert_eq(fixture_role_set(c, &w->kr, w->handle[ROLE_KRCO], role, FIRST, 0), ERR_OK);
        cr_assert_eq(fixture_password(c, &w->kr, role, FIRST, PIN, 0), ERR_OK);
        cr_assert_eq(fixture_handle(c, &w->kr, role, PIN, &w->handle[role]), ERR_OK);
    }
    const struct bytes s[] = { bytes_of(w->kr.record, w->kr.size), bytes_of(fixture_spki, 32) };
    fixture_ask(c, CORE_OPEN_PUBLIC, 0, 0, s, 2, &r);
    cr_assert_eq(r.error, ERR_OK);
    w->handle[ROLE_PUBLIC] = r.number;
}

static void open_world(struct world *w)
{
    static const char *const pins[] = { "", FIXTURE_SO, PIN, FIXTURE_PO, FIXTURE_CO };
    memset(w, 0, sizeof *w);
    fixture_init(&w->c);
    fixture_must_initialise(&w->c);
    make_auditor(&w->c);
    fixture_must_create(&w->c);
    log_in_keyring(w);
    for (unsigned role = ROLE_HSM_SO; role <= ROLE_CO; role++) {
        cr_assert_eq(fixture_login_core(&w->c, role, pins[role], &w->handle[role]), ERR_OK);
    }
    const struct keymgr_link link = { fixture_link, &w->c };
    cr_assert_eq(worker_open(&w->c.clock, &link, &w->worker), ERR_OK);
    w->log = memfd_create("log", MFD_CLOEXEC);
    cr_assert(w->log >= 0 && dup2(w->log, STDERR_FILENO) >= 0);
}

/* -- state and log checks -- */

/* Hashes both state slots. Any write changes the hash, because it raises a slot's sequence
 * number. */
static uint64_t sum_state(const struct fixture *c)
{
    static uint8_t data[1 << 20];
    uint64_t sum = 14695981039346656037u;
    for (unsigned i = 0; i < 2; i++) {
        const ssize_t n = pread(c->fd[i], data, sizeof data, 0);
        for (ssize_t at = 0; at < n; at++) {
            sum = (sum ^ data[at]) * 1099511628211u;
        }
    }
    return sum;
}

static bool log_names(struct world *w, const char *name)
{
    static char text[65536];
    const ssize_t n = pread(w->log, text, sizeof text - 1, 0);
    cr_assert_geq(n, 0);
    text[n] = '\0';
    const bool logged = strstr(text, "security") != NULL && strstr(text, name) != NULL;
    cr_assert_eq(ftruncate(w->log, 0), 0);
    cr_assert_eq(lseek(w->log, 0, SEEK_SET), 0);
    return logged;
}

static enum err ask(struct world *w, const struct core_command_row *row, uint64_t handle)
{
    static uint8_t out[LIMIT_RING_LARGE];
    const struct core_request q = { .command = row->command, .handle = handle };
    struct core_reply reply;
    struct fixture_reply r;
    if (row->runs == CORE_RUNS_WORKER) {
        w->c.boot_ms += 1000; /* avoids the log's rate limit */
        worker_answer(w->worker, &q, out, sizeof out, &reply);
        return reply.error;
    }
    fixture_ask(&w->c, row->command, handle, 0, NULL, 0, &r);
    return r.error;
}

static bool row_allows(const struct core_command_row *row, unsigned role)
{
    return row->roles == ROLES_ANYONE ||
           (role != NOBODY && (row->roles & UINT32_C(1) << role) != 0);
}

Test(keymgr_access, every_operation_admits_exactly_the_roles_in_core_def)
{
    struct world w;
    size_t count = 0;
    unsigned allowed = 0, refused = 0;
    const struct core_command_row *rows = core_command_rows(&count);
    open_world(&w);
    for (size_t i = 0; i < count; i++) {
        const struct core_command_row *row = &rows[i];
        for (unsigned role = ROLE_PUBLIC; role <= NOBODY; role++) {
            if (row->command == CORE_CLOSE) {
                continue; /* anyone may close a handle, and the test still needs it */
            }
            (void)log_names(&w, "");
            const uint64_t before = sum_state(&w.c);
            const enum err e = ask(&w, row, w.handle[role]);
            if (row_allows(row, role)) {
                cr_expect(e != ERR_ROLE && (row->roles == ROLES_ANYONE || e != ERR_LOGIN_REQUIRED),
                          "%s by %s: %s", row->name, role_name(role), err_name(e));
                allowed++;
                continue;
            }
            const bool none = role == ROLE_PUBLIC || role == NOBODY;
            cr_expect_eq(e, none ? ERR_LOGIN_REQUIRED : ERR_ROLE, "%s by %u: %s", row->name, role,
                         err_name(e));
            cr_expect_eq(sum_state(&w.c), before, "%s by %u", row->name, role);
            cr_expect(log_names(&w, row->name), "%s by %u leaves no line", row->name, role);
            refused++;
        }
    }
    cr_expect_gt(allowed, 300);
    cr_expect_gt(refused, 150);
    worker_close(w.worker);
    fixture_drop(&w.c);
}

/* -- valid requests -- */

/* Inputs of the requests below: first templates and a parameter, then the results of earlier
 * requests. */
struct goods {
    struct buf nothing, size, curve, label, wraps, leaves, derives, aes, agreed, point;
    struct buf secret, kek, leaver, wrapped, pair[2], signature, agree[2];
};

static enum err ask_ok(struct world *w,
                       const struct core_request *q,
                       struct buf *first,
                       struct buf *second)
{
    static uint8_t out[LIMIT_RING_LARGE];
    struct core_reply reply;
    w->c.boot_ms += 1000;
    worker_answer(w->worker, q, out, sizeof out, &reply);
    if (reply.error == ERR_OK && first != NULL) {
        cr_assert_eq(buf_append(first, reply.section[0], LIMIT_BLOB), ERR_OK);
    }
    if (reply.error == ERR_OK && second != NULL) {
        cr_assert_eq(buf_append(second, reply.section[1], LIMIT_BLOB), ERR_OK);
    }
    return reply.error;
}

#define AT(name) (offsetof(struct goods, name) + 1)
#define TEXT 1000u /* marks a section of 16 fixed bytes */
/* Valid requests. `section` refers to members of struct goods. If `only` is set, the object limits
 * the request to those roles, although core.def allows more. `first` and `second` are where
 * make_goods stores the results for later rows. */
static const struct good {
    unsigned command;
    uint64_t mechanism, number;
    size_t section[5];
    uint32_t only;
    size_t first, second;
} good_requests[] = {
    { CORE_GENERATE_KEY, CKM_AES_KEY_GEN, BLOB_TOKEN, { AT(size), TEXT }, 0, AT(secret), 0 },
    { CORE_GENERATE_KEY, CKM_AES_KEY_GEN, BLOB_TOKEN, { AT(wraps), TEXT }, 0, AT(kek), 0 },
    { CORE_GENERATE_KEY, CKM_AES_KEY_GEN, BLOB_TOKEN, { AT(leaves), TEXT }, 0, AT(leaver), 0 },
    { CORE_GENERATE_PAIR,
      CKM_EC_KEY_PAIR_GEN,
      BLOB_TOKEN,
      { AT(curve), AT(nothing), TEXT, TEXT },
      0,
      AT(pair[0]),
      AT(pair[1]) },
    { CORE_GENERATE_PAIR,
      CKM_EC_KEY_PAIR_GEN,
      BLOB_TOKEN,
      { AT(curve), AT(derives), TEXT, TEXT },
      0,
      AT(agree[0]),
      AT(agree[1]) },
    { CORE_ATTRIBUTES, 0, 0, { AT(pair[0]) }, 0, 0, 0 },
    { CORE_OPEN_CHECK, 0, 0, { AT(pair[0]) }, 0, 0, 0 },
    { CORE_OBJECT_TAGS, 0, 0, { AT(pair[0]) }, 0, 0, 0 },
    { CORE_SEARCH_TAGS, 0, 0, { AT(curve) }, 0, 0, 0 },
    { CORE_SIGN, CKM_ECDSA_SHA256, 0, { AT(pair[1]), 0, TEXT }, 0, AT(signature), 0 },
    { CORE_VERIFY, CKM_ECDSA_SHA256, 0, { AT(pair[0]), 0, TEXT, AT(signature) }, 0, 0, 0 },
    { CORE_ENCRYPT, CKM_AES_CBC, 0, { AT(secret), TEXT, TEXT }, ROLES_USERS, 0, 0 },
    { CORE_DECRYPT, CKM_AES_CBC, 0, { AT(secret), TEXT, TEXT }, 0, 0, 0 },
    { CORE_SET_ATTRIBUTES, 0, 0, { AT(secret), AT(label) }, 0, 0, 0 },
    { CORE_COPY, 0, BLOB_TOKEN, { AT(secret), AT(label), TEXT }, 0, 0, 0 },
    { CORE_DESTROY_CHECK,
      0,
      0,
      { AT(secret) },
      UINT32_C(1) << ROLE_KRCO,
      0,
      0 }, /* an LCO needs key authorization */
    { CORE_DELETED_LIST, 0, 0, { 0 }, 0, 0, 0 },
    { CORE_UNDELETE, 0, 0, { AT(secret) }, 0, 0, 0 },
    { CORE_PURGE_CHECK, 0, 0, { AT(secret) }, 0, 0, 0 },
    { CORE_PART, CKM_ECDSA_SHA256, CONTINUATION_VERIFY, { AT(pair[0]), TEXT }, 0, 0, 0 },
    { CORE_DIGEST, CKM_SHA256, WORKER_DIGEST_END, { TEXT }, 0, 0, 0 },
    { CORE_WRAP, CKM_AES_KEY_WRAP_KWP, 0, { AT(kek), AT(leaver) }, 0, AT(wrapped), 0 },
    { CORE_UNWRAP,
      CKM_AES_KEY_WRAP_KWP,
      BLOB_TOKEN,
      { AT(kek), AT(aes), 0, AT(wrapped), TEXT },
      0,
      0,
      0 },
    { CORE_DERIVE,
      CKM_ECDH1_DERIVE,
      BLOB_SESSION,
      { AT(agree[1]), AT(agreed), AT(point), TEXT },
      0,
      0,
      0 },
};
#define GOOD_REQUESTS (sizeof good_requests / sizeof good_requests[0])

static struct buf *good_at(struct goods *g, size_t at)
{
    return at == 0 ? NULL : (struct buf *)(void *)((char *)g + at - 1);
}

static void fill_good(const struct good *good,
                      struct goods *g,
                      uint64_t handle,
                      struct core_request *q)
{
    static const uint8_t text[16] = "sixteen bytes..";
    *q = (struct core_request){ .command = good->command,
                                .handle = handle,
                                .mechanism = good->mechanism,
                                .number = good->number };
    for (unsigned i = 0; i < 5; i++) {
        const size_t at = good->section[i];
        if (at == TEXT) {
            q->section[i] = bytes_of(text, sizeof text);
        } else if (at != 0) {
            q->section[i] = buf_bytes(good_at(g, at));
        }
    }
}

static void put_bools(struct buf *t, uint32_t first, uint32_t second)
{
    cr_assert_eq(template_put_bool(t, first, true), ERR_OK);
    cr_assert_eq(template_put_bool(t, second, true), ERR_OK);
}

/* The peer's ECDH key. Any point on P-256 will do; this is the base point (SP 800-186, 3.2.1.3). */
static const uint8_t base_point[65] = { 0x04, 0x6b, 0x17, 0xd1, 0xf2, 0xe1, 0x2c, 0x42, 0x47, 0xf8,
                                        0xbc, 0xe6, 0xe5, 0x63, 0xa4, 0x40, 0xf2, 0x77, 0x03, 0x7d,
                                        0x81, 0x2d, 0xeb, 0x33, 0xa0, 0xf4, 0xa1, 0x39, 0x45, 0xd8,
                                        0x98, 0xc2, 0x96, 0x4f, 0xe3, 0x42, 0xe2, 0xfe, 0x1a, 0x7f,
                                        0x9b, 0x8e, 0xe7, 0xeb, 0x4a, 0x7c, 0x0f, 0x9e, 0x16, 0x2b,
                                        0xce, 0x33, 0x57, 0x6b, 0x31, 0x5e, 0xce, 0xcb, 0xb6, 0x40,
                                        0x68, 0x37, 0xbf, 0x51, 0xf5 };

static void make_templates(struct goods *g)
{
    const struct mechanism_ecdh ecdh = { .kdf = CKD_NULL,
                                         .point = bytes_of(base_point, sizeof base_point) };
    cr_assert_eq(template_put_u64(&g->size, CKA_VALUE_LEN, 32), ERR_OK);
    cr_assert_eq(template_put_u64(&g->wraps, CKA_VALUE_LEN, 32), ERR_OK);
    cr_assert_eq(template_put_u64(&g->leaves, CKA_VALUE_LEN, 32), ERR_OK);
    cr_assert_eq(template_put_u64(&g->agreed, CKA_VALUE_LEN, 32), ERR_OK);
    put_bools(&g->wraps, CKA_WRAP, CKA_UNWRAP);
    put_bools(&g->leaves, CKA_EXTRACTABLE, CKA_SENSITIVE);
    put_bools(&g->derives, CKA_DERIVE, CKA_SENSITIVE);
    cr_assert_eq(template_put_u64(&g->aes, CKA_CLASS, CKO_SECRET_KEY), ERR_OK);
    cr_assert_eq(template_put_u64(&g->aes, CKA_KEY_TYPE, CKK_AES), ERR_OK);
    cr_assert_eq(template_put_u64(&g->agreed, CKA_CLASS, CKO_SECRET_KEY), ERR_OK);
    cr_assert_eq(template_put_u64(&g->agreed, CKA_KEY_TYPE, CKK_GENERIC_SECRET), ERR_OK);
    cr_assert_eq(template_put(&g->label, CKA_LABEL, bytes_of_text("new")), ERR_OK);
    cr_assert_eq(template_put(&g->curve, CKA_EC_PARAMS, worker_fixture_curve(SEAL_CURVE_P256)),
                 ERR_OK);
    cr_assert_eq(mechanism_ecdh_append(&g->point, &ecdh), ERR_OK);
}

static void make_goods(struct world *w, struct goods *g)
{
    memset(g, 0, sizeof *g);
    make_templates(g);
    for (size_t i = 0; i < GOOD_REQUESTS; i++) {
        const struct good *good = &good_requests[i];
        struct core_request q;
        if (good->first == 0) {
            continue;
        }
        fill_good(good, g, w->handle[ROLE_KRCO], &q);
        const enum err e = ask_ok(w, &q, good_at(g, good->first), good_at(g, good->second));
        cr_assert_eq(e, ERR_OK, "row %zu: %s", i, err_name(e));
    }
}

/* The test above shows only that empty requests pass the role check. This one checks that valid
 * requests succeed for exactly the permitted roles. */
Test(keymgr_access, a_valid_request_succeeds_only_for_permitted_roles)
{
    struct world w;
    struct goods g;
    open_world(&w);
    make_goods(&w, &g);
    for (size_t i = 0; i < GOOD_REQUESTS; i++) {
        const struct good *good = &good_requests[i];
        const struct core_command_row *row = core_command_find(good->command);
        for (unsigned role = ROLE_PUBLIC; role < ROLE_COUNT; role++) {
            struct core_request q;
            const bool sees = good->only == 0 || (good->only & UINT32_C(1) << role) != 0;
            const bool stores = (good->number == BLOB_TOKEN && good->command != CORE_DIGEST) ||
                                good->command == CORE_SET_ATTRIBUTES;
            fill_good(good, &g, w.handle[role], &q);
            const enum err e = ask_ok(&w, &q, NULL, NULL);
            cr_expect_eq(e == ERR_OK, row_allows(row, role) && sees && !(stores && role == ROLE_CU),
                         "%s by %s: %s", row->name, role_name(role), err_name(e));
        }
    }
    worker_fixture_drop(&g.nothing, sizeof g / sizeof(struct buf));
    worker_close(w.worker);
    fixture_drop(&w.c);
}

Test(keymgr_access, key_operations_are_limited_to_user_and_generator_roles)
{
    static const unsigned makes[] = { CORE_WRAP, CORE_DESTROY_CHECK, CORE_BLOB_EXTRACT };
    /* Attack 160 shows that a CU creates only session keys. */
    static const unsigned uses[] = { CORE_SIGN,          CORE_DECRYPT, CORE_GENERATE_KEY,
                                     CORE_GENERATE_PAIR, CORE_IMPORT,  CORE_UNWRAP };
    for (size_t i = 0; i < sizeof makes / sizeof makes[0]; i++) {
        cr_expect_eq(core_command_find(makes[i])->roles, ROLES_GENERATORS);
    }
    for (size_t i = 0; i < sizeof uses / sizeof uses[0]; i++) {
        cr_expect_eq(core_command_find(uses[i])->roles, ROLES_USERS);
    }
    cr_expect_eq(core_command_find(CORE_CREATE_PUBLIC)->roles, ROLES_USERS,
                 "public objects, CU too");
    for (unsigned role = ROLE_HSM_SO; role <= ROLE_CO; role++) {
        size_t count = 0;
        const struct core_command_row *rows = core_command_rows(&count);
        for (size_t i = 0; i < count; i++) {
            const bool worker = rows[i].runs == CORE_RUNS_WORKER && rows[i].roles != ROLES_ANYONE;
            cr_expect(!worker || (rows[i].roles & UINT32_C(1) << role) == 0,
                      "%s: officers of the core touch no key", rows[i].name);
        }
    }
}

/* -- tests/vectors/permissions.md
 * ----------------------------------------------------------------- */

#define GRANTS 256

/* A request and who may send it. Requests with equal `who` share one row of the page. */
struct grant {
    const char *name;
    char who[160];
};
struct grants {
    struct grant row[GRANTS];
    size_t count;
};

static struct grant *add_grant(struct grants *all, const char *name)
{
    cr_assert_lt(all->count, GRANTS);
    struct grant *g = &all->row[all->count++];
    *g = (struct grant){ .name = name };
    return g;
}

static void append_who(struct grant *g, const char *separator, const char *text)
{
    const size_t used = strlen(g->who), space = sizeof g->who - used;
    const int n = snprintf(g->who + used, space, "%s%s", used == 0 ? "" : separator, text);
    cr_assert(n >= 0 && (size_t)n < space);
}

static void add_roles(struct grants *all, const char *name, uint32_t roles)
{
    struct grant *g = add_grant(all, name);
    if (roles == ROLES_ANYONE) {
        append_who(g, "", "any");
        return;
    }
    for (unsigned role = ROLE_PUBLIC; role < ROLE_COUNT; role++) {
        if ((roles & UINT32_C(1) << role) != 0) {
            append_who(g, ", ", role_name(role));
        }
    }
}

static void add_accounts(struct grants *all,
                         const char *name,
                         unsigned may,
                         const struct answer_login *logins)
{
    char text[ANSWER_LOGINS_TEXT];
    struct grant *g = add_grant(all, name);
    for (unsigned role = 0; role < ACCOUNT_ROLES; role++) {
        if ((may & 1u << role) != 0) {
            append_who(g, ", ", account_role_name((enum account_role)role));
        }
    }
    append_who(g, " | ", logins->purpose == NULL ? "none" : answer_logins_text(logins, text));
}

/* Prints a row for each distinct `who`, in order of first appearance, and empties `all`. */
static void put_table(FILE *out, const char *head, struct grants *all)
{
    bool printed[GRANTS] = { false };
    (void)fputs(head, out);
    for (size_t i = 0; i < all->count; i++) {
        if (printed[i]) {
            continue;
        }
        fprintf(out, "| %s | %s", all->row[i].who, all->row[i].name);
        for (size_t k = i + 1; k < all->count; k++) {
            if (strcmp(all->row[k].who, all->row[i].who) == 0) {
                fprintf(out, ", %s", all->row[k].name);
                printed[k] = true;
            }
        }
        (void)fputs(" |\n", out);
    }
    all->count = 0;
}

static char *make_tables(void)
{
    static struct grants all;
    char *text = NULL;
    size_t size = 0, count = 0;
    FILE *out = open_memstream(&text, &size);
    const struct core_command_row *rows = core_command_rows(&count);
    cr_assert_not_null(out);
    for (size_t i = 0; i < count; i++) {
        if (strncmp(rows[i].name, "PROBE", 5) != 0) {
            add_roles(&all, rows[i].name, rows[i].roles);
        }
    }
    put_table(out, "| Roles | Core operations |\n|---|---|\n", &all);
#define OP(frame, handler, roles, state, audit, deadline, largest)                                 \
    add_roles(&all, #frame, ROLES_##roles);
#include "appliance/request/ops.def"
#undef OP
    put_table(out, "\n| Roles | Client requests |\n|---|---|\n", &all);
#define ADMIN(command, handler, state, may, logins, ...)                                           \
    add_accounts(&all, (command), ACCESS_##may, ANSWER_LOGINS(logins));
#include "proto/table/admin.def"
    put_table(out, "\n| Account roles | Passwords | Admin commands |\n|---|---|---|\n", &all);
    (void)fclose(out);
    return text;
}

static char *read_doc(void)
{
    FILE *in = fopen("tests/vectors/permissions.md", "re");
    char *text = calloc(1, 1 << 18);
    cr_assert(in != NULL && text != NULL,
              "tests/vectors/permissions.md: run this from the top of the tree");
    const size_t n = fread(text, 1, (1 << 18) - 1, in);
    cr_assert_gt(n, 0);
    (void)fclose(in);
    return text;
}

/* With RINGKEEP_ROLES=1, prints the text that belongs after the heading "## The tables". */
Test(keymgr_access, the_permissions_page_matches_the_tables)
{
    char *tables = make_tables();
    char *doc = read_doc();
    if (getenv("RINGKEEP_ROLES") != NULL) {
        (void)fputs(tables, stdout);
    }
    const char *at = strstr(doc, "## The tables\n\n");
    cr_assert_not_null(at);
    cr_expect_str_eq(at + strlen("## The tables\n\n"), tables,
                     "RINGKEEP_ROLES=1 prints the tables");
    free(tables);
    free(doc);
}
