/** Time and memory of `coterie check` on healthy clusters, in turns with the engines' own tools. */
import { spawnSync } from "node:child_process"
import { dirname, join } from "node:path"

import { locateCommand } from "@coterie/tools-engines"
import { bundleAgent } from "@coterie/tools-trials/harness/bundleAgent"
import { CommandError } from "@coterie/tools-trials/harness/CommandError"
import { markdownTable } from "@coterie/tools-trials/harness/table"
import { Effect, Schedule } from "effect"

import type { BenchmarkReport } from "../harness/BenchmarkReport.ts"
import { median } from "../harness/median.ts"
import { scenarios, type Subject } from "./scenarios.ts"

interface Run {
  readonly isOk: boolean
  readonly millis: number
  readonly processorMillis: number
  readonly peakMegabytes: number
}

interface Command {
  readonly title: string
  readonly words: ReadonlyArray<string>
}

/** The medians of one command. `isOk` says that every run succeeded. */
interface Row extends Run {
  readonly cluster: string
  readonly command: string
}

interface CheckOptions {
  /** None for all. */
  readonly names: ReadonlyArray<string>
  readonly rounds: number
  /** Streams or servers of the large clusters. */
  readonly size: number | undefined
}

/** Node does not tell what a child has used, so GNU time runs the command. */
const runOnce = ({ words }: Command, cacheFolder: string): Run => {
  const start = performance.now()
  const { status, stderr } = spawnSync("time", ["--format", "\n%U %S %M", ...words], {
    env: { PATH: process.env["PATH"], NODE_COMPILE_CACHE: cacheFolder },
    stdio: ["ignore", "ignore", "pipe"],
    encoding: "utf8"
  })
  const millis = performance.now() - start
  const [user = NaN, system = NaN, kibibytes = NaN] = stderr.trim().split(/\s/).slice(-3).map(Number)
  return {
    isOk: status === 0,
    millis,
    processorMillis: 1000 * (user + system),
    peakMegabytes: kibibytes * 1.024e-3
  }
}

const measure = Effect.fnUntraced(function* ({ title, tool, url }: Subject, program: string, rounds: number) {
  const run = (command: Command) => runOnce(command, join(dirname(program), "cache"))
  const check = { title: "coterie check", words: [process.execPath, program, "check", url] }
  const own = tool.path === undefined ? [] : [{ title: tool.title, words: [tool.path, ...tool.words] }]
  if (own.length === 0) console.error(`${title}: cannot run ${tool.title}, which is not installed`)
  // This fills the cache of code, and lets a new cluster settle.
  yield* Effect.repeat(
    Effect.sync(() => run(check)),
    { until: ({ isOk }) => isOk, times: 10, schedule: Schedule.spaced("1 second") }
  )
  const commands = [check, ...own]
  const turns = Array.from({ length: rounds }, () => commands.map(run))
  return commands.map((command, index): Row => {
    const runs = turns.flatMap((turn) => turn[index] ?? [])
    return {
      cluster: title,
      command: command.title,
      isOk: runs.every(({ isOk }) => isOk),
      millis: median(runs.map(({ millis }) => millis)),
      processorMillis: median(runs.map(({ processorMillis }) => processorMillis)),
      peakMegabytes: median(runs.map(({ peakMegabytes }) => peakMegabytes))
    }
  })
})

const cellsOf = ({ cluster, command, millis, peakMegabytes, processorMillis }: Row): ReadonlyArray<string> => [
  cluster,
  `\`${command}\``,
  `${millis.toFixed(0)} ms`,
  `${processorMillis.toFixed(0)} ms`,
  `${peakMegabytes.toFixed(0)} MB`
]

/** Runs one cluster at a time. A command that fails on a healthy cluster is a broken promise. */
export const checkBenchmark = async ({ names, rounds, size }: CheckOptions): Promise<BenchmarkReport> => {
  const known = Object.keys(scenarios)
  if (names.some((name) => !known.includes(name)))
    throw new CommandError(`--scenario must be one of ${known.join(", ")}`)
  if (locateCommand("time") === undefined) throw new CommandError("this needs GNU time: apt-get install time")
  const chosen = Object.entries(scenarios).filter(([name]) => names.length === 0 || names.includes(name))
  const rows = await Effect.flatMap(bundleAgent, (program) =>
    Effect.forEach(chosen, ([, start]) =>
      Effect.scoped(Effect.flatMap(start(size), (subject) => measure(subject, program, rounds)))
    )
  ).pipe(
    Effect.map((all) => all.flat()),
    Effect.scoped,
    Effect.runPromise
  )
  return {
    tables: [markdownTable(["cluster", "command", "time", "processor time", "peak memory"], rows.map(cellsOf))],
    data: { rows },
    broken: rows.filter(({ isOk }) => !isOk).map(({ cluster, command }) => `${command} failed on ${cluster}`)
  }
}
