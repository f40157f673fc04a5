/** The host on a disk that is short, full or read-only. */
import { execFileSync } from "node:child_process"
import { mkdirSync, readdirSync, writeFileSync } from "node:fs"

import { requireCapability } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { temporaryFolder } from "../../temporaryFolder.ts"
import { backupOf, failureOf, forTest, machine, until } from "./machine.ts"

const mebibytes = (count) => Buffer.alloc(count * 2 ** 20)

const onSmallDisk = async () => {
  const directory: string = await forTest(
    Effect.tap(temporaryFolder, (folder) =>
      Effect.acquireRelease(
        Effect.sync(() => execFileSync("mount", ["-t", "tmpfs", "-o", "size=20m", "tmpfs", folder])),
        () => Effect.sync(() => execFileSync("umount", ["--lazy", folder]))
      )
    )
  )
  return { directory, node: await machine({ kind: "etcd", program: "/bin/sh" }, { host: { directory } }) }
}

describe.skipIf(!requireCapability("root", "the host's disk").available)("a disk of 20 MiB", () => {
  it("refuses a backup that it could not restore", async () => {
    const { node } = await onSmallDisk()
    const failure = await failureOf(
      node.found("a", backupOf(...Array.from({ length: 12 }, () => mebibytes(1))))
    )
    assert.match(failure, /needs 2 times its size, and the disk has room for 19/)
    const { freeBytes, totalBytes } = await node.host.disk()
    assert.strictEqual(totalBytes, 20 * 2 ** 20)
    assert.isAbove(freeBytes, 19 * 2 ** 20)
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
    for (const { name } of replicas)
      mkdirSync(`${directory}/acme@${name}/data/member/wal`, { recursive: true })
    assert.throws(() => writeFileSync(`${directory}/other`, mebibytes(21)), /ENOSPC/)
    for (const replica of replicas) {
      await node.host.stop(replica)
      await node.host.destroy(replica, { isReplaced: replica.name === "moved" })
    }
    await node.boot()
    await until("one is deleted", () => readdirSync(`${directory}/removed`).length < 2)
    assert.match(readdirSync(`${directory}/removed`).join(), /^acme@deleted@/)
  })
})
