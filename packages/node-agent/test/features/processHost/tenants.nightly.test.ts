/** Confinement and a group's limit, on real engines. */
import { randomBytes } from "node:crypto"
import { existsSync, readFileSync, renameSync, statSync, writeFileSync } from "node:fs"

import { httpAnswer, requireEngine, selfSigned } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"

import { tenantCa } from "../../support/tenantCa.ts"
import { etcd, etcdVersions, holds, rqlite } from "./engines.ts"
import { backupOf, forTest, isAlive, machine, powerCut, until } from "./machine.ts"

const canConfine = requireEngine("bubblewrap", "confined replicas").available

const sql = async ({ url }, route, ...statements) =>
  (await httpAnswer(`${url}/db/${route}`, { method: "POST", body: JSON.stringify(statements) })).body

describe.skipIf(!rqlite.available || !canConfine)("confined rqlite", () => {
  it("can name no file outside its directory, and stops gracefully after a restart of its agent", async () => {
    const node = await machine(rqlite)
    const other = await node.found("other")
    const own = await node.found("own")
    await rqlite.write(other, "secret")
    const read = (path) =>
      sql(own, "query?level=none", `ATTACH '${path}/data/db.sqlite' AS other`, "SELECT k FROM other.t")
    assert.include(await read(node.pathOf(other)), "secret")

    await node.boot({ confine: true })
    assert.isTrue((await node.stateOf(own)).isOutdated)
    await node.host.restart(own)
    await rqlite.write(own, "mine")
    for (const path of [node.pathOf(other), `/proc/${node.pidOf(other)}/cwd`])
      assert.notInclude(await read(path), "secret")
    for (const directory of [node.folder, "/", "/dev"])
      assert.include(await sql(own, "execute", `VACUUM INTO '${directory}/copy'`), "error")
    assert.isFalse(existsSync(`${node.folder}/copy`))

    const restored = await node.found("restored", backupOf(await rqlite.backup(own)))
    const pid = node.pidOf(own)
    await holds(rqlite, restored, ["mine"])
    await node.boot({ confine: true })
    await node.host.stop(own)
    assert.isFalse(isAlive(pid))
    assert.match(readFileSync(node.pathOf(own, "log"), "utf8").slice(-200), /rqlite server stopped/)
  })

  it("gets a certificate that is replaced by a rename", async () => {
    const first = (await forTest(selfSigned)).files
    const second = (await forTest(selfSigned)).files
    const bundle = `${first.certificate}.both`
    writeFileSync(bundle, [first, second].map(({ certificate }) => readFileSync(certificate, "utf8")).join(""))
    const flags = [`-http-cert=${first.certificate}`, `-http-key=${first.key}`]
    const node = await machine(rqlite, { confine: true, flags, backend: { tls: { ca: bundle } } })
    const replica = await node.found("a")
    for (const part of ["key", "certificate"]) renameSync(second[part], first[part])
    await until("the new certificate", async () => (await node.stateOf(replica)).isOutdated === false)
    await rqlite.write(replica, "a", { tls: first })
    assert.deepStrictEqual(await rqlite.keys(replica, { tls: first }), ["a"])
  })
})

it.skipIf(!etcd.available || !canConfine)("confined etcd is restored and recovered", async () => {
  const node = await machine(etcd, { confine: true })
  const first = await node.found("a")
  await etcd.write(first, "a")
  const restored = await node.found("b", backupOf(await etcd.backup(first)))
  assert.deepStrictEqual(await etcd.keys(await node.found("c", { _tag: "survivor", replica: restored })), ["a"])
})

describe.for(etcdVersions)("$name", (version) => {
  it.skipIf(!version.available)("admits the clients of a stored CA with a negative serial number", async () => {
    const { files } = await forTest(selfSigned)
    const flags = [
      `--cert-file=${files.certificate}`,
      `--key-file=${files.key}`,
      `--trusted-ca-file=${files.certificate}`,
      "--client-cert-auth"
    ]
    const tls = { ca: files.certificate, cert: files.certificate, key: files.key }
    const node = await machine(version, { flags, backend: { tls } })
    const ca = tenantCa(`${node.folder}/old`, "-set_serial -5")
    const client = tenantCa(`${node.folder}/app`, `-CA ${ca} -CAkey ${node.folder}/old.key`)
    const replica = await node.host.prepare("acme", "a", { id: "id-a", profile: "default" })
    await node.host.tenants.configure(replica, { clientCa: "old", clientCaPem: readFileSync(ca, "utf8") })
    await node.host.founder.found(replica, { _tag: "empty" })
    const tenant = { certificate: client, key: `${node.folder}/app.key` }
    assert.include((await httpAnswer(`${replica.url}/version`, { tls: tenant })).body, "etcdserver")
  })
})

