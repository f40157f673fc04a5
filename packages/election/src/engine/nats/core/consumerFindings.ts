/** Durable consumers that deliver nothing. */
import type { Finding } from "../../../EngineReading.ts"
import type { Consumer } from "../reports.ts"
import type { Asset } from "./assets.ts"
import { isIdle, isSettled, type StreamFault, subjectOf } from "./streamFindings.ts"

const faults = {
  ahead: {
    code: "nats.consumerAhead",
    level: "problem",
    predicate: "past the end of the stream, which has lost messages, so new messages are skipped",
    remedy: "create the consumer anew"
  },
  blocked: {
    code: "nats.consumerBlocked",
    level: "note",
    predicate: "at max_ack_pending, so further messages wait until clients acknowledge",
    remedy: "if this persists, check these clients"
  },
  stalled: {
    code: "nats.consumerBlocked",
    level: "problem",
    predicate:
      "at max_ack_pending with redelivered messages that no client acknowledges, so further messages wait",
    remedy: "make the clients acknowledge these messages, within ack_wait"
  },
  paused: { code: "nats.consumerPaused", level: "note", predicate: "paused" }
} as const satisfies Record<string, StreamFault>

/** The findings about consumers that have a leader. */
export const consumerFindings = (assets: ReadonlyArray<Asset>): ReadonlyArray<Finding> => {
  const streams = new Map(
    assets.flatMap((asset) => (asset.stream === undefined ? [] : [[asset.name, asset] as const]))
  )
  const found = Map.groupBy(assets, ({ consumer, leader, name }) =>
    consumer === undefined || leader === undefined
      ? undefined
      : faultOf(consumer, streams.get(name.slice(0, name.lastIndexOf("/"))))
  )
  return [...found].flatMap(([fault, same]) => (fault === undefined ? [] : [findingOf(fault, same)]))
}

/** Whether it has delivered no message, and got no acknowledgement, for a while. */
export const isResting = ({ ack_floor, created, delivered, ts }: Consumer): boolean =>
  [ack_floor, delivered].every((progress) => isSettled(progress?.last_active ?? created, ts))

const findingOf = ({ predicate, ...finding }: StreamFault, consumers: ReadonlyArray<Asset>): Finding => {
  const names = consumers.map(({ name }) => name)
  return { members: [], ...finding, summary: `${subjectOf("consumer", names)} ${predicate}` }
}

const faultOf = (consumer: Consumer, of: Asset | undefined): StreamFault | undefined => {
  const {
    ack_floor,
    config,
    created,
    num_ack_pending = 0,
    num_pending = 0,
    num_redelivered = 0,
    paused,
    ts
  } = consumer
  if (of?.leader !== undefined && isAhead(consumer, of)) return faults.ahead
  if (paused === true) return faults.paused
  if (num_pending === 0 || num_ack_pending !== config?.max_ack_pending) return undefined
  return num_redelivered > 0 && isSettled(ack_floor?.last_active ?? created, ts)
    ? faults.stalled
    : faults.blocked
}

/** The stream answered at another moment, so one of the two must have stood still. Until its first delivery, a consumer may wait for a later start. */
const isAhead = ({ ack_floor, created, delivered, ts }: Consumer, of: Asset): boolean =>
  delivered?.consumer_seq !== 0 &&
  Math.max(delivered?.stream_seq ?? 0, ack_floor?.stream_seq ?? 0) >
    (of.stream?.state.last_seq ?? Infinity) &&
  (isIdle(of) || isSettled(delivered?.last_active ?? created, ts))
