/**
 * Unknown means no: a step is refused while a fact on which it depends is unread. The drivers mark these facts, in
 * `Unchecked.blocks`.
 */
import type { EngineReading, ReplicaGroup, Unchecked } from "@coterie/election"

/** The kinds of step that a command would take, each with the members that it concerns. */
type Steps = NonNullable<Unchecked["blocks"]>

const kinds = ["stop", "failover", "handover"] as const

/** The unread facts on which the steps depend. */
export const factsBlocking = (
  { unchecked }: Pick<EngineReading, "unchecked">,
  steps: Steps
): ReadonlyArray<Unchecked> =>
  unchecked.filter(({ blocks = {} }) =>
    kinds.some((kind) => (blocks[kind] ?? []).some((name) => (steps[kind] ?? []).includes(name)))
  )

/** Why the steps are refused, one sentence for each unread fact. */
export const unreadFacts = (reading: Pick<EngineReading, "unchecked">, steps: Steps): ReadonlyArray<string> =>
  factsBlocking(reading, steps).map(
    ({ needs, what }) => `could not check ${what}; that needs ${needs}; --accept-unchecked skips this check`
  )

/** The steps in the stop of these members. A member that is down already has nothing to lose. */
export const stopOf = ({ groups, members }: EngineReading, names: ReadonlyArray<string>): Steps => {
  const stop = members
    .filter(({ name, silence }) => names.includes(name) && silence === undefined)
    .map(({ name }) => name)
  return { stop, failover: stop.filter((name) => groups.some(({ leader }) => leader === name)) }
}

/** The step that hands the group to this member. */
export const handoverOf = ({ leader }: ReplicaGroup, to: string): Steps => ({
  handover: leader === undefined ? [to] : [leader, to]
})

/** The reading under `--accept-unchecked`: it lists the same unread facts, but they block nothing. */
export const waiveUnread = (reading: EngineReading): EngineReading => ({
  ...reading,
  unchecked: reading.unchecked.map((fact) => ({ ...fact, blocks: undefined }))
})
