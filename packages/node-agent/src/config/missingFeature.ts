/**
 * Tells the user of a custom agent which of our features a refused setting needs. Importing the features would put them
 * all into every agent, so this lists their settings, and a test compares the list with them.
 */
import type { Path } from "./sources/SourceTree.ts"

/**
 * By key, or by `key=value`. The keys of a section need the section's feature, and are listed only if several features
 * share it.
 */
const features: ReadonlyMap<string, string> = new Map(
  Object.entries({
    decommission: ["decommission"],
    groups: ["backend.kind=etcd", "backend.kind=rqlite", "backend.kind=nats"],
    lease: ["election.store", "election.store_file", "election.strategy=store", "election.strategy=lease"],
    locality: ["locality"],
    "primaries or slots": ["primaries", "backend.kind=sentinel"],
    processHost: ["replicas.host", "replicas.profiles"],
    reads: ["reads"],
    rebalancer: ["rebalancer.enabled"],
    "rebalancer or slots": ["rebalancer"],
    replicas: ["replicas"],
    shards: ["shards"],
    slots: [
      "backend.kind=valkey",
      "rebalancer.pauseMax",
      "rebalancer.memoryReserve",
      "rebalancer.acceptEvictions",
      "rebalancer.enableSlotStats"
    ]
  }).flatMap(([feature, settings]) => settings.map((setting) => [setting.toLowerCase().replace("_", ""), feature]))
)

/** The remedy for an unknown key, or for an unknown value of a key. Undefined unless one of our features has it. */
export const missingFeature = (path: Path, value?: string): string | undefined => {
  const key = path
    .map(String)
    .join(".")
    .replace(/^backends\.\d+/, "backend")
    .toLowerCase()
    .replaceAll("_", "")
  const feature = features.get(value === undefined ? key : `${key}=${value}`)
  return feature === undefined
    ? undefined
    : `needs the feature ${feature}, which this agent lacks; add it to the list of makeAgent`
}
