/** The host on a disk that is short, full or read-only. */
import { execFileSync } from "node:child_process"
import { globSync, mkdirSync, readdirSync, rmSync, statfsSync, writeFileSync } from "node:fs"

import { requireCapability } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { temporaryFolder } from "../../temporaryFolder.ts"
import { holds, rqlite } from "./engines.ts"
import { backupOf, failureOf, forTest, isAlive, machine, until } from "./machine.ts"

const mebibytes = (count) => Buffer.alloc(count * 2 ** 20)

const smallDisk = (): Promise<string> =>
  forTest(
    Effect.tap(temporaryFolder, (folder) =>
      Effect.acquireRelease(
        Effect.sync(() => execFileSync("mount", ["-t", "tmpfs", "-o", "size=20m", "tmpfs", folder])),
        () => Effect.sync(() => execFileSync("umount", ["--lazy", folder]))
      )
    )
  )

const onSmallDisk = async () => {
  const directory = await smallDisk()
  return { directory, node: await machine({ kind: "etcd", program: "/bin/sh" }, { host: { directory } }) }
}

describe.skipIf(!requireCapability("root", "the host's disk").available)("a disk of 20 MiB", () => {
  it("refuses a backup that it could not restore", async () => {
    const { node } = await onSmallDisk()
    const failure = await failureOf(node.found("a", backupOf(...Array.from({ length: 12 }, () => mebibytes(1)))))
    assert.match(failure, /needs 2 times its size, and the disk has room for 19/)
    const { freeBytes, totalBytes } = await node.host.disk()
    assert.strictEqual(totalBytes, 20 * 2 ** 20)
    assert.isAbove(freeBytes, 19 * 2 ** 20)
  })

  it("is full without free inodes, unless it does not count them", async () => {
    const { directory, node } = await onSmallDisk()
    execFileSync("mount", [
      "-o",
      `remount,nr_inodes=${statfsSync(directory).files - statfsSync(directory).ffree + 2}`,
      directory
    ])
    assert.strictEqual((await node.host.disk()).freeBytes, 0)
    execFileSync("mount", ["-o", "remount,nr_inodes=0", directory])
    assert.strictEqual(statfsSync(directory).files, 0)
    assert.isAbove((await node.host.disk()).freeBytes, 19 * 2 ** 20)
  })

  it("starts while it is read-only, and reports that until it is writable again", async () => {
    const { directory, node } = await onSmallDisk()
    await node.host.prepare("acme", "a")
    execFileSync("mount", ["-o", "remount,ro", directory])
    await node.boot()
    assert.match(await failureOf(node.host.disk()), /read-only file system/)
    assert.lengthOf(await node.host.list(), 1)
    execFileSync("mount", ["-o", "remount,rw", directory])
    await node.host.disk()
  })

  it("stops and destroys replicas while it is full, and deletes only the replaced one early", async () => {
    const { directory, node } = await onSmallDisk()
    const replicas = [await node.host.prepare("acme", "deleted"), await node.host.prepare("acme", "moved")]
    for (const { name } of replicas) mkdirSync(`${directory}/acme@${name}/data/member/wal`, { recursive: true })
    assert.throws(() => writeFileSync(`${directory}/other`, mebibytes(21)), /ENOSPC/)
    for (const replica of replicas) {
      await node.host.stop(replica)
      await node.host.destroy(replica, { isReplaced: replica.name === "moved" })
    }
    await node.boot()
    await until("one is deleted", () => readdirSync(`${directory}/removed`).length < 2)
    assert.match(readdirSync(`${directory}/removed`).join(), /^acme@deleted@/)
    await node.host.purge("ac")
    assert.lengthOf(readdirSync(`${directory}/removed`), 1)
    await node.host.purge("acme")
    assert.isEmpty(readdirSync(`${directory}/removed`))
    assert.deepStrictEqual(node.erased(), ["acme moved diskShort", "acme deleted purge"])
  })
})

const fill = (directory) => assert.throws(() => writeFileSync(`${directory}/other`, mebibytes(21)), /ENOSPC/)

describe.skipIf(!rqlite.available || !requireCapability("root", "a full disk").available)(
  "rqlite on a full disk",
  () => {
    it("is killed, starts again once there is room, and counts as neither unstable nor damaged", async () => {
      const directory = await smallDisk()
      const node = await machine(rqlite, { folder: directory })
      const replica = await node.found("a")
      await rqlite.write(replica, "one")
      const pid = node.pidOf(replica)
      fill(directory)
      await until("it waits", async () => /starts again once .* are free/.test((await node.stateOf(replica)).problem))
      assert.isFalse(isAlive(pid))
      // The reserve is for the agent's own state, and lets no replica start.
      await until("the reserve", async () => (await node.host.disk()).freeBytes > 3 * 2 ** 20)
      assert.match(await failureOf(node.host.restart(replica)), /its disk has been full/)
      rmSync(`${directory}/other`)
      await holds(rqlite, replica, ["one"])
      assert.deepInclude(await node.stateOf(replica), {
        isBroken: false,
        exits: { count: 0, last: undefined }
      })
      assert.isEmpty((await node.host.diskFaults()).damaged)
    })

    it("is damaged if it has completed a snapshot since the last poll with room", async () => {
      const directory = await smallDisk()
      const node = await machine(rqlite, {
        folder: directory,
        flags: ["-raft-snap=1", "-raft-snap-int=100ms"]
      })
      const replica = await node.found("a")
      await rqlite.write(replica, "one")
      const snapshots = () => globSync(`${node.pathOf(replica, "data")}/*snapshots/*[0-9]`)
      await until("a snapshot", () => snapshots().length > 0)
      // The agent runs in this process, so it cannot poll until the disk is full.
      const before = snapshots().join()
      const never = new Int32Array(new SharedArrayBuffer(4))
      execFileSync("curl", ["-s", `${replica.url}/db/execute`, "--json", `["INSERT INTO t VALUES ('two')"]`])
      for (let tries = 0; tries < 600 && snapshots().join() === before; tries++) Atomics.wait(never, 0, 0, 50)
      fill(directory)
      await until("the evidence", async () => (await node.host.diskFaults()).damaged.length > 0)
      assert.match((await node.host.diskFaults()).damaged[0].reason, /^its snapshot \d+-\d+-\d+ may lack writes/)
    })
  }
)
