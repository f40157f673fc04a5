/** The findings about the moves and pins of slots. */
import { rule } from "@coterie/election/rules"

import { formatRange, hasSlot } from "../../../engines/valkey/driver/core/slots.ts"
import type { Shard } from "../../../engines/valkey/health/core/topology.ts"
import type { Pin } from "../../drain/core/pins.ts"
import { shortenSlots } from "../../rebalancer/core/shortenSlots.ts"
import type { Wait } from "./waits.ts"

type Ranges = NonNullable<Shard["ranges"]>

/** What the agents' leader knows about the slots. */
interface SlotFacts {
  /** Why no slot can move, unless the cluster's own findings say that already. */
  readonly blockedMoves: string | undefined
  readonly waits: ReadonlyArray<Wait>
  readonly largeKeySlots: Ranges
  readonly lostPins: ReadonlyArray<Pin>
}

/** One sentence if a very large key is among these slots. With `slot`, only if that slot is among them. */
export const largeKeyNotes = (ranges: Ranges, slot?: number): ReadonlyArray<string> => {
  if (slot === undefined ? ranges.length === 0 : !hasSlot(ranges, slot)) return []
  const slots = ranges.map(formatRange).join(", ")
  return [
    `a very large key is among slots ${shortenSlots(slots)}, so balancing leaves them where they are; find it with --memkeys of the server's client, and split it`
  ]
}

export const lostPinNote = ({ node, shard }: Pin): string =>
  `slot ${shard} is pinned to ${node}, which has left the cluster; coterie unpin slot ${shard} removes the pin`

const summary = ({ text }: { readonly text: string }): string => `valkey: ${text}`

const movesBlocked = rule({
  code: "slots.movesBlocked",
  level: "problem",
  page: {
    meaning: "Slots cannot be planned or moved, so load stays where it is, and drains and pins don't finish.",
    seen: "The agents' leader reports what stopped its last plan or migration: a missing permission, a primary without room, or a server that is not responding.",
    remedy:
      "Do what the finding says. The agents then try again by themselves; repeating `coterie drain` makes them try at once."
  },
  // It has no subject, so it stays one problem although its cause may name another server each time.
  detect: ({ blockedMoves }: SlotFacts) => (blockedMoves === undefined ? [] : [{ members: [], text: blockedMoves }]),
  summary
})

const primaryNotReady = rule({
  code: "slots.primaryNotReady",
  level: "problem",
  page: {
    meaning:
      "A primary gets no slots, because it lacks the version, a module, a function library or a replica that the other primaries have. This is only a note if the primary has slots already or only lacks a replica.",
    seen: "The agents' leader compares the primaries every 4 s. Comparing the code of functions needs `+function|list`; a note says if that permission is missing.",
    remedy: "Give the primary what the finding names."
  },
  detect: ({ blockedMoves, waits }: SlotFacts) =>
    waits
      // The mover may give a wait as its own reason.
      .filter(({ sentence }) => sentence !== blockedMoves)
      .map(({ isProblem, primary, sentence, subject }) => ({
        members: primary === undefined ? [] : [primary],
        subject,
        level: isProblem ? ("problem" as const) : ("note" as const),
        text: sentence
      })),
  summary
})

const lostPin = rule({
  code: "slots.lostPin",
  level: "note",
  page: {
    meaning: "A slot is pinned to a server that has left the cluster, so the pin has no effect.",
    seen: "The cluster lists neither the node id nor the address that the pin names.",
    remedy: "Run `coterie unpin slot SLOT`, or pin the slot to another node."
  },
  detect: ({ lostPins }: SlotFacts) =>
    lostPins.map((pin) => ({ members: [], subject: `${pin.shard}`, text: lostPinNote(pin) })),
  summary
})

const largeKey = rule({
  code: "slots.largeKey",
  level: "note",
  page: {
    meaning:
      "Some slots hold a very large key. Migrating it would stall clients, so balancing leaves those slots alone.",
    seen: "Large keys are detected only when a migration carries them.",
    remedy: "Find the key with `valkey-cli --memkeys`, and split it."
  },
  detect: ({ largeKeySlots }: SlotFacts) => largeKeyNotes(largeKeySlots).map((text) => ({ members: [], text })),
  summary
})

export const slotRules = [movesBlocked, primaryNotReady, lostPin, largeKey]
