"""Tests that the .deb and the archive have the manual, with every page and section that a message names.

Run it with `python3 tests/packages/manual.py`. The packages are real, except for their binary.
"""

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]
DOCUMENTS = "usr/share/doc/router-hosts"
SOURCES = [
    "crates/*/src/**/*.rs",
    "crates/*/*/src/**/*.rs",
    "crates/resolvers/resolver-control/receiver/*",
    "crates/web/page/**/*.js",
    "proto/**/*.proto",
    "deploy/**/*",
    "dist/**/*",
]
MENTION = re.compile(r"(docs/[a-z0-9/-]+\.md|docs/README\.md)(?:, ([A-Z][\w -]+))?")
STAND_IN = '#!/bin/sh\n[ "$1" != man ] || { mkdir -p "$2" && echo page >"$2/router-hosts.1"; }\n'


def main():
    named = sorted(set(mentions()))
    assert len(named) > 30, f"only {len(named)} mentions were found"
    pages = [page.relative_to(REPOSITORY) for page in REPOSITORY.glob("docs/**/*.md")]

    failures = []
    with tempfile.TemporaryDirectory() as work:
        for package, root in unpacked_packages(Path(work)).items():
            folder = root / DOCUMENTS
            failures += [f"{package} lacks {page}" for page in pages if not (folder / page).is_file()]
            for path in folder.rglob("*.md"):
                if "\n<!-- not run" in path.read_text():
                    failures.append(f"{path.name} in {package} has a comment for the tests")
            for source, page, section in named:
                if not (folder / page).is_file():
                    failures.append(f"{source} names {page}, which {package} lacks")
                elif section and f"# {section}\n" not in (folder / page).read_text():
                    failures.append(f"{source} names `{section}`, which {page} in {package} lacks")
    if failures:
        sys.exit("\n".join(failures))
    print(f"both packages have {len(pages)} pages, and the targets of {len(named)} mentions")


def mentions():
    """Yields the file, the page and the section (or "") of each mention of the manual."""
    for pattern in SOURCES:
        for path in REPOSITORY.glob(pattern):
            if not path.is_file():
                continue
            # A backslash continues a string on the next line.
            text = re.sub(r"\\\n\s*", "", path.read_text(errors="replace"))
            for page, section in MENTION.findall(text):
                yield path.relative_to(REPOSITORY), page, section


def unpacked_packages(work):
    """Builds both packages, and returns the root of the files that each installs."""
    binary = work / "router-hosts"
    binary.write_text(STAND_IN)
    binary.chmod(0o755)
    environment = os.environ | {"VERSION": "1.0.0", "SOURCE_DATE_EPOCH": "0", "DEB_COMPRESSION": "none"}
    for command in (
        [REPOSITORY / "dist/pack.sh", binary, "amd64", work, "deb", "tar.gz"],
        ["dpkg-deb", "--extract", "router-hosts_1.0.0_amd64.deb", "deb"],
        ["tar", "--strip-components=1", "-xzf", "router-hosts-1.0.0-linux-amd64.tar.gz"],
    ):
        subprocess.run(command, cwd=work, env=environment, check=True)
    return {"the .deb": work / "deb", "the archive": work / "files"}


if __name__ == "__main__":
    main()
