/** What one seed of the trial saw. Times are in ms since the seed began. Members have the trial's names: n1, n2, ... */
import type { Finding, SilenceCause, Unchecked } from "@coterie/election"

/** One attempt of the client to write and read every part of the data. */
export interface Round {
  readonly from: number
  readonly to: number
  /** Absent if all of it worked. */
  readonly error?: string | undefined
}

/** One verdict of Coterie: of `coterie check`, or of an agent's `/v1/status`. */
export interface Look {
  readonly source: "check" | "status"
  /**
   * `sick` lasts from the faults until the first remedy, kill or repair. `repaired` lasts until the first kill after
   * the repair.
   */
  readonly phase: "healthy" | "sick" | "changing" | "repaired"
  readonly from: number
  readonly to: number
  readonly isOk: boolean
  readonly findings: ReadonlyArray<Finding>
  readonly unchecked?: ReadonlyArray<Unchecked> | undefined
  /** The problems as sentences, or why there was no report. */
  readonly said: string
}

/** `check` during the faults, at the address of a hurt member that runs. */
export interface LookAtHurt extends Look {
  readonly member: string
}

/**
 * What a fault did, and so what a right diagnosis says. With neither `causes` nor `words`, it only has to name the
 * members.
 */
export interface Harm {
  /** Each must be named. Empty for a fault of the whole cluster. */
  readonly members: ReadonlyArray<string>
  /** The causes of silence that are true. */
  readonly causes?: ReadonlyArray<SilenceCause>
  /** Alternatively, the source of a regular expression that the finding's code or summary matches. */
  readonly words?: string
  /** Further members that the fault affects: they may be named. */
  readonly affected?: ReadonlyArray<string>
  /** The client fails whichever members run, so it cannot show whether a stop was safe. */
  readonly refusesWrites?: boolean
}

/** A fault that was injected. */
export interface Injected extends Harm {
  readonly name: string
  /** Only the agents know the zones, so `check` can only say that it has not checked them. It still scores as a miss. */
  readonly needsAgents?: boolean
}

/** A finding's command, run as printed. */
export interface Remedy {
  readonly command: string
  /** How the command failed; absent if it ended with 0. */
  readonly error?: string | undefined
  readonly isFindingGone: boolean
  /** Whether the client worked afterwards. Absent unless every outage had a command. */
  readonly isServed?: boolean | undefined
}

/** An answer of `ok-to-stop` or `check --without`. The trial then killed the members. */
export interface Stop {
  readonly question: string
  readonly killed: ReadonlyArray<string>
  /** Absent if Coterie gave none. */
  readonly answer?: { readonly isOk: boolean; readonly members: ReadonlyArray<string> } | undefined
  readonly said: string
  /** Whether the client worked again without them. */
  readonly isServed: boolean
}

/** A whole seed. */
export interface History {
  readonly faults: ReadonlyArray<Injected>
  /** The members whose processes ran during the faults. */
  readonly running: ReadonlyArray<string>
  /** What the engine's own tools complained of during the faults, a line each. */
  readonly complaints: ReadonlyArray<string>
  readonly repairedAt: number
  readonly rounds: ReadonlyArray<Round>
  readonly looks: ReadonlyArray<Look>
  readonly looksAtHurt: ReadonlyArray<LookAtHurt>
  readonly remedies: ReadonlyArray<Remedy>
  readonly stops: ReadonlyArray<Stop>
}
