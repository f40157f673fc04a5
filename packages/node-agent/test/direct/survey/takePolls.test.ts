import { monotonicMillis } from "@coterie/membership"
import { assert, it } from "@effect/vitest"
import { Duration, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"

import { nagiosFailure } from "../../../src/cli/print/monitoringFormats.ts"
import { judgePolls, mayBeOurFault } from "../../../src/direct/survey/judgePolls.ts"
import { takePolls } from "../../../src/direct/survey/takePolls.ts"
import { groupOf, membersOn, readingOf } from "../../support/engineReadings.ts"
import { stall } from "../../support/stall.ts"

const contact = { timeout: Duration.seconds(2), deadlineMillis: Infinity }
const options = { kind: { title: "db" }, url: "db://a" }
const pollAndJudge = (at, session) => Effect.map(takePolls(at, session, options), (polls) => judgePolls(polls, options))

it.effect.each([
  { states: ["current"], verdict: "ok" },
  { states: ["behind", "current"], verdict: "ok" },
  { states: ["behind", "behind"], verdict: "degraded" }
])("calls a replica that is $states at its polls $verdict", ({ states, verdict }) =>
  Effect.gen(function* () {
    const left = [...states]
    const inspect = () =>
      Effect.sync(() =>
        readingOf(membersOn("a", "b", "c"), groupOf("db", { n1: "current", n2: "current", n3: left.shift() }))
      )
    const polling = yield* Effect.forkChild(pollAndJudge(contact, { inspect }))
    yield* TestClock.adjust("3 seconds")
    const { diagnosis } = yield* Fiber.join(polling)
    assert.deepStrictEqual([diagnosis.verdict, left], [verdict, []])
  })
)

const refusing = (problemAfterMillis: number, summary = "n3 refuses") => ({
  ...readingOf(membersOn("a", "b", "c"), groupOf("db", { n1: "current", n2: "current", n3: "current" })),
  findings: [{ code: "db.refuses", level: "note", members: ["n3"], summary, problemAfterMillis }]
})
const cut = { ...refusing(30_000), findings: [{ ...refusing(30_000).findings[0], impairs: "link" }] }
const withCopy = (n3: string) =>
  readingOf(membersOn("a", "b", "c"), groupOf("db", { n1: "current", n2: "current", n3 }))
const behindWith = (name: string) =>
  readingOf(
    membersOn("a", "b", "c"),
    ...["a", "b"].map((one) => groupOf(one, { n1: "current", n2: "current", n3: one === name ? "behind" : "current" }))
  )

it.effect.each([
  { when: "a brief state passes", polls: [refusing(10_000), withCopy("current")], verdict: "ok" },
  { when: "a state may last for a minute", polls: [refusing(60_000)], verdict: "ok" },
  { when: "a brief state lasts", polls: [refusing(10_000), refusing(10_000)], verdict: "degraded" },
  {
    when: "a brief state lasts in another form",
    polls: [refusing(10_000), refusing(10_000, "n3 tries again")],
    verdict: "degraded"
  },
  {
    when: "a member is behind with another group at each poll",
    polls: [behindWith("a"), behindWith("b")],
    verdict: "ok"
  },
  { when: "two members connect", polls: [cut, withCopy("current")], verdict: "ok" },
  { when: "two members stay without a connection", polls: [cut, cut], verdict: "degraded" },
  { when: "a brief state's second poll fails", polls: [refusing(10_000)], verdict: "degraded" },
  {
    when: "a brief state leaves no time",
    polls: [refusing(10_000)],
    deadlineMillis: 1000,
    verdict: "degraded"
  },
  {
    when: "a copy that is behind leaves no time",
    polls: [withCopy("behind")],
    deadlineMillis: 1000,
    verdict: "degraded"
  }
])("says $verdict when $when", ({ deadlineMillis = Infinity, polls, verdict }) =>
  Effect.gen(function* () {
    const left = [...polls]
    const inspect = () =>
      Effect.suspend(() =>
        left.length > 0 ? Effect.succeed(left.shift()) : Effect.fail({ reason: "unreachable", detail: "no answer" })
      )
    const polling = yield* Effect.forkChild(
      pollAndJudge({ ...contact, deadlineMillis, kind: { title: "db", address: {} }, url: "db://a" }, { inspect })
    )
    yield* TestClock.adjust("3 seconds")
    const { diagnosis } = yield* Fiber.join(polling)
    assert.deepStrictEqual([diagnosis.verdict, left], [verdict, []])
  })
)

const withSilent = (cause: string) => {
  const reading = withCopy("down")
  return {
    ...reading,
    members: reading.members.with(2, { ...reading.members[2], silence: { cause, detail: "" } })
  }
}
const full = {
  ...withCopy("current"),
  findings: [{ code: "db.full", level: "outage", members: [], summary: "" }]
}

it.each([
  ["a healthy cluster", [withCopy("current")], false],
  ["a refused connection", [withSilent("refused")], false],
  ["a problem that two polls show", [full, full], false],
  ["a problem that one poll shows", [full], true],
  ["a copy that is behind twice", [withCopy("behind"), withCopy("behind")], true],
  ["two timeouts", [withSilent("timedOut"), withSilent("timedOut")], true]
])("a starved process knows whether to doubt %s", (_, readings, isDoubted) =>
  assert.strictEqual(
    mayBeOurFault(
      readings.map((reading) => ({ reading })),
      options
    ),
    isDoubted
  )
)

it.live("a timeout while this process was stalled is unknown, also for Nagios", () =>
  Effect.gen(function* () {
    const session = { inspect: () => Effect.as(stall(600), withSilent("timedOut")) }
    const deadlineMillis = (yield* monotonicMillis) + 2500
    const failure = yield* Effect.flip(pollAndJudge({ ...contact, deadlineMillis }, session))
    assert.match(nagiosFailure(failure).lines[0], /^COTERIE UNKNOWN - .*Coterie itself was stalled/)
  })
)

it.live.each([
  { when: "nothing has timed out", polls: [[600, full]], millis: 1500 },
  {
    when: "a poll without a stall has shown the timeout",
    polls: [
      [0, withSilent("timedOut")],
      [600, withSilent("timedOut")]
    ],
    millis: Infinity
  }
])("a stall leaves the verdict alone if $when", ({ millis, polls }) =>
  Effect.gen(function* () {
    const left = [...polls]
    const inspect = () =>
      Effect.suspend(() => {
        const [stalledMillis, reading] = left.shift()
        return Effect.as(stall(stalledMillis), reading)
      })
    const deadlineMillis = (yield* monotonicMillis) + millis
    const { diagnosis } = yield* pollAndJudge({ ...contact, deadlineMillis }, { inspect })
    assert.notStrictEqual(diagnosis.verdict, "ok")
    assert.isEmpty(left)
  })
)

it("names the member that is down before it counts the members", () => {
  const [n1, n2, n3] = membersOn("a", "b", "c")
  const reading = readingOf(
    [n1, n2, { ...n3, silence: { cause: "refused", detail: "" } }],
    groupOf("db", { n1: "current", n2: "current", n3: "down" })
  )
  const { findings } = judgePolls([{ reading }], { ...options, expected: 3 }).diagnosis
  assert.deepStrictEqual(
    findings.map(({ code }) => code),
    ["member.silent", "check.tooFewMembers"]
  )
})
