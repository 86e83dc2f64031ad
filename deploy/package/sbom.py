#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Prints the SBOM of one package or archive as CycloneDX JSON. Run it in the source tree, with SOURCE_DATE_EPOCH set.

Standard input is a table in the form of LIBRARIES.txt (deploy/package/libraries.sh). The components are Debian's source
packages, because security advisories name those.
"""
import argparse
import fnmatch
import functools
import json
import os
import platform
import re
import subprocess
import sys
import time
import uuid
from pathlib import Path
from typing import NamedTuple
from urllib.parse import quote

LICENSES = Path(__file__).with_name("licenses.txt")
BORROWED_ROWS = ("build/borrowed/*/packages/rows", "build/sysroot/windows/*/rows")
SOURCE_FORMAT = "${source:Package} ${source:Version}"
# No linker map shows what a program loads with dlopen if it is installed.
LOADED_BY = {"ringkeep-hsm": "libsodium", "ringkeep-gateway": "libcurl"}
Json = dict[str, object]


class Row(NamedTuple):
    file: str
    linkage: str
    library: str
    package: str
    version: str


class Source(NamedTuple):
    name: str
    version: str
    vendor: str
    release: str


def output_of(*command: str) -> list[str]:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout.split()


def borrowed_source(package: str, version: str) -> Source | None:
    for rows in sorted(path for pattern in BORROWED_ROWS for path in Path().glob(pattern)):
        for line in rows.read_text().splitlines():
            _, release, name, listed, architecture = line.split()[:5]
            if (name, listed) != (package, version):
                continue
            if architecture != "source":
                deb = rows.with_name(f"{package}_{version.split(':')[-1]}_{architecture}.deb")
                name, listed = output_of("dpkg-deb", "--show", "--showformat", SOURCE_FORMAT, str(deb))
            return Source(name, listed, "debian", release)
    return None


def build_system() -> tuple[str, str]:
    """Returns the vendor and the release."""
    system = platform.freedesktop_os_release()
    return system["ID"], system.get("VERSION_ID") or system.get("VERSION_CODENAME") or "unstable"


@functools.cache
def installed_sources() -> dict[tuple[str, str], Source]:
    vendor, release = build_system()
    listing = subprocess.run(["dpkg-query", "-W", "-f", "${Package} ${Version} " + SOURCE_FORMAT + "\n"],
                             check=True, stdout=subprocess.PIPE, text=True).stdout
    return {(words[0], words[1]): Source(words[2], words[3], vendor, release)
            for words in map(str.split, listing.splitlines()) if len(words) == 4}


@functools.cache
def source_of(package: str, version: str) -> Source:
    source = borrowed_source(package, version) or installed_sources().get((package, version))
    if not source:
        sys.exit(f"error: cannot write the SBOM: {package} {version} is neither installed nor in build/borrowed")
    return source


def name_and_license(source: Source) -> tuple[str, str]:
    for line in LICENSES.read_text().splitlines():
        if line and not line.startswith("#"):
            pattern, name, expression = line.split(maxsplit=2)
            if fnmatch.fnmatchcase(source.name, pattern):
                return name, expression
    sys.exit(f"error: cannot write the SBOM: add the license of {source.name} to deploy/package/licenses.txt")


def licenses(expression: str) -> list[Json]:
    return [{"expression": expression} if " " in expression else {"license": {"id": expression}}]


def purl(kind: str, name: str, version: str, qualifiers: str = "") -> str:
    return f"pkg:{kind}/{quote(name)}@{quote(version, safe=':')}{qualifiers}"


def linked_component(source: Source, linkage: str, rows: list[Row]) -> Json:
    reference = f"{linkage}:{source.name}@{source.version}"
    properties = [("linkage", linkage)]
    properties += sorted({("library", f"{row.library} of {row.package} {row.version}") for row in rows})
    properties += sorted({("used-by", row.file) for row in rows})
    component: Json = {
        "bom-ref": reference, "type": "library", "name": source.name, "version": source.version, "scope": "required",
        "purl": purl(f"deb/{source.vendor}", source.name, source.version, f"?arch=source&distro={source.vendor}-{source.release}"),
        "properties": [{"name": f"ringkeep:{name}", "value": value} for name, value in properties],
    }
    if linkage == "system":
        component["description"] = "Not included. The system supplies it, and this is the version that the build linked against."
        return component
    name, expression = name_and_license(source)
    component["licenses"] = licenses(expression)
    if name != "-":
        # The binary package has the library's own version, even if the source package has that of another project.
        version = re.split(r"[-+~]", rows[0].version.split(":")[-1])[0]
        component["components"] = [{"bom-ref": f"{reference}/{name}", "type": "library", "name": name, "version": version,
                                    "purl": purl("generic", name, version), "licenses": licenses(expression)}]
    return component


def unlinked_component(name: str, scope: str) -> Json:
    return {"bom-ref": f"runtime:{name}", "type": "library", "name": name, "scope": scope,
            "description": "Not included. The system supplies it at run time.",
            "properties": [{"name": "ringkeep:linkage", "value": "runtime"}]}


def system_component() -> Json:
    """Scanners such as Trivy match Debian packages only if the SBOM names an operating system."""
    vendor, release = build_system()
    return {"bom-ref": "operating-system", "type": "operating-system", "name": vendor, "version": release, "scope": "excluded",
            "description": "Not included. This is the system on which the product was built.",
            "properties": [{"name": "ringkeep:linkage", "value": "build"}]}


def document(name: str, version: str, identifier: str, components: list[Json], epoch: int) -> Json:
    content: Json = {
        "metadata": {
            "timestamp": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(epoch)),
            "authors": [{"name": "Ringkeep authors"}],
            "component": {"bom-ref": name, "type": "application", "name": name, "version": version, "purl": identifier,
                          "licenses": licenses("Apache-2.0")},
        },
        "components": components,
        "dependencies": [{"ref": name, "dependsOn": [component["bom-ref"] for component in components]}],
    }
    serial = uuid.uuid5(uuid.NAMESPACE_URL, json.dumps(content))
    return {"bomFormat": "CycloneDX", "specVersion": "1.5", "serialNumber": serial.urn, "version": 1, **content}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("name")
    parser.add_argument("version")
    parser.add_argument("--deb", metavar="ARCHITECTURE", help="describe a Debian package instead of an archive")
    parser.add_argument("--requires", nargs="*", default=[], metavar="NAME", help="what it needs besides the linked libraries")
    parser.add_argument("--substvars", type=Path, help="append the variable sbom:Static-Built-Using to this file")
    options = parser.parse_args()
    epoch = os.environ.get("SOURCE_DATE_EPOCH", "")
    if not epoch.isdecimal():
        parser.error("SOURCE_DATE_EPOCH must be a number of seconds")

    rows = [Row(*line.split()) for line in sys.stdin if not line.startswith("FILE ")]
    groups: dict[tuple[Source, str], list[Row]] = {}
    for row in sorted(rows):
        groups.setdefault((source_of(row.package, row.version), row.linkage), []).append(row)
    components = [linked_component(*key, groups[key]) for key in sorted(groups)]
    components += [unlinked_component(name, "required") for name in sorted(set(options.requires))]
    components += [unlinked_component(name, "optional") for file, name in LOADED_BY.items() if any(row.file == file for row in rows)]
    components.append(system_component())

    identifier = purl("generic", options.name, options.version)
    if options.deb:
        identifier = purl("deb/ringkeep", options.name, options.version, f"?arch={options.deb}")
    print(json.dumps(document(options.name, options.version, identifier, components, int(epoch)), indent=2))
    if options.substvars:
        contained = sorted({f"{source.name} (= {source.version})" for source, linkage in groups if linkage != "system"})
        with options.substvars.open("a") as file:
            print("sbom:Static-Built-Using=" + ", ".join(contained), file=file)


if __name__ == "__main__":
    main()
