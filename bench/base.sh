# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Measures the machine's baseline performance. The scripts of bench/ report each result as a ratio to it.

# Each workload's algorithm in openssl speed, and the line and field of its rate in the output of -mr.
# RSA decryption is compared with the private-key operation, the only figure that OpenSSL 3.0 has.
work_table() {
    cat <<'END'
p256_sign       ecdsap256   +F4  4
p256_recorded   ecdsap256   +F4  4
p256_verify     ecdsap256   +F4  5
p384_sign       ecdsap384   +F4  4
ed25519_sign    ed25519     +F6  5
mldsa65_sign    ML-DSA-65   +F10 4
rsa2048_sign    rsa2048     +F2  4
rsa2048_decrypt rsa2048     +F2  4
rsa3072_sign    rsa3072     +F2  4
rsa4096_sign    rsa4096     +F2  4
ecdh_p256       ecdhp256    +F5  4
aes_gcm_1k      aes-256-gcm
create_p256     -
END
}
of_work() { work_table | awk -v name="$1" -v column="$2" '$1 == name { print $column }'; }
# Prints the workloads that this machine's OpenSSL supports.
works() {
    if [[ $(openssl list -signature-algorithms) == *ML-DSA-65* ]]; then
        work_table
    else
        echo "skip mldsa65_sign: ML-DSA requires OpenSSL 3.5 (Debian 13)" >&2
        work_table | grep -v '^mldsa65_sign '
    fi
}

# speed NAME ARGUMENTS..: prints the operations, or 1 KiB blocks, per second that openssl speed measures.
speed() {
    local name=$1
    shift
    if [ "$name" = aes_gcm_1k ]; then
        openssl speed "$@" -bytes 1024 -evp aes-256-gcm 2>/dev/null | awk '/^AES-256-GCM/ { sub("k", "", $2); printf "%.0f\n", $2 * 1000 / 1024 }'
    else
        openssl speed -mr "$@" "$(of_work "$name" 2)" 2>/dev/null |
            awk -F: -v line="$(of_work "$name" 3)" -v field="$(of_work "$name" 4)" '$1 == line { print $field }'
    fi
}
raw_fdatasync() { "$BUILD/ringkeep-bench" fdatasync "$DIR" "$1"; }
# Prints a workload's baseline rate: openssl speed on all processors, or the fdatasync rate for key creation.
base_of() {
    if [ "$1" = create_p256 ]; then raw_fdatasync 1; else speed "$1" -multi "$(nproc)" -seconds "$SPEED_SECONDS"; fi
}
# Prints the baseline's CPU microseconds per operation, in one process. openssl measures CPU time rather than wall
# time, so other load has little effect.
base_cpu_of() {
    [ "$1" != create_p256 ] || { echo 0; return; }
    awk -v rate="$(speed "$1" -seconds 1)" 'BEGIN { printf "%.2f", (rate > 0 ? 1e6 / rate : 0) }'
}

# Describes the machine. Includes the one-minute load average, because others may be using it, and the multi-buffer
# batch size of the core's workers.
machine() { printf '%s, %s processors at load %s, Debian %s, %s, multi-buffer batch size %s' "$(sed -n 's/^model name[^:]*: //p' /proc/cpuinfo | head -n 1)" "$(nproc)" "$(cut -d' ' -f1 /proc/loadavg)" "$(cat /etc/debian_version)" "$(openssl version | cut -d' ' -f1-2)" "$(member_field m1 lanes)"; }
