/**
 * The port that measures round trips from this node to the replicas of a group.
 *
 * Each call takes one sample, and never averages. For a stable value, take the minimum of several.
 */
import { Context, Duration, Effect, Layer, Schema } from "effect"

/** A replica to measure. */
export interface ProbeTarget {
  readonly group: string
  /** The replica's id as its engine knows it. */
  readonly id: string
  /** host:port as the engine reports it. If it is empty, the id is used as the address. */
  readonly address: string
}

/** The sample could not be taken. */
export class ProbeFailed extends Schema.TaggedError<ProbeFailed>()("ProbeFailed", {
  id: Schema.String,
  address: Schema.String,
  /**
   * `timeout`: no response. `refused`: the peer refused. `unreachable`: there is no route. `invalidAddress`: the
   * address is not host:port. `engine`: the engine could not probe. `busy`: this process was too busy to measure.
   */
  kind: Schema.Literals(["timeout", "refused", "unreachable", "invalidAddress", "engine", "busy"]),
  detail: Schema.String
}) {
  override get message(): string {
    return `no round trip to ${this.id} at ${this.address}: ${this.detail}`
  }
}

/** Measures the round trip from this node to another. Each call takes one sample. */
export class RttProbe extends Context.Service<
  RttProbe,
  {
    /**
     * Measures one round trip. Fails with `ProbeFailed` when the replica does not answer, always within the layer's own
     * deadline.
     */
    measure(target: ProbeTarget): Effect.Effect<Duration.Duration, ProbeFailed>
  }
>()("@coterie/locality/RttProbe") {
  /**
   * Reads round trips in ms from a matrix, by source and target, and takes no time. A link that is given in one
   * direction counts for both. A missing link fails as `refused`, and `Infinity` fails immediately as `timeout`.
   */
  static readonly layerMemory = (
    self: string,
    matrix: Readonly<Record<string, Readonly<Record<string, number>>>>
  ): Layer.Layer<RttProbe> =>
    Layer.succeed(RttProbe, {
      measure: ({ id, address }) =>
        Effect.suspend(() => {
          const millis = matrix[self]?.[id] ?? matrix[id]?.[self]
          if (millis !== undefined && Number.isFinite(millis)) return Effect.succeed(Duration.millis(millis))
          const kind = millis === undefined ? "refused" : "timeout"
          return Effect.fail(
            new ProbeFailed({ id, address, kind, detail: `the matrix has no round trip from ${self}` })
          )
        })
    })
}
