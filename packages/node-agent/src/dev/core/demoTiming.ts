/** Durations of the demo in ms, made for its longest round trip. */
import type { Latencies } from "./latencies.ts"

/**
 * Everything that waits for an answer waits for longer than the longest round trip; a bid for votes waits for half a
 * heartbeat.
 */
export const demoTiming = (latencies: Latencies) => {
  const longest = Math.max(0, ...Object.values(latencies).flatMap((row) => Object.values(row)))
  const memberHeartbeatMillis = Math.max(500, 3 * longest)
  return {
    memberHeartbeatMillis,
    deadAfterMillis: 4 * memberHeartbeatMillis,
    leaseMillis: 4 * memberHeartbeatMillis,
    electionCooldownMillis: 5000,
    /** Long enough for one evaluation's measurements to reach the leader's agent before the next evaluation. */
    localityIntervalMillis: Math.max(2500, 10 * longest),
    localityCooldownMillis: 5000,
    answerTimeoutMillis: Math.max(2000, 4 * longest)
  }
}
