import { readFileSync } from "node:fs"

import type { ConsensusError } from "@coterie/election"
import { requireVersions, startNatsCluster } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Duration, Effect, Schedule } from "effect"

import { userOf } from "../../../../../election/test/support/membersDrivers.ts"
import { natsShowsAgents } from "../../../../src/engines/nats/driver/nats.ts"
import { driverAt, membersAt } from "./natsDrivers.ts"
import { askUntilDone, connection } from "./natsRequests.ts"

const manual = readFileSync(new URL("../../../../../../docs/reference/engines.md", import.meta.url), "utf8")
const [own, system] = manual.match(/^permissions: \{$[^]*?^\}$/gm) ?? []

const accounts = `
accounts {
  SYS { users: [{ user: sys, password: sys, ${system} }] }
  APP { jetstream: enabled, users: [{ user: app, password: app }, { user: own, password: own, ${own} }] }
}`

const eventually = <A, E>(check: Effect.Effect<A, E>) =>
  Effect.retry(check, { schedule: Schedule.spaced("200 millis"), times: 60 })

for (const { available, name, program } of requireVersions("nats", "the manual's permissions"))
  it.live.skipIf(!available)(`the manual's permissions suffice for every check on ${name}`, () =>
    Effect.gen(function* () {
      const { nodes } = yield* startNatsCluster({ program, extraConfiguration: accounts })
      const { url } = nodes[0]
      const nats = yield* connection(url)
      yield* askUntilDone(nats, "$JS.API.STREAM.CREATE.S", { name: "S", num_replicas: 3 })
      const worker = { stream_name: "S", config: { durable_name: "worker" } }
      yield* askUntilDone(nats, "$JS.API.CONSUMER.CREATE.S.worker", worker)
      const logins = { auth: userOf("own"), system: userOf("sys") }
      const drivers = yield* Effect.forEach(nodes, (node) => driverAt(node.url, logins))
      const [driver] = drivers

      yield* driver.inspect({ timeout: Duration.seconds(8), readsData: true }).pipe(
        Effect.map(({ unchecked }) => unchecked.filter(({ isLimit }) => isLimit !== true)),
        Effect.filterOrFail((unread) => unread.length === 0, JSON.stringify),
        eventually
      )
      const members = yield* membersAt(url, logins)
      yield* members.read("meta").pipe(
        Effect.map(({ reading }) => reading.members.flatMap(({ unchecked = [] }) => unchecked)),
        Effect.filterOrFail((unread) => unread.length === 0, JSON.stringify),
        eventually
      )
      const groups = yield* driver.list
      assert.deepStrictEqual(groups, ["meta", "stream/S", "consumer/S/worker"])
      for (const group of groups) {
        yield* driver.rttRows(group)
        yield* Effect.flatMap(
          driver.status(group),
          ({ leader }): Effect.Effect<unknown, ConsensusError | string> =>
            drivers[nodes.findIndex(({ id }) => id === leader)]?.stepDown(group) ?? Effect.fail("no leader")
        ).pipe(eventually)
      }
      // The drivers above stand for agents, unless the caller is older than they are.
      const showsAgents = (ownAge) => natsShowsAgents({ url, ...logins }, ownAge)
      assert.isFalse(yield* showsAgents(Duration.hours(1)))
      yield* eventually(Effect.filterOrFail(showsAgents(Duration.seconds(1)), Boolean))
      for (const { logPath } of nodes) {
        const log = readFileSync(logPath, "utf8")
        assert.include(log, "Server is ready")
        assert.notInclude(log, "Violation")
      }
    })
  )
