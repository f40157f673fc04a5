/** A scenario of the comparison: a cluster, what is done to it, and the figures that come of it with their targets. */
import type { Cluster, ClusterOptions } from "./Cluster.ts"

/** One number that a run yields. */
export interface Figure {
  readonly key: string
  readonly what: string
  /** `s`, `%` and the like; empty for a count. */
  readonly unit: string
  /** Digits after the point: what is shown is what is judged. */
  readonly digits: number
  /**
   * The bound for the median over the rounds of ours; without one the figure only informs. Times and costs depend on
   * the machine, so they are bounded by memberlist's median in the same run. `max` is for counts, and for limits that
   * the profile sets.
   */
  readonly target?: { readonly max: number } | { readonly timesPeer: number }
}

/** Figures of one run by key; infinite for what did not happen in the time that it was given. */
export type Figures = Readonly<Record<string, number>>

/** One scenario, equal for both systems. */
export interface Scenario {
  readonly name: string
  readonly what: string
  readonly nodes: number
  /** Rounds when the command does not say. */
  readonly rounds: number
  readonly cluster: Pick<ClusterOptions, "apart" | "sealed" | "paceMillis">
  /** Profile of each; undefined for a system that has no such thing. */
  readonly profiles: {
    readonly ours: ClusterOptions["profile"]
    readonly memberlist: ClusterOptions["profile"] | undefined
  }
  /** Whether the nodes must all see each other before it begins. */
  readonly fromConverged: boolean
  readonly figures: ReadonlyArray<Figure>
  readonly measure: (cluster: Cluster) => Promise<Figures>
}
