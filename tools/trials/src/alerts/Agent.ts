/** Real agents that the trial restarts, kills and configures wrongly. */

import { httpAnswer, type HttpQuestion } from "@coterie/tools-engines"
import { Effect } from "effect"

import { type AgentAddresses, clusterOf } from "../harness/clusterOf.ts"
import { logDirectory } from "../harness/directories.ts"
import { type Launcher, makeLauncher } from "../harness/Launcher.ts"
import type { Program } from "../harness/Program.ts"
import { until } from "./Scenario.ts"

/** Where an agent runs, and its own sections of the configuration. */
export interface AgentPlace extends AgentAddresses {
  readonly namespace?: string
  readonly settings: object
}

/** One agent. */
export type Agent = ReturnType<typeof makeAgent>

/** Starts the agents of one cluster from the program `bin`; they end with the scope. */
export const startAgents = Effect.fnUntraced(function* (bin: string, places: ReadonlyArray<AgentPlace>) {
  const launcher = yield* makeLauncher(bin, yield* logDirectory("alerts"))
  const configOf = clusterOf(places)
  const api = { allowPlaintext: true, allowRemoteChanges: true }
  const agents = places.map((place) => makeAgent(place, configOf(place, { api, ...place.settings }), launcher))
  yield* Effect.forEach(agents, ({ start }) => start(), { concurrency: "unbounded" })
  return agents
})

/** What is wrong with an agent from its start. */
interface Mishap {
  /** Sections that replace those of its configuration. */
  readonly changes?: object
  readonly isDiskFull?: boolean
}

const makeAgent = ({ id, namespace, ops }: AgentPlace, config: object, launcher: Launcher) => {
  let program: Program | undefined
  const ask = (path: string, question?: HttpQuestion) =>
    httpAnswer(`http://${ops}${path}`, { timeoutMillis: 30_000, ...question })
  const kill = Effect.promise(async () => program?.kill())
  const start = Effect.fnUntraced(function* ({ changes = {}, isDiskFull = false }: Mishap = {}) {
    yield* kill
    const place = {
      ...(namespace !== undefined && { namespace }),
      ...(isDiskFull && { logPath: "/dev/full" })
    }
    program = launcher.agent(id, { ...config, ...changes }, place)
    yield* until(`${id} has started`, async () => (await ask("/health/startup")).status === 200)
  })
  return {
    id,
    ask,
    kill,
    /** Starts the agent, after killing it if it runs. */
    start,
    /** SIGTERM, with the time that the systemd unit allows. */
    stop: Effect.promise(async () => program?.stop(40_000)),
    /** Writes the configuration with these sections changed, and sends SIGHUP. */
    reload: (changes?: object) =>
      Effect.sync(() => {
        launcher.configure(id, { ...config, ...changes })
        program?.signal("SIGHUP")
      })
  }
}

/** Waits as the manual says before the next node is restarted. */
export const awaitRecovery = (agent: Agent): Effect.Effect<void> =>
  Effect.andThen(
    Effect.sleep("7 seconds"),
    until(`the status of ${agent.id} is ok`, async () => {
      const { status } = JSON.parse((await agent.ask("/v1/status")).body) as { status: string }
      return status === "ok"
    })
  )
