"""How each kind of suite is built and run."""

import os
from dataclasses import dataclass, replace

import counts
import fuzz
import lint
import sanitizers
import steps
from steps import ROOT
from suites import ARM64_PROGRAMS, Selection, Suite

PROVE_TIMEOUT_SECONDS = 4 * 3600


def go_command(*arguments: str) -> list[str]:
    return ["bash", "-c", '. compat/tools/go-env && cd compat && exec go "$@"', "go", *arguments]


def go_environment(preset: str) -> dict[str, str]:
    build = ROOT / "build" / preset
    chosen = os.environ.get("KEELSON_BIN") if preset == "release" else None
    return {"KEELSON_BIN": chosen or str(build / "keelson"), "KEELSON_BUILD": str(build),
            "KEELSON_TOOLS": str(ROOT / "compat" / "bin")}


def steps_of(suite: Suite, prove: bool) -> list[steps.Step]:
    builds = [steps.compile_targets(suite.preset, suite.targets)] if suite.targets else []
    if suite.kind == "arm64":
        builds.append(steps.compile_targets("arm64", ("installed", *ARM64_PROGRAMS)))
    if suite.archive:
        builds.append(steps.build_archive(suite.archive))
    if suite.sandbox:
        builds.append(steps.PREPARE_SANDBOX)
    tools = suite.tools + (suite.prove_tools if prove else ())
    return [*builds, *map(steps.build_tool, tools), *([lint.FILL_CACHES] if suite.kind == "lint" else [])]


@dataclass(frozen=True)
class Request:
    """How to run a suite."""

    prove: bool = False
    only: str = ""  # the value of --run


def _run_ctest(suite: Suite, request: Request, env: dict[str, str]) -> counts.Result:
    folder = ROOT / "build" / suite.preset
    report = folder / "junit.xml"
    report.unlink(missing_ok=True)
    program, _, cases = request.only.partition("/")
    _, output = steps.execute(
        ["ctest", "--test-dir", str(folder), "-j", str(len(os.sched_getaffinity(0))), *suite.command,
         *(("-R", f"^{program}$") if program else ()), "--output-junit", str(report),
         "--test-output-size-passed", "4000000", "--test-output-size-failed", "4000000"],
        env | ({"GTEST_FILTER": cases} if cases else {}), capture=True)
    return counts.of_junit(report) if report.exists() else counts.failure("ctest", output)


def _run_go_package(suite: Suite, selection: Selection, request: Request, env: dict[str, str]) -> counts.Result:
    flags = (selection.long if request.prove and selection.long is not None else selection.short).split()
    pattern = next((flag.removeprefix("-run=") for flag in flags if flag.startswith("-run=")), "")
    if request.only:  # a top-level test keeps the selection's choice of subtests
        pattern = request.only if "/" in request.only else request.only + "".join(pattern.partition("/")[1:])
        flags.append(f"-run={pattern}")
    if suite.parallel:
        flags.append(f"-parallel={suite.parallel}")
    timeout = PROVE_TIMEOUT_SECONDS if request.prove else suite.timeout
    # lint runs go vet.
    command = go_command("test", "-json", "-vet=off", "-count=1", f"-timeout={timeout}s", f"./{selection.package}",
                         *flags)
    cold = {"KEELSON_COLD_VALUES": "1"} if selection.cold_values else {}
    emulated = {"KEELSON_BIN": str(ROOT / "tests/runner/keelson_arm64")} if selection.arm64 else {}
    sandboxed = {"KEELSON_BIN": str(ROOT / "build/sandbox/keelson")} if suite.sandbox else {}
    status, output = steps.execute(command, env | go_environment(suite.preset) | cold | emulated | sandboxed,
                                   capture=True)
    result = counts.of_go_json(output.splitlines(), status, pattern.count("/"))
    if result.passed or result.failed:
        return result
    return counts.failure(selection.package, "no test matches", request.only)


def _run_go(suite: Suite, request: Request, env: dict[str, str]) -> counts.Result:
    if len(suite.go_packages) == 1:
        return _run_go_package(suite, suite.go_packages[0], request, env)
    total = counts.Result()
    package, _, tests = request.only.partition("/")
    for selection in suite.go_packages:
        name = selection.package.partition("/")[0]
        if package in ("", name):
            result = _run_go_package(suite, selection, replace(request, only=tests), env)
            result.failures = [replace(failure, name=f"{name} {failure.name}", test=f"{name}/{failure.test}")
                               for failure in result.failures]
            total.add(result)
    return total


def _run_arm64(suite: Suite, request: Request, env: dict[str, str]) -> counts.Result:
    """The C++ tests of the preset arm64, then the Go tests. --run names a program or a Go package."""
    only_programs = request.only.partition("/")[0] in ARM64_PROGRAMS
    total = counts.Result()
    if only_programs or not request.only:
        total.add(_run_ctest(replace(suite, preset="arm64"), request, env))
    if not only_programs:
        total.add(_run_go(suite, request, env))
    return total


def _run_script(suite: Suite, request: Request) -> counts.Result:
    status, _ = steps.execute([*suite.command, *request.only.split()])
    if status:
        return counts.failure(suite.command[0], f"exit status {status}; its output is above", request.only)
    return counts.Result(passed=1)


def run(suite: Suite, request: Request) -> counts.Result:
    """Runs a suite whose steps are done."""
    if suite.kind == "fuzz":
        return fuzz.run(request.prove, request.only)
    if suite.kind == "lint":
        return lint.run(request.only)
    if suite.kind == "script":
        return _run_script(suite, request)
    with sanitizers.Reports(suite.preset) as reports:
        env = {**os.environ, **(suite.prove if request.prove else {}), **reports.environment()}
        result = {"ctest": _run_ctest, "go": _run_go, "arm64": _run_arm64}[suite.kind](suite, request, env)
        result.add(reports.result())
    return result
