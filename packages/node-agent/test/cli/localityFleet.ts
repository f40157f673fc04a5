/** Agents beside the nodes of an engine in memory, and the command line against them; time passes when the test says so. */
import { type ConsensusGroups, InMemoryGroups, type InMemoryGroupsOptions } from "@coterie/election"
import type { LocalityOptionsInput } from "@coterie/locality"
import { makeMemoryNetwork } from "@coterie/membership/testing"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { Console, Context, Effect, Exit, Layer, Metric, Random, References, Scope } from "effect"
import { CliConfig, Command } from "effect/cli"
import { TestClock } from "effect/testing"

import { ApiServer } from "../../src/api/ApiServer.ts"
import { builtIns } from "../../src/cli/options.ts"
import { StopSignal } from "../../src/cli/StopSignal.ts"
import type { Runtime } from "../../src/Feature.ts"
import { coterie } from "../../src/main.ts"
import { configFrom } from "../AgentConfig.ts"
import { type AgentParts, AgentServices, builtInAgent } from "../builtInAgent.ts"
import { temporaryFolder } from "../temporaryFolder.ts"

type Groups = ConsensusGroups["Service"]
type Config = Parameters<typeof configFrom>[0]

/** What a test changes. */
export interface FleetOptions {
  readonly world?: InMemoryGroupsOptions
  readonly locality?: Config["locality"]
  /** Default: the agents elect nobody. */
  readonly election?: Config["election"]
  readonly options?: LocalityOptionsInput
  readonly nodes?: ReadonlyArray<string>
  /** Agents whose `backend.url` was copied, and the engine node that it names. */
  readonly copied?: Readonly<Record<string, string>>
  /** Replaces calls to the engine beside `far`. */
  readonly engine?: (groups: Groups) => Partial<Groups>
}

/** A group led from `far`, 256 ms from two neighbours. */
const loneFarLeader: InMemoryGroupsOptions = {
  groups: { db: { leader: "far", voters: ["far", "n1", "n2"] } },
  rtt: (from, to) => (from === "far" || to === "far" ? 256 : 20)
}

/** Policies that act at the second poll: the first measures, and the second knows what the others measured. */
export const eager = {
  mode: "act",
  persistence: "0s",
  settle: "0s"
} as const

/** What a command printed, and its exit. */
export interface Ran {
  readonly out: string
  readonly err: string
  readonly exit: Exit.Exit<void, unknown>
}

/** A running fleet. */
export interface Fleet {
  readonly world: InMemoryGroups["Service"]
  readonly agentAt: (node: string) => AgentServices["Service"]
  readonly services: (node: string) => Context.Context<AgentServices | ApiServer | Runtime>
  readonly url: (node: string) => string
  readonly stop: (node: string) => Effect.Effect<void>
  /** Lets this many polls of every agent pass. */
  readonly looks: (count: number) => Effect.Effect<void>
  /** Runs a command against the agent beside a node; `far` unless said otherwise. */
  readonly run: (args: ReadonlyArray<string>, node?: string) => Effect.Effect<Ran>
}

/** Time between two polls: the default. */
const interval = "90 seconds"

/** Starts an agent beside each node; they end with the scope. */
export const startFleet = Effect.fnUntraced(
  function* ({
    copied = {},
    election = { strategy: "none" },
    engine = () => ({}),
    locality = {},
    nodes = ["far", "n1", "n2"],
    options = {},
    world: worldOptions = loneFarLeader
  }: FleetOptions) {
    const world = Context.get(yield* Layer.build(InMemoryGroups.layer(worldOptions)), InMemoryGroups)
    const network = yield* makeMemoryNetwork
    const stateFolder = yield* temporaryFolder
    const fleetScope = yield* Effect.scope
    const agents = new Map<
      string,
      {
        readonly context: Context.Context<AgentServices | ApiServer | Runtime>
        readonly scope: Scope.Closeable
      }
    >()
    for (const node of nodes) {
      const config = yield* configFrom({
        cluster: "test",
        node: { id: node, stateFolder, advertise: `http://${node}`, zone: node === "far" ? "remote" : "home" },
        api: { ops: "127.0.0.1:0" },
        membership: {
          // Slow heartbeats make hours pass quickly; a poll is slower still.
          interval: "20s",
          deadAfter: "80s",
          peers: nodes.map((id) => ({ id, address: `http://${id}` }))
        },
        election,
        drain: { readinessDelay: "0s" },
        locality
      })
      const groups = world.at(copied[node] ?? node)
      const parts: AgentParts = {
        config,
        consensusGroups: InMemoryGroups.layerNode(node).pipe(
          Layer.provide(
            Layer.succeed(InMemoryGroups, {
              ...world,
              at: () => ({ ...groups, ...(node === "far" ? engine(groups) : {}) })
            })
          )
        ),
        heartbeatTransport: network.layer(`http://${node}`),
        localityOptions: { probesPerRound: 1, ...options }
      }
      const scope = yield* Scope.fork(fleetScope)
      const context = yield* Layer.buildWithScope(
        builtInAgent(parts).pipe(Layer.provide(Layer.succeed(Metric.MetricRegistry, new Map()))),
        scope
      )
      agents.set(node, { context, scope })
    }
    const at = (node: string) => {
      const found = agents.get(node)
      if (found === undefined) throw new Error(`no agent beside ${node}`)
      return found
    }
    return {
      world,
      agentAt: (node) => Context.get(at(node).context, AgentServices),
      services: (node) => at(node).context,
      url: (node) => Context.get(at(node).context, ApiServer).url,
      stop: (node) => Scope.close(at(node).scope, Exit.void),
      looks: (count) => Effect.replicateEffect(TestClock.adjust(interval), count, { discard: true }),
      run: (args, node = "far") => runCommand([...args, "--endpoint", Context.get(at(node).context, ApiServer).url])
    } satisfies Fleet
  },
  Effect.provideService(References.MinimumLogLevel, "None"),
  // Chance that shifts nothing: polls are on time.
  Effect.provideService(Random.Random, { nextDoubleUnsafe: () => 0.5, nextIntUnsafe: () => 0 })
)

/** Runs a command in this process. */
export const runCommand = Effect.fnUntraced(function* (
  args: ReadonlyArray<string>,
  err: Array<string> = [],
  root: typeof coterie = coterie
) {
  const out: Array<string> = []
  const exit = yield* Command.runWith(root, { version: "0.0.0", renderErrors: false })(args).pipe(
    Effect.provideService(Console.Console, {
      ...globalThis.console,
      log: (...words: ReadonlyArray<unknown>) => void out.push(words.join(" ")),
      error: (...words: ReadonlyArray<unknown>) => void err.push(words.join(" "))
    }),
    Effect.provideService(StopSignal, { claim: Effect.succeed(Effect.never), endWithin: () => Effect.void }),
    Effect.provide([NodeServices.layer, CliConfig.layer({ builtIns })]),
    Effect.exit
  )
  return { out: out.join("\n"), err: err.join("\n"), exit } satisfies Ran
})
