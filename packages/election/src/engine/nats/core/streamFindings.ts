/** What is wrong with single streams, apart from their limits and from what the state of their copies shows. */
import type { Finding } from "../../../EngineReading.ts"
import type { Stream } from "../reports.ts"
import { type Asset, holdersOf, isHeard } from "./assets.ts"

/** What is wrong with one stream: `predicate` follows "stream ORDERS is" and "streams A and B are". */
export interface StreamFault extends Omit<Finding, "members" | "summary"> {
  readonly predicate: string
  readonly members?: ReadonlyArray<string>
}

/** A state that passes by itself has passed within this time. */
export const graceMillis = 30_000

/** A copy has had time to store a message of this age. */
const settledMillis = 10_000

/** The findings about streams. `later` is from a second survey, and only confirms that copies differ. */
export const streamFindings = (
  assets: ReadonlyArray<Asset>,
  later: ReadonlyArray<Asset>
): ReadonlyArray<Finding> =>
  [tooFewReplicas, lostMessages, brokenSource, rewoundOrigin(assets), differingCopy(later)].flatMap((rule) =>
    perStream(assets, rule)
  )

/** Applies a rule to each stream that has a leader, and gives streams with the same fault one finding. */
export const perStream = (
  assets: ReadonlyArray<Asset>,
  rule: (stream: Stream, asset: Asset) => StreamFault | undefined
): ReadonlyArray<Finding> => {
  const found = assets.flatMap((asset) => {
    const fault =
      asset.stream === undefined || asset.leader === undefined ? undefined : rule(asset.stream, asset)
    return fault === undefined ? [] : [{ fault, name: asset.name }]
  })
  return [...Map.groupBy(found, ({ fault }) => fault.predicate).values()].flatMap(([first, ...others]) => {
    if (first === undefined) return []
    const { predicate, ...finding } = first.fault
    const names = [first, ...others].map(({ name }) => name)
    return [{ members: [], ...finding, summary: `${subjectOf("stream", names)} ${predicate}` }]
  })
}

/** Such as "stream A is", or "streams A, B, C and 12 more are". */
export const subjectOf = (kind: string, names: ReadonlyArray<string>): string => {
  const sorted = names.toSorted()
  if (sorted.length === 1) return `${kind} ${sorted[0]} is`
  const last = sorted.length > 4 ? `${sorted.length - 3} more` : sorted.at(-1)
  return `${kind}s ${sorted.slice(0, Math.min(3, sorted.length - 1)).join(", ")} and ${last} are`
}

/** Whether the stream has taken no message for a while, by its leader's clock. Only then can answers of different moments be compared. */
export const isIdle = ({ copies = [], leader, stream }: Asset): boolean => {
  const now = copies.find(({ server }) => server.name === leader)?.server.time ?? stream?.ts ?? ""
  return millisOf(now) - millisOf(stream?.state.last_ts ?? "") > settledMillis
}

/** A time that a server wrote, in ms; NaN if it is none. */
export const millisOf = (time: string): number =>
  // oxlint-disable-next-line no-restricted-globals -- It parses a text, and reads no clock.
  Date.parse(time)

const tooFewReplicas = ({ cluster, config }: Stream, asset: Asset): StreamFault | undefined =>
  holdersOf(asset).length >= config.num_replicas || cluster?.desired !== undefined
    ? undefined
    : {
        code: "nats.tooFewReplicas",
        level: "problem",
        predicate: `on fewer than the configured ${config.num_replicas} servers`,
        remedy: "add a server that fits the placement, or lower the number of replicas"
      }

const lostMessages = ({ state }: Stream, { copies = [], leader = "" }: Asset): StreamFault | undefined => {
  const members = [
    { name: leader, state },
    ...copies.map(({ held, server }) => ({ name: server.name, state: held.state }))
  ]
    .filter((copy) => (copy.state.lost?.msgs ?? []).length > 0)
    .map(({ name }) => name)
  const [name] = members
  return name === undefined
    ? undefined
    : {
        code: "nats.lostMessages",
        level: "problem",
        members: [name],
        predicate: `missing messages on ${name}, which found its files damaged`,
        remedy: "check that disk; nats stream info lists the lost messages"
      }
}

const brokenSource = ({ mirror, sources }: Stream): StreamFault | undefined => {
  const broken = [mirror, ...(sources ?? [])]
    .flatMap((source) => source ?? [])
    .find(({ active = 0, error }) => error !== undefined || active < 0 || active > graceMillis * 1e6)
  if (broken === undefined) return undefined
  const isNew = broken.error === undefined && (broken.active ?? 0) < 0
  return {
    code: "nats.sourceBroken",
    ...(isNew ? { level: "note", problemAfterMillis: graceMillis } : { level: "problem" }),
    predicate: `not receiving from ${broken.name}${broken.error?.description === undefined ? "" : ` (${broken.error.description})`}`,
    remedy: "check that this stream exists, and can be reached"
  }
}

