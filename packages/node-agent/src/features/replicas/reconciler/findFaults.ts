/** Inspects one group's data, and finds the members that are damaged or may not lead. */
import type { MembersReading } from "@coterie/election"
import { whyPassedOver } from "@coterie/election/rules"
import type { GroupFacts } from "@coterie/rebalancer/replicas"
import { Effect } from "effect"

import { isCalled } from "../../../engines/core/answerStop.ts"
import { findGroup, type GroupInReading, memberCalled } from "../../../engines/core/mayLead.ts"
import { Failed } from "../../../hosting/replicaFailure.ts"
import type { InspectingNode } from "../health/Inspector.ts"

type Faults = Pick<GroupFacts, "damaged" | "mayNotLead"> & {
  /** By learner, the settings in which it differs from the voters. */
  readonly differing: ReadonlyMap<string, ReadonlyArray<string>>
  /** The reading in which they were found. */
  readonly found: GroupInReading | undefined
}

/**
 * Undefined for an engine without a diagnosis. A sentence if the inspection has failed, or has missed a trusted member
 * that responds.
 */
export const findFaults = Effect.fnUntraced(
  function* (
    { engine, inspector }: InspectingNode,
    { group, members }: MembersReading,
    distrusted: ReadonlyArray<string> = []
  ) {
    if (engine.session().inspect === undefined) return undefined
    const reading = inspector.withHealth(yield* inspector.inspect(group))
    const inspected = (name: string) => reading.members.find((one) => isCalled(one, name))
    const missed = members.find(
      ({ answers, name }) => answers && !distrusted.includes(name) && inspected(name)?.silence !== undefined
    )
    if (missed !== undefined) return yield* new Failed({ message: `${missed.name} did not respond` })
    const damageOf = (name: string) =>
      reading.findings.find((one) => one.impairs === "copy" && one.members.includes(inspected(name)?.name ?? name))
        ?.summary
    const { copies = [] } = reading.groups.find(({ name }) => name === group) ?? {}
    const replicaOf = (name: string) => copies.find(({ member }) => member === inspected(name)?.name)
    const each = (why: (name: string) => string | undefined) =>
      members.flatMap(({ name }) => [why(name) ?? []].flat().map((text) => ({ name, why: text })))
    const found = findGroup([{ name: engine.name, reading }], group)
    return {
      found,
      differing: new Map(members.map(({ name }) => [name, replicaOf(name)?.differsIn ?? []])),
      damaged: each(damageOf),
      mayNotLead: each((name) => found && whyPassedOver(reading, found.group, memberCalled(reading, name)))
    } satisfies Faults
  },
  Effect.catch(({ message: why }) => Effect.succeed(`the search for damage failed: ${why}`))
)
