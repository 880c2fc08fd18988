"""Reads paths of Data.db files, and prints `SHA256 ok|corrupt` for each, in the same order.

Appends the bytes that it has read to the file in its argument. A shell script holds this text in
single quotes, so it must have none.
"""

import errno
import hashlib
import os
import struct
import sys
import zlib
from concurrent.futures import ThreadPoolExecutor
from typing import BinaryIO

BLOCK_BYTES = 1 << 20
REPORT_BYTES = 1 << 28


def open_component(data: bytes, name: bytes) -> BinaryIO:
    return open(data[: -len(b"Data.db")] + name, "rb")


def number(file: BinaryIO, form: str) -> int:
    return int(struct.unpack(form, file.read(struct.calcsize(form)))[0])


def has_good_chunks(data: bytes) -> bool:
    """Checks the CRC after each chunk of a compressed table.

    A scrub that takes back half a partition leaves those bytes in Digest.crc32, though the file is
    sound. Only a file that does not match its digest is read in this way.
    """
    with open_component(data, b"CompressionInfo.db") as info, open(data, "rb") as file:
        info.read(number(info, ">H"))
        for _ in range(2 * number(info, ">I")):
            info.read(number(info, ">H"))
        # The lengths of a chunk and of the data, and from the format na on a limit for chunks.
        info.read(12 if os.path.basename(data) < b"n" else 16)
        count = number(info, ">I")
        start = number(info, ">Q")
        for index in range(1, count + 1):
            end = number(info, ">Q") if index < count else os.path.getsize(data)
            if not 4 <= end - start < 1 << 28:
                return False
            if zlib.crc32(file.read(end - start - 4)) != number(file, ">I"):
                return False
            start = end
        return count > 0


def check(data: bytes) -> str:
    sha256, crc, unreported = hashlib.sha256(), 0, 0
    try:
        with open(data, "rb") as file, open(sys.argv[1], "a", 1) as meter:
            for block in iter(lambda: file.read(BLOCK_BYTES), b""):
                sha256.update(block)
                crc = zlib.crc32(block, crc)
                unreported += len(block)
                if unreported >= REPORT_BYTES or len(block) < BLOCK_BYTES:
                    print(unreported, file=meter)
                    unreported = 0
        with open_component(data, b"Digest.crc32") as digest:
            expected = digest.read(64).strip(b"\0 \r\n")
        try:
            is_good = expected == str(crc).encode() or has_good_chunks(data)
        except FileNotFoundError:
            # A power failure can leave an empty digest, which says as little as a missing one.
            is_good = not expected
        except struct.error:
            is_good = False
    except OSError as error:
        if error.errno != errno.EIO:
            raise
        return "0" * 64 + " corrupt"
    return sha256.hexdigest() + (" ok" if is_good else " corrupt")


try:
    for result in ThreadPoolExecutor(2).map(check, sys.stdin.buffer.read().splitlines()):
        print(result)
except OSError as error:
    sys.exit("cannot check an SSTable: " + str(error))
