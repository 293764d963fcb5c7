"""The suites of `./dev test` and `./dev prove`. docs/testing.md describes them."""

import re
from dataclasses import dataclass, field, replace
from pathlib import Path

COMPAT = Path(__file__).resolve().parents[2] / "compat"
# Suites that are the files NAME_* in the Go package of another suite, which has all its other files.
HOSTED_BY = {"auth": "access", "watchmem": "memory", "operations": "metrics"}
# The line above a Go test that CI runs. It names the tools that this test needs.
CI_MARK = re.compile(r"^//keelson:ci\b(.*)\nfunc Test(\w+)\(", re.MULTILINE)


@dataclass(frozen=True)
class Selection:
    """Tests of one Go package below compat/, by the flags of `go test` in the short and in the long form."""

    package: str
    short: str = ""
    long: str | None = None  # by default as the short form
    cold_values: bool = False  # its servers have no value cache
    arm64: bool = False  # its servers are those of the preset arm64, under qemu-user


@dataclass(frozen=True)
class Suite:
    name: str
    tools: tuple[str, ...] = ()  # what compat/tools/build must have built
    kind: str = "go"  # or "ctest", "fuzz", "lint", "script", "arm64"
    packages: tuple[str, ...] = ()  # Debian's, besides those of its kind and preset
    preset: str = "release"
    targets: tuple[str, ...] = ("installed",)  # of that preset: the server and what is installed with it, or more
    prove: dict[str, str] = field(default_factory=lambda: {"KEELSON_PROVE": "1"})  # environment of the long form
    prove_tools: tuple[str, ...] = ()  # further tools of the long form
    prove_only: bool = False  # too long, or too much of the machine, for every change
    command: tuple[str, ...] = ()  # the options of ctest that choose its tests, or the script
    selections: tuple[Selection, ...] = ()  # of a Go suite; by default the package of its name, or see HOSTED_BY
    parallel: int = 0  # most tests of a Go package at once; 0: one per core
    timeout: int = 1800  # seconds of a Go package in the short form
    archive: str = ""  # the preset whose release archive it needs
    in_ci: bool = False  # all of its short form; of other Go suites, CI runs the tests that have CI_MARK
    measures: bool = False  # time or memory, or it keeps the processors busy: no other suite runs beside it
    databases: bool = True  # whether a Go suite starts PostgreSQL and MariaDB
    sandbox: bool = False  # its servers are the archive's, under the restrictions of the unit; it has only a short form

    @property
    def title(self) -> str:
        return f"{self.name} (in the sandbox)" if self.sandbox else self.name

    @property
    def runs_alone(self) -> bool:
        """The other suites mostly wait for their servers."""
        return self.measures or self.kind != "go"

    @property
    def go_packages(self) -> tuple[Selection, ...]:
        return self.selections or (_own_tests(self.name),)


def owner(package: str, file: str) -> str:
    """The hosted suite that has this file of a Go package, or else the package's name."""
    prefix = file.partition("_")[0]
    return prefix if HOSTED_BY.get(prefix) == package else package


def _own_tests(name: str) -> Selection:
    """A suite's package without the tests of other suites. It uses -skip, so that --run chooses among the rest."""
    package = HOSTED_BY.get(name, name)
    others = [test for file in sorted((COMPAT / package).glob("*_test.go")) if owner(package, file.name) != name
              for test in re.findall(r"^func (?!TestMain\()((?:Test|Fuzz|Example)\w*)\(", file.read_text(), re.MULTILINE)]
    return Selection(package if name in HOSTED_BY else f"{package}/...", f"-skip=^({'|'.join(others)})$" if others else "")


def _only(tests: str) -> str:
    return f"-run=^Test({tests})$"


ETCD_CLI = ("etcd", "etcdctl", "etcdutl")
VENV = ("python3-venv",)  # for moto, Patroni and ruff
PACKAGING = ("dpkg-dev", "file", "mmdebstrap", "umoci")
ARCHIVING = (*PACKAGING, "make", "bison", "flex")  # the latter for libpq
DURABLE_BACKENDS = "Native|SQLite|Postgres|MySQL"  # the tests of compat/conformance
BACKENDS = "Memory|" + DURABLE_BACKENDS
ARM64_PROGRAMS = ("api_base_test", "engine_test", "raft_wal_test")

