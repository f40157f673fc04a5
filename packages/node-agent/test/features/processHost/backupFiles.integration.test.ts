/** The files that people have of an etcd cluster. */
import { readFileSync } from "node:fs"
import { gzipSync } from "node:zlib"

import { assert, it } from "@effect/vitest"

import { backupOf, etcd as engine, failureOf, machine } from "./machine.ts"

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
    const restore = (name, password) =>
      node.found(name, {
        ...backupOf(gzipSync(database)),
        login: password && { username: "root", password }
      })
    assert.match(await failureOf(restore("none")), /authentication enabled.*user coterie.*--password-file/)
    assert.match(await failureOf(restore("wrong", "guess")), /password is wrong/)

    const restored = await restore("right", "old")
    for (const warning of [/last writes/, /agents' password/, /NOSPACE/, /CORRUPT/])
      assert.match(restored.warnings.join(), warning)
    const { token } = await call(restored, "auth/authenticate", { name: "coterie", password: "new" })
    const put = await call(restored, "kv/put", { key: btoa("a"), prev_kv: true }, { authorization: token })
    assert.strictEqual(put.prev_kv.key, btoa("a"))
  }
)
