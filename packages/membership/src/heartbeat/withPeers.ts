import type { Heartbeats } from "./Heartbeats.ts"

/**
 * Adds `peers`, but not as an enumerable property. A program may copy the service to run a second election under other
 * names, and that election must not answer the followers of the first.
 */
export const withPeers = (
  heartbeats: Heartbeats["Service"],
  peers: Heartbeats["Service"]["peers"]
): Heartbeats["Service"] => Object.defineProperty(heartbeats, "peers", { value: peers })
