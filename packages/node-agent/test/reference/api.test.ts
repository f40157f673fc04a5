/** The pages in docs/api come from the packages' exports and their doc comments. */
import { fileURLToPath } from "node:url"

import { expect, it } from "@effect/vitest"

import { type ApiEntry, apiEntries, manifestOf, summaryOf } from "./apiEntries.ts"
import { effectVersion, unstableUsesIn, unstableUsesOf } from "./effectStability.ts"
import { table, withGeneratedPart } from "./generatedPart.ts"

/**
 * The sections of each page, in their order, with a pattern for the paths below `src/` that belong there. The longest
 * match wins, so that a section can take single files from another's directory.
 */
const concepts = {
  membership: {
    "Joining a cluster without Effect": /^join/,
    Members: /^(Static)?Membership|^members\//,
    SWIM: /^swim/i,
    Heartbeats: /^heartbeat/i,
    "Calls between members": /^calls\/|^Reachability/,
    Documents: /^document\//,
    Keys: /^keyring\/|^members\/core\/clusterLimits/,
    Transports: /^transport\//,
    "Options, clocks and metrics": /^platform\//,
    Testing: /^testing\//
  },
  election: {
    "Leading without Effect": /^lead[./]|^leadership\/leaderHandle|^platform\/programLogger/,
    "Scheduled jobs": /^(jobs|ScheduledJobs)/,
    Elections: /^Election|^(core|leadership)\//,
    Strategies: /^strategies\//,
    "Lease stores": /^stores\/|^lead\/openStore/,
    Fencing: /^fence\//,
    "The leader's state": /^note\//,
    "An engine's groups": /^ConsensusGroups|^engines\//,
    "Drivers of rqlite and etcd": /^engines\/(rqlite|etcd)\//,
    "Changing a group's members": /^GroupMembers|^engines\/members\//,
    Diagnosis: /^EngineReading|^engines\/(diagnosis|raft|core)\//,
    "Read levels": /^engines\/reads\//,
    Testing: /^testing\//
  },
  locality: {
    "Placing leaders": /^LeaderLocality|^LocalityOptions|^placement\//,
    Policies: /^placement\/(core\/|matrixLimits)/,
    "Round trips": /^latency\//,
    "Reads nearby": /^(open)?reads/i,
    "The age of a replica": /^reads\/(core\/|trackReplica)/,
    Testing: /^testing\//
  },
  rebalancer: {
    "Shards without Effect": /^runShards|^platform\/programLogger/,
    "Shards with Effect": /^shard/i,
    "Calls and streams": /^shards\/(calls|streams)\//,
    "State and standbys": /^shards\/standbys\//,
    "Finding the owners of shards": /^shards\/(ShardDirectory|shardReports|api\/)/,
    "The rebalancer's loop": /^Rebalancer|^sweep\//,
    "The planner": /^planner/i,
    "Operators' decisions": /^overrides\//,
    Replicas: /^replicas|^engines\/members\//,
    Testing: /^test|^shards\/memory\//
  },
  "node-agent": {
    "Composing an agent": /^makeAgent|^Feature|^AgentFailed/,
    "Built-in features": /^features\/(builtIn|\w+\/feature)/,
    "Services of the features": /^features\//,
    "Services of the runtime": /^(runtime|peers)\/|^Health|^leadership\//,
    Configuration: /^config\//,
    "Routes, commands and tables": /^(api|cli|tables)\//,
    Engines: /^engines\//,
    "The driver of NATS": /^engines\/nats\//,
    "The driver of Valkey and Redis": /^engines\/valkey\//,
    "The API's client": /^AgentApi/,
    Testing: /^testing\//
  }
}

const folders = Object.keys(concepts)

const pageOf = (name: string) => fileURLToPath(new URL(`../../../../docs/api/${name}.md`, import.meta.url))

