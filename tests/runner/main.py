"""The commands of ./dev that build, test and measure."""

import argparse
import os
import signal
import subprocess
import sys
from collections.abc import Sequence
from dataclasses import replace

import kinds
import line_coverage
import modules
import sanitizers
import steps
import suites
from progress import say
from run import Run, excerpt
from suites import Suite

COVERAGE_PRESET = "test-coverage"


def _default_suites(mode: str) -> list[Suite]:
    if mode == "coverage":
        return [*(suites.BY_NAME[name] for name in ("unit", "sim", "s3", "lab")), *suites.black_box()]
    return suites.FIRST_TIER


def parse(mode: str, arguments: list[str]) -> tuple[argparse.Namespace, list[Suite]]:
    parser = argparse.ArgumentParser(prog=f"./dev {mode}", epilog="suites: " + ", ".join(suites.BY_NAME))
    parser.add_argument("names", nargs="*", metavar="all|ci|SUITE|PATH",
                        help="without one, ./dev test runs the first tier (docs/testing.md)")
    parser.add_argument("--run", default="", metavar="TEST",
                        help="only these tests of one suite: a pattern of go test -run, PROGRAM[/GTEST_FILTER], a "
                             "linter or a fuzz target; PACKAGE/PATTERN in a suite of several Go packages")
    parser.add_argument("--sandbox", action="store_true",
                        help="run black-box suites with the archive's server, under the restrictions of its unit")
    options = parser.parse_intermixed_args(arguments)
    if not options.names and mode == "prove":
        parser.error("name the suites to prove: " + ", ".join(suites.BY_NAME))
    chosen = [] if options.names else _default_suites(mode)
    for name in options.names:
        if name == "all":
            chosen += suites.regular()
        elif name == "ci" and mode == "test":
            chosen += suites.ci()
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
    steps.install(package for suite in chosen for package in steps.packages_of(suite))
    return Run(mode, chosen, options.run).run()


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
        preset = parser.parse_args(arguments).preset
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
