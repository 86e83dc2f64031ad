/* SPDX-License-Identifier: Apache-2.0 */
/* Opens an SMK backup made by an independent implementation (tests/lib/smk_backup.py --vector), and
 * checks that invalid backups are refused. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "sks/smk/box.h"

TestSuite(sks_smk_box, .timeout = 60);

static void load(uint8_t out[SMK_BACKUP])
{
    char line[128], hex[2 * SMK_BACKUP + 1] = "";
    FILE *in = fopen("tests/vectors/smk-backup.txt", "re");
    cr_assert_not_null(in, "run this from the top of the tree");
    while (fgets(line, sizeof line, in) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        cr_assert_lt(strlen(hex) + strlen(line), sizeof hex);
        (void)strcat(hex, line);
    }
    (void)fclose(in);
    cr_assert_eq(crypt_init(), ERR_OK);
    cr_assert_eq(hex_to(hex, out, SMK_BACKUP), ERR_OK);
}

static void sign(uint8_t file[SMK_BACKUP])
{
    uint8_t id[32];
    memset(id, 1, sizeof id);
    cr_assert_eq(smk_backup_sign(id, file), ERR_OK);
}

Test(sks_smk_box, an_smk_backup_from_an_independent_implementation_opens)
{
    uint8_t file[SMK_BACKUP], again[SMK_BACKUP], dk[32], cuk[32], two[32], five[32], id[ID_SIZE];
    struct smk_backup header;
    struct smk_box box;
    struct smk_box_keys keys;
    load(file);
    memset(dk, 3, sizeof dk);
    memset(cuk, 4, sizeof cuk);
    memset(two, 2, sizeof two);
    memset(five, 5, sizeof five);
    cr_assert_eq(smk_backup_read(bytes_of(file, sizeof file), &header), ERR_OK);
    cr_expect_str_eq(header.cluster, "cluster");
    cr_expect_str_eq(header.label, "safe");
    cr_expect_eq(header.time, 1700000000u);
    cr_assert_eq(smk_box_open(file + SMK_BACKUP_HEAD, dk, file, &box), ERR_OK);
    cr_expect_eq(box.co.changed_at, 9u);
    cr_assert_eq(smk_box_unlock(&box, cuk, file, &keys), ERR_OK);
    cr_expect_arr_eq(keys.set.primary, two, 32);
    cr_expect_arr_eq(keys.successor, five, 32);
    cr_expect_eq(keys.set.lk_version, 7u);
    cr_assert_eq(smk_id(keys.set.primary, id), ERR_OK);
    cr_expect_arr_eq(id, header.smk_id, ID_SIZE);
    /* Sealing the same contents must reproduce the file exactly. */
    smk_backup_head_write(&header, again);
    cr_assert_eq(smk_box_lock(&keys, cuk, again, box.inner), ERR_OK);
    cr_assert_eq(smk_box_seal(&box, dk, again, again + SMK_BACKUP_HEAD), ERR_OK);
    sign(again);
    cr_expect_arr_eq(again, file, SMK_BACKUP);
    cr_expect_eq(smk_box_open(file + SMK_BACKUP_HEAD, cuk, file, &box), ERR_BAD_TAG);
    cr_expect_eq(smk_box_unlock(&box, dk, file, &keys), ERR_BAD_TAG);
}

Test(sks_smk_box, an_smk_backup_with_a_wrong_size_or_invalid_header_is_refused)
{
    uint8_t file[SMK_BACKUP + 1] = { 0 };
    struct smk_backup header;
    load(file);
    for (size_t size = 0; size <= sizeof file; size++) {
        const enum err e = smk_backup_read(bytes_of(file, size), &header);
        cr_expect_eq(e, size == SMK_BACKUP ? ERR_OK : ERR_MALFORMED, "%zu bytes", size);
    }
    const struct {
        size_t at;
        uint8_t value;
        enum err error;
    } rows[] = {
        { 0, 'X', ERR_MALFORMED }, /* wrong magic */
        { 4, 40, ERR_MALFORMED },  /* the kind of a full backup */
        { 2, 2, ERR_UNSUPPORTED }, /* unknown format */
        { 3, 2, ERR_UNSUPPORTED }, /* unknown suite */
        { 7, 1, ERR_UNSUPPORTED },
        { 130, '\n', ERR_MALFORMED }, /* a control character in a label */
        { 128, 0, ERR_MALFORMED },    /* an empty label */
        { 191, 'x', ERR_MALFORMED },  /* nonzero padding after a label */
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        load(file);
        file[rows[i].at] = rows[i].value;
        sign(file);
        cr_expect_eq(smk_backup_read(bytes_of(file, SMK_BACKUP), &header), rows[i].error, "row %zu",
                     i);
    }
}
