"""The suites of `./dev test` and `./dev prove`, and their tiers. docs/testing.md describes them."""

import random
from dataclasses import dataclass, field, replace


@dataclass(frozen=True)
class Selection:
    """Tests of one Go package below compat/, by the flags of `go test` in the short and in the long form."""

    package: str
    short: str = ""
    long: str | None = None  # by default as the short form
    cold_values: bool = False  # its servers have no value cache
    arm64: bool = False  # its servers are those of the preset arm64, under qemu-user


@dataclass(frozen=True)
class Essential:
    """The share of a Go suite that the bare `./dev test` runs."""

    tests: str  # top-level tests, as a regular expression
    seconds: int
    tools: tuple[str, ...] = ()


@dataclass(frozen=True)
class Suite:
    name: str
    seconds: int  # of the short form on two cores, without builds
    tools: tuple[str, ...] = ()  # what compat/tools/build must have built
    kind: str = "go"  # or "ctest", "fuzz", "lint", "script", "arm64"
    packages: tuple[str, ...] = ()  # Debian's, besides those of its kind and preset
    preset: str = "release"
    targets: tuple[str, ...] = ("installed",)  # of that preset: the server and what is installed with it, or more
    prove: dict[str, str] = field(default_factory=lambda: {"KEELSON_PROVE": "1"})  # environment of the long form
    prove_tools: tuple[str, ...] = ()  # further tools of the long form
    prove_only: bool = False  # too long, or too much of the machine, for every change
    command: tuple[str, ...] = ()  # the options of ctest that choose its tests, or the script
    selections: tuple[Selection, ...] = ()  # of a Go suite; by default the package of its name
    parallel: int = 0  # most tests of a Go package at once; 0: one per core
    timeout: int = 1800  # seconds of a Go package in the short form
    essential: Essential | None = None
    share: str = ""  # which of its tests run, if not all

    @property
    def title(self) -> str:
        return f"{self.name} ({self.share})" if self.share else self.name

    @property
    def go_packages(self) -> tuple[Selection, ...]:
        return self.selections or (Selection(f"{self.name}/..."),)


def _only(tests: str) -> str:
    return f"-run=^Test({tests})$"


ETCD_CLI = ("etcd", "etcdctl", "etcdutl")
VENV = ("python3-venv",)  # for moto, Patroni and ruff
PACKAGING = ("dpkg-dev", "file", "mmdebstrap", "umoci")
ARM64_PROGRAMS = ("api_base_test", "engine_test", "raft_wal_test")

# The real server and its subcommands under a sanitizer. Tests that bound memory or time are left out.
SANITIZED_SERVERS = (
    Selection("cluster", _only("Accidents|LeaderFaults|CompactionsAreCompared|MembersFindEachOther")),
    Selection("sql", _only("EveryoneSeesAWriteAtOnce|WatchesHearOfOthersWrites|ALeaseLivesWhoeverKeepsIt|"
                           "KineTableStaysEmptyAfterAFailure|AListOutlastsARestartOfTheDatabase")),
    Selection("backup", _only("EncryptedBackups|RevisionsHistoryAndLeases|AuthIsRestored|PrefixRestore|"
                              "InstancesTakeOver|Mistakes")),
    Selection("differential", _only("Native") + " -ops=1000", _only("Native|SQL"), cold_values=True),
    Selection("gateway", _only("EveryRouteRespondsAsEtcd|WebSocket|CallsEndWhenTheClientLeaves|"
                               "ShutdownEndsStreams")),
    Selection("isolation", _only("Reload|UsageStaysExact|ConcurrentWritesStayWithinTheLimit")),
    Selection("diagnostics", _only("DoctorOnEachBackend|DoctorOnAWrongEndpoint|DoctorWhileMembersFail|"
                                   "EndpointSnapshotAndStoreAgree|ResourceMetricsFollowWritesAndRestarts")),
)

