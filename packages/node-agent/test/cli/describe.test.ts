/**
 * Golden files of what commands print: a change of them is a change that scripts and people see. `vitest run -u`
 * rewrites them.
 */
import { describe, expect, it } from "@effect/vitest"

import { plain } from "../../src/cli/print/output.ts"
import { builtInFeatures } from "../../src/features/builtIn.ts"
import { describeGroups } from "../../src/features/groups/cli/describeGroups.ts"
import { describeGroupTransfer } from "../../src/features/groups/cli/transferGroup.ts"
import { describeKeyring, describeKeyringChange } from "../../src/features/keyring/cli/keyring.ts"
import { describeDecision, describeDecisions } from "../../src/features/locality/cli/decisions.ts"
import { describeMembers, describeMembersWide } from "../../src/features/members/cli/members.ts"
import { describeExplanation, describeLeader, describeTransfer } from "../../src/runtime/election/describeLeadership.ts"
import { describeStatus } from "../../src/runtime/status/showStatus.ts"
import { statusFieldsOf } from "../../src/runtime/status/StatusField.ts"
import { eventLine } from "../builtIn.ts"
import { membershipAsJson, membershipReports, streamedEvents } from "./membershipReports.ts"
import { asJson, reports } from "./reports.ts"

const tables = {
  status: describeStatus(statusFieldsOf(builtInFeatures), reports.status, plain),
  members: describeMembers(reports.members, plain),
  leader: describeLeader(reports.leader),
  nobody: describeLeader(reports.nobody),
  transfer: describeTransfer(reports.transfer),
  "group-transfer": describeGroupTransfer(reports["group-transfer"]),
  "explain-leader": describeExplanation(reports["explain-leader"], plain),
  groups: describeGroups(reports.groups, plain),
  decisions: describeDecisions(reports.decisions.decisions, plain),
  follow: reports.decisions.decisions.map(describeDecision),
  "members-wide": describeMembersWide(membershipReports["members-wide"], plain),
  keyring: describeKeyring(membershipReports.keyring, plain),
  "keyring-change": describeKeyringChange(membershipReports["keyring-change"], plain),
  events: streamedEvents.map(eventLine)
}

describe("what people read", () => {
  for (const [name, lines] of Object.entries(tables))
    it(`${name} as text`, () => expect(`${lines.join("\n")}\n`).toMatchFileSnapshot(`../testdata/${name}.txt`))
})

describe("what scripts read", () => {
  for (const [name, encode] of Object.entries({ ...asJson, ...membershipAsJson }))
    it(`${name} as JSON`, () =>
      expect(`${JSON.stringify(encode(), null, 2)}\n`).toMatchFileSnapshot(`../testdata/${name}.json`))
})