/** After its origin was created anew, a mirror or source waits for the old sequence number, and reports no lag. */
const rewoundOrigin = (assets: ReadonlyArray<Asset>) => {
  const streams = new Map(
    assets.flatMap((asset) => (asset.stream === undefined ? [] : [[asset.name, asset] as const]))
  )
  return ({ config, mirror, sources, state }: Stream, { name }: Asset): StreamFault | undefined => {
    const all = [mirror, ...(sources ?? [])].flatMap((source) => source ?? [])
    // With nothing else to feed it, it cannot have more messages than its origin ever had.
    const isOnlyFed = all.length === 1 && (config.subjects ?? []).length === 0
    const rewound = all.find(({ external, name: from, seq = isOnlyFed ? state.last_seq : 0 }) => {
      const origin = streams.get(name.slice(0, -config.name.length) + from)
      const isKnown = external === undefined && origin?.leader !== undefined && isIdle(origin)
      return isKnown && seq > (origin.stream?.state.last_seq ?? Infinity)
    })
    return (
      rewound && {
        code: "nats.sourceBroken",
        level: "problem",
        predicate: `ahead of the source ${rewound.name}, which has lost messages or was created anew, so its new messages may be skipped`,
        remedy: `save its messages and create it anew, or create ${rewound.name} anew with a first_seq above what was copied`
      }
    )
  }
}

/** Only a consumer's leader knows when it last delivered a message or got an acknowledgement. */
const areConsumersIdle = ({ copies = [] }: Asset): boolean =>
  copies.every(({ held, server }) =>
    (held.consumer_detail ?? [])
      .flatMap(({ ack_floor, delivered }) => [ack_floor?.last_active, delivered?.last_active])
      .every((time) => time === undefined || millisOf(server.time ?? "") - millisOf(time) > settledMillis)
  )

/** Consumers and expiry remove messages from the copies at slightly different times. Expiry takes the oldest first. */
const mayBeRemoving = ({ config, state }: Stream, asset: Asset): boolean =>
  ((config.retention ?? "limits") !== "limits" && !(isIdle(asset) && areConsumersIdle(asset))) ||
  ((config.max_age ?? 0) > 0 &&
    (asset.copies ?? []).some(({ held }) => held.state.first_seq !== state.first_seq)) ||
  config.allow_msg_ttl === true

const removedFrom = ({ last_seq, messages = 0 }: Stream["state"]): number => last_seq - messages

/** Whether neither the leader nor the copy has removed a message between two surveys. Then no deletion was under way. */
const isUnchanged = (asset: Asset, member: string, later: ReadonlyArray<Asset>): boolean => {
  const removedIn = ({ copies = [], stream }: Asset) =>
    [stream, copies.find(({ server }) => server.name === member)?.held].map(
      (copy) => copy && removedFrom(copy.state)
    )
  const again = later.find(
    ({ kind, leader, name }) => kind === asset.kind && name === asset.name && leader === asset.leader
  )
  return again !== undefined && removedIn(again).join() === removedIn(asset).join()
}

/** Raft calls such a copy current, and readers that it serves see other data. */
const differingCopy =
  (later: ReadonlyArray<Asset>) =>
  (stream: Stream, asset: Asset): StreamFault | undefined => {
    const { config, state } = stream
    const { copies = [], peers } = asset
    const isSettled = isIdle(asset)
    const keepsMessages = !mayBeRemoving(stream, asset)
    if (state.last_seq === 0 || !(isSettled || keepsMessages)) return undefined
    const current = new Set(
      peers.filter((peer) => peer.current === true && isHeard(peer)).map(({ name }) => name)
    )
    const other = copies.find(
      ({ held, server }) =>
        current.has(server.name) &&
        (held.state.last_seq === state.last_seq
          ? held.state.messages !== state.messages
          : isSettled && held.state.last_seq < state.last_seq)
    )
    if (other === undefined) return undefined
    // A client that is at work may have deleted a message between the two answers.
    const isCertain =
      other.held.state.last_seq < state.last_seq ||
      (keepsMessages &&
        (isSettled || config.deny_delete === true || isUnchanged(asset, other.server.name, later)))
    return {
      code: "nats.copiesDiffer",
      impairs: "copy",
      ...(isCertain ? { level: "problem" } : { level: "note", problemAfterMillis: graceMillis }),
      members: [other.server.name],
      predicate: `not the same on ${other.server.name} as on the leader`,
      remedy:
        "if this persists, find out which copy is right, and replace the other with nats stream cluster peer-remove"
    }
  }
