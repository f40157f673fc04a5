/** The port to the signals that ask this process to stop. */
import { Context, type Effect, type Scope } from "effect"

/** Which signal it was. */
export type StopReason = "SIGTERM" | "SIGINT"

/** Signals that ask this process to stop. */
export class StopSignal extends Context.Service<
  StopSignal,
  {
    /**
     * From now on the first signal completes the effect that is returned, instead of interrupting the command; the
     * command then ends in its own time. A second signal, half a second or more later, ends the process at once.
     */
    readonly claim: Effect.Effect<Effect.Effect<StopReason>>
    /** From now on a second signal does nothing. For a command that limits the time of its own end. */
    readonly ignoreRepeats?: Effect.Effect<void>
    /**
     * Holds SIGINT, SIGTERM and SIGHUP back until the scope closes, however many come, and then stops the command.
     * `onSignal` runs at the first. For a short step that must not be cut off.
     */
    readonly defer?: (onSignal: () => void) => Effect.Effect<void, never, Scope.Scope>
    /** Ends the process with this exit code after that time, whatever it is still doing. */
    endWithin(millis: number, exitCode: number): Effect.Effect<void>
  }
>()("@coterie/node-agent/cli/StopSignal") {}
