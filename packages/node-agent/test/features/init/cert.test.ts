import { execFileSync } from "node:child_process"
import { createPrivateKey, X509Certificate } from "node:crypto"
import {
  copyFileSync,
  globSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync
} from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { hasOpenssl } from "@coterie/tools-engines"
import { assert, it, onTestFinished } from "@effect/vitest"

import { newKey, signCa } from "../../../src/features/init/cert/x509.ts"
import { callProgram } from "../../cli/callProgram.ts"

const three = "--node n1=10.0.0.1 --node n2=db2.example --node n3=fd00::3"

const workstation = () => {
  const folder = mkdtempSync(join(tmpdir(), "coterie-cert-"))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const text = (name) => readFileSync(join(folder, name), "utf8")
  /** `@` stands for the directory. */
  const run = async (line, code = 0) => {
    const ended = await callProgram(`${line} --folder @`.replaceAll("@", folder))
    assert.strictEqual(ended.code, code, ended.err)
    return ended.err + ended.out
  }
  const openssl = (line) => execFileSync("openssl", line.split(" "), { cwd: folder, stdio: "pipe" })
  const verify = (line) => openssl(`verify -x509_strict -CAfile ca.pem ${line}`)
  return { certificate: (name) => new X509Certificate(text(name)), folder, openssl, run, text, verify }
}

it.skipIf(!hasOpenssl)(
  "init and join --tls write a whole directory for each machine, without the CA's key",
  async () => {
    const { certificate, folder, run, text, verify } = workstation()
    await run(`init --platform rqlite --auth-file /etc/coterie/auth.json ${three}`)
    await run("cert renew @/n1/node.pem @/n2/node.pem @/n3/node.pem --host platform.example")
    await run("join n4 --like @/n2/coterie.yaml --host 10.0.0.4 --tls")
    verify("-purpose sslserver -verify_ip fd00::3 n3/node.pem")
    verify("-purpose sslserver -verify_ip 10.0.0.4 -verify_hostname platform.example n4/node.pem")
    verify("-purpose sslclient client.pem n1/node.pem")
    assert.throws(() => verify("-purpose sslserver client.pem"))
    assert.isUndefined(certificate("n4/node.pem").checkHost("db2.example"))
    assert.deepStrictEqual(readdirSync(`${folder}/n4`), readdirSync(`${folder}/n1`))
    assert.notInclude(readdirSync(`${folder}/n1`), "ca.key")
    assert.strictEqual(text("n4/auth.json"), text("n1/auth.json"))
    const secrets = globSync(`${folder}/**/{*.key,*.keys,*.password,*.token,auth.json}`)
    assert.deepStrictEqual(new Set(secrets.map((file) => statSync(file).mode & 0o777)), new Set([0o600]))
    assert.include(text("n4/coterie.service"), "RestrictNamespaces=user mnt")
  }
)

it("nodes on loopback addresses use their directories in place", async () => {
  const { folder, run, text } = workstation()
  await run("init --platform etcd --node n1=127.0.0.1 --node n2=127.0.0.2 --node n3=127.0.0.3")
  await run("join n4 --like @/n1/coterie.yaml --host 127.0.0.4 --tls")
  const unit = join(import.meta.dirname, "../../../../../deploy/systemd/coterie.service")
  assert.strictEqual(text("n4/coterie.service"), readFileSync(unit, "utf8"))
  for (const id of ["n2", "n4"]) {
    assert.include(await callProgram(`config check -c ${folder}/${id}/coterie.yaml`), { code: 0 })
    assert.include(text(`${id}/coterie.yaml`), `--peer-key-file=${folder}/${id}/node.key`)
  }
})

it("nothing overwrites a CA, and a refusal changes no file", async () => {
  const { folder, run, text } = workstation()
  assert.include(await run("cert client a", 2), `${folder}/ca.pem cannot be read`)
  await run("cert ca")
  await run("cert client a")
  writeFileSync(`${folder}/ca.crt`, text("a.pem"))
  const before = readdirSync(folder).map(text)
  for (const line of ["cert ca", "cert client ca", `init --platform etcd --tls ${three}`]) await run(line, 5)
  for (const line of [
    "renew @/a.pem @/ca.pem",
    "renew @/ca.crt --new-key",
    "client ../a",
    "node n1",
    "node n1 --host a:1"
  ])
    await run(`cert ${line}`, 2)
  assert.deepStrictEqual(readdirSync(folder).map(text), before)
  writeFileSync(`${folder}/ca.key`, text("a.key"))
  assert.include(await run("cert client b", 2), "belongs to no CA")
})

