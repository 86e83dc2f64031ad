/* SPDX-License-Identifier: Apache-2.0 */
/* Tells a copy of a member's directory from the directory in which the member runs. No file records
 * that path, but the files' times show it: a member writes its store and its Raft log side by side,
 * whereas a copy writes one after the other. And no member writes its store as root. */
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

#include "appliance/check/report.h"
#include "base/launcher_report.h"

#define SECOND_NS 1000000000
#define SMALL_COPY_NS SECOND_NS /* the longest that copying a file of a few bytes takes */

/* When some files were written at their present place. */
struct span {
    int64_t created_ns, written_ns; /* the first creation and the last write */
    bool is_known;
    bool is_rewritten_by_root; /* root's last change to one of them was to overwrite it */
};

static int64_t ns_of(struct statx_timestamp t)
{
    return (int64_t)((uint64_t)t.tv_sec * SECOND_NS + t.tv_nsec);
}

/* Without a time of creation, only a file that nothing but a write has changed tells anything. */
static struct span span_of(const char *dir, const char *pattern)
{
    struct span span = { .created_ns = INT64_MAX, .written_ns = INT64_MIN };
    char path[PATH_MAX];
    glob_t found = { 0 };
    (void)snprintf(path, sizeof path, "%.4000s/%.64s", dir, pattern);
    span.is_known = glob(path, GLOB_BRACE, NULL, &found) == 0;
    for (size_t i = 0; span.is_known && i < found.gl_pathc; i++) {
        struct statx st = { 0 };
        const bool exists =
            statx(AT_FDCWD, found.gl_pathv[i], 0, STATX_BASIC_STATS | STATX_BTIME, &st) == 0;
        const bool has_birth = (st.stx_mask & STATX_BTIME) != 0;
        const int64_t written = ns_of(st.stx_mtime),
                      created = has_birth ? ns_of(st.stx_btime) : written;
        span.is_known = exists && (has_birth || ns_of(st.stx_ctime) == written);
        span.is_rewritten_by_root |= exists && st.stx_uid == 0 && ns_of(st.stx_ctime) == written &&
                                     written - created > SMALL_COPY_NS;
        span.created_ns = created < span.created_ns ? created : span.created_ns;
        span.written_ns = written > span.written_ns ? written : span.written_ns;
    }
    globfree(&found);
    return span;
}

bool check_is_copy(const char *dir, const struct settings *s)
{
    const struct span store = span_of(s->store, "[0-9]*/data.mdb"),
                      log = span_of(s->raft, "{metadata[12],open-*,[0-9]*-[0-9]*}"),
                      launcher = span_of(dir, LAUNCHER_REPORT_FILE);
    if (store.is_rewritten_by_root) {
        return true; /* a second copy has refreshed the first */
    }
    if (launcher.is_known && launcher.written_ns < launcher.created_ns) {
        return true; /* the copy has kept the times */
    }
    if (launcher.is_known && launcher.written_ns - launcher.created_ns > SMALL_COPY_NS) {
        return false; /* somebody has tried to start it here */
    }
    return store.is_known && log.is_known &&
           (store.written_ns <= log.created_ns || log.written_ns <= store.created_ns);
}
