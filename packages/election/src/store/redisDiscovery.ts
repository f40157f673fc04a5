/** Finds the primary that has a key: the one server, the one that Sentinels name, or a node of a Cluster. */
import { logSeldom } from "@coterie/membership/logSeldom"
import { Effect, Schema } from "effect"

import { type Unauthorized, Unavailable } from "../ConsensusGroups.ts"
import type { Connect } from "./redisConnections.ts"
import type { RedisPlace } from "./redisUrl.ts"

type Failure = Unauthorized | Unavailable

/** The primary of a key. */
export interface Primary {
  readonly address: string
  /** Who can say whether it still is: the Sentinels, or the primaries of the Cluster. */
  readonly witnesses: ReadonlyArray<string>
}

/** Where a node of a Cluster sends its caller. An empty host stands for the node's own. */
export const redirection = (kind: "ASK" | "MOVED", { detail }: Failure): string | undefined => {
  const [, asked, said, host, port] = /^(\S+):\d+: (ASK|MOVED) \d+ (\S*):(\d+)$/.exec(detail) ?? []
  return said === kind ? `${host === "" ? asked : host}:${port}` : undefined
}

/** `find` gives the primary, at `movedTo` if a node has just said so. `askMajority` gives the address that most witnesses name. */
export const makeDiscovery = (place: RedisPlace, connect: Connect) => {
  const { addresses, login, sentinel } = place
  const ask = (witness: string, key: string) => askWitness(place, connect, witness, key)
  let clusterNodes: ReadonlyArray<string> = []

  /** Two majorities share a witness, so no process finds a new primary while another still has the old one confirmed. */
  const askMajority = (witnesses: ReadonlyArray<string>, key: string) => {
    const answers: Array<string> = []
    const votes = witnesses.map((witness) =>
      ask(witness, key).pipe(
        Effect.tapError(({ detail }) => Effect.succeed(answers.push(detail))),
        Effect.tap((named) => Effect.succeed(answers.push(named))),
        Effect.filterOrFail((named) => answers.filter((one) => one === named).length > witnesses.length / 2)
      )
    )
    const who = sentinel === undefined ? "the Cluster's primaries" : "the Sentinels"
    return Effect.mapError(
      Effect.raceAll(votes),
      () => new Unavailable({ detail: `no majority of ${who} names one primary (${answers.join("; ")})` })
    )
  }

  const locate = (key: string) =>
    sentinel === undefined
      ? Effect.raceAll([...new Set([...addresses, ...clusterNodes])].map((address) => ask(address, key)))
      : askMajority(addresses, key)

  const find = Effect.fnUntraced(function* (
    key: string,
    movedTo?: string
  ): Effect.fn.Return<Primary, Failure> {
    const address = movedTo ?? (yield* locate(key))
    const send = connect(address, login)
    const info = String(yield* send("INFO"))
    yield* warnOfEviction(address, info)
    if (sentinel !== undefined) return { address, witnesses: addresses }
    if (info.includes("cluster_enabled:1")) {
      const witnesses = yield* primariesIn(yield* send("CLUSTER", "SLOTS"), address)
      clusterNodes = witnesses
      // Witnesses name a node by the address that it announces, which need not be the one in the URL.
      return {
        address: witnesses.includes(address) ? address : yield* askMajority(witnesses, key),
        witnesses
      }
    }
    if (addresses.length === 1 && !info.includes("_mode:sentinel")) return { address, witnesses: [] }
    const rule = "the URL must name one server, nodes of a Cluster, or Sentinels together with ?sentinel=NAME"
    return yield* new Unavailable({ detail: `${address}: ${rule}` })
  })
  return { askMajority, find }
}

/** The primary according to one Sentinel or node. */
const askWitness = Effect.fnUntraced(function* (
  { login, sentinel }: RedisPlace,
  connect: Connect,
  witness: string,
  key: string
): Effect.fn.Return<string, Failure> {
  if (sentinel !== undefined) {
    const reply = yield* connect(witness, sentinel.login)(
      "SENTINEL",
      "get-master-addr-by-name",
      sentinel.name
    )
    if (Array.isArray(reply)) return reply.join(":")
    return yield* new Unavailable({ detail: `${witness} knows no primary named ${sentinel.name}` })
  }
  // A node redirects unless the key is its own. A Sentinel that was taken for a server does not know the command, and `find` says so.
  return yield* connect(witness, login)("EXISTS", key).pipe(
    Effect.as(witness),
    Effect.catch((failure) => {
      const named = / (ASK|ERR unknown command) /.test(failure.detail)
        ? witness
        : redirection("MOVED", failure)
      return named === undefined ? Effect.fail(failure) : Effect.succeed(named)
    })
  )
})

const Node = Schema.TupleWithRest(Schema.Tuple([Schema.NullOr(Schema.String), Schema.Int]), [Schema.Unknown])
/** Each range is its first and last slot, its primary, and then its replicas. */
const decodeSlots = Schema.decodeUnknownEffect(
  Schema.NonEmptyArray(Schema.TupleWithRest(Schema.Tuple([Schema.Int, Schema.Int, Node]), [Schema.Unknown]))
)

const primariesIn = (slots: unknown, asked: string) => {
  const ownHost = asked.slice(0, asked.lastIndexOf(":"))
  return Effect.mapBoth(decodeSlots(slots), {
    onFailure: () => new Unavailable({ detail: `${asked}: CLUSTER SLOTS names no primary` }),
    onSuccess: (ranges) => [
      ...new Set(
        ranges.map(([, , [host, port]]) => `${host === null || host === "" ? ownHost : host}:${port}`)
      )
    ]
  })
}

/** The lease has no expiry, so the `volatile-*` policies spare it. */
const warnOfEviction = (server: string, info: string): Effect.Effect<void> => {
  const [, policy] = /^maxmemory_policy:(allkeys-\w+)/m.exec(info) ?? []
  if (policy === undefined || /^maxmemory:0\s/m.test(info)) return Effect.void
  return Effect.logWarning(
    "the server may evict the lease when its memory is full; set maxmemory-policy to noeviction or a volatile-* policy",
    { server, policy }
  ).pipe(logSeldom(`redis evicts: ${server}`))
}
