/**
 * `npm run sim -- calls ...`, `election ...`, `locality ...`, `membership ...`, `reads ...`, `replicas ...`, `shards
 * ...` and `system ...`; without a valid command it says how it is called.
 *
 * Fails, and prints the command that replays it, when a strategy that promises so much had two leaders, broke an
 * invariant or fooled a fenced resource; when agents moved a leader as they must not; when the membership core broke an
 * invariant or gave up who it must not; when a read was older than its bound; when a shard ran in two processes or in
 * none; when a call failed because its shard moved; or when the real code broke a promise.
 */
import {
  callsReport,
  readCommand as readCalls,
  replay as replayCalls,
  table as callsTable,
  usage as callsUsage
} from "./calls/cli.ts"
import {
  readCommand as readElection,
  replay as replayElection,
  table as electionTable,
  usage as electionUsage
} from "./election/cli.ts"
import { electionReport } from "./election/report.ts"
import {
  localityReport,
  readCommand as readLocality,
  replay as replayLocality,
  table as localityTable,
  usage as localityUsage
} from "./locality/cli.ts"
import {
  readCommand as readMembership,
  replay as replayMembership,
  table as membershipTable,
  usage as membershipUsage
} from "./membership/cli.ts"
import { membershipReport } from "./membership/report.ts"
import {
  readCommand as readReads,
  readsReport,
  replay as replayReads,
  table as readsTable,
  usage as readsUsage
} from "./reads/cli.ts"
import {
  readCommand as readShards,
  replay as replayShards,
  table as shardTable,
  usage as shardUsage
} from "./shards/cli.ts"
import { shardReport } from "./shards/report.ts"
import { runShards } from "./shards/run.ts"
import { readCommand as readSystem, table as systemTable, usage as systemUsage } from "./system/cli.ts"
import { listAtSize } from "./system/listAtSize.ts"
import {
  readCommand as readSize,
  replicasAtSize,
  table as sizeTable,
  usage as sizeUsage
} from "./system/replicasAtSize.ts"
import { replay as replaySystem, searchSystem } from "./system/search.ts"

/** Prints each row as it comes, for a run may be long, and the replay of the first failure in it. */
const print = async <Row>(
  rows: Iterable<Row> | AsyncIterable<Row>,
  {
    json,
    replay,
    table
  }: {
    readonly json: boolean
    readonly table: (rows: ReadonlyArray<Row>) => string
    readonly replay: (row: Row) => string | undefined
  }
): Promise<void> => {
  const all: Array<Row> = []
  for await (const row of rows) {
    all.push(row)
    if (!json) console.log(all.length === 1 ? table(all) : table(all).split("\n").at(-1))
    const failed = replay(row)
    if (failed !== undefined) {
      console.error(failed)
      process.exitCode = 1
    }
  }
  if (json) console.log(JSON.stringify(all, null, 2))
}

const refuse = (wrong: string, ...usages: ReadonlyArray<string>): void => {
  console.error([wrong, ...usages].join("\n"))
  process.exitCode = 2
}

const args = process.argv.slice(2)
if (args[0] === "membership") {
  const command = readMembership(args)
  if (typeof command === "string") refuse(command, membershipUsage)
  else {
    const { json } = command
    await print(membershipReport(command), { json, table: membershipTable, replay: replayMembership })
  }
} else if (args[0] === "locality") {
  const command = readLocality(args)
  if (typeof command === "string") refuse(command, localityUsage)
  else {
    const { json } = command
    await print(localityReport(command), { json, table: localityTable, replay: replayLocality })
  }
} else if (args[0] === "reads") {
  const command = readReads(args)
  if (typeof command === "string") refuse(command, readsUsage)
  else await print([readsReport(command)], { json: command.json, table: readsTable, replay: replayReads })
} else if (args[0] === "calls") {
  const command = readCalls(args)
  if (typeof command === "string") refuse(command, callsUsage)
  else await print([await callsReport(command)], { json: command.json, table: callsTable, replay: replayCalls })
} else if (args[0] === "replicas") {
  const command = readSize(args)
  if (typeof command === "string") refuse(command, sizeUsage)
  else if (command.list)
    await print(await listAtSize(command), {
      json: command.json,
      table: (lines) => lines.join("\n"),
      replay: () => undefined
    })
  else
    await print(await replicasAtSize(command), {
      json: command.json,
      table: sizeTable,
      replay: () => undefined
    })
} else if (args[0] === "shards") {
  const command = readShards(args)
  if (typeof command === "string") refuse(command, shardUsage)
  else {
    const { broken, firstSeed: seed, json, nodes, scenarios } = command
    if (command.trace)
      for (const scenario of scenarios) runShards({ scenario, seed, nodes, broken, trace: console.log })
    await print(shardReport(command), { json, table: shardTable, replay: replayShards })
  }
} else if (args[0] === "system") {
  const command = readSystem(args)
  if (typeof command === "string") refuse(command, systemUsage)
  else await print(searchSystem(command), { json: command.json, table: systemTable, replay: replaySystem })
} else {
  const command = readElection(args)
  if (typeof command === "string")
    refuse(
      command,
      callsUsage,
      electionUsage,
      localityUsage,
      membershipUsage,
      readsUsage,
      sizeUsage,
      shardUsage,
      systemUsage
    )
  else {
    const { json } = command
    await print(electionReport(command), { json, table: electionTable, replay: replayElection })
  }
}
