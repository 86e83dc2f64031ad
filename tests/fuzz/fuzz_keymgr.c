/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the key manager of an authorized core with up to 12 requests, as a compromised daemon
 * could send them. Each request must get exactly one reply with a known error code, and no cluster
 * key may leave the core. */
#include <stdlib.h>
#include <string.h>

#include "proto/policy.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/keymgr_world.h"
#include "tests/lib/core_commands.h"
#include "tests/lib/keymgr_hooks.h"

#define REQUESTS 12u

static struct world world;
static bool initialized;
static struct smk_opener secrets[SMK_USES];
static unsigned answers;
static uint64_t last_number;

static void no_secret(struct bytes b)
{
    for (unsigned use = 0; use < SMK_USES; use++) {
        fuzz_must(b.size < CRYPT_KEY ||
                      memmem(b.data, b.size, secrets[use].key[0].key, CRYPT_KEY) == NULL,
                  "no key of the cluster leaves the core");
    }
}

/* Lets the peer core answer the donor's cloning messages, so that the next messages are valid. */
static void follow_clone(const struct core_request *q, const struct core_reply *r)
{
    world.peer_used = world.peer_used || q->command == CORE_CLONE_M1 || q->command == CORE_CLONE_M3;
    if (q->command == CORE_CLONE_M1 && r->section[0].size == CLONE_M1) {
        memcpy(world.run.m1, r->section[0].data, CLONE_M1);
        (void)fixture_m2(&world.peer, &world.run);
    } else if (q->command == CORE_CLONE_M3 && r->section[0].size == CLONE_M3) {
        memcpy(world.run.m3, r->section[0].data, CLONE_M3);
        (void)fixture_m4(&world.peer, &world.run);
    }
}

static void on_reply(void *arg, const struct core_reply *reply)
{
    const struct fuzz_request *q = arg;
    answers++;
    fuzz_must(reply->error < ERR_COUNT && strcmp(err_text(reply->error), "unknown error") != 0,
              "an error of the table");
    for (unsigned i = 0; i < CORE_SECTIONS && q->row->leaves != CORE_LEAVES_KEYS; i++) {
        no_secret(reply->section[i]);
    }
    if (reply->error == ERR_OK) {
        last_number = reply->number;
        follow_clone(&q->request, reply);
    }
}

static void ask(struct fuzz_input *in)
{
    static struct fuzz_request q;
    fuzz_request_read(in, world_item, &world, &q);
    if (q.row->runs == CORE_RUNS_WORKER) {
        return;
    }
    q.request.handle = q.handle < WORLD_HANDLES ? world_handle(&world, q.handle) : last_number;
    answers = 0;
    keymgr_answer(world.core.keymgr, &q.request, q.row->runs == CORE_RUNS_INTERNAL, on_reply, &q);
    fuzz_must(answers == 1, "one answer to each request");
}

