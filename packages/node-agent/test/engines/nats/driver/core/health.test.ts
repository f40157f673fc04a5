import { assert, it } from "@effect/vitest"

import { n2, readingOf, surveyOf } from "../natsSurvey.ts"

it.each([
  ["the account that the server lacks", false, /^n2 has no JetStream for the account APP,/],
  ["its own error where it has the account", true, /^n2 fails its own health check .*stream not found/]
])("explains a stream that is not found by %s", (_, hasAccount, summary) => {
  const survey = surveyOf(({ HEALTHZ, JSZ }) => {
    n2(HEALTHZ).data.errors = [{ error: "JetStream stream 'APP > S' is not current: stream not found" }]
    if (!hasAccount) delete n2(JSZ).data.account_details
  })
  const [finding] = readingOf(survey, survey).findings
  assert.strictEqual(finding?.level, "problem")
  assert.match(finding?.summary ?? "", summary)
})

it("calls it an outage when the only server of a stream cannot load it", () => {
  const survey = surveyOf(({ HEALTHZ }) => {
    n2(HEALTHZ).data.errors = [{ error: "JetStream stream 'APP > AUDIT' is not current: error creating store" }]
  })
  const [finding] = readingOf(survey, survey).findings
  assert.strictEqual(finding?.level, "outage")
  assert.include(finding?.summary, "stream AUDIT has no other working replica")
})

it.each([
  ["counts on a replica that it still has", "S", undefined],
  ["does not count on a replica that it lacks", "AUDIT", "copy"]
])("of a server with less room than a stream reserves, %s", (_, stream, impairs) => {
  const error = `JetStream stream 'APP > ${stream}' is not current: stream assignment error: insufficient storage resources available (10047)`
  const survey = surveyOf(({ HEALTHZ }) => (n2(HEALTHZ).data.errors = [{ error }]))
  const [finding] = readingOf(survey, survey).findings
  assert.strictEqual(finding?.impairs, impairs)
  assert.include(finding?.remedy, "raise its max_file_store")
})

it.each([
  ["an outage without other replicas", true, "outage"],
  ["a problem beside other replicas", false, "problem"]
])("calls a stream that a server cannot write %s", (_, isAlone, level) => {
  const survey = surveyOf(({ HEALTHZ, JSZ }) => {
    const error = "JetStream stream 'APP > S' is not current: stream write error: read-only file system"
    n2(HEALTHZ).data.errors = [{ error }]
    for (const report of JSZ) if (isAlone && report !== n2(JSZ)) delete report.data.account_details
  })
  assert.strictEqual(readingOf(survey, survey).findings[0]?.level, level)
})
