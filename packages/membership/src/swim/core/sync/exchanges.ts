/** Push/pulls that this node opens, from their request to the closing push. */
import type { SyncEntry } from "../messages.ts"
import type { SwimState, Step } from "../swimState.ts"
import { bucketCount, bucketOf, digestOf, entryAt, heldSlots } from "./syncEntries.ts"
import type { Exchange } from "./syncState.ts"

/** Maximum number of exchanges that this node has open. */
const exchangesMax = 16

/** How long after the shell's own timeout an exchange counts as failed. */
const graceMillis = 1000

/** Opens a push/pull; false when too many are open already. */
export const openSync = (step: Step, address: string, reason: Exchange["reason"]): boolean => {
  const { nowMillis, random, state } = step
  if (state.sync.exchanges.size >= exchangesMax) return false
  const isFull = reason === "join"
  const salt = Math.floor(random() * 2 ** 32)
  const { table } = state
  const buckets = isFull ? [] : digestOf(table, salt, bucketCount(table.present + table.problems.size - table.suspects))
  const request = {
    _tag: "SyncRequest",
    sender: state.self,
    joining: state.phase === "joining",
    salt,
    buckets
  } as const
  state.sync.exchangeCount += 1
  const endsAtMillis = nowMillis + state.options.streamTimeoutMillis + graceMillis
  state.sync.exchanges.set(state.sync.exchangeCount, {
    address,
    reason,
    request,
    seen: new Set(),
    better: new Set(),
    endsAtMillis
  })
  state.due.exchanges = Math.min(state.due.exchanges, endsAtMillis)
  step.effects.push({
    _tag: "OpenSync",
    exchange: state.sync.exchangeCount,
    address,
    request,
    timeoutMillis: state.options.streamTimeoutMillis
  })
  return true
}

/** Closes an exchange by pushing the entries that the peer lacks, or has in an older version. */
export const pushBack = (step: Step, id: number, exchange: Exchange, differing: ReadonlyArray<number>): void => {
  const { nowMillis, state } = step
  state.sync.exchanges.delete(id)
  const slots = new Set(exchange.better)
  const { buckets } = exchange.request
  if (buckets.length === 0 || differing.length > 0) {
    const differingBuckets = new Set(differing)
    for (const slot of heldSlots(state.table)) {
      if (exchange.seen.has(slot)) continue
      const memberId = state.table.roster.ids[slot] ?? ""
      if (buckets.length === 0 || differingBuckets.has(bucketOf(memberId, buckets.length))) slots.add(slot)
    }
  }
  const entries = Array.from(slots, (slot) => entryAt(state, slot, nowMillis))
  step.effects.push({ _tag: "PushSync", exchange: id, push: { _tag: "SyncPush", entries } })
}

/** Forgets the exchanges of a node that is leaving or has lost its name, so that a late response cannot bring it back. */
export const dropExchanges = (state: SwimState): void => {
  state.sync.exchanges.clear()
  state.joining.heldExchanges.length = 0
  state.due.exchanges = Infinity
}

/** The response to a request: the buckets whose hashes differ from the request's, and all their entries. */
export const answerTo = (
  state: SwimState,
  salt: number,
  asked: ReadonlyArray<number>,
  nowMillis: number
): { readonly differing: ReadonlyArray<number>; readonly entries: ReadonlyArray<SyncEntry> } => {
  const { table } = state
  const own = asked.length === 0 ? [] : digestOf(table, salt, asked.length)
  const differing = own.flatMap((hash, bucket) => (hash === asked[bucket] ? [] : [bucket]))
  if (asked.length > 0 && differing.length === 0) return { differing, entries: [] }
  const differingBuckets = new Set(differing)
  const entries: Array<SyncEntry> = []
  for (const slot of heldSlots(table)) {
    if (asked.length === 0 || differingBuckets.has(bucketOf(table.roster.ids[slot] ?? "", asked.length))) {
      entries.push(entryAt(state, slot, nowMillis))
    }
  }
  return { differing, entries }
}
