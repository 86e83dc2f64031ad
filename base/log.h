/* SPDX-License-Identifier: Apache-2.0 */
/* Logging for Ringkeep's own processes. The client library and the PKCS#11 module do not log.
 *
 * Each entry is one line on stderr: `time level component op=ID message key=value`, or a JSON
 * object with --json. If stderr is systemd's journal, the priority comes first. Log ids, states and
 * sizes, never secrets or blobs. Pass untrusted text only through %s; control characters are
 * escaped. Thread-safe.
 *
 * op is the request's frame number, which identifies it in the client, daemon and core (struct
 * core_origin). It is 0 if the line concerns no request. */
#ifndef RINGKEEP_BASE_LOG_H
#define RINGKEEP_BASE_LOG_H

#include <inttypes.h>
#include <stdbool.h>
#include <stdint.h>

/* The printf format of an operation id (uint64_t), so that it looks the same everywhere. */
#define LOG_OPERATION "%016" PRIx64

enum log_level { LOG_LEVEL_ERROR, LOG_LEVEL_WARN, LOG_LEVEL_INFO, LOG_LEVEL_DEBUG };

void log_init(const char *component, enum log_level level, bool json);
/* May be called from any thread at any time. */
void log_set_level(enum log_level level);
/* Parses "error", "warn", "info" or "debug". Returns false for any other name. */
bool log_level_find(const char *name, enum log_level *out);
void log_line(enum log_level level, uint64_t op, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#define log_error(...) log_line(LOG_LEVEL_ERROR, 0, __VA_ARGS__)
#define log_warn(...) log_line(LOG_LEVEL_WARN, 0, __VA_ARGS__)
#define log_info(...) log_line(LOG_LEVEL_INFO, 0, __VA_ARGS__)
#define log_debug(...) log_line(LOG_LEVEL_DEBUG, 0, __VA_ARGS__)

/* An entry of the security log: a refusal, a login, an administrative command or a change to a key.
 * The line is marked `security` and "not the audit". */
struct log_event {
    uint64_t op;
    const char *class_name;
    const char *who; /* a hex id or a fixed word */
    const char *code;
    const char *what;
    const char *client, *keyring, *key; /* name, label, ids; NULL to omit */
    uint64_t unreported;                /* earlier lines of the same `who` that were suppressed */
};
void log_event(const struct log_event *event);
/* Logs a security event that no request caused. */
void log_security(const char *class_name, const char *who, const char *what, const char *code);

#endif
