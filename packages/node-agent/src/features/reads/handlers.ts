/**
 * Serves `/replica` and `/near`, also to OPTIONS, which some load balancers send. The status code is the answer; the
 * body says why.
 */
import { fewOf } from "@coterie/election/rules"
import { Duration, Effect, Option, Schema } from "effect"
import { HttpServerRequest, HttpServerResponse } from "effect/http"

import { NotThere } from "../../api/problems.ts"
import { serve, servePlain } from "../../api/Routes.ts"
import { durationBetween } from "../../config/configValues.ts"
import { proseMillis } from "../../core/shortDuration.ts"
import { Health } from "../../Health.ts"
import { type NearProbeReport, ProbeInvalid, ReadsGroup, type ReplicaProbeReport } from "./api.ts"
import type { TrackedGroup, TrackedGroups } from "./trackGroups.ts"

/** How long `/replica` waits for the replica to show that it still runs. */
const refreshTimeout = Duration.millis(500)

export const serveProbes = Effect.fnUntraced(function* (node: string, tracked: TrackedGroups) {
  const health = yield* Health
  const draining = Effect.map(health.drainState, ({ _tag }) => (_tag === "Serving" ? undefined : `${node} is draining`))

  const replica = Effect.gen(function* () {
    const { found, limitMillis } = yield* readQuestion(tracked, "max_staleness", "2s")
    const { ageMillis, problem } = yield* judgeReplica(found, limitMillis)
    const detail = (yield* draining) ?? problem
    const stalenessMs = Number.isFinite(ageMillis) ? Math.ceil(ageMillis) : undefined
    const report = { node, group: found.group, ok: detail === undefined, stalenessMs, detail }
    return answer({ schema: "replica/v1", ...report }, "x-staleness-ms", stalenessMs)
  })
  const near = Effect.gen(function* () {
    const { found, limitMillis } = yield* readQuestion(tracked, "rtt", "20ms")
    const distance = yield* found.leaderDistance
    const { leader, rttMillis } = distance
    const problem =
      distance.leader === undefined
        ? distance.problem
        : distance.rttMillis > limitMillis
          ? `the leader is ${proseMillis(distance.rttMillis)} away`
          : undefined
    const detail = (yield* draining) ?? problem
    const rttMs = rttMillis === undefined ? undefined : Math.round(rttMillis * 1000) / 1000
    const report = { node, group: found.group, ok: detail === undefined, leader, rttMs, detail }
    return answer({ schema: "near/v1", ...report }, "x-rtt-ms", rttMs)
  })
  yield* serve(ReadsGroup, { replica: () => replica, near: () => near })
  yield* servePlain("OPTIONS", "/replica", replica)
  yield* servePlain("OPTIONS", "/near", near)
})

/** Asks the replica first: one that has just died or restarted must not pass on its old age. */
const judgeReplica = Effect.fnUntraced(function* ({ group, isRoutable, replica }: TrackedGroup, limitMillis: number) {
  if (!isRoutable) {
    return yield* new NotThere({
      detail: `the engine of ${group} sends a read to any replica, so no probe can bound its age; coterie engine shows the ages`
    })
  }
  const answers = Option.getOrElse(yield* Effect.timeoutOption(replica.refresh, refreshTimeout), () => false)
  const ageMillis = replica.ageMillis()
  if (answers && ageMillis <= limitMillis) return { ageMillis, problem: undefined }
  const state = !answers
    ? "does not answer"
    : Number.isFinite(ageMillis)
      ? `may be ${proseMillis(ageMillis)} behind`
      : "has not caught up yet"
  const cause = replica.problem()?.reason.message
  return { ageMillis, problem: `the replica ${state}${cause === undefined ? "" : `; ${cause}`}` }
})

const decodeLimit = Schema.decodeUnknownOption(durationBetween("0.001ms", "1d"))

/** Reads the limit and the group. An unknown parameter is refused: a load balancer must not believe that it is checked. */
const readQuestion = Effect.fnUntraced(function* (tracked: TrackedGroups, name: string, example: string) {
  const { [name]: text, group, ...others } = yield* HttpServerRequest.ParsedSearchParams
  const [unknown] = Object.keys(others)
  if (unknown !== undefined) {
    const detail = `${JSON.stringify(unknown.slice(0, 60))} is not a parameter; the parameters are ${name} and group`
    return yield* new ProbeInvalid({ detail })
  }
  const limit = decodeLimit(text)
  if (Option.isNone(limit)) {
    return yield* new ProbeInvalid({
      detail: `${name} must be a duration above 0 and up to 1d, such as ${name}=${example}`
    })
  }
  return { limitMillis: Duration.toMillis(limit.value), found: yield* findGroup(tracked, group?.toString()) }
})

const findGroup = (
  { groups, obstacle }: TrackedGroups,
  name: string | undefined
): Effect.Effect<TrackedGroup, NotThere | ProbeInvalid> => {
  const names = [...groups.keys()]
  if (name === undefined && names.length > 1) {
    return Effect.fail(new ProbeInvalid({ detail: `this agent tracks ${fewOf(names)}; choose one with group=` }))
  }
  const found = groups.get(name ?? names[0] ?? "")
  if (found !== undefined) return Effect.succeed(found)
  const known = names.length === 0 ? "no group yet" : `only ${fewOf(names)}`
  return Effect.fail(
    new NotThere({ detail: obstacle ?? `this agent tracks ${known}; see reads.groups and coterie groups` })
  )
}

const answer = (
  report: typeof NearProbeReport.Type | typeof ReplicaProbeReport.Type,
  header: string,
  value: number | undefined
) =>
  HttpServerResponse.jsonUnsafe(report, {
    status: report.ok ? 200 : 503,
    headers: { "cache-control": "no-store", ...(value === undefined ? {} : { [header]: String(value) }) }
  })
