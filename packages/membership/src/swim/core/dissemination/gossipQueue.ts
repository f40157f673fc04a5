/**
 * The gossip queue. It holds at most one fact per member, and sends each a limited number of times, within the size of
 * a packet.
 *
 * This node's own refutation and leave messages go first, then facts, then user events. Within each lane, the item that
 * was sent least often goes first, and among those the newest. Facts are bounded by the number of members, and user
 * events by the options.
 */
import type { GossipItem, UserEvent } from "../messages.ts"
import { compareKeys } from "../table/memberKey.ts"
import type { MemberFact } from "../table/memberRecord.ts"

/** A queued item. */
interface Entry {
  readonly name: string
  readonly item: GossipItem
  readonly bytes: number
  readonly lane: Lane
  transmits: number
  /** False once a newer item has replaced it. The entry is removed when its bucket is next read. */
  live: boolean
}

type Lane = 0 | 1 | 2
const first: Lane = 0
const facts: Lane = 1
const users: Lane = 2

/** The queue of one node; owned by this module. */
export interface GossipQueue {
  readonly entries: Map<string, Entry>
  /** By lane, then by transmits so far: a stack whose top is the newest. */
  readonly lanes: ReadonlyArray<Array<Array<Entry>>>
  /** Entries in the lanes that are no longer live. */
  stale: number
  userEvents: number
  userBytes: number
}

/** An empty queue. */
export const makeGossipQueue = (): GossipQueue => ({
  entries: new Map(),
  lanes: [[], [], []],
  stale: 0,
  userEvents: 0,
  userBytes: 0
})

/** How often an item is sent among `n` members. */
export const transmitLimit = (retransmitMult: number, n: number): number =>
  retransmitMult * Math.ceil(Math.log10(n + 1))

/**
 * Queues a fact with a fresh count of transmits. Does nothing if a newer fact, or the same one from the same accuser,
 * is queued.
 */
export const enqueueFact = (queue: GossipQueue, fact: MemberFact, bytes: number, priority: boolean): void => {
  const queued = queue.entries.get(fact.id)
  if (queued !== undefined && !supersedes(fact, queued.item)) return
  put(queue, { name: fact.id, item: fact, bytes, lane: priority ? first : facts, transmits: 0, live: true })
}

/** Queues a user event in place of an older one of its origin and name; false when the queue has no room for it. */
export const enqueueUser = (
  queue: GossipQueue,
  event: UserEvent,
  bytes: number,
  limits: { readonly userEventsMax: number; readonly userEventBytesMax: number }
): boolean => {
  const name = `${event.origin} ${event.name}`
  const replaced = queue.entries.get(name)
  const count = queue.userEvents + (replaced === undefined ? 1 : 0)
  const total = queue.userBytes + bytes - (replaced?.bytes ?? 0)
  if (count > limits.userEventsMax || total > limits.userEventBytesMax) return false
  put(queue, { name, item: event, bytes, lane: users, transmits: 0, live: true })
  return true
}

/** Whether any fact is still queued. */
export const hasFacts = ({ entries, userEvents }: GossipQueue): boolean => entries.size > userEvents

/** Whether a fact about this member is still queued. */
export const isQueued = (queue: GossipQueue, id: string): boolean => queue.entries.has(id)

/**
 * Takes items of at most `budgetBytes` in total. Each counts as sent once more, and leaves the queue after `limit`
 * transmits. `taken` is the id of a member whose fact is already in the packet.
 */
export const takeItems = (
  queue: GossipQueue,
  budgetBytes: number,
  limit: number,
  taken?: string
): Array<GossipItem> => {
  const chosen: Array<Entry> = []
  let room = budgetBytes
  for (const lane of queue.lanes) {
    for (const [transmits, bucket] of lane.entries()) {
      if (transmits >= limit) expire(queue, bucket)
      else if (bucket.length > 0) room = takeFrom(queue, bucket, room, { chosen, taken })
    }
  }
  for (const entry of chosen) {
    entry.transmits += 1
    if (entry.transmits >= limit) forget(queue, entry)
    else push(queue, entry)
  }
  return chosen.map(({ item }) => item)
}

/** After this many skipped entries, the rest of a bucket is assumed not to fit either. */
const skippedMax = 8

const takeFrom = (
  queue: GossipQueue,
  bucket: Array<Entry>,
  roomBytes: number,
  into: { readonly chosen: Array<Entry>; readonly taken: string | undefined }
): number => {
  const skipped: Array<Entry> = []
  let room = roomBytes
  while (room > 0 && skipped.length < skippedMax) {
    const entry = bucket.pop()
    if (entry === undefined) break
    if (!entry.live) queue.stale -= 1
    else if (entry.bytes > room || entry.name === into.taken) skipped.push(entry)
    else {
      into.chosen.push(entry)
      room -= entry.bytes
    }
  }
  bucket.push(...skipped.toReversed())
  return room
}

const supersedes = (fact: MemberFact, queued: GossipItem): boolean => {
  if (queued.kind === "user") return true
  const order = compareKeys(fact, queued)
  return order > 0 || (order === 0 && "by" in fact && "by" in queued && fact.by !== queued.by)
}

const put = (queue: GossipQueue, entry: Entry): void => {
  const replaced = queue.entries.get(entry.name)
  if (replaced !== undefined) {
    forget(queue, replaced)
    replaced.live = false
    queue.stale += 1
  }
  queue.entries.set(entry.name, entry)
  if (entry.lane === users) {
    queue.userEvents += 1
    queue.userBytes += entry.bytes
  }
  push(queue, entry)
  if (queue.stale > queue.entries.size + 64) sweep(queue)
}

const push = (queue: GossipQueue, entry: Entry): void => {
  const lane = queue.lanes[entry.lane]
  if (lane === undefined) return
  while (lane.length <= entry.transmits) lane.push([])
  lane[entry.transmits]?.push(entry)
}

const forget = (queue: GossipQueue, entry: Entry): void => {
  queue.entries.delete(entry.name)
  if (entry.lane !== users) return
  queue.userEvents -= 1
  queue.userBytes -= entry.bytes
}

/** Drops a bucket that is over the limit of transmits. The limit falls when the cluster shrinks. */
const expire = (queue: GossipQueue, bucket: Array<Entry>): void => {
  for (const entry of bucket.splice(0)) {
    if (entry.live) forget(queue, entry)
    else queue.stale -= 1
  }
}

const sweep = (queue: GossipQueue): void => {
  for (const lane of queue.lanes)
    for (const bucket of lane) bucket.splice(0, bucket.length, ...bucket.filter(({ live }) => live))
  queue.stale = 0
}
