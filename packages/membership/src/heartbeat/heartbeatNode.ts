/** One node's own state: its view of the peers, what it says about itself, and who listens to changes. */
import { Clock, Duration, Effect, Random, type Stream } from "effect"

import { type ChangeFeed, makeChangeFeed } from "../members/changeFeed.ts"
import { changeKind } from "../members/changeKind.ts"
import type { Member, MembershipChange, Metadata, NodeId } from "../Membership.ts"
import type { Undated } from "../platform/core/Undated.ts"
import { monotonicMillis, monotonicMillisOf } from "../platform/monotonicMillis.ts"
import * as Core from "./core/heartbeat.ts"
import { reportOf } from "./core/heartbeatRing.ts"
import { type Beat, protocolVersion } from "./HeartbeatMessage.ts"
import { countStall } from "./heartbeatMetrics.ts"
import type { HeartbeatOptions } from "./HeartbeatOptions.ts"

/** What every message says about its sender. */
export type Envelope = Pick<Beat, "protocol" | "cluster" | "from" | "instance" | "advertise">

/** The state of one node behind its ports. */
export interface HeartbeatNode {
  readonly options: HeartbeatOptions
  /** Self and peers, sorted. */
  readonly configured: ReadonlyArray<NodeId>
  /** The voters, if they are named. */
  readonly voters: ReadonlyArray<NodeId> | undefined
  /** Applies an event now, publishes the changes, and returns the effects that are left to do. */
  apply(event: Undated<Core.HeartbeatEvent>): Effect.Effect<ReadonlyArray<Core.HeartbeatEffect>>
  envelope(): Envelope
  /** A beat of this node, or its reply to one. */
  beatWith(riders: Beat["riders"]): Beat
  /** Whether it watches only some of its peers. */
  readonly hasRing: boolean
  /** Peers that the latest round has left to others to watch. */
  unwatched(): Iterable<NodeId>
  hasLeft(): boolean
  addressOf(peer: NodeId): string | undefined
  /** Time until the next round is due, in ms; 0 when it is late. */
  readonly untilDueMillis: Effect.Effect<number>
  readonly members: Effect.Effect<ReadonlyArray<Member>>
  /** The state of each member, in any order. Cheaper than `members`, for counting in every round. */
  states(): ReadonlyArray<Pick<Member, "state">>
  readonly changes: Stream.Stream<MembershipChange>
  /** Changes this node's own state. `alive` after `left` starts a new incarnation with a new instance name. */
  enter(state: "alive" | "left", reason: string): Effect.Effect<void>
  publishMetadata(metadata: Metadata): Effect.Effect<void>
}

const settingsOf = ({ deadAfter, interval, peers, self, voters }: HeartbeatOptions): Core.HeartbeatSettings => ({
  self,
  peers: peers.flatMap(({ address, id }) => (id === self ? [] : [{ id, address }])),
  voters,
  intervalMillis: Duration.toMillis(interval),
  deadAfterMillis: Duration.toMillis(deadAfter)
})

