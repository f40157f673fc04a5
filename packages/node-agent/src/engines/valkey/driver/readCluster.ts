/**
 * The one way to read a cluster: find its shards, then ask its servers what each of them sees. Plans, health and
 * removal all do that. They differ in whom they ask, what else they ask, how long they wait, and what a missing
 * response means to them.
 */
import { Effect, Result, Schema } from "effect"

import type { ClusterNode } from "./ClusterSurvey.ts"
import { ownNode, readClusterNodes } from "./core/clusterNodes.ts"
import { explainCommandFailure } from "./core/refusals.ts"
import { readShards, type Shard, textOf } from "./core/replies.ts"
import { hasTwoPrimaries, withOwnerFirst } from "./core/twoPrimaries.ts"
import { withGreeting } from "./readGreeting.ts"
import type { Send, ValkeyCommandFailed } from "./ValkeyClient.ts"

/** No node of the cluster could say what the cluster is. */
export class ClusterUnreachable extends Schema.TaggedError<ClusterUnreachable>()("ClusterUnreachable", {
  detail: Schema.String
}) {
  override get message(): string {
    return `no node reports the cluster's topology: ${this.detail}`
  }
}

export interface Asking {
  readonly send: Send
  readonly isTls: boolean
}

/** A server, as another one lists it. */
export interface Listed {
  readonly id: string
  /** Undefined, or without a port, once the cluster has dropped it. */
  readonly address: string | undefined
}

/**
 * The shards as the first server sees them that knows of any slots, and of a `known` server if there are some. Other
 * answers of the configured `nodes` are the last resort: a server that was reset knows only itself, and an address may
 * have gone to another cluster.
 */
export const findShards = Effect.fnUntraced(function* (
  asking: Asking,
  nodes: ReadonlyArray<string>,
  known: ReadonlyArray<Listed> = []
) {
  const ids = new Set(known.map(({ id }) => id))
  let lastResort: ReadonlyArray<Shard> | undefined
  const ask = Effect.fnUntraced(function* (address: string) {
    const shards = yield* askShards(asking, address).pipe(
      Effect.catch(withGreeting),
      Effect.mapError(explainCommandFailure)
    )
    const isKnown = ids.size === 0 || shards.some((shard) => shard.nodes.some(({ id }) => ids.has(id)))
    if (hasSlots(shards) && isKnown) return shards
    if (nodes.includes(address) && !hasSlots(lastResort ?? [])) lastResort = shards
    return yield* Effect.fail(`${address} ${hasSlots(shards) ? "belongs to another cluster" : "knows no slots"}`)
  })
  const addresses = new Set([...nodes, ...known.flatMap(({ address }) => address ?? [])])
  return yield* Effect.raceAll([...addresses].map(ask)).pipe(
    Effect.catch((detail) =>
      lastResort === undefined ? Effect.fail(new ClusterUnreachable({ detail })) : Effect.succeed(lastResort)
    )
  )
})

export const hasSlots = (shards: ReadonlyArray<Shard>): boolean => shards.some(({ slots }) => slots.length > 0)

/** The shards as one server sees them. */
export const askShards = Effect.fnUntraced(function* ({ isTls, send }: Asking, address: string) {
  const shards = readShards(yield* send(address, "CLUSTER SHARDS"), address, isTls)
  if (!shards.some(hasTwoPrimaries)) return shards
  const nodes = yield* askNodeList(send, address)
  return shards.map((shard) => (hasTwoPrimaries(shard) ? withOwnerFirst(shard, nodes) : shard))
})

/** The nodes as one server sees them. */
export const askNodeList = (send: Send, address: string) =>
  Effect.map(send(address, "CLUSTER NODES"), (reply) => readClusterNodes(textOf(reply)))

/** What every reading asks a server. */
export interface ServerView {
  /** The id under which it answered. */
  readonly id: string
  /** The text of `INFO`. */
  readonly info: string
  readonly nodes: ReadonlyArray<ClusterNode>
}

/** Asks one server for these sections of `INFO`, by default the usual ones, and for its nodes. */
export const askServer = (
  send: Send,
  address: string,
  ...sections: ReadonlyArray<string>
): Effect.Effect<ServerView, ValkeyCommandFailed> =>
  Effect.zipWith(
    send(address, "INFO", ...sections),
    askNodeList(send, address),
    (info, nodes) => ({ id: ownNode(nodes)?.id ?? "", info: textOf(info), nodes }),
    { concurrent: true }
  )

/** What became of the question to a listed server. It has none of these if it has no address. */
export interface Asked<A> extends Listed {
  readonly answer?: A
  readonly failure?: ValkeyCommandFailed
  /** The answer of another server, which has its address now. */
  readonly otherServer?: A
}

/** How many servers are asked at once; the answers of more would only wait for our parser. */
const concurrency = 256

/**
 * Asks the servers at once, and then those that only their answers list: while servers join or are forgotten, the lists
 * differ.
 */
export const askServers = <A extends Pick<ServerView, "id">>(
  first: ReadonlyArray<Listed>,
  ask: (server: Listed & { readonly address: string }) => Effect.Effect<A, ValkeyCommandFailed>,
  listedBy: (answer: A) => ReadonlyArray<Listed>
): Effect.Effect<ReadonlyArray<Asked<A>>> =>
  Effect.suspend(() => {
    const asked = new Map<string, Asked<A>>()
    const visit = Effect.fnUntraced(function* ({ address, id }: Listed): Effect.fn.Return<void> {
      if (asked.get(id)?.address !== undefined) return
      const server = { id, address: address !== undefined && hasPort(address) ? address : undefined }
      asked.set(id, server)
      if (server.address === undefined) return
      const result = yield* Effect.result(ask({ id, address: server.address }))
      if (Result.isFailure(result)) asked.set(id, { ...server, failure: result.failure })
      else if (result.success.id !== id) asked.set(id, { ...server, otherServer: result.success })
      else {
        asked.set(id, { ...server, answer: result.success })
        yield* visitAll(listedBy(result.success))
      }
    })
    const visitAll = (servers: ReadonlyArray<Listed>) =>
      Effect.forEach(
        servers.filter(({ id }) => asked.get(id)?.address === undefined),
        visit,
        { concurrency, discard: true }
      )
    return Effect.map(visitAll(first), () => [...asked.values()])
  })

/** The cluster drops the address of a server once another one answers there, and lists it without a port. */
export const hasPort = (address: string): boolean => /:[1-9]\d*$/.test(address)
