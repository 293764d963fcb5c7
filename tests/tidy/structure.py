"""Rules on the tree as a whole, as functions from what the tree holds to a set of complaints."""

import collections
import posixpath
import re

import rules

CLASS_LINES = 800

# A class that begins here, or a member function of one, at the left margin.
_OF_CLASS = re.compile(r"^(?:(?:class|struct) (?:ABSL_\w+ )?(\w+)(?![^{]*;)|(?!using|namespace|return|//|#)[^({;=]*?\b(?!std\b)(\w+)::~?\w+\()")


def headless(names):
    """Sources without a header of their own name beside them."""
    headers = {n for n in names if n.endswith(".h")}
    return [n for n in names if n.endswith(".cc") and n[:-3] + ".h" not in headers]


def unused_headers(texts, include):
    """Headers that nothing includes; `texts` is path -> text, `include` the pattern of an #include."""
    included = {own for text in texts.values() for own, _ in include.findall(text) if own}
    return {n for n in texts if n.endswith(".h")} - included


def large_classes(texts):
    """Classes whose declaration and definitions, over all files of their folder, are too many lines.
    As for files, comments and checks do not count."""
    lines = collections.Counter()
    for path, text in texts.items():
        owner = None
        for line in rules.code_lines(text + "\n"):
            start = None if owner else _OF_CLASS.match(line)
            if start:
                owner = posixpath.dirname(path), start.group(1) or start.group(2)
            if owner:
                lines[owner] += 1
            if line.startswith("}") or (start and line.endswith("}")):
                owner = None
    return [f"{folder}: {name} has {count} lines, the limit is {CLASS_LINES}"
            for (folder, name), count in lines.items() if count > CLASS_LINES]


def folder_map(page, folders, tracked):
    """Folders with sources which the page's table lacks, and rows without a folder. A row names sub-folders as `x/`."""
    listed = set()
    for folder, text in re.findall(r"^\| `([a-z/_0-9]+)`(.*)", page, re.MULTILINE):
        listed |= {folder, *(f"{folder}/{name}" for name in re.findall(r"`(\w+)/`", text))}
    return (folders - listed) | {f for f in listed if not any(t.startswith(f + "/") for t in tracked)}


def matrix(protos, page):
    """Methods of the contract without a row of the matrix, and rows without a method."""
    rpcs = set()
    for text in protos:
        package = re.search(r"^package ([\w.]+);", text, re.MULTILINE).group(1)
        for service, body in re.findall(r"^service (\w+) \{(.*?)^\}", text, re.MULTILINE | re.DOTALL):
            rpcs |= {f"{package}.{service}/{m}" for m in re.findall(r"rpc (\w+)", body)}
    rows = set(re.findall(r"^\| ([\w.]+/\w+) \|", page, re.MULTILINE))
    return {r for r in rpcs if not r.startswith("grpc.testing")} ^ rows


def suites(table, page):
    """Suites of the runner that the page on testing does not list, and the other way round."""
    names = set(re.findall(r'Suite\("([\w-]+)"', table))
    return names ^ set(re.findall(r"^\| `([\w-]+)` \|", page, re.MULTILINE))
