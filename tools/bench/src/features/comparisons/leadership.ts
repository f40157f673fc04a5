/** Elections with their default timing: on one Redis server, and for the command on one etcd member. */
import { Election, LeaseElection } from "@coterie/election"
import { lead } from "@coterie/election/lead"
import { layerRedis } from "@coterie/election/store/redis"
import { locate, startEtcdCluster, startRedisSetup } from "@coterie/tools-engines"
import { drawFrom } from "@coterie/tools-trials/harness/randomNumbers"
import { Effect, Latch, Layer, Redacted } from "effect"

import { openRedlock } from "../../cron/openRedlock.ts"
import type { Comparison, Feature, Input } from "../Comparison.ts"
import { coterieCommand } from "../coterieCommand.ts"
import { timeOften, timeOnce, timeProgram } from "../timing.ts"

/** Connects to the store, waits for leadership, does the work, resigns, and disconnects. */
type LeadOnce = (name: string, self: string, work: Effect.Effect<unknown>) => Effect.Effect<unknown, unknown>

const functions =
  (store: string): LeadOnce =>
  (name, self, work) =>
    Effect.promise((signal) => lead({ store, name, self, signal }, () => Effect.runPromise(work)))

const layers =
  (url: string): LeadOnce =>
  (name, self, work) =>
    Effect.provide(
      Election.use((election) => election.whileLeader(work)),
      Layer.provide(LeaseElection.layer({ name, self }), layerRedis({ url: Redacted.make(url) }))
    )

const redlock =
  (store: string): LeadOnce =>
  (name, _, work) =>
    Effect.promise(async () => {
      const locks = await openRedlock(store, { retryCount: 100 })
      const lock = await locks.lock(name, 10_000)
      await Effect.runPromise(work)
      await lock.unlock()
      await locks.quit()
    })

let elections = 0
const newName = (): string => `election-${elections++}`

const free =
  (leadOnce: LeadOnce) =>
  ({ size }: Input) =>
    timeOften(
      Effect.suspend(() =>
        Effect.forEach(Array.from({ length: size }, newName), (name) => leadOnce(name, "a", Effect.void), {
          concurrency: size
        })
      )
    )

/** A successor polls the store, so the leader works for a random time, which ends anywhere between two polls. */
const handOver = Effect.fnUntraced(function* (leadOnce: LeadOnce, workMillis: number) {
  const name = newName()
  const leads = Latch.makeUnsafe()
  const hasWorked = Latch.makeUnsafe()
  const succeeds = Latch.makeUnsafe()
  const work = Effect.all([leads.open, Effect.sleep(workMillis), hasWorked.open])
  const [micros] = yield* Effect.all(
    [
      Effect.andThen(hasWorked.await, timeOnce(succeeds.await)),
      leadOnce(name, "a", work),
      Effect.andThen(leads.await, leadOnce(name, "b", succeeds.open))
    ],
    { concurrency: "unbounded" }
  )
  return micros
})

const handOversAtOnce = 30

const handOvers = (leadOnce: LeadOnce) =>
  Effect.fnUntraced(function* ({ seed }: Input) {
    const { below } = drawFrom(seed)
    const workTimes = Array.from({ length: handOversAtOnce }, () => 100 + below(500))
    const times = yield* Effect.forEach(workTimes, (millis) => handOver(leadOnce, millis), { concurrency: "unbounded" })
    return times.reduce((sum, micros) => sum + micros) / times.length
  })

export const feature: Feature = Effect.gen(function* () {
  const { url } = yield* startRedisSetup({ engine: "redis", topology: "single" })
  const etcd = (yield* startEtcdCluster({ nodes: 1 })).nodes[0]?.clientUrl ?? ""
  const coterie = yield* coterieCommand
  const onRedis = (sampleOf: typeof free): Pick<Comparison, "ours" | "peer"> => ({
    ours: { "async: `lead`": sampleOf(functions(url)), "Effect: `LeaseElection`": sampleOf(layers(url)) },
    peer: { name: "`redlock`", sample: sampleOf(redlock(url)) }
  })
  return {
    free: { task: "time to connect, lead and resign in N elections", size: 1, ...onRedis(free) },
    handover: { task: "mean time without a leader in a handover", ...onRedis(handOvers) },
    command: {
      task: "time to run `true` under a free lease",
      ours: { "command: `lead`": () => coterie("lead", `--store=etcd:${etcd}`, `--name=${newName()}`, "--", "true") },
      peer: {
        name: "`etcdctl lock`",
        sample: () => timeProgram(locate("etcdctl") ?? "etcdctl", [`--endpoints=${etcd}`, "lock", newName(), "true"])
      }
    }
  }
})