# The real server and its subcommands under a sanitizer. Tests that bound memory or time are left out.
SANITIZED_SERVERS = (
    Selection("cluster", _only("Accidents|LeaderFaults|CompactionsAreCompared|MembersFindEachOther|DiskFaults")),
    Selection("sql", _only("EveryoneSeesAWriteAtOnce|WatchesHearOfOthersWrites|ALeaseLivesWhoeverKeepsIt|"
                           "KineTableStaysEmptyAfterAFailure|AListOutlastsARestartOfTheDatabase")),
    Selection("backup", _only("EncryptedBackups|RevisionsHistoryAndLeases|AuthIsRestored|PrefixRestore|"
                              "InstancesTakeOver|Mistakes")),
    Selection("differential", _only("Native") + " -ops=1000", _only("Native|SQL"), cold_values=True),
    Selection("gateway", _only("EveryRouteRespondsAsEtcd|WebSocket|CallsEndWhenTheClientLeaves|"
                               "ShutdownEndsStreams")),
    Selection("lab", "-skip=Kubernetes"),
    Selection("isolation", _only("Reload|UsageStaysExact|ConcurrentWritesStayWithinTheLimit")),
    Selection("diagnostics", _only("DoctorOnEachBackend|DoctorOnAWrongEndpoint|DoctorWhileMembersFail|"
                                   "EndpointSnapshotAndStoreAgree|ResourceMetricsFollowWritesAndRestarts")),
)

