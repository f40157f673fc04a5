import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { EngineProcess, freePorts, pollUntil, requireVersions, startEtcdCluster } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, Fiber, Redacted } from "effect"

import { driverAt } from "../../support/etcdDrivers.ts"
import { post } from "../../support/etcdLearner.ts"
import { faultsIn, untilFaults } from "../../support/inspections.ts"
import { present } from "../../support/present.ts"

/** Repeats a call until etcd's answer matches. */
const call = (url: string, path: string, body: object, until = /^(?!.*"code")/) =>
  Effect.promise(async () => {
    let answer: Record<string, unknown> = {}
    await pollUntil(
      async () => {
        answer = (await post(url, `/v3/${path}`, body)).body
        return until.test(JSON.stringify(answer)) ? undefined : JSON.stringify(answer)
      },
      { timeoutMillis: 60_000 }
    )
    return answer
  })

const start = Effect.fnUntraced(function* (program: string | undefined) {
  const { directory, nodes } = yield* startEtcdCluster({
    program,
    heartbeatInterval: "50 millis",
    electionTimeout: "500 millis",
    extraArguments: ["--quota-backend-bytes=2000000", "--bcrypt-cost=4"]
  })
  const n1 = present(nodes[0])
  const n2 = present(nodes[1])
  const n3 = present(nodes[2])
  const groups = yield* driverAt(n1.url, { auth: { username: "reader", password: Redacted.make("p") } })
  return { directory, groups, n1, n2, n3, program: present(program) }
})
type World = Effect.Success<ReturnType<typeof start>>

const healthyUnderWrites = Effect.fnUntraced(function* ({ groups, n2 }: World) {
  yield* Effect.forkScoped(Effect.forever(call(n2.url, "kv/put", { key: btoa("k"), value: btoa("v") })))
  const { members } = yield* untilFaults(groups, [])
  const whileWriting = yield* present(groups.inspect)({ timeout: Duration.seconds(2), readsData: true })
  assert.notInclude(faultsIn(whileWriting).join(), "diverged")
  assert.deepInclude(members[1], { name: "n2", address: n2.clientUrl, host: "127.0.0.1" })
}, Effect.scoped)

const overQuota = Effect.fnUntraced(function* ({ groups, n1, n2, n3 }: World) {
  yield* call(n2.url, "kv/put", { key: btoa("k"), value: btoa("v".repeat(500_000)) }, /space exceeded/)
  const { alarms } = yield* call(n2.url, "maintenance/alarm", {}, /NOSPACE/)
  const raised = alarms as ReadonlyArray<{ readonly memberID: string }>
  const { members } = (yield* call(n1.url, "cluster/member/list", {})) as {
    members: Array<Record<string, string>>
  }
  const names = raised.map(({ memberID }) => present(members.find(({ ID }) => ID === memberID))["name"])
  const fault = `etcd.noSpace outage ${names.map(String).toSorted().join(",")}`
  yield* untilFaults(groups, [fault])
  assert.deepStrictEqual((yield* groups.status(present((yield* groups.list)[0]))).alarms, ["NOSPACE"])

  const { header } = yield* call(n1.url, "kv/deleterange", { key: btoa("k") })
  yield* call(n1.url, "kv/compaction", { ...(header as object), physical: true })
  for (const { url } of [n1, n2, n3]) yield* call(url, "maintenance/defragment", {})
  const { findings } = yield* untilFaults(groups, [fault])
  assert.match(findings[0]?.remedy ?? "", /^there is room now.*etcdctl --endpoints=\S+ alarm disarm/)
  for (const alarm of raised) yield* call(n1.url, "maintenance/alarm", { ...alarm, action: "DEACTIVATE" })
  yield* untilFaults(groups, [])
})

/** The revisions stay equal, so only the keys themselves show it. */
const damagedValue = Effect.fnUntraced(function* ({ directory, groups, n2, n3 }: World) {
  const file = join(directory, "data/n3/member/snap/db")
  const rewrite = Effect.fnUntraced(function* (from: string, to: string) {
    yield* n3.stop
    writeFileSync(file, readFileSync(file, "latin1").replaceAll(from, to), "latin1")
    yield* n3.restart
  })
  yield* call(n2.url, "kv/put", { key: btoa("colour"), value: btoa("it is blue") })
  yield* call(n3.url, "kv/range", { key: btoa("colour") })
  yield* rewrite("it is blue", "it is pink")
  yield* untilFaults(groups, ["etcd.diverged problem n3"], { readsData: true })
  yield* rewrite("it is pink", "it is blue")
  yield* untilFaults(groups, [], { readsData: true })
})

