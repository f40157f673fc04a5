/** Fills one group, and backs it up under writes: by turns through an agent, and with the engine's own tool. */
import { exec } from "node:child_process"
import fs from "node:fs"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"
import { promisify } from "node:util"

import { recordHistory } from "@coterie/tools-trials/harness/recordHistory"
import { BackedUpPlatform } from "@coterie/tools-trials/replicas/backups/BackedUpPlatform"
import type { SeedJob } from "@coterie/tools-trials/replicas/builtIn/Site"

import { median } from "../harness/median.ts"
import type { BackupRun } from "./backupBenchmark.ts"

// The trials limit Go to one thread, which would slow the engine's tool down.
delete process.env["GOMAXPROCS"]
const job = JSON.parse(process.argv[2] ?? "") as SeedJob
const platform = new BackedUpPlatform(job)
const { fleet, machines } = platform
const access = '--cacert shared/ca.pem --cert judge.pem --key judge.key --user "root:$(cat shared/password)"'
const curl = "curl --fail-with-body -sS --noproxy '*'"

/** Each leaves a durable file, as the agent does. */
const tools = {
  etcd: (url: string) => `https_proxy= HTTPS_PROXY= etcdctl ${access} --endpoints ${url} snapshot save tool.db`,
  rqlite: (url: string) => `${curl} ${access} -o tool.db '${url}/db/backup?noleader' && sync tool.db`
}

const timed = async (line: string) => {
  const start = performance.now()
  const { stdout } = await promisify(exec)(line, { cwd: job.folder })
  return { seconds: (performance.now() - start) / 1000, stdout }
}

const megabytesOf = (pid: number, field: string) =>
  Number(new RegExp(`${field}:\\s+(\\d+)`).exec(fs.readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) / 1024

const termNow = async () =>
  (await fleet.site.askAgent<{ election: { term: number } }>(`${machines[0]?.url}/v1/status`)).election.term

const round = async (urls: ReadonlyArray<string>) => {
  const agent = await timed(
    `${curl} --cacert shared/ca.pem --oauth2-bearer "$(cat shared/token)" --json {} ${machines[0]?.url}/v1/groups/t1/backups`
  )
  const { name, node } = JSON.parse(agent.stdout) as { name: string; node: string }
  const machine = fleet.machineOf(node)
  fs.rmSync(machine.pathOf(`backups/${name}`))
  const tool = await timed(
    tools[job.plan.engine](urls.find((url) => url.includes(new URL(machine.url).hostname)) ?? "")
  )
  fs.rmSync(join(job.folder, "tool.db"))
  return { agent: agent.seconds, tool: tool.seconds }
}

const measure = async (): Promise<BackupRun> => {
  await platform.start()
  await platform.create("t1", job.plan.megabytes)
  const urls = await platform.urlsOf("t1")
  let writes = 0
  void (async () => {
    for (; ; await pause(10)) await fleet.engine.write(urls[0] ?? "", String(writes)).then(() => writes++, String)
  })()
  const agents = machines
    .map((one) => Number(one.pidOf("agent")))
    .map((pid) => ({ pid, before: megabytesOf(pid, "VmRSS") }))
  // Resets the peak.
  for (const { pid } of agents) fs.writeFileSync(`/proc/${pid}/clear_refs`, "5")
  const term = await termNow()
  const rounds = []
  while (rounds.length < 5) rounds.push(await round(urls))
  return {
    agentSeconds: median(rounds.map(({ agent }) => agent)),
    toolSeconds: median(rounds.map(({ tool }) => tool)),
    grownMegabytes: Math.max(...agents.map(({ before, pid }) => megabytesOf(pid, "VmHWM") - before)),
    keptLease: Number.isInteger(term) && term === (await termNow()),
    writes
  }
}

await recordHistory(job.folder, measure)
