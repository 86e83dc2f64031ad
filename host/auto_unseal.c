/* SPDX-License-Identifier: Apache-2.0 */
/* Writes and reads the report of automatic unsealing, an INI file that is named after the core. */
#include "host/auto_unseal.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/config.h"
#include "base/file.h"
#include "base/text.h"

#define DIRECTORY "/run/ringkeep-authorize/"
#define PATH_SIZE (sizeof DIRECTORY + (size_t)2 * ID_SIZE)
#define REPORT_SIZE 4096u

static const char *path_of(const uint8_t core_id[ID_SIZE], char out[PATH_SIZE])
{
    memcpy(out, DIRECTORY, sizeof DIRECTORY);
    (void)hex_from(bytes_of(core_id, ID_SIZE), out + strlen(DIRECTORY));
    return out;
}

static void put_text(FILE *out, const char *key, const char *value)
{
    char text[UNSEAL_REPORT_TEXT];
    (void)text_printable(bytes_of_text(value), text, sizeof text);
    for (char *quote = text; (quote = strchr(quote, '"')) != NULL;) {
        *quote = '\'';
    }
    if (text[0] != '\0') {
        (void)fprintf(out, "%s = \"%s\"\n", key, text);
    }
}

enum err unseal_report_write(const uint8_t core_id[ID_SIZE], const struct unseal_report *r)
{
    char text[REPORT_SIZE] = "", path[PATH_SIZE];
    FILE *out = fmemopen(text, sizeof text - 1, "w");
    REQUIRE(out != NULL, ERR_NOMEM);
    (void)fprintf(out, "until_ms = %" PRIu64 "\nstate = %" PRIu64 "\npassword_was_stored = %s\n",
                  clock_mono_ms(clock_system()) + UNSEAL_REPORT_VALID_MS, r->state,
                  r->password_was_stored ? "yes" : "no");
    put_text(out, "problem", r->problem);
    for (size_t i = 0; i < r->up_count; i++) {
        put_text(out, "up", r->up[i]);
    }
    for (size_t i = 0; i < r->down_count; i++) {
        put_text(out, "down", r->down[i]);
    }
    put_text(out, "key", r->key);
    put_text(out, "offer", r->offer);
    put_text(out, "offer_problem", r->offer_problem);
    (void)fclose(out);
    return file_save(path_of(core_id, path), bytes_of_text(text), 0644,
                     FILE_NO_SYNC | FILE_SOLE_WRITER);
}

bool unseal_report_read(const uint8_t core_id[ID_SIZE], struct unseal_report *out)
{
    struct unseal_report r = { .state = UNSEAL_NOT_SET_UP };
    char path[PATH_SIZE], error[UNSEAL_REPORT_TEXT];
    uint64_t until_ms = 0;
    const struct config_key keys[] = {
        { NULL, "until_ms", CONFIG_NUMBER, &until_ms, 0, 0, INT64_MAX, NULL },
        { NULL, "state", CONFIG_NUMBER, &r.state, 0, 0, UNSEAL_FAILS, NULL },
        { NULL, "password_was_stored", CONFIG_BOOL, &r.password_was_stored, 0, 0, 0, NULL },
        { NULL, "problem", CONFIG_TEXT, r.problem, sizeof r.problem, 0, 0, NULL },
        { NULL, "up", CONFIG_LIST, r.up, UNSEAL_WAYS, 0, 0, &r.up_count },
        { NULL, "down", CONFIG_LIST, r.down, UNSEAL_WAYS, 0, 0, &r.down_count },
        { NULL, "key", CONFIG_TEXT, r.key, sizeof r.key, 0, 0, NULL },
        { NULL, "offer", CONFIG_TEXT, r.offer, sizeof r.offer, 0, 0, NULL },
        { NULL, "offer_problem", CONFIG_TEXT, r.offer_problem, sizeof r.offer_problem, 0, 0, NULL },
    };
    const enum err e = config_read(path_of(core_id, path), keys, sizeof keys / sizeof keys[0],
                                   error, sizeof error);
    const uint64_t now_ms = clock_mono_ms(clock_system());
    const bool is_recent =
        e == ERR_OK && now_ms <= until_ms && until_ms - now_ms <= UNSEAL_REPORT_VALID_MS;
    *out = is_recent ? r : (struct unseal_report){ .state = UNSEAL_NOT_SET_UP };
    return is_recent;
}
