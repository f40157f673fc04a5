import { spawnSync } from "node:child_process"

import { locateCompanion, requireEngine } from "@coterie/tools-engines"
import { expect, it } from "vitest"

import { nagiosFailure } from "../../../src/cli/print/monitoringFormats.ts"
import { nagiosReport, prometheusLines } from "../../../src/features/check/monitoring.ts"
import { checked } from "../../support/checkReports.ts"
import { groupOf, membersOn, readingOf } from "../../support/engineReadings.ts"

const healthy = readingOf(membersOn("a", "b", "c"), groupOf("db", { n1: "current", n2: "current", n3: "current" }))
const finding = (level: string, subject = "a") => ({
  code: "db.full",
  level,
  subject,
  members: ["n2"],
  summary: "stream a|b\nis full",
  command: "list | purge"
})
const changed = (change: object) => ({
  ...healthy,
  members: healthy.members.map((member, index) => (index === 2 ? { ...member, ...change } : member))
})
const unseen = changed({ silence: { cause: "refused", detail: "" }, isOutOfReach: true })

it.for([
  ["OK", 0, { ...healthy, findings: [finding("note")] }],
  ["WARNING", 1, { ...healthy, findings: [finding("problem")] }],
  ["CRITICAL", 2, { ...healthy, findings: [finding("problem"), finding("outage", "b")] }],
  ["UNKNOWN", 3, unseen]
] as const)("Nagios gets %s with exit code %i, and one bar before the performance data", ([state, code, reading]) => {
  const { report, view } = checked(reading)
  const result = nagiosReport(report, view)
  expect(result.code).toBe(code)
  expect(result.lines[0]).toMatch(new RegExp(`^COTERIE ${state} - [^|\\n]+ \\|( \\w+=[\\d;]+)+$`))
  expect(result.lines.slice(1).join("")).not.toContain("|")
})

it("Nagios gets a single problem once, on the first line", () => {
  const { report, view } = checked({
    ...healthy,
    findings: [{ ...finding("problem"), summary: "n2 is full" }]
  })
  const { lines } = nagiosReport(report, view)
  expect(lines.filter((line) => line.includes("n2 is full"))).toEqual([lines[0]])
})

it("for Nagios, an engine that does not answer is critical, and a refused login is unknown", () =>
  expect([3, 5, 2].map((code) => nagiosFailure({ code, detail: "no" }).code)).toEqual([2, 3, 3]))

it("a member that cannot be reached from here is neither up nor down for Prometheus", () =>
  expect(prometheusLines("t", checked(unseen).report).join("\n")).not.toContain('member="n3"'))

it.skipIf(!requireEngine("prometheus", "check's metrics").available)("promtool accepts the metrics", () => {
  const odd = changed({ name: 'a "b" \\ ü\nc', storage: { usedBytes: 1, limitBytes: 2 ** 40 } })
  const findings = [finding("problem"), finding("problem", "b"), { ...finding("note"), code: "db.old" }]
  const { report } = checked({ ...odd, findings }, { muted: ["db.old"] })
  expect(prometheusLines("t", report)).toContain('coterie_check_findings{target="t",code="db.full",level="problem"} 2')
  for (const lines of [prometheusLines("[::1]:1", report), prometheusLines("t", undefined)])
    expect(
      spawnSync(locateCompanion("prometheus", "promtool") ?? "", ["check", "metrics"], {
        input: `${lines.join("\n")}\n`,
        encoding: "utf8"
      })
    ).toMatchObject({ status: 0, stderr: "" })
})
