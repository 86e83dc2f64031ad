/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes REST bodies and queries. The first byte selects the command, and the rest is the input. An
 * accepted input must yield a valid admin request, which survives a round trip through the output
 * format of `ringkeep seal`. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "appliance/rest/form.h"
#include "proto/answer_json.h"
#include "proto/frame.h"
#include "tests/fuzz/fuzz.h"

#include <admin.pb-c.h>

#define BODY 65536u

static size_t commands(void)
{
    struct answer_command v;
    size_t count = 0;
    while (answer_command(count, &v)) {
        count++;
    }
    return count;
}

static void check_round_trip(const struct answer_command *v,
                             const Ringkeep__AdminRequest *m,
                             const struct buf *frame)
{
    BUF_SCOPED body = { 0 }, again = { 0 };
    char error_text[FORM_PROBLEM_SIZE];
    json_t *object = answer_json_request(m);
    char *text = json_dumps(object, 0);
    json_decref(object);
    fuzz_must(text != NULL && buf_append(&body, bytes_of_text(text), 8 * BODY) == ERR_OK,
              "a request can be printed");
    free(text);
    fuzz_must(form_frame(v, 1, &body, &again, error_text) == ERR_OK &&
                  bytes_equal(buf_bytes(&again), buf_bytes(frame)),
              "what is printed of a request is this request");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input in = fuzz_open(data, size);
    BUF_SCOPED text = { 0 }, frame = { 0 };
    MESSAGE_SCOPED *arena = NULL;
    struct answer_command v;
    struct frame f;
    void *message = NULL;
    size_t used = 0;
    char error_text[FORM_PROBLEM_SIZE];
    (void)answer_command(fuzz_u8(&in) % commands(), &v);
    fuzz_must(buf_append(&text, fuzz_rest(&in), BODY) == ERR_OK, "memory");
    if (v.read_only && (text.size == 0 || text.data[text.size - 1] != '\0')) {
        return 0; /* the listener ends each query parameter with NUL */
    }
    if (form_frame(&v, 1, &text, &frame, error_text) != ERR_OK) {
        return 0;
    }
    fuzz_must(frame_parse(buf_bytes(&frame), LIMIT_FRAME_ADMIN, &f, &used) == ERR_OK &&
                  used == frame.size,
              "one frame");
    fuzz_must(message_unpack(&ringkeep__admin_request__descriptor, f.payload, &arena, &message) ==
                  ERR_OK,
              "that can be read");
    if (!v.read_only) {
        check_round_trip(&v, message, &frame);
    }
    return 0;
}

static void seed(const char *command, const char *text, size_t size)
{
    BUF_SCOPED out = { 0 };
    struct answer_command v;
    uint8_t number = 0;
    while (answer_command(number, &v) && strcmp(v.command, command) != 0) {
        number++;
    }
    fuzz_must(buf_append(&out, bytes_of(&number, 1), BODY) == ERR_OK &&
                  buf_append(&out, bytes_of(text, size), BODY) == ERR_OK,
              "a seed");
    fuzz_seed(command, buf_bytes(&out));
}
#define SEED(command, text) seed(command, text, sizeof(text) - 1)

void fuzz_seeds(void)
{
    SEED("objects", "keyring=payments\0after=12\0");
    SEED("cluster inherit", "{}");
    SEED("member remove", "{\"member\": \"m2\", \"for_cause\": true, \"logins\": [{\"purpose\": "
                          "\"po\", \"challenge\": \"00\", \"envelope\": \"ff\"}]}");
    SEED("keyring create",
         "{\"label\": \"\\u00fc\", \"keyring_id\": \"00\", \"policies\": {\"9\": 1, \"52\": 2}}");
    SEED("keyring batch", "{\"keyring\": [{\"label\": \"a\", \"id\": \"0001\"}, {\"label\": \"b\", "
                          "\"id\": \"0203\"}], \"identity\": \"dual\"}");
    SEED("policy set", "{\"changes\": {\"33\": 10}, \"dry_run\": true}");
    SEED("member promote", "\xff\xfe{\0\"\0m\0e\0m\0b\0e\0r\0\"\0:\0\"\0m\0\"\0}\0");
}
