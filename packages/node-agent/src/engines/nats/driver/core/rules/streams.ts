/** What is wrong with single streams, apart from their limits and from the messages in their replicas. */
import { type Detection, rule, type Rule } from "@coterie/election/rules"

import type { Stream } from "../../reports.ts"
import { type Asset, holdersOf } from "../assets.ts"
import type { NatsFacts, StreamAsset } from "../facts.ts"
import { graceMillis, isIdle, isSettled, leadersTime, millisOf } from "../times.ts"
import { namesOf, subjectOf } from "../words.ts"
import { perStream } from "./perStream.ts"

const noStreams = rule({
  code: "nats.noStreams",
  level: "note",
  detect: ({ assets, streams, system }: NatsFacts) =>
    system !== undefined &&
    "found" in streams &&
    streams.silent.length + Object.keys(streams.unsupported).length === 0 &&
    !assets.some(({ kind }) => kind === "stream")
      ? [{ members: [] }]
      : [],
  summary: () => "no account has a stream",
  remedy:
    "if there were some, copy each store_dir before any restart, and check whether it, an account's name or system_account has changed",
  page: {
    meaning: "No account has a stream. A new cluster looks the same as one that no longer finds its data.",
    seen: "No server reports a stream in `JSZ`, which needs the system account.",
    remedy:
      "If there were streams, copy each `store_dir` before any restart. Then check whether that directory, an account's name or `system_account` has changed, and undo the change."
  }
})

const streamSealed = rule({
  code: "nats.streamSealed",
  level: "note",
  detect: (facts: NatsFacts) => perStream(facts, ({ stream }) => stream.config.sealed === true && {}),
  summary: ({ names }) => `${subjectOf("stream", names)} sealed, so every message is refused`,
  page: {
    meaning: "A stream is sealed. It keeps its messages, and refuses new ones.",
    seen: "Its configuration says so.",
    remedy: "Nothing, if that is intended. A seal cannot be undone, so publish to another stream."
  }
})

/** The servers that each take themselves for the stream's only one. */
const loners = ({ replicas = [] }: Asset): ReadonlyArray<string> =>
  replicas.flatMap(({ held: { cluster, config }, server }) =>
    config.num_replicas > 1 && cluster?.leader === server.name && (cluster.replicas ?? []).length === 0
      ? [server.name]
      : []
  )

const noRaftGroup = rule({
  code: "nats.noRaftGroup",
  level: "outage",
  isWaivable: true,
  detect: (facts: NatsFacts) => perStream(facts, (asset) => loners(asset).length > 1 && { members: loners(asset) }),
  summary: ({ members, names }) =>
    `${subjectOf("stream", names)} loaded without a Raft group on ${namesOf(members)}, so messages are refused`,
  remedy: "restart these servers, and keep their data",
  page: {
    meaning:
      "The replicas of a stream have no Raft group, so it refuses messages. That happens after JetStream was turned off and on again for the account.",
    seen: "In `JSZ`, each replica calls itself the leader and lists no others. That needs the system account.",
    remedy: "Restart these servers, and keep their data."
  }
})

const tooFewReplicas = rule({
  code: "nats.tooFewReplicas",
  level: "problem",
  detect: (facts: NatsFacts) =>
    perStream(facts, (asset) => {
      const { cluster, config } = asset.stream
      const isShort = holdersOf(asset).length < config.num_replicas
      return isShort && loners(asset).length <= 1 && cluster?.desired === undefined && { wanted: config.num_replicas }
    }),
  summary: ({ names, wanted }) => `${subjectOf("stream", names)} on fewer than the configured ${wanted} servers`,
  remedy: "add a server that fits the placement, or lower the number of replicas",
  page: {
    meaning: "A stream has fewer replicas than it is configured to have, as after a server was removed.",
    seen: "Its leader lists fewer replicas than `num_replicas`, and the stream is not moving.",
    remedy: "Add a server that fits the stream's placement, or lower its number of replicas."
  }
})

