/** The options of `SwimMembership`: who this node is, whom it trusts, and the timing of the protocol. */
import { Schema } from "effect"

import { ClusterName } from "../heartbeat/HeartbeatMessage.ts"
import { seedsMax } from "../members/core/clusterLimits.ts"
import { Metadata, NodeId } from "../Membership.ts"
import { optionProblems, type SwimOptions as SwimSettings, swimProfiles } from "./core/options.ts"

const Count = Schema.Finite.check(Schema.isInt(), Schema.isGreaterThanOrEqualTo(0))
const Millis = Schema.Finite.check(Schema.isGreaterThanOrEqualTo(0))
const Factor = Schema.Finite.check(Schema.isGreaterThanOrEqualTo(0))

/** Overrides single settings of the profile. `SwimSettings` describes them. */
const Settings = Schema.Struct({
  probeIntervalMillis: Schema.optionalKey(Millis),
  probeTimeoutMillis: Schema.optionalKey(Millis),
  helpers: Schema.optionalKey(Count.check(Schema.isLessThanOrEqualTo(16))),
  suspicionMult: Schema.optionalKey(Factor),
  suspicionMaxMult: Schema.optionalKey(Factor),
  confirmations: Schema.optionalKey(Count),
  awarenessMax: Schema.optionalKey(Count),
  retransmitMult: Schema.optionalKey(Factor),
  gossipIntervalMillis: Schema.optionalKey(Millis),
  gossipFanout: Schema.optionalKey(Count),
  gossipToTheDeadMillis: Schema.optionalKey(Millis),
  pushPullIntervalMillis: Schema.optionalKey(Millis),
  streamTimeoutMillis: Schema.optionalKey(Millis),
  streamPings: Schema.optionalKey(Schema.Boolean),
  packetBytesMax: Schema.optionalKey(Count),
  membersMax: Schema.optionalKey(Count),
  ghostsMax: Schema.optionalKey(Count),
  tombstonesMax: Schema.optionalKey(Count),
  tombstoneTtlMillis: Schema.optionalKey(Millis),
  userEventsMax: Schema.optionalKey(Count),
  userEventBytesMax: Schema.optionalKey(Count),
  pingReqsPerSecond: Schema.optionalKey(Count),
  healIntervalMillis: Schema.optionalKey(Millis),
  seedIntervalMillis: Schema.optionalKey(Millis),
  leaveTimeoutMillis: Schema.optionalKey(Millis),
  leavePropagateMillis: Schema.optionalKey(Millis),
  isolation: Schema.optionalKey(Schema.Boolean),
  onConflict: Schema.optionalKey(Schema.Literals(["shutdown", "takeover", "observe"]))
}) satisfies Schema.Codec<Partial<SwimSettings>>

/** Options of `SwimMembership`. Give all members the same `cluster`, keys and timing. */
export const SwimOptions = Schema.Struct({
  /** The name of the cluster. Nodes of other clusters are refused. */
  cluster: ClusterName,
  /** The id of this node: 1 to 128 printable ASCII characters. */
  self: NodeId,
  /**
   * 1 to 16 keys, each a `Redacted` of 32 random bytes in base64. The node encrypts with the first key, and decrypts
   * with any of them. Required, unless you set `currentKey` or `plaintext`.
   */
  keys: Schema.optionalKey(Schema.NonEmptyArray(Schema.Redacted(Schema.String))),
  /**
   * Instead of `keys`: returns the current key of 32 bytes, or `undefined` for plaintext. It is called for every frame,
   * so return the same array until the key changes.
   */
  currentKey: Schema.optionalKey(
    Schema.declare((input): input is () => Uint8Array | undefined => typeof input === "function", {
      expected: "a function"
    })
  ),
  /** `aes` encrypts. `hmac` authenticates the sender, but leaves the content readable. Default `aes`. */
  sealing: Schema.optionalKey(Schema.Literals(["aes", "hmac"])),
  /** Instead of `keys`: trusts anyone who reaches the port. */
  plaintext: Schema.optionalKey(Schema.Boolean),
  /**
   * Up to 16 addresses through which this node joins: `10.0.0.7:7946`, `node.example:7946` or
   * `srv:_coterie._udp.example`. Names are resolved again at each attempt, and their addresses are tried until one
   * answers.
   */
  seeds: Schema.optionalKey(Schema.Array(Schema.NonEmptyString).check(Schema.isMaxLength(seedsMax))),
  /** The first labels of this node, at most 32. */
  metadata: Schema.optionalKey(Metadata),
  /**
   * The timing for a kind of network. `local` is for one machine. `fast` detects deaths sooner, with more packets and
   * more false alarms. Default `lan`.
   */
  profile: Schema.optionalKey(Schema.Literals(["lan", "wan", "local", "fast"])),
  /**
   * Overrides single values of the profile, such as `{ probeIntervalMillis: 500 }`. The type `SwimSettings` describes
   * them.
   */
  settings: Schema.optionalKey(Settings),
  /**
   * A file that counts the starts of this node, so that a restart counts as newer even if the wall clock went back.
   * Without it, the node relies on the clock and on the other members.
   */
  generationFile: Schema.optionalKey(Schema.NonEmptyString)
}).check(
  Schema.makeFilter(({ currentKey, keys, plaintext }) => {
    const isPlain = plaintext === true
    if (currentKey !== undefined)
      return keys === undefined && !isPlain ? undefined : "currentKey excludes keys and `plaintext: true`"
    if (keys === undefined && !isPlain) {
      return "keys are needed; `plaintext: true` trusts anyone who can reach the port"
    }
    return keys !== undefined && isPlain ? "keys and `plaintext: true` exclude each other" : undefined
  }),
  Schema.makeFilter((options) => {
    const problems = optionProblems(settingsOf(options))
    return problems.length === 0 ? undefined : problems.join("; ")
  })
)
/** Options of `SwimMembership` after checks. */
export type SwimOptions = typeof SwimOptions.Type
/** Options of `SwimMembership` as written by the caller. */
export type SwimOptionsInput = (typeof SwimOptions)["~type.make.in"]

/** The options of `SwimMembership` are invalid; nothing was started. */
export class SwimOptionsInvalid extends Schema.TaggedError<SwimOptionsInvalid>()("SwimOptionsInvalid", {
  detail: Schema.String
}) {
  override get message(): string {
    return `SWIM options refused: ${this.detail}`
  }
}

/** All settings of the protocol: the profile's, and those that differ. */
export const settingsOf = ({
  profile,
  settings
}: {
  readonly profile?: keyof typeof swimProfiles
  readonly settings?: Partial<SwimSettings>
}): SwimSettings => ({ ...swimProfiles[profile ?? "lan"], ...settings })
