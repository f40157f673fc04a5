/** Stops each node in turn while a program with the option `voter` keeps reading at the far node. */
import { Effect } from "effect"

import { keepRaising } from "../harness/keepRaising.ts"
import { makeLead } from "../harness/makeLead.ts"
import { markdownTable } from "../harness/table.ts"
import { retry } from "../harness/waiting.ts"
import { scopedReads, startCluster } from "./cluster.ts"
import { linearizable, type ReadsEngine } from "./engines.ts"
import { judge, type Verdict } from "./judge.ts"
import { keepReading, level, reader, through } from "./readers.ts"

const timeoutMillis = 3000

const roles = ["the voter", "the third node", "the nearby node"]

/** What one way to read met while one node was away. */
interface Outage {
  readonly fault: string
  readonly name: string
  /** Reads that failed within a timeout of the stop, or before the other nodes had a leader. */
  readonly excused: number
  /** Reads after that, until the node had been back for a while. */
  readonly asked: number
  readonly failed: number
}

/** One engine's rolling restart. */
export interface RestartReport {
  readonly engine: string
  readonly ways: ReadonlyArray<Verdict & { readonly name: string }>
  readonly outages: ReadonlyArray<Outage>
}

/**
 * Restarts each node, beginning with the voter, which leads. Then it pauses the voter. `only` selects among these
 * faults by name.
 */
export const runRollingRestart = Effect.fnUntraced(function* (engine: ReadsEngine, only: RegExp) {
  const { farNode, near: voter, nodes } = yield* startCluster(engine)
  yield* makeLead(engine.client, voter, nodes)
  let writeUrl = voter.url
  const { writes } = yield* keepRaising(() => engine.write(writeUrl), "50 millis")
  const reads = yield* scopedReads({ store: `${engine.name}:${farNode.url}`, voter: voter.url, timeout: timeoutMillis })
  const readers = [
    reader(level, through(engine, reads, level)),
    reader("strong", through(engine, reads, "strong"), { boundMillis: 0, everyMillis: 100 })
  ]
  yield* Effect.forEach(readers, keepReading)
  yield* Effect.sleep("3 seconds")

  const faults = [
    ...nodes.map((node, index) => ({ fault: `${roles[index]} restarts`, node, stop: node.stop, start: node.restart })),
    { fault: "the voter hangs", node: voter, stop: voter.pause, start: voter.resume }
  ]
  const outages: Array<Outage> = []
  for (const { fault, node, start, stop } of faults.filter((one) => only.test(one.fault))) {
    const others = nodes.filter((other) => other !== node)
    writeUrl = others[0]?.url ?? writeUrl
    const stoppingMillis = performance.now()
    yield* stop
    const untilElected = others.map(({ url }) =>
      Effect.promise(() => retry(() => engine.read(url, linearizable), 120_000))
    )
    yield* Effect.all([Effect.sleep(timeoutMillis), ...untilElected], { concurrency: "unbounded" })
    const settledMillis = performance.now()
    yield* Effect.all([Effect.sleep("5 seconds"), Effect.orDie(start), Effect.sleep("5 seconds")])
    for (const { ended, name } of readers) {
      const met = ended.filter(({ beganMillis, tookMillis }) => beganMillis + tookMillis >= stoppingMillis)
      const later = met.filter(({ beganMillis }) => beganMillis >= settledMillis)
      const failed = later.filter(({ hasFailed }) => hasFailed).length
      const excused = met.filter(({ hasFailed }) => hasFailed).length - failed
      outages.push({ fault, name, excused, asked: later.length, failed })
    }
  }
  const ways = readers.map((way) => Object.assign(judge(writes, way), { name: way.name }))
  return { engine: engine.name, ways, outages } satisfies RestartReport
})

/** The promises that the restarts broke, one sentence each. */
export const brokenByRestarts = ({ outages, ways }: RestartReport): ReadonlyArray<string> => [
  ...(outages.length === 0 ? ["no fault was chosen"] : []),
  ...ways
    .filter(({ olderThanClaimed, tooOld }) => tooOld + olderThanClaimed > 0)
    .map(({ name }) => `${name} served reads that were older than their bound or their age`),
  ...outages
    .filter(({ asked, failed }) => asked === 0 || failed > 0)
    .map(({ asked, failed, fault, name }) => `${fault}: ${failed} of ${asked} reads at ${name} failed`)
]

/** The report as Markdown. */
export const describeRestarts = ({ engine, outages, ways }: RestartReport): string =>
  [
    markdownTable(
      [`${engine} with voter`, "level", "failed at first", "asked later", "failed later"],
      outages.map(({ asked, excused, failed, fault, name }) => [fault, name, ...[excused, asked, failed].map(String)])
    ),
    "",
    ...ways.map(({ name, served, tooOld }) => `${name}: ${served} reads served, ${tooOld} too old.`),
    ""
  ].join("\n")