export const makeHeartbeatNode = Effect.fnUntraced(function* (options: HeartbeatOptions) {
  const feed = yield* makeChangeFeed<MembershipChange>("membership")
  const own = yield* makeOwnPresence(options, feed)
  let view = Core.initial(settingsOf(options), yield* monotonicMillis)
  const listed = () => [options.self, ...view.peers.keys()].toSorted()
  let configured = listed()

  const apply: HeartbeatNode["apply"] = (event) =>
    Clock.clockWith((clock) =>
      Effect.suspend(() => {
        const nowMillis = monotonicMillisOf(clock)
        const [next, effects] = Core.step(view, { ...event, nowMillis })
        view = next
        if (event._tag === "Relisted") configured = listed()
        for (const effect of effects) if (effect._tag === "Changed") feed.publishUnsafe(toChange(effect))
        return Effect.as(Effect.forEach(effects, observe(options), { discard: true }), effects)
      })
    )

  const news = Effect.asVoid(apply({ _tag: "News" }))

  return {
    options,
    envelope: own.envelope,
    hasLeft: own.hasLeft,
    enter: (state, reason) => Effect.andThen(own.enter(state, reason), news),
    publishMetadata: (metadata) => Effect.andThen(own.publishMetadata(metadata), news),
    beatWith: (riders) => ({
      _tag: "Beat",
      ...own.envelope(),
      metadata: own.member().metadata,
      riders,
      ...(view.ring === undefined ? {} : { ring: reportOf(view.ring) })
    }),
    get hasRing() {
      return view.ring !== undefined
    },
    unwatched: () => view.ring?.unwatched ?? [],
    get configured() {
      return configured
    },
    get voters() {
      return view.settings.voters
    },
    apply,
    addressOf: (id) => {
      const peer = view.peers.get(id)
      return peer && Core.addressOf(peer)
    },
    untilDueMillis: Effect.map(monotonicMillis, (now) => Math.max(0, view.dueMillis - now)),
    members: Effect.sync(() => [own.member(), ...[...view.peers.values()].map(toMember)].toSorted(byId)),
    states: () => [own.member(), ...view.peers.values()],
    changes: feed.stream
  } satisfies HeartbeatNode
})

/** What the node says about itself. */
const makeOwnPresence = Effect.fnUntraced(function* (options: HeartbeatOptions, feed: ChangeFeed<MembershipChange>) {
  let instance = yield* instanceName
  let member: Member = {
    id: options.self,
    address: options.advertise,
    state: "alive",
    sinceMillis: yield* monotonicMillis,
    metadata: {}
  }

  const become = (next: Partial<Member>, reason: string) =>
    Effect.sync(() => {
      const previous = member.state
      member = { ...member, ...next }
      feed.publishUnsafe({ kind: changeKind(previous, member.state), member, previous, reason })
    })

  const enter: HeartbeatNode["enter"] = Effect.fnUntraced(function* (state, reason) {
    if (member.state === state) return
    if (state === "alive") instance = yield* instanceName
    yield* become({ state, sinceMillis: yield* monotonicMillis }, reason)
  })

  return {
    member: () => member,
    hasLeft: () => member.state === "left",
    envelope: (): Envelope => ({
      protocol: protocolVersion,
      cluster: options.cluster,
      from: options.self,
      instance,
      ...(options.advertise === undefined ? {} : { advertise: options.advertise })
    }),
    enter,
    publishMetadata: (metadata: Metadata) => become({ metadata: { ...metadata } }, "new metadata")
  }
})

/** Logs and counts what needs no further action. */
const observe =
  ({ interval }: HeartbeatOptions) =>
  (effect: Core.HeartbeatEffect): Effect.Effect<void> => {
    switch (effect._tag) {
      case "Changed":
        return Effect.logInfo("member changed", {
          member: effect.peer.id,
          from: effect.previous,
          to: effect.peer.state,
          reason: effect.reason
        })
      case "Stalled": {
        // Programs load for a moment when they start; no peer misses a heartbeat then.
        const level = effect.millis < Duration.toMillis(interval) ? "Debug" : "Warn"
        const millis = Math.round(effect.millis)
        return Effect.andThen(countStall, Effect.logWithLevel(level)("this process stood still", { millis }))
      }
      case "Ignored":
      case "NoAddress":
      case "Send":
        return Effect.void
    }
  }

const toMember = (peer: Core.Peer): Member => ({
  id: peer.id,
  address: peer.learnedAddress ?? peer.configuredAddress,
  state: peer.state,
  sinceMillis: peer.sinceMillis,
  metadata: peer.metadata
})

const toChange = ({ peer, previous, reason }: Core.Changed): MembershipChange => ({
  kind: changeKind(previous, peer.state),
  member: toMember(peer),
  previous,
  reason
})

const byId = (one: Member, other: Member): number => (one.id < other.id ? -1 : 1)

const instanceName = Effect.map(
  Effect.all([Random.nextIntBetween(0, 2 ** 32), Random.nextIntBetween(0, 2 ** 32)]),
  (words) => words.map((word) => word.toString(16).padStart(8, "0")).join("")
)
