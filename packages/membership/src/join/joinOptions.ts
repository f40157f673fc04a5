/** The options of `joinCluster`, and the layer that they describe. */
import { Effect, Layer, Predicate, Redacted, Schema } from "effect"

import { ClusterName } from "../heartbeat/HeartbeatMessage.ts"
import { seedsMax } from "../members/core/clusterLimits.ts"
import { Metadata, NodeId } from "../Membership.ts"
import { checkOptions, OptionInvalid } from "../platform/options.ts"
import { checkLogger, layerLogger, type LoggerOption } from "../platform/programLogger.ts"
import { SwimOptions } from "../swim/SwimOptions.ts"
import { SwimMembership } from "../SwimMembership.ts"
import { isSeed, seedForms } from "../transport/seedNames.ts"
import { UdpTransport } from "../transport/udp.ts"

/** Options of `joinCluster`. Give all members the same `cluster`, `keys` and `profile`. */
export interface JoinClusterOptions {
  /** The name of the cluster. Members refuse a process that gives another name. */
  readonly cluster: string
  /** The id of this member: 1 to 128 printable ASCII characters, unique in the cluster. */
  readonly self: string
  /**
   * 1 to 16 keys, each of 32 random bytes in base64: `openssl rand -base64 32`. This member encrypts with the first
   * key, and decrypts with any of them. Required, unless you set `plaintext`.
   */
  readonly keys?: ReadonlyArray<string> | undefined
  /** Instead of `keys`: trusts anyone who reaches the port. */
  readonly plaintext?: boolean | undefined
  /**
   * Up to 16 members to join through: `10.0.0.7:7946`, `node.example:7946` or `srv:_coterie._udp.example`. The list may
   * include this member.
   */
  readonly seeds?: ReadonlyArray<string> | undefined
  /**
   * The IP address to listen on, or `localhost`. `0.0.0.0` and `::` need `advertise`. Default `127.0.0.1`, which other
   * machines cannot reach.
   */
  readonly host?: string | undefined
  /** The port for both UDP and TCP; 0 takes a free port. Default 7946. */
  readonly port?: number | undefined
  /** The address at which the others reach this member, as behind NAT: `203.0.113.7:7946`. */
  readonly advertise?: string | undefined
  /** Up to 32 labels that all members see, each of at most 256 characters. */
  readonly labels?: Readonly<Record<string, string>> | undefined
  /**
   * The timing for a kind of network. `local` is for one machine. `fast` detects deaths sooner, with more false alarms.
   * Default `lan`.
   */
  readonly profile?: "lan" | "wan" | "local" | "fast" | undefined
  /**
   * pino, a `Logger` of NestJS, or any object with `info`, `warn` and `error` that take `(fields, message)`. By
   * default, only errors and malformed seeds are printed.
   */
  readonly logger?: LoggerOption["logger"]
}

const of = "joinCluster"

const Options = Schema.Struct({
  cluster: ClusterName,
  self: NodeId,
  // Checked apart, so that no message quotes a key.
  keys: Schema.optionalKey(Schema.Unknown),
  plaintext: SwimOptions.fields.plaintext,
  seeds: Schema.optionalKey(Schema.Array(Schema.String).check(Schema.isMaxLength(seedsMax))),
  host: Schema.optionalKey(Schema.NonEmptyString),
  port: Schema.optionalKey(Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 65_535 }))),
  advertise: Schema.optionalKey(Schema.NonEmptyString),
  labels: Schema.optionalKey(Metadata),
  profile: SwimOptions.fields.profile,
  logger: Schema.optionalKey(Schema.Unknown)
})

/** A key that was read from a file ends with a newline. */
const redactKey = (key: string) => Redacted.make(key.trim())

const redactKeys = (keys: unknown) => {
  if (keys === undefined) return {}
  const [first, ...rest] = Array.isArray(keys) && keys.every(Predicate.isString) ? keys : []
  if (first !== undefined) return { keys: [redactKey(first), ...rest.map(redactKey)] as const }
  const detail = "keys must be an array of strings, each of 32 random bytes in base64: openssl rand -base64 32"
  throw new OptionInvalid({ of, option: "keys", detail })
}

/**
 * Leaves out malformed seeds with a warning, so that one typing error does not stop every member. Fails if no seed
 * remains.
 */
const usableSeeds = Effect.fnUntraced(function* (seeds: ReadonlyArray<string>) {
  const usable = seeds.filter(isSeed)
  for (const seed of seeds.filter((one) => !isSeed(one))) {
    const detail = `the seed ${JSON.stringify(seed)} is malformed; write each seed as ${seedForms}`
    if (usable.length === 0) return yield* new OptionInvalid({ of, option: "seeds", detail })
    yield* Effect.logWarning(detail)
  }
  return usable
})

/** The layer for SWIM over UDP with these options, and the seeds that it uses. Rejects with `OptionInvalid`. */
export const readOptions = async (options: JoinClusterOptions) => {
  const { advertise, host, keys, labels, logger, port, ...swim } = await Effect.runPromise(
    checkOptions(of, Options, options)
  )
  checkLogger(of, logger)
  const seeds = await Effect.runPromise(Effect.provide(usableSeeds(swim.seeds ?? []), layerLogger(options.logger)))
  const layer = Layer.provideMerge(
    SwimMembership.layer({ ...swim, ...redactKeys(keys), seeds, metadata: labels ?? {} }),
    UdpTransport.layer({ advertise, host, port })
  )
  return { layer, seeds }
}
