/** The feature `reads` beside real engines, and the manual's HAProxy configuration. */
import { readFileSync } from "node:fs"
import { join } from "node:path"

import {
  type EngineNode,
  requireEngine,
  startHaproxy,
  startNatsCluster,
  startRqliteCluster
} from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { StoreReport } from "../../src/features/groups/responses.ts"
import { NearProbeReport, ReplicaProbeReport } from "../../src/features/reads/api.ts"
import { agentConfig, eventually, run, type RunningAgent, startAgent } from "./AgentProcess.ts"
import { createStream } from "./createStream.ts"
import { startStoreFleet } from "./StoreFleet.ts"

const suite = "the agent's reads"
const tracking = "reads: { enabled: true, interval: 200ms }"

/** The manual's configuration with these servers in place of its own. */
const manualsHaproxy = (servers: ReadonlyArray<readonly [EngineNode, RunningAgent]>) => (address: string) => {
  const page = readFileSync(join(import.meta.dirname, "../../../../docs/developers/reads.md"), "utf8")
  const rest = [...servers]
  return (/```haproxy\n([^`]*)/.exec(page)?.[1] ?? "")
    .replace("127.0.0.1:4100", address)
    .replaceAll(/[\d.]+:4001 port 7480/g, () => {
      const [node, agent] = rest.shift() ?? assert.fail("too few servers")
      return `${new URL(node.url).host} port ${new URL(agent.url).port}`
    })
}

const probe = (at: RunningAgent) => at.read(ReplicaProbeReport, "/replica?max_staleness=2s")

const haveRqlite = requireEngine("rqlite", suite).available && requireEngine("haproxy", suite).available

describe.skipIf(!haveRqlite)("agents that track rqlite", () => {
  it.live("show the ages, and have HAProxy leave a replica that drains, dies or loses its majority", () =>
    Effect.gen(function* () {
      const { nodes } = yield* startRqliteCluster()
      const fleet = yield* Effect.promise(() =>
        startStoreFleet(nodes, ({ url }) => `{ kind: rqlite, url: "${url}" }\n${tracking}`)
      )
      const servers = nodes.toReversed().map((node) => [node, fleet.agents.get(node.id) ?? assert.fail()] as const)
      const [[near, agent], [second], [last, lastAgent]] = servers as [
        (typeof servers)[0],
        (typeof servers)[0],
        (typeof servers)[0]
      ]
      const proxy = yield* startHaproxy(manualsHaproxy(servers))
      const routedTo = (id: string | number) =>
        eventually(
          async () => {
            const response = await fetch(`${proxy}/status?key=store.node_id`)
            return response.ok ? await response.json() : response.status
          },
          (answer) => answer === id
        )

      yield* Effect.promise(async () => {
        await eventually(
          () => agent.read(StoreReport, "/v1/store"),
          ({ groups }) => groups[0]?.replicas.filter(({ stalenessMs = Infinity }) => stalenessMs < 5000).length === 3
        )
        assert.match((await run(["engine", "--endpoint", agent.url])).stdout, /LAG +BEHIND +WRITE/)
        await eventually(
          () => agent.text("/metrics"),
          (text) => /^coterie_reads_replica_age_seconds\{group="default"\} \d/m.test(text)
        )
        for (const method of ["GET", "HEAD", "OPTIONS"]) {
          const { headers, status } = await eventually(
            () => fetch(`${agent.url}/replica?max_staleness=1m`, { method }),
            ({ ok }) => ok
          )
          assert.isAbove(Number(headers.get("x-staleness-ms")), 0, `${method} ${status}`)
        }
        assert.strictEqual(await agent.status("/replica?max_staleness=0.001ms"), 503)
        await eventually(
          () => agent.read(NearProbeReport, "/near?rtt=1s"),
          ({ ok }) => ok
        )
        await eventually(
          () => Promise.all(servers.map(([, at]) => at.status("/near?rtt=0.001ms"))),
          (codes) => codes.toSorted((a, b) => a - b).join(" ") === "200 503 503"
        )

        await routedTo(near.id)
        await fetch(`${agent.url}/health/drain`, { method: "POST" })
        assert.include(await probe(agent), { ok: false, detail: `${near.id} is draining` })
        await routedTo(second.id)
        await fetch(`${agent.url}/health/drain`, { method: "DELETE" })
        await routedTo(near.id)
      })

      yield* near.kill
      yield* Effect.promise(async () => {
        assert.match((await probe(agent)).detail ?? "", /^the replica does not answer/)
        await routedTo(second.id)
      })

      // The former leader still answers local reads, but nothing confirms them.
      yield* second.kill
      yield* Effect.promise(async () => {
        await eventually(
          () => probe(lastAgent),
          ({ detail = "" }) => /may be \d+ ms behind/.test(detail)
        )
        await routedTo(503)
        assert.isTrue((await fetch(`${last.url}/db/query?level=none&q=SELECT%201`)).ok)
      })
    })
  )

  it.live("pass the probe during a long write, until the bound has passed", () =>
    Effect.gen(function* () {
      const node = (yield* startRqliteCluster({ voters: 1 })).nodes[0] ?? assert.fail()
      const more = `election: { strategy: none }\nbackend: { kind: rqlite, url: "${node.url}" }\n${tracking}`
      yield* Effect.promise(async () => {
        const agent = await startAgent(agentConfig("n1", more))
        const passes = () =>
          eventually(
            () => agent.status("/replica?max_staleness=10m"),
            (status) => status === 200
          )
        await passes()
        const endless =
          "CREATE TABLE t AS WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x FROM c) SELECT max(x) FROM c"
        fetch(`${node.url}/db/execute`, {
          method: "POST",
          headers: { "content-type": "application/json" },
          body: JSON.stringify([endless])
        }).catch(() => undefined)
        await eventually(
          () => probe(agent),
          ({ detail = "" }) => /may be \d+ ms behind/.test(detail)
        )
        await passes()
      })
      yield* node.kill
    })
  )
})

describe.skipIf(!requireEngine("nats", suite).available)("an agent that tracks NATS", () => {
  it.live("has the metric, which grows without a majority, and says why it has no probe", () =>
    Effect.gen(function* () {
      const { nodes, systemUser } = yield* startNatsCluster()
      const [{ url }, ...others] = nodes as [EngineNode, ...Array<EngineNode>]
      yield* Effect.promise(() => createStream(url, "ORDERS"))
      const system = `{ username: ${systemUser.username}, password: ${systemUser.password} }`
      const more = `election: { strategy: none }\nbackend: { kind: nats, url: "${url}", system: ${system} }\n${tracking}`
      const agent = yield* Effect.promise(() => startAgent(agentConfig("n1", more)))
      const ageOf = (group: string) => async () =>
        Number(new RegExp(`replica_age_seconds\\{group="${group}"\\} (\\S+)`).exec(await agent.text("/metrics"))?.[1])

      yield* Effect.promise(async () => {
        for (const group of ["stream/ORDERS", "meta"]) await eventually(ageOf(group), (age) => age < 2)
        assert.include(await agent.text("/replica?max_staleness=2s&group=stream/ORDERS"), "sends a read to any replica")
      })
      yield* Effect.forEach(others, ({ pause }) => pause)
      yield* Effect.promise(() => eventually(ageOf("stream/ORDERS"), (age) => age > 3 && age < Infinity))
      yield* Effect.forEach(others, ({ resume }) => resume)
      yield* Effect.promise(() => eventually(ageOf("stream/ORDERS"), (age) => age < 2))
    })
  )
})