it("a CA that is not valid yet signs nothing", async () => {
  const { folder, run, text } = workstation()
  await run("cert ca")
  await run("cert client a")
  const key = newKey()
  const [notBefore, notAfter] = [1, 9].map((days) => new Date(Date.now() + days * 86_400_000))
  writeFileSync(`${folder}/ca.pem`, await signCa(key, { notBefore, notAfter }))
  writeFileSync(`${folder}/ca.key`, key.export({ type: "pkcs8", format: "pem" }))
  const before = text("a.pem")
  assert.match(await run("cert renew @/a.pem", 2), /is not valid before .*replace the CA/)
  assert.strictEqual(text("a.pem"), before)
})

it.skipIf(!hasOpenssl).each(["rsa:2048", "ed25519", "ec -pkeyopt ec_paramgen_curve:P-384"])(
  "an operator's own CA with %s renews a certificate, which keeps its subject and ends with the CA",
  async (algorithm) => {
    const { certificate, folder, openssl, run, text, verify } = workstation()
    await run("cert ca")
    await run("cert client patroni --no-common-name")
    const oldCa = text("ca.pem")
    const oldKey = createPrivateKey(text("patroni.key"))
    openssl(
      `req -x509 -newkey ${algorithm} -nodes -days 9 -subj /C=DE/CN=own -addext keyUsage=keyCertSign -keyout ca.key -out ca.pem`
    )
    const end = certificate("ca.pem").validTo
    writeFileSync(`${folder}/ca.pem`, (oldCa + text("ca.pem")).replaceAll("\n", "\r\n"))
    await run("cert renew @/patroni.pem")
    verify("patroni.pem")
    assert.include(certificate("patroni.pem"), { subject: "O=patroni", issuer: "C=DE\nCN=own", validTo: end })
    assert.isTrue(certificate("patroni.pem").checkPrivateKey(oldKey))
    await run("cert renew @/patroni.pem --new-key")
    const fits = [oldKey, createPrivateKey(text("patroni.key"))].map((key) =>
      certificate("patroni.pem").checkPrivateKey(key)
    )
    assert.deepStrictEqual(fits, [false, true])
  }
)

it("the platform's CA issues a client's certificate only for all groups by name, wherever that CA lies", async () => {
  const { certificate, folder, run } = workstation()
  await run(`init --platform etcd ${three}`)
  assert.match(await run("cert client app", 2), /--group NAME.*--all-groups/)
  await run("cert client app --group acme --all-groups", 2)
  assert.include(await run("cert client app --all-groups"), "opens every group")
  assert.isTrue(certificate("app.pem").verify(certificate("ca.pem").publicKey))

  const vault = workstation()
  for (const name of ["ca.pem", "ca.key"]) copyFileSync(join(folder, name), join(vault.folder, name))
  await vault.run("cert client app", 2)

  // This CA does not say in its name that it is a platform's, like those of earlier releases.
  const earlier = workstation()
  await earlier.run("cert ca")
  await earlier.run("cert node n1 --host 10.0.0.1")
  await earlier.run("cert client app", 2)
})

it("a certificate for a group is from that group's CA, and no renewal widens it unasked", async () => {
  const { certificate, folder, run, text } = workstation()
  const signers = (name) =>
    ["", "acme/", "globex/"].filter((one) => certificate(name).verify(certificate(`${one}ca.pem`).publicKey))
  await run(`init --platform etcd ${three}`)
  assert.include(await run("cert client app --group acme"), `group create acme --client-ca ${folder}/acme/ca.pem`)
  await run("cert client other --group acme")
  await run("cert client app --group globex")
  assert.deepStrictEqual(["acme/app.pem", "acme/other.pem", "globex/app.pem"].map(signers), [
    ["acme/"],
    ["acme/"],
    ["globex/"]
  ])

  const before = text("client.pem")
  assert.include(await run("cert renew @/client.pem @/acme/app.pem", 2), `--folder ${folder}/acme`)
  assert.strictEqual(text("client.pem"), before)
  assert.include(await callProgram(`cert renew ${folder}/acme/app.pem --folder ${folder}/acme`), { code: 0 })
  assert.deepStrictEqual(signers("acme/app.pem"), ["acme/"])
  // A machine's certificate has this name too.
  await run("cert client node --group acme")
  assert.include(await run("cert renew @/acme/node.pem", 2), "it would open every group")
  await run("cert client web --group acme")
  await run("cert renew @/acme/other.pem --all-groups")
  assert.deepStrictEqual(signers("acme/other.pem"), [""])

  for (const name of ["ca.pem", "ca.key"]) copyFileSync(join(folder, name), join(folder, "globex", name))
  for (const group of ["globex", "n1", "..", "a/b"]) await run(`cert client next --group ${group}`, 2)
})
