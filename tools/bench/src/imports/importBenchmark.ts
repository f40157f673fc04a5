/**
 * What one `import` costs a new process: the built packages of this checkout and of others, beside ioredis with
 * `redlock`.
 */
import { execFileSync } from "node:child_process"
import { existsSync } from "node:fs"
import { join, resolve } from "node:path"

import { CommandError } from "@coterie/tools-trials/harness/CommandError"
import { markdownTable } from "@coterie/tools-trials/harness/table"

import type { BenchmarkReport } from "../harness/BenchmarkReport.ts"
import { median } from "../harness/median.ts"

const root = resolve(import.meta.dirname, "../../../..")

const ours = [
  ["@coterie/election/lead"],
  ["@coterie/election/lead", "@coterie/election/store/redis", "ioredis"],
  ["@coterie/rebalancer/runShards"],
  ["@coterie/locality/openReads"]
]

/** Modules that one process imports, and the checkout in which it finds them. */
interface Subject {
  readonly modules: ReadonlyArray<string>
  readonly checkout: string
}

/** Runs the imports between two pieces of code. The environment is empty, so that no compile cache or condition applies. */
const printedBy = ({ checkout, modules }: Subject, before: string, after: string): string => {
  const program = [before, ...modules.map((name) => `await import("${name}")`), after].join("\n")
  return execFileSync(process.execPath, ["--input-type=module", "-e", program], {
    cwd: checkout,
    env: {},
    encoding: "utf8"
  })
}

const measure = (subject: Subject): { readonly millis: number; readonly bytes: number } =>
  JSON.parse(
    printedBy(
      subject,
      "const start = performance.now()",
      "console.log(JSON.stringify({ millis: performance.now() - start, bytes: process.memoryUsage.rss() }))"
    )
  ) as ReturnType<typeof measure>

/** In a process of its own, because the hook takes time. Node's own modules do not count. */
const countModules = (subject: Subject): number =>
  Number(
    printedBy(
      subject,
      `let count = 0
       process.getBuiltinModule("node:module").registerHooks({
         load: (url, context, next) => ((count += url.startsWith("file:")), next(url, context))
       })`,
      "console.log(String(count))"
    )
  )

/** Medians of `rounds` processes each. The subjects take turns, so that a change of the machine's load meets them all. */
export const importBenchmark = (rounds: number, others: ReadonlyArray<string>): BenchmarkReport => {
  const checkouts = [root, ...others.map((checkout) => resolve(checkout))]
  for (const checkout of checkouts)
    if (!existsSync(join(checkout, "packages/rebalancer/dist/runShards.js")))
      throw new CommandError(`${checkout} has no built packages; run npm run build there`)
  const subjects = [
    { modules: [], checkout: root },
    { modules: ["ioredis", "redlock"], checkout: root },
    ...ours.flatMap((modules) => checkouts.map((checkout) => ({ modules, checkout })))
  ].map((subject) => ({ subject, samples: [] as Array<ReturnType<typeof measure>> }))
  for (let round = 0; round < rounds; round++)
    for (const { samples, subject } of subjects) samples.push(measure(subject))
  const rows = subjects.map(({ samples, subject }) => ({
    subject,
    millis: median(samples.map(({ millis }) => millis)),
    megabytes: median(samples.map(({ bytes }) => bytes)) / 1e6,
    modules: countModules(subject)
  }))
  const empty = rows[0]?.megabytes ?? 0
  const table = markdownTable(
    ["import", "checkout", "time", "resident memory", "over an empty process", "modules"],
    rows.map(({ megabytes, millis, modules, subject }) => [
      subject.modules.length === 0 ? "nothing" : subject.modules.join(", "),
      subject.checkout === root ? "this" : subject.checkout,
      `${millis.toFixed(0)} ms`,
      `${megabytes.toFixed(0)} MB`,
      `${(megabytes - empty).toFixed(0)} MB`,
      String(modules)
    ])
  )
  return { tables: [table], data: { rows }, broken: [] }
}
