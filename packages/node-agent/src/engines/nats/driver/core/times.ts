/** How long ago something happened, always by the clock of the server that reports it. */
import type { Consumer } from "../reports.ts"
import type { Asset } from "./assets.ts"

/** A state that passes by itself has passed within this time. */
export const graceMillis = 60_000

/** A replica has had time to store a message of this age. */
export const settledMillis = 10_000

/** A time that a server wrote, in ms; NaN if it is none. */
export const millisOf = (time = ""): number =>
  // oxlint-disable-next-line no-restricted-globals -- It parses a text, and reads no clock.
  Date.parse(time)

/** Whether `time` lies a while before `now`; false if either is missing. */
export const isSettled = (time = "", now = ""): boolean => millisOf(now) - millisOf(time) > settledMillis

/** When the stream's leader answered. */
export const leadersTime = ({ replicas = [], leader, stream }: Asset): string | undefined =>
  replicas.find(({ server }) => server.name === leader)?.server.time ?? stream?.ts

/**
 * Whether the stream has taken no message for a while. Only then can answers of different moments be compared. A mirror
 * copies old times.
 */
export const isIdle = (asset: Asset): boolean =>
  (asset.stream?.mirror?.lag ?? 0) === 0 && isSettled(asset.stream?.state.last_ts, leadersTime(asset))

/** Whether the consumer has delivered no message, and got no acknowledgement, for a while. */
export const isResting = ({ ack_floor, created, delivered, ts }: Consumer): boolean =>
  [ack_floor, delivered].every((progress) => isSettled(progress?.last_active ?? created, ts))
