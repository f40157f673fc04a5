/** Agents and callers on machines of their own: what loopback hides. */
import { execFile } from "node:child_process"
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { promisify } from "node:util"

import { requireCapability, selfSignedFor } from "@coterie/tools-engines"
import { assert, beforeAll, describe, it } from "@effect/vitest"
import { Effect, Exit, Scope } from "effect"

import { newSwimKey } from "../../src/config/sections/swimKey.ts"
import { configFile, eventually, run, start } from "./AgentProcess.ts"
import { lifetimeNow } from "./lifetime.ts"
import { connectMachines, type Machine } from "./Machines.ts"

/** What a command on a machine said. */
interface Said {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

/** Sends one request from a machine and prints the status and the body. */
const request = `
const [url, method, headers, ca] = process.argv.slice(1)
require(url.split(":")[0]).request(url, { method, headers: JSON.parse(headers), ca: require("fs").readFileSync(ca), checkServerIdentity() {} }, (answer) => {
  let body = ""
  answer.on("data", (part) => (body += part)).on("end", () => console.log(answer.statusCode, body))
}).end()`

describe.skipIf(!requireCapability("network-namespaces", "agents on three machines").available)(
  "agents on three machines",
  () => {
    let machines: ReadonlyArray<Machine>
    let folder: string
    let authority: string
    const at = (index: number) => machines[index] ?? assert.fail(`no machine ${index}`)
    const url = (index: number) => `${index === 2 ? "http" : "https"}://${at(index).address}:7480`

    /** Runs a command on one machine against the agent of another. */
    const ask = (from: number, to: number, holder: string | undefined, ...args: ReadonlyArray<string>) =>
      start(
        [...args, "--endpoint", url(to)],
        {
          COTERIE_CA_FILE: authority,
          ...(holder === undefined ? {} : { COTERIE_TOKEN_FILE: join(folder, holder) })
        },
        undefined,
        at(from).within
      ).ended as Promise<Said>

    /** What a program on one machine is answered that chooses its own headers. */
    const send = async (from: number, to: number, headers: Readonly<Record<string, string>>) => {
      const [command, ...words] = [...at(from).within, process.execPath, "-e", request]
      const path = `${url(to)}/v1/pause`
      return (await promisify(execFile)(command, [...words, path, "DELETE", JSON.stringify(headers), authority])).stdout
    }

    beforeAll(async () => {
      const atEnd = lifetimeNow()
      machines = connectMachines(3, atEnd)
      folder = await mkdtemp(join(tmpdir(), "coterie-machines-"))
      atEnd(() => rm(folder, { recursive: true, force: true }))
      const scope = Scope.makeUnsafe()
      atEnd(() => Effect.runPromise(Scope.close(scope, Exit.void)))
      const certificate = Scope.provide(selfSignedFor(machines.map(({ address }) => address)), scope)
      const { files } = await Effect.runPromise(certificate)
      authority = files.certificate
      const keys = join(folder, "cluster.keys")
      const tokens = join(folder, "tokens")
      await writeFile(keys, `${newSwimKey()}\n`, { mode: 0o600 })
      for (const role of ["viewer", "operator"]) {
        const { stdout } = await run(["token", "create", `the-${role}`, "--role", role, "--file", tokens])
        await writeFile(join(folder, role), stdout, { mode: 0o600 })
      }
      const peers = machines.map(({ address }, index) => `{ id: n${index + 1}, address: "http://${address}:7481" }`)
      const guards = `tokens_file: "${tokens}", tls: { cert: "${files.certificate}", key: "${files.key}" }`
      for (const [index, { address, within }] of machines.entries()) {
        const file = await configFile(
          `
cluster: e2e
node: { id: n${index + 1}, stateFolder: "${folder}/state" }
api: { ops: "${address}:7480", ${index === 2 ? "allowPlaintext: true" : guards} }
peer: { listen: "${address}:7481" }
membership: { mode: heartbeat, interval: 1s, deadAfter: 10s, keys_file: "${keys}", peers: [${peers.join(", ")}] }
drain: { readinessDelay: 0s }
`,
          atEnd
        )
        const agent = start(["agent", "-c", file], {}, atEnd, within)
        await eventually(
          async () => agent.stderr(),
          (log) => log.includes('"agent.started"') || agent.child.exitCode !== null
        )
        assert.isNull(agent.child.exitCode, agent.stderr())
      }
      await eventually(
        () => ask(1, 0, "viewer", "status"),
        ({ code, stderr, stdout }) => code === 0 && /^members +3 alive$/m.test(stdout) && stderr === ""
      )
    })

    it("tell a viewer from another machine everything, and nobody without a token", async () => {
      const { stdout } = await ask(1, 0, "viewer", "members")
      for (const { address } of machines) assert.include(stdout, `${address}:7481`)
      const stranger = await ask(1, 0, undefined, "members")
      assert.strictEqual(stranger.code, 5, stranger.stderr)
      assert.include(stranger.stderr, "from 10.88.0.2 this needs a token with the role viewer")
    })

    it("drain a third machine for an operator on the second, by the first; not for a viewer", async () => {
      const refused = await ask(1, 0, "viewer", "drain", "n3")
      assert.strictEqual(refused.code, 5, refused.stderr)
      assert.include(refused.stderr, "this needs a token with the role operator; your token has the role viewer")
      const { code, stderr } = await ask(1, 0, "operator", "drain", "n3", "--wait", "--reason", "new disk")
      assert.strictEqual(code, 0, stderr)
      await eventually(
        () => ask(0, 2, undefined, "status"),
        ({ stdout }) => /^status +draining$/m.test(stdout)
      )
      const { stdout } = await ask(0, 1, "viewer", "drain")
      assert.match(stdout, /the-operator@10\.88\.0\.2 drained n3: new disk/)
      assert.strictEqual((await ask(1, 0, "operator", "undrain", "n3")).code, 0)
    })

    it("take orders without a token only from a command on their own machine, and none from web pages", async () => {
      const remote = await ask(1, 2, undefined, "resume")
      assert.strictEqual(remote.code, 5, remote.stderr)
      assert.include(remote.stderr, "this can be changed from the node's own machine only, not from 10.88.0.2")
      assert.strictEqual((await ask(2, 2, undefined, "resume")).code, 0)
      assert.strictEqual((await ask(0, 0, undefined, "resume")).code, 0)
      assert.match(await send(0, 0, {}), /^401 .*only the commands of root and of the agent's own user/)
      assert.match(await send(0, 0, { host: "shop.example" }), /^401 .*shop\.example/)
      assert.match(await send(1, 0, {}), /^401 .*from 10\.88\.0\.2 this needs a token/)
      const token = (await readFile(join(folder, "operator"), "utf8")).trim()
      const authorization = `Bearer ${token}`
      assert.match(await send(1, 0, { authorization }), /^200 /)
      assert.match(
        await send(1, 0, { authorization, origin: "https://shop.example" }),
        /^403 .*web pages may not change this node/
      )
    })
  }
)
