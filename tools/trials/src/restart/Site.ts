/** A cluster of one engine, perhaps with an agent beside each node, and a service manager that restarts both. */
import { mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { type EngineKind, type EngineNode, engines, listens, locate } from "@coterie/tools-engines"
import { Effect, Schedule } from "effect"

import { startAgents } from "../harness/Agent.ts"
import { onLoopback } from "../harness/clusterOf.ts"
import { tempDirectory } from "../harness/directories.ts"
import { makeLauncher } from "../harness/Launcher.ts"
import { waitUntil } from "../harness/waiting.ts"
import type { Cluster, Scenario } from "./scenarios.ts"

/** How long a node is down. */
const downTime = "1 second"
/** A slow node opens its port, and then does nothing for this long. */
const slowTime = "5 seconds"

/** Starts the nodes through a link, and then points it at the engine's program, as installing a package does. */
const startCluster = Effect.fnUntraced(function* ({ engine, start, upgradesFrom }: Scenario) {
  const now = locate(engine)
  const before = upgradesFrom === undefined ? locate(engine) : upgradesFrom()
  if (now === undefined || before === undefined)
    return yield* Effect.die(`${engine} is missing; run npm run engines:install`)
  const folder = yield* tempDirectory("installed")
  const link = join(folder, engines[engine].binary)
  symlinkSync(before, link)
  const cluster = yield* start(link)
  rmSync(link)
  symlinkSync(now, link)
  return cluster
})

const makeRestarter = Effect.map(Effect.scope, (scope) => {
  const paused = new Set<EngineNode>()
  const restartOne = Effect.fnUntraced(function* (node: EngineNode, isSlow: boolean) {
    yield* Effect.andThen(node.stop, Effect.sleep(downTime))
    yield* Effect.forkIn(Effect.ignore(node.restart), scope)
    const { hostname, port } = new URL(node.url)
    yield* waitUntil(`the port of ${node.id}`, async () => (await listens(Number(port), hostname)) === undefined)
    if (!isSlow) return
    yield* node.pause
    paused.add(node)
    const resume = Effect.suspend(() => (paused.delete(node), node.resume))
    yield* Effect.forkIn(Effect.delay(resume, slowTime), scope)
  })
  return {
    paused,
    /** Restarts these nodes at once. Returns when their ports are open again. */
    restart: (nodes: ReadonlyArray<EngineNode>, isSlow: boolean) =>
      Effect.forEach(nodes, (node) => restartOne(node, isSlow), { concurrency: "unbounded", discard: true })
  }
})

/**
 * Everything ends with the scope. `program` is the bundled `coterie`; its commands ask the agent of n1, or else the
 * engine.
 */
export const startSite = Effect.fnUntraced(function* (program: string, scenario: Scenario, hasAgents: boolean) {
  const { by = "port", flags = [], kind } = scenario
  const cluster = yield* startCluster(scenario)
  const { directory, entries = cluster.nodes, nodes } = cluster
  const { agents, begin } = yield* startCoterie(program, kind, cluster, hasAgents)
  const requests = join(directory, "requests")
  mkdirSync(requests)
  /** Asks for a restart, and returns before the node has even stopped. Each run leaves a file of its own. */
  const command = ["mktemp", "-p", requests, `{${by}}_XXXXXX`]
  const dryRun = Effect.suspend(() => begin("restart", "--dry-run", ...flags, "--", ...command).ended)
  yield* dryRun.pipe(
    Effect.filterOrFail(
      (said) => said.startsWith("exit code 0"),
      (said) => said
    ),
    Effect.retry(Schedule.upTo(Schedule.spaced("1 second"), { duration: "1 minute" })),
    Effect.orDie
  )

  const { paused, restart } = yield* makeRestarter
  const turns = Map.groupBy(nodes, ({ url }) => new URL(url)[by === "host" ? "hostname" : "port"])
  const hasRequest = () => readdirSync(requests).length > 0
  const nextRequest = waitUntil("a request to restart", hasRequest)
  return {
    scenario,
    cluster,
    written: {
      engine: kind,
      /** As behind a load balancer, the writer is not sent to a slow node. */
      get nodes() {
        return new Map(entries.filter((node) => !paused.has(node)).map((node) => [node.id, node]))
      }
    },
    /** The nodes that each command stops, by the word that it gets. */
    turns,
    begin,
    restart,
    paused,
    hasRequest,
    nextRequest,
    command,
    /** Waits for the next request of `command`, and restarts those nodes with their agents. Returns the turn's word. */
    serveRequest: Effect.fnUntraced(function* (isSlow: boolean) {
      yield* nextRequest
      const [file = ""] = readdirSync(requests)
      rmSync(join(requests, file))
      const [word = ""] = file.split("_")
      const turn = turns.get(word) ?? (yield* Effect.die(`no node has the ${by} ${word}`))
      const beside = turn.flatMap(({ id }) => agents.get(id) ?? [])
      yield* Effect.forEach(beside, ({ stop }) => stop, { concurrency: "unbounded" })
      yield* restart(turn, isSlow)
      for (const agent of beside) agent.process.start()
      return word
    })
  }
})

/** What `startSite` returns. */
export type Site = Effect.Success<ReturnType<typeof startSite>>

const engineFlags = (kind: EngineKind, { directory, nodes }: Cluster): ReadonlyArray<string> => {
  const address = `--engine=${nodes[0]?.url}`
  if (kind !== "nats") return [address]
  const password = join(directory, "system-password")
  writeFileSync(password, "sys", { mode: 0o600 })
  return [address, "--system-username=sys", `--system-password-file=${password}`]
}

/** Starts the agents, if any. `begin` starts a command. */
const startCoterie = Effect.fnUntraced(function* (
  program: string,
  kind: EngineKind,
  cluster: Cluster,
  hasAgents: boolean
) {
  const launcher = yield* makeLauncher(program, cluster.directory)
  const nodes = hasAgents ? cluster.nodes : []
  const settingsOf = (url: string) => ({
    membership: { interval: "500ms" },
    election: { voters: nodes.slice(0, 3).map(({ id }) => id), lease: "3s" },
    drain: { readinessDelay: "100ms" },
    backend: { kind, url, ...(kind === "nats" && { system: { username: "sys", password: "sys" } }) }
  })
  const places = yield* onLoopback(nodes.map(({ id, url }) => ({ id, settings: settingsOf(url) })))
  const agents = yield* startAgents(launcher, places)
  const access = hasAgents ? [`--endpoint=${places[0]?.ops}`] : engineFlags(kind, cluster)
  return {
    agents: new Map(agents.map((agent) => [agent.id, agent])),
    begin: (...[name = "", ...words]: ReadonlyArray<string>) => launcher.run([name, ...access, ...words])
  }
})
