/** One look at an engine: its reading, and the diagnosis that `coterie status` would give. */
import type { EngineReading, Finding } from "@coterie/election"
import { Duration, Effect, Result, type Scope } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { diagnose, type EngineDiagnosis, findingKey } from "../../../runtime/engines/core/diagnose.ts"
import {
  type EngineProblem,
  type EngineSession,
  usualInspectTimeout
} from "../../../runtime/engines/EngineSession.ts"
import { unreachableReplicas } from "../../groups/readGroups.ts"
import { type Contact, explainProblem, inTime, timeLeft } from "../contact/Contact.ts"
import { surveyNodes } from "../contact/surveyGroups.ts"
import { checkGroups } from "./checkGroups.ts"
import type { CheckedGroup } from "./CheckReport.ts"

interface Seen {
  readonly reading: EngineReading
  readonly groups: ReadonlyArray<CheckedGroup>
  readonly unmeasured: ReadonlyArray<string>
}

/** What a look has shown. */
export interface Look extends Seen {
  readonly diagnosis: EngineDiagnosis
}

/** What an election or a transfer looks like while it lasts. */
const passingCodes = new Set(["group.noLeader", "group.twoLeaders", "group.unknown", "copy.cutOff"])

/** An answer may also be late only because this machine is busy. */
const mayPass = ({ cause, code }: Finding): boolean => passingCodes.has(code) || cause === "timedOut"

/** An agent gives a member time to start and to catch up. One `check` cannot wait that long, and must not say ok meanwhile. */
const isPending = ({ cause, code, impairs, level, problemAfterMillis = Infinity }: Finding): boolean =>
  level === "note" &&
  (code === "copy.behind" || cause !== undefined || impairs === "link" || problemAfterMillis <= briefMillis)

/** A state that an agent allows only this long usually passes before the second look. */
const briefMillis = 10_000

/** A sync that fails passes through several states, and has not passed. A member that is behind with other groups than before has moved on. */
const keyOf = (finding: Finding): string =>
  finding.code === "copy.behind" ? finding.summary : findingKey(finding)

const ifGone = (member: string): string => `remove ${member} from the cluster`

/** Longer than most elections. */
const secondLookDelay = Duration.seconds(2)

/** Looks twice if the first look finds only what may pass by itself, and there is time. Fails with one sentence if nothing can be read. */
export const takeLook = Effect.fnUntraced(function* (contact: Contact, session: EngineSession) {
  const judge = (seen: Seen, pending: ReadonlyArray<string>): Look => ({
    ...seen,
    diagnosis: diagnose(seen.reading, {
      ageOf: (finding) => (pending.includes(keyOf(finding)) ? Infinity : 0),
      rearrange: session.rearrange,
      ifGone
    })
  })
  const [took, seen] = yield* Effect.timed(read(contact, session))
  const first = judge(seen, [])
  const { findings } = first.diagnosis
  const problems = findings.filter(({ level }) => level !== "note")
  const pending = findings.filter(isPending).map(keyOf)
  const needed = Duration.sum(secondLookDelay, Duration.times(took, problems.length === 0 ? 1 : 2))
  const isPassing =
    (pending.length > 0 || problems.some(mayPass)) &&
    problems.every((one) => mayPass(one) || one.code.endsWith(".badLayout"))
  if (!isPassing) return first
  // Without a second look, nothing shows that a pending state has passed.
  if (Duration.isLessThan(yield* timeLeft(contact), needed)) return judge(seen, pending)
  const again = Effect.delay(read(contact, session), secondLookDelay)
  return judge(yield* Effect.orElseSucceed(again, () => seen), pending)
})

const read = Effect.fnUntraced(function* (
  contact: Contact,
  session: EngineSession
): Effect.fn.Return<Seen, CliFailure, Scope.Scope> {
  const { groups } = session
  const inspect = inspectInTime(contact, session)
  if (groups === undefined) {
    const reading = yield* Effect.mapError(inspect, (problem) => explainProblem(contact, problem))
    if (reading !== undefined) return { reading, groups: [], unmeasured: [] }
    const detail = `the driver of ${contact.kind.title} has neither inspect nor groups, so it cannot be checked`
    return yield* new CliFailure({ code: exitCode.refused, detail })
  }
  // A refusal ends the look at once. A node that merely cannot show its groups may still tell why.
  const survey = Effect.tap(Effect.result(surveyNodes(contact, session, groups)), (result) =>
    Result.isFailure(result) && result.failure.code !== exitCode.unreachable
      ? Effect.fail(result.failure)
      : Effect.void
  )
  const [surveyed, inspected] = yield* Effect.all([survey, Effect.result(inspect)], { concurrency: 2 })
  const reading = Result.getOrUndefined(inspected)
  if (Result.isFailure(surveyed))
    return reading === undefined
      ? yield* Result.isFailure(inspected) ? explainProblem(contact, inspected.failure) : surveyed.failure
      : { reading, groups: [], unmeasured: [`the groups' leaders: ${surveyed.failure.detail}`] }
  const { nodes } = surveyed.success
  const names = new Set(nodes.flatMap((node) => node.groups.map(({ group }) => group)))
  const unreachable = yield* Effect.forEach(
    reading === undefined ? names : [],
    (group) => unreachableReplicas(groups, group),
    { concurrency: 16 }
  )
  const seen = checkGroups(
    contact,
    nodes,
    reading,
    new Map(unreachable.flatMap((found) => Array.from(found)))
  )
  return Result.isSuccess(inspected)
    ? seen
    : { ...seen, reading: uninspected(seen.reading, inspected.failure) }
})

/** The groups alone must give neither an "ok" nor a yes to `--without` where the engine has a reader. */
const uninspected = (reading: EngineReading, { detail }: EngineProblem): EngineReading => {
  const summary = `the health of the members cannot be read: ${detail}`
  return {
    ...reading,
    findings: [...reading.findings, { code: "engine.unreadable", level: "outage", members: [], summary }]
  }
}

/** With a short `--timeout`, the members still get most of it. */
const inspectInTime = Effect.fnUntraced(function* (
  contact: Contact,
  { inspect, inspectTimeout = usualInspectTimeout }: EngineSession
) {
  if (inspect === undefined) return undefined
  const most = Duration.times(yield* timeLeft(contact), 0.8)
  const timeout = Duration.min(most, Duration.max(contact.timeout, inspectTimeout))
  return yield* inTime(contact, inspect({ timeout, readsData: true }), Duration.infinity)
})
