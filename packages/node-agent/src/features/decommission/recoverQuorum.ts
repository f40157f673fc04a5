/** Serves `coterie recover-quorum`. The agent that is asked does it all, since there is no leader. */
import { PromiseStore } from "@coterie/election"
import { listed } from "@coterie/election/rules"
import { Membership, NodeId, PeerCall, PeerCalls } from "@coterie/membership"
import { Clock, Effect, Option, Random, Schedule, Schema, Semaphore } from "effect"

import { Caller } from "../../api/Caller.ts"
import { MutationRefused } from "../../api/problems.ts"
import { serve } from "../../api/Routes.ts"
import { AgentList } from "../../peers/agents/AgentList.ts"
import { stillLost, termFloor, voterIds } from "../../peers/agents/core/ownList.ts"
import type { AgentsExchange } from "../../peers/agents/spreadList.ts"
import { gather } from "../../peers/gather.ts"
import { isDraining } from "../../peers/memberLabels.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { storedPromise } from "../../runtime/election/strategies.ts"
import { EventLog } from "../../runtime/events/EventLog.ts"
import { QuorumGroup, RecoveryRefused } from "./api.ts"
import { switchedOff } from "./config.ts"
import {
  describePlan,
  nextSteps,
  planRecovery,
  recoveredList,
  type RecoveryPlan,
  type Survivor
} from "./core/quorumRecovery.ts"
import type { QuorumRecoveryReport, QuorumRecoveryRequest } from "./responses.ts"

const standingCall = PeerCall.make({
  name: "agents.standing",
  reply: Schema.Struct({
    list: AgentList,
    highest: Schema.Natural,
    leader: Schema.optional(NodeId),
    folder: Schema.optional(Schema.String)
  }),
  error: Schema.String,
  timeout: "2 seconds"
})

type Report = Omit<typeof QuorumRecoveryReport.Type, "schema">

const refuse = (detail: string) => new RecoveryRefused({ detail: `${detail}; nothing was changed` })

const noVoters = "these agents keep no list of voters; that needs keys and election.strategy: voters"

/** Serves the route, and responds to the other survivors, until the scope closes. */
export const serveQuorumRecovery = Effect.fnUntraced(function* (isEnabled: () => boolean) {
  const { agents, agentsExchange: exchange } = yield* PeerNetwork
  const hasVoters = exchange !== undefined && agents.part.configured.voters.length > 0
  const services = yield* Effect.context<AgentElection | PeerNetwork>()
  if (hasVoters) yield* standingCall.serve(yield* PeerCalls, () => Effect.provideContext(standing, services))
  const lock = yield* Semaphore.make(1)
  yield* serve(QuorumGroup, {
    recover: Effect.fnUntraced(function* ({ payload }) {
      if (!hasVoters) return yield* refuse(noVoters)
      if (!isEnabled()) return yield* new MutationRefused({ detail: switchedOff })
      return {
        schema: "quorum-recovery/v1" as const,
        ...(yield* lock.withPermit(recover(exchange, payload)))
      }
    })
  })
})

const leadership = AgentElection.use(
  ({ election }) => election?.leadership ?? Effect.succeed({ leader: undefined, term: 0 })
)

const standing = Effect.gen(function* () {
  const { agents } = yield* PeerNetwork
  const { list, version, votes } = agents.current()
  const { leader, term } = yield* leadership
  const promised = yield* Effect.provide(
    PromiseStore.use(({ load }) => load),
    storedPromise(agents.config())
  )
  const folder = votes ? yield* agents.folder : undefined
  return { list, highest: Math.max(version, term, promised), leader, folder }
}).pipe(Effect.mapError(({ message }) => message))

