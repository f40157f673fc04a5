/**
 * etcd's write-ahead log, as of 3.4 to 3.7. A file is a sequence of frames: a length of 8 bytes, a record in Protocol
 * Buffers, and padding to a multiple of 8 bytes. Each record has a CRC-32C that continues the one before.
 */
import { BinaryReader, BinaryWriter, WireType } from "@bufbuild/protobuf/wire"

/** A position in a Raft log. */
export interface Entry {
  readonly term: number
  readonly index: number
}

/** What a file says up to some record. */
export interface Tail {
  /** Where the next frame begins. */
  readonly offset: number
  readonly crc: number
  /** The member's term, which may be later than that of its last entry. */
  readonly term: number
  readonly last: Entry | undefined
}

export const emptyTail: Tail = { offset: 0, crc: 0, term: 0, last: undefined }

const recordTypes = { entry: 2, state: 3, crc: 4, snapshot: 5 }

/** Reads the record after `tail`. A write that a crash has torn ends the file, as it does for etcd. */
export const readRecord = (file: Uint8Array, tail: Tail): Tail | "end" | "damaged" => {
  const start = tail.offset + 8
  if (start > file.length) return "end"
  const header = new DataView(file.buffer, file.byteOffset + tail.offset, 8)
  const end = start + header.getUint32(0, true)
  if (end === start || end > file.length) return "end"
  const { bytes: data, numbers } = decode(file.subarray(start, end))
  const [, type, crc = 0] = numbers
  if (type !== recordTypes.crc && (type === undefined || crc !== crc32c(tail.crc, data)))
    return hasUnwrittenSector(file, start, end) ? "end" : "damaged"
  return { ...advance(tail, type, data), crc, offset: end + (header.getUint8(7) & 7) }
}

const advance = ({ last, term }: Tail, type: number, data: Uint8Array): Pick<Tail, "last" | "term"> => {
  const [, first = 0, second = 0, third = 0] = decode(data).numbers
  if (type === recordTypes.entry) return { term, last: { term: second, index: third } }
  if (type === recordTypes.state) return { term: first, last }
  // A snapshot of the member's own is behind its log, and one from the leader is ahead of it.
  const isAhead = type === recordTypes.snapshot && first > (last?.index ?? 0)
  return { term, last: isAhead ? { index: first, term: second } : last }
}

const sectorBytes = 512

const hasUnwrittenSector = (file: Uint8Array, start: number, end: number): boolean => {
  for (let at = start; at < end; at += sectorBytes - (at % sectorBytes))
    if (file.subarray(at, at + sectorBytes - (at % sectorBytes)).every((byte) => byte === 0)) return true
  return false
}

/**
 * The frames that commit the whole log when they follow `tail`. They add an empty entry, so that etcd always has one to
 * apply.
 */
export const commitAll = (tail: Tail, last: Entry): { readonly frames: Uint8Array; readonly index: number } => {
  const index = last.index + 1
  const entry = encode({ 2: last.term, 3: index }).finish()
  const state = encode({ 1: Math.max(tail.term, last.term), 3: index }).finish()
  const crc = crc32c(tail.crc, entry)
  const frames = [...frame(recordTypes.entry, crc, entry), ...frame(recordTypes.state, crc32c(crc, state), state)]
  return { frames: Uint8Array.from(frames), index }
}

/** For a record of less than 128 bytes. */
const frame = (type: number, crc: number, data: Uint8Array): ReadonlyArray<number> => {
  const record = encode({ 1: type, 2: crc }).tag(3, WireType.LengthDelimited).bytes(data).finish()
  const padding = -record.length & 7
  const header = [record.length, 0, 0, 0, 0, 0, 0, padding === 0 ? 0 : 0x80 | padding]
  return [...header, ...record, ...new Uint8Array(padding)]
}

/** Begins a message with integer fields, given by their numbers. */
const encode = (numbers: Readonly<Record<number, number>>): BinaryWriter => {
  const writer = new BinaryWriter()
  for (const [number, value] of Object.entries(numbers)) writer.tag(Number(number), WireType.Varint).uint64(value)
  return writer
}

/** The integer fields of a message by their numbers, and its last field of bytes. A malformed message has no fields. */
const decode = (message: Uint8Array) => {
  const numbers: Array<number | undefined> = []
  const reader = new BinaryReader(message)
  let bytes = message.subarray(0, 0)
  try {
    while (reader.pos < reader.len) {
      const [number, type] = reader.tag()
      if (type === WireType.LengthDelimited) bytes = reader.bytes()
      else if (type === WireType.Varint && number < 8) numbers[number] = Number(reader.uint64())
      else reader.skip(type)
    }
    return { numbers, bytes }
  } catch {
    return { numbers: [], bytes: message.subarray(0, 0) }
  }
}

const crcTable = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte
  for (let bit = 0; bit < 8; bit += 1) crc = (crc >>> 1) ^ ((crc & 1) === 1 ? 0x82_f6_3b_78 : 0)
  return crc
})

const crc32c = (before: number, data: Uint8Array): number => {
  let crc = ~before
  for (let at = 0; at < data.length; at += 1) crc = (crcTable[(crc ^ (data[at] ?? 0)) & 255] ?? 0) ^ (crc >>> 8)
  return ~crc >>> 0
}
