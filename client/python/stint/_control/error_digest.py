# SPDX-License-Identifier: MIT
"""The digest that tells whether two runs have failed with the same error, as
core/text/error_digest.c makes it."""
import hashlib
import re

_WORDS_MAX = 4095  # bytes of words that count
# A URL, or else what may be a host or a mail address.
_TOKEN = re.compile(rb"""[\w\x80-\xff.+@-]+(://(?!/)[^ \t\r\n"'<>]*)?""")
_WORD = re.compile(rb"[\w\x80-\xff-]+")
_ID = re.compile(rb"\d|^[a-fA-F-]{8,}$")
_HOST = re.compile(
    rb".\.(com|net|org|edu|gov|biz|info|app|dev|xyz|shop|store|cloud|tech"
    rb"|online|site|example|test|invalid|internal|local|localhost"
    rb"|(?!py|js|ts|rb|go|rs|sh|cc|so|md|db|id|gz)[a-z]{2})$")


def error_digest(error: str) -> str:
    words = b""
    for token in _TOKEN.finditer(error.encode("utf-8", "replace")):
        if token[1] or b"@" in token[0] or _HOST.search(token[0].rstrip(b".")):
            continue
        for word in _WORD.findall(token[0]):
            if not _ID.search(word) and len(words) + len(word) <= _WORDS_MAX:
                words += word + b" "
    return hashlib.sha1(words, usedforsecurity=False).hexdigest()[:12]
