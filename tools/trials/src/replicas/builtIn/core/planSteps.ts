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

/**
 * A seed has them before its accidents. It damages only one replica, because damage to a rebuilt one is left to the
 * operator.
 */
const ailmentSeries = [
  ["damagedPage", "repeatedKills", "stalledExt4"],
  ["brieflyFullDisk", "hungDisk", "stalledXfs"],
  ["failedCommits", "cutOff"]
] as const

/** A fault after which the replica still accepts connections. `ailments.ts` describes each. */
export type AilmentKind = (typeof ailmentSeries)[number][number]

export const ailmentKinds: ReadonlyArray<AilmentKind> = ailmentSeries.flat()

/** What looks like damage to one replica, but is not. `falseAlarms.ts` and `fullDisks.ts` describe them. */
export const falseAlarmKinds = ["noise", "slowDisk", "allDisksFull"] as const

const fullDiskKinds = ["oneFullDisk", "twoFullDisks", "allDisksFull"] as const

/** How many of three machines have a full disk at once. */
export type FullDiskKind = (typeof fullDiskKinds)[number]

/** A seed with real tenants has each of them once. */
export const tenantKinds: ReadonlyArray<StepKind> = [...fullDiskKinds, "discard", "restore"]

/** A seed with confined replicas takes these steps, in this order. */
export const confinedKinds: ReadonlyArray<StepKind> = ["restartAgents", "reboot", "move", "restore", "recover"]

const powerCutKinds = ["cutAll", "cutOne", "cutInMove"] as const

/** A power cut under writes. `powerCuts.ts` describes each. */
export type PowerCutKind = (typeof powerCutKinds)[number]

/** Any three seeds in a row have a power cut after every command. */
const commandSeries = [["grow", "shrink", "delete"], ["restore"], ["recover", "discard"]] as const

/** What a seed with power cuts can have. */
export const powerKinds: ReadonlyArray<StepKind> = [...powerCutKinds, ...commandSeries.flat()]

/** Only a history and a seed with real tenants or confined replicas have these. `history.ts` describes each. */
export const historyKinds = ["zoneOutage", "reinstall", "restore", "replace", "discard"] as const

/** One of them. */
export type HistoryKind = (typeof historyKinds)[number]

/** What the operator does, or what happens without one. */
export type StepKind =
  | (typeof stepKinds)[number]
  | HistoryKind
  | AccidentKind
  | AilmentKind
  | FullDiskKind
  | PowerCutKind
  | (typeof falseAlarmKinds)[number]

export const isAilment = (kind: StepKind): kind is AilmentKind => ailmentKinds.some((one) => one === kind)

export const isFullDisk = (kind: StepKind): kind is FullDiskKind => fullDiskKinds.some((one) => one === kind)

export const isPowerCut = (kind: StepKind): kind is PowerCutKind => powerCutKinds.some((one) => one === kind)

/** Its machines have disks that can fail, and take backups. */
export const isUnattended = ({ hasPowerCuts = false, isConfined = false, isHistory = false, steps }: Plan): boolean =>
  hasPowerCuts || isConfined || isHistory || steps.some(({ kind }) => !stepKinds.some((one) => one === kind))

/** What its machines' data disks must be. */
export const diskKindOf = ({ steps }: Plan) => {
  const has = (...kinds: ReadonlyArray<StepKind>) => steps.some(({ kind }) => kinds.includes(kind))
  return { isXfs: has("stalledXfs"), canStall: has("stalledExt4", "stalledXfs", "slowDisk") }
}

/** No command belongs to such a step. */
export const isAccident = (kind: StepKind): kind is AccidentKind => machineAccidents.some((one) => one === kind)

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

/** One run. */
export interface Plan {
  readonly engine: EngineName
  readonly seed: number
  /** They are created before the first step. */
  readonly groups: number
  /** What the steps `move` and `defragment` first write into their group. */
  readonly megabytes: number
  readonly steps: ReadonlyArray<Step>
  /**
   * Instead of five. As after `coterie init`, one disk holds a machine's state, replicas and backups. No spare is set
   * up.
   */
  readonly hasThreeMachines?: boolean | undefined
  /** The machines are in three zones, and the status must be ok again after the operator's work. */
  readonly isHistory?: boolean | undefined
  /** The clients write what `schemas.ts` describes, and the status must be ok in the end. */
  readonly hasTenants?: boolean | undefined
  /** The profile confines its replicas, each group has a CA and a size limit, and the status must be ok after each step. */
  readonly isConfined?: boolean | undefined
  /** The disks lose what was not synced, in the steps of `powerCuts.ts` and after each command. */
  readonly hasPowerCuts?: boolean | undefined
  /** How long each of the steps `noise` and `slowDisk` lasts. */
  readonly noiseMinutes?: number | undefined
}

