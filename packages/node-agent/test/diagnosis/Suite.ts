/** An engine's cases: its recordings in `testdata/`, and edits of them for what is hard to arrange on a real engine. */
import { existsSync, readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { Effect, Schema } from "effect"

import { Recording } from "../../src/direct/survey/Recording.ts"
import { okToStop } from "../../src/engines/core/okToStop.ts"
import type { EngineKind } from "../../src/engines/EngineKind.ts"
import { judgeRecording } from "../../src/features/check/gatherCheck.ts"

/** Changes the engine's `answers` of one look in place. They are plain JSON. */
export type Edit = (answers) => unknown

/** What the tests need of an engine. */
export interface Suite {
  readonly kind: EngineKind
  /** Under `testdata/`. The first also takes the expected answers of the edits. */
  readonly folders: ReadonlyArray<string>
  /** By name: the recording, such as "etcd/healthy", and its edit. */
  readonly edits: Readonly<Record<string, readonly [recording: string, edit: Edit]>>
  /** The codes of the rules that it shares with an engine whose suite has their cases. */
  readonly borrows?: RegExp
  /** Reverses every list of members, and keeps the address that was asked. */
  readonly reorder?: Edit
  /** By right: makes the answers what they are without it. */
  readonly withoutRight?: Readonly<Record<string, Edit>>
  /** Gives a member a certificate that expires tomorrow. */
  readonly withExpiringCertificate?: (member: string) => Edit
}

export interface Case {
  readonly name: string
  readonly recording: Recording
  /** The path of its expected answer. */
  readonly expected: string
}

const testdata = join(import.meta.dirname, "testdata")

const read = (name: string) =>
  Schema.decodeUnknownSync(Recording)(JSON.parse(readFileSync(join(testdata, `${name}.json`), "utf8")))

export const edited = (recording: Recording, edit: Edit): Recording => {
  const copy = structuredClone(recording)
  for (const { answers } of copy.looks) if (answers !== undefined) edit(answers)
  return copy
}

const caseOf = (name: string, recording: Recording) => ({
  name,
  recording,
  expected: join(testdata, `${name}.txt`)
})

export const casesOf = ({ edits, folders }: Suite): ReadonlyArray<Case> => {
  const recorded = folders
    .filter((folder) => existsSync(join(testdata, folder)))
    .flatMap((folder) => readdirSync(join(testdata, folder)).map((file) => `${folder}/${file}`))
    .flatMap((path) => /^(.*)\.json$/.exec(path)?.[1] ?? [])
  return [
    ...recorded.map((name) => caseOf(name, read(name))),
    ...Object.entries(edits).map(([name, [base, edit]]) =>
      caseOf(`${folders[0]}/edited/${name}`, edited(read(base), edit))
    )
  ]
}

export const judge = ({ kind }: Suite, recording: Recording, muted?: ReadonlyArray<string>) =>
  Effect.runPromise(judgeRecording(recording, kind, { muted }))

export type Judged = Awaited<ReturnType<typeof judge>>

export const findingLines = ({ diagnosis }: Judged): ReadonlyArray<string> =>
  diagnosis.findings
    .map(({ code, level, members }) => `${level} ${code} ${members.toSorted().join(" ")}`.trimEnd())
    .toSorted()

export const whoMayStop = ({ reading }: Judged): ReadonlyArray<string> =>
  reading.members
    .map(({ name }) => name)
    .filter((name) => okToStop(reading, [name]).isOk)
    .toSorted()

/**
 * Levels, codes and members of the findings, and who may stop. It holds no sentence, so that a better wording changes
 * no case.
 */
export const answerOf = (judged: Judged): string =>
  [...findingLines(judged), `may stop: ${whoMayStop(judged).join(" ") || "nobody"}`, ""].join("\n")
