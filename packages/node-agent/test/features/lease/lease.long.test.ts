import { join } from "node:path"

import { makeSwimMemoryNetwork } from "@coterie/membership/testing"
import { freePorts, withVirtualTime } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, References, Scope } from "effect"

import { ApiServer } from "../../../src/api/ApiServer.ts"
import { newSwimKey } from "../../../src/config/sections/swimKey.ts"
import { Health } from "../../../src/Health.ts"
import { configFrom } from "../../AgentConfig.ts"
import { AgentServices, builtInAgent } from "../../builtInAgent.ts"
import { runCommand } from "../../cli/localityFleet.ts"
import { eventually } from "../../swimFleet.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

type Election = NonNullable<Parameters<typeof configFrom>[0]["election"]>

const keys = [newSwimKey()]

const configOf = (id: string, stateFolder: string, election: Election) =>
  configFrom({
    cluster: "test",
    node: { id, stateFolder },
    api: { ops: "127.0.0.1:0" },
    peer: { listen: "127.0.0.1:0" },
    membership: {
      seeds: ["127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"],
      keys,
      interval: "200ms",
      deadAfter: "5s"
    },
    election: { lease: "2s", ...election },
    decommission: { enabled: true }
  })

const makeFleet = Effect.gen(function* () {
  const network = yield* makeSwimMemoryNetwork
  const folder = yield* temporaryFolder
  const all = yield* Effect.acquireRelease(Scope.make("parallel"), (scope) => Scope.close(scope, Exit.void))
  const start = Effect.fnUntraced(function* (id: string, election: Election) {
    const scope = yield* Scope.fork(all)
    const swimTransport = network.layer(`127.0.0.1:${id.slice(1)}`)
    const agent = yield* Layer.buildWithScope(
      builtInAgent({ config: yield* configOf(id, folder, election), swimTransport }),
      scope
    )
    return {
      id,
      leads: Context.get(agent, AgentServices).election?.isLeader ?? Effect.succeed(false),
      term: Effect.map(Context.get(agent, AgentServices).election?.leadership ?? Effect.never, ({ term }) => term),
      health: Context.get(agent, Health),
      stop: Scope.close(scope, Exit.void),
      run: (line: string) =>
        Effect.map(runCommand([...line.split(" "), "--endpoint", Context.get(agent, ApiServer).url]), ({ out }) => out)
    }
  })
  return { start, byLease: { strategy: "store", store: `sqlite:${join(folder, "lease.db")}` } as const }
})

type Started = Effect.Success<ReturnType<Effect.Success<typeof makeFleet>["start"]>>

const leaderAmong = (agents: ReadonlyArray<Started>) =>
  Effect.map(
    eventually(
      Effect.filter(agents, ({ leads }) => leads),
      (leaders) => leaders.length > 0
    ),
    ([leader, ...others]) => (others.length === 0 && leader !== undefined ? leader : assert.fail("two leaders"))
  )

const quietly = Effect.provideService(References.MinimumLogLevel, "None")

const refusal = (election: Election) =>
  Effect.map(Effect.flip(configOf("n1", "state", election)), ({ message }) => message)

describe("election.strategy: store", () => {
  it.effect("takes over the voters' decisions as the manual says, and then nodes come and go without an edit", () =>
    Effect.gen(function* () {
      const { byLease, start } = yield* makeFleet
      const voters = ["n1", "n2", "n3"]
      const before = yield* Effect.forEach(voters, (id) => start(id, { voters }), { concurrency: 3 })
      const led = yield* leaderAmong(before)
      const [drained = "", other = ""] = voters.filter((id) => id !== led.id)
      yield* eventually(led.run(`drain ${drained}`), (said) => said.includes("is drained"))
      yield* led.run("pause --for 1h")
      const formerTerm = yield* led.term
      yield* Effect.forEach(before, ({ id, stop }) => (id === led.id ? Effect.void : stop), {
        concurrency: 3
      })
      yield* led.stop

      const first = yield* start(led.id, byLease)
      assert.match(yield* first.run("drain"), new RegExp(`^drained: ${drained}\nautomatic moves are paused until`))
      assert.isAbove(yield* first.term, formerTerm)
      const rest = yield* Effect.forEach([drained, other, "n4"], (id) => start(id, byLease), {
        concurrency: 3
      })
      yield* eventually(first.run("members"), (said) => said.match(/alive/g)?.length === 4)
      assert.strictEqual(yield* leaderAmong([first, ...rest]), first)

      assert.include(yield* first.run(`decommission ${first.id}`), `${first.id} is decommissioned`)
      yield* first.health.stopRequested
      yield* first.stop
      const next = yield* leaderAmong(rest)
      assert.include(yield* next.run("drain"), `drained: ${[drained, first.id].toSorted().join(", ")}`)
    }).pipe(quietly, withVirtualTime)
  )

  it.effect("says in the status when the store is down, and does not start with one that can never work", () =>
    Effect.gen(function* () {
      const { start } = yield* makeFleet
      const [port] = yield* Effect.promise(() => freePorts(1))
      const agent = yield* start("n1", { strategy: "store", store: `etcd:http://127.0.0.1:${port}` })
      yield* eventually(agent.run("status"), (said) => said.includes("their lease store does not answer"))
      const failure = yield* Effect.flip(
        start("n2", { strategy: "store", store: "postgres://u:secret@127.0.0.1,127.0.0.2/db" })
      )
      assert.match(failure.message, /election\.store/)
      assert.notInclude(failure.message, "secret")
    }).pipe(quietly, withVirtualTime)
  )

  it.effect("needs a store and no voters, and no other strategy takes a store", () =>
    Effect.gen(function* () {
      const store = "sqlite:lease.db"
      assert.include(yield* refusal({ strategy: "store" }), 'is required by strategy "store"')
      assert.include(yield* refusal({ strategy: "store", store: "10.0.0.1:2379" }), "must begin with etcd:http")
      assert.include(yield* refusal({ strategy: "store", store, voters: ["n1"] }), 'is not used by strategy "store"')
      assert.include(yield* refusal({ voters: ["n1"], store }), 'is not used by strategy "voters"')
    })
  )
})
