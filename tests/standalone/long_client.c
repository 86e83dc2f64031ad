/* SPDX-License-Identifier: Apache-2.0 */
/* A long-lived client. Logs in once, creates a P-256 key, prints "ready", and then answers each
 * command on stdin with one line:
 *   sign            "ok sign" or "error NUMBER TEXT: MORE"
 *   signs SECONDS   signs continuously, then "ok signs COUNT" or the error
 *   create          creates another key
 *   login           logs in again
 *
 *   long_client CONF KEYRING PIN_FILE */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/err.h"
#include "client/link/internal.h"
#include "tests/lib/fixture/client.h"

static struct client_fixture fixture;
static uint8_t key_id[16];

static int sign_for(long seconds, unsigned *count)
{
    const time_t end = time(NULL) + seconds;
    int error = ERR_OK;
    while (error == ERR_OK && time(NULL) < end) {
        error = client_fixture_sign(&fixture, key_id);
        (*count)++;
        (void)usleep(1000); /* avoids saturating the processors */
    }
    return error;
}

static void answer(const char *line, const char *pin_file)
{
    unsigned count = 1;
    uint8_t made[16];
    int error = ERR_USAGE;
    if (strncmp(line, "signs ", 6) == 0) {
        count = 0;
        error = sign_for(strtol(line + 6, NULL, 10), &count);
    } else if (strcmp(line, "sign") == 0) {
        error = client_fixture_sign(&fixture, key_id);
    } else if (strcmp(line, "create") == 0) {
        error = client_fixture_make_p256(&fixture, made);
    } else if (strcmp(line, "login") == 0) {
        error = client_fixture_login(&fixture, pin_file);
    }
    if (error == ERR_OK) {
        printf("ok %s %u\n", line, count);
    } else {
        printf("error %d %s: %s\n", error, ringkeep_error_text(error), ringkeep_last_text());
    }
    (void)fflush(stdout);
}

int main(int argc, char **argv)
{
    char line[64];
    if (argc != 4) {
        return 2;
    }
    int error = client_fixture_open(&fixture, argv[1], argv[2], argv[3]);
    error = error != ERR_OK ? error : client_fixture_make_p256(&fixture, key_id);
    printf("%s\n", error == ERR_OK ? "ready" : ringkeep_error_text(error));
    (void)fflush(stdout);
    while (error == ERR_OK && fgets(line, sizeof line, stdin) != NULL) {
        line[strcspn(line, "\n")] = 0;
        answer(line, argv[3]);
    }
    ringkeep_close(fixture.client);
    return error == ERR_OK ? 0 : 1;
}
