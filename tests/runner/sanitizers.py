"""Collects the sanitizers' reports, so that one fails the suite even if no test sees its process end."""

import shutil
import tempfile
from pathlib import Path

import counts

SUPPRESSIONS = Path(__file__).with_name("tsan_suppressions.txt")


class Reports:
    """A context with a folder to which all processes of a suite write their reports."""

    def __init__(self, preset: str) -> None:
        self._preset = preset
        self._folder = Path(tempfile.mkdtemp(prefix="keelson-reports-"))
        self._folder.chmod(0o1777)  # some servers run as another user

    def __enter__(self) -> "Reports":
        return self

    def __exit__(self, *_: object) -> None:
        shutil.rmtree(self._folder)

    def environment(self) -> dict[str, str]:
        common = f"log_path={self._folder}/report:log_exe_name=1:external_symbolizer_path=/usr/bin/llvm-symbolizer-19"
        return {
            "asan": {"ASAN_OPTIONS": common, "UBSAN_OPTIONS": f"{common}:print_stacktrace=1"},
            "tsan": {"TSAN_OPTIONS": f"{common}:suppressions={SUPPRESSIONS}:second_deadlock_stack=1"},
        }.get(self._preset, {})

    def result(self) -> counts.Result:
        """One failure for each distinct report."""
        distinct = dict[str, tuple[str, str]]()
        for path in sorted(self._folder.iterdir()):
            for report in path.read_text(errors="replace").split("==================\n"):
                if report.strip():
                    summaries = [line for line in report.splitlines() if line.startswith("SUMMARY: ")]
                    distinct.setdefault(summaries[0] if summaries else report, (path.name.split(".")[1], report))
        result = counts.Result()
        for program, report in distinct.values():
            result.add(counts.failure(f"sanitizer report of {program}", report, "" if program == "keelson" else program))
        return result
