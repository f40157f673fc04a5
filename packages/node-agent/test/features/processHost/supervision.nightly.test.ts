/** The host keeps a replica running, across its own restarts. */
import { spawn } from "node:child_process"
import { appendFileSync, existsSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"

import { assert, describe, it } from "@effect/vitest"
import { onTestFinished } from "vitest"

import { etcd, holds, rqlite } from "./engines.ts"
import { failureOf, isAlive, machine, powerCut, until } from "./machine.ts"

const asBefore = { role: "voter", command: [] }
const commandOf = (pid) => readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0")

describe.skipIf(!etcd.available)("with etcd", () => {
  it("finds its replicas again, restarts one that exits, and leaves a stopped one stopped", async () => {
    const node = await machine(etcd)
    const replica = await node.found("a")
    await etcd.write(replica, "a")
    const pid = node.pidOf(replica)
    await node.boot()
    assert.deepInclude(await node.stateOf(replica), {
      isRunning: true,
      spec: { id: "id-a", profile: "default" }
    })
    assert.isAbove((await node.stateOf(replica)).sizeBytes, 1e6)
    assert.strictEqual(node.pidOf(replica), pid)

    process.kill(pid, "SIGKILL")
    await etcd.write(replica, "b")
    await node.host.stop(replica)
    assert.isFalse(isAlive(node.pidOf(replica)))
    await node.boot()
    assert.match(await failureOf(node.host.restart(replica)), /is stopped/)
    await node.host.start(replica, asBefore)
    await holds(etcd, replica, ["a", "b"])
  })

  it("leaves a member stopped that says it was removed, but not one whose client has written that", async () => {
    const node = await machine(etcd)
    const replica = await node.found("a")
    const msg = "data-dir used by this member must be removed"
    const exitWith = (line) => {
      appendFileSync(node.pathOf(replica, "log"), `${JSON.stringify({ level: "warn", ...line })}\n`)
      process.kill(node.pidOf(replica), "SIGKILL")
    }
    exitWith({ msg: "apply request took too long", request: `key:"\n${msg}","msg":"${msg}"` })
    await etcd.write(replica, "a")
    exitWith({ msg })
    await until("it is left alone", async () => (await node.stateOf(replica)).problem === "its group has removed it")
    assert.isFalse(isAlive(node.pidOf(replica)))
    await node.host.start(replica, asBefore)
    await holds(etcd, replica, ["a"])
  })

  it("starts a replica after a reboot, and does not signal the process that has its PID now", async () => {
    const node = await machine(etcd)
    const replica = await node.found("a")
    await powerCut(node, replica)
    const other = spawn("sleep", ["100"], { detached: true })
    onTestFinished(() => other.kill())
    const file = node.pathOf(replica, "replica.json")
    writeFileSync(file, readFileSync(file, "utf8").replace(/"pid":\d+/, `"pid":${other.pid}`))
    await node.boot()
    await etcd.write(replica, "a")
    await node.host.stop(replica)
    assert.isTrue(isAlive(other.pid))
  })

  it("counts a rebuilt replica as an ordinary one once it has served for a day", async () => {
    const node = await machine(etcd)
    const replica = await node.host.prepare("acme", "a", { id: "1", profile: "default", isRebuilt: true })
    await node.host.founder.found(replica, { _tag: "empty" })
    const file = node.pathOf(replica, "replica.json")
    const record = () => JSON.parse(readFileSync(file, "utf8"))
    await until("its day has begun", () => record().servingSince > 0)
    assert.isTrue((await node.stateOf(replica)).spec.isRebuilt)
    await node.halt()
    writeFileSync(file, JSON.stringify({ ...record(), servingSince: record().servingSince - 86_400_000 }))
    await node.boot()
    await until("it is ordinary", async () => (await node.stateOf(replica)).spec.isRebuilt === undefined)
  })

  it("shows that a process is suspended or is defragmenting, and restarts it", async () => {
    const node = await machine(etcd)
    const replica = await node.found("a")
    const shown = async () => (await node.stateOf(replica)).process
    const { id, ...before } = await shown()
    assert.deepStrictEqual(before, { isBusy: false, isSuspended: false })
    writeFileSync(node.pathOf(replica, "data/member/snap/db.tmp.1"), "")
    assert.isTrue((await shown()).isBusy)
    process.kill(node.pidOf(replica), "SIGSTOP")
    await until("it is suspended", async () => (await shown()).isSuspended)
    await node.host.restart(replica)
    assert.notStrictEqual((await shown()).id, id)
  })

  it("applies a changed profile at the next start, and stops nothing for one that cannot run", async () => {
    const node = await machine(etcd)
    const replica = await node.found("a")
    assert.isFalse((await node.stateOf(replica)).isOutdated)
    await node.boot({ profiles: { default: { program: "/missing" } } })
    assert.match(await failureOf(node.host.restart(replica)), /cannot find \/missing/)

    await node.boot({ flags: ["--cors=http://{group}.{id}:80"] })
    assert.deepInclude(await node.stateOf(replica), { isRunning: true, isOutdated: true })
    await node.host.restart(replica)
    await etcd.write(replica, "a")
    assert.include(commandOf(node.pidOf(replica)), "--cors=http://acme.id-a:80")
    assert.isFalse((await node.stateOf(replica)).isOutdated)
  })

  it("reports a replica as broken after five failed starts, and bounds its log", async () => {
    const node = await machine(etcd, { flags: ["--no-such-flag"] })
    const replica = await node.host.prepare("acme", "a")
    const command = ["/bin/other", "--log-level=debug", `--initial-cluster=a=http://${replica.peerAddress}`]
    await node.host.start(replica, { role: "learner", command })
    await until("it is broken", async () => (await node.stateOf(replica)).isBroken)
    assert.match((await node.stateOf(replica)).problem, /log says: flag provided but not defined: -no-such-flag$/)
    const log = node.pathOf(replica, "log")
    assert.lengthOf(readFileSync(log, "utf8").match(/not defined: -no-such-flag/g), 5)

    appendFileSync(log, `${"x".repeat(20e6)}end`)
    await until("the log is cut", () => statSync(log).size < 1e6)
    assert.isBelow(statSync(`${log}.1`).size, 9e6)
    assert.include(readFileSync(`${log}.1`, "utf8").slice(-1e5), "xend")
  })
})

describe.skipIf(!rqlite.available)("with rqlite", () => {
  it("takes only the role and the peers from an order, and does not join again at a restart", async () => {
    const node = await machine(rqlite)
    const first = await node.found("a")
    await rqlite.write(first, "a")
    const learner = await node.host.prepare("acme", "b")
    const command = ["/bin/other", "-fk", `-join=${first.peerAddress}`, "/elsewhere"]
    await node.host.start(learner, { role: "learner", command })
    await holds(rqlite, learner, ["a"])
    const words = commandOf(node.pidOf(learner))
    assert.includeMembers(words, [rqlite.program, "-raft-non-voter"])
    for (const word of ["-fk", "/elsewhere"]) assert.notInclude(words, word)

    await fetch(`${first.url}/remove`, { method: "DELETE", body: '{"id":"b"}' })
    await node.host.restart(learner)
    await until("it responds", async () => (await fetch(`${learner.url}/readyz?noleader`)).ok)
    assert.notMatch(commandOf(node.pidOf(learner)).join(" "), /-join/)
    assert.deepStrictEqual(await rqlite.members(first), ["a"])
  })

  it("ends a member whose data is gone, and never starts it", async () => {
    const node = await machine(rqlite)
    const replica = await node.found("a")
    rmSync(node.pathOf(replica, "data"), { recursive: true })
    await node.boot()
    await until("its process is ended", async () => !(await node.stateOf(replica)).isRunning)
    assert.match(await failureOf(node.host.start(replica, asBefore)), /its data in .* is gone/)
    assert.deepInclude(await node.stateOf(replica), { isRunning: false, isBroken: true })
    assert.isFalse(existsSync(node.pathOf(replica, "data")))
  })
})
