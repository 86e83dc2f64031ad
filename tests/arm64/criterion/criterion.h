/* SPDX-License-Identifier: Apache-2.0 */
/* The macros of Criterion that the known-answer tests use, on top of tests/arm64/runner.c. */
#ifndef RINGKEEP_TESTS_ARM64_CRITERION_CRITERION_H
#define RINGKEEP_TESTS_ARM64_CRITERION_CRITERION_H

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct runner_entry {
    const char *suite, *name; /* name is NULL in a suite's settings entry */
    void (*run)(void), (*init)(void), (*fini)(void);
    unsigned timeout;
    struct runner_entry *next;
};
void runner_add(struct runner_entry *entry);
void runner_fail(bool fatal, const char *file, int line, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
_Noreturn void runner_skip(void);

#define RUNNER_ADD(id, ...)                                                                        \
    static struct runner_entry id##_entry = { __VA_ARGS__ };                                       \
    __attribute__((constructor)) static void id##_add(void)                                        \
    {                                                                                              \
        runner_add(&id##_entry);                                                                   \
    }
#define TestSuite(s, ...) RUNNER_ADD(s##_suite, .suite = #s, __VA_ARGS__)
#define Test(s, n, ...)                                                                            \
    static void s##_##n##_test(void);                                                              \
    RUNNER_ADD(s##_##n, .suite = #s, .name = #n, .run = s##_##n##_test, __VA_ARGS__)               \
    static void s##_##n##_test(void)
#define RUNNER_CHECK(fatal, x, ...)                                                                \
    ((x) ? (void)0 : runner_fail(fatal, __FILE__, __LINE__, " " __VA_ARGS__))
#define cr_skip(...) runner_skip()

#define cr_assert(x, ...) RUNNER_CHECK(true, x, __VA_ARGS__)
#define cr_assert_fail(...) cr_assert(false, __VA_ARGS__)
#define cr_assert_not(x, ...) cr_assert(!(x), __VA_ARGS__)
#define cr_assert_null(x, ...) cr_assert((x) == NULL, __VA_ARGS__)
#define cr_assert_not_null(x, ...) cr_assert((x) != NULL, __VA_ARGS__)
#define cr_assert_eq(a, b, ...) cr_assert((a) == (b), __VA_ARGS__)
#define cr_assert_neq(a, b, ...) cr_assert((a) != (b), __VA_ARGS__)
#define cr_assert_lt(a, b, ...) cr_assert((a) < (b), __VA_ARGS__)
#define cr_assert_leq(a, b, ...) cr_assert((a) <= (b), __VA_ARGS__)
#define cr_assert_gt(a, b, ...) cr_assert((a) > (b), __VA_ARGS__)
#define cr_assert_geq(a, b, ...) cr_assert((a) >= (b), __VA_ARGS__)
#define cr_assert_str_eq(a, b, ...) cr_assert(strcmp(a, b) == 0, __VA_ARGS__)
#define cr_assert_arr_eq(a, b, n, ...) cr_assert(memcmp(a, b, n) == 0, __VA_ARGS__)
#define cr_assert_arr_neq(a, b, n, ...) cr_assert(memcmp(a, b, n) != 0, __VA_ARGS__)

#define cr_expect(x, ...) RUNNER_CHECK(false, x, __VA_ARGS__)
#define cr_expect_fail(...) cr_expect(false, __VA_ARGS__)
#define cr_expect_not(x, ...) cr_expect(!(x), __VA_ARGS__)
#define cr_expect_null(x, ...) cr_expect((x) == NULL, __VA_ARGS__)
#define cr_expect_not_null(x, ...) cr_expect((x) != NULL, __VA_ARGS__)
#define cr_expect_eq(a, b, ...) cr_expect((a) == (b), __VA_ARGS__)
#define cr_expect_neq(a, b, ...) cr_expect((a) != (b), __VA_ARGS__)
#define cr_expect_lt(a, b, ...) cr_expect((a) < (b), __VA_ARGS__)
#define cr_expect_leq(a, b, ...) cr_expect((a) <= (b), __VA_ARGS__)
#define cr_expect_gt(a, b, ...) cr_expect((a) > (b), __VA_ARGS__)
#define cr_expect_geq(a, b, ...) cr_expect((a) >= (b), __VA_ARGS__)
#define cr_expect_str_eq(a, b, ...) cr_expect(strcmp(a, b) == 0, __VA_ARGS__)
#define cr_expect_arr_eq(a, b, n, ...) cr_expect(memcmp(a, b, n) == 0, __VA_ARGS__)
#define cr_expect_arr_neq(a, b, n, ...) cr_expect(memcmp(a, b, n) != 0, __VA_ARGS__)

#endif
