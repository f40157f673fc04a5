/** Probes the replicas that have no live agent, through another engine node. */
import type { ConsensusError, ConsensusGroups } from "@coterie/election"
import { PeerCall, type PeerCalls } from "@coterie/membership"
import { Effect, Schema } from "effect"

import {
  failedWith,
  type PolledGroup,
  type ReplicaHealth,
  replicaKey
} from "../../../engines/groups/core/polledGroups.ts"
import type { AgentObservation } from "../../../engines/groups/Observation.ts"
import { engineTimeout, unreachableReplicas } from "../../../engines/groups/readGroups.ts"
import { answerTimeout } from "./peerObservations.ts"

const askedAtOnce = 16

/** Replicas, each by a group that it belongs to. */
const Asked = Schema.Array(Schema.Struct({ group: Schema.String, replica: Schema.String }))
/** The reply says whether each replica answers; null if that could not be found out. */
const probeCall = PeerCall.make({
  name: "store.probe",
  request: Asked,
  reply: Schema.Array(
    Schema.NullOr(
      Schema.Struct({
        answers: Schema.Boolean,
        detail: Schema.optionalKey(Schema.String),
        isTimeout: Schema.optionalKey(Schema.Boolean)
      })
    )
  ),
  timeout: answerTimeout
})

type Engine = ConsensusGroups["Service"] | undefined

/** Serves the other agents' probes until the scope closes. */
export const answerProbes = (calls: PeerCalls["Service"], engine: Engine) =>
  probeCall.serve(calls, (asked) => reachAll(engine, asked))

/**
 * Probes each replica that no agent reports on, through this agent's engine node (the first in `observations`) or
 * another working one.
 */
export const askUnknown = Effect.fnUntraced(function* (
  { calls, groups: engine }: { readonly calls: PeerCalls["Service"]; readonly groups: Engine },
  observations: ReadonlyArray<AgentObservation>,
  views: ReadonlyArray<PolledGroup>
) {
  // Groups share their replicas, and one probe of each is enough.
  const unknown = new Map<string, (typeof Asked.Type)[number]>()
  for (const { copies, name: group } of views)
    for (const { address, member: id, state } of copies)
      if (state === "unknown") unknown.set(replicaKey({ id, address }), { group, replica: id })
  const helper = observations.find(({ groups }) => groups.length > 0 && groups.every(({ trouble }) => !trouble))
  if (unknown.size === 0 || helper === undefined) return []
  const asked = [...unknown.values()]
  const found = yield* helper === observations[0]
    ? reachAll(engine, asked)
    : Effect.orElseSucceed(probeCall.call(calls, helper.agent, asked), () => [])
  return [...unknown.keys()].flatMap((key, index) => {
    const health = found[index] ?? undefined
    return health === undefined ? [] : [[key, health] as const]
  })
})

/** A replica is down if `probe` or `reachability` says so. */
const reachAll = Effect.fnUntraced(function* (engine: Engine, asked: typeof Asked.Type) {
  if (engine === undefined) return []
  const atOnce = { concurrency: askedAtOnce }
  const groups = [...new Set(asked.map(({ group }) => group))]
  const [probed, unreachable] = yield* Effect.all(
    [
      Effect.forEach(asked, ({ group, replica }) => probe(engine, group, replica), atOnce),
      Effect.forEach(groups, (group) => unreachableReplicas(engine, group), atOnce)
    ],
    { concurrency: 2 }
  )
  return asked.map(({ group, replica }, index): ReplicaHealth | null => {
    const health = probed[index] ?? null
    const detail = unreachable[groups.indexOf(group)]?.get(replica)
    return detail === undefined || health?.answers === false ? health : { answers: false, detail }
  })
})

const probe = (engine: ConsensusGroups["Service"], group: string, replica: string) =>
  engine.probe(group, replica).pipe(
    Effect.match({ onSuccess: (): ReplicaHealth => ({ answers: true }), onFailure: healthOf }),
    Effect.timeoutOrElse({
      duration: engineTimeout,
      orElse: () => Effect.succeed(failedWith({ kind: "TimedOut", detail: "it did not answer in time" }))
    })
  )

/** A replica that rejects the credentials is running. Other failures say nothing about the replica. */
const healthOf = ({ message, reason }: ConsensusError): ReplicaHealth | null => {
  if (reason._tag === "Unauthorized") return { answers: true }
  return reason._tag === "TimedOut" || reason._tag === "Unavailable"
    ? failedWith({ kind: reason._tag, detail: message })
    : null
}
