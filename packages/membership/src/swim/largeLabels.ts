/**
 * Carries labels that are too large for a gossip packet.
 *
 * A member's announcement must fit into one packet, or gossip could not spread it, and the member could not refute a
 * suspicion. So if n1 has 4 KB of labels, it announces only their hash, and sets a capability bit. When n2 sees a hash
 * that it does not know, it asks n1 for the labels over a stream, and retries a failed call while n1 is alive or
 * suspect. Until they arrive, n2 shows n1's earlier labels, or none.
 *
 * n1 may change its labels again while the call is under way. So n2 accepts a response only if it matches the hash that
 * n1 has announced last, as far as n2 knows. The labels thus follow the order of the announcements, whatever the order
 * of the responses.
 */
import { createHash } from "node:crypto"

import { Effect, Option, Schedule, Schema, Semaphore } from "effect"

import { PeerCall } from "../calls/PeerCall.ts"
import { Metadata, type NodeId } from "../Membership.ts"
import { canonicalJson } from "../platform/core/canonicalJson.ts"
import type { MemberChanged, SwimNews } from "./core/changes.ts"
import { itemBytesMax } from "./core/dissemination/outbox.ts"
import type { SelfChange, SwimState } from "./core/swimState.ts"
import { isPresent } from "./core/table/memberKey.ts"
import { capability, type MemberRecord } from "./core/table/memberRecord.ts"
import { memberView } from "./core/table/view.ts"
import type { RunFork } from "./swimDriver.ts"
import type { SwimNode } from "./swimNode.ts"

/** Asks a member for all its labels. */
const labelsCall = PeerCall.make({ name: "coterie.labels", reply: Schema.Json, timeout: "5 seconds" })

/** The one label of a member whose labels are large: the SHA-256 of all of them as canonical JSON, in hexadecimal. */
const hashLabel = "sha256"

/** Members that are asked at a time. */
const askedMax = 8

/**
 * For each member present, all wait this much longer before they ask, at random, so that nobody is asked by everybody
 * at once; in ms.
 */
const spreadMillis = 2

/** The labels of all members, of any size. */
export interface LargeLabels {
  /** Labels of a member as far as they have come; the same object until they change. */
  readonly of: (record: MemberRecord) => Metadata
  /** Announces the labels of this node, or a reference to them. */
  readonly announce: (labels: Metadata) => void
  /** Takes notice of what the core tells. */
  readonly onNews: (news: SwimNews) => void
}

interface Known {
  /** Undefined for labels that were announced themselves. */
  readonly hash: string | undefined
  readonly labels: Metadata
}

/**
 * Labels of a node and of those around it; `learned` hears whose large labels have come. Others are answered until the
 * scope closes.
 */
export const makeLargeLabels = Effect.fnUntraced(function* (
  { driver, peerCalls, random, state }: SwimNode,
  run: RunFork,
  learned: (news: MemberChanged) => void
) {
  const known = new Map<NodeId, Known>()
  const asked = new Set<NodeId>()
  const permits = Semaphore.makeUnsafe(askedMax)

  /** The hash of the labels that this node has yet to get of a member, if it has. */
  const lacking = (id: NodeId): string | undefined => {
    const view = memberView(state, id)
    const hash = view?.record && hashOf(view.record)
    return hash === known.get(id)?.hash || !isPresent(view?.standing) ? undefined : hash
  }

  const ask = Effect.fnUntraced(function* (id: NodeId) {
    const hash = lacking(id)
    const answer = yield* labelsCall.call(peerCalls, id)
    const view = memberView(state, id)
    if (view === undefined || lacking(id) !== hash) return yield* Effect.fail("it has other labels by now")
    const labels = Option.getOrUndefined(decodeLabels(answer))
    if (labels === undefined || digest(labels) !== hash) {
      // They may be newer, and their announcement on its way: that is the next reason to ask.
      return yield* Effect.logInfo("a member has other labels than it announced", { member: id })
    }
    known.set(id, { hash, labels })
    const { standing: current } = view
    const atMillis = driver.nowMillis()
    learned({ _tag: "MemberChanged", change: "Updated", ...view, previous: current, current, atMillis })
  })

  const fetch = (id: NodeId) =>
    Effect.sleep(random() * spreadMillis * state.table.present).pipe(
      Effect.andThen(permits.withPermit(ask(id))),
      Effect.retry({ while: () => lacking(id) !== undefined, schedule }),
      Effect.ignore,
      Effect.ensuring(Effect.sync(() => asked.delete(id)))
    )

  const of = (record: MemberRecord): Metadata =>
    hashOf(record) === undefined ? record.metadata : (known.get(record.id)?.labels ?? none)

  yield* labelsCall.serve(peerCalls, () => Effect.sync(() => of(state.self)))
  return {
    of,
    announce: (labels) => {
      const hash = digest(labels)
      known.set(state.self.id, { hash, labels })
      driver.dispatch({ _tag: "UpdateSelf", change: announcementOf(state, labels, hash) })
    },
    onNews: (news) => {
      if (news._tag !== "MemberChanged") return
      const { change, id, record } = news
      if (change === "Reaped") known.delete(id)
      else if (record !== undefined && hashOf(record) === undefined) {
        known.set(id, { hash: undefined, labels: record.metadata })
      } else if (!asked.has(id) && lacking(id) !== undefined) {
        asked.add(id)
        run(fetch(id))
      }
    }
  } satisfies LargeLabels
})

/**
 * Left free in a packet, for a member that tells the labels on may have a longer id, and this one a longer address
 * later.
 */
const spareBytes = 192

/** Labels as they are, or their hash where no packet has room for them. */
const announcementOf = (state: SwimState, labels: Metadata, hash: string): SelfChange => {
  const { self, sizes } = state
  const small = { metadata: labels, capabilities: self.capabilities & ~capability.labelsOnCall }
  return sizes.item({ ...self, ...small }) <= itemBytesMax(state) - spareBytes
    ? small
    : { metadata: { [hashLabel]: hash }, capabilities: self.capabilities | capability.labelsOnCall }
}

const none: Metadata = {}

/** A member that this node has just joined may not know it yet, and answers only members. */
const schedule = Schedule.min([Schedule.exponential("500 millis"), Schedule.spaced("5 seconds")]).pipe(
  Schedule.jittered
)

const decodeLabels = Schema.decodeUnknownOption(Metadata)

const digest = (labels: Metadata): string => createHash("sha256").update(canonicalJson(labels)).digest("hex")

/** Hash of the labels that a member keeps for those who ask; undefined for one that announces them. */
const hashOf = ({ capabilities, metadata }: MemberRecord): string | undefined =>
  (capabilities & capability.labelsOnCall) === 0 ? undefined : metadata[hashLabel]