/** Without `steps`, the seed has every kind but `move` and `defragment`, in an order of its own. */
export interface Size extends Pick<
  Plan,
  | "groups"
  | "hasPowerCuts"
  | "hasTenants"
  | "hasThreeMachines"
  | "isConfined"
  | "isHistory"
  | "megabytes"
  | "noiseMinutes"
> {
  readonly steps?: ReadonlyArray<StepKind> | undefined
  /** The seed has ailments and accidents instead. */
  readonly isUnattended?: boolean | undefined
}

/** These steps measure, so nothing else may disturb the writes. */
const undisturbed: ReadonlySet<StepKind> = new Set([
  "restartAgents",
  "move",
  "defragment",
  ...historyKinds,
  ...machineAccidents,
  ...ailmentKinds,
  ...falseAlarmKinds,
  ...fullDiskKinds
])

/** The steps within a block keep their order. */
type Blocks = ReadonlyArray<ReadonlyArray<StepKind>>

const shuffle = (blocks: Blocks, draw: ReturnType<typeof drawFrom>): ReadonlyArray<StepKind> =>
  blocks
    .map((kinds) => ({ kinds, place: draw.next() }))
    .toSorted((one, other) => one.place - other.place)
    .flatMap(({ kinds }) => kinds)

/** A history ends with the failure that an ok status has promised to survive. */
const planHistory = (seed: number): ReadonlyArray<StepKind> => [
  ...shuffle(
    [["zoneOutage"], ["reinstall"], ["restore"], ["recover"], ["grow", "shrink"], ["delete"]],
    drawFrom(~seed)
  ),
  "replace",
  "death"
]

/**
 * In any three seeds in a row, the leader loses its power with one, two and three full disks. It returns before or
 * after there is room.
 */
const planTenants = (seed: number, steps: Size["steps"]): ReadonlyArray<Step> => {
  const draw = drawFrom(seed)
  const kinds =
    steps ??
    shuffle(
      tenantKinds.map((kind) => [kind]),
      draw
    )
  // The followers first get some time to drop writes.
  const fault: Fault = {
    kind: "reboot",
    afterMs: 1000 + draw.below(3000),
    forMs: draw.below(8000),
    choice: 0
  }
  const faulty = fullDiskKinds[seed % fullDiskKinds.length]
  return kinds.map((kind) =>
    kind === faulty ? { kind, choice: draw.below(60), fault } : { kind, choice: draw.below(60) }
  )
}

/** The seeds take turns at cutting one machine or all in a move. */
const planPowerCuts = (seed: number, steps: Size["steps"]): ReadonlyArray<Step> => {
  const draw = drawFrom(seed)
  const kinds = steps ?? [...powerCutKinds, ...(commandSeries[seed % commandSeries.length] ?? [])]
  return kinds.map((kind) => ({ kind, choice: 2 * draw.below(30) + (seed % 2) }))
}

/** The kinds of fault take turns. */
export const planSteps = (
  engine: EngineName,
  seed: number,
  { isUnattended: hasAccidents = false, steps, ...size }: Size
): Plan => {
  if (size.hasTenants === true) return { engine, seed, ...size, steps: planTenants(seed, steps) }
  if (size.hasPowerCuts === true) return { engine, seed, ...size, steps: planPowerCuts(seed, steps) }
  const draw = drawFrom(seed)
  const { hasThreeMachines = false } = size
  const ailments = hasAccidents ? (ailmentSeries[seed % ailmentSeries.length] ?? []) : []
  const series = accidentSeries[seed % accidentSeries.length]
  const blocks: Blocks = hasAccidents
    ? (series ?? []).map((kind) => [kind])
    : [["create"], ["grow", "shrink"], ["delete"], ["recover"], ["restartAgents"]]
  const shuffled = shuffle(blocks, draw)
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
  // Most accidents need a spare machine.
  const usual = hasThreeMachines ? ailments : [...ailments, ...shuffled]
  const kinds = steps ?? (size.isHistory === true ? planHistory(seed) : usual)
  return { engine, seed, ...size, steps: kinds.map(stepOf) }
}
