/** Storage of servers, accounts and streams that is used up, or soon will be. */
import { rule, type Rule } from "@coterie/election/rules"

import type { AccountReport } from "../../reports.ts"
import { type Asset, holdersOf, meanSizeOf } from "../assets.ts"
import type { NatsFacts, StreamAsset } from "../facts.ts"
import { namesOf, subjectOf } from "../words.ts"
import { perStream } from "./perStream.ts"

/** The share of a limit from which it counts as nearly reached. */
export const nearly = 0.9

const stores = [
  { used: "storage", reserved: "reserved_storage", max: "max_storage", type: "file" },
  { used: "memory", reserved: "reserved_memory", max: "max_memory", type: "memory" }
] as const

/** Streams with `max_bytes` may fill what they have reserved for good, and still take messages. */
const fillOf = (used: number, reserved: number, max: number, next: number) => {
  if (max <= 0 || used <= Math.min(reserved, max)) return undefined
  if (used + next > max) return "full"
  return used >= nearly * max ? "nearlyFull" : undefined
}

/** The file and the memory storage of each server. */
const serverStores = ({ system }: NatsFacts) =>
  (system?.jetStream ?? []).flatMap(({ data, server: { name } }) =>
    stores.map(({ type, ...keys }) => {
      const reserved = data[keys.reserved] ?? 0
      const max = data.config?.[keys.max] ?? 0
      const fill = fillOf(data[keys.used] ?? 0, reserved, max, 1)
      return { members: [name], subject: `${type} storage`, owner: name, type, fill, reserved, max }
    })
  )

/**
 * The own account's usage, or that of each of its tiers. A tier's limit is for each replica, and its usage counts them
 * all.
 */
export const tiersOf = ({
  limits
}: NatsFacts): ReadonlyArray<{ owner: string; replicas: number; usage: AccountReport }> => {
  const tiers = Object.entries(limits?.tiers ?? {})
  if (tiers.length === 0) return limits === undefined ? [] : [{ owner: "the account", replicas: 1, usage: limits }]
  return tiers.map(([tier, usage]) => ({
    owner: `the account's tier ${tier}`,
    replicas: Number(tier.slice(1)) || 1,
    usage
  }))
}

const accountStores = (facts: NatsFacts) =>
  tiersOf(facts).flatMap(({ replicas, owner, usage }) =>
    stores.map(({ type, ...keys }) => {
      const reserved = usage[keys.reserved] ?? 0
      const max = usage.limits?.[keys.max] ?? 0
      const fill =
        max > 0 ? fillOf(usage[keys.used] ?? 0, reserved * replicas, max * replicas, nextSize(facts, type)) : undefined
      return { members: [], subject: `${type} storage of ${owner}`, owner, type, fill, reserved, max }
    })
  )

/** The server refuses the message that would pass the account's limit, so the limit itself is never reached. */
const nextSize = ({ assets }: NatsFacts, type: string): number =>
  assets.reduce(
    (most, { name, stream }) =>
      stream?.config.name === name && stream.config.storage === type
        ? Math.max(most, meanSizeOf(stream) * stream.config.num_replicas)
        : most,
    1
  )

/** A full server fails no client while each of its streams has another leader, and a majority with room. */
const findFullServers = (facts: NatsFacts) => {
  const found = serverStores(facts).filter(({ fill }) => fill === "full")
  const full = new Set(found.map(({ owner }) => owner))
  const isStopped = (stream: Asset) =>
    stream.leader === undefined ||
    full.has(stream.leader) ||
    2 * holdersOf(stream).filter((name) => full.has(name)).length >= holdersOf(stream).length
  return found.map(({ members, owner, type }) => {
    const held = facts.assets.filter((asset) => asset.kind === "stream" && holdersOf(asset).includes(owner))
    const isSpared = held.length > 0 && !held.some(isStopped)
    return isSpared
      ? { members, type, isSpared, level: "problem" as const, impairs: "copy" as const }
      : { members, type, isSpared, isWaivable: true }
  })
}

const serverFull = rule({
  code: "nats.serverFull",
  level: "outage",
  explains: ["copy.cutOff", "copy.behind"],
  detect: findFullServers,
  summary: ({ isSpared, members, type }) =>
    `${namesOf(members)} has used all its ${type} storage, ${isSpared ? "so its replicas store no new messages" : "and refuses messages"}`,
  // A full follower applies no purge either.
  remedy: ({ isSpared, type }) =>
    `raise its max_${type}_store, which counts messages before compression, and restart it${isSpared ? "" : ", or purge messages that you can spare from a stream that still has a leader"}`,
  page: {
    meaning:
      "A server has used all its file or memory storage, and refuses messages. This is no outage while each of its streams has another leader, and a majority with room.",
    seen: "`JSZ` shows its usage and its limits, which needs the system account.",
    remedy:
      "Raise its `max_file_store` or `max_memory_store`, which count messages before compression, and restart it. A purge helps only on a stream that still has a leader, and a full follower does not apply it."
  }
})

