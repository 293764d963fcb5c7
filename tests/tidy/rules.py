"""Style rules as functions from (path, text) to a list of complaints. Each has a self-test."""

import io
import re
import tokenize

COLUMNS = 100
FUNCTION_LINES = 70
SOURCE_LINES = 500
HEADER_LINES = 250

# Pattern, what to do instead, folders that may.
BANNED = [
    (r"\b\w+_clock::now|\bclock_gettime\(|\bgettimeofday\(|(?<![\w.>])time\((?:nullptr|NULL|0|&\w+)\)", "base::Clock",
     ("shim/os/", "tests/")),
    (r"\bstd::random_device|\brand\(|\bsrand\(", "base::Random", ("shim/os/", "tests/")),
    (r"\bsleep_for\(|\busleep\(", "a timer or a condition", ("shim/os/", "tests/")),
    (r"(?<![\w_])assert\(", "KEELSON_CHECK", ()),
    (r"\bstd::(?:cout|cerr|clog)\b|\b(?:stdout|stderr)\b|\bprintf\(|(?:std)?::(?:puts|putchar|perror)\(", "base::Logger",
     ("cli/commands/", "cli/manual/", "shim/main/", "tests/", "api/base/check.cc")),
    (r"\bgetenv\(", "shim/config", ("cli/commands/", "shim/config/", "shim/os/", "shim/main/", "tests/")),
    (r"\bstd::regex\b", "a hand-written parser: regex recursion can overflow", ("tests/",)),
    (r"\btransport::Method\b(?: \w+)?[;{]", "rpc::add_unary or rpc::add_stream, which apply the permission table",
     ("shim/rpc/unary.cc", "shim/rpc/request_gate.cc", "tests/")),
]


def strip_strings_and_comments(text):
    """The same lines with the content of strings, characters and comments blanked."""
    out, i, state = [], 0, None
    while i < len(text):
        two = text[i:i + 2]
        c = text[i]
        if state is None:
            if two == "//":
                state = "line"
            elif two == "/*":
                state = "block"
            elif c == 'R' and text[i:i + 2] == 'R"':
                end = text.find("(", i)
                delimiter = ")" + text[i + 2:end] + '"'
                close = text.find(delimiter, end)
                close = len(text) if close < 0 else close + len(delimiter)
                out.append("".join(ch if ch == "\n" else " " for ch in text[i:close]))
                i = close
                continue
            elif c == '"' or (c == "'" and not (i and text[i - 1].isalnum())):
                state = c
                out.append(" ")
                i += 1
                continue
            else:
                out.append(c)
                i += 1
                continue
        if state in ('"', "'"):
            if c == "\\":
                out.append("  ")
                i += 2
                continue
            if c == state or c == "\n":
                state = None
            out.append("\n" if c == "\n" else " ")
        elif state == "line":
            if c == "\n":
                state = None
            out.append("\n" if c == "\n" else " ")
        else:
            if two == "*/":
                state = None
                out.append("  ")
                i += 2
                continue
            out.append("\n" if c == "\n" else " ")
        i += 1
    return "".join(out)


def long_lines(path, text):
    return [f"{path}:{n}: {len(line)} columns" for n, line in enumerate(text.split("\n"), 1)
            if len(line) > COLUMNS]


def long_file(path, text):
    limit = HEADER_LINES if path.endswith(".h") else SOURCE_LINES
    lines = counted_lines(path, text)
    return [f"{path}: {lines} lines without comments and checks, the limit is {limit}"] if lines > limit else []


def counted_lines(path, text):
    """The lines that count towards a file's limit: all but those that hold only comments and checks.
    A limit that counted those would make an explanation or a check the first thing to go."""
    if path.endswith(".py"):
        return text.count("\n") - _python_comment_lines(text)
    return len(code_lines(text))


def code_lines(text):
    """The lines of C++ or Go, without those that hold only comments and checks."""
    rest = _TOKEN.sub(_without_comment, text)
    rest = _without_checks(rest)
    lines = zip(text.split("\n")[:-1], rest.split("\n"))
    return [line for line, left in lines if left.strip() or not line.strip()]


# The comments and literals of C++ and Go. A quote after a digit separates thousands.
_TOKEN = re.compile(r"""(?P<comment>//[^\n]*|/\*.*?\*/)
                        |R"(?P<delimiter>\w*)\(.*?\)(?P=delimiter)"
                        |`[^`]*`
                        |"(?:\\.|[^"\\\n])*"
                        |(?<!\w)'(?:\\.|[^'\\\n])*'""", re.DOTALL | re.VERBOSE)
