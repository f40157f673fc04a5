/** Adds the promises about a group's life cycle to those about its moves. */
import { brokenPromises, type History as MovesHistory, nodeOf } from "../../core/brokenPromises.ts"

/**
 * What an agent told a client that asked for a group's endpoints. One client asks each agent, one request after the
 * other.
 */
export interface Direction {
  readonly node: string
  readonly group: string
  readonly askedMs: number
  /** Absent if the agent said that there is no such group. */
  readonly id: string | undefined
  readonly urls: ReadonlyArray<string>
}

/** A deletion or a recovery. */
export interface Ending {
  readonly group: string
  /** The id and the replicas that the group had until then. */
  readonly id: string
  readonly urls: ReadonlyArray<string>
  /** When the operator first gave the command. */
  readonly fromMs: number
  /** The agent that said that the command had succeeded. */
  readonly confirmed: { readonly node: string; readonly atMs: number }
}

/** What happened to the replicas and the writes while all agents were killed and started again. */
export interface AgentRestart {
  readonly writes: number
  readonly failures: ReadonlyArray<string>
  /** Each replica's name and process id. */
  readonly before: ReadonlyArray<string>
  readonly after: ReadonlyArray<string>
}

/**
 * The move of a large group's leading replica, from the drain until the cluster was at rest, or the defragmentation of
 * all its voters.
 */
export interface LargeMove {
  readonly verb: "moved" | "defragmented"
  readonly megabytes: number
  readonly ms: number
  readonly longestPauseMs: number
}

/** How long it took after an accident until every group, and the agents, had all their voters. */
export interface Healing {
  readonly kind: string
  readonly node: string
  readonly groupsMs: number
  /** Not measured after an ailment. */
  readonly agentsMs?: number
  /** After an ailment: when the machine first refused a connection at the group's port, if it did. */
  readonly portMs?: number | undefined
  /** After a disk has hung: the longest pause of any group's writes. */
  readonly pauseMs?: number | undefined
  /** What the ailment did. */
  readonly effect?: string
}

/** What the trial found in a backup's file. */
export interface BackupReading {
  readonly name: string
  /** How many of the writes that it must have are missing. */
  readonly lacks: number
  /** Why it cannot be read. */
  readonly damage?: string
}

/** A mark of damage, as an agent has logged it. */
export interface Mark {
  /** Such as "n1.4f of t1". */
  readonly replica: string
  readonly reason: string
  readonly time: string
}

/** A time in which no replica deserved a repair. */
export interface Noise {
  /** What happened. */
  readonly story: string
  readonly marks: ReadonlyArray<Mark>
  /** The replicas whose data is gone, named as in a mark. */
  readonly deleted: ReadonlyArray<string>
  /** The nodes whose disks were full. */
  readonly fullDisks?: ReadonlyArray<string>
  /** A deletion may be the end of an ordinary move. */
  readonly mayMove?: boolean
  /** From the time when all disks had room until every group had acknowledged a write. */
  readonly servedMs?: number
}

/** What happened in a seed. `unsettled` also tells of a process that a deletion has left behind. */
export interface History extends MovesHistory {
  readonly directions: ReadonlyArray<Direction>
  readonly endings: ReadonlyArray<Ending>
  readonly restarts: ReadonlyArray<AgentRestart>
  readonly largeMoves: ReadonlyArray<LargeMove>
  readonly healings: ReadonlyArray<Healing>
  readonly backups: ReadonlyArray<BackupReading>
  readonly noises: ReadonlyArray<Noise>
  readonly trueStatuses: number
}

/** An agent knows of an ending once it has confirmed the command, or has answered without the old id. */
const misdirections = ({ confirmed, fromMs, group, id, urls }: Ending, all: ReadonlyArray<Direction>) => {
  const since = all.filter((direction) => direction.group === group && direction.askedMs > fromMs)
  return [...Map.groupBy(since, ({ node }) => node)].flatMap(([node, directions]) => {
    const knowsMs = Math.min(
      node === confirmed.node ? confirmed.atMs : Infinity,
      directions.find((direction) => direction.id !== id)?.askedMs ?? Infinity
    )
    const wrong = directions.find((one) => one.askedMs >= knowsMs && one.urls.some((url) => urls.includes(url)))
    return wrong === undefined
      ? []
      : `${node} sent a client to the old replicas of ${group} at ${(wrong.askedMs / 1000).toFixed(1)} s, though it knew of their end`
  })
}

const brokenInRestart = ({ after, before, failures, writes }: AgentRestart): ReadonlyArray<string> => [
  ...before
    .filter((process) => !after.includes(process))
    .map((process) => `${process} did not outlive the restart of the agents`),
  ...(failures.length > 0 ? [`${failures.length} writes failed during the restart of the agents: ${failures[0]}`] : []),
  ...(writes === 0 ? ["no write was acknowledged during the restart of the agents"] : [])
]

const brokenInBackup = ({ damage, lacks, name }: BackupReading): ReadonlyArray<string> => [
  ...(damage === undefined ? [] : [`the backup ${name} is damaged: ${damage}`]),
  ...(lacks > 0 ? [`the backup ${name} lacks ${lacks} acknowledged writes`] : [])
]

/**
 * A snapshot on a full disk may lack dropped writes, and no replay brings those back. Such a replica is rightly marked
 * and rebuilt.
 */
const falseAlarms = ({ deleted, fullDisks = [], marks, mayMove = false, story }: Noise): ReadonlyArray<string> => {
  const isRight = ({ reason, replica }: Mark) =>
    reason.includes("snapshot") && fullDisks.includes(nodeOf(replica.replace(/ .*/, "")))
  const rebuilt = new Set(marks.filter(isRight).map(({ replica }) => replica))
  return [
    ...marks
      .filter((mark) => !isRight(mark))
      .map(({ reason, replica }) => `${replica} was marked as damaged after ${story}: ${reason}`),
    ...deleted
      .filter((replica) => !mayMove && !rebuilt.has(replica))
      .map((replica) => `${replica} was deleted after ${story}`)
  ]
}

const hungPauseMaxMs = 10_000

const brokenInHealing = ({ kind, node, pauseMs = 0 }: Healing): ReadonlyArray<string> =>
  pauseMs > hungPauseMaxMs ? [`${kind} at ${node} paused writes for ${(pauseMs / 1000).toFixed(1)} s`] : []

/** One sentence for each broken promise. */
export const judge = (history: History): ReadonlyArray<string> => [
  ...brokenPromises(history),
  ...history.endings.flatMap((ending) => misdirections(ending, history.directions)),
  ...history.healings.flatMap(brokenInHealing),
  ...history.restarts.flatMap(brokenInRestart),
  ...history.backups.flatMap(brokenInBackup),
  ...history.noises.flatMap(falseAlarms)
]
