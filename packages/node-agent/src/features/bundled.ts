/**
 * The features of the `coterie` program. `builtInFeatures` leaves out the last two, so that a custom agent can add a
 * host of its own.
 */
import { Layer } from "effect"

import type { Feature } from "../Feature.ts"
import { builtInFeatures } from "./builtIn.ts"
import { type HostConfig, hostProblems } from "./processHost/config.ts"
import { processHost } from "./processHost/feature.ts"
import { type ReplicasConfig, replicasProblems } from "./replicas/config.ts"
import { replicas } from "./replicas/feature.ts"

type Config = HostConfig & ReplicasConfig & { readonly rebalancer: { readonly enabled: boolean } }

const hasHost = ({ replicas }: HostConfig): boolean => replicas.host !== undefined

/** These keys would do nothing without a host. */
const needsHost = ({ replicas }: Config): boolean => replicas.mode === "act" || replicas.profiles !== undefined

const optionalHost: Feature = {
  ...processHost,
  check: (config: Config, kinds) => (hasHost(config) || needsHost(config) ? hostProblems(config, kinds) : []),
  layer: async (config: Config, parts) => {
    const host = hasHost(config) ? await processHost.layer?.(config, parts) : undefined
    if (host === undefined || config.rebalancer.enabled) return host ?? Layer.empty
    // `coterie rebalance` is the command for slots and shards.
    const { offLayer } = await import("./rebalancer/offLayer.ts")
    return Layer.merge(host, offLayer("this agent balances replicas; coterie replicas shows their moves"))
  }
}

const optionalReplicas: Feature = {
  ...replicas,
  findsGroups: { ifSet: "replicas.host" },
  check: (config: Config, kinds) => (hasHost(config) ? replicasProblems(config, kinds) : []),
  layer: async (config: Config, parts) =>
    (hasHost(config) ? await replicas.layer?.(config, parts) : undefined) ?? (await import("./withoutHost.ts")).offLayer
}

/** The host and `replicas` are off without `replicas.host`. */
export const bundledFeatures: ReadonlyArray<Feature> = [...builtInFeatures, optionalHost, optionalReplicas]
