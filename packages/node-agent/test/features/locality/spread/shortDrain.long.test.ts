import { InMemoryGroups } from "@coterie/election"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"

import { newSwimKey } from "../../../../src/config/sections/swimKey.ts"
import { AgentServices } from "../../../builtInAgent.ts"
import { makeSwimFleet, stopTogether } from "../../../swimFleet.ts"
import { quickly, three, until } from "../../replicas/fleet.ts"

const names = Array.from({ length: 12 }, (_, index) => `g${index}`)

it.effect.each([
  { who: "a node", isPlanner: false },
  { who: "the node that planned", isPlanner: true }
])("leaders return to $who after a drain between two plans, without waiting for a cooldown", ({ isPlanner }) =>
  Effect.gen(function* () {
    const groups = Object.fromEntries(names.map((name, index) => [name, { leader: three[index % 3], voters: three }]))
    const engine = yield* Layer.build(InMemoryGroups.layer({ groups, rtt: () => 20 }))
    const world = Context.get(engine, InMemoryGroups)
    const start = yield* makeSwimFleet
    const together = yield* stopTogether
    const config = {
      membership: { mode: "swim", keys: [newSwimKey()] },
      election: { voters: three },
      drain: { readinessDelay: "0s" },
      locality: { mode: "act", maxDetour: "5ms", interval: "5s", settle: "2s", persistence: "2s" }
    }
    const partsOf = (id) => ({
      consensusGroups: Layer.provide(InMemoryGroups.layerNode(id), Layer.succeedContext(engine))
    })
    const [agent] = yield* Effect.forEach(three, (id) => together(start(id, config, partsOf(id))), { concurrency: 3 })
    const { decisions, election } = Context.get(agent, AgentServices)
    yield* Effect.sleep("40 seconds")
    const { leader } = yield* election.leadership
    const node = three.find((id) => (id === leader) === isPlanner)
    const ledThere = Effect.map(
      Effect.forEach(names, (name) => world.leadership(name)),
      (all) => all.filter((group) => group.leader === node).length
    )
    const decide = (_tag) => until(Effect.isSuccess(decisions.decide({ _tag, node })), Boolean)
    yield* decide("drain")
    yield* until(ledThere, (count) => count === 0)
    yield* decide("undrain")
    yield* until(ledThere, (count) => count === 4)
    assert.lengthOf(yield* world.transfers, 8)
  }).pipe(quickly)
)
