/** Where an agent finds its SWIM cluster. */
import type { RuntimeConfig } from "../runtimeConfig.ts"

/** `membership.seeds` and the addresses of the peers, each once, without this node's own. */
export const seedsOf = ({ membership, node }: Pick<RuntimeConfig, "membership" | "node">): ReadonlyArray<string> => [
  ...new Set([
    ...(membership.seeds ?? []),
    ...membership.peers.flatMap(({ address, id }) => (address === undefined || id === node.id ? [] : [address]))
  ])
]
