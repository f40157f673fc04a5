/** Real agents of one cluster, which a trial knows only by their processes and their HTTP API. */
import { askText, httpAnswer, type HttpQuestion } from "@coterie/tools-engines"
import { Effect } from "effect"

import { type AgentAddresses, clusterOf } from "./clusterOf.ts"
import type { Launcher } from "./Launcher.ts"
import type { Program } from "./Program.ts"

/** Where an agent runs, and its own sections of the configuration. */
export interface AgentPlace extends AgentAddresses {
  readonly namespace?: string
  readonly settings: Record<string, object>
}

/** What is wrong with an agent from its start. */
interface Mishap {
  /** Sections that replace those of its configuration. */
  readonly changes?: object
  readonly isDiskFull?: boolean
}

/** One agent. */
export type Agent = ReturnType<typeof makeAgent>

/** Starts the agents, and waits until each has joined the others. They end with the launcher. */
export const startAgents = Effect.fnUntraced(function* (launcher: Launcher, places: ReadonlyArray<AgentPlace>) {
  const configOf = clusterOf(places)
  // The trial reaches an agent in a namespace from outside.
  const api = { allowPlaintext: true, allowRemoteChanges: true }
  const agents = places.map((place) =>
    makeAgent(place, configOf(place, { ...(place.namespace !== undefined && { api }), ...place.settings }), launcher)
  )
  yield* Effect.forEach(agents, ({ started }) => started, { concurrency: "unbounded" })
  return agents
})

const makeAgent = ({ id, namespace, ops }: AgentPlace, config: object, launcher: Launcher) => {
  const launch = ({ changes = {}, isDiskFull = false }: Mishap) =>
    launcher.agent(
      id,
      { ...config, ...changes },
      { ...(namespace !== undefined && { namespace }), ...(isDiskFull && { logPath: "/dev/full" }) }
    )
  let program = launch({})
  const url = `http://${ops}`
  const get = (path: string, timeoutMillis = 30_000) => askText(url + path, { timeoutMillis })
  const kill = Effect.promise(() => program.kill())
  const started = Effect.promise(() => program.started(() => get("/health/startup"), 300_000))
  return {
    id,
    ops,
    get process(): Program {
      return program
    },
    ask: (path: string, question?: HttpQuestion) => httpAnswer(url + path, { timeoutMillis: 30_000, ...question }),
    /** Returns the body of the response. Rejects unless it is a success. */
    get,
    kill,
    started,
    /** Starts the agent again with its state, after killing it if it runs. */
    start: Effect.fnUntraced(function* (mishap: Mishap = {}) {
      yield* kill
      program = launch(mishap)
      yield* started
    }),
    /** SIGTERM, with the time that the systemd unit allows. */
    stop: Effect.promise(() => program.stop(40_000)),
    /** Writes the configuration with these sections changed, and sends SIGHUP. */
    reload: (changes?: object) =>
      Effect.sync(() => {
        launcher.configure(id, { ...config, ...changes })
        program.signal("SIGHUP")
      })
  }
}
