"""What suites need before they run: packages and build steps.

Most suites spend their time waiting for servers, so the steps of later suites run meanwhile, at idle priority.
"""

import contextlib
import hashlib
import json
import os
import signal
import subprocess
import tempfile
import threading
import time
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

# Seconds on two cores with empty caches, after the steps that usually come earlier.
TOOL_SECONDS = {"etcd": 60, "kube-apiserver": 290, "kube-controller-manager": 180, "kine": 130, "kubeadm": 90, "helm": 120}
TARGET_SECONDS = {("release", "keelson"): 345, ("release", "all_tests"): 270, ("asan", "all_tests"): 720,
                  ("tsan", "all_tests"): 540, ("tsan", "backends_contract_test"): 240,
                  ("fuzz", "fuzz_all"): 120, ("arm64", "installed"): 400}
OTHER_SECONDS = 30
CACHED_SHARE = 0.1


@dataclass(frozen=True)
class Step:
    title: str
    command: str  # for bash; it must keep its finished work when it is interrupted and run again
    uncached_seconds: int = OTHER_SECONDS

    @property
    def _stamp(self) -> Path:
        return CACHE / "steps" / hashlib.sha256(self.command.encode()).hexdigest()

    def seconds(self) -> float:
        """An estimate. A step that has run on this machine finds most of its results in ccache or Go's cache."""
        return self.uncached_seconds * (CACHED_SHARE if self._stamp.exists() else 1)

    def note_success(self) -> None:
        with contextlib.suppress(OSError):  # only the estimates depend on it
            self._stamp.parent.mkdir(parents=True, exist_ok=True)
            self._stamp.touch()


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
                f"cmake/build {tests}{preset} {' '.join(names)}",
                sum(TARGET_SECONDS.get((preset, name), OTHER_SECONDS) for name in names))


def build_tool(name: str) -> Step:
    return Step(f"building {name}", f"compat/tools/build {name}", TOOL_SECONDS.get(name, OTHER_SECONDS))


def build_archive(preset: str) -> Step:
    architecture = "arm64" if preset == "arm64" else "$(dpkg --print-architecture)"
    return Step(f"building the archive ({preset})", f"deploy/archive/build --tests {architecture} {preset}", 120)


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


def execute(command: list[str], deadline: float | None = None, env: dict[str, str] | None = None,
            capture: bool = False) -> tuple[int | None, str]:
    """A command's exit status, or None if it was stopped at the deadline, and with `capture` its output so far.

    The deadline is a value of time.monotonic(). It and an exception, such as Ctrl-C, also end the command's children.
    """
    with tempfile.TemporaryFile("w+", errors="replace") as output:
        target = output if capture else None
        with subprocess.Popen(command, cwd=ROOT, env=env, process_group=0, stdin=subprocess.DEVNULL, stdout=target,
                              stderr=target) as job:
            status = None
            try:
                with contextlib.suppress(subprocess.TimeoutExpired):
                    status = job.wait(None if deadline is None else deadline - time.monotonic())
            finally:
                if status is None:
                    with contextlib.suppress(ProcessLookupError):
                        os.killpg(job.pid, signal.SIGTERM)
        output.seek(0)
        return status, output.read()


def run(step: Step, deadline: float | None = None) -> bool:
    """Runs a step in the foreground; false if it was stopped at the deadline."""
    status, _ = execute(["bash", "-c", step.command], deadline)
    if status:
        raise StepError(f"{step.title} failed with status {status}")
    if status == 0:
        step.note_success()
    return status == 0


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

    def require(self, step: Step, deadline: float | None) -> bool:
        """Stops, and finishes a step in the foreground, since on a busy machine an idle job would starve. As run()."""
        self.stop()
        if step not in self.done and run(step, deadline):
            self.done.add(step)
        return step in self.done

    def _run_all(self) -> None:
        # A step that fails here runs again in require(), where its output is shown.
        for step in self._steps:
            if step not in self.done and not self._stopping.is_set() and self._run_idle(step):
                step.note_success()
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
                    with contextlib.suppress(ProcessLookupError):
                        os.killpg(job.pid, signal.SIGTERM)
