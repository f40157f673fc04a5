/** A group begins empty, from a backup, or from a survivor. */
import { randomBytes } from "node:crypto"
import { existsSync, globSync, readdirSync, readFileSync, writeFileSync } from "node:fs"

import { assert, describe, it } from "@effect/vitest"
import { vi } from "vitest"

import { etcd, etcdVersions, holds, rqlite } from "./engines.ts"
import { backupOf, failureOf, isAlive, machine, until } from "./machine.ts"

/** rqlite waits for this long before it elects itself. */
const flagsOf = ({ kind }) =>
  kind === "rqlite"
    ? ["-raft-timeout=200ms", "-raft-election-timeout=200ms", "-raft-leader-lease-timeout=200ms"]
    : ["--heartbeat-interval=40", "--election-timeout=200"]

const start = (engine) => machine(engine, { flags: flagsOf(engine), portCount: 16 })

const joined = async (engine, { host }, first, name) => {
  const replica = await host.prepare("acme", name)
  await engine.join(host, first, replica)
  return replica
}

for (const engine of [...etcdVersions, rqlite])
  describe.skipIf(!engine.available)(`${engine.name}`, () => {
    it("restores a whole backup, and refuses any other file", async () => {
      const node = await start(engine)
      const first = await node.found("first")
      await engine.write(first, "a")
      const backup = await engine.backup(first)

      const refusal = (name, ...chunks) => failureOf(node.found(name, backupOf(...chunks)))
      assert.match(await refusal("empty"), /^the file is empty; give a whole backup/)
      assert.match(await refusal("other", randomBytes(8192)), /^the file is not a backup of \w+; give the whole/)
      assert.match(await refusal("short", backup.subarray(0, -4096)), /^the backup is cut off.*; give the whole/)
      const zeroed = Buffer.from(backup).fill(0, backup.length / 2)
      assert.match(await refusal("zeroed", zeroed), /^the backup is .*damaged/)
      for (const name of ["empty", "other", "short", "zeroed"]) await node.host.destroy({ group: "acme", name })
      assert.deepStrictEqual(readdirSync(`${node.directory}/removed`), [])
      assert.include(node.erased(), "acme zeroed empty")

      const restored = await node.found("restored", backupOf(backup.subarray(0, 9), backup.subarray(9)))
      assert.deepStrictEqual(await engine.keys(restored), ["a"])
      assert.deepStrictEqual(await engine.members(restored), ["restored"])
      assert.deepStrictEqual(restored.warnings, [])
      await holds(engine, await joined(engine, node, restored, "second"), ["a"])
    })

    it("recovers a survivor with all that it had applied: killed, without a quorum, or stopped", async () => {
      const node = await start(engine)
      const first = await node.found("first")
      await engine.write(first, "a")
      const lost = await joined(engine, node, first, "lost")
      await holds(engine, lost, ["a"])
      const before = await node.host.founder.lastEntry(first)

      // The power fails right after a write, and only one replica comes back.
      await node.halt()
      const pids = [first, lost].map(node.pidOf)
      await engine.write(first, "b")
      for (const pid of pids) process.kill(pid, "SIGKILL")
      await until("both have ended", () => !pids.some(isAlive))
      await node.boot({ profiles: { default: { program: "/missing" } } })
      await node.host.stop(first)
      await node.host.stop(lost)
      await node.boot()
      const afterKill = await node.found("afterKill", { _tag: "survivor", replica: first })
      assert.deepStrictEqual(await engine.keys(afterKill), ["a", "b"])

      await node.host.start(first, { role: "voter", command: [] })
      await until("its log is read", async () => (await node.host.founder.lastEntry(first)).index > before.index)
      const alone = await node.found("alone", { _tag: "survivor", replica: first })
      assert.deepStrictEqual(await engine.keys(alone), ["a", "b"])
      assert.isFalse((await node.stateOf(first)).isRunning)
      assert.isTrue(existsSync(node.pathOf(first, "data")))

      await node.host.start(lost, { role: "voter", command: [] })
      await engine.write(alone, "c")
      assert.deepStrictEqual(await engine.members(alone), ["alone"])
      await node.host.stop(alone)
      const last = await node.found("last", { _tag: "survivor", replica: alone })
      await holds(engine, await joined(engine, node, last, "second"), ["a", "b", "c"])
    })
  })

