/** A group from its creation to its deletion, through the routes and on virtual time. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { quickly, three, until } from "./fleet.ts"
import { emptyPlatform } from "./listedFleet.ts"

const created = Effect.fnUntraced(function* (nodes = three) {
  const fleet = yield* emptyPlatform("learner", nodes)
  const send = (path: string, body?: object, method?: string) =>
    fleet.request(`/v1/groups/acme${path}`, { body, method })
  const whole = (count: number) => until(send(""), ({ isWhole, voters }) => isWhole && voters === count)
  const { id } = yield* send("", {}, "PUT")
  yield* whole(3)
  return { ...fleet, id, send, whole }
})

it.effect("a group is created, resized and deleted, and a wish for a dry run changes nothing", () =>
  Effect.gen(function* () {
    const { has, id, request, send, whole } = yield* created([...three, "n4"])
    const refused = yield* Effect.all([
      send("/delete?dryRun=true", { id }),
      send("/delete", { id, dry_run: true }),
      send("/discard", { id, node: "n1", preview: true }),
      send("/recover?check=1", { id, from: "n1" }),
      send("", { replicas: 4, dryRun: true }, "PATCH"),
      send("2?dry-run", {}, "PUT")
    ])
    assert.deepStrictEqual([...new Set(refused.map(({ status }) => status))], [400])
    assert.isFalse((yield* send("2", { dryRun: true }, "PUT")).isDone)
    assert.deepStrictEqual(
      (yield* request("/v1/replicas")).groups.map(({ wanted }) => wanted),
      [3]
    )

    yield* send("", { replicas: 4, comment: "more" }, "PATCH")
    yield* whole(4)
    const preview = yield* send("/delete", { dryRun: true })
    assert.isTrue((yield* send("/delete", { ...preview, status: undefined })).isDone)
    yield* has(0)
    assert.strictEqual((yield* send("/endpoints")).status, 404)
  }).pipe(quickly)
)

it.effect("a repeated discard does not hit the successor on the same node", () =>
  Effect.gen(function* () {
    const { id, replicas, send, whole } = yield* created()
    const { replica } = yield* send("/discard", { node: "n3", dryRun: true })
    const discard = send("/discard", { node: "n3", id, replica })
    assert.isTrue((yield* discard).isDone)
    yield* until(whole(3), () => !replicas.some(({ name }) => name === replica))
    assert.strictEqual((yield* discard).detail, `no replica ${replica} of group acme is known on n3`)
  }).pipe(quickly)
)

it.effect("a failed recovery changes nothing, and a repeated one does not go back to its source", () =>
  Effect.gen(function* () {
    const { id, replicas, send, state } = yield* created()
    for (const replica of replicas) replica.isRunning = replica.node === "n1"
    const survivor = replicas.find(({ isRunning }) => isRunning)
    state.faults.n1 = { found: () => ((survivor.isRunning = false), Promise.reject(new Error("no room"))) }
    assert.match((yield* send("/recover", { from: "n1", id })).detail, /the recovery has failed.*no room/)
    assert.deepStrictEqual([(yield* send("")).id, survivor.isRunning, replicas.length], [id, true, 3])

    state.faults = {}
    const recovered = yield* send("/recover", { from: survivor.name, id })
    assert.strictEqual((yield* send("/endpoints")).id, recovered.id)
    assert.match((yield* send("/recover", { from: survivor.name, id: recovered.id })).detail, /--again$/)
  }).pipe(quickly)
)