SUITES = [
    Suite("unit", 160, kind="ctest", targets=("all_tests",), command=("-E", "^sim_test$")),
    Suite("sim", 65, kind="ctest", targets=("sim_test",), command=("-L", "^tests/sim$"),
          prove={"KEELSON_SEEDS": "10000"}),
    Suite("conformance", 150, ("etcd",), parallel=4,  # they mostly wait
          targets=("installed", "hostile_server", "example_server", "grpc_server"),
          essential=Essential("Etcd|Memory|Native|SQLite|Postgres", 80, ("etcd",))),
    Suite("cluster", 130, (*ETCD_CLI, "etcd-3.5", "etcd-3.6", "kube-apiserver", "informer"), parallel=6,
          essential=Essential("Accidents|LeaderFaults", 45)),
    Suite("encryption", 125, (*ETCD_CLI, "kine", "kube-apiserver"), parallel=6,
          essential=Essential("NoSecretIsFound", 45, ETCD_CLI)),
    Suite("backup", 120, ("etcd", "etcdutl"), packages=VENV, parallel=4,
          essential=Essential("RevisionsHistoryAndLeases|EncryptedBackups", 10)),
    Suite("kube", 115, ("etcd", "kube-apiserver"), parallel=4, prove_tools=("kube-apiserver-1.36",),
          essential=Essential("TLS|LeaderKills", 25, ("kube-apiserver",))),
    Suite("lint", 60, ("staticcheck",), kind="lint", targets=("api_proto_headers",),
          packages=(*VENV, "golang-go", "clang-19", "clang-tidy-19", "shellcheck", "mypy")),
    Suite("asan", 420, kind="ctest", preset="asan", targets=("all_tests",), prove={}),
    Suite("tsan", 360, kind="ctest", preset="tsan", targets=("all_tests",), prove={}),
    Suite("asan-servers", 150, ("etcd", "etcdutl"), packages=VENV, preset="asan", targets=("keelson",), parallel=3,
          selections=SANITIZED_SERVERS),
    Suite("tsan-servers", 200, ("etcd", "etcdutl"), packages=VENV, preset="tsan", targets=("keelson",), parallel=3,
          selections=SANITIZED_SERVERS),
    Suite("harness", 60, ("etcd",), packages=(*VENV, "pgbouncer")),
    Suite("bench", 5, targets=("engine_bench", "raft_bench", "transport_bench", "watch_bench", "forgetful_server")),
    Suite("differential", 40, ("etcd",)),
    Suite("etcdctl", 135, ETCD_CLI, packages=("e2fsprogs",)),
    Suite("metrics", 50, ("etcd",), parallel=4),
    Suite("monitoring", 45, packages=("prometheus", "prometheus-alertmanager"), parallel=4),
    Suite("interop", 35, targets=("interop_server",)),
    Suite("kill", 15, ("etcd",)),
    Suite("sql", 280, packages=("pgbouncer", "pgpool2"), parallel=4, targets=("installed", "backends_contract_test")),
    Suite("failover", 150, ("kube-apiserver", "informer"), packages=VENV),
    Suite("migrate", 130, (*ETCD_CLI, "kine", "kube-apiserver")),
    Suite("adopt", 40, ("etcd", "etcd-3.6"), parallel=6),
    Suite("auth", 30, ETCD_CLI, packages=("xz-utils",), parallel=4),
    Suite("access", 70, ("etcd", "etcdctl"), parallel=4),
    Suite("gateway", 35, ("etcd",), packages=VENV, parallel=4),
    Suite("services", 10, ("etcd", "etcdctl", "grpcurl"), parallel=4),
    Suite("flags", 45, ("etcd", "etcd-3.5", "etcd-3.6"), packages=("strace",), parallel=4),
    Suite("operations", 15, ("etcd",), parallel=4),
    Suite("peers", 20, ("etcd", "etcd-3.6"), targets=("raft_member",)),
    Suite("s3", 25, packages=VENV, targets=("objects_s3_client",)),
    Suite("isolation", 40, ("etcd",), parallel=4),
    Suite("memory", 55),
    Suite("watchmem", 10),
    Suite("released", 70, packages=("xz-utils",)),
    Suite("package", 65, packages=PACKAGING, prove_tools=("etcd",),
          selections=(Selection("packaging/...", "-skip=^TestArm64$"),)),
    Suite("upstream", 45, (*ETCD_CLI, "etcd-common.test")),
    Suite("localkube", 10, ("etcdutl",), packages=("procps",)),
    Suite("nodes", 1100, (*ETCD_CLI, "kine", "kubeadm", "helm"), packages=PACKAGING, parallel=2, timeout=5400, prove_only=True),
    Suite("scale", 60, (*ETCD_CLI, "kube-apiserver"), parallel=3),
    Suite("cold", 70, (*ETCD_CLI, "etcd-3.6", "kube-apiserver"), parallel=6, selections=(
        Selection("conformance", _only("Native"), _only("Native|SQLite|Postgres"), cold_values=True),
        Selection("differential", _only("Native") + " -ops=1500", _only("Native|SQL|Auth"), cold_values=True),
        Selection("adopt", _only("Directories") + " -seeds=6", "", cold_values=True),
        Selection("encryption", _only("NoSecretIsFound") + "/./aesgcm", "", cold_values=True))),
    Suite("diagnostics", 90, ("etcd", "kube-apiserver"), parallel=4),
    Suite("console", 60, ("kube-apiserver",), packages=("chromium", "fonts-liberation", "npm"), parallel=4),
    Suite("deploy", 35, ("etcd", "kube-apiserver", "kubeadm", "helm"), packages=VENV, parallel=4),
    Suite("soak", 220, ("kube-apiserver",), packages=("e2fsprogs",),
          selections=(Selection("soak/...", "-duration=3m -round=90s -seed=56", "-duration=60m"),)),
    Suite("fuzz", 120, kind="fuzz", preset="fuzz", targets=("fuzz_all",)),
    Suite("mysql", 600, (*ETCD_CLI, "kine", "kube-apiserver"), parallel=4, prove={"KEELSON_MYSQL": "oracle"}, prove_only=True,
          targets=("installed", "backends_contract_test"), selections=(
        Selection("conformance", _only("MySQL")),
        Selection("sql", "-run=MySQL|LongRoleName"),
        Selection("migrate", "-run=MySQL|AroundAllStores"),
        Selection("encryption", _only("NoSecretIsFound") + "/mysql"),
        Selection("differential", _only("MySQL")),
        Selection("kill", _only("MySQL")))),
    # Builds the previous release first.
    Suite("upgrade", 600, timeout=3600, prove_only=True),
    Suite("arm64", 900, kind="arm64", packages=PACKAGING, prove={}, prove_only=True,
          command=("-R", f"^({'|'.join(ARM64_PROGRAMS)}|.*_purity)$"), selections=(
        Selection("conformance", _only("Memory|Native|SQLite|Postgres"), arm64=True),
        Selection("packaging", _only("Arm64")))),
    Suite("fresh", 2600, kind="script", targets=(), packages=("mmdebstrap",), command=("tests/fresh/run",),
          prove_only=True),
]
BY_NAME = {suite.name: suite for suite in SUITES}


