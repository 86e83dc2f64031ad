/* SPDX-License-Identifier: Apache-2.0 */
/* Linked into every program of MODE=asan, because the launcher passes no environment to a member's
 * processes. A finding ends the process with a signal, which fails the script even during shutdown
 * (tests/lib/deaths.sh). With the default quarantine of 256 MiB, the suite's hundred concurrent
 * processes would need over 10 GiB. */
const char *__asan_default_options(void);
__attribute__((visibility("default"))) const char *__asan_default_options(void)
{
    return "abort_on_error=1:handle_segv=0:quarantine_size_mb=8:malloc_context_size=12";
}

/* By default UBSan exits with 1, which looks like a member that gave up on its disk. */
const char *__ubsan_default_options(void);
__attribute__((visibility("default"))) const char *__ubsan_default_options(void)
{
    return "abort_on_error=1:print_stacktrace=1";
}
