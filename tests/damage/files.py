# SPDX-License-Identifier: Apache-2.0
"""Every file that a member stores, and the trials that `make damage` generates from them."""
from dataclasses import dataclass
from fnmatch import fnmatch
from pathlib import Path

HEAD = 65536  # a file with data has some within these bytes


def content(path, size=-1):
    """A running member renames and removes segments and snapshots, which then count as empty."""
    try:
        with open(path, "rb") as file:
            return file.read(size)
    except FileNotFoundError:
        return b""


@dataclass(frozen=True)
class File:
    name: str
    pattern: str
    places: int = 1  # how often each kind of damage is tried, at another place each time
    local: bool = False  # no other member holds it, so the member may stop and name a remedy
    after_repair: bool = False  # it exists only once the member has repaired its store

    def paths(self, directory):
        """Leaves out files that hold only zeros, such as the segments that libraft prepares."""
        return [path for path in sorted(Path(directory).glob(self.pattern)) if content(path, HEAD).strip(b"\0")]


FILES = [
    File("store_data", "store/[0-9]*/data.mdb", places=3),
    File("store_lock", "store/[0-9]*/lock.mdb"),
    File("store_current", "store/CURRENT"),
    File("store_last_damage", "store/LAST_DAMAGE", after_repair=True),
    File("store_repairs", "store/REPAIRS", after_repair=True),
    File("store_identity", "store/identity"),
    File("raft_identity", "raft/identity"),
    File("raft_open_segment", "raft/open-*"),
    File("raft_closed_segment", "raft/[0-9]*-*[0-9]"),
    File("raft_vote", "raft/metadata[12]"),
    File("raft_snapshot", "raft/snapshot-*[0-9]"),
    File("raft_snapshot_meta", "raft/snapshot-*.meta"),
    File("raft_past", "raft/past"),
    File("raft_smk_ids", "raft/smk-ids"),
    File("tls_ca", "tls/ca.crt"),
    File("tls_confirmed", "tls/confirmed"),
    File("tls_grace", "tls/grace"),
    File("tls_key_grace", "tls/key-grace"),
    File("tls_member_certificate", "tls/member.crt"),
    File("tls_member_key", "tls/member.key"),
    File("tls_member_spare_key", "tls/member-spare.key"),
    File("tls_server_certificate", "tls/server*.crt"),
    File("tls_server_key", "tls/server.key"),
    File("core_state", "core/state.[01]"),
    File("core_mtk", "core/mtk", local=True),
    File("core_audit", "core/audit"),
    File("audit_export", "audit/*.log"),
    File("backup", "backup/*.rkbackup"),
]
# What a member's directory holds besides its data: the operator's configuration, logs, and what repairs set aside.
NOT_DATA = ["ringkeepd.conf", "run.*", "*.log", "ctl/*", "*damaged*", "store/SUSPECT", "raft/repairing/*", "core/core.hold", "core/*.lock",
            "tls/uses"]  # only a stopped member has it, and no member needs it

DAMAGES = ["flipped_bit", "zeroed_page", "truncation", "deletion", "older_copy"]
# These strike a whole disk, so they apply to each directory of FILES on a disk of its own, and to all on one disk.
DISK_FAULTS = ["stall", "full"]
DISKS = sorted({file.pattern.split("/")[0] for file in FILES}) + ["all"]
ROLES, MOMENTS = ["follower", "leader"], ["running", "stopped"]


def unknown_files(directory):
    names = [str(path.relative_to(directory)) for path in Path(directory).rglob("*") if path.is_file()]
    return [name for name in names if not any(fnmatch(name, pattern) for pattern in [f.pattern for f in FILES] + NOT_DATA)]


def trials():
    """Returns the names of all trials: SUBJECT/FAULT/ROLE/MOMENT/PLACE. One cluster runs those of a subject."""
    subjects = [(file.name, DAMAGES, file.places) for file in FILES] + [(f"disk_{disk}", DISK_FAULTS, 1) for disk in DISKS]
    return [f"{subject}/{fault}/{role}/{moment}/{place}" for subject, faults, places in subjects
            for place in range(1, places + 1) for fault in faults for role in ROLES for moment in MOMENTS]


if __name__ == "__main__":
    print(*trials(), sep="\n")
