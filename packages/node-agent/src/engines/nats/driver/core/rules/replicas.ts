/** Replicas that Raft reports as current, but whose messages are missing or differ from the leader's. */
import { rule, type Rule } from "@coterie/election/rules"

import type { Stream } from "../../reports.ts"
import { type Asset, type Held, isHeard } from "../assets.ts"
import type { NatsFacts, StreamAsset } from "../facts.ts"
import { graceMillis, isIdle, isSettled, millisOf, settledMillis } from "../times.ts"
import { namesOf, subjectOf } from "../words.ts"
import { perStream } from "./perStream.ts"

type State = Stream["state"]

const differingReplicas = (asset: StreamAsset, facts: NatsFacts) => {
  const { replicas = [], leader = "", peers, stream } = asset
  const current = replicas.filter(({ server }) =>
    peers.some((peer) => peer.name === server.name && peer.current === true && isHeard(peer))
  )
  const certainties = current.map(({ held, server }) =>
    isAlike(held.state, stream.state) ? undefined : differenceOf(asset, { held, server }, facts)
  )
  const others = current.filter((_, index) => certainties[index] !== undefined)
  if (others.length === 0) return undefined
  const followers = others.map(({ server }) => server.name)
  const isLeaderShort =
    !mayBeRemoving(stream, asset) &&
    others.length === current.length &&
    others.every(({ held }) => (held.state.messages ?? 0) > (stream.state.messages ?? 0))
  return {
    members: isLeaderShort ? [leader] : followers,
    lasts: certainties.includes("certain") ? 0 : graceMillis,
    followers,
    isLeaderShort
  }
}

const isAlike = (one: State, other: State): boolean =>
  one.first_seq === other.first_seq && one.last_seq === other.last_seq && one.messages === other.messages

/** A difference is only `possible` if it may lie between the moments of the two answers. */
const differenceOf = (asset: StreamAsset, replica: Held<Stream>, { later }: NatsFacts) => {
  const { stream } = asset
  const { config, state } = stream
  const own = replica.held.state
  const isQuiet = isIdle(asset)
  const keepsMessages = !mayBeRemoving(stream, asset)
  const again = later?.ledStreams.get(asset.name)
  if (isQuiet && endsElsewhere(state, replica)) return "certain"
  if (startsElsewhere(stream, asset, replica) && !keepsMessages)
    return later === undefined
      ? "possible"
      : isUnchanged([asset, again], replica, earliestStarts)
        ? "certain"
        : undefined
  if (own.last_seq !== state.last_seq || own.messages === state.messages) return undefined
  if (!keepsMessages) return isQuiet ? "possible" : undefined
  return isQuiet ||
    config.deny_delete === true ||
    isUnchanged([asset, again], replica, (states) => states.map(removedFrom))
    ? "certain"
    : "possible"
}

/**
 * Whether a measure of the leader's and this replica's states is the same at both polls. A deletion that was in
 * progress has changed it.
 */
const isUnchanged = (
  [first, again]: readonly [Asset, Asset | undefined],
  { server: { name } }: Held<Stream>,
  measure: (states: ReadonlyArray<State>) => ReadonlyArray<number>
): boolean => {
  const measured = ({ replicas = [], leader }: Asset) =>
    measure(
      [leader, name].flatMap((holder) => replicas.find(({ server }) => server.name === holder)?.held.state ?? [])
    ).join()
  return again !== undefined && again.leader === first.leader && measured(again) === measured(first)
}

const removedFrom = ({ last_seq, messages = 0 }: State): number => last_seq - messages

const earliestStarts = (states: ReadonlyArray<State>): ReadonlyArray<number> =>
  states.map(({ first_seq = 0 }) => first_seq).filter((start, _, all) => start === Math.min(...all))

const endsElsewhere = ({ last_seq }: State, { held: { state }, server }: Held<Stream>): boolean =>
  state.last_seq < last_seq || (state.last_seq > last_seq && isSettled(state.last_ts, server.time))

