/** `coterie why shard`, `pin slot` and `unpin slot`: commands about one slot of a Valkey Cluster. */
import { Effect, Option } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { nodeId } from "../../../cli/nodeId.ts"
import { note, printReport } from "../../../cli/print/output.ts"
import { printable } from "../../../cli/print/table.ts"
import { slotCount } from "../../../engines/valkey/driver/core/slots.ts"
import { askOverrides, describePin } from "../../drain/cli/drain.ts"
import { slotOfPin } from "../../drain/core/pins.ts"
import { OverridesReport } from "../../drain/responses.ts"
import { whyPlaced } from "../../rebalancer/cli/rebalance.ts"
import { SlotPinsApi } from "../api.ts"
import { keySlot } from "../core/keySlot.ts"
import { pinMovesNote } from "../core/pinMovesNote.ts"

/** A slot as the command line names it: by its number, or by a key. */
export interface WantedSlot {
  readonly slot: string
  /** Whether it is a key though it is a number. */
  readonly isKey: boolean
}

/** Says why a slot is where it is. */
export const whySlot = (wanted: WantedSlot) => Effect.flatMap(findSlot(wanted), (slot) => whyPlaced({ slot }))

/** Keeps a slot on the shard of a node, or without one where it is. */
export const pinSlot = Effect.fnUntraced(function* (wanted: WantedSlot, name: Option.Option<string>) {
  const slot = yield* findSlot(wanted)
  const payload = Option.isSome(name) ? { node: yield* nodeId(name.value) } : {}
  const report = yield* askOverrides(SlotPinsApi, (agent) => agent.steering.pinSlot({ params: { slot }, payload }))
  yield* printReport(OverridesReport, report, () =>
    report.pins
      .filter((pin) => slotOfPin(pin) === slot)
      .map((pin) => `${describePin(pin)} and its replicas, until coterie unpin slot ${slot}`)
  )
  if (Option.isSome(name)) yield* note(pinMovesNote)
})

/** Lets a slot move again. */
export const unpinSlot = Effect.fnUntraced(function* (wanted: WantedSlot) {
  const slot = yield* findSlot(wanted)
  const report = yield* askOverrides(SlotPinsApi, (agent) => agent.steering.unpinSlot({ params: { slot } }))
  yield* printReport(OverridesReport, report, () => [`unpinned slot ${slot}; it may move again`])
})

/** The key is hashed here, so it never leaves this process. */
const findSlot = Effect.fnUntraced(function* ({ isKey, slot: text }: WantedSlot) {
  if (isKey || !/^-?\d+$/.test(text)) {
    const { slot, tag } = keySlot(text)
    yield* note(printable(`key ${text} is in slot ${slot}${tag === undefined ? "" : `, by its hash tag {${tag}}`}`))
    return slot
  }
  const slot = Number(text)
  if (slot >= 0 && slot < slotCount) return slot
  return yield* new CliFailure({
    code: exitCode.usage,
    detail: `there is no slot ${text}; slots are 0 to ${slotCount - 1}. For a key of this name, add --key`
  })
})
