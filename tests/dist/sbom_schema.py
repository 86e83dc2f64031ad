#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""sbom_schema.py DIRECTORY SBOM: validates the SBOM against CycloneDX's JSON schema, which is somewhere below DIRECTORY."""
import json
import sys
from pathlib import Path

import jsonschema  # type: ignore


def main() -> None:
    sbom = json.loads(Path(sys.argv[2]).read_bytes())
    [path] = Path(sys.argv[1]).rglob(f"bom-{sbom['specVersion']}.*schema.json")
    schema = json.loads(path.read_bytes())

    def neighbor(address: str) -> object:
        """The schema refers to others by their web addresses, and they are stored beside it."""
        return json.loads(path.with_name(address.rpartition("/")[2]).read_bytes())

    resolver = jsonschema.RefResolver.from_schema(schema, handlers={"http": neighbor, "https": neighbor})
    errors = [error.message for error in jsonschema.Draft7Validator(schema, resolver=resolver).iter_errors(sbom)]
    if errors:
        sys.exit("\n".join(errors))


if __name__ == "__main__":
    main()
