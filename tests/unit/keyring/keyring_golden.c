/* SPDX-License-Identifier: Apache-2.0 */
/* Golden encodings of the replicated log and the store's rows, with one constant per message. Every
 * field, including bytes and strings, is filled with its field number, so renumbering, retyping or
 * reordering a field changes the constant. These are the fields of command version 1. Released
 * constants never change, and new fields are numbered from 200 (proto/table/command.proto).
 * RINGKEEP_GOLDEN=1 prints the constants, for use before a release. */
#include <criterion/criterion.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "command.pb-c.h"
#include "keyring/store/command.h"
#include "proto/frame.h"

#define DEPTH_MAX 3u
#define GOLDEN_MAX 2048u
#define VERSION_2 200u /* the first field number of command version 2 */

static const struct {
    const ProtobufCMessageDescriptor *type;
    const char *hex;
} golden[] = {
#define GOLDEN(message, hex) { &ringkeep__##message##__descriptor, (hex) },
#include "tests/unit/keyring/keyring_golden.def"
#undef GOLDEN
};

/* The expected Command: version, timestamp, request id, client, request hash, base index, recovery
 * epoch and operation 22. */
static const char envelope[] =
    "0801109af1d9a2a302"
    "1a10726571756573742d6964000000000000"
    "2220636c69656e740000000000000000000000000000000000000000000000000000"
    "2a206861736800000000000000000000000000000000000000000000000000000000"
    "3007"
    "3a10696e6361726e6174696f6e0000000000"
    "b201040a0201ff";

static ProtobufCMessage *fill(const ProtobufCMessageDescriptor *type, unsigned depth);

static uint8_t *bytes_for(unsigned number)
{
    uint8_t *data = calloc(3, 1);
    cr_assert_not_null(data);
    data[0] = (uint8_t)number;
    data[1] = 0xff;
    return data;
}

/* Writes at `at` a value of the field's type that is derived from the field's number. */
static void fill_value(const ProtobufCFieldDescriptor *field, void *at, unsigned depth)
{
    const uint64_t wide = 0x100000000ull + field->id;
    const uint32_t narrow = 0x1000000u + field->id;
    const protobuf_c_boolean yes = 1;
    char *text = NULL;
    ProtobufCBinaryData binary = { 2, NULL };
    ProtobufCMessage *sub = NULL;
    switch ((unsigned)field->type) {
        case PROTOBUF_C_TYPE_UINT64: memcpy(at, &wide, sizeof(wide)); break;
        case PROTOBUF_C_TYPE_UINT32: memcpy(at, &narrow, sizeof(narrow)); break;
        case PROTOBUF_C_TYPE_BOOL: memcpy(at, &yes, sizeof(yes)); break;
        case PROTOBUF_C_TYPE_STRING:
            cr_assert_gt(asprintf(&text, "s%u", field->id), 0);
            memcpy(at, &text, sizeof(text));
            break;
        case PROTOBUF_C_TYPE_BYTES:
            binary.data = bytes_for(field->id);
            memcpy(at, &binary, sizeof(binary));
            break;
        case PROTOBUF_C_TYPE_MESSAGE:
            sub = fill(field->descriptor, depth + 1);
            memcpy(at, &sub, sizeof(void *));
            break;
        default:
            cr_assert_fail("a field of a type that these messages do not have: %s", field->name);
    }
}

static size_t size_of(const ProtobufCFieldDescriptor *field)
{
    if (field->type == PROTOBUF_C_TYPE_UINT32) {
        return sizeof(uint32_t);
    }
    return field->type == PROTOBUF_C_TYPE_BYTES ? sizeof(ProtobufCBinaryData) : sizeof(void *);
}

static void fill_field(ProtobufCMessage *message,
                       const ProtobufCFieldDescriptor *field,
                       unsigned depth)
{
    uint8_t *base = (uint8_t *)message;
    const protobuf_c_boolean yes = 1;
    if (field->label != PROTOBUF_C_LABEL_REPEATED) {
        fill_value(field, base + field->offset, depth);
        if (field->label == PROTOBUF_C_LABEL_OPTIONAL && field->quantifier_offset != 0) {
            memcpy(base + field->quantifier_offset, &yes, sizeof(yes));
        }
        return;
    }
    const size_t count = 2, size = size_of(field);
    uint8_t *array = calloc(count, size);
    cr_assert_not_null(array);
    for (size_t i = 0; i < count; i++) {
        fill_value(field, array + i * size, depth);
    }
    memcpy(base + field->quantifier_offset, &count, sizeof(count));
    memcpy(base + field->offset, &array, sizeof(void *));
}

