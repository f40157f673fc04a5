import { assert, it } from "vitest"

import { reportedGroups } from "../../../../../src/features/replicas/state/core/platformReading.ts"

const report = (node, isRunning, record) => {
  const replicas = [{ group: "g", name: node, node, isRunning, record }]
  return [node, { responds: true, groupReports: new Map([["g", { replicas }]]) }]
}
const suspended = report("a", false, { revision: 2, tenancy: { isSuspended: true } })

it("a suspended group is not checked before a stop, even if one node has not heard of it", () =>
  assert.isEmpty(reportedGroups(new Map([suspended, report("b", true, { revision: 1 })]))))

it("a node that has missed the resumption does not hide the group", () =>
  assert.lengthOf(reportedGroups(new Map([suspended, report("b", true, { revision: 3 })])), 1))
