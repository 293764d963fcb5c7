"""The suites of `./dev test` and `./dev prove`, and their tiers. docs/testing.md describes them."""

import random
import re
from dataclasses import dataclass, field, replace
from pathlib import Path

COMPAT = Path(__file__).resolve().parents[2] / "compat"
# Suites that are the files NAME_* in the Go package of another suite, which has all its other files.
HOSTED_BY = {"auth": "access", "watchmem": "memory", "operations": "metrics"}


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
    selections: tuple[Selection, ...] = ()  # of a Go suite; by default the package of its name, or see HOSTED_BY
    parallel: int = 0  # most tests of a Go package at once; 0: one per core
    timeout: int = 1800  # seconds of a Go package in the short form
    archive: str = ""  # the preset whose release archive it needs
    share: str = ""  # which of its tests run, if not all
    databases: bool = True  # whether a Go suite starts PostgreSQL and MariaDB
    sandbox: bool = False  # its servers are the archive's, under the restrictions of the unit; it has only a short form

    @property
    def title(self) -> str:
        notes = ", ".join(note for note in (self.share, "in the sandbox" if self.sandbox else "") if note)
        return f"{self.name} ({notes})" if notes else self.name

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
    Suite("unit", 160, kind="ctest", targets=("all_tests",), command=("-E", "sim_test$")),
    Suite("sim", 75, kind="ctest", targets=("sim_test", "backup_sim_test"), command=("-L", "^tests/sim$"),
          prove={"KEELSON_SEEDS": "10000"}),
    Suite("conformance", 150, ("etcd",), parallel=4,  # they mostly wait
          targets=("installed", "hostile_server", "example_server", "grpc_server"),
          selections=(Selection("conformance/...", "-skip=^TestArchive$"),)),
    Suite("cluster", 240, (*ETCD_CLI, "etcd-3.5", "etcd-3.6", "kube-apiserver", "informer"), parallel=6),
    Suite("encryption", 125, (*ETCD_CLI, "kine", "kube-apiserver"), parallel=6),
    Suite("backup", 180, ("etcd", "etcdutl"), packages=VENV, parallel=4),
    Suite("undo", 200, ("etcd", "etcdctl", "kube-apiserver", "kube-controller-manager"), parallel=4),
    Suite("kube", 115, ("etcd", "kube-apiserver"), parallel=4, prove_tools=("kube-apiserver-1.36",)),
    Suite("lint", 60, ("staticcheck",), kind="lint", targets=("api_proto_headers",),
          packages=(*VENV, "golang-go", "clang-19", "clang-tidy-19", "shellcheck", "mypy")),
    Suite("asan", 420, kind="ctest", preset="asan", targets=("all_tests",), prove={}),
    Suite("tsan", 360, kind="ctest", preset="tsan", targets=("all_tests",), prove={}),
    Suite("asan-servers", 150, ("etcd", "etcdutl"), packages=VENV, preset="asan", targets=("keelson", "keelson-lab"), parallel=3,
          selections=SANITIZED_SERVERS),
    Suite("tsan-servers", 200, ("etcd", "etcdutl"), packages=VENV, preset="tsan", targets=("keelson", "keelson-lab"), parallel=3,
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
    Suite("failover", 330, ("kube-apiserver", "informer"), packages=VENV),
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
    Suite("package", 110, ("etcd",), packages=PACKAGING, selections=(Selection("packaging/...", "-skip=^TestArm64$"),)),
    Suite("archive", 110, ("etcd", "etcd-3.6", "etcdctl"), targets=(), archive="release", parallel=4,
          packages=(*ARCHIVING, *VENV, "procps", "qemu-user", "strace", "systemd-container"),
          selections=(Selection("archive/...", "-skip=^TestArm64$"), Selection("conformance", _only("Archive")))),
    Suite("upstream", 45, (*ETCD_CLI, "etcd-common.test")),
    Suite("localkube", 10, ("etcdutl",), packages=("procps",), targets=("installed", "keelson-lab")),
    Suite("nodes", 2400, (*ETCD_CLI, "kine", "kubeadm", "helm"), packages=PACKAGING, parallel=2, timeout=7200, prove_only=True),
    Suite("scale", 60, (*ETCD_CLI, "kube-apiserver"), parallel=3),
    Suite("cold", 70, (*ETCD_CLI, "etcd-3.6", "kube-apiserver"), parallel=6, selections=(
        Selection("conformance", _only("Native"), _only(DURABLE_BACKENDS), cold_values=True),
        Selection("differential", _only("Native") + " -ops=1500", _only("Native|SQL|Auth"), cold_values=True),
        Selection("adopt", _only("Directories") + " -seeds=6", "", cold_values=True),
        Selection("encryption", _only("NoSecretIsFound") + "/./aesgcm", "", cold_values=True))),
    Suite("diagnostics", 90, ("etcd", "kube-apiserver"), parallel=4),
    Suite("console", 60, ("kube-apiserver",), packages=("chromium", "fonts-liberation", "npm"), parallel=4),
    Suite("deploy", 35, ("etcd", "kube-apiserver", "kubeadm", "helm"), packages=VENV, parallel=4),
    Suite("soak", 220, ("kube-apiserver",), packages=("e2fsprogs",),
          selections=(Selection("soak/...", "-duration=3m -round=90s -seed-from-commit", "-duration=60m"),)),
    Suite("lab", 30, ("kube-apiserver",), targets=("keelson", "keelson-lab"), parallel=4),
    Suite("swap", 240, (*ETCD_CLI, "kine", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl", "kwok",
                        "etcd-common.test"), packages=("hey", "iproute2"), targets=("keelson", "keelson-lab", "example_server"),
          selections=(Selection("swap", "-skip=^TestCalibration$", ""), Selection("stores"), Selection("figures"))),
    Suite("fuzz", 120, kind="fuzz", preset="fuzz", targets=("fuzz_all",)),
    Suite("mysql", 600, (*ETCD_CLI, "kine", "kube-apiserver"), parallel=4, prove_only=True,
          prove={"KEELSON_MYSQL": "oracle", "KEELSON_BACKEND": "mysql"}, targets=("installed", "backends_contract_test"), selections=(
        Selection("conformance", _only("MySQL")),
        Selection("sql", "-run=MySQL|LongRoleName"),
        Selection("migrate", "-run=MySQL|AroundAllStores"),
        Selection("encryption", _only("NoSecretIsFound") + "/mysql"),
        Selection("differential", _only("SQL") + "/mysql"),
        Selection("kill", _only("SQL") + "/mysql"))),
    # Builds the previous release first.
    Suite("upgrade", 600, timeout=3600, prove_only=True),
    Suite("arm64", 900, kind="arm64", packages=ARCHIVING, prove={}, prove_only=True, archive="arm64",
          command=("-R", f"^({'|'.join(ARM64_PROGRAMS)}|.*_purity)$"), selections=(
        Selection("conformance", _only(BACKENDS), arm64=True),
        Selection("packaging", _only("Arm64")),
        Selection("archive", _only("Arm64")))),
    Suite("fresh", 2000, kind="script", targets=(), packages=("mmdebstrap",), command=("tests/fresh/run",),
          prove_only=True),
]
BY_NAME = {suite.name: suite for suite in SUITES}