for (const engine of etcdVersions)
  it.skipIf(!engine.available)(`no restore or recovery lowers the revision of ${engine.name}`, async () => {
    const node = await start(engine)
    let seen = 0
    const expectRise = async (replica) => {
      const range = { method: "POST", body: JSON.stringify({ key: btoa("a"), revision: seen }) }
      if (seen > 0) assert.include(await (await fetch(`${replica.url}/v3/kv/range`, range)).text(), "compacted")
      const { revision } = (await engine.write(replica, "a")).header
      assert.isAbove(Number(revision), seen)
      seen = Number(revision)
      return replica
    }
    const first = await expectRise(await node.found("first"))
    const early = await engine.backup(first)
    const restored = await expectRise(await node.found("restored", backupOf(early)))
    await expectRise(await node.found("recovered", { _tag: "survivor", replica: restored }))
    await expectRise(await node.found("again", backupOf(early)))

    // This machine's clock is a day ahead for one restore.
    vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + 86_400_000, shouldAdvanceTime: true })
    const ahead = await expectRise(await node.found("ahead", backupOf(early)).finally(vi.useRealTimers))
    const last = await expectRise(await node.found("last", { ...backupOf(early), predecessors: [ahead.url] }))
    await node.host.restart(last)
    assert.strictEqual(Number((await engine.write(last, "b")).header.revision), seen + 1)
  })

describe.skipIf(!rqlite.available)("a founding with a long election timeout", () => {
  it("waits while rqlite responds with 500 for want of a leader", async () => {
    const node = await machine(rqlite, { flags: ["-raft-timeout=4s", "-raft-election-timeout=4s"] })
    assert.deepStrictEqual(await rqlite.members(await node.found("first")), ["first"])
  })
})

describe.skipIf(!etcd.available)("a founding that does not succeed", () => {
  const spec = { id: "1", profile: "default" }

  it("ends when the upload breaks, or when the replica is stopped", async () => {
    const node = await machine(etcd)
    const broken = new ReadableStream({ pull: (stream) => stream.error(new Error("connection reset")) })
    assert.match(await failureOf(node.found("a", { _tag: "backup", bytes: broken })), /backup: connection reset/)

    const replica = await node.host.prepare("acme", "b", spec)
    const hanging = failureOf(node.host.founder.found(replica, { _tag: "backup", bytes: new ReadableStream() }))
    await until("it waits for bytes", () => existsSync(node.pathOf(replica, "founding/backup")))
    await node.host.stop(replica)
    assert.match(await hanging, /b was stopped/)
    assert.match(await failureOf(node.host.start(replica, { role: "voter", command: [] })), /not finished/)
  })

  it("names the flag that the engine refuses, and leaves the survivor running", async () => {
    const node = await machine(etcd, {
      profiles: { bad: { program: etcd.program, flags: ["--quota-backend-bytes=secret"] } }
    })
    const first = await node.found("first")
    const replica = await node.host.prepare("acme", "next", { id: "2", profile: "bad" })
    const failure = await failureOf(node.host.founder.found(replica, { _tag: "survivor", replica: first }))
    assert.match(failure, /exited with \d+: invalid value "\*\*\*" for flag -quota-backend-bytes/)
    await etcd.write(first, "a")
    assert.isFalse((await node.stateOf(replica)).isRunning)
  })

  it("refuses a survivor whose log is damaged, but not one whose last write is torn", async () => {
    const node = await machine(etcd)
    const first = await node.found("first")
    for (const key of ["a", "b".repeat(4000)]) await etcd.write(first, key)
    const last = await node.host.founder.lastEntry(first)
    await node.host.stop(first)
    const [file] = globSync(node.pathOf(first, "data/member/wal/*.wal"))
    const log = readFileSync(file).subarray(0, 65_536)
    const middle = log.indexOf("bbbb") + 2000

    writeFileSync(file, log.with(middle, 1))
    assert.match(await failureOf(node.found("x", { _tag: "survivor", replica: first })), /\.wal is damaged at/)
    writeFileSync(file, log.fill(0, middle))
    assert.deepStrictEqual(await node.host.founder.lastEntry(first), { ...last, index: last.index - 1 })
  })
})
