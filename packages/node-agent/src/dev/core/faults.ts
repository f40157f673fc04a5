/** What a visitor can do to the nodes of the demo, and what the web UI is told of it. */
import type { DemoNode, DemoState, Fault } from "./demoState.ts"
import type { Latencies } from "./latencies.ts"
import { percentile } from "./percentile.ts"

/** What `slow` adds to a round trip. With it, the far node still answers probes in time. */
const slowMillis = 120

/** The links of one node under the present faults. */
export const linksOf = (self: string, latencies: Latencies, nodes: ReadonlyArray<DemoNode>) => {
  const has = (other: string, fault: Fault) =>
    nodes.some(({ faults, id }) => (id === self || id === other) && faults.includes(fault))
  const others = Object.entries(latencies[self] ?? {}).filter(([other]) => other !== self)
  return {
    rttMillis: Object.fromEntries(others.map(([other, rtt]) => [other, rtt + (has(other, "slow") ? slowMillis : 0)])),
    cut: others.map(([other]) => other).filter((other) => has(other, "cut"))
  }
}

/** What the web UI shows of the demo itself. */
export interface ShowroomReport {
  readonly nodes: ReadonlyArray<{ readonly id: string; readonly faults: ReadonlyArray<Fault> }>
  /**
   * The median of the writes that were acknowledged in each of the latest seconds, oldest first; null where there was
   * none.
   */
  readonly writeMs: ReadonlyArray<number | null>
  readonly failedWrites: number
}

const secondsShown = 120

/** The report at this time since the demo began. */
export const showroomReport = ({ failedWrites, nodes, writes }: DemoState, nowMillis: number): ShowroomReport => {
  const acknowledged = writes.filter(({ failure }) => failure === undefined)
  const bySecond = Map.groupBy(acknowledged, ({ atMillis }) => Math.floor(atMillis / 1000))
  const now = Math.floor(nowMillis / 1000)
  const [oldest = now] = bySecond.keys()
  const first = Math.max(oldest, now - secondsShown)
  return {
    nodes: nodes.map(({ faults, id, phase }) => ({
      id,
      faults: phase === "dead" ? ["killed", ...faults] : faults
    })),
    writeMs: Array.from({ length: now - first }, (_, index) => {
      const times = bySecond.get(first + index)?.map(({ millis }) => millis) ?? []
      return percentile(times, 0.5) ?? null
    }),
    failedWrites
  }
}
