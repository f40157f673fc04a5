/** `group restore` replaces a group's data, or leaves the group as it was. */
import { createHash } from "node:crypto"
import { writeFileSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"

import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"

import { quickly, until } from "./fleet.ts"
import { withAcme, withoutHealth } from "./listedFleet.ts"

const isWhole = /is ok, with 3 of 3 voters\n/

const waitFor = (holds: () => boolean) => until(Effect.sync(holds), (isTrue) => isTrue)

/** n1 coordinates, and n2 receives the file. */
const restoring = Effect.gen(function* () {
  const fleet = yield* withAcme("voter")
  const old = [...fleet.replicas]
  const before = yield* fleet.run("group show acme")
  const restore = (flags = "--yes", content = "backup 1", at = "n2") => {
    writeFileSync(`${fleet.stateFolder}/file`, content)
    return fleet.run(`group restore acme --from ${fleet.stateFolder}/file ${flags}`, at)
  }
  const isAsBefore = Effect.gen(function* () {
    yield* waitFor(() => fleet.replicas.length === 3 && old.every(({ isRunning }) => isRunning))
    assert.strictEqual(withoutHealth(yield* fleet.says("group show acme", isWhole)), withoutHealth(before))
  })
  return { ...fleet, old, restore, isAsBefore }
})

it.effect("replaces the data once, and keeps the old replicas stopped", () =>
  Effect.gen(function* () {
    const { isAsBefore, old, replicas, request, restore, says, state } = yield* restoring
    assert.match(yield* restore("--dry-run"), /^0: [^]*gives up every write[^]*could not check the backup/)
    assert.match(yield* restore("--yes", "a letter"), /^5: nothing was restored: .*no backup/)
    const put = (query) => request(`/v1/groups/acme/data?${query}`, { method: "PUT", body: {} })
    assert.strictEqual((yield* put(`id=${old[0].spec.id}&dry_run=1`)).status, 400)
    yield* isAsBefore

    assert.match(yield* restore(), /^0/)
    assert.match(state.log.join(), /found with "backup 1"/)
    const after = yield* says("group show acme", isWhole)
    assert.isTrue(old.every((one) => replicas.includes(one) && !one.isRunning))
    assert.match((yield* put(`id=${old[0].spec.id}`)).detail, /since the dry run/)
    assert.match(yield* restore(), /^5: .*add --again/)
    assert.strictEqual(withoutHealth(yield* says("group show acme", isWhole)), withoutHealth(after))
    assert.match(yield* restore("--yes --again"), /^0/)
  }).pipe(quickly)
)

it.effect("refuses another group's file and an empty one, and takes one from before an earlier restore", () =>
  Effect.gen(function* () {
    const { hostOf, isAsBefore, old, restore, run, says, state, stateFolder } = yield* restoring
    const { id } = old[0].spec
    const restoreNamed = (start, content, flag = "--yes") => {
      const path = `${stateFolder}/${start}_n1_20260131T120000.000Z.db`
      writeFileSync(path, content)
      return run(`group restore acme --from ${path} ${flag}`, "n3")
    }
    for (const flag of ["--dry-run", "--yes"]) {
      assert.match(yield* restoreNamed(`beta_${id}`, "backup 1", flag), /^5: .*of group beta.*group create/s)
      assert.match(yield* restoreNamed("acme_0a1b", "backup 1", flag), /^5: .*an earlier group/s)
    }
    new DatabaseSync(`${stateFolder}/empty.db`).exec("CREATE TABLE t (k)")
    assert.match(yield* run(`group restore acme --from ${stateFolder}/empty.db --dry-run`), /^5: .*is empty/s)
    // Only the host sees what an upload holds.
    for (const [content, refusal] of [
      [{ origin: { group: "beta", id }, isEmpty: false }, /^5: .*of group beta/],
      [{ origin: { group: "acme", id: "0a1b" }, isEmpty: false }, /^5: .*an earlier group/],
      [{ isEmpty: true }, /^5: .*is empty/]
    ]) {
      state.faults.n2 = {
        found: async (replica, source) => {
          state.faults = {}
          const why = source.whyRefused?.(content)
          if (why !== undefined) throw new Error(why)
          return hostOf("n2").founder.found(replica, source)
        }
      }
      assert.match(yield* restore(), refusal)
      yield* isAsBefore
    }
    for (const content of ["backup 1", "backup 2"]) {
      assert.match(yield* restoreNamed(`acme_${id}`, content), /^0/)
      yield* says("group show acme", isWhole)
    }
  }).pipe(quickly)
)

it.effect("recognizes a backup that its host has unpacked", () =>
  Effect.gen(function* () {
    const { hostOf, restore, says, state } = yield* restoring
    assert.match(yield* restore("--yes", "backup 1"), /^0/)
    yield* says("group show acme", isWhole)
    state.faults.n2 = {
      found: (replica, source) => {
        state.faults = {}
        source.onUnpacked(createHash("sha256").update("backup 1").digest("hex"))
        return hostOf("n2").founder.found(replica, source)
      }
    }
    assert.match(yield* restore("--yes", "backup 1, packed"), /^5: .*add --again/)
  }).pipe(quickly)
)

it.effect("lets the group serve during a slow copy, and refuses if too few voters then stop", () =>
  Effect.gen(function* () {
    const { holdFounding, isAsBefore, restore, run, state } = yield* restoring
    for (const node of ["n1", "n3"]) state.faults[node] = { stop: () => Promise.reject(new Error("EROFS")) }
    assert.match(yield* restore(), /^5: .*could still serve on n1 and n3/)
    yield* isAsBefore
    state.faults = {}
    const copy = holdFounding("n2")
    const command = yield* Effect.forkChild(restore())
    yield* Effect.andThen(
      waitFor(() => copy.hasBegun),
      Effect.sleep("30 seconds")
    )
    assert.match(yield* run("group endpoints acme"), /^0: http.*,.*,/)
    assert.match(yield* restore(), /is under way/)
    copy.resolve()
    assert.match(yield* Fiber.join(command), /^0/)
  }).pipe(quickly)
)

it.effect("names the cause of a late failure, and lets the host drop the copy", () =>
  Effect.gen(function* () {
    const { holdFounding, hostOf, isAsBefore, restore, state } = yield* restoring
    for (const node of ["n1", "n3"]) state.faults[node] = { stop: () => Promise.reject(new Error("EROFS")) }
    const copy = holdFounding("n2")
    const destroyed = []
    const command = yield* Effect.forkChild(restore())
    yield* Effect.andThen(
      waitFor(() => copy.hasBegun),
      Effect.sleep("30 seconds")
    )
    state.faults.n2.destroy = (replica, options) => {
      destroyed.push(options)
      return hostOf("n1").destroy(replica)
    }
    copy.resolve()
    assert.match(yield* Fiber.join(command), /^5: .*could still serve on n1 and n3/)
    yield* isAsBefore
    assert.deepStrictEqual(destroyed, [{ isReplaced: true }])
  }).pipe(quickly)
)

it.effect("says that a restore which has lost its coordinator will not take effect", () =>
  Effect.gen(function* () {
    const { holdFounding, isAsBefore, restore, start, stop } = yield* restoring
    const copy = holdFounding("n2")
    yield* Effect.forkChild(restore())
    yield* Effect.andThen(
      waitFor(() => copy.hasBegun),
      stop("n1")
    )
    yield* start("n1")
    assert.match(yield* until(restore("--dry-run"), (said) => said.includes("under way")), /will not take effect/)
    copy.resolve()
    yield* isAsBefore
  }).pipe(quickly)
)

it.effect.each(["n1", "n2"])("goes on as it was if %s dies during the copy, or once voters have stopped", (node) =>
  Effect.gen(function* () {
    const { holdFounding, isAsBefore, old, restore, start, state, stop } = yield* restoring
    const dieAt = Effect.fnUntraced(function* (hasReached: () => boolean, goOn: () => void) {
      const command = yield* Effect.forkChild(restore())
      yield* Effect.andThen(waitFor(hasReached), stop(node))
      goOn()
      assert.notMatch(yield* Fiber.join(command), /^0/)
      yield* Effect.sleep("8 seconds")
      yield* Effect.andThen(start(node), isAsBefore)
    })
    const copy = holdFounding("n2")
    yield* dieAt(() => copy.hasBegun, copy.resolve)
    const slowStop = Promise.withResolvers()
    state.faults.n3 = { stop: () => slowStop.promise }
    yield* dieAt(() => old.filter(({ isRunning }) => isRunning).length === 1, slowStop.resolve)
  }).pipe(quickly)
)

it.effect("needs the operator's word for voters that it cannot reach, and no replica", () =>
  Effect.gen(function* () {
    const { old, powerOff, powerOn, replicas, restore, says } = yield* restoring
    yield* powerOff("n2", "n3")
    assert.match(yield* restore("--yes", "backup 1", "n1"), /^5: .*n2 and n3.*--voters-gone/)
    assert.match(yield* restore("--yes --voters-gone", "backup 1", "n1"), /^0/)
    yield* Effect.andThen(powerOn("n2", "n3"), says("group show acme", isWhole))
    assert.isFalse(old.some(({ isRunning }) => isRunning))

    replicas.length = 0
    assert.match(yield* restore("--yes", "backup 2"), /^0/)
    yield* says("group show acme", isWhole)
  }).pipe(quickly)
)

it.effect("refuses while a node could not let a stopped voter run again", () =>
  Effect.gen(function* () {
    const { restore, says, start, state } = yield* restoring
    state.canResume = false
    yield* Effect.andThen(start("n4"), says("status", /on 4 nodes/))
    assert.match(yield* restore(), /^5: n4 cannot let a stopped voter run again/)
  }).pipe(quickly)
)
