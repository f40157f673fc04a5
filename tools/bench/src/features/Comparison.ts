/** What a feature gives the benchmark: a task, Coterie's ways to do it, and something to compare them with. */
import type { Effect, Scope } from "effect"

/** In each round, Coterie and its peer get the same input. */
export interface Input {
  readonly seed: number
  readonly size: number
}

/** Does the task once, and returns its cost in µs. Fails if the result is wrong. */
export type Sample = (input: Input) => Effect.Effect<number, unknown, Scope.Scope>

export interface Comparison {
  /** What a sample measures. `N` stands for the size. */
  readonly task: string
  /** The usual size. Undefined if the task has no input that can grow. */
  readonly size?: number
  /** By the interface that a user calls. */
  readonly ours: Readonly<Record<string, Sample>>
  /** A peer, or a baseline. */
  readonly peer: { readonly name: string; readonly sample: Sample }
}

/** Starts what a feature's comparisons need, and returns them by name. */
export type Feature = Effect.Effect<Readonly<Record<string, Comparison>>, unknown, Scope.Scope>

/** The sizes at which a comparison runs. */
export const sizesOf = (size: number | undefined): ReadonlyArray<number> =>
  size === undefined ? [1] : [size, 10 * size]
