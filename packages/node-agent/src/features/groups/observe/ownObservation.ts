/**
 * Observes the engine node beside this agent. While that node does not respond, the agent repeats its last observation,
 * marked as old.
 */
import type { ConsensusGroups, GroupStatus } from "@coterie/election"
import type { PlacementDecision } from "@coterie/locality"
import { type Membership, monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Option, Result } from "effect"

import type { EngineProblem } from "../../../engines/EngineSession.ts"
import { ownReplica, replicaKey } from "../../../engines/groups/core/polledGroups.ts"
import { type GroupObservation, observeGroup } from "../../../engines/groups/Observation.ts"
import { readGroups, unlistedGroups } from "../../../engines/groups/readGroups.ts"
import type { ColocatedReplica } from "../core/colocation.ts"
import type { LeaderPlacer } from "../LeaderPlacer.ts"
import type { AgentObservation } from "./Observation.ts"

/** The engine that an agent observes. */
export interface OwnObservationOptions {
  readonly membership: Membership["Service"]
  /** The engine beside this agent; undefined when it manages none. */
  readonly groups: ConsensusGroups["Service"] | undefined
  readonly placer: Effect.Effect<LeaderPlacer | undefined>
}

/** Observes the engine, and remembers the previous observation. */
export const makeOwnObservation = (options: OwnObservationOptions) => {
  const { groups: engine, membership } = options
  let known: ReadonlyMap<string, GroupObservation> = new Map()
  const remembered = (group: string, trouble: EngineProblem): GroupObservation => ({
    ...(known.get(group) ?? { group, electing: false, voters: [], nonVoters: [] }),
    trouble
  })

  return Effect.gen(function* () {
    const seenAtMillis = yield* monotonicMillis
    const placer = yield* options.placer
    const head = { ...(yield* colocatedSelf(membership)), placesLeaders: placer !== undefined, seenAtMillis }
    if (engine === undefined) return { ...head, groups: [] } satisfies AgentObservation
    const read = yield* Effect.result(readGroups(engine))
    if (Result.isFailure(read)) {
      const groups = [...known.keys()].map((group) => remembered(group, read.failure))
      return {
        ...head,
        trouble: read.failure,
        groups: yield* markAwake(engine, groups)
      } satisfies AgentObservation
    }
    const latest = yield* placer?.latest ?? Effect.undefined
    const groups = yield* Effect.forEach(read.success, ({ group, status }) =>
      Result.isSuccess(status)
        ? Effect.map(costsOf(placer, status.success, latest?.get(group)), (costs) =>
            observeGroup(status.success, costs)
          )
        : Effect.succeed(remembered(group, status.failure))
    )
    known = new Map(groups.map(({ trouble: _trouble, ...observation }) => [observation.group, observation]))
    const unlisted = yield* unlistedGroups(engine)
    return {
      ...head,
      groups: yield* markAwake(engine, groups),
      ...(unlisted !== undefined && { unlisted })
    } satisfies AgentObservation
  })
}

/** Time for a replica's process to answer when its groups cannot be read. */
const wakeTimeout = Duration.millis(500)

/** Finds out whether the replicas of groups that cannot be read answer at all, each replica once. */
const markAwake = Effect.fnUntraced(function* (
  engine: ConsensusGroups["Service"],
  groups: ReadonlyArray<GroupObservation>
) {
  const silent = new Map<string, { readonly group: string; readonly id: string }>()
  for (const observation of groups) {
    const replica = observation.trouble && ownReplica(observation)
    if (replica !== undefined) silent.set(replicaKey(replica), { group: observation.group, id: replica.id })
  }
  if (silent.size === 0) return groups
  const awake = new Set<string>()
  yield* Effect.forEach(
    silent,
    ([key, { group, id }]) =>
      Effect.map(Effect.timeoutOption(Effect.result(engine.probe(group, id)), wakeTimeout), (answer) => {
        if (Option.isSome(answer) && Result.isSuccess(answer.value)) awake.add(key)
      }),
    { concurrency: "unbounded", discard: true }
  )
  return groups.map((observation) => {
    const replica = observation.trouble && ownReplica(observation)
    return replica === undefined
      ? observation
      : Object.assign({}, observation, { awake: awake.has(replicaKey(replica)) })
  })
})

/** This agent, with its advertised address. */
export const colocatedSelf = ({ members, self }: Membership["Service"]): Effect.Effect<ColocatedReplica> =>
  Effect.map(members, (all) => {
    const address = all.find(({ id }) => id === self)?.address
    return { agent: self, ...(address === undefined ? {} : { address }) }
  })

/** A new leader's agent decides with its next pass only, but it has the round trips already. */
const costsOf = (placer: LeaderPlacer | undefined, status: GroupStatus, decision: PlacementDecision | undefined) => {
  if (status.leader !== status.self) return Effect.undefined
  return decision?.scores !== undefined && decision.leader === status.leader
    ? Effect.succeed(decision.scores)
    : (placer?.scores(status) ?? Effect.undefined)
}
