/** One way in which a deployment grows, and what a run at one size measures. */
import type { Effect, Scope } from "effect"

/** What one phase of a run cost. */
export interface Phase {
  /** `start`, `rest`, `crash`, `stop`, or a name of the axis's own. */
  readonly name: string
  readonly seconds: number
  /** The processor time of all our processes. */
  readonly cpuMillis: number
  /** The resident memory of our largest process. */
  readonly memoryBytes: number
  /** The longest stall of an event loop, where the axis can measure it. */
  readonly stallMillis?: number
  /** How much the phase had to do, if the size does not determine that. Its growth is then based on this amount. */
  readonly work?: number
  readonly note?: string
  /** The axis's own targets that were missed. */
  readonly missed?: ReadonlyArray<string>
}

/** How an axis is to be run. */
export interface AxisRun {
  readonly size: number
  readonly restSeconds: number
}

/** An axis of the benchmark. Each of its runs has a process of its own. */
export interface Axis {
  /** What its sizes count. */
  readonly unit: string
  /** A usual size, ten times that, and the target. */
  readonly sizes: ReadonlyArray<number>
  /** What is real in its runs, and what is a model. */
  readonly runsOn: string
  readonly run: (run: AxisRun) => Effect.Effect<ReadonlyArray<Phase>, unknown, Scope.Scope>
}
