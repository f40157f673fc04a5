/** Reads how much each slot has cost so far, from every primary. */
import { monotonicMillis } from "@coterie/membership"
import { Effect } from "effect"

import type { ClusterView, PrimaryView } from "./core/clusterView.ts"
import { areStillLarge, type LargeKeys } from "./core/largeKeys.ts"
import { textOf } from "./core/replies.ts"
import { countsSlots } from "./core/settings.ts"
import {
  type Counters,
  hasLoads,
  type Reading,
  type ReadingSlot,
  readSlotStats,
  spreadNodeStats
} from "./core/slotLoads.ts"
import { estimateMemory, rescale } from "./core/slotMemory.ts"
import type { Send, ValkeyCommandFailed } from "./ValkeyClient.ts"

/** How many servers are asked at once: an answer can be 2 MB. */
const concurrency = 4

/** Takes readings in which each slot has its memory, and keeps the estimates from one reading to the next. */
export const makeSlotReader = (send: Send) => {
  let slots: Reading["slots"] = []
  let keysOnly: Reading["keysOnly"] = []
  let nodeLoadsOnly: ReadonlyArray<string> = []
  let large: ReadonlyArray<LargeKeys> = []
  return {
    readCounters: (view: ClusterView): Effect.Effect<Reading, ValkeyCommandFailed> =>
      Effect.map(readCounters(send, view), (reading) => {
        keysOnly = reading.keysOnly
        nodeLoadsOnly = view.primaries.flatMap(({ address, version }) => (countsSlots(version) ? [] : [address]))
        slots = estimateMemory(slots, reading.slots, view.primaries)
        // A reading that lacks a primary says nothing about that primary's slots.
        if (view.unreachable.length === 0) large = large.filter((keys) => areStillLarge(keys, slots))
        return { ...reading, slots }
      }),
    keysOnly: Effect.sync(() => keysOnly.toSorted()),
    nodeLoadsOnly: Effect.sync(() => nodeLoadsOnly.toSorted()),
    correctMemory: (moved: ReadonlyArray<number>, ratio: number): void => {
      slots = rescale(slots, moved, ratio)
    },
    noteLargeKeys: (keys: LargeKeys): void => void (large = [...large, keys]),
    slotsWithLargeKeys: (): ReadonlyArray<number> =>
      [...new Set(large.flatMap((keys) => keys.slots))].toSorted((a, b) => a - b)
  }
}

/** Takes a reading of all slots that have an owner. */
const readCounters: (send: Send, view: ClusterView) => Effect.Effect<Reading, ValkeyCommandFailed> = Effect.fnUntraced(
  function* (send, view) {
    const atMillis = yield* monotonicMillis
    const answers = yield* Effect.forEach(view.primaries, (primary) => readPrimary(send, view, primary), {
      concurrency
    })
    const slots: Array<ReadingSlot | undefined> = []
    for (const { counters, primary } of answers) {
      for (const [slot, counted] of counters) slots[slot] = { ...counted, node: primary.id }
    }
    const keysOnly = answers.filter(({ isComplete }) => !isComplete).map(({ primary }) => primary.address)
    return { atMillis, slots, keysOnly }
  }
)

interface Answer {
  readonly primary: PrimaryView
  readonly counters: Counters
  readonly isComplete: boolean
}

const readPrimary = (
  send: Send,
  { owners }: ClusterView,
  primary: PrimaryView
): Effect.Effect<Answer, ValkeyCommandFailed> => {
  if (countsSlots(primary.version)) {
    return Effect.map(send(primary.address, "CLUSTER SLOT-STATS", "SLOTSRANGE", "0", "16383"), (reply) => ({
      primary,
      counters: readSlotStats(reply),
      isComplete: hasLoads(reply)
    }))
  }
  const own = owners.flatMap((owner, slot) => (owner === primary.shard ? [slot] : []))
  return Effect.map(send(primary.address, "INFO"), (info) => ({
    primary,
    counters: spreadNodeStats(textOf(info), own),
    isComplete: true
  }))
}
