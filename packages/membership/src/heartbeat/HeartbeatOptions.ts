/** The options of `HeartbeatMembership`: who the members are, and the timing of their heartbeats. */
import { Duration, Schema } from "effect"

import { heartbeatPeersMax } from "../members/core/clusterLimits.ts"
import { NodeId } from "../Membership.ts"
import { duration, wrongOption } from "../platform/options.ts"
import { Address, ClusterName } from "./HeartbeatMessage.ts"

/** How often heartbeats are sent, and when an unreachable peer counts as dead. Every kind of heartbeats has these. */
export const beatTiming = {
  /** The time between two rounds of heartbeats, and the timeout of each heartbeat: 10 ms to 1 min. Default 1 s. */
  interval: duration("1 second"),
  /** How long a peer may be unreachable before it counts as dead. It must be longer than `interval`. Default 4 s. */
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
        "every peer would be dead between two heartbeats"
      )
}

/** An id that is listed more than once, if any. */
export const listedTwice = (ids: ReadonlyArray<NodeId>): NodeId | undefined =>
  ids.find((id, index) => ids.indexOf(id) !== index)

const intervalMin = Duration.millis(10)
const intervalMax = Duration.minutes(1)

/** Options of `HeartbeatMembership`. Give all members the same `interval` and `deadAfter`. */
export const HeartbeatOptions = Schema.Struct({
  /** The name of the cluster. Nodes of other clusters are refused. */
  cluster: ClusterName,
  /** The id of this node: 1 to 128 printable ASCII characters. */
  self: NodeId,
  /** The address of this node, which the peers learn from its heartbeats. Without it, they need the address in `peers`. */
  advertise: Schema.optionalKey(Address),
  /** Up to 128 members, each as `{ id, address? }`. This node may be among them. */
  peers: Schema.Array(Schema.Struct({ id: NodeId, address: Schema.optionalKey(Address) })).check(
    Schema.isMaxLength(heartbeatPeersMax)
  ),
  /**
   * The members that take part in elections, the same list on every node. With more than nine peers, name a few to
   * limit the traffic. Default: all members.
   */
  voters: Schema.optionalKey(Schema.Array(NodeId).check(Schema.isMinLength(1))),
  /** The names of calls that nodes outside `peers` may make too, for example to ask to be listed. Default: none. */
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

/** The options of `HeartbeatMembership` are invalid; nothing was started. */
export class HeartbeatOptionsInvalid extends Schema.TaggedError<HeartbeatOptionsInvalid>()("HeartbeatOptionsInvalid", {
  detail: Schema.String
}) {
  override get message(): string {
    return `heartbeat options refused: ${this.detail}`
  }
}
