// @effect-diagnostics effectFnImplicitAny:off missingEffectContext:off
/** What a feature gets from the agents' election: scheduled jobs, and a note for each document. */
import { hash } from "node:crypto"

import { LeaderDocument, LeaderLease } from "@coterie/election"
import { scheduledJob } from "@coterie/election/ScheduledJobs"
import { makeSwimMemoryNetwork } from "@coterie/membership/testing"
import { withVirtualTime } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Context, Duration, Effect, Exit, Layer, Logger, Metric, Schema, Scope } from "effect"

import { AgentElection, ApiServer, defineFeature, drain as stop, makeAgent } from "../../../src/compose.ts"
import { drain } from "../../../src/features/drain/feature.ts"
import { lease } from "../../../src/features/lease/feature.ts"
import { scheduledJobs } from "../../../src/features/scheduledJobs/feature.ts"
import { runCommand } from "../../cli/localityFleet.ts"
import { eventually } from "../../swimFleet.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

const ids = ["a", "b", "c"]

const addressOf = (id) => `127.0.0.1:${1 + ids.indexOf(id)}`

const test = (name, body) =>
  it.effect(name, () => Effect.gen(body).pipe(Effect.scoped, Effect.provide(Logger.layer([])), withVirtualTime))

const makeFleet = Effect.fnUntraced(function* (strategy, layerOf) {
  const network = yield* makeSwimMemoryNetwork
  const stateFolder = yield* temporaryFolder
  const all = yield* Effect.acquireRelease(Scope.make("parallel"), (scope) => Scope.close(scope, Exit.void))
  const mine = defineFeature({ name: "mine", layer: ({ node }) => layerOf(node.id) })
  const agent = makeAgent([drain, lease, scheduledJobs, mine])
  const nodes = {}
  const start = Effect.fnUntraced(function* (id) {
    const config = yield* agent.configFrom({
      cluster: "test",
      node: { id, stateFolder },
      api: { ops: "127.0.0.1:0" },
      peer: { listen: addressOf(id) },
      membership: {
        mode: "swim",
        keys: [hash("sha256", "key", "base64")],
        peers: ids.map((peer) => ({ id: peer, address: addressOf(peer) }))
      },
      election: { strategy, ...(strategy === "store" && { store: `sqlite:${stateFolder}/leases.db` }) }
    })
    const scope = yield* Scope.fork(all)
    const layer = agent.layer(config, { swimTransport: network.layer(addressOf(id)) })
    const own = Layer.provide(layer, Layer.succeed(Metric.MetricRegistry, new Map()))
    nodes[id] = { services: yield* Layer.buildWithScope(own, scope), close: Scope.close(scope, Exit.void) }
  })
  const get = (id, service) => Context.get(nodes[id].services, service)
  yield* Effect.forEach(ids, start)
  return {
    nodes,
    isolate: (id) => network.part([addressOf(id)], ids.filter((other) => other !== id).map(addressOf)),
    start,
    get,
    leader: Effect.map(get("a", AgentElection).election.leadership, ({ leader }) => leader),
    run: (id, ...words) => runCommand([...words, "--endpoint", get(id, ApiServer).url]),
    metrics: (id) => Effect.promise(async () => (await fetch(`${get(id, ApiServer).url}/metrics`)).text())
  }
})

/** A job that takes this long, every 20 s. */
const makeReport = (takes) => {
  const runs = []
  const layerOf = (node) =>
    scheduledJob(
      { name: "report", cron: "*/20 * * * * *" },
      Effect.gen(function* () {
        const run = {
          node,
          token: (yield* LeaderLease).token,
          tick: Math.floor((yield* Clock.currentTimeMillis) / 20_000)
        }
        runs.push(run)
        yield* Effect.sleep(takes)
        Object.assign(run, { isDone: true })
      })
    )
  const until = (holds) => eventually(Effect.void, () => holds(runs))
  return { runs, layerOf, until }
}

