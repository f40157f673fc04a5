/** Limits of servers, accounts and streams that refuse writes, or soon will. */
import type { Finding } from "../../../EngineReading.ts"
import type { AccountReport, JetStreamReport, ServerReport, Stream } from "../reports.ts"
import { type Asset, holdersOf } from "./assets.ts"
import type { Look } from "./Look.ts"
import { isFull } from "./servers.ts"
import { millisOf, perStream, type StreamFault } from "./streamFindings.ts"

/** The share of a limit from which it counts as nearly reached. */
const nearly = 0.9

/** A certificate that expires within this time should have been renewed. */
const expiryMillis = 7 * 24 * 3600 * 1000

const stores = [
  { used: "storage", reserved: "reserved_storage", max: "max_storage", noun: "file storage", type: "file" },
  { used: "memory", reserved: "reserved_memory", max: "max_memory", noun: "memory storage", type: "memory" }
] as const

/** The findings about limits. */
export const limitFindings = (survey: Look, assets: ReadonlyArray<Asset>): ReadonlyArray<Finding> => [
  ...sparingFollowers((survey.system?.jetStream ?? []).flatMap(serverStorage), assets),
  ...(survey.limits === undefined ? [] : accountLimits(survey.limits, assets)),
  ...perStream(assets, streamLimit),
  ...perStream(assets, consumerLimit(survey)),
  ...connectionLimits(survey),
  ...(survey.system?.servers ?? []).flatMap(certificate)
]

/** Streams with `max_bytes` may fill what they have reserved for good, and still take messages. */
const fill = (
  used: number,
  reserved: number,
  max: number,
  next: number
): "full" | "nearlyFull" | undefined => {
  if (max <= 0 || used <= Math.min(reserved, max)) return undefined
  if (used + next > max) return "full"
  return used >= nearly * max ? "nearlyFull" : undefined
}

const serverStorage = ({ data, server: { name } }: JetStreamReport): ReadonlyArray<Finding> =>
  stores.flatMap(({ max, noun, reserved, type, used }): ReadonlyArray<Finding> => {
    const state = fill(data[used] ?? 0, data[reserved] ?? 0, data.config?.[max] ?? 0, 1)
    const about = {
      members: [name],
      remedy: `raise its max_${type}_store, or purge messages that you can spare`
    }
    if (state === undefined) return reservation(name, noun, data[reserved], data.config?.[max])
    return state === "full"
      ? [
          {
            ...about,
            code: "nats.serverFull",
            level: "outage",
            summary: `${name} has used all its ${noun}, and refuses messages`,
            remedy: `raise its max_${type}_store, which counts messages before compression, and restart it, or purge messages that you can spare from a stream that still has a leader`
          }
        ]
      : [
          {
            ...about,
            code: "nats.serverNearlyFull",
            level: "problem",
            summary: `${name} has used over 90 % of its ${noun}`
          }
        ]
  })

/** A full server fails no client while each of its streams has another leader, and a majority with room. It applies no purge either. */
const sparingFollowers = (
  findings: ReadonlyArray<Finding>,
  assets: ReadonlyArray<Asset>
): ReadonlyArray<Finding> => {
  const full = new Set(findings.flatMap(({ code, members }) => (code === "nats.serverFull" ? members : [])))
  const isStopped = (stream: Asset) =>
    stream.leader === undefined ||
    full.has(stream.leader) ||
    2 * holdersOf(stream).filter((name) => full.has(name)).length >= holdersOf(stream).length
  return findings.map((finding) => {
    const {
      code,
      members: [name = ""],
      remedy,
      summary
    } = finding
    if (code !== "nats.serverFull") return finding
    const held = assets.filter((asset) => asset.kind === "stream" && holdersOf(asset).includes(name))
    return held.length === 0 || held.some(isStopped)
      ? finding
      : {
          ...finding,
          level: "problem",
          impairs: "copy",
          summary: summary.replace("and refuses messages", "so its copies store no new messages"),
          remedy: remedy?.replace(/, or purge.*/, "")
        }
  })
}

/** A stream reserves its `max_bytes`, however little it holds. */
const reservation = (subject: string, noun: string, reserved = 0, max = 0): ReadonlyArray<Finding> =>
  max <= 0 || reserved < nearly * max
    ? []
    : [
        {
          code: "nats.storageReserved",
          level: reserved >= max ? "problem" : "note",
          members: [],
          summary:
            reserved >= max
              ? `streams have reserved all the ${noun} of ${subject}, so no new stream with max_bytes finds room there`
              : `streams have reserved over 90 % of the ${noun} of ${subject}, so a new one with max_bytes may find no room`,
          // Past the limit, a server also refuses to lower a reservation.
          remedy: `raise the limit${reserved > max ? "" : ", or lower their max_bytes, but not below what they hold"}`
        }
      ]

const meanSize = ({ state: { bytes = 0, messages = 0 } }: Stream): number =>
  messages === 0 ? 0 : bytes / messages

const accountLimits = (report: AccountReport, assets: ReadonlyArray<Asset>): ReadonlyArray<Finding> => {
  const tiers = Object.entries(report.tiers ?? {})
  const own = assets.flatMap(({ name, stream }) => (stream?.config.name === name ? [stream] : []))
  return tiers.length === 0
    ? tierLimits("", report, own)
    : tiers.flatMap(([tier, usage]) => tierLimits(tier, usage, own))
}

