/** The leadership of an engine's groups, steered from any node. */
import { InMemoryGroups } from "@coterie/election"
import { withVirtualTime } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Cause, Context, Effect, Exit, Layer, References } from "effect"

import { ApiServer } from "../../../src/api/ApiServer.ts"
import type { CliFailure } from "../../../src/cli/exit.ts"
import { newSwimKey } from "../../../src/config/sections/swimKey.ts"
import { Health } from "../../../src/Health.ts"
import { AgentServices } from "../../builtInAgent.ts"
import { type Ran, runCommand } from "../../cli/localityFleet.ts"
import { eventually, makeSwimFleet, stopTogether } from "../../swimFleet.ts"

/** Agents n1 to n3 beside the replicas db1 to db3, of which db1 leads; n4 looks after none. */
const startStore = Effect.fnUntraced(function* (
  trust: { readonly keys: ReadonlyArray<string> } | { readonly plaintext: true },
  strategy: "voters" | "none" = "none",
  interval = "20ms",
  { group = "orders", sections = {} } = {}
) {
  const voters = ["db1", "db2", "db3"]
  const world = yield* Layer.build(InMemoryGroups.layer({ groups: { [group]: { leader: "db1", voters } } }))
  const start = yield* makeSwimFleet
  const together = yield* stopTogether
  const agents = yield* Effect.forEach(["n1", "n2", "n3", "n4"], (id) =>
    together(
      start(
        id,
        {
          membership: {
            ...trust,
            mode: "swim",
            profile: "local",
            interval,
            deadAfter: "1s",
            peers: [{ id: "n1" }, { id: "n2" }, { id: "n3" }]
          },
          election: { strategy },
          ...sections
        },
        id === "n4"
          ? {}
          : {
              consensusGroups: InMemoryGroups.layerNode(id.replace("n", "db")).pipe(
                Layer.provide(Layer.succeedContext(world))
              )
            }
      )
    )
  )
  const at = (id: string) => agents[Number(id.slice(1)) - 1] ?? assert.fail(id)
  const run = (node: string, ...args: ReadonlyArray<string>) =>
    runCommand([...args, "--endpoint", Context.get(at(node), ApiServer).url])
  for (const node of ["n1", "n2", "n3", "n4"])
    yield* eventually(run(node, "engine"), ({ out }) => voters.every((id) => new RegExp(`${id} .*n\\d`).test(out)))
  return { at, run, world: Context.get(world, InMemoryGroups) }
})

const quiet = Effect.provideService(References.MinimumLogLevel, "None")

