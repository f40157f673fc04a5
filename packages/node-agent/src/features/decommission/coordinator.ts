/** The agent that leads carries the operations out. Whichever agent leads next goes on from the stored intent. */
import type { Election, Finding } from "@coterie/election"
import { monotonicMillis } from "@coterie/membership"
import { Effect, Latch, Semaphore, Stream } from "effect"

import type { AgentList } from "../../peers/agents/core/ownList.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { changesMembers, hasLeft, isUnderWay, type Operation } from "../drain/intents/Operation.ts"
import { Overrides } from "../drain/Overrides.ts"
import { advance, record } from "./advance.ts"
import { agentsFacts, followUpsOf } from "./agentsFacts.ts"
import { listNews, stepInList } from "./changeList.ts"
import { blankProgress } from "./checkOperation.ts"
import { track, untracked } from "./core/tracking.ts"
import { ownLease } from "./makeFence.ts"
import { joinOf } from "./newAgent.ts"
import { type Latest, shareOperationStatus, statusOf } from "./operationStatus.ts"
import type { OperationStore } from "./OperationStore.ts"
import type { Progress } from "./responses.ts"
import { renewDrains, watchDecommissioned } from "./returnedNodes.ts"
import type { VoteMover } from "./votes/moveVotes.ts"

/** Time between two checks for decommissioned nodes that are back. */
const watchMillis = 10_000
/** Pause after a change of the list of agents. Among voters, a new term ends it. */
const relistMillis = 300

/** `loop` runs while this agent leads. Orders run through `between`, so that none overlaps a step. */
export const makeCoordinator = Effect.fnUntraced(function* (
  store: OperationStore,
  election: Election["Service"],
  isEnabled: () => boolean,
  votes: VoteMover
) {
  const publish = yield* shareOperationStatus
  const lock = yield* Semaphore.make(1)
  const ordered = Latch.makeUnsafe()
  let latest: Latest | undefined
  let returned: ReadonlyArray<Finding> = []
  let stored: ReadonlyArray<Operation> = []
  // An undrain of a decommissioned node is taken back at once.
  const news = listNews(() => stored).pipe(Stream.merge((yield* Overrides).changes))
  yield* Effect.forkScoped(Stream.runForEach(news, () => ordered.open))

  const announce = Effect.gen(function* () {
    yield* publish((yield* election.leadership).term, statusOf(yield* store.read, latest, returned, votes.obstacle()))
  })
  /** Returns how long to wait before the next step. */
  const step = Effect.gen(function* () {
    yield* ordered.close
    if (!isEnabled()) return Infinity
    const all = (stored = yield* store.read)
    if ((yield* votes.step) || (yield* stepInList(store, all, { movesVotes: votes.isOn() }))) return relistMillis
    const operation = all.find(isUnderWay)
    returned = operation === undefined ? yield* watchDecommissioned(all) : []
    if (operation !== undefined) {
      yield* renewDrains(all)
      // A step may be slow, and `status` should show the operation from its start.
      yield* announce
      latest = yield* takeStep(store, operation, all, latest?.node === operation.node ? latest : undefined)
    }
    yield* announce
    if (operation !== undefined) return latest?.tracking.pauseMillis ?? 0
    return Math.min(all.some(hasLeft) ? watchMillis : Infinity, votes.pollMillis())
  })
  // Each change of the list of agents begins a term, under the same leader.
  const forgetAfterGap = Effect.map(ownLease, (lease) => {
    if (lease?.continues !== undefined) return
    latest = undefined
    votes.forget()
  })
  return {
    loop: lock
      .withPermits(1)(step)
      .pipe(
        // Just after an election, the overrides are not read yet.
        Effect.orElseSucceed(() => 500),
        Effect.flatMap((millis) => Effect.timeoutOption(ordered.await, millis)),
        Effect.forever,
        (steps) => Effect.andThen(forgetAfterGap, steps)
      ),
    wake: Effect.asVoid(ordered.open),
    between: <A, E, R>(order: Effect.Effect<A, E, R>) => lock.withPermits(1)(Effect.ensuring(order, ordered.open)),
    /** Forgets the last operation's steps, as a new one has begun or this one is turned round. */
    forget: Effect.sync(() => void (latest = undefined)),
    progress: (operation: Operation, all: ReadonlyArray<Operation>) =>
      progressOf(operation, all, latest?.node === operation.node ? latest : undefined)
  }
})

export type Coordinator = Effect.Success<ReturnType<typeof makeCoordinator>>

const takeStep = Effect.fnUntraced(function* (
  store: OperationStore,
  operation: Operation,
  all: ReadonlyArray<Operation>,
  before: Latest | undefined
) {
  const { node } = operation
  const tracking = before?.tracking ?? untracked
  const advanced = yield* advance(store, operation, all)
  if (advanced === undefined) return { node, report: undefined, tracking: { ...untracked, changes: tracking.changes } }
  const { report, stepsLeft } = advanced
  const { sent, start } = report
  // A change that is repeated is recorded again only when the engine's answer changes.
  if (
    sent !== undefined &&
    (sent.summary !== before?.report?.sent?.summary || sent.outcome !== before.report.sent.outcome)
  )
    yield* record(
      operation,
      sent.detail === undefined ? sent.summary : `${sent.summary} (${sent.outcome}: ${sent.detail})`
    )
  if (start !== undefined && before?.report?.start === undefined)
    yield* record(operation, `waiting for ${start.name} to be started`)
  const step = { ...report, stepsLeft, awaitsOperator: start !== undefined }
  return { node, report, tracking: track(tracking, step, yield* monotonicMillis) }
})

const progressOf = Effect.fnUntraced(function* (
  operation: Operation,
  all: ReadonlyArray<Operation>,
  latest: Latest | undefined
) {
  const blank = blankProgress(operation)
  const { blockers, changes, etaMs, stepsLeft = blank.stepsTotal, waitsFor } = latest?.tracking ?? untracked
  const join = operation.state === "running" || operation.state === "done" ? yield* joinOf(operation) : undefined
  if (!isUnderWay(operation)) {
    const followUps =
      operation.state === "done"
        ? followUpsOf(operation, yield* agentsFacts(operation, all))
        : afterCancel(operation, (yield* PeerNetwork).agents.current().list)
    return { ...blank, changes, join, followUps } satisfies Progress
  }
  const stepsDone = Math.max(0, blank.stepsTotal - stepsLeft)
  const { start, steps = [] } = latest?.report ?? {}
  return { ...blank, stepsDone, steps, changes, waitsFor, etaMs, start, join, blockers } satisfies Progress
})

const afterCancel = (operation: Operation, { peers }: AgentList): ReadonlyArray<string> => [
  ...(operation.replacement === undefined
    ? []
    : [
        `stop ${operation.replacement.name} if you have started it, unless coterie engine lists it: a new member that votes stays until you decommission it`
      ]),
  ...peers
    .filter(
      ({ id }) =>
        operation.agents?.successor !== undefined && id === operation.replacement?.name && id !== operation.node
    )
    .map(({ id }) => `run coterie decommission ${id}, unless its agent is to stay: it has joined the others`),
  ...(changesMembers(operation)
    ? ["check coterie engine: data that has moved, and members that were removed, are not brought back"]
    : [])
]
