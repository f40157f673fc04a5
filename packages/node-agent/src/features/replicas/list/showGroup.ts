/** One group's record, and how far it is from whole. */
import { Effect } from "effect"

import type { Term } from "../coordinator/coordinate.ts"
import { lookAt } from "../coordinator/takeStep.ts"
import { isBeingFounded } from "../core/followListing.ts"
import { foundingProblem } from "../core/listRules.ts"
import { groupState, noTarget, obstacleOf } from "../core/overview.ts"
import { workingVoters } from "../core/picture.ts"
import type { GroupRecord } from "../responses.ts"
import { noSuchGroup } from "./changeGroup.ts"

/** Looks at the latest reports, because the last round may be older than the request that has created the group. */
export const showGroup = Effect.fnUntraced(function* (group: string, term: Term) {
  const { picture, sources } = yield* lookAt(group, term.tools)
  const { entry, identity, replicas, track, voters, wanted } = picture
  if (wanted === undefined) return yield* noSuchGroup(group)
  const [working, isBuilding] = [workingVoters(picture), isBeingFounded(group, sources)]
  // Clients get an address only once its node has the record.
  const isServed = (name: string) =>
    entry === undefined ||
    (identity?.voters.includes(name) === true &&
      replicas.some(
        (one) =>
          one.name === name && one.record?.identity?.epoch === identity.epoch && (one.record.wanted ?? 0) > 0
      ))
  const isWhole =
    entry?.founding === undefined &&
    !isBuilding &&
    groupState(picture) !== "unavailable" &&
    working === wanted &&
    voters.length === wanted &&
    voters.every(({ name }) => isServed(name))
  const stalled = foundingProblem(picture, { ...term, picture: { ...term.picture, ...sources } })
  const problem =
    stalled ??
    (term.plan.stranded.has(group) ? noTarget : undefined) ??
    (isBuilding || (entry?.founding !== undefined && working === 0) ? undefined : obstacleOf(picture))
  const step = isBuilding || working === 0 ? "starting its first replica" : track?.summary
  return {
    group,
    id: entry?.id ?? identity?.id,
    state: entry?.founding === undefined ? "ready" : "founding",
    replicas: wanted,
    profile: entry?.profile,
    voters: working,
    isWhole,
    step: isWhole || (working === 0 && !isBuilding && entry?.founding === undefined) ? undefined : step,
    problem,
    hasStalled: stalled !== undefined
  } satisfies GroupRecord
})