def _share(name: str, seconds: int, tests: str, tools: tuple[str, ...] = (), packages: tuple[str, ...] = ()) -> Suite:
    """Some top-level tests of a Go suite, with only the tools and packages that these need."""
    return replace(BY_NAME[name], share="a share", seconds=seconds, tools=tools, packages=packages, targets=("keelson",),
                   selections=(Selection(name, _only(tests)),))


def _programs(name: str, seconds: int, *programs: str) -> Suite:
    """Some programs of a C++ suite."""
    return replace(BY_NAME[name], share="a share", seconds=seconds, targets=programs,
                   command=("-R", f"^({'|'.join(programs)})$"))


# What the bare `./dev test` runs: the modules on the path of a request, and the real server.
# It needs no root, no database server, and neither etcd nor Kubernetes.
FIRST_TIER = [
    _programs("unit", 100, "api_base_test", "api_model_test", "transport_test", "shim_auth_test", "shim_rpc_test",
              "shim_watch_test", "backends_store_test", "engine_test", "backends_contract_test", "backends_crypt_test",
              "backends_sqlite_test", "bbolt_test", "raft_core_test", "raft_wal_test"),
    replace(_share("conformance", 25, "Memory|Native|SQLite"), databases=False),
]

# What `./dev test all` and CI begin with. It includes the first tier.
ESSENTIAL = [
    BY_NAME["unit"],
    BY_NAME["sim"],
    _share("conformance", 65, "Etcd|" + BACKENDS, ("etcd",)),
    _share("cluster", 45, "Accidents|LeaderFaults"),
    _share("encryption", 50, "NoSecretIsFound|ACopyStaysEncrypted|ANewMemberNeedsTheKeys", ETCD_CLI),
    _share("backup", 10, "RevisionsHistoryAndLeases|EncryptedBackups"),
    _share("kube", 25, "TLS|LeaderKills", ("kube-apiserver",)),
]

# What no time limit leaves out, so what a green run of CI guarantees. It must fit with empty caches.
REQUIRED = [
    *ESSENTIAL,
    _share("released", 50, "Stores|Cluster|Backups|MissingWrites|Names", packages=("xz-utils",)),
    _share("sql", 25, "EveryoneSeesAWriteAtOnce|WatchesHearOfOthersWrites|ALeaseLivesWhoeverKeepsIt|AnOlderStateIsFollowed|"
                      "MySQLAppendOutlivesItsConnection|MySQLOverTLS|TLSToTheDatabase|MySQLPasswordIsNotSentInPlaintext|"
                      "MySQLOnAnotherHostNeedsTLS"),
    _share("migrate", 45, "AroundAllStores|FromARunningServer|EtcdStartsOnAMadeDirectory|AMissingStoreIsRefused|"
                          "ABackendIsChangedOnlyByAMigration|ASourceInUseIsRefused|ARestoredSnapshotIsBumped|"
                          "ACopyIsOutdatedOnceItsSourceIsServed", ETCD_CLI),
    _share("access", 25, "PermissionMatrix|MatrixIsComplete|TokenWorksOnEveryMember|Restart", ("etcd", "etcdctl")),
    replace(BY_NAME["soak"], share="one round", seconds=110,
            selections=(Selection("soak", "-duration=90s -seed-from-commit"),)),
    BY_NAME["lint"],
    _programs("tsan", 20, "backends_threads_test"),
]

