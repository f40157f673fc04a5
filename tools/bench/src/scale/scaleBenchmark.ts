/** Measures how the cost grows with the size of a deployment. */
import { markdownTable, whole } from "@coterie/tools-trials/harness/table"
import { Effect } from "effect"

import type { BenchmarkReport } from "../harness/BenchmarkReport.ts"
import { forkProgram } from "../harness/forkProgram.ts"
import { axes, axisOf } from "./axes.ts"
import type { Axis, AxisRun, Phase } from "./Axis.ts"
import { missedTargets, type ScaleRow, withGrowth } from "./growth.ts"

interface ScaleOptions {
  /** The axes to run; none for all. */
  readonly names: ReadonlyArray<string>
  /** The only size to run; undefined for the sizes of each axis. */
  readonly size: number | undefined
  readonly restSeconds: number
}

/** Runs each axis at each of its sizes, one after the other. */
export const scaleBenchmark = async (
  { names, restSeconds, size: onlySize }: ScaleOptions,
  say: (line: string) => void
): Promise<BenchmarkReport> => {
  const chosen = (names.length > 0 ? names : Object.keys(axes)).map((name) => ({ name, axis: axisOf(name) }))
  const measureAxis = Effect.fnUntraced(function* ({ axis, name }: (typeof chosen)[number]) {
    const runs = yield* Effect.forEach(onlySize === undefined ? axis.sizes : [onlySize], (size) => {
      say(`${name}: ${whole(size)} ${axis.unit}`)
      return Effect.map(measure(name, { size, restSeconds }), (phases) => ({ size, phases }))
    })
    return { name, axis, rows: withGrowth(runs) }
  })
  const results = await Effect.runPromise(Effect.forEach(chosen, measureAxis))
  return {
    tables: results.map(({ axis, name, rows }) => `${name}: ${axis.runsOn}\n\n${tableOf(axis, rows)}`),
    data: Object.fromEntries(results.map(({ name, rows }) => [name, rows])),
    broken: results.flatMap(({ name, rows }) =>
      rows.flatMap((row) => missedTargets(row).map((miss) => `${name}, ${row.name} at ${whole(row.size)}: ${miss}`))
    )
  }
}

const measure = (name: string, run: AxisRun): Effect.Effect<ReadonlyArray<Phase>> =>
  forkProgram<AxisRun>(new URL("axisProcess.ts", import.meta.url), { name }).pipe(
    Effect.flatMap(({ ask }) => ask<ReadonlyArray<Phase>>(run)),
    Effect.scoped
  )

const tableOf = ({ unit }: Axis, rows: ReadonlyArray<ScaleRow>): string =>
  markdownTable(
    [unit, "phase", "took", "CPU", "growth", "memory", "longest stall", "note"],
    rows.map(({ cpuMillis, growth, memoryBytes, name, note = "", seconds, size, stallMillis }) => [
      whole(size),
      name,
      `${seconds.toFixed(1)} s`,
      `${cpuMillis < 10 ? cpuMillis.toFixed(1) : whole(cpuMillis)} ms`,
      growth === undefined ? "" : `${growth.toFixed(1)} x`,
      `${whole(memoryBytes / 1e6)} MB`,
      stallMillis === undefined ? "" : `${whole(stallMillis)} ms`,
      note
    ])
  )
