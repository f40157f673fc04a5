import { assert, it } from "vitest"

import { findWeaknesses, readAgentVoters, warningsIn } from "../../../src/system/promises/okStatus.ts"

const on = (names: string) => ({ wanted: names.length, listed: names.length, working: names.split("") })

const platform = ({ agents = on("abc"), group = {}, machine = {}, zones = "xyzx" }) => ({
  agents,
  groups: [{ name: "g", openPorts: [{ machine: "a", hasGroupsData: true }], ...on("abc"), ...group }],
  machines: ["a", "b", "c", "d"].map((name, index) => Object.assign({ name, zone: zones[index] }, machine))
})

const presenting = (isOnDisk, daysLeft) => ({ certificates: [{ process: "etcd", isOnDisk, daysLeft }] })

it.each([
  [{}, undefined],
  [{ zones: "xxyy" }, undefined],
  [{ agents: on("ab") }, "the agents would have no majority without a"],
  [{ agents: on("abd") }, "the agents would have no majority without zone x"],
  [{ group: on("abcd") }, "g would have no majority without zone x"],
  [{ group: { listed: 4 } }, "g would have no majority without a"],
  [{ group: { wanted: 5 } }, "only 3 of 5 voters of g work"],
  [
    { group: { openPorts: [{ machine: "d", hasGroupsData: false }] } },
    "the port of g on d is open, but leads to other data"
  ],
  [{ group: { isRestorable: false } }, "g has no newest backup that can be restored"],
  [{ machine: { diskUsed: 0.98 } }, "the disk of a is 98 % full"],
  [{ machine: presenting(false, 90) }, "etcd on a does not use the certificate on its disk"],
  [{ machine: presenting(true, 1) }, "the certificate of etcd on a is about to expire"]
])("a platform with %j has the weakness: %s", (change, expected) =>
  assert.strictEqual(findWeaknesses(platform(change))[0], expected)
)

it("a voter does not count with a new state directory, or an old list", () => {
  const voters = ["a", "b", "c"].map((id) => ({ id, folder: id }))
  const agent = (name, folder, version) => ({
    name,
    read: () => JSON.stringify({ folder, list: { version, voters } })
  })
  const agents = [agent("a", "a", 2), agent("b", "new", 2), agent("c", "c", 1)]
  assert.deepStrictEqual(readAgentVoters(agents, ["a", "b", "c"]).working, ["a"])
})

it("an unrelated note excuses no weakness", () =>
  assert.isEmpty(warningsIn([{ code: "replicas.kept", level: "note" }])))
