/** Agents of one process that withdraw, one or all of them. */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, References, Schedule, Scope } from "effect"

import { Health } from "../../src/Health.ts"
import { isDraining } from "../../src/peers/memberLabels.ts"
import { drain } from "../../src/runtime/drain.ts"
import { configFrom } from "../AgentConfig.ts"
import { AgentServices, builtInAgent } from "../builtInAgent.ts"
import { freePorts } from "../e2e/AgentProcess.ts"
import { temporaryFolder } from "../temporaryFolder.ts"

/** Three agents that have a leader. */
const startThree = Effect.gen(function* () {
  const ids = ["n1", "n2", "n3"]
  const ports = yield* Effect.promise(() => freePorts(ids.length))
  const peers = ids.map((id, index) => ({ id, address: `http://127.0.0.1:${ports[index]}` }))
  const agents = yield* Effect.forEach(ids, (id, index) =>
    Effect.gen(function* () {
      const config = yield* configFrom({
        cluster: "test",
        node: { id, stateFolder: yield* temporaryFolder },
        api: { ops: "127.0.0.1:0" },
        peer: { listen: `127.0.0.1:${ports[index]}` },
        membership: { interval: "100ms", deadAfter: "20s", peers },
        election: { lease: "20s" },
        drain: { readinessDelay: "500ms" }
      })
      const scope = yield* Effect.acquireRelease(Scope.make(), (made) => Scope.close(made, Exit.void))
      const context = yield* Layer.buildWithScope(builtInAgent({ config }), scope)
      const { election, membership } = Context.get(context, AgentServices)
      if (election === undefined) return yield* Effect.die("an agent without an election")
      return { context, election, membership, scope }
    })
  )
  const leader = yield* until(
    Effect.map(
      Effect.filter(agents, ({ election }) => election.isLeader),
      ([first]) => first
    )
  )
  return { agents, leader }
})

/** Polls until there is something, for a minute at most. */
const until = <A, E, R>(poll: Effect.Effect<A | undefined, E, R>) =>
  poll.pipe(
    Effect.filterOrFail(
      (found) => found !== undefined,
      () => "not yet"
    ),
    Effect.retry(Schedule.spaced("20 millis")),
    Effect.timeout("1 minute")
  )

const quietly = Effect.provideService(References.MinimumLogLevel, "None")

describe("Health.drain", () => {
  it.live("tells the other members, and has another agent lead", () =>
    Effect.gen(function* () {
      const { agents, leader } = yield* startThree
      const health = Context.get(leader.context, Health)
      assert.isTrue(yield* health.drain)
      const others = agents.filter((agent) => agent !== leader)
      yield* until(
        Effect.map(
          Effect.filter(others, ({ election }) => election.isLeader),
          ([next]) => next
        )
      )
      const isTold = Effect.map(others[0]?.membership.members ?? Effect.succeed([]), (members) =>
        members.find((member) => member.id === leader.election.self && isDraining(member))
      )
      yield* until(isTold)
    }).pipe(Effect.scoped, quietly)
  )

  it.live("has the agent stand aside, however long the drain lasts, until it is taken back", () =>
    Effect.gen(function* () {
      const { leader } = yield* startThree
      const { election } = leader
      const health = Context.get(leader.context, Health)
      const standsAside = Effect.map(election.explain, ({ members }) =>
        members.some(({ detail, id }) => id === election.self && detail.startsWith("stands aside"))
      )
      yield* health.drain
      yield* until(Effect.map(standsAside, (stands) => stands || undefined))
      assert.isFalse(yield* election.isLeader)
      yield* health.cancelDrain
      yield* until(Effect.map(standsAside, (stands) => !stands || undefined))
    }).pipe(Effect.scoped, quietly)
  )
})

describe("agents that are all stopped at once", () => {
  it.live("do not pass leadership around: one election at most", () =>
    Effect.gen(function* () {
      const { agents, leader } = yield* startThree
      const { term } = yield* leader.election.leadership
      const atOnce = { concurrency: "unbounded", discard: true } as const
      yield* Effect.forEach(agents, ({ context }) => Effect.provide(drain, context), atOnce)
      assert.strictEqual((yield* leader.election.leadership).term, term)
      yield* Effect.forEach(agents, ({ scope }) => Scope.close(scope, Exit.void), atOnce)
      const terms = yield* Effect.forEach(agents, ({ election }) => election.leadership)
      // Each election adds a second.
      assert.isAtMost(Math.max(...terms.map((last) => last.term)), term + 1000)
    }).pipe(Effect.scoped, quietly)
  )
})
