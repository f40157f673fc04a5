import { expect, it } from "vitest"

import { startCommand } from "../../../src/engines/rqlite/core/startCommand.ts"

it("gives a new rqlite node the login and TLS of a node that runs, before its folder", () => {
  const { command, notes } = startCommand(
    ["10.0.0.1:4002"],
    { name: "n4", peerAddress: "10.0.0.4:4002", clientAddress: "10.0.0.4:4001" },
    "rqlited -node-id n1 -auth /etc/users.json -node-cert=/pki/node.crt -fk -bootstrap-expect 3 data".split(" ")
  )
  expect(command.slice(5)).toEqual(["-auth=/etc/users.json", "-node-cert=/pki/node.crt", "-fk", "n4.rqlite"])
  expect(notes.join(" ")).toMatch(/It needs \/etc\/users.json and \/pki\/node.crt.*Add -join-as/)
})
