import { expect, it } from "vitest"

import { placesOf, strangersIn, unclaimed } from "../../../src/direct/survey/core/givenAddresses.ts"

it("an address belongs to a member under any name of its host, but only at the member's port", () => {
  const known = [
    { name: "n1", address: "https://DB1.example:2379" },
    { name: "[fd00:0::2]:2379" },
    { name: "n3", aliases: ["10.0.0.3:2379"] }
  ].flatMap(placesOf)
  const resolved = new Map([
    ["db1.example", ["10.0.0.1"]],
    ["db3.example", ["10.0.0.3"]]
  ])
  const members = ["10.0.0.1", "fd00::2", "db3.example"].map((host) => ({ host, port: 2379 }))
  const strangers = [
    { host: "10.0.0.1", port: 2389 },
    { host: "10.0.0.4", port: 2379 }
  ]
  expect(unclaimed([...members, ...strangers], known, resolved)).toEqual(strangers)
})

it("tells clusters apart by their processes, whatever their members are called", () => {
  const ours = [{ name: "n1", runId: "a" }, { name: "n2" }]
  expect(
    strangersIn(
      [
        { name: "proxy", runId: "a" },
        { name: "n2", runId: "b" }
      ],
      ours
    )
  ).toEqual([])
  expect(strangersIn([{ name: "n1", runId: "c" }, { name: "n3" }], ours)).toEqual(["n1", "n3"])
})
