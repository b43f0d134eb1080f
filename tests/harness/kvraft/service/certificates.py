"""Makes certificates for tests with openssl: an authority, and certificates that it signs."""

from __future__ import annotations

import subprocess
from pathlib import Path

_NEW_KEY = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes")


def make_authority(folder: Path, name: str = "ca") -> Path:
    """Makes an authority: its certificate `name`.pem in `folder`, and its key."""
    folder.mkdir(parents=True, exist_ok=True)
    certificate = folder / f"{name}.pem"
    _openssl(
        *("req", "-x509", *_NEW_KEY, "-days", "2", "-subj", f"/CN={name}"),
        *("-keyout", str(folder / f"{name}.key"), "-out", str(certificate)),
    )
    return certificate


def make_certificate(
    authority: Path, name: str, *, hosts: str = "DNS:localhost,IP:127.0.0.1", uses: str = "", days: int = 2
) -> tuple[Path, Path]:
    """Makes a certificate for `name` on this machine, signed by `authority`. Returns its file and that of its key."""
    folder = authority.parent
    request, certificate, key = (folder / f"{name}.{kind}" for kind in ("csr", "pem", "key"))
    _openssl("req", *_NEW_KEY, "-subj", f"/CN={name}", "-keyout", str(key), "-out", str(request))
    extensions = folder / f"{name}.ext"
    extensions.write_text(f"subjectAltName={hosts}\n" + (f"extendedKeyUsage={uses}\n" if uses else ""))
    _openssl(
        *("x509", "-req", "-in", str(request), "-days", str(days), "-CA", str(authority), "-CAcreateserial"),
        *("-CAkey", str(authority.with_suffix(".key")), "-extfile", str(extensions), "-out", str(certificate)),
    )
    return certificate, key


def _openssl(*arguments: str) -> None:
    subprocess.run(["openssl", *arguments], check=True, capture_output=True)
