/** `coterie check --from`: the judgement of a recording, with no network. */
import { Effect } from "effect"

import { type Judgement, judgePolls, type JudgeOptions } from "../../direct/survey/judgePolls.ts"
import type { Poll, Recording } from "../../direct/survey/Recording.ts"
import type { EngineKind } from "../../engines/EngineKind.ts"
import { damaged } from "./recordingFile.ts"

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
