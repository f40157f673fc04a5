import { spawn } from "node:child_process"

import type { ConsensusGroups, EngineReading } from "@coterie/election"
import { requireVersions, startNatsCluster } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, Redacted, Schedule } from "effect"

import { freeze } from "../../../../../election/test/support/freeze.ts"
import { present } from "../../../../../election/test/support/present.ts"
import { temporaryFolder } from "../../../../../election/test/support/temporaryFolder.ts"
import { natsDiagnosis } from "../../../../src/engines/nats/driver/nats.ts"
import { driverAt } from "./natsDrivers.ts"
import { ask, askUntilDone, connection } from "./natsRequests.ts"

const login = (username: string, password = username) => ({ username, password: Redacted.make(password) })

/** `old` has only the rights that earlier releases asked for. */
const accounts = `
accounts {
  SYS { users: [{ user: sys, password: sys }] }
  APP { jetstream: enabled, users: [
    { user: app, password: app },
    { user: old, password: old, permissions: { publish: ["$JS.API.*.LIST", "$JS.API.*.LIST.*", "$JS.API.*.INFO.>"] } }
  ] }
  SMALL { jetstream: { max_file: 100KB }, users: [{ user: small, password: small }] }
}`

const placements = [1, 2, 3].map((index) => ({
  host: `127.0.37.${index}`,
  tags: [`az:z${index}`, `n${index}`]
}))

const inspect = (driver: ConsensusGroups["Service"]) => present(driver.inspect)({ timeout: Duration.seconds(8) })

/** Inspects until the assertions hold. */
const eventually = (driver: ConsensusGroups["Service"], check: (reading: EngineReading) => void) =>
  Effect.flatMap(inspect(driver), (reading) =>
    Effect.try({
      try: () => check(reading),
      catch: (cause) => `${String(cause)} in ${JSON.stringify(reading)}`
    })
  ).pipe(Effect.retry({ schedule: Schedule.spaced("200 millis"), times: 60 }))

const states = ({ groups }: EngineReading) =>
  Object.fromEntries(
    groups.map(({ copies, kind, name }) => [`${kind} ${name}`, copies.map(({ state }) => state).join()])
  )
const silences = ({ members }: EngineReading) =>
  members.map(({ name, silence }) => `${name} ${silence?.cause ?? "answers"}`)
const codes = ({ findings }: EngineReading) => findings.map(({ code }) => code)
const allCurrent = "current,current,current"

const start = Effect.fnUntraced(function* (program: string | undefined) {
  const cluster = yield* startNatsCluster({ program, placements, extraConfiguration: accounts })
  const { url } = present(cluster.nodes[0])
  const nats = yield* connection(url)
  yield* askUntilDone(nats, "$JS.API.STREAM.CREATE.S", { name: "S", num_replicas: 3 })
  yield* askUntilDone(nats, "$JS.API.STREAM.CREATE.SOLO", {
    name: "SOLO",
    storage: "memory",
    placement: { tags: ["n3"] }
  })
  yield* askUntilDone(nats, "$JS.API.CONSUMER.CREATE.S.worker", {
    stream_name: "S",
    config: { durable_name: "worker" }
  })
  return {
    nats,
    url,
    n3: present(cluster.nodes[2]),
    nodes: cluster.nodes,
    ordinary: () => driverAt(url, { auth: login("old") }),
    system: () => driverAt(url, { auth: login("app"), system: login("sys") })
  }
})
type World = Effect.Success<ReturnType<typeof start>>

const readsAHealthyCluster = Effect.fnUntraced(function* ({ ordinary, system }: World) {
  const healthy = {
    "group meta": allCurrent,
    "stream S": allCurrent,
    "stream SOLO": "current",
    "consumer S/worker": allCurrent
  }
  yield* eventually(yield* ordinary(), (reading) => {
    assert.deepStrictEqual([states(reading), codes(reading)], [healthy, []])
    assert.deepStrictEqual(silences(reading), ["n1 answers", "n2 answers", "n3 answers"])
    assert.match(reading.unchecked.map(({ needs }) => needs).join(), /system account.*\$JS\.API\.INFO/)
  })
  yield* eventually(yield* system(), (reading) => {
    assert.deepStrictEqual([states(reading), codes(reading)], [healthy, []])
    assert.notMatch(reading.unchecked.map(({ needs }) => needs).join(), /system account|\$JS/)
    assert.match(reading.unchecked.map(({ what }) => what).join(), /messages are undamaged/)
    assert.deepStrictEqual(
      reading.members.map(({ zone }) => zone),
      ["z1", "z2", "z3"]
    )
    assert.deepStrictEqual(
      reading.groups.filter(({ isVolatile }) => isVolatile === true).map(({ name }) => name),
      ["SOLO"]
    )
  })
})

/** What `check --save` keeps must give the same reading, and no password. */
const savesItsAnswers = Effect.fnUntraced(function* ({ system }: World) {
  let saved = ""
  const onAnswers = (answers: unknown) => void (saved = JSON.stringify(answers))
  const reading = yield* present((yield* system()).inspect)({ timeout: Duration.seconds(8), onAnswers })
  assert.deepStrictEqual(yield* natsDiagnosis.judge(JSON.parse(saved)), reading)
  assert.notMatch(saved, /password|"sys"|"app"/)
})

