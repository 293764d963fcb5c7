"""Tests of the programs behind ./dev: the runner, the package installer and the compiler's launcher."""

import contextlib
import importlib
import io
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path
from unittest import mock

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "runner"))
counts, lint_cache, main, modules, run, sanitizers, suites = map(
    importlib.import_module, ("counts", "lint_cache", "main", "modules", "run", "sanitizers", "suites"))


def go_events(*events):
    return [json.dumps(dict(zip(("Action", "Test", "Output"), event))) for event in events]


class InFolder(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))


class Failures(InFolder):
    def repeats(self, suite, result):
        return [run.repeat_command("test", suites.BY_NAME[suite], failure) for failure in result.failures]

    def junit(self, output, status="fail"):
        report = self.folder / "junit.xml"
        report.write_text(f'<testsuite><testcase name="p" status="{status}"><system-out>{output}</system-out>'
                          "</testcase></testsuite>")
        return counts.of_junit(report)

    def test_a_go_subtest_is_repeated_with_its_parents_seed(self):
        result = counts.of_go_json(go_events(
            ("output", "TestA", "KEELSON_SEED=7\n"), ("output", "TestB", "KEELSON_SEED=8\n"), ("pass", "TestB"),
            ("output", "TestA/x", "wrong\n"), ("fail", "TestA/x"), ("pass", "TestA/y"), ("fail", "TestA")), 1)
        self.assertEqual("2 passed, 1 failed, 0 skipped", result.line())
        self.assertEqual(["KEELSON_SEED=7 ./dev test migrate --run '^TestA$'"], self.repeats("migrate", result))

    def test_a_go_package_that_does_not_build_fails(self):
        result = counts.of_go_json(["x.go:1: undefined: y"], 1)
        self.assertEqual(1, result.failed)
        self.assertIn("undefined: y", result.failures[0].output)

    def test_a_failed_and_a_crashed_case_are_both_repeated(self):
        result = self.junit("[ RUN      ] S.A\nKEELSON_SEED=1\n[       OK ] S.A (0 ms)\n"
                            "[ RUN      ] S.B\nKEELSON_SEED=2\n[  FAILED  ] S.B (0 ms)\n"
                            "[ RUN      ] S.C\nKEELSON_SEED=3\nSegmentation fault\n")
        self.assertEqual("1 passed, 2 failed, 0 skipped", result.line())
        self.assertEqual(["KEELSON_SEED=2 ./dev test asan --run p/S.B", "KEELSON_SEED=3 ./dev test asan --run p/S.C"],
                         self.repeats("asan", result))

    def test_a_program_that_fails_after_its_last_case_fails(self):
        result = self.junit("[ RUN      ] S.A\n[       OK ] S.A (0 ms)\n[  PASSED  ] 1 test.\n")
        self.assertEqual(["./dev test tsan --run p"], self.repeats("tsan", result))

    def test_a_program_that_exits_early_with_0_fails(self):
        self.assertEqual(["./dev test unit --run p/S.A"], self.repeats("unit", self.junit("[ RUN      ] S.A\n", "run")))

    def test_a_parent_without_the_chosen_subtests_does_not_pass(self):
        self.assertEqual(0, counts.of_go_json(go_events(("pass", "TestA")), 0, depth=1).passed)

    def test_each_distinct_sanitizer_report_fails(self):
        with sanitizers.Reports("tsan") as reports:
            self.assertEqual(0, reports.result().failed)
            prefix = reports.environment()["TSAN_OPTIONS"].split("'")[1]
            for pid, place in enumerate("aab"):
                Path(f"{prefix}.keelson.{pid}").write_text(f"pid {pid}\nSUMMARY: ThreadSanitizer: data race {place}\n")
            self.assertEqual(2, reports.result().failed)


