import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import {
  EngineProcess,
  freePorts,
  httpAnswer,
  locate,
  pollUntil,
  requireEngine,
  selfSigned,
  startRqliteCluster
} from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect } from "effect"

import { faultsIn, untilFaults } from "../../support/inspections.ts"
import { present } from "../../support/present.ts"
import { driverAt } from "../../support/rqliteDrivers.ts"

const { available } = requireEngine("rqlite", "the inspection of rqlite")

const start = Effect.gen(function* () {
  const { certificate, files } = yield* selfSigned
  const { directory, nodes } = yield* startRqliteCluster({ tls: files })
  const n1 = present(nodes[0])
  const n2 = present(nodes[1])
  const n3 = present(nodes[2])
  const execute = (sql: string, query = "") =>
    Effect.promise(() =>
      pollUntil(
        async () => {
          const request = {
            method: "POST",
            body: JSON.stringify([sql]),
            tls: files,
            timeoutMillis: 30_000
          } as const
          const { body } = await httpAnswer(`${n2.url}/db/execute?${query}`, request)
          return body.startsWith('{"results":[{') ? undefined : body
        },
        { timeoutMillis: 60_000 }
      )
    )
  const rqlited = (name: string, flags: ReadonlyArray<string>) =>
    Effect.acquireRelease(
      Effect.sync(() => {
        const tls = [`-http-cert=${files.certificate}`, `-http-key=${files.key}`]
        const command = [present(locate("rqlite")), ...tls, ...flags, join(directory, name)] as const
        const process = new EngineProcess({ id: name, logPath: join(directory, `${name}.log`), command })
        process.start()
        return process
      }),
      (process) => Effect.promise(() => process.kill())
    )
  const tls = { ca: certificate }
  return { directory, execute, groups: yield* driverAt(n1.url, { tls }), n1, n2, n3, rqlited, tls }
})
type World = Effect.Success<typeof start>

const healthyUnderWrites = Effect.fnUntraced(function* ({ execute, groups, n2 }: World) {
  yield* execute("create table t (x)")
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(execute("insert into t values (1)"), execute("nonsense"))))
  const { members, unchecked } = yield* untilFaults(groups, [])
  const whileWriting = yield* present(groups.inspect)({ timeout: Duration.seconds(2), readsData: true })
  assert.notMatch(faultsIn(whileWriting).join(), /corrupt|diverged/)
  assert.deepInclude(members[1], { name: "2", address: n2.url, host: "127.0.0.1" })
  assert.notInclude(
    unchecked.map(({ needs }) => needs),
    "GET /debug/vars"
  )
}, Effect.scoped)

const leaderIn = ({ groups }: World) => Effect.map(untilFaults(groups, []), (reading) => reading.groups[0]?.leader)

const openTransaction = Effect.fnUntraced(function* (world: World) {
  const leader = yield* leaderIn(world)
  yield* world.execute("BEGIN")
  yield* untilFaults(world.groups, [`rqlite.openTransaction outage ${leader}`])
  yield* world.execute("COMMIT")
})

const endless = "insert into t with recursive c(x) as (select 1 union all select x+1 from c) select max(x) from c"

/** On a busy machine the write may miss the inspection, so both are repeated. */
const longWrite = Effect.fnUntraced(function* ({ execute, groups }: World) {
  const inspection = Effect.delay(present(groups.inspect)({ timeout: Duration.seconds(2) }), "500 millis")
  const [{ findings, members }] = yield* Effect.repeat(
    Effect.all([inspection, execute(endless, "db_timeout=2500ms")], { concurrency: 2 }),
    { until: ([reading]) => reading.findings.length === 3, times: 5 }
  )
  assert.sameMembers(
    findings.map(({ code, level }) => `${code} ${level}`),
    ["rqlite.busy problem", "rqlite.busy note", "rqlite.busy note"]
  )
  assert.isEmpty(members.filter(({ silence }) => silence !== undefined))
})

/** A new driver remembers no address, like `coterie check`. */
const justRestarted = Effect.fnUntraced(function* (world: World) {
  const { n1, n2, n3, tls } = world
  const follower = (yield* leaderIn(world)) === "3" ? n2 : n3
  yield* follower.kill
  yield* follower.restart
  const { inspect } = yield* driverAt(n1.url, { tls })
  const { members } = yield* present(inspect)({ timeout: Duration.seconds(10) })
  assert.isEmpty(members.filter(({ silence }) => silence !== undefined))
}, Effect.scoped)

const silences = Effect.fnUntraced(function* ({ groups, n1, n2 }: World) {
  yield* n1.kill
  yield* untilFaults(groups, ["1 down", "1 silent: refused"])
  yield* n2.pause
  yield* untilFaults(groups, ["1 down", "1 silent: refused", "2 down", "2 silent: timedOut", "no leader"])
  yield* n2.resume
})

