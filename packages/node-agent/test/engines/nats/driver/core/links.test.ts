/** Servers that run, and have no routes to each other. */
import { assert, it } from "@effect/vitest"

import { present } from "../../../../../../election/test/support/present.ts"
import type { JetStreamReport } from "../../../../../src/engines/nats/driver/reports.ts"
import { levelsOf, n2, readingOf, surveyOf } from "../natsSurvey.ts"

const leads = ({ data, server }: JetStreamReport) => data.meta_cluster?.leader === server.name

it("names every server that a running one has no route to, where none advertises its routes", () => {
  const { findings } = readingOf(
    surveyOf((answers) => {
      const stray = present(answers.JSZ.findLast((report) => !leads(report))).server.name
      answers.JSZ = answers.JSZ.filter(({ server }) => server.name !== stray)
      answers.VARZ = answers.VARZ.filter(({ server }) => server.name !== stray)
      for (const { data } of answers.VARZ) data.remotes = 1
      for (const info of answers.infos) delete info.connect_urls
    })
  )
  assert.match(findings.map(({ summary }) => summary).join("\n"), /^n\d has no route to n\d and n\d,/m)
})

it("judges no group from the side that has no route to servers that run", () => {
  const { findings, groups } = readingOf({
    ...surveyOf((answers) => {
      answers.JSZ = answers.JSZ.filter(({ server }) => server.name === "n1").map(({ server }) => ({
        server,
        data: { meta_cluster: { cluster_size: 3, replicas: [{ name: "n2" }, { name: "n3" }] } }
      }))
      answers.VARZ = answers.VARZ.filter(({ server }) => server.name === "n1")
      present(answers.VARZ[0]).data.remotes = 0
    }),
    streams: { failure: "noMetaLeader", detail: "" }
  })
  assert.deepStrictEqual(
    [findings.map(({ summary }) => summary), groups],
    [["there is no meta leader at n1, and no route from there to the running n2 and n3"], []]
  )
})

it("a route is dead if neither end hears the other, though both still list it", () => {
  const survey = surveyOf(() => undefined)
  const [a, b, c] = survey.contacts.map(({ info }) => present(info).server_id)
  const faults = (heardByThird: ReadonlyArray<string>) => {
    const heardBy = new Map([
      [a, new Set([a, b])],
      [b, new Set([a, b, c])],
      [c, new Set(heardByThird)]
    ])
    return levelsOf({ ...survey, heardBy })
  }
  assert.deepStrictEqual([faults([b, c]), faults([a, b, c])], [["problem nats.noRoute link n1 n3"], []])
})

it("blames the network, not the routes' settings, while routes are open and carry nothing", () => {
  const survey = surveyOf(() => undefined)
  const [a, b, c] = survey.contacts.map(({ info }) => present(info).server_id)
  const heardBy = new Map([
    [a, new Set([a, b])],
    [b, new Set([a, b])],
    [c, new Set([c])]
  ])
  const [finding] = readingOf({ ...survey, heardBy }).findings
  assert.match(`${finding?.summary}; ${finding?.remedy}`, /^n3 does not reach n1 and n2, .* congestion/)
})

it("judges no group by a server that hears nobody, although it still counts the others as active", () => {
  const survey = surveyOf(() => undefined)
  const own = present(survey.entry).server_id
  const others = survey.contacts.map(({ info }) => present(info).server_id).filter((id) => id !== own)
  const heardBy = new Map([[own, new Set([own])], ...others.map((id) => [id, new Set(others)] as const)])
  assert.include(levelsOf({ ...survey, heardBy }).join(), "nats.isolated view")
})

it.each([
  ["they name every voter", 3, "n2"],
  ["they do not, as older servers", 5, undefined]
])("takes the followers' word for a meta leader whose report is late if %s", (_, size, leader) => {
  const { groups } = readingOf(
    surveyOf((answers) => {
      answers.JSZ = answers.JSZ.filter((report) => !leads(report))
      for (const { data } of answers.JSZ) present(data.meta_cluster).cluster_size = size
    })
  )
  assert.strictEqual(present(groups.find(({ name }) => name === "meta")).leader, leader)
})

it.each([
  [3, 5],
  [2, 3]
])("counts a meta group of five whose quorum is %d, as after a rescue, as %d voters", (quorum, voters) => {
  const { groups } = readingOf(
    surveyOf(({ JSZ }) => {
      const meta = present(present(JSZ.find(leads)).data.meta_cluster)
      meta.replicas?.push({ name: "n4", offline: true }, { name: "n5", offline: true })
      Object.assign(meta, { cluster_size: 5, quorum_needed: quorum })
    })
  )
  assert.lengthOf(
    present(groups[0]).copies.filter(({ canLead }) => canLead),
    voters
  )
})

it("says that the routes were not checked unless every running server was asked", () => {
  const survey = surveyOf(() => undefined)
  const all = [...present(survey.heardBy)]
  const isUnchecked = [all, all.slice(1), []].map((asked) =>
    readingOf({ ...survey, heardBy: new Map(asked) }).unchecked.some(({ what }) => what.includes("every route"))
  )
  assert.deepStrictEqual(isUnchecked, [false, true, true])
})

it("does not take servers that miss roll calls after a reload for cut off, and says that the routes were not checked", () => {
  const survey = surveyOf(() => undefined)
  const heardBy = new Map([...present(survey.heardBy).keys()].map((id) => [id, new Set([id])]))
  const { findings, unchecked } = readingOf({ ...survey, heardBy })
  assert.deepStrictEqual([findings, unchecked.some(({ what }) => what.includes("every route"))], [[], true])
})

it("does not count on a server that has lost a leaf node remote", () => {
  const { findings } = readingOf(surveyOf(({ VARZ }) => (n2(VARZ).data.leaf = { remotes: [{}] })))
  assert.deepStrictEqual(
    findings.map(({ code, impairs }) => [code, impairs]),
    [["nats.leafDown", "copy"]]
  )
})
