/**
 * How a stored list of agents reaches every agent, and how an agent asks for its place in it. Nothing is sent until
 * there is such a list, or an agent fails.
 */
import { type CallFailed, Heartbeats, Membership, monotonicMillis, PeerCall, PeerCalls } from "@coterie/membership"
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { Effect, FiberMap, PubSub, Random, Schema, Stream } from "effect"

import type { AgentFailed } from "../../AgentFailed.ts"
import { AgentList, AgentReport } from "./AgentList.ts"
import * as Core from "./core/ownList.ts"
import { awaitsChange, type KeptAgents } from "./keepList.ts"

const list = Schema.optional(AgentList)

/**
 * Each side gets the other's list. With `report`, the caller asks for a change. Agents that do not list the caller
 * answer too.
 */
export const listCall = PeerCall.make({
  name: "agents.list",
  request: Schema.Struct({ list, report: Schema.optional(AgentReport) }),
  reply: Schema.Struct({ list }),
  timeout: "2 seconds"
})

const reportCall = PeerCall.make({
  name: "agents.report",
  reply: AgentReport,
  error: Schema.String,
  timeout: "2 seconds"
})

const appointCall = PeerCall.make({
  name: "agents.appoint",
  reply: AgentReport,
  error: Schema.String,
  timeout: "2 seconds"
})

/** What the leader needs to change the list. */
export interface AgentsExchange {
  /** The agents that have lately asked for a change. */
  readonly applicants: Effect.Effect<ReadonlyMap<string, AgentReport>>
  /** The id of each agent that asks. */
  readonly applications: Stream.Stream<string>
  reportOf(agent: string): Effect.Effect<AgentReport, CallFailed | string>
  /** Tells an agent that it is meant to vote, whatever its configuration says. It then counts as an applicant. */
  appoint(agent: string): Effect.Effect<void, CallFailed | string>
  /** Whether the member says that it cannot follow a stored list. */
  refusesLists(member: string): Effect.Effect<boolean>
  /** Adopts a list that the note has confirmed, and sends it to its voters. */
  announce(list: Core.AgentList): Effect.Effect<void>
}

/** Rounds of heartbeats between two requests of an agent, and for which its request counts. */
const askRounds = 2
const lastsRounds = 5

/** Takes part until the scope closes. */
export const spreadList = Effect.fnUntraced(function* (agents: KeptAgents) {
  const heartbeats = yield* Heartbeats
  const calls = yield* PeerCalls
  const { self } = yield* Membership
  const { exchange, hear, stored } = yield* makeExchange(agents)
  const applicants = new Map<string, { readonly report: AgentReport; readonly atMillis: number }>()
  const applications = yield* PubSub.sliding<string>(16)
  const noteApplicant = (agent: string, report: AgentReport) =>
    Effect.map(monotonicMillis, (atMillis) => void applicants.set(agent, { report, atMillis }))
  const report = yield* serveReport(agents)
  yield* listCall.serve(
    calls,
    Effect.fnUntraced(function* (request, from) {
      yield* hear(request.list)
      if (request.report !== undefined) {
        yield* noteApplicant(from, request.report)
        yield* PubSub.publish(applications, from)
      }
      return { list: stored() }
    })
  )
  yield* Effect.forkScoped(followList(agents, heartbeats))
  yield* Effect.forkScoped(keepInTouch(agents, exchange, report))
  return {
    applicants: Effect.map(monotonicMillis, (nowMillis) => {
      for (const [id, { atMillis }] of applicants)
        if (nowMillis - atMillis > lastsRounds * heartbeats.intervalMillis) applicants.delete(id)
      return new Map([...applicants].map(([id, one]) => [id, one.report]))
    }),
    applications: Stream.fromPubSub(applications),
    reportOf: (agent) => (agent === self ? report : reportCall.call(calls, agent)),
    appoint: (agent) => Effect.flatMap(appointCall.call(calls, agent), (its) => noteApplicant(agent, its)),
    refusesLists: (member) =>
      Effect.match(listCall.call(calls, member, {}), {
        onSuccess: () => false,
        onFailure: ({ reason }) => reason === "no_answer"
      }),
    announce: Effect.fnUntraced(function* (next) {
      yield* hear(next)
      applicants.clear()
      yield* Effect.forEach(Core.voterIds(next), (voter) => exchange(voter), { discard: true })
    }, Effect.uninterruptible)
  } satisfies AgentsExchange
})

