/** What the rules of every engine know: the reading, and what follows from it. */
import type { EngineMember, EngineReading, Finding, ReplicaGroup } from "@coterie/election"

import { type FailureDomain, isPartialView } from "./survival.ts"

/** An engine's way to make these groups survive the loss of the domain; undefined if it knows none. */
export type Rearrange = (
  reading: EngineReading,
  groups: ReadonlyArray<ReplicaGroup>,
  domain: FailureDomain
) => Pick<Finding, "command" | "remedy"> | undefined

/** What the remedies may know beside the reading. */
export interface RemedyOptions {
  readonly rearrange?: Rearrange | undefined
  /** What to do about a member that is gone for good, where the engine names no command. */
  readonly ifGone?: ((member: string) => string | undefined) | undefined
  /** The members are replicas of a platform: hosts start them, and `coterie group` recovers them. */
  readonly isHosted?: boolean | undefined
  /** On a platform, the nodes whose agents are alive, and start their replicas themselves. */
  readonly living?: ReadonlyArray<string> | undefined
  /** The nodes that are being decommissioned, or have been, by the names that operators gave. */
  readonly retired?: ReadonlyArray<string> | undefined
}

/** The facts of the shared rules. */
export interface SharedFacts extends RemedyOptions {
  readonly reading: EngineReading
  /** The groups that can be judged: none while all that is known comes from a minority. */
  readonly groups: ReadonlyArray<ReplicaGroup>
  /** The members that give no answer, unless the fault is on the way from here. */
  readonly unreachable: ReadonlySet<string>
  /** The members that have no connection to some other member. */
  readonly unlinked: ReadonlySet<string>
  /**
   * The members of the outages that only the engine can see, such as a leader that cannot commit; undefined if there is
   * none.
   */
  readonly failing: ReadonlySet<string> | undefined
}

/** Works out the facts once for all rules. A `muted` finding does not keep the groups from being judged. */
export const sharedFacts = (
  reading: EngineReading,
  options: RemedyOptions = {},
  muted: ReadonlyArray<string> = []
): SharedFacts => {
  const { findings, groups, members } = reading
  const outages = findings.filter(({ level }) => level === "outage")
  const shown = findings.filter(({ code }) => !muted.includes(code))
  return {
    ...options,
    reading,
    groups: isPartialView({ ...reading, findings: shown }) ? [] : groups,
    unreachable: unreachableAmong(members),
    unlinked: new Set(
      findings.flatMap((one) =>
        one.impairs === "link" && one.level !== "note" && one.members.length === 1 ? one.members : []
      )
    ),
    failing: outages.length === 0 ? undefined : new Set(outages.flatMap((outage) => outage.members))
  }
}

/** The members that give no answer, unless the fault is on the way from here. */
export const unreachableAmong = (members: ReadonlyArray<EngineMember>): ReadonlySet<string> =>
  new Set(
    members.flatMap(({ isOutOfReach, name, silence }) => (silence === undefined || isOutOfReach === true ? [] : name))
  )
