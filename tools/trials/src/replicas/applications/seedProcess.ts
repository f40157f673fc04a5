/**
 * The process of one run, inside its namespaces. Its argument is a `Job` as JSON. It writes `history.json` into the
 * job's directory.
 */
import { execFileSync } from "node:child_process"
import fs from "node:fs"
import { join } from "node:path"

import { engines } from "@coterie/tools-engines"

import { longestGap } from "../../harness/latencies.ts"
import { recordHistory } from "../../harness/recordHistory.ts"
import { Timeline } from "../../harness/Timeline.ts"
import { Fleet } from "../builtIn/Fleet.ts"
import { addressOf, startNetwork } from "../builtIn/Machine.ts"
import { platformName } from "../builtIn/Site.ts"
import { applications, home, nobody } from "./applications.ts"
import type { ApplicationName, History, Observation, StepName } from "./core/judge.ts"
import type { Job } from "./runApplications.ts"
import { group, steps } from "./steps.ts"

const job = JSON.parse(process.argv[2] ?? "") as Job
const { folder, installed, plan, repository } = job
const timeline = new Timeline(join(folder, "timeline.log"))
const observations: Array<Observation> = []

/** Gives the applications their certificates, and one name for all machines. */
const prepareHome = ({ machines }: Fleet): void => {
  fs.mkdirSync(home)
  const files = { "ca.pem": "shared/ca.pem", "app.pem": "judge.pem", "app.key": "judge.key" }
  for (const [name, source] of Object.entries(files)) fs.copyFileSync(join(folder, source), join(home, name))
  for (const name of ["", ...Object.keys(files)]) fs.chownSync(join(home, name), nobody.uid, nobody.gid)
  fs.symlinkSync(join(repository, "node_modules"), join(home, "node_modules"))
  const hosts = ["127.0.0.1 localhost", ...machines.map(({ id }) => `${addressOf(id)} ${platformName}`), ""]
  fs.writeFileSync(join(home, "hosts"), hosts.join("\n"))
  execFileSync("mount", ["--bind", join(home, "hosts"), "/etc/hosts"])
}

const configurationOf = (name: ApplicationName, address: string, port: string): string => {
  const guide = fs.readFileSync(join(repository, "docs/operators/applications.md"), "utf8")
  return (new RegExp(`^## ${name}\n.*?^\`{3}\\w+\n(.*?)^\`{3}`, "ms").exec(guide)?.[1] ?? "")
    .replaceAll("29999", port)
    .replace(/https:\/\/10\.0\.0\.1:.*/, address)
    .replace(/10\.0\.0\.1:.*/, address.replaceAll("https://", ""))
    .replaceAll("/etc/acme", home)
}

const start = (name: ApplicationName, configuration: string, fleet: Fleet) => {
  const writes: Array<{ readonly atMs: number; readonly hasFailed: boolean }> = []
  const report = (failure?: string) => {
    if (failure !== undefined && writes.at(-1)?.hasFailed !== true) timeline.note(`  ${name}: ${failure}`)
    writes.push({ atMs: timeline.now(), hasFailed: failure !== undefined })
  }
  const logPath = join(folder, `${name}.log`)
  const password = fs.readFileSync(join(folder, "shared/password"), "utf8")
  const application = applications[name]({ configuration, installed, logPath, password, report })
  const { check, losses = () => 0 } = application
  application.process.start()
  /** Ten writes in a row must succeed. */
  const works = (step?: StepName) => {
    const first = writes.length
    return fleet.until(`${name} does not work after ${step ?? "its start"}`, async () =>
      writes
        .slice(first)
        .slice(-10)
        .filter(({ hasFailed }) => !hasFailed).length < 10
        ? "its writes fail"
        : void (await check?.(step))
    )
  }
  /** Returns the function that ends the observation. */
  const observe = (step: StepName) => {
    const first = writes.length
    const fromMs = timeline.now()
    const lossesBefore = losses()
    return (): Observation => {
      const times = writes.slice(first).flatMap(({ atMs, hasFailed }) => (hasFailed ? [] : atMs))
      const gapMs = longestGap(times, fromMs, timeline.now())
      const failedWrites = writes.length - first - times.length
      return {
        step,
        application: name,
        writes: times.length,
        failedWrites,
        gapMs,
        hasLostRole: losses() > lossesBefore
      }
    }
  }
  return { ...application, observe, works }
}

const run = async (): Promise<undefined> => {
  startNetwork()
  const fleet = new Fleet({ ...job, plan: { ...plan, groups: 1, megabytes: 0, steps: [] } }, timeline)
  prepareHome(fleet)
  await Promise.all(fleet.machines.map((machine) => fleet.start(machine)))
  const at = await fleet.command(`group create ${group}`, plan.seed)
  const { output: address } = await at.coterie(`group address ${group}`)
  const port = address.slice(address.lastIndexOf(":") + 1)
  const running = plan.applications.map((name) => start(name, configurationOf(name, address, port), fleet))
  await Promise.all(running.map(({ works }) => works()))
  for (const step of plan.steps) {
    timeline.note(`step: ${step}`)
    const ends = running.map(({ observe }) => observe(step))
    const works = () => Promise.all(running.map((one) => one.works(step)))
    await steps[step]({
      fleet,
      port,
      program: join(folder, "bin", engines[plan.engine].binary),
      running,
      works
    })
      .then(works)
      .finally(() => observations.push(...ends.map((end) => end())))
  }
}

await recordHistory(folder, async (): Promise<History> => ({
  failure: await run().catch(String),
  observations
}))
