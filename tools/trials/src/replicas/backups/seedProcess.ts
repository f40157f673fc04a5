/**
 * Kills an agent at each step of a backup. Then it wipes all machines, and restores every group from the copies. Its
 * history is a list of sentences.
 */
import assert from "node:assert/strict"
import { createHash } from "node:crypto"
import fs from "node:fs"
import { basename, join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { recordHistory } from "../../harness/recordHistory.ts"
import { itemOf } from "../builtIn/Fleet.ts"
import type { Machine } from "../builtIn/Machine.ts"
import type { SeedJob } from "../builtIn/Site.ts"
import { BackedUpPlatform } from "./BackedUpPlatform.ts"

const job = JSON.parse(process.argv[2] ?? "") as SeedJob
const { folder, plan } = job
const remote = join(folder, "remote")
const platform = new BackedUpPlatform(job, ["cp", "{file}", remote])
const { fleet, machines } = platform
const groups = ["t1", "t2"]
const history: Array<string> = []

const filesLike = (pattern: string) => machines.flatMap((one) => fs.globSync(one.pathOf(`backups/${pattern}`)))

const sizeOf = (path: string) => fs.statSync(path, { throwIfNoEntry: false })?.size ?? 0

const assertWhole = (path: string): void => {
  if (plan.engine === "etcd") {
    const bytes = fs.readFileSync(path)
    return assert.deepEqual(createHash("sha256").update(bytes.subarray(0, -32)).digest(), bytes.subarray(-32), path)
  }
  const database = new DatabaseSync(`file:${path}?immutable=1`, { readOnly: true })
  assert.equal(database.prepare("PRAGMA integrity_check").get()?.["integrity_check"], "ok", path)
  database.close()
}

/** Each step shows as a change of a file. */
const steps: Record<string, (path: string) => boolean> = {
  "the first byte": (path) => path.endsWith(".partial"),
  "the middle": (path) => path.endsWith(".partial") && sizeOf(path) > 500_000 * plan.megabytes,
  "the entry in the index": (path) => path.endsWith("backups.json.new"),
  "the rename": (path) => path.endsWith(".db")
}

const untilCopied = (group: string) =>
  fleet.until(`a backup of ${group} was not copied`, async () => {
    type List = { backups: Array<{ name: string; isCopied?: boolean }>; unreachable: Array<string> }
    const list = await fleet.site.askAgent<List>(`${itemOf(machines, 0).url}/v1/groups/${group}/backups`)
    return list.unreachable[0] ?? list.backups.find(({ isCopied }) => isCopied !== true)?.name
  })

const killAt = async (step: string, isReached: (path: string) => boolean): Promise<void> => {
  const before = filesLike("*.db")
  const watching = new AbortController()
  let victim: Machine | undefined
  for (const machine of machines) {
    const pid = Number(machine.pidOf("agent"))
    for (const path of ["backups", `state/trial/${machine.id}`].map((one) => machine.pathOf(one)))
      fs.watch(path, { signal: watching.signal }, (_, name) => {
        if (victim !== undefined || !isReached(join(path, name ?? ""))) return
        process.kill(pid, "SIGKILL")
        victim = machine
      })
  }
  await fleet.until(`no backup reached ${step}`, async () => {
    const url = `${itemOf(machines, 0).url}/v1/groups/t1/backups`
    const output = victim ? "" : await fleet.site.askAgent<object>(url, {}).then(JSON.stringify, String)
    return victim === undefined ? output : undefined
  })
  watching.abort()
  assert.ok(victim)
  history.push(`killed ${victim.id} at ${step}; bytes in drafts: [${filesLike(".*.partial").map(sizeOf).join()}]`)
  await victim.crashAgent()
  await fleet.start(victim)
  await fleet.until("a draft is left", async () => filesLike(".*.partial")[0])
  await untilCopied("t1")
  for (const path of new Set([...before, ...filesLike("*.db")])) assertWhole(path)
}

/** Returns the writes that were acknowledged before the backup. */
const writeAndBackUp = async (group: string): Promise<ReadonlyArray<string>> => {
  const [url = ""] = await platform.urlsOf(group)
  const values = Array.from({ length: 50 }, (_, serial) => `${group}-${serial}`)
  for (const value of values) await fleet.eventually("a write fails", () => fleet.engine.write(url, value))
  await fleet.command(`group backup ${group}`, 0)
  await untilCopied(group)
  return values
}

const timeOf = (path: string) => path.split("_").at(-1) ?? ""

const restore = async (group: string, values: ReadonlyArray<string>): Promise<void> => {
  const [file = ""] = fs.globSync(`${remote}/${group}_*`).toSorted((a, b) => (timeOf(a) < timeOf(b) ? 1 : -1))
  await fleet.command(`group create ${group} --from ${file}`, 0)
  for (const url of await platform.urlsOf(group))
    await fleet.eventually(`${group} lacks writes`, async () =>
      assert.deepEqual(new Set(await fleet.engine.read(url)), new Set(values))
    )
  history.push(`restored ${basename(file)}: 3 voters have all ${values.length} writes`)
}

await recordHistory(folder, async () => {
  fs.mkdirSync(remote)
  await platform.start()
  await Promise.all(groups.map((group, index) => platform.create(group, index === 0 ? plan.megabytes : 0)))
  await Promise.all(groups.map(untilCopied))
  for (const [step, isReached] of Object.entries(steps)) await killAt(step, isReached)
  const written = await Promise.all(groups.map(writeAndBackUp))
  await platform.wipe()
  await platform.start()
  await Promise.all(groups.map((group, index) => restore(group, itemOf(written, index))))
  return history
})
