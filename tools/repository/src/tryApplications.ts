/** The packages in an existing CommonJS application, beside Jest, `signal-exit` and ioredis in old and new versions. */
import assert from "node:assert/strict"
import { spawnSync } from "node:child_process"
import { writeFileSync } from "node:fs"
import { join } from "node:path"

import { read } from "./Sources.ts"
import { installInto, run } from "./UserFolder.ts"

const generations = [
  { jest: "29.7.0", "signal-exit": "3.0.7", ioredis: "5.3.0" },
  { jest: "30.5.2", "signal-exit": "4.1.0" }
]

/** NestJS 12 consists of ES modules too. */
const nest = {
  "@nestjs/common": "12.6.3",
  "@nestjs/core": "12.6.3",
  "@nestjs/schedule": "12.0.2",
  "@nestjs/testing": "12.6.3"
}

const transformers = {
  "@swc/core": "1.16.32",
  "@swc/jest": "0.2.39",
  "ts-jest": "29.4.15",
  typescript: "5.9.3"
}

const test = `
import { openJobs } from "@coterie/election/jobs"
import { lead } from "@coterie/election/lead"
import { testShards } from "@coterie/rebalancer/testShards"
import { Cron, ScheduleModule } from "@nestjs/schedule"
import { Test } from "@nestjs/testing"

test("runs a job of NestJS", async () => {
  const jobs = await openJobs({ store: "sqlite::memory:", name: "shop" })
  class Reports {
    @Cron("0 0 1 1 *")
    write() {
      return jobs.runOnce({ name: "report", period: "1h" }, () => {})
    }
  }
  const app = await Test.createTestingModule({ imports: [ScheduleModule.forRoot()], providers: [Reports] }).compile()
  await app.init()
  expect(await app.get(Reports).write()).toBe("here")
  await Promise.all([app.close(), jobs.stop()])
})

test("leads", async () => {
  expect(await lead({ store: "sqlite::memory:", lease: "5s" }, ({ token }) => token)).toBeGreaterThan(0)
})

test("calls a shard", async () => {
  const cluster = await testShards({ shards: 2, run: (_, { answer }) => answer(async ({ question }) => [question]) })
  expect(await cluster.hosts[0].call("key", 7)).toEqual([7])
  await cluster.stop()
})`

/** The timer stands for a server, which keeps the process alive. */
const stopped = `
const signalExit = require("signal-exit")
;(signalExit.onExit ?? signalExit)(() => console.log("hook"))
setInterval(() => {}, 1000)
require("@coterie/election/lead").lead({ store: "sqlite::memory:" }, async ({ signal }) => {
  process.kill(process.pid, "SIGTERM")
  await require("node:events").once(signal, "abort")
  await require("node:timers/promises").setImmediate()
  console.log("tidied up")
})`

/** `packages` are the rebalancer and what it needs. Jest's configuration is the one in the manual. */
export const tryApplications = (packages: Readonly<Record<string, string>>, home: string): void => {
  const [, jestConfig = ""] = /^## Jest\n[^]*?```js\n([^]*?)```/m.exec(read("docs/developers/project-setup.md")) ?? []
  // In one folder, so that the second install only upgrades the first.
  for (const versions of generations) {
    const folder = installInto(join(home, "application"), {
      ...packages,
      ...transformers,
      ...nest,
      ...versions
    })
    const files = {
      "package.json": "{}",
      "tsconfig.json": JSON.stringify({
        compilerOptions: { module: "nodenext", isolatedModules: true, experimentalDecorators: true }
      }),
      "jest.config.js": jestConfig,
      "app.test.ts": test,
      "stopped.js": stopped
    }
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
    const flags = ["--runInBand", "--testTimeout=60000", `--cacheDirectory=${join(folder, "cache")}`]
    assert.match(run(process.execPath, ["node_modules/jest/bin/jest.js", ...flags], folder).stderr, /3 passed/)

    const limits = { timeout: 60_000, killSignal: "SIGKILL" } as const
    const { signal, stdout } = spawnSync(process.execPath, ["stopped.js"], {
      cwd: folder,
      encoding: "utf8",
      ...limits
    })
    assert.deepEqual({ signal, stdout }, { signal: "SIGTERM", stdout: "tidied up\nhook\n" })
  }
}