SUITES = [
    Suite("unit", kind="ctest", targets=("all_tests",), command=("-E", "sim_test$"), in_ci=True),
    Suite("sim", kind="ctest", targets=("sim_test", "backup_sim_test"), command=("-L", "^tests/sim$"),
          prove={"KEELSON_SEEDS": "10000"}, in_ci=True),

    # These run side by side. The long ones come first, so that none is left to run alone.
    Suite("conformance", ("etcd",), parallel=4,  # they mostly wait
          targets=("installed", "hostile_server", "example_server", "grpc_server"),
          selections=(Selection("conformance/...", "-skip=^TestArchive$"),)),
    Suite("sql", packages=("pgbouncer", "pgpool2"), parallel=4, targets=("installed", "backends_contract_test")),
    Suite("cluster", (*ETCD_CLI, "etcd-3.5", "etcd-3.6", "kube-apiserver", "informer"), parallel=6),
    Suite("backup", ("etcd", "etcdutl"), packages=VENV, parallel=4),
    Suite("encryption", (*ETCD_CLI, "kine", "kube-apiserver"), parallel=6),
    Suite("migrate", (*ETCD_CLI, "kine", "kube-apiserver")),
    Suite("access", ("etcd", "etcdctl"), parallel=4),
    Suite("released", packages=("xz-utils",)),
    Suite("kube", ("etcd", "kube-apiserver"), parallel=4, prove_tools=("kube-apiserver-1.36",)),
    Suite("failover", ("kube-apiserver", "informer"), packages=VENV),
    Suite("undo", ("etcd", "etcdctl", "kube-apiserver", "kube-controller-manager"), parallel=4),
    Suite("diagnostics", ("etcd", "kube-apiserver"), parallel=4),
    Suite("cold", (*ETCD_CLI, "etcd-3.6", "kube-apiserver"), parallel=6, selections=(
        Selection("conformance", _only("Native"), _only(DURABLE_BACKENDS), cold_values=True),
        Selection("differential", _only("Native") + " -ops=1500", _only("Native|SQL|Auth"), cold_values=True),
        Selection("adopt", _only("Directories") + " -seeds=6", "", cold_values=True),
        Selection("encryption", _only("NoSecretIsFound") + "/./aesgcm", "", cold_values=True))),
    Suite("console", ("kube-apiserver",), packages=("chromium", "fonts-liberation", "npm"), parallel=4),
    Suite("harness", ("etcd",), packages=(*VENV, "pgbouncer")),
    Suite("metrics", ("etcd",), parallel=4),
    Suite("monitoring", packages=("prometheus", "prometheus-alertmanager"), parallel=4),
    Suite("flags", ("etcd", "etcd-3.5", "etcd-3.6"), packages=("strace",), parallel=4),
    Suite("differential", ("etcd",)),
    Suite("adopt", ("etcd", "etcd-3.6"), parallel=6),
    Suite("gateway", ("etcd",), packages=VENV, parallel=4),
    Suite("interop", targets=("interop_server",)),
    Suite("deploy", ("etcd", "kube-apiserver", "kubeadm", "helm"), packages=VENV, parallel=4),
    Suite("auth", ETCD_CLI, packages=("xz-utils",), parallel=4),
    Suite("lab", ("kube-apiserver",), targets=("keelson", "keelson-lab"), parallel=4),
    Suite("s3", packages=VENV, targets=("objects_s3_client",)),
    Suite("peers", ("etcd", "etcd-3.6"), targets=("raft_member",)),
    Suite("kill", ("etcd",)),
    Suite("operations", ("etcd",), parallel=4),
    Suite("services", ("etcd", "etcdctl", "grpcurl"), parallel=4),
    Suite("localkube", ("etcdutl",), packages=("procps",), targets=("installed", "keelson-lab")),

    Suite("soak", ("kube-apiserver",), packages=("e2fsprogs",), in_ci=True, measures=True,
          selections=(Selection("soak/...", "-duration=90s -seed-from-commit", "-duration=60m"),)),
    Suite("bench", targets=("engine_bench", "raft_bench", "transport_bench", "watch_bench", "forgetful_server"),
          measures=True),
    Suite("memory", measures=True),
    Suite("watchmem", measures=True),
    Suite("isolation", ("etcd",), parallel=4, measures=True),
    Suite("scale", (*ETCD_CLI, "kube-apiserver"), parallel=3, measures=True),
    Suite("etcdctl", ETCD_CLI, packages=("e2fsprogs",), measures=True),
    Suite("upstream", (*ETCD_CLI, "etcd-common.test"), measures=True),
    Suite("swap", (*ETCD_CLI, "kine", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl", "kwok",
                        "etcd-common.test"), packages=("hey", "iproute2"), targets=("keelson", "keelson-lab", "example_server"),
          selections=(Selection("swap", "-skip=^TestCalibration$", ""), Selection("stores"), Selection("figures")),
          measures=True),
    Suite("package", ("etcd",), packages=PACKAGING, selections=(Selection("packaging/...", "-skip=^TestArm64$"),),
          measures=True),
    Suite("archive", ("etcd", "etcd-3.6", "etcdctl"), targets=(), archive="release", parallel=4,
          packages=(*ARCHIVING, *VENV, "procps", "qemu-user", "strace", "systemd-container"),
          selections=(Selection("archive/...", "-skip=^TestArm64$"), Selection("conformance", _only("Archive"))),
          measures=True),
    Suite("lint", ("staticcheck",), kind="lint", targets=("api_proto_headers",),
          packages=(*VENV, "golang-go", "clang-19", "clang-tidy-19", "shellcheck", "mypy"), in_ci=True),
    Suite("threads", kind="ctest", preset="tsan", targets=("backends_threads_test",), prove={}, in_ci=True,
          command=("-R", "^backends_threads_test$")),
    Suite("asan", kind="ctest", preset="asan", targets=("all_tests",), prove={}, command=("-E", "^(dev|tidy)$")),
    Suite("asan-servers", ("etcd", "etcdutl"), packages=VENV, preset="asan", targets=("keelson", "keelson-lab"), parallel=3,
          selections=SANITIZED_SERVERS, measures=True),
    Suite("tsan", kind="ctest", preset="tsan", targets=("all_tests",), prove={},
          command=("-E", "^(backends_threads_test|dev|tidy)$")),
    Suite("tsan-servers", ("etcd", "etcdutl"), packages=VENV, preset="tsan", targets=("keelson", "keelson-lab"), parallel=3,
          selections=SANITIZED_SERVERS, measures=True),
    Suite("fuzz", kind="fuzz", preset="fuzz", targets=("fuzz_all",)),

    Suite("nodes", (*ETCD_CLI, "kine", "kubeadm", "helm"), packages=PACKAGING, parallel=2, timeout=7200, prove_only=True,
          measures=True),
    Suite("mysql", (*ETCD_CLI, "kine", "kube-apiserver"), parallel=4, prove_only=True,
          prove={"KEELSON_MYSQL": "oracle", "KEELSON_BACKEND": "mysql"}, targets=("installed", "backends_contract_test"), selections=(
        Selection("conformance", _only("MySQL")),
        Selection("sql", "-run=MySQL|LongRoleName"),
        Selection("migrate", "-run=MySQL|AroundAllStores"),
        Selection("encryption", _only("NoSecretIsFound") + "/mysql"),
        Selection("differential", _only("SQL") + "/mysql"),
        Selection("kill", _only("SQL") + "/mysql")), measures=True),
    # Builds the previous release first.
    Suite("upgrade", timeout=3600, prove_only=True, measures=True),
    Suite("arm64", kind="arm64", packages=ARCHIVING, prove={}, prove_only=True, archive="arm64",
          command=("-R", f"^({'|'.join(ARM64_PROGRAMS)}|.*_purity)$"), selections=(
        Selection("conformance", _only(BACKENDS), arm64=True),
        Selection("packaging", _only("Arm64")),
        Selection("archive", _only("Arm64")))),
    Suite("fresh", kind="script", targets=(), packages=("mmdebstrap",), command=("tests/fresh/run",),
          prove_only=True),
]
BY_NAME = {suite.name: suite for suite in SUITES}

