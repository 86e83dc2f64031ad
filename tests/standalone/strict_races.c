/* SPDX-License-Identifier: Apache-2.0 */
/* Races a key's destruction against its use by other clients. One client creates a P-256 key, and
 * each other client signs with it once to have it at hand. The first then destroys it, and as soon
 * as that is acknowledged the others request another signature. Any that succeeds is a stale use.
 * The clients do not know each other's log indexes.
 *
 * Prints "stale S races N refused R other O failed F TEXT", where R counts uses that found no key.
 *
 * With a PID, that process is paused before each destruction and resumed shortly after the other
 * clients have sent their requests, which wait in its sockets.
 *
 *   strict_races [--transaction] KEYRING PIN_FILE COUNT[:PID] CONF_WRITER CONF_USER.. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/err.h"
#include "client/transaction.h"
#include "tests/lib/fixture/client.h"

#define CLIENTS 8

static struct client_fixture clients[CLIENTS];
static int count;
static pid_t stopped; /* the process to pause, or 0 */
static bool in_transaction;

static enum err destroy(void *key_id)
{
    const struct record_store store = { clients[0].client, clients[0].keyring_id };
    REQUIRE(transaction_is_staging(&store) == in_transaction, ERR_UNSUPPORTED);
    return (enum err)ringkeep_destroy(store.client, store.keyring_id, key_id);
}

struct tally {
    unsigned stale, races, refused, other;
};

/* Resumes the paused process after 100 ms, from a child, because the caller blocks on its reply. */
static void resume_later(void)
{
    static const struct timespec pause = { 0, 100000000 };
    if (stopped == 0 || fork() != 0) {
        return;
    }
    (void)nanosleep(&pause, NULL);
    (void)kill(stopped, SIGCONT);
    _exit(0);
}

static int race(struct tally *t)
{
    uint8_t key_id[16];
    TRY((enum err)client_fixture_make_p256(&clients[0], key_id));
    for (int i = 1; i < count; i++) {
        (void)client_fixture_sign(&clients[i],
                                  key_id); /* may fail if the member does not have the key yet */
    }
    if (stopped != 0) {
        (void)kill(stopped, SIGSTOP);
    }
    const struct transaction whole = { .store = { clients[0].client, clients[0].keyring_id },
                                       .build = destroy,
                                       .arg = key_id };
    const enum err e = in_transaction ? transaction_run(&whole) : destroy(key_id);
    resume_later();
    TRY(e);
    for (int i = 1; i < count; i++) {
        const int error = client_fixture_sign(&clients[i], key_id);
        t->stale += error == ERR_OK ? 1 : 0;
        t->refused += error == ERR_NOTFOUND ? 1 : 0;
        t->other += error != ERR_OK && error != ERR_NOTFOUND ? 1 : 0;
    }
    t->races++;
    return ERR_OK;
}

int main(int argc, char **argv)
{
    in_transaction = argc > 1 && strcmp(argv[1], "--transaction") == 0;
    if (in_transaction) {
        argc--;
        argv++;
    }
    struct tally t = { 0 };
    unsigned failed = 0, in_a_row = 0;
    count = argc - 4;
    if (count < 2 || count > CLIENTS) {
        return 2;
    }
    for (int i = 0; i < count; i++) {
        if (client_fixture_open(&clients[i], argv[4 + i], argv[1], argv[2]) != ERR_OK) {
            return 1;
        }
    }
    char *end = NULL;
    const unsigned wanted = (unsigned)strtoul(argv[3], &end, 10);
    stopped = *end == ':' ? (pid_t)strtol(end + 1, NULL, 10) : 0;
    int error = ERR_OK;
    while (t.races < wanted && in_a_row < 100) {
        const int e = race(&t); /* may fail during an election, with an unknown outcome */
        failed += e == ERR_OK ? 0 : 1;
        in_a_row = e == ERR_OK ? 0 : in_a_row + 1;
        error = e == ERR_OK ? error : e;
    }
    printf("stale %u races %u refused %u other %u failed %u %s\n", t.stale, t.races, t.refused,
           t.other, failed, ringkeep_error_text(error));
    return t.races == wanted ? 0 : 1;
}
