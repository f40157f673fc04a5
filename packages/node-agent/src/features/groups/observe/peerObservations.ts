/**
 * Collects the other agents' observations of the engine, and remembers the agents that are gone. The observations are
 * cached until an agent signals a change, the members change, or this agent sees a change itself.
 */
import { type CallFailed, type Member, Membership, monotonicMillis, PeerCall, PeerCalls } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { Duration, Effect, Latch, Random, Schema, Stream } from "effect"

import type { GoneAgent } from "../../../engines/EngineHealth.ts"
import { ownReplica } from "../../../engines/groups/core/polledGroups.ts"
import { type AgentObservation, Observation } from "../../../engines/groups/Observation.ts"
import { listTimeout } from "../../../engines/groups/readGroups.ts"
import { gather } from "../../../peers/gather.ts"
import { PeerNetwork } from "../../../peers/PeerNetwork.ts"
import { freshMillis, isBlank, keptMillis } from "../core/watchPace.ts"
import { HandOver } from "../history/LeaderChange.ts"

/** Time for a peer to read its engine, which may hang, and to answer. */
export const answerTimeout = Duration.sum(listTimeout, Duration.seconds(1))
/** Timeout for an agent that is already suspected. */
const doubtfulTimeout = Duration.seconds(1)
const doubtInterval = Duration.millis(250)
/** Timeout for a call to the address of an agent that is gone. */
const nonMemberTimeout = Duration.millis(500)

/** How old an observation may be. Both requests ask for a hint at the next change. */
export const wishes = { fresh: "withHint", lastPoll: "lastPoll" } as const
/** Asks an agent what it observes. A later version may only add optional fields to the reply. */
export const observationCall = PeerCall.make({
  name: "store.sight",
  request: Schema.Json,
  reply: Schema.Struct({
    ...Observation.fields,
    /** Time since the observation began. */
    ageMs: Schema.Finite,
    /** Transfers that the agent has just asked for, oldest first. */
    handOvers: Schema.optionalKey(Schema.Array(HandOver)),
    /** The agent sends the asker a hint when this observation changes. */
    hints: Schema.optionalKey(Schema.Boolean)
  }),
  // About 5000 groups.
  replyBytesMax: 2_097_152
})
/** An agent says that what it observes has changed. */
export const hintCall = PeerCall.make({ name: "store.changed" })

/**
 * Which agents a poll asks. `withEngine` takes blank observations from the cache. With `afterNews`, a poll asks only
 * after news or when the cache has expired, and then for what each agent has read last.
 */
export type Asking = "all" | "withEngine" | "afterNews"

