#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make release-check [STAGE=a,b]`: runs what CI omits, one stage after the other, and ends with a table. A failed
# stage does not stop the next. STAGE=list names the stages. Each stage's output is in build/release-check/STAGE.log.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
unset DIR MEMBERS BUILD # the calling make exports its defaults, which would override those of each target
DEADLINE_MINUTES=90
declare -A deadline_of=([long]=300 [compat]=300) # these run hundreds of scripts, each with a deadline of its own
logs=build/release-check
make="make --no-print-directory"

stages=()
declare -A command_of=() purpose_of=()
stage() { stages+=("$1") command_of[$1]=$2 purpose_of[$1]=$3; }
stage quick-start "$make quick-start-test RELEASE=\$(. deploy/toolchain/debian.sh && debian_release)" "the README in a bare root of this machine's Debian release"
stage other-start "$make quick-start-test" "the README in a bare root of the other Debian release"
stage other-release "$make test-release" "the test suite on the other Debian release"
stage testing "$make quick-start-test RELEASE=testing" "the README and make check in a bare root of Debian testing, then OpenSSL 4"
stage long "$make test-long" "the tests that make test omits"
stage asan-unit "SUITE=programs $make asan" "the unit and standalone tests under ASan and UBSan"
stage asan "SUITE=scripts $make asan" "the end-to-end scripts under ASan and UBSan"
stage asan-sim "$make sim MODE=asan && echo ok simulator" "the simulator under ASan, UBSan and libraft's assertions"
stage asan-chaos "$make chaos MODE=asan SECONDS=180 && echo ok chaos" "real members under faults, with the same checks"
stage tsan "$make tsan" "the threaded tests under TSan"
stage fuzz "$make fuzz SECONDS=3" "every fuzz target for a few seconds, under ASan and UBSan"
stage service "$make service-test" "the packages on three machines with systemd"
stage dist "$make dist-test" "the archives in bare roots, and builds on simulated platforms"
stage reproducible tests/dist/reproducible.sh "two builds of the packages and archives are identical, and their SBOMs are valid"
stage windows "$make windows-test" "the Windows client under Wine"
stage backup "$make backup-test" "backup and restore under kills, and of earlier releases' data"
stage lifecycle "$make lifecycle MINUTES=20" "random procedures while applications keep running"
stage damage "$make damage" "damage to every file of one member, under a running application"
stage admin "$make admin-test" "every role with every command, and Ansible"
stage containers "$make test ONLY=docker_compose" "the image, its privileges, and a cluster of containers under faults"
stage compose tests/run/compose_demo.sh "the demo in containers"
stage kubernetes "$make kubernetes-test" "the Helm chart's pods under podman"
stage clients "$make clients" "real PKCS#11 applications"
stage attacks "$make attacks" "the attack catalog"
stage upgrade "$make test ONLY=release_upgrade_long" "a rolling upgrade from the last release with a running client"
stage compat "$make compat-test" "the tutorials and public scripts of the last release against these programs"
stage bench tests/run/small_benchmarks.sh "each benchmark at its smallest size"

# counts LOG: prints the passed, failed and skipped checks and the retries. The test runner prints only totals.
counts() {
    awk '/^ok / { p++ } /^not ok / { f++ } /^skip / { s++ } /^retry / { r++ }
         /^[0-9]+ passed, [0-9]+ failed/ { totals = $1 " " $3 " " $5 + 0 }
         END { print (p || !totals ? p + 0 " " f + 0 " " s + 0 : totals), r + 0 }' "$1"
}
row() { printf '%-14s %-8s %7s %7s %8s %8s %8s\n' "$@"; }

# run_stage NAME: adds its row to the table.
run_stage() {
    local log=$logs/$1.log began=$SECONDS result passed failed skipped retries
    echo "$1: ${purpose_of[$1]} ($log)"
    : >"$log"
    RINGKEEP_TEST_RETRIES=$PWD/$log timeout -k 60 "${deadline_of[$1]:-$DEADLINE_MINUTES}m" bash -c "${command_of[$1]}" >>"$log" 2>&1 </dev/null &
    wait $!
    case $? in 0) result=ok ;; 124 | 137) result=TIMEOUT ;; *) result=FAILED ;; esac
    read -r passed failed skipped retries < <(counts "$log")
    # A stage that skipped everything has shown nothing.
    if [ "$result" = ok ] && { [ "$failed" -gt 0 ] || [ "$passed" -eq 0 ]; }; then result=FAILED; fi
    [ "$result" = ok ] || { tail -n 30 "$log"; status=1; }
    table+=("$(row "$1" "$result" "$passed" "$failed" "$skipped" "$retries" $((SECONDS - began)))")
}

if [ "${1:-}" = list ]; then
    for name in "${stages[@]}"; do printf '%-14s %s\n' "$name" "${purpose_of[$name]}"; done
    exit 0
fi
IFS=', ' read -r -a selected <<<"${*:-${stages[*]}}"
for name in "${selected[@]}"; do
    [[ " ${stages[*]} " == *" $name "* ]] || { echo "error: there is no stage '$name'; choose from: ${stages[*]}" >&2; exit 2; }
done
mkdir -p "$logs"
trap 'kill $! && wait; exit 130' INT TERM
status=0 table=()
for name in "${selected[@]}"; do run_stage "$name"; done
echo
row STAGE RESULT PASSED FAILED SKIPPED RETRIES SECONDS
printf '%s\n' "${table[@]}"
exit "$status"
