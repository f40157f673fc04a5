/** The judgement that `coterie check` prints: of a live engine, or of a recording. */
import { Duration, Effect } from "effect"

import { CliFailure, exitCode } from "../../cli/exit.ts"
import { Timeout } from "../../cli/options.ts"
import { printable } from "../../cli/print/table.ts"
import { atAnyMember } from "../../direct/contact/atAnyMember.ts"
import { type Contact, timeLeft } from "../../direct/contact/Contact.ts"
import type { Endpoints } from "../../direct/contact/readEndpoints.ts"
import { tooSlow } from "../../direct/contact/tooSlow.ts"
import { checkEngine, type CheckOptions } from "../../direct/survey/checkEngine.ts"
import { type Judgement, type JudgeOptions, judgePolls } from "../../direct/survey/judgePolls.ts"
import type { Poll, Recording } from "../../direct/survey/Recording.ts"
import type { EngineKind } from "../../engines/EngineKind.ts"
import type { CheckSection } from "../../engines/EngineSession.ts"
import { isStarved, withStalls } from "../../engines/runningTime.ts"
import { damaged, readRecording } from "./recordingFile.ts"

export interface Checked {
  readonly kind: EngineKind
  readonly title: string
  readonly recording: Recording
  readonly judgement: Judgement
  readonly section: CheckSection | undefined
  /** For the standard error output. */
  readonly remarks: ReadonlyArray<string>
}

/** Ends within `--timeout`, and closes its connections. */
export const checkLive = Effect.fnUntraced(function* (endpoints: Endpoints, options: CheckOptions) {
  const duration = yield* Timeout
  const detail = `the engine did not answer within ${Duration.format(duration)}; raise --timeout`
  return yield* withStalls((stalls) =>
    Effect.timeoutOrElse(
      atAnyMember(endpoints, (contact) => checkAt(endpoints, contact, options)),
      {
        duration,
        orElse: () => (isStarved(stalls()) ? tooSlow(stalls()) : new CliFailure({ code: exitCode.unreachable, detail }))
      }
    )
  )
}, Effect.scoped)

const checkAt = Effect.fnUntraced(function* (endpoints: Endpoints, contact: Contact, options: CheckOptions) {
  const { kind, remarks } = contact
  const { judgement, recording, session } = yield* checkEngine(contact, options, endpoints)
  const { diagnosis } = judgement
  const hasOutage = [...diagnosis.findings, ...diagnosis.muted].some(({ level }) => level === "outage")
  const section = yield* session.measure?.({ hasOutage, timeout: yield* timeLeft(contact) }) ?? Effect.undefined
  return { kind, title: kind.title, recording, judgement, section, remarks } satisfies Checked
})

/** Fails with exit code 2 for a file that cannot be judged. */
export const checkFile = Effect.fnUntraced(
  function* (
    file: string,
    kinds: Readonly<Record<string, EngineKind>>,
    options: Pick<CheckOptions, "expected" | "muted">
  ) {
    const recording = yield* readRecording(file)
    const { engine, section, time } = recording
    const kind = Object.hasOwn(kinds, engine) ? kinds[engine] : undefined
    if (kind === undefined)
      return yield* Effect.fail(`is a recording of ${engine}, an engine that this program does not have`)
    return {
      kind,
      title: kind.title ?? engine,
      recording,
      judgement: yield* judgeRecording(recording, kind, options),
      section: section && {
        ...section,
        lines: () => section.lines.map(printable),
        details: () => section.details?.map(printable) ?? []
      },
      remarks: [`recorded at ${time}`]
    } satisfies Checked
  },
  (check, file) =>
    Effect.mapError(
      check,
      (clause) => new CliFailure({ code: exitCode.usage, detail: printable(`--from: ${file} ${clause}`) })
    )
)

/** Judges the recorded answers by this release's rules. Fails with a clause that follows the name of the file. */
export const judgeRecording = Effect.fnUntraced(function* (
  { engine, expected, hasSystemLogin, looks, unanswered, url }: Recording,
  kind: EngineKind,
  options: Omit<JudgeOptions, "hasSystemLogin" | "kind" | "rearrange" | "unanswered" | "url"> = {}
): Effect.fn.Return<Judgement, string> {
  const diagnosis = yield* kind.diagnosis ?? Effect.undefined
  const withReading = Effect.fnUntraced(function* (poll: Poll) {
    if (poll.answers === undefined)
      return (poll.reading ?? poll.nodes) === undefined
        ? yield* Effect.fail("is damaged: one of its readings is empty")
        : poll
    if (diagnosis?.judge === undefined)
      return yield* Effect.fail(`holds responses from ${engine}, whose defineEngine has no diagnosis to judge them`)
    return { ...poll, reading: yield* Effect.mapError(diagnosis.judge(poll.answers), damaged) }
  })
  return judgePolls(yield* Effect.forEach(looks, withReading), {
    ...options,
    kind: { ...kind, title: kind.title ?? engine },
    url,
    hasSystemLogin,
    expected: options.expected ?? expected,
    unanswered,
    rearrange: diagnosis?.rearrange
  })
})