/** Listens for news until the scope closes. */
export const followPeers = Effect.gen(function* () {
  const membership = yield* Membership
  // These calls fail at once where the latest ones have failed.
  const { calls } = yield* PeerNetwork
  const allCalls = yield* PeerCalls
  /** The replicas beside each agent when it was heard last. */
  const places = new Map<string, ReadonlyArray<string>>()
  /** Why members refuse this agent for its name. They count as alive all the same, because their heartbeats arrive. */
  let refusals: ReadonlyMap<string, string | undefined> = new Map()
  let unread: ReadonlyMap<string, string> = new Map()
  let kept: { readonly observations: ReadonlyArray<AgentObservation>; readonly untilMillis: number } | undefined
  let newsCount = 0
  const news = Latch.makeUnsafe()

  /** Asks all live members but this one and `except`. A member that does not respond is left out. */
  const ask = Effect.fnUntraced(function* (age: keyof typeof wishes, except?: ReadonlySet<string>) {
    const others = (yield* membership.members).filter(({ id }) => id !== membership.self && except?.has(id) !== true)
    const states = new Map(
      others.flatMap(({ id, state }) => (state === "alive" || state === "suspect" ? [[id, state]] : []))
    )
    const askOne = (agent: string, timeout: Duration.Duration) =>
      observationCall.call(calls, agent, wishes[age], { timeout })
    const { answers, silent } = yield* gather(states.keys(), (agent) =>
      states.get(agent) === "suspect"
        ? askOne(agent, doubtfulTimeout)
        : Effect.raceFirst(askOne(agent, answerTimeout), Effect.flip(untilDoubted(membership, agent)))
    )
    const failures = silent.flatMap(({ agent, error }) => (error === undefined ? [] : [{ agent, error }]))
    unread = new Map(
      failures.flatMap(({ agent, error }) => (error.reason === "no_answer" ? [] : [[agent, error.message]]))
    )
    const observations = answers.map(({ agent, askedAtMillis, value: { ageMs, ...observation } }) =>
      Object.assign(observation, { agent, seenAtMillis: askedAtMillis - ageMs })
    )
    return { asked: states.size, failures, observations }
  })
  const askAll = Effect.fnUntraced(function* (age: keyof typeof wishes) {
    const newsBefore = newsCount
    const { asked, failures, observations } = yield* ask(age)
    refusals = new Map(failures.map(({ agent, error }) => [agent, refusalForName(error)]))
    for (const observation of observations) places.set(observation.agent, replicasBeside(observation))
    const untilMillis = (yield* monotonicMillis) + keptMillis(observations, asked, yield* Random.next)
    // A hint may overtake the answer that it outdates.
    kept = newsCount === newsBefore ? { observations, untilMillis } : undefined
    return observations
  })
  const { forget, get: recent } = yield* makeSteadyCache(askAll("fresh"), freshMillis)
  // A later `recent` must not be older than this.
  const lastPolls = Effect.andThen(forget, askAll("lastPoll"))
  const noteNews = Effect.suspend(() => {
    newsCount += 1
    kept = undefined
    return Effect.andThen(forget, news.open)
  })

  const observe = Effect.fnUntraced(function* (asking: Asking) {
    const nowMillis = yield* monotonicMillis
    const known = kept !== undefined && nowMillis < kept.untilMillis ? kept.observations : undefined
    if (asking === "afterNews") return known ?? (yield* lastPolls)
    if (asking === "all" || known === undefined) return yield* recent
    const blank = known.filter(isBlank)
    const { asked, observations } = yield* ask("fresh", new Set(blank.map(({ agent }) => agent)))
    if (observations.length < asked) yield* noteNews
    return [...observations, ...blank]
  })
  const findGone = Effect.flatMap(membership.members, (members) => goneAgents(allCalls, members, places))

  yield* hintCall.serve(calls, () => noteNews)
  yield* Effect.forkScoped(
    Stream.runForEach(membership.changes, () => noteNews),
    { startImmediately: true }
  )
  return {
    collect: Effect.fnUntraced(function* (asking: Asking) {
      const [observations, away] = yield* Effect.all([observe(asking), findGone], { concurrency: 2 })
      const members = yield* membership.members
      const gone = [...away, ...refusingAgents(members, refusals), ...unresponsiveAgents(members, observations, places)]
      return { observations, gone, unread }
    }),
    /** Asks now, whatever is cached, for what each agent has read last. */
    lastPolls,
    noteNews,
    /** Waits until an observation or a member has changed since it last returned. */
    nextNews: Effect.asVoid(Effect.andThen(news.await, news.close))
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
const replicasBeside = ({ groups }: AgentObservation): ReadonlyArray<string> => [
  ...new Set(groups.flatMap((observation) => ownReplica(observation)?.id ?? []))
]

/** Maximum number of addresses to check. A cluster that has shrunk has many unused ones, and each costs a full timeout. */
const nonMembersMax = 16

/**
 * Members that are dead or have left, and who answers at their addresses. `places` are the replicas that each sat
 * beside.
 */
const goneAgents = Effect.fnUntraced(function* (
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
const unresponsiveAgents = (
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
const refusingAgents = (
  members: ReadonlyArray<Member>,
  refusals: ReadonlyMap<string, string | undefined>
): ReadonlyArray<GoneAgent> =>
  members.flatMap(({ address, id, state }) => {
    const refusal = refusals.get(id)
    return refusal === undefined || state === "dead" || state === "left"
      ? []
      : [{ id, address, state: "dead", replicas: [], refuses: true, refusal }]
  })

/** Kinds of `CallFailed` that mean that another agent has that address. */
const rejectionKinds = new Set(["wrong_peer", "wrong_cluster", "own_id"])