describe("coterie leader GROUP --transfer NODE", () => {
  it.effect("reaches the agent beside the leader from any node; events and history name who asked", () =>
    Effect.gen(function* () {
      const { at, run } = yield* startStore({ keys: [newSwimKey()] })
      const hands = yield* run("n4", "leader", "orders", "--transfer", "n2", "--reason", "disk swap")
      assert.match(hands.out, /^leader +db2$/m, JSON.stringify(hands))
      assert.match((yield* run("n3", "history", "orders")).out, /db2 +db1 /, "at once")
      const sentence = /^db2 leads group orders, which db1 led before: .+ requested it \(disk swap\)$/
      for (const node of ["n1", "n2", "n3", "n4"]) {
        const { events } = Context.get(at(node), AgentServices)
        const told = yield* eventually(events.recent({ limit: 1000 }), (all) =>
          all.some((event) => event._tag === "notice" && event.notice === "StoreLeader")
        )
        const news = told.flatMap((event) =>
          event._tag === "notice" && event.notice === "StoreLeader" ? [event.reason] : []
        )
        assert.lengthOf(news, 1)
        assert.match(news[0] ?? "", sentence, node)
        const { out } = yield* run(node, "history", "orders")
        assert.match(out, /^\S+Z +orders +db2 +db1 +\d+ +.+ requested it \(disk swap\)$/m, node)
        assert.lengthOf(out.split("\n"), 2, "each change is there once")
      }
    }).pipe(quiet, withVirtualTime)
  )

  it.effect("waits for a node that is a member already and still starts", () =>
    Effect.gen(function* () {
      const groups = { orders: { leader: "db1", voters: ["db1", "db2", "db3"] } }
      const world = Layer.succeedContext(yield* Layer.build(InMemoryGroups.layer({ groups })))
      const start = yield* makeSwimFleet
      const together = yield* stopTogether
      const settings = {
        membership: { plaintext: true, profile: "local" },
        election: { strategy: "none" }
      } as const
      const beside = (replica: string) => Layer.provide(InMemoryGroups.layerNode(replica), world)
      const n1 = yield* together(start("n1", settings, { consensusGroups: beside("db1") }))
      const slowly = Layer.unwrap(Effect.as(Effect.sleep("1500 millis"), beside("db2")))
      yield* Effect.forkScoped(together(start("n2", settings, { consensusGroups: slowly })))
      yield* eventually(Context.get(n1, AgentServices).membership.members, ({ length }) => length === 2)
      const { url } = Context.get(n1, ApiServer)
      const hands = yield* runCommand(["leader", "orders", "--transfer", "n2", "--endpoint", url])
      assert.match(hands.out, /^leader +db2$/m, JSON.stringify(hands))
    }).pipe(quiet, withVirtualTime)
  )

  it.effect("so does coterie why group", () =>
    Effect.gen(function* () {
      const { run } = yield* startStore({ keys: [newSwimKey()] })
      const { out } = yield* eventually(run("n4", "why", "group", "orders"), ({ exit }) => Exit.isSuccess(exit))
      assert.match(out, /^leader +db1\n[^]*^source +n1$/m, "as the agent beside the leader sees it")
    }).pipe(quiet, withVirtualTime)
  )

  it.effect("refuses a node that drains, from any node, and names those that can lead", () =>
    Effect.gen(function* () {
      const { at, run, world } = yield* startStore({ keys: [newSwimKey()] })
      yield* Context.get(at("n2"), Health).drain
      const { events } = Context.get(at("n4"), AgentServices)
      yield* eventually(events.recent({ limit: 1000 }), (all) =>
        all.some((event) => event._tag === "notice" && event.reason === "n2 is draining")
      )
      const refused = yield* run("n4", "leader", "orders", "--transfer", "db2")
      assert.include(
        JSON.stringify(refused.exit),
        "n2 is draining and would give leadership up again; choose db3",
        refused.out
      )
      assert.lengthOf(yield* world.transfers, 0)
    }).pipe(quiet, withVirtualTime)
  )

  it.effect("--stay has the agents keep it there, until the next handover by hand", () =>
    Effect.gen(function* () {
      const { at, run } = yield* startStore({ keys: [newSwimKey()] }, "voters")
      const decided = (node: string, sentence: RegExp) =>
        eventually(Context.get(at(node), AgentServices).events.recent({ limit: 1000 }), (events) =>
          events.some((event) => event._tag === "notice" && sentence.test(event.reason))
        )
      // Whoever leads the agents writes it down.
      const { out } = yield* eventually(
        run("n4", "leader", "orders", "--transfer", "n2", "--stay", "--reason", "trial"),
        ({ exit }) => Exit.isSuccess(exit)
      )
      assert.match(out, /^db2 stays the leader until the next manual transfer$/m)
      yield* decided("n3", /^.+ pinned group orders to db2: trial$/)
      const back = yield* run("n3", "leader", "orders", "--transfer", "db1")
      assert.notMatch(back.out, /stays the leader/, back.err)
      yield* decided("n1", /^.+ unpinned group orders$/)
      // The same, and its end without a handover.
      const kept = yield* run("n4", "pin", "group", "orders", "n3")
      assert.match(kept.out, /^db3 stays the leader/m, JSON.stringify(kept))
      assert.strictEqual((yield* run("n2", "pin")).out, "group orders is pinned to db3")
      const freed = yield* run("n2", "unpin", "group", "orders")
      assert.strictEqual(freed.out, "unpinned group orders; its leader may move again", freed.err)
      // What operators decided about the whole cluster is part of the status of each node.
      const paused = yield* run("n1", "pause", "--for", "1h")
      assert.isTrue(Exit.isSuccess(paused.exit), paused.err)
      yield* eventually(run("n4", "status"), ({ out }) =>
        /^operators +automatic moves are paused until \S+Z$/m.test(out)
      )
    }).pipe(quiet, withVirtualTime)
  )

  it.effect("pins and unpins a group with a long name", () =>
    Effect.gen(function* () {
      const group = `orders/${"x".repeat(300)}/eu`
      const { run } = yield* startStore({ keys: [newSwimKey()] }, "voters", "200ms", { group })
      yield* eventually(run("n4", "pin", "group", group, "n2"), ({ exit }) => Exit.isSuccess(exit))
      assert.match((yield* run("n3", "pin")).out, /group orders\/x+~[0-9a-f]{16}~x+\/eu .*db2/)
      assert.isTrue(Exit.isSuccess((yield* run("n2", "unpin", "group", group)).exit))
      assert.strictEqual((yield* run("n3", "pin")).out, "nothing is pinned")
    }).pipe(quiet, withVirtualTime)
  )

  it.effect("between agents without keys says where to run it instead", () =>
    Effect.gen(function* () {
      const { run, world } = yield* startStore({ plaintext: true })
      const refused = yield* run("n3", "leader", "orders", "--transfer", "n2")
      assert.match(JSON.stringify(refused.exit), /this request is for n1, .*run the command there/)
      assert.lengthOf(yield* world.transfers, 0)
      const hands = yield* run("n1", "leader", "orders", "--transfer", "n2")
      assert.match(hands.out, /^leader +db2$/m, JSON.stringify(hands))
    }).pipe(quiet, withVirtualTime)
  )
})

