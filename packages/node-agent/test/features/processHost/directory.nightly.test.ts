/** The data directory goes missing, comes back, and is copied. */
import { execFileSync } from "node:child_process"
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, truncateSync, utimesSync } from "node:fs"

import { assert, describe, it } from "@effect/vitest"

import { etcd, holds } from "./engines.ts"
import { failureOf, isAlive, machine, powerCut, until } from "./machine.ts"

const withReplica = async () => {
  const node = await machine(etcd, { flags: ["--heartbeat-interval=10", "--election-timeout=100"] })
  const replica = await node.found("a")
  await etcd.write(replica, "a")
  const other = `${node.folder}/other`
  return {
    node,
    replica,
    other,
    copy: () => execFileSync("cp", ["-a", "--sparse=always", node.directory, other]),
    bootOnCopy: () => node.boot({ host: { directory: other } }),
    refusal: () => failureOf(node.host.restart(replica))
  }
}

describe.skipIf(!etcd.available)("the data directory", () => {
  it("is awaited after a boot, and nothing is created in its place", async () => {
    const { node, other, replica } = await withReplica()
    await powerCut(node, replica)
    renameSync(node.directory, other)
    mkdirSync(node.directory)
    await node.boot()
    assert.deepInclude(await node.stateOf(replica), { isRunning: false, isBroken: true })
    for (const call of [() => node.host.disk(), () => node.host.prepare("zeta", "b"), () => node.host.destroy(replica)])
      assert.match(await failureOf(call()), /mount its disk, or run coterie accept-disk n1/)
    assert.isEmpty(readdirSync(node.directory))
    renameSync(other, node.directory)
    await holds(etcd, replica, ["a"])
  })

  it("may be detached under a replica that serves, but not deleted", async () => {
    const { node, other, replica } = await withReplica()
    const pid = node.pidOf(replica)
    renameSync(node.directory, other)
    await until("it is missed", async () => /is missing/.test(await failureOf(node.host.disk())))
    await node.boot()
    await etcd.write(replica, "b")
    assert.isTrue((await node.stateOf(replica)).isRunning)
    rmSync(other, { recursive: true })
    await until("its process is ended", () => !isAlive(pid))
    assert.isFalse(existsSync(node.directory))
  })

  it("is created anew on a node without replicas", async () => {
    const node = await machine(etcd)
    await node.halt()
    rmSync(node.directory, { recursive: true })
    await node.boot()
    await node.host.prepare("acme", "a")
    assert.include(readdirSync(node.directory), "acme@a")
  })

  it("can be copied while its replicas are down, after which the original is stale", async () => {
    const { refusal, bootOnCopy, copy, node, other, replica } = await withReplica()
    await powerCut(node, replica)
    copy()
    await bootOnCopy()
    await holds(etcd, replica, ["a"])
    await node.host.stop(replica)
    await node.halt()
    rmSync(other, { recursive: true })
    await node.boot()
    assert.match(await refusal(), /is a stale copy/)
  })

  it("is refused as a copy of running replicas, also after a reboot", async () => {
    const { refusal, bootOnCopy, copy, node, replica } = await withReplica()
    await node.halt()
    copy()
    assert.match(await failureOf(bootOnCopy()), /still running in the original directory/)
    await etcd.write(replica, "b")
    await powerCut(node, replica)
    await bootOnCopy()
    assert.match(await refusal(), /is a stale copy/)
    await node.boot()
    await holds(etcd, replica, ["a", "b"])
  })

  // A record that the host is replacing during the copy can end up empty there.
  it.each(["whole", "empty"])("is refused as a copy that takes its place, and whose record is %s", async (record) => {
    const { copy, node, other, replica } = await withReplica()
    copy()
    if (record === "empty") truncateSync(`${other}/acme@a/replica.json`)
    renameSync(node.directory, `${node.folder}/original`)
    renameSync(other, node.directory)
    await until("it is refused", async () => /is a stale copy/.test(await failureOf(node.host.disk())))
    assert.isTrue((await node.stateOf(replica)).isRunning)
  })

  it("is refused as a copy whose original was written later", async () => {
    const { refusal, bootOnCopy, copy, node, replica } = await withReplica()
    await powerCut(node, replica)
    copy()
    const later = new Date(Date.now() + 2000)
    utimesSync(node.pathOf(replica, "data/member/snap/db"), later, later)
    await bootOnCopy()
    assert.match(await refusal(), /is a stale copy/)
  })
})
