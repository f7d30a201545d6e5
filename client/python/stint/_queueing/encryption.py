# SPDX-License-Identifier: MIT
"""Compresses and encrypts with the keys of STINT_KEY_FILE: docs/keys.md,
Encryption. core/task/seal.c does the same in C (tests/vectors)."""
from __future__ import annotations

import base64
import functools
import hmac
import importlib
import json
import os
import re
from typing import Any

from .._base.errors import Error
from .._base.generated import KEYRING_MAX, SEAL_BYTES_MAX, SEAL_PLAIN_BYTES

_ID = "[1-9][0-9]{0,8}"
_NONCE = bytes(12)  # no AES key is used twice
PIECE_PREFIX = "="  # begins a piece of a large value
_DAMAGED = "encrypted, but damaged or the key is wrong"


@functools.cache
def _module(name: str) -> Any:
    try:
        return importlib.import_module(name)
    except ImportError:
        return None


def _aes() -> Any:
    aead = _module("cryptography.hazmat.primitives.ciphers.aead")
    if aead is None:
        raise Error("STINT_KEY_FILE needs a package: pip install cryptography",
                    "SYSTEM")
    return aead.AESGCM


def _compress(data: bytes) -> bytes:
    """Without zstd the data stay as they are: all can read that, too."""
    zstd = len(data) > SEAL_PLAIN_BYTES and _module("compression.zstd")
    return min(data, bytes(zstd.compress(data)), key=len) if zstd else data


def _decompress(frame: bytes) -> bytes:
    """Raises ValueError for a frame that is wrong or too large."""
    zstd = _module("compression.zstd")
    if zstd is None:
        raise Error("a compressed payload needs compression.zstd, and this "
                    "Python was built without it", "SYSTEM")
    try:
        size = zstd.get_frame_info(frame).decompressed_size
        if not 0 < (size or 0) <= SEAL_BYTES_MAX:
            raise ValueError
        return bytes(zstd.ZstdDecompressor().decompress(frame, size))
    except zstd.ZstdError:
        raise ValueError from None


class Keys:
    """The keys of a file: `id` encrypts, all decrypt. Raises ValueError."""

    def __init__(self, text: str) -> None:
        self.secrets: dict[str, bytes] = {}
        for line in re.findall("[^\r\n]+", text):
            m = re.fullmatch("(unique|%s) ([0-9a-fA-F]{64})" % _ID, line)
            if m is None:
                raise ValueError("was not written by the command stint key")
            if m[1] in self.secrets:
                raise ValueError("has a key twice")
            self.secrets[m[1]] = bytes.fromhex(m[2])
        self._unique = self.secrets.pop("unique", b"")
        if not self._unique or not self.secrets:
            raise ValueError("was not written by the command stint key")
        if len(self.secrets) > KEYRING_MAX:
            raise ValueError("has too many keys")
        self.id = next(iter(self.secrets))

    def cipher(self, id: str, salt: bytes) -> Any:
        return _aes()(hmac.digest(self.secrets[id], b"key " + salt, "sha256"))

    def seal(self, context: str, task_id: str, text: str) -> str:
        """Returns the member "sealed" for the JSON of an object."""
        body = _compress(text.encode("utf-8"))
        head = ("salt %s %s " % (context, task_id)).encode()
        salt = hmac.digest(self.secrets[self.id], head + body, "sha256")[:16]
        box = self.cipher(self.id, salt).encrypt(_NONCE, body, context.encode())
        return "%s.%s" % (self.id, base64.b64encode(salt + box).decode())

    def digest(self, text: str) -> str:
        """Returns a digest that only holders of the keys can compute."""
        return hmac.digest(self._unique, text.encode(), "sha256").hex()[:40]


def keys_load() -> Keys | None:
    """Reads STINT_KEY_FILE as it is now; None: it is not set. Raises Error."""
    path = os.environ.get("STINT_KEY_FILE")
    if path is None:
        return None
    if not path:
        raise Error("STINT_KEY_FILE is empty: name a key file, or unset it",
                    "SYSTEM")
    _aes()
    try:
        with open(path, encoding="utf-8-sig", errors="replace") as f:
            return Keys(f.read(4096))
    except OSError as why:
        fault = "cannot be read: %s" % why.strerror
    except ValueError as why:
        fault = str(why)
    raise Error("the key file %s %s" % (path, fault), "SYSTEM")


def unseal(sealed: str, context: str) -> dict[str, Any]:
    """Returns the members in `sealed`, or {"locked": why they cannot be read}.
    Raises Error if the key file or a package is missing."""
    id, dot, text = sealed.partition(".")
    if not dot or not re.fullmatch(_ID, id):
        return {"locked": _DAMAGED}
    keys = keys_load()
    if keys is None or id not in keys.secrets:
        return {"locked":
                "encrypted with key %s, which STINT_KEY_FILE lacks" % id}
    forged = _module("cryptography.exceptions").InvalidTag
    try:
        box = base64.b64decode(text)
        body = keys.cipher(id, box[:16]).decrypt(_NONCE, box[16:],
                                                 context.encode())
        text = (body if body[:1] in b"{=" else _decompress(body)).decode()
        o = ({"piece": text[1:]} if text[:1] == PIECE_PREFIX
             else json.loads(text))
    except (ValueError, forged):
        o = None
    return o if isinstance(o, dict) else {"locked": _DAMAGED}
