/** What "every shard runs" means: the trial waits for it after a fault, and the checker demands it. */
import { callsOf, type EventOf, type HistoryEvent, isAcknowledgedWrite } from "./History.ts"

/** How long the shards may take to run again after a fault. */
export const recoveryMillis = 60_000

/**
 * What is still missing within `recoveryMillis` of a calm moment; undefined when nothing is. Each process must have had
 * a write acknowledged by every shard, and must have acknowledged one itself.
 */
export const missingService = (
  events: ReadonlyArray<HistoryEvent>,
  calm: EventOf<"Calm">,
  shards: number,
  mayIdle: (process: string) => boolean = () => false
): string | undefined => {
  const inTime = events.filter(({ at }) => at >= calm.at && at <= calm.at + recoveryMillis)
  const writes = callsOf(inTime)
    .filter(isAcknowledgedWrite)
    .flatMap(({ called, handled }) =>
      handled.map(({ process, shard }) => ({ caller: called.process, owner: process, shard }))
    )
  for (const process of calm.processes) {
    const served = new Set(writes.filter(({ caller }) => caller === process).map(({ shard }) => shard))
    const missing = Array.from({ length: shards }, (_, shard) => shard).filter((shard) => !served.has(shard))
    if (missing.length > 0) return `${process} could not write to shards ${missing.join(", ")}`
  }
  const idle = calm.processes.find((process) => !mayIdle(process) && !writes.some(({ owner }) => owner === process))
  return idle === undefined ? undefined : `${idle} ran no shard`
}
