"""The suites of `./dev test` and `./dev prove`, fast ones first. docs/testing.md describes them."""

from dataclasses import dataclass, field


@dataclass(frozen=True)
class Suite:
    name: str
    kind: str  # "ctest": GoogleTest and scripts under ctest; "go": a Go package; "fuzz": libFuzzer targets; "lint"; "script"
    package: str = ""  # of a Go suite, below compat/; the path of a script; the one test of ctest that the suite is
    tools: tuple[str, ...] = ()  # what compat/tools/build must have built
    prove: dict[str, str] = field(default_factory=dict)  # environment of the full form
    prove_tools: tuple[str, ...] = ()  # further tools of the full form
    timeout: int = 900  # seconds of the short form
    prove_timeout: int = 4 * 3600
    parallel: int = 0  # most tests of a Go package at once; 0: one per core
    targets: tuple[str, ...] = ("installed",)  # of the release build: the server and what is installed with it, or more
    preset: str = "release"  # of ctest: what the tests are built with
    prove_only: bool = False  # too long, or too much of the machine, for every change
    env: dict[str, str] = field(default_factory=dict)  # of a Go suite, in both forms
    # A Go suite that repeats other packages: for each, the flags of `go test` in the short and in the full form.
    repeats: dict[str, tuple[str, str]] = field(default_factory=dict)


SUITES = [
    Suite("unit", "ctest", prove={"KEELSON_PROVE": "1"}, targets=("all",)),
    Suite("sim", "ctest", "sim_test", prove={"KEELSON_SEEDS": "10000"}, targets=("sim_test",)),
    Suite("harness", "go", "harness", ("etcd",)),
    Suite("bench", "go", "bench", targets=()),
    Suite("conformance", "go", "conformance", ("etcd",), parallel=4,  # they mostly wait
          targets=("installed", "hostile_server", "grpc_server")),
    Suite("differential", "go", "differential", ("etcd",), {"KEELSON_PROVE": "1"}),
    Suite("etcdctl", "go", "etcdctl", ("etcd", "etcdctl", "etcdutl"), {"KEELSON_PROVE": "1"}),
    Suite("metrics", "go", "metrics", ("etcd",), parallel=4),
    Suite("monitoring", "go", "monitoring", parallel=4),
    Suite("interop", "go", "interop", (), {"KEELSON_PROVE": "1"}, targets=("interop_server",)),
    Suite("kill", "go", "kill", ("etcd",), {"KEELSON_PROVE": "1"}),
    Suite("sql", "go", "sql", (), {"KEELSON_PROVE": "1"}, parallel=4),
    Suite("migrate", "go", "migrate", ("etcd", "etcdctl", "etcdutl", "kine"), {"KEELSON_PROVE": "1"}),
    Suite("adopt", "go", "adopt", ("etcd", "etcd-3.6"), {"KEELSON_PROVE": "1"}, parallel=6),
    Suite("auth", "go", "auth", ("etcd", "etcdctl", "etcdutl"), {"KEELSON_PROVE": "1"}, parallel=4),
    Suite("access", "go", "access", ("etcd",), {"KEELSON_PROVE": "1"}, parallel=4),
    Suite("gateway", "go", "gateway", ("etcd",), {"KEELSON_PROVE": "1"}, parallel=4),
    Suite("services", "go", "services", ("etcd", "etcdctl", "grpcurl"), {"KEELSON_PROVE": "1"}, parallel=4),
    Suite("flags", "go", "flags", ("etcd", "etcd-3.5", "etcd-3.6"), parallel=4),
    Suite("operations", "go", "operations", ("etcd",), parallel=4),
    Suite("peers", "go", "peers", ("etcd", "etcd-3.6"), targets=("raft_member",)),
    Suite("s3", "go", "s3", (), {"KEELSON_PROVE": "1"}, targets=("objects_s3_client",)),
    Suite("backup", "go", "backup", ("etcd", "etcdutl"), {"KEELSON_PROVE": "1"}, parallel=4),
    Suite("memory", "go", "memory", (), {"KEELSON_PROVE": "1"}),
    Suite("watchmem", "go", "watchmem", (), {"KEELSON_PROVE": "1"}),
    Suite("released", "go", "released"),
    Suite("package", "go", "packaging", (), {"KEELSON_PROVE": "1"}, prove_tools=("etcd",)),
    Suite("upstream", "go", "upstream", ("etcd", "etcdctl", "etcdutl", "etcd-common.test")),
    Suite("cluster", "go", "cluster",
          ("etcd", "etcd-3.5", "etcd-3.6", "etcdctl", "etcdutl", "kube-apiserver", "informer"), {"KEELSON_PROVE": "1"},
          parallel=6),
    Suite("encryption", "go", "encryption", ("etcd", "etcdctl", "etcdutl", "kube-apiserver"), {"KEELSON_PROVE": "1"},
          parallel=6),
    Suite("kube", "go", "kube", ("etcd", "kube-apiserver"), {"KEELSON_PROVE": "1"}, parallel=4,
          prove_tools=("kube-apiserver-1.36",)),
    Suite("scale", "go", "scale", ("etcd", "etcdctl", "etcdutl", "kube-apiserver"), {"KEELSON_PROVE": "1"}, parallel=3),
    Suite("cold", "go", "", ("etcd", "etcd-3.6", "etcdctl", "etcdutl", "kube-apiserver"), {"KEELSON_PROVE": "1"},
          parallel=6, env={"KEELSON_COLD_VALUES": "1"}, repeats={
              "conformance": ("-run=^TestNative$", "-run=^Test(Native|SQLite|Postgres)$"),
              "differential": ("-run=^TestNative$ -ops=1500", "-run=^Test(Native|SQL|Auth)$"),
              "adopt": ("-run=^TestDirectories$ -seeds=6", ""),
              "encryption": ("-run=^TestNoSecretIsFound$/./aesgcm", ""),
          }),
    Suite("diagnostics", "go", "diagnostics", ("etcd", "kube-apiserver"), {"KEELSON_PROVE": "1"}, parallel=4),
    Suite("console", "go", "console", ("kube-apiserver",), {"KEELSON_PROVE": "1"}, parallel=4),
    Suite("deploy", "go", "deploy", ("etcd", "kube-apiserver", "kubeadm", "helm"), parallel=4),
    Suite("fuzz", "fuzz", targets=()),
    Suite("lint", "lint", tools=("staticcheck",), targets=("api_proto_headers",)),
    Suite("upgrade", "go", "upgrade", timeout=3600, prove_only=True),  # builds the previous release first
    Suite("asan", "ctest", targets=(), preset="asan", prove_only=True),
    # Debian's gRPC is not instrumented: what it does is left out, and so are the tests that compare with it.
    Suite("tsan", "ctest", targets=(), preset="tsan", prove_only=True,
          prove={"TSAN_OPTIONS": "ignore_noninstrumented_modules=1", "GTEST_FILTER": "-Compare*"}),
    Suite("fresh", "script", "tests/fresh/run", targets=(), prove_only=True),
]


def by_name(name: str) -> Suite:
    for suite in SUITES:
        if suite.name == name:
            return suite
    known = ", ".join(s.name for s in SUITES)
    raise SystemExit(f"no suite {name!r}; there are: {known}")
