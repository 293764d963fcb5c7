"""Runs the suites and closes with one line of counts. Called by ./dev."""

import argparse
import os
import shlex
import signal
import subprocess
import sys
import time
from collections.abc import Sequence
from dataclasses import replace

import counts
import kinds
import line_coverage
import modules
import sanitizers
import steps
import suites
from progress import Progress, say
from suites import Suite

HANG_MARGIN_SECONDS = 300
COVERAGE_PRESET = "test-coverage"


def excerpt(output: str, each: int = 6000) -> str:
    """A failed test's output: both ends, for the reason is at one and the servers' logs at the other."""
    return output if len(output) <= 2 * each else f"{output[:each]}\n[...]\n{output[-each:]}"


def repeat_command(mode: str, suite: Suite, failure: counts.Failure) -> str:
    seed = f"KEELSON_SEED={failure.seed} " if failure.seed else ""
    command = ["test", suite.name, "--sandbox"] if suite.sandbox else [mode, suite.name]
    return seed + shlex.join(["./dev", *command, *(["--run", failure.test] if failure.test else [])])


class Run:
    """One call of `./dev test` or `./dev prove`. Only the main thread may use it."""

    def __init__(self, mode: str, chosen: list[Suite], only: str, deadline: float | None) -> None:
        self._mode, self._chosen, self._only, self._deadline = mode, chosen, only, deadline
        self._prove = mode == "prove"
        self._progress = Progress(estimates=not self._prove and not only)
        self._background = steps.Background(step for suite in chosen for step in self._steps(suite))

    def run(self) -> int:
        """Returns the exit status."""
        total, repeats, left_out = counts.Result(), list[str](), list[str]()
        try:
            for index, suite in enumerate(self._chosen):
                result = self._run_suite(index)
                if result.stopped:
                    left_out.append(suite.title)
                total.add(result)
                for failure in result.failures:
                    repeats.append(repeat_command(self._mode, suite, failure))
                    say(f"---- {suite.title}: {failure.name}\n{excerpt(failure.output)}\n---- repeat: {repeats[-1]}")
        finally:
            self._progress.end()
            self._background.stop()
        status = 1 if total.failed or total.skipped or not total.passed else 0  # no test may skip itself
        if left_out:
            say(f"did not fit in the time, and count as one skipped test each: {', '.join(left_out)}")
            total.skipped += len(left_out)
        if len(self._chosen) > 1:  # a CI system may keep only the end of the log
            for failure in total.failures[:3]:
                say(f"---- {failure.name}\n{excerpt(failure.output, 600)}")
        if repeats:
            say("to repeat what failed:\n  " + "\n  ".join(dict.fromkeys(repeats)))
        say(total.line())
        return status

    def _is_long_form(self, suite: Suite) -> bool:
        return self._prove and not suite.sandbox

    def _steps(self, suite: Suite) -> list[steps.Step]:
        return kinds.steps_of(suite, self._is_long_form(suite))

    def _seconds(self, chosen: list[Suite]) -> float:
        """An estimate for these suites and their unfinished steps."""
        pending = {step for suite in chosen for step in self._steps(suite)} - self._background.done
        return sum(step.seconds() for step in pending) + sum(suite.seconds for suite in chosen)

    def _begin(self, index: int, activity: str, seconds: float) -> None:
        later = self._seconds(self._chosen[index:]) - seconds
        if self._deadline is not None:
            later = min(later, max((self._deadline - time.monotonic()) / self._progress.scaled(1) - seconds, 0))
        self._progress.begin(f"[{index + 1}/{len(self._chosen)} {self._chosen[index].title}] {activity}", seconds, later)

    def _run_suite(self, index: int) -> counts.Result:
        suite = self._chosen[index]
        deadline = None if suite in suites.REQUIRED else self._deadline
        if deadline is not None and time.monotonic() + self._progress.scaled(self._seconds([suite])) >= deadline:
            return counts.Result(stopped=True)
        try:
            for step in self._steps(suite):
                if step not in self._background.done:
                    self._begin(index, step.title, step.seconds())
                    if not self._background.require(step, deadline):
                        return counts.Result(stopped=True)
        except steps.StepError as error:
            return counts.failure("build", str(error), self._only)
        self._background.start()
        self._begin(index, "running", suite.seconds)
        started = time.monotonic()
        result = self._run_tests(suite, deadline)
        self._progress.compare(suite.seconds, time.monotonic() - started)
        form = "prove" if self._is_long_form(suite) else "test"
        say(f"suite {suite.title}: {result.passed} ok, {result.failed} not ok, {result.skipped} not run, "
            f"{time.monotonic() - started:.0f} s ({form} form{', stopped' if result.stopped else ''})")
        return result

    def _run_tests(self, suite: Suite, deadline: float | None) -> counts.Result:
        hang = False
        if self._deadline is not None and not self._prove:  # a suite that hangs must not pass as skipped
            hangs_at = time.monotonic() + 3 * self._progress.scaled(suite.seconds) + HANG_MARGIN_SECONDS
            if hang := deadline is None or hangs_at < deadline:
                deadline = hangs_at
        try:
            result = kinds.run(suite, kinds.Request(self._is_long_form(suite), self._only, deadline))
        except (OSError, subprocess.SubprocessError, steps.StepError) as error:
            return counts.failure("the suite could not finish", str(error), self._only)
        if result.stopped and hang:
            result.stopped = False
            result.add(counts.failure("it hangs", "it was stopped after several times its usual time", self._only))
        if not (result.passed or result.failed or result.stopped):
            result.add(counts.failure("no test ran", "the suite is broken, or --run matches nothing", self._only))
        return result