class Tiers(unittest.TestCase):
    def test_all_has_every_regular_suite_once_and_whole(self):
        self.assertEqual([suite for suite in suites.SUITES if not suite.prove_only], main.parse("test", ["all"])[1])

    def test_ci_has_the_core_of_the_product(self):
        self.assertLessEqual({"unit", "sim", "conformance", "cluster", "encryption", "backup", "kube", "released", "sql",
                              "migrate", "access", "soak", "lint"}, {suite.name for suite in suites.ci()})
        sanitized = [suite.targets for suite in suites.ci() if suite.preset != "release"]
        self.assertEqual([("backends_threads_test",)], sanitized, "a second whole build would not fit")

    def test_every_mark_for_ci_takes_effect(self):
        marks = sum(path.read_text().count("keelson:ci") for path in (ROOT / "compat").rglob("*_test.go"))
        chosen = [suite for suite in suites.ci() if not suite.in_ci]
        self.assertEqual(marks, sum(len(suite.selections[0].short.split("|")) for suite in chosen))
        for suite in chosen:
            self.assertLessEqual(set(suite.tools), set(suites.BY_NAME[suite.name].tools), suite.name)

    def test_the_first_tier_needs_no_tool_and_no_database_and_is_in_ci(self) -> None:
        _, chosen = main.parse("test", [])
        self.assertEqual([], [tool for suite in chosen for tool in suite.tools])
        self.assertNotIn("postgresql", [package for suite in chosen for package in main.steps.packages_of(suite)])
        self.assertLessEqual({suite.name for suite in chosen}, {suite.name for suite in suites.ci()})

    def test_proving_the_archive_repeats_the_black_box_suites_in_the_sandbox(self) -> None:
        _, (own, *others) = main.parse("prove", ["archive"])
        self.assertEqual(suites.BY_NAME["archive"], own)
        self.assertLessEqual({"conformance", "cluster", "backup", "sql", "memory", "soak"}, {suite.name for suite in others})
        self.assertTrue(all(suite.sandbox for suite in others))
        failure = counts.failure("TestA", "", "TestA").failures[0]
        self.assertEqual("./dev test conformance --sandbox --run TestA", run.repeat_command("prove", others[0], failure))

    def test_a_suite_that_would_ignore_the_sandbox_or_the_coverage_is_refused(self) -> None:
        for mode, arguments in (("test", ["unit", "--sandbox"]), ("prove", ["kill", "--sandbox"]), ("coverage", ["asan"])):
            with self.assertRaises(SystemExit), contextlib.redirect_stderr(io.StringIO()):
                main.parse(mode, arguments)

    def test_the_named_go_tests_exist(self):
        for suite in suites.SUITES + suites.FIRST_TIER:
            for selection in suite.selections:
                source = "".join(path.read_text() for path in (ROOT / "compat" / selection.package).glob("*_test.go"))
                if selection.short.startswith("-run=^Test("):
                    for name in selection.short.partition("(")[2].partition(")")[0].split("|"):
                        self.assertTrue(f"func Test{name}(" in source, f"{selection.package}: Test{name}")

    def test_every_go_test_belongs_to_a_suite(self) -> None:
        tested = {path.relative_to(ROOT / "compat").parts[0] for path in (ROOT / "compat").rglob("*_test.go")}
        selected = {selection.package.partition("/")[0] for suite in suites.SUITES for selection in suite.go_packages}
        # The example controller is a module of its own. TestRecipeController of the suite swap runs its tests.
        self.assertEqual(set(), tested - selected - {"bin", "examples"})

    def test_paths(self):
        for path, name in (("backends/state/engine", "tests/backends/state/engine"), ("tests/raft/wal/", "tests/raft/wal"),
                           ("backends/state/store/read/reads.cc", "tests/backends/state/store"), ("raft", "tests/raft"),
                           ("compat/packaging", "package"), ("tests/tidy", "tests/tidy"), ("sql", "sql"),
                           ("deploy", "deploy"), ("deploy/monitoring", "monitoring"), ("api/proto", "tests/api/model"),
                           ("deploy/image/build", None), ("LICENSE", None), ("no/such", None), ("..", None)):
            suite = modules.suite_named(path)
            self.assertEqual(name, suite and suite.name, path)
        self.assertEqual(("engine_test",), modules.suite_named("backends/state/engine").targets)


