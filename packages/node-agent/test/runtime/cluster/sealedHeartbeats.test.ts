import { freePorts, withVirtualTime } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, References } from "effect"

import { ApiServer } from "../../../src/api/ApiServer.ts"
import { newSwimKey } from "../../../src/config/sections/swimKey.ts"
import { configFrom } from "../../AgentConfig.ts"
import { findProblems } from "../../builtIn.ts"
import { AgentServices, builtInAgent } from "../../builtInAgent.ts"
import { eventually } from "../../swimFleet.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

interface Trust {
  /** Its `node.id`, where the other agent lists it under another one. */
  readonly name?: string
  /** Its own entry in its list. */
  readonly listsItself?: (peer: { readonly id: string; readonly address: string }) => object
  readonly keys?: ReadonlyArray<string>
  readonly plaintext?: true
}

const ids = ["n1", "n2"] as const

/** Starts agents on heartbeats, each with its own trust, that list each other. */
const startPair = Effect.fnUntraced(function* (trusts: Readonly<Record<(typeof ids)[number], Trust>>) {
  const stateFolder = yield* temporaryFolder
  const ports = yield* Effect.promise(() => freePorts(2))
  const peers = ids.map((id, index) => ({ id, address: `http://127.0.0.1:${ports[index]}` }))
  const start = Effect.fnUntraced(function* (id: (typeof ids)[number]) {
    const { listsItself = (peer) => peer, name = id, ...trust } = trusts[id]
    const config = yield* configFrom({
      cluster: "test",
      node: { id: name, stateFolder },
      api: { ops: "127.0.0.1:0" },
      peer: { listen: `127.0.0.1:${ports[ids.indexOf(id)]}` },
      membership: {
        mode: "heartbeat",
        interval: "50ms",
        deadAfter: "1s",
        peers: peers.map((peer) => (peer.id === id ? listsItself(peer) : peer)),
        ...trust
      },
      election: { strategy: "none" }
    })
    const services = yield* Layer.build(builtInAgent({ config }))
    return { ...Context.get(services, AgentServices), services, url: Context.get(services, ApiServer).url }
  })
  return { n1: yield* start("n1"), n2: yield* start("n2"), peers }
})

const statesOf = ({ membership }: AgentServices["Service"]) =>
  Effect.map(membership.members, (members) => members.map(({ state }) => state).join(" "))

const quiet = Effect.provideService(References.MinimumLogLevel, "None")

describe("agents on heartbeats with keys", () => {
  it.effect("hear each other, and rotate the keys", () =>
    Effect.gen(function* () {
      const keys = [newSwimKey()]
      const { n1, n2 } = yield* startPair({ n1: { keys }, n2: { keys } })
      for (const agent of [n1, n2]) yield* eventually(statesOf(agent), (states) => states === "alive alive")
      const post = (change: string, body: object) =>
        Effect.promise(async () => {
          const answer = await fetch(`${n1.url}/v1/keyring/${change}`, {
            method: "POST",
            headers: { "content-type": "application/json" },
            body: JSON.stringify(body)
          })
          return (await answer.json()) as { readonly keyId: string; readonly complete: boolean }
        })
      const { keyId, complete } = yield* post("install", { key: newSwimKey() })
      assert.isTrue(complete)
      assert.isTrue((yield* post("use", { keyId })).complete)
      const [primary] = (yield* n2.keyring?.list ?? Effect.succeed([])).map(({ keys = [] }) =>
        keys.find((key) => key.primary)
      )
      assert.strictEqual(primary?.keyId, keyId)
    }).pipe(quiet, withVirtualTime)
  )

  it.effect("do not hear a stranger on their port, whatever it claims", () =>
    Effect.gen(function* () {
      const keys = [newSwimKey()]
      const { n1, n2, peers } = yield* startPair({ n1: { keys }, n2: {} })
      yield* eventually(statesOf(n1), (states) => states === "alive dead")
      yield* eventually(findProblems(n1.services), ([problem = ""]) =>
        problem.startsWith("agent n2 is running but rejects this agent's messages; give both agents a common key")
      )
      const goodbye = { _tag: "Goodbye", protocol: 1, cluster: "test", from: "n2", instance: "0".repeat(16) }
      const answer = yield* Effect.promise(async () => {
        const refused = await fetch(`${peers[0]?.address}/coterie/heartbeat`, {
          method: "POST",
          body: JSON.stringify(goodbye)
        })
        return `${refused.status} ${await refused.text()}`
      })
      assert.match(answer, /^403 .*not authenticated/)
      assert.deepStrictEqual(
        [yield* statesOf(n1), (yield* Effect.flip(n2.reachability.calls.call("n1", hello))).kind],
        ["alive dead", "refused"]
      )
    }).pipe(quiet, withVirtualTime)
  )

  it.effect.each([
    {
      listsItself: (peer: object) => ({ ...peer, id: "N2" }),
      says: "agent n1 is running but rejects this agent (N2 is not among the configured members of n1); correct node.id or cluster here, or membership.peers there; if this node is joining, wait; if it was replaced or decommissioned, stop its agent"
    },
    {
      listsItself: ({ address }: { readonly address: string }) => ({
        id: "n2",
        address: address.replace("127.0.0.1", "localhost")
      }),
      says: "agent N2 is running at the address of n2: correct node.id there, or membership.peers everywhere"
    }
  ])("tell an agent with a wrong name so: $says", ({ listsItself, says }) =>
    Effect.gen(function* () {
      const keys = [newSwimKey()]
      const { n2 } = yield* startPair({ n1: { keys }, n2: { keys, listsItself, name: "N2" } })
      yield* eventually(findProblems(n2.services), (problems) => problems.join() === says)
    }).pipe(quiet, withVirtualTime)
  )

  it.effect("also hear those without, while they are told to", () =>
    Effect.gen(function* () {
      const { n1, n2 } = yield* startPair({ n1: { keys: [newSwimKey()], plaintext: true }, n2: {} })
      for (const agent of [n1, n2]) yield* eventually(statesOf(agent), (states) => states === "alive alive")
      assert.isUndefined(n1.keyring, "keys must not cross the network in clear")
    }).pipe(quiet, withVirtualTime)
  )
})

const hello = { name: "store.sight", payload: null, timeout: "1 second" } as const