it.skipIf(!rqlite.available)(
  "rqlite stops above its limit, also for the next agent, and runs again under a higher one",
  async () => {
    const node = await machine(rqlite)
    const replica = await node.found("a")
    await node.host.tenants.configure(replica, { maxBytes: 2 ** 20 })
    assert.isFalse((await node.stateOf(replica)).isOutdated)
    await rqlite.write(replica, "a")
    await sql(replica, "execute", "CREATE TABLE big AS SELECT zeroblob(2000000)")
    await until("it stops", async () => !(await node.stateOf(replica)).isRunning)
    await node.boot()
    await until("it is over its limit", async () => (await node.stateOf(replica)).isOverLimit)
    await until("it stops again", async () => !(await node.stateOf(replica)).isRunning)
    assert.deepInclude(await node.stateOf(replica), { isOverLimit: true, isBroken: false })
    await node.host.tenants.configure(replica, { maxBytes: 2 ** 24 })
    await holds(rqlite, replica, ["a"])
  }
)

it.skipIf(!rqlite.available)(
  "a file that a tenant attaches beside its database cannot grow without bounds",
  async () => {
    const node = await machine(rqlite)
    const replica = await node.found("a")
    await node.host.tenants.configure(replica, { maxBytes: 2 ** 20 })
    await rqlite.write(replica, "a")
    await sql(replica, "execute", "ATTACH 'side.db' AS side", "CREATE TABLE side.big AS SELECT zeroblob(45000000)")
    await until("it is over its limit", async () => (await node.stateOf(replica)).isOverLimit)
    assert.isBelow((await node.stateOf(replica)).databaseBytes, 2 ** 20)
  }
)

it.skipIf(!rqlite.available)("a backup that is larger than the limit is refused", async () => {
  const node = await machine(rqlite)
  const source = await node.found("a")
  await rqlite.write(source, "a")
  await sql(source, "execute", "CREATE TABLE big AS SELECT zeroblob(2000000)")
  const replica = await node.host.prepare("acme", "b", { id: "id-b", profile: "default" })
  await node.host.tenants.configure(replica, { maxBytes: 2 ** 20 })
  const backup = backupOf(await rqlite.backup(source))
  const refusal = await node.host.founder.found(replica, backup).catch(String)
  assert.include(refusal, "larger than the group's limit of 1")
})

it.skipIf(!rqlite.available)("rqlite's size is what it counts, so a VACUUM does not stop it", async () => {
  // Without snapshots, the WAL keeps both copies of the data.
  const node = await machine(rqlite, { flags: ["-raft-snap-int=1h"] })
  const replica = await node.found("a")
  await rqlite.write(replica, "a")
  await sql(replica, "execute", "CREATE TABLE big AS SELECT zeroblob(3000000)", "DROP TABLE big")
  await sql(replica, "execute", "VACUUM")
  const pid = node.pidOf(replica)
  await node.host.tenants.configure(replica, { maxBytes: 2 ** 20 })
  assert.isAbove(statSync(node.pathOf(replica, "data/db.sqlite-wal")).size, 2 ** 21)
  await until("its count", async () => (await node.stateOf(replica)).databaseBytes < 2 ** 16)

  // A stopped replica's files prove nothing either.
  await powerCut(node, replica)
  await node.boot()
  await holds(rqlite, replica, ["a"])
  assert.notStrictEqual(node.pidOf(replica), pid)
  assert.deepInclude(await node.stateOf(replica), { isRunning: true, isOverLimit: false })
})

