/**
 * One seed of `trial:stores`: three replicas, two ticks, and between those the death of the machine that runs the most
 * jobs.
 */

import { shardOfKey } from "@coterie/rebalancer/-/src/shards/core/shardOfKey.ts"
import { Effect, Fiber } from "effect"

import { scopedChild } from "../harness/children.ts"
import { now } from "../harness/now.ts"
import { waitFor } from "../harness/waiting.ts"
import { brokenDemands, deadlineOf, type Recording, resumptions } from "./core/brokenDemands.ts"
import { type Plan, shardCount, timetable } from "./core/planSeed.ts"
import type { Event, Order, ReplicaSettings } from "./core/protocol.ts"
import { startStore } from "./startStore.ts"

/** The program of each replica, as a bundle. */
export const replicaModule = new URL("replica.ts", import.meta.url)

const candidates = Array.from({ length: 100 }, (_, index) => `room-${index}`)
const keys = Array.from(
  { length: shardCount },
  (_, shard) => candidates.find((key) => shardOfKey(key, shardCount) === shard) ?? ""
)

const headStartMillis = 1000

const startReplica = Effect.fnUntraced(function* (program: string, settings: ReplicaSettings, events: Array<Event>) {
  const command = [process.execPath, "--no-warnings", program, JSON.stringify(settings)]
  const child = yield* scopedChild(command, { stdio: ["ignore", "ignore", "inherit", "ipc"] })
  child.on("message", (event: Event) => events.push(event))
  return { child, name: settings.self, send: (order: Order) => void child.send(order, () => {}) }
})

/**
 * `programs` has a bundle for each of the three replicas. Returns the broken demands, the slowest resumption of each
 * kind of work, and the replicas' warnings.
 */
export const runStoresTrial = Effect.fnUntraced(function* (plan: Plan, programs: ReadonlyArray<string>) {
  const {
    database,
    fault = Effect.void,
    stored = Effect.succeed(new Set<string>()),
    url: store
  } = yield* startStore(plan)
  const events: Array<Event> = []
  const count = (kind: Event["of"]) => events.filter(({ of }) => of === kind).length
  const replicas = yield* Effect.forEach(programs, (program, index) =>
    Effect.tap(
      startReplica(
        program,
        { ...timetable, self: "abc".charAt(index), store, jobs: plan.jobs, keys, database },
        events
      ),
      waitFor(() => (count("leader") > 0 ? undefined : "no replica leads"))
    )
  )
  yield* waitFor(() => (count("ready") === replicas.length ? undefined : "a replica is not ready"))

  const firstTickAt = now()
  const at = (millis: number) => Effect.suspend(() => Effect.sleep(Math.max(0, firstTickAt + millis - now())))
  for (const [index, { send }] of replicas.entries()) {
    yield* at(plan.hasHeadStart && index > 0 ? headStartMillis : 0)
    send({ kind: "tick", tick: 0 })
  }
  const striking = yield* Effect.forkChild(Effect.andThen(at(timetable.faultMillis), fault))

  yield* at(timetable.dyingMillis)
  const jobsOf = (name: string) =>
    events.filter((event) => event.of === "job" && event.report._tag === "Began" && event.process === name).length
  const victim = replicas.reduce((most, one) => (jobsOf(one.name) > jobsOf(most.name) ? one : most))
  victim.send({ kind: "dying" })
  yield* at(timetable.deathMillis)
  // A stopped process closes no connection, like a machine without power. With SQLite there is one machine, so only the process dies.
  victim.child.kill(plan.store === "sqlite" ? "SIGKILL" : "SIGSTOP")
  const recording: Recording = { events, firstTickAt, deathAt: now(), victim: victim.name }

  yield* at(timetable.periodMillis)
  for (const { send } of replicas) send({ kind: "tick", tick: 1 })
  const slowest = () =>
    Object.entries(resumptions(plan, recording)).map(([kind, works]) => ({
      kind,
      millis: Math.max(...works.map(({ millis }) => millis))
    }))
  while (slowest().some(({ millis }) => millis === Infinity) && now() < deadlineOf(recording)) yield* Effect.sleep(250)

  // A fault that could not strike must not pass for one that was survived.
  yield* Fiber.join(striking)
  const ended = { ...recording, events: events.toSorted((one, other) => one.at - other.at) }
  return {
    broken: brokenDemands(plan, ended, yield* stored),
    slowest: slowest(),
    openTransactions: count("openTransaction"),
    log: ended.events.flatMap((event) =>
      event.of === "log" ? `${((event.at - firstTickAt) / 1000).toFixed(1)} s ${event.process}: ${event.line}` : []
    )
  }
}, Effect.scoped)
