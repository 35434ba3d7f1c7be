"""MkDocs hooks that build the site from pages that are written to be read in the repository.

The navigation comes from the index. Linked pages outside of docs/ join the site below source/. A link to
any other file of the repository becomes its path.
"""

import logging
import posixpath
import re
from pathlib import Path

from mkdocs.structure.files import File, InclusionLevel

REPOSITORY = Path(__file__).resolve().parents[2]
RELATIVE_LINK = re.compile(
    r"\[(?P<text>(?:[^\[\]]|\[[^\]]*\])*)\]\((?P<path>[^):#\s]+)(?P<anchor>#[^)\s]*)?\)"
)
# The first line of a step in a guide, which names its machine.
STEP = re.compile(r"^```sh (?P<machine>\w+)(?: repeat)?$", re.MULTILINE)
log = logging.getLogger("mkdocs.hooks")


def on_config(config):
    """Makes a section of each heading in the index, and an entry of each table row."""
    config.nav = [{"Overview": "README.md"}]
    entries = []
    for line in (REPOSITORY / "docs/README.md").read_text().splitlines():
        if line.startswith("## "):
            entries = []
            config.nav.append({line.removeprefix("## "): entries})
        elif line.startswith("| [") and (link := RELATIVE_LINK.search(line)):
            entries.append({link["text"]: site_path(target(link, "README.md"))})


def on_files(files, config):
    """Adds the linked pages outside of docs/, and those that they link to."""
    unread = list(files.documentation_pages())
    while unread:
        page = unread.pop()
        for link in RELATIVE_LINK.finditer(page.content_string):
            path = target(link, page.src_uri)
            is_page = path.endswith(".md") and (REPOSITORY / path).is_file()
            if is_page and site_path(path) not in files.src_uris:
                added = File.generated(
                    config,
                    site_path(path),
                    abs_src_path=str(REPOSITORY / path),
                    inclusion=InclusionLevel.NOT_IN_NAV,
                )
                files.append(added)
                unread.append(added)


def on_page_markdown(markdown, page, config, files):
    """Rewrites the links and steps of a page, and keeps pages for developers out of the search."""
    uri = page.file.src_uri
    if uri.startswith(("adr/", "source/")) and uri != "source/SECURITY.md":
        page.meta["search"] = {"exclude": True}
    elif uri in ("reference/commands.md", "reference/problems.md"):
        # Their hundreds of short sections would hide the page that explains a topic.
        page.meta["search"] = {"boost": 0.3}

    def rewrite(link):
        path = target(link, uri)
        if site_path(path) in files.src_uris:
            relative = posixpath.relpath(site_path(path), posixpath.dirname(uri) or ".")
            return f"[{link['text']}]({relative}{link['anchor'] or ''})"
        if not (REPOSITORY / path).exists():
            log.warning("%s links to %s, which does not exist", uri, path)
        if link["text"].strip("`/") in path:
            return f"`{path}`"
        return f"{link['text']} (`{path}`)"

    markdown = STEP.sub(r'```sh title="On \g<machine>"', markdown)
    return RELATIVE_LINK.sub(rewrite, markdown)


def on_page_content(html, page, config, files):
    """Unescapes `|` in the code of table cells, as GitHub does."""
    return re.sub(r"<td.*?</td>", lambda cell: cell[0].replace("\\|", "|"), html)


def target(link, uri):
    """The repository path that a link on the site's page `uri` names; for a folder, its README if it has one."""
    page = uri.removeprefix("source/") if uri.startswith("source/") else f"docs/{uri}"
    path = posixpath.normpath(posixpath.join(posixpath.dirname(page), link["path"]))
    if (REPOSITORY / path / "README.md").is_file():
        return posixpath.normpath(f"{path}/README.md")
    return path


def site_path(path):
    """Where the site has a file of the repository."""
    return path.removeprefix("docs/") if path.startswith("docs/") else f"source/{path}"
