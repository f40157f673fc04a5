/** Commands about where leaders sit: why, how far, and what if. */
import { Effect, Option } from "effect"

import { ask } from "../../../cli/client/askAgent.ts"
import { CliFailure, exitCode, usageError } from "../../../cli/exit.ts"
import { note, noteMissing, printReport } from "../../../cli/print/output.ts"
import { PrimariesApi } from "../../groups/api.ts"
import { PrimariesReport } from "../../groups/responses.ts"
import { LocalityGroup } from "../api.ts"
import { ExplainGroupReport, LocalityPlanReport, RttReport } from "../responses.ts"
import { describeGroupExplanation, describePlan } from "./describeLocality.ts"
import { describeLinks, describeMatrix, matrixPlacesMax, placeCalled, zoneMeans } from "./describeRtt.ts"

/** `coterie why group`. A name that is no consensus group may be a shard's. */
export const whyGroup = (group: string) =>
  Effect.catchIf(
    whyLeader(group),
    ({ code }) => code === exitCode.internal,
    (failure) => whyPrimary(group, failure)
  )

const whyLeader = Effect.fnUntraced(function* (group: string) {
  const report = yield* ask(LocalityGroup, (agent) => agent.locality.explainGroup({ query: { group } }))
  yield* printReport(ExplainGroupReport, report, (paint) => describeGroupExplanation(report, paint))
})

/** What to show of the round trips: one link, the whole matrix, or a line for each link. */
export interface RttSelection {
  readonly from: Option.Option<string>
  readonly to: Option.Option<string>
  readonly matrix: boolean
}

export const showRtt = Effect.fnUntraced(function* ({ from, matrix, to }: RttSelection) {
  const report = yield* ask(LocalityGroup, (agent) => agent.locality.rtt())
  if (Option.isSome(from)) {
    if (Option.isNone(to) || matrix) {
      return yield* usageError("expected two places, or --matrix")
    }
    const [one, other] = yield* Effect.forEach([from.value, to.value], (name) => findPlace(report, name))
    const links = report.links.filter(
      (link) => (link.from === one && link.to === other) || (link.from === other && link.to === one)
    )
    yield* printReport(RttReport, { ...report, links }, (paint) => describeLinks({ ...report, links }, paint))
    if (links.length === 0) yield* note("this link has not been measured yet; try again in a minute")
    return
  }
  const isTooLarge = report.places.length > matrixPlacesMax
  const shown = isTooLarge ? zoneMeans(report) : report
  yield* printReport(RttReport, report, (paint) =>
    matrix && shown !== undefined ? describeMatrix(shown, paint) : describeLinks(report, paint)
  )
  if (report.links.length === 0) yield* note("nothing has been measured yet; try again in a few seconds")
  else if (matrix && isTooLarge)
    yield* note(
      `a matrix has at most ${matrixPlacesMax} places; these are ${shown === undefined ? "the links" : "the means of the links between zones"}`
    )
})

const findPlace = (report: RttReport, name: string) => {
  const place = placeCalled(report, name)
  if (place !== undefined) return Effect.succeed(place)
  const known = report.places.flatMap(({ place, replicas }) => [place, ...replicas]).slice(0, 20)
  return new CliFailure({
    code: exitCode.internal,
    detail: `"${name}" is not a measured replica or address; known: ${known.join(", ") || "none"}`
  })
}

export const showPlan = Effect.fnUntraced(function* (assumptions: ReadonlyArray<string>) {
  const report = yield* ask(LocalityGroup, (agent) => agent.locality.plan({ query: { if: assumptions } }))
  yield* printReport(LocalityPlanReport, report, (paint) => describePlan(report, paint))
  yield* noteMissing(report)
  if (report.groups.length === 0)
    yield* note(
      "no plan: no reachable agent has measurements for a group that it leads now, or the policy is nearestPeer, which cannot plan"
    )
})

/** Says why the shard's primary is where it is. Fails with `otherwise` where the agents know no primaries. */
const whyPrimary = Effect.fnUntraced(function* (group: string, otherwise: CliFailure) {
  const report = yield* ask(PrimariesApi, (agent) => agent.state.primaries({ query: { group } })).pipe(
    // The agent refuses if it places no primaries, or does not know the group.
    Effect.mapError((failure) => (failure.code === exitCode.refused ? otherwise : failure))
  )
  if (report.groups.length === 0) return yield* otherwise
  yield* printReport(PrimariesReport, report, () => report.groups.flatMap(({ sentences }) => sentences))
})
