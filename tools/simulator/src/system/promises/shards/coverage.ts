/** What a run put to the test. A run in which little happened breaks no promise, and proves nothing either. */
import { channelCounts } from "./channelRules.ts"
import { type CallKind, callsOf, eventsOf, type History, isAcknowledgedWrite, type Outcome } from "./History.ts"
import { type AnsweredRead, answeredReadsOf } from "./reads.ts"

/** Counts of one run. */
export const coverageOf = (history: History): Coverage => ({
  ...callCounts(history),
  ...channelCounts(history.events),
  ...(history.hasState && readCounts(history))
})

const callCounts = ({ events, shards }: History) => {
  const calls = callsOf(events)
  const ended = (outcome: Outcome): number => calls.filter(({ returned }) => returned?.outcome === outcome).length
  const ran = (kind: CallKind): number =>
    calls.filter(({ called, handled }) => called.kind === kind && handled.length > 0).length
  const coordinators = eventsOf(events, "Coordinating").filter(({ isCoordinator }) => isCoordinator)
  return {
    faults: eventsOf(events, "Fault").length,
    calls: calls.length,
    remote: calls.filter(({ called, handled }) => handled.some(({ process }) => process !== called.process)).length,
    answered: ended("answered"),
    failed: ended("failed"),
    notRun: ended("notRun"),
    unknown: ended("unknown"),
    hung: ran("hang"),
    threw: ran("throw"),
    unsendable: ran("unsendable"),
    writes: calls.filter(isAcknowledgedWrite).length,
    refusedWrites: eventsOf(events, "Refused").length,
    moves: Math.max(0, eventsOf(events, "Started").length - shards),
    coordinators: new Set(coordinators.map(({ process }) => process)).size
  }
}

/** Only reads that the checker could have faulted count: they were answered, and their shard had a write to miss. */
const readCounts = ({ events }: History) => {
  const judged = answeredReadsOf(events).filter(({ committedBefore }) => committedBefore(0) > 0)
  const count = (matches: (read: AnsweredRead) => boolean): number => judged.filter(matches).length
  return {
    strongReads: count(({ asked }) => asked.level === "strong"),
    boundedReads: count(({ asked }) => asked.level.startsWith("bounded")),
    eventualReads: count(({ asked }) => asked.level === "eventual"),
    readsAfter: count(({ asked }) => asked.after !== undefined),
    remoteReads: count(({ read }) => read.isRemote),
    // These lack a committed write, as their level may allow. Without any, copies never lag and the levels are not put to the test.
    laggingReads: count(({ committedBefore, read }) => read.seen < committedBefore(0)),
    failedReads: eventsOf(events, "ReadFailed").length
  }
}

/** The counts by name; those of reads only for shards with state. */
export type Coverage = ReturnType<typeof callCounts> &
  ReturnType<typeof channelCounts> &
  Partial<ReturnType<typeof readCounts>>

/**
 * Far below the usual counts. Whether a deposed owner tries to write depends on timing, and so does a read's failure:
 * those have no minimum.
 */
const minimum: Readonly<Record<Exclude<keyof Coverage, "refusedWrites" | "failedReads">, number>> = {
  faults: 9,
  calls: 2000,
  remote: 500,
  answered: 1000,
  failed: 10,
  notRun: 10,
  unknown: 10,
  hung: 10,
  threw: 10,
  unsendable: 10,
  writes: 300,
  moves: 12,
  coordinators: 2,
  items: 500,
  resumed: 1,
  reopened: 1,
  sockets: 10,
  strongReads: 100,
  boundedReads: 300,
  eventualReads: 200,
  readsAfter: 150,
  remoteReads: 20,
  laggingReads: 50
}

/** The counts that are too low for the run to pass, each as a sentence. */
export const gapsIn = (coverage: Coverage): ReadonlyArray<string> =>
  (Object.keys(minimum) as ReadonlyArray<keyof typeof minimum>)
    .filter((name) => (coverage[name] ?? Infinity) < minimum[name])
    .map((name) => `${name} is ${coverage[name]}; a run needs at least ${minimum[name]}`)
