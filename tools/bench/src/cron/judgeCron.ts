/** Counts what became of the ticks of `bench -- cron`. Ticks are numbered by the periods since 1970. */

/** A line that a replica prints. `atMillis` is the true time, whatever the replica's clock says. */
export interface CronLine {
  readonly kind: "saw" | "began" | "ended" | "returned" | "warned"
  readonly job: string
  readonly tick: number
  readonly atMillis: number
}

/** A line, and the replica that printed it. */
export interface CronEvent extends CronLine {
  readonly replica: number
}

/** What a run of the benchmark saw. */
export interface CronHistory {
  readonly events: ReadonlyArray<CronEvent>
  /** When each replica that crashed was killed. */
  readonly crashes: ReadonlyMap<number, number>
  readonly periodMillis: number
  readonly leaseMillis: number
  /** The ticks that count. */
  readonly first: number
  readonly last: number
}

/** One tick of one job. */
export interface JudgedTick {
  readonly job: string
  readonly tick: number
  readonly runs: number
  readonly isWarnedOf: boolean
  /**
   * Whether a replica crashed during its call for this tick. If it had recorded the tick, the run counts as
   * interrupted, and no replica warns.
   */
  readonly wasCutShort: boolean
  /** Whether the job's previous run, or the lease of a crashed call, was in the way for the whole period. */
  readonly wasBlocked: boolean
  /** Whether it began while another run of the job was going. */
  readonly overlaps: boolean
  readonly delayMillis: number | undefined
  /** How late the last replica saw it. From half a period on, the guarantee does not hold. */
  readonly schedulerMillis: number
}

/** A waiting replica notices a released lease within this time. */
const noticeMillis = 1000

const spanOf = ({ atMillis, job, tick }: CronEvent, endMillis: number) => ({ job, tick, atMillis, endMillis })

/** Judges each tick that a replica saw. */
export const judgeCron = (history: CronHistory): ReadonlyArray<JudgedTick> => {
  const { crashes, events, first, last, leaseMillis, periodMillis } = history
  const later = (from: CronEvent, kind: CronLine["kind"]) =>
    events.find((to) => to.kind === kind && to.replica === from.replica && to.job === from.job && to.tick === from.tick)
      ?.atMillis
  const runs = events
    .filter(({ kind }) => kind === "began")
    .map((began) => spanOf(began, later(began, "ended") ?? crashes.get(began.replica) ?? Infinity))
  /** A call that a crash cut short may have held the lease. */
  const cutShort = events.flatMap((saw) => {
    const atMillis = crashes.get(saw.replica)
    return saw.kind !== "saw" || atMillis === undefined || later(saw, "returned") !== undefined
      ? []
      : spanOf(saw, atMillis + 1.1 * leaseMillis + 2 * periodMillis)
  })

  const counted = events.filter(({ tick }) => tick >= first && tick <= last)
  return [...Map.groupBy(counted, ({ job, tick }) => `${job} ${tick}`).values()].flatMap((own) => {
    const saw = own.find(({ kind }) => kind === "saw")
    if (saw === undefined) return []
    const { job, tick } = saw
    const began = own.filter(({ kind }) => kind === "began")
    const startMillis = began[0]?.atMillis
    const others = (spans: typeof runs) => spans.filter((span) => span.job === job && span.tick !== tick)
    const overMillis = (tick + 1) * periodMillis
    return {
      job,
      tick,
      runs: began.length,
      isWarnedOf: own.some(({ kind }) => kind === "warned"),
      wasCutShort: cutShort.some((span) => span.job === job && span.tick === tick),
      wasBlocked: others([...runs, ...cutShort]).some(
        ({ atMillis, endMillis }) => atMillis < overMillis && endMillis + noticeMillis > overMillis
      ),
      overlaps: others(runs).some(
        ({ atMillis, endMillis }) => startMillis !== undefined && atMillis < startMillis && startMillis < endMillis
      ),
      schedulerMillis: Math.max(
        ...own.flatMap(({ atMillis, kind }) => (kind === "saw" ? atMillis - tick * periodMillis : []))
      ),
      delayMillis: startMillis === undefined ? undefined : startMillis - tick * periodMillis
    }
  })
}
