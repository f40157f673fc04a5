/** The options of `HeartbeatMembership`: who the members are, and the timing of their heartbeats. */
import { Duration, Schema } from "effect"

import { heartbeatPeersMax } from "./core/clusterLimits.ts"
import { Address, ClusterName } from "./heartbeat/HeartbeatMessage.ts"
import { NodeId } from "./Membership.ts"
import { duration, wrongOption } from "./platform/options.ts"

/** When beats go out and when silence means death, of every kind of heartbeats. */
export const beatTiming = {
  /** Time between beats to each peer, and the deadline of each; 10 ms to 1 minute. Default 1 s. */
  interval: duration("1 second"),
  /** Silence after which a peer is dead (strictly greater). Default 4 s. */
  deadAfter: duration("4 seconds")
}

/** What is wrong with a timing, if anything. */
export const timingProblem = (timing: {
  readonly interval: Duration.Duration
  readonly deadAfter: Duration.Duration
}): ReturnType<typeof wrongOption> | undefined => {
  if (!Duration.between(timing.interval, { minimum: intervalMin, maximum: intervalMax })) {
    return wrongOption(timing, "interval", "must be between 10 milliseconds and 1 minute")
  }
  return Duration.isGreaterThan(timing.deadAfter, timing.interval)
    ? undefined
    : wrongOption(
        timing,
        "deadAfter",
        "must be longer than interval",
        "every peer would be dead between two beats"
      )
}

/** An id that is listed more than once, if any. */
export const listedTwice = (ids: ReadonlyArray<NodeId>): NodeId | undefined =>
  ids.find((id, index) => ids.indexOf(id) !== index)

const intervalMin = Duration.millis(10)
const intervalMax = Duration.minutes(1)

/** Options of `HeartbeatMembership`. `interval` and `deadAfter` should be equal on all members. */
export const HeartbeatOptions = Schema.Struct({
  /** Cluster this node belongs to; nodes of other clusters are refused. */
  cluster: ClusterName,
  /** This node's id. */
  self: NodeId,
  /** Where peers reach this node, told to them in every beat; without it they need it configured. */
  advertise: Schema.optionalKey(Address),
  /** The fixed list of members; this node may be in it. At most 128. */
  peers: Schema.Array(Schema.Struct({ id: NodeId, address: Schema.optionalKey(Address) })).check(
    Schema.isMaxLength(heartbeatPeersMax)
  ),
  /**
   * The members that take part in elections, the same list on every node. Default: all of them. Voters beat each other in every round. With more
   * than nine peers, name a few: the other members are then watched in a ring.
   */
  voters: Schema.optionalKey(Schema.Array(NodeId).check(Schema.isMinLength(1))),
  /** Names of the calls that any node of the cluster may make, such as one that asks to be listed. Default: none. */
  openCalls: Schema.optionalKey(Schema.Array(Schema.String)),
  ...beatTiming
}).check(
  Schema.makeFilter(timingProblem),
  Schema.makeFilter(({ peers, self, voters = [] }) => {
    const ids = peers.map(({ id }) => id)
    const twice = listedTwice(ids)
    if (twice !== undefined)
      return { path: ["peers"], issue: `peers: peer ${twice} is listed twice; each id belongs to one node` }
    const again = listedTwice(voters)
    if (again !== undefined)
      return {
        path: ["voters"],
        issue: `voters: voter ${again} is listed twice; each id belongs to one node`
      }
    const unlisted = voters.find((voter) => voter !== self && !ids.includes(voter))
    return unlisted === undefined
      ? undefined
      : { path: ["voters"], issue: `voters: ${unlisted} is not among the peers; list it there too` }
  })
)
/** Options of `HeartbeatMembership` after defaults. */
export type HeartbeatOptions = typeof HeartbeatOptions.Type
/** Options of `HeartbeatMembership` as written by the caller. */
export type HeartbeatOptionsInput = (typeof HeartbeatOptions)["~type.make.in"]

/** The options are unusable; nothing was started. */
export class HeartbeatOptionsInvalid extends Schema.TaggedError<HeartbeatOptionsInvalid>()(
  "HeartbeatOptionsInvalid",
  { detail: Schema.String }
) {
  override get message(): string {
    return `heartbeat options refused: ${this.detail}`
  }
}