_CHECK = re.compile(r"^[ \t]*KEELSON_CHECK\(", re.MULTILINE)


def _without_comment(token):
    """Blanks a comment. Masks a literal, whose content must not pass for a comment or a check."""
    return re.sub(r"[^\n]", " " if token.group("comment") else "x", token.group(0))


def _without_checks(code):
    """Blanks each KEELSON_CHECK statement that begins a line. `code` has no comments or literals."""
    out = list(code)
    for check in _CHECK.finditer(code):
        end, depth = check.end(), 1
        while depth > 0 and end < len(code):
            depth += {"(": 1, ")": -1}.get(code[end], 0)
            end += 1
        if code.startswith(";", end):
            out[check.start():end + 1] = re.sub(r"[^\n]", " ", code[check.start():end + 1])
    return "".join(out)


def _python_comment_lines(text):
    tokens = tokenize.generate_tokens(io.StringIO(text).readline)
    return sum(1 for token in tokens if token.type == tokenize.COMMENT and token.line.lstrip().startswith("#"))


def long_functions(path, text):
    """Functions by shape: an unindented line group ending in `{` up to the `}` in column 0, and
    member functions in a class by brace depth."""
    found, code = [], strip_strings_and_comments(text).split("\n")
    depth, opened = 0, []
    for number, line in enumerate(code, 1):
        for c in line:
            if c == "{":
                opened.append((number, _opens_function(code, number)))
                depth += 1
            elif c == "}" and opened:
                start, function = opened.pop()
                depth -= 1
                if function and number - start + 1 > FUNCTION_LINES:
                    found.append(f"{path}:{start}: function of {number - start + 1} lines")
    return found


_NOT_FUNCTIONS = re.compile(r"\b(namespace|class|struct|enum|union|if|for|while|switch|do|else|try|catch|extern)\b")


def _opens_function(code, number):
    head = code[number - 1]
    back = number - 2
    while back >= 0 and number - back < 8 and not re.search(r"[;{}]\s*$", code[back]) and code[back].strip():
        head = code[back] + " " + head
        back -= 1
    before = head[:head.rfind("{")] if "{" in head else head
    if "=" in before.split("(")[0] or "(" not in before:
        return False
    return not _NOT_FUNCTIONS.search(before.split("(")[0])


def banned_calls(path, text):
    code, found = strip_strings_and_comments(text), []
    for pattern, instead, allowed in BANNED:
        if path.startswith(tuple(allowed)) and allowed:
            continue
        for match in re.finditer(pattern, code):
            line = code.count("\n", 0, match.start()) + 1
            found.append(f"{path}:{line}: {match.group(0)}: use {instead}")
    return found


def leftovers(path, text):
    words = r"\b(?:TODO|FIXME|XXX|GTEST_SKIP)\b|\bDISABLED_|\.Skip(?:f|Now)?\(|\b(?:pytest|mark|unittest)\.skip|\.skipTest\("
    return [f"{path}:{text.count(chr(10), 0, m.start()) + 1}: {m.group(0)}"
            for m in re.finditer(words, text)]


def block_comments(path, text):
    in_code = strip_strings_and_comments(text.replace("/*", "\x01"))
    return [f"{path}: block comment; use //"] if "\x01" in in_code and _is_comment(text) else []


def _is_comment(text):
    return re.search(r"^\s*/\*(?! in| out|[a-z_]+=? ?\*/)", text, re.MULTILINE) is not None


def purpose(path, text):
    """What a file is for stands on its first line: of a header, and of a source that has none of its own."""
    first = text.lstrip().split("\n", 1)[0]
    return [] if first.startswith("//") else [f"{path}: opens without a sentence on its purpose"]


# Package hosts, in two halves: this file is not to name them either.
HOSTS = [("proxy", "golang"), ("registry", "npmjs"), ("deb", "debian"), ("pypi", "org")]
TOP_DIRECTORIES = ["work", "root", r"home/\w+"]


def machine_paths(path, text):
    hosts = "|".join(rf"{left}\.{right}" for left, right in HOSTS)
    directories = "|".join(TOP_DIRECTORIES)
    pattern = rf"(/(?:{directories})/|\.\./shared|{hosts})"
    return [f"{path}: names {m.group(0)}" for m in re.finditer(pattern, text)]


def one_title(path, text):
    fenced = re.sub(r"```.*?```", "", text, flags=re.DOTALL)
    titles = re.findall(r"^# ", fenced, re.MULTILINE)
    return [] if len(titles) == 1 else [f"{path}: {len(titles)} titles"]
