/** The first part of an operation: the node is drained, and its work leaves. */
import { Membership } from "@coterie/membership"
import { type Decided, ShardDirectory } from "@coterie/rebalancer"
import { decide } from "@coterie/rebalancer/internal/core/decided"
import { Effect, Option, Result } from "effect"

import { type Blocker, type Mode, type PartReport, pending } from "../../../engines/MemberRemover.ts"
import { describeWorkloads } from "../../drain/cli/awaitEmpty.ts"
import { commandOf, type Operation, serversOf } from "../../drain/intents/Operation.ts"
import { Overrides } from "../../drain/Overrides.ts"
import type { Workload } from "../../drain/responses.ts"
import { Workloads } from "../../drain/Workloads.ts"
import { shardBlockers, kindsWithCopies } from "../core/shardRoom.ts"

/** Takes the next step of the drain. */
export const stepInDrain = Effect.fnUntraced(function* (operation: Operation, mode: Mode) {
  if (mode === "undo" || operation.drain === undefined) return { ...pending, isDone: true }
  const { node } = operation
  const workloads = yield* Workloads
  const decided = yield* (yield* Overrides).latest()
  const movesSlots = serversOf(operation)?.isWholeShard === true
  const shards = yield* shardsOutlook(operation, decided)
  // The other parts hand over what an engine's member leads, also where its agent is dead or only advises.
  const drainable = (yield* workloads.on(node, asDrained(decided, operation))).filter(
    ({ kind }) => kind !== "group" && (kind !== "slots" || movesSlots)
  )
  const held = withCopies(drainable, shards.copies)
  const isDrained =
    decided.drained.includes(node) &&
    coversTheRightServers(
      decided,
      operation,
      held.some(({ kind }) => kind === "slots")
    )
  const stuck = held.flatMap(({ stays, ...holding }) =>
    stays === undefined
      ? []
      : [{ problem: `${node} still holds ${describeWorkloads([holding])}`, remedy: stays, ...holding }]
  )
  // In mode advise, the operator moves the slots once the drain is there.
  const blockers = stuck.filter(({ kind }) => mode === "act" || kind !== "slots")
  const noRoom = [...shards.blockers, ...(isDrained ? [] : yield* refusals(operation, decided))]
  const later = yield* prechecks(operation, decided, mode)
  const report: PartReport = {
    steps: [
      ...(isDrained ? [] : [`drain ${node}`]),
      ...held.map((one) => `move ${describeWorkloads([one])} off ${node}`)
    ],
    blockers: withNew(
      [...noRoom, ...blockers.map(({ problem, remedy }) => ({ problem, remedy }))],
      later.flatMap((found) => found.blockers)
    ),
    warnings: stuck
      .filter((one) => !blockers.includes(one))
      .map(({ remedy }) => remedy)
      .concat(later.flatMap((found) => found.warnings)),
    isDone: isDrained && held.length === 0 && noRoom.length === 0
  }
  if (mode === "check" || report.isDone || noRoom.length > 0) return report
  if (!isDrained) return { ...report, blockers: [], sent: yield* orderDrain(operation) }
  const cause = held.find(({ waitsFor }) => waitsFor !== undefined)?.waitsFor
  const waitsFor = `${describeWorkloads(held)} to leave ${node}${cause === undefined ? "" : `: ${cause}`}`
  return { ...report, waitsFor, etaMs: yield* workloads.eta(node, held) }
})

/** Copies are named only when the drain itself waits for nothing more. */
const withCopies = (drainable: ReadonlyArray<Workload>, copies: ReadonlyArray<Workload>) =>
  drainable.length > 0 ? drainable : copies

