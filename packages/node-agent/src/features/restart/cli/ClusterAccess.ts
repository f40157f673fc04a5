/** What a restart needs from the outside. The agents provide it, or the engine alone. */
import type { Duration, Effect } from "effect"

import type { CliFailure } from "../../../cli/exit.ts"
import type { HandOverFailed, Move } from "../../../engines/HandOver.ts"
import type { RestartRequest, Turn, View } from "../core/RestartRequest.ts"
import type { RestartProgress } from "../responses.ts"
import type { NotYet } from "./waiting.ts"

/** Reads the engine and moves its leaders. Only agents have the optional parts. */
export interface ClusterAccess<R> {
  /** `thorough` reads data and certificates too. */
  readonly read: (reading: "fresh" | "thorough") => Effect.Effect<View, CliFailure, R>
  /** Changes nothing. Returns what it could not check. */
  readonly checkHandOver: (move: Move) => Effect.Effect<ReadonlyArray<string>, CliFailure | HandOverFailed, R>
  /** Returns who leads afterwards. */
  readonly handOver: (move: Move) => Effect.Effect<string, CliFailure | HandOverFailed, R>
  /** How the operator goes on after the restart has stopped. */
  readonly howToGoOn: (request: RestartRequest, view: View) => string
  /** Stores the progress, and returns when the agents that it names are drained. */
  readonly save?: (progress: RestartProgress, limit: Duration.Duration) => Effect.Effect<void, CliFailure, R>
  /** The last word before the command. */
  readonly confirm?: (turn: Turn, request: RestartRequest, view: View) => Effect.Effect<void, CliFailure | NotYet, R>
}
