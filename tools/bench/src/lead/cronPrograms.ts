/** The replicas of `bench -- cron`: the manual's recipes as they are printed, and node-cron with `redlock`. Each prints `report TIME` for a run. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { build } from "rolldown"

const page = join(import.meta.dirname, "../../../../docs/developers/scheduled-jobs.md")
/** Inside the workspace, where the programs find their packages. */
const folder = join(import.meta.dirname, "../../.cache/cron")

const recipeWith = (imported: string): string => {
  const blocks = [...readFileSync(page, "utf8").matchAll(/^```typescript\n([^]*?)^```/gm)]
  const source = blocks.find(([block]) => block.includes(`"${imported}"`))?.[1]
  if (source === undefined) throw new Error(`${page} has no recipe that imports ${imported}`)
  return source
}

/** Every replica tries the lock at each tick. The job takes a second, so that replicas that tick together find the lock held. */
const withRedlock = (afterJob: string, seconds: number) => `
  import { Redis } from "ioredis"
  import { schedule } from "node-cron"
  import Redlock from "redlock"
  const redlock = new Redlock([new Redis(process.env.STORE)], { retryCount: 0 })
  schedule("0 * * * *", async () => {
    const lock = await redlock.lock("report", ${seconds * 500}).catch(() => undefined)
    if (lock === undefined) return
    console.log("report", new Date())
    await new Promise((resolve) => setTimeout(resolve, 1000))
    ${afterJob}
  })`

const sources = {
  NestJS: () => `${recipeWith("@nestjs/schedule")}
    import { Module } from "@nestjs/common"
    import { NestFactory } from "@nestjs/core"
    import { ScheduleModule } from "@nestjs/schedule"
    @Module({ imports: [ScheduleModule.forRoot()], providers: [Reports] }) class App {}
    ;(await NestFactory.createApplicationContext(App, { logger: ["error"] })).enableShutdownHooks()`,
  "node-cron": () => recipeWith("node-cron"),
  "redlock, released after the job": (seconds: number) => withRedlock("await lock.unlock()", seconds),
  "redlock, kept for half a period": (seconds: number) => withRedlock("", seconds)
}

/** What a replica runs. */
export type CronProgram = keyof typeof sources

/** Node's option that sets the wall clock of a process back. */
export const lateClock = (millis: number): string =>
  `--import=data:text/javascript,${encodeURIComponent(`
    const Real = Date
    const now = () => Real.now() - ${millis}
    globalThis.Date = new Proxy(Real, {
      construct: (_, values) => new Real(...(values.length === 0 ? [now()] : values)),
      get: (_, key) => (key === "now" ? now : Real[key])
    })`)}`

/** Bundles a program with a job every `seconds`, and returns its file. It reads its store from `STORE`, and prints `up` once it has started. */
export const compileCronProgram = async (
  program: CronProgram,
  { leaseMillis, seconds }: { readonly seconds: number; readonly leaseMillis: number }
): Promise<string> => {
  const name = `${program.replaceAll(/\W+/g, "-")}-${seconds}`
  const [input, dir] = [join(folder, `${name}.ts`), join(folder, name)]
  const source = sources[program](seconds)
    .replace('store: "redis://localhost"', `store: process.env.STORE, lease: ${leaseMillis}`)
    .replace('"0 * * * *"', `"*/${seconds} * * * * *"`)
    .replace('"1 hour"', `"${seconds} seconds"`)
  mkdirSync(folder, { recursive: true })
  writeFileSync(input, `${source}\nconsole.log("up")`)
  await build({
    input,
    platform: "node",
    external: [/^@nestjs\//, "node-cron", "redlock", "pg"],
    tsconfig: false,
    transform: { decorator: { legacy: true } },
    resolve: { conditionNames: ["@coterie/source", "node", "default"] },
    output: { dir, cleanDir: true }
  })
  return join(dir, `${name}.js`)
}
