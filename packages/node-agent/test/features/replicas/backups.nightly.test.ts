/** When the nodes take and delete backups, and what operators see of them. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect, FiberSet } from "effect"

import { DiskUnavailable } from "../../../src/hosting/replicaFailure.ts"
import { makeFleet, quickly, three, until } from "./fleet.ts"
import { storeOf } from "./memoryServices.ts"

const soon = (holds) => until(Effect.sync(holds), Boolean)

const platform = Effect.gen(function* () {
  const fleet = yield* makeFleet("learner")
  const clock = yield* Clock.Clock
  const backups = Object.fromEntries(three.map((node) => [node, storeOf(node, fleet, clock)]))
  Object.assign(fleet.state, { profiles: {}, backups })
  yield* fleet.start(...three)
  yield* fleet.says("status", /on 3 nodes/)
  yield* fleet.run("group create acme")
  yield* soon(() => three.every((node) => backups[node].files.length > 0))
  return { ...fleet, ...backups }
})

it.effect("backups need no coordinator, skip a replica that lags, and are listed after a deletion", () =>
  Effect.gen(function* () {
    const { n2, n3, request, run, says, start, state, stop } = yield* platform
    yield* says("group list", /BACKUP[^]*acme .*s ago/)
    assert.match(yield* run("group backup other"), /there is no group other/)
    assert.include(yield* request("/v1/groups/acme/backups", { body: { dryRun: true } }), { status: 400 })
    yield* stop("n1")
    state.unapplied = "n3"
    const count = n3.files.length
    yield* soon(() => n2.files.length >= 4)
    assert.closeTo(n2.files[3].takenAt - n2.files[2].takenAt, 11_000, 1500)
    assert.lengthOf(n3.files, count)
    yield* soon(() => n3.pruned.superseded.includes(n3.files.at(-1).name))
    state.unapplied = undefined
    assert.match(yield* run("group backup acme"), /^0: n[23] wrote n/)
    assert.match(yield* run("group backups acme"), /n1 did not respond[^]*\nn2-\d+ +n2/)

    yield* start("n1")
    yield* says("group delete acme --yes", /^0/)
    yield* soon(() => n2.pruned.endedIds.includes(n2.files[0].id))
    yield* says("group backups acme", /\nn1-\d+ +n1/)
  }).pipe(quickly)
)

it.effect("failing and overdue backups are findings that block neither a stop nor a repair", () =>
  Effect.gen(function* () {
    const { n1, n2, n3, replicas, request, run, says, start } = yield* platform
    for (const store of [n1, n2, n3]) store.problem = "the disk is full"
    n2.copyProblem = "cp exited with 1"
    const status = yield* says("status", /the backup of group acme is overdue/, "n3")
    assert.match(status, /n1 takes no backups of acme: the disk is full/)
    assert.match(status, /backup.command is failing on n2: cp exited with 1[^]*log of the agent on n2/)
    assert.match(yield* run("group list"), /ok +\w+ ago, overdue/)
    assert.match(yield* run("group backup acme"), /^[1-9].*on n1, n2 and n3, the disk is full/)
    assert.include(yield* request("/v1/ok-to-stop?node=n2"), { status: 200, isOk: true })
    yield* start("n4")
    yield* says("group discard acme n3 --yes", /^0/)
    const { name } = replicas.find(({ node }) => node === "n3")
    yield* soon(() => replicas.length === 3 && replicas.every((one) => one.name !== name))
    for (const store of [n1, n2, n3]) Object.assign(store, { problem: "", copyProblem: undefined })
    yield* says("status", /^(?![^]*backup)/)
    n1.list = () => Promise.reject(new Error("the mount hangs"))
    yield* says("status", /n1 takes no backups of acme: .*the mount hangs/)
  }).pipe(quickly)
)

it.effect("group backup passes over a node whose directory hangs, and shows its progress", () =>
  Effect.gen(function* () {
    const fleet = yield* platform
    const { take } = fleet.n1
    const sleep = yield* FiberSet.makeRuntimePromise()
    fleet.n1.take = async (replica, approve, onProgress) => {
      onProgress(2048)
      await sleep(Effect.sleep("15 seconds"))
      return take(replica, approve)
    }
    for (const store of [fleet.n2, fleet.n3]) store.list = store.take = () => new Promise(() => {})
    assert.match(yield* fleet.run("group backup acme"), /^0: [^]*n1 has written 2[^]*n1 wrote/)
    fleet.n1.list = () => Promise.reject(new DiskUnavailable({ message: "the share hangs" }))
    for (const store of [fleet.n2, fleet.n3]) store.list = fleet.n1.list
    assert.match(yield* fleet.run("group backup acme"), /^[1-9].*on n1, n2 and n3, .*the share hangs/)
  }).pipe(quickly)
)

it.effect("a later group of the same name neither lists nor restores the former group's backups", () =>
  Effect.gen(function* () {
    const { n1, run, says } = yield* platform
    const [{ name }] = n1.files
    yield* says("group delete acme --yes", /^0/)
    yield* says("group create acme", /^0/)
    assert.match(yield* run(`group restore acme ${name} --dry-run`), /^5.*an earlier group/s)
    assert.notInclude(yield* says("group backups acme", /\nn1-\d+ +n1/), `${name} `)
  }).pipe(quickly)
)

it.effect("a node keeps its last backup unless a newer one elsewhere matches its checksum", () =>
  Effect.gen(function* () {
    const { n1, n2, n3, state } = yield* platform
    let checks = 0
    for (const store of [n1, n2]) store.isSound = async () => ++checks < 0
    state.unapplied = "n3"
    yield* soon(() => checks > 2 || n2.files.length > 6)
    assert.notInclude(n3.pruned.superseded, n3.files.at(-1).name)
    assert.isAbove(checks, 0)
    n1.isSound = async () => true
    yield* soon(() => n3.pruned.superseded.includes(n3.files.at(-1).name))
  }).pipe(quickly)
)