describe.each(["voters", "store"])("with %s", (strategy) => {
  test("a job runs once at each tick, and shows in jobs and in the leader's metrics", function* () {
    const { layerOf, runs, until } = makeReport("1 second")
    const fleet = yield* makeFleet(strategy, layerOf)
    yield* until(() => runs[1]?.isDone)
    yield* Effect.sleep("2 seconds")
    assert.lengthOf(runs, 2)
    assert.strictEqual(runs[1].tick, runs[0].tick + 1)
    assert.isAbove(runs[1].token, runs[0].token)
    for (const id of ids)
      assert.match((yield* fleet.run(id, "jobs")).out, new RegExp(`\\nreport .* ${runs[1].node} .* succeeded$`))
    assert.include(JSON.stringify((yield* fleet.run("b", "jobs", "other", "--max-age=1h")).exit), "has no record")
    const leader = yield* fleet.leader
    yield* eventually(fleet.metrics(leader), (text) =>
      text.includes('coterie_jobs_last_outcome{name="report",outcome="succeeded"} 1')
    )
    assert.notInclude(yield* fleet.metrics(ids.find((id) => id !== leader)), "coterie_jobs_last_outcome{")
  })

  test("each document has its own note, which outlasts a restart of all agents", function* () {
    const Documents = Context.Service("Documents")
    const names = ["shop.limits", "shop:limits", "x".repeat(54)]
    const documents = Effect.forEach(names, (name) => LeaderDocument.make({ name, schema: Schema.String, initial: "" }))
    const fleet = yield* makeFleet(strategy, () => Layer.effect(Documents, documents))
    yield* Effect.forEach(fleet.get("b", Documents), ({ update }, index) =>
      Effect.eventually(update(() => names[index]))
    )
    yield* Effect.forEach(ids, (id) => fleet.nodes[id].close, { concurrency: 3 })
    yield* Effect.forEach(ids, fleet.start)
    assert.deepStrictEqual(yield* Effect.forEach(fleet.get("c", Documents), ({ current }) => current), names)
  })
})

test("a drain waits for a running job, and leaves later ticks to the other agents", function* () {
  const { layerOf, runs, until } = makeReport("15 seconds")
  const fleet = yield* makeFleet("voters", layerOf)
  yield* until(() => runs.length > 0)
  const [first] = runs
  const { exit } = yield* fleet.run(first.node, "drain", first.node, "--wait")
  assert.deepStrictEqual([exit._tag, first.isDone], ["Success", true])
  const [other, last] = ids.filter((id) => id !== first.node)
  yield* fleet.run(other, "drain", other)
  const before = runs.length
  yield* until(() => runs.length === before + 3)
  assert.deepStrictEqual(
    runs.slice(-2).map(({ node }) => node),
    [last, last]
  )
})

test("a stop waits for a running job", function* () {
  const { layerOf, runs, until } = makeReport("12 seconds")
  const fleet = yield* makeFleet("voters", layerOf)
  yield* until(() => runs.length > 0)
  const [took] = yield* Effect.timed(Effect.provide(stop, fleet.nodes[runs[0].node].services))
  assert.isTrue(runs[0].isDone)
  assert.isBelow(Duration.toSeconds(took), 13)
})

test("a run outlasts the loss of the agents' leader", function* () {
  const { layerOf, runs, until } = makeReport("18 seconds")
  const fleet = yield* makeFleet("voters", (id) => (id === "a" ? Layer.empty : layerOf(id)))
  yield* eventually(fleet.leader, (leader) => leader === "a")
  const before = runs.length
  yield* until(() => runs.length > before)
  // Just before the first renewal.
  yield* Effect.delay(
    Effect.sync(() => fleet.isolate("a")),
    "4900 millis"
  )
  yield* Effect.sleep("14 seconds")
  assert.isTrue(runs[before].isDone)
})

test("an agent without an election names the key to change", function* () {
  const failure = yield* Effect.flip(makeFleet("none", () => Layer.empty))
  assert.deepInclude(failure, { _tag: "AgentFailed", key: "election.strategy" })
})
