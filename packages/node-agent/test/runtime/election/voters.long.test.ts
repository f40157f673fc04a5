import { makeMemoryNetwork } from "@coterie/membership/testing"
import { withVirtualTime } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger } from "effect"

import { configFrom } from "../../AgentConfig.ts"
import { AgentServices, builtInAgent } from "../../builtInAgent.ts"
import { eventually, makeSwimFleet } from "../../swimFleet.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

/** The first to lead may be another than the smallest, which takes over after the cooldown. */
const quickly = { lease: "2s", cooldown: "1s" }

/** Starts agents with these voters. */
const makeFleet = Effect.map(makeSwimFleet, (start) => (id: string, voters: ReadonlyArray<string>) => {
  const peers = voters.map((voter) => ({ id: voter }))
  const timing = { interval: "100ms", deadAfter: "1s" }
  const started = start(id, { membership: { plaintext: true, peers, ...timing }, election: quickly })
  return Effect.map(started, Context.get(AgentServices))
})

/** The warnings of all agents so far, and how many name something. */
const makeWarnings = () => {
  const warnings: Array<string> = []
  const logger = Logger.make<unknown, void>(({ logLevel, message }) => {
    if (logLevel === "Warn") warnings.push(JSON.stringify(message))
  })
  const count = (...words: ReadonlyArray<string>) =>
    Effect.sync(() => warnings.filter((line) => words.every((word) => line.includes(`"${word}"`))).length)
  return { count, layer: Logger.layer([logger]) }
}

const leaderAt = ({ election }: AgentServices["Service"]) => election?.leadership ?? Effect.die("no election")

/** Where the nodes stand as an agent explains it. */
const standingsAt = ({ election }: AgentServices["Service"]) =>
  Effect.map(election?.explain ?? Effect.die("no election"), ({ members }) =>
    members.map(({ id, reason }) => `${id} ${reason}`).join(", ")
  )

describe("election.voters", () => {
  it.effect("names who may lead, with heartbeats", () =>
    Effect.gen(function* () {
      const peers = ["n1", "n2", "n3"].map((id) => ({ id, address: `http://${id}` }))
      const network = yield* makeMemoryNetwork
      const stateFolder = yield* temporaryFolder
      const start = Effect.fnUntraced(function* (id: string) {
        const config = yield* configFrom({
          cluster: "test",
          node: { id, stateFolder },
          api: { ops: "127.0.0.1:0" },
          membership: { interval: "100ms", deadAfter: "1s", peers },
          election: { ...quickly, voters: ["n2", "n3"] }
        })
        const heartbeatTransport = network.layer(`http://${id}`)
        const blocks = Context.get(yield* Layer.build(builtInAgent({ config, heartbeatTransport })), AgentServices)
        return blocks.election ?? (yield* Effect.die("no election"))
      })
      const follower = yield* start("n1")
      const voter = yield* start("n2")
      yield* start("n3")
      yield* eventually(follower.leadership, ({ leader }) => leader === "n2")
      yield* eventually(voter.quorum, ({ alive, needed }) => alive === 2 && needed === 2)
    }).pipe(Effect.provide(Logger.layer([])), withVirtualTime)
  )

  it.effect("names who may lead, with SWIM, beside peers that only have addresses", () =>
    Effect.gen(function* () {
      const start = yield* makeSwimFleet
      const electionAt = Effect.fnUntraced(function* (id: string) {
        const timing = { interval: "100ms", deadAfter: "1s" }
        const started = yield* start(id, {
          membership: { plaintext: true, peers: [{ id: "n1" }], ...timing },
          election: { ...quickly, voters: ["n2"] }
        })
        return Context.get(started, AgentServices).election ?? (yield* Effect.die("no election"))
      })
      const follower = yield* electionAt("n1")
      yield* electionAt("n2")
      yield* eventually(follower.leadership, ({ leader }) => leader === "n2")
    }).pipe(Effect.provide(Logger.layer([])), withVirtualTime)
  )
})

describe("lists of voters", () => {
  it.effect("made for heartbeats, without the node itself, leave all without a vote, and each says so", () => {
    const { count, layer } = makeWarnings()
    return Effect.gen(function* () {
      const start = yield* makeFleet
      const { reachability } = yield* start("n1", ["n2"])
      yield* start("n2", ["n1"])
      assert.strictEqual(yield* count("election.no_vote"), 2)
      yield* eventually(count("election.no_voters"), (warned) => warned === 2)
      const asked = { name: "leader.explain", payload: null, timeout: "5 seconds" } as const
      const unasked = yield* Effect.flip(reachability.calls.call("n2", asked))
      assert.notStrictEqual(unasked.kind, "timeout", "they would ask each other for ever")
    }).pipe(Effect.provide(layer), withVirtualTime)
  })

  it.effect("without a common voter elect a leader each, and every node warns of the other once", () => {
    const { count, layer } = makeWarnings()
    return Effect.gen(function* () {
      const start = yield* makeFleet
      const first = yield* start("n1", ["n1"])
      const second = yield* start("n2", ["n2"])
      const follower = yield* start("n3", ["n1"])
      yield* eventually(standingsAt(first), (told) => told === "n1 leads, n2 otherVoters")
      yield* eventually(standingsAt(second), (told) => told === "n2 leads, n1 otherVoters, n3 otherVoters")
      yield* eventually(standingsAt(follower), (told) => told === "n1 leads, n2 otherVoters")
      yield* eventually(count("otherVoters"), (warned) => warned === 4)
      assert.strictEqual(yield* count("otherVoters", "n2"), 2, "n1 and n3 warn of n2")
    }).pipe(Effect.provide(layer), withVirtualTime)
  })

  it.effect("that differ elect only where a majority of a list has that very list", () =>
    Effect.gen(function* () {
      const start = yield* makeFleet
      const other = yield* start("n2", ["n1", "n2", "n3"])
      const third = yield* start("n3", ["n1", "n2", "n3"])
      // The first election needs n1 with the same list.
      yield* Effect.scoped(
        Effect.andThen(
          start("n1", ["n1", "n2", "n3"]),
          eventually(leaderAt(third), ({ leader }) => leader !== undefined)
        )
      )
      const first = yield* start("n1", ["n1", "n2"])
      yield* eventually(leaderAt(third), ({ leader }) => leader === "n2")
      // n1 is smaller, and no vote of theirs goes to it.
      yield* eventually(leaderAt(other), ({ leader }) => leader === "n2")
      assert.notStrictEqual((yield* leaderAt(first)).leader, "n1")
      yield* eventually(standingsAt(other), (told) => told === "n1 otherVoters, n2 leads, n3 lessPreferred")
      yield* eventually(standingsAt(first), (told) => told.endsWith("n3 otherVoters"))
    }).pipe(Effect.provide(Logger.layer([])), withVirtualTime)
  )
})
