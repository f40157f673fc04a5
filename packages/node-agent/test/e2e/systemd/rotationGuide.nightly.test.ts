/** Types the commands of "Rotate credentials" into a workstation's shell, while a client writes at the group's address. */
import { createPrivateKey, X509Certificate } from "node:crypto"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { pollUntil, requireCapability, requireEngine } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"

import { holderOf, sign } from "../../../src/features/init/cert/x509.ts"
import { openSite, sectionsOf } from "./site.ts"

const suite = "the guide to rotations"
const gates = [
  requireCapability("network-namespaces", suite),
  ...["systemd", "etcd", "etcdctl", "etcdutl", "rqlite"].map((engine) => requireEngine(engine, suite))
]

const blocksOf = (title) => {
  const { text } = sectionsOf("platform", "rotate-credentials").find((section) => section.title === title)
  return Array.from(text.matchAll(/^```sh\n(.*?)^```/gms), ([, commands]) => commands)
}

/** Shell functions. `put KEY` writes at any machine, and `keys URL LOGIN CERTIFICATE` reads at one. */
const clients = {
  etcd: `put() { env -u ETCDCTL_USER timeout 2 etcdctl --endpoints $address put $1 1; }
keys() { ETCDCTL_USER=$2 ETCDCTL_CERT=$3.pem ETCDCTL_KEY=$3.key timeout 3 etcdctl --endpoints $1 get --prefix --keys-only key; }`,
  rqlite: `ask() { curl -fsS -m 2 --cacert ca.pem -u $2 --cert $3.pem --key $3.key "$1" "\${@:4}"; }
put() {
  for url in \${address//,/ }; do
    ask $url/db/execute root:secret client --json "[\\"CREATE TABLE IF NOT EXISTS w (k)\\", \\"INSERT INTO w VALUES ('$1')\\"]" | grep '"rows_affected":1}]' && return
  done
}
keys() { ask "$1/db/query?level=strong&q=SELECT+k+FROM+w" $2 $3 && echo; }`
}

/** Logs each acknowledged key, and how many ms it took with its retries. */
const writer = `for ((n = 0; ; n++)); do
  [ ! -e stop ] || break
  began=$(date +%s%3N)
  until put key$n > /dev/null 2>&1; do sleep 0.1; done
  echo key$n $(($(date +%s%3N) - began)); sleep 0.2
done > writes.log &`

const allWell = /^status +ok(?![^]*(certificate|password|has changed|not checked: group))/m

/** The writer logs in by its certificate, because etcd spends 0.1 s of processor time on each password. */
const addWriter =
  "etcdctl --endpoints $address user add client --no-password && etcdctl --endpoints $address user grant-role client root"

const toAll = (file) => `for i in 1 2 3; do scp ${file} root@10.0.0.$i:/etc/coterie; done`

const startPlatform = async (engine) => {
  const { directory, type } = await openSite(engine, 3)
  const read = (file) => readFileSync(join(directory, file), "utf8")
  const write = (file, text) => writeFileSync(join(directory, file), text)
  const run = async (...blocks) => {
    for (const commands of blocks) assert.notInclude(await type(commands), "FAILED: ")
  }
  const says = (commands, pattern) =>
    pollUntil(
      async () => (pattern.test(await type(`${commands}\n`)) ? undefined : `${commands} does not say ${pattern}`),
      { timeoutMillis: 120_000 }
    )
  const [init, start] = blocksOf("Start the agents")
  await run(engine === "etcd" ? init : init.replace("etcd", "rqlite --auth-file /etc/coterie/auth.json"))
  const users = ["root", "alice"].map((username) => ({ username, password: "secret", perms: ["all"] }))
  if (engine === "rqlite")
    for (const file of [1, 2, 3].map((i) => `n${i}/auth.json`))
      write(file, JSON.stringify([...JSON.parse(read(file)), ...users]))
  await run(start)
  await says("coterie replicas", /(n\d +up[^]*){3}/)
  await run("coterie group create acme && address=$(coterie group address acme)", clients[engine])
  if (engine === "etcd") await run(...blocksOf("Switch authentication on"), addWriter)
  /** Waits until this many machines accept the credentials. */
  const accepted = (count, login, certificate = "client") =>
    says(
      `for url in \${address//,/ }; do keys $url ${login} ${certificate} &> /dev/null && echo; done | wc -l`,
      new RegExp(`^${count}\n`)
    )
  return { accepted, read, run, says, type, write }
}

