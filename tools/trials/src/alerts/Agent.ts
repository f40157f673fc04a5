/** Real agents that the trial restarts, kills and configures wrongly. */
import { randomBytes } from "node:crypto"
import { writeFileSync } from "node:fs"
import { join } from "node:path"

import { httpAnswer, type HttpQuestion } from "@coterie/tools-engines"
import { Effect } from "effect"

import { makeProgram, trialFolder } from "./Program.ts"
import { until } from "./Scenario.ts"

/** Where an agent runs, and its own sections of the configuration. */
export interface AgentPlace {
  readonly id: string
  /** Each as `host:port`. */
  readonly ops: string
  readonly peer: string
  readonly namespace?: string
  readonly settings: object
}

/** One agent. */
export type Agent = Effect.Success<ReturnType<typeof makeAgent>>

/** Starts the agents of one cluster from the program `bin`; they end with the scope. */
export const startAgents = Effect.fnUntraced(function* (bin: string, places: ReadonlyArray<AgentPlace>) {
  const folder = yield* trialFolder
  writeFileSync(join(folder, "cluster.keys"), randomBytes(32).toString("base64"), { mode: 0o600 })
  const peers = places.map(({ id, peer }) => ({ id, address: `http://${peer}` }))
  const membership = { peers, keys_file: "cluster.keys" }
  const agents = yield* Effect.forEach(places, (place) => makeAgent(place, { bin, folder, membership }))
  yield* Effect.forEach(agents, ({ start }) => start(), { concurrency: "unbounded" })
  return agents
})

/** What is wrong with an agent from its start. */
interface Mishap {
  /** Sections that replace those of its configuration. */
  readonly changes?: object
  readonly isDiskFull?: boolean
}

interface Shared {
  readonly bin: string
  readonly folder: string
  readonly membership: object
}

const makeAgent = Effect.fnUntraced(function* (place: AgentPlace, { bin, folder, membership }: Shared) {
  const { id, ops, peer, settings } = place
  const file = join(folder, `${id}.yaml`)
  const logged = (logPath: string) => makeProgram([bin, "agent", "-c", file], { ...place, logPath })
  const [usual, onFullDisk] = [yield* logged(join(folder, `${id}.log`)), yield* logged("/dev/full")]
  let program = usual

  /** JSON is YAML. */
  const configure = (changes: object = {}) =>
    Effect.sync(() => {
      const api = { ops, allowPlaintext: true, allowRemoteChanges: true }
      const own = { node: { id, stateFolder: "state" }, peer: { listen: peer }, api }
      const text = JSON.stringify({ cluster: "trial", membership, ...own, ...settings, ...changes })
      writeFileSync(file, text, { mode: 0o600 })
    })
  const ask = (path: string, question?: HttpQuestion) =>
    httpAnswer(`http://${ops}${path}`, { timeoutMillis: 30_000, ...question })
  const kill = Effect.promise(() => program.kill())
  const start = Effect.fnUntraced(function* ({ changes = {}, isDiskFull = false }: Mishap = {}) {
    yield* kill
    yield* configure(changes)
    program = isDiskFull ? onFullDisk : usual
    program.start()
    yield* until(`${id} has started`, async () => (await ask("/health/startup")).status === 200)
  })
  return {
    id,
    ask,
    kill,
    /** Starts the agent, after killing it if it runs. */
    start,
    /** SIGTERM, with the time that the systemd unit allows. */
    stop: Effect.promise(() => program.stop(40_000)),
    /** Writes the configuration with these sections changed, and sends SIGHUP. */
    reload: (changes?: object) => Effect.map(configure(changes), () => program.signal("SIGHUP"))
  }
})

/** Waits as the manual says before the next node is restarted. */
export const awaitRecovery = (agent: Agent): Effect.Effect<void> =>
  Effect.andThen(
    Effect.sleep("7 seconds"),
    until(`the status of ${agent.id} is ok`, async () => {
      const { status } = JSON.parse((await agent.ask("/v1/status")).body) as { status: string }
      return status === "ok"
    })
  )
