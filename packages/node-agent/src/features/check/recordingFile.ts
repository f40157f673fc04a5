/** The file of `--save` and `--from`. */
import { Effect, FileSystem, Predicate, Schema } from "effect"

import { usageError } from "../../cli/exit.ts"
import { readBounded } from "../../config/files/readBounded.ts"
import { Recording, recordingFormat } from "../../direct/survey/Recording.ts"
import type { EngineKind } from "../../runtime/engines/EngineKind.ts"

/** Far more than thousands of streams need. */
const bytesMax = 256 * 1024 * 1024

/** Replaces the file. Answers that the engine can judge again are written in place of their reading. */
export const saveRecording = Effect.fnUntraced(function* (file: string, recording: Recording, kind: EngineKind) {
  const canJudge = (yield* kind.diagnosis ?? Effect.undefined)?.judge !== undefined
  const looks = recording.looks.map(({ answers, reading, ...rest }) =>
    Object.assign(canJudge && answers !== undefined ? { answers } : { reading }, rest)
  )
  const files = yield* FileSystem.FileSystem
  yield* Effect.mapError(files.writeFileString(file, `${JSON.stringify({ ...recording, looks })}\n`), (error) => {
    const reason =
      writeFailure[error.reason._tag] ?? (error.cause instanceof Error ? error.cause.message : error.reason._tag)
    return usageError(`--save: ${file} cannot be written: ${reason}`)
  })
})

const writeFailure: Readonly<Record<string, string>> = {
  NotFound: "its directory does not exist",
  PermissionDenied: "this user may not write it"
}

/** Fails with a clause that follows the name of the file. */
export const readRecording = Effect.fnUntraced(function* (file: string) {
  const text = yield* readBounded(file, bytesMax)
  const json = yield* Effect.try({
    try: (): unknown => JSON.parse(text),
    catch: () => "is not valid JSON; it was cut short, or check --save did not write it"
  })
  const format = Predicate.hasProperty(json, "schema") ? json.schema : undefined
  if (typeof format !== "string" || !/^recording\/v\d+$/.test(format))
    return yield* Effect.fail("is not a recording; write one with check --save")
  if (format !== recordingFormat)
    return yield* Effect.fail(`has the format ${format}, and this release reads ${recordingFormat}; upgrade Coterie`)
  return yield* Effect.mapError(Schema.decodeUnknownEffect(Recording)(json), damaged)
})

/** The clause about a recording that does not fit its schema. */
export const damaged = ({ message }: Schema.SchemaError): string =>
  `is damaged: ${message.replaceAll(/\s*\n\s*/g, " ").slice(0, 300)}`
