"""Runs the fuzz targets and, in the full form, measures which lines of the parsers they reached."""

import os
import shutil
import subprocess
from pathlib import Path

import counts
import line_coverage
import steps
from progress import say
from steps import ROOT

FUZZ = ROOT / "build" / "fuzz"
COVERAGE = ROOT / "build" / "coverage"
SHORT_SECONDS, LONG_SECONDS = 5, 60
LEAST_COVERAGE = 80  # per cent of a file's lines

# Every file that parses what comes from outside: a connection, a disk, a command line.
PARSERS = (
    # HTTP/2 and HTTP/1.1 input, gRPC framing.
    "shim/transport/grpc/deframe.cc",
    "shim/transport/grpc/grpc_wire.cc",
    "shim/transport/http2/h2_frames.cc",
    "shim/transport/http2/h2_http.cc",
    "shim/transport/http2/h2_request.cc",
    "shim/transport/http2/h2_session.cc",
    "shim/transport/http2/hpack_decoder.cc",
    "shim/transport/http1/http1_parser.cc",
    "shim/transport/http1/http1_session.cc",
    "shim/transport/http2/huffman.cc",
    "shim/transport/grpc/inflate.cc",
    "shim/transport/http2/request_head.cc",
    # The JSON gateway, tokens and tracing headers.
    "shim/gateway/http_mapping.cc",
    "shim/gateway/json_parser.cc",
    "shim/gateway/json_printer.cc",
    "shim/gateway/json_splitter.cc",
    "shim/gateway/websocket.cc",
    "shim/auth/jwt_claims.cc",
    "shim/tracing/trace_context.cc",
    # The console: stored values and the Host header.
    "api/kubernetes/compression.cc",
    "api/kubernetes/objects/cbor.cc",
    "api/kubernetes/objects/document.cc",
    "api/kubernetes/objects/kube_schema.cc",
    "api/kubernetes/objects/node_ports.cc",
    "shim/console/host_check.cc",
    "api/kubernetes/objects/protobuf_walk.cc",
    "shim/console/kube_protobuf.cc",
    "shim/console/line_diff.cc",
    "shim/console/value_text.cc",
    "shim/console/yaml_writer.cc",
    # Requests, and commands in the log.
    "api/base/wire.h",
    "api/model/kv_codec.cc",
    "backends/state/engine/command_codec.cc",
    "backends/state/engine/extensions.cc",
    # The write-ahead log.
    "raft/core/codec.cc",
    "raft/wal/record.cc",
    "raft/wal/recovery.cc",
    "raft/wal/segment.cc",
    "backends/native/entries/conf_change_json.cc",
    # What other members send.
    "raft/core/message_codec.cc",
    "raft/peer/frames.cc",
    "raft/peer/headers.cc",
    # The database file and what its rows become.
    "backends/storage/bbolt/reader.cc",
    "backends/native/database/checkpoint_file.cc",
    "backends/contract/formats/member_json.cc",
    "backends/state/engine/restore.cc",
    # What is encrypted, and what kube-apiserver has encrypted.
    "backends/storage/crypt/config/configuration_file.cc",
    "backends/storage/crypt/kube/kube_values.cc",
    "backends/storage/crypt/config/resources.cc",
    "backends/storage/crypt/config/secret_text.cc",
    "backends/sql/crypt/key_status.cc",
    # Backups.
    "backends/transfer/backup/format/documents.cc",
    "backends/transfer/backup/format/segment.cc",
    "backends/transfer/backup/server/schedule.cc",
    # Responses of S3 and STS, store URLs and the AWS config files.
    "backends/transfer/objects/aws_config.cc",
    "backends/transfer/objects/credentials.cc",
    "backends/transfer/objects/reply.cc",
    "backends/transfer/objects/s3_download.cc",
    "backends/transfer/objects/s3_store.cc",
    "backends/transfer/objects/text.cc",
    "backends/transfer/objects/url.cc",
    "backends/transfer/objects/xml.cc",
    # Flags, environment, YAML.
    "api/base/duration_text.cc",
    "shim/config/arguments.cc",
    "shim/config/backend.cc",
    "shim/config/bootstrap.cc",
    "shim/config/conninfo.cc",
    "shim/config/kine.cc",
    "shim/config/load.cc",
    "shim/config/mask.cc",
    "shim/config/url.cc",
    "shim/config/validate.cc",
    "shim/config/values.cc",
    "shim/config/yaml_file.cc",
)


def _targets(build: Path) -> list[Path]:
    return sorted(path for path in (build / "fuzz").glob("fuzz_*") if path.is_file())


def _run_target(target: Path, seconds: int) -> "subprocess.CompletedProcess[str]":
    """Begins with the seeds and what earlier runs found, and adds to the latter."""
    corpus = FUZZ / "corpus" / target.name
    corpus.mkdir(parents=True, exist_ok=True)
    found = [str(corpus)]
    if (FUZZ / "seeds" / target.name).is_dir():
        found.append(str(FUZZ / "seeds" / target.name))
    return subprocess.run([str(target), f"-max_total_time={seconds}", "-timeout=10",
                           "-rss_limit_mb=2048", "-print_final_stats=1", *found],
                          cwd=target.parent, check=False, capture_output=True, text=True, errors="replace")


def run(prove: bool, only: str) -> counts.Result:
    """Runs all targets of the fuzz preset, or the one that a non-empty `only` names."""
    total = counts.Result()
    shutil.rmtree(FUZZ / "seeds", ignore_errors=True)
    subprocess.run([str(FUZZ / "tests" / "fuzz" / "make_seeds"), str(FUZZ / "seeds")], check=True)
    for target in _targets(FUZZ):
        if only in ("", target.name):
            done = _run_target(target, LONG_SECONDS if prove else SHORT_SECONDS)
            total.add(counts.failure(target.name, done.stderr, target.name) if done.returncode
                      else counts.Result(passed=1))
    if prove and not only and not total.failed:
        total.add(measure())
    return total


def measure() -> counts.Result:
    """Runs the seeds and the found inputs once more, in a build that counts lines."""
    steps.run(steps.compile_targets("coverage", ["fuzz_all"]))
    profiles = line_coverage.empty_profile_folder(COVERAGE)
    targets = _targets(COVERAGE)
    for target in targets:
        folders = [str(FUZZ / kind / target.name) for kind in ("corpus", "seeds")
                   if (FUZZ / kind / target.name).is_dir()]
        env = dict(os.environ, LLVM_PROFILE_FILE=str(profiles / f"{target.name}.raw"))
        done = subprocess.run([str(target), "-runs=0", *folders], cwd=target.parent, env=env, check=False,
                              capture_output=True, text=True, errors="replace")
        if done.returncode != 0:
            return counts.failure(target.name, done.stderr)
    return report(profiles, targets)


def report(profiles: Path, targets: list[Path]) -> counts.Result:
    files = line_coverage.by_file(line_coverage.merge(profiles, targets))
    total = counts.Result()
    for path in PARSERS:
        value = files.get(path, line_coverage.Lines()).percent
        ok = value >= LEAST_COVERAGE
        say(f"coverage {path}: {value:.1f} % of its lines{'' if ok else f', under {LEAST_COVERAGE}'}")
        total.add(counts.Result(passed=1) if ok else counts.failure(path, f"{value:.1f} % of its lines were reached"))
    return total
