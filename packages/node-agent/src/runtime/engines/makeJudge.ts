/**
 * Diagnoses readings, and counts how long each finding has lasted. On a platform, only the agents beside a group watch
 * it all the time, so they tell the others those ages.
 */
import type { Finding } from "@coterie/election"
import { findingKey, shellLine } from "@coterie/election/rules"
import { type Member, Membership, monotonicMillis, PeerCall } from "@coterie/membership"
import { Effect, Schema } from "effect"

import { diagnose } from "../../engines/core/diagnose.ts"
import type { EngineReader, EngineReport } from "../../engines/EngineHealth.ts"
import { gather, livingAgents } from "../../peers/gather.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import type { Status } from "../status/Status.ts"
import type { OpenEngine } from "./OpenEngines.ts"

/** In ms, by the key of each finding. A key may occur more than once. */
const Ages = Schema.Array(Schema.Tuple([Schema.String, Schema.Finite]))
type Ages = typeof Ages.Type

const agesCall = PeerCall.make({
  name: "engine.ages",
  reply: Ages,
  timeout: "1 second",
  replyBytesMax: 4_194_304
})

/** Serves this agent's ages until the scope closes. Returns how to get those of all agents that respond. */
export const shareAges = Effect.fnUntraced(function* (own: Effect.Effect<Ages>) {
  const { members, self } = yield* Membership
  const { calls } = yield* PeerNetwork
  yield* agesCall.serve(calls, () => own)
  return Effect.gen(function* () {
    const { answers } = yield* gather(livingAgents(yield* members), (agent) =>
      agent === self ? own : agesCall.call(calls, agent)
    )
    return answers.flatMap(({ value }) => value)
  })
})

const keyOf = (engine: string, finding: Finding) => engine + findingKey(finding)

/**
 * `replace` adds no member to an engine that takes members out by itself. Fixed members, and those that `replicas`
 * replaces, have no such command.
 */
const ifGone = (engine: OpenEngine | undefined) => (member: string) => {
  if (engine?.session().removal !== undefined) return shellLine(["coterie", "decommission", member, "--dead"])
  return engine?.canChangeMembers === true && !engine.isHosted()
    ? shellLine(["coterie", "replace", member, "--with", "NEW", "--host", "HOST", "--dead"])
    : undefined
}

/** Remembers since when each finding has lasted, so that a state that should pass becomes a problem. */
export const makeJudge = (
  readers: ReadonlyMap<string, EngineReader>,
  engines: ReadonlyArray<OpenEngine>,
  status: Status["Service"],
  members: Effect.Effect<ReadonlyArray<Member>>
) => {
  let sinceMillis: ReadonlyMap<string, number> = new Map()
  const ages = Effect.map(monotonicMillis, (nowMillis): Ages =>
    Array.from(sinceMillis, ([key, millis]) => [key, nowMillis - millis])
  )
  const judge = Effect.fnUntraced(function* (
    readings: ReadonlyArray<Omit<EngineReport, "diagnosis">>,
    told: Ages = []
  ) {
    const retired = yield* status.retiredMembers
    const mutedCodes = yield* status.mutedCodes
    const living = (yield* members).flatMap(({ id, state }) => (state === "alive" ? id : []))
    const nowMillis = yield* monotonicMillis
    const longest = new Map(told.toSorted(([, one], [, other]) => one - other))
    const since = (key: string) => Math.min(sinceMillis.get(key) ?? nowMillis, nowMillis - (longest.get(key) ?? 0))
    const reports = readings.map(({ isFirstHand, label, name, reading }): EngineReport => {
      const diagnosis = diagnose(reading, {
        ageOf: (finding) => nowMillis - since(keyOf(name, finding)),
        muted: mutedCodes,
        retired,
        living,
        rearrange: readers.get(name)?.rearrange,
        ifGone: ifGone(engines.find((engine) => engine.name === name)),
        isHosted: engines.some((engine) => engine.name === name && engine.isHosted())
      })
      return { name, label, reading, diagnosis, isFirstHand }
    })
    // A finding that is muted, or explained by another, grows older too.
    const keys = reports.flatMap(({ diagnosis: { findings, muted }, name, reading }) =>
      [...findings, ...muted, ...reading.findings].map((finding) => keyOf(name, finding))
    )
    sinceMillis = new Map(keys.map((key) => [key, since(key)]))
    return reports
  })
  return { ages, judge }
}
