"""Runs the suites and closes with one line of counts. Called by ./dev, which installs what is needed."""

import os
import signal
import subprocess
import sys
import time
from collections.abc import Sequence
from pathlib import Path

import counts
import fuzz
import lint
import steps
import suites
from suites import Suite

ROOT = Path(__file__).resolve().parents[2]
BUILD = ROOT / "build" / "release"
COMPAT = ROOT / "compat"


def say(text: str) -> None:
    print(text, flush=True)


def go_command(arguments: Sequence[str]) -> list[str]:
    return ["bash", "-c", '. compat/tools/go-env && cd compat && exec "$@"', "go", *arguments]


def build(preset: str, targets: list[str]) -> None:
    if targets:
        steps.run(steps.compile_targets(preset, targets, "-DKEELSON_TESTS=ON"))


def steps_of(suite: Suite, mode: str) -> list[steps.Step]:
    """What a suite needs besides the release build."""
    tools = suite.tools + (suite.prove_tools if mode == "prove" else ())
    return [*map(steps.build_tool, tools), *{"fuzz": [fuzz.BUILD], "lint": [lint.FILL_CACHES]}.get(suite.kind, [])]


def run_ctest(suite: Suite, mode: str) -> counts.Result:
    folder = ROOT / "build" / suite.preset
    if suite.preset != "release":
        build(suite.preset, ["all"])
    report = folder / "junit.xml"
    report.unlink(missing_ok=True)
    env = dict(os.environ, **(suite.prove if mode == "prove" else {}))
    own = "|".join(s.package for s in suites.SUITES if s.kind == "ctest" and s.package)
    choice = ["-R", f"^{suite.package}$"] if suite.package else ["-E", f"^({own})$"]
    subprocess.run(["ctest", "--test-dir", str(folder), "-j", str(os.cpu_count()), *choice, "--output-junit",
                    str(report), "--test-output-size-passed", "4000000",
                    "--test-output-size-failed", "4000000", "-Q"], cwd=ROOT, env=env, check=False)
    return counts.of_junit(report)


def run_go(suite: Suite, mode: str) -> counts.Result:
    if not suite.repeats:
        return run_go_package(suite, mode, f"{suite.package}/...", [])
    total, failures = counts.Counts(), list[tuple[str, str]]()
    for package, (short, full) in suite.repeats.items():
        result, failed = run_go_package(suite, mode, package, (full if mode == "prove" else short).split())
        if result.passed + result.failed == 0:
            result.failed, failed = 1, [("", "no test matches")]
        total.add(result)
        failures += [(f"{package} {name}", output) for name, output in failed]
    return total, failures


def run_go_package(suite: Suite, mode: str, package: str, flags: list[str]) -> counts.Result:
    env = dict(os.environ, **suite.env, KEELSON_BIN=os.environ.get("KEELSON_BIN", str(BUILD / "keelson")),
               KEELSON_BUILD=str(BUILD), KEELSON_TOOLS=str(COMPAT / "bin"))
    limit = suite.timeout
    if mode == "prove":
        env.update(suite.prove)
        limit = suite.prove_timeout
    parallel = [f"-parallel={suite.parallel}"] if suite.parallel else []
    command = go_command(["go", "test", "-json", "-count=1", f"-timeout={limit}s", *parallel,
                          f"./{package}", *flags])
    run = subprocess.Popen(command, cwd=ROOT, env=env, stdout=subprocess.PIPE, text=True)
    lines = run.communicate()[0].splitlines(keepends=True)
    result, failures = counts.of_go_json(lines)
    if run.returncode != 0 and result.failed == 0:
        result.failed = 1
    if result.failed and not failures:
        failures = [(package, "".join(lines[-60:]))]
    return result, failures


def run_fuzz(suite: Suite, mode: str) -> counts.Result:
    del suite
    return fuzz.run(mode, say)


def run_lint(suite: Suite, mode: str) -> counts.Result:
    del suite, mode  # one form
    return lint.run()


