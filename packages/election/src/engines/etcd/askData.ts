/** Has each member hash its keys up to one revision, as `etcdctl endpoint hashkv` does, and reads its command line. */
import { Duration, Effect, Option, Schema } from "effect"

import type { ClusterView } from "../raft/core/view/ClusterView.ts"
import type { GrpcCalls } from "./core/etcdGrpc.ts"
import { flagsOf, portsToAsk } from "./core/flags.ts"
import { toHash } from "./core/hashes.ts"
import type { EtcdClient } from "./EtcdClient.ts"
import type { EtcdState } from "./EtcdSurvey.ts"
import { askPeerPort, type Caller, readCommandLine } from "./peerPort.ts"

/** For members whose JSON gateway lacks the call, as that of etcd 3.4 does. Field numbers are those of `rpc.proto`. */
export const hashCall: GrpcCalls = new Map([
  [
    "/v3/maintenance/hashkv",
    {
      method: "/etcdserverpb.Maintenance/HashKV",
      request: new Map([[1, { name: "revision", holds: "uint64" }]]),
      answer: new Map([
        [1, { name: "header", holds: new Map([[3, { name: "revision", holds: "uint64" as const }]]) }],
        [2, { name: "hash", holds: "uint64" }],
        [3, { name: "compact_revision", holds: "uint64" }]
      ])
    }
  ]
])

/** A field that is 0 is left out. */
const decodeHash = Schema.decodeUnknownEffect(
  Schema.fromJsonString(
    Schema.Struct({
      header: Schema.optionalKey(Schema.Struct({ revision: Schema.optionalKey(Schema.String) })),
      hash: Schema.optionalKey(Schema.Union([Schema.Natural, Schema.String])),
      compact_revision: Schema.optionalKey(Schema.String)
    })
  )
)

/** The hashes of the members that are caught up, by id. */
export const askHashes = (
  client: EtcdClient<"/v3/maintenance/hashkv">,
  view: ClusterView<EtcdState>,
  timeout: Duration.Duration
) => {
  const { members, revision } = toHash(view)
  const hashAt = (origin: string, at: string) =>
    Effect.flatMap(client.ask(origin, { path: "/v3/maintenance/hashkv", body: { revision: at }, timeout }), decodeHash)
  // Revision 0 stands for the newest, and is always computed afresh.
  const hashNewest = (origin: string) =>
    Effect.filterOrFail(hashAt(origin, "0"), ({ header }) => header?.revision === revision)
  // An idle cluster may be compacted up to its newest revision. Asked for that one, etcd returns the hash that it stored then, or in 3.4 refuses.
  const isIdle = members.every(({ last }) => String(last.revision) === revision)
  const hashOf = (origin: string) =>
    isIdle
      ? Effect.catchTag(hashNewest(origin), "NoSuchElementError", () => hashAt(origin, revision))
      : Effect.catchTag(hashAt(origin, revision), "EtcdRefused", () => hashNewest(origin))
  return askEach(new Map(members.map(({ id, origin }) => [id, origin])), (origin) =>
    Effect.map(hashOf(origin), ({ compact_revision: compacted, hash }) => ({
      value: String(hash),
      compacted
    }))
  )
}

const portsMax = 20

/** The members' flags, and the peer ports that only those name. It sends no credentials. */
export const askFlags = Effect.fnUntraced(function* (
  caller: Caller,
  view: ClusterView<EtcdState>,
  timeout: Duration.Duration
) {
  const half = Duration.divideUnsafe(timeout, 2)
  const flags = yield* askEach(new Map(view.running.map(({ id, origin }) => [id, origin])), (origin) =>
    Effect.map(readCommandLine(caller, origin, half), flagsOf)
  )
  const origins = portsToAsk(view, flags).slice(0, portsMax)
  const ports = yield* askEach(new Map(origins.map((origin) => [origin, origin])), (origin) =>
    Effect.flatMap(askPeerPort(caller, origin, half), Effect.fromNullishOr)
  )
  return { flags, ports }
})

/** Asks all origins at once, and keeps the answers under their keys. */
const askEach = <A, E>(
  origins: ReadonlyMap<string, string>,
  ask: (origin: string) => Effect.Effect<A, E>
): Effect.Effect<ReadonlyMap<string, A>> =>
  Effect.forEach(
    origins,
    ([key, origin]) => Effect.option(Effect.map(ask(origin), (answer) => [key, answer] as const)),
    {
      concurrency: "unbounded"
    }
  ).pipe(Effect.map((answers) => new Map(answers.flatMap(Option.toArray))))
