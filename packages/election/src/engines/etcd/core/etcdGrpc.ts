/**
 * Encodes etcd's calls as gRPC, for members without a JSON gateway. It covers only the fields that the driver uses. The
 * field numbers come from etcd's `rpc.proto`, and are the same in 3.4 to 3.7.
 */
import { base64Decode, BinaryReader, BinaryWriter, WireType } from "@bufbuild/protobuf/wire"

import type { EtcdAnswer } from "./etcdAnswers.ts"

/** An answer over gRPC. */
export interface GrpcAnswer {
  /** Status code; 0 is a success. */
  readonly code: number
  readonly message: string
  /** The body: a message behind five bytes of flags and length. */
  readonly frame: Uint8Array
}

/** A field's name in JSON, and what it holds; `many` of them are a list. */
interface Field {
  readonly name: string
  readonly holds: "uint64" | "bool" | "text" | "base64" | Fields
  readonly many?: true
}

/** A message's fields by number. */
type Fields = ReadonlyMap<number, Field>

const header: Field = {
  name: "header",
  holds: new Map([
    [1, { name: "cluster_id", holds: "uint64" }],
    [2, { name: "member_id", holds: "uint64" }],
    [3, { name: "revision", holds: "uint64" }]
  ])
}

const downgradeInfo: Fields = new Map<number, Field>([
  [1, { name: "enabled", holds: "bool" }],
  [2, { name: "targetVersion", holds: "text" }]
])

const member: Fields = new Map<number, Field>([
  [1, { name: "ID", holds: "uint64" }],
  [2, { name: "name", holds: "text" }],
  [3, { name: "peerURLs", holds: "text", many: true }],
  [4, { name: "clientURLs", holds: "text", many: true }],
  [5, { name: "isLearner", holds: "bool" }]
])

interface Call {
  readonly method: string
  readonly request: Fields
  readonly answer: Fields
}

/** Calls by their paths at the JSON gateway. */
export type GrpcCalls = ReadonlyMap<string, Call>

/** What the driver of groups calls. The functions below take `more` for other drivers; its entries win. */
const calls: GrpcCalls = new Map<string, Call>([
  [
    "/v3/auth/authenticate",
    {
      method: "/etcdserverpb.Auth/Authenticate",
      request: new Map<number, Field>([
        [1, { name: "name", holds: "text" }],
        [2, { name: "password", holds: "text" }]
      ]),
      answer: new Map<number, Field>([[2, { name: "token", holds: "text" }]])
    }
  ],
  [
    "/v3/cluster/member/list",
    {
      method: "/etcdserverpb.Cluster/MemberList",
      request: new Map<number, Field>([[1, { name: "linearizable", holds: "bool" }]]),
      answer: new Map<number, Field>([
        [1, header],
        [2, { name: "members", holds: member, many: true }]
      ])
    }
  ],
  [
    "/v3/maintenance/status",
    {
      method: "/etcdserverpb.Maintenance/Status",
      request: new Map(),
      answer: new Map<number, Field>([
        [1, header],
        [2, { name: "version", holds: "text" }],
        [3, { name: "dbSize", holds: "uint64" }],
        [4, { name: "leader", holds: "uint64" }],
        [5, { name: "raftIndex", holds: "uint64" }],
        [6, { name: "raftTerm", holds: "uint64" }],
        [7, { name: "raftAppliedIndex", holds: "uint64" }],
        [8, { name: "errors", holds: "text", many: true }],
        [9, { name: "dbSizeInUse", holds: "uint64" }],
        [10, { name: "isLearner", holds: "bool" }],
        [12, { name: "dbSizeQuota", holds: "uint64" }],
        [13, { name: "downgradeInfo", holds: downgradeInfo }]
      ])
    }
  ],
  [
    "/v3/maintenance/transfer-leadership",
    {
      method: "/etcdserverpb.Maintenance/MoveLeader",
      request: new Map<number, Field>([[1, { name: "targetID", holds: "uint64" }]]),
      answer: new Map()
    }
  ]
])