class HostedSuites(InFolder):
    def selected(self, suite: str, tests: set[str]) -> set[str]:
        (selection,) = suites.BY_NAME[suite].go_packages
        return {test for test in tests if not re.search(selection.short.removeprefix("-skip="), test)}

    def test_names_and_paths(self) -> None:
        for name, files in {"auth": ("auth/cli_test.go", "auth/testdata", "access/auth_cli_test.go"),
                            "watchmem": ("watchmem/watcher.go", "memory/watchmem_test.go"),
                            "operations": ("operations/operations_test.go", "metrics/operations_test.go"),
                            "access": ("access/jwt_test.go",), "memory": ("memory/memory_test.go",),
                            "metrics": ("metrics/page.go",), "harness": ("harness/auth_listing.go",)}.items():
            for path in (name, *files):
                self.assertEqual(name, modules.suite_named(f"compat/{path}").name)
                with mock.patch.object(modules, "CALLER", ROOT / "compat"):
                    self.assertEqual(name, modules.suite_named(f"./{path}").name)
            self.assertEqual(name, modules.suite_named(name).name)

    def test_each_test_is_in_one_suite(self) -> None:
        for hosted, host in suites.HOSTED_BY.items():
            self.assertEqual([], list((ROOT / "compat" / hosted).rglob("*.go")), "no suite would run these")
            source = "".join(path.read_text() for path in (ROOT / "compat" / host).glob("*_test.go"))
            tests = set(re.findall(r"func (Test\w+)\(\w+ \*testing.T\)", source))
            first, second = self.selected(hosted, tests), self.selected(host, tests)
            self.assertTrue(first and second, hosted)
            self.assertCountEqual(tests, [*first, *second])

    def test_a_new_test_belongs_to_the_suite_of_its_file(self) -> None:
        (self.folder / "access").mkdir()
        tests = {"auth_new_test.go": "TestA", "authority_test.go": "TestAB", "watchmem_test.go": "FuzzC"}
        for file, test in tests.items():
            (self.folder / "access" / file).write_text(f"package access\n\nfunc {test}() {{}}\n")
        with mock.patch.object(suites, "COMPAT", self.folder):
            self.assertEqual({"TestA"}, self.selected("auth", set(tests.values())))
            self.assertEqual({"TestAB", "FuzzC"}, self.selected("access", set(tests.values())))


class SideBySide(unittest.TestCase):
    def run_suites(self, mode, chosen, run_suite):
        with mock.patch.object(run.kinds, "run", run_suite), contextlib.redirect_stdout(io.StringIO()) as output:
            status = run.Run(mode, chosen, "").run()
        return status, output.getvalue().splitlines()

    def test_three_waiting_suites_run_at_once(self):
        together = threading.Barrier(run.SIDE_BY_SIDE, timeout=60)

        def meet(*_):
            together.wait()
            return counts.Result(passed=1)

        status, lines = self.run_suites("test", [suites.Suite(name, targets=()) for name in "abcdef"], meet)
        self.assertEqual((0, "6 passed, 0 failed, 0 skipped"), (status, lines[-1]))

    def overlaps(self, mode):
        """The names of the suites that ran beside another. Only c measures."""
        running, found = set(), set()

        def note(suite, _):
            running.add(suite.name)
            time.sleep(0.1)
            if len(running) > 1:
                found.update(running.copy())
            running.remove(suite.name)
            return counts.Result(passed=1)

        self.run_suites(mode, [suites.Suite(name, targets=(), measures=name == "c") for name in "abcde"], note)
        return found

    def test_a_suite_that_measures_and_every_long_form_run_alone(self):
        self.assertNotIn("c", self.overlaps("test"))
        self.assertEqual(set(), self.overlaps("prove"))

    def test_a_failed_helper_program_fails_only_its_suite(self):
        outcomes = mock.Mock(side_effect=[subprocess.CalledProcessError(1, "make_seeds"), counts.Result(passed=1)])
        status, lines = self.run_suites("test", [suites.Suite(name, targets=()) for name in "ab"], outcomes)
        self.assertEqual((1, "1 passed, 1 failed, 0 skipped"), (status, lines[-1]))
        self.assertIn("make_seeds", "\n".join(lines))

    def test_a_skipped_test_fails_the_run(self):
        status, lines = self.run_suites("test", [suites.Suite("a", targets=())], lambda *_: counts.Result(passed=1, skipped=1))
        self.assertEqual((1, "1 passed, 0 failed, 1 skipped"), (status, lines[-1]))

    def test_an_interrupt_ends_the_running_commands(self):
        def interrupt(*_):
            time.sleep(0.5)
            os.kill(os.getpid(), signal.SIGINT)
            return counts.Result(failed=run.steps.execute(["sleep", "120"])[0])

        started = time.monotonic()
        self.addCleanup(run.steps._interrupted.clear)
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        with self.assertRaises(KeyboardInterrupt):
            self.run_suites("test", [suites.Suite("a", targets=())], interrupt)
        self.assertLess(time.monotonic() - started, 100)


