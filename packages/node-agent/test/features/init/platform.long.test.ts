import { readdir, readFile, stat, writeFile } from "node:fs/promises"
import { join } from "node:path"

import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { parse } from "yaml"

import { hashToken } from "../../../src/config/files/apiTokens.ts"
import { callProgram } from "../../cli/callProgram.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

const three = "--node n1=10.0.0.1 --node n2=db2.example --node n3=fd00::3"
const tls = "--tls-ca /pki/ca.pem --tls-cert /pki/node.pem --tls-key /pki/node.key"

const inFolder = (test: (tools) => Promise<void>) =>
  Effect.flatMap(temporaryFolder, (folder) => {
    const text = (name: string) => readFile(join(folder, name), "utf8")
    const run = (line: string) => callProgram(`${line} --folder ${folder}`)
    const config = async (id: string) => parse(await text(`coterie-${id}.yaml`))
    return Effect.promise(() => test({ config, folder, run, text }))
  })

it.live("init --platform writes files that an agent accepts, and a token that they know", () =>
  inFolder(async ({ config, folder, run, text }) => {
    assert.match((await run(`init --platform etcd --plaintext ${three}`)).out, /the replicas have no TLS/)
    for (const id of ["n1", "n2", "n3"]) {
      const { code, err } = await callProgram(`config check -c ${folder}/coterie-${id}.yaml`)
      assert.strictEqual(code, 0, err)
      assert.include(err, "replicas.profiles.default.flags require no certificate")
    }
    const { api, decommission, replicas } = await config("n2")
    assert.deepStrictEqual([api.ops, decommission.enabled, replicas.mode], ["127.0.0.1:7480", true, "act"])
    assert.deepStrictEqual(replicas.profiles.default.flags, ["--auto-compaction-retention=1h"])
    assert.isTrue(replicas.profiles.default.defragment)
    assert.include(replicas.profiles.default.backup.directory, "/var/lib/coterie/backups")
    assert.include(await text("coterie.tokens"), hashToken((await text("operator.token")).trim()))
    assert.strictEqual((await stat(join(folder, "operator.token"))).mode & 0o777, 0o600)
    assert.match((await run(`init --platform etcd --plaintext ${three}`)).err, /already exist/)
  })
)

it.live.each(["etcd", "rqlite --auth-file /pki/users.json"])(
  "init --platform %s sets the agents' account up",
  (engine) =>
    inFolder(async ({ config, folder, run, text }) => {
      assert.match(
        (await run(`init --platform ${engine} --plaintext ${three}`)).out,
        /together with .*coterie.password/
      )
      const { backend, replicas } = await config("n1")
      assert.strictEqual((await stat(join(folder, backend.password_file))).mode & 0o777, 0o600)
      if (engine === "etcd") return assert.isTrue(replicas.host.createAccount)
      const password = (await text(backend.password_file)).trim()
      assert.include(JSON.parse(await text("users.json"))[0], { username: backend.username, password })
      const client = { username: "client", password: (await text("client.password")).trim() }
      assert.include(JSON.parse(await text("users.json"))[1], client)
      assert.deepStrictEqual(replicas.profiles.default.flags, ["-auth=/pki/users.json"])
    })
)

it.live.each([
  ["etcd", "--client-cert-auth", /etcdctl --cacert \S+ca.pem --cert \S+client.pem --key \S+client.key --endpoints/],
  ["rqlite", "-http-verify-client", /curl --cacert \S+ca.pem --cert \S+client.pem --key \S+client.key --json/]
])("init --platform %s requires certificates by default, and prints a client's command", ([engine, flag, command]) =>
  inFolder(async ({ folder, run, text }) => {
    const nodes = "--node n1=127.0.0.1 --node n2=127.0.0.2 --node n3=127.0.0.3"
    assert.match((await run(`init --platform ${engine} ${nodes}`)).out, command)
    assert.include(parse(await text("n1/coterie.yaml")).replicas.profiles.default.flags, flag)
    assert.notInclude((await callProgram(`config check -c ${folder}/n1/coterie.yaml`)).err, "replicas.profiles")
  })
)

