/**
 * Leases as keys of etcd, in the JSON of its gateway: bytes are base64, 64-bit numbers are decimal text, what is zero
 * or empty is left out.
 */
import { Effect, Result, Schema } from "effect"

import { ProtocolViolation } from "../../ConsensusGroups.ts"
import type { Lease, LeaseNote } from "../LeaseStore.ts"

/** A condition of an etcd transaction, as JSON. */
export interface EtcdCompare {
  readonly key: string
  readonly target: "CREATE" | "VERSION" | "VALUE"
  readonly result: "EQUAL" | "GREATER" | "LESS"
  readonly create_revision?: string
  readonly version?: string
  readonly value?: string
}

export const encodeKey = (prefix: string, name: string): string => base64(`${prefix}${name}`)

export const encodeNoteKey = (prefix: string, name: string, note: string): string =>
  encodeKey(prefix, `${name}#${note}`)

export const encodeText = (text: string): string => base64(text)

/** The value of a lease: holder, time to live, and what its epoch is above its revision, if anything; each on a line. */
export const encodeValue = (holder: string, ttlMillis: number, offset: number): string =>
  base64([holder, ttlMillis, ...(offset === 0 ? [] : [offset])].join("\n"))

/** A lease with the offset in its epoch. */
export interface EtcdLease {
  readonly lease: Lease
  readonly offset: number
}

/** The key is there, and was created at this revision; 0 for a key that is not there. */
export const epochIs = (key: string, epoch: number): EtcdCompare => ({
  key,
  target: "CREATE",
  result: "EQUAL",
  create_revision: String(epoch)
})

/** The key is there, and has this value. */
export const textIs = (key: string, plain: string): EtcdCompare => ({
  key,
  target: "VALUE",
  result: "EQUAL",
  value: base64(plain)
})

/** The key was written as often as this since it was created. */
export const versionIs = (key: string, version: number): EtcdCompare => ({
  key,
  target: "VERSION",
  result: "EQUAL",
  version: String(version)
})

/** The value begins with the line of this holder: the next line is a number, and `:` follows `9` in ASCII. */
export const holderIs = (key: string, holder: string): ReadonlyArray<EtcdCompare> => [
  { key, target: "VALUE", result: "GREATER", value: base64(`${holder}\n`) },
  { key, target: "VALUE", result: "LESS", value: base64(`${holder}\n:`) }
]

const Count = Schema.FiniteFromString.check(
  Schema.isInt(),
  Schema.isBetween({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER })
)
const Keys = Schema.Array(
  Schema.Struct({
    create_revision: Count,
    version: Count,
    value: Schema.String.check(Schema.isMaxLength(49_152))
  })
).check(Schema.isMaxLength(1))
const Range = Schema.Struct({
  header: Schema.optionalKey(Schema.Struct({ revision: Count })),
  kvs: Schema.optionalKey(Keys),
  count: Schema.optionalKey(Count)
})
const Ranges = Schema.Struct({ responses: Schema.Array(Schema.Struct({ response_range: Range })) })
const Transactions = Schema.Struct({
  header: Schema.Struct({ revision: Count }),
  responses: Schema.Array(
    Schema.Struct({ response_txn: Schema.Struct({ succeeded: Schema.optionalKey(Schema.Boolean) }) })
  )
})

const bodyReader = <S extends Schema.Top & { readonly DecodingServices: never }>(what: string, schema: S) => {
  const decode = Schema.decodeUnknownResult(Schema.fromJsonString(schema))
  return (body: string): Effect.Effect<S["Type"], ProtocolViolation> => {
    const result = decode(body)
    return Result.isSuccess(result) ? Effect.succeed(result.success) : violation(what, result.failure.message)
  }
}

export const readRange = bodyReader("/v3/kv/range", Range)

/** Reads the answer to a transaction that consists of reads. */
export const readRanges = bodyReader("/v3/kv/txn", Ranges)

/** Reads the answer to a transaction that consists of transactions. */
export const readTransactions = bodyReader("/v3/kv/txn", Transactions)

/** The lease among the keys of an answer, if there is one. */
export const leaseIn = Effect.fnUntraced(function* ({ kvs = [] }: typeof Range.Type) {
  const [found] = kvs
  if (found === undefined) return undefined
  const [, holder, ttlMillis, offset = "0"] = /^(.{1,512})\n(\d{1,8})(?:\n(\d{1,15}))?$/u.exec(text(found.value)) ?? []
  if (holder === undefined) {
    return yield* violation("/v3/kv/range", "the key of the lease has a value that no lease store wrote")
  }
  const lease: Lease = {
    holder,
    epoch: found.create_revision + Number(offset),
    seq: found.version,
    ttlMillis: Number(ttlMillis)
  }
  return { lease, offset: Number(offset) } satisfies EtcdLease
})

/** The note among the keys of an answer, if there is one. */
export const noteIn = ({ kvs: [found] = [] }: typeof Range.Type): LeaseNote | undefined =>
  found && { version: found.version, text: text(found.value) }

const violation = (what: string, problem: string): Effect.Effect<never, ProtocolViolation> =>
  Effect.fail(new ProtocolViolation({ detail: `${what}: ${problem}` }))

const base64 = (plain: string): string => Buffer.from(plain).toString("base64")
const text = (encoded: string): string => Buffer.from(encoded, "base64").toString()