/** Drains the node in the operator's name. */
export const orderDrain = Effect.fnUntraced(function* (operation: Operation) {
  const { by, node } = operation
  const { decisions } = yield* Overrides
  const servers = drainedServers(operation)
  const decision = {
    _tag: "drain",
    node,
    by,
    reason: commandOf(operation).slice(0, 256),
    ...(servers && { servers })
  } as const
  const result = yield* Effect.result(decisions?.decide(decision) ?? Effect.void)
  for (const { afterDrain } of yield* (yield* Workloads).sources) yield* afterDrain ?? Effect.void
  const summary = `drain ${node}`
  const sent: NonNullable<PartReport["sent"]> = Result.isSuccess(result)
    ? { summary, outcome: "Accepted" }
    : { summary, outcome: "Unknown", detail: result.failure.message }
  return sent
})

/** A drain empties the shards of these servers; none where the shard is to stay. */
const drainedServers = (operation: Operation) => {
  const leaving = serversOf(operation)
  return leaving && (leaving.isWholeShard ? leaving.servers : [])
}

/** The overrides as they are once the operation has drained the node. */
const asDrained = (decided: Decided, operation: Operation): Decided => {
  const servers = drainedServers(operation)
  return decide(decided, { _tag: "drain", node: operation.node, ...(servers && { servers }) }, 0)
}

/** An earlier drain may empty a shard that is to stay, or spare one that is to go. */
const coversTheRightServers = ({ drainedServers = [] }: Decided, operation: Operation, hasSlots: boolean): boolean => {
  const covered = drainedServers.find((entry) => entry.node === operation.node)?.servers
  const leaving = serversOf(operation)
  if (leaving === undefined) return true
  return leaving.isWholeShard ? !hasSlots || (covered?.length ?? 0) > 0 : covered?.length === 0
}

/** The kinds of work that the operation moves. */
const sourcesOf = Effect.fnUntraced(function* (operation: Operation) {
  return (yield* (yield* Workloads).sources).filter(
    ({ kind }) => kind !== "slots" || serversOf(operation)?.isWholeShard === true
  )
})

const prechecks = Effect.fnUntraced(function* (operation: Operation, decided: Decided, mode: Mode) {
  const sources = mode === "check" ? yield* sourcesOf(operation) : []
  return yield* Effect.all(sources.flatMap((source) => source.precheck?.(operation.node, decided) ?? []))
})

/** A precheck may find the cause that a refusal has named already. */
const withNew = (known: ReadonlyArray<Blocker>, found: ReadonlyArray<Blocker>): ReadonlyArray<Blocker> => [
  ...known,
  ...found.filter(({ remedy }) => !known.some((other) => other.remedy === remedy))
]

const refusals = Effect.fnUntraced(function* (operation: Operation, decided: Decided) {
  const { node } = operation
  const sources = yield* sourcesOf(operation)
  const outlooks = yield* Effect.forEach(sources, (source) => source.outlook?.(node, decided) ?? Effect.undefined)
  return outlooks.flatMap((outlook) =>
    outlook?.refusal === undefined ? [] : [{ problem: `${node} cannot be drained`, remedy: outlook.refusal }]
  )
})

/** An unreadable directory blocks too: to a drain it looks like a node without shards. */
const shardsOutlook = Effect.fnUntraced(function* ({ consent, node }: Operation, { drained }: Decided) {
  const directory = yield* Effect.serviceOption(ShardDirectory)
  const kinds = yield* Effect.result(Option.isNone(directory) ? Effect.succeed([]) : directory.value.spaces)
  if (Result.isFailure(kinds)) {
    const problem = `the shards cannot be listed: ${kinds.failure.message}`
    return { blockers: [{ problem, remedy: "try again" }], copies: [] }
  }
  const takers = (yield* (yield* Membership).members)
    .filter(({ id, state }) => state === "alive" && id !== node && !drained.includes(id))
    .map(({ id }) => id)
  const departure = { node, takers, allowsFewer: consent.allowsFewer === true }
  return {
    blockers: shardBlockers(kinds.success, departure),
    copies: kindsWithCopies(kinds.success, departure).map((name) => ({ kind: "standbys", name }))
  }
})
