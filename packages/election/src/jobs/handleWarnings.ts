/** With `runOnce` of the handle, a job runs only if the leader has it too. These warnings show when it does not. */
import { Effect, FiberSet } from "effect"

import { isBefore, type Tick } from "./core/ticks.ts"
import type { JobRecord } from "./jobRecord.ts"
import { fieldsOf } from "./tickFields.ts"

/** What a handle reports. */
export interface HandleWatch {
  readonly ticked: (tick: Tick) => void
  /** This process has run the tick, or has warned that it is skipped. */
  readonly settled: (tick: Tick) => void
  /** Writes to the log of the handle. */
  readonly log: (line: Effect.Effect<void>) => void
}

/** The store and the name of an election. */
interface Place {
  readonly store: unknown
  readonly name: string
}

/** The handles of this process, each with the latest watched tick of its jobs. */
const handles = new Set<Place & { readonly jobs: ReadonlyMap<string, Tick>; hasWarned: boolean }>()

const readsPerPeriod = 4

/** Watches the ticks of one handle until the scope closes. */
export const makeHandleWatch = Effect.fnUntraced(function* ({ name, store }: Place, record: JobRecord) {
  const fork = yield* FiberSet.makeRuntime()
  const own = { store, name, jobs: new Map<string, Tick>(), hasWarned: false }
  yield* Effect.acquireRelease(
    Effect.sync(() => handles.add(own)),
    () => Effect.sync(() => handles.delete(own))
  )
  const unsettled = new Set<Tick>()

  /**
   * The record shows a tick only until the next one, so one read at the end of the period could not tell whether it has
   * run.
   */
  const warnIfUnrecorded = Effect.fnUntraced(function* (tick: Tick) {
    for (let read = 0; read < readsPerPeriod && unsettled.has(tick); read++) {
      yield* Effect.sleep(tick.periodMillis / readsPerPeriod)
      if (unsettled.has(tick) && (yield* record.isRecorded(tick))) unsettled.delete(tick)
    }
    if (unsettled.delete(tick)) yield* Effect.logWarning(unrecorded, fieldsOf(tick))
  })

  /** A handle whose jobs are all among the other's may just not have seen their ticks yet. */
  const warnOfRival = Effect.suspend(() => {
    const rival = [...handles].find(
      (other) => other.store === store && other.name === name && lacksOne(own, other) && lacksOne(other, own)
    )
    if (rival === undefined || (own.hasWarned && rival.hasWarned)) return Effect.void
    own.hasWarned = rival.hasWarned = true
    return Effect.logWarning(twoHandles, {
      name,
      jobs: [...own.jobs.keys()],
      otherJobs: [...rival.jobs.keys()]
    })
  })

  const watch: HandleWatch = {
    ticked: (tick) => {
      const last = own.jobs.get(tick.job)
      if (last !== undefined && !isBefore(last, tick)) return
      own.jobs.set(tick.job, tick)
      unsettled.add(tick)
      fork(Effect.andThen(last === undefined ? warnOfRival : Effect.void, warnIfUnrecorded(tick)))
    },
    settled: (tick) => void unsettled.delete(tick),
    log: (line) => void fork(line)
  }
  return watch
})

type WithJobs = { readonly jobs: ReadonlyMap<string, Tick> }

const lacksOne = (handle: WithJobs, other: WithJobs): boolean =>
  [...other.jobs.keys()].some((job) => !handle.jobs.has(job))

const remedy = "use openJobs of @coterie/election/jobs, whose jobs need no leader"

const unrecorded = `no process has recorded the job's tick within a period. The leader may lack this job or be handing over, or the store may be down; ${remedy}`

const twoHandles = `two handles in this process have one name and different jobs, and only the jobs of the one that leads will run; ${remedy}`
