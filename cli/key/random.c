/* SPDX-License-Identifier: Apache-2.0 */
/* `random`: bytes from a core's generator. It needs a registered client, but no login. */
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#include "base/minimum.h"
#include "base/crypt/base64.h"
#include "base/parse.h"
#include "cli/staged_file.h"
#include "client/base/limits.h"
#include "client/include/ringkeep.h"

#define CHUNK_SIZE 49152u /* a multiple of 3, so that base64 pads only the end */

enum format { HEX, BASE64, RAW, FORMATS };

static enum err parse(struct cli *s, unsigned *format, size_t *size)
{
    static const char *const names[FORMATS] = { "hex", "base64", "raw" };
    const struct cli_options *o = &s->options;
    const char *count = s->argument_count > 0 ? s->argument[0] : "32";
    const char *name;
    if (o->format != NULL) {
        name = o->format;
    } else {
        name = names[o->out != NULL ? RAW : HEX];
    }
    const unsigned long long number = decimal_lenient_or(count, LIMIT_CLI_RANDOM, 0);
    if (number == 0) {
        return cli_error(s, ERR_USAGE, "random: '%.64s' is not a number of bytes from 1 to %u",
                         count, LIMIT_CLI_RANDOM);
    }
    *size = (size_t)number;
    while (*format < FORMATS && strcmp(names[*format], name) != 0) {
        ++*format;
    }
    if (*format == FORMATS) {
        return cli_error(s, ERR_USAGE, "invalid --format '%.64s'; use hex, base64 or raw", name);
    }
    if (output_is_json(s) && o->out == NULL && (*format == RAW || *size > CHUNK_SIZE)) {
        return cli_error(s, ERR_USAGE,
                         "random: JSON holds up to %u bytes, as hex or base64; use --out FILE",
                         CHUNK_SIZE);
    }
    return ERR_OK;
}

/* Fetches and encodes random bytes. `work` holds CHUNK_SIZE raw bytes, then their text. */
static enum err fetch(struct cli *s,
                      struct ringkeep_client *c,
                      unsigned format,
                      size_t size,
                      uint8_t *work,
                      struct bytes *out)
{
    char *text = (char *)work + CHUNK_SIZE;
    const enum err e = (enum err)ringkeep_random(c, work, size);
    *out = bytes_of(work, size);
    if (format != RAW) {
        *out = bytes_of_text(format == HEX ? hex_from(*out, text) : base64_from(*out, text));
    }
    return cli_checked_as(s, e, "random");
}

enum err cli_random(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    SECRET_SCOPED work = { 0 };
    STAGED_SCOPED file = { .writer.fd = -1 };
    struct bytes data;
    unsigned format = 0;
    size_t size = 0;
    TRY(parse(s, &format, &size));
    TRY(client_use_open(s, &c));
    TRY(secret_alloc(&work, (size_t)3 * CHUNK_SIZE + 1));
    if (output_is_json(s) && s->options.out == NULL) {
        TRY(fetch(s, c, format, size, work.data, &data));
        return output_values(s, "{ss}", "random", (const char *)data.data);
    }
    TRY(staged_open(s, s->options.out, &file));
    for (size_t done = 0; done < size; done += CHUNK_SIZE) {
        TRY(fetch(s, c, format, (size_t)minimum(size - done, CHUNK_SIZE), work.data, &data));
        TRY(staged_write(s, &file, data));
    }
    const char *ending = format == RAW ? "" : "\n";
    TRY(staged_write(s, &file, bytes_of_text(ending)));
    return staged_finish(s, &file);
}
