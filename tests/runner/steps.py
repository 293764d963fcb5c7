"""What suites need before they run: packages and build steps.

Most suites spend their time waiting for servers, so the steps of later suites run meanwhile, at idle priority.
"""

import contextlib
import json
import os
import signal
import subprocess
import tempfile
import threading
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from suites import Suite

ROOT = Path(__file__).resolve().parents[2]
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "keelson"  # shared by all clones

TEST_PACKAGES = ("build", "git", "ca-certificates", "curl", "openssl", "libgtest-dev", "libgmock-dev", "libnghttp2-dev",
                 "libseccomp-dev")
GO_PACKAGES = ("golang-go",)
DATABASE_PACKAGES = ("postgresql", "mariadb-server")
CLANG_PACKAGES = ("clang-19", "libclang-rt-19-dev", "llvm-19")


@dataclass(frozen=True)
class Step:
    title: str
    command: str  # for bash; it must keep its finished work when it is interrupted and run again


class StepError(Exception):
    """A step failed; its output is on the terminal."""


def presets() -> list[str]:
    files = [file for file in (ROOT / "CMakePresets.json", ROOT / "CMakeUserPresets.json") if file.exists()]
    return [preset["name"] for file in files for preset in json.loads(file.read_text()).get("configurePresets", [])
            if not preset.get("hidden")]


def compile_targets(preset: str, targets: Iterable[str]) -> Step:
    names = list(targets)
    tests = "" if preset in ("fuzz", "coverage") else "--tests "
    return Step(f"compiling {', '.join(names) or 'everything'} ({preset})",
                f"cmake/build {tests}{preset} {' '.join(names)}")


def build_tool(name: str) -> Step:
    return Step(f"building {name}", f"compat/tools/build {name}")


def build_archive(preset: str) -> Step:
    architecture = "arm64" if preset == "arm64" else "$(dpkg --print-architecture)"
    return Step(f"building the archive ({preset})", f"deploy/archive/build --tests {architecture} {preset}")


PREPARE_SANDBOX = Step("preparing the sandbox", "cmake/build --tests release unit_sandbox && tests/sandbox/prepare")


def install(packages: Iterable[str]) -> None:
    if subprocess.run(["deploy/install_packages", *dict.fromkeys(packages)], cwd=ROOT, check=False).returncode != 0:
        raise StepError("the packages could not be installed")


def packages_of(suite: Suite) -> tuple[str, ...]:
    """Debian's packages, by the names of deploy/install_packages."""
    if suite.kind == "script":
        return ("git", "curl", *suite.packages)
    has_go = suite.kind in ("go", "arm64")
    return (*TEST_PACKAGES, *(GO_PACKAGES if has_go else ()), *(DATABASE_PACKAGES if has_go and suite.databases else ()),
            *(CLANG_PACKAGES if suite.preset != "release" else ()), *suite.packages)


_running_groups = set[int]()
_interrupted = threading.Event()


def _end_group(group: int) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.killpg(group, signal.SIGTERM)


def execute(command: list[str], env: dict[str, str] | None = None, capture: bool = False) -> tuple[int, str]:
    """A command's exit status, and with `capture` its output. An exception, such as Ctrl-C, ends it and its children."""
    with tempfile.TemporaryFile("w+", errors="replace") as output:
        target = output if capture else None
        with subprocess.Popen(command, cwd=ROOT, env=env, process_group=0, stdin=subprocess.DEVNULL, stdout=target,
                              stderr=target) as job:
            _running_groups.add(job.pid)
            try:
                if _interrupted.is_set():
                    _end_group(job.pid)
                status = job.wait()
            except BaseException:
                _end_group(job.pid)
                raise
            finally:
                _running_groups.discard(job.pid)
        output.seek(0)
        return status, output.read()


def end_all_commands() -> None:
    """Ends what other threads execute, now or later, since only the main thread learns of Ctrl-C."""
    _interrupted.set()
    for group in _running_groups.copy():
        _end_group(group)


def run(step: Step) -> None:
    """Runs a step in the foreground."""
    status, _ = execute(["bash", "-c", step.command])
    if status:
        raise StepError(f"{step.title} failed with status {status}")


class Background:
    """Runs steps in order, silently and at idle priority. One thread calls its methods."""

    def __init__(self, steps: Iterable[Step]) -> None:
        self._steps = list(dict.fromkeys(steps))
        self.done = set[Step]()
        self._stopping = threading.Event()
        self._thread: threading.Thread | None = None

    def start(self) -> None:
        if self._thread is None:
            self._stopping.clear()
            self._thread = threading.Thread(target=self._run_all)
            self._thread.start()

    def stop(self) -> None:
        if self._thread is not None:
            self._stopping.set()
            self._thread.join()
            self._thread = None

    def require(self, step: Step) -> None:
        """Stops, and finishes a step in the foreground, since on a busy machine an idle job would starve."""
        self.stop()
        if step not in self.done:
            run(step)
            self.done.add(step)

    def _run_all(self) -> None:
        # A step that fails here runs again in require(), where its output is shown.
        for step in self._steps:
            if step not in self.done and not self._stopping.is_set() and self._run_idle(step):
                self.done.add(step)

    def _run_idle(self, step: Step) -> bool:
        # Not a new session: the kernel's autogroups would give that a full share of the processors.
        with subprocess.Popen(["chrt", "--idle", "0", "bash", "-c", step.command], cwd=ROOT, process_group=0,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as job:
            while True:
                # The pipe closes when the last descendant has ended, so no two builds share a directory.
                with contextlib.suppress(subprocess.TimeoutExpired):
                    job.communicate(timeout=0.2)
                    return job.returncode == 0
                if self._stopping.is_set():
                    _end_group(job.pid)
