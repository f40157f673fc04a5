/** examples/platform.ts on three nodes, with a real etcd. */
import { execFileSync, spawn } from "node:child_process"
import { randomBytes, randomInt } from "node:crypto"
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"

import { locate, pollUntil, requireEngine } from "@coterie/tools-engines"
import { assert, it, onTestFinished } from "@effect/vitest"

import { program } from "./program.ts"

const example = join(dirname(program), "platform.js")

it.skipIf(!requireEngine("etcd", "the example of a custom host").available)(
  "the example of a custom host creates a tenant on its own node, and the agents add the other replicas",
  async () => {
    const cwd = mkdtempSync(join(tmpdir(), "coterie-custom-host-"))
    const env = { ...process.env, PATH: `${dirname(locate("etcd"))}:${process.env["PATH"]}` }
    // The host counts its ports up from that of the API, so each node gets a loopback address of its own.
    const subnet = `127.76.${randomInt(256)}`
    const peers = [1, 2, 3].map((number) => ({ id: `n${number}`, address: `${subnet}.${number}:7481` }))
    const keys = [randomBytes(32).toString("base64")]
    for (const { address, id } of peers) {
      const config = {
        cluster: "example",
        node: { id, stateFolder: "state" },
        api: { ops: address.replace(/1$/, "0") },
        peer: { listen: address },
        membership: { peers, keys },
        backend: { kind: "etcd" },
        replicas: { mode: "act", interval: "1s" }
      }
      writeFileSync(join(cwd, `${id}.json`), JSON.stringify(config), { mode: 0o600 })
    }
    const agents = []
    onTestFinished(() => {
      for (const agent of agents) agent.kill("SIGKILL")
      for (const file of globSync(`${cwd}/*/*.pid`)) process.kill(Number(readFileSync(file, "utf8")), "SIGKILL")
      rmSync(cwd, { recursive: true, maxRetries: 5 })
    })

    execFileSync(process.execPath, [example, "create", "acme", "n2.json"], { cwd, env })
    assert.deepStrictEqual(globSync("n?", { cwd }), ["n2"])

    for (const { id } of peers)
      agents.push(spawn(process.execPath, [example, "agent", "-c", `${id}.json`], { cwd, env, stdio: "ignore" }))
    const look = async () => {
      const report = await (await fetch(`http://${subnet}.1:7480/v1/replicas`)).json()
      const voters = report.groups[0].replicas.filter(({ role }) => role === "voter" || role === "leader")
      return voters.length === 3 ? undefined : JSON.stringify(report)
    }
    await pollUntil(look, { timeoutMillis: 100_000 })
  }
)
