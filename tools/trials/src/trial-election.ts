/**
 * `npm run trial:election [-- --rounds 100] [--stop 10] [--json]`: three real processes elect a leader that keeps
 * writing a fenced SQLite row and a fenced key of etcd; each round stops, kills or cuts off the leader, or restarts
 * each node. Needs etcd, and root for the network namespaces of the partitions. Fails when a resource took an older
 * token after a newer one; ends cleanly on SIGINT and SIGTERM.
 *
 * With `--over SETUP`, which may be repeated, the election is in Redis or Valkey and the faults are the servers': see
 * `redisTrial.ts`.
 */
import { parseArgs } from "node:util"

import { Effect } from "effect"

import { type ElectionTrialReport, electionTrial } from "./election/electionTrial.ts"
import { brokenOnRedis, redisTables, redisTrial } from "./election/redis/redisTrial.ts"
import { oneOf, orUsage } from "./harness/commandLine.ts"
import { redisSetups } from "./harness/redisSetups.ts"
import { markdownTable } from "./harness/table.ts"
import { untilSignal } from "./harness/untilSignal.ts"
import { wholeNumber } from "./harness/wholeNumber.ts"

const usage = "usage: npm run trial:election [-- --rounds 100] [--stop 10] [--over SETUP]... [--json]"

const readCommand = () => {
  const { values } = parseArgs({
    options: {
      rounds: { type: "string", default: "20" },
      stop: { type: "string", default: "10" },
      over: { type: "string", multiple: true, default: [] },
      json: { type: "boolean", default: false }
    }
  })
  const { json, over, rounds, stop } = values
  const setups = over.map((given) => oneOf("over", given, redisSetups))
  return { json, setups, rounds: wholeNumber("rounds", rounds), stopSeconds: wholeNumber("stop", stop) }
}

const table = ({ resources, rounds, seconds }: ElectionTrialReport): string =>
  [
    `rounds: ${Object.entries(rounds)
      .map(([fault, count]) => `${count} ${fault}`)
      .join(", ")}; ${seconds.toFixed(0)} s`,
    markdownTable(
      ["resource", "attempts to write", "refused to deposed leaders", "leaderships", "violations"],
      resources.map(({ leaderships, refused, resource, violations, writes }) => [
        resource,
        String(writes),
        String(refused),
        String(leaderships),
        String(violations.length)
      ])
    )
  ].join("\n\n")

type Command = ReturnType<typeof readCommand>

const say = (line: string) => console.error(line)

const runOnRedis = async ({ json, rounds, setups }: Command) => {
  const results = (await untilSignal(Effect.forEach(setups, (setup) => redisTrial(setup, rounds, say)))).flat()
  console.log(json ? JSON.stringify(results, null, 2) : redisTables(results))
  const broken = brokenOnRedis(results)
  for (const round of broken) console.error(`VIOLATION: ${JSON.stringify(round)}`)
  say(`Coterie kept its promises in ${setups.length * rounds - broken.length} of ${setups.length * rounds} rounds`)
  if (broken.length > 0) process.exitCode = 1
}

const run = async ({ json, rounds, stopSeconds }: Command) => {
  const report = await untilSignal(electionTrial({ rounds, stopSeconds, say }))
  console.log(json ? JSON.stringify(report, null, 2) : table(report))
  for (const { refused, resource, violations } of report.resources) {
    for (const violation of violations) console.error(`VIOLATION: ${resource}: ${violation}`)
    if (violations.length > 0) process.exitCode = 1
    if (refused === 0) console.error(`no deposed leader wrote to the ${resource}: run more rounds`)
  }
}

const command = orUsage(readCommand, usage)
await (command.setups.length === 0 ? run(command) : runOnRedis(command))
