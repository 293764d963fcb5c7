#!/usr/bin/env python3
"""Writes the SBOM of a release archive, in CycloneDX, and copies the licences of the Debian packages in its server.

The packages are those whose objects the linker has taken, so no list of them needs to be kept.

usage: deploy/archive/components.py BUILD_FOLDER VERSION COMMIT ARCHIVE_FOLDER
"""

import json
import re
import shutil
import subprocess
import sys
from pathlib import Path
from urllib.parse import quote

import licences

Component = dict[str, object]

COMPILED_IN = ("libdtl-dev", "nlohmann-json3-dev", "libjs-chart.js")  # headers, and a script of the console
BOOST_HEADERS = r"libboost[\d.]+-dev"  # libboost-dev itself is empty
BUILT_FROM_SOURCE = {"libcurl.a": "libcurl4-openssl-dev", "libwslay.a": "libwslay-dev", "libmariadb.a": "libmariadb-dev",
                     "libpq.a": "libpq-dev", "libpgcommon_shlib.a": "libpq-dev", "libpgport_shlib.a": "libpq-dev"}


def output(*command: str | Path) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def linked_packages(build: Path, root: Path) -> list[Path]:
    """The .deb files that the server has code of."""
    debs = {deb.name.partition("_")[0]: deb for deb in (root / "var/cache/apt/archives").glob("*.deb")}
    owners = {root / "usr/local/lib" / file: name for file, name in BUILT_FROM_SOURCE.items()}
    for name, deb in debs.items():
        if "-dev" in name:
            files = (line.split()[5] for line in output("dpkg-deb", "--contents", deb).splitlines() if line[0] == "-")
            owners |= {(root / file).resolve(): name for file in files if file.endswith((".a", ".o"))}
    names = set(COMPILED_IN) | {name for name in debs if re.fullmatch(BOOST_HEADERS, name)}
    trace = (root / "keelson_static.linked").read_text()
    for member_of, plain in set(re.findall(r"^\((.+)\).+$|^(.+\.o)$", trace, re.MULTILINE)):
        file = (build / (member_of or plain)).resolve()
        if file in owners:
            names.add(owners[file])
        elif file.is_relative_to(root) or not file.is_relative_to(build):
            sys.exit(f"the server was linked with {file}, which is in none of the fetched packages")
    return [debs[name] for name in sorted(names)]


def debian_component(deb: Path, release: str, lgpl_sources: Path) -> Component:
    """Scanners match advisories by the source package. Trivy reads it from the properties, Grype from the URL."""
    fields = "${Package} ${Version} ${Architecture} ${source:Package} ${source:Version}"
    name, version, architecture, source, source_version = output("dpkg-deb", "--show", f"--showformat={fields}", deb).split()
    url = (f"pkg:deb/debian/{quote(name)}@{quote(version)}?arch={architecture}&distro=debian-{release}"
           f"&upstream={quote(f'{source}@{source_version}')}")
    licence = licences.of_debian_source(source)
    version_without_epoch = source_version.split(":")[-1]
    if "LGPL" in licence and not (lgpl_sources / f"{source}_{version_without_epoch}.dsc").exists():
        sys.exit(f"{source} {source_version} is under the LGPL, but deploy/archive/libraries has not fetched its source")
    return {"type": "library", "bom-ref": url, "name": name, "version": version, "purl": url,
            "licenses": [{"expression": licence}],
            "properties": [{"name": "aquasecurity:trivy:SrcName", "value": source},
                           {"name": "aquasecurity:trivy:SrcVersion", "value": source_version}]}


def go_components(programs: list[Path], texts: Path) -> list[Component]:
    modules = set[tuple[str, str]]()
    for words in map(str.split, output("go", "version", "-m", *programs).splitlines()):
        if words[0] in ("mod", "dep", "=>"):
            modules.add((words[1], words[2]))
        elif words[0].endswith(":"):
            modules.add(("stdlib", words[-1].replace("go", "v")))
    urls = {f"pkg:golang/{name}@{quote(version)}": (name, version) for name, version in sorted(modules)}
    return [{"type": "library", "bom-ref": url, "name": name, "version": version, "purl": url,
             "licenses": [{"expression": licences.of_go_module(texts / ("go" if name == "stdlib" else name))}]}
            for url, (name, version) in urls.items()]


def main(build: Path, version: str, commit: str, folder: Path) -> None:
    root = build / "static-libraries"
    base = root / "downloads/base-files"
    release = (base / "etc/debian_version").read_text().strip()
    packages = [debian_component(deb, release, root / "downloads/lgpl") for deb in linked_packages(build, root)]

    texts = folder / "licenses/debian"
    shutil.copytree(base / "usr/share/common-licenses", texts / "common-licenses")
    for package in packages:
        shutil.copy(root / f"usr/share/doc/{package['name']}/copyright", texts / f"{package['name']}.copyright")

    system: Component = {"type": "operating-system", "bom-ref": "debian", "name": "debian", "version": release}
    modules = go_components([folder / "etcdctl", folder / "etcdutl"], folder / "licenses")
    keelson = {"type": "application", "bom-ref": "keelson", "name": "keelson", "version": version,
               "licenses": [{"license": {"id": "Apache-2.0"}}], "pedigree": {"commits": [{"uid": commit}]}}
    dependencies = [{"ref": owner, "dependsOn": [part["bom-ref"] for part in parts]}
                    for owner, parts in (("keelson", [system, *modules]), ("debian", packages))]
    sbom = {"bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1, "metadata": {"component": keelson},
            "components": [system, *packages, *modules], "dependencies": dependencies}
    (folder / "sbom.cdx.json").write_text(json.dumps(sbom, indent=1) + "\n")


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), sys.argv[2], sys.argv[3], Path(sys.argv[4]))
