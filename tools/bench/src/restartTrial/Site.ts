/** A cluster of one engine with an agent beside each node, and a service manager that restarts both. */
import { execFileSync } from "node:child_process"
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import {
  type EngineNode,
  EngineProcess,
  freePorts,
  listens,
  pollUntil,
  startChangingCluster,
  startRedisCluster,
  startValkeyCluster
} from "@coterie/tools-engines"
import { Effect } from "effect"

/** The engines of the trial. */
export const engines = ["rqlite", "etcd", "nats", "valkey", "redis"] as const
/** An engine of the trial. */
export type Engine = (typeof engines)[number]

/** How long a node is down. */
const downTime = "2 seconds"
/** A slow node opens its port, and then does nothing for this long. */
const slowTime = "8 seconds"

/** Waits for a condition, for five minutes at most. */
export const until = (what: string, holds: () => Promise<boolean> | boolean): Effect.Effect<void> =>
  Effect.promise((signal) =>
    pollUntil(async () => ((await holds()) ? undefined : what), {
      timeoutMillis: 300_000,
      intervalMillis: 20,
      signal
    })
  )

const startEngine = Effect.fnUntraced(function* (engine: Engine) {
  if (engine !== "valkey" && engine !== "redis") {
    const { directory, nodes } = yield* startChangingCluster(engine)
    return { kind: engine, directory, nodes: [...nodes.values()] }
  }
  const start = engine === "valkey" ? startValkeyCluster : startRedisCluster
  const { directory, primaries, replicas } = yield* start({
    replicasPerPrimary: 1,
    nodeTimeout: "15 seconds"
  })
  return { kind: "valkey" as const, directory, nodes: [...primaries, ...replicas] }
})

const makeRestarter = Effect.map(Effect.scope, (scope) => {
  let paused: EngineNode | undefined
  return {
    paused: () => paused,
    /** Returns when the node's port is open again. */
    restart: Effect.fnUntraced(function* (node: EngineNode, isSlow: boolean) {
      yield* Effect.andThen(node.stop, Effect.sleep(downTime))
      yield* Effect.forkIn(Effect.ignore(node.restart), scope)
      const { hostname, port } = new URL(node.url)
      yield* until(
        `the port of ${node.id}`,
        async () => (await listens(Number(port), hostname)) === undefined
      )
      if (!isSlow) return
      yield* node.pause
      paused = node
      const resume = Effect.suspend(() => ((paused = undefined), node.resume))
      yield* Effect.forkIn(Effect.delay(resume, slowTime), scope)
    })
  }
})

/** Everything ends with the scope. `program` is the bundled `coterie`; its commands ask the agent of n1. */
export const startSite = Effect.fnUntraced(function* (program: string, engine: Engine) {
  const { directory, kind, nodes } = yield* startEngine(engine)
  const processes: Array<EngineProcess> = []
  yield* Effect.addFinalizer(() => Effect.promise(() => Promise.all(processes.map((one) => one.kill()))))
  const spawn = (id: string, words: ReadonlyArray<string>) => {
    const logPath = join(directory, `${id}.log`)
    const spawned = new EngineProcess({ id, command: [process.execPath, program, ...words], logPath })
    processes.push(spawned)
    spawned.start()
    return spawned
  }
  const { endpoint, files } = yield* Effect.promise(() =>
    writeAgentFiles(program, { directory, kind, nodes })
  )
  const agents = new Map(files.map(({ id, path }) => [id, spawn(`agent-${id}`, ["agent", "-c", path])]))

  const begin = (...words: ReadonlyArray<string>) => {
    const command = spawn(`command-${processes.length}`, [`--endpoint=${endpoint}`, ...words])
    const printed = () => readFileSync(command.spec.logPath, "utf8")
    const ended = until(`the end of coterie ${words.join(" ")}`, () => command.exit !== undefined)
    return { command, printed, ended: Effect.map(ended, () => `${command.exit}\n${printed()}`) }
  }
  const untilWell = Effect.repeat(
    Effect.delay(
      Effect.suspend(() => begin("restart", "--dry-run", "--", "true", "{agent}").ended),
      "1 second"
    ),
    { until: (said) => said.startsWith("exit code 0") }
  )
  yield* Effect.timeout(untilWell, "2 minutes")

  const { paused, restart } = yield* makeRestarter
  const requests = join(directory, "requests")
  mkdirSync(requests)
  const nextRequest = until("a request to restart", () => readdirSync(requests).length > 0)
  return {
    written: {
      engine: kind,
      /** As behind a load balancer, the writer is not sent to the slow node. */
      get nodes() {
        return new Map(nodes.filter((node) => node !== paused()).map((node) => [node.id, node]))
      }
    },
    nodes,
    begin,
    untilWell,
    restart,
    paused,
    nextRequest,
    /** Asks for a restart, and returns before the node has even stopped. */
    command: ["touch", join(requests, "{agent}")],
    /** Waits for the next request of `command`, and restarts that node with its agent. Returns the node. */
    serveRequest: Effect.fnUntraced(function* (isSlow: boolean) {
      yield* nextRequest
      const [id = ""] = readdirSync(requests)
      rmSync(join(requests, id))
      const [node, agent] = [nodes.find((one) => one.id === id), agents.get(id)]
      if (node === undefined || agent === undefined) return yield* Effect.die(`there is no node ${id}`)
      yield* Effect.promise(() => agent.stop(30_000))
      yield* restart(node, isSlow)
      agent.start()
      return node
    })
  }
})

/** What `startSite` returns. */
export type Site = Effect.Success<ReturnType<typeof startSite>>

const writeAgentFiles = async (
  program: string,
  { directory, kind, nodes }: Effect.Success<ReturnType<typeof startEngine>>
) => {
  const keys = join(directory, "keys")
  writeFileSync(keys, execFileSync(process.execPath, [program, "keyring", "generate"]), { mode: 0o600 })
  const addresses = (await freePorts(2 * nodes.length)).map((port) => `127.0.0.1:${port}`)
  const peers = nodes.map(({ id }, index) => ({ id, address: `http://${addresses[2 * index + 1]}` }))
  const files = nodes.map(({ id, url }, index) => {
    const configuration = {
      cluster: "trial",
      node: { id, stateFolder: join(directory, "state") },
      api: { ops: addresses[2 * index] },
      peer: { listen: addresses[2 * index + 1] },
      membership: { keys_file: keys, peers, interval: "500ms" },
      election: { voters: peers.slice(0, 3).map((peer) => peer.id), lease: "3s" },
      drain: { readinessDelay: "100ms" },
      backend: { kind, url, ...(kind === "nats" && { system: { username: "sys", password: "sys" } }) }
    }
    const path = join(directory, `agent-${id}.yaml`)
    writeFileSync(path, JSON.stringify(configuration), { mode: 0o600 })
    return { id, path }
  })
  return { endpoint: addresses[0], files }
}
