/** The files that people have of an etcd cluster. */
import { createHash } from "node:crypto"
import { readFileSync } from "node:fs"
import { gzipSync } from "node:zlib"

import { assert, it } from "@effect/vitest"

import { countKeys } from "../../../src/hosting/backups/describeBackup.ts"
import { etcd as engine } from "./engines.ts"
import { backupOf, failureOf, machine } from "./machine.ts"

const flags = ["--heartbeat-interval=40", "--election-timeout=200", "--bcrypt-cost=4"]

const call = async ({ url }, path, body = {}, headers = {}) => {
  const response = await fetch(`${url}/v3/${path}`, { method: "POST", headers, body: JSON.stringify(body) })
  assert.isTrue(response.ok, path)
  return response.json()
}

it.skipIf(!engine.available)(
  `${engine.name} restores a compressed member/snap/db with accounts and alarms`,
  async () => {
    const node = await machine(engine, { flags, backend: { username: "coterie", password: "new" } })
    const old = await node.found("old")
    await engine.write(old, "a")
    for (const name of ["root", "coterie"]) await call(old, "auth/user/add", { name, password: "old" })
    await call(old, "auth/user/grant", { user: "root", role: "root" })
    for (const alarm of ["NOSPACE", "CORRUPT"])
      await call(old, "maintenance/alarm", { action: "ACTIVATE", memberID: "7", alarm })
    await call(old, "auth/enable")
    await node.host.stop(old)
    const database = readFileSync(node.pathOf(old, "data/member/snap/db"))

    const zeroed = Buffer.from(database).fill(0, 8192)
    assert.match(await failureOf(node.found("zeroed", backupOf(zeroed))), /^the database is damaged/)
    assert.match(await failureOf(node.found("short", backupOf(database.subarray(0, 12_288)))), /cut off/)
    let unpacked
    const restore = (name, password) =>
      node.found(name, {
        ...backupOf(gzipSync(database)),
        onUnpacked: (hash) => (unpacked = hash),
        login: password && { username: "root", password }
      })
    assert.match(await failureOf(restore("none")), /authentication enabled.*user coterie.*--password-file/)
    assert.match(await failureOf(restore("wrong", "guess")), /password is wrong/)

    const restored = await restore("right", "old")
    assert.strictEqual(unpacked, createHash("sha256").update(database).digest("hex"))
    for (const warning of [/last writes/, /agents' password/, /NOSPACE/, /CORRUPT/])
      assert.match(restored.warnings.join(), warning)
    const { token } = await call(restored, "auth/authenticate", { name: "coterie", password: "new" })
    const put = await call(restored, "kv/put", { key: btoa("a"), prev_kv: true }, { authorization: token })
    assert.strictEqual(put.prev_kv.key, btoa("a"))
  }
)

it.skipIf(!engine.available)(`${engine.name} refuses keys above the quota, and counts no history`, async () => {
  const large = await machine(engine, { flags })
  const databaseWith = async (name, keys) => {
    const old = await large.found(name)
    for (const key of [...keys, "gone"])
      await call(old, "kv/put", { key: btoa(key.padStart(200)), value: "A".repeat(200_000) })
    await call(old, "kv/deleterange", { key: btoa("gone".padStart(200)) })
    await large.host.stop(old)
    const path = large.pathOf(old, "data/member/snap/db")
    assert.strictEqual(await countKeys(path), new Set(keys).size)
    return backupOf(readFileSync(path))
  }
  const full = await databaseWith("full", "abcdefghij".split(""))
  const rewritten = await databaseWith("rewritten", "ababababab".split(""))
  const small = await machine(engine, { flags: [...flags, "--quota-backend-bytes=1000000"] })
  assert.match(await failureOf(small.found("full", full)), /needs .* raise the group's --max-size/)
  const restored = await small.found("rewritten", rewritten)
  await call(restored, "kv/put", { key: btoa("c") })
  await small.host.stop(restored)
  assert.strictEqual(await countKeys(small.pathOf(restored, "data/member/snap/db")), 3)
})