const codeOf = ({ exit }: Ran) => (Exit.isSuccess(exit) ? 0 : (Cause.squash(exit.cause) as CliFailure).code)

describe("a handover of a group", () => {
  it.effect("reaches the leader from an agent whose own engine is dead; an unknown group fails", () =>
    Effect.gen(function* () {
      const { run, world } = yield* startStore({ keys: [newSwimKey()] })
      const unknown = yield* run("n1", "leader", "nosuch", "--transfer", "n2")
      yield* world.kill("db3")
      const hands = yield* run("n3", "leader", "orders", "--transfer", "n2")
      assert.match(hands.out, /^leader +db2$/m, JSON.stringify(hands))
      assert.strictEqual(codeOf(unknown), 1)
      assert.strictEqual(codeOf(yield* run("n3", "leader", "nosuch", "--transfer", "n2")), 1)
    }).pipe(quiet, withVirtualTime)
  )

  it.effect("goes by a drain or an undrain that another node has just confirmed", () =>
    Effect.gen(function* () {
      const { run } = yield* startStore({ keys: [newSwimKey()] }, "voters", "200ms")
      const transfer = run("n1", "leader", "orders", "--transfer", "n3")
      yield* eventually(run("n2", "drain", "n3"), ({ exit }) => Exit.isSuccess(exit))
      assert.include(JSON.stringify((yield* transfer).exit), "n3 is draining")
      yield* eventually(run("n1", "members", "--json"), ({ out }) => out.includes("draining"))
      yield* run("n2", "undrain", "n3")
      const hands = yield* transfer
      assert.match(hands.out, /^leader +db3$/m, JSON.stringify(hands))
    }).pipe(quiet, withVirtualTime)
  )

  it.effect("is not awaited by a drain once every other voter is drained too", () =>
    Effect.gen(function* () {
      const acting = { locality: { mode: "act" } }
      const { run } = yield* startStore({ keys: [newSwimKey()] }, "voters", "200ms", { sections: acting })
      for (const node of ["n2", "n3"])
        yield* eventually(run("n4", "drain", node, "--force"), ({ exit }) => Exit.isSuccess(exit))
      const last = yield* run("n2", "drain", "n1", "--force", "--wait", "--timeout", "20s")
      assert.include(JSON.stringify(last), "every other voter is drained too", JSON.stringify(last))
    }).pipe(quiet, withVirtualTime)
  )

  it.effect("that failed is not the cause of the next election", () =>
    Effect.gen(function* () {
      const { run, world } = yield* startStore({ keys: [newSwimKey()] })
      yield* world.script("orders", { _tag: "Unchanged" })
      assert.strictEqual(codeOf(yield* run("n1", "leader", "orders", "--transfer", "n2")), 7)
      yield* world.elect("orders", "db2")
      const { out } = yield* eventually(run("n4", "history", "orders"), (ran) => ran.out.includes("db2"))
      assert.match(out, /db2 +db1 +\d+ +elected$/m)
    }).pipe(quiet, withVirtualTime)
  )
})

