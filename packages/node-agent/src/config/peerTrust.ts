/** Whether agents can believe each other. */
import type { RuntimeConfig } from "./runtimeConfig.ts"

/** Whether the cluster's keys authenticate every message of a peer, so that peers may also request changes. */
export const arePeersProven = ({ membership }: Pick<RuntimeConfig, "membership">): boolean =>
  membership.keys !== undefined && membership.plaintext !== true
