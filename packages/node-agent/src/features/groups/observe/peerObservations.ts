/** Collects the other agents' observations of the engine, and remembers the agents that are gone. */
import { type CallFailed, type Member, type Membership, PeerCall, type PeerCalls } from "@coterie/membership"
import { Duration, Effect, Schema } from "effect"

import { ownReplica } from "../../../engines/groups/core/polledGroups.ts"
import { listTimeout } from "../../../engines/groups/readGroups.ts"
import { gather } from "../../../peers/gather.ts"
import type { GoneAgent } from "../core/clusterView.ts"
import { type AgentObservation, Observation } from "./Observation.ts"

/** Time for a peer to read its engine, which may hang, and to answer. */
export const answerTimeout = Duration.sum(listTimeout, Duration.seconds(1))
/** Timeout for an agent that is already suspected. */
const doubtfulTimeout = Duration.seconds(1)
const doubtInterval = Duration.millis(250)
/** Timeout for a call to the address of an agent that is gone. */
const nonMemberTimeout = Duration.millis(500)

/** How old an observation may be. Both requests ask for a hint at the next change. */
export const wishes = { fresh: "withHint", lastPoll: "lastPoll" } as const
/** Asks an agent what it observes. */
export const observationCall = PeerCall.make({
  name: "store.sight",
  request: Schema.Json,
  reply: Observation,
  // About 5000 groups.
  replyBytesMax: 2_097_152
})
/** An agent says that what it observes has changed. */
export const hintCall = PeerCall.make({ name: "store.changed" })

/** The observations of all live members but this one and `except`. A member that does not respond is left out. */
export const requestObservations = Effect.fnUntraced(function* (
  calls: PeerCalls["Service"],
  membership: Membership["Service"],
  age: keyof typeof wishes,
  except: ReadonlySet<string> = new Set()
) {
  const others = (yield* membership.members).filter(({ id }) => id !== membership.self && !except.has(id))
  const states = new Map(
    others.flatMap(({ id, state }) => (state === "alive" || state === "suspect" ? [[id, state]] : []))
  )
  const ask = (agent: string, timeout: Duration.Duration) =>
    observationCall.call(calls, agent, wishes[age], { timeout })
  const { answers, silent } = yield* gather(states.keys(), (agent) =>
    states.get(agent) === "suspect"
      ? ask(agent, doubtfulTimeout)
      : Effect.raceFirst(ask(agent, answerTimeout), Effect.flip(untilDoubted(membership, agent)))
  )
  return {
    asked: states.size,
    observations: answers.map(({ agent, askedAtMillis, value: { ageMs, ...observation } }): AgentObservation =>
      Object.assign(observation, { agent, seenAtMillis: askedAtMillis - ageMs })
    ),
    /** Why agents that serve the call gave no observation, by agent. */
    failures: new Map(
      silent.flatMap(({ agent, error }) =>
        error === undefined || error.reason === "no_answer" ? [] : [[agent, error.message] as const]
      )
    ),
    /**
     * Members that refuse this agent for its name. They count as alive all the same, because their own heartbeats
     * arrive.
     */
    refusing: silent.flatMap(({ agent, error }) => {
      const refusal = error && refusalForName(error)
      return refusal === undefined ? [] : [{ id: agent, refusal }]
    })
  }
})

/** Ends when the member is no longer considered alive, so that no request waits for a killed agent. */
const untilDoubted = ({ members }: Membership["Service"], agent: string): Effect.Effect<undefined> =>
  members.pipe(
    Effect.delay(doubtInterval),
    Effect.repeat({ until: (all) => all.find(({ id }) => id === agent)?.state !== "alive" }),
    Effect.as(undefined)
  )

/** The replicas beside an agent. */
export const replicasBeside = ({ groups }: AgentObservation): ReadonlyArray<string> => [
  ...new Set(groups.flatMap((observation) => ownReplica(observation)?.id ?? []))
]

/** Maximum number of addresses to check. A cluster that has shrunk has many unused ones, and each costs a full timeout. */
const nonMembersMax = 16

/**
 * Members that are dead or have left, and who answers at their addresses. `places` are the replicas that each sat
 * beside.
 */
export const goneAgents = Effect.fnUntraced(function* (
  calls: PeerCalls["Service"],
  members: ReadonlyArray<Member>,
  places: ReadonlyMap<string, ReadonlyArray<string>>
) {
  const gone = members.flatMap(({ address, id, state }) =>
    (state === "dead" || state === "left") && !isTaken(members, address)
      ? [{ id, address, state, replicas: places.get(id) ?? [] }]
      : []
  )
  const { answers, silent } = yield* gather(
    gone.slice(0, nonMembersMax).map(({ id }) => id),
    (agent) => observationCall.call(calls, agent, null, { timeout: nonMemberTimeout })
  )
  return gone.map((agent): GoneAgent =>
    // It has returned, and membership has not heard of that yet.
    answers.some((one) => one.agent === agent.id)
      ? Object.assign(agent, { isInDoubt: true })
      : withFailure(agent, silent.find((one) => one.agent === agent.id)?.error)
  )
})

/** An agent refuses calls for these reasons while it starts or stops. They say nothing about its keys. */
const passingRefusals = new Set(["busy", "internal", "left", "no_answer", "not_serving", "unknown_caller"])

const withFailure = (gone: GoneAgent, failure: CallFailed | undefined): GoneAgent => {
  if (passingRefusals.has(failure?.reason ?? "")) return { ...gone, isInDoubt: true }
  if (failure?.kind === "refused") return { ...gone, refuses: true, refusal: refusalForName(failure) }
  return failure !== undefined && rejectionKinds.has(failure.kind) ? { ...gone, instead: failure.detail } : gone
}

/** Whether another agent now has that address. If so, the previous agent is not reported as missing. */
const isTaken = (members: ReadonlyArray<Member>, address: string | undefined): boolean =>
  address !== undefined && members.some((member) => member.state === "alive" && member.address === address)

/**
 * Suspected members that used to send observations and have stopped. They are treated as dead long before membership
 * confirms it.
 */
export const silentAgents = (
  members: ReadonlyArray<Member>,
  observations: ReadonlyArray<AgentObservation>,
  places: ReadonlyMap<string, ReadonlyArray<string>>
): ReadonlyArray<GoneAgent> =>
  members.flatMap(({ address, id, state }) => {
    const replicas = places.get(id)
    return state !== "suspect" || replicas === undefined || observations.some(({ agent }) => agent === id)
      ? []
      : [{ id, address, state: "dead", replicas, isInDoubt: true }]
  })

/** The text of a refusal for this agent's id or cluster, as opposed to one for its key. */
const refusalForName = ({ detail, reason }: CallFailed): string | undefined =>
  reason === "unknown_sender" || reason === "wrong_cluster" ? detail : undefined

/** Members that still count as alive, and refuse this agent. `refusals` are their reasons, by id. */
export const refusingAgents = (
  members: ReadonlyArray<Member>,
  refusals: ReadonlyMap<string, string>
): ReadonlyArray<GoneAgent> =>
  members.flatMap(({ address, id, state }) => {
    const refusal = refusals.get(id)
    return refusal === undefined || state === "dead" || state === "left"
      ? []
      : [{ id, address, state: "dead", replicas: [], refuses: true, refusal }]
  })

/** Kinds of `CallFailed` that mean that another agent has that address. */
const rejectionKinds = new Set(["wrong_peer", "wrong_cluster", "own_id"])