const tierLimits = (
  tier: string,
  usage: AccountReport,
  streams: ReadonlyArray<Stream>
): ReadonlyArray<Finding> => {
  const subject = tier === "" ? "the account" : `the account's tier ${tier}`
  const finding = (code: string, level: Finding["level"], predicate: string): ReadonlyArray<Finding> => [
    {
      code,
      level,
      members: [],
      summary: `${subject} ${predicate}`,
      remedy: "raise the account's limit, or delete what you can spare"
    }
  ]
  // A tier's limit is for each replica, and its usage counts them all.
  const copies = Number(tier.slice(1)) || 1
  const found = stores.flatMap(({ max, noun, reserved, type, used }) => {
    // The server refuses the message that would pass the limit, so the limit itself is never reached.
    const next = streams
      .filter(({ config }) => config.storage === type)
      .reduce((most, stream) => Math.max(most, meanSize(stream) * stream.config.num_replicas), 1)
    const state = fill(
      usage[used] ?? 0,
      (usage[reserved] ?? 0) * copies,
      (usage.limits?.[max] ?? 0) * copies,
      next
    )
    if (state === "full")
      return finding("nats.accountFull", "outage", `has used all its ${noun}, so its streams refuse messages`)
    return state === undefined
      ? reservation(subject, noun, usage[reserved], usage.limits?.[max])
      : finding("nats.accountNearlyFull", "problem", `has used over 90 % of its ${noun}`)
  })
  const maxStreams = usage.limits?.max_streams ?? 0
  return maxStreams <= 0 || (usage.streams ?? 0) < maxStreams
    ? found
    : [
        ...found,
        ...finding(
          "nats.streamLimit",
          "problem",
          `has reached its limit of ${maxStreams} streams, so new ones are refused`
        )
      ]
}

const streamLimit = (stream: Stream) => {
  const { discard, max_bytes = -1, max_msgs = -1, sealed } = stream.config
  const { bytes = 0, messages = 0 } = stream.state
  if (sealed === true)
    return {
      code: "nats.streamSealed",
      level: "note",
      predicate: "sealed, so every message is refused"
    } as const
  if (discard !== "new") return undefined
  const states = new Set([fill(messages, 0, max_msgs, 1), fill(bytes, 0, max_bytes, meanSize(stream))])
  const remedy =
    "raise max_msgs and max_bytes, or purge messages that you can spare; consuming frees room only with workqueue or interest retention"
  if (states.has("full"))
    return {
      code: "nats.streamFull",
      level: "outage",
      predicate: "full, and with discard: new every further message is refused",
      remedy
    } as const
  return states.has("nearlyFull")
    ? ({
        code: "nats.streamNearlyFull",
        level: "problem",
        predicate: "over 90 % full, and with discard: new messages will be refused",
        remedy
      } as const)
    : undefined
}

/** The account's limit is for each of its streams. A limit of one is a way to keep a second reader out. */
const consumerLimit =
  ({ limits }: Look) =>
  ({ config, state }: Stream, { name }: Asset): StreamFault | undefined => {
    const ofAccount =
      name === config.name ? (limits?.tiers?.[`R${config.num_replicas}`] ?? limits) : undefined
    const max = Math.min(
      ...[config.max_consumers ?? 0, ofAccount?.limits?.max_consumers ?? 0].filter((one) => one > 0)
    )
    if ((state.consumer_count ?? 0) < max) return undefined
    return {
      code: "nats.consumerLimit",
      level: max === 1 ? "note" : "problem",
      predicate: `at the limit of ${max} for consumers, so new ones are refused`,
      remedy: `raise max_consumers of the ${max === config.max_consumers ? "stream" : "account"}, or delete consumers that are not used`
    }
  }

const connectionLimits = ({ contacts, system }: Look): ReadonlyArray<Finding> => {
  const shares = new Map([
    ...(system?.servers ?? []).map(
      ({ data: { connections = 0, max_connections = 0 }, server }) =>
        [server.name, max_connections > 0 ? connections / max_connections : 0] as const
    ),
    ...contacts.filter(isFull).map(({ address, info }) => [info?.server_name ?? address, 1] as const)
  ])
  return [...shares]
    .filter(([, share]) => share >= nearly)
    .map(([name, share]) => ({
      code: "nats.connectionLimit",
      level: "problem",
      members: [name],
      summary:
        share >= 1
          ? `${name} has reached max_connections, and refuses new clients`
          : `${name} has over 90 % of its max_connections`,
      remedy: "find the clients that open so many, or raise the limit"
    }))
}

/** Both times are the server's own. */
const certificate = ({ data, server: { name, time = "" } }: ServerReport): ReadonlyArray<Finding> => {
  const expiry = data.tls_cert_not_after ?? ""
  if (!(millisOf(expiry) - millisOf(time) < expiryMillis)) return []
  const summary = `the certificate of ${name} ${millisOf(expiry) < millisOf(time) ? "expired at" : "is valid only until"} ${expiry}`
  return [
    {
      code: "nats.certificateExpires",
      level: "problem",
      members: [name],
      summary,
      remedy: "renew it, and reload the server"
    }
  ]
}