const expire = async ({ read, write }, file) => {
  const ca = { certificate: new X509Certificate(read("ca.pem")), key: createPrivateKey(read("ca.key")) }
  const old = new X509Certificate(read(file))
  write(file, await sign(ca, holderOf(old), old.publicKey, { notBefore: new Date(0), notAfter: new Date(1000) }))
}

const replaceCa = async ({ accepted, run, says, type }) => {
  await run("cp client.pem first.pem && cp client.key first.key")
  const [trustBoth, reissue, dropOld] = blocksOf("Replace the CA")
  await run(trustBoth)
  await accepted(3, "root:secret", "first")
  await run(reissue)
  await says("coterie status", allWell)
  await run(dropOld)
  await accepted(3, "root:secret")
  await accepted(0, "root:secret", "first")
  assert.include(await type("coterie restart"), "nothing was restarted")
}

const changeUsers = async ({ accepted, run, says, type }) => {
  await run("echo [] > auth.json && scp auth.json root@10.0.0.3:/etc/coterie")
  await says("coterie status", /has changed.*acme on n3/)
  assert.match(await type("coterie restart n1 n3"), /^coterie: cannot restart acme on n3: .* lock the agents out/)
  await accepted(3, "alice:secret")
  await run(...blocksOf("Change rqlite's users"))
  await accepted(3, "bob:secret")
  await accepted(0, "alice:secret")
}

it.skipIf(gates.some(({ available }) => !available)).each(["rqlite", "etcd"])(
  "every credential of %s changes under load, and the guide leads back from an expiry and a lockout",
  async (engine) => {
    const platform = await startPlatform(engine)
    const { accepted, read, run, says, type } = platform
    const isWell = () => says("coterie status", allWell)
    await run(writer, ...blocksOf("Renew certificates"))
    await replaceCa(platform)
    if (engine === "rqlite") await changeUsers(platform)
    const oldLogin = `coterie:${read("n1/coterie.password").trim()}`
    await accepted(3, oldLogin)
    await run(...blocksOf(`Change the agents' password on ${engine}`))
    await accepted(0, oldLogin)
    assert.match(await type("coterie restart n2"), /^restarted n2\S* \(acme\)$/m)
    await isWell()
    await run("touch stop && wait && wc -l writes.log && sort -k2n writes.log | tail -n 3")

    for (const id of ["n1", "n2", "n3"]) await expire(platform, `${id}/node.pem`)
    await run(toAll("n$i/node.pem"))
    await says("coterie status", /has expired.*renew it/)
    await accepted(0, "root:secret")
    await run(...blocksOf("Renew certificates"))
    await isWell()

    const [replaceAll, kill] = blocksOf("If the agents are locked out")
    await run(replaceAll)
    await says("coterie status", /another CA/)
    await run(kill)
    await accepted(3, "root:secret")
    await isWell()

    await run("keys ${address%%,*} root:secret client > keys.log")
    const writes = read("writes.log")
      .trim()
      .split("\n")
      .map((line) => line.split(" "))
    assert.isAbove(writes.length, 20)
    assert.includeMembers(
      read("keys.log").match(/key\d+/g),
      writes.map(([key]) => key)
    )
    assert.deepStrictEqual(
      writes.filter(([, millis]) => Number(millis) > 5000),
      []
    )
  },
  900_000
)
