"""Checks that the docs refer only to pages, headings, source files and log messages that exist."""

import posixpath
import re
from collections.abc import Iterable

_SOURCE_PATH = re.compile(r"`((?:api|backends|cli|raft|shim|tests|compat|deploy|docs)/[a-z0-9_/.]+)`")
_BUILT = ("compat/bin",)


def _prose(text: str) -> str:
    return re.sub(r"```.*?```", "", text, flags=re.DOTALL)


def _anchors(text: str) -> set[str]:
    headings = re.findall(r"^#+ (.*)", _prose(text), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def broken_references(pages: dict[str, str], tracked: Iterable[str]) -> list[str]:
    """Relative links and quoted source paths that lead nowhere. A path may leave out `.h` or `.cc`."""
    known = {name.rsplit("/", depth)[0] for name in tracked for depth in range(name.count("/") + 1)}
    found = []
    for name, text in pages.items():
        for path, anchor in re.findall(r"\]\(([^):#]*)(?:#([^)]*))?\)", _prose(text)):
            target = posixpath.normpath(posixpath.join(posixpath.dirname(name), path)) if path else name
            if target not in known or (anchor and anchor not in _anchors(pages.get(target, ""))):
                found.append(f"{name}: {path}#{anchor}")
        for path in _SOURCE_PATH.findall(text):
            if not path.startswith(_BUILT) and not known & {path.rstrip("/"), path + ".h", path + ".cc"}:
                found.append(f"{name}: {path}")
    return found


def unknown_messages(page: str, sources: Iterable[str]) -> list[str]:
    """The quoted messages that open the page's table rows and appear in no source."""
    code = re.sub(r'"\s*\n\s*"', "", "\n".join(sources)).replace('\\"', '"')
    return [message for message in re.findall(r"^\| `([^`]+)`", page, re.MULTILINE) if message not in code]
