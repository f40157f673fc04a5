/** Durable consumers that deliver nothing. */
import { type Detection, rule, type Rule } from "@coterie/election/rules"

import type { Consumer } from "../../reports.ts"
import { streamNameOf } from "../assets.ts"
import type { NatsFacts, StreamAsset } from "../facts.ts"
import { isIdle, isSettled } from "../times.ts"
import { subjectOf } from "../words.ts"
import { merged } from "./perStream.ts"

/** A rule's `detect` that looks at each consumer that has a leader. */
const perConsumer =
  (faultOf: (consumer: Consumer, stream: StreamAsset | undefined) => Partial<Detection> | false) =>
  ({ assets, ledStreams }: NatsFacts) =>
    merged(
      assets.flatMap((asset) =>
        asset.consumer === undefined || asset.leader === undefined
          ? []
          : [[asset.name, faultOf(asset.consumer, ledStreams.get(streamNameOf(asset)))] as const]
      )
    )

/**
 * The stream answered at another moment, so one of the two must have stood still. Until its first delivery, a consumer
 * may wait for a later start.
 */
const isAhead = ({ ack_floor, created, delivered, ts }: Consumer, of: StreamAsset): boolean =>
  delivered?.consumer_seq !== 0 &&
  Math.max(delivered?.stream_seq ?? 0, ack_floor?.stream_seq ?? 0) > of.stream.state.last_seq &&
  (isIdle(of) || isSettled(delivered?.last_active ?? created, ts))

const consumerAhead = rule({
  code: "nats.consumerAhead",
  level: "problem",
  detect: perConsumer((consumer, stream) => stream !== undefined && isAhead(consumer, stream) && {}),
  summary: ({ names }) => `${subjectOf("consumer", names)} past the end of the stream, so new messages are skipped`,
  remedy: "the stream has lost messages; recreate the consumer",
  page: {
    meaning:
      "A durable consumer is past the end of its stream, which has lost messages. It skips new messages until the stream has caught up.",
    seen: "It has delivered or acknowledged a sequence above the stream's last one.",
    remedy: "Recreate the consumer."
  }
})

const blockageOf = (consumer: Consumer): Partial<Detection> | false => {
  const { ack_floor, config, created, num_ack_pending = 0, num_pending = 0, num_redelivered = 0, paused, ts } = consumer
  if (paused === true || num_pending === 0 || num_ack_pending !== config?.max_ack_pending) return false
  return {
    level: num_redelivered > 0 && isSettled(ack_floor?.last_active ?? created, ts) ? "problem" : "note"
  }
}

const consumerBlocked = rule({
  code: "nats.consumerBlocked",
  level: "note",
  atStop: "tolerated",
  detect: perConsumer(blockageOf),
  summary: ({ level, names }) =>
    `${subjectOf("consumer", names)} at max_ack_pending${level === "note" ? ", so further messages wait until clients acknowledge" : " with redelivered messages that no client acknowledges"}`,
  remedy: ({ level }) =>
    level === "note"
      ? "if this persists, check these clients"
      : "make the clients acknowledge these messages, within ack_wait",
  page: {
    meaning:
      "A durable consumer has as many unacknowledged messages as `max_ack_pending` allows, so further messages wait. This is a problem once messages are redelivered and no client has acknowledged one for 10 s.",
    seen: "The consumer's leader reports these counts.",
    remedy: "Make the clients acknowledge their messages within `ack_wait`."
  }
})

const consumerPaused = rule({
  code: "nats.consumerPaused",
  level: "note",
  detect: perConsumer(({ paused }) => paused === true && {}),
  summary: ({ names }) => `${subjectOf("consumer", names)} paused`,
  page: {
    meaning: "A durable consumer is paused, and delivers nothing until the pause ends.",
    seen: "Its leader says so.",
    remedy: "If that is not intended, run `nats consumer resume`."
  }
})

/** The rules about consumers. Those that expire when unused are left out. */
export const consumerRules: ReadonlyArray<Rule<NatsFacts>> = [consumerAhead, consumerBlocked, consumerPaused]
