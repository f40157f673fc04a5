/** Says what to do about a setting that the schema does not know: it needs a feature, or it has a successor. */
import type { Path } from "./sources/SourceTree.ts"

/**
 * By key, or by `key=value`. The keys of a section need the section's feature, and are listed only if several features
 * share it. Importing the features would put them all into every agent, so a test compares this list with them.
 */
const features: ReadonlyMap<string, string> = new Map(
  Object.entries({
    decommission: ["decommission"],
    groups: ["backend.kind=etcd", "backend.kind=rqlite", "backend.kind=nats"],
    lease: ["election.store", "election.store_file", "election.strategy=store"],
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

/** Settings that 2.0 has removed, in the spelling that `remedyFor` looks up. */
const removed: ReadonlyMap<string, string> = new Map([
  ["api.allowremotedrain", "is now called api.allowRemoteChanges"],
  ["shards", "was removed, because /health/ready now always waits for the shards of its process"],
  ["election.strategy=leased", "is now called voters"],
  ["election.strategy=lease", "is now called store"],
  [
    "election.strategy=quorum",
    "was removed, because it could elect two leaders; switch all agents to voters while they run 1.8"
  ]
])

/** The remedy for an unknown key, or for an unknown value of a key. Undefined unless Coterie has or had that setting. */
export const remedyFor = (path: Path, value?: string): string | undefined => {
  const key = path
    .map(String)
    .join(".")
    .replace(/^backends\.\d+/, "backend")
    .toLowerCase()
    .replaceAll("_", "")
  const setting = value === undefined ? key : `${key}=${value}`
  const feature = features.get(setting)
  return feature === undefined
    ? removed.get(setting)
    : `needs the feature ${feature}, which this agent lacks; add it to the list of makeAgent`
}
