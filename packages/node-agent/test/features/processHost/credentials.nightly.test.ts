/** Groups with TLS and credentials. */
import { X509Certificate } from "node:crypto"
import { once } from "node:events"
import { readFileSync, utimesSync, writeFileSync } from "node:fs"
import { connect } from "node:tls"

import { selfSigned } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"

import { makeCa } from "../../support/certificates.ts"
import { etcd, holds, rqlite } from "./engines.ts"
import { backupOf, failureOf, forTest, machine, until } from "./machine.ts"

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
  // rqlite serves a snapshot's rows a moment before Raft records the snapshot.
  await until("its last entry", async () => (await node.host.founder.lastEntry(second)).index > 0)
})

it.skipIf(!rqlite.available)("changed users or CAs outdate a replica, and must not lock the agent out", async () => {
  const node = await machine(rqlite)
  const first = await makeCa()
  const second = await makeCa()
  const [ca, cert, key, auth, trusted] = ["ca", "cert", "key", "auth", "trusted"].map(
    (name) => `${node.folder}/${name}`
  )
  const user = { username: "agent", password: "secret" }
  const pair = await first.issue("n1")
  const users = (change) => JSON.stringify([{ ...user, perms: ["all"], ...change }])
  const files = { [ca]: first.ca, [cert]: pair.cert, [key]: pair.key, [auth]: users(), [trusted]: first.ca }
  for (const file of [ca, cert, key, auth]) writeFileSync(file, files[file])
  const settings = {
    flags: [
      `-auth=${auth}`,
      `-http-ca-cert=${trusted}`,
      `-http-cert=${cert}`,
      `-http-key=${key}`,
      "-http-verify-client"
    ],
    backend: { ...user, tls: { ca, cert, key } }
  }
  await node.boot(settings)
  assert.include(await failureOf(node.found("missing")), trusted)
  writeFileSync(trusted, first.ca)
  const replica = await node.found("a")
  const isOutdated = async () => (await node.stateOf(replica)).isOutdated

  // An earlier release has stored no hash.
  await node.halt()
  const record = () => JSON.parse(readFileSync(node.pathOf(replica, "replica.json"), "utf8"))
  writeFileSync(node.pathOf(replica, "replica.json"), JSON.stringify({ ...record(), filesHash: undefined }))
  await node.boot(settings)
  assert.isFalse(await isOutdated())
  await until("the hash", () => record().filesHash !== undefined)

  for (const [file, text, problem] of [
    [trusted, second.ca, /lacks the CA of the certificate of agent n1/],
    [trusted, "", /holds no certificate/],
    [trusted, second.ca + first.ca, /^none$/],
    [auth, users({ password: "other" }), /add a second user/],
    [auth, users({ username: "other" }), /lacks the user agent/],
    [auth, users({ perms: ["status", "ready"] }), /no replica could join/],
    [auth, users().slice(0, -9), /not a JSON list/],
    [auth, users().replace("username", "Username"), /^none$/]
  ]) {
    writeFileSync(file, text)
    // The host takes the hash into use a moment after the file shows it.
    await until("an outdated replica", isOutdated)
    assert.match((await node.host.restartProblem(replica)) ?? "none", problem)
    writeFileSync(file, files[file])
    assert.isFalse(await isOutdated())
  }
  writeFileSync(trusted, second.ca + first.ca)
  await node.host.restart(replica)
  assert.isFalse(await isOutdated())
})

it.skipIf(!rqlite.available)("a certificate with an old time gets loaded, or its replica is outdated", async () => {
  const node = await machine(rqlite)
  const issuer = await makeCa()
  const [ca, cert, key] = ["ca", "cert", "key"].map((name) => `${node.folder}/${name}`)
  const install = async (days) => {
    const pair = await issuer.issue("n1")
    const time = Date.now() / 1000 + days * 86_400
    for (const [file, text] of [
      [cert, pair.cert],
      [key, pair.key]
    ]) {
      writeFileSync(file, text)
      utimesSync(file, time, time)
    }
    return new X509Certificate(pair.cert).fingerprint256
  }
  writeFileSync(ca, issuer.ca)
  await install(-1)
  const flags = ["http", "node"].flatMap((side) => [`-${side}-cert=${cert}`, `-${side}-key=${key}`])
  await node.boot({ flags, backend: { tls: { ca } } })
  const replica = await node.found("a")
  const isOutdated = async () => (await node.stateOf(replica)).isOutdated
  const served = () =>
    Promise.all(
      [replica.url, replica.peerAddress].map(async (address) => {
        const socket = connect({
          host: "127.0.0.1",
          port: Number(address.split(":").at(-1)),
          ca: issuer.ca
        })
        await once(socket, "secureConnect")
        const { fingerprint256 } = socket.getPeerCertificate()
        socket.destroy()
        return fingerprint256
      })
    )

  const older = await install(-2)
  assert.isFalse(await isOutdated())
  assert.deepStrictEqual(await served(), [older, older])

  // After a file from the future, touching does not help.
  await install(1)
  await served()
  const current = await install(0)
  await until("an outdated replica", isOutdated)
  await node.host.restart(replica)
  await until("its certificate", async () => String(await served()) === String([current, current]))
  assert.isFalse(await isOutdated())
})
