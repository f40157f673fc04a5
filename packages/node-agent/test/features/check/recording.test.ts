import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { Effect, Schema } from "effect"
import { afterAll, expect, it } from "vitest"

import { checkFile } from "../../../src/features/check/gatherCheck.ts"
import { saveRecording } from "../../../src/features/check/recordingFile.ts"
import { groupOf, membersOn, readingOf } from "../../support/engineReadings.ts"

const folder = mkdtempSync(join(tmpdir(), "coterie-recording-"))
afterAll(() => rmSync(folder, { recursive: true }))
const file = join(folder, "recording.json")

const withCopy = (n3: string) =>
  readingOf(membersOn("a", "b", "c"), groupOf("db", { n1: "current", n2: "current", n3 }))
const judge = (answers: unknown) => Effect.map(Schema.decodeUnknownEffect(Schema.String)(answers), withCopy)
const kinds = { judged: { keys: {}, diagnosis: Effect.succeed({ rules: [], judge }) }, plain: { keys: {} } }

const recording = {
  schema: "recording/v1",
  coterie: "1.0.0",
  engine: "judged",
  url: "db://bücher:1",
  time: "2026-01-01T00:00:00.000Z",
  looks: [{ answers: "cutOff", reading: withCopy("current") }]
}
const text = JSON.stringify(recording, null, 2)

const run = (effect) => Effect.runPromise(Effect.provide(effect, NodeFileSystem.layer))
const codesIn = async () => (await run(checkFile(file, kinds, []))).judgement.diagnosis.findings.map(({ code }) => code)

it("keeps the answers, which are judged anew", async () => {
  await run(saveRecording(file, recording, kinds.judged))
  expect(JSON.parse(readFileSync(file, "utf8")).looks).toEqual([{ answers: "cutOff" }])
  expect(await codesIn()).toEqual(["copy.cutOff"])
})

it("keeps the finished reading of an engine that cannot judge answers", async () => {
  await run(saveRecording(file, { ...recording, engine: "plain" }, kinds.plain))
  expect(await codesIn()).toEqual([])
})

it.for([
  ["a byte-order mark and CRLF", Buffer.from(`\ufeff${text.replaceAll("\n", "\r\n")}`)],
  ["UTF-16LE", Buffer.from(`\ufeff${text}`, "utf16le")],
  ["UTF-16BE", Buffer.from(`\ufeff${text}`, "utf16le").swap16()],
  ["a field of a later release", Buffer.from(JSON.stringify({ ...recording, later: true }))]
] as const)("reads a file with %s", async ([, bytes]) => {
  writeFileSync(file, bytes)
  expect((await run(checkFile(file, kinds, []))).recording.url).toBe(recording.url)
  expect(await codesIn()).toEqual(["copy.cutOff"])
})

it.for([
  ["is not valid JSON", ""],
  ["is not valid JSON", text.slice(0, 100)],
  ["is not a recording", "null"],
  ["is not a recording", { schema: "check/v1" }],
  ["has the format recording/v2, and this release reads recording/v1", { schema: "recording/v2" }],
  ["is damaged", { ...recording, looks: [] }],
  ["is damaged", { ...recording, looks: [{}] }],
  ["is damaged", { ...recording, looks: [{ answers: 7 }] }],
  ["has no diagnosis", { ...recording, engine: "plain" }],
  ["an engine that this program does not have", { ...recording, engine: "constructor" }]
] as const)("refuses a file that %s", async ([clause, content]) => {
  writeFileSync(file, typeof content === "string" ? content : JSON.stringify(content))
  expect(await run(Effect.flip(checkFile(file, kinds, [])))).toMatchObject({
    code: 2,
    detail: expect.stringContaining(clause)
  })
})

it("says why a file cannot be written", async () => {
  const failure = await run(Effect.flip(saveRecording(join(folder, "no", "file"), recording, kinds.judged)))
  expect(failure.detail).toContain("its directory does not exist")
})