static void prepare(void)
{
    if (!initialized) {
        world_make(&world);
        initialized = true;
        for (unsigned use = 0; use < SMK_USES; use++) {
            keymgr_test_opener(world.core.keymgr, (enum smk_use)use, &secrets[use]);
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input in = fuzz_open(data, size);
    prepare();
    for (unsigned i = 0; i < REQUESTS && in.left > 0; i++) {
        ask(&in);
    }
    world_restore(&world);
    return 0;
}

/* -- seeds ------------------------------------------------------------------------- */

#define ITEM(i)                                                                                    \
    {                                                                                              \
        .item = (i)                                                                                \
    }
static const uint8_t change[5] = { POLICY_PIN_MIN, 9 }; /* policy number, then its value as u32 */
/* Valid requests for the main operations. plain_seeds covers the others. */
static const struct {
    const char *name;
    struct fuzz_line line;
} seeds[] = {
    { "status", { .command = CORE_STATUS } },
    { "init",
      { CORE_INIT, 0, 0, 0, 3, { ITEM(WORLD_CHALLENGE), ITEM(WORLD_SO_SET), ITEM(WORLD_LABEL) } } },
    { "so_login",
      { CORE_LOGIN_CORE, 0, 1, 0, 2, { ITEM(WORLD_CHALLENGE), ITEM(WORLD_SO_LOGIN) } } },
    { "po_login",
      { CORE_LOGIN_CORE,
        0,
        3,
        0,
        3,
        { ITEM(WORLD_CHALLENGE), ITEM(WORLD_PO_LOGIN), ITEM(WORLD_CLUSTER_RECORD) } } },
    { "co_login",
      { CORE_LOGIN_CORE,
        0,
        4,
        0,
        3,
        { ITEM(WORLD_CHALLENGE), ITEM(WORLD_CO_LOGIN), ITEM(WORLD_CLUSTER_RECORD) } } },
    { "unseal_key_set",
      { CORE_UNSEAL_KEY_SET,
        WORLD_CO,
        0,
        0,
        2,
        { ITEM(WORLD_CHALLENGE), ITEM(WORLD_UNSEAL_KEY) } } },
    { "unseal_key_use",
      { CORE_UNSEAL_KEY_USE, 0, 1, 0, 2, { ITEM(WORLD_CHALLENGE), ITEM(WORLD_UNSEAL_KEY) } } },
    { "invite", { CORE_INVITE_CREATE, WORLD_PO, 60, 0, 0, { { 0 } } } },
    { "m1",
      { CORE_CLONE_M1,
        0,
        2,
        0,
        5,
        { ITEM(WORLD_J_REQUEST), ITEM(0), ITEM(0), ITEM(WORLD_SIGNED_HEARTBEAT),
          ITEM(WORLD_MEMBERSHIP) } } },
    { "check", { CORE_CLONE_CHECK, 0, 1, 0, 1, { ITEM(WORLD_M2) } } },
    { "m3", { CORE_CLONE_M3, 0, 1, 0, 1, { ITEM(WORLD_CLUSTER_RECORD) } } },
    { "done", { CORE_CLONE_DONE, 0, 1, 0, 1, { ITEM(WORLD_M4) } } },
    { "roster", { CORE_MEMBERSHIP_SEEN, 0, 0, 0, 1, { ITEM(WORLD_MEMBERSHIP) } } },
    { "beacon", { .command = CORE_SIGNED_HEARTBEAT } },
    { "peer_key", { .command = CORE_PEER_KEY } },
    { "login_key", { .command = CORE_LOGIN_KEY } },
    { "keyring",
      { CORE_KEYRING_CREATE,
        WORLD_CO,
        0,
        0,
        3,
        { ITEM(WORLD_KEYRING_ID), ITEM(WORLD_CHALLENGE), ITEM(WORLD_KRCO_SET) } } },
    { "login",
      { CORE_LOGIN,
        0,
        6,
        0,
        6,
        { ITEM(WORLD_CHALLENGE), ITEM(WORLD_KRCO_LOGIN), ITEM(WORLD_RECORD), ITEM(WORLD_SPKI),
          ITEM(WORLD_REQUEST_ID), ITEM(WORLD_AGE) } } },
    { "password",
      { CORE_PASSWORD,
        0,
        6,
        0,
        6,
        { ITEM(WORLD_CHALLENGE), ITEM(WORLD_KRCO_CHANGE), ITEM(WORLD_RECORD), ITEM(WORLD_SPKI),
          ITEM(WORLD_REQUEST_ID), ITEM(WORLD_AGE) } } },
    { "open",
      { CORE_OPEN, 0, 0, 0, 3, { ITEM(WORLD_TICKET), ITEM(WORLD_RECORD), ITEM(WORLD_SPKI) } } },
    { "open_public", { CORE_OPEN_PUBLIC, 0, 0, 0, 2, { ITEM(WORLD_RECORD), ITEM(WORLD_SPKI) } } },
    { "refresh", { .command = CORE_REFRESH, .handle = WORLD_SESSION } },
    { "record", { CORE_RECORD_SEEN, 0, 0, 0, 1, { ITEM(WORLD_RECORD) } } },
    { "keys", { .command = CORE_KEYS, .handle = WORLD_SESSION } },
    { "import_key",
      { CORE_IMPORT_KEY,
        WORLD_SESSION,
        0,
        0,
        3,
        { ITEM(WORLD_SPKI), ITEM(WORLD_CHALLENGE), ITEM(WORLD_SPKI) } } },
    { "cluster",
      { CORE_CLUSTER_CREATE,
        WORLD_SO,
        0,
        0,
        8,
        { ITEM(WORLD_CHALLENGE), ITEM(WORLD_PO_LOGIN), ITEM(WORLD_CHALLENGE), ITEM(WORLD_CO_LOGIN),
          ITEM(WORLD_CHALLENGE), ITEM(WORLD_DOMAIN_SET), ITEM(WORLD_SPKI), ITEM(WORLD_LABEL) } } },
    { "inherit_begin", { .command = CORE_PEER_UNSEAL_BEGIN } },
    { "m2", { CORE_CLONE_M2, 0, 0, 0, 1, { ITEM(WORLD_M1) } } },
    { "m4", { CORE_CLONE_M4, 0, 0, 0, 1, { ITEM(WORLD_M3) } } },
    { "challenge", { .command = CORE_CHALLENGE } },
    { "close", { .command = CORE_CLOSE, .handle = WORLD_PUBLIC } },
    { "sys_key", { CORE_SYS_KEY, WORLD_PO, 1, 0, 0, { { 0 } } } },
    { "policy",
      { CORE_POLICY_KEYRING,
        WORLD_KRSO,
        0,
        0,
        2,
        { ITEM(WORLD_RECORD), { .bytes = { change, sizeof change } } } } },
    { "trust",
      { CORE_TRUST, WORLD_KRSO, 1, 0, 2, { ITEM(WORLD_RECORD), ITEM(WORLD_REQUEST_ID) } } },
    { "init_token",
      { CORE_KEYRING_INIT_TOKEN,
        WORLD_KRSO,
        0,
        0,
        3,
        { ITEM(WORLD_CHALLENGE), ITEM(WORLD_KRCO_LOGIN), ITEM(WORLD_RECORD) } } },
    { "role_set",
      { CORE_KEYRING_ROLE_SET,
        WORLD_KRSO,
        6,
        0,
        3,
        { ITEM(WORLD_CHALLENGE), ITEM(WORLD_KRCO_SET), ITEM(WORLD_RECORD) } } },
    { "join_begin",
      { CORE_JOIN_BEGIN, WORLD_SO, 0, 0, 2, { ITEM(WORLD_CHALLENGE), ITEM(WORLD_DOMAIN_SET) } } },
};
#define SEEDS (sizeof seeds / sizeof seeds[0])

static bool has_line(unsigned command)
{
    for (size_t i = 0; i < SEEDS; i++) {
        if (seeds[i].line.command == command) {
            return true;
        }
    }
    return false;
}

static uint8_t handle_for(uint32_t roles)
{
    static const struct {
        uint32_t roles;
        uint8_t handle;
    } order[] = { { ROLES_HSM_SO, WORLD_SO },  { ROLES_PO, WORLD_PO },
                  { ROLES_CO, WORLD_CO },      { ROLES(KRCO), WORLD_SESSION },
                  { ROLES(KRSO), WORLD_KRSO }, { ROLES(PUBLIC), WORLD_PUBLIC } };
    for (size_t i = 0; i < sizeof order / sizeof order[0]; i++) {
        if ((roles & order[i].roles) != 0) {
            return order[i].handle;
        }
    }
    return WORLD_NONE;
}

static void plain_seeds(void)
{
    size_t rows = 0;
    const struct core_command_row *row = core_command_rows(&rows);
    for (size_t i = 0; i < rows; i++) {
        if (row[i].runs != CORE_RUNS_WORKER && !has_line(row[i].command)) {
            BUF_SCOPED one = { 0 };
            fuzz_line_plain(&row[i], handle_for(row[i].roles), &one);
            fuzz_seed(row[i].name, buf_bytes(&one));
        }
    }
}

/* Writes each request as its own seed, and one seed with the donor's side of a complete peer
 * unseal. */
void fuzz_seeds(void)
{
    plain_seeds();
    BUF_SCOPED sequence = { 0 };
    for (size_t i = 0; i < SEEDS; i++) {
        BUF_SCOPED one = { 0 };
        fuzz_line_write(&one, &seeds[i].line);
        fuzz_seed(seeds[i].name, buf_bytes(&one));
        const unsigned command = seeds[i].line.command;
        if (command == CORE_CLONE_M1 || command == CORE_CLONE_CHECK || command == CORE_CLONE_M3 ||
            command == CORE_CLONE_DONE) {
            fuzz_line_write(&sequence, &seeds[i].line);
        }
    }
    fuzz_seed("inheritance", buf_bytes(&sequence));
}
