/**
 * What happens while the writers write: a tool that counts slots, our agent, and processes that are killed in the
 * middle of a move.
 */
import { execFile } from "node:child_process"
import { promisify, stripVTControlCharacters } from "node:util"

import type { ValkeyEvent } from "@coterie/node-agent/engine/valkey"
import { locateCommand } from "@coterie/tools-engines"
import { Deferred, Effect, type Scope } from "effect"

import { startAgent } from "./startAgent.ts"
import { measureBusiest, nodeAt, type World } from "./World.ts"
import type { Writers } from "./Writers.ts"

/** What a scenario is given. */
export interface Stage {
  readonly world: World
  readonly writers: Writers
  /** Address of the primary that owns the hot slots. */
  readonly hot: string
  /** Hears what agents do. */
  readonly hear: (event: ValkeyEvent) => void
}

/** A scenario: what it is called, what it does, and what it must show. */
export interface Scenario {
  readonly name: string
  /** The busiest primary over the mean that it has to reach; left out where nobody balances. */
  readonly busiestMax?: number
  /** Whether a server is killed. */
  readonly isServerKilled: boolean
  /** Returns what a tool said; empty when there is nothing to add. */
  readonly act: (stage: Stage) => Effect.Effect<string, never, Scope.Scope>
}

/**
 * The busiest primary over the mean that every agent has to reach, and what it is given time for: what it measured is
 * not what comes next.
 */
const busiestMax = 1.05
const settledMax = 1.03

/** Measured this long, the loads of hot slots are known to some percent. */
const longWindow = "10 seconds"

const shortWindow = "4 seconds"

const run = promisify(execFile)

/** The cluster tool that comes with Valkey or Redis; both count slots. */
const clusterTool = ["valkey-cli", "redis-cli"].find((name) => locateCommand(name) !== undefined)

const rebalanceBySlots: Scenario = {
  name: "balanced by slots",
  isServerKilled: false,
  act: ({ world }) =>
    Effect.promise(async () => {
      if (clusterTool === undefined) return "neither valkey-cli nor redis-cli is installed"
      const { stdout } = await run(clusterTool, ["--cluster", "rebalance", world.nodes[0] ?? ""])
      const last = stripVTControlCharacters(stdout).trim().split("\n").at(-1)
      return `${clusterTool} --cluster rebalance: ${last?.replaceAll("*", "").trim()}`
    })
}

const balance: Scenario = {
  name: "balanced by the agent",
  busiestMax,
  isServerKilled: false,
  act: (stage) =>
    startAgent(longWindow, stage.world.nodes, stage.hear).pipe(
      Effect.andThen(untilBusiest(stage, settledMax, "60 seconds")),
      Effect.as("")
    )
}

const agentKilled: Scenario = {
  name: "agent killed, and another started",
  busiestMax,
  isServerKilled: false,
  act: (stage) =>
    Effect.gen(function* () {
      const { kill } = yield* agentAtWork(stage)
      yield* kill
      yield* Effect.asVoid(startAgent(shortWindow, stage.world.nodes, stage.hear))
      yield* untilBusiest(stage, settledMax, "60 seconds")
      return ""
    })
}

const primaryKilled: Scenario = {
  name: "busy primary killed, nothing moves",
  isServerKilled: true,
  act: ({ hot, world }) => Effect.as(killPrimary(world, hot), "")
}

const killedWhileMoving = (name: string, side: "from" | "to"): Scenario => ({
  name,
  busiestMax,
  isServerKilled: true,
  act: (stage) =>
    Effect.gen(function* () {
      const { started } = yield* agentAtWork(stage)
      yield* killPrimary(stage.world, started[side])
      yield* untilBusiest(stage, settledMax, "60 seconds")
      return ""
    })
})

/** All scenarios, in the order in which they run. */
export const scenarios: ReadonlyArray<Scenario> = [
  rebalanceBySlots,
  balance,
  agentKilled,
  primaryKilled,
  killedWhileMoving("source killed in a move", "from"),
  killedWhileMoving("target killed in a move", "to")
]

/** An agent that has just told a server to hand slots over, and how to kill it. A defect when it does not come to that. */
const agentAtWork = Effect.fnUntraced(function* ({ hear, world }: Stage) {
  const begun = yield* Deferred.make<Extract<ValkeyEvent, { _tag: "MigrationStarted" }>>()
  const kill = yield* startAgent(shortWindow, world.nodes, (event) => {
    hear(event)
    if (event._tag === "MigrationStarted") Deferred.doneUnsafe(begun, Effect.succeed(event))
  })
  const started = yield* Deferred.await(begun).pipe(Effect.timeout("60 seconds"), Effect.orDie)
  return { kill, started }
})

/** Kills a primary, gives its replica time to take over, and starts it again. */
const killPrimary = Effect.fnUntraced(function* (world: World, address: string) {
  const node = nodeAt(world, address)
  yield* node.kill
  yield* Effect.sleep("4 seconds")
  yield* Effect.orDie(node.restart)
})

const untilBusiest = ({ world, writers }: Stage, busiestMax: number, deadline: string) =>
  measureBusiest(world, writers, 2000).pipe(
    Effect.repeat({ until: (busiest) => busiest <= busiestMax }),
    Effect.timeoutOption(deadline as "1 second")
  )
