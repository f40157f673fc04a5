/** `coterie check`. */
import type { EngineReading } from "@coterie/election"
import { Duration, Effect, References } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { Timeout } from "../../../cli/options.ts"
import { printReport } from "../../../cli/print/output.ts"
import { fewOf, plural } from "../../../core/listed.ts"
import type { Feature } from "../../../Feature.ts"
import { answerStop, selectionOf } from "../../../runtime/engines/core/okToStop.ts"
import { sentencesOf } from "../../../runtime/engines/core/sentencesOf.ts"
import { placeOf } from "../../../runtime/engines/core/survival.ts"
import type { CheckFlags } from "../commands.ts"
import { timeLeft } from "../contact/Contact.ts"
import { makeContact } from "../contact/makeContact.ts"
import { openNode } from "../contact/openNode.ts"
import { CheckReport } from "./CheckReport.ts"
import { describeCheck } from "./describeCheck.ts"
import { takeLook } from "./takeLook.ts"

/** Prints the report. Ends with exit code 4 if it has problems; with `--without`, if those members may not stop. */
export const runCheck = Effect.fnUntraced(
  function* (features: ReadonlyArray<Feature>, flags: CheckFlags) {
    const timeout = yield* Timeout
    const detail = `the engine did not answer within ${Duration.format(timeout)}; raise --timeout`
    const { report, ...rest } = yield* Effect.timeoutOrElse(check(features, flags), {
      duration: timeout,
      orElse: () => new CliFailure({ code: exitCode.unreachable, detail })
    })
    yield* printReport(CheckReport, report, (paint) => describeCheck(report, rest, paint))
    const failure = failureOf(report)
    if (failure !== undefined) return yield* new CliFailure({ code: exitCode.degraded, detail: failure })
  },
  Effect.scoped,
  // The report says what the drivers would log.
  Effect.provideService(References.MinimumLogLevel, "None")
)

const check = Effect.fnUntraced(function* (features: ReadonlyArray<Feature>, flags: CheckFlags) {
  const contact = yield* makeContact(features, flags)
  const session = yield* openNode(contact, contact.url)
  const { diagnosis, groups, reading, unmeasured } = yield* takeLook(contact, session)
  const { findings, losses, verdict } = diagnosis
  const stop =
    flags.without.length === 0 ? undefined : yield* judgeStop(contact.kind.title, reading, flags.without)
  const hasOutage = findings.some(({ level }) => level === "outage")
  const section = yield* (
    session.measure?.({ hasOutage, timeout: yield* timeLeft(contact) }) ?? Effect.undefined
  )
  const report: CheckReport = {
    schema: "check/v1",
    engine: contact.kind.name,
    url: contact.url,
    status: verdict,
    ...sentencesOf(findings),
    findings,
    unchecked: [...reading.unchecked, ...unknownZones(reading)],
    unmeasured: [...unmeasured, ...(section?.unmeasured ?? [])],
    members: reading.members,
    losses,
    groups,
    // Every report has had this field; an engine with shards fills it.
    shards: [],
    ...section?.fields,
    okToStop: stop
  }
  return { report, reading, section, title: contact.kind.title }
})

/** Most engines know no zones, and `check` asks no agent. */
const unknownZones = ({ members }: EngineReading): EngineReading["unchecked"] =>
  new Set(members.map((member) => placeOf("host", member))).size > 1 &&
  members.some(({ silence, zone }) => silence === undefined && zone === undefined)
    ? [{ what: "what the loss of a zone would do", needs: "agents with node.zone" }]
    : []

const judgeStop = (name: string, reading: EngineReading, names: ReadonlyArray<string>) => {
  const answer = answerStop([{ name, reading }], selectionOf(reading, names))
  return "mistake" in answer
    ? Effect.fail(new CliFailure({ code: exitCode.usage, detail: `--without: ${answer.mistake}` }))
    : Effect.succeed(answer)
}

const failureOf = ({ okToStop: stop, problems }: CheckReport): string | undefined => {
  if (stop !== undefined) return stop.isOk ? undefined : `it is not safe to stop ${fewOf(stop.members)} now`
  return problems.length === 0 ? undefined : `found ${plural(problems.length, "problem")}`
}
