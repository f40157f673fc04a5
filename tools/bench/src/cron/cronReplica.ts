/**
 * A replica of `bench -- cron`. Its argument is a `ReplicaOptions` in JSON. It prints `up`, and then a `CronLine` for
 * each event.
 */
import { setTimeout } from "node:timers/promises"

import { type CronSetting, type CronSystem, cronSystems } from "./cronSystems.ts"
import type { CronLine } from "./judgeCron.ts"

/** What a replica is started with. */
export interface ReplicaOptions extends Omit<CronSetting, "run" | "warned"> {
  readonly system: CronSystem
  /** How far its clock is behind. */
  readonly lateMillis: number
}

const options = JSON.parse(process.argv[2] ?? "") as ReplicaOptions
const { jobs, lateMillis, periodMillis, system } = options

const trueNow = Date.now
Date.now = () => trueNow() - lateMillis

const say = (kind: CronLine["kind"], job: string, tick: number): void =>
  console.log(JSON.stringify({ kind, job, tick, atMillis: trueNow() } satisfies CronLine))

const { onTick, stop } = await cronSystems[system]({
  ...options,
  warned: (job, tick) => say("warned", job, tick),
  run: async (job, tick) => {
    say("began", job, tick)
    await setTimeout(job === "long" ? 2.5 * periodMillis : 50)
    say("ended", job, tick)
  }
})
process.on("SIGTERM", () => void stop().then(() => process.exit()))
console.log("up")

for (let tick = Math.ceil(Date.now() / periodMillis); ; tick++) {
  await setTimeout(Math.max(0, tick * periodMillis - Date.now()))
  for (const job of jobs) {
    say("saw", job, tick)
    void onTick(job, tick).then(() => say("returned", job, tick))
  }
}
