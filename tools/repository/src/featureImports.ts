/** The rules for imports between the directories of the agent. */
import { importCircles, importsOf } from "./importCircles.ts"

const root = "packages/node-agent/src/"

/** The directories below the features. */
const lower = /^(api|cli|config|core|direct|engines|runtime|tables)\//

/** The features that the others build on. */
const base = new Set(["drain", "groups"])

/** What a feature may import besides the base. */
const extended: Readonly<Record<string, ReadonlyArray<string>>> = {
  okToStop: ["check"],
  replicas: ["decommission"],
  restart: ["check", "decommission", "okToStop"],
  slots: ["primaries", "rebalancer"]
}

/** Each directory of the feature `replicas` imports only from those before it. */
const replicasLayers =
  "model registry node state health backups scheduler reconciler operations findings coordinator api cli".split(" ")

const layerOf = (path: string): number =>
  replicasLayers.findIndex((name) => path.startsWith(`features/replicas/${name}/`))

const featureOf = (path: string): string | undefined => /^features\/(\w+)\//.exec(path)?.[1]

/** One sentence for each broken rule. `modules` are the texts of the repository's files, by path. */
export const featureImportFaults = (modules: ReadonlyMap<string, string>): ReadonlyArray<string> => {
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
      .map(({ from, to }) => `${from} must not import ${to}, whose directory builds on its own`),
    ...imports
      .filter(({ from, to }) => lower.test(from) && to.startsWith("features/"))
      .map(({ from, to }) => `${from} lies below the features, and must not import ${to}`)
  ]
}