def _share(suite: Suite, essential: bool) -> Suite:
    """A Go suite's essential tests, or its other ones."""
    if suite.essential is None:
        return suite
    tests, seconds = _only(suite.essential.tests), suite.essential.seconds
    if essential:
        return replace(suite, share="essential", seconds=seconds, tools=suite.essential.tools, packages=(),
                       targets=("keelson",), selections=(Selection(suite.name, tests),))
    return replace(suite, share="the rest", seconds=suite.seconds - seconds,
                   selections=(Selection(f"{suite.name}/...", tests.replace("-run=", "-skip=")),))


def essential() -> list[Suite]:
    """What the bare `./dev test` runs."""
    return [BY_NAME["unit"], BY_NAME["sim"], *(_share(suite, True) for suite in SUITES if suite.essential)]


def required() -> list[Suite]:
    """What no time limit leaves out."""
    return [*essential(), BY_NAME["lint"], BY_NAME["asan"]]


def regular(order: str) -> list[Suite]:
    """What `./dev test all` runs. A non-empty `order` shuffles the suites after the sanitizers' C++ tests."""
    first = [*required(), BY_NAME["tsan"]]
    others = [_share(suite, False) for suite in SUITES if suite not in first and not suite.prove_only]
    if order:
        random.Random(order).shuffle(others)
    return first + others
