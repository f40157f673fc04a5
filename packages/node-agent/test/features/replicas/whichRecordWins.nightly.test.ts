/** The registry against recoveries that end halfway, and against disks from an earlier time. */
import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs"

import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"

import { quickly, three, until } from "./fleet.ts"
import { emptyPlatform, imageOf, urls, withAcme, withoutHealth } from "./listedFleet.ts"

const isWhole = /is ok, with 3 of 3 voters\n/

const waitFor = (holds: () => boolean) => until(Effect.sync(holds), (isTrue) => isTrue)

/** Two voters are stopped, and n2 is building a copy. */
const recovering = Effect.gen(function* () {
  const fleet = yield* withAcme("voter")
  const before = yield* fleet.run("group show acme")
  const lost = fleet.replicas.filter(({ node }) => node !== "n2")
  for (const replica of lost) replica.isRunning = false
  const copy = fleet.holdFounding("n2")
  const command = yield* Effect.forkChild(fleet.run("group recover acme --from n2 --yes", "n3"))
  yield* waitFor(() => copy.hasBegun)
  const bringBack = () => lost.forEach((replica) => (replica.isRunning = true))
  return { ...fleet, before, bringBack, copy, outcome: Fiber.join(command) }
})

it.effect.each([1, 30])("a group that regains its quorum after %i s of copying goes on as it was", (seconds) =>
  Effect.gen(function* () {
    const { before, bringBack, copy, has, outcome, run, says } = yield* recovering
    assert.match(yield* run("group recover acme --from n2 --yes"), /^5: .*is under way/)
    yield* Effect.sleep(seconds * 1000)
    bringBack()
    copy.resolve()
    assert.match(yield* outcome, /^5: the recovery has failed/)
    assert.strictEqual(withoutHealth(yield* says("group show acme", isWhole)), withoutHealth(before))
    yield* has(3)
  }).pipe(quickly)
)

it.effect("a copy whose coordinator has died serves nobody, and the next one lets the survivor run again", () =>
  Effect.gen(function* () {
    const { copy, has, outcome, replicas, run, start, stop } = yield* recovering
    yield* stop("n1")
    copy.resolve()
    assert.notMatch(yield* outcome, /^0/)
    yield* Effect.sleep("5 seconds")
    assert.isEmpty(urls(yield* run("group endpoints acme")))
    yield* start("n1")
    yield* has(3)
    assert.isTrue(replicas.find(({ node }) => node === "n2").isRunning)
  }).pipe(quickly)
)

it.effect("old images of most voters don't revive a deleted group, until an operator adopts a replica", () =>
  Effect.gen(function* () {
    const { powerOff, powerOn, replicas, run, says, state, stateFolder } = yield* withAcme("voter")
    const images = ["n2", "n3"].map((node) => imageOf(`${stateFolder}/test/${node}`))
    const old = replicas.filter(({ node }) => node !== "n1")
    yield* run("group delete acme --yes")
    yield* until(run("status"), (said) => !said.includes("deletion"))
    yield* powerOff(...three)
    for (const restore of images) restore()
    replicas.push(...old.map((one) => Object.assign(one, { isRunning: true })))
    state.mayStart = {}
    yield* powerOn("n2", "n3")
    yield* Effect.sleep("3 seconds")
    assert.isEmpty(state.mayStart)
    yield* waitFor(() => state.mayStart.n3?.(old[0].spec))

    state.faults.n3 = { stop: () => Promise.reject(new Error("not permitted")) }
    yield* powerOn("n1")
    yield* says("status", /may still serve the old data[^]*not\s+permitted/)
    state.faults.n3 = {}
    yield* waitFor(() => old.every(({ isRunning }) => !isRunning))
    yield* says("status", /^(?![^]*may still serve)/)
    assert.isFalse(state.mayStart.n3(old[0].spec))
    yield* says("status", /omits group acme/)
    for (const at of three) assert.match(yield* run("group endpoints acme", at), /no group acme/)
    assert.match(yield* run("group recover acme --from n3 --yes"), /^0/)
    yield* says("group show acme", isWhole)
  }).pipe(quickly)
)

it.effect.each([
  ["group set acme --replicas 4", /is ok, with 4 of 4 voters\n/],
  ["group delete acme --yes", /no group acme/],
  ["group recover acme --from n2 --yes", isWhole]
] as const)("the nodes prove a change that the registry has lost: %s", ([line, result]) =>
  Effect.gen(function* () {
    const fleet = yield* emptyPlatform("voter", three)
    const { replicas, run, says, start, stateFolder, stop } = fleet
    yield* run("group create acme")
    yield* start("n4")
    const restore = imageOf(`${stateFolder}/test/n1/notes`)
    if (line.includes("recover")) for (const one of replicas) one.isRunning = one.node === "n2"
    yield* says(line, /^0/)
    const after = yield* says("group show acme", result)
    yield* stop("n1")
    restore()
    yield* start("n1")
    yield* until(run("group show acme"), (said) => withoutHealth(said) === withoutHealth(after))
  }).pipe(quickly)
)

it.effect("a commit that is stored late is undone if the group has regained its quorum", () =>
  Effect.gen(function* () {
    const { before, bringBack, copy, has, outcome, says, stateFolder } = yield* recovering
    const notes = `${stateFolder}/test/n1/notes`
    renameSync(notes, `${notes}.away`)
    writeFileSync(notes, "")
    copy.resolve()
    assert.match(yield* outcome, /may still take effect/)
    bringBack()
    rmSync(notes)
    renameSync(`${notes}.away`, notes)
    yield* has(3)
    assert.strictEqual(withoutHealth(yield* says("group show acme", isWhole)), withoutHealth(before))
  }).pipe(quickly)
)

it.effect("a copy that cannot be removed does not block a recovery from another node", () =>
  Effect.gen(function* () {
    const { copy, outcome, run, state } = yield* recovering
    state.faults.n2 = { destroy: () => Promise.reject(new Error("read-only")) }
    copy.reject(new Error("read-only"))
    yield* outcome
    assert.match(yield* run("group recover acme --from n3 --yes"), /^0/)
  }).pipe(quickly)
)

it.effect("a group goes on after an earlier release has stored two failed recoveries", () =>
  Effect.gen(function* () {
    const { replicas, run, says, start, stateFolder, stop } = yield* withAcme("voter")
    const before = yield* run("group show acme")
    const { id } = replicas[0].spec
    const notes = `${stateFolder}/test/n1/notes`
    yield* stop("n1")
    const page = readdirSync(notes)
      .map((name) => `${notes}/${name}`)
      .find((path) => readFileSync(path, "utf8").includes(id))
    const failed = `c","isRecovering":true,"earlier":{"ids":["${id}","b"],"nodes":[]}`.replaceAll('"', '\\"')
    const text = readFileSync(page, "utf8").replace(`${id}\\"`, failed)
    assert.include(text, "isRecovering")
    writeFileSync(page, text)
    yield* start("n1")
    assert.strictEqual(withoutHealth(yield* says("group show acme", isWhole)), withoutHealth(before))
  }).pipe(quickly)
)
