import { freePorts, withVirtualTime } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, References } from "effect"

import { ApiServer, makeAgent } from "../../../src/compose.ts"
import { newSwimKey } from "../../../src/config/sections/swimKey.ts"
import { builtInFeatures } from "../../../src/features/builtIn.ts"
import { lease } from "../../../src/features/lease/feature.ts"
import { eventually } from "../../swimFleet.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

/** Starts the agent of a cluster of n1 to n3, and returns how to read its status. */
const makeStart = Effect.gen(function* () {
  const ports = yield* Effect.promise(() => freePorts(3))
  const peers = ports.map((port, index) => ({ id: `n${index + 1}`, address: `http://127.0.0.1:${port}` }))
  const stateFolder = yield* temporaryFolder
  return Effect.fnUntraced(
    function* (index: number, election, membership = {}, features = []) {
      const agent = makeAgent(features)
      const config = yield* agent.configFrom({
        cluster: "test",
        node: { id: `n${index}`, stateFolder },
        api: { ops: "127.0.0.1:0" },
        peer: { listen: `127.0.0.1:${ports[index - 1]}` },
        membership: { peers, ...membership },
        election
      })
      const { url } = Context.get(yield* Layer.build(agent.layer(config)), ApiServer)
      return Effect.promise(async () => (await fetch(`${url}/v1/status`)).json())
    },
    Effect.provideService(References.MinimumLogLevel, "None")
  )
})

const codesOf = ({ findings }) => findings.map(({ code }) => code)

it.effect("every agent reports it when two of them lead", () =>
  Effect.gen(function* () {
    const start = yield* makeStart
    const folder = yield* temporaryFolder
    const startAt = (index, file) => start(index, { strategy: "store", store: `sqlite:${folder}/${file}` }, {}, [lease])
    const others = [yield* startAt(2, "lease.db")]
    assert.notInclude(codesOf(yield* eventually(others[0], (now) => now.election.isLeader)), "agent.twoLeaders")
    others.push(yield* startAt(3, "lease.db"))
    for (const status of [yield* startAt(1, "misspelt.db"), ...others]) {
      const { problems } = yield* eventually(status, (now) => codesOf(now).includes("agent.twoLeaders"))
      assert.match(problems.join(), /the agents n1 and n2 lead at the same time/)
    }
  }).pipe(withVirtualTime)
)

it.effect("an agent with the built-in features reports that it is waiting to be listed", () =>
  Effect.gen(function* () {
    const status = yield* (yield* makeStart)(1, {}, { join: true, keys: [newSwimKey()] }, builtInFeatures)
    assert.include(codesOf(yield* status), "agent.notListed")
  }).pipe(withVirtualTime)
)
