/** The rules for imports between the directories of the agent and of `election`. */
import { importCircles, importsOf } from "./importCircles.ts"

const root = "packages/node-agent/src/"

/**
 * The floors of a package's `src/`, from the lowest. A floor imports only those before it. A port at the top of `src/`
 * shares a floor with its directory. The other files there are entry points, which may import any floor.
 */
const floors: Readonly<Record<string, ReadonlyArray<string>>> = {
  "packages/election/src/": [
    "core",
    "deaths",
    "leadership Election.ts",
    "EngineReading.ts",
    "ConsensusGroups.ts",
    "engines GroupMembers.ts",
    "stores",
    "fence",
    "strategies",
    "note",
    "lead",
    "jobs",
    "testing"
  ],
  [root]: [
    "core",
    "version.ts",
    "AgentFailed.ts",
    "Health.ts",
    "system",
    "config",
    "peers",
    "api",
    "cli",
    "tables",
    "hosting",
    "engines",
    "runtime Feature.ts",
    "commandLine",
    "makeAgent.ts",
    "direct",
    "features",
    "testing",
    "dev",
    "executable"
  ]
}

/** The features that the others build on. */
const base = new Set(["drain", "groups"])

/** What a feature may import besides the base. */
const extended: Readonly<Record<string, ReadonlyArray<string>>> = {
  okToStop: ["check"],
  replicas: ["decommission"],
  restart: ["check", "decommission", "okToStop"],
  scheduledJobs: ["jobs"],
  slots: ["primaries", "rebalancer"]
}

/** Each directory of the feature `replicas` imports only from those before it. */
const replicasLayers =
  "model registry node state health backups scheduler reconciler operations findings coordinator api cli".split(" ")

const layerOf = (path: string): number =>
  replicasLayers.findIndex((name) => path.startsWith(`features/replicas/${name}/`))

const featureOf = (path: string): string | undefined => /^features\/(\w+)\//.exec(path)?.[1]

const floorFaults = (modules: ReadonlyMap<string, string>): ReadonlyArray<string> =>
  Object.entries(floors).flatMap(([src, order]) => {
    const floorOf = (path: string): number => {
      const [top = ""] = path.slice(src.length).split("/")
      const index = order.findIndex((floor) => floor.split(" ").includes(top))
      return index < 0 && top.endsWith(".ts") ? order.length : index
    }
    return [...modules]
      .filter(([path]) => path.startsWith(src))
      .flatMap(([path, text]) =>
        floorOf(path) < 0
          ? [`${path} is in a directory without a floor; add it to \`floors\` in importRules.ts`]
          : importsOf(path, text)
              .filter((target) => target.startsWith(src) && floorOf(target) > floorOf(path))
              .map((target) => `${path} must not import ${target.slice(src.length)}, which lies above it`)
      )
  })

const featureFaults = (modules: ReadonlyMap<string, string>): ReadonlyArray<string> => {
  const imports = [...modules]
    .filter(([path]) => path.startsWith(root))
    .flatMap(([path, text]) =>
      importsOf(path, text).map((target) => ({
        from: path.slice(root.length),
        to: target.slice(root.length)
      }))
    )
  const byFeature = Map.groupBy(imports, ({ from }) => featureOf(from))
  const features = new Map(
    [...byFeature].flatMap(([feature, own]) => {
      const others = own.flatMap(({ to }) => featureOf(to) ?? []).filter((other) => other !== feature)
      return feature === undefined ? [] : [[feature, others] as const]
    })
  )
  return [
    ...importCircles(features).map((circle) => `features import each other: ${circle}`),
    ...[...features].flatMap(([feature, others]) =>
      [...new Set(others)]
        .filter((other) => !base.has(other) && extended[feature]?.includes(other) !== true)
        .map((other) => `${feature} must not import ${other}: features build on drain and groups`)
    ),
    ...imports
      .filter(({ from, to }) => layerOf(from) >= 0 && layerOf(to) > layerOf(from))
      .map(({ from, to }) => `${from} must not import ${to}, whose directory builds on its own`)
  ]
}

/** One sentence for each broken rule. `modules` are the texts of the repository's files, by path. */
export const importFaults = (modules: ReadonlyMap<string, string>): ReadonlyArray<string> => [
  ...floorFaults(modules),
  ...featureFaults(modules)
]
