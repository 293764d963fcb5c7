"""Collects the sanitizers' reports, so that one fails the suite even if no test sees its process end."""

import re
import shutil
import tempfile
from pathlib import Path
from typing import Self

import counts

HERE = Path(__file__).resolve().parent
SYMBOLIZER = "/usr/bin/llvm-symbolizer-19"


class Reports:
    """A context with a folder to which all processes of a suite write their reports."""

    def __init__(self, preset: str) -> None:
        self._preset = preset
        self._folder = Path(tempfile.mkdtemp(prefix="keelson-reports-"))
        self._folder.chmod(0o1777)  # some servers run as another user

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        shutil.rmtree(self._folder)

    def environment(self) -> dict[str, str]:
        common = f"log_path='{self._folder}/report':log_exe_name=1:external_symbolizer_path={SYMBOLIZER}"
        return {
            "asan": {"ASAN_OPTIONS": common, "UBSAN_OPTIONS": f"{common}:print_stacktrace=1",
                     "LSAN_OPTIONS": f"suppressions='{HERE}/lsan_suppressions.txt':print_suppressions=0"},
            "tsan": {"TSAN_OPTIONS": f"{common}:suppressions='{HERE}/tsan_suppressions.txt'"
                                     ":second_deadlock_stack=1:atexit_sleep_ms=0"},
        }.get(self._preset, {})

    def result(self) -> counts.Result:
        """One failure for each distinct report."""
        distinct = dict[str, tuple[str, str]]()
        for path in sorted(self._folder.iterdir()):
            for report in re.split(r"^=+\n", path.read_text(errors="replace"), flags=re.MULTILINE):
                if "Sanitizer" in report or "runtime error" in report:  # the rest are notes on threads that had ended
                    summaries = [line for line in report.splitlines() if line.startswith("SUMMARY: ")]
                    distinct.setdefault(summaries[0] if summaries else report, (path.name.split(".")[1], report))
        result = counts.Result()
        for program, report in distinct.values():
            result.add(counts.failure(f"sanitizer report of {program}", report, "" if program == "keelson" else program))
        return result