describe("what operators ask about the store", () => {
  const questions = [
    ["leader", "orders"],
    ["groups", "--json"],
    ["decisions"],
    ["locality", "plan", "--if", "db2 down"],
    ["why", "group", "orders"]
  ]

  it.effect("has the same answer at every node, also where no engine is", () =>
    Effect.gen(function* () {
      const { run } = yield* startStore({ keys: [newSwimKey()] })
      for (const question of questions) {
        const said = (node: string) =>
          Effect.map(run(node, ...question), ({ err, exit, out }) => ({
            err,
            ok: Exit.isSuccess(exit),
            out: withoutTimes(out)
          }))
        // All are asked again each time: an answer of the first seconds, before the links are measured, never comes back.
        yield* eventually(Effect.forEach(["n1", "n2", "n3", "n4"], said), (all) =>
          all.every(({ err, ok, out }) => ok && err === "" && /db1/.test(out) && out === all[0]?.out)
        )
      }
    }).pipe(quiet, withVirtualTime)
  )

  it.effect("is followed at any node as the agents decide", () =>
    Effect.gen(function* () {
      const { at } = yield* startStore({ keys: [newSwimKey()] })
      let text = ""
      yield* Effect.forkScoped(
        Effect.promise(async (signal) => {
          const { url } = Context.get(at("n4"), ApiServer)
          const { body } = await fetch(`${url}/v1/decisions/stream`, { signal })
          for await (const part of body ?? []) text += Buffer.from(part).toString()
        }).pipe(Effect.ignore)
      )
      const told = Effect.sync(() => text.split('"node":"n1"').length - 1)
      const before = yield* eventually(told, (count) => count > 0)
      yield* Context.get(at("n1"), AgentServices).locality?.evaluateNow ?? Effect.void
      yield* eventually(told, (count) => count > before)
    }).pipe(quiet, withVirtualTime)
  )

  it.effect("says whom to ask for the rest where agents have no keys", () =>
    Effect.gen(function* () {
      const { run } = yield* startStore({ plaintext: true })
      yield* eventually(run("n2", "decisions"), ({ err }) =>
        err.includes("this is only n2's view: ask n1 and n3 for the rest, or set membership.keys_file")
      )
    }).pipe(quiet, withVirtualTime)
  )
})

/** What differs from node to node: who was asked and when, and which replica is beside it. */
const withoutTimes = (out: string): string =>
  out
    .replace(/^ {2}"(node|asOf)": .*\n/gm, "")
    .replace(/^ {6}"self": .*\n/gm, "")
    .replace(/(db\d) (\*|\(this node\))/g, "$1")
    .replace(/^decided .*$/m, "")
    .replace(/ {2,}/g, " ")
