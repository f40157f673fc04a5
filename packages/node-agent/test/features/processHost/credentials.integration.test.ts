/** Groups with TLS and credentials. */
import { writeFileSync } from "node:fs"

import { selfSigned } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"

import { backupOf, etcd, failureOf, forTest, holds, machine, rqlite } from "./machine.ts"

it.skipIf(!etcd.available)("founds, grows and recovers etcd with client certificates", async () => {
  const { certificate, key } = (await forTest(selfSigned)).files
  const flags = ["", "peer-"].flatMap((side) => [
    `--${side}cert-file=${certificate}`,
    `--${side}key-file=${key}`,
    `--${side}trusted-ca-file=${certificate}`,
    `--${side}client-cert-auth`
  ])
  const access = { tls: { certificate, key } }
  const node = await machine(etcd, { flags, backend: { tls: { ca: certificate } } })
  assert.match(await failureOf(node.found("refused")), /https:.* failed: .*; check backend.tls/s)

  await node.boot({ backend: { tls: { ca: certificate, cert: certificate, key } } })
  const first = await node.found("a")
  await etcd.write(first, "a", access)
  const second = await node.host.prepare("acme", "b")
  await etcd.join(node.host, first, second, access)
  await holds(etcd, second, ["a"], access)
  await node.host.stop(first)
  const recovered = await node.found("c", { _tag: "survivor", replica: second })
  assert.deepStrictEqual(await etcd.keys(recovered, access), ["a"])
})

it.skipIf(!rqlite.available)("restores and grows rqlite with the agent's credentials", async () => {
  const { certificate, key } = (await forTest(selfSigned)).files
  const node = await machine(rqlite)
  const plain = await node.found("plain")
  await rqlite.write(plain, "a")
  const backup = await rqlite.backup(plain)

  const [user, reader] = ["agent", "reader"].map((username) => ({ username, password: "secret" }))
  const users = [
    { ...user, perms: ["all"] },
    { ...reader, perms: ["ready", "join", "join-read-only", "remove"] },
    { ...user, username: "joiner", perms: ["ready", "join", "remove"] }
  ]
  writeFileSync(`${node.folder}/users.json`, JSON.stringify(users))
  const flags = [
    `-auth=${node.folder}/users.json`,
    `-node-ca-cert=${certificate}`,
    ...["http", "node"].flatMap((side) => [`-${side}-cert=${certificate}`, `-${side}-key=${key}`])
  ]
  await node.boot({ flags, backend: { tls: { ca: certificate } } })
  assert.match(await failureOf(node.found("anonymous")), /has -auth, so set backend.username/)
  await node.boot({ flags, backend: { ...user, username: "joiner", tls: { ca: certificate } } })
  assert.match(await failureOf(node.found("alone")), /give joiner the permission join-read-only in/)
  await node.boot({ flags, backend: { ...reader, tls: { ca: certificate } } })
  assert.match(await failureOf(node.found("refused", backupOf(backup))), /the permission load/)

  await node.boot({ flags, backend: { ...user, tls: { ca: certificate } } })
  const first = await node.found("a", backupOf(backup))
  const second = await node.host.prepare("acme", "b")
  await rqlite.join(node.host, first, second)
  await holds(rqlite, second, ["a"], { user, tls: { certificate, key } })
  assert.isAbove((await node.host.founder.lastEntry(second)).index, 0)
})
