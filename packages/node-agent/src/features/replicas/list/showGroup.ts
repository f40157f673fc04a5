/** Builds the API's record of one group, which says what the group still lacks. */
import { Effect } from "effect"

import { lookAt } from "../coordinator/takeStep.ts"
import type { Term } from "../coordinator/Term.ts"
import { isBeingFounded } from "../core/followListing.ts"
import { foundingProblem } from "../core/listRules.ts"
import { groupState, noTarget, obstacleOf } from "../core/overview.ts"
import { type GroupPicture, workingVoters } from "../core/picture.ts"
import type { GroupRecord } from "../responses.ts"
import { noSuchGroup } from "./changeGroup.ts"

/** Looks at the latest reports, because the last round may be older than the request that has created the group. */
export const showGroup = Effect.fnUntraced(function* (group: string, term: Term) {
  const { picture, sources } = yield* lookAt(group, term.tools)
  const { entry, identity, wanted } = picture
  if (wanted === undefined) return yield* noSuchGroup(group)
  const isBuilding = isBeingFounded(group, sources)
  const isWhole = !isBuilding && hasAllVoters(picture)
  const { obstacle, step } = progressOf(picture, isBuilding)
  const stalled = foundingProblem(picture, { ...term, picture: { ...term.picture, ...sources } })
  return {
    group,
    id: entry?.id ?? identity?.id,
    state: entry?.founding === undefined ? "ready" : "founding",
    replicas: wanted,
    profile: entry?.profile,
    voters: workingVoters(picture),
    isWhole,
    step: isWhole ? undefined : step,
    problem: stalled ?? (term.plan.stranded.has(group) ? whyStranded(term) : obstacle),
    hasStalled: stalled !== undefined
  } satisfies GroupRecord
})

/** Quotes one failing node as a hint: a wrong profile or certificate fails in the same way on all of them. */
const whyStranded = ({ picture }: Term): string => {
  const failing = [...picture.nodes.values()].find(({ problem }) => problem !== undefined)
  return failing === undefined ? noTarget : `${noTarget}; on ${failing.id}, ${failing.problem}`
}

const progressOf = (
  picture: GroupPicture,
  isBuilding: boolean
): { step?: string | undefined; obstacle?: string | undefined } => {
  const hasVoters = workingVoters(picture) > 0
  if (isBuilding || (!hasVoters && picture.entry?.founding !== undefined))
    return { step: "starting its first replica" }
  return { step: hasVoters ? picture.track?.summary : undefined, obstacle: obstacleOf(picture) }
}

const hasAllVoters = (picture: GroupPicture): boolean =>
  picture.entry?.founding === undefined &&
  groupState(picture) !== "unavailable" &&
  workingVoters(picture) === picture.wanted &&
  picture.voters.length === picture.wanted &&
  picture.voters.every(({ name }) => isServed(name, picture))

/** Clients get an address only once its node has the record. */
const isServed = (voter: string, { entry, identity, replicas }: GroupPicture): boolean =>
  entry === undefined ||
  (identity?.voters.includes(voter) === true &&
    replicas.some(
      ({ name, record }) =>
        name === voter && record?.identity?.epoch === identity.epoch && record.wanted !== undefined
    ))
