/** Whether agents can believe each other. */
import type { RuntimeConfig } from "./runtimeConfig.ts"

/** Whether everything that a peer says is sealed by the cluster's keys, so that it may also ask for changes. */
export const arePeersProven = ({ membership }: Pick<RuntimeConfig, "membership">): boolean =>
  membership.keys !== undefined && membership.plaintext !== true
