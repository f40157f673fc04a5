/** The file of `--save` and `--from`. */
import { open } from "node:fs/promises"

import { Effect, Predicate, Schema } from "effect"

import { usageError } from "../../cli/exit.ts"
import { readBounded } from "../../config/files/readBounded.ts"
import { Recording, recordingFormat } from "../../direct/survey/Recording.ts"
import type { EngineKind } from "../../engines/EngineKind.ts"
import { codeOf, messageOf } from "../../system/attempt.ts"
import { writeSynced } from "../../system/writeSynced.ts"

/** Far more than thousands of streams need. */
const bytesMax = 256 * 1024 * 1024

/** Replaces the file. Answers that the engine can judge again are written in place of their reading. */
export const saveRecording = Effect.fnUntraced(function* (file: string, recording: Recording, kind: EngineKind) {
  const canJudge = (yield* kind.diagnosis ?? Effect.undefined)?.judge !== undefined
  const looks = recording.looks.map(({ answers, reading, ...rest }) =>
    Object.assign(canJudge && answers !== undefined ? { answers } : { reading }, rest)
  )
  yield* Effect.tryPromise({
    try: async () => writeSynced(await open(file, "w"), file, `${JSON.stringify({ ...recording, looks })}\n`),
    catch: (cause) =>
      usageError(`--save: ${file} cannot be written: ${writeFailure[codeOf(cause)] ?? messageOf(cause)}`)
  })
})

const writeFailure: Readonly<Record<string, string>> = {
  ENOENT: "its directory does not exist",
  EACCES: "this user may not write it"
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
