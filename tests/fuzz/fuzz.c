/* SPDX-License-Identifier: Apache-2.0 */
/* See fuzz.h. */
#include "tests/fuzz/fuzz.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "tests/lib/core_commands.h"

static const char *seed_dir;
static int report_fd = STDERR_FILENO; /* a copy of stderr that survives -close_fd_mask=2 */

void fuzz_must(bool holds, const char *rule)
{
    if (!holds) {
        (void)dprintf(report_fd, "finding: broken rule: %s\n", rule);
        abort();
    }
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    static const char flag[] = "--seeds=";
    report_fd = dup(STDERR_FILENO);
    log_init("fuzz", LOG_LEVEL_ERROR, false);
    for (int i = 1; i < *argc; i++) {
        if (strncmp((*argv)[i], flag, sizeof flag - 1) == 0) {
            seed_dir = (*argv)[i] + sizeof flag - 1;
            fuzz_seeds();
            exit(0);
        }
    }
    return 0;
}

void fuzz_seed(const char *name, struct bytes data)
{
    char path[512];
    (void)mkdir(seed_dir, 0755);
    (void)snprintf(path, sizeof path, "%s/%s", seed_dir, name);
    FILE *f = fopen(path, "wb");
    fuzz_must(f != NULL && (data.size == 0 || fwrite(data.data, data.size, 1, f) == 1),
              "a seed can be written");
    (void)fclose(f);
}

struct fuzz_input fuzz_open(const uint8_t *data, size_t size)
{
    return (struct fuzz_input){ data, size };
}

struct bytes fuzz_bytes(struct fuzz_input *in, size_t size)
{
    struct bytes b = bytes_of(in->at, size < in->left ? size : in->left);
    in->at += b.size;
    in->left -= b.size;
    return b;
}

struct bytes fuzz_rest(struct fuzz_input *in)
{
    return fuzz_bytes(in, in->left);
}

uint8_t fuzz_u8(struct fuzz_input *in)
{
    struct bytes b = fuzz_bytes(in, 1);
    return b.size == 1 ? b.data[0] : 0;
}

uint16_t fuzz_u16(struct fuzz_input *in)
{
    const unsigned low = fuzz_u8(in);
    return (uint16_t)(low | (unsigned)fuzz_u8(in) << 8);
}

/* Replaces one section with a copy that has one byte changed, to produce almost valid input. */
static void change(struct fuzz_input *in, struct fuzz_request *out)
{
    const unsigned section = fuzz_u8(in);
    const unsigned offset = fuzz_u16(in);
    const uint8_t flip = fuzz_u8(in);
    if (section >= CORE_SECTIONS || out->request.section[section].size == 0 ||
        out->request.section[section].size > sizeof out->changed) {
        return;
    }
    struct bytes *b = &out->request.section[section];
    memcpy(out->changed, b->data, b->size);
    out->changed[offset % b->size] ^= flip;
    b->data = out->changed;
}

void fuzz_request_read(struct fuzz_input *in,
                       fuzz_item_cb item,
                       void *arg,
                       struct fuzz_request *out)
{
    size_t rows = 0;
    const struct core_command_row *row = core_command_rows(&rows);
    memset(&out->request, 0, sizeof out->request);
    out->row = &row[fuzz_u8(in) % rows];
    out->request.command = out->row->command;
    out->handle = fuzz_u8(in);
    out->request.number = fuzz_u8(in);
    out->request.mechanism = fuzz_u8(in);
    const unsigned count = fuzz_u8(in) % (CORE_SECTIONS + 1);
    for (unsigned i = 0; i < count; i++) {
        const unsigned which = fuzz_u8(in);
        out->request.section[i] =
            which == FUZZ_LITERAL ? fuzz_bytes(in, fuzz_u16(in)) : item(arg, which);
    }
    change(in, out);
}

static void append(struct buf *out, const void *data, size_t size)
{
    fuzz_must(buf_append(out, bytes_of(data, size), LIMIT_FRAME_PEER) == ERR_OK, "a seed fits");
}

void fuzz_line_write(struct buf *out, const struct fuzz_line *line)
{
    static const uint8_t unchanged[4] = { FUZZ_UNCHANGED, 0, 0, 0 };
    size_t rows = 0;
    const struct core_command_row *row = core_command_rows(&rows);
    uint8_t head[5] = { 0, line->handle, line->number, line->mechanism, line->count };
    while (row[head[0]].command != line->command) {
        head[0]++;
        fuzz_must(head[0] < rows, "a seed names a verb of proto/table/core.def");
    }
    append(out, head, sizeof head);
    for (unsigned i = 0; i < line->count; i++) {
        const struct fuzz_section *s = &line->section[i];
        const uint8_t size[2] = { (uint8_t)s->bytes.size, (uint8_t)(s->bytes.size >> 8) };
        const uint8_t which = (uint8_t)s->item;
        append(out, &which, 1);
        if (s->item == FUZZ_LITERAL) {
            append(out, size, sizeof size);
            append(out, s->bytes.data, s->bytes.size);
        }
    }
    append(out, unchanged, sizeof unchanged);
}

void fuzz_line_plain(const struct core_command_row *row, uint8_t handle, struct buf *out)
{
    static const uint8_t zeros[32];
    struct fuzz_line line = { .command = row->command, .handle = handle };
    while (line.count < CORE_SECTIONS && row->limit[line.count] > 0) {
        const size_t limit = row->limit[line.count];
        line.section[line.count++].bytes =
            bytes_of(zeros, limit < sizeof zeros ? limit : sizeof zeros);
    }
    fuzz_line_write(out, &line);
}