const neverStarted = Effect.fnUntraced(function* ({ groups, n1 }: World) {
  const peerURLs = [`http://127.0.0.1:${(yield* Effect.promise(() => freePorts(1)))[0]}`]
  const { member } = yield* call(n1.url, "cluster/member/add", { peerURLs, isLearner: true })
  const { ID } = member as { readonly ID: string }
  const id = BigInt(ID).toString(16)
  yield* untilFaults(groups, [`${id} down`, `${id} silent: unknown`, `etcd.notStarted note ${id}`])
  yield* call(n1.url, "cluster/member/remove", { ID })
})

/** The user has no right to read keys. */
const withLogin = Effect.fnUntraced(function* ({ groups, n1 }: World) {
  for (const name of ["root", "reader"]) yield* call(n1.url, "auth/user/add", { name, password: "p" })
  yield* call(n1.url, "auth/user/grant", { user: "root", role: "root" })
  yield* call(n1.url, "auth/enable", {})
  const { unchecked } = yield* untilFaults(groups, [], { readsData: true })
  assert.include(unchecked[0]?.needs, "the role root")
})

/** With a login, nothing looks for the member at another address. A member that hangs still has every entry. */
const closedToClients = Effect.fnUntraced(function* ({ directory, groups, n3, program }: World) {
  const [port] = yield* Effect.promise(() => freePorts(1))
  const flags = [`--listen-client-urls=http://127.0.0.1:${port}`, `--advertise-client-urls=${n3.url}`]
  const peer = [`--listen-peer-urls=${n3.peerUrl}`, "--heartbeat-interval=50", "--election-timeout=5000"]
  const hidden = new EngineProcess({
    id: "hidden",
    logPath: join(directory, "hidden.log"),
    command: [program, "--name=n3", `--data-dir=${join(directory, "data/n3")}`, ...flags, ...peer]
  })
  yield* n3.stop
  yield* Effect.scoped(
    Effect.gen(function* () {
      yield* Effect.acquireRelease(
        Effect.sync(() => hidden.start()),
        () => Effect.promise(() => hidden.kill())
      )
      yield* untilFaults(groups, ["n3 silent: refused"])
      yield* Effect.promise(async () => hidden.pause())
      const reading = yield* present(groups.inspect)({ timeout: Duration.seconds(2) })
      assert.match(faultsIn(reading).join(), /n3 (unknown|down)/)
    })
  )
  yield* n3.restart
})

const silences = Effect.fnUntraced(function* ({ groups, n1, n2 }: World) {
  yield* n1.kill
  yield* untilFaults(groups, ["n1 down", "n1 silent: refused"])
  yield* n2.pause
  yield* untilFaults(groups, ["n1 down", "n1 silent: refused", "n2 down", "n2 silent: timedOut", "no leader"])
  yield* n2.resume
})

/** The restart ends only when there is a quorum again. */
const restartedAlone = Effect.fnUntraced(function* ({ groups, n2, n3 }: World) {
  yield* Effect.all([n2.kill, n3.kill])
  const restart = yield* Effect.forkChild(n2.restart)
  const down = ["n1 down", "n1 silent: refused", "n3 down", "n3 silent: refused", "no leader"]
  yield* untilFaults(groups, [...down, "etcd.notServing problem n2", "n2 down", "n2 silent: timedOut"])
  yield* n3.restart
  yield* Fiber.join(restart)
})

const bootstrappedAlone = Effect.fnUntraced(function* ({ directory, groups, n1, program }: World) {
  const flags = [`--listen-client-urls=${n1.url}`, `--advertise-client-urls=${n1.url}`]
  const peer = [`--listen-peer-urls=${n1.peerUrl}`, `--initial-advertise-peer-urls=${n1.peerUrl}`]
  const alone = new EngineProcess({
    id: "alone",
    logPath: join(directory, "alone.log"),
    command: [program, "--name=n1", `--data-dir=${join(directory, "alone")}`, ...flags, ...peer]
  })
  yield* Effect.acquireRelease(
    Effect.sync(() => alone.start()),
    () => Effect.promise(() => alone.kill())
  )
  yield* untilFaults(groups, ["n1 down", "n1 silent: otherCluster"])
  const { unchecked } = yield* untilFaults(yield* driverAt(n1.url), [], { readsData: true })
  assert.strictEqual(unchecked[0]?.what, "whether the keys are undamaged")
})

for (const { available, name, program } of requireVersions("etcd", "the inspection of etcd")) {
  describe.skipIf(!available)(`the inspection of ${name}`, () => {
    it.live(
      "names an alarm, a damaged value, an unstarted member, each silence and a node of another cluster",
      () =>
        Effect.gen(function* () {
          const world = yield* start(program)
          for (const step of [
            healthyUnderWrites,
            overQuota,
            damagedValue,
            neverStarted,
            withLogin,
            closedToClients,
            silences,
            restartedAlone
          ])
            yield* step(world)
          yield* bootstrappedAlone(world)
        }),
      240_000
    )
  })
}
