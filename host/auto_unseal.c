/* SPDX-License-Identifier: Apache-2.0 */
/* Identifies the credential of automatic unsealing, and reads and writes the notes about it. */
#include "host/auto_unseal.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/config.h"
#include "base/file.h"
#include "base/syserr.h"

#define LOGIN_NOTE UNSEAL_STATE_DIRECTORY "/login"
#define TRIAL_DIRECTORY "/run/ringkeep-authorize"
#define TRIAL_NOTE TRIAL_DIRECTORY "/trial"
#define NOTE_SIZE 512u

/* -- the credential -- */

void unseal_credential_id(char out[UNSEAL_TEXT])
{
    struct stat st;
    out[0] = '\0';
    if (stat(UNSEAL_CREDENTIAL, &st) == 0 && S_ISREG(st.st_mode) && st.st_size > 0) {
        (void)snprintf(out, UNSEAL_TEXT, "%jd-%jd.%09ld", (intmax_t)st.st_size,
                       (intmax_t)st.st_mtim.tv_sec, st.st_mtim.tv_nsec);
    }
}

/* -- the notes -- */

static enum err write_note(const char *directory, const char *path, const char *text)
{
    TRY(file_make_directory(directory, 0711, NULL));
    REQUIRE(chmod(directory, 0711) == 0, syserr("chmod %s", directory));
    return file_save(path, bytes_of_text(text), 0644, 0);
}

void unseal_login_begin(struct unseal_login *l, const uint8_t id_pub[32], const char *stamp)
{
    *l = (struct unseal_login){ .accepted = false };
    unseal_credential_id(l->credential);
    (void)hex_from(bytes_of(id_pub, 32), l->core);
    (void)snprintf(l->stamp, sizeof l->stamp, "%s", stamp);
}

enum unseal_password unseal_login_predict(const struct unseal_login *l)
{
    struct unseal_login last = { .accepted = false };
    char error[NOTE_SIZE];
    const struct config_key keys[] = {
        { "login", "credential", CONFIG_TEXT, last.credential, UNSEAL_TEXT, 0, 0, NULL },
        { "login", "core", CONFIG_TEXT, last.core, UNSEAL_TEXT, 0, 0, NULL },
        { "login", "stamp", CONFIG_TEXT, last.stamp, UNSEAL_TEXT, 0, 0, NULL },
        { "login", "accepted", CONFIG_BOOL, &last.accepted, 0, 0, 0, NULL },
    };
    if (config_read(LOGIN_NOTE, keys, sizeof keys / sizeof keys[0], error, sizeof error) !=
            ERR_OK ||
        strcmp(last.credential, l->credential) != 0 || strcmp(last.core, l->core) != 0) {
        return UNSEAL_UNTRIED;
    }
    if (strcmp(last.stamp, l->stamp) != 0) {
        return UNSEAL_OUTDATED;
    }
    return last.accepted ? UNSEAL_ACCEPTED : UNSEAL_REFUSED;
}

enum err unseal_login_note(const struct unseal_login *l)
{
    char text[NOTE_SIZE];
    (void)snprintf(text, sizeof text,
                   "[login]\ncredential = \"%s\"\ncore = %s\nstamp = \"%s\"\naccepted = %s\n",
                   l->credential, l->core, l->stamp, l->accepted ? "yes" : "no");
    return write_note(UNSEAL_STATE_DIRECTORY, LOGIN_NOTE, text);
}

enum unseal_trial unseal_trial_read(const char *credential)
{
    char tried[UNSEAL_TEXT] = "", error[NOTE_SIZE];
    uint64_t result = UNSEAL_NO_TRIAL, until_ms = 0;
    const struct config_key keys[] = {
        { "trial", "credential", CONFIG_TEXT, tried, sizeof tried, 0, 0, NULL },
        { "trial", "result", CONFIG_NUMBER, &result, 0, 0, UNSEAL_DOES_NOT_OPEN, NULL },
        { "trial", "until_ms", CONFIG_NUMBER, &until_ms, 0, 0, INT64_MAX, NULL },
    };
    if (config_read(TRIAL_NOTE, keys, sizeof keys / sizeof keys[0], error, sizeof error) !=
            ERR_OK ||
        strcmp(tried, credential) != 0 || clock_mono_ms(clock_system()) > until_ms) {
        return UNSEAL_NO_TRIAL;
    }
    return (enum unseal_trial)result;
}

enum err unseal_trial_note(const char *credential, enum unseal_trial result)
{
    char text[NOTE_SIZE];
    (void)snprintf(text, sizeof text,
                   "[trial]\ncredential = \"%s\"\nresult = %u\nuntil_ms = %" PRIu64 "\n",
                   credential, (unsigned)result,
                   clock_mono_ms(clock_system()) + UNSEAL_TRIAL_VALID_MIN * UINT64_C(60000));
    return write_note(TRIAL_DIRECTORY, TRIAL_NOTE, text);
}
