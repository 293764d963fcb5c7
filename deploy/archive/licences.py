"""The licences of the archive's components, as SPDX expressions."""

import re
import sys
from pathlib import Path

# By source package, without a version in its name. Each is the licence of the library that the server links.
# Debian's copyright files cannot tell that: they cover the whole source, such as MariaDB's server.
DEBIAN = {
    "abseil": "Apache-2.0",
    "boost": "BSL-1.0",
    "c-ares": "MIT",
    "curl": "curl",
    "dtl": "BSD-3-Clause",
    "expat": "MIT",
    "gcc": "GPL-3.0-or-later WITH GCC-exception-3.1",
    "glibc": "LGPL-2.1-or-later",
    "grpc": "Apache-2.0",
    "jemalloc": "BSD-2-Clause",
    "libpqxx": "BSD-3-Clause",
    "libsodium": "ISC",
    "libxcrypt": "LGPL-2.1-or-later",
    "libzstd": "BSD-3-Clause OR GPL-2.0-only",
    "mariadb": "LGPL-2.1-or-later",
    "nlohmann-json3": "MIT",
    "node-chart.js": "MIT",
    "openssl": "Apache-2.0",
    "postgresql": "PostgreSQL",
    "protobuf": "BSD-3-Clause",
    "re2": "BSD-3-Clause",
    "sqlite3": "blessing",
    "wslay": "MIT",
    "yaml-cpp": "MIT",
    "zlib": "Zlib",
}

# A Go module declares no licence, so a phrase of each text identifies it.
PHRASES = {
    "Apache-2.0": r"Apache License,? Version 2\.0",
    "BSD-3-Clause": r"Redistribution and use in source and binary forms.* Neither the name",
    "MIT": r"Permission is hereby granted, free of charge",
}


def of_debian_source(source: str) -> str:
    name = re.sub(r"(-\d+|\d+\.\d+)$", "", source)
    if name not in DEBIAN:
        sys.exit(f"the server now contains {source}: add its licence to {__file__}")
    return DEBIAN[name]


def of_go_module(folder: Path) -> str:
    """`folder` has the module's licence files."""
    texts = [" ".join(file.read_text().split()) for file in folder.iterdir() if file.is_file()]
    found = [licence for licence, phrase in PHRASES.items() if any(re.search(phrase, text) for text in texts)]
    if not found:
        sys.exit(f"the licence in {folder} is unknown: add a phrase of it to {__file__}")
    return " AND ".join(found)
