/**
 * Checks a list of changes as a whole, and turns it into decisions. Undrains come first, then drains, then the rest in
 * its order: so each drain is checked beside all others, and each pin against the nodes that are drained in the end.
 */
import type { Decided, Decision } from "@coterie/rebalancer"
import { decide } from "@coterie/rebalancer/internal/core/decided"
import { Clock, Effect } from "effect"

import { BalanceRefused, NotThere } from "../../../api/problems.ts"
import { LastNodeRefused } from "../api.ts"
import { nameOfPin, pinOf, pinOfSlot } from "../core/pins.ts"
import { notPinned } from "../decide.ts"
import { refusalOfLast, whyLastNode } from "../lastNode.ts"
import { drainedAs, findNode } from "../nodeNames.ts"
import { drainDecision } from "../orderDrain.ts"
import { Workloads } from "../Workloads.ts"
import { BatchRefused, type Change, type Place } from "./Batch.ts"

/** What changes lead to. */
export interface Checked {
  readonly decisions: ReadonlyArray<Decision>
  readonly notes: ReadonlyArray<string>
}

type ChangeOf<Action> = Extract<Change, { readonly action: Action }>

/** Fails with `BatchRefused`, which names the first change at fault. */
export const checkBatch = Effect.fnUntraced(function* (changes: ReadonlyArray<Change>, before: Decided) {
  const decisions: Array<Decision> = []
  const notes: Array<string> = []
  let decided = before
  const inOrder = [...changes.entries()].toSorted(([, one], [, other]) => phaseOf(one) - phaseOf(other))
  for (const [index, change] of inOrder) {
    const checked = yield* Effect.mapError(
      checkChange(change, decided, changes.slice(index + 1)),
      ({ _tag, message }) =>
        new BatchRefused({
          reason: _tag === "NotThere" ? "notFound" : "unfit",
          change: index,
          detail: changes.length === 1 ? message : `change ${index + 1} of ${changes.length}: ${message}`
        })
    )
    for (const decision of checked.decisions) decided = decide(decided, decision, 0)
    decisions.push(...checked.decisions)
    notes.push(...checked.notes)
  }
  return { decisions, notes } satisfies Checked
})

const phaseOf = ({ action }: Change): number => (action === "undrain" ? 0 : action === "drain" ? 1 : 2)

const only = (decision: Decision, notes: ReadonlyArray<string> = []): Checked => ({
  decisions: [decision],
  notes
})
const skipped = (why: string): Checked => ({ decisions: [], notes: [`skipped: ${why}`] })

const checkChange = Effect.fnUntraced(function* (change: Change, decided: Decided, later: ReadonlyArray<Change>) {
  switch (change.action) {
    case "drain":
    case "undrain":
      return yield* checkNode(change, decided, later)
    case "pin":
      return yield* checkPin(change, decided)
    case "unpin": {
      const place = placeOf(change)
      if (findPin(decided, change) !== undefined) return only({ _tag: "unpin", ...place })
      return change.ifExists === true ? skipped(`${nameOfPin(place)} is not pinned`) : yield* notPinned(place, decided)
    }
    case "pause":
      return change.ifNotExists === true && decided.paused !== null
        ? skipped("automatic moves are already paused")
        : only({ _tag: "pause", untilMillis: (yield* Clock.currentTimeMillis) + change.forMs })
    case "resume":
      return only({ _tag: "resume" })
  }
})

const checkNode = Effect.fnUntraced(function* (
  change: ChangeOf<"drain" | "undrain">,
  decided: Decided,
  later: ReadonlyArray<Change>
) {
  const { action, ifExists, node } = change
  const aliases = action === "undrain" && !decided.drained.includes(node) ? yield* drainedAs(node, decided) : []
  if (aliases.length === 0) {
    const found = yield* Effect.result(findNode(node, decided))
    if (found._tag === "Failure") return ifExists === true ? skipped(found.failure.message) : yield* found.failure
  }
  // Of the drains and undrains of one node, the last one counts.
  if (later.some((other) => (other.action === "drain" || other.action === "undrain") && other.node === node))
    return { decisions: [], notes: [] } satisfies Checked
  return yield* change.action === "drain"
    ? checkDrain(change, decided)
    : Effect.succeed(undrains(node, aliases, decided))
})

const undrains = (node: string, aliases: ReadonlyArray<string>, { drained }: Decided): Checked => ({
  decisions: (aliases.length > 0 ? aliases : [node]).map((name) => ({ _tag: "undrain", node: name })),
  notes:
    aliases.length > 0
      ? [`${node} was drained as ${aliases.join(" and ")}`]
      : drained.includes(node)
        ? []
        : [`${node} was not drained`]
})

const checkDrain = Effect.fnUntraced(function* ({ force, node }: ChangeOf<"drain">, decided: Decided) {
  const drain = yield* drainDecision(node, decided)
  const why = force === true ? undefined : yield* whyLastNode(node, decided)
  if (why !== undefined) return yield* new LastNodeRefused({ detail: refusalOfLast(why, "FORCE (force: true)") })
  return only(drain)
})

const checkPin = Effect.fnUntraced(function* (change: ChangeOf<"pin">, decided: Decided) {
  const place = placeOf(change)
  const existing = findPin(decided, change)
  if (change.ifNotExists === true && existing !== undefined)
    return skipped(`${nameOfPin(place)} is already pinned to ${existing.node}`)
  if (decided.drained.includes(change.node))
    return yield* new BalanceRefused({
      detail: `${nameOfPin(place)} cannot be pinned to ${change.node}, which would be drained; choose another node`
    })
  for (const source of yield* (yield* Workloads).sources) {
    const found = yield* source.checkPin?.(change, decided) ?? Effect.undefined
    if (found !== undefined) return only({ _tag: "pin", ...place, node: found.node }, found.notes)
  }
  return yield* new NotThere({
    detail: `${nameOfPin(place)} cannot be pinned: this agent manages nothing of its kind`
  })
})

const placeOf = (place: Place) => {
  if ("group" in place) return pinOf(place.group)
  return "slot" in place ? pinOfSlot(place.slot) : { space: place.space, shard: place.shard }
}

const findPin = ({ pins }: Decided, place: Place) => {
  const { shard, space } = placeOf(place)
  return pins.find((pin) => pin.space === space && pin.shard === shard)
}
