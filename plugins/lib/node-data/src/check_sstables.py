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
from collections.abc import Iterator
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


def window_crcs(block: bytes, size: int) -> "Iterator[int]":
    """Yields the CRC of the `size` bytes at each offset. The last windows are shorter."""
    zeros, view = bytes(size), memoryview(block)
    dropped = [zlib.crc32(bytes([byte]) + zeros) ^ zlib.crc32(zeros) for byte in range(256)]
    crc = zlib.crc32(view[:size])
    for start, byte in enumerate(block):
        yield crc
        added = view[start + size : start + size + 1]
        crc = zlib.crc32(added, crc) ^ dropped[byte] if added else zlib.crc32(view[start + 1 :])


def has_good_plain_chunks(data: bytes) -> bool:
    """Like has_good_chunks, with the CRC.db of an uncompressed table.

    That file too keeps what a scrub takes back: the entry of the chunk that was cut, and at least
    one more. The next chunk begins at the cut, and no checksum covers the rest of the cut one. A
    cut at the very end does not pass, because a file that has lost its end looks the same.
    """
    with open_component(data, b"CRC.db") as info:
        size = number(info, ">I")
        crcs = [crc for (crc,) in struct.iter_unpack(">I", info.read())]
    # Each sync of an empty buffer adds a zero.
    while crcs and not crcs[-1]:
        crcs.pop()
    if not 0 < size <= BLOCK_BYTES:
        return False
    length, offset, index = os.path.getsize(data), 0, 0
    with open(data, "rb") as file:
        while offset < length and index < len(crcs):
            file.seek(offset)
            chunk = file.read(size)
            if zlib.crc32(chunk) == crcs[index]:
                offset, index = offset + len(chunk), index + 1
                continue
            # The rest of the file needs the other entries.
            last = len(crcs) - max(1, (length - offset) // size)
            later = {crcs[at]: at for at in range(last, index + 1, -1)}
            for cut, crc in zip(range(size), window_crcs(chunk + file.read(size), size)):
                if crc in later:
                    offset, index = offset + cut, later[crc]
                    break
            else:
                return False
    return (offset, index) == (length, len(crcs))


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
        is_plain = os.path.exists(data[: -len(b"Data.db")] + b"CRC.db")
        check_chunks = has_good_plain_chunks if is_plain else has_good_chunks
        try:
            is_good = expected == str(crc).encode() or check_chunks(data)
        except FileNotFoundError:
            # A power failure can leave an empty digest, which says as little as a missing one.
            is_good = not expected
        except struct.error:
            is_good = is_plain and not expected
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