it.skipIf(!rqlite.available)("a table named pragma_page_count does not hide rqlite's size", async () => {
  const node = await machine(rqlite)
  const replica = await node.found("a")
  await node.host.tenants.configure(replica, { maxBytes: 2 ** 20 })
  await rqlite.write(replica, "a")
  const disguise = [
    "CREATE VIRTUAL TABLE pragma_page_count USING fts5(page_count)",
    "INSERT INTO pragma_page_count VALUES (1)"
  ]
  assert.notInclude(await sql(replica, "execute", ...disguise), "error")
  await sql(replica, "execute", "CREATE TABLE big AS SELECT zeroblob(2000000)")
  await until("it is over its limit", async () => (await node.stateOf(replica)).isOverLimit)
})

describe.for(etcdVersions)("the size of $name", (version) => {
  it.skipIf(!version.available)("is what its quota counts, and not the length of its file", async () => {
    const node = await machine(version)
    const replica = await node.found("a")
    await version.write(replica, "k".repeat(200_000))
    await until("its count", async () => (await node.stateOf(replica)).databaseBytes > 200_000)
    await until("it is etcd's own figure", async () => {
      const { body } = await httpAnswer(`${replica.url}/metrics`)
      const counted = Number(/^etcd_mvcc_db_total_size_in_bytes (\S+)/m.exec(body)[1])
      return counted > 200_000 && (await node.stateOf(replica)).databaseBytes === counted
    })
    assert.isBelow((await node.stateOf(replica)).databaseBytes, 2 ** 20)
  })
})

const foundWithLimit = async (node, maxBytes) => {
  const replica = await node.host.prepare("acme", "a", { id: "id-a", profile: "default" })
  await node.host.tenants.configure(replica, { maxBytes })
  await node.host.founder.found(replica, { _tag: "empty" })
  return replica
}

it.skipIf(!rqlite.available)("rqlite's log and WAL stay small while a tenant keeps replacing one row", async () => {
  const node = await machine(rqlite, { flags: ["-raft-snap-int=1h"] })
  const replica = await foundWithLimit(node, 8 * 2 ** 20)
  await sql(replica, "execute", "CREATE TABLE doc AS SELECT 1 v")
  const write = () => sql(replica, "execute", ["UPDATE doc SET v = ?", randomBytes(375_000).toString("base64")])
  for (let count = 0; count < 160; count++) {
    assert.include(await write(), '"rows_affected":1')
    await until("a snapshot", () => statSync(node.pathOf(replica, "data/db.sqlite-wal")).size < 12 * 2 ** 20)
  }
  // Without compaction, it would have 60 MB.
  assert.isBelow(statSync(node.pathOf(replica, "data/raft.db")).blocks * 512, 32 * 2 ** 20)
  assert.deepInclude(await node.stateOf(replica), { isRunning: true, isOverLimit: false })
})

for (const engine of etcdVersions)
  it.skipIf(!engine.available)(`the history of ${engine.name} is compacted before it fills the quota`, async () => {
    const node = await machine(engine)
    const { url } = await foundWithLimit(node, 16 * 2 ** 20)
    const call = async (path, body) =>
      JSON.parse((await httpAnswer(`${url}/v3/${path}`, { method: "POST", body: JSON.stringify(body) })).body)
    const put = () => call("kv/put", { key: btoa("doc"), value: randomBytes(250_000).toString("base64") })
    const first = { key: btoa("doc"), revision: (await put()).header.revision, count_only: true }
    for (let count = 0; count < 160; count++) {
      if (count === 16) assert.strictEqual((await call("kv/range", first)).count, "1")
      assert.property(await put(), "header")
      await until("room", async () => (await call("maintenance/status", {})).dbSizeInUse < 12 * 2 ** 20)
    }
    assert.include((await call("kv/range", first)).message, "compacted")
  })

it.skipIf(!rqlite.available)("the host finds a broken page in a copy of rqlite's live file", async () => {
  const node = await machine(rqlite)
  const replica = await node.found("a")
  await sql(replica, "execute", "CREATE TABLE big AS SELECT zeroblob(100000)")
  assert.isFalse(await node.host.isFileDamaged(replica))
  await httpAnswer(`${replica.url}/snapshot`, { method: "POST" })
  const file = node.pathOf(replica, "data/db.sqlite")
  writeFileSync(file, readFileSync(file).fill(0xff, 4096, 8192), { flag: "r+" })
  assert.isTrue(await node.host.isFileDamaged(replica))
  assert.isFalse(existsSync(node.pathOf(replica, "check")))
})