/** Voters are asked even if they count as dead, and without the circuit breaker, because they may just have returned. */
const askSurvivors = Effect.gen(function* () {
  const { agents } = yield* PeerNetwork
  const calls = yield* PeerCalls
  const membership = yield* Membership
  const { self } = membership
  const members = yield* membership.members
  const living = members.filter(({ state }) => state === "alive" || state === "suspect").map(({ id }) => id)
  const others = new Set([...voterIds(agents.current().list), ...living].filter((id) => id !== self))
  const { answers } = yield* gather([...others].toSorted(), (id) => standingCall.call(calls, id))
  const own = { agent: self, value: yield* Effect.mapError(standing, refuse) }
  const survivors = [own, ...answers].map(({ agent, value }): Survivor => {
    const member = members.find(({ id }) => id === agent)
    const known = {
      id: agent,
      address: member?.address,
      isDraining: member !== undefined && isDraining(member)
    }
    return Object.assign(known, value)
  })
  return { self, living, survivors }
})

const recover = Effect.fnUntraced(function* (exchange: AgentsExchange, request: typeof QuorumRecoveryRequest.Type) {
  const facts = yield* askSurvivors
  const plan = planRecovery(facts)
  if ("refusal" in plan) return yield* refuse(plan.refusal)
  if ("recovered" in plan) {
    const voters = voterIds(plan.recovered)
    const lost = stillLost(plan.recovered)
    const sentences = ["the agents have already recovered their quorum; nothing was changed"]
    return {
      state: "unchanged",
      voters,
      lost,
      leader: (yield* leadership).leader,
      sentences
    } satisfies Report
  }
  const { appointees, keepers, lost } = plan
  const voters = [...keepers.map(({ id }) => id), ...appointees]
  if (request.dryRun === true) return { state: "planned", voters, lost, sentences: describePlan(plan) } satisfies Report
  if (request.lost !== undefined && request.lost.toSorted().join() !== lost.toSorted().join())
    return yield* refuse(`the voters that are gone have changed, and are now ${listed(lost)}`)
  yield* Effect.uninterruptible(storeList(exchange, plan, facts.survivors))
  const leader = yield* awaitLeader
  const sentences = [`${leader ?? "no agent"} leads the surviving agents`, ...nextSteps(lost)]
  return { state: "recovered", voters, lost, leader, sentences } satisfies Report
})

/** The list counts once it is on this agent's disk. The others fetch it, even if this agent crashes. */
const storeList = Effect.fnUntraced(
  function* (exchange: AgentsExchange, plan: RecoveryPlan, survivors: ReadonlyArray<Survivor>) {
    const { agents } = yield* PeerNetwork
    const { self } = agents.part
    if (plan.appointees.includes(self)) yield* agents.appoint
    const voters =
      plan.keepers.length > 0
        ? plan.keepers.map(({ folder, id }) => ({ id, folder }))
        : [{ id: self, folder: yield* agents.folder }]
    const list = recoveredList(plan, voters, survivors, {
      random: yield* Random.next,
      wallMillis: yield* Clock.currentTimeMillis
    })
    yield* agents.adopt(list)
    yield* exchange.announce(list)
    // An agent that misses this stays without a vote, and `replace` can give it one.
    yield* gather(
      plan.appointees.filter((id) => id !== self),
      (id) => exchange.appoint(id)
    )
    const change = `the agents gave up the votes of ${listed(plan.lost)}; version ${list.version} has the voters ${voterIds(list).join(", ")}`
    yield* (yield* EventLog).record({ _tag: "notice", notice: "AgentsChanged", reason: change })
    const { who } = yield* Caller
    yield* Effect.logWarning("the agents' quorum was recovered", { event: "audit", who, change })
  },
  Effect.mapError(({ message }) => refuse(message))
)

/** Undefined if the election takes longer than the command waits. */
const awaitLeader = Effect.gen(function* () {
  const floor = termFloor((yield* PeerNetwork).agents.current())
  const elected = yield* Effect.repeat(leadership, {
    schedule: Schedule.spaced("100 millis"),
    until: ({ leader, term }) => leader !== undefined && term > floor
  }).pipe(Effect.timeoutOption("45 seconds"))
  return Option.getOrUndefined(elected)?.leader
})