def _default_suites(mode: str) -> list[Suite]:
    if mode == "coverage":
        return [*(suites.BY_NAME[name] for name in ("unit", "sim", "s3", "lab")), *suites.black_box()]
    return suites.FIRST_TIER


def parse(mode: str, arguments: list[str]) -> tuple[argparse.Namespace, list[Suite]]:
    parser = argparse.ArgumentParser(prog=f"./dev {mode}", epilog="suites: " + ", ".join(suites.BY_NAME))
    parser.add_argument("names", nargs="*", metavar="all|ci|essential|SUITE|PATH",
                        help="without one, ./dev test runs the first tier (docs/testing.md)")
    parser.add_argument("--run", default="", metavar="TEST",
                        help="only these tests of one suite: a pattern of go test -run, PROGRAM[/GTEST_FILTER], a "
                             "linter or a fuzz target; PACKAGE/PATTERN in a suite of several Go packages")
    parser.add_argument("--minutes", type=float, metavar="N",
                        help="skip the suites that do not fit in this time, except the required ones (docs/testing.md)")
    parser.add_argument("--order", default="", metavar="TEXT", help="with all: shuffle the later suites by this text")
    parser.add_argument("--sandbox", action="store_true",
                        help="run black-box suites with the archive's server, under the restrictions of its unit")
    options = parser.parse_intermixed_args(arguments)
    if not options.names and mode == "prove":
        parser.error("name the suites to prove: " + ", ".join(suites.BY_NAME))
    chosen = [] if options.names else _default_suites(mode)
    for name in options.names:
        if name == "all":
            chosen += suites.regular(options.order) if mode != "prove" else [s for s in suites.SUITES if not s.prove_only]
        elif name == "ci" and mode == "test":
            chosen += suites.CI
        elif name == "essential" and mode != "prove":
            chosen += suites.ESSENTIAL
        elif name == "archive" and mode == "prove" and not options.run:
            chosen += [suites.BY_NAME[name], *suites.with_the_archive()]
        elif suite := modules.suite_named(name):
            chosen.append(suite)
        else:
            parser.error(f"{name!r} is neither a path with tests nor a suite: " + ", ".join(suites.BY_NAME))
    if options.run and len(chosen) != 1:
        parser.error("--run needs one suite or path")
    if options.sandbox:
        black_box = [suite.name for suite in suites.black_box()]
        if mode != "test" or any(suite.name not in black_box for suite in chosen):
            parser.error("--sandbox is for ./dev test with these suites: " + ", ".join(black_box))
        chosen = [suites.in_sandbox(suite) for suite in chosen]
    if mode == "coverage":
        if other_builds := [suite.name for suite in chosen if suite.preset != "release" or suite.kind not in ("ctest", "go")]:
            parser.error("these suites have builds of their own: " + ", ".join(other_builds))
        chosen = [replace(suite, preset=COVERAGE_PRESET) for suite in chosen]
    return options, chosen


