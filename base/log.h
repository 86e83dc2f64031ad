/* SPDX-License-Identifier: Apache-2.0 */
/* Logging for programs; libraries (client, module) do not log.
 *
 * One line to stderr: `time level component op=ID message key=value`, or a
 * JSON object with --json; before it the priority, where stderr is systemd's journal. Never a
 * secret, never a blob: ids, states, sizes. Untrusted text goes through %s only: control characters
 * are escaped. Safe from any thread.
 *
 * op is the number of a request's frame, by which client, daemon and core name it (struct
 * core_origin); 0: the line is about none. */
#ifndef RINGKEEP_BASE_LOG_H
#define RINGKEEP_BASE_LOG_H

#include <inttypes.h>
#include <stdbool.h>
#include <stdint.h>

/* An operation's number, the same wherever it is shown: for printf, with a uint64_t. */
#define LOG_OPERATION "%016" PRIx64

enum log_level { LOG_LEVEL_ERROR, LOG_LEVEL_WARN, LOG_LEVEL_INFO, LOG_LEVEL_DEBUG };

void log_init(const char *component, enum log_level level, bool json);
/* Any thread, any time. */
void log_set_level(enum log_level level);
/* "error", "warn", "info", "debug"; false: no such level. */
bool log_level_find(const char *name, enum log_level *out);
void log_line(enum log_level level, uint64_t op, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#define log_error(...) log_line(LOG_LEVEL_ERROR, 0, __VA_ARGS__)
#define log_warn(...) log_line(LOG_LEVEL_WARN, 0, __VA_ARGS__)
#define log_info(...) log_line(LOG_LEVEL_INFO, 0, __VA_ARGS__)
#define log_debug(...) log_line(LOG_LEVEL_DEBUG, 0, __VA_ARGS__)

/* The security log: one line per refusal, login, administrative act, and change of a key, marked
 * `security` and "not the audit". */
struct log_event {
    uint64_t op;
    const char *class_name;
    const char *who; /* a hex id or a fixed word */
    const char *code;
    const char *what;
    const char *client, *keyring, *key; /* its name, its label, ids; NULL: left out */
    uint64_t unreported; /* lines of the same who that were left out before this one */
};
void log_event(const struct log_event *event);
/* One that no request asked for. */
void log_security(const char *class_name, const char *who, const char *what, const char *code);

#endif
