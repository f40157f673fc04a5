/** Counts how often a replica has ended without being told to. */
import { monotonicMillis } from "@coterie/membership"
import { Effect } from "effect"

import type { ReplicaHome } from "./replicaHome.ts"

const windowMillis = 3_600_000

/** A crash loop must not change the node's report at every start. */
const countMax = 10

const noticeMillis = 2000

export const countExits = (home: ReplicaHome) => {
  let times: ReadonlyArray<number> = []
  let last: string | undefined
  let wasRunning = false
  return {
    /** Takes the result of each poll, and each stop. */
    note: (state: "diskFull" | "exited" | "running" | "stopped", now = 0): void => {
      if (wasRunning && state === "exited") {
        const outcome = home.outcome()
        times = [...times, now].slice(-countMax)
        last = typeof outcome === "number" ? `exit code ${outcome}` : outcome
      }
      // A replica may exit before a poll finds its disk full.
      if (state === "diskFull") times = times.filter((at) => now - at > noticeMillis)
      wasRunning = state === "running"
    },
    wasRunning: () => wasRunning,
    recent: Effect.map(monotonicMillis, (now) => ({
      count: times.filter((at) => now - at < windowMillis).length,
      last
    }))
  }
}