def test(mode: str, arguments: list[str]) -> int:
    options, chosen = parse(mode, arguments)
    deadline = None if options.minutes is None else time.monotonic() + 60 * options.minutes
    steps.install(package for suite in chosen for package in steps.packages_of(suite))
    return Run(mode, chosen, options.run, deadline).run()


def coverage(arguments: list[str]) -> int:
    """Reports on the lines that the tests have run, even if some have failed: counting slows the servers down."""
    build = steps.ROOT / "build" / COVERAGE_PRESET
    parse("coverage", arguments)  # a usage error must not remove the last profiles
    line_coverage.empty_profile_folder(build)  # cmake/toolchain.cmake makes the programs write there
    status = test("coverage", arguments)
    line_coverage.report(build)
    return status


def measure(program: str, arguments: list[str], tools: Sequence[str]) -> int:
    """Runs one of the measuring programs below compat/ with what it needs built."""
    steps.install(("build", "git", "ca-certificates", *steps.GO_PACKAGES, *steps.DATABASE_PACKAGES))
    for step in (steps.Step("compiling the server", "cmake/build release keelson"), *map(steps.build_tool, tools)):
        steps.run(step)
    return subprocess.run(kinds.go_command("run", "./" + program, *arguments), cwd=steps.ROOT, check=False,
                          env={**os.environ, **kinds.go_environment("release")}).returncode


def soak(arguments: list[str]) -> int:
    """Runs the suite `soak` for any time and on any build, and shows each action as it begins."""
    parser = argparse.ArgumentParser(prog="./dev soak", epilog="KEELSON_SEED chooses the rounds, KEELSON_BIN the server.")
    parser.add_argument("--duration", default="20m", help="such as 90s or 1h; default: %(default)s")
    parser.add_argument("--preset", default="release", choices=("release", "asan", "tsan"))
    parser.add_argument("--actions", default="", metavar="PATTERN",
                        help="only the actions of compat/soak/actions.go that match this regular expression")
    options = parser.parse_args(arguments)
    environment = kinds.go_environment(options.preset)
    own_build = environment["KEELSON_BIN"] != os.environ.get("KEELSON_BIN")
    suite = replace(suites.BY_NAME["soak"], preset=options.preset, targets=("keelson",) if own_build else ())
    steps.install(steps.packages_of(suite))
    for step in kinds.steps_of(suite, prove=False):
        steps.run(step)
    command = kinds.go_command("test", "-v", "-vet=off", "-count=1", "-timeout=0", "./soak",
                               f"-duration={options.duration}", f"-actions={options.actions}")
    with sanitizers.Reports(options.preset) as reports:
        status, _ = steps.execute(command, env={**os.environ, **environment, **reports.environment()})
        failures = reports.result().failures
    for failure in failures:
        say(f"---- {failure.name}\n{excerpt(failure.output)}")
    return 1 if status or failures else 0


def main(command: str, arguments: list[str]) -> int:
    if command == "build":
        parser = argparse.ArgumentParser(prog="./dev build")
        parser.add_argument("preset", nargs="?", default="release", choices=steps.presets())
        preset = parser.parse_args(arguments[:1]).preset  # further arguments have always been ignored
        # Here, because sudo could not ask for a password in a step.
        compilers = {"release": (), "debug": (), "arm64": ("arm64",)}.get(preset, steps.CLANG_PACKAGES)
        steps.install((*steps.TEST_PACKAGES, *compilers))
        steps.run(steps.compile_targets(preset, []))
        return 0
    if command == "soak":
        return soak(arguments)
    if command == "coverage":
        return coverage(arguments)
    if command == "bench":
        words = {word for argument in arguments for word in argument.lstrip("-").replace("=", ",").split(",")}
        tools = ("etcd", "kine") if words & {"kine", "small", "all"} else ("etcd",)
        kubernetes = ("kube-apiserver", "kube-controller-manager") if "undo" in words else ()
        return measure("bench", arguments, tools + kubernetes)
    return test(command, arguments)


if __name__ == "__main__":
    for ending in (signal.SIGTERM, signal.SIGHUP):  # as Ctrl-C, so that the background steps end too
        signal.signal(ending, signal.default_int_handler)
    try:
        sys.exit(main(sys.argv[1], sys.argv[2:]))
    except steps.StepError as error:
        sys.exit(str(error))
    except KeyboardInterrupt:
        sys.exit(128 + signal.SIGINT)
