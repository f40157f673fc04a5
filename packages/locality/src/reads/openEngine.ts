/**
 * The driver that the options name, and the engine's own words for a local and a strong read. Only that driver's code
 * is loaded.
 */
import { type ConsensusError, ConsensusGroups, type ReadableState } from "@coterie/election"
import { Context, Effect, Layer, Redacted, type Scope } from "effect"

import type { ServedBy } from "./gatedRead.ts"
import { type ReadsOptions, storeParts } from "./ReadsOptions.ts"

/** Says where and how to read, in the engine's own terms. */
export interface ReadTarget {
  /** The node to ask, without a slash at the end. Unless you set `voter`, it is the nearby node even for a strong read. */
  readonly url: string
  /** For rqlite: the query parameter `level`, `none` or `strong`. */
  readonly level: "none" | "strong"
  /** For etcd: the field `serializable` of a range. */
  readonly serializable: boolean
}

interface Engine {
  readonly confirmed: Effect.Effect<number, ConsensusError>
  /** Undefined without a voter, where `confirmed` asks the nearby node. */
  readonly confirmedNearby: Effect.Effect<number, ConsensusError> | undefined
  readonly readable: Effect.Effect<ReadableState, ConsensusError>
  readonly targetOf: (servedBy: ServedBy, isFallback?: boolean) => ReadTarget
}

/** Opens the driver; it connects at the first request. */
export const openEngine = Effect.fnUntraced(function* (
  options: typeof ReadsOptions.Type
): Effect.fn.Return<Engine, never, Scope.Scope> {
  const { engine, url } = storeParts(options.store)
  const near = new URL(url).origin
  const voter = new URL(options.voter ?? url).origin
  const layer = yield* Effect.promise(async () =>
    engine === "etcd"
      ? (await import("@coterie/election/engine/etcd")).layerEtcd
      : (await import("@coterie/election/engine/rqlite")).layerRqlite
  )
  const groups = [...new Set([near, voter])].map((origin) => ({ name: origin, url: origin }))
  const driver = Context.get(yield* Layer.build(layer({ groups, ...credentials(options) })), ConsensusGroups)
  const { confirmed, readable } = driver
  if (confirmed === undefined || readable === undefined) {
    return yield* Effect.die(new Error("this version of @coterie/election reports no positions; upgrade it"))
  }
  const local: ReadTarget = { url: near, level: "none", serializable: true }
  // Not `linearizable`: rqlite before 9.1.1 ignores that level on /db/request, and it can hang after a node has joined.
  const strong: ReadTarget = { url: voter, level: "strong", serializable: false }
  return {
    confirmed: Effect.suspend(() => confirmed(voter)),
    confirmedNearby: voter === near ? undefined : Effect.suspend(() => confirmed(near)),
    readable: Effect.suspend(() => readable(near)),
    targetOf: (servedBy, isFallback = false) => {
      if (servedBy === "replica") return local
      return isFallback ? { ...strong, url: near } : strong
    }
  }
})

const credentials = ({ auth, tls }: typeof ReadsOptions.Type) => {
  const { key, ...certificates } = tls ?? {}
  return {
    ...(auth === undefined ? {} : { auth: { username: auth.username, password: redacted(auth.password) } }),
    ...(tls === undefined ? {} : { tls: { ...certificates, ...(key === undefined ? {} : { key: redacted(key) }) } })
  }
}

const redacted = (secret: string | Redacted.Redacted): Redacted.Redacted =>
  typeof secret === "string" ? Redacted.make(secret) : secret