_FIRST_TIER_PROGRAMS = ("api_base_test", "api_model_test", "transport_test", "shim_auth_test", "shim_rpc_test",
                        "shim_watch_test", "backends_store_test", "engine_test", "backends_contract_test",
                        "backends_crypt_test", "backends_sqlite_test", "bbolt_test", "raft_core_test", "raft_wal_test")
# What the bare `./dev test` runs: the modules on the path of a request, and the real server.
# It needs no root, no database server, and neither etcd nor Kubernetes.
FIRST_TIER = [
    replace(BY_NAME["unit"], targets=_FIRST_TIER_PROGRAMS, command=("-R", f"^({'|'.join(_FIRST_TIER_PROGRAMS)})$")),
    Suite(name="conformance", targets=("keelson",), databases=False, parallel=4,
          selections=(Selection("conformance", _only("Memory|Native|SQLite")),)),
]


def regular() -> list[Suite]:
    """What `./dev test all` runs."""
    return [suite for suite in SUITES if not suite.prove_only]


def _marked_for_ci(suite: Suite) -> Suite | None:
    """The suite's tests that have CI_MARK, with the server and the tools that they name."""
    package = HOSTED_BY.get(suite.name, suite.name)
    files = [file for file in sorted((COMPAT / package).glob("*_test.go")) if owner(package, file.name) == suite.name]
    marks = [mark for file in files for mark in CI_MARK.findall(file.read_text())]
    if not marks:
        return None
    tools = dict.fromkeys(tool for named, _ in marks for tool in named.split())
    return replace(suite, tools=tuple(tools), targets=("keelson",),
                   selections=(Selection(package, _only("|".join(test for _, test in marks))),))


def ci() -> list[Suite]:
    """What `./dev test ci` runs. It depends on nothing but the commit."""
    chosen = (suite if suite.in_ci else _marked_for_ci(suite) for suite in regular())
    return [suite for suite in chosen if suite is not None]


# Regular Go suites that test another program than the server, or the server in another package.
NOT_OF_THE_SERVER = ("harness", "bench", "interop", "peers", "s3", "package", "archive", "localkube", "lab", "swap")


def black_box() -> list[Suite]:
    """The regular suites that test the server of KEELSON_BIN."""
    return [suite for suite in SUITES if suite.kind == "go" and suite.preset == "release" and not suite.prove_only
            and suite.name not in NOT_OF_THE_SERVER]


def in_sandbox(suite: Suite) -> Suite:
    return replace(suite, sandbox=True, archive="release", packages=(*suite.packages, *ARCHIVING, "systemd"))


def with_the_archive() -> list[Suite]:
    """What `./dev prove archive` adds to the long form of that suite. The soak has a new seed."""
    soak = replace(BY_NAME["soak"], selections=(Selection("soak/...", "-duration=10m"),))
    return [in_sandbox(soak if suite.name == "soak" else suite) for suite in black_box()]