static ProtobufCMessage *fill(const ProtobufCMessageDescriptor *type, unsigned depth)
{
    cr_assert_leq(depth, DEPTH_MAX);
    ProtobufCMessage *message = calloc(1, type->sizeof_message);
    cr_assert_not_null(message);
    protobuf_c_message_init(type, message);
    for (unsigned i = 0; i < type->n_fields; i++) {
        if ((type->fields[i].flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0 &&
            type->fields[i].id < VERSION_2) {
            fill_field(message, &type->fields[i], depth);
        }
    }
    return message;
}

static void hex_of(const ProtobufCMessage *message, char *hex)
{
    BUF_SCOPED packed = { 0 };
    cr_assert_eq(message_pack(&packed, message, GOLDEN_MAX), ERR_OK);
    hex_from(buf_bytes(&packed), hex);
}

static const char *expected_of(const ProtobufCMessageDescriptor *type)
{
    for (size_t i = 0; i < sizeof(golden) / sizeof(golden[0]); i++) {
        if (golden[i].type == type) {
            return golden[i].hex;
        }
    }
    return "no constant for this message";
}

/* Compares a filled operation or row with its constant. RINGKEEP_GOLDEN=1 prints the encoding for
 * keyring_golden.def. */
static void expect_golden(const ProtobufCMessageDescriptor *type)
{
    char hex[2 * GOLDEN_MAX + 1];
    ProtobufCMessage *message = fill(type, 0);
    hex_of(message, hex);
    protobuf_c_message_free_unpacked(message, NULL);
    if (getenv("RINGKEEP_GOLDEN") != NULL) {
        fprintf(stderr, "GOLDEN %s %s\n", type->name, hex);
    }
    cr_expect_str_eq(hex, expected_of(type), "%s: %s", type->name, hex);
}

Test(golden, every_version_1_command_has_its_golden_encoding, .timeout = 60)
{
    const ProtobufCMessageDescriptor *c = &ringkeep__command__descriptor;
    unsigned commands = 0, last = 15;
    for (unsigned i = 0; i < c->n_fields; i++) {
        if ((c->fields[i].flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0 &&
            c->fields[i].id < VERSION_2) {
            cr_expect(c->fields[i].id > last, "%s", c->fields[i].name);
            last = c->fields[i].id;
            expect_golden(c->fields[i].descriptor);
            commands++;
        }
    }
    cr_expect_eq(commands, 34);
}

Test(golden, every_version_1_store_row_has_its_golden_encoding, .timeout = 60)
{
    static const ProtobufCMessageDescriptor *const rows[] = {
        &ringkeep__member_row__descriptor,     &ringkeep__keyring_row__descriptor,
        &ringkeep__object_row__descriptor,     &ringkeep__client_row__descriptor,
        &ringkeep__assignment_row__descriptor, &ringkeep__invite_row__descriptor,
        &ringkeep__outcome_row__descriptor,    &ringkeep__login_row__descriptor,
        &ringkeep__cluster_row__descriptor,    &ringkeep__lease_row__descriptor,
        &ringkeep__affinity_row__descriptor,
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        expect_golden(rows[i]);
    }
}

Test(golden, the_command_envelope_has_its_golden_encoding, .timeout = 60)
{
    Ringkeep__KeyringDelete op = RINGKEEP__KEYRING_DELETE__INIT;
    struct command_origin origin = { .present = true, .base_index = 7 };
    char hex[1024];
    uint8_t id[2] = { 1, 0xff };
    BUF_SCOPED out = { 0 };
    memcpy(origin.request_id, "request-id", 10);
    memcpy(origin.client, "client", 6);
    memcpy(origin.request_hash, "hash", 4);
    memcpy(origin.recovery_epoch, "incarnation", 11);
    op.keyring_id.data = id;
    op.keyring_id.len = sizeof(id);
    cr_assert_eq(command_build(&out, &origin, RINGKEEP__COMMAND__OP_KEYRING_DELETE, &op), ERR_OK);
    uint32_t version = 0;
    cr_assert_eq(command_stamp(&out, 0x123456789aull, &version), ERR_OK);
    cr_expect_str_eq(hex_from(buf_bytes(&out), hex), envelope);
}
