/** Three agents whose leases no test waits for, and the commands about their leader. */
import { makeMemoryNetwork } from "@coterie/membership/testing"
import { withVirtualTime } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Cause, Clock, Context, Effect, Exit, Layer, References, type Scope } from "effect"

import { ApiServer } from "../../../src/api/ApiServer.ts"
import type { CliFailure } from "../../../src/cli/exit.ts"
import { configFrom } from "../../AgentConfig.ts"
import { AgentServices, builtInAgent } from "../../builtInAgent.ts"
import { runCommand } from "../../cli/localityFleet.ts"
import { eventually, stopTogether } from "../../swimFleet.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

const ids = ["n1", "n2", "n3"]
const leaseMillis = 60_000

const startAgents = Effect.gen(function* () {
  const network = yield* makeMemoryNetwork
  const stateFolder = yield* temporaryFolder
  const together = yield* stopTogether
  const peers = ids.map((id) => ({ id, address: `http://${id}` }))
  const agents = yield* Effect.forEach(peers, ({ address, id }) =>
    configFrom({
      cluster: "test",
      node: { id, stateFolder },
      api: { ops: "127.0.0.1:0" },
      membership: { interval: "200ms", deadAfter: "60s", peers },
      election: { lease: `${leaseMillis}ms`, cooldown: "5m" },
      drain: { readinessDelay: "0s" }
    }).pipe(
      Effect.flatMap((config) =>
        together(Layer.build(builtInAgent({ config, heartbeatTransport: network.layer(address) })))
      )
    )
  )
  const at = (id: string) => agents[ids.indexOf(id)]
  const urlOf = (id: string) => Context.get(at(id), ApiServer).url
  const leaderships = Effect.forEach(ids, (id) => Context.get(at(id), AgentServices).election.leadership)
  return {
    /** What the command prints, its exit code and its error. */
    coterie: (id: string, line: string) =>
      Effect.map(runCommand([...line.split(" "), "--endpoint", urlOf(id)]), ({ exit, out }) => {
        const { code, detail } = Exit.isSuccess(exit)
          ? { code: 0, detail: "" }
          : (Cause.squash(exit.cause) as CliFailure)
        return { code, detail, out }
      }),
    post: (id: string, path: string, body = {}) =>
      Effect.promise(() =>
        fetch(urlOf(id) + path, {
          method: "POST",
          headers: { "content-type": "application/json" },
          body: JSON.stringify(body)
        })
      ),
    /** Waits until all agents name the same leader. */
    agreed: Effect.map(
      eventually(leaderships, (all) => all.every(({ leader }) => leader !== undefined && leader === all[0].leader)),
      ([leadership]) => leadership
    ),
    cutOff: (id: string) =>
      Effect.forEach(peers, ({ address }) =>
        Effect.andThen(network.cut(address, `http://${id}`), network.cut(`http://${id}`, address))
      )
  }
})

type Agents = Effect.Success<typeof startAgents>

/** Runs a test in which n1 leads at first. */
const ledByN1 =
  (test: (agents: Agents) => Generator<Effect.Effect<unknown, unknown, Scope.Scope>, void, never>) => () =>
    Effect.gen(function* () {
      const agents = yield* startAgents
      assert.strictEqual((yield* agents.agreed).leader, "n1")
      // A majority elects the leader, so the third vote may come later.
      yield* eventually(agents.coterie("n1", "why leader"), ({ out }) => /^n3 +granted +lessPreferred /m.test(out))
      yield* test(agents)
    }).pipe(Effect.provideService(References.MinimumLogLevel, "None"), withVirtualTime)

