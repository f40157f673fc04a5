/** The manual's recipes for NestJS and node-cron, each as three replicas on Redis, through a deploy and a crash: no second may run twice. */
import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { createInterface } from "node:readline"

import { startRedisSetup } from "@coterie/tools-engines"
import { Effect } from "effect"
import { build } from "rolldown"

import { boundToUs } from "../boundToUs.ts"
import { waitFor } from "../shardsTrial/startCluster.ts"
import { markdownTable } from "../trial/table.ts"

const page = join(import.meta.dirname, "../../../../docs/elections.md")
/** Inside the workspace, where the programs find their packages. */
const folder = join(import.meta.dirname, "../../.cache/cron")

/** The package by which a recipe is found on the page, and what makes it a whole program. */
const recipes = {
  NestJS: {
    imports: "@nestjs/schedule",
    rest: `import { Module } from "@nestjs/common"
      import { NestFactory } from "@nestjs/core"
      import { ScheduleModule } from "@nestjs/schedule"
      @Module({ imports: [ScheduleModule.forRoot()], providers: [Reports] }) class App {}
      ;(await NestFactory.createApplicationContext(App, { logger: ["error"] })).enableShutdownHooks()`
  },
  "node-cron": { imports: "node-cron", rest: "" }
} as const

type Recipe = keyof typeof recipes

const compile = async (recipe: Recipe, options: string): Promise<string> => {
  const { imports, rest } = recipes[recipe]
  const blocks = [...readFileSync(page, "utf8").matchAll(/^```typescript\n([^]*?)^```/gm)]
  const source = blocks.find(([block]) => block.includes(`"${imports}"`))?.[1]
  if (source === undefined) throw new Error(`${page} has no recipe for ${recipe}`)
  const [input, dir] = [join(folder, `${recipe}.ts`), join(folder, recipe)]
  mkdirSync(folder, { recursive: true })
  writeFileSync(input, `${source.replace('store: "redis://localhost"', options)}\n${rest}\nconsole.log("up")`)
  await build({
    input,
    platform: "node",
    external: [/^@nestjs\//, "node-cron"],
    tsconfig: false,
    transform: { decorator: { legacy: true } },
    resolve: { conditionNames: ["@coterie/source", "node", "default"] },
    output: { dir, cleanDir: true }
  })
  return join(dir, `${recipe}.js`)
}

/** How many seconds are missing between the first and the last. */
const skipped = (part: ReadonlyArray<number>) =>
  Math.max(...part) - Math.min(...part) + 1 - new Set(part).size

/** Deploys after a quarter of the time, and kills the leader after half of it. */
const runReplicas = Effect.fnUntraced(function* (program: string, seconds: number) {
  const runs: Array<{ readonly second: string; readonly by: ChildProcess }> = []
  const start = Effect.gen(function* () {
    const [command, ...words] = [...boundToUs, process.execPath, program]
    const by = yield* Effect.acquireRelease(
      Effect.sync(() => spawn(command, words, { stdio: ["ignore", "pipe", "inherit"] })),
      (child) => Effect.sync(() => child.kill("SIGKILL"))
    )
    let isUp = false
    createInterface({ input: by.stdout }).on("line", (line) => {
      const [, second] = /^report (.*)\.\d+Z$/.exec(line) ?? []
      if (second !== undefined) runs.push({ second, by })
      isUp ||= line === "up"
    })
    yield* waitFor(() => (isUp ? undefined : "a replica has not started"))
    return by
  })
  const nextRun = Effect.suspend(() => {
    const count = runs.length
    return waitFor(() => (runs.length > count ? undefined : "the job does not run"))
  })
  const old = yield* Effect.all([start, start, start])
  yield* nextRun
  const startedAt = performance.now()
  const until = (share: number) =>
    Effect.suspend(() => Effect.sleep(Math.max(0, startedAt + share * seconds * 1000 - performance.now())))
  yield* until(1 / 4)
  for (const replica of old) {
    yield* start
    replica.kill("SIGTERM")
    yield* Effect.timeout(
      Effect.promise(() => once(replica, "close")),
      "1 minute"
    )
  }
  yield* Effect.all([until(1 / 2), nextRun])
  runs.at(-1)?.by.kill("SIGKILL")
  const crashedAfter = runs.length
  yield* Effect.all([start, until(1), nextRun])

  const times = runs.map(({ second }) => Date.parse(`${second}Z`) / 1000)
  return {
    runs: runs.length,
    leaders: new Set(runs.map(({ by }) => by)).size,
    twice: runs.length - new Set(times).size,
    skippedInDeploy: skipped(times.slice(0, crashedAfter)),
    skippedInCrash: skipped(times.slice(crashedAfter - 1))
  }
}, Effect.scoped)

/** Runs the recipes at once. The lease is the default of 10 s, and shorter in a run of less than 50 s. */
export const cronTrial = (seconds: number) =>
  Effect.gen(function* () {
    const { url } = yield* startRedisSetup({ engine: "redis", topology: "single" })
    const lease = Math.min(10_000, Math.max(2000, seconds * 200))
    const rows = yield* Effect.forEach(
      ["NestJS", "node-cron"] as const,
      Effect.fnUntraced(function* (recipe, index) {
        const program = yield* Effect.promise(() =>
          compile(recipe, `store: "${url}/${index}", lease: ${lease}`)
        )
        return { recipe, ...(yield* runReplicas(program, seconds)) }
      }),
      { concurrency: 2 }
    )
    const header = [
      "scheduler",
      "runs",
      "leaders",
      "seconds run twice",
      "skipped in the deploy",
      "skipped after the crash"
    ]
    return {
      tables: [
        markdownTable(
          header,
          rows.map((row) => Object.values(row).map(String))
        )
      ],
      data: { rows },
      broken: rows.filter(({ twice }) => twice > 0).map(({ recipe }) => `${recipe} ran a second twice`)
    }
  }).pipe(Effect.scoped, Effect.runPromise)
