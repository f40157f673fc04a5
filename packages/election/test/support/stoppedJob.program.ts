/** A program whose job fails after the process was told to stop. It prints what its own error handler gets. */
import process, { stdout } from "node:process"
import { setTimeout } from "node:timers/promises"

import { openJobs } from "../../src/jobs.ts"

const logger = { info: () => {}, warn: () => {}, error: () => {} }
const jobs = await openJobs({ store: "sqlite::memory:", name: "shop", logger })

try {
  await jobs.runOnce({ name: "report", period: "1h" }, async () => {
    process.kill(process.pid, "SIGINT")
    await setTimeout(100)
    throw new Error("no paper")
  })
} catch (error) {
  stdout.write(String(error))
}
