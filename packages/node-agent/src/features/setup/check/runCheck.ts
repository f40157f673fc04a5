/** `coterie check`. */
import type { EngineReading } from "@coterie/election"
import { Duration, Effect, Option, References } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { Timeout } from "../../../cli/options.ts"
import { note, plain, printReport } from "../../../cli/print/output.ts"
import { printable } from "../../../cli/print/table.ts"
import { fewOf, plural } from "../../../core/listed.ts"
import type { Feature } from "../../../Feature.ts"
import { answerStop, selectionOf } from "../../../runtime/engines/core/okToStop.ts"
import { sentencesOf } from "../../../runtime/engines/core/sentencesOf.ts"
import { placeOf } from "../../../runtime/engines/core/survival.ts"
import type { EngineKind } from "../../../runtime/engines/EngineKind.ts"
import type { CheckSection } from "../../../runtime/engines/EngineSession.ts"
import type { CheckFlags } from "../commands.ts"
import { timeLeft } from "../contact/Contact.ts"
import { allKinds, makeContact } from "../contact/makeContact.ts"
import { checkEngine } from "./checkEngine.ts"
import { CheckReport } from "./CheckReport.ts"
import { describeCheck } from "./describeCheck.ts"
import type { Judgement } from "./judgeLooks.ts"
import { judgeRecording } from "./judgeRecording.ts"
import type { Recording } from "./Recording.ts"
import { readRecording, saveRecording } from "./recordingFile.ts"

/** Prints the report. Ends with exit code 4 if it has problems; with `--without`, if those members may not stop. */
export const runCheck = Effect.fnUntraced(
  function* (features: ReadonlyArray<Feature>, flags: CheckFlags) {
    if (Option.isSome(flags.from) && (Option.isSome(flags.url) || Option.isSome(flags.save)))
      return yield* usage("--from asks no engine, so it takes no address and no --save")
    const checked = yield* Option.isSome(flags.from)
      ? checkFile(features, flags.from.value)
      : checkLive(features, flags)
    // The report is printed although the file cannot be written: the fault may not come again.
    const saved = yield* Effect.exit(
      Option.isSome(flags.save) ? save(flags.save.value, checked) : Effect.void
    )
    const report = yield* reportOf(checked, flags.without)
    const { judgement, section, title } = checked
    yield* printReport(CheckReport, report, (paint) =>
      describeCheck(report, { reading: judgement.reading, section, title }, paint)
    )
    yield* saved
    const failure = failureOf(report)
    if (failure !== undefined) return yield* new CliFailure({ code: exitCode.degraded, detail: failure })
  },
  Effect.scoped,
  // The report says what the drivers would log.
  Effect.provideService(References.MinimumLogLevel, "None")
)

const usage = (detail: string) => new CliFailure({ code: exitCode.usage, detail })

interface Checked {
  readonly kind: EngineKind
  readonly title: string
  readonly recording: Recording
  readonly judgement: Judgement
  readonly section: CheckSection | undefined
}

const checkLive = Effect.fnUntraced(
  function* (features: ReadonlyArray<Feature>, flags: CheckFlags) {
    if (Option.isNone(flags.url)) return yield* usage("give the address of a member, such as 10.0.0.1:2379")
    const contact = yield* makeContact(features, { ...flags, url: flags.url.value })
    const { judgement, recording, session } = yield* checkEngine(contact)
    const hasOutage = judgement.diagnosis.findings.some(({ level }) => level === "outage")
    const section = yield* (
      session.measure?.({ hasOutage, timeout: yield* timeLeft(contact) }) ?? Effect.undefined
    )
    return { kind: contact.kind, title: contact.kind.title, recording, judgement, section } satisfies Checked
  },
  (check) =>
    Effect.flatMap(Timeout, (duration) => {
      const detail = `the engine did not answer within ${Duration.format(duration)}; raise --timeout`
      return Effect.timeoutOrElse(check, {
        duration,
        orElse: () => new CliFailure({ code: exitCode.unreachable, detail })
      })
    })
)

const checkFile = Effect.fnUntraced(
  function* (features: ReadonlyArray<Feature>, file: string) {
    const recording = yield* readRecording(file)
    const { engine, section, time } = recording
    const kinds = allKinds(features)
    const kind = Object.hasOwn(kinds, engine) ? kinds[engine] : undefined
    if (kind === undefined)
      return yield* Effect.fail(
        `is a recording of ${printable(engine)}, an engine that this program does not have`
      )
    const judgement = yield* judgeRecording(recording, kind)
    yield* note(`coterie: recorded at ${printable(time)}`)
    return {
      kind,
      title: kind.title ?? engine,
      recording,
      judgement,
      section: section && { ...section, lines: () => section.lines.map(printable) }
    } satisfies Checked
  },
  (check, _features, file) => Effect.mapError(check, (clause) => usage(`--from: ${file} ${clause}`))
)

const save = (file: string, { kind, recording, section }: Checked) =>
  Effect.andThen(
    saveRecording(
      file,
      { ...recording, section: section && { ...section, lines: section.lines(plain) } },
      kind
    ),
    note(
      `coterie: wrote ${file}; it holds addresses and the names of members, streams and users, but no passwords or data`
    )
  )

const reportOf = Effect.fnUntraced(function* (
  { judgement, recording, section, title }: Checked,
  without: ReadonlyArray<string>
) {
  const { diagnosis, groups, reading, unmeasured } = judgement
  const { findings, losses, verdict } = diagnosis
  const report: CheckReport = {
    schema: "check/v1",
    engine: recording.engine,
    url: recording.url,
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
    okToStop: without.length === 0 ? undefined : yield* judgeStop(title, reading, without)
  }
  return report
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
