#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the lint checks. Prints one "ok" or "not ok" line per check, preceded by any findings.
# ANALYZERS=no omits ShellCheck, mypy, cppcheck and clang-tidy, which take minutes. ANALYZERS=only runs just those.
set -uo pipefail
shopt -s extglob
cd "$(dirname "$0")/../.." || exit 1
if ! git rev-parse --is-inside-work-tree >/dev/null 2>&1; then
    echo "skip lint: it asks git which files are the project's, and this is no checkout"
    exit 0
fi
status=0
check() { # check NAME COMMAND...
    local name=$1 log
    shift
    case ${ANALYZERS:-yes}:$name in
        no:@(shell|python-types|cppcheck|clang-tidy*) | only:!(shell|python-types|cppcheck|clang-tidy*)) return ;;
    esac
    if log=$("$@" 2>&1); then echo "ok lint $name"; else
        printf '%s\n' "$log" | tail -n 60
        echo "not ok lint $name"
        status=1
    fi
}
make -s build/gen/{client,command,admin,peer,kms}.pb-c.h build/gen/command_ops.def build/borrowed/raft/usr/include build/borrowed/llhttp/rows || exit 1
# check_changed TOOL CHECK INPUTS PATTERN...: runs CHECK on `sources`, the files that TOOL has not passed as they are now.
# The function INPUTS describes what else the tool reads, such as headers. If that changes, all files are checked.
check_changed() {
    local passed=build/lint/$2.passed others now sources
    others=$({ "$1" --version && cat tests/lint/lint.sh && "$3"; } | sha256sum)
    now=$(git ls-files -z "${@:4}" | xargs -0 sha256sum | sed "s/^/${others%% *} /")
    mkdir -p build/lint && touch "$passed"
    mapfile -t sources < <(grep -vxFf "$passed" <<<"$now" | awk '{ print $3 }')
    { [ "${#sources[@]}" -eq 0 ] || "$2"; } && echo "$now" >"$passed"
}
analyzer_inputs() {
    local included
    mapfile -t included < <(git grep -hoP '^#include "\K[^"]+\.(c|inc)(?=")')
    echo "${nodes[*]}"
    git ls-files -co --exclude-standard -z '*.h' '*.def' '*.proto' '*.clang-tidy' deploy/toolchain/borrowed.txt "${included[@]}" | xargs -0 sha256sum
}
# NODES limits how far the analyzer explores one function (clang's default is 225,000), because a few files take most
# of its time; .ci/run sets it lower. "Optimistic" makes the analyzer honor FREES_FIRST of
# base/err.h.
nodes=(-Xclang -analyzer-config -Xclang "max-nodes=${NODES:-225000},unix.DynamicMemoryModeling:Optimistic=true")
# Each process checks many files, because starting clang takes as long as checking one. tests/.clang-tidy lists the
# checks for tests.
clang_tidy() {
    printf '%s\n' "${sources[@]}" | NODES="${nodes[*]/#/--extra-arg=}" xargs -P "$(nproc)" -n 32 bash -c '
        # shellcheck disable=SC2086
        clang-tidy --quiet $NODES "$@" -- -std=gnu11 -D_GNU_SOURCE -I. -Iclient/include -isystem client/sdk -isystem build/gen \
            -isystem build/borrowed/raft/usr/include -isystem build/borrowed/llhttp/usr/include -isystem /usr/include/p11-kit-1 "-DRINGKEEP_VERSION=\"0\""' clang_tidy 2>/dev/null
}
windows_only=('base/os/windows*.c' 'tests/windows/*.c')
# These sources need the cross-compiler's headers. This machine's stand in for those of the libraries.
clang_tidy_windows() {
    local flags file libc failed=0
    read -ra flags < <(make -s --no-print-directory MODE=windows windows-flags)
    for file in "${sources[@]}"; do
        libc=(-include base/os/windows_libc.h)
        [[ $file != tests/* ]] || libc=()
        clang-tidy --quiet "${nodes[@]/#/--extra-arg=}" "$file" -- --target=x86_64-w64-mingw32 "${flags[@]}" "${libc[@]}" \
            -idirafter /usr/include -idirafter "/usr/include/$(gcc -dumpmachine)" 2>/dev/null || failed=1
    done
    return $failed
}
# Uses xargs because -j starts a process per file, which nearly doubles the time. Cross-file (ctu) findings would
# depend on the batching, so they are suppressed. cppcheck reads no system headers; -D replaces sys/queue.h.
cpp_check() {
    printf '%s\n' "${sources[@]}" | xargs -P "$(nproc)" -n 32 cppcheck --quiet --enable=warning,performance,portability --std=c11 \
        --inline-suppr --error-exitcode=1 --suppress=missingIncludeSystem --suppress=unknownMacro -D_GNU_SOURCE -I. \
        -D{LIST,TAILQ}'_HEAD(name,type)=struct type' '-D_Noreturn=__attribute__((noreturn))' \
        --suppress=ctu{uninitvar,nullpointer,ArrayIndex,PointerArith}
}
formatted() {
    git ls-files '*.c' '*.h' | xargs -P "$(nproc)" -n 200 clang-format --dry-run --Werror --ferror-limit=1 ||
        { echo "run clang-format -i on these files"; return 1; }
}
shell_inputs() { find build/lint/outlines -type f -exec sha256sum {} + | sort; }
shell_check() {
    printf '%s\n' "${sources[@]/#/$PWD/}" | (cd build/lint/outlines && xargs -P "$(nproc)" -n 32 shellcheck -x -S warning -e SC1091)
}
scripts() { tests/lint/outlines.py build/lint/outlines && check_changed shellcheck shell_check shell_inputs '*.sh' .ci/run; }
runnable() { ! git ls-files -s 'tests/e2e/*.sh' | grep -v '^100755'; }
go_formatted() { # GOROOT
    local files
    files=$(git ls-files -z '*.go' | xargs -0 "$1/bin/gofmt" -l) || return 1
    [ -z "$files" ] || { printf '%s\n' "$files" "run gofmt -w on these files"; return 1; }
}
python_check() { git ls-files -z '*.py' export/ringkeep-export | xargs -0 pyflakes3; }
python_types() { /usr/bin/mypy --strict --cache-dir build/lint/mypy export/ringkeep_export export/ringkeep-export deploy/package/sbom.py tests/dist/sbom_schema.py; }
check includes tests/lint/includes.py
if [ -e build/dev/ringkeepd ]; then check calls tests/lint/calls.py; else echo "skip lint calls: it reads the objects of make programs"; fi
check banned-calls tests/lint/banned_calls.sh
check terms tests/lint/terms.py
check functions tests/lint/functions.py
check conditions tests/lint/conditions.py
check answers tests/lint/answers.py
check workarounds tests/lint/workarounds.py
check libraft-fields tests/lint/libraft_fields.py
check stored-strings tests/lint/stored_strings.py
check executables tests/lint/executables.py
check retries tests/lint/retries.py
check paths tests/lint/paths.py
check versions tests/lint/versions.py
check releases tests/lint/releases.py
check policy-page tests/lint/policy_page.py
check checklist-page tests/lint/checklist_page.py
check loss-page tests/lint/loss_page.py
check way-page tests/lint/way_page.py
check error-page tests/lint/error_page.py
check route-page tests/lint/route_page.py
check monitoring-files deploy/monitoring/make.py --check
check messages tests/lint/messages.py
check quoting tests/lint/quoting.py
check commands tests/lint/commands.py
check attacks tests/attacks/catalogue.py
check test-areas tests/run/changed.py check
check runnable-scripts runnable
if command -v pyflakes3 >/dev/null; then check python python_check; else echo "skip lint python: it needs pyflakes3"; fi
# Lint downloads no Go, and an older gofmt may format differently.
if go_root=$(. tests/lib/go.sh && find_go "$GO_MINOR"); then check go-format go_formatted "$go_root"; else
    echo "skip lint go-format: it needs the Go of tests/lib/go.sh on the PATH"
fi
check shell scripts
check python-types python_types
if [ -x /usr/bin/eslint ] && [ -x /usr/bin/tsc ]; then check console tests/lint/console.sh; else echo "skip lint console: it needs eslint and node-typescript"; fi
# Each Debian release's tools format differently and have other false alarms.
if grep -q '^VERSION_ID="12"' /etc/os-release; then
    check format formatted
    check cppcheck check_changed cppcheck cpp_check analyzer_inputs '*.c'
    check clang-tidy check_changed clang-tidy clang_tidy analyzer_inputs '*.c' "${windows_only[@]/#/:!}"
    if command -v x86_64-w64-mingw32-gcc >/dev/null; then
        check clang-tidy-windows check_changed clang-tidy clang_tidy_windows analyzer_inputs "${windows_only[@]}"
    fi
else
    echo "skip lint format, cppcheck and clang-tidy: only the versions of Debian 12 count"
fi
exit $status
