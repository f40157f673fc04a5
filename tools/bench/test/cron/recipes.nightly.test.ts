/**
 * The recipes of the guide to scheduled jobs, as they are printed. They are tested here, because this tool has their
 * packages.
 */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { openJobs } from "@coterie/election/jobs"
import { pollUntil } from "@coterie/tools-engines"
import { build } from "rolldown"
import { afterAll, describe, expect, it, onTestFinished } from "vitest"

const page = readFileSync(join(import.meta.dirname, "../../../../docs/developers/scheduled-jobs.md"), "utf8")
const cache = join(import.meta.dirname, "../../.cache")
mkdirSync(cache, { recursive: true })
const folder = mkdtempSync(join(cache, "recipes-"))
afterAll(() => rmSync(folder, { recursive: true }))

const store = `sqlite:${folder}/app.db`

/** Saves the recipe that imports this package, with a tick each second, and returns its file. */
const save = (imported, edit = (source) => source) => {
  const [, source] = [...page.matchAll(/^```typescript\n([^]*?)^```/gm)].find(([block]) =>
    block.includes(`"${imported}"`)
  )
  const file = join(folder, `${imported.replaceAll(/\W/g, "")}.ts`)
  writeFileSync(file, edit(source.replace("redis://localhost", store).replaceAll('"0 * * * *"', '"* * * * * *"')))
  return file
}

/** Runs a recipe until it has printed all of these, and stops it with SIGTERM. */
const run = async (input, lines) => {
  const dir = input.slice(0, -".ts".length)
  await build({
    input: { main: input },
    platform: "node",
    external: [/^@nestjs\//, "node-cron", "pg", "ioredis"],
    tsconfig: false,
    transform: { decorator: { legacy: true } },
    resolve: { conditionNames: ["@coterie/source", "node", "default"] },
    output: { dir }
  })
  const child = spawn(process.execPath, [join(dir, "main.js")])
  onTestFinished(() => void child.kill("SIGKILL"))
  let output = ""
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (data) => (output += data))
  await pollUntil(() => (lines.every((line) => line.test(output)) ? undefined : output), {
    timeoutMillis: 60_000
  })
  child.kill("SIGTERM")
  return once(child, "exit")
}

it("NestJS runs the jobs of both providers, and the store shows the one that failed", async () => {
  const file = save("@nestjs/schedule", (source) =>
    source.replace('console.log("invoice")', 'Promise.reject(new Error("no paper"))')
  )
  expect(await run(file, [/^report$/m, /\[Jobs\].*the job failed/])).toEqual([null, "SIGTERM"])
  const jobs = await openJobs({ store, name: "shop" })
  onTestFinished(jobs.stop)
  expect(await jobs.status("report")).toMatchObject({ outcome: "succeeded" })
  expect(await jobs.status("invoice")).toMatchObject({ outcome: "failed", error: "no paper" })
})

it("node-cron runs the job, and SIGTERM ends the process", async () => {
  const file = save("node-cron", (source) => source.replace('"shop"', '"other"'))
  expect(await run(file, [/^report$/m])).toEqual([null, "SIGTERM"])
})

describe("the guide's test", async () => {
  await import(save("vitest"))
})
