"""The build steps that suites need, with progress.

Most suites spend their time waiting for servers, so the steps of later suites run meanwhile, at idle priority.
"""

import contextlib
import os
import signal
import subprocess
import threading
import time
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PROGRESS_SECONDS = 30


@dataclass(frozen=True)
class Step:
    title: str
    command: str  # for bash; it must keep its finished work when it is interrupted and run again


class StepError(Exception):
    """A step failed; its output is on the terminal."""


def compile_targets(preset: str, targets: Iterable[str], *options: str) -> Step:
    return Step(f"compiling the {preset} preset",
                f"cmake --preset {preset} {' '.join(options)} >/dev/null && "
                f"cmake --build build/{preset} -j $(nproc) --target {' '.join(dict.fromkeys(targets))}")


def build_tool(name: str) -> Step:
    return Step(f"building {name}", f"compat/tools/build {name}")


def run(step: Step) -> None:
    """Runs a step in the foreground, and shows that it is alive even if it prints nothing."""
    started = time.monotonic()
    with subprocess.Popen(["bash", "-c", step.command], cwd=ROOT) as job:
        while job.poll() is None:
            try:
                job.wait(PROGRESS_SECONDS)
            except subprocess.TimeoutExpired:
                print(f"still {step.title} ({time.monotonic() - started:.0f} s)", flush=True)
    if job.returncode != 0:
        raise StepError(f"{step.title} failed with status {job.returncode}")


class Background:
    """Runs steps in order, silently and at idle priority. One thread calls its methods."""

    def __init__(self, steps: Iterable[Step]) -> None:
        self._steps = list(dict.fromkeys(steps))
        self._done = set[Step]()
        self._stopping = threading.Event()
        self._start()

    def require(self, steps: Iterable[Step]) -> None:
        """Finishes these steps in the foreground, since on a busy machine an idle job would starve."""
        missing = [step for step in steps if step not in self._done]
        if not missing:
            return
        self.stop()
        for step in missing:
            run(step)
            self._done.add(step)
        self._start()

    def stop(self) -> None:
        self._stopping.set()
        self._thread.join()

    def _start(self) -> None:
        self._stopping.clear()
        self._thread = threading.Thread(target=self._run_all)
        self._thread.start()

    def _run_all(self) -> None:
        # A step that fails here runs again in require(), where its output is shown.
        for step in self._steps:
            if step not in self._done and not self._stopping.is_set() and self._run_idle(step):
                self._done.add(step)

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