const conceptOf = (folder: string, { file }: ApiEntry): string => {
  const path = file.slice(file.indexOf("/src/") + "/src/".length)
  const [best] = Object.entries(concepts[folder])
    .map(([title, pattern]) => ({ title, length: pattern.exec(path)?.[0].length ?? 0 }))
    .toSorted((a, b) => b.length - a.length)
  if (best.length === 0) throw new Error(`${file} fits no section of ${folder}; add it to \`concepts\``)
  return best.title
}

const rankOf = ({ kind }: ApiEntry) => ["error", "schema", "type"].indexOf(kind)

const code = (text: string) => `\`${text}\``

/** Unaligned, so that one longer summary changes one line. */
const entryTable = (entries: ReadonlyArray<ApiEntry>) =>
  table(
    ["name", "kind", "import from", "summary"],
    entries.map((entry) => [
      `[${code(entry.name)}](../../packages/${entry.file})`,
      entry.kind,
      entry.paths.map(code).join(", "),
      entry.summary
    ])
  ).replace(/ {2,}|-{4,}/g, (run) => (run.startsWith(" ") ? " " : "---"))

it.each(folders)("the API reference of %s says what the doc comments say", async (folder) => {
  const byConcept = Map.groupBy(apiEntries(folder), (entry) => conceptOf(folder, entry))
  const sections = Object.keys(concepts[folder]).flatMap((title) => {
    // Users look for a function or a service first, and meet its types from there.
    const entries = byConcept.get(title)?.toSorted((a, b) => rankOf(a) - rankOf(b))
    return entries === undefined ? [] : [`## ${title}`, entryTable(entries)]
  })
  const page = pageOf(folder)
  await expect(withGeneratedPart(page, sections)).toMatchFileSnapshot(page)
})

it.each(folders)(
  "each path of %s exports at run time what the reference lists, except for types",
  async (folder) => {
    const entries = apiEntries(folder)
    for (const path of new Set(entries.flatMap(({ paths }) => paths))) {
      const listed = entries
        .filter(({ kind, paths }) => kind !== "type" && paths.includes(path))
        .map(({ name }) => name)
      expect({ path, names: Object.keys(await import(path)).toSorted() }).toEqual({ path, names: listed.toSorted() })
    }
  },
  120_000
)

it("the index names the tested version of Effect, and the parts in use that are not stable", async () => {
  const items = folders.map((folder) => {
    const byStability = Map.groupBy(unstableUsesOf(folder), ({ stability }) => stability)
    const lists = Array.from(byStability, ([stability, uses]) => {
      const names = [...new Set(uses.map(({ name }) => name))].toSorted()
      return `  - ${stability}: ${names.map(code).join(", ")}`
    })
    const range = manifestOf(folder).peerDependencies.effect
    const uses = lists.length === 0 ? "uses only stable parts." : "uses:"
    return [`- **${folder}** accepts ${code(range)}, and ${uses}`, ...lists.toSorted()].join("\n")
  })
  const page = pageOf("README")
  const paragraphs = [
    `The tests run on **Effect ${effectVersion}**. The READMEs' programs also run on the oldest and the newest version that a package accepts.`,
    items.join("\n")
  ]
  await expect(withGeneratedPart(page, paragraphs)).toMatchFileSnapshot(page)
})

it("finds an unstable module of Effect, and an experimental export of a stable one, however they are imported", () => {
  const source = [
    'import { Effect, Schema as S } from "effect"',
    'import { type HttpClient } from "effect/http"',
    'import { remove, counter } from "effect/Metric"',
    "Effect.succeed([S.Int, S.Port])"
  ].join("\n")
  expect(unstableUsesIn(source)).toEqual([
    { name: "Schema.Port", stability: "experimental" },
    { name: "http/HttpClient", stability: "unstable" },
    { name: "Metric.remove", stability: "unstable" }
  ])
})

it.each([
  ["Runs `a. b` while this process leads. It may fail.", "Runs `a. b` while this process leads."],
  ["Options of `lead`. Set either `store` or `peers`. More.", "Options of `lead`. Set either `store` or `peers`."],
  ["Declares kinds. @example const a = b. c", "Declares kinds."]
])("the summary of %j is %j", (comment, summary) => {
  expect(summaryOf(comment)).toBe(summary)
})