const findsFullLimits = Effect.fnUntraced(function* ({ nats, ordinary, url }: World) {
  yield* askUntilDone(nats, "$JS.API.STREAM.CREATE.Q", { name: "Q", max_msgs: 1, discard: "new" })
  yield* askUntilDone(nats, "Q", {})
  assert.isDefined((yield* ask(nats, "Q", "two")).error)
  yield* eventually(yield* ordinary(), (reading) => assert.deepStrictEqual(codes(reading), ["nats.streamFull"]))
  yield* ask(nats, "$JS.API.STREAM.DELETE.Q")

  const small = yield* connection(url, { username: "small", password: "small" })
  yield* askUntilDone(small, "$JS.API.STREAM.CREATE.BIG", { name: "BIG" })
  yield* askUntilDone(small, "BIG", { filler: "x".repeat(30_000) })
  yield* Effect.repeat(ask(small, "BIG", "x".repeat(30_000)), { until: ({ error }) => error !== undefined })
  yield* eventually(yield* driverAt(url, { auth: login("small") }), (reading) =>
    assert.deepStrictEqual(codes(reading), ["nats.accountFull"])
  )
  yield* ask(small, "$JS.API.STREAM.DELETE.BIG")
})

const isDead = (cause: string) => (reading: EngineReading) => {
  assert.deepStrictEqual(silences(reading), ["n1 answers", "n2 answers", `n3 ${cause}`])
  assert.strictEqual(states(reading)["stream S"], "current,current,down")
  assert.strictEqual(states(reading)["group meta"], "current,current,down")
  assert.match(`${states(reading)["stream SOLO"]} ${reading.findings[0]?.summary}`, /^down|SOLO is not answering/)
}

/** JetStream chooses a consumer's server at random. */
const putConsumerOnN3 = ({ nats }: World) =>
  Effect.gen(function* () {
    yield* ask(nats, "$JS.API.CONSUMER.DELETE.S.single")
    yield* askUntilDone(nats, "$JS.API.CONSUMER.CREATE.S.single", {
      stream_name: "S",
      config: { durable_name: "single", num_replicas: 1 }
    })
    return yield* ask(nats, "$JS.API.CONSUMER.INFO.S.single")
  }).pipe(Effect.repeat({ until: ({ cluster }) => cluster?.leader === "n3" }))

const namesADeadServer = Effect.fnUntraced(function* ({ n3, ordinary, system }: World) {
  const watching = yield* ordinary()
  const beside = yield* driverAt(n3.url, { auth: login("old") })
  yield* Effect.all([inspect(watching), inspect(beside)])
  yield* Effect.sync(() => freeze(present(n3.pid)))
  yield* eventually(yield* system(), (reading) => assert.include(silences(reading), "n3 timedOut"))
  yield* n3.kill
  const drivers = [
    [watching, "refused"],
    [beside, "refused"],
    [yield* system(), "refused"],
    // It never saw the address, and an ordinary account cannot learn it.
    [yield* ordinary(), "unknown"]
  ] as const
  yield* Effect.forEach(drivers, ([driver, cause]) => eventually(driver, isDead(cause)), { concurrency: 4 })
  return beside
})

/** `beside` is a driver at n3's address that has read the cluster before. */
const namesAStranger = Effect.fnUntraced(function* (
  { n3 }: World,
  beside: ConsensusGroups["Service"],
  program: string
) {
  const { hostname, port } = new URL(n3.url)
  const folder = yield* temporaryFolder
  yield* Effect.acquireRelease(
    Effect.sync(() =>
      spawn(program, ["-a", hostname, "-p", port, "-n", "stranger", "-js", "-sd", folder], {
        stdio: "ignore"
      })
    ),
    (stranger) => Effect.sync(() => stranger.kill("SIGKILL"))
  )
  yield* eventually(beside, isDead("otherCluster"))
})

for (const { available, name, program } of requireVersions("nats", "inspecting NATS")) {
  describe.skipIf(!available).concurrent(`inspecting ${name}`, () => {
    it.live("reads a healthy cluster, finds limits that are reached, and tells a hung server from a dead one", () =>
      Effect.gen(function* () {
        const world = yield* start(program)
        yield* readsAHealthyCluster(world)
        yield* savesItsAnswers(world)
        const refused = yield* Effect.flip(inspect(yield* driverAt(world.url, { auth: login("app", "wrong") })))
        assert.strictEqual(refused.reason._tag, "Unauthorized")
        yield* findsFullLimits(world)
        yield* namesAStranger(world, yield* namesADeadServer(world), present(program))
      })
    )

    it.live("names a consumer whose only server is down, also with the system account", () =>
      Effect.gen(function* () {
        const world = yield* start(program)
        yield* ask(world.nats, "$JS.API.STREAM.DELETE.SOLO")
        yield* putConsumerOnN3(world)
        yield* world.n3.kill
        yield* eventually(yield* world.system(), ({ findings, groups }) =>
          assert.match(JSON.stringify([findings, groups]), /S\/single/)
        )
      })
    )
  })
}
