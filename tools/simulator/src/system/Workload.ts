/** What the harness needs to know of a kind of program. */
import type { Violation } from "./promises/Violation.ts"
import type { Host } from "./world/Host.ts"
import type { Process } from "./world/Process.ts"
import type { World } from "./world/World.ts"

/** What every module of `entries/` exports. */
export interface Entry {
  readonly liveFibers: () => number
}

/** A program that uses the product as a user does, and what is promised to it. */
export interface Workload<Api extends Entry> {
  /** The module in `entries/` that each process loads. `Api` is its type. */
  readonly entry: URL
  /**
   * Draws the settings of one run from `world.random`, and adds its machines. `load` is for processes that the workload
   * starts itself.
   */
  readonly setUp: (world: World, load: (process: Process) => Api) => Scenario<Api>
}

/** One run of a workload. */
export interface Scenario<Api> {
  /** Each runs one process at a time. A process that ends is started again. */
  readonly hosts: ReadonlyArray<Host>
  /** The command line of each process. */
  readonly args?: ReadonlyArray<string>
  /** The scale of the faults. */
  readonly leaseMillis: number
  /** The name of the election, if its lease is in the store. An orderly stop must leave that lease free. */
  readonly leaseName: string | undefined
  /** Whether this process must leave its lease to expire instead. */
  readonly mustKeepLease?: (process: string) => boolean
  /** How long a process may take to end after SIGTERM. */
  readonly stopMillis: number
  /** How long after the last fault `missing` may still name something. */
  readonly recoveryMillis: number
  /** The program. It ends after SIGTERM, and may end earlier. It must wait through `process.sleep` only. */
  readonly main: (process: Process, api: Api) => Promise<unknown>
  /** The process that faults prefer. */
  readonly leader: () => Process | undefined
  /** Liveness: what has not happened since this true time, although it should; undefined when all is well. */
  readonly missing: (sinceMillis: number) => string | undefined
  /** Last checks, once nothing is missing. */
  readonly whenRecovered?: () => Promise<unknown>
  /** Safety: judges the run when it is over. */
  readonly violations: () => ReadonlyArray<Violation>
}
