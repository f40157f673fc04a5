/**
 * Decides which process represents a member when two have its id, as after a cloned machine, a restored snapshot, or
 * while an old process is still stopping.
 *
 * Each process has a run id, and the smaller id is the elder. The eldest process that was heard from recently
 * represents the member. Its votes count only once every other process has yielded, which means that it grants no vote.
 * Otherwise each could help a different node to lead.
 */

/** A process, and when it was last heard. */
interface Heard {
  readonly run: string
  readonly heardMillis: number
}

/** The process that speaks for a member, and another one with its id, if there is one. */
export interface MemberRun extends Heard {
  readonly rival: Rival | undefined
}

/** Another process with the same id; of several, the one heard last. */
interface Rival extends Heard {
  /** The rival before this one. There are three processes when a node restarts beside its copy. */
  readonly previous?: Heard | undefined
  /** When it was last heard to lend votes. */
  readonly votingMillis: number
  /** Since when there have been two: a process that has just been replaced is still heard for a moment. */
  readonly sinceMillis: number
}

/** How long things take. */
export interface RunTiming {
  /**
   * Time without a message after which a process is over, and no vote of its can be relied upon: longer than a lease,
   * its guard and a heartbeat.
   */
  readonly overMillis: number
  /** How long two must be heard side by side to be two processes, not a restart. */
  readonly besideMillis: number
}

/** A message of a process came in; `yields` is what it says of itself. */
export const hearRun = (
  before: MemberRun | undefined,
  { run, yields }: { readonly run: string; readonly yields: boolean },
  nowMillis: number,
  { overMillis }: RunTiming
): MemberRun => {
  const lives = (process: Heard | undefined) => process !== undefined && nowMillis - process.heardMillis < overMillis
  const other = otherThan(run, before?.rival)
  // When the process that spoke is over, the sender may still not be alone.
  const heir = other !== undefined && lives(other) ? { ...other, rival: undefined } : undefined
  const known = before?.run === run || lives(before) ? before : heir
  if (known === undefined) return { run, heardMillis: nowMillis, rival: undefined }
  const rival = lives(known.rival) ? known.rival : undefined
  return run === known.run
    ? { run, heardMillis: nowMillis, rival }
    : hearAnother({ ...known, rival }, { run, yields }, nowMillis)
}

/** The sender is not the process that speaks for the member. The elder of the two speaks from now on. */
const hearAnother = (
  known: MemberRun,
  { run, yields }: { readonly run: string; readonly yields: boolean },
  nowMillis: number
): MemberRun => {
  const { heardMillis, rival } = known
  const past = { sinceMillis: rival?.sinceMillis ?? nowMillis, previous: otherThan(run, rival) }
  if (run < known.run)
    return {
      run,
      heardMillis: nowMillis,
      rival: { ...past, run: known.run, heardMillis, votingMillis: heardMillis }
    }
  const votingMillis = yields && rival !== undefined ? rival.votingMillis : nowMillis
  return { ...known, rival: { ...past, run, heardMillis: nowMillis, votingMillis } }
}

/** The latest rival that is not this process. */
const otherThan = (run: string, rival: Rival | undefined): Heard | undefined =>
  rival === undefined || rival.run === run ? rival?.previous : { run: rival.run, heardMillis: rival.heardMillis }

/**
 * The member's processes once this one is proven dead, and has lent its vote only to itself. Undefined if none is left.
 * Of three processes, none is forgotten early.
 */
export const withoutRun = (known: MemberRun, run: string): MemberRun | undefined => {
  const { rival } = known
  if (known.run !== run || rival?.previous !== undefined) return known
  return rival && { run: rival.run, heardMillis: rival.heardMillis, rival: undefined }
}

/** Whether a vote of the process that speaks for the member may be relied upon. */
export const votes = ({ rival }: MemberRun, nowMillis: number, { overMillis }: RunTiming): boolean =>
  rival === undefined || nowMillis - rival.votingMillis >= overMillis

/** Whether the same processes have the id as before. */
export const sameProcesses = (one: MemberRun, other: MemberRun): boolean =>
  one.run === other.run && one.rival?.run === other.rival?.run

/** The two processes, elder first, when two have had this id side by side. */
export const twoRuns = (
  known: MemberRun | undefined,
  { besideMillis }: RunTiming
): readonly [elder: string, younger: string] | undefined => {
  if (known?.rival === undefined) return undefined
  const { heardMillis, rival, run } = known
  const besideUntilMillis = Math.min(heardMillis, rival.heardMillis)
  return besideUntilMillis - rival.sinceMillis >= besideMillis ? [run, rival.run] : undefined
}

/** What to tell a process of another one with its id: the one that speaks instead, or the one beside it. */
export const rivalOf = (known: MemberRun | undefined, run: string, timing: RunTiming): string | undefined =>
  known === undefined || known.run === run ? twoRuns(known, timing)?.[1] : known.run

/**
 * In how many ms the process that speaks for the member is over, if it has sent nothing since `run` appeared. Undefined
 * if the two were heard side by side, or if there is a third.
 */
export const predecessorLeftMillis = (
  known: MemberRun | undefined,
  run: string,
  nowMillis: number,
  { overMillis }: RunTiming
): number | undefined =>
  known?.rival?.run === run && known.rival.previous === undefined && known.heardMillis < known.rival.sinceMillis
    ? Math.max(0, known.heardMillis + overMillis - nowMillis)
    : undefined

/** Whether two answers of `twoRuns` name the same processes. */
export const sameRuns = (one: ReturnType<typeof twoRuns>, other: ReturnType<typeof twoRuns>): boolean =>
  one?.[0] === other?.[0] && one?.[1] === other?.[1]

/**
 * Names a process so that names sort by its start: by its wall clock, which decides nothing else, then by chance
 * (`random` in [0, 1)).
 */
export const runName = (startedAtMillis: number, random: number): string =>
  `${digits(Math.max(0, startedAtMillis), 9)}${digits(random * 36 ** 8, 8)}`

const digits = (value: number, length: number): string => Math.floor(value).toString(36).padStart(length, "0")
