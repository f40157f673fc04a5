/** One engine's trial: three nodes over the WAN, a writer at the two near ones, and every way to read at the far one. */
import { readFileSync } from "node:fs"

import { type EngineNode, startHaproxy } from "@coterie/tools-engines"
import type { Wan } from "@coterie/tools-wan"
import { Effect } from "effect"

import { startAgents } from "../harness/Agent.ts"
import { bundleAgent } from "../harness/bundleAgent.ts"
import { onWan } from "../harness/clusterOf.ts"
import { logDirectory } from "../harness/directories.ts"
import { type Acknowledged, keepRaising } from "../harness/keepRaising.ts"
import { makeLauncher } from "../harness/Launcher.ts"
import { makeLead } from "../harness/makeLead.ts"
import { waitUntil } from "../harness/waiting.ts"
import { scopedReads, startCluster } from "./cluster.ts"
import type { ReadsEngine } from "./engines.ts"
import { far, faultsOn } from "./faults.ts"
import { judge } from "./judge.ts"
import { keepReading, makeReaders, type Reader } from "./readers.ts"
import { delayedMillis, type ReadsReport, servedPerFault } from "./report.ts"

const say = (line: string) => Effect.sync(() => console.error(line))

/** Runs the faults whose names match `only`. All of them take about four minutes. */
export const runReadsTrial = Effect.fnUntraced(function* (engine: ReadsEngine, only: RegExp) {
  const { farNode, near, nodes, wan } = yield* startCluster(engine)
  const lead = (node: number) => makeLead(engine.client, nodes[node] ?? near, nodes)
  yield* lead(0)
  const { withoutWrites, writes } = yield* keepRaising(() => engine.write(near.url), "50 millis")
  const proxyUrl = yield* startProxy(engine, wan, farNode)
  const store = `${engine.name}:${farNode.url}`
  const reads = yield* scopedReads({ store })
  const withVoter = yield* scopedReads({ store, voter: near.url })
  const readers = makeReaders(engine, { reads, withVoter, farUrl: farNode.url, proxyUrl })
  const [gate] = readers
  const writeLarge = Effect.promise(() => engine.writeLarge(near.url))
  const { writeLong: startLong } = engine
  const writeLong = startLong && Effect.promise(() => startLong(near.url))
  const recovered = Effect.all([lead(0), untilLocal(gate), Effect.sleep("3 seconds")])
  yield* recovered

  const faults: Array<Period> = []
  const calmLocalShare = yield* Effect.gen(function* () {
    yield* Effect.forEach(readers, keepReading)
    yield* Effect.sleep("10 seconds")
    const asked = gate.asked
    const calmUntil = performance.now()
    for (const [name, fault] of faultsOn({ wan, farNode, lead, writeLarge, writeLong, withoutWrites })) {
      if (!only.test(name)) continue
      yield* say(`${engine.name}: the far node is ${name}`)
      const fromMillis = performance.now()
      yield* Effect.andThen(fault, recovered)
      faults.push({ name, fromMillis, toMillis: performance.now() })
    }
    yield* Effect.repeat(Effect.sleep("1 second"), {
      until: () => gate.answers.length >= servedPerFault * faults.length,
      times: 300
    })
    return (
      gate.answers.filter(({ beganMillis, isLocal }) => beganMillis <= calmUntil && isLocal === true).length / asked
    )
  }).pipe(Effect.scoped)

  return {
    engine: engine.name,
    ...judgeReaders(readers, writes, faults),
    calmLocalShare
  } satisfies ReadsReport
})

const judgeReaders = (
  readers: ReturnType<typeof makeReaders>,
  writes: ReadonlyArray<Acknowledged>,
  faults: ReadonlyArray<Period>
) => {
  const plain = readers.find(({ name }) => name === "plain local read") ?? readers[0]
  return {
    writes: writes.length,
    ways: readers.map((reader) => {
      const { boundMillis, isPromised, name } = reader
      return Object.assign(judge(writes, reader), { name, boundMillis, isPromised })
    }),
    faults: faults.map((fault) => ({
      name: fault.name,
      plainWorstMillis: judge(writes, { ...plain, answers: during(fault, plain.answers) }).worstMillis
    })),
    outlasted: faults.flatMap((fault) =>
      readers.filter(({ outlasts }) => outlasts === fault.name).map((reader) => availability(fault, reader))
    )
  }
}

/** When a fault began, and when the far node had recovered. */
interface Period {
  readonly name: string
  readonly fromMillis: number
  readonly toMillis: number
}

const during = <Read extends { readonly beganMillis: number }>(
  { fromMillis, toMillis }: Period,
  reads: ReadonlyArray<Read>
) => reads.filter(({ beganMillis }) => beganMillis >= fromMillis && beganMillis < toMillis)

const availability = (fault: Period, { ended, name }: Reader) => {
  const reads = during(fault, ended)
  return {
    fault: fault.name,
    name,
    asked: reads.length,
    failed: reads.filter(({ hasFailed }) => hasFailed).length,
    delayed: reads.filter(({ tookMillis }) => tookMillis > delayedMillis).length,
    slowestMillis: Math.max(0, ...reads.map(({ tookMillis }) => tookMillis))
  }
}

const untilLocal = (gate: Reader) => waitUntil("a local read", async () => (await gate.read()).isLocal === true)

/** An agent beside the far node, and HAProxy with the manual's configuration, without its backup servers. */
const startProxy = Effect.fnUntraced(function* (engine: ReadsEngine, wan: Wan, farNode: EngineNode) {
  const { host, port } = new URL(farNode.url)
  const backend = { kind: engine.name, url: `http://127.0.0.1:${port}` }
  const settings = {
    backend,
    reads: { enabled: true },
    locality: { enabled: false },
    election: { strategy: "none" }
  }
  const launcher = yield* makeLauncher(yield* bundleAgent, yield* logDirectory("trial"))
  yield* startAgents(launcher, [{ ...onWan(wan.node(far)), settings }])
  const page = readFileSync(new URL("../../../../docs/developers/reads.md", import.meta.url), "utf8")
  return yield* startHaproxy((address) =>
    (/```haproxy\n([^`]*)/.exec(page)?.[1] ?? "")
      .replace("127.0.0.1:4100", address)
      .replace("127.0.0.1:4001", host)
      .replaceAll(/^.* backup\n/gm, "")
  )
})
