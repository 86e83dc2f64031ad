# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Measures the machine's baseline performance. The scripts of bench/ report each result as a ratio to it.

# Each work's algorithm of openssl speed, and its goal.
works() {
    cat <<'END'
p256_sign    ecdsap256   ratio:1.0
p384_sign    ecdsap384   ratio:8
rsa2048_sign rsa2048     ratio:1.8
rsa3072_sign rsa3072     ratio:4
rsa4096_sign rsa4096     ratio:5
ecdh_p256    ecdhp256    ratio:1.0
aes_gcm_1k   aes-256-gcm ops:200000
create_p256  -           ops:2000
END
}
of_work() { works | awk -v name="$1" -v column="$2" '$1 == name { print $column }'; }

# speed NAME ARGUMENTS..: signatures, or blocks of 1 KiB, a second
speed() {
    local name=$1
    shift
    if [ "$name" = aes_gcm_1k ]; then
        openssl speed "$@" -bytes 1024 -evp aes-256-gcm 2>/dev/null | awk '/^AES-256-GCM/ { sub("k", "", $2); printf "%.0f\n", $2 * 1000 / 1024 }'
    else
        openssl speed "$@" "$(of_work "$name" 2)" 2>/dev/null | awk '/ bits ecdh/ { print $NF } / bits / && !/ecdh/ { print $(NF - 1) }'
    fi
}
raw_fdatasync() { "$BUILD/ringkeep-bench" fdatasync "$DIR" "$1"; }
# Of a process for each processor.
base_of() {
    if [ "$1" = create_p256 ]; then raw_fdatasync 1; else speed "$1" -multi "$(nproc)" -seconds "$SPEED_SECONDS"; fi
}
# Processor microseconds an operation, of one process: openssl counts its own, not the
# clock's, so that other load changes it little.
base_cpu_of() {
    [ "$1" != create_p256 ] || { echo 0; return; }
    awk -v rate="$(speed "$1" -seconds 1)" 'BEGIN { printf "%.2f", (rate > 0 ? 1e6 / rate : 0) }'
}

# Describes the machine. Includes the one-minute load average, because others may be using it, and the multi-buffer
# batch size of the core's workers.
machine() { printf '%s, %s processors at load %s, Debian %s, %s, multi-buffer batch size %s' "$(sed -n 's/^model name[^:]*: //p' /proc/cpuinfo | head -n 1)" "$(nproc)" "$(cut -d' ' -f1 /proc/loadavg)" "$(cat /etc/debian_version)" "$(openssl version | cut -d' ' -f1-2)" "$(member_field m1 lanes)"; }
