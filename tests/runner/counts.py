"""Counts of passed, failed and skipped tests, and how each kind of runner reports them."""

import json
import re
import xml.etree.ElementTree as xml
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path


@dataclass(frozen=True)
class Failure:
    name: str
    output: str
    test: str = ""  # the value of --run that repeats it; empty for the whole suite
    seed: str = ""


@dataclass
class Result:
    passed: int = 0
    failed: int = 0
    skipped: int = 0
    failures: list[Failure] = field(default_factory=list)

    def add(self, other: "Result") -> None:
        self.passed += other.passed
        self.failed += other.failed
        self.skipped += other.skipped
        self.failures += other.failures

    def line(self) -> str:
        return f"{self.passed} passed, {self.failed} failed, {self.skipped} skipped"


def failure(name: str, output: str, test: str = "") -> Result:
    return Result(failed=1, failures=[Failure(name, output, test)])


def _last_seed(*outputs: str) -> str:
    """The last seed in the first output that has one."""
    return next((seeds[-1] for output in outputs if (seeds := re.findall(r"KEELSON_SEED=(\d+)", output))), "")


def _gtest_failures(program: str, output: str) -> list[Failure]:
    """The cases of a failed GoogleTest binary that failed or did not end; without any, the binary itself."""
    before, *blocks = re.split(r"^(?=\[ RUN      \] )", output, flags=re.MULTILINE)
    found = []
    for block in blocks:
        case = block.split()[3]
        end = re.search(rf"\[ +(OK|FAILED|SKIPPED) +\] {re.escape(case)}\b.*", block)
        if end is None or end.group(1) == "FAILED":
            text = block[:end.end()] if end else block
            found.append(Failure(f"{program} {case}", text, f"{program}/{case}", _last_seed(text, before)))
        before += block
    return found or [Failure(program, output, program)]


def of_junit(path: Path) -> Result:
    """Cases of a ctest run: GoogleTest binaries count their own cases, anything else is one case."""
    result = Result()
    for case in xml.parse(path).getroot().iter("testcase"):
        output = case.findtext("system-out") or ""
        ends = re.findall(r"\[ +(OK|SKIPPED) +\] \S+ \(\d+ ms\)", output)
        result.add(Result(passed=ends.count("OK"), skipped=ends.count("SKIPPED")))
        ended_early = "[ RUN      ]" in output and not re.search(r"\[=+\] .* ran\.", output)
        if case.get("status") != "run" or case.find("failure") is not None or ended_early:
            failures = _gtest_failures(case.get("name", ""), output)
            result.add(Result(failed=len(failures), failures=failures))
        elif "[==========]" not in output:
            result.passed += 1
    return result


def of_go_json(lines: Iterable[str], status: int, depth: int = 0) -> Result:
    """Cases of `go test -json`: every test and subtest without children counts once.

    With a pattern that chooses subtests `depth` levels down, a parent that passes without any does not count.
    """
    verdicts, outputs, other = dict[str, str](), dict[str, str](), ""
    for line in lines:
        try:
            event = json.loads(line)
        except ValueError:
            other += line + "\n"
            continue
        action, test = event.get("Action"), event.get("Test")
        if test is None:
            other += event.get("Output", "")
        elif action == "output":
            outputs[test] = outputs.get(test, "") + event.get("Output", "")
        elif action in ("pass", "fail", "skip"):
            verdicts[test] = action
    parents = {test[:slash.start()] for test in verdicts for slash in re.finditer("/", test)}
    leaves = [verdict for test, verdict in verdicts.items()
              if test not in parents and (verdict != "pass" or test.count("/") >= depth)]
    result = Result(leaves.count("pass"), leaves.count("fail"), leaves.count("skip"))
    # A subtest may depend on its siblings, so the whole top-level test is repeated.
    failed = dict[str, str]()
    for test, output in outputs.items():
        if verdicts.get(test) == "fail" or (test not in verdicts and "\npanic: " in "\n" + output):
            top = test.split("/")[0]
            failed[top] = failed.get(top, "") + output
    result.failures = [Failure(top, output, f"^{top}$", _last_seed(output)) for top, output in failed.items()]
    if status and not failed:  # did not build, or ended without a verdict
        result.failures = [Failure("go test", other)]
    result.failed = max(result.failed, len(result.failures))
    return result
