"""Runs suites in their order, side by side where they allow it, and closes with one line of counts."""

import shlex
import subprocess
import time
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait

import counts
import kinds
import steps
from progress import Progress, say
from suites import Suite

SIDE_BY_SIDE = 3  # suites


def excerpt(output: str, each: int = 6000) -> str:
    """A failed test's output: both ends, for the reason is at one and the servers' logs at the other."""
    return output if len(output) <= 2 * each else f"{output[:each]}\n[...]\n{output[-each:]}"


def repeat_command(mode: str, suite: Suite, failure: counts.Failure) -> str:
    seed = f"KEELSON_SEED={failure.seed} " if failure.seed else ""
    command = ["test", suite.name, "--sandbox"] if suite.sandbox else [mode, suite.name]
    return seed + shlex.join(["./dev", *command, *(["--run", failure.test] if failure.test else [])])


class Run:
    """One call of `./dev test` or `./dev prove`. Only the main thread may use it."""

    def __init__(self, mode: str, chosen: list[Suite], only: str) -> None:
        self._mode, self._chosen, self._only = mode, chosen, only
        self._progress = Progress()
        self._background = steps.Background(step for suite in chosen for step in self._steps(suite))
        self._running = dict[Future[counts.Result], Suite]()
        self._total = counts.Result()
        self._repeats = list[str]()

    def run(self) -> int:
        """Returns the exit status."""
        with ThreadPoolExecutor(SIDE_BY_SIDE) as pool:
            try:
                for number, suite in enumerate(self._chosen, 1):
                    self._start(pool, suite, f"[{number}/{len(self._chosen)} {suite.title}]")
                while self._running:
                    self._collect()
            except BaseException:
                steps.end_all_commands()
                raise
            finally:
                self._background.stop()
        return self._conclude()

    def _is_long_form(self, suite: Suite) -> bool:
        return self._mode == "prove" and not suite.sandbox

    def _runs_alone(self, suite: Suite) -> bool:
        return suite.runs_alone or self._mode != "test"  # long forms, and servers that count lines, are busy

    def _steps(self, suite: Suite) -> list[steps.Step]:
        return kinds.steps_of(suite, self._is_long_form(suite))

    def _may_join_the_running(self, suite: Suite) -> bool:
        """Beside running tests, only the background builds."""
        if any(self._runs_alone(each) for each in (suite, *self._running.values())):
            return False
        return len(self._running) < SIDE_BY_SIDE and self._background.done.issuperset(self._steps(suite))

    def _start(self, pool: ThreadPoolExecutor, suite: Suite, label: str) -> None:
        while self._running and not self._may_join_the_running(suite):
            self._collect()
        try:
            for step in self._steps(suite):
                if step not in self._background.done:
                    with self._progress.activity(f"{label} {step.title}"):
                        self._background.require(step)
        except steps.StepError as error:
            self._record(suite, counts.failure("build", str(error), self._only))
            return
        self._background.start()
        self._running[pool.submit(self._run_suite, suite, label)] = suite

    def _collect(self) -> None:
        """Records the suites that end within a second."""
        for ended in wait(self._running, timeout=1, return_when=FIRST_COMPLETED).done:
            self._record(self._running.pop(ended), ended.result())

    def _run_suite(self, suite: Suite, label: str) -> counts.Result:
        """On a thread of the pool."""
        started = time.monotonic()
        try:
            with self._progress.activity(f"{label} running"):
                result = kinds.run(suite, kinds.Request(self._is_long_form(suite), self._only))
        except (OSError, subprocess.SubprocessError, steps.StepError) as error:
            result = counts.failure("the suite could not finish", str(error), self._only)
        if not (result.passed or result.failed):
            result.add(counts.failure("no test ran", "the suite is broken, or --run matches nothing", self._only))
        form = "prove" if self._is_long_form(suite) else "test"
        say(f"suite {suite.title}: {result.passed} ok, {result.failed} not ok, {result.skipped} not run, "
            f"{time.monotonic() - started:.0f} s ({form} form)")
        return result

    def _record(self, suite: Suite, result: counts.Result) -> None:
        self._total.add(result)
        for failure in result.failures:
            self._repeats.append(repeat_command(self._mode, suite, failure))
            say(f"---- {suite.title}: {failure.name}\n{excerpt(failure.output)}\n---- repeat: {self._repeats[-1]}")

    def _conclude(self) -> int:
        total = self._total
        if len(self._chosen) > 1:  # a CI system may keep only the end of the log
            for failure in total.failures[:3]:
                say(f"---- {failure.name}\n{excerpt(failure.output, 600)}")
        if self._repeats:
            say("to repeat what failed:\n  " + "\n  ".join(dict.fromkeys(self._repeats)))
        say(total.line())
        return 1 if total.failed or total.skipped or not total.passed else 0  # no test may skip itself
