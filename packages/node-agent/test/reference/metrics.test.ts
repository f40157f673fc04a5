/**
 * The tables of docs/reference/metrics.md come from the declarations in the sources.
 *
 * A declaration names no labels, so those are written into the page by hand, and kept when it is generated again.
 */
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { expect, it } from "@effect/vitest"

import { plain, referencePage, table, withGeneratedPart } from "./generatedPart.ts"

const page = referencePage("metrics.md")

const packages = join(import.meta.dirname, "../../..")
const sources = globSync("*/src/**/*.ts", { cwd: packages })
  .map((path) => readFileSync(join(packages, path), "utf8"))
  // A command prints these gauges under a prefix of its own, and its page lists them. No agent serves them.
  .filter((source) => !source.includes('gauges("coterie_'))

const matches = (pattern: RegExp) => sources.flatMap((source) => Array.from(source.matchAll(pattern)))

const metrics = matches(/\b(counter|gauge|histogram)\(\s*"(\w+)",\s*(?:\{\s*description:\s*)?"([^"]+)"/g)
  .map(([, type, name, description]) => ({ type, name, description }))
  .toSorted((a, b) => (a.name < b.name ? -1 : 1))

/** The sections, each with the prefixes of its metrics. The last takes all others. */
const sections = Object.entries({
  Membership: /^(membership|heartbeat|document|reachability)_/,
  SWIM: /^swim_/,
  Elections: /^election_/,
  "Leadership placement": /^locality_/,
  "Reads nearby": /^reads_/,
  "The engine": /^(engine|store|nats|rqlite)_/,
  Valkey: /^(slots|migration)_/,
  Rebalancer: /^(rebalancer|drain)_/,
  Replicas: /^replicas_/,
  Shards: /^shards_/,
  "Scheduled jobs": /^jobs_/,
  "Every package": /^background_/,
  "The agent": /^/
})

const text = readFileSync(page, "utf8")
const labelsOf = (name: string) => new RegExp(`^\\| \`${name}(\\{[\\w,]+\\})\``, "m").exec(text)?.[1] ?? ""

it("every metric with a fixed name has a description", () => {
  const described = new Set(metrics.map(({ name }) => name))
  const declared = matches(/\b(?:counter|gauge|histogram)\(\s*"(\w+)"/g).map(([, name]) => name)
  expect(declared.filter((name) => !described.has(name))).toEqual([])
})

it("the page of metrics names every loop", () => {
  const loops = matches(/makeLoopMetrics(?:<.*>)?\("(\w+)"\)/g).map(([, name]) => name)
  expect(loops.filter((name) => !text.includes(`\`${name}\``))).toEqual([])
})

it("the page of metrics says what the sources say", async () => {
  const bySection = Map.groupBy(metrics, ({ name }) => sections.find(([, prefix]) => prefix.test(name))?.[0])
  const paragraphs = sections.flatMap(([title]) => [
    `## ${title}`,
    table(
      ["metric", "type", "meaning"],
      (bySection.get(title) ?? []).map(({ description, name, type }) => [
        `\`${name}${labelsOf(name)}\``,
        type,
        plain(description.replace(/\.$/, ""))
      ])
    )
  ])
  await expect(withGeneratedPart(page, paragraphs)).toMatchFileSnapshot(page)
})
