/** A member of a simulated SWIM cluster. */
import type { SwimState } from "@coterie/membership/-/src/swim/core/swimState.ts"

import type { Random } from "../Random.ts"

/** A place for a member: what stays when its process restarts. */
export interface Member {
  readonly index: number
  readonly id: string
  /** Drives the core: uniform in [0, 1). */
  readonly draw: () => number
  /** Drives the links that it sends on. */
  readonly linkRandom: Random
  address: string
  /** The generation that is kept on its disk. */
  generation: number
  /** Undefined while no process runs. */
  state: SwimState | undefined
  /** Rises with each start and crash: what was scheduled for an earlier life is dropped. */
  life: number
  /** The process stands still until then: no timers, what arrives waits. */
  pausedUntil: number
  /** Nothing gets in or out until then, while timers run. */
  blockedUntil: number
  /** Something was done to this process that others may take for its death. */
  impaired: boolean
  wakeAt: number
  readonly waiting: Array<() => void>
}
