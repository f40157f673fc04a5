/** Agents in this process that may change members, and an operator at their command line. */
import { Election } from "@coterie/election"
import { Membership, PeerCalls, Reachability, SwimMembership } from "@coterie/membership"
import { makeSwimMemoryNetwork } from "@coterie/membership/testing"
import { ShardKind } from "@coterie/rebalancer"
import { assert } from "@effect/vitest"
import { Cause, Context, Effect, Exit, Layer, References, Redacted, Runtime, Schedule } from "effect"

import { AgentElection, ApiServer, makeAgent } from "../../../src/compose.ts"
import { newSwimKey } from "../../../src/config/sections/swimKey.ts"
import { builtInFeatures } from "../../../src/features/builtIn.ts"
import { Health } from "../../../src/Health.ts"
import { runCommand } from "../../cli/localityFleet.ts"
import { stopTogether } from "../../swimFleet.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"
import { makeMemoryEngine } from "./memoryEngine.ts"

const Rooms = ShardKind.make({ name: "rooms", shards: 4 })

/** Runs a command; returns its exit code, and all that it printed. `notes` gets its standard error output as it comes. */
export const coterie = (url: string, line: string, notes?: Array<string>) =>
  Effect.map(runCommand([...line.split(" "), "--endpoint", url], notes), ({ err, exit, out }) => {
    const error = Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined
    return error instanceof Error
      ? `${Runtime.getErrorExitCode(error)}: ${[error.message, out].join("\n").trim()}`
      : `0: ${[err, out].join("\n").trim()}`
  })

export const quietly = Effect.provideService(References.MinimumLogLevel, "None")

const addressOf = (id: string) => `127.0.0.1:${id.slice(1)}`
const everybody = ["n1", "n2", "n3", "n4", "n5"]

/** Of the agents `n1` to `n5`, `voters` vote, and `members` sit beside the engine's members of their names. */
export const makeFleet = Effect.fnUntraced(function* (voters = ["n1"], members: ReadonlyArray<string> = []) {
  const network = yield* makeSwimMemoryNetwork
  const stateFolder = yield* temporaryFolder
  const together = yield* stopTogether
  const keys = [newSwimKey()]
  const engine = makeMemoryEngine(members)
  const program = makeAgent([...builtInFeatures, engine.feature])
  const start = Effect.fnUntraced(function* (
    id: string,
    { enabled = true, member = id }: { enabled?: boolean; member?: string } = {}
  ) {
    const config = yield* program.configFrom({
      cluster: "test",
      node: { id, stateFolder },
      api: { ops: "127.0.0.1:0" },
      peer: { listen: "127.0.0.1:0" },
      membership: { mode: "swim", seeds: [addressOf("n1")], keys, interval: "200ms", deadAfter: "5s" },
      election: { voters },
      ...(members.includes(member) ? { backend: { kind: "memory", member } } : {}),
      decommission: { enabled }
    })
    const swimTransport = network.layer(addressOf(id))
    const agent = yield* together(Layer.build(program.layer(config, { swimTransport })))
    const { election = assert.fail("no election") } = Context.get(agent, AgentElection)
    const reachability = Context.get(agent, Reachability)
    const services = Layer.mergeAll(
      Layer.succeed(Election, election),
      Layer.succeed(Membership, Context.get(agent, Membership)),
      Layer.succeed(PeerCalls, reachability.calls)
    )
    const { url } = Context.get(agent, ApiServer)
    const run = (line: string, notes?: Array<string>) => coterie(url, line, notes)
    return {
      id,
      url,
      election,
      reachability,
      health: Context.get(agent, Health),
      run,
      /** Repeats a command until it says this. */
      until: (line: string, pattern: RegExp) =>
        Effect.repeat(run(line), {
          schedule: Schedule.spaced("100 millis"),
          until: (said) => pattern.test(said)
        }),
      runRooms: (more: object = {}) =>
        Rooms.layer({
          interval: "200 millis",
          run: () => Effect.never,
          ...more
        }).pipe(Layer.provide(services), Layer.build, Effect.map(Context.get(Rooms)))
    }
  })
  return {
    engine,
    start,
    /** A member that answers no call, such as those about the list of agents. */
    startBare: (id: string) =>
      SwimMembership.layer({
        cluster: "test",
        self: id,
        keys: [Redacted.make(keys[0])],
        seeds: [addressOf("n1")]
      }).pipe(Layer.provide(network.layer(addressOf(id))), Layer.build, together),
    reconnect: () => network.heal(),
    /** To the others, that is a machine that has lost its power. */
    cutOff: (id: string) => network.part([addressOf(id)], everybody.filter((one) => one !== id).map(addressOf))
  }
})
