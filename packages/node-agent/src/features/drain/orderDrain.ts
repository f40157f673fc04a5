/** Orders a drain, unless a source of workloads refuses it. */
import type { Decided } from "@coterie/rebalancer"
import { Effect } from "effect"

import { BalanceRefused } from "../../api/problems.ts"
import { decide } from "./decide.ts"
import { Overrides } from "./Overrides.ts"
import { type DrainOutlook, Workloads } from "./Workloads.ts"

/**
 * Drains a node in the caller's name, and returns the confirmed overrides. Fails with `BalanceRefused` when the node's
 * work cannot leave.
 */
export const orderDrain = Effect.fnUntraced(function* (node: string) {
  const { refusal, servers } = yield* outlookOf(node, yield* overridesForDrain)
  if (refusal !== undefined) return yield* new BalanceRefused({ detail: `${node} cannot be drained: ${refusal}` })
  const decided = yield* decide({ _tag: "drain", node, ...(servers === undefined ? {} : { servers }) })
  for (const { afterDrain } of yield* (yield* Workloads).sources) yield* afterDrain ?? Effect.void
  return decided
})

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
