/** Membership that never changes by itself: single nodes, tests, and the in-memory twin of the other layers. */
import { Effect, Layer, Schema } from "effect"

import { makeChangeFeed } from "./members/changeFeed.ts"
import { changeKind } from "./members/changeKind.ts"
import { makeSetMetadata } from "./members/setMetadata.ts"
import {
  JoinFailed,
  type Member,
  Membership,
  type MembershipChange,
  type MemberState,
  type Metadata,
  type NodeId
} from "./Membership.ts"
import { monotonicMillis } from "./platform/monotonicMillis.ts"
import { checkOptions } from "./platform/options.ts"

/** Options of `StaticMembership`. */
export interface StaticMembershipOptions {
  /** This node's id. */
  readonly self: NodeId
  /** The members, this node included or not; all are alive. Default: this node alone. */
  readonly members?:
    | ReadonlyArray<{ readonly id: NodeId; readonly address?: string; readonly metadata?: Metadata }>
    | undefined
}

/** A static membership with controls for tests. */
export interface ControlledMembership {
  readonly membership: Membership["Service"]
  /** Puts a member into a state and publishes the change; an unknown id becomes a new member. */
  readonly setState: (id: NodeId, state: MemberState, reason: string) => Effect.Effect<void>
}

const Options = Schema.Struct({
  self: Schema.String,
  members: Schema.optionalKey(
    Schema.Array(
      Schema.Struct({
        id: Schema.String,
        address: Schema.optional(Schema.String),
        metadata: Schema.optional(Schema.Unknown)
      })
    )
  )
})

const make = Effect.fnUntraced(function* (options: StaticMembershipOptions) {
  const { self } = yield* checkOptions("StaticMembership", Options, options)
  const feed = yield* makeChangeFeed<MembershipChange>("membership")
  const startMillis = yield* monotonicMillis
  const members = new Map<NodeId, Member>()
  for (const { id, address, metadata } of [{ id: self }, ...(options.members ?? [])] as const) {
    members.set(id, { id, address, state: "alive", sinceMillis: startMillis, metadata: metadata ?? {} })
  }

  const put = (id: NodeId, next: Partial<Member>, reason: string) =>
    Effect.map(monotonicMillis, (sinceMillis) => {
      const before = members.get(id)
      const blank: Member = { id, address: undefined, state: "alive", sinceMillis, metadata: {} }
      const entered = next.state !== undefined && next.state !== before?.state
      const member = { ...(before ?? blank), ...next, ...(entered ? { sinceMillis } : {}) }
      members.set(id, member)
      const previous = before?.state
      feed.publishUnsafe({ kind: changeKind(previous, member.state), member, previous, reason })
    })
  const setState = (id: NodeId, state: MemberState, reason: string) =>
    Effect.suspend(() => (members.get(id)?.state === state ? Effect.void : put(id, { state }, reason)))

  const membership = Membership.of({
    self,
    members: Effect.sync(() => [...members.values()].toSorted((one, other) => (one.id < other.id ? -1 : 1))),
    changes: feed.stream,
    join: Effect.fn("Membership.join")(function* (addresses) {
      yield* setState(self, "alive", "joined again")
      const known = new Set([...members.values()].filter(({ id }) => id !== self).map(({ address }) => address))
      const answered = addresses.filter((address) => known.has(address)).length
      if (answered > 0) return answered
      return yield* new JoinFailed({ addresses, detail: "none is the address of a member in the fixed list" })
    }),
    leave: setState(self, "left", "left on purpose"),
    setMetadata: makeSetMetadata((metadata) => put(self, { metadata }, "new metadata"))
  })
  return { membership, setState } satisfies ControlledMembership
})

/** Provides a `Membership` that never changes by itself. */
export const StaticMembership = {
  /** A fixed list of members, all alive. */
  layer: (options: StaticMembershipOptions): Layer.Layer<Membership> =>
    Layer.effect(
      Membership,
      Effect.map(make(options), ({ membership }) => membership)
    ),
  /** Like `layer`, with controls that change the members' states, for testing code that reacts to them. */
  make
} as const
