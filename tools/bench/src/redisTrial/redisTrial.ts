/** Three processes elect a leader in Coterie, in `redlock` and by `SET NX PX`, all on the same servers, while these fail and forget. */
import { spawn } from "node:child_process"
import { join } from "node:path"

import type { RedisSetup } from "@coterie/tools-engines"
import { startWan, type Wan, type WanNode } from "@coterie/tools-wan"
import { Effect } from "effect"

import { boundToUs } from "../boundToUs.ts"
import {
  flush,
  type RedisSetupName,
  restartPrimary,
  startRedis,
  stopReplication,
  tag
} from "../redisSetups.ts"
import { now } from "../shardsTrial/protocol.ts"
import { waitFor } from "../shardsTrial/startCluster.ts"
import { markdownTable } from "../trial/table.ts"
import { judge, type Reign, systems, type Verdict } from "./core/judge.ts"

const faults = [
  "fail-over that loses writes",
  "FLUSHALL",
  "primary cut off with the leader",
  "restart"
] as const
type Fault = (typeof faults)[number]

const leaseMillis = 3000

/** One system in one round. */
export interface RedisRound extends Verdict {
  readonly setup: RedisSetupName
  readonly fault: Fault
  readonly system: (typeof systems)[number]
}

const startContender = Effect.fnUntraced(function* (
  { execPrefix }: WanNode,
  url: string,
  reigns: ReadonlyArray<Array<Reign>>
) {
  const [program, ...prefix] = execPrefix
  const words = [
    ...prefix,
    ...boundToUs,
    process.execPath,
    "--conditions=@coterie/source",
    join(import.meta.dirname, "contender.ts"),
    url,
    `${leaseMillis}`
  ]
  const child = yield* Effect.acquireRelease(
    Effect.sync(() => spawn(program, words, { stdio: ["ignore", "ignore", "inherit", "ipc"] })),
    (started) => Effect.sync(() => started.kill("SIGKILL"))
  )
  let current: ReadonlyArray<Reign | undefined> | undefined
  child.on("message", ({ atMillis, tokens }: { atMillis: number; tokens: ReadonlyArray<number> }) => {
    current = tokens.map((token, system) => {
      if (token === 0) return undefined
      const known = current?.[system]
      const reign = known?.token === token ? known : { token, fromMillis: atMillis, untilMillis: atMillis }
      if (reign !== known) reigns[system]?.push(reign)
      reign.untilMillis = atMillis
      return reign
    })
  })
  yield* waitFor(() => (current === undefined ? "a contender has not started" : undefined))
  return {
    tell: (order: "join" | "leave") => Effect.sync(() => child.send(order)),
    leads: (system: number) => current?.[system] !== undefined
  }
})

type Contender = Effect.Success<ReturnType<typeof startContender>>

/** Waits until each system has exactly one leader, and it is one of these. */
const untilLed = (all: ReadonlyArray<Contender>, wanted = all) =>
  waitFor(() => {
    const unled = systems.filter((_, system) => {
      const [leader, second] = all.filter(({ leads }) => leads(system))
      return leader === undefined || second !== undefined || !wanted.includes(leader)
    })
    return unled.length === 0 ? undefined : `no single leader in ${unled.join(", ")}`
  })

/** Makes one process the leader in all systems. The others join again as new processes, which have seen only this leader. */
const moveLeaders = Effect.fnUntraced(function* (all: ReadonlyArray<Contender>, to: number) {
  const others = all.filter((_, index) => index !== to % all.length)
  yield* Effect.forEach(others, ({ tell }) => tell("leave"))
  yield* untilLed(
    all,
    all.filter((one) => !others.includes(one))
  )
  yield* Effect.forEach(others, ({ tell }) => tell("join"))
  yield* Effect.sleep(1000 + (Math.random() * leaseMillis) / 3)
})

/** Prepares a fault, and returns it. */
const prepare = Effect.fnUntraced(function* (
  fault: Fault,
  setup: RedisSetup,
  wan: Wan,
  all: ReadonlyArray<Contender>
) {
  const { machine } = (yield* setup.settled(tag)).primary
  yield* moveLeaders(all, machine)
  if (fault === "FLUSHALL") return { inject: flush(setup) }
  if (fault === "restart") return { inject: restartPrimary(setup, 0) }
  if (fault === "primary cut off with the leader") {
    const cut = (partitioned: boolean) => wan.setNode(machine, { partitioned })
    return { inject: Effect.all([cut(true), Effect.sleep(3 * leaseMillis), cut(false)]) }
  }
  const { failOver } = yield* stopReplication(setup)
  yield* moveLeaders(all, machine + 1)
  return { inject: failOver }
})

/** Runs the faults in turn. Needs root, for the three machines' network namespaces. */
export const redisTrial = Effect.fnUntraced(function* (
  name: RedisSetupName,
  rounds: number,
  say: (line: string) => void
) {
  const wan = yield* startWan({ nodes: 3, rttMillis: 0 })
  const setup = yield* startRedis(name, wan.nodes)
  const reigns = systems.map((): Array<Reign> => [])
  const all = yield* Effect.forEach(wan.nodes, (node) => startContender(node, setup.url, reigns), {
    concurrency: 3
  })
  yield* Effect.forEach(all, ({ tell }) => tell("join"))
  const results: Array<RedisRound> = []
  let judgedUntil = now()
  for (let round = 0; round < rounds; round++) {
    const fault = faults[round % faults.length] ?? "restart"
    say(`${name}: round ${round + 1} of ${rounds}: ${fault}`)
    const { inject } = yield* prepare(fault, setup, wan, all)
    const struckAt = now()
    yield* inject
    yield* Effect.sleep(leaseMillis)
    yield* untilLed(all)
    const [from, until] = [judgedUntil, (judgedUntil = now())]
    for (const [index, system] of systems.entries()) {
      const own = reigns[index] ?? []
      // Safety counts from the end of the last round, and the gap only from the fault.
      results.push({
        setup: name,
        fault,
        system,
        ...judge(own, from, until),
        noLeaderMillis: judge(own, struckAt, until).noLeaderMillis
      })
    }
  }
  return results
}, Effect.scoped)

/** Sums the rounds up by fault, and by setup. */
export const redisTables = (results: ReadonlyArray<RedisRound>): string =>
  (["fault", "setup"] as const)
    .map((by) =>
      markdownTable(
        [
          by,
          "system",
          "rounds",
          "two leaders, in all",
          "shared tokens",
          "tokens that fell",
          "no leader, a round"
        ],
        [...Map.groupBy(results, (result) => `${result[by]}\n${result.system}`)].map(([key, rounds]) => {
          const sum = (figure: keyof Verdict) => rounds.reduce((total, round) => total + round[figure], 0)
          return key
            .split("\n")
            .concat(
              `${rounds.length}`,
              `${(sum("twoLeadersMillis") / 1000).toFixed(2)} s`,
              `${sum("sharedTokens")}`,
              `${sum("fallenTokens")}`,
              `${(sum("noLeaderMillis") / 1000 / rounds.length).toFixed(1)} s`
            )
        })
      )
    )
    .join("\n\n")

/** The rounds in which Coterie broke a promise. */
export const brokenOnRedis = (results: ReadonlyArray<RedisRound>): ReadonlyArray<RedisRound> =>
  results.filter(
    (round) =>
      round.system === "Coterie" && round.twoLeadersMillis + round.sharedTokens + round.fallenTokens > 0
  )