describe("leadership of three agents", () => {
  it.effect(
    "is explained by the leader wherever it is asked, and by others while the leader is unreachable",
    ledByN1(function* ({ coterie, cutOff }) {
      const { out } = yield* coterie("n2", "why leader")
      for (const line of [/^leader +n1$/m, /^source +n1$/m, /^lease +[\d.]+m?s left$/m, /^n1 \* +granted +leads /m])
        assert.match(out, line)

      const explain = Effect.map(coterie("n2", "why leader --json"), (ran) => JSON.parse(ran.out))
      const json = yield* explain
      assert.deepInclude(json, { schema: "explain-leader/v1", node: "n2", servedBy: "n1" })
      assert.deepInclude(json.explanation, { strategy: "leasedQuorum", self: "n1", leader: "n1" })
      assert.notProperty(json, "leaderSilence")
      assert.isAbove(json.explanation.leaseLeftMillis, 0)
      assert.isAtMost(json.explanation.leaseLeftMillis, leaseMillis)
      assert.deepStrictEqual(
        json.explanation.members.map(({ id }) => id),
        ids
      )

      yield* cutOff("n1")
      const own = yield* explain
      assert.deepInclude(own, { node: "n2", servedBy: "n2" })
      assert.match(own.leaderSilence, /^n1, which leads, did not answer \(timeout\)/)
      assert.strictEqual(own.explanation.leader, "n1")
    })
  )

  it.effect(
    "is handed over from the endpoint of a follower, and the new leader is confirmed",
    ledByN1(function* ({ agreed, coterie }) {
      const moved = yield* coterie("n3", "leader --transfer n2 --wait")
      assert.match(moved.out, /^leader {2}n2$/m, moved.detail)
      assert.strictEqual((yield* agreed).leader, "n2")

      const accepted = yield* coterie("n3", "leader --transfer n3 --json")
      assert.deepInclude(JSON.parse(accepted.out), {
        schema: "transfer/v1",
        from: "n2",
        node: "n3",
        released: true,
        to: "n3"
      })
      yield* eventually(agreed, ({ leader }) => leader === "n3")

      for (const [words, reason] of [
        ["n3", "it leads already"],
        ["n9 --wait", "n9"]
      ]) {
        const { code, detail, out } = yield* coterie("n3", `leader --transfer ${words}`)
        assert.deepStrictEqual([code, out], [5, ""])
        assert.include(detail, reason)
      }
      assert.strictEqual((yield* agreed).leader, "n3", "what was refused changed nothing")
    })
  )

  it.effect(
    "that somebody else took ends with exit code 7",
    ledByN1(function* ({ coterie, cutOff }) {
      yield* cutOff("n3")
      const { code, detail, out } = yield* coterie("n1", "leader --transfer n3 --wait --timeout 40s")
      assert.strictEqual(code, 7, detail)
      assert.include(detail, "n2 leads instead of n3")
      assert.match(out, /^leader {2}n2$/m)
    })
  )

  it.effect(
    "that nobody takes in time ends with exit code 6, and without a leader there is nobody to ask",
    ledByN1(function* ({ coterie, cutOff }) {
      yield* Effect.forEach(["n2", "n3"], cutOff)
      const moved = yield* coterie("n1", "leader --transfer n2 --wait --timeout 1s")
      assert.strictEqual(moved.code, 6, moved.detail)
      assert.include(moved.detail, "still in progress after 1s: n1 was asked to transfer leadership to n2")
      const nobody = yield* coterie("n1", "leader --transfer n1")
      assert.strictEqual(nobody.code, 3)
      assert.include(nobody.detail, "n1 knows of no leader")
    })
  )

  it.effect(
    "leaves an agent that drains",
    ledByN1(function* ({ agreed, coterie, post }) {
      const began = yield* Clock.currentTimeMillis
      yield* post("n1", "/health/drain")
      yield* eventually(agreed, ({ leader }) => leader !== "n1")
      assert.isBelow((yield* Clock.currentTimeMillis) - began, leaseMillis / 10)
      assert.match((yield* coterie("n1", "why leader")).out, /^n1 +\w+ +unwilling /m)
    })
  )

  it.effect(
    "stays where it is when all drain, and nobody is handed it",
    ledByN1(function* ({ agreed, coterie, post }) {
      for (const id of ids) yield* post(id, "/health/drain")
      for (const id of ids)
        yield* eventually(coterie(id, "members --json"), ({ out }) =>
          JSON.parse(out).members.every(({ draining }) => draining === true)
        )
      const before = yield* agreed
      const to = ids.find((id) => id !== before.leader)
      assert.strictEqual((yield* post("n1", "/v1/leader/transfer", { to })).status, 412)
      yield* Effect.sleep("2 seconds")
      // The leader may still have been letting go when it learnt that all drain; a storm of resignations takes a term a heartbeat.
      assert.isAtMost((yield* agreed).term - before.term, 1000)
    })
  )
})
