import { assert, it } from "@effect/vitest"

import { replicaOn, levelsOf, readingOf, surveyOf } from "../natsSurvey.ts"

it("calls it an outage, not a lack of servers, when each replica of a stream takes itself for the only one", () => {
  const survey = surveyOf(({ JSZ }) => {
    for (const report of JSZ) replicaOn(report).cluster = { leader: report.server.name }
  })
  assert.deepStrictEqual(levelsOf(survey), ["outage nats.noRaftGroup  n1 n2 n3"])
})

it("finds a stream that is ahead of its new origin, also while that origin is busy", () => {
  const survey = surveyOf(() => undefined)
  const [stream] = "found" in survey.streams ? survey.streams.found : []
  const ts = "2020-01-05T00:00:00Z"
  const named = (name: string, created: string, last_seq: number, last_ts: string) => ({
    ...stream,
    ts,
    created,
    config: { ...stream.config, name, subjects: [] },
    state: { ...stream.state, last_seq, last_ts }
  })
  const found = [
    { ...named("COPY", "2020-01-01T00:00:00Z", 33, "2020-01-02T00:00:00Z"), sources: [{ name: "ORIGIN" }] },
    named("ORIGIN", "2020-01-03T00:00:00Z", 6, ts)
  ]
  const { findings } = readingOf({ ...survey, system: undefined, streams: { ...survey.streams, found } })
  assert.match(findings[0]?.summary, /^stream COPY is ahead of the source ORIGIN/)
})

it("notes that no account has a stream", () => {
  const survey = surveyOf(({ JSZ }) => JSZ.map(({ data }) => delete data.account_details))
  const streams = { found: [], silent: [], unsupported: {} }
  assert.deepStrictEqual(
    readingOf({ ...survey, streams }).findings.map(({ code, level }) => `${level} ${code}`),
    ["note nats.noStreams"]
  )
})