/** The gRPC method behind a path of the gateway; undefined for a path that is not translated. */
export const grpcMethod = (path: string, more?: GrpcCalls): string | undefined => callAt(path, more)?.method

const callAt = (path: string, more: GrpcCalls | undefined) => more?.get(path) ?? calls.get(path)

/** The request's JSON as gRPC sends it. */
export const grpcRequest = (path: string, json: string, more?: GrpcCalls): Uint8Array => {
  const parsed: unknown = JSON.parse(json)
  const values = new Map<string, unknown>(typeof parsed === "object" ? Object.entries(parsed ?? {}) : [])
  const writer = new BinaryWriter()
  for (const [number, { holds, name }] of callAt(path, more)?.request ?? [])
    write(writer, number, holds, values.get(name))
  const message = writer.finish()
  return Uint8Array.from([0, ...bigEndian(message.length), ...message])
}

/**
 * The answer as the gateway would give it: JSON without what is zero, empty or false, or the code and message of a
 * failure.
 */
export const gatewayAnswer = (path: string, { code, frame, message }: GrpcAnswer, more?: GrpcCalls): EtcdAnswer => {
  if (code !== 0) return { status: 500, body: JSON.stringify({ code, message }) }
  const values = decode(frame.subarray(5), callAt(path, more)?.answer ?? new Map<number, Field>())
  return { status: 200, body: values === undefined ? "" : JSON.stringify(values) }
}

const bigEndian = (length: number) => [24, 16, 8, 0].map((shift) => (length >>> shift) & 0xff)

/**
 * A flag, a number, an id as decimal text, other text, bytes in base64, or a list of them; what is missing, false or
 * empty is left out.
 */
const write = (writer: BinaryWriter, number: number, holds: Field["holds"], value: unknown): void => {
  if (Array.isArray(value)) for (const item of value) write(writer, number, holds, item)
  else if (value === true) writer.tag(number, WireType.Varint).bool(true)
  else if ((typeof value !== "string" && typeof value !== "number") || value === "") return
  else if (holds === "uint64") writer.tag(number, WireType.Varint).uint64(value)
  else if (holds === "base64") writer.tag(number, WireType.LengthDelimited).bytes(base64Decode(String(value)))
  else writer.tag(number, WireType.LengthDelimited).string(String(value))
}

/** A field as it is sent: a number, or the bytes of a text or a message. */
interface Part {
  readonly number: number
  readonly value: bigint | Uint8Array
}

/** Takes a message apart; undefined when it is none. etcd's have no numbers of a fixed size. */
const partsOf = (bytes: Uint8Array): ReadonlyArray<Part> | undefined => {
  const parts: Array<Part> = []
  const reader = new BinaryReader(bytes)
  try {
    while (reader.pos < reader.len) {
      const [number, type] = reader.tag()
      if (type !== WireType.Varint && type !== WireType.LengthDelimited) return undefined
      parts.push({ number, value: type === WireType.Varint ? BigInt(reader.uint64()) : reader.bytes() })
    }
    return parts
  } catch {
    return undefined
  }
}

/** The bytes of a field, without a copy. Empty if the message lacks it. */
export const bytesIn = (message: Uint8Array, field: number): Uint8Array => {
  const value = partsOf(message)?.find(({ number }) => number === field)?.value
  return typeof value === "object" ? value : new Uint8Array()
}

/** Reads a message and passes over fields that nobody asks for; undefined when it is none. */
const decode = (bytes: Uint8Array, fields: Fields): Readonly<Record<string, unknown>> | undefined => {
  const parts = partsOf(bytes)
  if (parts === undefined) return undefined
  const found = [...fields].map(([number, { holds, many, name }]) => {
    const values = parts.filter((part) => part.number === number).map(({ value }) => valueOf(holds, value))
    return [name, many === true ? values : values.at(-1)] as const
  })
  return Object.fromEntries(found)
}

const valueOf = (holds: Field["holds"], value: Part["value"]): unknown => {
  if (typeof value === "bigint") return holds === "bool" ? value !== 0n : String(value)
  return typeof holds === "string" ? new TextDecoder().decode(value) : decode(value, holds)
}
