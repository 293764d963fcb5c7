"""How each kind of suite is built and run."""

import os
from dataclasses import replace

import counts
import fuzz
import lint
import sanitizers
import steps
from steps import ROOT
from suites import Selection, Suite

PROVE_TIMEOUT_SECONDS = 4 * 3600


def go_command(*arguments: str) -> list[str]:
    return ["bash", "-c", '. compat/tools/go-env && cd compat && exec go "$@"', "go", *arguments]


def go_environment(preset: str) -> dict[str, str]:
    build = ROOT / "build" / preset
    chosen = os.environ.get("KEELSON_BIN") if preset == "release" else None
    return {"KEELSON_BIN": chosen or str(build / "keelson"), "KEELSON_BUILD": str(build),
            "KEELSON_TOOLS": str(ROOT / "compat" / "bin")}


def steps_of(suite: Suite, prove: bool) -> list[steps.Step]:
    # The server is a step of its own, so that the estimates count it once.
    server = ["keelson"] if suite.preset == "release" and {"installed", "all_tests"} & set(suite.targets) else []
    builds = [steps.compile_targets(suite.preset, targets) for targets in (server, suite.targets) if targets]
    tools = suite.tools + (suite.prove_tools if prove else ())
    return [*builds, *map(steps.build_tool, tools), *([lint.FILL_CACHES] if suite.kind == "lint" else [])]


def _run_ctest(suite: Suite, env: dict[str, str], only: str) -> counts.Result:
    folder = ROOT / "build" / suite.preset
    report = folder / "junit.xml"
    report.unlink(missing_ok=True)
    program, _, cases = only.partition("/")
    choice = ("-R", f"^{program}$") if program else suite.command
    steps.execute(["ctest", "--test-dir", str(folder), "-j", str(len(os.sched_getaffinity(0))), *choice,
                   "--output-junit", str(report), "--test-output-size-passed", "4000000",
                   "--test-output-size-failed", "4000000", "-Q"], env | ({"GTEST_FILTER": cases} if cases else {}))
    return counts.of_junit(report) if report.exists() else counts.failure("ctest", "it wrote no report")


def _run_go_package(suite: Suite, selection: Selection, prove: bool, env: dict[str, str], only: str) -> counts.Result:
    flags = (selection.long if prove and selection.long is not None else selection.short).split()
    if only:  # keeps the selection's choice of subtests
        subtests = "".join(flag[flag.index("/"):] for flag in flags if flag.startswith("-run=") and "/" in flag)
        flags.append(f"-run={only}{'' if '/' in only else subtests}")
    if suite.parallel:
        flags.append(f"-parallel={suite.parallel}")
    timeout = PROVE_TIMEOUT_SECONDS if prove else suite.timeout
    # lint runs go vet.
    command = go_command("test", "-json", "-vet=off", "-count=1", f"-timeout={timeout}s", f"./{selection.package}",
                         *flags)
    cold = {"KEELSON_COLD_VALUES": "1"} if selection.cold_values else {}
    status, output = steps.execute(command, env | go_environment(suite.preset) | cold, capture=True)
    result = counts.of_go_json(output.splitlines(), status)
    return result if result.passed + result.failed else counts.failure(selection.package, "no test matches")


def _run_go(suite: Suite, prove: bool, env: dict[str, str], only: str) -> counts.Result:
    if len(suite.go_packages) == 1:
        return _run_go_package(suite, suite.go_packages[0], prove, env, only)
    total = counts.Result()
    package, _, tests = only.partition("/")
    for selection in suite.go_packages:
        if package in ("", selection.package):
            result = _run_go_package(suite, selection, prove, env, tests)
            result.failures = [replace(failure, name=f"{selection.package} {failure.name}",
                                       test=f"{selection.package}/{failure.test}") for failure in result.failures]
            total.add(result)
    return total


def _run_script(suite: Suite, only: str) -> counts.Result:
    status, _ = steps.execute([*suite.command, *only.split()])
    if status == 0:
        return counts.Result(passed=1)
    return counts.failure(suite.command[0], f"exit status {status}; its output is above", only)


def run(suite: Suite, prove: bool, only: str) -> counts.Result:
    """Runs a suite whose steps are done, or those of its tests that a non-empty `only` names (see --run)."""
    if suite.kind == "fuzz":
        return fuzz.run(prove, only)
    if suite.kind == "lint":
        return lint.run(only)
    if suite.kind == "script":
        return _run_script(suite, only)
    with sanitizers.Reports(suite.preset) as reports:
        env = {**os.environ, **(suite.prove if prove else {}), **reports.environment()}
        result = _run_ctest(suite, env, only) if suite.kind == "ctest" else _run_go(suite, prove, env, only)
        result.add(reports.result())
    return result