# What `./dev test ci` runs. With warm caches all of it should fit in 50 minutes on a slow machine: to add a test, make room.
CI = [
    *REQUIRED,
    replace(BY_NAME["asan"], share="a share", seconds=330,
            command=("-E", "^(sim_test|tidy|backends_sql_choice_test|shim_config_test|backends_migrate_test)$")),
    *(BY_NAME[name] for name in ("kill", "differential", "peers", "adopt", "auth", "isolation", "watchmem", "gateway",
                                 "services", "interop", "operations", "s3", "monitoring", "harness", "bench", "localkube")),
    _share("backup", 40, "Model|InstancesTakeOver|RestoreToExactTimes|DamagedAndMissingFiles|MembersStartOneTimeline|"
                         "StoreOlderThanItsBackup|AcceptedStore|EmptiedDestination|LateHead", packages=VENV),
    _share("cluster", 55, "Mixed|WipedMembersAreRefused|RepairAtTheStart|ClusterPage|EtcdStartsAfterAPowerCut|"
                          "Tutorial|ALeaderWithAStalledDiskHandsOver|ForwardedWritesSucceedExactlyOnce|"
                          "ForceKeepsTheLastWrite|OneRestoredMemberIsRefused|AMemberOutsideItsQuorumServesOnlyInspection",
           ETCD_CLI),
    _share("failover", 35, "AFormerPrimaryLosesToANewerCopy|ASwitchoverFromAReadOnlyPrimary|NoInstanceStartsOnAFencedPrimary"),
    _share("etcdctl", 15, "Scripts|AlarmStopsWritesUntilDisarmed|SnapshotUnderLoad", ETCD_CLI),
    _share("scale", 15, "ATornCopyIsRejected|ACorruptValueIsNeverServed|EtcdContinuesAfterAKill", ETCD_CLI),
    _share("memory", 15, "EverythingAtOnceFitsTheContainer"),
    _share("diagnostics", 15, "DoctorOnEachBackend|EndpointSnapshotAndStoreAgree", ("etcd",)),
    _share("console", 10, "ConfidentialValues|AuthOnLoopback|HostHeader|SchemaIsCurrent"),
    replace(BY_NAME["package"], share="the image", seconds=45, selections=(Selection("packaging", _only("Image")),)),
    BY_NAME["flags"],
    BY_NAME["lab"],
    replace(BY_NAME["swap"], share="a share", seconds=40, tools=("kube-apiserver",), packages=("iproute2",),
            targets=("keelson", "keelson-lab"),
            selections=(Selection("swap", "-skip=^Test(Calibration|Recipe.*)$"), Selection("stores"), Selection("figures"))),
    _share("undo", 120, "Accidents|KilledUndoUnderBothEncryptions|HistoryOfRealObjects|DiffHidesWhatIsEncryptedLater|"
                        "ARestoredNodePortIsTaken|GoingBackSparesClaimsAndJobs|RestoreNeedsOnlyTheKeysOfItsPrefix|"
                        "RestoreSkipsWhatWouldDoHarm|RestoreLeavesLocksToTheirHolders|RestoreGivesNoNodePortTwice|"
                        "DryRunSeesTheAlarm|DiffHidesEncryptedValuesOfEverySource|NamesStayText", BY_NAME["undo"].tools),
    BY_NAME["metrics"],
    BY_NAME["deploy"],
    _programs("tsan", 90, "backends_contract_test", "transport_test", "shim_watch_test"),
]


def _rest(suite: Suite) -> Suite:
    """A suite without its essential tests."""
    first = next((essential for essential in ESSENTIAL if essential.name == suite.name), None)
    if first is None:
        return suite
    skipped = (selection.short.partition("=")[2] for selection in first.selections + suite.selections)
    return replace(suite, share="the rest", seconds=suite.seconds - first.seconds,
                   selections=(Selection(f"{suite.name}/...", "-skip=" + "|".join(skipped)),))


def regular(order: str) -> list[Suite]:
    """What `./dev test all` runs. A non-empty `order` shuffles the suites after the sanitizers' C++ tests."""
    first = [*ESSENTIAL, BY_NAME["lint"], BY_NAME["asan"], BY_NAME["tsan"]]
    others = [_rest(suite) for suite in SUITES if suite not in first and not suite.prove_only]
    if order:
        random.Random(order).shuffle(others)
    return first + others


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
    soak = replace(BY_NAME["soak"], seconds=640, selections=(Selection("soak/...", "-duration=10m"),))
    return [in_sandbox(soak if suite.name == "soak" else suite) for suite in black_box()]