class Scripts(InFolder):
    def install_as_a_user(self, os_release: str, sudo_status: int | None) -> tuple[int, str, str]:
        """The status and messages of the installer where nothing is installed, and what it has run as root."""
        folder = Path(tempfile.mkdtemp(dir=self.folder))
        (folder / "os-release").write_text(os_release)
        (folder / "ran").touch()
        for name in ("bash", "sed", "tr", "fold", "realpath"):
            (folder / name).symlink_to(shutil.which(name) or name)
        scripts = {"id": "echo 1000", "dpkg-query": "exit 1", "apt-get": f"echo apt-get >>{folder}/ran"}
        if sudo_status is not None:
            scripts["sudo"] = f'echo "$*" >>{folder}/ran; exit {sudo_status}'
        for name, text in scripts.items():
            (folder / name).write_text(f"#!/bin/sh\n{text}\n")
            (folder / name).chmod(0o755)
        done = subprocess.run([ROOT / "deploy/install_packages", "build"], capture_output=True, text=True, check=False,
                              env={"KEELSON_OS_RELEASE": str(folder / "os-release"), "PATH": str(folder)})
        return done.returncode, done.stderr, (folder / "ran").read_text()

    def test_another_distribution_gets_a_list_and_no_apt(self) -> None:
        status, messages, ran = self.install_as_a_user('ID="rocky"\nID_LIKE="rhel centos fedora"\n', sudo_status=0)
        self.assertEqual((0, ""), (status, ran))
        self.assertIn("libpqxx-dev", messages)

    def test_debian_and_its_derivatives_install_through_sudo(self) -> None:
        for os_release in ("ID=debian", "ID=ubuntu\nID_LIKE=debian", 'ID=pop\nID_LIKE="ubuntu debian"',
                           "ID=elementary\nID_LIKE=ubuntu"):
            status, _, ran = self.install_as_a_user(os_release, sudo_status=0)
            self.assertEqual(0, status, os_release)
            self.assertRegex(ran, r"^\S+/deploy/install_packages g\+\+ .* libpqxx-dev ", os_release)

    def test_without_privileges_only_debian_stops(self) -> None:
        for sudo_status in (None, 1):
            for os_release, expected in (("ID=debian", 1), ("ID=ubuntu\nID_LIKE=debian", 0)):
                status, messages, _ = self.install_as_a_user(os_release, sudo_status)
                self.assertEqual(expected, status, os_release)
                self.assertRegex(messages, r"Install them as root:\n  \S+/deploy/install_packages g\+\+ ")

    def test_a_checkout_behind_a_link_is_configured_by_its_real_path(self) -> None:
        """The linters failed there, because the compile commands named files outside the checkout."""
        real = self.folder.resolve() / "real"
        (real / "cmake").mkdir(parents=True)
        (real / "build/release").mkdir(parents=True)
        (real / "CMakePresets.json").touch()
        shutil.copy(ROOT / "cmake/build", real / "cmake")
        (self.folder / "link").symlink_to(real)
        (self.folder / "cmake").write_text('#!/bin/sh\necho "$PWD" >&2\n')
        (self.folder / "cmake").chmod(0o755)
        done = subprocess.run([self.folder / "link/cmake/build", "release"], capture_output=True, text=True, check=True,
                              env={"PATH": f"{self.folder}:{os.environ['PATH']}"})
        self.assertEqual({str(real)}, set(done.stderr.split()))

    def dev_package(self, own: str, *arguments: str) -> subprocess.CompletedProcess[str]:
        """Runs a copy of ./dev on a machine of that architecture, where CPack names the package after its preset."""
        scripts = {"dev": (ROOT / "dev").read_text(), "deploy/install_packages": "#!/bin/sh", "cmake/build": "#!/bin/sh",
                   "bin/dpkg": f"#!/bin/sh\necho {own}",
                   "bin/cpack": f"#!/bin/sh\ncase $2 in */arm64/*) name=cross_arm64 ;; *) name=native_{own} ;; esac\n"
                                "mkdir -p $4 && touch $4/$name.deb"}
        for name, text in scripts.items():
            (self.folder / name).parent.mkdir(exist_ok=True)
            (self.folder / name).write_text(text)
            (self.folder / name).chmod(0o755)
        return subprocess.run([self.folder / "dev", "package", *arguments], capture_output=True, text=True, check=False,
                              env=dict(os.environ, PATH=f"{self.folder}/bin:{os.environ['PATH']}"))

    def test_a_package_replaces_only_that_of_its_architecture(self) -> None:
        for own, arguments, name in (("amd64", [], "native_amd64"), ("amd64", ["--arch", "arm64"], "cross_arm64"),
                                     ("amd64", ["--arch=amd64"], "native_amd64"),
                                     ("arm64", ["--arch", "arm64"], "native_arm64")):
            self.assertEqual(f"build/package/{name}.deb\n", self.dev_package(own, *arguments).stdout)
        self.assertEqual(["native_amd64.deb", "native_arm64.deb"], sorted(os.listdir(self.folder / "build/package")))

    def test_an_unknown_architecture_is_refused(self) -> None:
        for arguments in (["--arch", "riscv64"], ["--arch"], ["--arch="]):
            done = self.dev_package("amd64", *arguments)
            self.assertEqual(2, done.returncode)
            self.assertIn("--arch takes this machine's architecture (amd64) or arm64", done.stderr)

    def test_the_strict_build_reuses_the_other_in_any_locale_and_fails_on_its_warnings(self):
        (self.folder / "a.cc").write_text("int f() { int unused; return 0; }\n")
        env = dict(os.environ, CCACHE_DIR=str(self.folder / "cache"))
        for options, locale, status in (([], "C", 0), (["--strict"], "C.UTF-8", 1)):
            done = subprocess.run([ROOT / "cmake/compile", *options, "c++", "-Wall", "-c", "a.cc"], cwd=self.folder,
                                  env=env | {"LC_CTYPE": locale}, capture_output=True, text=True, check=False)
            self.assertEqual(status, done.returncode)
            self.assertIn("-Wunused-variable", done.stderr)
        self.assertIn("\ncache_miss\t1\n", subprocess.check_output(["ccache", "--print-stats"], env=env, text=True))


class LintCache(unittest.TestCase):
    INSTALLED = "clang-19\t1:19.1.7-3\nclang-tidy-19\t1:19.1.7-3\nlibssl-dev:amd64\t3.0.17-1\n"

    def test_the_linters_and_the_headers_decide(self) -> None:
        self.assertEqual(self.INSTALLED.splitlines(), lint_cache.packages_that_decide(self.INSTALLED))

    def test_other_packages_keep_the_results(self) -> None:
        """Otherwise clang-tidy reads every source twice on a new machine, and CI runs out of time."""
        others = "clang-format-14\t1:14.0.6-12\nlibclang-cpp14\t1:14.0.6-12\nlibremoved-dev\t\npython3-venv\t3.11.2-1\n"
        self.assertEqual(self.INSTALLED.splitlines(), lint_cache.packages_that_decide(self.INSTALLED + others))


if __name__ == "__main__":
    unittest.main()