const serverNearlyFull = rule({
  code: "nats.serverNearlyFull",
  level: "problem",
  detect: (facts: NatsFacts) => serverStores(facts).filter(({ fill }) => fill === "nearlyFull"),
  summary: ({ owner, type }) => `${owner} has used over 90 % of its ${type} storage`,
  remedy: ({ type }) => `raise its max_${type}_store, or purge messages that you can spare`,
  page: {
    meaning: "A server has used 90 % of its file or memory storage. At the limit, it refuses messages.",
    seen: "`JSZ` shows its usage and its limits, which needs the system account. Streams that stay within the `max_bytes` that they have reserved do not count.",
    remedy: "Raise its `max_file_store` or `max_memory_store`, or purge messages that you can spare."
  }
})

const raiseAccountLimit = "raise the account's limit, or delete what you can spare"
const accountPage = {
  seen: "`$JS.API.INFO` shows the usage and the limits of the account that Coterie logs in to, or of each of its tiers.",
  remedy: "Raise the account's limit, or delete what you can spare."
}

const accountFull = rule({
  code: "nats.accountFull",
  level: "outage",
  atStop: "safe",
  detect: (facts: NatsFacts) => accountStores(facts).filter(({ fill }) => fill === "full"),
  summary: ({ owner, type }) => `${owner} has used all its ${type} storage, so its streams refuse messages`,
  remedy: raiseAccountLimit,
  page: {
    meaning: "The account has no room for another message of the usual size, so its streams refuse messages.",
    ...accountPage
  }
})

const accountNearlyFull = rule({
  code: "nats.accountNearlyFull",
  level: "problem",
  detect: (facts: NatsFacts) => accountStores(facts).filter(({ fill }) => fill === "nearlyFull"),
  summary: ({ owner, type }) => `${owner} has used over 90 % of its ${type} storage`,
  remedy: raiseAccountLimit,
  page: {
    meaning: "The account has used 90 % of its file or memory storage. At the limit, its streams refuse messages.",
    ...accountPage
  }
})

const storageReserved = rule({
  code: "nats.storageReserved",
  level: "problem",
  detect: (facts: NatsFacts) =>
    [...serverStores(facts), ...accountStores(facts)]
      .filter(({ fill, max, reserved }) => fill === undefined && max > 0 && reserved >= nearly * max)
      .map(({ max, owner, reserved, type }) => ({
        members: [],
        subject: `${type} storage of ${owner}`,
        level: reserved < max ? ("note" as const) : ("problem" as const),
        isPastLimit: reserved > max
      })),
  summary: ({ level, subject }) =>
    level === "note"
      ? `streams have reserved over 90 % of the ${subject}, so a new one may find no room`
      : `streams have reserved all the ${subject}, so no new one with max_bytes finds room`,
  // Past the limit, a server also refuses to lower a reservation.
  remedy: ({ isPastLimit }) =>
    `raise the limit${isPastLimit ? "" : ", or lower their max_bytes, but not below what they hold"}`,
  page: {
    meaning:
      "A stream reserves its `max_bytes`, however little it holds. Once all the storage of a server or of the account is reserved, no new stream with `max_bytes` fits. From 90 % on, this is a note.",
    seen: "`JSZ` and `$JS.API.INFO` show the reservations.",
    remedy: "Raise the limit, or lower the streams' `max_bytes`, but not below what they hold."
  }
})

const streamFillOf = ({ stream }: StreamAsset) => {
  const { discard, max_bytes = -1, max_msgs = -1, sealed } = stream.config
  if (discard !== "new" || sealed === true) return undefined
  const { bytes = 0, messages = 0 } = stream.state
  const fills = [fillOf(messages, 0, max_msgs, 1), fillOf(bytes, 0, max_bytes, meanSizeOf(stream))]
  return fills.includes("full") ? "full" : fills.find((fill) => fill !== undefined)
}

const raiseStreamLimit =
  "raise max_msgs and max_bytes, or purge messages that you can spare; consuming frees room only with workqueue or interest retention"
const streamPage = {
  seen: "The stream's state is compared with its `max_msgs` and `max_bytes`.",
  remedy:
    "Raise these limits, or purge messages that you can spare. Consuming frees room only with workqueue or interest retention."
}

const streamFull = rule({
  code: "nats.streamFull",
  level: "outage",
  atStop: "tolerated",
  detect: (facts: NatsFacts) => perStream(facts, (asset) => streamFillOf(asset) === "full" && {}),
  summary: ({ names }) => `${subjectOf("stream", names)} full, and with discard: new every further message is refused`,
  remedy: raiseStreamLimit,
  page: { meaning: "A stream with `discard: new` is full, and refuses every further message.", ...streamPage }
})

const streamNearlyFull = rule({
  code: "nats.streamNearlyFull",
  level: "problem",
  atStop: "tolerated",
  detect: (facts: NatsFacts) => perStream(facts, (asset) => streamFillOf(asset) === "nearlyFull" && {}),
  summary: ({ names }) =>
    `${subjectOf("stream", names)} over 90 % full, and with discard: new messages will be refused`,
  remedy: raiseStreamLimit,
  page: {
    meaning: "A stream with `discard: new` is 90 % full. At its limit, it refuses messages.",
    ...streamPage
  }
})

export const spaceRules: ReadonlyArray<Rule<NatsFacts>> = [
  serverFull,
  serverNearlyFull,
  accountFull,
  accountNearlyFull,
  storageReserved,
  streamFull,
  streamNearlyFull
]
