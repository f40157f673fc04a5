/** The host's backups of real replicas. */
import { execFileSync } from "node:child_process"
import { existsSync, globSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"
import { gzipSync } from "node:zlib"

import { requireCapability } from "@coterie/tools-engines"
import { assert, it, onTestFinished, vi } from "@effect/vitest"
import { Effect } from "effect"

import { checkPages } from "../../../src/engines/etcd/hosting/checkPages.ts"
import { toolsOf } from "../../../src/features/processHost/profiles.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"
import { etcd, etcdVersions, rqlite } from "./engines.ts"
import { backupOf, failureOf, forTest, machine, until } from "./machine.ts"

const quickElections = {
  etcd: ["--heartbeat-interval=20", "--election-timeout=100"],
  rqlite: ["-raft-timeout=100ms", "-raft-election-timeout=100ms", "-raft-leader-lease-timeout=100ms"]
}

const withBackups = async (engine, keys = {}) => {
  const directory: string = await forTest(temporaryFolder)
  const profile = {
    program: engine.program,
    flags: quickElections[engine.kind],
    backup: { directory, ...keys }
  }
  const node = await machine(engine, { profiles: { default: profile } })
  const replica = await node.found("a")
  await engine.write(replica, "a")
  return { directory, node, replica, take: () => node.host.backups.take(replica) }
}

for (const engine of [...etcdVersions, rqlite])
  it.skipIf(!engine.available)(`a backup of ${engine.name} is private, and restores by its name`, async () => {
    const { directory, node, replica, take } = await withBackups(engine)
    const { name, sizeBytes } = await take()
    assert.match(name, /^acme_id-a_n1_\d{8}T\d{6}\.\d{3}Z\.db$/)
    assert.include(statSync(`${directory}/${name}`), { mode: 0o100600, size: sizeBytes })
    assert.match((await node.host.backups.describe(name)).join(), /and 1 (key|table)$/)
    const restored = await node.found("b", { _tag: "backup", bytes: node.host.backups.read(name) })
    assert.deepStrictEqual(await engine.keys(restored), ["a"])
    assert.match(await failureOf(Array.fromAsync(node.host.backups.read(`./${name}`))), /n1 has no backup/)
    await node.host.stop(replica)
    await failureOf(take())
    assert.deepStrictEqual(readdirSync(directory), [name])
  })

it.skipIf(!etcd.available)("retries the command across restarts, and deletes only its own expired files", async () => {
  const remote = `${String(await forTest(temporaryFolder))}/with space`
  const command = ["cp", "{file}", `${remote}/{group} {name}`]
  const { directory, node, take } = await withBackups(etcd, { keep: "1s", command })
  const first = await take()
  const last = await take()
  await until("a problem", async () => (await node.host.backups.status()).copyProblem === "cp exited with 1")
  await node.halt()
  const foreign = "acme_id-a_n1_20200101T000000.000Z.db"
  for (const name of [foreign, ".test@n1.partial"]) writeFileSync(`${directory}/${name}`, "x")
  mkdirSync(remote)
  await node.boot()
  const { list, prune } = node.host.backups
  await until("the copies", async () => (await list()).filter(({ isCopied }) => isCopied).length === 2)
  assert.sameMembers(readdirSync(remote), [`acme ${first.name}`, `acme ${last.name}`])

  const left = (known) => prune({ endedIds: [], superseded: [], ...known }).then(() => readdirSync(directory))
  await until("the expiry", () => Date.now() > last.expiresAt)
  assert.sameMembers(await left({ superseded: [foreign] }), [foreign, last.name])
  assert.sameMembers(await left({ endedIds: ["id-a"] }), [foreign, last.name])
  await until("the deletion", async () => (await left()).join() === foreign)
})

const flipped = (bytes: Buffer, bit: number) => {
  const copy = Buffer.from(bytes)
  copy[bit >> 3] ^= 1 << (bit & 7)
  return copy
}

for (const engine of [etcd, rqlite]) {
  it.skipIf(!engine.available)(`no flipped bit in a backup of ${engine.kind} restores other data`, async () => {
    const { directory, node, replica, take } = await withBackups(engine)
    await engine.write(replica, "balance-1000")
    const { name } = await take()
    const sound = readFileSync(`${directory}/${name}`)
    const inValue = sound.indexOf("balance-1000") + 8
    const anywhere = Array.from({ length: 12 }, () => Math.floor(Math.random() * sound.length))
    // The value, the header, the label's first byte and its group, and the checksum.
    const places = [inValue, 3, 16, 25, 31, ...[512, 475, 1].map((back) => sound.length - back), ...anywhere]
    for (const [index, place] of places.entries()) {
      const bit = 8 * place + (place === inValue ? 3 : Math.floor(Math.random() * 8))
      const copy = { group: "acme", name: `b${index}` }
      const restored = await node.found(copy.name, backupOf(gzipSync(flipped(sound, bit)))).catch(() => undefined)
      if (restored !== undefined) assert.deepStrictEqual(await engine.keys(restored), ["a", "balance-1000"], `${bit}`)
      await node.host.stop(copy)
      await node.host.destroy(copy)
    }
    const withoutLabel = Buffer.from(sound).fill(0, sound.length - 512)
    for (const damaged of [flipped(sound, 8 * (sound.length - 512)), withoutLabel]) {
      writeFileSync(`${directory}/${name}`, damaged)
      assert.match(await failureOf(Array.fromAsync(node.host.backups.read(name))), /damaged.*checksum/)
    }
  })

  it.skipIf(!engine.available)(`a damaged backup of ${engine.kind} lets no earlier one expire`, async () => {
    const { directory, node, take } = await withBackups(engine, { keep: "1s" })
    const first = await take()
    const second = await take()
    const last = await take()
    const path = `${directory}/${last.name}`
    writeFileSync(path, flipped(readFileSync(path), 8 * 5000))
    await until("the expiry", async () => {
      await node.host.backups.prune({ endedIds: [], superseded: [] })
      return Date.now() > last.expiresAt && !existsSync(`${directory}/${first.name}`)
    })
    await node.boot()
    await node.host.backups.prune({ endedIds: [], superseded: [] })
    assert.deepStrictEqual(readdirSync(directory), [second.name])
  })

  it.skipIf(!engine.available)(
    `the host says whose backup of ${engine.kind} it loads, and if it is empty`,
    async () => {
      const { directory, node, take } = await withBackups(engine)
      const empty = await node.host.backups.take(await node.found("e"))
      const refusal = (name, copy) =>
        failureOf(
          node.found(copy, { ...backupOf(gzipSync(readFileSync(`${directory}/${name}`))), whyRefused: JSON.stringify })
        ).then(JSON.parse)
      assert.deepStrictEqual(await refusal((await take()).name, "b"), {
        origin: { group: "acme", id: "id-a" },
        isEmpty: false
      })
      assert.include(await refusal(empty.name, "c"), { isEmpty: true })
    }
  )
}

it.skipIf(!etcd.available)("keeps an expired backup until the command has copied it", async () => {
  const remote = `${String(await forTest(temporaryFolder))}/later`
  const { directory, node, take } = await withBackups(etcd, { keep: "1s", command: ["cp", "{file}", `${remote}/`] })
  const first = await take()
  const last = await take()
  const left = () => node.host.backups.prune({ endedIds: [], superseded: [] }).then(() => readdirSync(directory))
  await until("the expiry", () => Date.now() > last.expiresAt)
  assert.sameMembers(await left(), [first.name, last.name])
  mkdirSync(remote)
  await until("the deletion", async () => (await left()).join() === last.name)
  assert.include(readdirSync(remote), first.name)
})

it.skipIf(!etcd.available)("a clock that is ahead at the start expires no backup and no removed replica", async () => {
  const { directory, node, replica, take } = await withBackups(etcd)
  const names = [(await take()).name, (await take()).name]
  await node.host.stop(replica)
  await node.host.destroy(replica)
  const removed = `${node.directory}/removed`
  const kept = readdirSync(removed)
  const { now } = Date
  const clock = vi.spyOn(Date, "now").mockImplementation(() => now() + 365 * 86_400_000)
  onTestFinished(() => clock.mockRestore())
  // The second start must not take the first one's reading for proof.
  for (const start of [1, 2]) {
    await node.halt()
    // It sorts last, so once it is gone, the host has judged the other replica.
    const witness = `${removed}/acme@w${start}@${Date.now()}.empty`
    mkdirSync(witness)
    await node.boot()
    await until("a sweep", () => !existsSync(witness))
    await node.host.backups.prune({ endedIds: [], superseded: [] })
    assert.deepStrictEqual([readdirSync(directory), readdirSync(removed)], [names, kept])
  }
})

const users = (name) => JSON.stringify([{ username: "*", perms: ["all"] }, { username: name }])

it.skipIf(!rqlite.available)("names the files of a former group until they have changed", async () => {
  const directory: string = await forTest(temporaryFolder)
  writeFileSync(`${directory}/acme.json`, users("former"))
  const node = await machine(rqlite, { flags: [...quickElections.rqlite, `-auth=${directory}/{group}.json`] })
  const former = async () => (await node.host.tenants.describe("acme", "default")).profile.formerFiles
  await failureOf(node.found("failed", backupOf(Buffer.from("a letter"))))
  await node.host.destroy({ group: "acme", name: "failed" })
  assert.deepStrictEqual(await former(), [])
  const replica = await node.found("a")
  await node.host.stop(replica)
  await node.host.destroy(replica)
  await node.boot()
  writeFileSync(`${directory}/acme.json`, users("former"))
  assert.deepStrictEqual(await former(), [`${directory}/acme.json`])
  writeFileSync(`${directory}/acme.json`, users("next"))
  assert.deepStrictEqual(await former(), [])
})

const isRoot = requireCapability("root", "backups on a small disk").available

for (const engine of [etcd, rqlite])
  it.skipIf(!engine.available || !isRoot)(
    `a backup of ${engine.kind} that meets a full disk leaves only the earlier one`,
    async () => {
      const { directory, node, replica, take } = await withBackups(engine)
      execFileSync("mount", ["-t", "tmpfs", "-o", "size=40m", "tmpfs", directory])
      onTestFinished(() => void execFileSync("umount", ["--lazy", directory]))
      const { name } = await take()
      const earlier = readFileSync(`${directory}/${name}`)
      const filler = `${directory}/filler`
      writeFileSync(filler, Buffer.alloc(34 * 2 ** 20))
      assert.match(await failureOf(take()), /more than 85 % full/)
      rmSync(filler)

      // The disk fills after the backup has begun.
      process.kill(node.pidOf(replica), "SIGSTOP")
      const failure = failureOf(take())
      await until("the draft", () => existsSync(`${directory}/.test@n1.partial`))
      writeFileSync(filler, Buffer.alloc(40 * 2 ** 20 - earlier.length - 8000))
      process.kill(node.pidOf(replica), "SIGCONT")
      assert.match(await failure, /no space left/)
      assert.sameMembers(readdirSync(directory), [name, "filler"])
      assert.isTrue(earlier.equals(readFileSync(`${directory}/${name}`)))
      rmSync(filler)
      await take()
    }
  )

it.skipIf(!etcd.available || !isRoot)(
  "writes no backup below a share that is no longer mounted, however long that lasts",
  async () => {
    const { directory, node, take } = await withBackups(etcd)
    const whileMounted = async (work) => {
      execFileSync("mount", ["-t", "tmpfs", "-o", "size=40m", "tmpfs", directory])
      return work().finally(() => execFileSync("umount", ["--lazy", directory]))
    }
    await whileMounted(take)
    await node.halt()
    // The share has been missing for years.
    const [index] = globSync(`${node.folder}/**/backups.json`)
    writeFileSync(index, readFileSync(index, "utf8").replace(/_\d{8}T/, "_20200101T"))
    await node.boot()
    await node.host.backups.prune({ endedIds: [], superseded: [] })
    assert.include(await failureOf(take()), `${directory} held the last backup, and is no longer mounted`)
    assert.deepStrictEqual(readdirSync(directory), [])
    const { name } = await whileMounted(take)

    // An operator who has moved the files to the local disk wants it so.
    writeFileSync(`${directory}/${name}`, "x")
    await take()
  }
)

it.skipIf(!etcd.available || !isRoot)("remembers a share after its last backup has expired", async () => {
  const { directory, node, take } = await withBackups(etcd, { every: "1s", keep: "1s" })
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=40m", "tmpfs", directory])
  const expiry = async () => {
    await node.host.backups.prune({ endedIds: ["id-a"], superseded: [] })
    return readdirSync(directory).length === 0
  }
  await take()
    .then(() => until("the expiry", expiry))
    .finally(() => execFileSync("umount", ["--lazy", directory]))
  assert.include(await failureOf(take()), "is no longer mounted")
})

it.skipIf(!rqlite.available)("refuses the stale file that rqlite sends just after a change of members", async () => {
  const { node, replica, take } = await withBackups(rqlite)
  const learner = await node.host.prepare("acme", "b")
  await node.host.start(learner, { role: "learner", command: ["rqlited", `-join=${replica.peerAddress}`] })
  await until("the join", async () => (await rqlite.members(replica)).length === 2)
  assert.match(await failureOf(take()), /no current backup/)
  await fetch(`${replica.url}/db/query?level=strong&q=SELECT+1`)
  await take()
})

it.skipIf(!rqlite.available)("a backup beside a long query needs no checkpoint, and has the latest write", async () => {
  const { node, replica, take } = await withBackups(rqlite)
  const query =
    "WITH RECURSIVE c(i) AS (SELECT count(*) FROM sqlite_schema UNION ALL SELECT i FROM c) SELECT count(*) FROM c"
  void fetch(`${replica.url}/db/query?db_timeout=60s&q=${encodeURIComponent(query)}`).catch(() => {})
  const store = async () => (await (await fetch(`${replica.url}/status`)).json()).store
  await until("the query", async () => (await store()).sqlite3.conn_pool_stats.ro.in_use > 0)
  await rqlite.write(replica, "b")
  const { name } = await take()
  assert.strictEqual(Number((await store()).raft.last_snapshot_index), 0)
  process.kill(node.pidOf(replica), "SIGKILL")
  const restored = await node.found("b", { _tag: "backup", bytes: node.host.backups.read(name) })
  assert.deepStrictEqual(await rqlite.keys(restored), ["a", "b"])
  const exits = async () => (await node.host.list()).find((one) => one.name === replica.name).exits
  await until("its exit", async () => (await exits()).count === 1)
  assert.strictEqual((await exits()).last, "SIGKILL")
})

for (const engine of etcdVersions)
  it.skipIf(!engine.available)(`the check of a backup of ${engine.name} finds zeroed pages`, async () => {
    const { directory, node, replica } = await withBackups(engine)
    const checks = []
    const { name } = await node.host.backups.take(replica, async (check) => (checks.push(check), {}))
    assert.deepStrictEqual(checks, [{}])
    const file = `${directory}/${name}`
    writeFileSync(file, readFileSync(file).fill(0, 2 * 4096))
    const engineVersion = (await node.host.list())[0].version
    const tools = toolsOf({ sandboxOf: () => Effect.undefined }, { ...engine, engineVersion }, {})
    assert.include(await Effect.runPromise(checkPages(file, tools)), "corrupt page")
  })