/** Its Raft address is new, because the leader would soon overrule it at the old one. */
const bootstrappedAlone = Effect.fnUntraced(function* ({ groups, n1, rqlited }: World) {
  const [port] = yield* Effect.promise(() => freePorts(1))
  yield* rqlited("alone", ["-node-id=1", `-http-addr=${n1.httpAddress}`, `-raft-addr=127.0.0.1:${port}`])
  yield* untilFaults(groups, ["1 down", "1 silent: otherCluster"])
}, Effect.scoped)

const announcesAnotherHost = Effect.fnUntraced(function* ({ n2, rqlited, tls }: World) {
  const [http, raft] = yield* Effect.promise(() => freePorts(2))
  const addresses = [`-http-addr=127.0.0.1:${http}`, `-raft-addr=127.0.0.1:${raft}`]
  yield* rqlited("4", [
    "-node-id=4",
    "-raft-non-voter",
    ...addresses,
    `-http-adv-addr=127.0.0.2:${http}`,
    `-join=${n2.raftAddress}`
  ])
  const beside = yield* driverAt(`https://127.0.0.1:${http}`, { tls })
  const inspect = Effect.orElseSucceed(present(beside.inspect)({ timeout: Duration.seconds(3) }), () => undefined)
  yield* Effect.repeat(Effect.delay(inspect, "200 millis"), {
    until: (reading) => reading?.findings.some(({ code }) => code === "rqlite.wrongAddress") === true
  })
  const { findings, members } = yield* present((yield* driverAt(n2.url, { tls })).inspect)({
    timeout: Duration.seconds(8)
  })
  assert.include(findings.find(({ code }) => code === "rqlite.wrongAddress")?.members, "4")
  assert.deepInclude(members.at(-1), { address: `https://127.0.0.1:${http}`, silence: undefined })
}, Effect.scoped)

const oneIdTwice = Effect.fnUntraced(function* ({ groups, n1, n2, n3, rqlited, tls }: World) {
  yield* n1.restart
  yield* untilFaults(groups, [])
  const [http, raft] = yield* Effect.promise(() => freePorts(2))
  const addresses = [`-http-addr=127.0.0.1:${http}`, `-raft-addr=127.0.0.1:${raft}`]
  yield* rqlited("twin", ["-node-id=1", "-fk", ...addresses, `-join=${n2.raftAddress},${n3.raftAddress}`])
  const faults = ["rqlite.duplicateId problem 1", "rqlite.settingsDiffer problem 1"]
  yield* Effect.repeat(untilFaults(groups, faults), { times: 1 })
  yield* untilFaults(yield* driverAt(n1.url, { tls }), faults)
}, Effect.scoped)

describe.skipIf(!available)("the inspection of rqlite", () => {
  it.live(
    "finds another value, a row too many and a corrupt file when it may read the data, and says so when it may not",
    () =>
      Effect.gen(function* () {
        const { directory, execute, groups } = yield* start
        const behindItsBack = (id: string, sql: string) => {
          using database = new DatabaseSync(join(directory, "data", id, "db.sqlite"), {
            defensive: false,
            timeout: 10_000
          })
          database.exec(sql)
        }
        const reading = (...faults: ReadonlyArray<string>) => untilFaults(groups, faults, { readsData: true })
        yield* execute('create table "a ""b"" & c" (x); create table lost (x); insert into lost values (\'abc\')')
        yield* execute("create virtual table words using fts5(x); insert into words values ('first')")
        yield* Effect.repeat(reading(), {
          until: ({ unchecked }) => /beyond a checksum/.test(unchecked[0]?.what ?? ""),
          times: 25
        })

        yield* execute("insert into words values ('second')")
        const written = yield* present(groups.inspect)({ timeout: Duration.seconds(5), readsData: true })
        assert.notMatch(faultsIn(written).join(), /corrupt/)

        behindItsBack("3", "update lost set x = 'abd'")
        const changed = yield* reading("rqlite.diverged problem 3")
        assert.include(changed.findings[0]?.summary, "the column lost.x has different values")

        behindItsBack("3", 'insert into "a ""b"" & c" values (1)')
        const { findings } = yield* reading("rqlite.diverged problem 3")
        assert.include(findings[0]?.summary, 'the table a "b" & c has a different number of rows')
        assert.include((yield* untilFaults(groups, [])).unchecked[0]?.needs, "coterie check")

        const write = Effect.delay(execute("insert into lost values ('def')"), "200 millis")
        yield* Effect.raceFirst(
          Effect.forever(write),
          Effect.repeat(reading("rqlite.diverged problem 3"), { times: 2 })
        )

        // Two tables now share a page.
        behindItsBack(
          "3",
          "pragma writable_schema = on; update sqlite_master set rootpage = 2 where name = 'lost'; pragma schema_version = 99"
        )
        yield* reading("rqlite.corrupt problem 3")
      })
  )

  it.live(
    "names an open transaction, a long write, each silence, a node of another cluster, a doubled id and a wrong address",
    () =>
      Effect.gen(function* () {
        const world = yield* start
        for (const step of [
          healthyUnderWrites,
          openTransaction,
          longWrite,
          justRestarted,
          silences,
          bootstrappedAlone,
          oneIdTwice,
          announcesAnotherHost
        ])
          yield* step(world)
      }),
    240_000
  )
})