/** Answers the leader's calls about this agent's vote. Returns how to make the report. */
const serveReport = Effect.fnUntraced(function* (agents: KeptAgents) {
  const calls = yield* PeerCalls
  const { members, self } = yield* Membership
  const asSentence = Effect.mapError(({ message }: AgentFailed) => message)
  const report = Effect.gen(function* () {
    const wantsVote = Core.wantsVote(agents.part, agents.isAppointed())
    return {
      address: (yield* members).find(({ id }) => id === self)?.address,
      folder: wantsVote || agents.isSpare() ? yield* asSentence(agents.folder) : undefined,
      votes: agents.current().votes,
      isFounder: agents.isFounder(),
      isSpare: agents.isSpare() && !wantsVote
    }
  })
  yield* reportCall.serve(calls, () => report)
  yield* appointCall.serve(calls, () => Effect.andThen(asSentence(agents.appoint), report))
  return report
})

const warnUnsaved = ({ message }: AgentFailed) =>
  logSeldom("list not saved")(Effect.logWarning("the list of agents was not saved", { detail: message }))

/** The version rides on heartbeats, and an agent that hears a higher one fetches the list. `exchange` returns at once. */
const makeExchange = Effect.fnUntraced(function* (agents: KeptAgents) {
  const calls = yield* PeerCalls
  const inFlight = yield* FiberMap.make<string>()
  const stored = () => (agents.current().list.version === 0 ? undefined : agents.current().list)
  const hear = (heard: Core.AgentList | undefined) =>
    heard === undefined ? Effect.void : agents.adopt(heard).pipe(Effect.catch(warnUnsaved))
  const exchange = (peer: string, report?: AgentReport): Effect.Effect<void> =>
    peer === agents.part.self
      ? Effect.void
      : listCall.call(calls, peer, { list: stored(), report }).pipe(
          Effect.flatMap((reply) => hear(reply.list)),
          Effect.ignore,
          FiberMap.run(inFlight, `${peer} ${agents.current().version}`, { onlyIfMissing: true }),
          Effect.asVoid
        )
  const version = Effect.sync(() => stored()?.version)
  const compare = (peer: string, heard: Schema.Json | undefined) =>
    typeof heard === "number" && heard > agents.current().version ? exchange(peer) : Effect.void
  yield* (yield* Heartbeats).ride({
    name: "agents.version",
    audience: "everybody",
    maySkipRepeats: true,
    request: () => version,
    onTick: Effect.void,
    onBeat: (from, heard) => Effect.andThen(compare(from, heard), version),
    onReply: compare
  })
  return { exchange, hear, stored }
})

const followList = (agents: KeptAgents, heartbeats: Heartbeats["Service"]) =>
  Stream.runForEach(
    Stream.filter(agents.changes, ({ list }) => list.version > 0),
    Effect.fnUntraced(function* ({ list: { peers, version }, votes }) {
      const { voters } = agents.config().election
      yield* heartbeats.relist({ peers, voters })
      const fields = { event: "agents.list", version, peers: peers.map(({ id }) => id), voters, votes }
      yield* Effect.logInfo("using a stored list of agents", fields)
    })
  )

/**
 * An agent that needs a change asks all voters, or all peers where there are none, since it may not know the leader.
 * Any other agent calls those that seem unreachable: with different lists, two agents may refuse each other's
 * heartbeats. While most voters are gone, other members are asked too, because the votes may have moved.
 */
const keepInTouch = Effect.fnUntraced(function* (
  agents: KeptAgents,
  exchange: (peer: string, report?: AgentReport) => Effect.Effect<void>,
  report: Effect.Effect<AgentReport, string>
) {
  const { intervalMillis } = yield* Heartbeats
  const { changes, members } = yield* Membership
  // Agents that seem to have failed may have stored a first list without this one.
  const reasons = Stream.merge(
    Stream.filter(agents.changes, ({ list }) => list.version > 0),
    Stream.filter(changes, ({ member }) => member.state === "dead")
  )
  if (!agents.part.joins) yield* Stream.runHead(reasons)
  const round = Effect.gen(function* () {
    const { peers, voters } = agents.current().list
    const asks = awaitsChange(agents)
    const request = asks ? yield* report : undefined
    const living = new Set((yield* members).filter(({ state }) => state === "alive").map(({ id }) => id))
    const isCutOff = voters.length > 0 && 2 * voters.filter(({ id }) => living.has(id)).length <= voters.length
    const listed = voters.length === 0 || (asks && isCutOff) ? [...voters, ...peers] : voters
    for (const { id } of listed) if (asks || !living.has(id)) yield* exchange(id, request)
    if (isCutOff) for (const id of (yield* Random.shuffle(living)).slice(0, 2)) yield* exchange(id, request)
  })
  const pause = Effect.timeoutOption(Stream.runHead(Stream.drop(agents.changes, 1)), askRounds * intervalMillis)
  return yield* Effect.forever(Effect.andThen(Effect.ignore(round, { log: "Warn" }), pause))
})
