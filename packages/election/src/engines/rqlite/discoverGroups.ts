/** Groups found as records in a data directory: `<folder>/<any>/cluster-state.json`. */
import { open, readdir } from "node:fs/promises"
import { join } from "node:path"

import { Effect, Metric, Result, Schema } from "effect"

import { type SkippedRecord, Unavailable } from "../../ConsensusGroups.ts"
import type { RqliteDiscovery } from "./RqliteOptions.ts"

const Name = Schema.NonEmptyString.check(Schema.isMaxLength(256))
const Port = Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 65_535 }))

/** The Orama platform writes snake case. */
const decodeRecord = Schema.decodeUnknownResult(
  Schema.Union([
    Schema.Struct({ namespaceName: Name, localPorts: Schema.Struct({ rqliteHttpPort: Port }) }),
    Schema.Struct({ namespace_name: Name, local_ports: Schema.Struct({ rqlite_http_port: Port }) })
  ])
)
const decodeJson = Schema.decodeUnknownResult(Schema.fromJsonString(Schema.Unknown))

const expected =
  "expected namespace_name (1 to 256 characters) and local_ports.rqlite_http_port (a port number), or both in camel case"

const skippedTotal = Metric.counter("rqlite_discovery_skipped_total", {
  description: "Discovery records that name no usable group, by reason, counted at each reading",
  incremental: true
})

/** A group that a record names. */
export interface DiscoveredGroup {
  readonly name: string
  readonly origin: string
}

/**
 * Reads the records as they are now. An unusable record is counted and skipped; a directory without a record is none.
 * Fails with `Unavailable` when the data directory cannot be read.
 */
export const discoverGroups = Effect.fn("rqlite.discoverGroups")(function* (discovery: RqliteDiscovery) {
  const { folder, recordsMax } = discovery
  const entries = yield* Effect.tryPromise({
    try: () => readdir(folder),
    catch: (cause) => new Unavailable({ detail: `cannot read the data directory: ${String(cause)}` })
  })
  const names = entries.toSorted()
  const skipped: Array<SkippedRecord> = []
  const surplus = names.length - recordsMax
  if (surplus > 0) {
    const detail = `it has more than ${recordsMax} entries, and only the first ${recordsMax} are read`
    skipped.push(yield* skip(folder, "over_limit", detail, surplus))
  }
  const groups = new Map<string, DiscoveredGroup>()
  for (const name of names.slice(0, recordsMax)) {
    const path = join(folder, name, "cluster-state.json")
    const found = yield* readRecord(path, discovery)
    if (found === undefined) continue
    if ("detail" in found) skipped.push(found)
    else if (groups.has(found.name))
      skipped.push(yield* skip(path, "duplicate", `an earlier file names the group ${found.name} too`))
    else groups.set(found.name, found)
  }
  return { groups: [...groups.values()], skipped }
})

const readRecord = Effect.fnUntraced(function* (
  path: string,
  { origin, recordBytesMax }: RqliteDiscovery
): Effect.fn.Return<DiscoveredGroup | SkippedRecord | undefined> {
  const start = yield* Effect.result(
    Effect.tryPromise({ try: () => readStart(path, recordBytesMax + 1), catch: String })
  )
  if (Result.isFailure(start)) return yield* skip(path, "unreadable", start.failure)
  // A directory without a record is no group, and no news.
  if (start.success === undefined) return undefined
  if (start.success.byteLength > recordBytesMax)
    return yield* skip(path, "too_large", `it has more than ${recordBytesMax} bytes`)
  // The parser's own messages quote the file, which may hold a secret, and `status` would show them.
  const json = decodeJson(start.success.toString())
  if (Result.isFailure(json)) return yield* skip(path, "malformed", "it is not valid JSON")
  const decoded = decodeRecord(json.success)
  if (Result.isFailure(decoded)) return yield* skip(path, "malformed", expected)
  const record = decoded.success
  const [name, port] =
    "namespaceName" in record
      ? [record.namespaceName, record.localPorts.rqliteHttpPort]
      : [record.namespace_name, record.local_ports.rqlite_http_port]
  if (port === 0) return yield* skip(path, "no_port", "its HTTP port of rqlite is 0")
  const url = new URL(origin)
  url.port = String(port)
  return { name, origin: url.origin }
})

/** At most the first `bytesMax` bytes; undefined when there is no such file. */
const readStart = async (path: string, bytesMax: number): Promise<Buffer | undefined> => {
  const file = await open(path).catch(undefinedIfAbsent)
  if (file === undefined) return undefined
  const buffer = Buffer.alloc(bytesMax)
  let length = 0
  try {
    for (;;) {
      const { bytesRead } = await file.read(buffer, length, bytesMax - length)
      length += bytesRead
      if (bytesRead === 0 || length === bytesMax) return buffer.subarray(0, length)
    }
  } finally {
    await file.close()
  }
}

const undefinedIfAbsent = (cause: unknown): undefined => {
  const isAbsent = cause instanceof Error && "code" in cause && (cause.code === "ENOENT" || cause.code === "ENOTDIR")
  if (!isAbsent) throw cause
}

const skip = (path: string, reason: string, detail: string, amount = 1): Effect.Effect<SkippedRecord> =>
  Metric.update(Metric.withAttributes(skippedTotal, { reason }), amount).pipe(
    Effect.andThen(Effect.logDebug("discovery record skipped", { path, reason, detail })),
    Effect.as({
      path,
      detail,
      isFault: reason !== "no_port",
      ...(reason === "over_limit" && { hidesGroups: true })
    })
  )
