/** The host compares versions before it starts a program. */
import { existsSync, readFileSync, writeFileSync } from "node:fs"

import { assert, describe, it } from "@effect/vitest"

import { etcd, etcdVersions, rqlite } from "./engines.ts"
import { failureOf, machine, powerCut, until } from "./machine.ts"

/** The profiles of a node whose program prints another version, and otherwise runs `body`. */
const claiming = (node, version, body, more = {}) => {
  const program = `${node.folder}/${version.replaceAll(/\W/g, "")}`
  writeFileSync(program, `#!/bin/sh\ncase $1 in *-version) echo "${version}"; exit; esac\n${body}\n`, {
    mode: 0o700
  })
  return { profiles: { default: { program, ...more } } }
}

const [oldest] = etcdVersions

describe.skipIf(!etcd.available || !oldest.available || oldest === etcd)("with etcd 3.4 and the newest", () => {
  const newest = { profiles: { default: { program: etcd.program } } }
  const skipped = /does not fit a group that runs 3\.4; upgrade all of its replicas to 3\.5 first/

  it("skips no minor version at a restart or a boot, also for a replica of an earlier release", async () => {
    const node = await machine(oldest)
    const replica = await node.found("a")
    await node.halt()
    const file = node.pathOf(replica, "replica.json")
    writeFileSync(file, readFileSync(file, "utf8").replaceAll(/,"(engine|group)Version":"[^"]*"/g, ""))
    await node.boot(newest)
    await until("its version is read", async () => (await node.stateOf(replica)).version !== undefined)
    assert.match((await node.stateOf(replica)).versionProblem, skipped)
    assert.match(await failureOf(node.host.restart(replica)), skipped)
    await powerCut(node, replica)
    await node.boot(newest)
    await until("the start is refused", async () => skipped.test((await node.stateOf(replica)).problem))
  })

  it("asks the group before a join", async () => {
    const first = await (await machine(oldest)).found("a")
    await etcd.write(first, "a")
    const node = await machine(etcd)
    const second = await node.host.prepare("acme", "b")
    assert.match(await failureOf(etcd.join(node.host, first, second)), /runs 3\.4; install 3\.4/)
    assert.isFalse(existsSync(node.pathOf(second, "log")))
  })

  it("goes up by one minor version, but no further while the group is behind", async () => {
    const node = await machine(oldest)
    const replica = await node.found("a")
    const run = `exec ${oldest.program} "$@"`
    await node.boot(claiming(node, "etcd Version: 3.5.1", run))
    await node.host.restart(replica)
    await etcd.write(replica, "a")
    await node.boot(claiming(node, "etcd Version: 3.6.0", run))
    assert.match(await failureOf(node.host.restart(replica)), skipped)
    await node.boot(claiming(node, "unreadable", run))
    await node.host.restart(replica)
  })
})

describe.skipIf(!rqlite.available)("with a program that says that it is rqlite 10", () => {
  it("upgrades in place, joins no older group, and goes back only if the profile says so", async () => {
    const node = await machine(rqlite)
    const replica = await node.found("a")
    await node.boot(claiming(node, "rqlited v10.2.7 linux", `exec ${rqlite.program} "$@"`))
    assert.deepStrictEqual(await node.host.founder.programs(), [
      { profile: "default", version: "10.2.7", joins: { from: "10" } }
    ])
    await node.host.restart(replica)
    await node.boot()
    assert.match(await failureOf(node.host.restart(replica)), /install 10\.2, or set .*skipVersionCheck/)
    await node.boot({ profiles: { default: { program: rqlite.program, skipVersionCheck: true } } })
    await node.host.restart(replica)
  })

  it("recovers without the survivor's clean_snapshot, with which it would skip writes", async () => {
    const node = await machine(rqlite)
    const replica = await node.found("a")
    await node.host.stop(replica)
    writeFileSync(node.pathOf(replica, "data/clean_snapshot"), "")
    await node.boot(claiming(node, "rqlited v10.2.7 linux", "echo $(ls data); exit 1"))
    const files = await failureOf(node.found("b", { _tag: "survivor", replica }))
    assert.include(files, "raft.db")
    assert.notInclude(files, "clean_snapshot")
    assert.isTrue(existsSync(node.pathOf(replica, "data/clean_snapshot")))
  })

  it("goes back if the new program has never started", async () => {
    const node = await machine(rqlite)
    const replica = await node.found("a")
    const { version } = await node.stateOf(replica)
    await node.boot(claiming(node, "rqlited v10.2.7 linux", "exit 1"))
    await node.host.restart(replica)
    await until("it has exited", async () => !(await node.stateOf(replica)).isRunning)
    await node.boot()
    await rqlite.write(replica, "a")
    assert.deepInclude(await node.stateOf(replica), { isRunning: true, version })
  })
})