/** An origin sends a heartbeat every second. */
const inactiveMillisMax = 8000

interface SourceFault extends Partial<Detection> {
  readonly origin: string
  readonly state: "ahead" | "unreachable" | "unreachableExternal"
  readonly error?: string | undefined
}

const sourcesOf = ({ mirror, sources }: Stream) => [mirror, ...(sources ?? [])].flatMap((source) => source ?? [])

const unreachableSource = (asset: StreamAsset): SourceFault | undefined => {
  const { cluster, created } = asset.stream
  const broken = sourcesOf(asset.stream).find(
    ({ active = 0, error }) => error !== undefined || active < 0 || active > inactiveMillisMax * 1e6
  )
  if (broken === undefined) return undefined
  const { active = 0, error, external, name } = broken
  const isNew = error === undefined && active < 0 && !isSettled(cluster?.leader_since ?? created, leadersTime(asset))
  return {
    origin: name,
    state: external === undefined ? "unreachable" : "unreachableExternal",
    error: error?.description,
    lasts: isNew ? graceMillis : 0
  }
}

/** After its origin was recreated, a mirror or source waits for the old sequence number, and reports no lag. */
const rewoundSource = ({ name, stream }: StreamAsset, { ledStreams }: NatsFacts): SourceFault | undefined => {
  const { config, created, state } = stream
  const all = sourcesOf(stream)
  // With nothing else to feed it, it cannot have more messages than its origin ever had.
  const isOnlyFed = all.length === 1 && (config.subjects ?? []).length === 0
  const rewound = all.find(({ external, name: from, seq }) => {
    const origin = ledStreams.get(name.slice(0, -config.name.length) + from)
    if (external !== undefined || origin === undefined) return false
    const remade = millisOf(origin.stream.created)
    const copiedAt = millisOf(state.last_ts)
    // The two answered at different moments, so one of them must have stood still.
    if (!isIdle(origin) && !(copiedAt < remade)) return false
    // A stream that has copied from the new origin too has more messages than that, and misses none.
    const hasResumed = millisOf(created) < remade && remade < copiedAt
    return (seq ?? (isOnlyFed && !hasResumed ? state.last_seq : 0)) > origin.stream.state.last_seq
  })
  return rewound && { origin: rewound.name, state: "ahead" }
}

const sourceBroken = rule({
  code: "nats.sourceBroken",
  level: "problem",
  detect: (facts: NatsFacts) => perStream(facts, (asset) => rewoundSource(asset, facts) ?? unreachableSource(asset)),
  summary: ({ error, names, origin, state }) =>
    state === "ahead"
      ? `${subjectOf("stream", names)} ahead of the source ${origin}, so its new messages may be skipped`
      : `${subjectOf("stream", names)} not receiving from ${origin}${error === undefined ? "" : ` (${error})`}`,
  remedy: ({ origin, state }) =>
    ({
      ahead: `${origin} has lost messages or was recreated; save the copied messages and recreate their stream, or recreate ${origin} with a first_seq above what was copied`,
      unreachable: `check that ${origin} exists and has a leader`,
      unreachableExternal: `check that ${origin} exists, and the way to it: the API prefix or domain, the exports and imports, and the leaf node connection`
    })[state],
  page: {
    meaning:
      "A mirror or source receives nothing from its origin. Or it is ahead of an origin that has lost messages or was recreated, and skips the new ones.",
    seen: "The stream reports an error or no contact for 8 s, or has copied more than the origin's last sequence. A new leader that has not yet reached the origin is only a note.",
    remedy:
      "Check that the origin exists and has a leader. For an origin in another account or domain, also check the API prefix, the exports and imports, and the leaf node connection. If the stream is ahead of its origin, recreate one of the two."
  }
})

export const streamRules: ReadonlyArray<Rule<NatsFacts>> = [
  noStreams,
  streamSealed,
  noRaftGroup,
  tooFewReplicas,
  sourceBroken
]
