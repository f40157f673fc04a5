import { Election } from "@coterie/election"
import { Membership, PeerCalls } from "@coterie/membership"
import { makeSwimMemoryNetwork } from "@coterie/membership/testing"
import { Shards } from "@coterie/rebalancer"
import { assert, describe, it } from "@effect/vitest"
import { Cause, Context, Effect, Exit, Layer, References, Runtime } from "effect"

import { AgentBlocks } from "../../../src/AgentBlocks.ts"
import { configFrom } from "../../../src/AgentConfig.ts"
import { ApiServer } from "../../../src/api/ApiServer.ts"
import { Agent } from "../../../src/compat/Agent.ts"
import { newSwimKey } from "../../../src/config/sections/swimKey.ts"
import { describeStart } from "../../../src/features/decommission/cli/describeProgress.ts"
import { Health } from "../../../src/Health.ts"
import { withAgent } from "../../api/withAgent.ts"
import { runCommand } from "../../cli/localityFleet.ts"
import { eventually, stopTogether } from "../../swimFleet.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

/** Runs a command; returns its exit code, and all that it printed. */
const coterie = (url: string, line: string) =>
  Effect.map(runCommand([...line.split(" "), "--endpoint", url]), ({ err, exit, out }) => {
    const error = Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined
    return error instanceof Error
      ? `${Runtime.getErrorExitCode(error)}: ${error.message}`
      : `0: ${[err, out].join("\n").trim()}`
  })

const quietly = Effect.provideService(References.MinimumLogLevel, "None")

/** Agents without an engine, of which n1 alone votes. */
const makeFleet = Effect.gen(function* () {
  const network = yield* makeSwimMemoryNetwork
  const stateFolder = yield* temporaryFolder
  const together = yield* stopTogether
  const keys = [newSwimKey()]
  return Effect.fnUntraced(function* (id: string, enabled = true) {
    const config = yield* configFrom({
      cluster: "test",
      node: { id, stateFolder },
      api: { ops: "127.0.0.1:0" },
      peer: { listen: "127.0.0.1:0" },
      membership: { mode: "swim", seeds: ["127.0.0.1:1"], keys, interval: "200ms", deadAfter: "5s" },
      election: { voters: ["n1"] },
      decommission: { enabled }
    })
    const swimTransport = network.layer(`127.0.0.1:${id.slice(1)}`)
    const agent = yield* together(Layer.build(Agent.layerWith({ config, swimTransport })))
    const {
      election = assert.fail("no election"),
      membership,
      reachability
    } = Context.get(agent, AgentBlocks)
    const rooms = Shards.layer({
      name: "rooms",
      shards: 4,
      interval: "200 millis",
      run: () => Effect.never
    }).pipe(
      Layer.provide([
        Layer.succeed(Election, election),
        Layer.succeed(Membership, membership),
        Layer.succeed(PeerCalls, reachability.calls)
      ])
    )
    return {
      run: (line: string) => coterie(Context.get(agent, ApiServer).url, line),
      health: Context.get(agent, Health),
      runRooms: Effect.flatMap(Layer.build(rooms), (built) => Context.get(built, Shards).ready)
    }
  })
})

describe("coterie decommission", () => {
  it.live("is off unless the configuration allows it, and refuses wrong words before it asks", () =>
    withAgent((_, url) =>
      Effect.gen(function* () {
        assert.match(
          yield* coterie(url, "decommission n1"),
          /^5: .*set decommission.enabled: true on every agent/
        )
        assert.match(yield* coterie(url, "decommission --dead"), /^2: these flags need a NODE/)
        assert.match(yield* coterie(url, "replace n1"), /^2: --with NEW/)
        assert.match(yield* coterie(url, "replace n1 --with a,b=c"), /^2: .*letters, digits and \._-/)
        assert.match(yield* coterie(url, "replace n1 --with n4 --host a:1"), /^2: .*without a port/)
      })
    )
  )

  it.live(
    "takes a node out only when another can run its shards, and keeps it drained until it is recommissioned",
    () =>
      Effect.gen(function* () {
        const start = yield* makeFleet
        const [n1, n2] = [yield* start("n1"), yield* start("n2")]
        yield* n2.runRooms
        const check = n1.run("decommission n2 --dry-run")
        yield* eventually(check, (said) =>
          said.includes("5: blocked: no other process can run the shards of rooms")
        )
        assert.match(
          yield* n2.run("decommission n1"),
          /only 0 of the agents' 1 voters would be left; add a voter/
        )
        assert.match(yield* n2.run("replace n2 --with n3"), /n2 is not a member of any group of an engine/)

        yield* n1.runRooms
        yield* eventually(check, (said) => said.startsWith("0: "))
        assert.match(yield* n2.run("decommission n2"), /^0: [^]*n2 is decommissioned$/)
        assert.match(yield* n1.run("shards"), /\nn1 +active +4 /)
        assert.strictEqual(yield* n2.health.stopRequested ?? Effect.undefined, "decommissioned")
        assert.match(yield* n1.run("decommission n2 --cancel"), /^5: .*is done; coterie recommission n2/)

        yield* n1.run("undrain n2")
        yield* eventually(n1.run("drain"), (said) => said.includes("drained: n2"))
        assert.strictEqual(yield* n1.run("recommission n2"), "0: n2 is back in service")
        yield* eventually(n2.health.drainState, ({ _tag }) => _tag === "Serving")
        assert.strictEqual(yield* n1.run("decommission"), "0: no node is decommissioned")
      }).pipe(quietly)
  )

  it.live("refuses a node whose own agent does not allow it", () =>
    Effect.gen(function* () {
      const start = yield* makeFleet
      const n1 = yield* start("n1")
      yield* start("n2", false)
      yield* eventually(n1.run("decommission n2 --dry-run"), (said) =>
        said.includes("n2 cannot take part: decommission.enabled is not set")
      )
    }).pipe(quietly)
  )
})

it("a start command keeps an engine's odd names as text in a shell", () => {
  const start = { name: "n4", command: ["etcd", "--initial-cluster=it's $(x)=http://a:1"], notes: [] }
  assert.strictEqual(
    describeStart({ start })[1],
    String.raw`  etcd '--initial-cluster=it'\''s $(x)=http://a:1'`
  )
})
