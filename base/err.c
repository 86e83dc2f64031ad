/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up an error's text, name and class. Stateless and thread-safe. */
#include "base/err.h"

#include <stddef.h>

#include "base/syserr.h"

struct row {
    const char *name;
    const char *text;
    enum err_class class_of;
    enum err_failover failover;
};

static const struct row rows[] = {
#define X(number, name, class_name, failover, text)                                                \
    [number] = { #name, text, ERR_CLASS_##class_name, FAILOVER_##failover },
    ERR_TABLE(X)
#undef X
};

_Static_assert(sizeof(rows) / sizeof(rows[0]) <= ERR_COUNT, "numbers are below ERR_COUNT");

static const struct row *row_of(enum err e)
{
    const unsigned number = (unsigned)e;
    const size_t given = sizeof(rows) / sizeof(rows[0]);
    if (number < given && rows[number].name != NULL) {
        return &rows[number];
    }
    return NULL;
}

const char *err_text(enum err e)
{
    const struct row *row = row_of(e);
    if (row == NULL) {
        return "unknown error";
    }
    return row->text;
}

const char *err_name(enum err e)
{
    const struct row *row = row_of(e);
    if (row == NULL) {
        return "UNKNOWN";
    }
    return row->name;
}

enum err_class err_class_of(enum err e)
{
    const struct row *row = row_of(e);
    if (row == NULL) {
        return ERR_CLASS_CALLER;
    }
    return row->class_of;
}

enum err_failover err_failover_of(enum err e)
{
    const struct row *row = row_of(e);
    if (row == NULL) {
        return FAILOVER_STOP;
    }
    return row->failover;
}

bool err_is_refusal(enum err e)
{
    const enum err_class class = err_class_of(e);
    return e != ERR_OK && e != ERR_SIGNATURE_INVALID && e != ERR_STC_PRIVATE && e != ERR_CONFLICT &&
           (class == ERR_CLASS_CALLER || class == ERR_CLASS_LOGIN);
}

enum err err_from_wire(unsigned number)
{
    if (number == ERR_IO) {
        syserr_clear();
    }
    REQUIRE(row_of((enum err)number) != NULL, ERR_PROTOCOL);
    return (enum err)number;
}
