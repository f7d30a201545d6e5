// SPDX-License-Identifier: MIT
// Tells in which part of a group a task lives (docs/keys.md, Groups in parts).
'use strict';
const {uniqueStored} = require('./key_text.js');

// CRC-16/XMODEM, as Redis Cluster has it. Ids are short and ASCII.
function crc16(text) {
    let crc = 0;
    for (const byte of Buffer.from(text)) {
        crc ^= byte << 8;
        for (let bit = 0; bit < 8; bit++)
            crc = (crc << 1) ^ (crc & 0x8000 ? 0x1021 : 0);
        crc &= 0xffff;
    }
    return crc;
}

// The parts of a broadcast, ID@1 and so on, live where ID lives.
function partSlot(id) {
    return crc16(id.split('@', 1)[0]) % 16384;
}

// Each bit of a slot, and the bits in the last four characters of an id that change
// it alone: CRC-16 is linear. core/redis/part.c has the same.
const PATTERNS = [0x0158, 0x0aad, 0x27b3, 0x11c4, 0x31fb, 0x22aa, 0x0881, 0x27b7,
                  0x1104, 0x22c0, 0x0048, 0x088d, 0x23f3, 0x022e];

// Changes the end of a new id so that it has the slot of a unique key.
function idJoin(id, key) {
    const head = id.slice(0, -4);
    const differ = partSlot(`${head}0000`) ^ partSlot(uniqueStored(key));
    const bits = PATTERNS.reduce((sum, pattern, i) =>
        differ >> i & 1 ? sum ^ pattern : sum, 0);
    return head + [12, 8, 4, 0].map((shift) =>
        '01234567pqrstuvw'[bits >> shift & 15]).join('');
}

function partOfId(id, parts) {
    return parts > 1 ? partSlot(id) % parts : 0;
}

function partName(group, part) {
    return part === 0 ? group : `${group}~${part}`;
}

// Returns the group of a part.
function groupOfPart(name) {
    return name.split('~', 1)[0];
}

module.exports = {groupOfPart, idJoin, partName, partOfId, partSlot};
