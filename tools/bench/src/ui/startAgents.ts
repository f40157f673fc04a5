/** Three agents as they ship, beside a real rqlite cluster. */
import { spawn } from "node:child_process"
import { randomBytes } from "node:crypto"
import { writeFileSync } from "node:fs"
import { dirname, join } from "node:path"

import { freePorts, pollUntil, startChangingCluster } from "@coterie/tools-engines"
import { bundleAgent } from "@coterie/tools-trials/harness/bundleAgent"
import { Effect } from "effect"

/** Runs them until the scope closes. Returns the first agent, once it has measured its links. */
export const startAgents = Effect.gen(function* () {
  const program = yield* bundleAgent
  const { nodes } = yield* startChangingCluster("rqlite")
  const ports = yield* Effect.promise(() => freePorts(2 * nodes.size))
  const peers = [...nodes.keys()].map((id, index) => ({ id, address: `127.0.0.1:${ports[2 * index + 1]}` }))
  const keys = [randomBytes(32).toString("base64")]
  const [first] = yield* Effect.forEach(peers, ({ address, id }, index) => {
    const file = join(dirname(program), `${id}.yaml`)
    const config = {
      cluster: "bench",
      node: { id, stateFolder: "state" },
      api: { ops: `127.0.0.1:${ports[2 * index]}` },
      peer: { listen: address },
      membership: { mode: "swim", keys, peers },
      backend: { kind: "rqlite", url: nodes.get(id)?.url },
      locality: { interval: "5s" }
    }
    writeFileSync(file, JSON.stringify(config), { mode: 0o600 })
    return Effect.acquireRelease(
      Effect.sync(() => spawn(process.execPath, [program, "agent", "-c", file], { stdio: "ignore" })),
      (child) => Effect.sync(() => child.kill("SIGKILL"))
    )
  })
  const url = `http://127.0.0.1:${ports[0]}`
  const hasMeasured = () =>
    fetch(`${url}/v1/rtt`)
      .then((answer) => answer.text())
      .then((text) => (text.includes("p50Ms") ? undefined : text), String)
  yield* Effect.promise(() => pollUntil(hasMeasured, { timeoutMillis: 60_000 }))
  return { url, pid: first?.pid ?? 0 }
})
