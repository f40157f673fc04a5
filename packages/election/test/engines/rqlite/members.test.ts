import { once } from "node:events"
import { createServer } from "node:http"

import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { membersAt } from "../../support/membersDrivers.ts"

interface Node {
  readonly index: () => number
  readonly leader?: string
  readonly term?: number
  readonly voters?: ReadonlyArray<string>
}

const names = ["n1", "n2", "n3"]

const statusOf = (id: string, { index, leader = "n1", term = 2, voters = names }: Node) => {
  const at = index()
  return {
    store: {
      node_id: id,
      leader: { node_id: leader },
      nodes: voters.map((voter) => ({ id: voter, addr: `${voter}:4002`, suffrage: "Voter" })),
      raft: { state: id === leader ? "Leader" : "Follower", term, last_log_index: at },
      fsm_index: at
    }
  }
}

/** How the driver judges n1, which leads, n2 and n3. The first two are at `index`. */
const judged = Effect.fnUntraced(function* (index: () => number, n3: Node) {
  const urls = new Map<string, string>()
  for (const id of names) {
    const server = createServer(({ url = "" }, response) => {
      const nodes = [...urls].map(([name, api_addr]) => ({ id: name, api_addr, reachable: true }))
      response.end(JSON.stringify(url === "/status" ? statusOf(id, id === "n3" ? n3 : { index }) : { nodes }))
    })
    yield* Effect.addFinalizer(() => Effect.sync(() => server.close()))
    yield* Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening"))
    const address = server.address()
    urls.set(id, `http://127.0.0.1:${typeof address === "object" ? address?.port : ""}`)
  }
  const driver = yield* membersAt("rqlite", urls.get("n2") ?? "")
  const { reading } = yield* driver.read("default")
  return reading.members.map(({ isAhead, isCaughtUp }) => {
    if (isAhead === true) return isCaughtUp ? "both" : "ahead"
    return isCaughtUp ? "caught up" : "not caught up"
  })
})

const atRest = () => 10

it.live.each([
  ["is ahead of the leader", { index: () => 500 }, "ahead"],
  ["follows another leader", { index: () => 500, leader: "n3", term: 3 }, "not caught up"],
  ["has refilled, and lists only itself", { index: atRest, voters: ["n3"] }, "not caught up"]
] as const)("a member that $0 is not caught up, and the others are", ([, n3, expected]) =>
  Effect.map(judged(atRest, n3), (states) => assert.deepStrictEqual(states, ["caught up", "caught up", expected]))
)

it.live("no member seems ahead while every response shows a further write", () => {
  let written = 10
  const index = () => (written += 1)
  return Effect.map(judged(index, { index }), (states) =>
    assert.deepStrictEqual(states, ["caught up", "caught up", "caught up"])
  )
})
