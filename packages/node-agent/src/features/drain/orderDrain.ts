/** Orders a drain, unless a source of workloads refuses it. */
import type { Decided, Decision } from "@coterie/rebalancer"
import { Effect } from "effect"

import { BalanceRefused } from "../../api/problems.ts"
import { LastNodeRefused } from "./api.ts"
import { askedBy, changeableDecisions, decide, recheck } from "./decide.ts"
import { storeFailure } from "./intents/Intents.ts"
import { refusalOfLast, whyLastNode } from "./lastNode.ts"
import { Overrides } from "./Overrides.ts"
import { type DrainOutlook, Workloads } from "./Workloads.ts"

/**
 * Drains a node in the caller's name, and returns the confirmed overrides. Fails with `BalanceRefused` when the node's
 * work cannot leave, and with `LastNodeRefused` when no other node could take it.
 */
export const orderDrain = Effect.fnUntraced(function* (node: string, isForced: boolean) {
  const drain = yield* drainDecision(node, yield* overridesForDrain)
  const decided = yield* isForced ? decide(drain) : decideUnlessLast(drain)
  for (const { afterDrain } of yield* (yield* Workloads).sources) yield* afterDrain ?? Effect.void
  return decided
})

/** The decision that drains the node. Fails with `BalanceRefused` when the node's work cannot leave. */
export const drainDecision = Effect.fnUntraced(function* (node: string, decided: Decided) {
  const { refusal, servers } = yield* outlookOf(node, decided)
  if (refusal !== undefined) return yield* new BalanceRefused({ detail: `${node} cannot be drained: ${refusal}` })
  return { _tag: "drain", node, ...(servers === undefined ? {} : { servers }) } as const
})

export const requireOtherNode = Effect.fnUntraced(function* (node: string, decided: Decided) {
  const why = yield* whyLastNode(node, decided)
  if (why !== undefined) return yield* new LastNodeRefused({ detail: refusalOfLast(why, "--force (?force=true)") })
})

/** Two operators may drain the last two nodes at once, so the drain is stored only at the version that was checked. */
const decideUnlessLast = Effect.fnUntraced(
  function* (drain: Extract<Decision, { readonly _tag: "drain" }>) {
    const decisions = yield* changeableDecisions
    const before = yield* (yield* Overrides).latest()
    yield* requireOtherNode(drain.node, before)
    const decision = { ...drain, ...(yield* askedBy) }
    return yield* (
      decisions.decideAll?.({ decisions: [decision], expectedVersion: before.version }) ?? decisions.decide(decision)
    )
  },
  Effect.retry({
    schedule: recheck,
    while: (error) => error._tag === "DecisionRefused" && error.currentVersion !== undefined
  }),
  Effect.catchTag(["DecisionRefused", "DecisionsUnavailable"], (error) => Effect.fail(storeFailure(error)))
)

/** An outlook depends on other drains, which another agent may have ordered a moment ago. Only then is the leader asked. */
export const overridesForDrain = Effect.gen(function* () {
  const overrides = yield* Overrides
  const hasOutlook = (yield* (yield* Workloads).sources).some((source) => "outlook" in source)
  return yield* hasOutlook ? overrides.latest() : overrides.current
})

/** What a drain of the node would lead to, by all sources of workloads. */
export const outlookOf = Effect.fnUntraced(function* (node: string, decided: Decided) {
  const all = yield* Effect.forEach(
    yield* (yield* Workloads).sources,
    (source) => source.outlook?.(node, decided) ?? Effect.succeed<DrainOutlook>({})
  )
  return {
    refusal: all.find(({ refusal }) => refusal !== undefined)?.refusal,
    servers: all.find(({ servers }) => servers !== undefined)?.servers,
    notes: joinNotes(all.map(({ notes }) => notes))
  }
})

/** What the operator should know after an undrain, by all sources of workloads. */
export const undrainNotesOf = Effect.fnUntraced(function* (node: string, decided: Decided) {
  const { sources } = yield* Workloads
  return joinNotes(
    yield* Effect.forEach(yield* sources, (source) => source.undrainNotes?.(node, decided) ?? Effect.undefined)
  )
})

/** The notes of all sources; undefined if none has any to give. */
const joinNotes = (all: ReadonlyArray<ReadonlyArray<string> | undefined>) =>
  all.some((notes) => notes !== undefined) ? all.flatMap((notes) => notes ?? []) : undefined
