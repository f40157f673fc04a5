/** What a run put to the test. A run in which little happened breaks no promise, and proves nothing either. */
import {
  type CallKind,
  callsOf,
  eventsOf,
  type History,
  isAcknowledgedWrite,
  type Outcome
} from "./History.ts"

/** Counts of one run. */
export const coverageOf = ({ events, shards }: History) => {
  const calls = callsOf(events)
  const ended = (outcome: Outcome): number =>
    calls.filter(({ returned }) => returned?.outcome === outcome).length
  const ran = (kind: CallKind): number =>
    calls.filter(({ called, handled }) => called.kind === kind && handled.length > 0).length
  const coordinators = eventsOf(events, "Coordinating").filter(({ isCoordinator }) => isCoordinator)
  return {
    faults: eventsOf(events, "Fault").length,
    calls: calls.length,
    remote: calls.filter(({ called, handled }) => handled.some(({ process }) => process !== called.process))
      .length,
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

/** The counts by name. */
export type Coverage = ReturnType<typeof coverageOf>

/** Far below the usual counts. Whether a deposed owner tries to write depends on timing, so `refusedWrites` has no minimum. */
const minimum: Readonly<Record<Exclude<keyof Coverage, "refusedWrites">, number>> = {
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
  coordinators: 2
}

/** The counts that are too low for the run to pass, each as a sentence. */
export const gapsIn = (coverage: Coverage): ReadonlyArray<string> =>
  (Object.keys(minimum) as ReadonlyArray<keyof typeof minimum>)
    .filter((name) => coverage[name] < minimum[name])
    .map((name) => `${name} is ${coverage[name]}; a run needs at least ${minimum[name]}`)
