/**
 * The agent that leads changes the list of agents: for the operations, and for agents that ask. The rules are in
 * `@coterie/election/internal/core/voterList`.
 */
import { Membership } from "@coterie/membership"
import { heartbeatPeersMax, votersMax } from "@coterie/membership/internal/core/clusterLimits"
import { Effect, Stream } from "effect"

import { type PartReport, pending } from "../../engines/MemberRemover.ts"
import { Health } from "../../Health.ts"
import { type AgentList, voterIds } from "../../peers/agents/core/ownList.ts"
import { gather } from "../../peers/gather.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { EventLog } from "../../runtime/events/EventLog.ts"
import { hasLeft, isUnderWay, type Operation } from "../drain/intents/Operation.ts"
import { keepsMajorities, type ListChanges, nextList } from "./core/nextList.ts"
import { ownLease } from "./makeFence.ts"
import type { OperationStore } from "./OperationStore.ts"

/** The agents' voters; empty where the election has none. */
export const listedVoters = PeerNetwork.useSync(({ agents }) => voterIds(agents.current().list))

export const livingMembers = Membership.use(({ members }) =>
  Effect.map(members, (all) => all.filter(({ state }) => state === "alive" || state === "suspect").map(({ id }) => id))
)

/** Whether the list of agents can change now: every living member would follow. */
export const canChangeList = Effect.gen(function* () {
  const { agentsExchange: exchange } = yield* PeerNetwork
  if (exchange === undefined) return false
  const { self } = yield* Membership
  const others = (yield* livingMembers).filter((id) => id !== self)
  const { answers } = yield* gather(others, (member) => exchange.refusesLists(member))
  return !answers.some(({ value }) => value)
})

/** Agents that may not return to the list. */
const barredBy = (all: ReadonlyArray<Operation>): ReadonlyArray<string> =>
  all
    .filter((one) => hasLeft(one) || (one.state === "running" && one.replacement?.name !== one.node))
    .map(({ node }) => node)

/** Emits whenever the list may have to change, given the stored operations. */
export const listNews = (all: () => ReadonlyArray<Operation>) =>
  Stream.unwrap(
    Effect.gen(function* () {
      const { agentsExchange: exchange } = yield* PeerNetwork
      return Stream.merge(
        Stream.filter(exchange?.applications ?? Stream.empty, (id) => !barredBy(all()).includes(id)),
        Stream.filter((yield* Membership).changes, ({ member }) => barredBy(all()).includes(member.id))
      )
    })
  )

const areNotesWritten = Effect.gen(function* () {
  // A feature that has not started yet may have notes too.
  if ((yield* (yield* Health).startup) !== undefined) return false
  const { namedNotes } = yield* AgentElection
  const lease = yield* ownLease
  return lease === undefined || namedNotes?.areOpenIn(lease.term) !== false
})

/**
 * Takes the next step, if there is one, and returns whether there was. Agents of the operations in `ended` are taken
 * out.
 */
export const stepInList = (
  store: OperationStore,
  all: ReadonlyArray<Operation>,
  { ended = all.filter(hasLeft), movesVotes = false }
) =>
  changeList(
    store,
    Effect.map(wantedChanges(all, ended), (changes) => changes && { ...changes, movesVotes })
  )

/** Stores the next list once that is safe. Returns whether a change is in progress. */
export const changeList = Effect.fnUntraced(function* <R>(
  store: OperationStore,
  wanted: Effect.Effect<ListChanges | undefined, never, R>
) {
  const { agents, agentsExchange: exchange } = yield* PeerNetwork
  if (exchange === undefined) return false
  const own = agents.current()
  const stored = yield* store.agents.read
  if (stored !== null && stored.version > own.version) return yield* Effect.as(exchange.announce(stored), true)
  // The next list needs a term that was won under this one.
  if (own.list.voters.length > 0 && (yield* ownLease)?.voters?.version !== own.list.version) return true
  const changes = yield* wanted
  const next = changes && nextList(own, changes)
  if (next === undefined || next.peers.length > heartbeatPeersMax || !(yield* canChangeList)) return false
  if (!keepsMajorities(own.list, next) && !(yield* areNotesWritten)) return true
  const confirmed = yield* store.agents.change((now) => (now?.version === stored?.version ? next : now))
  if (confirmed?.version !== next.version) return true
  return yield* Effect.as(Effect.andThen(record(confirmed), exchange.announce(confirmed)), true)
})

const record = Effect.fnUntraced(function* (next: AgentList) {
  const reason = `version ${next.version} has the peers ${next.peers.map(({ id }) => id).join(", ")} and the voters ${voterIds(next).join(", ") || "none"}`
  yield* (yield* EventLog).record({ _tag: "notice", notice: "AgentsChanged", reason })
  yield* Effect.logInfo("the list of agents has changed", { event: "audit", who: "coterie", change: reason })
})

