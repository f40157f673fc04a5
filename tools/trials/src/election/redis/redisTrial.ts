/**
 * Three processes elect a leader in Coterie, in `redlock` and by `SET NX PX`, all on the same servers, while these fail
 * and forget.
 */
import { startWan } from "@coterie/tools-wan"
import { Effect } from "effect"

import { now } from "../../harness/now.ts"
import { type RedisSetupName, startRedis } from "../../harness/redisSetups.ts"
import { markdownTable } from "../../harness/table.ts"
import { leaseMillis, startContender, untilLed } from "./contenders.ts"
import { judge, type Reign, systems, type Verdict } from "./core/judge.ts"
import { type Fault, faultsOf, prepare } from "./faults.ts"

/** One system in one round. */
export interface RedisRound extends Verdict {
  readonly setup: RedisSetupName
  readonly fault: Fault
  readonly system: (typeof systems)[number]
}

/** Runs the faults in turn. Needs root, for the network namespaces: each server, Sentinel and contender has its own. */
export const redisTrial = Effect.fnUntraced(function* (
  name: RedisSetupName,
  rounds: number,
  say: (line: string) => void
) {
  const wan = yield* startWan({ nodes: 9, rttMillis: 0 })
  const setup = yield* startRedis(name, wan.nodes.slice(0, 6))
  const reigns = systems.map((): Array<Reign> => [])
  const all = yield* Effect.forEach(wan.nodes.slice(6), (node) => startContender(node, setup.url, reigns), {
    concurrency: 3
  })
  yield* Effect.forEach(all, ({ tell }) => tell("join"))
  const results: Array<RedisRound> = []
  const faults = faultsOf(name)
  let judgedUntil = now()
  for (let round = 0; round < rounds; round++) {
    const fault = faults[round % faults.length] ?? "restart"
    say(`${name}: round ${round + 1} of ${rounds}: ${fault}`)
    const { inject } = yield* prepare(fault, { setup, wan, all }, round)
    const struckAt = now()
    yield* inject
    yield* Effect.sleep(leaseMillis)
    yield* untilLed(all)
    const from = judgedUntil
    const until = (judgedUntil = now())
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
        [by, "system", "rounds", "two leaders, in all", "shared tokens", "tokens that fell", "no leader, a round"],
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
    (round) => round.system === "Coterie" && round.twoLeadersMillis + round.sharedTokens + round.fallenTokens > 0
  )