def run_script(suite: Suite, mode: str) -> counts.Result:
    del mode  # a script has one form
    run = subprocess.run([str(ROOT / suite.package)], cwd=ROOT, check=False)
    if run.returncode == 0:
        return counts.Counts(passed=1), []
    return counts.Counts(failed=1), [(suite.package, f"exit status {run.returncode}; its output is above")]


RUNNERS = {"ctest": run_ctest, "go": run_go, "fuzz": run_fuzz, "lint": run_lint, "script": run_script}


def excerpt(output: str) -> str:
    """A failed test's output: both ends, for the reason is at one and the servers' logs at the other."""
    head, tail = 6000, 6000
    return output if len(output) <= head + tail else f"{output[:head]}\n[...]\n{output[-tail:]}"


def run_suites(mode: str, chosen: list[Suite]) -> int:
    build("release", [target for suite in chosen for target in suite.targets])
    background = steps.Background(step for suite in chosen for step in steps_of(suite, mode))
    try:
        return run_each(mode, chosen, background)
    finally:
        background.stop()


def run_each(mode: str, chosen: list[Suite], background: steps.Background) -> int:
    total, failed = counts.Counts(), []
    for number, suite in enumerate(chosen, 1):
        say(f"starting suite {number} of {len(chosen)}: {suite.name}")
        started = time.monotonic()
        try:
            background.require(steps_of(suite, mode))
            started = time.monotonic()
            result, failures = RUNNERS[suite.kind](suite, mode)
        except steps.StepError as error:
            result, failures = counts.Counts(failed=1), [("build", str(error))]
        for name, output in failures:
            say(f"---- {suite.name}: {name}\n{excerpt(output)}")
        if result.passed + result.failed == 0:
            result.failed = 1  # a suite without a test is a broken suite
        if result.failed:
            failed.append(suite.name)
        total.add(result)
        say(f"suite {suite.name}: {result.passed} ok, {result.failed} not ok, "
            f"{result.skipped} not run, {time.monotonic() - started:.0f} s ({mode} form)")
    if failed:
        say("failed suites: " + " ".join(failed))
    say(total.line())
    return 1 if total.failed or total.skipped else 0


def measure(program: str, arguments: list[str], tools: Sequence[str]) -> int:
    """Runs one of the measuring programs below compat/ with what it needs built."""
    build("release", ["keelson"])
    for tool in tools:
        steps.run(steps.build_tool(tool))
    env = dict(os.environ, KEELSON_BIN=str(BUILD / "keelson"), KEELSON_TOOLS=str(COMPAT / "bin"))
    return subprocess.run(go_command(["go", "run", "./" + program, *arguments]), cwd=ROOT, env=env,
                          check=False).returncode


def bench(arguments: list[str]) -> int:
    return measure("bench", arguments, ("kine",) if "-kine" in arguments or "--kine" in arguments else ("etcd",))


def swap(arguments: list[str]) -> int:
    peers = [tool for tool in ("etcd", "kine") if any(word.startswith(tool) for word in arguments)]
    return measure("swap", arguments, ("kube-apiserver", *peers))


def main() -> int:
    mode, names = sys.argv[1], sys.argv[2:]
    if mode in ("bench", "swap"):
        return bench(names) if mode == "bench" else swap(names)
    if mode == "prove" and not names:
        raise SystemExit("name the suites to prove: " + ", ".join(s.name for s in suites.SUITES))
    everyday = [s for s in suites.SUITES if not s.prove_only]
    chosen = [suites.by_name(n) for n in names] if names else everyday
    return run_suites(mode, chosen)


if __name__ == "__main__":
    for ending in (signal.SIGTERM, signal.SIGHUP):  # as Ctrl-C, so that the background steps end too
        signal.signal(ending, signal.default_int_handler)
    try:
        sys.exit(main())
    except steps.StepError as error:  # of the release build, without which nothing can run
        say(f"{error}\n0 passed, 1 failed, 0 skipped")
        sys.exit(1)