/** Undefined, without a call to any agent, if nothing is wanted. */
const wantedChanges = Effect.fnUntraced(function* (all: ReadonlyArray<Operation>, ended: ReadonlyArray<Operation>) {
  const { agents, agentsExchange: exchange } = yield* PeerNetwork
  if (exchange === undefined) return undefined
  const { list, version } = agents.current()
  const { self: leader } = agents.part
  const barred = barredBy(all)
  const applicants = [...(yield* exchange.applicants)].filter(([id]) => !barred.includes(id))
  const leaving = ended
    .filter((one) => one.agents !== undefined && [...list.peers, ...list.voters].some(({ id }) => id === one.node))
    .map(({ node, replacement }) => ({ id: node, successor: replacement?.name }))
  // A stored list keeps a voter that is replaced under its own name from voting with an empty directory.
  const losesFolder = all.some(
    (one) =>
      isUnderWay(one) &&
      one.agents !== undefined &&
      one.replacement?.name === one.node &&
      voterIds(list).includes(one.node)
  )
  const mustStore = list.version === 0 && (version > 0 || losesFolder)
  if (applicants.length === 0 && leaving.length === 0 && !mustStore) return undefined
  const asked = new Set([leader, ...voterIds(list), ...applicants.map(([id]) => id)])
  const { answers } = yield* gather(asked, (agent) => exchange.reportOf(agent))
  const reports = new Map(answers.map(({ agent, value }) => [agent, value]))
  const isSwim = agents.config().membership.mode === "swim"
  return {
    leader,
    leaving,
    reports,
    newcomers: applicants
      // With SWIM the peers are seeds, which only voters need to be.
      .filter(([, { folder }]) => !isSwim || folder !== undefined)
      // An agent that answers at its listed address keeps it, whoever else has its id.
      .filter(([id, { address }]) => (reports.get(id)?.address ?? address) === address)
      .map(([id, { address }]) => ({ id, address })),
    living: yield* livingMembers,
    votersMax: isSwim ? votersMax : Infinity
  }
})

/**
 * The steps of an operation among the agents' voters. A living voter stays one until its successor votes, which may be
 * after the operation.
 */
export const listSteps = Effect.fnUntraced(function* (operation: Operation) {
  const { agents, node, replacement } = operation
  const voters = yield* listedVoters
  if (agents === undefined || replacement?.name === node) return []
  const appointee = yield* appointeeOf(operation)
  const leave = voters.includes(node) ? [`take ${node} out of the agents' voters`] : []
  if (appointee !== undefined) return [`add ${appointee} to the agents' voters`, ...leave]
  const waits = replacement !== undefined && !voters.includes(replacement.name) && (yield* livingMembers).includes(node)
  return waits ? [] : leave
})

/**
 * The agent that is still to get the node's vote. With `--allow-fewer`, the operation does not wait for one that is
 * down.
 */
const appointeeOf = Effect.fnUntraced(function* ({ agents, consent, replacement }: Operation) {
  if (agents?.appoints !== true || replacement === undefined) return undefined
  const { name } = replacement
  const isWaived = consent.allowsFewer === true && !(yield* livingMembers).includes(name)
  const votes = (yield* listedVoters).includes(name)
  return isWaived || votes ? undefined : name
})

/** The last part of an operation. */
export const leaveList = Effect.fnUntraced(function* (
  store: OperationStore,
  operation: Operation,
  all: ReadonlyArray<Operation>
) {
  const steps = yield* listSteps(operation)
  if (steps.length === 0) return { ...pending, isDone: true } satisfies PartReport
  const refusal = yield* appoint(operation)
  if (refusal !== undefined) return { ...pending, steps, blockers: [refusal] } satisfies PartReport
  const isMoving = yield* stepInList(store, all, { ended: [...all.filter(hasLeft), operation] })
  const blocker = {
    problem: `${operation.node} cannot be taken out of the agents' voters`,
    remedy: "start the other voters, and check that all agents have the same keys and election settings"
  }
  return {
    ...pending,
    steps,
    blockers: isMoving ? [] : [blocker],
    waitsFor: "the agents' new list"
  } satisfies PartReport
})

/** Tells the successor that it is to vote. Returns a blocker if that fails. */
const appoint = Effect.fnUntraced(function* (operation: Operation) {
  const appointee = yield* appointeeOf(operation)
  const { agentsExchange: exchange } = yield* PeerNetwork
  if (appointee === undefined || exchange === undefined) return undefined
  return yield* Effect.match(exchange.appoint(appointee), {
    onSuccess: () => undefined,
    onFailure: (cause) => ({
      problem: `${appointee} cannot take the vote of ${operation.node}: ${typeof cause === "string" ? cause : cause.message}`,
      remedy: `fix or start ${appointee}; if it is gone, repeat the command with --allow-fewer`
    })
  })
})