it.live.each(["--plaintext", tls])("init %s confines rqlite, and config check names a file that does not", (flags) =>
  inFolder(async ({ config, folder, run, text }) => {
    await run(`init --platform rqlite ${three} ${flags}`)
    assert.isTrue((await config("n1")).replicas.profiles.default.confine)
    assert.include(await text("coterie.service"), "RestrictNamespaces=user mnt")
    if (flags === tls) return
    await writeFile(`${folder}/old.yaml`, (await text("coterie-n1.yaml")).replace(/.*confine: true.*\n/, ""))
    const { code, err } = await callProgram(`config check -c ${folder}/old.yaml`)
    assert.strictEqual(code, 0, err)
    assert.include(err, "replicas.profiles.default lacks confine: true")
  })
)

it.live("join --like moves a file to a new machine, which votes only if asked to", () =>
  inFolder(async ({ config, folder, run }) => {
    await run(`init --platform rqlite ${three} ${tls}`)
    const like = `--like ${folder}/coterie-n1.yaml`
    await run(`join n4 ${like} --host 10.0.0.4 node.zone=b`)
    await run(`join n5 ${like} --host db5.example --voter`)
    const [n1, n4, n5] = await Promise.all(["n1", "n4", "n5"].map(config))
    assert.include(n1.replicas.profiles.default.flags, "-node-ca-cert=/pki/ca.pem")
    assert.deepStrictEqual(n4, {
      ...n1,
      node: { id: "n4", zone: "b" },
      peer: { listen: "10.0.0.4:7481" },
      membership: {
        ...n1.membership,
        peers: [...n1.membership.peers, { id: "n4", address: "http://10.0.0.4:7481" }],
        join: true
      }
    })
    assert.deepStrictEqual(n5.election.voters, ["n1", "n2", "n3", "n5"])
    assert.match((await run(`join n6 ${like} --host db2.example`)).err, /n2 has the host db2.example/)
  })
)

it.live.each([
  [`init --platform nats ${three}`, "must be etcd or rqlite"],
  ["init --platform etcd --node n1=10.0.0.1", "at least three machines"],
  [`init --platform etcd ${three} --node n4`, "expected --node ID=HOST"],
  [`init --platform etcd ${three} --node n4=10.0.0.4:2379`, "without a port"],
  [`init --platform etcd ${three} --node n4=10.0.0.1`, "two nodes have the host"],
  [`init --platform etcd ${three} --node n4=127.0.0.1`, "cannot reach a loopback address"],
  [`init --platform etcd ${three} --node N1=10.0.0.4`, "distinct ids"],
  [`init --platform etcd ${three} --tls-ca /ca.pem`, "together"],
  [`init --platform etcd ${three} ${tls.replace("/pki/ca", "ca")}`, "absolute path"],
  [`init --platform etcd ${three} --replica-ports 80-81`, "replicas.host.ports"],
  [`init --platform etcd ${three} 127.0.0.1:1`, "contacts no engine"],
  [`init --platform etcd ${three} --auth-file /users.json`, "has no file of users"],
  [`init --platform rqlite ${three} --auth-file users.json`, "absolute path"],
  [`init ${three}`, "need --platform"],
  ["init --plaintext", "need --platform"],
  [`init --platform etcd ${three} --plaintext --tls`, "switches TLS off"],
  [`init --platform etcd ${three} --plaintext ${tls}`, "switches TLS off"],
  ["join n4 --host 10.0.0.4", "need --like"],
  ["join n4 --like missing.yaml", "needs --host"],
  ["join n4 --like missing.yaml --host 10.0.0.4", "missing.yaml"]
])("%s is refused, and writes nothing", ([line, reason]) =>
  inFolder(async ({ folder, run }) => {
    const { code, err } = await run(line)
    assert.include(err, reason)
    assert.deepStrictEqual([code, await readdir(folder)], [2, []])
  })
)
