/** rqlite on XFS, whose device stalls or loses its power. */
import { execFileSync, spawnSync } from "node:child_process"
import { globSync, mkdirSync, statSync } from "node:fs"

import { locate, pollUntil, requireCapability, requireEngine } from "@coterie/tools-engines"
import { assert, describe, it, onTestFinished } from "@effect/vitest"

import { temporaryFolder } from "../../temporaryFolder.ts"
import { holds, rqlite } from "./engines.ts"
import { forTest, machine, until } from "./machine.ts"

const run = (...words) => execFileSync(words[0], words.slice(1), { encoding: "utf8" })

/** The image lies on a file system of its own, so freezing that one stalls the device. */
const onXfs = async () => {
  const folder: string = await forTest(temporaryFolder)
  const below = `${folder}/below`
  const directory = `${folder}/disk`
  for (const path of [below, directory]) mkdirSync(path)
  run("mkfs.ext4", "-q", `${folder}/image`, "600M")
  run("mount", "-o", "loop", `${folder}/image`, below)
  onTestFinished(() => void spawnSync("umount", ["--lazy", directory, below]))
  run("mkfs.xfs", "-q", "-d", `file,name=${below}/image,size=400m`)
  const mount = () => run("mount", "-o", "loop", `${below}/image`, directory)
  mount()
  const node = await machine(rqlite, {
    folder,
    flags: ["-raft-snap-wal-size=1000000", "-raft-snap-int=1s"],
    host: { directory }
  })
  const thaw = () => spawnSync("fsfreeze", ["--unfreeze", below])
  onTestFinished(() => void thaw())
  return { node, directory, mount, thaw, stall: () => run("fsfreeze", "--freeze", below) }
}

const canRun = [rqlite, requireEngine("xfsIo", "XFS"), requireCapability("root", "XFS")].every((one) => one.available)

describe.skipIf(!canRun)("rqlite on XFS", { timeout: 180_000 }, () => {
  it("is seen to wait for a stalled device, and continues with it after a suspension, while its agent stops", async () => {
    const { node, stall, thaw } = await onXfs()
    const replica = await node.found("first")
    const isSuspended = () => run("ps", "-L", "-o", "state=", "-p", String(node.pidOf(replica))).includes("T")
    const pid = node.pidOf(replica)
    stall()
    await until("the wait", async () => (await node.host.diskFaults()).waitMillis >= 3000)
    await node.host.suspendWhileHung([replica])
    await until("the suspension", isSuspended)
    // The agent's scope closes at once, but the closing waits for any sync that is under way.
    const halted = node.halt()
    assert.isTrue(isSuspended())
    thaw()
    await halted
    await rqlite.write(replica, "a")
    assert.strictEqual(node.pidOf(replica), pid)
  })

  it("keeps its writes in a power cut during the merge of a snapshot, and its database is not synchronous", async () => {
    const { directory, mount, node } = await onXfs()
    const replica = await node.found("first")
    const data = `${directory}/acme@first/data`
    await rqlite.write(replica, "a")
    await rqlite.backup(replica)
    await rqlite.write(replica, "b")
    const pid = node.pidOf(replica)
    const statements = ["CREATE TABLE large (x)", "INSERT INTO large VALUES (randomblob(1500000))"]
    await fetch(`${replica.url}/db/execute`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(statements)
    })
    const merges = () =>
      globSync(`${data}/rsnapshots/*.db-wal`).some((wal) => statSync(wal.slice(0, -4), { throwIfNoEntry: false }))
    await pollUntil(() => (merges() ? undefined : "no merge"), { timeoutMillis: 60_000, intervalMillis: 5 })
    process.kill(pid, "SIGSTOP")
    assert.isTrue(merges())
    run(locate("xfsIo"), "-x", "-c", "shutdown", directory)
    await node.halt()
    process.kill(pid, "SIGKILL")
    await until("the unmount", () => spawnSync("umount", [directory]).status === 0)
    mount()
    await node.boot()
    await holds(rqlite, replica, ["a", "b"])
    const synchronous = () => run("lsattr", "-d", data, ...globSync(`${data}/db.sqlite*`)).match(/^\S*S.*/gm)
    await until("the exemption", () => synchronous().length === 1 && synchronous()[0].endsWith("/data"))
  })
})
