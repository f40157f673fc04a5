/** The two servers that the trial runs on, and what differs between them. */
import { startRedis8Cluster, startValkeyCluster } from "@coterie/tools-engines"

/** A value of `--server`. */
export type Server = "valkey" | "redis"

/** How to start a cluster of each. */
export const startCluster = { valkey: startValkeyCluster, redis: startRedis8Cluster } as const
