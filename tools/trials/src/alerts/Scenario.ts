/** What the trial needs of a cluster. */
import { Effect, type Scope } from "effect"

import type { Agent } from "../harness/Agent.ts"
import { waitUntil } from "../harness/waiting.ts"

/** Something that goes wrong, and the alerts that must fire for it. */
export interface Fault {
  readonly name: string
  readonly alerts: ReadonlyArray<string>
  /** Critical alerts that may fire as well; any other one is a false alarm. */
  readonly mayFire?: ReadonlyArray<string>
  /** Whether CI runs it: it needs no event to fall within a window of time. */
  readonly isQuick?: boolean
  /** Causes the fault; it is mended when the scope closes. */
  readonly cause: Effect.Effect<unknown, never, Scope.Scope>
}

/** A running, healthy cluster. */
export interface Cluster {
  /** What Prometheus scrapes, each as `host:port`. */
  readonly targets: ReadonlyArray<string>
  /** Restarts every node as the manual says, and gives the promises that this broke. */
  readonly rollingRestart: Effect.Effect<ReadonlyArray<string>>
  readonly faults: ReadonlyArray<Fault>
}

/** Does the first now, and the second when the scope closes. */
export const during = <E>(begin: Effect.Effect<unknown>, end: Effect.Effect<unknown, E>) =>
  Effect.acquireRelease(begin, () => Effect.orDie(end))

/** Waits as the manual says before the next node is restarted. */
export const awaitRecovery = (agent: Agent): Effect.Effect<void> =>
  Effect.andThen(
    Effect.sleep("7 seconds"),
    waitUntil(`the status of ${agent.id} is ok`, async () => {
      const { status } = JSON.parse((await agent.ask("/v1/status")).body) as { status: string }
      return status === "ok"
    })
  )

/** Tells the person who runs the trial how far it is. */
export const say = (line: string): Effect.Effect<void> => Effect.sync(() => console.error(line))
