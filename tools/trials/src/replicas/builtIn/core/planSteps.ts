/** Turns a seed into the operator's commands, and the faults that strike while they run. Equal seeds give equal plans. */
import { drawFrom } from "../../../harness/randomNumbers.ts"
import type { EngineName } from "../../core/planSeed.ts"

/** What the operator does. `steps.ts` describes each. */
export const stepKinds = [
  "create",
  "grow",
  "shrink",
  "delete",
  "recover",
  "restartAgents",
  "move",
  "defragment"
] as const

/** Any three seeds in a row have every accident, and one of them loses all three first machines. */
const accidentSeries = [
  ["fullDisk", "readOnlyDisk", "hungAgent"],
  ["death", "death", "death", "reboot"],
  ["deadDisk", "lateMount", "hungReplica"]
] as const

/** What happens while nobody attends the platform. `accidents.ts` describes each. */
export type AccidentKind = (typeof accidentSeries)[number][number]

/** Each of them once. */
export const machineAccidents: ReadonlyArray<AccidentKind> = [...new Set(accidentSeries.flat())]

/** What the operator does, or an accident. */
export type StepKind = (typeof stepKinds)[number] | AccidentKind

/** No command belongs to such a step. */
export const isAccident = (kind: StepKind): kind is AccidentKind =>
  machineAccidents.some((one) => one === kind)

const faultKinds = ["crash", "reboot", "cut", "kill"] as const

/** A crash hits the coordinator's agent, a reboot and a cut hit a whole node, and a kill hits one replica's process. */
export interface Fault {
  readonly kind: (typeof faultKinds)[number]
  /** Counts from the start of the command. */
  readonly afterMs: number
  readonly forMs: number
  readonly choice: number
}

/** Where the replicas are is known only when it begins, so `choice` selects the group and the node then. */
export interface Step {
  readonly kind: StepKind
  readonly choice: number
  readonly fault?: Fault
}

/** One run, on five machines. */
export interface Plan {
  readonly engine: EngineName
  readonly seed: number
  /** They are created before the first step. */
  readonly groups: number
  /** What the steps `move` and `defragment` first write into their group. */
  readonly megabytes: number
  readonly steps: ReadonlyArray<Step>
  /** The steps, which are accidents, repeat for this long. */
  readonly minutes?: number | undefined
}

/** Without `steps`, the seed has every kind but `move` and `defragment`, in an order of its own. */
export interface Size extends Pick<Plan, "groups" | "megabytes" | "minutes"> {
  readonly steps?: ReadonlyArray<StepKind> | undefined
  /** The seed has accidents instead. */
  readonly isUnattended?: boolean | undefined
}

/** These steps measure, so nothing else may disturb the writes. */
const undisturbed: ReadonlySet<StepKind> = new Set([
  "restartAgents",
  "move",
  "defragment",
  ...machineAccidents
])

/** The kinds of fault take turns. */
export const planSteps = (
  engine: EngineName,
  seed: number,
  { groups, isUnattended, megabytes, minutes, steps }: Size
): Plan => {
  const draw = drawFrom(seed)
  const series = minutes === undefined ? accidentSeries[seed % accidentSeries.length] : machineAccidents
  const blocks: ReadonlyArray<ReadonlyArray<StepKind>> =
    isUnattended === true
      ? (series ?? []).map((kind) => [kind])
      : [["create"], ["grow", "shrink"], ["delete"], ["recover"], ["restartAgents"]]
  const shuffled = blocks
    .map((kinds) => ({ kinds, place: draw.next() }))
    .toSorted((one, other) => one.place - other.place)
    .flatMap(({ kinds }) => kinds)
  const faultOf = (index: number): Fault => {
    const kind = faultKinds[(seed + index) % faultKinds.length] ?? "crash"
    const forMs = kind === "cut" ? 2000 + draw.below(10_000) : draw.below(2000)
    return { kind, afterMs: draw.below(4000), forMs, choice: draw.below(60) }
  }
  const stepOf = (kind: StepKind, index: number): Step => ({
    kind,
    choice: draw.below(60),
    ...(!undisturbed.has(kind) && { fault: faultOf(index) })
  })
  return { engine, seed, groups, megabytes, minutes, steps: (steps ?? shuffled).map(stepOf) }
}
