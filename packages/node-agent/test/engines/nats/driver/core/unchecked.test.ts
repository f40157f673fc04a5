import { assert, it } from "@effect/vitest"

import { n2, readingOf, surveyOf } from "../natsSurvey.ts"

const healthy = surveyOf(() => {})
const failing = (error: string) => surveyOf(({ HEALTHZ }) => (n2(HEALTHZ).data.errors = [{ error }]))
const marksOf = (poll, later?) =>
  readingOf(poll, later).unchecked.flatMap(({ blocks, needs }) => (blocks ? [[needs, blocks.stop?.join()]] : []))

it("no server may stop while the health checks are denied or late, and only a denial asks for a permission", () => {
  const unread = surveyOf((answers) => (answers.HEALTHZ = []))
  assert.deepStrictEqual(marksOf({ ...unread, denied: ["HEALTHZ"] }), [["$SYS.REQ.SERVER.PING.HEALTHZ", "n1,n2,n3"]])
  assert.deepStrictEqual(marksOf({ ...unread, denied: [] }), [
    ["a response to $SYS.REQ.SERVER.PING.HEALTHZ in time", "n1,n2,n3"]
  ])
})

it("an error that no finding explains keeps the other servers running, until it is gone or explained", () => {
  const recovering = "JetStream is still recovering meta layer"
  const novel = "the words of a later version"
  for (const error of [recovering, novel])
    assert.deepStrictEqual(marksOf(failing(error)), [[`a health check without the error "${error}"`, "n1,n3"]])
  assert.isEmpty(marksOf(failing(novel), healthy))
  assert.isEmpty(marksOf(failing(novel), failing(novel)))
  assert.isEmpty(marksOf(failing("JetStream stream 'APP > S' is not current: stream catching up")))
})

it("without the system account no server may stop, unless the credentials are of the only account", () => {
  const without = { ...healthy, system: undefined, denied: ["JSZ"], hasSystemLogin: false }
  const noJetStream = { failure: "noJetStream", detail: "" }
  for (const doubtful of [{}, { account: undefined }, { account: "$G", streams: noJetStream }])
    assert.match(marksOf({ ...without, ...doubtful }).join(), /^the system account.*,n1,n2,n3$/)
  assert.isEmpty(marksOf({ ...without, account: "$G" }))
  assert.match(marksOf({ ...without, account: "$G", hasSystemLogin: true }).join(), /^valid credentials.*,n1,n2,n3$/)
})

it("in the only account, no server may stop while the streams or their consumers are not listed", () => {
  const alone = { ...healthy, system: undefined, hasSystemLogin: false, account: "$G" }
  for (const failure of ["forbidden", "noAnswer", "noMetaLeader"])
    assert.match(marksOf({ ...alone, streams: { failure, detail: "" } }).join(), /,n1,n2,n3$/)
  const consumers = new Map([["S", { failure: "forbidden", detail: "" }]])
  assert.deepStrictEqual(marksOf({ ...alone, consumers }), [["$JS.API.CONSUMER.LIST.*", "n1,n2,n3"]])
})

it("the servers of another cluster are no sign of a missing permission", () => {
  const supercluster = surveyOf(({ infos, JSZ }) => {
    n2(infos).cluster = "west"
    n2(JSZ).server.cluster = "west"
  })
  const { unchecked } = readingOf({ ...supercluster, heardBy: undefined, denied: [] })
  assert.isEmpty(unchecked.filter(({ isLimit }) => isLimit !== true))
})