/** One of the two begins with a message that the other has removed, and that is much older than the other's first. */
const startsElsewhere = (stream: Stream, asset: Asset, { held, server }: Held<Stream>): boolean => {
  const [early, late] =
    (held.state.first_seq ?? 0) < (stream.state.first_seq ?? 0)
      ? [held.state, stream.state]
      : [stream.state, held.state]
  return (
    early.first_seq !== late.first_seq &&
    removedFrom(early) < removedFrom(late) &&
    !mayBeExpiring(stream, asset) &&
    isSettled(early.first_ts, late.messages === 0 ? server.time : late.first_ts)
  )
}

/** Consumers and expiry remove messages from the replicas at slightly different times. */
const mayBeRemoving = (stream: Stream, asset: Asset): boolean =>
  ((stream.config.retention ?? "limits") !== "limits" && !(isIdle(asset) && areConsumersIdle(asset))) ||
  mayBeExpiring(stream, asset)

/** `max_age` takes the oldest message first. */
const mayBeExpiring = (
  { config: { allow_msg_ttl = false, max_age = 0 }, state }: Stream,
  { replicas = [] }: Asset
): boolean =>
  allow_msg_ttl ||
  (max_age > 0 &&
    replicas.some(({ held }) => held.state.first_seq !== state.first_seq) &&
    replicas.some(
      ({ held, server }) =>
        !(millisOf(server.time) - millisOf(held.state.first_ts) + settledMillis < max_age / 1e6) &&
        held.state.messages !== 0
    ))

/** Only a consumer's leader knows when it last delivered a message or got an acknowledgement. */
const areConsumersIdle = ({ replicas = [] }: Asset): boolean =>
  replicas.every(({ held, server }) =>
    (held.consumer_detail ?? [])
      .flatMap(({ ack_floor, delivered }) => [ack_floor?.last_active, delivered?.last_active])
      .every((time) => time === undefined || isSettled(time, server.time))
  )

const copiesDiffer = rule({
  code: "nats.copiesDiffer",
  level: "problem",
  impairs: "copy",
  detect: (facts: NatsFacts) => perStream(facts, (asset) => differingReplicas(asset, facts)),
  summary: ({ followers, isLeaderShort, members, names }) =>
    isLeaderShort
      ? `${subjectOf("stream", names)} shorter on the leader ${namesOf(members)} than on ${namesOf(followers)}`
      : `${subjectOf("stream", names)} not the same on ${namesOf(followers)} as on the leader`,
  remedy:
    "if this persists, make a server with the correct data the leader, back the stream up, and scale it to 1 replica and back",
  page: {
    meaning:
      "Replicas that count as current hold different messages from the leader, so their readers see different data.",
    seen: "`JSZ` shows the first and last sequence and the number of messages in each replica, which needs the system account. Where a deletion may be under way, Coterie checks again a second later. A difference that consumers or expiry may have caused is only a note at first.",
    remedy:
      "Make a server with the correct data the leader, and back the stream up. Then scale it to 1 replica and back."
  }
})

const hasLost = ({ lost }: State): boolean => (lost?.msgs ?? []).length > 0

const lostMessages = rule({
  code: "nats.lostMessages",
  level: "problem",
  impairs: "copy",
  detect: (facts: NatsFacts) =>
    perStream(facts, ({ replicas, leader = "", stream }) => {
      const members =
        replicas?.filter(({ held }) => hasLost(held.state)).map(({ server }) => server.name) ??
        (hasLost(stream.state) ? [leader] : [])
      return members.length > 0 && { members }
    }),
  summary: ({ members, names }) =>
    `${subjectOf("stream", names)} missing messages on ${namesOf(members)}, whose files were damaged`,
  remedy: "check the disk there; nats stream info lists the lost messages",
  page: {
    meaning: "A server has found a stream's files damaged, and has dropped the messages in them.",
    seen: "The replica's state lists them under `lost`. Without the system account, only the leader's state is visible.",
    remedy: "Check that server's disk. `nats stream info` lists the lost messages."
  }
})

export const replicaRules: ReadonlyArray<Rule<NatsFacts>> = [copiesDiffer, lostMessages]
